//! The progress events of a sweep.

use crate::{
    Error,
    diagnose::shrink::{ShrinkProgress, ShrinkReport},
};
use squall_report::{RunResult, Sweep};
use std::path::Path;

/// The callback that receives a sweep's events, possibly on several threads.
pub(crate) type OnEvent<'a> = &'a (dyn Fn(SweepEvent<'_>) + Sync);

/// A progress event or warning from a sweep or a merge.
#[non_exhaustive]
pub enum SweepEvent<'a> {
    /// Scenarios without a `sensitivity` section were skipped, because the sweep was started with
    /// `--sensitivity`.
    ScenariosSkipped {
        /// The number of skipped scenarios.
        skipped: usize,
        /// The number of scenarios that were found.
        total: usize,
    },
    /// The resumed sweep has no time budget left.
    BudgetAlreadySpent,
    /// A record in this file could not be parsed, so its seed will run again.
    DamagedRecord(&'a Path),
    /// A saved run's `failure.json` could not be parsed, so reports omit it.
    DamagedSummary {
        /// The path of the `failure.json` file.
        path: &'a Path,
        /// The error message from the JSON parser.
        reason: String,
    },
    /// The regression in this file detects its bug with less than 99% probability.
    WeakRegression(&'a Path),
    /// The runs are about to start.
    Started {
        /// The total number of runs, including those completed before the sweep was resumed or by
        /// another process.
        total: usize,
    },
    /// Experiments are about to look for the cause of this failure.
    FindingCause(&'a RunResult),
    /// The experiments on this failure have found a new bug. The text is its cause.
    CauseFound(&'a RunResult, &'a str),
    /// An experiment on this failure has ended with an error. The failure itself still counts.
    CauseFailed(&'a RunResult, &'a Error),
    /// A run has failed, and not only in known ways.
    RunFailed(&'a RunResult),
    /// Follows [`SweepEvent::RunFailed`], with the name under which people see the failure.
    FailureNamed(&'a RunResult, &'a str),
    /// The CPU time so far and its division, as text.
    Costs(&'a str),
    /// A run is taking long or could not be confirmed, or files belong to another system. The text is a whole line.
    Note(&'a str),
    /// A run has been recorded.
    Progress {
        /// The number of recorded runs.
        done: usize,
        /// The number of runs in this sweep or shard.
        total: usize,
        /// The number of failed runs.
        failures: usize,
    },
    /// A run of `squall test` has ended.
    TestProgress {
        /// The name of the program.
        program: &'a str,
        /// The number of its tests that have had a run.
        started: usize,
        /// The number of its tests.
        tests: usize,
        /// The number of their finished schedules.
        schedules: usize,
    },
    /// The first run has shown that the lines of a program cannot be measured, for this reason.
    LinesMissing(&'a str),
    /// Files that the runs read have changed during the sweep, so its results describe several
    /// versions. The text has a line for each file, preceded by a newline.
    InputsChanged(&'a str),
    /// Directories that the runs listed differ in names that no run used. The text has a line for
    /// each directory, preceded by a newline.
    ListingsChanged(&'a str),
    /// An input may have changed in a way that cannot be detected. The text is a whole warning.
    InputUncertain(&'a str),
    /// The sweep has finished executing runs, and will start no more.
    RunsEnded,
    /// Failures are about to be shrunk. The receiver should write its reports for these results
    /// now, in case the process is killed during shrinking.
    BeforeShrinking(&'a Sweep),
    /// The run saved in this directory is about to be shrunk.
    Shrinking(&'a Path),
    /// Progress in shrinking a failing plan, such as the number of runs and the CPU time so far.
    ShrinkProgress(ShrinkProgress),
    /// A run has been shrunk.
    Shrunk(&'a ShrinkReport),
    /// A run could not be shrunk. This does not affect the sweep's result.
    ShrinkFailed(&'a Error),
}
