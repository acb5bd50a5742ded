//! The `prompt` checker: without faults, every operation completes within a bound, regardless of
//! other clients' load.
//!
//! Checking starts once every client has been served after the faults. If a node starts or stops,
//! or the set of voters changes, checking is suspended until every client has been served again.
//!
//! An operation that completes in time passes, whether it succeeded or failed. Operations are
//! exempt if they block by design, change the membership, or target a node that is down or no
//! longer a member.

use crate::{Checker, Verdict, Witness};
use squall_collections::{Collect, Lookup};
use squall_history::{
    ClientId, Entry, EntryKind, NodeId, Observation, OpId, SimTime, View, format_duration,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

pub(crate) const CHECKER: Checker = Checker {
    name: "prompt",
    client_side: false,
    prefix: true,
    about: "after recovery, every operation completes within `latency_bound.within`, regardless of \
            other clients' load",
    applies: &|view| {
        view.entries()
            .any(|(_, e)| matches!(e.what, EntryKind::Calm { .. }))
    },
    check: &check,
};

/// The state of the cluster and its clients while the history is scanned.
#[derive(Default)]
struct Tracker {
    up: BTreeSet<NodeId>,
    /// The latest membership, as (log index, voters, all members).
    members: Option<(u64, BTreeSet<NodeId>, BTreeSet<NodeId>)>,
    /// The clients with operations that the bound applies to. Waiting for other clients, such as
    /// one that only follows a stream, could suspend checking for the whole period.
    clients: BTreeSet<ClientId>,
    /// Each client's target node, if the client reports it.
    targets: Lookup<ClientId, NodeId>,
    /// The clients that have had no successful operation since the last cluster change (a node
    /// starting or stopping, or a change of voters).
    unserved: BTreeSet<ClientId>,
    /// The pending operations that were invoked after the last cluster change (a node starting or
    /// stopping, or a change of voters).
    pending: BTreeMap<OpId, ClientId>,
    /// The pending operations that must meet the latency bound, with their invocation times, oldest
    /// first.
    checked: BTreeMap<OpId, SimTime>,
    any_succeeded: bool,
}

impl Tracker {
    /// Returns the oldest operation that must meet the latency bound, if it has been pending for
    /// longer than `within`.
    fn overdue(&self, now: SimTime, within: Duration) -> Option<(OpId, SimTime)> {
        let (op, invoked) = self.checked.first_key_value()?;
        (now.since(*invoked) > within).then_some((*op, *invoked))
    }

    /// Returns whether the client's target node is a running cluster member. Returns `true` if the
    /// target is unknown.
    fn targets_running_member(&self, client: ClientId) -> bool {
        let belongs = |node: &NodeId| {
            self.members
                .as_ref()
                .is_none_or(|(_, _, all)| all.contains(node))
        };
        self.targets
            .get(&client)
            .is_none_or(|node| self.up.contains(node) && belongs(node))
    }

    /// Updates the tracker with one history entry, even if the latency bound is not in force yet.
    fn observe(&mut self, entry: &Entry) {
        match &entry.what {
            // Keep the nodes already known to be up, because a replacement node runs before it
            // becomes a member.
            EntryKind::Healed { nodes, .. } => self.up.extend(nodes),
            EntryKind::Asks { client, node } if *node != NodeId::NONE => {
                self.targets.insert(*client, *node);
                if !self.targets_running_member(*client) {
                    self.checked
                        .retain(|op, _| self.pending.get(op) != Some(client));
                }
            }
            EntryKind::Invoke { client, op, ask } => {
                self.pending.insert(*op, *client);
                let is_quick = ask.max_duration().is_zero() && !ask.may_change_members();
                if is_quick {
                    self.clients.insert(*client);
                }
                if is_quick && self.unserved.is_empty() && self.targets_running_member(*client) {
                    self.checked.insert(*op, entry.t);
                }
            }
            EntryKind::Ok { op, .. } => {
                // An operation invoked before a disturbance may have been served before it, so it
                // does not count.
                if let Some(client) = self.pending.remove(op) {
                    self.unserved.remove(&client);
                }
                self.any_succeeded |= self.checked.remove(op).is_some();
            }
            EntryKind::Fail { op, .. } | EntryKind::Info { op, .. } => {
                self.pending.remove(op);
                self.checked.remove(op);
            }
            EntryKind::Node {
                node,
                saw: observation,
            } if self.is_disturbed_by(*node, observation) => self.reset(),
            _ => {}
        }
    }

    /// Forgets the pending operations, and suspends checking until every client has been served.
    fn reset(&mut self) {
        self.unserved.clone_from(&self.clients);
        self.pending.clear();
        self.checked.clear();
    }

    fn is_disturbed_by(&mut self, node: NodeId, observation: &Observation) -> bool {
        match observation {
            Observation::Booted { .. } => _ = self.up.insert(node),
            Observation::Stopped | Observation::Refused { .. } | Observation::Panicked { .. } => {
                _ = self.up.remove(&node)
            }
            // Every member reports each membership, possibly late, so ignore outdated ones.
            Observation::Members {
                index,
                voters,
                learners,
            } if self.members.as_ref().is_none_or(|(last, ..)| index >= last) => {
                let all = voters.iter().chain(learners).copied().collect();
                let voters: BTreeSet<NodeId> = voters.iter().copied().collect_set();
                let is_known = self
                    .members
                    .as_ref()
                    .is_some_and(|(_, known, _)| *known == voters);
                self.members = Some((*index, voters, all));
                return !is_known;
            }
            _ => return false,
        }
        true
    }
}

fn check(view: &View<'_>) -> Verdict {
    let (mut tracker, mut bound) = (Tracker::default(), None);
    for (_, entry) in view.entries() {
        let Some(within) = bound else {
            tracker.observe(entry);
            if let EntryKind::Calm { within } = entry.what {
                // The run records this entry only after every client has been served.
                tracker.reset();
                (tracker.unserved, tracker.any_succeeded, bound) =
                    (BTreeSet::new(), false, Some(Duration::from_nanos(within)));
            }
            continue;
        };
        if let Some((op, invoked)) = tracker.overdue(entry.t, within) {
            let (took, within) = (
                format_duration(entry.t.since(invoked)),
                format_duration(within),
            );
            let summary = format!(
                "{op}, invoked at {invoked} with no fault active, had no response after {took}; \
                 `latency_bound.within` is {within}"
            );
            return Verdict::Invalid(Box::new(Witness {
                kind: "too-late",
                summary,
                details: vec![],
                at: entry.t,
                ops: vec![op],
                hosts: Default::default(),
                surviving: vec![],
                blame: None,
            }));
        }
        match entry.what {
            EntryKind::FinalReads if tracker.any_succeeded => return Verdict::Valid,
            EntryKind::FinalReads => {
                return Verdict::Unknown(
                    "`latency_bound` could not be checked: no operation succeeded in the \
                     fault-free period"
                        .to_string(),
                );
            }
            _ => tracker.observe(entry),
        }
    }
    match bound {
        Some(_) => Verdict::Unknown(
            "the history stops before the end of the fault-free period that the `prompt` \
             checker covers"
                .to_string(),
        ),
        None => Verdict::Unknown(
            "the run never reached the fault-free period that the `prompt` checker covers"
                .to_string(),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde::Serialize;
    use squall_history::{BootData, OpRequest, Untyped};

    #[derive(Debug, PartialEq, Serialize)]
    struct TestRequest(&'static str);

    impl std::fmt::Display for TestRequest {
        fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            f.write_str(self.0)
        }
    }

    impl OpRequest for TestRequest {
        fn verb(&self) -> &'static str {
            self.0
        }

        fn may_write(&self) -> bool {
            true
        }

        fn max_duration(&self) -> Duration {
            if self.0 == "listen" {
                Duration::from_nanos(500)
            } else {
                Duration::ZERO
            }
        }

        fn may_change_members(&self) -> bool {
            self.0 == "add"
        }
    }

    /// Returns the checker's verdict for a script of (time, step) pairs. The steps `put 1`, `listen
    /// 1` and `add 1` make client 1 invoke an operation, and `ok 1` or `fail 1` completes that
    /// operation. The step `calm` starts the fault-free period, with a latency bound of 100 ns.
    fn verdict(script: &[(u64, &'static str)]) -> &'static str {
        let (mut history, mut invoked) = (Vec::new(), BTreeMap::new());
        for (t, line) in script {
            let (word, of) = line.split_once(' ').unwrap_or((line, "0"));
            let of: u32 = of.parse().unwrap();
            let node = |observation| EntryKind::Node {
                node: NodeId(of),
                saw: observation,
            };
            let what = match word {
                "calm" => EntryKind::Calm { within: 100 },
                "reads" => EntryKind::FinalReads,
                "end" => EntryKind::End,
                "heal" => EntryKind::Healed {
                    within: 1,
                    nodes: (1..=of).map(NodeId).collect(),
                },
                // Client 1 switches to this node.
                "at" => EntryKind::Asks {
                    client: ClientId(1),
                    node: NodeId(of),
                },
                "boot" => node(Observation::Booted {
                    incarnation: 2,
                    data: BootData::Kept,
                }),
                "members" => node(Observation::Members {
                    index: *t,
                    voters: (1..=of).map(NodeId).collect(),
                    learners: [].into(),
                }),
                "ok" => EntryKind::Ok {
                    op: invoked[&of],
                    output: Untyped("done".into()).into(),
                    position: None,
                },
                "fail" => EntryKind::Fail {
                    op: invoked[&of],
                    code: "".into(),
                    why: String::new(),
                },
                ask => {
                    let op = OpId(history.len() as u64);
                    invoked.insert(of, op);
                    EntryKind::Invoke {
                        client: ClientId(of),
                        op,
                        ask: squall_history::Op::new(TestRequest(ask)),
                    }
                }
            };
            history.push(Entry {
                t: SimTime(*t),
                what,
            });
        }
        check(&View::new(&history)).as_str()
    }

    #[test]
    fn one_slow_operation_is_a_violation() {
        for (last, expect) in [(150, "valid"), (161, "invalid")] {
            let others = [
                (70, "put 2"),
                (80, "ok 2"),
                (90, "put 2"),
                (100, "ok 2"),
                (140, "put 2"),
                (145, "ok 2"),
            ];
            let script = [
                &[(50, "calm"), (60, "put 1")],
                &others[..],
                &[(last, "ok 1"), (170, "reads")],
            ]
            .concat();
            assert_eq!(verdict(&script), expect, "response at {last}");
        }
    }

    #[test]
    fn bound_applies_only_to_eligible_operations() {
        for (script, expect) in [
            (
                &[(50, "calm"), (60, "put 1"), (200, "reads")][..],
                "invalid",
            ),
            (&[(50, "calm"), (60, "put 1"), (200, "end")], "invalid"),
            // A timely failure is not a violation, but is not enough for `valid`.
            (
                &[(50, "calm"), (60, "put 1"), (90, "fail 1"), (200, "reads")],
                "unknown",
            ),
            (
                &[
                    (50, "calm"),
                    (60, "put 1"),
                    (90, "fail 1"),
                    (91, "put 1"),
                    (92, "ok 1"),
                    (200, "reads"),
                ],
                "valid",
            ),
            (
                &[(50, "calm"), (60, "put 1"), (190, "fail 1"), (200, "reads")],
                "invalid",
            ),
            // The slow operation was invoked before the bound applied.
            (
                &[
                    (40, "put 1"),
                    (50, "calm"),
                    (60, "put 2"),
                    (70, "ok 2"),
                    (190, "ok 1"),
                    (200, "reads"),
                ],
                "valid",
            ),
            // Streams and membership changes may block.
            (
                &[
                    (50, "calm"),
                    (60, "listen 1"),
                    (65, "put 2"),
                    (70, "ok 2"),
                    (190, "ok 1"),
                    (200, "reads"),
                ],
                "valid",
            ),
            (
                &[
                    (50, "calm"),
                    (60, "add 1"),
                    (65, "put 2"),
                    (70, "ok 2"),
                    (190, "ok 1"),
                    (200, "reads"),
                ],
                "valid",
            ),
            // The final reads are exempt, because their client has to search for a running node.
            (
                &[
                    (50, "calm"),
                    (60, "put 1"),
                    (70, "ok 1"),
                    (80, "reads"),
                    (90, "put 1"),
                    (300, "ok 1"),
                    (310, "end"),
                ],
                "valid",
            ),
            (&[(50, "calm"), (60, "put 1"), (70, "ok 1")], "unknown"),
            (&[(60, "put 1"), (200, "reads")], "unknown"),
        ] {
            assert_eq!(verdict(script), expect, "{script:?}");
        }
    }

    #[test]
    fn checking_resumes_once_every_client_is_served_again() {
        let begin = [
            (10, "put 1"),
            (11, "ok 1"),
            (12, "put 2"),
            (13, "ok 2"),
            (14, "members 3"),
            (20, "calm"),
            (30, "put 1"),
        ];
        for (then, expect) in [
            (&[(40, "boot 3"), (200, "ok 1")][..], "unknown"),
            (&[(40, "members 2"), (200, "ok 1")], "unknown"),
            // Another report of the same membership is not a disturbance.
            (&[(40, "members 3"), (200, "ok 1")], "invalid"),
            // Only one of the two clients was served after the boot.
            (
                &[
                    (40, "boot 3"),
                    (50, "ok 1"),
                    (51, "put 1"),
                    (52, "ok 1"),
                    (53, "put 1"),
                    (200, "ok 1"),
                ],
                "unknown",
            ),
            (
                &[
                    (40, "boot 3"),
                    (50, "ok 1"),
                    (51, "put 1"),
                    (52, "ok 1"),
                    (53, "put 2"),
                    (54, "ok 2"),
                    (55, "put 1"),
                    (200, "ok 1"),
                ],
                "invalid",
            ),
        ] {
            assert_eq!(
                verdict(&[&begin, then, &[(300, "reads")]].concat()),
                expect,
                "{then:?}"
            );
        }
    }

    #[test]
    fn a_client_that_only_listens_does_not_suspend_checking() {
        let script = [
            (10, "listen 2"),
            (20, "calm"),
            (30, "put 1"),
            (40, "boot 3"),
            (50, "ok 1"),
            (51, "put 1"),
            (52, "ok 1"),
            (53, "put 1"),
            (200, "ok 1"),
        ];
        assert_eq!(verdict(&script), "invalid");
    }

    #[test]
    fn requests_to_down_or_removed_nodes_are_exempt() {
        let begin = [
            (5, "heal 3"),
            (6, "members 4"),
            (10, "put 1"),
            (11, "ok 1"),
            (20, "calm"),
        ];
        for (then, expect) in [
            (&[(30, "put 1"), (31, "at 3"), (200, "ok 1")][..], "invalid"),
            (&[(30, "put 1"), (31, "at 4"), (200, "ok 1")], "unknown"),
            (&[(30, "put 1"), (31, "at 5"), (200, "ok 1")], "unknown"),
            (
                &[
                    (30, "put 1"),
                    (31, "at 4"),
                    (40, "ok 1"),
                    (50, "put 1"),
                    (60, "at 3"),
                    (200, "ok 1"),
                ],
                "unknown",
            ),
            (
                &[
                    (30, "put 1"),
                    (31, "at 4"),
                    (40, "at 3"),
                    (50, "ok 1"),
                    (60, "put 1"),
                    (200, "ok 1"),
                ],
                "invalid",
            ),
        ] {
            assert_eq!(
                verdict(&[&begin, then, &[(300, "reads")]].concat()),
                expect,
                "{then:?}"
            );
        }
        // n4 was already running at the heal, and became a member later.
        let joins = [
            (4, "boot 4"),
            (5, "heal 3"),
            (6, "members 4"),
            (20, "calm"),
            (30, "put 1"),
            (31, "at 4"),
            (200, "ok 1"),
            (300, "reads"),
        ];
        assert_eq!(verdict(&joins), "invalid");
    }
}
