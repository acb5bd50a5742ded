//! Identifies a violation, so that other runs can be tested for the same one.

use crate::{
    Error, Systems, input,
    lab::{change::Change, simulate::require_finished},
    later::find_violation,
    line::single_line,
    run::{CheckedRun, first_violation, run_changed},
};
use serde::{Deserialize, Serialize};
use squall_history::{Entry, History, NodeId, OpId, Party, SimTime};
use squall_input::atomic;
use squall_judge::{Finding, SymptomKind, Verdict, Witness, finding_of};
use squall_report::{
    CodePlace, KnownFailures, RunFinding, RunResult, RunStatus, cause_of, family_of, fingerprint,
    stable_cause_of, without_line,
};
use squall_scenario::{Plan, Regression, shrink::FailingRun};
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

/// The kind of violation of a pair. Either of its endpoints can get the blame, so neither is required.
const REQUEST_RACE: &str = "request-race";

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
    /// The [family](RunFinding::family) to which the symptom must belong.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    family: Option<String>,
    /// The test that failed in the original run. Another one may fail instead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) test: Option<String>,
    /// The endpoint whose pair or cut has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) endpoint: Option<String>,
    /// True if the checker reported another violation first.
    #[serde(default)]
    is_later: bool,
    /// True if `cause` is from a file, and so may be a former name.
    #[serde(default)]
    is_stored: bool,
}

impl From<Violation> for Target {
    fn from(violation: Violation) -> Target {
        Target {
            violation,
            known_witnesses: vec![],
            cause: None,
            family: None,
            test: None,
            endpoint: None,
            is_later: false,
            is_stored: false,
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
            cause: regression.cause.clone().filter(|_| kind != REQUEST_RACE),
            family: None,
            test: None,
            endpoint: None,
            is_later: true,
            is_stored: true,
        })
    }

    /// The inverse of [`Target::of_regression`].
    pub(crate) fn describe_in(&self, regression: &mut Regression) {
        regression.violation = Some(self.violation.to_string());
        regression.except.clone_from(&self.known_witnesses);
        regression.cause.clone_from(&self.cause);
    }

    /// Returns the violation of `finding`. A crash must have the same cause, and a wrong result a
    /// symptom of the same family.
    pub(crate) fn of_finding(finding: &RunFinding) -> Target {
        let checker = finding.checker.clone();
        let kind = finding.kind.clone();
        Target {
            cause: causes_in(finding)[0]
                .map(str::to_string)
                .filter(|_| finding.kind != REQUEST_RACE),
            test: finding.test.clone(),
            endpoint: match &finding.subject {
                Some(squall_history::Subject::Endpoint(name)) => Some(name.clone()),
                _ => None,
            },
            family: finding.family().map(str::to_string),
            is_later: finding.is_later,
            ..Target::from(Violation { checker, kind })
        }
    }

    /// Returns the family to which the symptom must belong.
    pub(crate) fn family(&self) -> Option<&str> {
        self.family.as_deref()
    }

    /// Returns true if the first violation of the checker decides a run.
    pub(crate) fn is_plain(&self) -> bool {
        !self.is_narrow() && !self.is_later
    }

    /// Returns true if another bug can have the same kind of violation.
    pub(crate) fn is_narrow(&self) -> bool {
        self.cause.is_some() || !self.known_witnesses.is_empty()
    }

    /// Returns true if a violation of the right checker is this one. A stored cause may lack the last
    /// parts of the current one. `causes` are its stable form and that of its fingerprint, under each
    /// name that it has had.
    fn matches(
        &self,
        kind: &str,
        (causes, family): (&[String], Option<&str>),
        mentions: impl Fn(&str) -> bool,
    ) -> bool {
        let has_cause = |wanted: &String| {
            let wanted = without_line(wanted);
            causes.iter().map(|cause| without_line(cause)).any(|cause| {
                let rest = cause.strip_prefix(&wanted);
                rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
            })
        };
        kind == self.violation.kind
            && self.cause.iter().all(has_cause)
            && self.family.iter().all(|own| family == Some(own.as_str()))
            && !self.known_witnesses.iter().any(|witness| mentions(witness))
    }

    /// Like [`Target::matches`], for a checker's finding.
    fn is(&self, finding: &Finding) -> bool {
        let stated = finding
            .symptom
            .as_ref()
            .map_or("", |symptom| &symptom.summary);
        let mentions = |text: &str| finding.witness.summary.contains(text) || stated.contains(text);
        let former = Vec::from_iter(finding.former_findings().filter(|_| self.is_stored));
        let names = [finding].into_iter().chain(&former);
        let causes = names.flat_map(|named| [stable_cause_of(named), cause_of(named)]);
        let causes = Vec::from_iter(causes.flatten());
        // A stored target may name the damage of a guilty step.
        let damage = finding.witness.damage().map(|damage| damage.kind);
        let mut kinds = [finding.kind].into_iter().chain(damage);
        kinds.any(|kind| self.matches(kind, (&causes, family_of(finding)), mentions))
    }

    /// Returns whether the result of a run has this violation.
    pub(crate) fn is_in(&self, result: &RunResult) -> bool {
        self.finding_in(result).is_some()
    }

    /// Returns the first finding of a run that is this violation.
    pub(crate) fn finding_in<'r>(&self, result: &'r RunResult) -> Option<&'r RunFinding> {
        let mut own = result
            .violations()
            .filter(|finding| finding.checker == self.violation.checker);
        own.find(|finding| {
            let former = Vec::from_iter(finding.former_findings().filter(|_| self.is_stored));
            let causes = [*finding].into_iter().chain(&former).flat_map(causes_in);
            let causes = Vec::from_iter(causes.flatten().map(str::to_string));
            let has_kind = |kind: &str| {
                self.matches(kind, (&causes, finding.family()), |text| {
                    finding.mentions(text)
                })
            };
            has_kind(&finding.kind)
                || finding
                    .former_findings()
                    .any(|former| has_kind(&former.kind))
        })
    }

    pub(crate) fn find(&self, checked: &CheckedRun) -> Option<Witness> {
        let (checker, first) =
            witnesses(checked).find(|(name, _)| *name == self.violation.checker)?;
        let matches =
            |witness: &Witness| self.is(&finding_of(checker, witness, &checked.run.history));
        if matches(first) {
            Some(first.clone())
        } else if self.is_plain() {
            None
        } else {
            find_violation(checked, checker, matches)
        }
    }

    /// Runs `plan` in this process, for only as long as it takes to find this violation. Returns the
    /// violation and the history, if it occurs.
    pub(crate) fn detect(
        &self,
        plan: &Plan,
        change: &Change,
        systems: &Systems,
    ) -> Result<Option<(Failure, History)>, Error> {
        let Violation { checker, kind } = &self.violation;
        // A known failure is recognized by its summary, which minimization can change.
        if !self.is_later && self.known_witnesses.is_empty() {
            match first_violation(plan, change, checker, kind, systems)? {
                Some((first, history)) if self.is(&first) => {
                    return Ok(Some((
                        Failure::new(self.clone(), &first, &history),
                        history,
                    )));
                }
                // The whole run, with a minimized witness, may have another symptom.
                Some((first, _)) if !self.is_plain() || first.kind == kind => {}
                _ => return Ok(None),
            }
        }
        let checked = run_changed(plan, change, systems)?;
        let failure = Selection::Matching(self.clone()).choose(plan, &checked);
        if failure.is_none() {
            require_finished(&checked.run)?;
        }
        Ok(failure.map(|failure| (failure, checked.run.history)))
    }
}

