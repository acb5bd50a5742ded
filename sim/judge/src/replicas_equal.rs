//! The `replicas-equal` checker: all replicas have the same state at the same log index.
//!
//! Each node reports a running hash of its state after it applies an entry, installs a snapshot or
//! restarts. At the end it reports a hash of its whole store. The checker cannot detect an error at
//! an index that only one node applied, or a hash collision.

use crate::{Checker, Verdict, Witness, log_index_map::LogIndexMap};
use squall_collections::Lookup;
use squall_history::{NodeId, Observation, SimTime, View};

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
    fn record(&mut self, at: SimTime, node: NodeId, index: u64, state: u32) -> Option<Verdict> {
        let (first, by) = *self.states.get_or_insert(index, (state, node));
        (first != state).then(|| {
            let now = if by == node {
                "the same node now".to_string()
            } else {
                node.to_string()
            };
            let text = format!(
                "replicas diverged at index {index}: {by} had state {first:08x}, but {now} has \
                     {state:08x}"
            );
            Witness::new("divergence", at, vec![], text)
                .with_nodes([by, node])
                .into()
        })
    }
}

fn check(view: &View<'_>) -> Verdict {
    view.groups()
        .into_iter()
        .map(|group| check_group(view, group))
        .find(|verdict| *verdict != Verdict::Valid)
        .unwrap_or(Verdict::Valid)
}

fn check_group(view: &View<'_>, group: u64) -> Verdict {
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
                    Witness::new("divergence-at-the-end", at, vec![], text)
                        .with_nodes([by, node])
                        .into()
                })
            }
            _ => None,
        };
        if let Some(verdict) = found {
            return verdict;
        }
    }
    Verdict::Valid
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::with_listed_nodes;
    use squall_history::{Entry, EntryKind};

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
