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

/// The identity of one thing in a part of the state.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ItemId {
    /// A numeric id.
    Number(u64),
    /// A name.
    Bytes(Box<[u8]>),
}

/// Two numbers of a thing that are equal on all replicas. The first grows with the time of its last change.
pub type ItemValue = [u64; 2];

/// Things in one part of the state.
pub type StateItems = Vec<(ItemId, ItemValue)>;

/// The things that a replica holds, by which a divergence is named more exactly than by a measure.
pub trait ReplicaItems {
    /// Returns the things in `part`, or only those that changed last. This is called only if a measure
    /// of that part has changed. The measures name a divergence if these things do not differ.
    fn items(&self, part: &str) -> StateItems;

    /// Returns the name of a thing in reports.
    fn name(&self, part: &str, id: &ItemId) -> String;

    /// Returns the words that follow "is" for a thing with this value, or for one that is not listed.
    fn describe(&self, part: &str, value: Option<ItemValue>) -> String;
}

/// The state of a replica at one log index.
#[derive(Clone, Copy)]
pub struct ReplicaState<'m> {
    /// The replica group.
    pub group: u64,
    /// The last applied index.
    pub index: u64,
    /// True if the state comes from a snapshot.
    pub is_from_snapshot: bool,
    /// The same measures in each report. The first that differs names a divergence.
    pub measures: &'m [StateMeasure],
    /// The things that the measures count.
    pub items: &'m dyn ReplicaItems,
}

/// The first report for each recent index of one group, in a ring.
#[derive(Default)]
struct FirstReports {
    /// The index and the node of each slot.
    origins: Vec<Option<(u64, NodeId)>>,
    /// The measures of all slots, one after the other.
    values: Vec<u64>,
    /// The things in each part, at the recent indexes at which its measures changed.
    items: BTreeMap<&'static str, BTreeMap<u64, StateItems>>,
    highest_index: u64,
}

impl FirstReports {
    /// Returns the node that first reported `index`, and its `width` measures.
    fn at(&self, index: u64, width: usize) -> Option<(NodeId, &[u64])> {
        let slot = slot_of(index);
        let (_, node) = (*self.origins.get(slot)?).filter(|(own, _)| *own == index)?;
        Some((node, &self.values[slot * width..][..width]))
    }

    fn insert(&mut self, node: NodeId, state: &ReplicaState<'_>) {
        let width = state.measures.len();
        let mut listed = None;
        for (position, measure) in state.measures.iter().enumerate() {
            let previous = state
                .index
                .checked_sub(1)
                .and_then(|index| self.at(index, width));
            let is_same = previous.is_some_and(|(_, values)| values[position] == measure.value);
            if is_same || listed.replace(measure.part) == Some(measure.part) {
                continue;
            }
            let changes = self.items.entry(measure.part).or_default();
            changes.insert(state.index, state.items.items(measure.part));
            if changes.len() > COMPARED_INDEXES_MAX {
                changes.pop_first();
            }
        }
        let slot = slot_of(state.index);
        if self.origins.len() <= slot {
            self.origins.resize(slot + 1, None);
            self.values.resize((slot + 1) * width, 0);
        }
        self.origins[slot] = Some((state.index, node));
        for (value, measure) in self.values[slot * width..].iter_mut().zip(state.measures) {
            *value = measure.value;
        }
    }

    /// Returns a thing in `part` that differs in `state`, and its two descriptions. Of several, it is
    /// the one that changed last.
    fn differing_item(
        &self,
        part: &str,
        state: &ReplicaState<'_>,
    ) -> Option<(String, [String; 2])> {
        let (_, earlier) = self.items.get(part)?.range(..=state.index).next_back()?;
        let later = state.items.items(part);
        let mut values = BTreeMap::<&ItemId, [Option<ItemValue>; 2]>::new();
        for (side, items) in [earlier, &later].into_iter().enumerate() {
            for (id, value) in items {
                values.entry(id).or_default()[side] = Some(*value);
            }
        }
        let differing = values
            .into_iter()
            .filter(|(_, [earlier, later])| earlier != later);
        let (id, values) = differing.max_by_key(|(_, [earlier, later])| *earlier.max(later))?;
        let descriptions = values.map(|value| state.items.describe(part, value));
        Some((state.items.name(part, id), descriptions))
    }
}

