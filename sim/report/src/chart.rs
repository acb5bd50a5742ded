//! A run as lanes over time, for whatever draws them: a page, a trace.

use crate::{
    RunReport,
    bands::bands,
    impact::{Impact, ImpactKind, describe as describe_effect, impacts},
    node_log::describe,
    plain::one_line,
    states::changes,
    suspects::{involved_nodes, suspects},
    trace::in_short,
};
use serde::Serialize;
use squall_history::{
    ClientId, CompletedOp, Entry, EntryKind, NodeId, Observation, OpEnd, SimTime, View, asked_nodes,
};
use squall_judge::{Verdict, Witness};
use squall_wire::{To, Told};
use std::{collections::BTreeMap, time::Duration};

/// No more characters are kept of what was asked, and of what was answered.
const TEXT_MAX: usize = 120;

/// And of a message: what matters may stand behind a header.
const MESSAGE_MAX: usize = 600;

/// An operation: its client, what was asked, when, how long it took, how it ended (answered, refused, of unknown outcome), the answer, and
/// the node (0: nobody knows).
pub(crate) type Row = (u32, String, u64, u64, u8, String, u32);

/// A run, as it can be drawn. Times are microseconds.
#[derive(Serialize)]
pub(crate) struct Chart {
    pub(crate) last: u64,
    /// Each node, and when it became what, in which term.
    pub(crate) nodes: BTreeMap<NodeId, Vec<(u64, char, Option<u64>)>>,
    /// How far each node was, and when: the last change that it had applied, and the last one that it knew to be committed.
    pub(crate) progress: BTreeMap<NodeId, Vec<(u64, u64, u64)>>,
    pub(crate) ops: Vec<Row>,
    /// Name, what it did, from when to when.
    pub(crate) faults: Vec<(String, String, u64, u64)>,
    /// The effects of faults on nodes and clients: the target, the kind, the fault, a description, the start and the end.
    pub(crate) impacts: Vec<(String, ImpactKind, String, String, u64, u64)>,
    /// For each entry of `broken`, the time window that shows the violation and its likeliest trigger.
    pub(crate) windows: Vec<(u64, u64)>,
    /// What was owned, by whom, from when to when.
    pub(crate) owners: Vec<(String, String, u64, u64)>,
    /// What nodes did (0: what was done to them), in order: when, who, what. What each does many times a second is told only shortly before a
    /// promise is broken.
    pub(crate) told: Vec<(u64, u32, String)>,
    /// When a promise was broken, and the places of the operations that show it.
    pub(crate) broken: Vec<(u64, Vec<usize>)>,
    /// By its name, when each event happened, and on which node (0: on none).
    pub(crate) events: BTreeMap<&'static str, Vec<(u64, u32)>>,
    /// Messages, syncs, timers and logs, in order.
    pub(crate) messages: Vec<Heard>,
}

/// What a host said: from whom, to whom (itself: its disk; nobody: its log, its clock), when, when it arrived, what led to it, and what it was.
pub(crate) type Heard = (String, String, u64, Option<u64>, Option<usize>, String);

fn micros(at: SimTime) -> u64 {
    at.0 / 1_000
}

/// The promises that were broken, each with the checker that says so; the earliest first, since the others may follow from that.
pub(crate) fn broken(report: &RunReport) -> Vec<(&'static str, &Witness)> {
    let broken = report
        .verdicts
        .iter()
        .filter_map(|(checker, verdict)| match verdict {
            Verdict::Invalid(witness) => Some((*checker, &**witness)),
            Verdict::Valid | Verdict::Unknown(_) => None,
        });
    let mut broken: Vec<_> = broken.collect();
    broken.sort_by_key(|(_, witness)| witness.at);
    broken
}

