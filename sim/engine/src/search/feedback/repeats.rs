//! Predicts which runs would only repeat a failure that a search has already seen.

use squall_report::BugKey;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

type Features = BTreeSet<String>;

/// The number of latest runs on which the prediction rests.
const REMEMBERED: usize = 400;

struct RecentRun {
    features: Option<Features>,
    bug: Option<BugKey>,
}

/// The features that all runs with one bug share.
struct Risk {
    /// The features that nearly all of them have.
    needs: Features,
    /// The share of the runs with those features that have the bug.
    rate: f64,
}

/// The recent runs, and what the failures among them have in common.
#[derive(Default)]
pub(super) struct Repeats {
    runs: VecDeque<RecentRun>,
    /// One for each bug.
    risks: Vec<Risk>,
}

impl Repeats {
    /// Adds a run, and returns whether a recent one had the same bug.
    pub(super) fn add(&mut self, features: Option<Features>, bug: Option<BugKey>) -> bool {
        let is_repeat = bug.is_some() && self.runs.iter().any(|run| run.bug == bug);
        self.runs.push_back(RecentRun { features, bug });
        if self.runs.len() > REMEMBERED {
            self.runs.pop_front();
        }
        let mut failures: BTreeMap<&BugKey, Vec<&Features>> = BTreeMap::new();
        for RecentRun { features, bug } in &self.runs {
            if let (Some(features), Some(bug)) = (features, bug) {
                failures.entry(bug).or_default().push(features);
            }
        }
        self.risks = failures
            .into_values()
            .map(|failures| self.risk(&failures))
            .collect();
        is_repeat
    }

    fn risk(&self, failures: &[&Features]) -> Risk {
        let mut counts: BTreeMap<&String, usize> = BTreeMap::new();
        for feature in failures.iter().copied().flatten() {
            *counts.entry(feature).or_default() += 1;
        }
        // A few of the runs may have another bug that looks the same.
        counts.retain(|_, count| *count * 10 >= failures.len() * 9);
        let needs: Features = counts.into_keys().cloned().collect();
        let failed = failures
            .iter()
            .filter(|features| needs.is_subset(features))
            .count();
        let all = self.runs.iter().filter_map(|run| run.features.as_ref());
        let exposed = all.filter(|features| needs.is_subset(features)).count();
        let rate = failed as f64 / (exposed + 1) as f64;
        Risk { needs, rate }
    }

    /// Returns the probability that a run with these features has none of the recent failures.
    pub(super) fn chance_to_avoid(&self, features: Option<&Features>) -> f64 {
        let applies = |needs: &Features| features.is_some_and(|features| needs.is_subset(features));
        let risks = self.risks.iter().filter(|risk| applies(&risk.needs));
        risks.map(|risk| 1.0 - risk.rate).product()
    }
}
