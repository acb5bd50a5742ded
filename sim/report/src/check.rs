//! The report model for `squall check`, which checks a recorded history.

use crate::{obligation::Obligation, symptoms::Symptoms};
use squall_judge::{Verdict, VerdictKind, worst_verdict};
use squall_linear::{CheckResult, HistoryVerdict, RawHistory};
use std::{ops::Deref, time::Duration};

/// The result of checking a recorded history.
#[derive(Clone, Debug)]
pub struct CheckReport<'h> {
    /// The path of the history file.
    pub file: String,
    /// The method of checking, and its results.
    pub by: CheckedBy<'h>,
}

/// The method by which a recorded history was checked, with its results.
#[derive(Clone, Debug)]
pub enum CheckedBy<'h> {
    /// The history was checked for linearizability against one model.
    Model(ModelCheck<'h>),
    /// The history was checked by every applicable checker.
    Checkers {
        /// The verdict of each checker that finished.
        verdicts: &'h [(&'static str, Verdict)],
        /// The reason why checking stopped early, or `None` if every checker finished.
        stopped: Option<&'h str>,
        /// The total CPU time.
        cpu: Duration,
    },
}

/// The result of checking a history against one model.
#[derive(Clone, Debug)]
pub struct ModelCheck<'h> {
    /// The model's name.
    pub model: &'h str,
    /// The name of the file's format, or an empty string if it has not been detected yet.
    pub format: &'h str,
    /// The verdict of checking the history against the model, with its details.
    pub judged: &'h CheckResult,
    /// The parsed history. Without it, reports identify calls only by number.
    pub history: Option<&'h RawHistory>,
    /// Whether to show a linearization for a valid history.
    pub witness: bool,
    /// Whether the history is complete rather than truncated.
    pub whole: bool,
    /// The CPU time spent reading the history, and the CPU time spent checking it.
    pub took: (Duration, Duration),
    /// The peak memory use of the process, in MiB.
    pub peak_mb: f64,
}

/// A report with the symptoms of its violations, which is what the formats render.
pub(crate) struct DetailedCheck<'c> {
    pub(crate) report: &'c CheckReport<'c>,
    pub(crate) symptoms: &'c Symptoms,
}

impl<'c> Deref for DetailedCheck<'c> {
    type Target = CheckReport<'c>;

    fn deref(&self) -> &CheckReport<'c> {
        self.report
    }
}

impl DetailedCheck<'_> {
    /// Returns a summary for each checker, or for the model.
    pub(crate) fn findings(&self) -> Vec<CheckSummary> {
        let mut all = self.summaries();
        for finding in &mut all {
            match (self.symptoms.get(&finding.checker), finding.kind.as_deref()) {
                (Some(symptom), Some("no-order")) => finding.why.clone_from(&symptom.summary),
                (Some(symptom), _) if symptom.summary != finding.why => {
                    finding.why = format!("{}\n{}", symptom.summary, finding.why);
                }
                _ => {}
            }
        }
        all
    }
}

/// The reason given for the `unknown` verdict of a truncated history.
pub(crate) const TRUNCATED: &str = "the history is truncated. Check the complete file";

/// A summary of the result of one checker or model.
pub(crate) struct CheckSummary {
    pub(crate) checker: String,
    pub(crate) verdict: VerdictKind,
    /// The kind of violation, if there is one.
    pub(crate) kind: Option<String>,
    pub(crate) why: String,
}

impl CheckSummary {
    /// Returns `CHECKER/KIND`, which identifies equivalent violations.
    pub(crate) fn fingerprint(&self) -> String {
        format!(
            "{}/{}",
            self.checker,
            self.kind.as_deref().unwrap_or(self.verdict.as_str())
        )
    }
}

impl ModelCheck<'_> {
    /// Returns the phrase that describes the call that violates the model. It is `is invalid` for
    /// the `set-full` and `bank` models, and `cannot be linearized` for all others.
    pub(crate) fn violation(&self) -> &'static str {
        if matches!(self.model, "set-full" | "bank") {
            "is invalid"
        } else {
            "cannot be linearized"
        }
    }

    fn verdict(&self) -> VerdictKind {
        match &self.judged.verdict {
            HistoryVerdict::Linearizable(_) if self.whole => VerdictKind::Valid,
            HistoryVerdict::Linearizable(_) | HistoryVerdict::Unknown(_) => VerdictKind::Unknown,
            HistoryVerdict::Not(_) | HistoryVerdict::Anomalies(_) => VerdictKind::Invalid,
        }
    }

    fn finding(&self) -> CheckSummary {
        let (kind, why) = match &self.judged.verdict {
            HistoryVerdict::Linearizable(_) => (
                None,
                if self.whole {
                    String::new()
                } else {
                    TRUNCATED.to_string()
                },
            ),
            HistoryVerdict::Unknown(why) => (None, why.clone()),
            HistoryVerdict::Not(why) => {
                let of = why
                    .key
                    .as_ref()
                    .map_or(String::new(), |key| format!(" of key {key}"));
                (
                    Some("no-order".to_string()),
                    format!("call {}{of} {}", why.call.0, self.violation()),
                )
            }
            HistoryVerdict::Anomalies(all) => {
                let describe = |found: &squall_linear::Anomaly| {
                    format!("{}: {}", found.kind, found.steps.join("; "))
                };
                (
                    all.first().map(|first| first.kind.to_string()),
                    all.iter().map(describe).collect::<Vec<_>>().join("\n"),
                )
            }
        };
        CheckSummary {
            checker: self.model.to_string(),
            verdict: self.verdict(),
            kind,
            why,
        }
    }
}

impl CheckReport<'_> {
    /// Returns the worst verdict.
    pub fn verdict(&self) -> VerdictKind {
        match &self.by {
            CheckedBy::Model(by) => by.verdict(),
            CheckedBy::Checkers {
                verdicts, stopped, ..
            } => {
                let rest = stopped.map(|why| Verdict::Unknown(why.to_string()));
                worst_verdict(verdicts.iter().map(|(_, verdict)| verdict).chain(&rest))
            }
        }
    }

    /// Returns an obligation for the model, or one for each checker. Any that is open keeps the
    /// verdict from being valid.
    pub fn obligations(&self) -> Vec<Obligation> {
        let obligation = |summary: CheckSummary| {
            let shortfall = (summary.verdict == VerdictKind::Unknown).then_some(summary.why);
            Obligation::new(&summary.checker, shortfall, false)
        };
        self.summaries().into_iter().map(obligation).collect()
    }

    fn summaries(&self) -> Vec<CheckSummary> {
        let (verdicts, stopped) = match &self.by {
            CheckedBy::Model(by) => return vec![by.finding()],
            CheckedBy::Checkers {
                verdicts, stopped, ..
            } => (verdicts, stopped),
        };
        let of = |(name, verdict): &(&'static str, Verdict)| {
            let (kind, why) = match verdict {
                Verdict::Valid => (None, String::new()),
                Verdict::Unknown(why) => (None, why.clone()),
                Verdict::Invalid(witness) => {
                    (Some(witness.kind.to_string()), witness.summary.clone())
                }
            };
            CheckSummary {
                checker: (*name).to_string(),
                verdict: verdict.kind(),
                kind,
                why,
            }
        };
        let rest = stopped.map(|why| CheckSummary {
            checker: "the others".to_string(),
            verdict: VerdictKind::Unknown,
            kind: None,
            why: why.to_string(),
        });
        verdicts.iter().map(of).chain(rest).collect()
    }
}
