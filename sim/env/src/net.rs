//! The network traits: listeners, connections, and byte streams with TCP's semantics.

use std::{future::Future, io, net::SocketAddr, time::Duration};
use tokio::io::{AsyncRead, AsyncWrite};

/// A byte stream that is ordered and reliable until its connection fails. `poll_shutdown` closes
/// only the writing side.
pub trait ByteStream: AsyncRead + AsyncWrite + Unpin + Send + 'static {}
impl<S: AsyncRead + AsyncWrite + Unpin + Send + 'static> ByteStream for S {}

/// One node's network.
pub trait Net: Clone + Send + Sync + 'static {
    /// An established connection.
    type Stream: ByteStream;
    /// A bound, listening socket.
    type Listener: Listener<Stream = Self::Stream>;

    /// Binds and listens. Port 0 selects a free port. Fails with `AddrInUse` if the address is
    /// taken.
    fn listen(&self, addr: SocketAddr) -> impl Future<Output = io::Result<Self::Listener>> + Send;

    /// Connects to `addr`. Fails with `ConnectionRefused` if the host is up but nothing listens
    /// there. An unreachable host does not respond, so use a timeout.
    fn connect(&self, addr: SocketAddr) -> impl Future<Output = io::Result<Self::Stream>> + Send;

    /// Sets how long sent data may stay unacknowledged before the connection fails with `TimedOut`
    /// (`TCP_USER_TIMEOUT`). `None` restores the default, about 15 minutes.
    ///
    /// # Errors
    /// `Unsupported` if this network has no such timeout.
    fn set_user_timeout(_stream: &Self::Stream, _timeout: Option<Duration>) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

/// A listening socket.
pub trait Listener: Send + 'static {
    /// The type of an accepted connection.
    type Stream: ByteStream;

    /// Returns the address that the listener is bound to.
    fn local_addr(&self) -> SocketAddr;

    /// Accepts the next connection, and returns it with its peer's address.
    fn accept(&mut self) -> impl Future<Output = io::Result<(Self::Stream, SocketAddr)>> + Send;
}
