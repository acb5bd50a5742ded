//! Collects the evidence for one group of failures in a sweep. The evidence comes from one example
//! run and, if that run was shrunk, from the shrunk run.

use crate::{
    FailureGroup, Record, Sweep, failure::Violation, narrative::seconds, suspects::Suspect,
    sweep::SweepResults,
};
use squall_history::{SimTime, stacks::StackDump};

/// The maximum number of faults listed for a shrunk plan.
const SHRUNK_FAULTS_MAX: usize = 5;
/// The maximum number of faults listed for a plan that was not shrunk.
const UNSHRUNK_FAULTS_MAX: usize = 3;

/// The evidence that reports show for one failure.
pub(crate) struct Diagnosis<'s> {
    /// The violation to show. It comes from the shrunk run if there is one, and otherwise from the
    /// example run. It is `None` if that run has no violation or was not saved.
    pub(crate) violation: Option<&'s Violation>,
    /// The shrunk plan in YAML.
    pub(crate) plan: Option<&'s str>,
    /// Whether `violation` is from the shrunk run.
    pub(crate) is_shrunk: bool,
    /// The stacks of the example run.
    pub(crate) stacks: Vec<StackDump>,
}

impl Sweep {
    pub(crate) fn diagnosis(&self, group: &FailureGroup<'_>) -> Diagnosis<'_> {
        self.diagnosis_of(group.cheapest, &group.fingerprint)
    }

    pub(crate) fn diagnosis_of(&self, record: &Record, fingerprint: &str) -> Diagnosis<'_> {
        let kept = record.kept.as_deref().unwrap_or_default();
        // A summary describes only the first violation of each checker.
        let result = self.failed_result(&record.scenario, &record.seed);
        let is_first = !result
            .and_then(|it| it.findings.first())
            .is_some_and(|it| it.is_later);
        let summary = |dir: &str| self.failure_summaries.get(dir).filter(|_| is_first);
        let violation = |dir: &str| summary(dir)?.violation(fingerprint);
        let shrunk = violation(&format!("{kept}/small"));
        let plan = self.small.get(kept).map(|small| small.plan.as_str());
        Diagnosis {
            violation: shrunk.or_else(|| violation(kept)),
            plan,
            is_shrunk: shrunk.is_some(),
            stacks: summary(kept).map_or(vec![], |it| it.stacks(fingerprint)),
        }
    }
}

impl Diagnosis<'_> {
    /// Returns the few faults that most likely triggered the violation. They are in chronological
    /// order if the run was shrunk, and otherwise in order of likelihood.
    pub(crate) fn faults(&self) -> Vec<&Suspect> {
        let most = if self.is_shrunk {
            SHRUNK_FAULTS_MAX
        } else {
            UNSHRUNK_FAULTS_MAX
        };
        let mut faults: Vec<&Suspect> = self
            .violation
            .iter()
            .flat_map(|violation| &violation.suspects)
            .take(most)
            .collect();
        if self.is_shrunk {
            faults.sort_by_key(|fault| fault.from_ns);
        }
        faults
    }

    /// Returns whether the faults seem unrelated to the violation. This is always `false` for a
    /// shrunk run.
    pub(crate) fn seems_to_need_no_fault(&self) -> bool {
        !self.is_shrunk
            && self
                .violation
                .is_some_and(|violation| violation.faults_seem_unrelated)
    }

    /// Explains how the listed faults were chosen.
    pub(crate) fn faults_note(&self) -> String {
        let (all, listed) = (
            self.violation.map_or(0, |violation| violation.faults),
            self.faults().len(),
        );
        match (self.is_shrunk, all) {
            _ if self.seems_to_need_no_fault() => {
                "Probably no fault is needed: the faults hit only clients that are not involved \
                 in the violation."
                    .to_string()
            }
            (true, 0) => "No fault is needed: the shrunk plan fails without faults.".to_string(),
            (false, 0) => {
                "No fault is needed: no fault took effect before the violation.".to_string()
            }
            (true, 1) => "The only fault left after shrinking.".to_string(),
            (true, _) if all > listed => format!(
                "Of the {all} faults left after shrinking, these {listed} most likely triggered \
                 the violation."
            ),
            (true, _) => format!("The {all} faults left after shrinking."),
            (false, 1) => {
                "The only fault before the violation. Shrink the run to confirm that it is needed."
                    .to_string()
            }
            (false, _) => format!(
                "Of the {all} faults before the violation, these most likely triggered it. \
                 Shrink the run to find out which faults are needed."
            ),
        }
    }
}

impl Suspect {
    /// Formats the interval in which the fault was active.
    pub(crate) fn period(&self) -> String {
        let from = seconds(SimTime(self.from_ns));
        match self.to_ns {
            None => format!("from {from}, still active"),
            Some(to) if to == self.from_ns => format!("at {from}"),
            Some(to) => format!("{from} to {}", seconds(SimTime(to))),
        }
    }
}
