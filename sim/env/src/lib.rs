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
mod environment;
mod http2;
mod mapping;
mod net;
pub mod real;
mod task;
mod time;
mod timeout;

pub use disk::{Disk, File, Mapped, OpenMode};
pub use environment::{Bug, Env, Failpoint};
pub use http2::{Http2, Http2Registration};
pub use net::{ByteStream, Listener, Net};
pub use task::JoinError;
pub use time::{LocalInstant, WallTime};
pub use timeout::{Elapsed, Timeout, timeout, timeout_at};
