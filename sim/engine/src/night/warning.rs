//! Problems that do not prevent generating a job or updating a history.

use std::path::PathBuf;

/// The callback that receives warnings.
pub(super) type OnWarning<'a> = &'a dyn Fn(NightWarning);

/// A problem that does not prevent generating a job or updating a history.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum NightWarning {
    /// The time budget does not fit into a hosted GitLab runner's time limit.
    #[error(
        "hosted runners stop a job after {limit_minutes} minutes, so --time-budget can be at most \
         {max_budget_minutes}m, unless you use your own runners"
    )]
    BudgetTooLong {
        /// The runner's time limit.
        limit_minutes: u64,
        /// The longest budget that fits.
        max_budget_minutes: u64,
    },
    /// This scenario path does not exist here, but may exist where the job runs.
    #[error("{} is not here, so it was not checked", .0.display())]
    ScenariosNotChecked(PathBuf),
    /// The job fetches a repository that only this machine can reach.
    #[error(
        "the job fetches {url}, which exists only on this machine. Pass {flag} URL with a \
         repository that it can reach"
    )]
    LocalRepository {
        /// The repository's URL.
        url: String,
        /// The command-line flag that sets another one.
        flag: &'static str,
    },
    /// The job neither builds nor installs this program.
    #[error("the job does not install `{0}`, so it must be on the runner's PATH")]
    BinaryNotInstalled(String),
    /// A line of a history file could not be parsed, and was skipped.
    #[error("{}:{line}: skipped a damaged line", path.display())]
    DamagedLine {
        /// The history file.
        path: PathBuf,
        /// The line number.
        line: usize,
    },
    /// A sweep was not added because the history already has it.
    #[error("{} is already in {}", sweep.display(), history.display())]
    AlreadyAdded {
        /// The sweep's directory.
        sweep: PathBuf,
        /// The history file.
        history: PathBuf,
    },
}
