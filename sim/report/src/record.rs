//! The status and the origin of a run, which are parts of its record.

use crate::{RunReport, cause};
use serde::{Deserialize, Serialize};
use squall_judge::{Verdict, VerdictKind};

/// The version of the record format.
///
/// * Version 2 also has the keys `broken` and `sometimes`, and former names of kinds of violation.
/// * Version 1 also sets `met` to false for every canary run that found no violation.
pub const FORMAT: u32 = 3;

/// The final status of a run: its verdict, or the reason why it has none.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RunStatus {
    /// Every checker returned `valid`.
    Valid,
    /// At least one checker could not decide, and none found a violation.
    Unknown,
    /// A checker found a violation.
    Invalid,
    /// The process died without a verdict, which indicates a bug in the harness.
    Crashed,
    /// The run exceeded `--run-timeout`.
    TimedOut,
    /// The run exceeded `--memory-limit`.
    OutOfMemory,
    /// Two runs of the same plan differed.
    NonDeterministic,
}

impl RunStatus {
    /// Returns the status of a run that has a verdict.
    pub fn of(r: &RunReport) -> RunStatus {
        RunStatus::of_verdict(r.verdict())
    }

    pub(crate) fn of_verdict(verdict: VerdictKind) -> RunStatus {
        match verdict {
            VerdictKind::Valid => RunStatus::Valid,
            VerdictKind::Invalid => RunStatus::Invalid,
            VerdictKind::Unknown => RunStatus::Unknown,
        }
    }

    /// Returns the status as records and reports spell it, such as `timed-out`.
    pub fn as_str(self) -> &'static str {
        match self {
            RunStatus::Valid => "valid",
            RunStatus::Unknown => "unknown",
            RunStatus::Invalid => "invalid",
            RunStatus::Crashed => "crashed",
            RunStatus::TimedOut => "timed-out",
            RunStatus::OutOfMemory => "out-of-memory",
            RunStatus::NonDeterministic => "non-deterministic",
        }
    }
}

/// The result of a run as a test, given what its scenario expects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TestResult {
    /// The run passed. A run of a canary scenario has this result if it did not expose the planted
    /// bug, because another seed may still expose the bug. So does an
    /// [empty run](crate::result::RunResult::is_empty_run), because another seed may test more.
    Met,
    /// The run belongs to a canary scenario, and the expected checker found the planted bug.
    Caught,
    /// The run failed.
    Failed,
}

impl TestResult {
    /// Returns the test result of a run that ended with the status `ending`. For a canary scenario,
    /// `canary` holds whether the expected checker found a violation. For other scenarios it is
    /// `None`.
    pub fn of(ending: RunStatus, canary: Option<bool>) -> TestResult {
        match (ending, canary) {
            // A run without a verdict always fails, even for a canary.
            (
                RunStatus::Crashed
                | RunStatus::TimedOut
                | RunStatus::OutOfMemory
                | RunStatus::NonDeterministic,
                _,
            ) => TestResult::Failed,
            (RunStatus::Valid | RunStatus::Unknown | RunStatus::Invalid, Some(true)) => {
                TestResult::Caught
            }
            (RunStatus::Valid | RunStatus::Unknown | RunStatus::Invalid, Some(false)) => {
                TestResult::Met
            }
            (RunStatus::Valid, None) => TestResult::Met,
            (RunStatus::Unknown | RunStatus::Invalid, None) => TestResult::Failed,
        }
    }
}

/// The origin of a run: its start time, the machine that ran it, and the commit that was tested.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Provenance {
    /// The start time, in milliseconds since the Unix epoch.
    pub at: u64,
    /// The wall-clock duration in seconds, including any rerun.
    pub took_s: f64,
    /// The commit that the program was built from.
    pub commit: String,
    /// The machine's name.
    pub machine: String,
    /// Whether the run was repeated to check determinism.
    #[serde(default)]
    pub twice: bool,
}

/// The result of one run of a canary, a scenario that is expected to expose a planted bug.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CanaryResult {
    /// The checker that is expected to find a violation.
    pub checker: String,
    /// Whether the expected checker found a violation.
    pub caught: bool,
}

/// The order in which checkers are preferred when several find a violation and one must name the
/// run's fingerprint. Checkers of internal invariants come first, because their violations are
/// closer to the cause than symptoms that clients see.
const CHECKER_PRIORITY: &[&str] = &[
    "raft",
    "replicas-equal",
    "linearizable",
    "read-after-write",
    "durable",
    "no-panic",
    "liveness",
    "available",
    "prompt",
];

/// Returns a checker's position in [`CHECKER_PRIORITY`]. Checkers that are not listed rank with the
/// client-visible safety checkers.
fn checker_rank(name: &str) -> usize {
    let position = CHECKER_PRIORITY.iter().position(|known| *known == name);
    position.unwrap_or(3)
}

/// Returns the checker and the kind of the main violation, such as `liveness/not-served`.
/// The fingerprint of a run may add a cause.
pub fn fingerprint(verdicts: &[(&'static str, Verdict)]) -> Option<String> {
    let broken = verdicts.iter().filter_map(|(name, v)| {
        if let Verdict::Invalid(witness) = v {
            Some((*name, witness.kind))
        } else {
            None
        }
    });
    broken
        .min_by_key(|(name, kind)| (!cause::is_assertion(name, kind), checker_rank(name)))
        .map(|(name, kind)| format!("{name}/{kind}"))
}
