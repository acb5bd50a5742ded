//! The `quorum-writes` checker: a quorum that stays connected and healthy serves writes within a
//! bound, whatever happens to the other nodes.

use crate::{Checker, Demand, Outage, Quorums, Verdict};
use squall_history::{OpEnd, View};

pub(crate) const CHECKER: Checker = Checker {
    name: "quorum-writes",
    client_side: false,
    prefix: true,
    about: "a quorum that stays connected and healthy serves writes within the time limit \
            `quorum_writes.within`, even while faults are active",
    applies: &|view| Quorums::any_is_due(view) && view.requests().any(|op| op.is_plain_write()),
    check: &check,
};

/// Returns the first time that a quorum served no write at all within its bound.
fn find_write_outage<'q>(view: &View<'_>, quorums: &'q Quorums) -> Option<Outage<'q>> {
    let mut demand = Demand::default();
    for op in view.ops().iter().filter(|op| op.ask.is_plain_write()) {
        demand.requests.push((op.id, op.invoked));
        if let OpEnd::Ok(at, _) = op.end {
            demand.served.push(at);
        }
    }
    quorums.find_outage(&demand)
}

fn check(view: &View<'_>) -> Verdict {
    let quorums = Quorums::of(view);
    match find_write_outage(view, &quorums) {
        Some(outage) => outage.witness("no-writes", "No write succeeded").into(),
        None if Quorums::has_targets(view) => Verdict::Valid,
        None => Verdict::Unknown(
            "writes to the quorum could not be checked: the clients do not report which node they \
             send requests to"
                .to_string(),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        QUICK_ERROR, QUORUM_CONNECTED, QUORUM_DISTURBED, QUORUM_DUE, testing::with_listed_nodes,
    };
    use squall_history::{
        BootData, ClientId, Entry, EntryKind, NodeId, Observation, Op, OpId, OpRequest, SimTime,
        Untyped,
    };

    #[derive(Clone, Debug, PartialEq, serde::Serialize)]
    struct Put;

    impl std::fmt::Display for Put {
        fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            f.write_str("put")
        }
    }

    impl OpRequest for Put {
        fn verb(&self) -> &'static str {
            "put"
        }

        fn may_write(&self) -> bool {
            true
        }
    }

    /// Returns the checker's verdict for writes given as (start time, target node, whether it
    /// succeeds), each lasting 5 ticks of 10 ms. Of three nodes, n2 and n3 form a connected quorum
    /// from tick 10 to `end`, and the time limit is 50 ticks.
    fn verdict(end: u64, writes: &[(u64, u32, bool)]) -> &'static str {
        let (event, node) = (QUORUM_DISTURBED, None);
        verdict_with(vec![(end, EntryKind::Event { event, node })], writes)
    }

    /// Like [`verdict`], with further entries and their times in place of the period's end.
    fn verdict_with(entries: Vec<(u64, EntryKind)>, writes: &[(u64, u32, bool)]) -> &'static str {
        let event = |event, node: Option<u32>| EntryKind::Event {
            event,
            node: node.map(NodeId),
        };
        let booted = |id| EntryKind::Node {
            node: NodeId(id),
            saw: Observation::Booted {
                incarnation: 1,
                data: BootData::Empty,
            },
        };
        let mut history = vec![(0, booted(1)), (0, booted(2)), (0, booted(3))];
        history.extend([2, 3].map(|node| (10, event(QUORUM_CONNECTED, Some(node)))));
        history.push((60, event(QUORUM_DUE, None)));
        history.extend(entries);
        for (op, &(at, node, succeeds)) in (1..).map(OpId).zip(writes) {
            let end = if succeeds {
                EntryKind::Ok {
                    op,
                    output: Untyped("done".into()).into(),
                    position: None,
                }
            } else {
                EntryKind::Info {
                    op,
                    why: String::new(),
                }
            };
            history.push((
                at,
                EntryKind::Invoke {
                    client: ClientId(1),
                    op,
                    ask: Op::new(Put),
                },
            ));
            history.extend([
                (
                    at,
                    EntryKind::Asks {
                        client: ClientId(1),
                        node: NodeId(node),
                    },
                ),
                (at + 5, end),
            ]);
        }
        history.sort_by_key(|(at, _)| *at);
        let history: Vec<Entry> = history
            .into_iter()
            .map(|(at, what)| Entry {
                t: SimTime(at * 10_000_000),
                what,
            })
            .collect();
        with_listed_nodes(check(&View::new(&history))).as_str()
    }

    #[test]
    fn an_attempt_counts_if_it_had_half_of_its_time_before_the_heal() {
        for (at, succeeds, expected) in [
            (97, false, "invalid"),
            (97, true, "valid"),
            (98, false, "valid"),
            (101, false, "valid"),
        ] {
            let (within, nodes) = (1_000, vec![]);
            let heal = (100, EntryKind::Healed { within, nodes });
            let writes = [(20, 2, false), (80, 2, false), (at, 3, succeeds)];
            assert_eq!(verdict_with(vec![heal], &writes), expected, "{at}");
        }
    }

    #[test]
    fn a_late_attempt_counts_only_after_a_quick_error() {
        // The last write turns to n3 at tick 94, and fails at 95.
        let writes = [
            (20, 2, false),
            (80, 2, false),
            (90, 2, false),
            (150, 2, true),
        ];
        for (is_quick, expected) in [(false, "valid"), (true, "invalid")] {
            let (client, node) = (ClientId(1), NodeId(3));
            let mut entries = vec![(94, EntryKind::Asks { client, node })];
            if is_quick {
                let (event, node) = (QUICK_ERROR, None);
                entries.push((95, EntryKind::Event { event, node }));
            }
            assert_eq!(verdict_with(entries, &writes), expected);
        }
    }

    #[test]
    fn a_violation_needs_failures_at_a_majority_after_the_bound() {
        assert_eq!(
            verdict(200, &[(20, 2, false), (80, 2, false), (90, 3, false)]),
            "invalid"
        );
        assert_eq!(
            verdict(
                200,
                &[
                    (20, 2, true),
                    (100, 2, false),
                    (160, 2, false),
                    (170, 3, false)
                ]
            ),
            "invalid",
            "a later outage"
        );
        assert_eq!(
            verdict(200, &[(20, 2, false), (50, 2, false), (90, 3, false)]),
            "valid",
            "n2 failed within the bound"
        );
        assert_eq!(
            verdict(200, &[(20, 2, false), (80, 2, false), (90, 2, false)]),
            "valid",
            "n3 was never tried"
        );
        assert_eq!(
            verdict(200, &[(20, 2, false), (80, 1, false), (90, 3, false)]),
            "valid",
            "n1 is outside the quorum"
        );
        assert_eq!(
            verdict(
                200,
                &[
                    (20, 2, false),
                    (70, 1, true),
                    (80, 2, false),
                    (90, 3, false)
                ]
            ),
            "valid",
            "a write succeeded"
        );
        assert_eq!(
            verdict(200, &[(80, 2, false), (90, 3, false)]),
            "valid",
            "the bound starts with the first write"
        );
        assert_eq!(
            verdict(85, &[(20, 2, false), (75, 2, false), (90, 3, false)]),
            "valid",
            "the quorum was disturbed"
        );
        assert_eq!(
            verdict(100, &[(20, 2, false), (80, 2, false), (90, 3, false)]),
            "valid",
            "the disturbance may have begun before it was recorded"
        );
    }
}
