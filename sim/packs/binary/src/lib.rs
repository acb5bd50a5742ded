//! Runs unmodified Linux binaries, such as etcd, as the nodes of a simulation.
//!
//! A [`SystemFile`] gives a program's command line, its client protocol and the meaning of its
//! output. A [`BinaryPack`] boots that program under `squall-supervisor`, and takes its client,
//! workloads and checkers from the protocol.
//!
//! ```no_run
//! use squall_binary::{BinaryPack, Overrides, SystemFile};
//!
//! let file = SystemFile::load("systems/etcd.yaml".as_ref())?;
//! let pack = BinaryPack::new(file, &Overrides::default());
//! pack.check_runnable()?;
//! # Ok::<(), squall_binary::Error>(())
//! ```

mod accounts;
mod command;
mod command_host;
mod compat;
mod container;
mod crash;
mod dead_thread;
mod disruption;
mod error;
mod exception;
mod executable;
mod exit;
mod file;
mod health;
mod images;
mod incidents;
mod inputs;
#[doc(hidden)]
pub mod internal;
mod interpreter;
mod launch;
mod needs;
mod node;
mod nodes;
mod outage;
mod output;
mod pack;
mod programs;
mod progress;
mod protocol;
mod python_installation;
mod root_cause;
mod sanitizer;
mod sdk;
mod start_order;
mod startup;
mod stuck;
mod test_environment;
mod test_nesting;
mod test_output;
mod test_program;
mod test_results;
mod test_selection;
mod test_threads;
#[cfg(test)]
mod tests;
mod transcript;

use squall_system_file::internal::{events, template};

pub use error::Error;
pub use file::SystemFile;
pub use needs::HostNeeds;
pub use nodes::BinaryNodes;
pub use pack::BinaryPack;
pub use programs::Overrides;
