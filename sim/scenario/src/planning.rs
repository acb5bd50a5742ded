//! Planning: resolves all random choices of a scenario. Each choice is drawn from a ChaCha random
//! stream that is derived from the seed and a text label.
//!
//! A fault's label is its id. A fault without an id is labelled by its kind, schedule and
//! canonically encoded arguments. A sequence number is added only to tell identical faults apart,
//! so deleting one fault does not change the others. Each argument has its own stream. A scenario
//! that is already a plan is left unchanged.

pub(crate) mod outline;
pub(crate) mod prospects;
#[cfg(test)]
mod tests;

use crate::{
    faults,
    model::{
        PlannedFault, PlannedStart, RoleTolerance, Scenario, ScheduledFault, Spec, WrittenPlan,
        prune_zones,
    },
    plan::Plan,
    strategy::{Draft, Occurrence, REGISTRY, Strategy},
    target::{PlannedTarget, Target},
    workloads::PlannedWorkload,
};
use squall_collections::{Collect, DynSort};
use squall_effect::{
    Party,
    budget::{Budget, Voters},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// Resolves a scenario's random choices with `seed`. A scenario that is already a plan yields that
/// plan for every seed.
pub fn plan(scenario: &Scenario, seed: u64) -> Plan {
    plan_with(REGISTRY, scenario, seed)
}

pub(crate) fn plan_with(registry: &[&dyn Strategy], scenario: &Scenario, seed: u64) -> Plan {
    let strategies = || {
        registry
            .iter()
            .filter(|strategy| strategy.applies(scenario))
    };
    let share = |shared: &Scenario| plan_with(registry, shared, 0).into_scenario();
    if let Some(run) = strategies().find_map(|strategy| strategy.branch(scenario, seed, &share)) {
        return plan_with(registry, &run, 0).made_from(seed);
    }
    if let Ok(plan) = Plan::try_from(scenario.clone()) {
        return plan;
    }
    let mixed = strategies().fold(seed, |seed, strategy| strategy.mix_seed(scenario, seed));
    let mut draft = Draft::new(scenario, seed, mixed);
    strategies().for_each(|strategy| strategy.draw_settings(&mut draft));
    let workloads = draft.resolve_written();
    strategies().for_each(|strategy| strategy.draw_faults(&mut draft));
    finish(draft, workloads)
}

/// Orders and names the faults, and removes those that must not or cannot fire.
fn finish(draft: Draft<'_>, workloads: Vec<Box<dyn PlannedWorkload>>) -> Plan {
    let mut plan = WrittenPlan::of(draft.plan.file, draft.world_seed);
    let mut drawn = draft.faults;
    let nodes = draft.nodes;
    // Sort by start time, with event-triggered faults first.
    drawn.dyn_sort_by_key(|fault| match fault.start {
        PlannedStart::At(at) => at,
        PlannedStart::On(_) => Duration::ZERO,
    });
    let endings = Vec::from_iter(drawn.iter().map(|occurrence| occurrence.until));
    let origins = Vec::from_iter(drawn.iter().map(|occurrence| occurrence.origin.clone()));
    let mut faults = assign_ids(drawn);
    let origins = faults.iter().zip(origins);
    (plan.origins).extend(origins.filter_map(|(planned, name)| Some((planned.id.clone(), name?))));
    let endings = faults.iter().zip(endings);
    plan.endings =
        (endings.filter_map(|(planned, until)| Some((planned.id.clone(), until?)))).collect();
    enforce_damage_budget(&mut plan, nodes, &mut faults);
    plan.faults = faults.iter().map(ScheduledFault::from).collect();
    if draft.may_lack_causes {
        remove_orphans(&mut plan, &mut faults);
        plan.tidy_steps();
    }
    prune_zones(&mut plan);
    Plan::new(plan, nodes, workloads, faults)
}

/// Removes the faults that would destroy durable data on more nodes than may fail. Targets
/// that are only known at run time, such as `leader`, are checked against the same rule during the
/// run.
fn enforce_damage_budget(plan: &mut Spec, nodes: u32, faults: &mut Vec<PlannedFault>) {
    if plan.allow_data_loss {
        return;
    }
    let mut damaged = Voters::new();
    let mut dropped = Vec::new();
    faults.retain(|fault| {
        if !fault.fault.info().destroys {
            return true;
        }
        let mut with_these = damaged.clone();
        let is_within_budget = fault
            .fault
            .named()
            .into_iter()
            .filter_map(|party| match party {
                Party::Node(id) => Some(id),
                Party::Client(_) => None,
            })
            .all(|node| {
                let RoleTolerance { role, tolerance } = plan.tolerance_of(node, nodes);
                let (voters, damaged) = match &role {
                    Some(role) => (role.clone(), role & &with_these),
                    None => ((1..=u64::from(nodes)).collect(), with_these.clone()),
                };
                let budget = Budget {
                    configurations: [vec![voters]].into(),
                    damaged: &damaged,
                    leaving: &Voters::new(),
                };
                let may = budget.allows_damage(node.0.into(), tolerance);
                with_these.insert(node.0.into());
                may
            });
        if is_within_budget {
            damaged = with_these
        } else {
            dropped.push(format!(
                "{}: it would damage the data of too many nodes",
                fault.id
            ))
        }
        is_within_budget
    });
    plan.dropped.extend(dropped);
}

/// Removes the faults that wait for an event that this plan cannot cause, or that target a name
/// that no fault binds. `faults` and `plan.faults` hold the same faults.
fn remove_orphans(plan: &mut WrittenPlan, faults: &mut Vec<PlannedFault>) {
    loop {
        let events = plan.possible_events();
        let is_bound = |target: &Target| match target {
            Target::Chosen(PlannedTarget::Bound(name)) => plan.binds(name),
            _ => true,
        };
        let is_orphan = |fault: &ScheduledFault| {
            fault.when.waits_in_vain(&events)
                || !faults::targets(&*fault.fault).iter().all(is_bound)
        };
        let Some(orphan) = plan.faults.iter().position(is_orphan) else {
            return;
        };
        plan.faults.remove(orphan);
        faults.remove(orphan);
    }
}

/// Makes the faults' ids unique. A fault without an id gets one made of its kind and a sequence
/// number.
fn assign_ids(drawn: Vec<Occurrence>) -> Vec<PlannedFault> {
    let taken: BTreeSet<String> = drawn.iter().filter_map(|f| f.id.clone()).collect_set();
    let mut counts = BTreeMap::<&str, u32>::new();
    let mut used = BTreeSet::new();
    let name = |occurrence: Occurrence| {
        let bind = occurrence.bind;
        let start = occurrence.start;
        let fault = occurrence.fault;
        let id = match occurrence.id {
            // Ids can collide: the first occurrence of `a` is `a-1`, which another fault may have
            // as its explicit id.
            Some(mut id) => {
                while !used.insert(id.clone()) {
                    id.push_str("-again");
                }
                id
            }
            None => loop {
                let count = counts.entry(fault.kind()).or_default();
                *count += 1;
                let id = format!("{}-{count}", fault.kind());
                if !taken.contains(&id) {
                    break id;
                }
            },
        };
        PlannedFault {
            id,
            bind,
            start,
            fault,
        }
    };
    drawn.into_iter().map(name).collect()
}
