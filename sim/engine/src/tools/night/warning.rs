//! Problems that do not prevent generating a job or updating a history.

use super::error::NightError;
use std::path::PathBuf;

/// The callback that receives warnings.
pub(super) type OnWarning<'a> = &'a dyn Fn(NightWarning);

/// A problem that does not prevent generating a job or updating a history.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum NightWarning {
    /// The time budget is too long for the time limit of a hosted GitLab runner.
    #[error(
        "hosted runners stop a job after {limit_minutes} minutes. Set --budget to at most \
         {max_budget_minutes}m, or use your own runners"
    )]
    BudgetTooLong {
        /// The runner's time limit for one job, in minutes.
        limit_minutes: u64,
        /// The longest time budget that fits within the runner's limit, in minutes.
        max_budget_minutes: u64,
    },
    /// No job of a project on GitLab is known to start the pipeline that Squall's jobs join.
    #[error(
        "every job in .gitlab-ci.yml has `rules` or `only`, and Squall runs only in a pipeline that \
         one of them starts. If none runs for a change, add `start: {{ script: ['true'] }}`"
    )]
    NoPipelineForChanges,
    /// This scenario path does not exist on this machine, but may exist where the job runs.
    #[error("{} does not exist on this machine, so it was not validated", .0.display())]
    ScenariosNotChecked(PathBuf),
    /// The job fetches a repository that only this machine can reach.
    #[error(
        "the job fetches {url}, which exists only on this machine. Pass {flag} with the URL \
         of a repository that the job can reach"
    )]
    LocalRepository {
        /// The repository's URL.
        url: String,
        /// The command-line flag that selects a different repository.
        flag: &'static str,
    },
    /// The job installs this tag or other reference, whose commit can change.
    #[error(
        "`{0}` is not a commit hash, so every run compiles Squall again. Pass --rev with a hash \
         to let the job cache it"
    )]
    CommitNotPinned(String),
    /// The job runs the named program, but neither builds nor installs it.
    #[error("the job does not install `{0}`, so that program must already be on the runner's PATH")]
    BinaryNotInstalled(String),
    /// The service needs this program or file, which the job does not provide.
    #[error(
        "the service needs `{0}`, which the job does not provide. Install it where the job runs, \
         or pass --install COMMAND"
    )]
    ServiceNotInstalled(String),
    /// The service needs this file or directory, which the job's ConfigMap cannot hold.
    #[error(
        "the job's ConfigMap does not hold {}, so the install commands must create it. If they \
         need the project's sources, pass --repository URL",
        .0.display()
    )]
    FileNotCarried(PathBuf),
    /// A failure was marked as known although the history does not have it.
    #[error(transparent)]
    NotInHistory(NightError),
    /// A line of a history file could not be parsed, and was skipped.
    #[error("{}:{line}: skipped a damaged line", path.display())]
    DamagedLine {
        /// The history file.
        path: PathBuf,
        /// The line number.
        line: usize,
    },
    /// A sweep has not tested something that one of its scenarios requires.
    #[error("{} is inconclusive: {}", sweep.display(), squall_report::escape_line(gap))]
    #[non_exhaustive]
    Untested {
        /// The sweep's directory.
        sweep: PathBuf,
        /// The scenario, and what it has not tested.
        gap: String,
    },
    /// A sweep lacks runs, because it was interrupted or a shard is missing.
    #[error(
        "{} is incomplete: {}. Finish it with `sweep --resume`, or merge all its shards, and add \
         it again",
        sweep.display(),
        squall_report::escape_line(missing)
    )]
    Incomplete {
        /// The sweep's directory.
        sweep: PathBuf,
        /// A description of the missing runs.
        missing: String,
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
