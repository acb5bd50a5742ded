//! The port that clients know: HTTP/2 is gRPC's, and goes on; what else comes there is handed to somebody else.

use crate::{
    places::{Place, Places},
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

/// A connection that speaks HTTP/2, and who is at its other end.
pub(crate) type Taken = (ServerStream, SocketAddr);

/// Who serves what does not speak HTTP/2.
pub(crate) trait Other: Send + Sync + 'static {
    /// Serves a connection until it ends, and says when it is busy.
    fn serve(
        self: Arc<Self>,
        stream: ServerStream,
        place: Arc<Place>,
    ) -> Pin<Box<dyn Future<Output = ()> + Send>>;
}

/// Whoever connects says within this time what they speak.
const GREETED_WITHIN: Duration = Duration::from_secs(10);

/// So many at most are asked what they speak, or speak something else, at a time; fewer, where that would take half of the files that this
/// process may open.
const PLACES: usize = 10_000;

/// No files are left: so long it takes until there may be one.
const OUT_OF_FILES_PAUSE: Duration = Duration::from_millis(20);

/// What HTTP/2 begins with, and no method of HTTP/1.1 does.
const PREFACE: &[u8] = b"PRI";

/// So many wait for who listens.
const WAITING: usize = 64;

/// Tells those who speak HTTP/2 from others.
pub(crate) struct Front {
    tls: Option<Arc<Tls>>,
    other: Arc<dyn Other>,
    places: Arc<Places>,
    through: mpsc::Sender<Taken>,
    taken: mpsc::Receiver<Taken>,
}

impl Front {
    /// `other` is given a way to connect within the process.
    pub(crate) fn new(
        tls: Option<Arc<Tls>>,
        other: impl FnOnce(mpsc::Sender<Taken>) -> Arc<dyn Other>,
    ) -> Front {
        let (through, taken) = mpsc::channel(WAITING);
        let files = getrlimit(Resource::Nofile)
            .current
            .map_or(usize::MAX, |files| files as usize);
        Front {
            tls,
            other: other(through.clone()),
            places: Places::new(PLACES.min(files / 2)),
            through,
            taken,
        }
    }

    /// The next connection that speaks HTTP/2.
    pub(crate) async fn accept(&mut self, listener: &mut RealListener) -> io::Result<Taken> {
        loop {
            tokio::select! {
                biased;
                Some(taken) = self.taken.recv() => return Ok(taken),
                accepted = listener.accept() => match accepted {
                    Ok((plain, peer)) => self.receive(plain, peer),
                    // That must not end the server, however long it lasts.
                    Err(e) if [Errno::MFILE, Errno::NFILE].iter().any(|files| Some(files.raw_os_error()) == e.raw_os_error()) => {
                        self.places.make_room();
                        TokioEnv::sleep(OUT_OF_FILES_PAUSE).await;
                    }
                    Err(e) => return Err(e),
                }
            }
        }
    }

    /// Finds out what a connection speaks. Nobody else waits for that.
    fn receive(&self, plain: TcpStream, peer: SocketAddr) {
        let Some(place) = self.places.take() else {
            return;
        };
        let (tls, other, through) = (self.tls.clone(), self.other.clone(), self.through.clone());
        drop(TokioEnv::spawn(async move {
            let greeted = tokio::select! {
                () = place.lost() => return,
                greeted = tokio::time::timeout(GREETED_WITHIN, greeted(plain, tls)) => greeted,
            };
            match greeted {
                Ok(Ok((stream, true))) => {
                    drop(place);
                    let stream = ServerStream::Client(Box::new(FromClient::new(stream)));
                    let _ = through.send((stream, peer)).await;
                }
                Ok(Ok((stream, false))) => tokio::select! {
                    () = place.lost() => {}
                    () = other.serve(stream, place.clone()) => {}
                },
                // It said nothing, or nothing that makes sense.
                Ok(Err(_)) | Err(_) => {}
            }
        }));
    }
}

/// The connection, and whether it speaks HTTP/2.
async fn greeted(plain: TcpStream, tls: Option<Arc<Tls>>) -> io::Result<(ServerStream, bool)> {
    if let Some(tls) = tls {
        let stream = tls.acceptor().accept(plain).await?;
        let is_http2 = stream.get_ref().1.alpn_protocol() == Some(b"h2");
        return Ok((ServerStream::Tls(Box::new(stream.into())), is_http2));
    }
    let mut first = [0; PREFACE.len()];
    loop {
        let heard = plain.peek(&mut first).await?;
        if heard == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        if heard == first.len() || !PREFACE.starts_with(&first[..heard]) {
            return Ok((ServerStream::Plain(plain), first == PREFACE));
        }
        // What is there already is told again and again.
        TokioEnv::sleep(Duration::from_millis(5)).await;
    }
}
