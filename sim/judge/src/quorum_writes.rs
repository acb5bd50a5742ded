//! The `quorum-writes` checker: a quorum that stays connected and healthy serves writes within a
//! bound, whatever happens to the other nodes.
//!
//! The run marks each undisturbed period with three events. [`QUORUM_CONNECTED`] names the nodes
//! that can all reach each other and the clients. [`QUORUM_DUE`] follows once they have been left
//! alone for the scenario's bound. [`QUORUM_DISTURBED`] ends the period.
//!
//! A partial partition may leave two overlapping quorums, of which only one has a leader, and a
//! client may not have found it yet. So a violation needs more than a gap between writes: after the
//! bound, a write must have failed at every member of a majority, or of the whole quorum if the
//! system tolerates a smaller one.

use crate::{Checker, Verdict, Witness};
use squall_collections::Collect;
use squall_history::{
    ClientId, EntryKind, Event, EventKind, EventSubject, NodeId, Observation, OpId, Party, SimTime,
    View, format_duration,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The event that marks the start of a period in which a quorum is connected and no fault disturbs
/// it. The event is recorded once for each node of the quorum.
pub const QUORUM_CONNECTED: Event = Event::custom(&EventKind {
    name: "quorum-connected",
    subject: Some(EventSubject::Node),
    about: "this node is in a healthy quorum whose members can reach each other and the clients",
});

/// The event recorded once the quorum has been connected and undisturbed for
/// `quorum_writes.within`.
pub const QUORUM_DUE: Event = Event::custom(&EventKind {
    name: "quorum-due",
    subject: None,
    about: "the connected quorum has had enough time to serve writes",
});

/// The event recorded when a fault, a restart or a membership change disturbs the connected quorum.
pub const QUORUM_DISTURBED: Event = Event::custom(&EventKind {
    name: "quorum-disturbed",
    subject: None,
    about: "a fault, a restart or a membership change disturbed the connected quorum",
});

/// The event recorded just before the outcome of a write that failed in the first half of its timeout,
/// if the scenario sets `quorum_writes`. Its last attempt then did not merely run out of time.
pub const QUICK_ERROR: Event = Event::custom(&EventKind {
    name: "quick-error",
    subject: None,
    about: "an error ended the retries of a write long before its timeout",
});

pub(crate) const CHECKER: Checker = Checker {
    name: "quorum-writes",
    client_side: false,
    prefix: true,
    about: "a quorum that stays connected and healthy serves writes within the time limit \
            `quorum_writes.within`, even while faults are active",
    applies: &|view| {
        let is_due = |what: &EntryKind| match what {
            EntryKind::Event { event, .. } => *event == QUORUM_DUE,
            _ => false,
        };
        view.entries().any(|(_, entry)| is_due(&entry.what))
            && view.requests().any(|op| op.is_plain_write())
    },
    check: &check,
};

/// A pending write.
struct Write {
    client: ClientId,
    invoked: SimTime,
    /// The node that the current attempt was sent to, and the time at which the attempt began.
    attempt: Option<(NodeId, SimTime)>,
}

/// A period in which a quorum is connected and undisturbed.
struct Period {
    start: SimTime,
    nodes: BTreeSet<NodeId>,
    majority: usize,
    /// The scenario's `quorum_writes.within` time limit, which is known once [`QUORUM_DUE`] has
    /// occurred.
    bound: Option<Duration>,
    /// The time since which writes have been pending without a success.
    waiting_since: Option<SimTime>,
    /// The nodes at which a write has failed after the time limit passed, each with the first such
    /// write.
    failed: BTreeMap<NodeId, OpId>,
}

impl Period {
    /// Records a failed write attempt. Returns a violation if writes have now failed at a majority
    /// of the nodes after the time limit passed.
    fn attempt_failed(
        &mut self,
        op: OpId,
        (node, began): (NodeId, SimTime),
        now: SimTime,
    ) -> Option<Verdict> {
        let (bound, since) = (self.bound?, self.waiting_since?);
        if began >= since + bound && self.nodes.contains(&node) {
            self.failed.entry(node).or_insert(op);
        }
        if self.failed.len() < self.majority.min(self.nodes.len()) {
            return None;
        }
        let nodes = self
            .nodes
            .iter()
            .map(NodeId::to_string)
            .collect::<Vec<_>>()
            .join(", ");
        let summary = format!(
            "No write succeeded for {}, although the quorum {nodes} had been connected and healthy \
             since {}. The limit is {}.",
            format_duration(now.since(since)),
            self.start,
            format_duration(bound)
        );
        let details = self
            .failed
            .iter()
            .map(|(node, op)| format!("{op} failed at {node} after the time limit had passed."))
            .collect();
        let ops = self
            .failed
            .values()
            .copied()
            .collect_set()
            .into_iter()
            .collect();
        Some(Verdict::Invalid(Box::new(Witness {
            kind: "no-writes",
            summary,
            details,
            at: now,
            ops,
            hosts: self.nodes.iter().copied().map(Party::Node).collect(),
            surviving: vec![],
            blame: None,
        })))
    }
}

fn check(view: &View<'_>) -> Verdict {
    let mut period: Option<Period> = None;
    let mut writes: BTreeMap<OpId, Write> = BTreeMap::new();
    let mut targets: BTreeMap<ClientId, NodeId> = BTreeMap::new();
    // The latest membership as (log index, number of voters). Without one, every node votes.
    let (mut membership, mut booted) = (None, BTreeSet::new());
    let mut is_quick_error = false;
    let mut healed: Option<SimTime> = None;
    for (_, entry) in view.entries() {
        // After the heal, only the outcomes of the attempts that were then pending matter.
        let now = healed.unwrap_or(entry.t);
        let mut failed = None;
        match &entry.what {
            EntryKind::Asks { client, .. } if healed.is_some() => {
                writes.retain(|_, write| write.client != *client);
            }
            what if healed.is_some()
                && !matches!(what, EntryKind::Fail { .. } | EntryKind::Info { .. }) => {}
            EntryKind::Node {
                node,
                saw: Observation::Booted { .. },
            } => _ = booted.insert(*node),
            EntryKind::Node {
                saw: Observation::Members { index, voters, .. },
                ..
            } => {
                membership = membership.max(Some((*index, voters.len())));
            }
            EntryKind::Event {
                event,
                node: Some(node),
            } if *event == QUORUM_CONNECTED => {
                let majority = membership.map_or(booted.len(), |(_, voters)| voters) / 2 + 1;
                let waiting_since = (!writes.is_empty()).then_some(now);
                let new = || Period {
                    start: now,
                    nodes: BTreeSet::new(),
                    majority,
                    bound: None,
                    waiting_since,
                    failed: BTreeMap::new(),
                };
                period.get_or_insert_with(new).nodes.insert(*node);
            }
            EntryKind::Event { event, .. } if *event == QUORUM_DUE => period
                .iter_mut()
                .for_each(|it| it.bound = Some(now.since(it.start))),
            EntryKind::Event { event, .. } if *event == QUORUM_DISTURBED => period = None,
            EntryKind::Event { event, .. } if *event == QUICK_ERROR => is_quick_error = true,
            EntryKind::Healed { .. } => healed = Some(now),
            EntryKind::Invoke { client, op, ask } if ask.is_plain_write() => {
                writes.insert(
                    *op,
                    Write {
                        client: *client,
                        invoked: now,
                        attempt: targets.get(client).map(|node| (*node, now)),
                    },
                );
                period
                    .iter_mut()
                    .for_each(|it| _ = it.waiting_since.get_or_insert(now));
            }
            EntryKind::Asks { client, node } if *node != NodeId::NONE => {
                targets.insert(*client, *node);
                if let Some((op, write)) = writes
                    .iter_mut()
                    .rfind(|(_, write)| write.client == *client)
                {
                    // A client may also choose its node at the moment of the invocation.
                    failed = write
                        .attempt
                        .replace((*node, now))
                        .filter(|(_, began)| *began < now)
                        .map(|attempt| (*op, attempt));
                }
            }
            EntryKind::Ok { op, .. } => {
                if let (Some(_), Some(period)) = (writes.remove(op), &mut period) {
                    period.waiting_since = (!writes.is_empty()).then_some(now);
                    period.failed.clear();
                }
            }
            EntryKind::Fail { op, .. } | EntryKind::Info { op, .. } => {
                let is_quick = std::mem::take(&mut is_quick_error);
                // Otherwise, ignore an attempt that had less than half of the operation's total time
                // before the heal.
                let had_time = |write: &Write| {
                    write.attempt.filter(|(_, began)| {
                        is_quick || 2 * now.since(*began) >= entry.t.since(write.invoked)
                    })
                };
                failed = writes
                    .remove(op)
                    .as_ref()
                    .and_then(had_time)
                    .map(|attempt| (*op, attempt));
            }
            _ => {}
        }
        if let Some(violation) =
            failed.and_then(|(op, attempt)| period.as_mut()?.attempt_failed(op, attempt, now))
        {
            return violation;
        }
    }
    if targets.is_empty() {
        Verdict::Unknown(
            "writes to the quorum could not be checked: the clients do not report which node they \
             send requests to"
                .to_string(),
        )
    } else {
        Verdict::Valid
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::with_listed_nodes;
    use squall_history::{BootData, Entry, Op, OpRequest, Untyped};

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
    /// succeeds), each lasting 5 ns. Of three nodes, n2 and n3 form a connected quorum from 10 ns
    /// to `end`, and the time limit is 50 ns.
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
                t: SimTime(at),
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
        // The last write turns to n3 at 94 ns, and fails at 95 ns.
        let writes = [(20, 2, false), (80, 2, false), (90, 2, false)];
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
    }
}