/// Returns whether a run has the violation `target`, or any violation if that is not known.
pub(crate) fn has_bug(target: Option<&Target>, result: &RunResult) -> bool {
    target.map_or(result.verdict == RunStatus::Invalid, |target| {
        target.is_in(result)
    })
}

/// Returns the part that follows `CHECKER/KIND` in the stable name of a finding, and in its fingerprint.
fn causes_in(finding: &RunFinding) -> [Option<&str>; 2] {
    let stable = finding.stable_name.as_ref().unwrap_or(&finding.fingerprint);
    // The kind of a forbidden call can have a path, and so a slash.
    let slashes = finding.kind.matches('/').count();
    [stable, &finding.fingerprint].map(|name| name.splitn(3 + slashes, '/').nth(2 + slashes))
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
    target.known_witnesses = result.other_witnesses(known);
    target.cause.take_if(|_| known.is_empty());
    if target.is_plain() && !is_refiled {
        return Ok(());
    }
    target.save_in(Path::new(dir))
}

impl Target {
    /// Makes this the violation that commands choose in the saved run in `dir`.
    pub(crate) fn save_in(&self, dir: &Path) -> Result<(), Error> {
        let path = dir.join(TARGET_FILE);
        let mut json = serde_json::json!(self);
        json["format"] = 1.into();
        atomic::write(&path, format!("{json}\n")).map_err(Error::io(&path))
    }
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
                let (checker, _) =
                    witnesses(checked).find(|(name, _)| *name == target.violation.checker)?;
                let finding = finding_of(checker, &target.find(checked)?, &checked.run.history);
                return Some(Failure::new(target.clone(), &finding, &checked.run.history));
            }
        }?;
        let finding = finding_of(checker, witness, &checked.run.history);
        let mut target = Target::from(Violation {
            checker: checker.to_string(),
            kind: witness.kind.to_string(),
        });
        target.cause = cause_of(&finding).filter(|_| finding.is_named_property());
        Some(Failure::new(target, &finding, &checked.run.history))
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
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Failure {
    /// The violation that modified plans must reproduce.
    pub(crate) target: Target,
    /// Like `target`, but also with the cause and the family of this occurrence.
    pub(crate) exact: Target,
    /// The time at which the checker could first detect the violation.
    pub(crate) at: SimTime,
    /// A one-line summary of the violation: its symptom, or else the checker's words.
    pub(crate) summary: String,
    /// The operations that the checker gave as evidence of the violation.
    pub(crate) ops: Vec<OpId>,
    /// The hosts that the violation concerns.
    #[serde(default)]
    pub(crate) hosts: Vec<Party>,
    /// True if its symptom is a lost write.
    #[serde(default)]
    pub(crate) is_loss: bool,
    /// The operations that prove its symptom, if it has one.
    pub(crate) proof: Vec<OpId>,
    /// The step that the checker blames, if there is one.
    #[serde(default)]
    pub(crate) guilty: Option<GuiltyStep>,
    /// A picture of the nodes' logs, if they explain it. Only `find_failure` draws one.
    #[serde(default)]
    pub(crate) logs: Option<String>,
}

