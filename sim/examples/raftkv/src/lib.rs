//! A key-value service built on openraft 0.9, tonic, tokio and std's files.
//!
//! It is an ordinary service. docs/library/porting.md lists the few changes that it needs to run in
//! a simulation.

mod network;
mod server;
mod store;
mod types;

pub use server::{BoxError, Node};
pub use store::{State, StateMachine};
pub use types::{Put, TypeConfig, pb};
