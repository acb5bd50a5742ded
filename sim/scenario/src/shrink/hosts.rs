//! Edits that remove or renumber clients and nodes, and update the faults that name them.

use super::edits::with_nodes;
use crate::{
    effect::Party,
    language::Part,
    model::{ScheduledFault, Sticky, When, WrittenPlan},
    target::{PlannedTarget, Target},
    workloads::{Commands, with_number},
};
use squall_collections::DynSort;
use squall_history::{ClientId, NodeId};

/// Returns the number of clients in each of the plan's workloads.
pub(super) fn client_counts(plan: &WrittenPlan) -> Vec<u32> {
    plan.workloads.iter().map(|w| w.clients()).collect()
}

/// Returns the plan with at most `counts[i]` clients in workload `i`. A workload with a count of 0
/// is removed, except for `commands`: a final command could fail for lack of their files.
///
/// A fault that targets a removed client is redirected to another client of the same workload, and
/// is dropped if that leaves it without a target.
pub(super) fn with_client_counts(plan: &WrittenPlan, counts: &[u32]) -> WrittenPlan {
    let mut candidate = plan.clone();
    candidate.workloads.clear();
    let mut new_ids: Vec<Option<ClientId>> = Vec::new();
    for (workload, count) in plan.workloads.iter().zip(counts) {
        if *count == 0 && Commands::of(&**workload).is_none() {
            new_ids.extend((0..workload.clients()).map(|_| None));
            continue;
        }
        let smaller = with_number(&**workload, "clients", |now| now.min((*count).into()));
        let before = candidate.clients();
        let left = smaller.clients();
        new_ids.extend((0..workload.clients()).map(|i| Some(ClientId(before + i % left + 1))));
        candidate.workloads.push(smaller);
    }
    rename(&mut candidate, |party| match party {
        Party::Client(id) => (*new_ids.get(id.0 as usize - 1)?).map(Party::Client),
        node => Some(node),
    });
    candidate
}

/// Returns the plan with only the first `count` nodes of `order`, which lists all initial nodes.
/// The nodes are renumbered in that order. A fault on a node that no longer joins the cluster is
/// redirected to the last node.
pub(super) fn with_chosen_nodes(plan: &WrittenPlan, order: &[NodeId], count: u32) -> WrittenPlan {
    let mut candidate = plan.clone();
    let reorder = |id: NodeId| {
        let position = order.iter().position(|other| *other == id);
        position.map_or(id, |at| NodeId(at as u32 + 1))
    };
    rename_nodes(&mut candidate, reorder);
    let mut candidate = with_nodes(&candidate, count);
    let planned = candidate.faults.iter().filter_map(|f| f.fault.planned());
    let last = count + planned.map(|fault| fault.facts().newcomers).sum::<u32>();
    if !plan.faults.iter().any(repeatedly_adds_nodes) {
        rename_nodes(&mut candidate, |id| NodeId(id.0.min(last)));
    }
    candidate
}

fn repeatedly_adds_nodes(fault: &ScheduledFault) -> bool {
    matches!(fault.when, When::On(trigger) if trigger.repeat > 1)
        && fault
            .fault
            .planned()
            .is_some_and(|f| f.facts().newcomers > 0)
}

fn rename_nodes(plan: &mut WrittenPlan, new_id: impl Fn(NodeId) -> NodeId) {
    if let Some(Sticky::To(node)) = &mut plan.client_options.sticky {
        *node = new_id(*node);
    }
    rename(plan, |party| match party {
        Party::Node(id) => Some(Party::Node(new_id(id))),
        client => Some(client),
    });
}

/// Replaces each host in the plan's zones and faults by `new_name` of that host. `None` removes the
/// host, and a fault whose target becomes empty is dropped.
fn rename(plan: &mut WrittenPlan, new_name: impl Fn(Party) -> Option<Party>) {
    let new_node = |id: NodeId| match new_name(Party::Node(id)) {
        Some(Party::Node(id)) => Some(id),
        _ => None,
    };
    if let Some(zones) = &mut plan.cluster.network.zones {
        rename_groups(&mut zones.groups, &new_name);
    }
    plan.faults.retain_mut(|scheduled| {
        let mut has_target = true;
        scheduled.fault.parts(&mut |_, part| match part {
            Part::Target(Target::Chosen(PlannedTarget::Named(parties))) => {
                let was_sorted = parties.is_sorted();
                rename_list(parties, &mut vec![], &new_name);
                if was_sorted {
                    parties.dyn_sort();
                }
                has_target &= !parties.is_empty();
            }
            Part::Nodes(nodes) => rename_list(nodes, &mut vec![], &new_node),
            Part::Groups(groups) => rename_groups(groups, &new_node),
            _ => {}
        });
        has_target
    });
}

/// Renames the hosts of disjoint groups, and keeps the groups disjoint.
fn rename_groups<T: Copy + PartialEq>(
    groups: &mut Vec<Vec<T>>,
    new_name: &impl Fn(T) -> Option<T>,
) {
    let mut seen = Vec::new();
    for group in groups.iter_mut() {
        rename_list(group, &mut seen, new_name);
    }
    groups.retain(|group| !group.is_empty());
}

/// Renames the hosts in a list, and removes those whose new name is already in `seen`.
fn rename_list<T: Copy + PartialEq>(
    list: &mut Vec<T>,
    seen: &mut Vec<T>,
    new_name: &impl Fn(T) -> Option<T>,
) {
    let start = seen.len();
    for host in list.iter().copied().filter_map(new_name) {
        if !seen.contains(&host) {
            seen.push(host);
        }
    }
    *list = seen[start..].to_vec();
}
