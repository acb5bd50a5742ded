//! Candidate plans that remove clients or operations from a script. Each candidate also makes a
//! compensating change, such as more frequent snapshots, so that the failure may still occur.

use super::{
    edits::{script_of, validated, with_script},
    reliability::{roles, shifted_starts},
};
use crate::{
    Cluster,
    model::{Sticky, WrittenPlan},
    values::Number,
    workloads::{Script, ScriptOp},
};
use squall_history::NodeId;
use std::{collections::BTreeMap, time::Duration};

/// The maximum number of operations, and also of faults, in a plan for which
/// `variations_with_clients` produces candidates.
const SHORT_SCRIPT_MAX: usize = 3;

/// Returns plans that run the same operations on fewer clients, in ascending order of client count.
pub(super) fn merged(plan: &WrittenPlan) -> Vec<WrittenPlan> {
    let Some(script) = script_of(plan) else {
        return vec![];
    };
    let mut all: Vec<WrittenPlan> = (1..script.count())
        .map(|count| renumbered(plan, &script.ops.all, count))
        .collect();
    // A client's number determines the node that it tries first. This candidate keeps each
    // operation on its node.
    let mut ops = script.ops.all.clone();
    ops.iter_mut()
        .for_each(|line| line.client = (line.client - 1) % plan.cluster.smallest() + 1);
    let clients = ops.iter().map(|line| line.client).max().unwrap_or(1);
    if clients < script.count() {
        all.insert(clients as usize, with_script(plan, clients, ops));
    }
    all
}

/// Returns the plan with `ops` spread over `clients` clients. The old clients are mapped to the new
/// ones round-robin, in the order of their first operations.
fn renumbered(plan: &WrittenPlan, ops: &[ScriptOp], clients: u32) -> WrittenPlan {
    let mut ops = ops.to_vec();
    let mut names = BTreeMap::new();
    for line in &mut ops {
        let next = names.len() as u32;
        line.client = *names.entry(line.client).or_insert(next % clients + 1);
    }
    with_script(plan, clients, ops)
}

/// Returns plans with only the first few operations and more frequent snapshots. This helps when
/// most operations serve only to fill the log until a snapshot is taken.
pub(super) fn sooner_snapshots(plan: &WrittenPlan) -> Vec<WrittenPlan> {
    let Some(script) = script_of(plan) else {
        return vec![];
    };
    let is_filled = 2 * script.ops.all.len() as u64 >= plan.cluster.snapshot_every.0;
    let sooner = |(every, ops): (u64, usize)| {
        let cluster = Cluster {
            snapshot_every: Number(every),
            ..plan.cluster.clone()
        };
        let mut edited = with_script(plan, script.count(), script.ops.all[..ops].to_vec());
        edited.cluster = cluster;
        validated(edited)
    };
    let is_less = |(every, ops): &(u64, usize)| {
        is_filled && *every < plan.cluster.snapshot_every.0 && *ops < script.ops.all.len()
    };
    [(2, 4), (5, 8), (10, 16)]
        .into_iter()
        .filter(is_less)
        .filter_map(sooner)
        .collect()
}

/// Returns variations of a short script that use only `clients` clients. They delay the last
/// operation, pin all clients to one node, or move a fault to another time or node.
pub(super) fn variations_with_clients(plan: &WrittenPlan, clients: u32) -> Vec<WrittenPlan> {
    let is_short = |script: &Script| {
        script.count() > clients
            && script.ops.all.len() <= SHORT_SCRIPT_MAX
            && plan.faults.len() <= SHORT_SCRIPT_MAX
    };
    let Some(Script { ops, .. }) = script_of(plan).filter(is_short) else {
        return vec![];
    };
    let reduced = renumbered(plan, &ops.all, clients);
    let later = |by: u64| {
        let mut ops = ops.all.clone();
        let last = ops.last_mut()?;
        last.at += Duration::from_millis(by);
        (last.at < plan.duration).then(|| renumbered(plan, &ops, clients))
    };
    // Without `sticky`, two clients use the same node only if idle clients are numbered between
    // them.
    let together = ops
        .all
        .first()
        .filter(|_| plan.client_options.sticky.is_none())
        .and_then(|line| {
            let mut together = reduced.clone();
            together.client_options.sticky = Some(Sticky::To(NodeId(
                line.client % plan.cluster.smallest() + 1,
            )));
            validated(together)
        });
    let faults = 0..reduced.faults.len();
    let varied = faults
        .clone()
        .flat_map(|i| shifted_starts(&reduced, i))
        .chain(faults.flat_map(|i| roles(&reduced, i)));
    [0, 100, 250]
        .into_iter()
        .filter_map(later)
        .chain(together)
        .chain(varied)
        .collect()
}