fn rows(history: &[Entry], ops: &[CompletedOp], last: SimTime) -> Vec<Row> {
    let (asked, mut why) = (asked_nodes(history), BTreeMap::new());
    for entry in history {
        if let EntryKind::Fail { op, why: words, .. } | EntryKind::Info { op, why: words } =
            &entry.what
        {
            why.insert(*op, (entry.t, words.as_str()));
        }
    }
    let row = |op: &CompletedOp| {
        let told = why.get(&op.id).copied();
        let (to, how, answer) = match &op.end {
            OpEnd::Ok(at, output) => (
                *at,
                0,
                format!(
                    "{output}{}",
                    op.position
                        .map_or(String::new(), |place| format!(" @{place}"))
                ),
            ),
            OpEnd::Fail(at) => (
                *at,
                1,
                told.map_or(String::new(), |(_, why)| why.to_string()),
            ),
            OpEnd::Open => told.map_or((last, 2, String::new()), |(at, why)| {
                (at, 2, why.to_string())
            }),
        };
        let node = asked.get(&op.id).map_or(0, |node| node.0);
        let ClientId(client) = op.client;
        let [ask, answer] = [op.ask.to_string(), answer].map(|text| one_line(&text, TEXT_MAX));
        (
            client,
            ask,
            micros(op.invoked),
            micros(to) - micros(op.invoked),
            how,
            answer,
            node,
        )
    };
    ops.iter().map(row).collect()
}

/// For so long before a violation everything is told; of the rest, no more lines than that.
const IN_FULL: Duration = Duration::from_millis(500);
const LINES_MAX: usize = 2_000;

/// Whether every operation makes nodes do it.
fn is_routine(saw: &Observation) -> bool {
    match saw {
        Observation::Group { saw, .. } => is_routine(saw),
        Observation::Append { .. }
        | Observation::Synced { .. }
        | Observation::Commit { .. }
        | Observation::Apply { .. } => true,
        Observation::Reached { .. }
        | Observation::Failpoint { .. }
        | Observation::ClockBound { .. } => true,
        _ => false,
    }
}

fn heard(told: &Told) -> Heard {
    let to = match told.to {
        To::Host(party) => party.to_string(),
        To::Disk => told.from.to_string(),
        To::Clock | To::Log => String::new(),
    };
    (
        told.from.to_string(),
        to,
        micros(told.at),
        told.arrived.map(micros),
        told.because,
        one_line(&in_short(told), MESSAGE_MAX),
    )
}

fn told(report: &RunReport, history: &[Entry]) -> Vec<(u64, u32, String)> {
    let broken = broken(report);
    let is_near = |at: SimTime| {
        broken
            .iter()
            .any(|(_, witness)| at <= witness.at && witness.at.since(at) <= IN_FULL)
    };
    let line = |entry: &Entry| match &entry.what {
        EntryKind::Node { node, saw } if !is_routine(saw) || is_near(entry.t) => {
            Some((node.0, describe(saw)))
        }
        EntryKind::Effect(effect) => Some((
            0,
            format!("[{}] {}", effect.fault.id, describe_effect(effect)),
        )),
        _ => None,
    };
    let (mut lines, mut others) = (vec![], 0);
    for (entry, (who, what)) in history
        .iter()
        .filter_map(|entry| Some((entry, line(entry)?)))
    {
        others += usize::from(!is_near(entry.t));
        if others <= LINES_MAX || is_near(entry.t) {
            lines.push((micros(entry.t), who, one_line(&what, TEXT_MAX)));
        } else if others == LINES_MAX + 1 {
            lines.push((
                micros(entry.t),
                0,
                "(later events are only in the nodes' logs, unless they shortly precede a violation)".to_string(),
            ));
        }
    }
    lines
}

/// No more places of a node are kept.
const PLACES_MAX: usize = 2_000;

fn progress(history: &[Entry]) -> BTreeMap<NodeId, Vec<(u64, u64, u64)>> {
    let mut all: BTreeMap<NodeId, Vec<(u64, u64, u64)>> = BTreeMap::new();
    for entry in history {
        let EntryKind::Node { node, saw } = &entry.what else {
            continue;
        };
        let places = all.entry(*node).or_default();
        let (_, applied, committed) = places.last().copied().unwrap_or_default();
        let now = match saw {
            Observation::Booted { .. } => (0, 0),
            Observation::Apply { first, state } => {
                (first + (state.len() as u64).max(1) - 1, committed)
            }
            Observation::Commit { index, .. } => (applied, *index),
            Observation::SnapshotInstalled { index, .. } | Observation::Restored { index, .. } => {
                (*index, committed.max(*index))
            }
            _ => continue,
        };
        places.push((micros(entry.t), now.0, now.1));
    }
    for places in all.values_mut() {
        // The last one of each few.
        let every = places.len().div_ceil(PLACES_MAX).max(1);
        *places = places
            .chunks(every)
            .filter_map(|few| few.last().copied())
            .collect();
    }
    all.retain(|_, places| {
        places
            .iter()
            .any(|(_, applied, committed)| applied + committed > 0)
    });
    all
}

