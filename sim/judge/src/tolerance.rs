//! Checks that a cluster which survives the loss of nodes without faults also survives it after them.

use crate::{Verdict, Witness, stored::hosts_in};
use squall_history::{Loss, LossStep, NodeId, Notice, SimTime, View, format_duration, list_nodes};
use std::time::Duration;

/// The kind of this violation of `liveness`.
pub const LOST_TOLERANCE: &str = "lost-tolerance";

/// The kind of the violation of `liveness` that a stated tolerance does not hold even without faults.
pub const NOT_TOLERATED: &str = "not-tolerated";

/// The kinds of violation that a [`Notice::Cured`] of an earlier release can have.
const CURABLE: [&str; 4] = [
    LOST_TOLERANCE,
    "not-rejoined",
    "lagging-replica",
    "dead-replica",
];

pub(crate) fn check_tolerance(view: &View<'_>) -> Verdict {
    let mut undecided = Vec::new();
    let mut stalls = Vec::new();
    for (_, entry) in view.entries() {
        let (loss, step) = match entry.what.notice() {
            Some(Notice::Loss { loss, step }) => (loss, *step),
            Some(Notice::Cured { at, kind, summary }) => return cured(*at, kind, summary),
            _ => continue,
        };
        // The engine concludes every stall. By itself one shows nothing, because many clusters
        // need all their nodes.
        if matches!(step, LossStep::Stalled(_)) {
            stalls.push((loss, entry.t));
        }
        let stall = stalls.iter().find(|(stalled, _)| *stalled == loss);
        let at = stall.map_or(entry.t, |(_, at)| *at);
        if let Some(summary) = describe_lost_tolerance(loss, step) {
            let witness = Witness::new(LOST_TOLERANCE, at, vec![], summary);
            return witness
                .with_nodes(suspects(loss))
                .with_nodes(loss.lost.iter().copied())
                .into();
        } else if step == LossStep::Disproved {
            let summary = format!(
                "the cluster does not tolerate the loss of {}, although `tolerates` states that it \
                 does: no write succeeded, even in a run without other faults. A fault only prompts that test",
                list_nodes(&loss.lost)
            );
            let witness = Witness::new(NOT_TOLERATED, at, vec![], summary);
            return witness.with_nodes(loss.lost.iter().copied()).into();
        } else if step == LossStep::Undecided {
            undecided.push(loss);
        }
    }
    undecided.first().map_or(Verdict::Valid, |loss| {
        Verdict::Unknown(format!(
            "after the faults, no write succeeded without {}, and no further run has shown whether \
             the cluster survives that loss otherwise. If it does not, declare `tolerates: 0`",
            list_nodes(&loss.lost)
        ))
    })
}

/// Returns the violation of a rerun whose faults end at the time `at`.
fn cured(at: SimTime, kind: &str, summary: &str) -> Verdict {
    let hosts = hosts_in(summary);
    let summary = format!(
        "{summary}. That was found with only the faults before {at}, because later ones can cure a node"
    );
    match CURABLE.iter().find(|it| **it == kind) {
        Some(kind) => Witness::new(kind, at, vec![], summary)
            .with_hosts(hosts)
            .into(),
        None => Verdict::Unknown(summary),
    }
}

/// Returns the summary of the violation that `step` shows, if it shows one.
fn describe_lost_tolerance(loss: &Loss, step: LossStep) -> Option<String> {
    let LossStep::Stuck(wait) = step else {
        return None;
    };
    Some(summary(loss, Duration::from_nanos(wait)))
}

/// Returns the nodes of which one seems not to have rejoined.
fn suspects(loss: &Loss) -> Vec<NodeId> {
    let needed = loss.needed.iter().copied();
    needed.filter(|node| Some(*node) != loss.leader).collect()
}

fn summary(loss: &Loss, wait: Duration) -> String {
    let suspects = suspects(loss);
    let cause = match suspects.len() {
        1 => list_nodes(&suspects),
        _ => format!("one of {}", list_nodes(&suspects)),
    };
    let effect = if loss.has_leader() {
        "seems unable to take over"
    } else {
        "seems not to have rejoined"
    };
    format!(
        "{cause} {effect}, since the cluster no longer survives the loss of {}: no \
         write succeeded in a rerun that waited {}, although one does in a run without faults",
        list_nodes(&loss.lost),
        format_duration(wait)
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::with_listed_nodes;
    use squall_history::Entry;

    #[test]
    fn only_the_conclusion_of_a_stalled_trial_counts() {
        use LossStep::*;
        let entry = |(lost, step): &(u32, LossStep)| {
            let loss = Loss {
                lost: vec![NodeId(*lost)],
                needed: vec![NodeId(1)],
                leader: None,
            };
            Entry {
                t: SimTime(1),
                what: Notice::Loss { loss, step: *step }.into(),
            }
        };
        for (steps, expected) in [
            (&[(2, Began), (2, Survived(1))][..], "valid"),
            (&[(2, Stalled(1))], "valid"),
            (&[(2, Stalled(1)), (2, Failover(2))], "valid"),
            (&[(2, Stalled(1)), (2, Undecided)], "unknown"),
            (&[(2, Stalled(1)), (2, NotTolerated)], "valid"),
            (&[(2, Stalled(1)), (2, Disproved)], "invalid"),
            (&[(2, Stalled(1)), (2, Late(2))], "valid"),
            (
                &[
                    (2, Stalled(1)),
                    (3, Stalled(1)),
                    (2, NotCaused),
                    (3, Undecided),
                ],
                "unknown",
            ),
            (
                &[(2, Stalled(1)), (3, Stalled(1)), (3, Stuck(2))],
                "invalid",
            ),
        ] {
            let history = Vec::from_iter(steps.iter().map(entry));
            let verdict = with_listed_nodes(check_tolerance(&View::new(&history)));
            assert_eq!(verdict.as_str(), expected, "{steps:?}");
        }
    }
}
