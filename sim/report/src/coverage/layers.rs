//! Counts the layers of a search that have met each other, or a change of leader.

use super::{Coverage, GoalKind};
use crate::plain::count;
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// The meetings in all runs of one scenario.
#[derive(Clone, Debug, Default)]
pub(crate) struct Meetings {
    layers: BTreeSet<String>,
    pairs: BTreeSet<[String; 2]>,
    at_failover: BTreeSet<String>,
}

/// Returns each pair of the sorted `names` once.
fn pairs(names: &BTreeSet<String>) -> impl Iterator<Item = [String; 2]> {
    let with_later = |(index, first): (usize, &String)| {
        Vec::from_iter(
            names
                .iter()
                .skip(index + 1)
                .map(|second| [first.clone(), second.clone()]),
        )
    };
    names.iter().enumerate().flat_map(with_later)
}

impl Meetings {
    /// Adds the coverage of one run.
    pub(crate) fn add(&mut self, goals: &[Coverage]) {
        let names = |kind: GoalKind, least: u64| {
            let own = goals
                .iter()
                .filter(move |goal| goal.goal == kind && goal.count >= least);
            own.map(|goal| goal.name.clone())
        };
        self.layers.extend(names(GoalKind::Layer, 0));
        self.pairs
            .extend(pairs(&names(GoalKind::Layer, 1).collect()));
        self.at_failover.extend(names(GoalKind::LayerAtFailover, 1));
    }

    fn unmet_pairs(&self) -> Vec<[String; 2]> {
        pairs(&self.layers)
            .filter(|pair| !self.pairs.contains(pair))
            .collect()
    }

    /// Returns a line of the report, unless the scenario has no layers.
    pub(crate) fn line(&self) -> Option<String> {
        let all = self.pairs.len() + self.unmet_pairs().len();
        let layers = count(self.layers.len() as u64, "layer");
        let mut parts = Vec::new();
        if all > 0 {
            parts.push(format!(
                "{} of {} met",
                self.pairs.len(),
                count(all as u64, "pair")
            ));
        }
        if !self.at_failover.is_empty() {
            parts.push(format!("{} met a change of leader", self.at_failover.len()));
        }
        (!parts.is_empty()).then(|| format!("{layers}: {}", parts.join(", and ")))
    }

    pub(crate) fn to_json(&self) -> Option<Value> {
        (!self.layers.is_empty()).then(|| {
            json!({
                "all": self.layers,
                "unmet_pairs": self.unmet_pairs(),
                "at_change_of_leader": self.at_failover,
            })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn layers_meet_only_within_one_run() {
        let mut meetings = Meetings::default();
        assert_eq!(meetings.line(), None);
        for counts in [[1, 1, 0], [0, 0, 1]] {
            let goals = ["a", "b", "c"].into_iter().zip(counts);
            meetings.add(&Vec::from_iter(
                goals.map(|(name, count)| Coverage::new(GoalKind::Layer, name, count)),
            ));
        }
        meetings.add(&[Coverage::new(GoalKind::LayerAtFailover, "c", 1)]);
        assert_eq!(
            meetings.line().unwrap(),
            "3 layers: 1 of 3 pairs met, and 1 met a change of leader"
        );
        assert_eq!(meetings.unmet_pairs(), [["a", "c"], ["b", "c"]]);
    }
}
