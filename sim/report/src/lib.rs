//! Reports: view models, and a writer for each format. A report never runs anything.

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
mod nights;
mod node_log;
mod picture;
mod plain;
mod problems;
mod program;
mod record;
mod recovery;
mod reproduce;
mod states;
mod story;
mod suspects;
mod sweep;
mod tally;
#[cfg(test)]
mod testing;
mod trace;
mod writers;

pub use check::{ByModel, CheckReport, JudgedBy};
pub use context::SweepContext;
pub use excerpt::trace_excerpt;
pub use failure::FailureSummary;
pub use model::{Judging, RunReport};
pub use moment::Moment;
pub use nights::{
    Finding, Found, Known, Night, NightHistory, NightLine, Ran, Status, findings, sorted,
};
pub use plain::fit;
pub use problems::Problem;
pub use program::{CommandLine, command, program, was_started_as};
pub use record::{Canary, Ending, FORMAT as RECORD_FORMAT, Made, Meaning, Record, fingerprint};
pub use story::story;
pub use sweep::{Broken, Group, Selected, Small, Sweep};
pub use tally::{Added, Promise};
pub use trace::trace;
pub use writers::nights;
pub use writers::{
    CannotWrite, Format, Kind, REGISTRY, Runs, kept_files, kept_files_with, run_page,
};
