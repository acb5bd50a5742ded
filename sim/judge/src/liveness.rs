//! `liveness`: within a bound after the heal, every client is served, a write succeeds, and every running replica catches up.

use crate::{Checker, Verdict, disk_errors::DiskErrors, leaderless::never_had_a_leader};
use squall_collections::{Lookup, LookupSet};
use squall_history::{
    ClientId, CompletedOp, DiskHealth, EntryKind, NodeId, Observation, OpEnd, OpId, SimTime, View,
    in_words,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

pub(crate) const CHECKER: Checker = Checker {
    name: "liveness",
    client_side: false,
    prefix: false,
    about: "once the faults are over, every client is served again in time, writes are, too, and every replica catches up",
    // Of a cluster that really runs nobody tells anything: it was not broken, and is not healed.
    applies: &|view| view.observations().next().is_some(),
    check: &check,
};

fn check(view: &View<'_>) -> Verdict {
    let healed = view.entries().find_map(|(_, e)| match &e.what {
        EntryKind::Healed { within, nodes } => {
            Some((e.t, Duration::from_nanos(*within), nodes.clone()))
        }
        _ => None,
    });
    let Some((healed, within, nodes)) = healed else {
        return Verdict::Unknown("the history has no heal".to_string());
    };
    let last = last_disturbance(view, healed);
    let deadline = last + within;
    let ops = view.ops();
    let clients: BTreeSet<ClientId> = ops.iter().map(|op| op.client).collect();
    if clients.is_empty() {
        return Verdict::Unknown("no client invoked an operation".to_string());
    }
    let asked = |client: &ClientId| {
        ops.iter()
            .any(|op| op.client == *client && op.invoked >= healed && op.invoked <= deadline)
    };
    let served = |client: &ClientId| {
        ops.iter().any(|op| {
            op.client == *client
                && op.invoked >= healed
                && matches!(op.end, OpEnd::Ok(at, _) if at <= deadline)
        })
    };
    if let Some(client) = clients.iter().find(|c| !asked(c)) {
        return Verdict::Unknown(format!(
            "{client} invoked no operation between the heal and the deadline"
        ));
    }
    if let Some(client) = clients.iter().find(|c| !served(c)) {
        let since = if last > healed {
            "the last exit caused by a disk fault"
        } else {
            "the heal"
        };
        let cause = never_had_a_leader(view);
        let text = format!(
            "{client} was not served within {} of {since} at {last}{cause}",
            in_words(within)
        );
        return Verdict::invalid("not-served", deadline, text);
    }
    let writes = check_writes(view, healed, last, within);
    if matches!(writes, Verdict::Invalid(_)) {
        return writes;
    }
    let replicas = check_replicas(view, nodes, within, deadline);
    if replicas == Verdict::Valid {
        writes
    } else {
        replicas
    }
}

/// Checks that the `nodes` that ran after the heal are still running, and have all applied the same index.
fn check_replicas(
    view: &View<'_>,
    nodes: Vec<NodeId>,
    within: Duration,
    deadline: SimTime,
) -> Verdict {
    let finals = finals_of(view, 0);
    if finals.is_empty() {
        // A service that tells nothing of its log is judged by its clients alone.
        return match view.observations().any(|(_, _, saw)| tells_of_a_log(saw)) {
            true => Verdict::Unknown("no node reported its final state".to_string()),
            false => Verdict::Valid,
        };
    }
    // Who was let go meanwhile need not catch up.
    let members = view.members();
    let belongs = |node: &NodeId| {
        members.is_none_or(|(voters, learners)| voters.contains(node) || learners.contains(node))
    };
    // Whose disk was damaged may stay out for good; if it does not, it is as good as any other.
    let damaged: LookupSet<NodeId> = view
        .observations()
        .filter_map(|(_, node, saw)| {
            matches!(
                saw,
                Observation::Disk {
                    disk: DiskHealth::Damaged
                }
            )
            .then_some(node)
        })
        .collect();
    let stays_out = |node: &NodeId| damaged.contains(node) && !finals.contains_key(node);
    let all: Vec<_> = view
        .groups()
        .into_iter()
        .map(|group| finals_of(view, group))
        .collect();
    for (node, finals) in nodes
        .into_iter()
        .filter(|node| belongs(node) && !stays_out(node))
        .flat_map(|node| all.iter().map(move |of| (node, of)))
    {
        let most = finals
            .values()
            .map(|(_, applied)| *applied)
            .max()
            .unwrap_or(0);
        match finals.get(&node) {
            Some((_, applied)) if *applied == most => {}
            Some((at, applied)) => {
                let text = format!(
                    "{node} did not catch up within {}: it ended at applied index {applied}, and another node at {most}",
                    in_words(within)
                );
                return Verdict::invalid("lagging-replica", *at, text);
            }
            None => {
                return Verdict::invalid(
                    "dead-replica",
                    deadline,
                    format!("{node} was running after the heal, but not at the end of the run"),
                );
            }
        }
    }
    Verdict::Valid
}

/// Failure codes that reject one particular request. They do not show that the service cannot write.
const REJECTIONS: [&str; 5] = [
    "invalid-argument",
    "out-of-range",
    "not-found",
    "already-exists",
    "unimplemented",
];

/// Failure codes that mean that the service cannot write, however quickly they are returned.
const OUTAGES: [&str; 7] = [
    "unavailable",
    "deadline-exceeded",
    "resource-exhausted",
    "no-space",
    "refused",
    "aborted",
    "internal",
];

/// With any other code, a failure that comes sooner than this counts as a rejection of the request.
const REJECTED_WITHIN: Duration = Duration::from_millis(200);

/// Checks that a write succeeded after `last`, the heal or a later disturbance.
fn check_writes(view: &View<'_>, healed: SimTime, last: SimTime, within: Duration) -> Verdict {
    let mut codes: Lookup<OpId, &str> = Lookup::default();
    for (_, entry) in view.entries() {
        if let EntryKind::Fail { op, code, .. } = &entry.what {
            codes.insert(*op, code);
        }
    }
    let is_rejected = |op: &CompletedOp| match (&op.end, codes.get(&op.id)) {
        (OpEnd::Fail(at), Some(code)) => {
            REJECTIONS.contains(code)
                || (!OUTAGES.contains(code) && at.since(op.invoked) < REJECTED_WITHIN)
        }
        _ => false,
    };
    let deadline = last + within;
    let writes: Vec<&CompletedOp> = view
        .ops()
        .iter()
        .filter(|op| op.invoked <= deadline && op.ask.is_plain_write() && !is_rejected(op))
        .collect();
    let succeeded_since = |since: SimTime| {
        writes
            .iter()
            .any(|op| op.invoked >= since && op.output().is_some())
    };
    let Some(latest) = writes
        .last()
        .filter(|op| op.output().is_none() && !succeeded_since(last))
    else {
        return Verdict::Valid;
    };
    if latest.invoked >= last + within / 2 {
        let (attempts, cause) = (
            writes.iter().filter(|op| op.invoked >= last).count(),
            never_had_a_leader(view),
        );
        let text = format!(
            "reads succeed, but no write did within {} of the heal at {last} ({attempts} tried){cause}",
            in_words(within)
        );
        return Verdict::invalid("no-writes", deadline, text);
    }
    match succeeded_since(healed) {
        true => Verdict::Valid,
        false => Verdict::Unknown(format!(
            "the last write ({}, at {}) did not succeed, and no other was tried",
            latest.id, latest.invoked
        )),
    }
}

/// Whether a node that saw this has a log, and so a state in the end that can be told.
fn tells_of_a_log(saw: &Observation) -> bool {
    matches!(
        saw,
        Observation::Append { .. }
            | Observation::Apply { .. }
            | Observation::Commit { .. }
            | Observation::Restored { .. }
    )
}

/// The heal; or, if that is later, when the last node gave up for an error that a fault had made: the error belongs to the fault, however
/// late its process comes to it, and only from then on is nothing wrong any more.
fn last_disturbance(view: &View<'_>, healed: SimTime) -> SimTime {
    let (mut disks, mut last) = (DiskErrors::default(), healed);
    for (at, node, saw) in view.observations() {
        disks.observe(node, saw);
        if matches!(saw, Observation::Refused { .. }) && disks.has_failed(node) {
            last = last.max(at);
        }
    }
    last
}

/// How far each node had come in a group of replicas at the end, and when it told so.
fn finals_of(view: &View<'_>, group: u64) -> BTreeMap<NodeId, (SimTime, u64)> {
    let told = view.observations_of(group);
    told.filter_map(|(at, node, saw)| {
        if let Observation::Final { applied, .. } = saw {
            Some((node, (at, *applied)))
        } else {
            None
        }
    })
    .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{Entry, OpId, Untyped};

    fn verdict(answered_at: u64, invoked_at: u64, applied: [Option<u64>; 2]) -> &'static str {
        let line = |t, what| Entry {
            t: SimTime(t),
            what,
        };
        let ask = Untyped("get".into()).into();
        let mut history = vec![
            line(
                10,
                EntryKind::Healed {
                    within: 100,
                    nodes: vec![NodeId(1), NodeId(2)],
                },
            ),
            line(
                invoked_at,
                EntryKind::Invoke {
                    client: ClientId(1),
                    op: OpId(1),
                    ask,
                },
            ),
            line(
                answered_at,
                EntryKind::Ok {
                    op: OpId(1),
                    output: Untyped("got".into()).into(),
                    position: None,
                },
            ),
        ];
        for (node, applied) in [(1, applied[0]), (2, applied[1])] {
            if let Some(applied) = applied {
                history.push(line(
                    120,
                    EntryKind::Node {
                        node: NodeId(node),
                        saw: Observation::Final { applied, hash: 0 },
                    },
                ));
            }
        }
        check(&View::new(&history)).word()
    }

    #[test]
    fn a_node_whose_disk_was_damaged_may_stay_out_but_not_lag() {
        let line = |t, what| Entry {
            t: SimTime(t),
            what,
        };
        let damaged = line(
            1,
            EntryKind::Node {
                node: NodeId(2),
                saw: Observation::Disk {
                    disk: DiskHealth::Damaged,
                },
            },
        );
        for (applied, expect) in [(None, "valid"), (Some(5), "valid"), (Some(4), "invalid")] {
            let mut history = vec![
                damaged.clone(),
                line(
                    10,
                    EntryKind::Healed {
                        within: 100,
                        nodes: vec![NodeId(1), NodeId(2)],
                    },
                ),
                line(
                    20,
                    EntryKind::Invoke {
                        client: ClientId(1),
                        op: OpId(1),
                        ask: Untyped("get".into()).into(),
                    },
                ),
                line(
                    30,
                    EntryKind::Ok {
                        op: OpId(1),
                        output: Untyped("got".into()).into(),
                        position: None,
                    },
                ),
                line(
                    120,
                    EntryKind::Node {
                        node: NodeId(1),
                        saw: Observation::Final {
                            applied: 5,
                            hash: 0,
                        },
                    },
                ),
            ];
            history.extend(applied.map(|applied| {
                line(
                    120,
                    EntryKind::Node {
                        node: NodeId(2),
                        saw: Observation::Final { applied, hash: 0 },
                    },
                )
            }));
            assert_eq!(check(&View::new(&history)).word(), expect, "{applied:?}");
        }
    }

    /// Of two clients, what the second one asked after the heal and was told: (asked, answered, whether it happened).
    #[test]
    fn every_client_must_be_served_not_only_one() {
        let line = |t, what| Entry {
            t: SimTime(t),
            what,
        };
        for (second, expect) in [
            (Some((20, 60, true)), "valid"),
            (Some((20, 60, false)), "invalid"),
            (Some((20, 111, true)), "invalid"),
            (Some((112, 113, true)), "unknown"),
            (None, "unknown"),
        ] {
            let ask = |client, op| EntryKind::Invoke {
                client: ClientId(client),
                op: OpId(op),
                ask: Untyped("get".into()).into(),
            };
            let got = |op| EntryKind::Ok {
                op: OpId(op),
                output: Untyped("got".into()).into(),
                position: None,
            };
            let mut history = vec![
                line(1, ask(2, 1)),
                line(2, got(1)),
                line(
                    10,
                    EntryKind::Healed {
                        within: 100,
                        nodes: vec![NodeId(1)],
                    },
                ),
                line(20, ask(1, 2)),
                line(30, got(2)),
                line(
                    150,
                    EntryKind::Node {
                        node: NodeId(1),
                        saw: Observation::Final {
                            applied: 5,
                            hash: 0,
                        },
                    },
                ),
            ];
            if let Some((asked, answered, happened)) = second {
                let end = if happened {
                    got(3)
                } else {
                    EntryKind::Info {
                        op: OpId(3),
                        why: String::new(),
                    }
                };
                history.extend([line(asked, ask(2, 3)), line(answered, end)]);
                history.sort_by_key(|e| e.t);
            }
            assert_eq!(check(&View::new(&history)).word(), expect, "{second:?}");
        }
    }

    #[test]
    fn an_error_of_a_fault_that_is_told_after_the_heal_gives_time_from_then_on_and_another_refusal_does_not()
     {
        for (failing, expect) in [(true, "valid"), (false, "invalid")] {
            let line = |t, what| Entry {
                t: SimTime(t),
                what,
            };
            let node = |saw| EntryKind::Node {
                node: NodeId(1),
                saw,
            };
            let mut history = vec![
                line(
                    1,
                    node(Observation::Booted {
                        incarnation: 1,
                        data: squall_history::BootData::Empty,
                    }),
                ),
                line(
                    10,
                    EntryKind::Healed {
                        within: 100,
                        nodes: vec![NodeId(1)],
                    },
                ),
                line(20, node(Observation::Refused { why: "EIO".into() })),
                line(
                    25,
                    EntryKind::Invoke {
                        client: ClientId(1),
                        op: OpId(1),
                        ask: Untyped("get".into()).into(),
                    },
                ),
                line(
                    115,
                    EntryKind::Ok {
                        op: OpId(1),
                        output: Untyped("got".into()).into(),
                        position: None,
                    },
                ),
                line(
                    130,
                    node(Observation::Final {
                        applied: 5,
                        hash: 0,
                    }),
                ),
            ];
            if failing {
                history.insert(
                    1,
                    line(
                        2,
                        node(Observation::Disk {
                            disk: DiskHealth::Failing,
                        }),
                    ),
                );
            }
            assert_eq!(check(&View::new(&history)).word(), expect);
        }
    }

    #[test]
    fn who_has_a_log_and_tells_no_final_state_is_unknown() {
        let line = |t, what| Entry {
            t: SimTime(t),
            what,
        };
        let history = [
            line(
                1,
                EntryKind::Node {
                    node: NodeId(1),
                    saw: Observation::Append { entries: vec![] },
                },
            ),
            line(
                10,
                EntryKind::Healed {
                    within: 100,
                    nodes: vec![NodeId(1)],
                },
            ),
            line(
                20,
                EntryKind::Invoke {
                    client: ClientId(1),
                    op: OpId(1),
                    ask: Untyped("get".into()).into(),
                },
            ),
            line(
                30,
                EntryKind::Ok {
                    op: OpId(1),
                    output: Untyped("got".into()).into(),
                    position: None,
                },
            ),
        ];
        assert_eq!(check(&View::new(&history)).word(), "unknown");
    }

    #[derive(Clone, Debug, PartialEq, serde::Serialize)]
    struct Get;

    impl std::fmt::Display for Get {
        fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            f.write_str("get")
        }
    }

    impl squall_history::Ask for Get {
        fn verb(&self) -> &'static str {
            "get"
        }

        fn may_write(&self) -> bool {
            false
        }
    }

    /// The heal is at 10 ms and the deadline at 1,910 ms. A write is (invoked, ended, `ok`, `info` or a failure code).
    #[test]
    fn a_write_must_succeed_after_the_heal() {
        let line = |t: u64, what| Entry {
            t: SimTime(t * 1_000_000),
            what,
        };
        let ask = |op, ask| EntryKind::Invoke {
            client: ClientId(1),
            op: OpId(op),
            ask,
        };
        let end = |op, how: &str| match how {
            "ok" => EntryKind::Ok {
                op: OpId(op),
                output: Untyped("got".into()).into(),
                position: None,
            },
            "info" => EntryKind::Info {
                op: OpId(op),
                why: String::new(),
            },
            code => EntryKind::Fail {
                op: OpId(op),
                code: code.into(),
                why: String::new(),
            },
        };
        for (early, late, expect) in [
            (
                (20, 1020, "unavailable"),
                (1030, 2030, "unavailable"),
                "invalid",
            ),
            ((1, 2, "ok"), (1030, 2030, "info"), "invalid"),
            ((20, 1020, "unavailable"), (1030, 2030, "ok"), "valid"),
            ((20, 1020, "ok"), (1030, 2030, "unavailable"), "valid"),
            // A read-only service may refuse writes at once.
            ((20, 30, "no-space"), (1030, 1040, "no-space"), "invalid"),
            // Rejected requests are no outage, even on slow links.
            (
                (20, 620, "out-of-range"),
                (1030, 1630, "out-of-range"),
                "valid",
            ),
            ((20, 30, "sold-out"), (1030, 1040, "sold-out"), "valid"),
            // The run ended without showing that writes work again.
            ((1, 2, "ok"), (5, 1005, "info"), "unknown"),
            ((20, 320, "info"), (400, 999, "info"), "unknown"),
            ((1, 2, "info"), (5, 6, "ok"), "valid"),
        ] {
            let mut history = vec![line(
                10,
                EntryKind::Healed {
                    within: 1_900_000_000,
                    nodes: vec![NodeId(1)],
                },
            )];
            for (op, (invoked, ended, how)) in [(1, early), (2, late)] {
                history.extend([
                    line(invoked, ask(op, Untyped("put".into()).into())),
                    line(ended, end(op, how)),
                ]);
            }
            history.extend([
                line(1500, ask(3, squall_history::Op::new(Get))),
                line(1510, end(3, "ok")),
            ]);
            history.push(line(
                3000,
                EntryKind::Node {
                    node: NodeId(1),
                    saw: Observation::Final {
                        applied: 5,
                        hash: 0,
                    },
                },
            ));
            history.sort_by_key(|entry| entry.t);
            assert_eq!(
                check(&View::new(&history)).word(),
                expect,
                "{early:?} {late:?}"
            );
        }
    }

    #[test]
    fn legal_and_illegal_ends() {
        assert_eq!(verdict(50, 20, [Some(5), Some(5)]), "valid");
        assert_eq!(verdict(111, 20, [Some(5), Some(5)]), "invalid", "too late");
        assert_eq!(
            verdict(50, 9, [Some(5), Some(5)]),
            "unknown",
            "asked before the heal only"
        );
        assert_eq!(verdict(50, 20, [Some(5), Some(4)]), "invalid", "lagging");
        assert_eq!(verdict(50, 20, [Some(5), None]), "invalid", "dead");
        // A service that tells nothing of itself is judged by its clients.
        assert_eq!(verdict(50, 20, [None, None]), "valid");
        assert_eq!(verdict(111, 20, [None, None]), "invalid");
        assert_eq!(check(&View::new(&[])).word(), "unknown");
    }
}
