//! Tests your own tokio service in a simulated cluster. Use this crate through `squall`, with its
//! `harness` feature.
//!
//! A [`Harness`] combines a service, a client for it, workloads that generate operations, and a
//! model of correct responses. [`Harness::test`] runs it from a test, and [`Harness::main`] turns
//! it into a program with all of `squall`'s commands.
//!
//! ```no_run
//! # use squall_harness as squall;
//! use squall::{Harness, Scenario, Workload};
//!
//! # /*
//! #[test]
//! # */
//! fn survives_random_faults() {
//!     let scenario = Scenario::builder("swarm").workload(Workload::new("get-put")).swarm();
//!     Harness::kv("my-store")
//!         .service(|node| my_store::serve(node.addr(), node.peers()))
//!         .client_fn(my_client)
//!         .test(scenario.build());
//! }
//! # use std::{collections::BTreeMap, net::SocketAddr};
//! # mod my_store { pub async fn serve<A, P>(_: A, _: P) -> std::io::Result<()> { Ok(()) } }
//! # async fn my_client(_: SocketAddr, _: squall::kv::Op) -> Result<squall::kv::Reply, squall::CallError> { Ok(squall::kv::Reply::Done) }
//! ```
//!
//! The service does its I/O through [`host`], and the build needs the simulator's compiler flags.
//! `squall init` writes a project with both.

#[cfg(feature = "binary")]
mod binary;
mod canonical;
mod client;
mod final_ops;
pub mod generic;
mod harness;
pub mod kv;
mod leak;
mod node;
mod operation;
mod pack;
mod profile;
mod scenario;
mod sender;
mod service;
mod shared_memory;
mod suite;
mod test;
mod transport;
mod workload;

#[cfg(feature = "binary")]
pub use binary::{Binary, BinaryService};
pub use client::{CallError, Client};
pub use harness::Harness;
pub use node::Node;
pub use operation::{Operation, Response};
pub use scenario::{Fault, Scenario, ScenarioBuilder, Target, Trigger, Workload};
pub use squall_history::{CompletedOp, OpEnd, SeededStream as Rng, View};
pub use squall_host as host;
pub use squall_judge::{Verdict, Witness};
pub use squall_linear as linear;
pub use squall_linear::Model;
pub use squall_run::{Framing, SimDisk, SimEnv, SimNet, Tolerance};
