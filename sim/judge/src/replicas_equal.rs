//! The `replicas-equal` checker: all replicas have the same state at the same log index.
//!
//! Each node reports a running hash of its state after it applies an entry, installs a snapshot or
//! restarts. At the end it reports a hash of its whole store. The checker cannot detect an error at
//! an index that only one node applied, or a hash collision.
//!
//! The hashes decide the verdict. If the run has recorded what differs, that names the divergence.

use crate::{Checker, Verdict, Witness, log_index_map::LogIndexMap};
use squall_collections::Lookup;
use squall_history::{Entry, NodeId, Notice, Observation, SimTime, StateDifference, Subject, View};

/// The kind of violation that a running hash shows.
const DIVERGENCE: &str = "divergence";

pub(crate) const CHECKER: Checker = Checker {
    name: "replicas-equal",
    client_side: false,
    prefix: true,
    about: "all replicas have the same state at the same log index",
    applies: &|view| {
        view.observations().any(|(_, _, observation)| {
            matches!(
                observation,
                Observation::Apply { .. } | Observation::Final { .. }
            )
        })
    },
    check: &check,
};

#[derive(Default)]
struct StateHashes {
    states: LogIndexMap<(u32, NodeId)>,
}

impl StateHashes {
    fn record(&mut self, at: SimTime, node: NodeId, index: u64, state: u32) -> Option<Witness> {
        let (first, by) = *self.states.get_or_insert(index, (state, node));
        (first != state).then(|| {
            let other = if by == node {
                "before its restart".to_string()
            } else {
                format!("on {by}")
            };
            let text = format!(
                "replicas diverged at index {index}: the entries so far have other effects on \
                 {node} than {other}"
            );
            Witness::new(DIVERGENCE, at, vec![], text).with_nodes([by, node])
        })
    }
}

/// Returns the first difference between replicas that was recorded up to the time `until`.
fn difference_in<'h>(
    entries: impl Iterator<Item = &'h Entry>,
    until: SimTime,
) -> Option<&'h StateDifference> {
    let mut earlier = entries.take_while(|entry| entry.t <= until);
    earlier.find_map(|entry| match entry.what.notice()? {
        Notice::Diverged(difference) => Some(&**difference),
        _ => None,
    })
}

/// Returns the state in which the replicas of `witness` diverged. Divergences in different state are
/// different bugs, and so are one that comes from a snapshot and one that comes from an entry.
pub(crate) fn subject(witness: &Witness, history: &[Entry]) -> Option<Subject> {
    let named = difference_in(history.iter(), witness.at).and_then(|difference| {
        let origin = if difference.is_from_snapshot {
            "snapshot-"
        } else {
            ""
        };
        Some(format!("{origin}{}", difference.part.as_ref()?))
    });
    let unnamed = (witness.kind == DIVERGENCE).then(|| "effects".to_string());
    named.or(unnamed).map(Subject::State)
}

fn check(view: &View<'_>) -> Verdict {
    let mut groups = view.groups().into_iter();
    let Some(mut witness) = groups.find_map(|group| check_group(view, group)) else {
        return Verdict::Valid;
    };
    let entries = view.entries().map(|(_, entry)| entry);
    let Some(difference) = difference_in(entries, witness.at) else {
        return witness.into();
    };
    let summary = match &difference.part {
        Some(part) => format!("replicas diverged in their {part}: {difference}"),
        None => format!("replicas diverged: {difference}"),
    };
    let by_hashes = std::mem::replace(&mut witness.summary, summary);
    witness.details.push(by_hashes);
    witness
        .with_nodes([difference.earlier.node, difference.later.node])
        .into()
}

fn check_group(view: &View<'_>, group: u64) -> Option<Witness> {
    let mut seen = StateHashes::default();
    let mut finals: Lookup<u64, (u64, NodeId)> = Lookup::default();
    for (at, node, observation) in view.group_observations(group) {
        let found = match observation {
            Observation::Apply { first, state } => (0..)
                .zip(state)
                .find_map(|(i, state)| seen.record(at, node, first.saturating_add(i), *state)),
            Observation::SnapshotInstalled { index, state, .. }
            | Observation::Restored { index, state, .. } => seen.record(at, node, *index, *state),
            Observation::Final { applied, hash } => {
                let (first, by) = *finals.entry(*applied).or_insert((*hash, node));
                (first != *hash).then(|| {
                    let text = if by == node {
                        format!(
                            "{node} reported two different final states at applied index \
                                 {applied}"
                        )
                    } else {
                        format!(
                            "the final states of {by} and {node} differ, although both are at \
                                 applied index {applied}"
                        )
                    };
                    Witness::new("divergence-at-the-end", at, vec![], text).with_nodes([by, node])
                })
            }
            _ => None,
        };
        if found.is_some() {
            return found;
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::with_listed_nodes;
    use squall_history::EntryKind;

    fn verdict(observations: &[(u32, Observation)]) -> &'static str {
        let entry = |(node, observation): &(u32, Observation)| Entry {
            t: SimTime(1),
            what: EntryKind::Node {
                node: NodeId(*node),
                saw: observation.clone(),
            },
        };
        let history: Vec<Entry> = observations.iter().map(entry).collect();
        with_listed_nodes(check(&View::new(&history))).as_str()
    }

    #[test]
    fn detects_different_states_at_the_same_index() {
        let apply = |first, state: &[u32]| Observation::Apply {
            first,
            state: state.to_vec(),
        };
        let installed = |index, state| Observation::SnapshotInstalled {
            index,
            term: 1,
            state,
        };
        let last = |applied, hash| Observation::Final { applied, hash };
        assert_eq!(
            verdict(&[
                (1, apply(0, &[7, 8, 9])),
                (2, apply(0, &[7, 8])),
                (2, apply(2, &[9]))
            ]),
            "valid"
        );
        assert_eq!(
            verdict(&[(1, apply(0, &[7, 8, 9])), (2, apply(1, &[5]))]),
            "invalid"
        );
        assert_eq!(
            verdict(&[(1, apply(0, &[7, 8, 9])), (2, installed(2, 9))]),
            "valid"
        );
        assert_eq!(
            verdict(&[(1, apply(0, &[7, 8, 9])), (2, installed(2, 8))]),
            "invalid"
        );
        assert_eq!(
            verdict(&[(1, apply(0, &[7])), (1, apply(0, &[6]))]),
            "invalid",
            "applying an entry again gave a different state"
        );
        assert_eq!(verdict(&[(1, last(5, 1)), (2, last(6, 2))]), "valid");
        assert_eq!(verdict(&[(1, last(5, 1)), (2, last(5, 2))]), "invalid");
    }
}
