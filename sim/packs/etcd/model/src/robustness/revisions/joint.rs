//! Restates the requirements on several keys in terms of the nodes of the keys' graphs.

use super::{
    evidence::{Evidence, Fact, Joint},
    graph::{Graph, Layer},
    keys::{Field, Key, Test},
    stop::Stop,
};
use std::ops::RangeInclusive;

/// A requirement on the number of tests that pass.
pub(super) struct Quota {
    /// The last gap that affects it.
    pub(super) gap: usize,
    /// Each test that depends on the gaps, as its key and its result at each node.
    pub(super) open: Vec<(Key, Vec<bool>)>,
    /// The number of other tests that pass.
    passed: usize,
    allowed: RangeInclusive<usize>,
}

impl Quota {
    /// Returns `None` if the requirement is met however the gaps are filled.
    pub(super) fn new(
        fact: &Fact<Joint>,
        evidence: &Evidence<'_>,
        graphs: &[Graph],
    ) -> Result<Option<Quota>, Stop> {
        let (tests, allowed, problem) = match &fact.what {
            Joint::Count(count, keys, except) => (
                keys.clone()
                    .filter(|key| !except.contains(key))
                    .map(|key| (key, Test::exists(true)))
                    .collect(),
                *count..=*count,
                "the range had a different number of keys",
            ),
            Joint::Any(tests) => (tests.clone(), 1..=usize::MAX, "every condition was true"),
        };
        let mut quota = Quota {
            gap: 0,
            open: vec![],
            passed: 0,
            allowed,
        };
        for (key, test) in tests {
            let graph = &graphs[key];
            let layer = &graph[graph.partition_point(|it| it.revision <= fact.revision) - 1];
            let results = results(evidence, key, test, layer, fact.revision);
            let can_be =
                |result| (0..results.len()).any(|it| layer.is_alive(it) && results[it] == result);
            if !can_be(false) {
                quota.passed += 1;
            } else if can_be(true) {
                quota.gap = quota.gap.max(layer.gap);
                quota.open.push((key, results));
            }
        }
        if !(0..=quota.open.len()).any(|more| quota.allowed.contains(&(quota.passed + more))) {
            let why = format!("{problem} at revision {}", fact.revision);
            return Err(Stop::impossible(fact.call, why));
        }
        Ok((!quota.open.is_empty()).then_some(quota))
    }

    /// Returns whether the requirement is met, given each key's node after [`Quota::gap`], or
    /// `None` if a key has no node.
    pub(super) fn is_met(&self, node: impl Fn(Key) -> Option<usize>) -> Option<bool> {
        let mut passed = self.passed;
        for (key, results) in &self.open {
            passed += usize::from(results[node(*key)?]);
        }
        Some(self.allowed.contains(&passed))
    }
}

/// Returns the result of `test` at `revision` for each node of the last layer up to that revision.
fn results(
    evidence: &Evidence<'_>,
    key: Key,
    test: Test,
    layer: &Layer,
    revision: i64,
) -> Vec<bool> {
    let changes = &evidence.changes[key];
    let end = changes.partition_point(|it| it.revision <= revision);
    let mut start = changes.partition_point(|it| it.revision < layer.revision);
    if test.0 != Field::Version {
        start = start.max(end.saturating_sub(1));
    }
    let apply = |state, it: &Fact<_>| evidence.keys.apply(key, state, it.what, it.revision);
    let states = layer
        .nodes
        .iter()
        .map(|node| changes[start..end].iter().fold(node.state, apply));
    states.map(|state| test.passes(state)).collect()
}
