//! Shows the symptoms of wrong results, and counts them in a group of failures.

use crate::{FailureGroup, Sweep, plain::count};
use squall_history::Entry;
use squall_judge::{
    Verdict,
    internal::{Symptom, SymptomKind, symptom_of},
};
use std::{cmp::Reverse, collections::BTreeMap};

/// The symptom of each checker or model that has one.
pub type Symptoms = BTreeMap<String, Symptom>;

/// Returns the symptoms of the violations among the `verdicts` on `history`.
pub fn symptoms_of(verdicts: &[(&'static str, Verdict)], history: &[Entry]) -> Symptoms {
    let symptom = |(checker, verdict): &(&str, Verdict)| match verdict {
        Verdict::Invalid(it) => Some((checker.to_string(), symptom_of(checker, it, history)?)),
        Verdict::Valid | Verdict::Unknown(_) => None,
    };
    verdicts.iter().filter_map(symptom).collect()
}

/// Returns `verdicts` as people read them, with each violation stated by its symptom.
pub(crate) fn with_symptoms(
    verdicts: &[(&'static str, Verdict)],
    symptoms: &Symptoms,
) -> Vec<(&'static str, Verdict)> {
    let show = |(name, verdict): &(&'static str, Verdict)| match (verdict, symptoms.get(*name)) {
        (Verdict::Invalid(witness), Some(symptom)) => (*name, symptom.applied_to(witness).into()),
        _ => (*name, verdict.clone()),
    };
    verdicts.iter().map(show).collect()
}

impl Sweep {
    /// Returns the number of a group's runs with each symptom, the most frequent first.
    pub(crate) fn symptom_counts(&self, group: &FailureGroup<'_>) -> Vec<(SymptomKind, u64)> {
        let mut counts = BTreeMap::new();
        let results = self.failed_runs().map(|run| &run.result);
        let own = results.filter(|it| it.group() == group.fingerprint);
        for symptom in own.filter_map(|it| it.findings.first()?.symptom.as_ref()) {
            *counts.entry(symptom.kind).or_default() += 1;
        }
        let mut counts = Vec::from_iter(counts);
        counts.sort_by_key(|(_, runs)| Reverse(*runs));
        counts
    }

    /// Lists the symptoms of a group's runs. Returns `None` if it has none or only one run, whose
    /// reason already states it.
    pub(crate) fn describe_symptoms(&self, group: &FailureGroup<'_>) -> Option<String> {
        let counts = self.symptom_counts(group);
        let unnamed = group.count - counts.iter().map(|it| it.1).sum::<u64>();
        let named = counts.iter().map(|(kind, runs)| (kind.label(), *runs));
        let all = named.chain((unnamed > 0).then_some(("not named", unnamed)));
        let all = all.map(|(label, runs)| format!("{label} ({})", count(runs, "run")));
        (!counts.is_empty() && group.count > 1).then(|| Vec::from_iter(all).join(", "))
    }
}
