//! Finds what differs between replicas, so that a violation of `replicas-equal` can name it.
//!
//! That checker compares hashes, and decides the verdict. A run whose replicas agree gets no entry
//! from here.

use crate::thresholds::COMPARED_INDEXES_MAX;
use serde_json::Value;
use squall_history::{NodeId, ReplicaValue, StateDifference, abbreviate};
use std::collections::BTreeMap;

/// A number that is equal on all replicas at one log index.
#[derive(Clone, Copy, Debug)]
pub struct StateMeasure {
    /// The part of the state, such as `keys`. It becomes a part of the fingerprint.
    pub part: &'static str,
    /// The name in reports, such as `the number of keys`.
    pub name: &'static str,
    /// The number.
    pub value: u64,
}

/// The state of a replica at one log index.
#[derive(Clone, Copy, Debug)]
pub struct ReplicaState<'m> {
    /// The replica group.
    pub group: u64,
    /// The last applied index.
    pub index: u64,
    /// True if the state comes from a snapshot.
    pub is_from_snapshot: bool,
    /// The same measures in each report. The first that differs names a divergence.
    pub measures: &'m [StateMeasure],
}

/// The first report for each recent index of one group, in a ring.
#[derive(Default)]
struct FirstReports {
    /// The index and the node of each slot.
    origins: Vec<Option<(u64, NodeId)>>,
    /// The measures of all slots, one after the other.
    values: Vec<u64>,
}

/// The recent states of each replica group, until two of them differ.
#[derive(Default)]
pub(crate) struct ReplicaStates {
    groups: BTreeMap<u64, FirstReports>,
    has_diverged: bool,
}

impl ReplicaStates {
    /// Returns how `state` differs from the first one at its index, if it is the first to differ.
    pub(crate) fn compare(
        &mut self,
        node: NodeId,
        state: &ReplicaState<'_>,
    ) -> Option<StateDifference> {
        if self.has_diverged {
            return None;
        }
        let reports = self.groups.entry(state.group).or_default();
        let slot = (state.index % COMPARED_INDEXES_MAX as u64) as usize;
        let width = state.measures.len();
        if reports.origins.len() <= slot {
            reports.origins.resize(slot + 1, None);
            reports.values.resize((slot + 1) * width, 0);
        }
        let values = &mut reports.values[slot * width..][..width];
        let Some((_, first)) = reports.origins[slot].filter(|(index, _)| *index == state.index)
        else {
            reports.origins[slot] = Some((state.index, node));
            for (value, measure) in values.iter_mut().zip(state.measures) {
                *value = measure.value;
            }
            return None;
        };
        let mut pairs = state.measures.iter().zip(&*values);
        let (measure, earlier) = pairs.find(|(measure, earlier)| measure.value != **earlier)?;
        self.has_diverged = true;
        Some(StateDifference {
            part: Some(measure.part.to_string()),
            name: measure.name.to_string(),
            index: state.index,
            earlier: ReplicaValue {
                node: first,
                value: earlier.to_string(),
            },
            later: ReplicaValue {
                node,
                value: measure.value.to_string(),
            },
            is_from_snapshot: state.is_from_snapshot,
        })
    }
}

/// Returns the first value that differs between the `states` of replicas at `index`.
pub(crate) fn first_difference(
    index: u64,
    states: &BTreeMap<NodeId, Value>,
) -> Option<StateDifference> {
    let (first_node, first) = states.first_key_value()?;
    let (other_node, other) = states.iter().find(|(_, state)| *state != first)?;
    let mut path = Vec::new();
    let mut values = [Some(first), Some(other)];
    while let [Some(Value::Object(own)), Some(Value::Object(other))] = values {
        let mut keys = own.keys().chain(other.keys());
        let key = keys.find(|key| own.get(*key) != other.get(*key))?;
        path.push(abbreviate(key));
        values = [own.get(key), other.get(key)];
    }
    let held = |node: &NodeId, value: Option<&Value>| ReplicaValue {
        node: *node,
        value: match value {
            Some(Value::String(text)) => format!("`{}`", abbreviate(text)),
            Some(value) => abbreviate(&value.to_string()),
            None => "absent".to_string(),
        },
    };
    Some(StateDifference {
        part: part_at(&path),
        name: if path.is_empty() {
            "the state".to_string()
        } else {
            format!("`{}`", path.join("."))
        },
        index,
        earlier: held(first_node, values[0]),
        later: held(other_node, values[1]),
        is_from_snapshot: false,
    })
}

/// Returns the name of the service's own top-level key in `path`. It has no digits, since those of a
/// data key vary with the seed.
fn part_at(path: &[String]) -> Option<String> {
    let key = path.iter().find(|key| *key != "state")?;
    let words = key.split(|letter: char| !letter.is_ascii_alphabetic());
    let words = Vec::from_iter(words.filter(|word| !word.is_empty()));
    (!words.is_empty()).then(|| words.join("-").to_lowercase())
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn only_the_first_measure_that_differs_at_one_index_of_one_group_is_named() {
        let mut states = ReplicaStates::default();
        let mut compare = |node, group, index, [leases, keys]: [u64; 2]| {
            let measure = |part, value| StateMeasure {
                part,
                name: part,
                value,
            };
            let state = ReplicaState {
                group,
                index,
                is_from_snapshot: false,
                measures: &[measure("leases", leases), measure("keys", keys)],
            };
            states
                .compare(NodeId(node), &state)
                .map(|difference| difference.to_string())
        };
        assert_eq!(compare(1, 0, 5, [1, 1]), None);
        assert_eq!(compare(2, 0, 5, [1, 1]), None);
        assert_eq!(compare(2, 0, 6, [2, 2]), None);
        assert_eq!(compare(2, 1, 5, [3, 3]), None);
        let named = "at index 5, keys was 1 on n1, but is 2 on n3";
        assert_eq!(compare(3, 0, 5, [1, 2]).as_deref(), Some(named));
        assert_eq!(compare(3, 0, 6, [0, 0]), None);
    }

    #[test]
    fn final_differences_below_different_keys_have_different_parts() {
        let part = |other: Value| {
            let own = json!({ "state": { "open_locks": { "a": 1 }, "k12": 2 } });
            let states = [(NodeId(1), own), (NodeId(2), json!({ "state": other }))];
            first_difference(7, &states.into()).unwrap().part.unwrap()
        };
        assert_eq!(part(json!({ "open_locks": {}, "k12": 2 })), "open-locks");
        assert_eq!(part(json!({ "open_locks": { "a": 1 }, "k12": 3 })), "k");
    }

    #[test]
    fn a_final_difference_has_the_path_of_its_value() {
        let describe = |other: Value| {
            let state = json!({ "applied": 7, "state": { "a": 1, "b": 2 } });
            let states = [
                (NodeId(1), state.clone()),
                (NodeId(2), state),
                (NodeId(3), other),
            ];
            first_difference(7, &states.into()).map(|difference| difference.to_string())
        };
        assert_eq!(
            describe(json!({ "applied": 7, "state": { "a": 1, "b": 2 } })),
            None
        );
        assert_eq!(
            describe(json!({ "applied": 7, "state": { "a": 1 } })).unwrap(),
            "at index 7, `state.b` was 2 on n1, but is absent on n3"
        );
    }
}
