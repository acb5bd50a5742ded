//! A replacement for `tokio::net` that uses the simulated network.
//!
//! Hosts have names such as `n1` and `c1`, and each has its own loopback addresses.
//!
//! ```no_run
//! use squall_host::net::{TcpListener, TcpStream};
//! use tokio::io::{AsyncReadExt, AsyncWriteExt};
//!
//! async fn server() -> std::io::Result<()> {
//!     let listener = TcpListener::bind("0.0.0.0:7000").await?;
//!     loop {
//!         let (mut stream, _) = listener.accept().await?;
//!         stream.write_u64(42).await?;
//!     }
//! }
//!
//! async fn client() -> std::io::Result<u64> {
//!     TcpStream::connect("n1:7000").await?.read_u64().await
//! }
//! ```

use crate::{
    context::on_machine,
    waker::{await_on_machine, poll_on_machine},
};
use squall_env::{Listener as _, Net as _};
use squall_machine::{SimListener, SimNet, SimStream};
use std::{
    fmt, io,
    net::{IpAddr, Ipv4Addr, SocketAddr, SocketAddrV4, SocketAddrV6},
    pin::Pin,
    sync::{Arc, Mutex, PoisonError},
    task::{Context, Poll, Waker},
};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// A value that can be resolved to socket addresses: an address, or a host name and a port.
pub trait ToSocketAddrs {
    /// Returns the value as `HOST:PORT`, such as `n2:7000`.
    fn written(&self) -> String;
}

impl ToSocketAddrs for SocketAddr {
    fn written(&self) -> String {
        self.to_string()
    }
}

impl ToSocketAddrs for SocketAddrV4 {
    fn written(&self) -> String {
        self.to_string()
    }
}

impl ToSocketAddrs for SocketAddrV6 {
    fn written(&self) -> String {
        self.to_string()
    }
}

impl ToSocketAddrs for str {
    fn written(&self) -> String {
        self.to_string()
    }
}

impl ToSocketAddrs for String {
    fn written(&self) -> String {
        self.clone()
    }
}

impl<A: std::fmt::Display> ToSocketAddrs for (A, u16) {
    fn written(&self) -> String {
        format!("{}:{}", self.0, self.1)
    }
}

impl<T: ToSocketAddrs + ?Sized> ToSocketAddrs for &T {
    fn written(&self) -> String {
        (**self).written()
    }
}

/// Returns whether the caller runs in a simulation. Returns false in a client that is testing a
/// real cluster.
fn is_simulated() -> bool {
    squall_machine::virtual_time().is_some()
}

/// Resolves `HOST:PORT` to socket addresses. Outside of a simulation, tokio does the lookup.
///
/// # Errors
/// Returns `InvalidInput` if the port is missing, or `NotFound` if no host has that name.
pub async fn lookup_host(host: impl ToSocketAddrs) -> io::Result<impl Iterator<Item = SocketAddr>> {
    let address = host.written();
    let found: Vec<SocketAddr> = if is_simulated() {
        vec![resolve(&address)?]
    } else {
        tokio::net::lookup_host(address).await?.collect()
    };
    Ok(found.into_iter())
}

fn resolve(address: &str) -> io::Result<SocketAddr> {
    let invalid = || {
        io::Error::new(
            io::ErrorKind::InvalidInput,
            format!("{address}: an address is HOST:PORT"),
        )
    };
    let (name, port) = address.rsplit_once(':').ok_or_else(invalid)?;
    let port = port.parse().map_err(|_| invalid())?;
    let net = SimNet::current();
    let literal_ip = name.trim_matches(['[', ']']).parse::<IpAddr>().ok();
    let ip = match literal_ip {
        Some(ip) => ip,
        None if name == "localhost" => Ipv4Addr::LOCALHOST.into(),
        None => net.resolve(name).ok_or_else(|| {
            io::Error::new(io::ErrorKind::NotFound, format!("no host is called {name}"))
        })?,
    };
    Ok(SocketAddr::new(ip, port))
}

/// A listening socket.
pub struct TcpListener(SimListener);

