//! The `no-panic` checker: no node panics, or exits with a fatal error for no good reason, and
//! no program has an unexpected [`Incident`].
//!
//! A node may exit because it cannot trust its disk or its log. This is correct if the disk was
//! damaged or returned errors, and a violation otherwise. The checker cannot detect a node that
//! should have exited but continued. Other checkers detect the consequences of that.

use crate::{
    Checker, Verdict, Witness,
    disk_errors::DiskErrors,
    exit_details::{exit_violation, lost_files},
};
use squall_history::{Incident, IncidentKind, NodeId, Observation, OpEnd, Party, SimTime, View};
use std::collections::{BTreeMap, BTreeSet};

/// The number of early exits in a row that make a restart loop.
const LOOP_EXITS: u32 = 5;

pub(crate) const CHECKER: Checker = Checker {
    name: "no-panic",
    client_side: false,
    prefix: true,
    about: "no node panics, and no node with a healthy disk exits with an error",
    applies: &|view| view.observations().next().is_some(),
    check: &check,
};

/// Returns whether a run needs this checker even if its scenario lists only others.
pub(crate) fn is_required(view: &View<'_>) -> bool {
    let mut incidents = view
        .observations()
        .filter_map(|(_, _, it)| Incident::of(it));
    incidents.any(|it| {
        !it.is_expected
            && matches!(
                it.kind,
                IncidentKind::Assertion
                    | IncidentKind::InvalidMessage
                    | IncidentKind::UnclearFailure
            )
    })
}

/// Reports failed assertions first, because they name a bug in the service's own words.
fn check(view: &View<'_>) -> Verdict {
    let mut doubt = None;
    for (at, node, observation) in view.observations() {
        let Some(incident) = Incident::of(observation).filter(|it| !it.is_expected) else {
            continue;
        };
        let summary = format!("{} {incident}", Incident::host(node, observation));
        if matches!(
            incident.kind,
            IncidentKind::InvalidMessage | IncidentKind::UnclearFailure
        ) {
            doubt.get_or_insert(summary);
        } else if incident.kind == IncidentKind::Assertion {
            let mut witness = Witness::new(incident.kind.name(), at, vec![], summary);
            witness.details = incident.output;
            if let Some(verdict) = Verdict::from(witness).unless_set_aside() {
                return verdict;
            }
        }
    }
    match (check_processes(view), doubt) {
        (Verdict::Valid, Some(reason)) => Verdict::Unknown(reason),
        (verdict, _) => verdict,
    }
}

fn check_processes(view: &View<'_>) -> Verdict {
    let (mut disks, mut restarts) = (DiskErrors::default(), Restarts::default());
    // The exit with which a sanitizer ends a program is not a second violation.
    let mut sanitizer_exits: BTreeMap<Party, SimTime> = BTreeMap::new();
    for (at, node, observation) in view.observations() {
        disks.observe(node, observation);
        restarts.observe(node, observation);
        let follows_report = || {
            sanitizer_exits
                .get(&Party::Node(node))
                .is_some_and(|until| at <= *until)
        };
        let verdict = match observation {
            Observation::Panicked { message } => exit_violation(
                view,
                "panic",
                (at, node),
                format!("{node} panicked: {message}"),
            ),
            Observation::Refused { why } if !disks.justifies_exit(node) && !follows_report() => {
                exit_violation(
                    view,
                    "refusal",
                    (at, node),
                    format!("{node} exited with an error: {why}"),
                )
            }
            Observation::State { .. } => {
                let Some(witness) = incident(view, &mut restarts, (at, node, observation)) else {
                    continue;
                };
                if witness.kind == IncidentKind::Sanitizer.name() {
                    sanitizer_exits.insert(
                        Incident::host(node, observation),
                        at + Incident::EXIT_WINDOW,
                    );
                }
                Verdict::Invalid(Box::new(witness))
            }
            _ => continue,
        };
        if let Some(verdict) = verdict.unless_set_aside() {
            return verdict;
        }
    }
    Verdict::Valid
}

