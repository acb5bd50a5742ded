//! `squall test`: runs one command under many thread schedules and power losses.
//!
//! [`TestCommand::write_files`] describes each of the command's programs by an ordinary system file
//! and scenarios, and [`TestFiles::run`] explores each of its tests.

mod crashes;
pub(crate) mod files;
mod lateness;
mod omissions;
pub(crate) mod options;
pub(crate) mod outcome;
mod results;
mod runner;
mod search;
mod suite;
mod terms;
mod toolchain;
mod totals;
pub(crate) mod unit;

pub use files::TestFiles;
pub use options::{TestCommand, TestRun, set_crash_states};
pub use outcome::{ProgramOutcome, SuiteOutcome, TestOutcome};
