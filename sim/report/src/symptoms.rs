//! Shows the symptoms of wrong results, and counts them in the runs of a bug.

use crate::{bugs::Bug, plain::count, result::RunResult};
use squall_collections::DynSort;
use squall_history::Entry;
use squall_judge::{Symptom, SymptomKind, Verdict, finding_of};
use std::{cmp::Reverse, collections::BTreeMap};

/// The symptom of each checker or model that has one.
pub type Symptoms = BTreeMap<String, Symptom>;

/// Returns the symptoms of the violations among the `verdicts` on `history`.
pub fn symptoms_of(verdicts: &[(&'static str, Verdict)], history: &[Entry]) -> Symptoms {
    let symptom = |(checker, verdict): &(&'static str, Verdict)| match verdict {
        Verdict::Invalid(it) => Some((
            checker.to_string(),
            finding_of(checker, it, history).symptom?,
        )),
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

/// Returns the number of `runs` with each symptom, the most frequent first.
pub(crate) fn symptom_counts<'r>(
    runs: impl IntoIterator<Item = &'r RunResult>,
) -> Vec<(SymptomKind, u64)> {
    let mut counts = BTreeMap::new();
    let findings = runs.into_iter().filter_map(|it| it.findings.first());
    for symptom in findings.filter_map(|it| it.symptom.as_ref()) {
        *counts.entry(symptom.kind).or_default() += 1;
    }
    let mut counts = Vec::from_iter(counts);
    counts.dyn_sort_by_key(|(_, runs)| Reverse(*runs));
    counts
}

impl Bug<'_> {
    /// Lists the symptoms of the runs. Returns `None` if there are none or only one run, whose reason
    /// already states it.
    pub(crate) fn describe_symptoms(&self) -> Option<String> {
        let counts = symptom_counts(self.runs.iter().copied());
        let unnamed = self.count() - counts.iter().map(|it| it.1).sum::<u64>();
        let named = counts.iter().map(|(kind, runs)| (kind.label(), *runs));
        let all = named.chain((unnamed > 0).then_some(("not named", unnamed)));
        let all = all.map(|(label, runs)| format!("{label} ({})", count(runs, "run")));
        (!counts.is_empty() && self.count() > 1).then(|| Vec::from_iter(all).join(", "))
    }
}
