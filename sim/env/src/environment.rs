//! The trait [`Env`], and the names of the bugs and failpoints that code passes to it.

use crate::{Disk, Http2, JoinError, LocalInstant, Net, WallTime};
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
