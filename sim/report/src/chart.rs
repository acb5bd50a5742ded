//! Converts a run into the timeline data that the HTML page and the Chrome trace draw.

use crate::{
    RunReport,
    bands::bands,
    impact::{Impact, ImpactKind, describe as describe_effect, impacts},
    names::NodeNames,
    node_log::{describe, host_of},
    plain::one_line,
    states::changes,
    suspects::suspects,
    trace::describe_named_event,
};
use serde::Serialize;
use squall_collections::DynSort;
use squall_history::{
    ClientId, CompletedOp, Entry, EntryKind, NodeId, Observation, OpEnd, Party, SimTime, View,
    target_nodes,
};
use squall_judge::{Verdict, Witness};
use squall_wire::{Destination, TraceEvent};
use std::{collections::BTreeMap, time::Duration};

/// The maximum number of characters in a request, a response or a description.
const TEXT_MAX: usize = 120;

/// The maximum number of characters in a traced message. It exceeds `TEXT_MAX`, because the
/// relevant part of a message may follow a header.
const MESSAGE_MAX: usize = 600;

/// An operation, as (client, request, start, duration, outcome, response, node).
///
/// The outcome is 0 for ok, 1 for failed and 2 for unknown. The node is 0 if the client did not
/// report it.
pub(crate) type OpRow = (u32, String, u64, u64, u8, String, u32);

/// The timeline data of a run, which `page.js` reads as JSON. Times are in microseconds.
#[derive(Serialize)]
pub(crate) struct Chart {
    pub(crate) last: u64,
    /// Each node's state changes, as (time, state symbol, term).
    pub(crate) nodes: BTreeMap<NodeId, Vec<(u64, char, Option<u64>)>>,
    pub(crate) ops: Vec<OpRow>,
    /// The faults, as (id, description, start, end).
    pub(crate) faults: Vec<(String, String, u64, u64)>,
    /// The effects of faults on nodes and clients, as (target, kind of effect, fault, description,
    /// start, end).
    pub(crate) impacts: Vec<(String, ImpactKind, String, String, u64, u64)>,
    /// For each violation in `broken`, the time window that shows the violation and the fault most
    /// likely to have triggered it.
    pub(crate) windows: Vec<(u64, u64)>,
    /// The periods in which a resource, such as a lock or a shard, had one owner, as (resource,
    /// owner, start, end).
    pub(crate) owners: Vec<(String, String, u64, u64)>,
    /// The nodes' observations and the faults' effects in order, as (time, node, description). The
    /// node is 0 for an effect. Frequent observations, such as log appends, are included only
    /// shortly before a violation.
    pub(crate) told: Vec<(u64, u32, String)>,
    /// The violations, as (time, indexes of the witness's operations in `ops`).
    pub(crate) broken: Vec<(u64, Vec<usize>)>,
    /// The occurrences of each named event, as (time, node). The node is 0 if the occurrence is not
    /// tied to a node.
    pub(crate) events: BTreeMap<&'static str, Vec<(u64, u32)>>,
    /// The traced messages, syncs, timers and log lines, in order.
    pub(crate) messages: Vec<MessageRow>,
    /// The names of the nodes. All other fields refer to nodes by id, except in descriptions.
    pub(crate) names: NodeNames,
}

/// A traced message, disk sync, timer or log line, as (sender, receiver, time sent, time of
/// arrival, index of the row that caused it, text).
///
/// For a disk sync, the receiver equals the sender. For a timer or a log line, the receiver is
/// empty.
pub(crate) type MessageRow = (String, String, u64, Option<u64>, Option<usize>, String);

fn micros(at: SimTime) -> u64 {
    at.0 / 1_000
}

/// Returns each violation with its checker's name. The earliest comes first, because it may have
/// caused the others.
pub(crate) fn sorted_violations(report: &RunReport) -> Vec<(&'static str, &Witness)> {
    by_time(&report.verdicts)
}

/// Like [`sorted_violations`], for the rows of a report.
pub(crate) fn by_time<'v>(
    verdicts: &'v [(&'static str, Verdict)],
) -> Vec<(&'static str, &'v Witness)> {
    let all = verdicts
        .iter()
        .filter_map(|(checker, verdict)| match verdict {
            Verdict::Invalid(witness) => Some((*checker, &**witness)),
            Verdict::Valid | Verdict::Unknown(_) => None,
        });
    let mut all: Vec<_> = all.collect();
    all.dyn_sort_by_key(|(_, witness)| witness.at);
    all
}

fn rows(history: &[Entry], ops: &[CompletedOp], last: SimTime) -> Vec<OpRow> {
    let (targets, mut why) = (target_nodes(history), BTreeMap::new());
    for entry in history {
        if let EntryKind::Fail { op, why: words, .. } | EntryKind::Info { op, why: words } =
            &entry.what
        {
            why.insert(*op, (entry.t, words.as_str()));
        }
    }
    let row = |op: &CompletedOp| {
        let error = why.get(&op.id).copied();
        let (to, outcome, response) = match &op.end {
            OpEnd::Ok(at, output) => (
                *at,
                0,
                format!(
                    "{output}{}",
                    op.position
                        .map_or(String::new(), |position| format!(" @{position}"))
                ),
            ),
            OpEnd::Fail(at) => (
                *at,
                1,
                error.map_or(String::new(), |(_, why)| why.to_string()),
            ),
            OpEnd::Open => error.map_or((last, 2, String::new()), |(at, why)| {
                (at, 2, why.to_string())
            }),
        };
        let node = targets.get(&op.id).map_or(0, |node| node.0);
        let ClientId(client) = op.client;
        let [request, response] =
            [op.ask.to_string(), response].map(|text| one_line(&text, TEXT_MAX));
        (
            client,
            request,
            micros(op.invoked),
            micros(to) - micros(op.invoked),
            outcome,
            response,
            node,
        )
    };
    ops.iter().map(row).collect()
}

