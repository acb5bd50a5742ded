//! Implements the `squall-env` traits on a node's tokio runtime.
//!
//! This lets code that is generic over [`Env`], such as `squall-rpc`, run together with ordinary
//! tokio code.

use crate::{
    context::{is_inside_node, on_machine},
    net::{TcpListener, TcpStream},
    runtime,
    waker::await_on_machine,
};
use rand_chacha::ChaCha8Rng;
use squall_env::{
    Bug, Disk, Env, Failpoint, File, Listener, LocalInstant, Net, OpenMode, WallTime,
    real::TokioEnv,
};
use squall_machine::{SimDisk, SimEnv, SimFile};
use std::{future::Future, io, net::SocketAddr, pin::Pin, time::Duration};

/// The [`Env`] implementation for code that runs on a node's tokio runtime. Outside of a simulated
/// node, such as in a client that tests a real cluster, it behaves like [`TokioEnv`].
#[derive(Clone, Copy, Debug)]
pub struct HostEnv;

#[allow(
    clippy::disallowed_methods,
    reason = "these timers belong to the simulated runtime"
)]
impl Env for HostEnv {
    type Sleep = Pin<Box<tokio::time::Sleep>>;
    type JoinHandle<T: Send + 'static> = <TokioEnv as Env>::JoinHandle<T>;
    type Net = HostNet;
    type Disk = HostDisk;

    fn now() -> LocalInstant {
        if is_inside_node() {
            runtime::now()
        } else {
            TokioEnv::now()
        }
    }

    fn wall_now() -> WallTime {
        // In a node, std's clock is already simulated.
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
        if is_inside_node() {
            on_machine(SimEnv::rng)
        } else {
            TokioEnv::rng()
        }
    }

    fn bug(bug: impl Into<Bug>) -> bool {
        is_inside_node() && on_machine(|| SimEnv::bug(bug))
    }

    async fn failpoint(point: impl Into<Failpoint> + Send) -> io::Result<()> {
        if is_inside_node() {
            await_on_machine(SimEnv::failpoint(point)).await
        } else {
            Ok(())
        }
    }

    fn sends_twice(to: SocketAddr) -> bool {
        is_inside_node() && on_machine(|| SimEnv::sends_twice(to))
    }
}

/// The node's network, as a [`Net`] built on [`net`](crate::net).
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

/// The node's [`Disk`]. A sync blocks only the calling task.
#[derive(Clone)]
pub struct HostDisk(SimDisk);

impl HostDisk {
    /// Returns the disk of the running node.
    ///
    /// # Panics
    /// Panics outside of a node.
    pub fn current() -> HostDisk {
        HostDisk(on_machine(SimDisk::current))
    }
}

/// An open file of [`HostDisk`].
pub struct HostFile(SimFile);

/// Implements each listed method by awaiting the same method of the wrapped simulated disk or file.
macro_rules! delegate {
    ($($name:ident($($argument:ident: $type:ty),*) -> $result:ty;)*) => {$(
        async fn $name(&self, $($argument: $type),*) -> io::Result<$result> {
            await_on_machine(self.0.$name($($argument),*)).await
        }
    )*};
}

impl Disk for HostDisk {
    type File = HostFile;

    fn within(&self, dir: &str) -> HostDisk {
        HostDisk(self.0.within(dir))
    }

    async fn open(&self, path: &str, mode: OpenMode) -> io::Result<HostFile> {
        await_on_machine(self.0.open(path, mode))
            .await
            .map(HostFile)
    }

    delegate! {
        create_dir(path: &str) -> ();
        rename(from: &str, to: &str) -> ();
        remove(path: &str) -> ();
        list(dir: &str) -> Vec<String>;
        sync_dir(dir: &str) -> ();
    }
}

impl File for HostFile {
    delegate! {
        read_at(offset: u64, len: usize) -> Vec<u8>;
        write_at(offset: u64, data: Vec<u8>) -> ();
        append(data: Vec<u8>) -> u64;
        truncate(len: u64) -> ();
        allocate(len: u64) -> ();
        sync_data() -> ();
        len() -> u64;
    }
}
