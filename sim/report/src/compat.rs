//! The adapters for released types, and deprecated names from earlier releases.

mod conversion;
mod record;

pub use record::{Goal, Record};

use crate::{
    CheckReport, FindingStatus, Format, RunStatus, SelectedScenario, Sweep, TestResult,
    VerdictCounts, ViolationCount,
};
use squall_judge::VerdictKind;
use std::{collections::BTreeMap, collections::BTreeSet};

#[deprecated(note = "renamed to `AddResult`")]
#[doc(hidden)]
pub use crate::AddResult as Added;
#[deprecated(note = "renamed to `CanaryResult`")]
#[doc(hidden)]
pub use crate::CanaryResult as Canary;
#[deprecated(note = "renamed to `CheckedBy`")]
#[doc(hidden)]
pub use crate::CheckedBy as JudgedBy;
#[deprecated(note = "renamed to `FailureGroup`")]
#[doc(hidden)]
pub use crate::FailureGroup as Group;
#[deprecated(note = "renamed to `FindingStatus`")]
#[doc(hidden)]
pub use crate::FindingStatus as Status;
#[deprecated(note = "renamed to `KnownIssue`")]
#[doc(hidden)]
pub use crate::KnownIssue as Known;
#[deprecated(note = "renamed to `ModelCheck`")]
#[doc(hidden)]
pub use crate::ModelCheck as ByModel;
#[deprecated(note = "renamed to `NightlyEntry`")]
#[doc(hidden)]
pub use crate::NightlyEntry as NightLine;
#[deprecated(note = "renamed to `NightlyFailure`")]
#[doc(hidden)]
pub use crate::NightlyFailure as Found;
#[deprecated(note = "renamed to `NightlyRun`")]
#[doc(hidden)]
pub use crate::NightlyRun as Night;
#[deprecated(note = "renamed to `PlanInfo`")]
#[doc(hidden)]
pub use crate::PlanInfo as Judging;
#[deprecated(note = "renamed to `Provenance`")]
#[doc(hidden)]
pub use crate::Provenance as Made;
#[deprecated(note = "renamed to `ReportKind`")]
#[doc(hidden)]
pub use crate::ReportKind as Kind;
#[deprecated(note = "renamed to `RunStatus`")]
#[doc(hidden)]
pub use crate::RunStatus as Ending;
#[deprecated(note = "renamed to `RunsWriter`")]
#[doc(hidden)]
pub use crate::RunsWriter as Runs;
#[deprecated(note = "renamed to `ScenarioTotals`")]
#[doc(hidden)]
pub use crate::ScenarioTotals as Ran;
#[deprecated(note = "renamed to `SelectedScenario`")]
#[doc(hidden)]
pub use crate::SelectedScenario as Selected;
#[deprecated(note = "renamed to `ShrunkRun`")]
#[doc(hidden)]
pub use crate::ShrunkRun as Small;
#[deprecated(note = "renamed to `TestResult`")]
#[doc(hidden)]
pub use crate::TestResult as Meaning;
#[deprecated(note = "renamed to `UnsupportedReport`")]
#[doc(hidden)]
pub use crate::UnsupportedReport as CannotWrite;
#[deprecated(note = "renamed to `VerdictCounts`")]
#[doc(hidden)]
pub use crate::VerdictCounts as Promise;
#[deprecated(note = "renamed to `ViolationCount`")]
#[doc(hidden)]
pub use crate::ViolationCount as Broken;
#[deprecated(note = "renamed to `format_client_traffic`")]
#[doc(hidden)]
pub use crate::format_client_traffic as story;
#[deprecated(note = "renamed to `format_trace`")]
#[doc(hidden)]
pub use crate::format_trace as trace;
#[deprecated(note = "renamed to `nightly_page`")]
#[doc(hidden)]
pub use crate::nightly_page as nights;
#[deprecated(note = "renamed to `saved_run_files`")]
#[doc(hidden)]
pub use crate::saved_run_files as kept_files;
#[deprecated(note = "renamed to `set_program_path`")]
#[doc(hidden)]
pub use crate::set_program_path as was_started_as;
#[deprecated(note = "renamed to `sort_nightly_entries`")]
#[doc(hidden)]
pub use crate::sort_nightly_entries as sorted;
#[deprecated(note = "renamed to `wrap_text`")]
#[doc(hidden)]
pub use crate::wrap_text as fit;

