//! Runs an ordinary tokio service inside a simulated process.
//!
//! A service keeps using tokio's tasks, timers and channels, and does its I/O through this crate:
//!
//! | Instead of | Use |
//! | --- | --- |
//! | `tokio::net` | [`net`], and [`tcp`] for socket options |
//! | `std::fs`, `tokio::fs` | [`fs`], [`tokio_fs`] |
//! | `tokio::signal`, `tokio::task::spawn_blocking` | [`signal`], [`task`] |
//! | tonic's `connect` and `serve` | `rpc`, or `rpc_0_13` for tonic 0.13 |
//!
//! [`run`] gives each node a single-threaded runtime. The node's time, randomness, network and disk
//! then depend only on the plan (the run's seed, settings and faults). To ensure that, this crate
//! replaces libc functions and traps raw system calls while a node runs. A call that cannot be
//! simulated aborts the run.
//!
//! A service can also declare planted bugs with [`bug!`], failpoints with [`failpoint!`], and
//! coverage events with [`sometimes!`].
//!
//! # Build flags
//!
//! Without `--cfg madsim`, the modules forward to std, tokio and tonic, [`run`] only awaits its
//! argument, and the macros do nothing. A simulation is built with these flags:
//!
//! * `--cfg madsim` enables the simulator.
//! * `-C link-arg=-Wl,--allow-multiple-definition` lets this crate's libc functions override
//!   madsim's. Without it, linking fails with `duplicate symbol: clock_gettime`.
//! * `--cfg tokio_unstable` seeds each runtime's random numbers, with which `tokio::select!` picks
//!   a branch. Without it, only the first run in each process is reproducible.

#![deny(clippy::undocumented_unsafe_blocks)]

#[cfg(madsim)]
mod clock;
#[cfg(madsim)]
mod context;
#[cfg(madsim)]
mod environment;
#[cfg(madsim)]
mod exit;
#[cfg(madsim)]
mod guard;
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
mod waker;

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
pub use context::{is_inside_node, on_machine};
#[cfg(madsim)]
pub use environment::hide_environment;
#[cfg(madsim)]
pub use linkme as __linkme;
#[cfg(madsim)]
pub use runtime::{run, spawn};
#[cfg(madsim)]
pub use waker::await_on_machine;

#[cfg(not(madsim))]
mod production;
#[cfg(not(madsim))]
pub use production::*;
