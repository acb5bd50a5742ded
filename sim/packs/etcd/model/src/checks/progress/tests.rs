//! Tests each part of the service on a made-up history, in which other writes keep succeeding.

use super::{CHECKER, Verdict};
use crate::checks::testing::with_listed_nodes;
use crate::ops::*;
use squall_history::Notice;
use squall_judge::{QUORUM_CONNECTED, QUORUM_DUE};

/// A history of a sharded cluster, whose two nodes are a quorum from 1 s to 60 s. The bound is 8 s.
#[derive(Clone)]
struct History(Vec<(u64, EntryKind)>, u64);

fn put(key: &str) -> Op {
    Op::Put {
        key: key.into(),
        value: "v".into(),
    }
}

fn granted(lease: i64) -> Output {
    Output::Lease(LeaseOutput::Granted {
        lease: LeaseId(lease),
        ttl: 1,
    })
}

fn acquire(kind: WaitQueueKind, lease: i64) -> Op {
    Op::Line(WaitQueueOp::Acquire {
        kind,
        name: "l".into(),
        lease: LeaseId(lease),
        value: String::new(),
        wait_ms: 500,
    })
}

impl History {
    fn new() -> History {
        let event = |event, node: Option<u32>| EntryKind::Event {
            event,
            node: node.map(NodeId),
        };
        let node = |id, saw| {
            (
                0,
                EntryKind::Node {
                    node: NodeId(id),
                    saw,
                },
            )
        };
        let booted = Observation::Booted {
            incarnation: 1,
            data: BootData::Empty,
        };
        let group = Observation::Group {
            group: 1,
            saw: Box::new(Observation::Forgot { before: 0 }),
        };
        let entries = vec![
            node(1, booted.clone()),
            node(2, booted),
            node(1, group),
            (1_000, event(QUORUM_CONNECTED, Some(1))),
            (1_000, event(QUORUM_CONNECTED, Some(2))),
            (9_000, event(QUORUM_DUE, None)),
            (
                60_000,
                EntryKind::Healed {
                    within: 1,
                    nodes: vec![],
                },
            ),
        ];
        History(entries, 0).during(9, 1..50, &put("other/k"), Some(Output::Done))
    }

    /// Adds an operation of half a second at `second`, whose parity selects the node. Without an
    /// `output`, it times out. Its revision is the second.
    fn op(mut self, client: u32, second: u64, ask: &Op, output: Option<Output>) -> History {
        self.1 += 1;
        let (client, op, at) = (ClientId(client), OpId(self.1 as _), second * 1_000);
        let node = NodeId(1 + second as u32 % 2);
        let end = match output {
            Some(output) => EntryKind::Ok {
                op,
                output,
                position: Some(second),
            },
            None => EntryKind::Info {
                op,
                why: String::new(),
            },
        };
        let invoke = EntryKind::Invoke {
            client,
            op,
            ask: ask.clone(),
        };
        self.0.extend([
            (at, invoke),
            (at, EntryKind::Asks { client, node }),
            (at + 500, end),
        ]);
        self
    }

    fn during(
        self,
        client: u32,
        seconds: std::ops::Range<u64>,
        ask: &Op,
        output: Option<Output>,
    ) -> History {
        seconds.fold(self, |history, at| {
            history.op(client, at, ask, output.clone())
        })
    }

    fn add(mut self, millis: u64, what: EntryKind) -> History {
        self.0.push((millis, what));
        self
    }

    fn verdict(mut self) -> &'static str {
        self.0.sort_by_key(|(at, _)| *at);
        let entry = |(at, what): (u64, EntryKind)| {
            Entry {
                t: SimTime(at * 1_000_000),
                what,
            }
            .untyped()
        };
        let entries = Vec::from_iter(self.0.into_iter().map(entry));
        let view = squall_history::View::new(&entries);
        assert!((CHECKER.applies)(&view));
        match with_listed_nodes((CHECKER.check)(&view)) {
            Verdict::Invalid(witness) => witness.kind,
            other => other.as_str(),
        }
    }
}

