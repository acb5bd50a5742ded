//! Finds the violation in a failing plan, and tests whether modified plans reproduce it.
//!
//! Every run is executed as a [`Job`], in a worker process if necessary, so these functions can be
//! called repeatedly for any system.

use crate::{
    Error, Systems, history, input,
    isolate::{Job, on_thread},
    later::find_violation,
    run::{CheckedRun, StopAt, has_violation, run_once, run_with_overrides},
};
use serde::{Deserialize, Serialize};
use squall_history::{History, Incident, OpId, Party, SimTime, stream};
use squall_input::atomic;
use squall_judge::{Verdict, Witness, without_minimization};
use squall_report::{KnownFailures, Record, crash_cause, fingerprint};
use squall_run::{Exemption, Overrides};
use squall_scenario::{Plan, Regression};
use std::{fmt, path::Path, sync::atomic::AtomicBool};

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

/// The violation that modified plans must reproduce.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Target {
    #[serde(flatten)]
    pub(crate) violation: Violation,
    /// Texts that mark a violation of the same kind as a different, known failure.
    #[serde(default)]
    pub(crate) known_witnesses: Vec<String>,
    /// The cause that a crash must have.
    #[serde(default)]
    pub(crate) cause: Option<String>,
    /// True if the checker reported another violation first.
    #[serde(default)]
    is_later: bool,
}

impl From<Violation> for Target {
    fn from(violation: Violation) -> Target {
        Target {
            violation,
            known_witnesses: vec![],
            cause: None,
            is_later: false,
        }
    }
}

impl Target {
    /// Returns the violation that a regression records, wherever it occurs in a run.
    pub(crate) fn of_regression(regression: &Regression) -> Option<Target> {
        let (checker, kind) = regression.violation.as_ref()?.split_once('/')?;
        Some(Target {
            violation: Violation {
                checker: checker.into(),
                kind: kind.into(),
            },
            known_witnesses: regression.except.clone(),
            cause: regression.cause.clone(),
            is_later: true,
        })
    }

    /// Returns true if the first violation of the checker decides a run, by its kind alone.
    pub(crate) fn is_plain(&self) -> bool {
        self.known_witnesses.is_empty() && self.cause.is_none() && !self.is_later
    }

    /// If this is a crash, narrows it to those with the same cause as the one with this `summary`.
    pub(crate) fn narrow_to_cause(&mut self, summary: &str) {
        if self.violation.checker == "no-panic" {
            self.cause.get_or_insert_with(|| crash_cause(summary));
        }
    }

    /// Returns true if a violation of the right kind, with this `summary`, is another bug.
    fn is_other(&self, summary: &str) -> bool {
        self.known_witnesses
            .iter()
            .any(|text| summary.contains(text))
            || self
                .cause
                .iter()
                .any(|cause| !(crash_cause(summary) + "/").starts_with(&format!("{cause}/")))
    }

    /// Returns whether the record of a run has this violation.
    pub(crate) fn is_in(&self, record: &Record) -> bool {
        let name = self.violation.to_string();
        record.reasons.iter().any(|(key, summary)| {
            let is_first = *key == self.violation.checker && record.broken.contains_key(&name);
            (is_first || key.starts_with(&format!("{name}/"))) && !self.is_other(summary)
        })
    }

    pub(crate) fn find(&self, checked: &CheckedRun) -> Option<Witness> {
        let Violation { checker, kind } = &self.violation;
        let matches = |witness: &Witness| witness.kind == kind && !self.is_other(&witness.summary);
        match witnesses(checked).find(|(name, _)| name == checker)? {
            (_, first) if matches(first) => Some(first.clone()),
            _ if self.is_plain() => None,
            _ => find_violation(checked, checker, matches),
        }
    }

    /// Runs `plan`, and returns whether this violation occurred.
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
            target: self.clone(),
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
    Matching(Target),
}

/// The file in a saved run that names its new violation, if it could be mistaken for a known one.
const TARGET_FILE: &str = "new-violation.json";

/// Stores the violation under which a saved run is filed, for [`saved_target`], if the run's main
/// violation does not identify it. `is_refiled` is true if the main one has another fingerprint.
pub(crate) fn save_target(
    record: &Record,
    is_refiled: bool,
    known: &KnownFailures,
) -> Result<(), Error> {
    let (Some(dir), Some((checker, kind))) = (&record.kept, record.filed_violation()) else {
        return Ok(());
    };
    let mut target = Target::from(Violation {
        checker: checker.into(),
        kind: kind.into(),
    });
    target.known_witnesses = known.other_witnesses(record);
    target.is_later = record
        .fingerprint
        .iter()
        .any(|key| record.reasons.contains_key(key));
    if !known.is_empty() {
        target.narrow_to_cause(record.main_reason());
    }
    if target.is_plain() && !is_refiled {
        return Ok(());
    }
    let (path, mut json) = (Path::new(dir).join(TARGET_FILE), serde_json::json!(target));
    json["format"] = 1.into();
    atomic::write(&path, format!("{json}\n")).map_err(Error::io(&path))
}

/// Returns the violation that a sweep found to be new in the saved run of this plan file, if
/// [`save_target`] stored one.
pub(crate) fn saved_target(plan: &Path) -> Result<Option<Target>, Error> {
    let path = plan.with_file_name(TARGET_FILE);
    if !path.exists() {
        return Ok(None);
    }
    serde_json::from_str(&input::read(&path)?)
        .map(Some)
        .map_err(|error| {
            Error::invalid_file(
                &path,
                format!("{error}. Delete the file to use the run's main violation"),
            )
        })
}

impl Selection {
    fn choose(&self, plan: &Plan, checked: &CheckedRun) -> Option<Failure> {
        let found;
        let (checker, witness): (&str, &Witness) = match self {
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
            Selection::Matching(target) => {
                found = target.find(checked)?;
                Some((target.violation.checker.as_str(), &found))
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

impl Failure {
    /// Returns the violation that modified plans must reproduce. Each assertion is a separate bug.
    pub(crate) fn target(&self) -> Target {
        let mut target = Target::from(self.violation.clone());
        if Incident::parse_assertion(&self.summary).is_some() {
            target.narrow_to_cause(&self.summary);
        }
        target
    }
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
            let checked = run_with_overrides(&plan, Overrides::default(), None, &systems)?;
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

/// A job that runs a plan and returns whether the given violation occurred. [`Target::test`]
/// uses it.
#[derive(Serialize, Deserialize)]
pub(crate) struct CandidateJob(Target);

impl Job for CandidateJob {
    const NAME: &'static str = "candidate";
    type Output = bool;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<bool, Error> {
        let Violation { checker, kind } = &self.0.violation;
        if self.0.is_plain() {
            return has_violation(plan, (checker, kind), systems);
        }
        let checked = run_with_overrides(plan, Overrides::default(), None, systems)?;
        Ok(self.0.find(&checked).is_some())
    }
}

/// A job that runs a plan with overrides and returns whether the given violation occurred. It holds
/// the arguments of [`Target::test_with_overrides`] in serializable form.
#[derive(Serialize, Deserialize)]
pub(crate) struct VariantJob {
    target: Target,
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
        let Violation { checker, kind } = &self.target.violation;
        let run = |stop_at| run_with_overrides(plan, overrides, stop_at, systems);
        let checked = match self.target.is_plain() {
            true => without_minimization(|| run(Some(StopAt::violation(checker, kind))))?,
            false => run(None)?,
        };
        Ok(self.target.find(&checked).is_some())
    }
}
