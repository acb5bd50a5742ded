//! Runs, sweeps, shrinks and explains scenarios.

#![allow(missing_docs)]

pub mod artifacts;
pub mod bundle;
mod exit_code;
pub mod failure;
pub mod fork_server;
pub mod input;
pub mod interrupt;
pub mod isolate;
pub mod project;
pub mod session;
pub mod supervise;

pub use exit_code::Exit;

use squall_run::Pack;
use std::sync::Arc;

/// The systems that scenarios can test.
#[derive(Clone)]
pub struct Systems(pub Vec<Arc<dyn Pack>>);
