//! Sockets on the simulated machine's network.

use super::{
    errors::errno_of,
    events::{
        Edges,
        flags::{ERR, HUP, IN, OUT, RDHUP, when},
    },
};
use futures_util::{FutureExt, future::BoxFuture};
use nix::errno::Errno;
use squall_env::{Listener, Net};
use squall_machine::{Keepalive, SimListener, SimNet, SimStream};
use std::{
    collections::BTreeMap,
    io,
    net::{Ipv4Addr, SocketAddr},
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// The kind of a socket. Only TCP sockets can communicate. The others can be created because the C
/// library tries them while it resolves a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protocol {
    Tcp,
    Udp,
    Unix,
}

enum State {
    Unconnected,
    Listening(SimListener),
    Connecting(BoxFuture<'static, io::Result<SimStream>>),
    Connected(SimStream),
    /// The attempt to connect has failed. The error is reported once.
    Failed(Option<Errno>),
}

pub(crate) struct Socket {
    pub(crate) protocol: Protocol,
    state: State,
    bound: Option<SocketAddr>,
    /// True from the start of a connection attempt until `connect` has reported its result.
    is_connect_pending: bool,
    is_read_shut_down: bool,
    /// The options that the program has set, by level and name. Each is one or two integers.
    options: BTreeMap<(i32, i32), [i64; 2]>,
    pub(super) edges: Edges,
}

fn ready<T>(poll: Poll<io::Result<T>>) -> Result<T, Errno> {
    match poll {
        Poll::Ready(result) => result.map_err(errno_of),
        Poll::Pending => Err(Errno::EAGAIN),
    }
}

fn listen_on(net: &SimNet, address: SocketAddr) -> Result<SimListener, Errno> {
    let listener = net.listen(address).now_or_never();
    listener.ok_or(Errno::EIO)?.map_err(errno_of)
}

const ANY_ADDRESS: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::UNSPECIFIED), 0);

impl Socket {
    pub(crate) fn new(protocol: Protocol, edges: Edges) -> Socket {
        Socket {
            protocol,
            state: State::Unconnected,
            bound: None,
            is_connect_pending: false,
            is_read_shut_down: false,
            options: BTreeMap::new(),
            edges,
        }
    }

    /// Completes the connection attempt, if it has succeeded or failed.
    fn advance(&mut self) {
        let State::Connecting(attempt) = &mut self.state else {
            return;
        };
        match ready(attempt.poll_unpin(&mut Context::from_waker(self.edges.waker()))) {
            Err(Errno::EAGAIN) => {}
            Err(errno) => self.state = State::Failed(Some(errno)),
            Ok(stream) => {
                self.state = State::Connected(stream);
                self.apply_options();
            }
        }
    }

    pub(super) fn readiness(&mut self) -> u32 {
        self.advance();
        match &self.state {
            State::Unconnected => OUT | when(self.protocol != Protocol::Udp, HUP),
            State::Listening(listener) => {
                when(listener.waiting_connections(self.edges.waker()) > 0, IN)
            }
            State::Connecting(_) => 0,
            State::Failed(error) => IN | OUT | HUP | RDHUP | when(error.is_some(), ERR),
            State::Connected(stream) => {
                let status = stream.status(self.edges.waker());
                let read_closed = status.peer_closed || status.failed || self.is_read_shut_down;
                let write_closed = status.shut_down || status.failed;
                when(status.readable > 0, IN)
                    | when(read_closed, IN | RDHUP)
                    | when(status.writable > 0 || write_closed, OUT)
                    | when(read_closed && write_closed, HUP)
                    | when(status.has_error, ERR)
            }
        }
    }

    pub(crate) fn bind(&mut self, net: &SimNet, address: SocketAddr) -> Result<(), Errno> {
        if self.bound.is_some() || !matches!(self.state, State::Unconnected) {
            return Err(Errno::EINVAL);
        }
        // Listening for a moment checks the address and chooses a port.
        self.bound = Some(listen_on(net, address)?.local_addr());
        Ok(())
    }

    pub(crate) fn listen(&mut self, net: &SimNet) -> Result<(), Errno> {
        match self.state {
            State::Listening(_) => Ok(()),
            State::Unconnected => {
                let listener = listen_on(net, self.bound.unwrap_or(ANY_ADDRESS))?;
                self.bound = Some(listener.local_addr());
                self.state = State::Listening(listener);
                self.edges.add();
                Ok(())
            }
            _ => Err(Errno::EINVAL),
        }
    }

    pub(crate) fn is_listening(&self) -> bool {
        matches!(self.state, State::Listening(_))
    }

    /// Returns the next connection and its peer's address. It inherits this socket's options.
    pub(crate) fn accept(&self, edges: Edges) -> Result<(Socket, SocketAddr), Errno> {
        let State::Listening(listener) = &self.state else {
            return Err(Errno::EINVAL);
        };
        let (stream, peer) =
            ready(listener.poll_accept(&mut Context::from_waker(self.edges.waker())))?;
        let socket = Socket {
            state: State::Connected(stream),
            options: self.options.clone(),
            ..Socket::new(Protocol::Tcp, edges)
        };
        socket.apply_options();
        Ok((socket, peer))
    }

    /// Starts to connect, which fails with `EINPROGRESS`, or reports on the attempt in progress.
    pub(crate) fn connect(&mut self, net: &SimNet, peer: SocketAddr) -> Result<(), Errno> {
        self.advance();
        match self.state {
            State::Unconnected => {
                let net = net.clone();
                self.state = State::Connecting(async move { net.connect(peer).await }.boxed());
                self.is_connect_pending = true;
                self.advance();
                Err(Errno::EINPROGRESS)
            }
            State::Connecting(_) => Err(Errno::EALREADY),
            State::Connected(_) if std::mem::take(&mut self.is_connect_pending) => Ok(()),
            State::Connected(_) | State::Listening(_) => Err(Errno::EISCONN),
            State::Failed(error) => {
                self.state = State::Unconnected;
                Err(error.unwrap_or(Errno::ECONNABORTED))
            }
        }
    }