/// Returns a witness if the observation is an incident that counts as a violation.
fn incident(
    view: &View<'_>,
    restarts: &mut Restarts,
    (at, node, observation): (SimTime, NodeId, &Observation),
) -> Option<Witness> {
    let incident = Incident::of(observation).filter(|it| !it.is_expected)?;
    let summary = match incident.kind {
        IncidentKind::Unfinished | IncidentKind::UnclearFailure | IncidentKind::ExitNote => {
            return None;
        }
        IncidentKind::Assertion | IncidentKind::InvalidMessage | IncidentKind::Aborted => {
            return None;
        }
        IncidentKind::RestartLoop if restarts.count_exit(node) < LOOP_EXITS => return None,
        IncidentKind::RestartLoop => format!(
            "{node} exited soon after each of {LOOP_EXITS} starts in a row: {}",
            incident.message
        ),
        // A wrapper script passes on the crash of its server, which is then the node's panic.
        IncidentKind::ChildCrash if incident.client.is_none() && panics_soon(view, node, at) => {
            return None;
        }
        _ => format!("{} {incident}", Incident::host(node, observation)),
    };
    let ops = if incident.kind == IncidentKind::FailedCommand {
        view.ops()
    } else {
        &[]
    };
    let failed = ops
        .iter()
        .filter(|op| Some(op.client) == incident.client && op.end == OpEnd::Fail(at));
    let mut details = incident.output;
    if incident.client.is_none()
        && matches!(
            incident.kind,
            IncidentKind::ChildCrash | IncidentKind::RestartLoop
        )
    {
        details.extend(lost_files(view, node, at));
    }
    Some(Witness {
        kind: incident.kind.name(),
        summary,
        details,
        at,
        ops: failed.map(|op| op.id).collect(),
        surviving: vec![],
    })
}

fn panics_soon(view: &View<'_>, node: NodeId, from: SimTime) -> bool {
    let window = from..=from + Incident::EXIT_WINDOW;
    view.observations().any(|(at, id, observation)| {
        id == node && window.contains(&at) && matches!(observation, Observation::Panicked { .. })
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
    use squall_history::{BootData, DiskHealth, Entry, EntryKind, NodeId, SimTime};

    fn verdict(all: &[(u32, Observation)]) -> &'static str {
        let history: Vec<Entry> = all
            .iter()
            .map(|(node, observation)| Entry {
                t: SimTime(1),
                what: EntryKind::Node {
                    node: NodeId(*node),
                    saw: observation.clone(),
                },
            })
            .collect();
        check(&View::new(&history)).as_str()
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
            assert_eq!(verdict(&[(1, observation)]), expect);
        }
    }

    #[test]
    fn a_restart_loop_needs_consecutive_exits_that_no_other_node_explains() {
        let boot = |node| {
            (
                node,
                Observation::Booted {
                    incarnation: 2,
                    data: BootData::Kept,
                },
            )
        };
        let exit = Incident::new(IncidentKind::RestartLoop, "m".into(), vec![]);
        let exits = |count| vec![[boot(1), (1, exit.clone().into())]; count].concat();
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
                vec![(1, disk(DiskHealth::Damaged)), (1, boot()), (1, refused())],
                "valid",
            ),
            (
                vec![(2, disk(DiskHealth::Damaged)), (1, refused())],
                "invalid",
            ),
            (
                vec![(1, disk(DiskHealth::Failing)), (1, refused())],
                "valid",
            ),
            (
                vec![
                    (1, disk(DiskHealth::Failing)),
                    (1, disk(DiskHealth::Sound)),
                    (1, refused()),
                ],
                "valid",
            ),
            (
                vec![(1, disk(DiskHealth::Failing)), (1, boot()), (1, refused())],
                "valid",
            ),
            (
                vec![
                    (1, disk(DiskHealth::Failing)),
                    (1, disk(DiskHealth::Sound)),
                    (1, boot()),
                    (1, refused()),
                ],
                "invalid",
            ),
            (
                vec![
                    (1, disk(DiskHealth::Damaged)),
                    (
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