fn slot_of(index: u64) -> usize {
    (index % COMPARED_INDEXES_MAX as u64) as usize
}

/// The recent states of each replica group, until two of them differ.
#[derive(Default)]
pub(crate) struct ReplicaStates {
    groups: BTreeMap<u64, FirstReports>,
    has_diverged: bool,
}

impl ReplicaStates {
    /// Returns the highest index that any replica of `group` has reported, or 0.
    pub(crate) fn highest_index(&self, group: u64) -> u64 {
        self.groups
            .get(&group)
            .map_or(0, |reports| reports.highest_index)
    }

    /// Returns how `state` differs from the first one at its index, if it is the first to differ.
    pub(crate) fn compare(
        &mut self,
        node: NodeId,
        state: &ReplicaState<'_>,
    ) -> Option<StateDifference> {
        let reports = self.groups.entry(state.group).or_default();
        reports.highest_index = reports.highest_index.max(state.index);
        if self.has_diverged {
            return None;
        }
        let Some((first, values)) = reports.at(state.index, state.measures.len()) else {
            reports.insert(node, state);
            return None;
        };
        let mut pairs = state.measures.iter().zip(values);
        let (measure, earlier) = pairs.find(|(measure, earlier)| measure.value != **earlier)?;
        self.has_diverged = true;
        let counts = || {
            (
                measure.name.to_string(),
                [*earlier, measure.value].map(|count| count.to_string()),
            )
        };
        let (name, [earlier, later]) = reports
            .differing_item(measure.part, state)
            .unwrap_or_else(counts);
        Some(StateDifference {
            part: Some(measure.part.to_string()),
            name,
            index: state.index,
            earlier: ReplicaValue {
                node: first,
                value: earlier,
            },
            later: ReplicaValue { node, value: later },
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

    /// Ids and their numbers, which are the same in every part.
    struct Listed<'i>(&'i [(u64, u64)]);

    impl ReplicaItems for Listed<'_> {
        fn items(&self, _part: &str) -> StateItems {
            self.0
                .iter()
                .map(|(id, value)| (ItemId::Number(*id), [*value, 0]))
                .collect()
        }

        fn name(&self, _part: &str, id: &ItemId) -> String {
            format!("{id:?}")
        }

        fn describe(&self, _part: &str, value: Option<ItemValue>) -> String {
            format!("{:?}", value.map(|[number, _]| number))
        }
    }

    #[test]
    fn a_difference_names_the_item_as_it_was_at_that_index() {
        let mut states = ReplicaStates::default();
        let mut compare = |node, index, items: &[(u64, u64)]| {
            let measure = StateMeasure {
                part: "notes",
                name: "the count",
                value: items.len() as u64,
            };
            let state = ReplicaState {
                group: 0,
                index,
                is_from_snapshot: false,
                measures: &[measure],
                items: &Listed(items),
            };
            states
                .compare(NodeId(node), &state)
                .map(|difference| difference.to_string())
        };
        assert_eq!(compare(1, 4, &[(7, 9)]), None);
        assert_eq!(compare(1, 5, &[(7, 9), (8, 3)]), None);
        assert_eq!(compare(1, 6, &[(7, 9), (8, 3)]), None);
        assert_eq!(compare(1, 7, &[]), None);
        let named = "at index 6, Number(8) was Some(3) on n1, but is None on n2";
        assert_eq!(compare(2, 6, &[(7, 9)]).as_deref(), Some(named));
        assert_eq!([0, 1].map(|group| states.highest_index(group)), [7, 0]);
    }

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
                items: &Listed(&[]),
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
