//! Identifies a violation, so that other runs can be tested for the same one.

use crate::{Error, input, later::find_violation, run::CheckedRun};
use serde::{Deserialize, Serialize};
use squall_history::{OpId, SimTime};
use squall_input::internal::atomic;
use squall_judge::{
    Verdict, Witness,
    internal::{finding_of, symptom_of},
};
use squall_report::{
    KnownFailures, RunStatus, fingerprint,
    internal::{RunFinding, RunResult, run::cause_of},
};
use squall_scenario::{Plan, Regression};
use std::{fmt, path::Path};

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

    /// The inverse of [`Target::of_regression`].
    pub(crate) fn describe_in(&self, regression: &mut Regression) {
        regression.violation = Some(self.violation.to_string());
        regression.except.clone_from(&self.known_witnesses);
        regression.cause.clone_from(&self.cause);
    }

    /// Returns the violation of `finding`. If it is a crash, the cause must be the same too.
    pub(crate) fn of_finding(finding: &RunFinding) -> Target {
        let (checker, kind) = (finding.checker.clone(), finding.kind.clone());
        Target {
            cause: cause_in(finding).map(str::to_string),
            ..Target::from(Violation { checker, kind })
        }
    }

    /// Returns true if the first violation of the checker decides a run, by its kind alone.
    pub(crate) fn is_plain(&self) -> bool {
        !self.is_narrow() && !self.is_later
    }

    /// Returns true if another bug can have the same kind of violation.
    pub(crate) fn is_narrow(&self) -> bool {
        self.cause.is_some() || !self.known_witnesses.is_empty()
    }

    /// Returns true if a violation of the right checker is this one. A stored cause may lack the last
    /// parts of the current one.
    fn matches(&self, kind: &str, cause: Option<&str>, mentions: impl Fn(&str) -> bool) -> bool {
        let has_cause = |wanted: &String| {
            let rest = cause.and_then(|cause| cause.strip_prefix(wanted));
            rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        };
        kind == self.violation.kind
            && self.cause.iter().all(has_cause)
            && !self.known_witnesses.iter().any(|it| mentions(it))
    }

    /// Returns whether the result of a run has this violation.
    pub(crate) fn is_in(&self, result: &RunResult) -> bool {
        let mut own = result
            .violations()
            .filter(|it| it.checker == self.violation.checker);
        own.any(|it| self.matches(&it.kind, cause_in(it), |text| it.mentions(text)))
    }

    pub(crate) fn find(&self, checked: &CheckedRun) -> Option<Witness> {
        let (checker, first) = witnesses(checked).find(|(it, _)| *it == self.violation.checker)?;
        let matches = |witness: &Witness| {
            let finding = finding_of(checker, witness, &checked.run.history);
            let stated = finding.symptom.as_ref().map_or("", |it| &it.summary);
            let mentions = |text: &str| witness.summary.contains(text) || stated.contains(text);
            self.matches(witness.kind, cause_of(&finding).as_deref(), mentions)
        };
        match matches(first) {
            true => Some(first.clone()),
            false if self.is_plain() => None,
            false => find_violation(checked, checker, matches),
        }
    }
}

/// Returns whether a run has the violation `target`, or any violation if that is not known.
pub(crate) fn has_bug(target: Option<&Target>, result: &RunResult) -> bool {
    target.map_or(result.verdict == RunStatus::Invalid, |it| it.is_in(result))
}

/// Returns the part of a fingerprint that follows `CHECKER/KIND`.
fn cause_in(finding: &RunFinding) -> Option<&str> {
    finding.fingerprint.splitn(3, '/').nth(2)
}

/// Replaces control characters with spaces, so that `text` is one line and safe for a terminal.
pub(crate) fn single_line(text: &str) -> String {
    text.replace(char::is_control, " ")
}

/// The rule for choosing one of a run's violations.
#[derive(Clone, Serialize, Deserialize)]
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
    result: &RunResult,
    is_refiled: bool,
    known: &KnownFailures,
) -> Result<(), Error> {
    let main = result
        .findings
        .first()
        .filter(|_| result.filed_violation().is_some());
    let (Some(dir), Some(main)) = (&result.kept, main) else {
        return Ok(());
    };
    let mut target = Target::of_finding(main);
    (target.known_witnesses, target.is_later) = (result.other_witnesses(known), main.is_later);
    target.cause.take_if(|_| known.is_empty());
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
    pub(crate) fn choose(&self, plan: &Plan, checked: &CheckedRun) -> Option<Failure> {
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
            Selection::Matching(target) => {
                return Some(Failure::new(
                    target.clone(),
                    &target.find(checked)?,
                    checked,
                ));
            }
        }?;
        let finding = finding_of(checker, witness, &checked.run.history);
        let mut target = Target::from(Violation {
            checker: checker.to_string(),
            kind: witness.kind.to_string(),
        });
        // Each assertion is a separate bug.
        target.cause = finding.assertion().and_then(|_| cause_of(&finding));
        Some(Failure::new(target, witness, checked))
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
    /// The violation that modified plans must reproduce.
    pub(crate) target: Target,
    /// The time at which the checker could first detect the violation.
    pub(crate) at: SimTime,
    /// A one-line summary of the violation: its symptom, or else the checker's words.
    pub(crate) summary: String,
    /// The operations that the checker gave as evidence of the violation.
    pub(crate) ops: Vec<OpId>,
}

impl Failure {
    fn new(target: Target, witness: &Witness, checked: &CheckedRun) -> Failure {
        let symptom = symptom_of(&target.violation.checker, witness, &checked.run.history);
        Failure {
            target,
            at: witness.at,
            summary: single_line(symptom.as_ref().map_or(&witness.summary, |it| &it.summary)),
            ops: witness.ops.clone(),
        }
    }
}
