//! Counts the layers of a search that have met each other, or a change of leader.

use super::{Coverage, GoalKind};
use crate::plain::count;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// The meetings in all runs of one scenario.
#[derive(Clone, Debug, Default)]
pub(crate) struct Meetings {
    /// The number of runs in which each layer has taken effect.
    runs: BTreeMap<String, u64>,
    pairs: BTreeSet<[String; 2]>,
    at_failover: BTreeSet<String>,
}

/// Returns each pair of `names` once, in sorted order.
fn pairs<'n>(names: impl Iterator<Item = &'n String>) -> Vec<[String; 2]> {
    let names = BTreeSet::from_iter(names);
    let mut all = Vec::new();
    for (index, first) in names.iter().enumerate() {
        let later = names.iter().skip(index + 1);
        all.extend(later.map(|second| [first.to_string(), second.to_string()]));
    }
    all
}

impl Meetings {
    /// Adds the coverage of one run.
    pub(crate) fn add(&mut self, goals: &[Coverage]) {
        let of_kind = |kind: GoalKind| goals.iter().filter(move |goal| goal.goal == kind);
        for layer in of_kind(GoalKind::Layer) {
            *self.runs.entry(layer.name.clone()).or_default() += layer.count.min(1);
        }
        let landed = of_kind(GoalKind::Layer).filter(|layer| layer.count > 0);
        self.pairs.extend(pairs(landed.map(|layer| &layer.name)));
        let at_failover = of_kind(GoalKind::LayerAtFailover);
        self.at_failover
            .extend(at_failover.map(|layer| layer.name.clone()));
    }

    fn unmet_pairs(&self) -> Vec<[String; 2]> {
        let mut all = pairs(self.runs.keys());
        all.retain(|pair| !self.pairs.contains(pair));
        all
    }

    /// Returns the lines of the report. There are none if the scenario has no layers.
    pub(crate) fn lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if !self.runs.is_empty() {
            let each = self
                .runs
                .iter()
                .map(|(name, runs)| format!("{name} {runs}"));
            lines.push(format!(
                "runs in which a layer took effect: {}",
                Vec::from_iter(each).join(", ")
            ));
        }
        let all = (self.pairs.len() + self.unmet_pairs().len()) as u64;
        if all > 0 {
            lines.push(format!(
                "{} of {} of layers met in a run",
                self.pairs.len(),
                count(all, "pair")
            ));
        }
        if !self.at_failover.is_empty() {
            let layers = count(self.runs.len() as u64, "layer");
            lines.push(format!(
                "{} of {layers} met a change of leader",
                self.at_failover.len()
            ));
        }
        lines
    }

    pub(crate) fn to_json(&self) -> Option<Value> {
        (!self.runs.is_empty()).then(|| {
            json!({
                "runs": self.runs,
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
        assert_eq!(meetings.lines(), [""; 0]);
        for counts in [[1, 1, 0], [0, 0, 1], [1, 0, 0]] {
            let goals = ["a", "b", "c"].into_iter().zip(counts);
            meetings.add(&Vec::from_iter(
                goals.map(|(name, count)| Coverage::new(GoalKind::Layer, name, count)),
            ));
        }
        meetings.add(&[Coverage::new(GoalKind::LayerAtFailover, "c", 1)]);
        let expected = [
            "runs in which a layer took effect: a 2, b 1, c 1",
            "1 of 3 pairs of layers met in a run",
            "1 of 3 layers met a change of leader",
        ];
        assert_eq!(meetings.lines(), expected);
        assert_eq!(meetings.unmet_pairs(), [["a", "c"], ["b", "c"]]);
    }
}
