//! The `crashes` rule: no program panics, crashes or exits with a fatal error for no good reason.
//!
//! A node may exit because it cannot trust its disk or its log. This is correct if the disk was
//! damaged or returned errors, and a violation otherwise. The rule cannot detect a node that should
//! have exited but continued. Other checkers detect the consequences of that.

use super::{
    lost_files::lost_files,
    rule::{Evidence, Found, Rule, Unexpected, finding},
};
use crate::{Witness, disk_errors::DiskErrors, finding::Finding, thresholds::RESTART_LOOP_EXITS};
use squall_history::{
    EntryKind, ExitDetails, Identity, Incident, IncidentKind, NodeId, Observation, Party, SimTime,
    View, exit_details_in, incidents,
};
use std::collections::{BTreeMap, BTreeSet};

const KINDS: &[(&str, &str)] = &[
    ("panic", "A node must not panic."),
    (
        "refusal",
        "A node with a healthy disk must not exit with an error.",
    ),
    ("child-crash", "No process of a program may crash."),
    ("thread-crash", "No thread may die of an uncaught error."),
    (
        "deadlock",
        "Goroutines must not wait for each other for ever.",
    ),
    ("endless-loop", "No thread may compute without end."),
    ("client-crash", "A client program must not crash."),
    (
        "restart-loop",
        "Without faults, a restarted node must keep running.",
    ),
    ("unexpected-exit", "A node must run until it is stopped."),
    ("data-race", "A program must not have a data race."),
    (
        "sanitizer",
        "A program must pass the checks of its sanitizers.",
    ),
];

pub(super) const RULE: Rule = Rule {
    row: "crashes",
    kinds: KINDS,
    undecided_after: None,
    applies: |_| true,
    find,
};

fn find(evidence: &Evidence<'_>, found: &mut Vec<Found>) {
    let (view, mut incidents) = (evidence.view, evidence.among(KINDS).peekable());
    let (mut disks, mut restarts) = (DiskErrors::default(), Restarts::default());
    // The exit with which a sanitizer ends a program is not a second violation.
    let mut sanitizer_exits: BTreeMap<Party, SimTime> = BTreeMap::new();
    for (index, entry) in view.entries() {
        let at = entry.t;
        if let Some(failure) = incidents.next_if(|failure| failure.index == index) {
            if failure.incident.kind == IncidentKind::Sanitizer {
                sanitizer_exits.insert(failure.host, at + Incident::EXIT_WINDOW);
            }
            found.extend(crash(view, &mut restarts, failure).map(|finding| (index, finding)));
        }
        let EntryKind::Node { node, saw } = &entry.what else {
            continue;
        };
        disks.observe(*node, saw);
        restarts.observe(*node, saw);
        let follows_report = || sanitizer_exits.get(&Party::Node(*node)) >= Some(&at);
        let finding = match saw {
            Observation::Panicked { message } => {
                Some(exit(view, (at, *node), ("panic", "panicked"), message))
            }
            Observation::Refused { why } if !disks.justifies_exit(*node) && !follows_report() => {
                Some(exit(
                    view,
                    (at, *node),
                    ("refusal", "exited with an error"),
                    why,
                ))
            }
            _ => None,
        };
        found.extend(finding.map(|finding| (index, finding)));
    }
}

