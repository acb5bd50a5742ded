//! Runs, sweeps, shrinks and explains Squall scenarios.
//!
//! This is the library behind the `squall` command line. It never prints: functions return typed
//! results and [`Error`]s, and long operations report progress through a callback.
//!
//! | To | Use |
//! | --- | --- |
//! | register the systems under test | [`Systems`] |
//! | load a scenario and plan it for a seed | [`scenario`] |
//! | run and check one plan, or a range of seeds | [`run`] |
//! | run many scenarios in supervised processes | [`sweep`] |
//! | let a sweep pass despite known failures | [`known`] |
//! | combine the shards of a sweep | [`merge`] |
//! | measure how quickly scenarios detect planted bugs | [`score`] |
//! | generate scheduled jobs and track their findings | [`night`] |
//! | save a run, or load a saved one | [`artifacts`], [`bundle`] |
//! | minimize a failing plan, or find what its failure needs | [`shrink`], [`explain`] |
//! | save a failing plan as a regression, and run it | [`keep`], [`regression`] |
//! | find out whether a bug is fixed | [`verify`] |
//! | reproduce or inspect a saved run | [`replay`] |
//! | find the commit that introduced a failure | [`bisect`] |
//! | check a recorded history, or record one from a real cluster | [`check`], [`record`] |
//! | write a starter scenario or the reference | [`scaffold`], [`reference`](mod@reference) |
//! | rebuild the program with profile-guided optimization | [`tune`] |
//!
//! # Worker processes
//!
//! Sweeps, and runs of systems that cannot share a process, execute the current program again as
//! a worker. A program that uses them must call [`serve_if_worker`] at the top of `main`:
//!
//! ```no_run
//! use squall_engine::{Error, Systems, run, scenario};
//! use std::process::ExitCode;
//!
//! fn main_with(systems: Systems) -> Result<ExitCode, Error> {
//!     if let Some(code) = squall_engine::serve_if_worker(&systems) {
//!         return Ok(code);
//!     }
//!     let plan = scenario::load("partition.yaml".as_ref(), &[], &systems)?.plan(7);
//!     let checked = run::run_once(&plan, &systems)?;
//!     print!("{}", checked.to_text());
//!     Ok(checked.exit().into())
//! }
//! ```

pub mod artifacts;
pub mod build_info;
pub mod bundle;
pub mod check;
pub mod clock;
mod decide;
mod diagnose;
mod error;
mod exit_code;
mod guard;
pub mod history;
mod input;
mod inputs;
pub mod interrupt;
mod lab;
mod later;
mod line;
mod output;
mod plural;
pub mod portable;
pub mod process;
pub mod project;
pub mod reference;
pub mod replay;
pub mod result_formats;
pub mod run;
pub mod scaffold;
pub mod scenario;
mod search;
mod stamp;
mod systems;
#[cfg(test)]
mod tests;
mod tool;
mod tools;
mod violation;

pub use diagnose::{cause::assumption, explain, shrink};
pub use error::{Aborted, BINARY_NONDETERMINISM_CAUSES, Error, NONDETERMINISM_CAUSES};
pub use exit_code::Exit;
pub use guard::{keep, known, regression, verify};
pub use inputs::{EnvironmentMismatch, key_problem};
pub use lab::budget::Allowance;
pub use lab::budget::process_cpu_s;
pub use lab::executor::entry::{serve_if_worker, worker_options};
pub use lab::executor::limits::{Limits, Watchdog};
pub use lab::further_runs::{Launcher, launch_with};
pub use lab::jobs::serve;
pub use lab::simulate::run_in_branch;
pub use output::OutputKind;
pub use search::{dry_run::DryRuns, merge, sweep, test_command};
pub use stamp::Stamp;
pub use systems::Systems;
pub use tools::{
    bisect::{self, service::Service as BisectService},
    night, record, score, tune,
};
pub use violation::Violation;