/// Of an event that happens all the time, so many are shown.
const EVENTS_MAX: usize = 500;

fn events(history: &[Entry]) -> BTreeMap<&'static str, Vec<(u64, u32)>> {
    let mut events: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for entry in history {
        let EntryKind::Event { event, node } = &entry.what else {
            continue;
        };
        let all = events.entry(event.name()).or_default();
        if all.len() < EVENTS_MAX {
            all.push((micros(entry.t), node.map_or(0, |node| node.0)));
        }
    }
    events
}

/// No more is kept of what was owned.
const OWNED_MAX: usize = 2_000;

fn owners(report: &RunReport, view: &View<'_>) -> Vec<(String, String, u64, u64)> {
    let text = |text: &str| one_line(text, TEXT_MAX);
    let all = (report.owners)(view).into_iter().take(OWNED_MAX);
    all.map(|own| {
        (
            text(&own.what),
            text(&own.owner),
            micros(own.from),
            micros(own.to),
        )
    })
    .collect()
}

/// How far the window of a violation reaches back to include the start of a fault that has ended.
const TRIGGER_REACH: Duration = Duration::from_secs(30);

fn window(
    history: &[Entry],
    ops: &[CompletedOp],
    impacts: &[Impact<'_>],
    witness: &Witness,
) -> (u64, u64) {
    let completed = ops
        .iter()
        .filter(|op| op.end != OpEnd::Open && witness.ops.contains(&op.id));
    let mut from = completed
        .map(|op| op.invoked)
        .min()
        .unwrap_or(witness.at - Duration::from_secs(2))
        .min(witness.at);
    // An active fault is visible in any window, and widening it would make the operations too narrow to see.
    let trigger = suspects(impacts, witness.at, &involved_nodes(history, witness))
        .into_iter()
        .next();
    if let Some(trigger) = trigger.filter(|trigger| {
        trigger.to_ns.is_some() && witness.at.since(SimTime(trigger.from_ns)) <= TRIGGER_REACH
    }) {
        from = from.min(SimTime(trigger.from_ns));
    }
    let margin = (witness.at.since(from) / 5).max(Duration::from_millis(10));
    (micros(from - margin), micros(witness.at + margin))
}

/// What there is to draw of a run.
pub(crate) fn chart(report: &RunReport, history: &[Entry]) -> Chart {
    let last = history.last().map_or(SimTime(1), |entry| entry.t);
    let mut nodes: BTreeMap<NodeId, Vec<_>> = BTreeMap::new();
    for (at, node, state, term) in changes(history) {
        nodes
            .entry(node)
            .or_default()
            .push((micros(at), state, term));
    }
    let fault = |(name, text, from, to): (String, String, SimTime, SimTime)| {
        (
            one_line(&name, TEXT_MAX),
            one_line(&text, TEXT_MAX),
            micros(from),
            micros(to),
        )
    };
    let view = View::new(history);
    let ops = view.ops();
    let places = |witness: &Witness| {
        (0..ops.len())
            .filter(|at| witness.ops.contains(&ops[*at].id))
            .collect()
    };
    let impacts = impacts(history);
    let on_lanes = |impact: &Impact<'_>| -> Vec<_> {
        let (fault, text) = (
            one_line(&impact.fault().id, TEXT_MAX),
            one_line(&describe_effect(impact.effect), TEXT_MAX),
        );
        let (from, to) = (micros(impact.from), micros(impact.to.unwrap_or(last)));
        impact
            .targets
            .iter()
            .map(|target| {
                (
                    target.to_string(),
                    impact.kind,
                    fault.clone(),
                    text.clone(),
                    from,
                    to,
                )
            })
            .collect()
    };
    Chart {
        impacts: impacts.iter().flat_map(on_lanes).collect(),
        windows: broken(report)
            .into_iter()
            .map(|(_, witness)| window(history, ops, &impacts, witness))
            .collect(),
        last: micros(last).max(1),
        nodes,
        progress: progress(history),
        ops: rows(history, ops, last),
        faults: bands(history, SimTime(0), last)
            .into_iter()
            .map(fault)
            .collect(),
        owners: owners(report, &view),
        told: told(report, history),
        events: events(history),
        messages: report.told.iter().map(heard).collect(),
        broken: broken(report)
            .into_iter()
            .map(|(_, witness)| (micros(witness.at), places(witness)))
            .collect(),
    }
}
