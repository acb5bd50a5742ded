//! I/O traits that let the same service run in a simulation and in production.
//!
//! A service is generic over one type, [`Env`], which provides its clocks, timers, tasks and
//! randomness. It receives a [`Net`] and a [`Disk`] when it starts. There are two implementations:
//! [`real`] uses tokio with kernel sockets and files, and `squall-machine` simulates everything.
//! The [`conformance`] suite runs against both.
//!
//! This crate is not an async runtime. Its only state is the registry in [`Http2`].
//!
//! # Example
//!
//! ```
//! use squall_env::real::{RealDisk, TokioEnv};
//! use squall_env::{Disk, Env, Failpoint, File, OpenMode};
//! use std::io;
//!
//! /// Appends a record durably, and returns its offset.
//! async fn append<E: Env>(disk: &E::Disk, record: &[u8]) -> io::Result<u64> {
//!     let file = disk.open("log", OpenMode::OrCreate).await?;
//!     let offset = file.append(record.to_vec()).await?;
//!     // A simulation can crash the node here. In production this does nothing.
//!     E::failpoint(Failpoint("before-sync")).await?;
//!     file.sync_data().await?;
//!     disk.sync_dir("").await?;
//!     Ok(offset)
//! }
//!
//! #[tokio::main(flavor = "current_thread")]
//! async fn main() -> io::Result<()> {
//!     let dir = tempfile::tempdir()?;
//!     let disk = RealDisk::open(dir.path())?;
//!     assert_eq!(append::<TokioEnv>(&disk, b"first").await?, 0);
//!     assert_eq!(append::<TokioEnv>(&disk, b"second").await?, 5);
//!     Ok(())
//! }
//! ```
//!
//! **Architecture Invariant:** this crate depends on neither madsim nor gRPC.

pub mod conformance;
mod disk;
mod http2;
mod mapping;
mod net;
pub mod real;
mod task;
mod time;

pub use disk::{Disk, File, Mapped, OpenMode};
pub use http2::{Http2, Http2Registration};
pub use net::{ByteStream, Listener, Net};
pub use task::{Elapsed, JoinError, Timeout, timeout, timeout_at};
pub use time::{LocalInstant, WallTime};

use std::{future::Future, io, net::SocketAddr, sync::Arc, time::Duration};

/// The name of a planted bug: a deliberate defect that a scenario can enable. Code checks whether
/// the bug is enabled with [`Env::bug`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bug(pub &'static str);

/// The name of a location in a service's code where a fault can be injected. Code marks the
/// location with [`Env::failpoint`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Failpoint(pub &'static str);

/// The environment of a node: its clocks, timers, tasks and randomness, and the types of its
/// network and disk. See the [crate documentation](crate) for an example.
///
/// The functions take no `self`, so that they can be called from openraft's `AsyncRuntime` and
/// `Instant::now`, which have no `self` either. They act on the node that the current task belongs
/// to. Implementors are zero-sized marker types.
pub trait Env: Sized + Send + Sync + 'static {
    /// A timer on the node's own monotonic clock.
    type Sleep: Future<Output = ()> + Send + Sync + Unpin + 'static;
    /// A handle that awaits a spawned task. Dropping it detaches the task.
    type JoinHandle<T: Send + 'static>: Future<Output = Result<T, JoinError>>
        + Send
        + Unpin
        + 'static;
    /// The network this environment's nodes talk over.
    type Net: Net;
    /// The disk this environment's nodes write to.
    type Disk: Disk;

    /// Returns the time on the node's monotonic clock.
    fn now() -> LocalInstant;

    /// Returns the time on the node's wall clock, which may jump in either direction.
    fn wall_now() -> WallTime;

    /// Completes once the node's monotonic clock has reached `deadline`.
    fn sleep_until(deadline: LocalInstant) -> Self::Sleep;

    /// Spawns `future` as a task of this node. The task ends when the node's process does.
    fn spawn<F>(future: F) -> Self::JoinHandle<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static;

    /// Returns a new random number generator. In a simulation, it is seeded from the node's own
    /// random stream.
    fn rng() -> rand_chacha::ChaCha8Rng;

    /// Returns whether a planted bug is enabled. Outside a simulation this is a constant `false`,
    /// so the broken branch is compiled out.
    #[inline(always)]
    fn bug(_bug: impl Into<Bug>) -> bool {
        false
    }

    /// Returns the value of a batch or size limit. A simulation may lower it, so that a short run
    /// reaches it. Outside a simulation this is the constant `default`.
    #[inline(always)]
    fn limit(_name: &'static str, default: usize) -> usize {
        default
    }

    /// Marks a place in the code where a fault can be injected. If a fault targets this place, the
    /// call may be delayed, return an error, or pause or kill the process, as the fault specifies.
    /// Outside a simulation the call does nothing.
    #[inline(always)]
    fn failpoint(
        _point: impl Into<Failpoint> + Send,
    ) -> impl Future<Output = io::Result<()>> + Send {
        std::future::ready(Ok(()))
    }

    /// Returns whether a fault duplicates the next request to this address. If so, the caller
    /// resends the request over another connection. Call this only for requests that are safe to
    /// repeat. Outside a simulation it is a constant `false`.
    #[inline(always)]
    fn sends_twice(_to: SocketAddr) -> bool {
        false
    }

    /// Returns this host's registry of HTTP/2 connections and calls, or `None` unless this is a
    /// simulation with HTTP/2 faults.
    #[inline(always)]
    fn http2() -> Option<Arc<Http2>> {
        None
    }

    /// Completes after `duration` on the node's monotonic clock.
    fn sleep(duration: Duration) -> Self::Sleep {
        Self::sleep_until(Self::now() + duration)
    }
}
