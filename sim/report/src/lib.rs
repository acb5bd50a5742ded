//! Renders the results of runs, sweeps and checks in each of Squall's report formats.
//!
//! There are three report models: [`RunReport`] for one run, [`Sweep`] for many runs, and
//! [`CheckReport`] for a recorded history. A [`Format`] from [`REGISTRY`] renders them. [`Record`]
//! is the stored summary of one run.
//!
//! Reports never run a simulation or a checker, and treat every string as untrusted.
//!
//! # Example
//!
//! ```
//! use squall_history::{Entry, EntryKind, NodeId, Observation, SimTime, digest_of};
//! use squall_judge::judge;
//! use squall_report::{Format, Judging, RunReport};
//!
//! let panic = EntryKind::Node {
//!     node: NodeId(1),
//!     saw: Observation::Panicked { message: "the log has a gap".into() },
//! };
//! let history = [panic, EntryKind::End].map(|what| Entry { t: SimTime(5_000), what });
//! let results = judge(&history, &[], &[]);
//!
//! let plan = Judging { scenario: "demo", seed: "7", nodes: 1, sometimes: &[], canary: None };
//! let report = RunReport::of(&plan, results, &digest_of(&history));
//! let text = Format::TEXT.run(&report, &history).unwrap();
//! assert!(text.starts_with("INVALID  demo (seed 7"));
//! assert!(text.contains("n1 panicked: the log has a gap"));
//! ```

mod bands;
mod cause;
mod chart;
mod check;
mod context;
mod diagnosis;
mod excerpt;
mod failure;
mod headline;
mod impact;
mod model;
mod moment;
mod narrative;
mod nightly;
mod node_log;
mod picture;
mod plain;
mod problems;
mod program;
mod record;
mod recovery;
mod reproduce;
mod states;
mod suspects;
mod sweep;
mod tally;
#[cfg(test)]
mod testing;
mod trace;
mod traffic;
mod writers;

pub use check::{ByModel, CheckReport, JudgedBy};
pub use context::SweepContext;
pub use excerpt::trace_excerpt;
pub use failure::FailureSummary;
pub use model::{Judging, RunReport};
pub use moment::Moment;
pub use nightly::{
    Finding, Found, Known, Night, NightHistory, NightLine, Ran, Status, findings, sorted,
};
pub use plain::fit;
pub use problems::Problem;
pub use program::{CommandLine, command, program, was_started_as};
pub use record::{Canary, Ending, FORMAT as RECORD_FORMAT, Made, Meaning, Record, fingerprint};
pub use sweep::{Broken, Group, Selected, Small, Sweep};
pub use tally::{Added, Promise};
pub use trace::trace;
pub use traffic::story;
pub use writers::nights;
pub use writers::{
    CannotWrite, Format, Kind, REGISTRY, Runs, kept_files, kept_files_with, run_page,
};
