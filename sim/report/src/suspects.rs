//! Lists the faults that precede a violation, and the nodes that it involves. Only experiments show
//! which of the faults are needed.

use crate::{impact::Impact, plain::one_line};
use serde::{Deserialize, Serialize};
use squall_collections::DynSort;
use squall_history::{Entry, NodeId, OpEnd, Party, SimTime, View, target_nodes};
use squall_judge::Witness;
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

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

/// Returns the nodes involved in a violation: those in `witness.hosts`, and the node that
/// served the last operation of the witness to complete.
pub(crate) fn involved_nodes(history: &[Entry], witness: &Witness) -> BTreeSet<NodeId> {
    let listed = witness.hosts.iter().filter_map(|host| match host {
        Party::Node(node) => Some(*node),
        Party::Client(_) => None,
    });
    let mut nodes = BTreeSet::from_iter(listed);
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

/// Returns the faults that took effect up to `at`, the most recently active first.
pub(crate) fn suspects(impacts: &[Impact<'_>], at: SimTime) -> Vec<Suspect> {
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
        Suspect {
            id: fault.id.clone(),
            kind: fault.kind.clone(),
            text,
            from_ns,
            to_ns: end.map(|end| end.0),
        }
    };
    let mut all = Vec::from_iter(by_fault.into_values().map(summarize));
    all.dyn_sort_by_key(|it| Reverse((it.to_ns.unwrap_or(u64::MAX), it.from_ns)));
    all
}
