//! Splits the connections on the client port by protocol: HTTP/2 goes to the gRPC server, and
//! everything else to the HTTP/1.1 server.

use crate::{
    slots::{ConnectionSlots, Slot},
    stream::{FromClient, ServerStream},
    tls::Tls,
};
use rustix::{
    io::Errno,
    process::{Resource, getrlimit},
};
use squall_env::{
    Env, Listener,
    real::{RealListener, TokioEnv},
};
use std::{future::Future, io, net::SocketAddr, pin::Pin, sync::Arc, time::Duration};
use tokio::{net::TcpStream, sync::mpsc};

/// An accepted HTTP/2 connection and its peer's address.
pub(crate) type Accepted = (ServerStream, SocketAddr);

/// A server for connections that do not use HTTP/2.
pub(crate) trait Http1Handler: Send + Sync + 'static {
    /// Serves a connection until it closes. During each request, marks `slot` as busy so that the
    /// connection is not evicted.
    fn serve(
        self: Arc<Self>,
        stream: ServerStream,
        slot: Arc<Slot>,
    ) -> Pin<Box<dyn Future<Output = ()> + Send>>;
}

/// The time limit for a new connection to finish its TLS handshake or send its first bytes.
const DETECT_TIMEOUT: Duration = Duration::from_secs(10);

/// The maximum number of connections that use HTTP/1.1 or whose protocol is not yet known. The
/// actual limit is at most half of the process's limit on open files.
const SLOTS_MAX: usize = 10_000;

/// The delay before accepting again after running out of file descriptors.
const OUT_OF_FILES_PAUSE: Duration = Duration::from_millis(20);

/// The start of the HTTP/2 preface. No HTTP/1.1 method begins with these bytes.
const PREFACE: &[u8] = b"PRI";

/// The number of HTTP/2 connections that can wait for the gRPC server to accept them.
const ACCEPT_QUEUE_LEN: usize = 64;

/// An acceptor that separates HTTP/2 connections from all others.
pub(crate) struct ProtocolDemux {
    tls: Option<Arc<Tls>>,
    http1: Arc<dyn Http1Handler>,
    slots: Arc<ConnectionSlots>,
    http2_sender: mpsc::Sender<Accepted>,
    http2_receiver: mpsc::Receiver<Accepted>,
}

impl ProtocolDemux {
    /// Creates a demultiplexer. `make_handler` receives a sender through which the HTTP/1.1 handler
    /// can open in-memory connections to the gRPC server.
    pub(crate) fn new(
        tls: Option<Arc<Tls>>,
        make_handler: impl FnOnce(mpsc::Sender<Accepted>) -> Arc<dyn Http1Handler>,
    ) -> ProtocolDemux {
        let (http2_sender, http2_receiver) = mpsc::channel(ACCEPT_QUEUE_LEN);
        let files = getrlimit(Resource::Nofile)
            .current
            .map_or(usize::MAX, |files| files as usize);
        ProtocolDemux {
            tls,
            http1: make_handler(http2_sender.clone()),
            slots: ConnectionSlots::new(SLOTS_MAX.min(files / 2)),
            http2_sender,
            http2_receiver,
        }
    }

    /// Waits for the next HTTP/2 connection and returns it. Connections that use another protocol
    /// are passed to the HTTP/1.1 handler in the meantime.
    pub(crate) async fn accept(&mut self, listener: &mut RealListener) -> io::Result<Accepted> {
        loop {
            tokio::select! {
                biased;
                Some(connection) = self.http2_receiver.recv() => return Ok(connection),
                accepted = listener.accept() => match accepted {
                    Ok((plain, peer)) => self.dispatch(plain, peer),
                    // Running out of file descriptors must never stop the server.
                    Err(e) if is_out_of_files(&e) => {
                        self.slots.evict_idle();
                        TokioEnv::sleep(OUT_OF_FILES_PAUSE).await;
                    }
                    Err(e) => return Err(e),
                }
            }
        }
    }

    /// Spawns a task that detects the connection's protocol and passes the connection to the gRPC
    /// or HTTP/1.1 server. Drops the connection if the connection limit is reached and no idle
    /// connection can be evicted.
    fn dispatch(&self, plain: TcpStream, peer: SocketAddr) {
        let Some(slot) = self.slots.acquire() else {
            return;
        };
        let (tls, http1, http2_sender) = (
            self.tls.clone(),
            self.http1.clone(),
            self.http2_sender.clone(),
        );
        drop(TokioEnv::spawn(async move {
            let detection = tokio::time::timeout(DETECT_TIMEOUT, detect_protocol(plain, tls));
            let detected = tokio::select! {
                () = slot.evicted() => return,
                detected = detection => detected,
            };
            match detected {
                Ok(Ok((stream, true))) => {
                    drop(slot);
                    let stream = ServerStream::Client(Box::new(FromClient::new(stream)));
                    let _ = http2_sender.send((stream, peer)).await;
                }
                Ok(Ok((stream, false))) => tokio::select! {
                    () = slot.evicted() => {}
                    () = http1.serve(stream, slot.clone()) => {}
                },
                // The client timed out, disconnected or failed the TLS handshake.
                Ok(Err(_)) | Err(_) => {}
            }
        }));
    }
}

fn is_out_of_files(error: &io::Error) -> bool {
    matches!(
        Errno::from_io_error(error),
        Some(Errno::MFILE | Errno::NFILE)
    )
}

/// Detects a connection's protocol, and returns the stream and whether it uses HTTP/2. With TLS,
/// this completes the handshake and checks the protocol negotiated by ALPN. Without TLS, it peeks
/// at the first bytes.
async fn detect_protocol(
    plain: TcpStream,
    tls: Option<Arc<Tls>>,
) -> io::Result<(ServerStream, bool)> {
    if let Some(tls) = tls {
        let stream = tls.acceptor().accept(plain).await?;
        let is_http2 = stream.get_ref().1.alpn_protocol() == Some(b"h2");
        return Ok((ServerStream::Tls(Box::new(stream.into())), is_http2));
    }
    let mut first = [0; PREFACE.len()];
    loop {
        let peeked = plain.peek(&mut first).await?;
        if peeked == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        if peeked == first.len() || !PREFACE.starts_with(&first[..peeked]) {
            return Ok((ServerStream::Plain(plain), first == PREFACE));
        }
        // `peek` returns at once while any data is buffered, so sleep to avoid a busy loop.
        TokioEnv::sleep(Duration::from_millis(5)).await;
    }
}
