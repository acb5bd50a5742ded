//! A connection of this server: plain, encrypted, or within the process.

use crate::authority::Mended;
use std::{
    future::Future,
    io,
    pin::Pin,
    task::{Context, Poll, ready},
};
use tokio::{
    io::{AsyncRead, AsyncWrite, DuplexStream, ReadBuf},
    net::TcpStream,
};
use tokio_rustls::{Accept, TlsStream};

/// A connection.
pub enum ServerStream {
    /// Not encrypted.
    Plain(TcpStream),
    /// In its handshake.
    Greeting(Box<Accept<TcpStream>>),
    /// Encrypted.
    Tls(Box<TlsStream<TcpStream>>),
    /// Within this process.
    Inside(DuplexStream),
    /// A client's, one of those above.
    Client(Box<FromClient>),
}

impl ServerStream {
    /// Returns the kernel socket, unless the connection is within this process.
    pub(crate) fn socket(&self) -> Option<&TcpStream> {
        match self {
            ServerStream::Plain(socket) => Some(socket),
            ServerStream::Greeting(accept) => accept.get_ref(),
            ServerStream::Tls(stream) => Some(stream.get_ref().0),
            ServerStream::Inside(_) => None,
            ServerStream::Client(client) => client.stream.socket(),
        }
    }
}

/// A stream on which a client's headers are mended, while that may be necessary.
pub struct FromClient {
    stream: ServerStream,
    mended: Option<Mended>,
}

impl FromClient {
    pub(crate) fn new(stream: ServerStream) -> Self {
        FromClient {
            stream,
            mended: Some(Mended::default()),
        }
    }

    fn poll_read(&mut self, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let Some(mended) = &mut self.mended else {
            return Pin::new(&mut self.stream).poll_read(cx, buf);
        };
        while !mended.has_some() && !mended.is_over() {
            let mut room = [0; 4096];
            let mut piece = ReadBuf::new(&mut room);
            ready!(Pin::new(&mut self.stream).poll_read(cx, &mut piece))?;
            match piece.filled() {
                [] => mended.end(),
                bytes => mended.add(bytes),
            }
        }
        buf.put_slice(mended.give(buf.remaining()).as_slice());
        if mended.is_over() {
            self.mended = None;
        }
        Poll::Ready(Ok(()))
    }
}

impl ServerStream {
    /// Goes on with the handshake, if it is not done.
    fn poll_greeted(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if let ServerStream::Greeting(accept) = self {
            let stream = ready!(Pin::new(accept.as_mut()).poll(cx))?;
            *self = ServerStream::Tls(Box::new(stream.into()));
        }
        Poll::Ready(Ok(()))
    }
}

/// Polls the stream that there is, once the handshake is done.
macro_rules! greeted {
    ($self:ident, $cx:ident, $stream:ident => $poll:expr) => {{
        ready!($self.poll_greeted($cx))?;
        match $self.get_mut() {
            ServerStream::Plain(stream) => {
                let $stream = Pin::new(stream);
                $poll
            }
            ServerStream::Tls(stream) => {
                let $stream = Pin::new(stream.as_mut());
                $poll
            }
            ServerStream::Inside(stream) => {
                let $stream = Pin::new(stream);
                $poll
            }
            ServerStream::Client(client) => {
                let $stream = Pin::new(&mut client.stream);
                $poll
            }
            ServerStream::Greeting(_) => Poll::Pending,
        }
    }};
}

impl AsyncRead for ServerStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if let ServerStream::Client(client) = self.as_mut().get_mut() {
            return client.poll_read(cx, buf);
        }
        greeted!(self, cx, stream => stream.poll_read(cx, buf))
    }
}

impl AsyncWrite for ServerStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        greeted!(self, cx, stream => stream.poll_write(cx, buf))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        greeted!(self, cx, stream => stream.poll_flush(cx))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        greeted!(self, cx, stream => stream.poll_shutdown(cx))
    }
}
