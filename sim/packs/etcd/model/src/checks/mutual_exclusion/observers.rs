//! Checks the sequence of leaders that is reported to each client that observes an election.

use super::queue::violation;
use crate::{
    checks::Witness,
    ops::{
        CompletedOp, LeaderInfo, Observation, Op, OpId, Output, SimTime, View, WaitQueueOp,
        WaitQueueOutput,
    },
};
use squall_collections::{Lookup, LookupSet};
use std::{collections::BTreeMap, time::Duration};

/// Checks that each observer receives leaders in order, and only values that a candidate sent.
pub(super) fn check_observed_order(
    ops: &[CompletedOp],
    observing: &BTreeMap<OpId, &str>,
    observed: &BTreeMap<OpId, Vec<(SimTime, &LeaderInfo)>>,
) -> Option<Witness> {
    for (op, leaders) in observed {
        let name = observing.get(op)?;
        for pair in leaders.windows(2) {
            let ((_, before), (at, now)) = (pair[0], pair[1]);
            if (now.token, now.revision) < (before.token, before.revision) {
                let text = format!(
                    "{op}, an observer of {name}, received leader {} after the newer leader {}",
                    show(now),
                    show(before)
                );
                return violation("observed-backwards", at, &[*op], text);
            }
        }
    }
    // Every observed value must come from a campaign or a proclamation.
    let announced: LookupSet<(&str, &str)> = ops
        .iter()
        .filter_map(|op| match &op.ask {
            Op::Line(
                WaitQueueOp::Acquire { name, value, .. }
                | WaitQueueOp::Proclaim { name, value, .. },
            ) => Some((name.as_str(), value.as_str())),
            _ => None,
        })
        .collect();
    observed.iter().find_map(|(op, leaders)| {
        let name = observing.get(op)?;
        let (at, led) = leaders
            .iter()
            .find(|(_, led)| !announced.contains(&(*name, led.value.as_str())))?;
        violation(
            "invented-leader",
            *at,
            &[*op],
            format!(
                "{op}, an observer of {name}, received leader {}, but no candidate sent that value",
                show(led)
            ),
        )
    })
}

/// Formats an election leader's value, token and revision for a violation message.
fn show(led: &LeaderInfo) -> String {
    format!(
        "`{}` (token {}, revision {})",
        led.value, led.token, led.revision
    )
}

/// The maximum time by which an election observer may lag and still be required to receive every
/// leader.
const MAX_OBSERVER_LAG: Duration = Duration::from_secs(3);

/// Checks that no election observer skipped a leader or a proclamation (a leader's update of its
/// value) between two consecutive messages.
///
/// An observer may skip to the current leader if the observer lagged, or if a node installed a
/// snapshot or compacted its store in between.
pub(super) fn check_no_skipped_leader(
    view: &View<'_>,
    ops: &[CompletedOp],
    observing: &BTreeMap<OpId, &str>,
    observed: &BTreeMap<OpId, Vec<(SimTime, &LeaderInfo)>>,
    restarts: &LookupSet<(OpId, usize)>,
) -> Option<Witness> {
    struct Announcement<'o> {
        op: &'o CompletedOp,
        token: u64,
        /// The revision at which the leader proclaimed `value`, or `None` if `value` is the one
        /// with which it won the election.
        revision: Option<u64>,
        value: &'o str,
    }
    let mut announced: Lookup<&str, Vec<Announcement<'_>>> = Lookup::default();
    // For each token, the invocation time of its last successful fenced write. It was still the
    // leader then.
    let mut led: Lookup<(&str, u64), SimTime> = Lookup::default();
    for op in ops {
        let (Op::Line(request), Some(Output::Line(output))) = (&op.ask, op.output()) else {
            continue;
        };
        let (token, revision, value) = match (request, output) {
            (
                WaitQueueOp::Proclaim {
                    place: ticket,
                    value,
                    ..
                },
                WaitQueueOutput::Proclaimed,
            ) => (ticket.token, op.position, value.as_str()),
            (WaitQueueOp::Acquire { value, .. }, WaitQueueOutput::Held { place: ticket }) => {
                (ticket.token, None, value.as_str())
            }
            (
                WaitQueueOp::Work {
                    place: ticket,
                    fenced: true,
                    ..
                },
                WaitQueueOutput::Worked { yes: true },
            ) => {
                led.entry((request.name(), ticket.token))
                    .and_modify(|at| *at = op.invoked.max(*at))
                    .or_insert(op.invoked);
                continue;
            }
            _ => continue,
        };
        announced
            .entry(request.name())
            .or_default()
            .push(Announcement {
                op,
                token,
                revision,
                value,
            });
    }
    // A history without node observations is from a real etcd. Its observers query again when a
    // leader leaves, so they may miss a short-lived one.
    let in_order = view.observations().next().is_some();
    let snapshot_times: Vec<SimTime> = view
        .observations()
        .filter(|(_, _, observation)| {
            matches!(
                observation,
                Observation::SnapshotInstalled { .. } | Observation::Forgot { .. }
            )
        })
        .map(|(at, ..)| at)
        .collect();
    observed.iter().find_map(|(op, leaders)| {
        let name = observing.get(op)?;
        let announced = announced.get(name).map_or(&[][..], Vec::as_slice);
        leaders
            .windows(2)
            .enumerate()
            .filter(|(i, _)| !restarts.contains(&(*op, i + 1)))
            .find_map(|(_, pair)| {
                let ((_, before), (at, now)) = (pair[0], pair[1]);
                announced.iter().find_map(|announced| {
                    let (missed, since) = match announced.revision {
                        Some(revision) => {
                            let missed = announced.token == before.token
                                && revision > before.revision
                                && (now.token != before.token || revision < now.revision);
                            (missed, announced.op.invoked)
                        }
                        None => {
                            let last = led.get(&(*name, before.token)).copied().unwrap_or_default();
                            (
                                in_order
                                    && before.token < announced.token
                                    && announced.token < now.token,
                                announced.op.invoked.max(last),
                            )
                        }
                    };
                    if !missed
                        || at > since + MAX_OBSERVER_LAG
                        || snapshot_times
                            .iter()
                            .any(|restarts| (since..=at).contains(restarts))
                    {
                        return None;
                    }
                    let what = match announced.revision {
                        Some(revision) => format!(
                            "token {} proclaiming `{}` at revision {revision}",
                            announced.token, announced.value
                        ),
                        None => format!(
                            "token {} winning the election with `{}`",
                            announced.token, announced.value
                        ),
                    };
                    let text = format!(
                        "{op}, an observer of {name}, received leader {} directly after {}, and \
                     missed {what} ({})",
                        show(now),
                        show(before),
                        announced.op.id
                    );
                    violation("skipped-leader", at, &[announced.op.id, *op], text)
                })
            })
    })
}
