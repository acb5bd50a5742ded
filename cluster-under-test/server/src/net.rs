//! The [`Env`] that the real server runs in. It uses the tokio runtime and TCP, with optional TLS.

use crate::{
    demux::{Accepted, Http1Handler, ProtocolDemux},
    disk::ServerDisk,
    stream::ServerStream,
    tls::Tls,
};
use rand_chacha::ChaCha8Rng;
use squall_env::{
    Env, Listener, LocalInstant, Net, WallTime,
    real::{RealJoin, RealListener, RealNet, RealSleep, TokioEnv},
};
use std::{
    future::Future,
    io,
    net::SocketAddr,
    sync::{Arc, Mutex},
};
use tokio::sync::mpsc;

/// The tokio-based [`Env`] of `squall-node` and `squall-ctl`, whose connections can use TLS.
#[derive(Clone, Copy, Debug)]
pub struct ServerEnv;

impl Env for ServerEnv {
    type Sleep = RealSleep;
    type JoinHandle<T: Send + 'static> = RealJoin<T>;
    type Net = ServerNet;
    type Disk = ServerDisk;

    fn now() -> LocalInstant {
        TokioEnv::now()
    }

    fn wall_now() -> WallTime {
        TokioEnv::wall_now()
    }

    fn sleep_until(deadline: LocalInstant) -> RealSleep {
        TokioEnv::sleep_until(deadline)
    }

    fn spawn<F>(future: F) -> RealJoin<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        TokioEnv::spawn(future)
    }

    fn rng() -> ChaCha8Rng {
        TokioEnv::rng()
    }
}

/// A TCP network with optional TLS, for both servers and clients.
#[derive(Clone, Default)]
pub struct ServerNet {
    tls: Option<Arc<Tls>>,
    /// The address to listen on for clients, and the protocol demultiplexer for that address. The
    /// first listener that is bound to the address takes the demultiplexer out of the mutex.
    demux: Option<(SocketAddr, Arc<Mutex<Option<ProtocolDemux>>>)>,
    /// If set, `connect` ignores its address and sends an in-memory connection to this process's
    /// own listener.
    in_process: Option<mpsc::Sender<Accepted>>,
}

impl ServerNet {
    /// Creates a network that uses TLS on every connection.
    pub fn with_tls(tls: Tls) -> Self {
        ServerNet {
            tls: Some(Arc::new(tls)),
            ..ServerNet::default()
        }
    }

    /// Makes the listener on `at` accept only HTTP/2, and pass other connections to an HTTP/1.1
    /// handler. `make_handler` receives a network that connects to this listener in memory.
    pub(crate) fn with_http1(
        self,
        at: SocketAddr,
        make_handler: impl FnOnce(ServerNet) -> Arc<dyn Http1Handler>,
    ) -> Self {
        let demux = ProtocolDemux::new(self.tls.clone(), |sender| {
            make_handler(ServerNet::in_process(sender))
        });
        ServerNet {
            demux: Some((at, Arc::new(Mutex::new(Some(demux))))),
            ..self
        }
    }

    /// Creates a network that sends in-memory connections to `sender` instead of opening sockets.
    fn in_process(sender: mpsc::Sender<Accepted>) -> Self {
        ServerNet {
            in_process: Some(sender),
            ..ServerNet::default()
        }
    }
}

impl Net for ServerNet {
    type Stream = ServerStream;
    type Listener = ServerListener;

    fn set_user_timeout(
        stream: &ServerStream,
        timeout: Option<std::time::Duration>,
    ) -> io::Result<()> {
        stream
            .socket()
            .map_or(Ok(()), |socket| RealNet::set_user_timeout(socket, timeout))
    }

    async fn listen(&self, addr: SocketAddr) -> io::Result<ServerListener> {
        let plain = RealNet.listen(addr).await?;
        let demux = self
            .demux
            .as_ref()
            .filter(|(at, _)| *at == addr)
            .and_then(|(_, demux)| demux.lock().ok()?.take());
        Ok(ServerListener {
            plain,
            tls: self.tls.clone(),
            demux,
        })
    }

    async fn connect(&self, addr: SocketAddr) -> io::Result<ServerStream> {
        if let Some(sender) = &self.in_process {
            let (client, server) = tokio::io::duplex(IN_PROCESS_BUFFER_BYTES);
            let sent = sender.send((ServerStream::Inside(server), addr)).await;
            return sent
                .map(|()| ServerStream::Inside(client))
                .map_err(|_| io::ErrorKind::ConnectionRefused.into());
        }
        let plain = RealNet.connect(addr).await?;
        let Some(tls) = &self.tls else {
            return Ok(ServerStream::Plain(plain));
        };
        let stream = tls.connector().connect(addr.ip().into(), plain).await?;
        Ok(ServerStream::Tls(Box::new(stream.into())))
    }
}

/// A TCP listener with optional TLS.
pub struct ServerListener {
    plain: RealListener,
    tls: Option<Arc<Tls>>,
    demux: Option<ProtocolDemux>,
}

/// The buffer size of an in-memory connection, in each direction.
const IN_PROCESS_BUFFER_BYTES: usize = 256 << 10;

impl Listener for ServerListener {
    type Stream = ServerStream;

    fn local_addr(&self) -> SocketAddr {
        self.plain.local_addr()
    }

    async fn accept(&mut self) -> io::Result<(ServerStream, SocketAddr)> {
        if let Some(demux) = &mut self.demux {
            return demux.accept(&mut self.plain).await;
        }
        let (plain, peer) = self.plain.accept().await?;
        let stream = match &self.tls {
            None => ServerStream::Plain(plain),
            // The handshake runs on the first read or write, so it does not block other
            // connections.
            Some(tls) => ServerStream::Greeting(Box::new(tls.acceptor().accept(plain))),
        };
        Ok((stream, peer))
    }
}