impl fmt::Debug for TcpListener {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TcpListener")
            .field("addr", &self.0.local_addr())
            .finish()
    }
}

impl TcpListener {
    /// Binds and listens. Port 0 selects a free port.
    ///
    /// # Errors
    /// Returns `AddrInUse` if the port is taken, `AddrNotAvailable` if the address belongs to
    /// another host, or `Unsupported` outside of a simulation.
    pub async fn bind(addr: impl ToSocketAddrs) -> io::Result<TcpListener> {
        if !is_simulated() {
            return Err(io::Error::new(
                io::ErrorKind::Unsupported,
                "cannot listen outside of a simulation: only clients run against a real cluster",
            ));
        }
        let addr = resolve(&addr.written())?;
        await_on_machine(SimNet::current().listen(addr))
            .await
            .map(TcpListener)
    }

    /// Returns the next connection and its peer's address. Any number of tasks may wait here at
    /// once.
    ///
    /// # Errors
    /// Passes on any error from the simulated network.
    pub async fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        await_on_machine(self.0.accept_shared())
            .await
            .map(|(stream, from)| (TcpStream(StreamKind::Simulated(stream)), from))
    }

    /// Polls for the next connection. As in tokio, only the most recent caller is woken.
    ///
    /// # Errors
    /// Passes on any error from the simulated network.
    pub fn poll_accept(&self, cx: &mut Context<'_>) -> Poll<io::Result<(TcpStream, SocketAddr)>> {
        poll_on_machine(cx, |cx| self.0.poll_accept(cx))
            .map_ok(|(stream, from)| (TcpStream(StreamKind::Simulated(stream)), from))
    }

    /// Returns the address that the listener is bound to.
    ///
    /// # Errors
    /// Never fails. The `Result` matches tokio's signature.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.addr())
    }

    pub(crate) fn addr(&self) -> SocketAddr {
        self.0.local_addr()
    }
}

#[cfg(feature = "axum")]
impl axum::serve::Listener for TcpListener {
    type Io = TcpStream;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (TcpStream, SocketAddr) {
        TcpListener::accept(self)
            .await
            .expect("a simulated accept does not fail")
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.addr())
    }
}

/// The halves of a split [`TcpStream`], under the names that they have in tokio.
pub mod tcp {
    /// The reading half from [`TcpStream::into_split`](super::TcpStream::into_split).
    pub type OwnedReadHalf = tokio::io::ReadHalf<super::TcpStream>;
    /// The writing half from [`TcpStream::into_split`](super::TcpStream::into_split). Dropping it
    /// shuts down the writing side.
    pub type OwnedWriteHalf = tokio::io::WriteHalf<super::TcpStream>;
}

/// One end of a connection.
pub struct TcpStream(StreamKind);

enum StreamKind {
    Simulated(SimStream),
    /// A real socket, used when a client tests a real cluster instead of a simulated one.
    Real(tokio::net::TcpStream),
    /// A half from [`TcpStream::into_split`], which supports only reading and writing.
    Half(Half),
}

/// The socket behind a [`TcpStream`].
pub(crate) enum Socket<'s> {
    Simulated(&'s SimStream),
    Real(&'s tokio::net::TcpStream),
}

/// The reading or writing half of a split stream. Both halves share the underlying stream.
struct Half {
    stream: Arc<Mutex<TcpStream>>,
    is_writer: bool,
}

impl Half {
    fn with<T>(&self, act: impl FnOnce(Pin<&mut TcpStream>) -> T) -> T {
        act(Pin::new(
            &mut self.stream.lock().unwrap_or_else(PoisonError::into_inner),
        ))
    }
}

impl Drop for Half {
    fn drop(&mut self) {
        if self.is_writer {
            // A shutdown never waits, and tokio ignores its error here too.
            let _ =
                self.with(|stream| stream.poll_shutdown(&mut Context::from_waker(Waker::noop())));
        }
    }
}

impl fmt::Debug for TcpStream {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TcpStream")
            .field("local", &self.local_addr().ok())
            .field("peer", &self.peer_addr().ok())
            .finish()
    }
}