impl CheckReport<'_> {
    #[deprecated(note = "renamed to `verdict`")]
    #[doc(hidden)]
    pub fn judgement(&self) -> VerdictKind {
        self.verdict()
    }
}

impl RunStatus {
    #[deprecated(note = "renamed to `as_str`")]
    #[doc(hidden)]
    pub fn word(self) -> &'static str {
        self.as_str()
    }
}

impl FindingStatus {
    #[deprecated(note = "renamed to `as_str`")]
    #[doc(hidden)]
    pub fn word(self) -> &'static str {
        self.as_str()
    }
}

impl Record {
    #[deprecated(note = "renamed to `test_result`")]
    #[doc(hidden)]
    pub fn meaning(&self) -> TestResult {
        self.test_result()
    }

    #[deprecated(note = "renamed to `fault_took_effect`")]
    #[doc(hidden)]
    pub fn did(&self, name: &str) -> bool {
        self.fault_took_effect(name)
    }

    #[deprecated(note = "renamed to `from_line`")]
    #[doc(hidden)]
    pub fn to_count(line: &[u8]) -> Result<Record, serde_json::Error> {
        Self::from_line(line)
    }

    #[deprecated(note = "renamed to `without_verdict`")]
    #[doc(hidden)]
    pub fn of_no_run(scenario: &str, seed: &str, verdict: RunStatus, why: String) -> Record {
        Self::without_verdict(scenario, seed, verdict, why)
    }
}

impl Sweep {
    #[deprecated(note = "renamed to `start_and_commit`")]
    #[doc(hidden)]
    pub fn made(&self) -> (u64, String) {
        self.start_and_commit()
    }

    #[deprecated(note = "renamed to `missed_canaries`")]
    #[doc(hidden)]
    pub fn mute_canaries(&self) -> Vec<&SelectedScenario> {
        self.missed_canaries()
    }

    #[deprecated(note = "renamed to `missing_events`")]
    #[doc(hidden)]
    pub fn vacuous(&self) -> Vec<(&str, &str)> {
        self.missing_events()
    }

    #[deprecated(note = "renamed to `pending_events`")]
    #[doc(hidden)]
    pub fn not_yet(&self) -> Vec<(&str, &str)> {
        self.pending_events()
    }

    #[deprecated(note = "renamed to `verbs_without_success`")]
    #[doc(hidden)]
    pub fn unanswered(&self) -> Vec<(&str, &str, u64)> {
        self.verbs_without_success()
    }

    #[deprecated(note = "renamed to `checkers_without_verdict`")]
    #[doc(hidden)]
    pub fn unjudged(&self) -> Vec<(&str, &str, usize)> {
        self.checkers_without_verdict()
    }

    #[deprecated(note = "renamed to `verdict_counts`")]
    #[doc(hidden)]
    pub fn promises(&self) -> BTreeMap<&str, VerdictCounts> {
        self.verdict_counts()
    }

    #[deprecated(note = "renamed to `has_full_coverage`")]
    #[doc(hidden)]
    pub fn says_enough(&self) -> bool {
        self.has_full_coverage()
    }

    #[deprecated(note = "renamed to `violation_counts`")]
    #[doc(hidden)]
    pub fn broken(&self) -> Vec<ViolationCount<'_>> {
        self.violation_counts()
    }

    #[deprecated(note = "renamed to `ineffective_faults`")]
    #[doc(hidden)]
    pub fn idle_faults(&self) -> BTreeSet<(&str, &str)> {
        self.ineffective_faults()
    }
}

impl Format {
    #[deprecated(note = "renamed to `saved_file`")]
    #[doc(hidden)]
    pub fn kept_as(&self) -> Option<(&'static str, &'static str)> {
        self.saved_file()
    }
}
