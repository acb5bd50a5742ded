//! An ordinary tokio service inside a simulated process.
//!
//! ```text
//!   a service: tokio::spawn, time, sync, select!, tonic::transport, hyper, openraft, ...
//!        │ its own tokio runtime, one thread
//!   run() ── follows the node's own clock (rate, leaps, pauses); what wakes a task wakes the process
//!        │
//!   net, fs, tokio_fs, rpc ── thin modules: sockets and files of the simulated machine
//!        │
//!   clock, kernel, lookup, exit, guard ── replace functions of libc while a node runs
//!        │
//!   sandbox, syscalls ── trap the system calls that bypass those functions; what cannot be simulated aborts the run
//! ```
//!
//! A node that runs under [`run`] is deterministic: what it sees of time, randomness, network and disk comes from the plan alone.
//!
//! Its author may give names to places of it: [`bug!`], [`failpoint!`] and [`sometimes!`].
//!
//! Without `--cfg madsim` the thin modules are the originals: `net` is `tokio::net`, `fs` is `std::fs`, `tokio_fs` is `tokio::fs`, `signal` is `tokio::signal`, [`run`]
//! only awaits, and places with a name are nothing.
//!
//! A binary that links this crate needs `-C link-arg=-Wl,--allow-multiple-definition` beside `--cfg madsim`: some functions of libc are
//! defined by madsim, too, and this crate's are to come first. (Without it, the linker says `duplicate symbol: clock_gettime`.) Add
//! `--cfg tokio_unstable` and each runtime's own random numbers, by which `tokio::select!` picks a branch, come from the node's stream, too;
//! without it, they are the same in each process that makes one run, but not in the second run of one process.

#[cfg(madsim)]
mod bell;
#[cfg(madsim)]
mod clock;
#[cfg(madsim)]
mod environment;
#[cfg(madsim)]
mod exit;
#[cfg(madsim)]
mod guard;
#[cfg(madsim)]
mod inside;
#[cfg(madsim)]
mod jobs;
#[cfg(madsim)]
mod kernel;
#[cfg(madsim)]
mod lookup;
#[cfg(madsim)]
mod real;
#[cfg(madsim)]
mod reject;
#[cfg(madsim)]
mod runtime;
#[cfg(madsim)]
mod sandbox;
#[cfg(madsim)]
mod stack;
#[cfg(madsim)]
mod syscalls;
#[cfg(all(madsim, any(feature = "tonic", feature = "tonic-0-13")))]
mod transport;
#[cfg(madsim)]
mod turn;
#[cfg(madsim)]
mod vdso;

#[cfg(madsim)]
pub mod fs;
#[cfg(madsim)]
pub mod named;
#[cfg(madsim)]
pub mod net;
#[cfg(madsim)]
pub mod ports;
#[cfg(all(madsim, feature = "tonic"))]
pub mod rpc;
#[cfg(all(madsim, feature = "tonic-0-13"))]
pub mod rpc_0_13;
#[cfg(madsim)]
pub mod signal;
#[cfg(madsim)]
pub mod task;
#[cfg(madsim)]
pub mod tokio_fs;

pub mod tcp;

#[cfg(madsim)]
pub use bell::outside;
#[cfg(madsim)]
pub use environment::hide_environment;
#[cfg(madsim)]
pub use inside::{is_inside, on_machine};
#[cfg(madsim)]
#[doc(hidden)]
pub use linkme as __linkme;
#[cfg(madsim)]
pub use runtime::{run, spawn};

#[cfg(not(madsim))]
mod originals;
#[cfg(not(madsim))]
pub use originals::*;
