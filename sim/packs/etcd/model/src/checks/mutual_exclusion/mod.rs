//! The `mutual-exclusion` checker: a lock or an election has one holder at a time, in log order.
//!
//! ```text
//!   revision   5          7          9         12          15        20
//!   queue      c1 joins   c2 joins             c1 leaves
//!   writes                           token 5               token 7   token 5: stale
//! ```
//!
//! Clients wait for a lock or an election in a queue. A client's fencing token is the create
//! revision of its queue entry, so later clients have higher tokens. No client can know that it
//! holds a lock *now* (Kleppmann 2016; Jepsen's analysis of etcd 3.4.3). The guarantee is instead
//! that **writes happen in token order**. A fenced write succeeds only while its client's queue
//! entry exists. A proclamation (a leader's update of its value) counts as a fenced write.
//!
//! The checker sorts the grants, writes, releases and leader queries of each queue by revision and
//! by real time, and verifies:
//!
//! * **Token order**: the tokens of writes and grants never decrease in revision order. Once a
//!   holder has been observed, no write or grant that is invoked later has a lower token. An
//!   unfenced write by a paused holder violates this, which is the reason for fencing.
//! * **One holder**: no two clients are granted the same token, and a client's queue entry exists
//!   at the revision of its grant.
//! * **No return**: after a token is released, or a fenced write with it is rejected, that token
//!   never writes, holds or leads again. Queries and observers never go back to an earlier leader.
//! * **No skipped leader**: an observer receives every leader and proclamation, unless it lags by
//!   several seconds or a snapshot is installed in between.
//! * **No lost write**: the final read of a key that a lock protects returns the last acknowledged
//!   value, or a value that may have been written after it.
//! * **No lost queue entry**: a fenced write is not rejected while the client's lease is alive and
//!   the client has not released the lock.
//!
//! In a real etcd, an observer may miss a short-lived leader, and a former Raft leader may report
//! an expired lease as alive because it does not confirm its leadership.
//!
//! The checker cannot detect two clients that both believe they hold a lock if one never writes.

mod losses;
mod observers;
mod queue;

use crate::checks::{Checker, Verdict, applies, check_each_shard, private};
use crate::ops::{
    LeaderInfo, Op, OpEnd, OpId, Output, SimTime, StreamEvent, View, WaitQueueOp, WaitQueueOutput,
    call::Family,
};
use losses::{lost_ticket, lost_work};
use observers::{check_no_skipped_leader, check_observed_order};
use queue::{LockQueue, TokenUse};
use squall_collections::{Lookup, LookupSet};
use std::collections::BTreeMap;

pub(crate) const CHECKER: Checker = Checker {
    name: "mutual-exclusion",
    client_side: true,
    prefix: true,
    about: "a lock or an election has one holder at a time, and writes happen in the order of \
        their fencing tokens",
    applies: &|view| {
        applies(view, |view| {
            view.requests().any(|op| matches!(op, Op::Line(_)))
                || private::applies(view, Family::Queue)
        })
    },
    check: &|view| private::check_after(check_each_shard(view, check), view, Family::Queue),
};

