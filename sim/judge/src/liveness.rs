//! The `liveness` checker: within a time limit after all faults are healed, every client completes
//! an operation successfully, a write succeeds, leadership settles, every running replica is ready
//! and catches up, and errors return to their level without faults.

pub(crate) mod unreadable;

use crate::{
    Checker, Verdict, Witness, disk_errors::DiskErrors, lasting_errors::check_errors,
    leaderless::no_leader_hint, leadership::check_leadership, livelock::doubt_early_end,
    no_workload, readiness::check_readiness, sink::Sink, stored::hosts_in,
    thresholds::REJECTED_WITHIN, tolerance::check_tolerance,
};
use squall_collections::{Collect, Lookup, LookupSet};
use squall_history::{
    ClientId, CommandOp, CompletedOp, DiskHealth, EntryKind, Event, EventKind, NodeId, Observation,
    OpEnd, OpId, Party, SimTime, View, format_duration,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The event recorded at the end of a run if the members should report a final state, but none did.
pub const FINAL_STATE_MISSING: Event = Event::custom(&EventKind {
    name: "final-state-missing",
    subject: None,
    about: "no member responded to the query for its final state",
});

/// The event recorded after the recovery if the links were too slow for the load even without
/// faults.
pub const OVERLOADED: Event = Event::custom(&EventKind {
    name: "overloaded",
    subject: None,
    about: "the load exceeds what the cluster's links can carry without faults",
});

/// The event recorded when a part of the recovery completes in `liveness.overtime`.
pub const RECOVERED_LATE: Event = Event::custom(&EventKind {
    name: "recovered-late",
    subject: None,
    about: "the service recovered, but only after `liveness.within`",
});

/// The event with which a run that has already failed stops waiting for its service.
pub const WAIT_ENDED: Event = Event::custom(&EventKind {
    name: "wait-ended",
    subject: None,
    about: "the run had already failed, so it stopped waiting and did not check the recovery",
});

/// The event with which a stored run of an earlier release gave up the rest of `liveness.overtime`.
const OVERTIME_ENDED: Event = Event::custom(&EventKind {
    name: "overtime-ended",
    subject: None,
    about: "a node had crashed after the faults and was still down, so the run stopped waiting",
});

/// The event recorded when the final reads find the last missing write in `liveness.overtime`.
pub const DELIVERED_LATE: Event = Event::custom(&EventKind {
    name: "delivered-late",
    subject: None,
    about: "all writes became visible, but only after `settle`",
});

/// The event recorded right after the last attempt of a final read that never succeeded.
pub const FINAL_READ_FAILED: Event = Event::custom(&EventKind {
    name: "final-read-failed",
    subject: None,
    about: "every attempt of a final read failed",
});

pub(crate) const CHECKER: Checker = Checker {
    name: "liveness",
    client_side: false,
    prefix: false,
    about: "soon after the faults end, every client is served, a write succeeds and every replica \
            catches up",
    // A recording of a real cluster has no observations, no faults and no heal.
    applies: &|view| view.observations().next().is_some() && !has_event(view, WAIT_ENDED),
    check: &|view| {
        if has_event(view, WAIT_ENDED) {
            return Verdict::Valid;
        }
        crate::stall::complete(view, check(view))
    },
};

fn has_event(view: &View<'_>, wanted: Event) -> bool {
    let mut entries = view.entries();
    entries.any(|(_, it)| matches!(it.what, EntryKind::Event { event, .. } if event == wanted))
}

fn check(view: &View<'_>) -> Verdict {
    let is_overloaded = || has_event(view, OVERLOADED);
    match check_recovery(view) {
        // Every other violation is a missed deadline.
        Verdict::Invalid(witness) if witness.kind != "dead-replica" && is_overloaded() => {
            Verdict::Unknown(format!(
                "recovery could not be checked, because the load exceeds \
                 `cluster.network.bandwidth` ({}). Raise the bandwidth or the timeouts, or use fewer \
                 clients or smaller values",
                witness.summary
            ))
        }
        verdict => doubt_early_end(view, verdict),
    }
}

fn is_missed_deadline(witness: &Witness) -> bool {
    ["not-served", "no-writes"].contains(&witness.kind)
}

/// Returns whether a violation of `checker` holds however the truncated history would continue.
pub(crate) fn is_final(checker: &str, witness: &Witness, view: &View<'_>) -> bool {
    // An overload is recorded just after the deadline.
    let known_at = witness.at + Duration::from_millis(10);
    checker == CHECKER.name
        && is_missed_deadline(witness)
        && view.entries().any(|(_, it)| it.t > known_at)
}

fn check_recovery(view: &View<'_>) -> Verdict {
    let sink = Sink::of(view);
    let healed = view.entries().find_map(|(_, e)| match &e.what {
        EntryKind::Healed { within, nodes } => {
            Some((e.t, Duration::from_nanos(*within), nodes.clone()))
        }
        _ => None,
    });
    let Some((healed, within, nodes)) = healed else {
        return Verdict::Unknown(
            "recovery could not be checked: the history ends before the faults do".to_string(),
        );
    };
    let last = last_disturbance(view, healed);
    let is_early_end = |what: &EntryKind| matches!(what, EntryKind::Event { event, .. } if *event == OVERTIME_ENDED);
    let ended = view.entries().find(|(_, entry)| is_early_end(&entry.what));
    let within = ended.map_or(within, |(_, entry)| within.min(entry.t.since(last)));
    let deadline = last + within;
    let ops = view.ops();
    if let Some(verdict) = unserved_command(view, last, within) {
        return verdict;
    }
    // A command may outlast the deadline by design.
    let requests = ops.iter().filter(|op| !op.ask.is_command());
    let clients: BTreeSet<ClientId> = requests.map(|op| op.client).collect_set();
    if ops.is_empty()
        && !view
            .entries()
            .any(|(_, it)| no_workload::is_declaration(it))
    {
        return Verdict::Unknown("no client invoked an operation".to_string());
    }
    let invoked = |client: &ClientId| {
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
    if let Some(client) = clients.iter().find(|c| !invoked(c)) {
        return Verdict::Unknown(format!(
            "recovery could not be checked: {client} invoked no operation between the end of the \
             faults and the recovery deadline"
        ));
    }
    if let Some(client) = clients.iter().find(|c| !served(c)) {
        let since = if last > healed {
            "the last node exit caused by a disk fault"
        } else {
            "the end of the faults"
        };
        let cause = no_leader_hint(view);
        let text = format!(
            "{client} was not served within {} of {since} at {last}{cause}",
            format_duration(within)
        );
        let witness = Witness::new("not-served", deadline, vec![], text);
        match sink.offer(witness.with_hosts([Party::Client(*client)]).into()) {
            Some(verdict) => return verdict,
            // The other rules would only describe the same outage again.
            None if !clients.iter().any(served) => return Verdict::Valid,
            None => {}
        }
    }
    let writes = sink
        .offer(check_writes(view, healed, last, within))
        .unwrap_or(Verdict::Valid);
    if matches!(writes, Verdict::Invalid(_)) {
        return writes;
    }
    if let Some(violation) = check_leadership(view, healed).and_then(|it| sink.offer(it)) {
        return violation;
    }
    let replicas = check_replicas(view, nodes, within, deadline);
    // Of equally bad verdicts, this selects the last.
    let all = [
        crate::exam::check_returns(view),
        check_tolerance(view),
        unreadable::check_final_reads(view),
        writes,
        check_errors(view, healed),
        check_readiness(view),
        replicas,
    ];
    all.into_iter()
        .filter_map(|it| sink.offer(it))
        .max_by_key(Verdict::kind)
        .unwrap_or(Verdict::Valid)
}

/// Finds a command that still met an outage when the time for the recovery had passed.
fn unserved_command(view: &View<'_>, since: SimTime, within: Duration) -> Option<Verdict> {
    view.entries().find_map(|(_, entry)| match &entry.what {
        EntryKind::Fail { op, code, why } if **code == *CommandOp::NOT_SERVED => {
            let text = format!(
                "a command was not served within {} of the end of the faults at {since}: {why}",
                format_duration(within)
            );
            let witness = Witness::new("not-served", entry.t, vec![*op], text);
            Sink::of(view).offer(witness.with_hosts(hosts_in(why)).into())
        }
        _ => None,
    })
}

/// Checks that `nodes`, which were running after the faults were healed, are still running and have
/// all applied the same log index.
fn check_replicas(
    view: &View<'_>,
    nodes: Vec<NodeId>,
    within: Duration,
    deadline: SimTime,
) -> Verdict {
    let finals = final_states(view, 0);
    if finals.is_empty() {
        // For a service that reports neither a log nor a final state, only the clients are checked.
        let expects_final_state = view.entries().any(|(_, entry)| match &entry.what {
            EntryKind::Node { saw, .. } => implies_log(saw),
            EntryKind::Event { event, .. } => *event == FINAL_STATE_MISSING,
            _ => false,
        });
        return if expects_final_state {
            Verdict::Unknown(
                "the replicas could not be compared: no node reported its final state".to_string(),
            )
        } else {
            Verdict::Valid
        };
    }
    // A node that was removed from the cluster need not catch up.
    let members = view.members();
    let belongs = |node: &NodeId| {
        members.is_none_or(|(voters, learners)| voters.contains(node) || learners.contains(node))
    };
    // A node with a damaged disk may stay down. If it runs, it must catch up like any other.
    let damaged: LookupSet<NodeId> = view
        .observations()
        .filter_map(|(_, node, observation)| {
            matches!(
                observation,
                Observation::Disk {
                    disk: DiskHealth::Damaged
                }
            )
            .then_some(node)
        })
        .collect();
    let may_stay_down = |node: &NodeId| damaged.contains(node) && !finals.contains_key(node);
    let all: Vec<_> = view
        .groups()
        .into_iter()
        .map(|group| final_states(view, group))
        .collect();
    for (node, finals) in nodes
        .into_iter()
        .filter(|node| belongs(node) && !may_stay_down(node))
        .flat_map(|node| all.iter().map(move |of| (node, of)))
    {
        let most = finals
            .values()
            .map(|(_, applied)| *applied)
            .max()
            .unwrap_or(0);
        let violation = match finals.get(&node) {
            Some((_, applied)) if *applied == most => continue,
            Some((at, applied)) => {
                let text = format!(
                    "{node} did not catch up within {}: its final applied index is {applied}, \
                     but another node reached {most}",
                    format_duration(within)
                );
                Witness::new("lagging-replica", *at, vec![], text)
            }
            None => Witness::new(
                "dead-replica",
                deadline,
                vec![],
                format!("{node} was running when the faults ended, but not when the run ended"),
            ),
        };
        if let Some(verdict) = Sink::of(view).offer(violation.with_nodes([node]).into()) {
            return verdict;
        }
    }
    Verdict::Valid
}

/// Failure codes that mean that the service rejected one particular request. Such a failure is no
/// evidence that the service cannot write.
const REJECTIONS: [&str; 5] = [
    "invalid-argument",
    "out-of-range",
    "not-found",
    "already-exists",
    "unimplemented",
];

/// Failure codes that show that the service cannot write, even if the failure is returned quickly.
const OUTAGES: [&str; 7] = [
    "unavailable",
    "deadline-exceeded",
    "resource-exhausted",
    "no-space",
    "refused",
    "aborted",
    "internal",
];

/// Returns whether a failure with this code, which arrived after the time `took`, concerns only its
/// own request.
pub fn is_rejection(code: &str, took: Duration) -> bool {
    REJECTIONS.contains(&code) || (!OUTAGES.contains(&code) && took < REJECTED_WITHIN)
}

/// Checks that the service accepts writes again after `last`. That is the time at which the faults
/// were healed, or the time of a later node exit caused by a disk fault.
fn check_writes(view: &View<'_>, healed: SimTime, last: SimTime, within: Duration) -> Verdict {
    let mut codes: Lookup<OpId, &str> = Lookup::default();
    for (_, entry) in view.entries() {
        if let EntryKind::Fail { op, code, .. } = &entry.what {
            codes.insert(*op, code);
        }
    }
    let is_rejected = |op: &CompletedOp| match (&op.end, codes.get(&op.id)) {
        (OpEnd::Fail(at), Some(code)) => is_rejection(code, at.since(op.invoked)),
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
            no_leader_hint(view),
        );
        let start = if last == healed {
            "the end of the faults"
        } else {
            "a node's exit"
        };
        let text = format!(
            "reads succeed, but no write succeeded within {} of {start} at {last} (writes \
             attempted: {attempts}){cause}",
            format_duration(within)
        );
        return Verdict::invalid("no-writes", deadline, text);
    }
    if succeeded_since(healed) {
        Verdict::Valid
    } else {
        Verdict::Unknown(format!(
            "cannot tell whether the service accepts writes again: the last write ({}, at {}) did \
             not succeed, and no later write was attempted",
            latest.id, latest.invoked
        ))
    }
}

/// Returns whether the observation shows that the node has a log, and should therefore report a
/// final state.
fn implies_log(observation: &Observation) -> bool {
    matches!(
        observation,
        Observation::Append { .. }
            | Observation::Apply { .. }
            | Observation::Commit { .. }
            | Observation::Restored { .. }
    )
}

/// Returns the time at which the faults were healed, or the time of the last node exit caused by a
/// disk fault if that is later.
///
/// A process may notice a disk error long after the fault, and recovery starts only then.
fn last_disturbance(view: &View<'_>, healed: SimTime) -> SimTime {
    let (mut disks, mut last) = (DiskErrors::default(), healed);
    for (at, node, observation) in view.observations() {
        disks.observe(node, observation);
        if matches!(observation, Observation::Refused { .. }) && disks.has_failed(node) {
            last = last.max(at);
        }
    }
    last
}

/// Returns each node's final report for one replica group, as (time, applied index).
fn final_states(view: &View<'_>, group: u64) -> BTreeMap<NodeId, (SimTime, u64)> {
    let observations = view.group_observations(group);
    observations
        .filter_map(|(at, node, observation)| {
            if let Observation::Final { applied, .. } = observation {
                Some((node, (at, *applied)))
            } else {
                None
            }
        })
        .collect_map()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::with_listed_nodes;
    use squall_history::{Entry, OpId, Untyped};

    fn verdict(completed_at: u64, invoked_at: u64, applied: [Option<u64>; 2]) -> &'static str {
        let line = |t, what| Entry {
            t: SimTime(t),
            what,
        };
        let request = Untyped("get".into()).into();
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
                    ask: request,
                },
            ),
            line(
                completed_at,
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
        with_listed_nodes(check(&View::new(&history))).as_str()
    }

    #[test]
    fn node_with_damaged_disk_may_stay_down_but_not_lag() {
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
            assert_eq!(
                with_listed_nodes(check(&View::new(&history))).as_str(),
                expect,
                "{applied:?}"
            );
        }
    }

    /// Each test case gives the operation that the second client runs after the heal, as (start
    /// time, end time, whether it succeeded).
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
            let request = |client, op| EntryKind::Invoke {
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
                line(1, request(2, 1)),
                line(2, got(1)),
                line(
                    10,
                    EntryKind::Healed {
                        within: 100,
                        nodes: vec![NodeId(1)],
                    },
                ),
                line(20, request(1, 2)),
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
            if let Some((invoked, completed, happened)) = second {
                let end = if happened {
                    got(3)
                } else {
                    EntryKind::Info {
                        op: OpId(3),
                        why: String::new(),
                    }
                };
                history.extend([line(invoked, request(2, 3)), line(completed, end)]);
                history.sort_by_key(|e| e.t);
            }
            assert_eq!(
                with_listed_nodes(check(&View::new(&history))).as_str(),
                expect,
                "{second:?}"
            );
        }
    }

    #[test]
    fn only_exit_caused_by_disk_fault_extends_the_deadline() {
        for (failing, expect) in [(true, "valid"), (false, "invalid")] {
            let line = |t, what| Entry {
                t: SimTime(t),
                what,
            };
            let node = |observation| EntryKind::Node {
                node: NodeId(1),
                saw: observation,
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
            assert_eq!(
                with_listed_nodes(check(&View::new(&history))).as_str(),
                expect
            );
        }
    }

    #[test]
    fn missing_final_state_is_unknown_for_service_with_log() {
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
        assert_eq!(
            with_listed_nodes(check(&View::new(&history))).as_str(),
            "unknown"
        );
    }

    #[test]
    fn failed_queries_for_the_final_state_are_unknown() {
        let history = [Entry {
            t: SimTime(9),
            what: EntryKind::Event {
                event: FINAL_STATE_MISSING,
                node: None,
            },
        }];
        let verdict = |history: &[Entry]| {
            let (nodes, within) = (vec![NodeId(1)], Duration::from_secs(1));
            check_replicas(&View::new(history), nodes, within, SimTime(9)).as_str()
        };
        assert_eq!((verdict(&history), verdict(&[])), ("unknown", "valid"));
    }

    #[derive(Clone, Debug, PartialEq, serde::Serialize)]
    struct Get;

    impl std::fmt::Display for Get {
        fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            f.write_str("get")
        }
    }

    impl squall_history::OpRequest for Get {
        fn verb(&self) -> &'static str {
            "get"
        }

        fn may_write(&self) -> bool {
            false
        }
    }

    /// Faults heal at 10 ms, and the deadline is at 1,910 ms. Each write is given as (start time,
    /// end time, outcome), where the outcome is `ok`, `info` or a failure code.
    #[test]
    fn a_write_must_succeed_after_the_heal() {
        let line = |t: u64, what| Entry {
            t: SimTime(t * 1_000_000),
            what,
        };
        let request = |op, request| EntryKind::Invoke {
            client: ClientId(1),
            op: OpId(op),
            ask: request,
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
            // A read-only service may reject writes at once.
            ((20, 30, "no-space"), (1030, 1040, "no-space"), "invalid"),
            // Rejected requests are not an outage, even on slow links.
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
                    line(invoked, request(op, Untyped("put".into()).into())),
                    line(ended, end(op, how)),
                ]);
            }
            history.extend([
                line(1500, request(3, squall_history::Op::new(Get))),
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
                with_listed_nodes(check(&View::new(&history))).as_str(),
                expect,
                "{early:?} {late:?}"
            );
        }
    }

    #[test]
    fn a_stored_wait_that_busy_nodes_ended_is_unknown() {
        let line = |t, what| Entry {
            t: SimTime(t),
            what,
        };
        let (client, op) = (ClientId(1), OpId(1));
        for (is_busy, expected) in [(false, "invalid"), (true, "unknown")] {
            let (within, nodes) = (100, vec![NodeId(1)]);
            let ask = Untyped("get".into()).into();
            let mut history = vec![
                line(10, EntryKind::Healed { within, nodes }),
                line(20, EntryKind::Invoke { client, op, ask }),
            ];
            if is_busy {
                let (event, node) = (crate::livelock::BUSY_WITHOUT_PROGRESS, None);
                history.push(line(40, EntryKind::Event { event, node }));
            }
            let response = EntryKind::Ok {
                op,
                output: Untyped("got".into()).into(),
                position: None,
            };
            history.push(line(150, response));
            assert_eq!(
                with_listed_nodes(check(&View::new(&history))).as_str(),
                expected
            );
        }
    }

    #[test]
    fn requires_timely_response_and_caught_up_replicas() {
        assert_eq!(verdict(50, 20, [Some(5), Some(5)]), "valid");
        assert_eq!(verdict(111, 20, [Some(5), Some(5)]), "invalid", "too late");
        assert_eq!(
            verdict(50, 9, [Some(5), Some(5)]),
            "unknown",
            "the only operation was invoked before the heal"
        );
        assert_eq!(verdict(50, 20, [Some(5), Some(4)]), "invalid", "lagging");
        assert_eq!(verdict(50, 20, [Some(5), None]), "invalid", "dead");
        // If no node reports a final state, only the clients are checked.
        assert_eq!(verdict(50, 20, [None, None]), "valid");
        assert_eq!(verdict(111, 20, [None, None]), "invalid");
        assert_eq!(
            with_listed_nodes(check(&View::new(&[]))).as_str(),
            "unknown"
        );
    }
}
