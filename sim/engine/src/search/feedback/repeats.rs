//! Predicts which runs would only repeat a failure that a search has already seen.

use squall_report::BugKey;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

type Features = BTreeSet<String>;

/// The number of latest runs on which the prediction rests.
const REMEMBERED: usize = 400;

/// The recent runs, and what the failures among them have in common.
#[derive(Default)]
pub(super) struct Repeats {
    runs: VecDeque<(Option<Features>, Option<BugKey>)>,
    /// For each bug, the features that nearly all its runs have, and the share of the runs with
    /// those features that have the bug.
    risks: Vec<(Features, f64)>,
}

impl Repeats {
    /// Adds a run, and returns whether a recent one had the same bug.
    pub(super) fn add(&mut self, features: Option<Features>, bug: Option<BugKey>) -> bool {
        let is_repeat = bug.is_some() && self.runs.iter().any(|it| it.1 == bug);
        self.runs.push_back((features, bug));
        if self.runs.len() > REMEMBERED {
            self.runs.pop_front();
        }
        let mut failures: BTreeMap<&BugKey, Vec<&Features>> = BTreeMap::new();
        for (features, bug) in &self.runs {
            if let (Some(features), Some(bug)) = (features, bug) {
                failures.entry(bug).or_default().push(features);
            }
        }
        self.risks = failures.into_values().map(|it| self.risk(&it)).collect();
        is_repeat
    }

    fn risk(&self, failures: &[&Features]) -> (Features, f64) {
        let mut counts: BTreeMap<&String, usize> = BTreeMap::new();
        for feature in failures.iter().copied().flatten() {
            *counts.entry(feature).or_default() += 1;
        }
        // A few of the runs may have another bug that looks the same.
        counts.retain(|_, count| *count * 10 >= failures.len() * 9);
        let needs: Features = counts.into_keys().cloned().collect();
        let failed = failures.iter().filter(|it| needs.is_subset(it)).count();
        let all = self.runs.iter().filter_map(|it| it.0.as_ref());
        let exposed = all.filter(|it| needs.is_subset(it)).count();
        (needs, failed as f64 / (exposed + 1) as f64)
    }

    /// Returns the probability that a run with these features has none of the recent failures.
    pub(super) fn chance_to_avoid(&self, features: Option<&Features>) -> f64 {
        let applies = |needs: &Features| features.is_some_and(|it| needs.is_subset(it));
        let risks = self.risks.iter().filter(|(needs, _)| applies(needs));
        risks.map(|(_, rate)| 1.0 - rate).product()
    }
}