fn check(view: &View<'_>) -> Verdict {
    let ops = view.ops();
    let mut queues: BTreeMap<&str, LockQueue> = BTreeMap::new();
    let mut observing: BTreeMap<OpId, &str> = BTreeMap::new();
    for op in ops {
        let Op::Line(request) = &op.ask else { continue };
        let queue = queues.entry(request.name()).or_default();
        if let WaitQueueOp::Observe { name, .. } = request {
            observing.insert(op.id, name);
        }
        let (OpEnd::Ok(at, Output::Line(output)), returned_at) = (&op.end, op.ended_at) else {
            continue;
        };
        let usage = |token| TokenUse {
            op: op.id,
            token,
            invoked_at: op.invoked_at,
            returned_at,
            at: *at,
        };
        match (request, output) {
            (_, WaitQueueOutput::Held { place: ticket }) => {
                queue
                    .held
                    .push((usage(ticket.token), op.position, ticket.key.clone()))
            }
            (WaitQueueOp::Work { place: ticket, .. }, WaitQueueOutput::Worked { yes: true }) => {
                // The `revisions` checker detects two writes with the same revision.
                _ = op
                    .position
                    .map(|revision| queue.work.insert(revision, usage(ticket.token)));
            }
            (WaitQueueOp::Proclaim { place: ticket, .. }, WaitQueueOutput::Proclaimed) => {
                _ = op
                    .position
                    .map(|revision| queue.work.insert(revision, usage(ticket.token)));
            }
            (
                WaitQueueOp::Work {
                    place: ticket,
                    fenced: true,
                    ..
                },
                WaitQueueOutput::Worked { yes: false },
            ) => {
                queue
                    .rejected
                    .entry(ticket.token)
                    .or_insert_with(|| usage(ticket.token));
            }
            (WaitQueueOp::Release { place: ticket, .. }, WaitQueueOutput::Released) => {
                queue
                    .released
                    .entry(ticket.token)
                    .or_insert_with(|| usage(ticket.token));
            }
            (_, WaitQueueOutput::Led { leader: Some(led) }) => queue.leaders.push(usage(led.token)),
            _ => {}
        }
    }
    let mut observed: BTreeMap<OpId, Vec<(SimTime, &LeaderInfo)>> = BTreeMap::new();
    // The positions at which an observe stream was reopened. It may have missed leaders there.
    let mut restarts: LookupSet<(OpId, usize)> = LookupSet::default();
    let invocations: Lookup<OpId, usize> = ops.iter().map(|op| (op.id, op.invoked_at)).collect();
    for (returned_at, t, op, event) in view.stream_events() {
        if *event == StreamEvent::Observing {
            restarts.insert((op, observed.get(&op).map_or(0, Vec::len)));
        }
        if let (StreamEvent::Leader { leader }, Some(name)) = (event, observing.get(&op)) {
            observed.entry(op).or_default().push((t, leader));
            let invoked_at = invocations[&op];
            let usage = TokenUse {
                op,
                token: leader.token,
                invoked_at,
                returned_at,
                at: t,
            };
            queues.entry(name).or_default().leaders.push(usage);
        }
    }
    let sink = squall_judge::Sink::of(view);
    let found = queues
        .iter_mut()
        .find_map(|(name, queue)| queue.check(name, &sink));
    let found = found.or_else(|| check_observed_order(ops, &observing, &observed));
    let found = found
        .or_else(|| check_no_skipped_leader(view, ops, &observing, &observed, &restarts))
        .or_else(|| lost_work(view, ops))
        .or_else(|| lost_ticket(ops));
    found.map_or(Verdict::Valid, |witness| {
        Verdict::Invalid(Box::new(witness))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::{
        ClientId, Entry, EntryKind, LeaseId, LeaseOp, LeaseOutput, Observation, Ticket,
        WaitQueueKind, work_key,
    };

    /// Runs the checker on a scripted history. Steps such as `hold 5@7` (token 5 is granted at
    /// revision 7), `work 5@9` (a write under the lock), `release 5` and `lead 5` (a leader query)
    /// are complete operations. `watch 1` starts an election observer, and `see 1 5@6` delivers a
    /// leader to that observer.
    fn verdict(script: &str) -> &'static str {
        let (mut history, mut next, mut t) = (Vec::new(), 100, 1);
        // A node observation marks the history as simulated, which enables the check for skipped
        // leaders.
        history.push(Entry {
            t: SimTime(0),
            what: EntryKind::Node {
                node: squall_history::NodeId(1),
                saw: Observation::Stopped,
            },
        });
        for line in script.split("; ") {
            let words: Vec<&str> = line.split(' ').collect();
            let split = |w: &str| {
                let (token, revision) = w.split_once('@').unwrap_or((w, "0"));
                (
                    token.parse::<u64>().unwrap(),
                    revision.parse::<u64>().unwrap(),
                )
            };
            let ticket = |token: u64| Ticket {
                key: format!("l/{token}"),
                token,
                lease: LeaseId(token as i64),
            };
            let (kind, name) = (WaitQueueKind::Election, "l".to_string());
            next += 1;
            let completed = |request, output, revision: u64| {
                let op = OpId(next);
                vec![
                    EntryKind::Invoke {
                        client: ClientId(1),
                        op,
                        ask: Op::Line(request),
                    },
                    EntryKind::Ok {
                        op,
                        output: Output::Line(output),
                        position: (revision > 0).then_some(revision),
                    },
                ]
            };
            let kinds = match words[..] {
                ["hold", w] => {
                    let (token, revision) = split(w);
                    let request = WaitQueueOp::Acquire {
                        kind,
                        name,
                        lease: LeaseId(1),
                        value: token.to_string(),
                        wait_ms: 1,
                    };
                    completed(
                        request,
                        WaitQueueOutput::Held {
                            place: ticket(token),
                        },
                        revision,
                    )
                }
                ["work", w] => {
                    let (token, revision) = split(w);
                    let request = WaitQueueOp::Work {
                        name,
                        place: ticket(token),
                        value: "v".into(),
                        fenced: true,
                    };
                    completed(request, WaitQueueOutput::Worked { yes: true }, revision)
                }
                ["rejected", w] => {
                    let (token, revision) = split(w);
                    let request = WaitQueueOp::Work {
                        name,
                        place: ticket(token),
                        value: "v".into(),
                        fenced: true,
                    };
                    completed(request, WaitQueueOutput::Worked { yes: false }, revision)
                }
                ["proclaim", w] => {
                    let (token, revision) = split(w);
                    let request = WaitQueueOp::Proclaim {
                        name,
                        place: ticket(token),
                        value: "v".into(),
                    };
                    completed(request, WaitQueueOutput::Proclaimed, revision)
                }
                ["unfenced", w] => {
                    let (token, revision) = split(w);
                    let request = WaitQueueOp::Work {
                        name,
                        place: ticket(token),
                        value: "v".into(),
                        fenced: false,
                    };
                    completed(request, WaitQueueOutput::Worked { yes: true }, revision)
                }
                ["work", w, value] => {
                    let (token, revision) = split(w);
                    let request = WaitQueueOp::Work {
                        name,
                        place: ticket(token),
                        value: value.into(),
                        fenced: true,
                    };
                    completed(request, WaitQueueOutput::Worked { yes: true }, revision)
                }
                ["try", w, value] => {
                    let request = WaitQueueOp::Work {
                        name,
                        place: ticket(split(w).0),
                        value: value.into(),
                        fenced: true,
                    };
                    completed(request, WaitQueueOutput::Observed, 0)[..1].to_vec()
                }
                ["finals"] => vec![EntryKind::FinalReads],
                ["read", value] => {
                    let output = Output::Got {
                        value: Some(value.to_string()).filter(|v| v != "-"),
                    };
                    let request = Op::Get { key: work_key("l") };
                    vec![
                        EntryKind::Invoke {
                            client: ClientId(1),
                            op: OpId(next),
                            ask: request,
                        },
                        EntryKind::Ok {
                            op: OpId(next),
                            output,
                            position: None,
                        },
                    ]
                }
                // A query that finds this token's lease alive.
                ["lease", w] => {
                    let request = Op::Lease(LeaseOp::TimeLeft {
                        lease: LeaseId(split(w).0 as i64),
                    });
                    let output = Output::Lease(LeaseOutput::Left {
                        ttl: 1,
                        keys: vec![],
                    });
                    vec![
                        EntryKind::Invoke {
                            client: ClientId(1),
                            op: OpId(next),
                            ask: request,
                        },
                        EntryKind::Ok {
                            op: OpId(next),
                            output,
                            position: None,
                        },
                    ]
                }
                ["release", w] => completed(
                    WaitQueueOp::Release {
                        kind,
                        name,
                        place: ticket(split(w).0),
                    },
                    WaitQueueOutput::Released,
                    0,
                ),
                ["lead", w] => {
                    let token = split(w).0;
                    let led = LeaderInfo {
                        key: format!("l/{token}"),
                        token,
                        value: token.to_string(),
                        revision: token,
                    };
                    completed(
                        WaitQueueOp::Leader { name },
                        WaitQueueOutput::Led { leader: Some(led) },
                        0,
                    )
                }
                ["late"] => {
                    t += 4_000_000_000;
                    continue;
                }
                ["reopen", op] => vec![EntryKind::Heard {
                    op: OpId(op.parse().unwrap()),
                    heard: StreamEvent::Observing,
                }],
                ["install"] => {
                    vec![EntryKind::Node {
                        node: squall_history::NodeId(1),
                        saw: Observation::SnapshotInstalled {
                            index: 1,
                            term: 1,
                            state: 0,
                        },
                    }]
                }
                ["watch", op] => {
                    let request = Op::Line(WaitQueueOp::Observe {
                        name,
                        duration_ms: 1,
                    });
                    vec![EntryKind::Invoke {
                        client: ClientId(2),
                        op: OpId(op.parse().unwrap()),
                        ask: request,
                    }]
                }
                ["see", op, w] => {
                    let (token, revision) = split(w);
                    let leader = LeaderInfo {
                        key: format!("l/{token}"),
                        token,
                        value: token.to_string(),
                        revision,
                    };
                    vec![EntryKind::Heard {
                        op: OpId(op.parse().unwrap()),
                        heard: StreamEvent::Leader { leader },
                    }]
                }
                _ => panic!("{line}"),
            };
            history.extend(kinds.into_iter().map(|what| Entry {
                t: SimTime(t),
                what,
            }));
        }
        match check(&View::new(&history)) {
            Verdict::Invalid(witness) => witness.kind,
            other => other.as_str(),
        }
    }

    #[test]
    fn classifies_lock_and_election_histories() {
        for (script, expect) in [
            (
                "hold 5@5; work 5@6; release 5; hold 7@8; work 7@9; lead 7",
                "valid",
            ),
            (
                "hold 5@5; work 5@6; hold 7@8; work 7@9; work 5@10",
                "stale-token-write",
            ),
            ("hold 5@5; hold 7@8; work 5@9", "stale-token-write"),
            ("hold 5@5; hold 7@8; work 5@7", "stale-token-write"),
            ("hold 5@5; hold 7@8; rejected 5@9; work 7@10", "valid"),
            ("hold 5@5; work 7@8; hold 5@9", "stale-token-granted"),
            ("hold 5; hold 7; work 5@9", "stale-token-write"),
            ("hold 5; hold 7; hold 5", "stale-token-write"),
            ("hold 0@5", "missing-queue-entry"),
            ("hold 5@5; hold 7@8; hold 5@9", "stale-token-granted"),
            ("hold 7@8; watch 1; see 1 5@5", "old-leader"),
            ("watch 1; hold 5@5; hold 7@8; see 1 5@5", "valid"),
            ("hold 5@5; release 5; watch 1; see 1 5@5", "token-reused"),
            ("hold 5@5; release 5; work 5@9", "token-reused"),
            ("hold 5@5; release 5; lead 5", "token-reused"),
            ("hold 5@5; release 5; hold 5@9", "token-reused"),
            ("hold 5@5; hold 7@8; lead 5", "old-leader"),
            ("lead 7; lead 5", "old-leader"),
            ("lead 5; lead 7", "valid"),
            ("watch 1; hold 5@5; hold 7@8; see 1 5@5; see 1 7@7", "valid"),
            (
                "watch 1; hold 5@5; hold 7@8; see 1 7@7; see 1 5@5",
                "observed-backwards",
            ),
            (
                "hold 5@5; watch 1; see 1 5@6; see 1 5@5",
                "observed-backwards",
            ),
            ("hold 5@5; watch 1; see 1 6@6", "invented-leader"),
            (
                "watch 1; hold 5@5; see 1 5@5; hold 7@8; hold 9@10; see 1 9@9",
                "skipped-leader",
            ),
            (
                "watch 1; hold 5@5; see 1 5@5; hold 7@8; see 1 7@7; hold 9@10; see 1 9@9",
                "valid",
            ),
            (
                "watch 1; hold 5@5; see 1 5@5; hold 7@8; hold 9@10; late; see 1 9@9",
                "valid",
            ),
            (
                "watch 1; hold 5@5; see 1 5@5; work 5@6; hold 7@8; late; hold 9@10; see 1 9@9",
                "valid",
            ),
            (
                "watch 1; hold 5@5; see 1 5@5; proclaim 5@6; proclaim 5@7; see 1 5@7",
                "skipped-leader",
            ),
            (
                "watch 1; hold 5@5; see 1 5@5; proclaim 5@6; see 1 5@6; proclaim 5@7; see 1 5@7",
                "valid",
            ),
            (
                "watch 1; hold 5@5; see 1 5@5; proclaim 5@9; hold 7@10; see 1 7@7",
                "skipped-leader",
            ),
            (
                "watch 1; hold 5@5; proclaim 5@9; see 1 5@9; hold 7@10; see 1 7@7",
                "valid",
            ),
            (
                "watch 1; hold 5@5; see 1 5@5; hold 7@8; hold 9@10; install; see 1 9@9",
                "valid",
            ),
            (
                "watch 1; reopen 1; hold 5@5; see 1 5@5; hold 7@8; hold 9@10; reopen 1; see 1 9@9",
                "valid",
            ),
            (
                "watch 1; reopen 1; hold 5@5; see 1 5@5; hold 7@8; reopen 1; hold 9@10; \
                 see 1 9@9; hold 11@12; hold 13@14; see 1 13@13",
                "skipped-leader",
            ),
            ("hold 5@5; proclaim 5@6; hold 7@8; proclaim 7@9", "valid"),
            (
                "hold 5@5; hold 7@8; proclaim 7@9; proclaim 5@10",
                "stale-token-write",
            ),
            ("hold 5@5; release 5; proclaim 5@9", "token-reused"),
            ("hold 5@5; rejected 5@6; work 5@7", "token-reused"),
            ("hold 5@5; rejected 5@6; lead 5", "token-reused"),
            ("hold 5@5; rejected 5@6; hold 7@8; work 7@9", "valid"),
            ("hold 5@5; lead 7; work 5@9", "stale-token-write"),
            ("hold 5@5; lead 5; work 5@9; lead 7", "valid"),
            ("hold 5@5; unfenced 5@6; hold 7@8; work 7@9", "valid"),
            (
                "hold 5@5; hold 7@8; work 7@9; unfenced 5@10",
                "stale-token-write",
            ),
            ("hold 5@5; work 5@6 a; work 5@7 b; finals; read b", "valid"),
            (
                "hold 5@5; work 5@6 a; work 5@7 b; finals; read a",
                "lost-holder-write",
            ),
            (
                "hold 5@5; work 5@6 a; work 5@7 b; finals; read -",
                "lost-holder-write",
            ),
            ("hold 5@5; work 5@6 a; try 5 c; finals; read c", "valid"),
            ("hold 5@5; work 5@6 a; try 5 c; finals; read a", "valid"),
            (
                "hold 5@5; work 5@6 a; work 5@7 b; finals; read z",
                "lost-holder-write",
            ),
            ("hold 5@5; rejected 5@6; lease 5", "lost-queue-entry"),
            ("hold 5@5; lease 5; rejected 5@6", "valid"),
            ("hold 5@5; release 5; rejected 5@6; lease 5", "valid"),
            ("hold 5@5; rejected 5@6; lease 7", "valid"),
            (
                "hold 5@5; rejected 5@6; release 5; lease 5",
                "lost-queue-entry",
            ),
        ] {
            assert_eq!(verdict(script), expect, "{script}");
        }
    }

    #[test]
    fn detects_two_holders_of_one_token() {
        let hold = |op, key: &str| {
            let request = WaitQueueOp::Acquire {
                kind: WaitQueueKind::Lock,
                name: "l".into(),
                lease: LeaseId(1),
                value: String::new(),
                wait_ms: 1,
            };
            let place = Ticket {
                key: key.into(),
                token: 5,
                lease: LeaseId(1),
            };
            let output = Output::Line(WaitQueueOutput::Held { place });
            [
                EntryKind::Invoke {
                    client: ClientId(1),
                    op: OpId(op),
                    ask: Op::Line(request),
                },
                EntryKind::Ok {
                    op: OpId(op),
                    output,
                    position: Some(5),
                },
            ]
        };
        let history = |keys: [&str; 2]| -> Vec<Entry> {
            let kinds = [hold(1, keys[0]), hold(2, keys[1])].concat();
            kinds
                .into_iter()
                .map(|what| Entry {
                    t: SimTime(1),
                    what,
                })
                .collect()
        };
        assert_eq!(
            check(&View::new(&history(["l/1", "l/1"]))).as_str(),
            "valid"
        );
        assert_eq!(
            check(&View::new(&history(["l/1", "l/2"]))).as_str(),
            "invalid"
        );
    }
}
