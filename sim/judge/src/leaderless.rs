//! Adds an explanation to an outage's error message if the cluster never elected a leader.

use squall_history::{Observation, Role, View};

/// Returns a hint to append to a violation's message if nodes reported their roles but none became
/// the leader. Otherwise returns an empty string.
pub(crate) fn no_leader_hint(view: &View<'_>) -> &'static str {
    let roles = || {
        view.observations().filter_map(|(_, _, observation)| {
            if let Observation::Role { role, .. } = observation {
                Some(*role)
            } else {
                None
            }
        })
    };
    if roles().next().is_some() && roles().all(|role| role != Role::Leader) {
        ": the cluster never elected a leader. Check that the election timeout is much longer \
             than a network round trip plus a disk sync, and much shorter than `liveness.within`"
    } else {
        ""
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{Entry, EntryKind, NodeId, SimTime};

    #[test]
    fn only_a_cluster_with_roles_and_no_leader_is_reported() {
        for (roles, reported) in [
            (&[][..], false),
            (&[Role::Candidate], true),
            (&[Role::Leader, Role::Candidate], false),
        ] {
            let what = |role: &Role| EntryKind::Node {
                node: NodeId(1),
                saw: Observation::Role {
                    term: 1,
                    role: *role,
                    leader: None,
                },
            };
            let history: Vec<Entry> = roles
                .iter()
                .map(|role| Entry {
                    t: SimTime(1),
                    what: what(role),
                })
                .collect();
            assert_eq!(
                no_leader_hint(&View::new(&history)).contains("never elected a leader"),
                reported,
                "{roles:?}"
            );
        }
    }
}
