//! Ranks the faults that precede a violation by how likely they are to have triggered it. The
//! ranking is a heuristic: only shrinking shows which faults are needed.

use crate::{
    impact::{Impact, ImpactKind},
    plain::one_line,
};
use serde::{Deserialize, Serialize};
use squall_history::{EffectChange, Entry, NodeId, OpEnd, Party, SimTime, View, target_nodes};
use squall_judge::{
    Witness,
    internal::{Finding, named_hosts, program_findings},
};
use std::collections::{BTreeMap, BTreeSet};

/// A fault that took effect before a violation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Suspect {
    /// The fault's id in the plan.
    pub(crate) id: String,
    /// The fault's kind, as scenarios name it.
    pub(crate) kind: String,
    /// A description of the fault's effects and their targets.
    pub(crate) text: String,
    pub(crate) from_ns: u64,
    /// The time at which the fault ended, in nanoseconds, or `None` if it was still active at the
    /// violation.
    pub(crate) to_ns: Option<u64>,
}

/// Returns the nodes involved in a violation: those named in `witness.summary`, and the node that
/// served the last operation of the witness to complete.
pub(crate) fn involved_nodes(history: &[Entry], witness: &Witness) -> BTreeSet<NodeId> {
    let mut nodes = BTreeSet::new();
    let mut failures = program_findings(history).into_iter();
    // The summary of an assertion is the program's own text, in which `n2` need not be a node.
    match failures.find(|it| it.witness == *witness && it.assertion().is_some()) {
        Some(Finding {
            host: Some(Party::Node(node)),
            ..
        }) => _ = nodes.insert(node),
        Some(_) => {}
        None => nodes.extend(named_hosts(&witness.summary).filter_map(|host| match host {
            Party::Node(node) => Some(node),
            Party::Client(_) => None,
        })),
    }
    let view = View::new(history);
    let completed = view
        .ops()
        .iter()
        .filter(|op| witness.ops.contains(&op.id) && op.end != OpEnd::Open);
    nodes.extend(
        completed
            .max_by_key(|op| op.ended_at)
            .and_then(|last| target_nodes(history).get(&last.id).copied()),
    );
    nodes
}

/// Returns whether the faults before the violation hit only clients that are not involved in it,
/// meaning that none of their operations is in `witness`.
pub(crate) fn are_unrelated(history: &[Entry], witness: &Witness, impacts: &[Impact<'_>]) -> bool {
    let view = View::new(history);
    let clients: Vec<Party> = view
        .ops()
        .iter()
        .filter(|op| witness.ops.contains(&op.id))
        .map(|op| Party::Client(op.client))
        .collect();
    let is_bystander =
        |party: &Party| matches!(party, Party::Client(_)) && !clients.contains(party);
    let is_unrelated =
        |impact: &Impact<'_>| !impact.targets.is_empty() && impact.targets.iter().all(is_bystander);
    !clients.is_empty()
        && impacts
            .iter()
            .filter(|impact| impact.from <= witness.at)
            .all(is_unrelated)
}

/// Scores how likely an effect is to have triggered the violation. An effect scores higher if it is
/// disruptive, is recent, or hits the leader or a node involved in the violation.
fn score(impact: &Impact<'_>, at: SimTime, involved: &BTreeSet<NodeId>) -> f64 {
    let severity = match impact.kind {
        // These faults hit a sensitive spot, and their consequences may take long to appear.
        _ if matches!(
            impact.effect.change,
            EffectChange::Failpoint { .. } | EffectChange::Damage { .. } | EffectChange::Wipe
        ) =>
        {
            1.4
        }
        ImpactKind::Down | ImpactKind::Partitioned | ImpactKind::Paused => 1.0,
        ImpactKind::Other => 0.7,
        ImpactKind::Degraded => 0.3,
        ImpactKind::Load => 0.1,
    };
    let hits = |is_wanted: &dyn Fn(&NodeId) -> bool| {
        impact
            .targets
            .iter()
            .any(|party| matches!(party, Party::Node(id) if is_wanted(id)))
    };
    let relevance = match (hits(&|id| involved.contains(id)), impact.leader.is_some()) {
        (true, true) => 1.0,
        (true, false) | (false, true) => 0.8,
        (false, false) if hits(&|_| true) => 0.4,
        (false, false) => 0.25,
    };
    let since = |then: SimTime| at.since(then.min(at)).as_secs_f64();
    severity * relevance / (1.0 + since(impact.to.unwrap_or(at)) + 0.1 * since(impact.from))
}

/// Returns the faults that took effect up to `at`, the likeliest trigger first.
pub(crate) fn suspects(
    impacts: &[Impact<'_>],
    at: SimTime,
    involved: &BTreeSet<NodeId>,
) -> Vec<Suspect> {
    let mut by_fault: BTreeMap<&str, Vec<&Impact<'_>>> = BTreeMap::new();
    for impact in impacts.iter().filter(|impact| impact.from <= at) {
        by_fault.entry(&impact.fault().id).or_default().push(impact);
    }
    let summarize = |effects: Vec<&Impact<'_>>| {
        let mut texts: Vec<String> = Vec::new();
        for text in effects.iter().map(|impact| impact.text()) {
            if !texts.contains(&text) {
                texts.push(text);
            }
        }
        let end = effects
            .iter()
            .map(|impact| impact.to.unwrap_or(SimTime::MAX))
            .max()
            .filter(|end| *end <= at);
        let (fault, from_ns) = (effects[0].fault(), effects[0].from.0);
        let text = one_line(&texts.join("; "), 200);
        let suspect = Suspect {
            id: fault.id.clone(),
            kind: fault.kind.clone(),
            text,
            from_ns,
            to_ns: end.map(|end| end.0),
        };
        (
            effects
                .iter()
                .map(|impact| score(impact, at, involved))
                .fold(0.0, f64::max),
            suspect,
        )
    };
    let mut scored: Vec<(f64, Suspect)> = by_fault.into_values().map(summarize).collect();
    scored.sort_by(|a, b| b.0.total_cmp(&a.0));
    scored.into_iter().map(|(_, suspect)| suspect).collect()
}
