//! Exit codes.

use std::process::ExitCode;

/// The exit code of a `squall` command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum Exit {
    /// Every run had the result that its scenario's `expect` requires.
    Ok = 0,
    /// A checker found a violation, or the planted bug of a canary scenario went undetected.
    Violation = 1,
    /// The arguments are invalid, or a file could not be read or written.
    Usage = 2,
    /// No scenario or run was selected.
    Nothing = 3,
    /// A checker could not reach a verdict, or a sweep has missing runs or coverage gaps.
    Inconclusive = 4,
    /// Two runs of one plan differed.
    NonDeterminism = 5,
    /// A scenario has errors.
    Scenario = 65,
    /// The harness itself failed.
    Harness = 70,
    /// The command was interrupted. The results so far have been saved.
    Interrupted = 130,
}

impl Exit {
    /// The exit code of a run in which a service did something that cannot be simulated.
    pub const UNSUPPORTED: u8 = 6;
    /// The exit code of a run in which simulated time stopped advancing.
    pub const NO_PROGRESS: u8 = 7;
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> ExitCode {
        ExitCode::from(exit as u8)
    }
}