/// The period before a violation in which every observation is listed.
const DETAIL_WINDOW: Duration = Duration::from_millis(500);
/// The maximum number of observations and effects listed, not counting those within `DETAIL_WINDOW`
/// before a violation.
const LINES_MAX: usize = 2_000;

/// Returns whether nodes produce this observation constantly in normal operation.
fn is_routine(observation: &Observation) -> bool {
    match observation {
        Observation::Group {
            saw: observation, ..
        } => is_routine(observation),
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

fn message_row(event: &TraceEvent, names: &NodeNames) -> MessageRow {
    let to = match event.to {
        Destination::Host(party) => party.to_string(),
        Destination::Disk => event.from.to_string(),
        Destination::Clock | Destination::Log => String::new(),
    };
    (
        event.from.to_string(),
        to,
        micros(event.at),
        event.arrived.map(micros),
        event.because,
        one_line(&describe_named_event(event, names), MESSAGE_MAX),
    )
}

fn event_log(report: &RunReport, history: &[Entry], names: &NodeNames) -> Vec<(u64, u32, String)> {
    let all = sorted_violations(report);
    let is_near = |at: SimTime| {
        all.iter()
            .any(|(_, witness)| at <= witness.at && witness.at.since(at) <= DETAIL_WINDOW)
    };
    let line = |entry: &Entry| match &entry.what {
        EntryKind::Node {
            node,
            saw: observation,
        } if !is_routine(observation) || is_near(entry.t) => Some((node.0, describe(observation))),
        EntryKind::Notice(notice) => Some(match host_of(notice)? {
            Party::Node(node) => (node.0, notice.to_string()),
            Party::Client(client) => (0, format!("{client} {notice}")),
        }),
        EntryKind::Effect(effect) => Some((
            0,
            format!(
                "[{}] {}",
                effect.fault.id,
                names.apply(&describe_effect(effect))
            ),
        )),
        _ => None,
    };
    let (mut lines, mut others) = (vec![], 0);
    for (entry, (actor, what)) in history
        .iter()
        .filter_map(|entry| Some((entry, line(entry)?)))
    {
        others += usize::from(!is_near(entry.t));
        if others <= LINES_MAX || is_near(entry.t) {
            lines.push((micros(entry.t), actor, one_line(&what, TEXT_MAX)));
        } else if others == LINES_MAX + 1 {
            lines.push((
                micros(entry.t),
                0,
                "(from here on, only events shortly before a violation are listed; see the nodes' \
                 logs for the rest)"
                    .to_string(),
            ));
        }
    }
    lines
}

/// The maximum number of occurrences shown for each event.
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

/// The maximum number of ownership periods, such as a client holding a lock, that the chart shows.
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

/// The maximum age of a fault that a violation's chart window is widened to include. The age is
/// measured from the start of the fault to the violation.
const TRIGGER_REACH: Duration = Duration::from_secs(30);

fn window(ops: &[CompletedOp], impacts: &[Impact<'_>], witness: &Witness) -> (u64, u64) {
    let completed = ops
        .iter()
        .filter(|op| op.end != OpEnd::Open && witness.ops.contains(&op.id));
    let mut from = completed
        .map(|op| op.invoked)
        .min()
        .unwrap_or(witness.at - Duration::from_secs(2))
        .min(witness.at);
    // An active fault is visible in any window, and widening it would make the operations too
    // narrow to see.
    let trigger = suspects(impacts, witness.at).into_iter().next();
    if let Some(trigger) = trigger.filter(|trigger| {
        trigger.to_ns.is_some() && witness.at.since(SimTime(trigger.from_ns)) <= TRIGGER_REACH
    }) {
        from = from.min(SimTime(trigger.from_ns));
    }
    let margin = (witness.at.since(from) / 5).max(Duration::from_millis(10));
    (micros(from - margin), micros(witness.at + margin))
}

/// Builds the timeline data of a run.
pub(crate) fn chart(report: &RunReport, history: &[Entry]) -> Chart {
    named_chart(report, history, &NodeNames::default())
}

/// Like [`chart`], but the descriptions of faults and messages use `names`.
pub(crate) fn named_chart(report: &RunReport, history: &[Entry], names: &NodeNames) -> Chart {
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
            one_line(&names.apply(&text), TEXT_MAX),
            micros(from),
            micros(to),
        )
    };
    let view = View::new(history);
    let ops = view.ops();
    let op_indexes = |witness: &Witness| {
        (0..ops.len())
            .filter(|at| witness.ops.contains(&ops[*at].id))
            .collect()
    };
    let impacts = impacts(history);
    let on_lanes = |impact: &Impact<'_>| -> Vec<_> {
        let (fault, text) = (
            one_line(&impact.fault().id, TEXT_MAX),
            one_line(&names.apply(&describe_effect(impact.effect)), TEXT_MAX),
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
        windows: sorted_violations(report)
            .into_iter()
            .map(|(_, witness)| window(ops, &impacts, witness))
            .collect(),
        last: micros(last).max(1),
        nodes,
        ops: rows(history, ops, last),
        faults: bands(history, SimTime(0), last)
            .into_iter()
            .map(fault)
            .collect(),
        owners: owners(report, &view),
        told: event_log(report, history, names),
        events: events(history),
        messages: Vec::from_iter(report.told.iter().map(|it| message_row(it, names))),
        names: names.clone(),
        broken: sorted_violations(report)
            .into_iter()
            .map(|(_, witness)| (micros(witness.at), op_indexes(witness)))
            .collect(),
    }
}
