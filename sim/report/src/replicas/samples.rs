//! Encodes the states of replicas compactly, so that a page can draw them at any time.
//!
//! A state is a *shape*, which changes rarely and is stored once, and four indexes. Every change of a
//! shape is kept. So are the states at elections, and the changes shortly before a violation. Of the
//! other changes in a long run, only each node's last one in each interval is kept.

use super::{
    figure::COLUMNS_MAX,
    replay::{Change, Replicas},
    state::{ReadTimes, Replica},
};
use crate::names::NodeNames;
use serde::Serialize;
use squall_history::{NodeId, SimTime};
use std::collections::{BTreeMap, BTreeSet};

/// The number of states beyond which a run is sampled, and the number of samples in that case.
const STATES_MAX: usize = 3_000;

/// The number of changes before a violation that are all kept.
const EXACT_CHANGES: usize = 300;

/// The part of a state that appends and commits leave unchanged.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
struct Shape {
    standing: String,
    leads: bool,
    compacted: u64,
    /// The runs, as (first index, term, text).
    runs: Vec<(u64, Option<u64>, String)>,
}

/// A state, as (time, position of the shape, end of the log, end of its synced part, commit index,
/// applied index, status). The status is empty if it follows from the others.
type Sample = (
    u64,
    usize,
    u64,
    Option<u64>,
    Option<u64>,
    Option<u64>,
    String,
);

#[derive(Serialize)]
struct SampledLog {
    name: String,
    nodes: BTreeMap<NodeId, Vec<Sample>>,
    /// The elections, as (time, winner, term).
    elections: Vec<(u64, NodeId, Option<u64>)>,
}

/// The states of all logs, which `page.js` reads as JSON. Times are in microseconds.
#[derive(Serialize)]
pub(crate) struct Samples {
    logs: Vec<SampledLog>,
    shapes: Vec<Shape>,
    /// The length of the intervals, or 0 if every state is kept.
    interval: u64,
    /// The maximum number of columns.
    columns: usize,
}

fn micros(at: SimTime) -> u64 {
    at.0 / 1_000
}

fn shape_of(state: &Replica, names: &NodeNames) -> Shape {
    let runs = state.log.runs.iter().map(|run| {
        let text = run.label.map_or("?".to_string(), |label| label.to_string());
        (run.start, run.label.map(|label| label.term), text)
    });
    Shape {
        standing: names.apply(&state.standing()),
        leads: state.is_leader(),
        compacted: state.log.compacted,
        runs: runs.collect(),
    }
}

fn changes_shape(replicas: &Replicas<'_>, change: &Change<'_>) -> bool {
    let key = |state: &Replica| {
        let process = (state.is_down, state.is_recovering);
        (process, state.role, state.term, state.vote)
    };
    replicas.before(change).is_none_or(|before| {
        key(before) != key(&change.state)
            || before.log.runs != change.state.log.runs
            || change.removed.is_some()
    })
}

impl Samples {
    /// Encodes `logs`. The states at the times in `moments` are exact, and so are those that lead to
    /// each of `violations`.
    pub(crate) fn of(
        logs: &[Replicas<'_>],
        moments: &[SimTime],
        violations: &[SimTime],
        names: &NodeNames,
    ) -> Samples {
        let members = Vec::from_iter(logs.iter().map(Replicas::members));
        let changes: usize = logs.iter().map(|log| log.changes.len()).sum();
        let ends = logs.iter().filter_map(|log| log.changes.last());
        let end = ends.map(|change| micros(change.at)).max().unwrap_or(0);
        let rows: usize = members.iter().map(Vec::len).sum();
        let mut samples = Samples {
            logs: vec![],
            shapes: vec![],
            interval: 0,
            columns: 2 * COLUMNS_MAX,
        };
        if changes > STATES_MAX {
            samples.interval = end.saturating_mul(rows as u64) / STATES_MAX as u64;
        }
        let mut shapes = BTreeMap::new();
        for (replicas, members) in logs.iter().zip(members) {
            let mut nodes: BTreeMap<NodeId, Vec<Sample>> = BTreeMap::new();
            for change in kept(replicas, samples.interval, moments, violations) {
                if !members.contains(&change.node) {
                    continue;
                }
                let state = &change.state;
                let shape = *shapes
                    .entry(shape_of(state, names))
                    .or_insert_with_key(|new| {
                        samples.shapes.push(Shape::clone(new));
                        samples.shapes.len() - 1
                    });
                let (at, end) = (micros(change.at), state.log.end);
                let is_read = state.read_at != ReadTimes::default();
                let status = if is_read {
                    state.status()
                } else {
                    String::new()
                };
                let sample = (
                    at,
                    shape,
                    end,
                    state.synced,
                    state.committed,
                    state.applied,
                    status,
                );
                nodes.entry(change.node).or_default().push(sample);
            }
            let elections = replicas.changes.iter().filter(|it| it.is_election());
            let elections = elections.map(|it| (micros(it.at), it.node, it.state.term));
            samples.logs.extend((!nodes.is_empty()).then(|| SampledLog {
                name: replicas.name.clone(),
                nodes,
                elections: elections.collect(),
            }));
        }
        samples
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.logs.is_empty()
    }
}

/// Returns the changes to store, in order.
fn kept<'r, 'h>(
    replicas: &'r Replicas<'h>,
    interval: u64,
    moments: &[SimTime],
    violations: &[SimTime],
) -> Vec<&'r Change<'h>> {
    let changes = &replicas.changes;
    let elections = changes.iter().filter(|it| it.is_election()).map(|it| it.at);
    let exact = BTreeSet::from_iter(elections.chain(moments.iter().copied()).map(micros));
    let counts = Vec::from_iter(violations.iter().map(|at| replicas.count_until(*at)));
    // The time of each node's next change.
    let mut next: BTreeMap<NodeId, u64> = BTreeMap::new();
    let mut kept = Vec::new();
    // The nodes that have a change of shape that no kept state shows yet.
    let mut reshaped = BTreeSet::new();
    let mut ends = vec![None; changes.len()];
    for (position, change) in changes.iter().enumerate().rev() {
        ends[position] = next.insert(change.node, micros(change.at));
    }
    for (position, (change, end)) in changes.iter().zip(ends).enumerate() {
        let at = micros(change.at);
        if changes_shape(replicas, change) {
            reshaped.insert(change.node);
        }
        if end == Some(at) {
            continue;
        }
        let is_near = |count: &usize| (position + 1..=position + EXACT_CHANGES).contains(count);
        let is_needed = |end: u64| {
            interval == 0
                || at / interval != end / interval
                || exact.range(at..end).next().is_some()
        };
        if reshaped.remove(&change.node) || counts.iter().any(is_near) || end.is_none_or(is_needed)
        {
            kept.push(change);
        }
    }
    kept
}