impl TcpStream {
    /// Opens a connection. Outside of a simulation, this uses a real socket.
    ///
    /// # Errors
    /// Returns `ConnectionRefused` if nothing listens on the port, `NotFound` if no host has that
    /// name, or `TimedOut` after 127 s without a response.
    pub async fn connect(addr: impl ToSocketAddrs) -> io::Result<TcpStream> {
        if !is_simulated() {
            return tokio::net::TcpStream::connect(addr.written())
                .await
                .map(|stream| TcpStream(StreamKind::Real(stream)));
        }
        let addr = resolve(&addr.written())?;
        await_on_machine(SimNet::current().connect(addr))
            .await
            .map(|stream| TcpStream(StreamKind::Simulated(stream)))
    }

    pub(crate) fn socket(&self) -> Socket<'_> {
        match &self.0 {
            StreamKind::Simulated(stream) => Socket::Simulated(stream),
            StreamKind::Real(stream) => Socket::Real(stream),
            StreamKind::Half(_) => unreachable!("the socket of a split stream is never accessed"),
        }
    }

    /// Returns the local address.
    ///
    /// # Errors
    /// Never fails in a simulation.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        match self.socket() {
            Socket::Simulated(stream) => Ok(stream.local_addr()),
            Socket::Real(stream) => stream.local_addr(),
        }
    }

    /// Returns the peer's address.
    ///
    /// # Errors
    /// Returns `NotConnected` once the connection has been reset or has timed out.
    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        match self.socket() {
            Socket::Simulated(stream) => on_machine(|| stream.addrs()).map(|(_, peer)| peer),
            Socket::Real(stream) => stream.peer_addr(),
        }
    }

    /// Sets `TCP_NODELAY`. The simulated network has no Nagle delay, so it always behaves as if
    /// this were set.
    ///
    /// # Errors
    /// Never fails in a simulation.
    pub fn set_nodelay(&self, nodelay: bool) -> io::Result<()> {
        match self.socket() {
            Socket::Simulated(_) => Ok(()),
            Socket::Real(stream) => stream.set_nodelay(nodelay),
        }
    }

    /// Splits the stream into halves that borrow it. Dropping them has no effect on the connection.
    pub fn split(
        &mut self,
    ) -> (
        tokio::io::ReadHalf<&mut TcpStream>,
        tokio::io::WriteHalf<&mut TcpStream>,
    ) {
        tokio::io::split(self)
    }

    /// Splits the stream into owned halves. Dropping the writing half sends FIN, and dropping both
    /// closes the socket. The halves cannot be joined again.
    pub fn into_split(
        self,
    ) -> (
        tokio::io::ReadHalf<TcpStream>,
        tokio::io::WriteHalf<TcpStream>,
    ) {
        // Each of tokio's generic halves is the only owner of its `Half`, so that its drop can be
        // observed.
        let stream = Arc::new(Mutex::new(self));
        let half = |is_writer| {
            tokio::io::split(TcpStream(StreamKind::Half(Half {
                stream: stream.clone(),
                is_writer,
            })))
        };
        (half(false).0, half(true).1)
    }
}

/// Calls a `poll_*` method on the underlying stream.
macro_rules! delegate {
    ($this:ident.$method:ident($cx:ident $(, $argument:ident)?)) => {
        match &mut $this.0 {
            StreamKind::Simulated(stream) => {
                poll_on_machine($cx, |cx| Pin::new(stream).$method(cx $(, $argument)?))
            }
            StreamKind::Real(stream) => Pin::new(stream).$method($cx $(, $argument)?),
            StreamKind::Half(half) => half.with(|stream| stream.$method($cx $(, $argument)?)),
        }
    };
}

impl AsyncRead for TcpStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        to: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        delegate!(self.poll_read(cx, to))
    }
}

impl AsyncWrite for TcpStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        from: &[u8],
    ) -> Poll<io::Result<usize>> {
        delegate!(self.poll_write(cx, from))
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        from: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        delegate!(self.poll_write_vectored(cx, from))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        delegate!(self.poll_flush(cx))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        delegate!(self.poll_shutdown(cx))
    }
}
