//! HTTP/2 keepalive: pings a silent peer, and closes the connection if the peer does not respond.
//! Also sends the pings of the [`Pacer`], because h2 allows only one ping at a time.

use crate::pacer::Pacer;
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

/// A stream that records when it last received data.
pub(crate) struct ActivityStream<E, S> {
    stream: S,
    /// The time at which data was last received, in nanoseconds on the node's monotonic clock.
    last_received: Arc<AtomicU64>,
    env: PhantomData<fn() -> E>,
}

impl<E: Env, S> ActivityStream<E, S> {
    /// Wraps `stream`. Also returns a shared value that holds the time at which the stream last
    /// received data.
    pub(crate) fn new(stream: S) -> (Self, Arc<AtomicU64>) {
        let at = Arc::new(AtomicU64::new(E::now().0));
        (
            ActivityStream {
                stream,
                last_received: at.clone(),
                env: PhantomData,
            },
            at,
        )
    }
}

/// The keepalive state of one connection.
pub(crate) struct Keepalive<E: Env> {
    last_received: Arc<AtomicU64>,
    pings: PingPong,
    /// The time without incoming data after which a ping is sent.
    ping_after: Duration,
    /// The time to wait for the response to a ping.
    ping_timeout: Duration,
    timer: E::Sleep,
    /// True while a silent peer must respond to a ping. `timer` is then its deadline.
    awaits_pong: bool,
    pacer: Arc<Pacer>,
    /// The send time of the outstanding ping, if it is the pacer's.
    pacer_ping: Option<LocalInstant>,
    /// True once the pacer can wake the connection's task.
    is_registered: bool,
}

impl<E: Env> Keepalive<E> {
    /// Starts keepalive for a connection. `last_received` comes from [`ActivityStream::new`].
    pub(crate) fn new(
        last_received: Arc<AtomicU64>,
        pings: PingPong,
        ping_after: Duration,
        ping_timeout: Duration,
        pacer: Arc<Pacer>,
    ) -> Keepalive<E> {
        Keepalive {
            last_received,
            pings,
            ping_after,
            ping_timeout,
            timer: E::sleep(ping_after),
            awaits_pong: false,
            pacer,
            pacer_ping: None,
            is_registered: false,
        }
    }

    /// Polls the connection with `poll_connection`, and sends pings as needed. Returns `Ready` once
    /// the connection has ended, or a ping has timed out or cannot be sent.
    pub(crate) fn drive(
        &mut self,
        cx: &mut Context<'_>,
        poll_connection: impl FnOnce(&mut Context<'_>) -> Poll<()>,
    ) -> Poll<()> {
        if !std::mem::replace(&mut self.is_registered, true) {
            self.pacer.set_driver(cx.waker());
        }
        if self.poll_timer(cx).is_ready() {
            return Poll::Ready(());
        }
        let needs_ping = self.pacer.needs_ping() && !self.awaits_pong && self.pacer_ping.is_none();
        // h2 sends a ping ahead of buffered data, so write the data first.
        if poll_connection(cx).is_ready() {
            return Poll::Ready(());
        }
        if needs_ping {
            if self.pings.send_ping(Ping::opaque()).is_err() {
                return Poll::Ready(());
            }
            self.pacer_ping = Some(E::now());
            cx.waker().wake_by_ref();
        }
        Poll::Pending
    }

    /// Handles the response to a ping, and pings a silent peer. Returns `Ready` if the peer is dead.
    fn poll_timer(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        loop {
            if (self.awaits_pong || self.pacer_ping.is_some())
                && self.pings.poll_pong(cx).is_ready()
            {
                if let Some(sent) = self.pacer_ping.take() {
                    self.pacer.confirm(E::now().since(sent));
                }
                if std::mem::take(&mut self.awaits_pong) {
                    self.timer = E::sleep(self.ping_after);
                }
            }
            ready!(Pin::new(&mut self.timer).poll(cx));
            let last_received = LocalInstant(self.last_received.load(Ordering::Relaxed));
            if self.awaits_pong {
                // On a slow link, the response may be queued behind data that is still arriving.
                let due = last_received + self.ping_timeout;
                if due <= E::now() {
                    return Poll::Ready(());
                }
                self.timer = E::sleep_until(due);
                continue;
            }
            let due = last_received + self.ping_after;
            self.awaits_pong = due <= E::now();
            if !self.awaits_pong {
                self.timer = E::sleep_until(due);
            } else if self.pacer_ping.is_some() || self.pings.send_ping(Ping::opaque()).is_ok() {
                self.timer = E::sleep(self.ping_timeout);
            } else {
                return Poll::Ready(());
            }
        }
    }
}

impl<E: Env, S: ByteStream> AsyncRead for ActivityStream<E, S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buf.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(cx, buf))?;
        if buf.filled().len() > before {
            self.last_received.store(E::now().0, Ordering::Relaxed);
        }
        Poll::Ready(Ok(()))
    }
}

impl<E: Env, S: ByteStream> AsyncWrite for ActivityStream<E, S> {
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