/// Returns the finding for an exit, with its underlying error, its notes and the files that the node
/// lost.
fn exit(
    view: &View<'_>,
    (at, node): (SimTime, NodeId),
    (kind, phrase): (&'static str, &str),
    message: &str,
) -> Finding {
    let ExitDetails {
        identity, notes, ..
    } = exit_details_in(view, node, at)
        .unwrap_or_else(|| ExitDetails::new(Identity::from_stored_error(message), vec![]));
    let mut witness = Witness::new(kind, at, vec![], format!("{node} {phrase}: {message}"));
    // Reports may cut off the end of a long summary.
    let details = &mut witness.details;
    details.extend(identity.cause.clone());
    details.extend(notes.iter().map(|note| format!("[{note}]")));
    details.extend(lost_files(view, node, at));
    finding(Party::Node(node), identity, witness, message)
}

/// Returns the finding for an incident, if that counts as a violation.
fn crash(view: &View<'_>, restarts: &mut Restarts, failure: &Unexpected) -> Option<Finding> {
    if failure.incident.kind == IncidentKind::ThreadCrash && ends_its_process(view, failure) {
        return None;
    }
    let mut finding = failure.finding();
    let Party::Node(node) = failure.host else {
        return Some(finding);
    };
    match failure.incident.kind {
        IncidentKind::RestartLoop if restarts.count_exit(node) < RESTART_LOOP_EXITS => return None,
        IncidentKind::RestartLoop => {
            finding.witness.summary = format!(
                "{node} exited soon after each of {RESTART_LOOP_EXITS} starts in a row: {}",
                failure.incident.message
            )
        }
        // A wrapper script passes on the crash of its server, which is then the node's panic.
        IncidentKind::ChildCrash if panics_soon(view, node, failure.at) => return None,
        IncidentKind::ChildCrash => {}
        _ => return Some(finding),
    }
    let lost = lost_files(view, node, failure.at);
    finding.witness.details.extend(lost);
    Some(finding)
}

fn panics_soon(view: &View<'_>, node: NodeId, from: SimTime) -> bool {
    let window = from..=from + Incident::EXIT_WINDOW;
    view.observations().any(|(at, id, observation)| {
        id == node && window.contains(&at) && matches!(observation, Observation::Panicked { .. })
    })
}

/// Returns whether a process crashes or exits with an error soon after the death of a thread. The
/// rules for that exit then apply instead.
fn ends_its_process(view: &View<'_>, death: &Unexpected) -> bool {
    use IncidentKind::{ChildCrash, ClientAssertion, ClientCrash};
    let later = || {
        let entries = view
            .entries()
            .skip_while(|(index, _)| *index <= death.index);
        let entries = entries.map(|(_, entry)| entry);
        entries.take_while(|it| it.t <= death.at + Incident::THREAD_WINDOW)
    };
    let has_exited = later().any(|entry| match &entry.what {
        EntryKind::Node {
            node,
            saw: Observation::Panicked { .. } | Observation::Refused { .. },
        } => death.host == Party::Node(*node),
        _ => false,
    });
    has_exited
        || incidents(later()).any(|(_, host, it)| {
            host == death.host
                && !it.is_expected
                && matches!(it.kind, ChildCrash | ClientCrash | ClientAssertion)
        })
}

/// Counts each node's early exits in a row.
#[derive(Default)]
struct Restarts {
    counts: BTreeMap<NodeId, u32>,
    /// The nodes whose latest boot has ended in an early exit.
    exited: BTreeSet<NodeId>,
    /// The nodes that are down or starting.
    unready: BTreeSet<NodeId>,
}

impl Restarts {
    fn observe(&mut self, node: NodeId, observation: &Observation) {
        match observation {
            Observation::Booted { .. } => self.on_boot(node),
            Observation::Stopped => _ = self.unready.insert(node),
            Observation::Reached { place } if place == "node-ready" => {
                _ = self.unready.remove(&node)
            }
            _ => {}
        }
    }

    fn on_boot(&mut self, node: NodeId) {
        self.unready.insert(node);
        if !self.exited.remove(&node) {
            self.counts.remove(&node);
        }
    }

    /// Returns the node's new count. An exit does not count while the node may be waiting for
    /// another one, unless that one exits early too.
    fn count_exit(&mut self, node: NodeId) -> u32 {
        self.exited.insert(node);
        let may_wait = (self.unready.iter()).any(|it| *it != node && !self.counts.contains_key(it));
        let count = self.counts.entry(node).or_default();
        *count += u32::from(!may_wait);
        *count
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{BootData, DiskHealth, Entry};

    fn saw(node: u32, saw: Observation) -> EntryKind {
        let node = NodeId(node);
        EntryKind::Node { node, saw }
    }

    fn incident(kind: IncidentKind) -> EntryKind {
        let host = Party::Node(NodeId(1));
        let incident = Incident::new(kind, "m".into(), vec![]);
        squall_history::Notice::Incident { host, incident }.into()
    }

    fn verdict(all: &[EntryKind]) -> &'static str {
        let history = Vec::from_iter(all.iter().map(|what| Entry {
            t: SimTime(1),
            what: what.clone(),
        }));
        (crate::no_panic::CHECKER.check)(&View::new(&history)).as_str()
    }

    #[test]
    fn panic_and_fatal_exit_are_violations_but_stop_is_not() {
        for (observation, expect) in [
            (Observation::Stopped, "valid"),
            (
                Observation::Panicked {
                    message: "m".into(),
                },
                "invalid",
            ),
            (Observation::Refused { why: "w".into() }, "invalid"),
        ] {
            assert_eq!(verdict(&[saw(1, observation)]), expect);
        }
    }

    #[test]
    fn a_dead_thread_is_a_violation_unless_its_node_exits_for_a_good_reason() {
        let disk = DiskHealth::Failing;
        let start = [
            saw(1, Observation::Disk { disk }),
            incident(IncidentKind::ThreadCrash),
        ];
        assert_eq!(verdict(&start), "invalid");
        let exit = saw(1, Observation::Refused { why: "w".into() });
        assert_eq!(verdict(&[&start[..], &[exit]].concat()), "valid");
    }

    #[test]
    fn a_restart_loop_needs_consecutive_exits_that_no_other_node_explains() {
        let boot = |node| {
            saw(
                node,
                Observation::Booted {
                    incarnation: 2,
                    data: BootData::Kept,
                },
            )
        };
        let exits = |count| vec![[boot(1), incident(IncidentKind::RestartLoop)]; count].concat();
        assert_eq!(verdict(&exits(5)), "invalid");
        assert_eq!(
            verdict(&[exits(4), vec![boot(1)], exits(4)].concat()),
            "valid"
        );
        assert_eq!(verdict(&[vec![boot(2)], exits(9)].concat()), "valid");
    }

    #[test]
    fn disk_fault_justifies_fatal_exit() {
        let refused = || Observation::Refused { why: "w".into() };
        let disk = |disk| Observation::Disk { disk };
        let boot = || Observation::Booted {
            incarnation: 2,
            data: BootData::Kept,
        };
        for (all, expect) in [
            (
                vec![
                    saw(1, disk(DiskHealth::Damaged)),
                    saw(1, boot()),
                    saw(1, refused()),
                ],
                "valid",
            ),
            (
                vec![saw(2, disk(DiskHealth::Damaged)), saw(1, refused())],
                "invalid",
            ),
            (
                vec![saw(1, disk(DiskHealth::Failing)), saw(1, refused())],
                "valid",
            ),
            (
                vec![
                    saw(1, disk(DiskHealth::Failing)),
                    saw(1, disk(DiskHealth::Sound)),
                    saw(1, refused()),
                ],
                "valid",
            ),
            (
                vec![
                    saw(1, disk(DiskHealth::Failing)),
                    saw(1, boot()),
                    saw(1, refused()),
                ],
                "valid",
            ),
            (
                vec![
                    saw(1, disk(DiskHealth::Failing)),
                    saw(1, disk(DiskHealth::Sound)),
                    saw(1, boot()),
                    saw(1, refused()),
                ],
                "invalid",
            ),
            (
                vec![
                    saw(1, disk(DiskHealth::Damaged)),
                    saw(
                        1,
                        Observation::Panicked {
                            message: "m".into(),
                        },
                    ),
                ],
                "invalid",
            ),
        ] {
            assert_eq!(verdict(&all), expect, "{all:?}");
        }
    }
}