/// The step with which a node broke a protocol.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct GuiltyStep {
    /// The guilty node.
    pub node: NodeId,
    /// The time of the step.
    pub at: SimTime,
    /// A sentence on the step, and one on the damage that followed it, if there was any.
    pub lines: Vec<String>,
}

impl Failure {
    /// Describes this failure for the shrinker. The witness of an expensive run may not be
    /// minimized, so the proof of its symptom replaces it.
    pub(crate) fn to_run(&self, history: History, is_expensive: bool) -> FailingRun {
        let mut run = FailingRun::new(history, self.at);
        run.ops = if is_expensive && !self.proof.is_empty() {
            self.proof.clone()
        } else {
            self.ops.clone()
        };
        run.hosts = self.hosts.clone();
        run
    }

    fn new(target: Target, finding: &Finding, history: &[Entry]) -> Failure {
        let witness = &finding.witness;
        let symptom = &finding.symptom;
        Failure {
            exact: Target {
                cause: stable_cause_of(finding),
                family: family_of(finding).map(str::to_string),
                test: finding.test.clone(),
                ..target.clone()
            },
            target,
            at: witness.at,
            summary: single_line(
                symptom
                    .as_ref()
                    .map_or(&witness.summary, |found| &found.summary),
            ),
            ops: witness.ops.clone(),
            hosts: witness.hosts.iter().copied().collect(),
            is_loss: symptom.as_ref().is_some_and(|found| {
                matches!(
                    found.kind,
                    SymptomKind::LostWrite | SymptomKind::UndoneWrite
                )
            }),
            proof: symptom
                .iter()
                .flat_map(|symptom| &symptom.ops)
                .map(|op| OpId(*op))
                .collect(),
            logs: None,
            guilty: witness.blame.as_ref().map(|blame| {
                let places = CodePlace::of_blame(witness, history).into_iter();
                GuiltyStep {
                    node: blame.node,
                    at: blame.step.t,
                    lines: places.map(|place| single_line(&place.about)).collect(),
                }
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wrong_read(symptom: Option<&str>) -> RunFinding {
        let symptom =
            symptom.map(|kind| serde_json::json!({ "kind": kind, "summary": "", "ops": [] }));
        let finding = serde_json::json!({
            "class": "violation", "checker": "linearizable", "kind": "no-order",
            "fingerprint": "linearizable/no-order", "label": "", "summary": "", "symptom": symptom,
        });
        serde_json::from_value(finding).unwrap()
    }

    #[test]
    fn wrong_read_matches_only_its_own_family_of_symptoms() {
        let matches = |target: &Target| {
            [
                Some("lost-write"),
                Some("stale-read"),
                Some("failed-write"),
                None,
            ]
            .map(|symptom| {
                let other = wrong_read(symptom);
                target.matches(&other.kind, (&[], other.family()), |_| false)
            })
        };
        let lost = Target::of_finding(&wrong_read(Some("lost-write")));
        assert_eq!(matches(&lost), [true, true, false, false]);
        // A smaller run may prove a symptom that the original could not.
        assert_eq!(matches(&Target::of_finding(&wrong_read(None))), [true; 4]);
        let released = r#"{"checker": "linearizable", "kind": "no-order", "format": 1}"#;
        assert_eq!(matches(&serde_json::from_str(released).unwrap()), [true; 4]);
    }
}
