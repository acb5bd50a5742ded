//! Scripts with fewer clients or operations, where something else changes to make up for what goes.

use super::{
    edits::{script_of, sound, with_script},
    steadier::{moments, roles},
};
use crate::{
    Cluster,
    model::{Scenario, Sticky},
    values::Number,
    workloads::{Line, Script},
};
use squall_history::NodeId;
use std::{collections::BTreeMap, time::Duration};

/// The most operations, and the most faults, of a short script.
const FEW: usize = 3;

/// The same operations by fewer clients, the fewest first.
pub(super) fn merged(plan: &Scenario) -> Vec<Scenario> {
    let Some(script) = script_of(plan) else {
        return vec![];
    };
    let mut all: Vec<Scenario> = (1..script.count())
        .map(|few| renumbered(plan, &script.ops.all, few))
        .collect();
    // A client's number says which node it asks first: here each operation goes where it went.
    let mut ops = script.ops.all.clone();
    ops.iter_mut()
        .for_each(|line| line.client = (line.client - 1) % plan.cluster.smallest() + 1);
    let clients = ops.iter().map(|line| line.client).max().unwrap_or(1);
    if clients < script.count() {
        all.insert(clients as usize, with_script(plan, clients, ops));
    }
    all
}

/// Clients get their numbers as they come, in a circle.
fn renumbered(plan: &Scenario, ops: &[Line], clients: u32) -> Scenario {
    let (mut ops, mut names) = (ops.to_vec(), BTreeMap::new());
    for line in &mut ops {
        let next = names.len() as u32;
        line.client = *names.entry(line.client).or_insert(next % clients + 1);
    }
    with_script(plan, clients, ops)
}

/// Many operations may be there only to fill the log up to a snapshot: the first of them, with snapshots that come sooner.
pub(super) fn sooner_snapshots(plan: &Scenario) -> Vec<Scenario> {
    let Some(script) = script_of(plan) else {
        return vec![];
    };
    let is_filled = 2 * script.ops.all.len() as u64 >= plan.cluster.snapshot_every.0;
    let sooner = |(every, ops): (u64, usize)| {
        let cluster = Cluster {
            snapshot_every: Number(every),
            ..plan.cluster.clone()
        };
        sound(Scenario {
            cluster,
            ..with_script(plan, script.count(), script.ops.all[..ops].to_vec())
        })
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

/// Variations of a short script for `clients` clients: with its last operation later, all at one node, or with a fault at another
/// moment or on another node.
pub(super) fn by_fewer(plan: &Scenario, clients: u32) -> Vec<Scenario> {
    let is_short = |script: &Script| {
        script.count() > clients && script.ops.all.len() <= FEW && plan.faults.len() <= FEW
    };
    let Some(Script { ops, .. }) = script_of(plan).filter(is_short) else {
        return vec![];
    };
    let less = renumbered(plan, &ops.all, clients);
    let later = |by: u64| {
        let mut ops = ops.all.clone();
        let last = ops.last_mut()?;
        last.at += Duration::from_millis(by);
        (last.at < plan.duration).then(|| renumbered(plan, &ops, clients))
    };
    // Else it takes idle clients between them for two to ask the same node.
    let together = ops
        .all
        .first()
        .filter(|_| plan.client_options.sticky.is_none())
        .and_then(|line| {
            let mut together = less.clone();
            together.client_options.sticky = Some(Sticky::To(NodeId(
                line.client % plan.cluster.smallest() + 1,
            )));
            sound(together)
        });
    let faults = 0..less.faults.len();
    let varied = faults
        .clone()
        .flat_map(|i| moments(&less, i))
        .chain(faults.flat_map(|i| roles(&less, i)));
    [0, 100, 250]
        .into_iter()
        .filter_map(later)
        .chain(together)
        .chain(varied)
        .collect()
}
