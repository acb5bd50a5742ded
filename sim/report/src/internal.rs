//! Items for Squall's own crates. They are not part of the API, and may change in any release.

pub mod project;
pub mod run;

pub use crate::bugs::{FiredFault, fired_faults, stalled_functions};
pub use crate::thresholds::UNGUIDED_EVERY;
pub use crate::{
    bugs::{
        Bug, BugKey, Cause, CauseLine, CodePlace, Ext4Test, Extent, FileSite, NeededFault, Place,
        Signature, Trials,
    },
    coverage::{Coverage, GoalKind},
    difference::history_difference,
    known::FailureRate,
    lines::{Lines, SourceFile},
    masked::masked_seed,
    new_lines::LogTemplates,
    nightly::{BugRow, FailureDetails, Marking, bug_rows, details_of, mark_line, system_of},
    plain::escape_for_log,
    result::claims::LATENESS,
    result::{FindingClass, RunFinding, RunResult, WORK_PER_SECOND},
    sweep::SweepResults,
    symptoms::{Symptoms, symptoms_of},
    test_rows::{TestRow, TestVerdict},
    writers::tests_junit,
};