    pub(crate) fn local_address(&mut self) -> SocketAddr {
        self.advance();
        match &self.state {
            State::Connected(stream) => stream.local_addr(),
            _ => self.bound.unwrap_or(ANY_ADDRESS),
        }
    }

    pub(crate) fn peer_address(&mut self) -> Result<SocketAddr, Errno> {
        self.advance();
        match &self.state {
            State::Connected(stream) => Ok(stream.addrs().map_err(errno_of)?.1),
            _ => Err(Errno::ENOTCONN),
        }
    }

    /// Returns and clears the pending error.
    pub(crate) fn take_error(&mut self) -> Option<Errno> {
        self.advance();
        match &mut self.state {
            State::Connected(stream) => stream.take_error().map(errno_of),
            State::Failed(error) => error.take(),
            _ => None,
        }
    }

    /// Returns the number of bytes that can be read.
    pub(crate) fn available(&self) -> usize {
        match &self.state {
            State::Connected(stream) => stream.status(self.edges.waker()).readable,
            _ => 0,
        }
    }

    /// Returns the number of bytes that can be written.
    pub(super) fn space(&self) -> usize {
        match &self.state {
            State::Connected(stream) => stream.status(self.edges.waker()).writable,
            _ => 0,
        }
    }

    pub(crate) fn read(&mut self, len: usize, peek: bool) -> Result<Vec<u8>, Errno> {
        self.advance();
        let available = self.available();
        let stream = match &mut self.state {
            State::Connected(stream) => stream,
            State::Connecting(_) => return Err(Errno::EAGAIN),
            State::Failed(error) => return error.take().map_or(Ok(Vec::new()), Err),
            State::Unconnected | State::Listening(_) => return Err(Errno::ENOTCONN),
        };
        if available > 0 && peek {
            return Ok(stream.peek(len));
        }
        if available == 0 && self.is_read_shut_down {
            return Ok(Vec::new());
        }
        let mut bytes = vec![0; len.min(available.max(1))];
        let mut buffer = ReadBuf::new(&mut bytes);
        let context = &mut Context::from_waker(self.edges.waker());
        ready(Pin::new(stream).poll_read(context, &mut buffer))?;
        let len = buffer.filled().len();
        bytes.truncate(len);
        Ok(bytes)
    }

    pub(crate) fn write(&mut self, bytes: &[u8]) -> Result<usize, Errno> {
        self.advance();
        let stream = match &mut self.state {
            State::Connected(stream) => stream,
            State::Connecting(_) => return Err(Errno::EAGAIN),
            State::Failed(error) => return Err(error.take().unwrap_or(Errno::EPIPE)),
            State::Unconnected | State::Listening(_) => return Err(Errno::EPIPE),
        };
        let context = &mut Context::from_waker(self.edges.waker());
        let written = ready(Pin::new(&mut *stream).poll_write(context, bytes))?;
        // If the send buffer is full now, this requests an event for when it has space again.
        stream.status(self.edges.waker());
        Ok(written)
    }

    pub(crate) fn shut_down(&mut self, reading: bool, writing: bool) -> Result<(), Errno> {
        self.advance();
        self.edges.add();
        match &mut self.state {
            State::Listening(_) if !reading => {}
            State::Listening(_) | State::Connecting(_) => self.state = State::Unconnected,
            State::Connected(stream) => {
                stream.addrs().map_err(errno_of)?;
                self.is_read_shut_down |= reading;
                if writing {
                    ready(
                        Pin::new(stream)
                            .poll_shutdown(&mut Context::from_waker(self.edges.waker())),
                    )?;
                }
            }
            State::Unconnected | State::Failed(_) => return Err(Errno::ENOTCONN),
        }
        Ok(())
    }

    /// Returns the value of an option, if the program has set it.
    pub(crate) fn option(&self, level: i32, name: i32) -> Option<[i64; 2]> {
        self.options.get(&(level, name)).copied()
    }

    /// Sets an option to a value that the caller has checked.
    pub(crate) fn set_option(&mut self, level: i32, name: i32, value: [i64; 2]) {
        self.options.insert((level, name), value);
        self.apply_options();
    }

    /// Passes the options that the network models to the connection.
    fn apply_options(&self) {
        let State::Connected(stream) = &self.state else {
            return;
        };
        let number = |level, name| self.option(level, name).map(|value| value[0] as u64);
        let tcp = |name| number(libc::IPPROTO_TCP, name);
        let default = Keepalive::default();
        let keepalive = Keepalive {
            idle: tcp(libc::TCP_KEEPIDLE).map_or(default.idle, Duration::from_secs),
            interval: tcp(libc::TCP_KEEPINTVL).map_or(default.interval, Duration::from_secs),
            retries: tcp(libc::TCP_KEEPCNT).map_or(default.retries, |count| count as u32),
        };
        let is_enabled = number(libc::SOL_SOCKET, libc::SO_KEEPALIVE).is_some_and(|on| on != 0);
        let applied = stream.set_keepalive(is_enabled.then_some(keepalive));
        applied.expect("keepalive settings are checked when they are set");
        stream.set_user_timeout(tcp(libc::TCP_USER_TIMEOUT).map(Duration::from_millis));
        stream.set_reset_on_close(self.option(libc::SOL_SOCKET, libc::SO_LINGER) == Some([1, 0]));
    }
}
