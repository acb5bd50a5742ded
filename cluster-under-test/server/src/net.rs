//! tokio's machine, with TLS on its connections where that is wanted.

use crate::{
    disk::ServerDisk,
    front::{Front, Other, Taken},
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

/// The marker of the real machine whose connections may be encrypted.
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

/// Kernel TCP, plain or under TLS, for servers and clients alike.
#[derive(Clone, Default)]
pub struct ServerNet {
    tls: Option<Arc<Tls>>,
    /// Who listens at this address takes what it lets through.
    front: Option<(SocketAddr, Arc<Mutex<Option<Front>>>)>,
    /// Whatever is dialled, this is where it leads: to the listener of this very process.
    inside: Option<mpsc::Sender<Taken>>,
}

impl ServerNet {
    /// With TLS on every connection.
    pub fn with_tls(tls: Tls) -> Self {
        ServerNet {
            tls: Some(Arc::new(tls)),
            ..ServerNet::default()
        }
    }

    /// Who listens at this address speaks HTTP/2 there; whoever comes with something else is somebody else's.
    pub(crate) fn with_other(
        self,
        at: SocketAddr,
        other: impl FnOnce(ServerNet) -> Arc<dyn Other>,
    ) -> Self {
        let front = Front::new(self.tls.clone(), |inside| other(ServerNet::within(inside)));
        ServerNet {
            front: Some((at, Arc::new(Mutex::new(Some(front))))),
            ..self
        }
    }

    /// It dials nothing: each connection is handed over within the process.
    fn within(inside: mpsc::Sender<Taken>) -> Self {
        ServerNet {
            inside: Some(inside),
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
        let front = self
            .front
            .as_ref()
            .filter(|(at, _)| *at == addr)
            .and_then(|(_, front)| front.lock().ok()?.take());
        Ok(ServerListener {
            plain,
            tls: self.tls.clone(),
            front,
        })
    }

    async fn connect(&self, addr: SocketAddr) -> io::Result<ServerStream> {
        if let Some(inside) = &self.inside {
            let (ours, theirs) = tokio::io::duplex(INSIDE_BYTES);
            let taken = inside.send((ServerStream::Inside(theirs), addr)).await;
            return taken
                .map(|()| ServerStream::Inside(ours))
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

/// A listening kernel socket.
pub struct ServerListener {
    plain: RealListener,
    tls: Option<Arc<Tls>>,
    front: Option<Front>,
}

/// So much is on its way within the process.
const INSIDE_BYTES: usize = 256 << 10;

impl Listener for ServerListener {
    type Stream = ServerStream;

    fn local_addr(&self) -> SocketAddr {
        self.plain.local_addr()
    }

    async fn accept(&mut self) -> io::Result<(ServerStream, SocketAddr)> {
        if let Some(front) = &mut self.front {
            return front.accept(&mut self.plain).await;
        }
        let (plain, peer) = self.plain.accept().await?;
        let stream = match &self.tls {
            None => ServerStream::Plain(plain),
            // The handshake is the connection's own business: nobody else waits for it.
            Some(tls) => ServerStream::Greeting(Box::new(tls.acceptor().accept(plain))),
        };
        Ok((stream, peer))
    }
}
