//! The server's connection type: plain TCP, TLS or in-memory.

use crate::authority::AuthorityRewriter;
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

/// A connection of a [`ServerNet`](crate::ServerNet).
pub enum ServerStream {
    /// A plain TCP connection.
    Plain(TcpStream),
    /// An incoming TLS connection whose handshake is still in progress.
    Greeting(Box<Accept<TcpStream>>),
    /// An established TLS connection.
    Tls(Box<TlsStream<TcpStream>>),
    /// An in-memory connection within this process.
    Inside(DuplexStream),
    /// A client's HTTP/2 connection, which wraps one of the other variants.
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

/// A stream that rewrites invalid `:authority` headers in the data that it reads.
pub struct FromClient {
    stream: ServerStream,
    rewriter: Option<AuthorityRewriter>,
}

impl FromClient {
    pub(crate) fn new(stream: ServerStream) -> Self {
        FromClient {
            stream,
            rewriter: Some(AuthorityRewriter::default()),
        }
    }

    fn poll_read(&mut self, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let Some(rewriter) = &mut self.rewriter else {
            return Pin::new(&mut self.stream).poll_read(cx, buf);
        };
        while !rewriter.has_output() && !rewriter.is_finished() {
            let mut scratch = [0; 4096];
            let mut piece = ReadBuf::new(&mut scratch);
            ready!(Pin::new(&mut self.stream).poll_read(cx, &mut piece))?;
            match piece.filled() {
                [] => rewriter.finish(),
                bytes => rewriter.push(bytes),
            }
        }
        buf.put_slice(rewriter.drain(buf.remaining()).as_slice());
        if rewriter.is_finished() {
            self.rewriter = None;
        }
        Poll::Ready(Ok(()))
    }
}

impl ServerStream {
    /// Drives the TLS handshake, if one is in progress.
    fn poll_handshake(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if let ServerStream::Greeting(accept) = self {
            let stream = ready!(Pin::new(accept.as_mut()).poll(cx))?;
            *self = ServerStream::Tls(Box::new(stream.into()));
        }
        Poll::Ready(Ok(()))
    }
}

/// Completes any TLS handshake, then evaluates `$poll` with `$stream` bound to the inner stream.
macro_rules! poll_inner {
    ($self:ident, $cx:ident, $stream:ident => $poll:expr) => {{
        ready!($self.poll_handshake($cx))?;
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
        poll_inner!(self, cx, stream => stream.poll_read(cx, buf))
    }
}

impl AsyncWrite for ServerStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        poll_inner!(self, cx, stream => stream.poll_write(cx, buf))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        poll_inner!(self, cx, stream => stream.poll_flush(cx))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        poll_inner!(self, cx, stream => stream.poll_shutdown(cx))
    }
}
