//! `prompt`: while nothing is wrong, no single operation waits longer than was promised, however much others ask.
//!
//! It judges what is asked once every client was served after the faults. If a node starts or ends after that, or other members vote, it
//! judges nothing until every client was served anew. An operation that ends in time is no matter of this checker, whether it happened
//! or was refused; nor is one that waits by its own wish, or changes members, or was asked of a node that is down or no member any more.

use crate::{Checker, Verdict, Witness};
use squall_collections::Lookup;
use squall_history::{
    ClientId, Entry, EntryKind, NodeId, Observation, OpId, SimTime, View, in_words,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

pub(crate) const CHECKER: Checker = Checker {
    name: "prompt",
    client_side: false,
    prefix: true,
    about: "once the faults are over, each single operation is answered within `prompt.within` of the scenario, whatever others ask",
    applies: &|view| {
        view.entries()
            .any(|(_, e)| matches!(e.what, EntryKind::Calm { .. }))
    },
    check: &check,
};

/// Who serves, who was served since something was wrong, and what is being asked since then.
#[derive(Default)]
struct Calm {
    up: BTreeSet<NodeId>,
    /// The last membership that was told, and where in the log: who votes, and who belongs at all.
    members: Option<(u64, BTreeSet<NodeId>, BTreeSet<NodeId>)>,
    clients: BTreeSet<ClientId>,
    /// Whom each client asks, where that is told.
    asked: Lookup<ClientId, NodeId>,
    /// Who was not served yet since the last disturbance.
    unserved: BTreeSet<ClientId>,
    /// Who asks what, since the last disturbance.
    asking: BTreeMap<OpId, ClientId>,
    /// What must be answered in time: since when it was asked. Ids grow with time.
    judged: BTreeMap<OpId, SimTime>,
    has_judged: bool,
}

impl Calm {
    /// The first operation that was asked longer ago than this.
    fn late(&self, now: SimTime, within: Duration) -> Option<(OpId, SimTime)> {
        let (op, asked) = self.judged.first_key_value()?;
        (now.since(*asked) > within).then_some((*op, *asked))
    }

    /// Whether the node that this client asks is up, and a member.
    fn asks_who_serves(&self, client: ClientId) -> bool {
        let belongs = |node: &NodeId| {
            self.members
                .as_ref()
                .is_none_or(|(_, _, all)| all.contains(node))
        };
        self.asked
            .get(&client)
            .is_none_or(|node| self.up.contains(node) && belongs(node))
    }

    /// What happens, before the promise and while it holds.
    fn observe(&mut self, entry: &Entry) {
        match &entry.what {
            // Others may run, too: a node that is to replace a member runs before it is one.
            EntryKind::Healed { nodes, .. } => self.up.extend(nodes),
            EntryKind::Asks { client, node } => {
                self.asked.insert(*client, *node);
                if !self.asks_who_serves(*client) {
                    self.judged
                        .retain(|op, _| self.asking.get(op) != Some(client));
                }
            }
            EntryKind::Invoke { client, op, ask } => {
                self.clients.insert(*client);
                self.asking.insert(*op, *client);
                let is_quick = ask.max_duration().is_zero() && !ask.may_change_members();
                if is_quick && self.unserved.is_empty() && self.asks_who_serves(*client) {
                    self.judged.insert(*op, entry.t);
                }
            }
            EntryKind::Ok { op, .. } => {
                // Whoever asked before a disturbance may have been served before it.
                if let Some(client) = self.asking.remove(op) {
                    self.unserved.remove(&client);
                }
                self.has_judged |= self.judged.remove(op).is_some();
            }
            EntryKind::Fail { op, .. } | EntryKind::Info { op, .. } => {
                self.asking.remove(op);
                self.judged.remove(op);
            }
            EntryKind::Node { node, saw } if self.is_disturbed_by(*node, saw) => self.begin(),
            _ => {}
        }
    }

    /// Nothing that was asked so far is judged, and what is asked from here on is once every client was served.
    fn begin(&mut self) {
        self.unserved.clone_from(&self.clients);
        self.asking.clear();
        self.judged.clear();
    }

    fn is_disturbed_by(&mut self, node: NodeId, saw: &Observation) -> bool {
        match saw {
            Observation::Booted { .. } => _ = self.up.insert(node),
            Observation::Stopped | Observation::Refused { .. } | Observation::Panicked { .. } => {
                _ = self.up.remove(&node)
            }
            // Each member tells them, some of them late.
            Observation::Members {
                index,
                voters,
                learners,
            } if self.members.as_ref().is_none_or(|(last, ..)| index >= last) => {
                let all = voters.iter().chain(learners).copied().collect();
                let voters: BTreeSet<NodeId> = voters.iter().copied().collect();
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
    let (mut calm, mut promised) = (Calm::default(), None);
    for (_, entry) in view.entries() {
        let Some(within) = promised else {
            calm.observe(entry);
            if let EntryKind::Calm { within } = entry.what {
                // Whoever made the promise has seen that every client was served.
                calm.begin();
                (calm.unserved, calm.has_judged, promised) =
                    (BTreeSet::new(), false, Some(Duration::from_nanos(within)));
            }
            continue;
        };
        if let Some((op, asked)) = calm.late(entry.t, within) {
            let (took, within) = (in_words(entry.t.since(asked)), in_words(within));
            let summary = format!(
                "{op}, invoked at {asked} with no fault active, had no response after {took}; `prompt.within` is {within}"
            );
            return Verdict::Invalid(Box::new(Witness {
                kind: "too-late",
                summary,
                details: vec![],
                at: entry.t,
                ops: vec![op],
                surviving: vec![],
            }));
        }
        match entry.what {
            EntryKind::FinalReads if calm.has_judged => return Verdict::Valid,
            EntryKind::FinalReads => {
                return Verdict::Unknown(
                    "no operation succeeded in the fault-free period".to_string(),
                );
            }
            _ => calm.observe(entry),
        }
    }
    match promised {
        Some(_) => Verdict::Unknown("the history ends before the final reads".to_string()),
        None => Verdict::Unknown(
            "the run never reached the fault-free period that `prompt` checks".to_string(),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde::Serialize;
    use squall_history::{Ask, BootData, Untyped};

    #[derive(Debug, PartialEq, Serialize)]
    struct Asked(&'static str);

    impl std::fmt::Display for Asked {
        fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            f.write_str(self.0)
        }
    }

    impl Ask for Asked {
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

    /// What happened, and when. `put 1`, `listen 1`, `add 1`: client 1 asks; `ok 1`, `fail 1`: it is told. `calm`: from here on within 100.
    fn verdict(story: &[(u64, &'static str)]) -> &'static str {
        let (mut history, mut asked) = (Vec::new(), BTreeMap::new());
        for (t, line) in story {
            let (word, of) = line.split_once(' ').unwrap_or((line, "0"));
            let of: u32 = of.parse().unwrap();
            let node = |saw| EntryKind::Node {
                node: NodeId(of),
                saw,
            };
            let what = match word {
                "calm" => EntryKind::Calm { within: 100 },
                "reads" => EntryKind::FinalReads,
                "end" => EntryKind::End,
                "heal" => EntryKind::Healed {
                    within: 1,
                    nodes: (1..=of).map(NodeId).collect(),
                },
                // Client 1 asks this node.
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
                    op: asked[&of],
                    output: Untyped("done".into()).into(),
                    position: None,
                },
                "fail" => EntryKind::Fail {
                    op: asked[&of],
                    code: "".into(),
                    why: String::new(),
                },
                ask => {
                    let op = OpId(history.len() as u64);
                    asked.insert(of, op);
                    EntryKind::Invoke {
                        client: ClientId(of),
                        op,
                        ask: squall_history::Op::new(Asked(ask)),
                    }
                }
            };
            history.push(Entry {
                t: SimTime(*t),
                what,
            });
        }
        check(&View::new(&history)).word()
    }

    #[test]
    fn one_that_waits_too_long_is_enough_whatever_others_are_told() {
        for (last, expect) in [(150, "valid"), (161, "invalid")] {
            let others = [
                (70, "put 2"),
                (80, "ok 2"),
                (90, "put 2"),
                (100, "ok 2"),
                (140, "put 2"),
                (145, "ok 2"),
            ];
            let story = [
                &[(50, "calm"), (60, "put 1")],
                &others[..],
                &[(last, "ok 1"), (170, "reads")],
            ]
            .concat();
            assert_eq!(verdict(&story), expect, "answered at {last}");
        }
    }

    #[test]
    fn legal_and_illegal_waits() {
        for (story, expect) in [
            (
                &[(50, "calm"), (60, "put 1"), (200, "reads")][..],
                "invalid",
            ),
            (&[(50, "calm"), (60, "put 1"), (200, "end")], "invalid"),
            // A refusal in time is no wait, and alone no proof.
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
            // It was asked while something was wrong.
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
            // It waits by its own wish, or for a member that has to catch up.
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
            // The final reads are of a client of their own, which looks for a node that is up.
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
            assert_eq!(verdict(story), expect, "{story:?}");
        }
    }

    #[test]
    fn what_is_disturbed_counts_again_once_every_client_was_served_anew() {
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
            // They are told by each member.
            (&[(40, "members 3"), (200, "ok 1")], "invalid"),
            // Only one of two was served since.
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
    fn whoever_asks_a_node_that_is_down_or_no_member_waits_for_its_own_choice() {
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
        // It ran when everything was healed, and was made a member later.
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
