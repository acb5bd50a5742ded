//! Replaces the ids that planning has given to steps with those that a person would write.

use crate::{
    model::{Step, default_id},
    plan::Plan,
};
use std::collections::{BTreeMap, BTreeSet};

/// Returns whether no scenario has chosen the name of `step`, whose fault is of this `kind`.
fn is_generated(step: &Step, kind: Option<&str>) -> bool {
    let name = step.name().trim_start_matches("round-");
    name.trim_end_matches(|c: char| c.is_ascii_digit()) == "step" || Some(name) == kind
}

fn ends_in_number(name: &str) -> bool {
    name.rsplit_once('-')
        .is_some_and(|(_, last)| last.parse::<u32>().is_ok())
}

/// Returns the plan with plain ids. This does not change its run.
///
/// A step keeps a name if the scenario gave it one, or if another step ends it. So does one with an
/// assertion, whose fingerprint has that name. The rounds of each name
/// are numbered from 1, and a single one has no number.
pub fn with_plain_ids(plan: Plan) -> Plan {
    // The choice of a process depends on the id of its fault, and so does the damage to a test's disk.
    let picks_process = (plan.faults.iter()).any(|fault| fault.fault.facts().process.is_some());
    let runs_test = plan.runs_test();
    if picks_process || runs_test || plan.steps().is_empty() {
        return plan;
    }
    let steps = plan.steps();
    let kinds = plan.planned_faults().iter();
    let kinds = BTreeMap::from_iter(kinds.map(|fault| (&fault.id, fault.fault.kind())));
    let ended = BTreeSet::from_iter(steps.iter().flat_map(|step| &step.ends));
    let names = Vec::from_iter(steps.iter().map(|step| {
        let kind = kinds.get(&step.id).copied();
        if is_generated(step, kind) && !step.asserts() {
            ended.contains(&step.id).then(|| kind.unwrap_or("never"))
        } else {
            Some(step.name())
        }
    }));
    let mut totals = BTreeMap::<&str, usize>::new();
    for name in names.iter().flatten() {
        *totals.entry(name).or_default() += 1;
    }
    let mut rounds = BTreeMap::<&str, usize>::new();
    let mut ids = BTreeMap::new();
    for ((step, name), position) in steps.iter().zip(&names).zip(1..) {
        let id = match name {
            None if totals.contains_key(&*default_id(position)) => format!("unnamed{position}"),
            None => default_id(position),
            // A name such as `heal-1` would be read as a round of `heal`.
            Some(name) if totals[name] == 1 && !ends_in_number(name) => name.to_string(),
            Some(name) => {
                let round = rounds.entry(name).or_default();
                *round += 1;
                format!("{name}-{round}")
            }
        };
        ids.insert(step.id.clone(), id);
    }
    let others = kinds.keys().copied().filter(|id| !ids.contains_key(*id));
    let all = Vec::from_iter(ids.values().chain(others));
    if BTreeSet::from_iter(&all).len() < all.len() {
        return plan;
    }

    let renamed = |id: &String| ids.get(id).unwrap_or(id).clone();
    let mut edited = plan.clone().into_written();
    // The assertions keep their premises.
    edited.original = None;
    edited.edit_steps(|step| {
        step.id = renamed(&step.id);
        step.ends = step.ends.iter().map(renamed).collect();
    });
    for fault in &mut edited.faults {
        fault.id = fault.id.as_ref().map(renamed);
    }
    let endings = std::mem::take(&mut edited.endings).into_iter();
    let endings = endings.filter(|(id, _)| kinds.contains_key(id));
    edited.endings = endings.map(|(id, event)| (renamed(&id), event)).collect();
    Plan::try_from(edited).unwrap_or(plan)
}