#[test]
fn a_stuck_shard_or_service_does_not_hide_among_others() {
    let session = Op::Once {
        op: Box::new(put("other/k")),
        responses: 1,
        new_session: true,
    };
    for (request, kind) in [
        (put("stuck/k"), "stuck-keys"),
        (
            Op::Get {
                key: "other/k".into(),
            },
            "stuck-keys",
        ),
        (
            Op::Lease(LeaseOp::Revoke { lease: LeaseId(1) }),
            "stuck-leases",
        ),
        (session, "stuck-sessions"),
    ] {
        let fails = |seconds| History::new().during(1, seconds, &request, None);
        assert_eq!(fails(2..12).verdict(), kind, "{request}");
        assert_eq!(
            fails(2..11).verdict(),
            "valid",
            "only one node was tried in time"
        );
        let two_outages = fails(2..4).during(1, 20..24, &request, None);
        assert_eq!(two_outages.verdict(), "valid", "{request}");
    }
}

#[test]
fn a_lock_may_stay_only_with_a_live_client() {
    for (kind, stuck) in [
        (WaitQueueKind::Lock, "stuck-lock"),
        (WaitQueueKind::Election, "stuck-election"),
    ] {
        let grant = Op::Lease(LeaseOp::Grant { ttl: 1, keep: true });
        let place = Ticket {
            key: "l/1".into(),
            token: 1,
            lease: LeaseId(1),
        };
        let held = Output::Line(WaitQueueOutput::Held { place });
        let absent = EntryKind::Notice(Box::new(Notice::ClientAbsent {
            client: ClientId(1),
        }));
        for first_wait in [Some(held), None] {
            let waits = |seconds| {
                History::new()
                    .op(1, 0, &grant, Some(granted(1)))
                    .op(2, 0, &grant, Some(granted(2)))
                    .op(1, 1, &acquire(kind, 1), first_wait.clone())
                    .during(2, seconds, &acquire(kind, 2), None)
            };
            assert_eq!(waits(2..40).verdict(), "valid");
            assert_eq!(waits(2..40).add(1_000, absent.clone()).verdict(), stuck);
            assert_eq!(
                waits(2..13).add(1_000, absent.clone()).verdict(),
                "valid",
                "the lease needs time"
            );
            let revoke = Op::Lease(LeaseOp::Revoke { lease: LeaseId(1) });
            assert_eq!(waits(2..40).op(1, 5, &revoke, None).verdict(), stuck);
        }
    }
}

#[test]
fn the_key_of_an_abandoned_lease_must_disappear() {
    let attach = LeaseOp::Attach {
        lease: LeaseId(1),
        key: "a/k".into(),
        value: "v".into(),
    };
    let found_at = |second| {
        let found = Output::Got {
            value: Some("v".into()),
        };
        History::new()
            .op(
                1,
                2,
                &Op::Lease(LeaseOp::Grant {
                    ttl: 1,
                    keep: false,
                }),
                Some(granted(1)),
            )
            .op(
                1,
                3,
                &Op::Lease(attach.clone()),
                Some(Output::Lease(LeaseOutput::Attached)),
            )
            .op(1, second, &Op::Get { key: "a/k".into() }, Some(found))
            .verdict()
    };
    assert_eq!(
        [12, 13, 61].map(found_at),
        ["valid", "stuck-expiry", "valid"]
    );
}

#[test]
fn watches_must_deliver_an_acknowledged_change() {
    let watched = |prefix: &str| {
        let watch = Op::Watch {
            prefix: prefix.into(),
            from: Some(1),
            duration_ms: 500,
            progress: false,
            single: false,
            without: None,
        };
        let history = (2..20).fold(History::new(), |history, second| {
            let history = history.op(1, second, &watch, Some(Output::Watched { next: 1 }));
            let (op, heard) = (OpId(history.1 as _), StreamEvent::Created { revision: 1 });
            history.add(second * 1_000 + 1, EntryKind::Heard { op, heard })
        });
        history.verdict()
    };
    assert_eq!(
        ["other/", "other/unwritten"].map(watched),
        ["stuck-watches", "valid"]
    );
}

#[test]
fn a_client_that_waits_only_outside_the_quorum_may_block_a_lock() {
    let waits = |client| acquire(WaitQueueKind::Lock, client);
    let mut history = History::new().during(1, 2..40, &waits(1), None);
    for (_, entry) in &mut history.0 {
        if let EntryKind::Asks {
            client: ClientId(1),
            node,
        } = entry
        {
            *node = NodeId(3);
        }
    }
    assert_eq!(history.during(2, 2..40, &waits(2), None).verdict(), "valid");
}
