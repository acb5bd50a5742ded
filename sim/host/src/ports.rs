//! The ports of `squall-env` on a node's own tokio runtime. What is written on them, `squall-rpc` or a whole service, runs there beside ordinary
//! code.

use crate::{
    bell::outside,
    inside::{is_inside, on_machine},
    net::{TcpListener, TcpStream},
    runtime,
};
use rand_chacha::ChaCha8Rng;
use squall_env::{
    Bug, Disk, Env, Failpoint, File, Listener, LocalInstant, Net, OpenMode, WallTime,
    real::TokioEnv,
};
use squall_machine::{SimDisk, SimEnv, SimFile};
use std::{future::Future, io, net::SocketAddr, pin::Pin, time::Duration};

/// The marker of a tokio runtime inside a node. Of a client of a cluster that really runs, it is [`TokioEnv`].
#[derive(Clone, Copy, Debug)]
pub struct HostEnv;

#[allow(
    clippy::disallowed_methods,
    reason = "timers of the runtime within: simulated"
)]
impl Env for HostEnv {
    type Sleep = Pin<Box<tokio::time::Sleep>>;
    type JoinHandle<T: Send + 'static> = <TokioEnv as Env>::JoinHandle<T>;
    type Net = HostNet;
    type Disk = HostDisk;

    fn now() -> LocalInstant {
        if is_inside() {
            runtime::now()
        } else {
            TokioEnv::now()
        }
    }

    fn wall_now() -> WallTime {
        // std's clock is the node's.
        TokioEnv::wall_now()
    }

    fn sleep_until(deadline: LocalInstant) -> Self::Sleep {
        Box::pin(tokio::time::sleep(deadline.since(HostEnv::now())))
    }

    fn spawn<F>(future: F) -> Self::JoinHandle<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        TokioEnv::spawn(future)
    }

    fn rng() -> ChaCha8Rng {
        if is_inside() {
            on_machine(SimEnv::rng)
        } else {
            TokioEnv::rng()
        }
    }

    fn bug(bug: impl Into<Bug>) -> bool {
        is_inside() && on_machine(|| SimEnv::bug(bug))
    }

    async fn failpoint(point: impl Into<Failpoint> + Send) -> io::Result<()> {
        if is_inside() {
            outside(SimEnv::failpoint(point)).await
        } else {
            Ok(())
        }
    }

    fn sends_twice(to: SocketAddr) -> bool {
        is_inside() && on_machine(|| SimEnv::sends_twice(to))
    }
}

/// The node's network: [`net`](crate::net), as a port.
#[derive(Clone, Copy, Debug, Default)]
pub struct HostNet;

impl Net for HostNet {
    type Stream = TcpStream;
    type Listener = TcpListener;

    async fn listen(&self, addr: SocketAddr) -> io::Result<TcpListener> {
        TcpListener::bind(addr).await
    }

    async fn connect(&self, addr: SocketAddr) -> io::Result<TcpStream> {
        TcpStream::connect(addr).await
    }

    fn set_user_timeout(stream: &TcpStream, timeout: Option<Duration>) -> io::Result<()> {
        crate::tcp::set_user_timeout(stream, timeout)
    }
}

impl Listener for TcpListener {
    type Stream = TcpStream;

    fn local_addr(&self) -> SocketAddr {
        self.addr()
    }

    async fn accept(&mut self) -> io::Result<(TcpStream, SocketAddr)> {
        TcpListener::accept(self).await
    }
}

/// The node's disk. While a sync lasts, only the task that asked for it waits.
#[derive(Clone)]
pub struct HostDisk(SimDisk);

impl HostDisk {
    /// The disk of the node that runs.
    ///
    /// # Panics
    /// Outside of any node.
    pub fn current() -> HostDisk {
        HostDisk(on_machine(SimDisk::current))
    }
}

/// An open file of [`HostDisk`].
pub struct HostFile(SimFile);

macro_rules! as_the_machine_does {
    ($($name:ident($($argument:ident: $type:ty),*) -> $result:ty;)*) => {$(
        async fn $name(&self, $($argument: $type),*) -> io::Result<$result> {
            outside(self.0.$name($($argument),*)).await
        }
    )*};
}

impl Disk for HostDisk {
    type File = HostFile;

    fn within(&self, dir: &str) -> HostDisk {
        HostDisk(self.0.within(dir))
    }

    async fn open(&self, path: &str, mode: OpenMode) -> io::Result<HostFile> {
        outside(self.0.open(path, mode)).await.map(HostFile)
    }

    as_the_machine_does! {
        create_dir(path: &str) -> ();
        rename(from: &str, to: &str) -> ();
        remove(path: &str) -> ();
        list(dir: &str) -> Vec<String>;
        sync_dir(dir: &str) -> ();
    }
}

impl File for HostFile {
    as_the_machine_does! {
        read_at(offset: u64, len: usize) -> Vec<u8>;
        write_at(offset: u64, data: Vec<u8>) -> ();
        append(data: Vec<u8>) -> u64;
        truncate(len: u64) -> ();
        allocate(len: u64) -> ();
        sync_data() -> ();
        len() -> u64;
    }
}
