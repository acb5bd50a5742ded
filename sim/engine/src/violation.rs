//! Finds the violation in a failing plan, and tests whether modified plans reproduce it.
//!
//! Every run is executed as a [`Job`], in a worker process if necessary, so these functions can be
//! called repeatedly for any system.

use crate::{
    Error, Systems, history,
    isolate::{Job, on_thread},
    run::{CheckedRun, StopAt, has_violation, run_once, run_with_overrides},
};
use serde::{Deserialize, Serialize};
use squall_history::{History, OpId, Party, SimTime, stream};
use squall_judge::{Verdict, Witness, without_minimization};
use squall_report::{Record, fingerprint};
use squall_run::{Exemption, Overrides};
use squall_scenario::Plan;
use std::{fmt, fs, path::Path, sync::atomic::AtomicBool};

/// The identity of a violation. Two runs fail in the same way if both fields are equal.
///
/// It displays as `checker/kind`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Violation {
    /// The name of the checker that reported the violation.
    pub checker: String,
    /// The kind of violation, copied from the `kind` field of the evidence that the checker
    /// reported.
    pub kind: String,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.checker, self.kind)
    }
}

impl Violation {
    fn matches(&self, checker: &str, witness: &Witness) -> bool {
        checker == self.checker && witness.kind == self.kind
    }

    /// Runs `plan` with only this violation's checker, and returns whether the violation occurred.
    pub(crate) fn test(
        &self,
        plan: &Plan,
        systems: &Systems,
        cancel: &AtomicBool,
    ) -> Result<bool, Error> {
        CandidateJob(self.clone()).run_cancellable(plan, systems, cancel)
    }

    /// Runs `plan` with `overrides` applied, and returns whether this violation occurred.
    pub(crate) fn test_with_overrides(
        &self,
        plan: &Plan,
        overrides: Overrides,
        systems: &Systems,
        cancel: &AtomicBool,
    ) -> Result<bool, Error> {
        let job = VariantJob {
            violation: self.clone(),
            rerandomize: overrides.drawn_anew,
            spared: overrides.spared.map(|spared| match spared {
                Exemption::Link(a, b) => (a, Some(b)),
                Exemption::Party(host) => (host, None),
            }),
            stop_clients_at: overrides.clients_leave,
        };
        job.run_cancellable(plan, systems, cancel)
    }
}

/// Returns element `index` of a fixed sequence of seeds, which are used to rerun a plan with
/// different random timing. The sequence is the same for every plan.
pub(crate) fn timing_seed(index: u64) -> u64 {
    stream(index, "a fresh world seed").bits() >> 1
}

/// Replaces control characters with spaces, so that `text` is one line and safe for a terminal.
pub(crate) fn single_line(text: &str) -> String {
    text.replace(char::is_control, " ")
}

/// The rule for choosing one of a run's violations.
#[derive(Serialize, Deserialize)]
pub(crate) enum Selection {
    /// Chooses the violation of the checker that the plan's `expect` names. If there is none,
    /// chooses the violation whose `checker/kind` is the run's fingerprint.
    Primary,
    /// The first violation, which may have caused the others.
    Earliest,
    /// The given violation, if the run has it.
    Matching(Violation),
}

/// The file in a saved run that names its new violation, if its main violation is a known failure.
const TARGET_FILE: &str = "new-violation.json";

/// Stores the violation under which a saved run is filed, for [`saved_target`].
pub(crate) fn save_target(record: &Record) -> Result<(), Error> {
    let (Some(dir), Some((checker, kind))) = (&record.kept, record.replayable_violation()) else {
        return Ok(());
    };
    let path = Path::new(dir).join(TARGET_FILE);
    let json = serde_json::json!({ "format": 1, "checker": checker, "kind": kind });
    fs::write(&path, format!("{json}\n")).map_err(Error::io(&path))
}

/// Returns the violation that a sweep found to be new in the saved run of this plan file, if it is
/// not the run's main one.
pub(crate) fn saved_target(plan: &Path) -> Option<Violation> {
    let json = fs::read(plan.with_file_name(TARGET_FILE)).ok()?;
    let Violation { checker, kind } = serde_json::from_slice(&json).ok()?;
    let kind = squall_judge::current_kind(&checker, &kind).to_string();
    Some(Violation { checker, kind })
}

