//! A peer that says nothing: one is asked whether it is there, and given up if it does not answer.

use h2::{Ping, PingPong};
use squall_env::{ByteStream, Env, LocalInstant};
use std::{
    future::Future,
    io,
    marker::PhantomData,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    task::{Context, Poll, ready},
    time::Duration,
};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// A stream that knows when something came last.
pub(crate) struct Heard<E, S> {
    stream: S,
    /// By the node's clock.
    at: Arc<AtomicU64>,
    env: PhantomData<fn() -> E>,
}

impl<E: Env, S> Heard<E, S> {
    /// That, and the moment.
    pub(crate) fn new(stream: S) -> (Self, Arc<AtomicU64>) {
        let at = Arc::new(AtomicU64::new(E::now().0));
        (
            Heard {
                stream,
                at: at.clone(),
                env: PhantomData,
            },
            at,
        )
    }
}

/// Whether the other end of a connection is there.
pub(crate) struct Silence<E: Env> {
    heard: Arc<AtomicU64>,
    pings: PingPong,
    /// A ping is sent when nothing was heard for this long,
    ping_after: Duration,
    /// and is to be answered within this time.
    ping_timeout: Duration,
    timer: E::Sleep,
    /// Whether a ping waits for its answer, until `timer`.
    is_asked: bool,
}

impl<E: Env> Silence<E> {
    /// Of the connection with these pings, over a stream where something came last at that moment.
    pub(crate) fn new(
        heard: Arc<AtomicU64>,
        pings: PingPong,
        ping_after: Duration,
        ping_timeout: Duration,
    ) -> Silence<E> {
        Silence {
            heard,
            pings,
            ping_after,
            ping_timeout,
            timer: E::sleep(ping_after),
            is_asked: false,
        }
    }

    /// Ready once a ping was not answered in time.
    pub(crate) fn poll(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        loop {
            if self.is_asked && self.pings.poll_pong(cx).is_ready() {
                self.is_asked = false;
                self.timer = E::sleep(self.ping_after);
            }
            ready!(Pin::new(&mut self.timer).poll(cx));
            if self.is_asked {
                return Poll::Ready(());
            }
            let due = LocalInstant(self.heard.load(Ordering::Relaxed)) + self.ping_after;
            self.is_asked = due <= E::now();
            if !self.is_asked {
                self.timer = E::sleep_until(due);
            } else if self.pings.send_ping(Ping::opaque()).is_ok() {
                self.timer = E::sleep(self.ping_timeout);
            } else {
                return Poll::Ready(());
            }
        }
    }
}

impl<E: Env, S: ByteStream> AsyncRead for Heard<E, S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buf.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(cx, buf))?;
        if buf.filled().len() > before {
            self.at.store(E::now().0, Ordering::Relaxed);
        }
        Poll::Ready(Ok(()))
    }
}

impl<E: Env, S: ByteStream> AsyncWrite for Heard<E, S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
