//! Ranks the stalls of threads by how likely they are to have exposed a violation.

use crate::{plain::one_line, suspects::Suspect};
use squall_collections::Collect;
use squall_history::{Entry, EntryKind, NodeId, SimTime, Stall, stalls};
use squall_judge::Witness;
use std::collections::{BTreeMap, BTreeSet};

/// The number of functions that reports name.
const FUNCTIONS_SHOWN: usize = 4;

/// Returns the likeliest stall in each of the likeliest functions, with its time and node.
///
/// A stall ranks higher if it is long, is recent, accounts for much of an operation of the witness,
/// or let other operations succeed meanwhile.
pub(crate) fn suspect_stalls(
    history: &[Entry],
    witness: &Witness,
) -> Vec<(SimTime, NodeId, Stall)> {
    let before = history.iter().take_while(|entry| entry.t <= witness.at);
    let mut stalls = Vec::from_iter(stalls(before.clone()));
    let (mut successes, mut spans) = (Vec::new(), BTreeMap::new());
    let involved = witness.ops.iter().collect_set();
    for entry in before {
        match &entry.what {
            EntryKind::Invoke { op, .. } if involved.contains(op) => {
                _ = spans.insert(op, entry.t.0..witness.at.0)
            }
            EntryKind::Ok { op, .. } => {
                successes.push(entry.t.0);
                spans.entry(op).and_modify(|span| span.end = entry.t.0);
            }
            _ => {}
        }
    }
    let score = |start: u64, nanos: u64| {
        let end = start.saturating_add(nanos);
        let around = spans
            .values()
            .filter(|it| it.start <= start && end <= it.end);
        let share = around
            .map(|it| nanos as f64 / (it.end - it.start + 1) as f64)
            .fold(0.0, f64::max);
        // Responses that were already on their way arrive early in a stall.
        let next = successes.get(successes.partition_point(|at| *at <= start + nanos / 2));
        let weight = if next.is_some_and(|at| *at <= end) {
            4.0
        } else {
            1.0
        };
        weight * (share + nanos as f64 / (witness.at.0.max(end) - start + 1) as f64)
    };
    // The bits of non-negative floats have the order of their values.
    stalls.sort_by_cached_key(|(at, _, stall)| !score(at.0, stall.nanos).to_bits());
    let mut seen = BTreeSet::new();
    stalls
        .retain(|(.., stall)| seen.len() < FUNCTIONS_SHOWN && seen.insert(stall.function.clone()));
    stalls
}

/// Describes the first `preempt` fault among `suspects` by the functions of the likeliest stalls.
pub(crate) fn name_functions(suspects: &mut [Suspect], history: &[Entry], witness: &Witness) {
    if let Some(suspect) = suspects.iter_mut().find(|it| it.kind == "preempt") {
        let stalls = suspect_stalls(history, witness).into_iter();
        let names = stalls.map(|(_, node, it)| format!("{} on {node}", one_line(&it.function, 80)));
        suspect.text = format!("stall threads in {}", Vec::from_iter(names).join(", "));
    }
}