impl Selection {
    fn choose(&self, plan: &Plan, checked: &CheckedRun) -> Option<Failure> {
        let (checker, witness) = match self {
            Selection::Primary => {
                let fingerprint = fingerprint(&checked.report.verdicts);
                let expected =
                    witnesses(checked).find(|(checker, _)| plan.expect.checker() == Some(*checker));
                expected.or_else(|| {
                    witnesses(checked).find(|(checker, witness)| {
                        fingerprint == Some(format!("{checker}/{}", witness.kind))
                    })
                })
            }
            Selection::Earliest => witnesses(checked).min_by_key(|(_, witness)| witness.at),
            Selection::Matching(violation) => {
                witnesses(checked).find(|(checker, witness)| violation.matches(checker, witness))
            }
        }?;
        Some(Failure {
            violation: Violation {
                checker: checker.to_string(),
                kind: witness.kind.to_string(),
            },
            at: witness.at,
            summary: single_line(&witness.summary),
            ops: witness.ops.clone(),
        })
    }
}

/// Returns the name and witness of each checker that found a violation.
fn witnesses(checked: &CheckedRun) -> impl Iterator<Item = (&'static str, &Witness)> {
    let verdicts = checked.report.verdicts.iter();
    verdicts.filter_map(|(checker, verdict)| match verdict {
        Verdict::Invalid(witness) => Some((*checker, &**witness)),
        _ => None,
    })
}

/// A violation as it occurred in one run.
#[derive(Serialize, Deserialize)]
pub(crate) struct Failure {
    pub(crate) violation: Violation,
    /// The time at which the checker could first detect the violation.
    pub(crate) at: SimTime,
    /// A one-line summary of the violation, from the checker.
    pub(crate) summary: String,
    /// The operations that the checker gave as evidence of the violation.
    pub(crate) ops: Vec<OpId>,
}

/// Runs `plan`, and returns the violation that `selection` chooses, along with the run's history.
/// Returns `None` if the run has no such violation.
pub(crate) fn find_failure(
    plan: &Plan,
    selection: Selection,
    systems: &Systems,
    cancel: &AtomicBool,
) -> Result<Option<(Failure, History)>, Error> {
    let pack = systems.get(&plan.system)?;
    if pack.may_share_process() {
        // Without a worker, the history need not be encoded and decoded.
        let (plan, systems) = (plan.clone(), systems.clone());
        let find = move || {
            let checked = run_once(&plan, &systems)?;
            let failure = selection.choose(&plan, &checked);
            Ok(failure.map(|failure| (failure, checked.run.history)))
        };
        return on_thread(find, cancel);
    }
    let Some((failure, lines)) =
        FindFailureJob(selection).run_cancellable(plan, systems, cancel)?
    else {
        return Ok(None);
    };
    Ok(Some((failure, history::decode(&lines, &*pack)?)))
}

/// A job that runs a plan for [`find_failure`], and returns the selected violation and the encoded
/// history.
#[derive(Serialize, Deserialize)]
pub(crate) struct FindFailureJob(Selection);

impl Job for FindFailureJob {
    const NAME: &'static str = "find-failure";
    type Output = Option<(Failure, String)>;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Self::Output, Error> {
        let checked = run_once(plan, systems)?;
        let failure = self.0.choose(plan, &checked);
        Ok(failure.map(|failure| (failure, history::encode(&checked.run.history))))
    }
}

/// A job that runs a plan and returns whether the given violation occurred. [`Violation::test`]
/// uses it.
#[derive(Serialize, Deserialize)]
pub(crate) struct CandidateJob(Violation);

impl Job for CandidateJob {
    const NAME: &'static str = "candidate";
    type Output = bool;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<bool, Error> {
        has_violation(plan, (&self.0.checker, &self.0.kind), systems)
    }
}

/// A job that runs a plan with overrides and returns whether the given violation occurred. It holds
/// the arguments of [`Violation::test_with_overrides`] in serializable form.
#[derive(Serialize, Deserialize)]
pub(crate) struct VariantJob {
    violation: Violation,
    /// The simulated time at which the run switches to a new seed for its random timing, and the
    /// new seed.
    rerandomize: Option<(SimTime, u64)>,
    /// The host, or the link between two hosts, that faults do not affect.
    spared: Option<(Party, Option<Party>)>,
    stop_clients_at: Option<SimTime>,
}

impl Job for VariantJob {
    const NAME: &'static str = "variant";
    type Output = bool;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<bool, Error> {
        let overrides = Overrides {
            drawn_anew: self.rerandomize,
            spared: self.spared.map(|spared| match spared {
                (a, Some(b)) => Exemption::Link(a, b),
                (host, None) => Exemption::Party(host),
            }),
            clients_leave: self.stop_clients_at,
        };
        let violation = self.violation;
        let stop_at = StopAt::violation(&violation.checker, &violation.kind);
        let checked =
            without_minimization(|| run_with_overrides(plan, overrides, Some(stop_at), systems))?;
        Ok(witnesses(&checked).any(|(name, witness)| violation.matches(name, witness)))
    }
}
