//! Notes what a run reached, so that a sweep can report what no run did.

use squall_collections::Collect;
use squall_history::{
    Entry, EntryKind, Event, FaultRef,
    assertions::quote,
    calls::{CallFilter, FileCall, NodeCall, Side, matches_pattern, parse_trigger},
};
use squall_report::{GoalKind, RunResult};
use squall_scenario::{
    Plan, Scenario, Site, SiteCause, TriedCombinations, reach_of_layers, tried_combinations,
};
use std::collections::BTreeMap;

/// Adds the coverage of a run to its result: its writes, assertions and commands and, if the
/// scenario is a search, its triggers, file sites and situations.
pub(crate) fn note_coverage(
    result: &mut RunResult,
    scenario: &Scenario,
    plan: &Plan,
    history: &[Entry],
) {
    result.note_history(history);
    result.shared_draws = plan.shared_setup().or(scenario.world_seed);
    if plan.resend().is_some() {
        return;
    }
    if scenario.steps().is_empty() {
        forget_waits(result, plan)
    } else {
        note_waits(result, plan, history)
    }
    for command in plan.possible_commands() {
        let passed = result
            .kinds
            .get(&command.to_string())
            .map_or(0, |counts| counts.ok);
        result.note_goal(GoalKind::Command, &command.name, passed);
    }
    for layer in reach_of_layers(scenario, plan, history) {
        result.note_goal(GoalKind::Layer, layer.name, layer.has_landed.into());
        if layer.has_met_failover {
            result.note_goal(GoalKind::LayerAtFailover, layer.name, 1);
        }
    }
    let triggers = triggers(plan, history);
    if let Some(calibration) = scenario.calibration() {
        note_sites(result, &calibration.sites, history);
        note_combinations(result, scenario, plan, history);
        if let Some(keys) = calibration.max_keys {
            let name = format!("many keys (only {keys} worked during calibration)");
            result.note_goal(GoalKind::Situation, &name, 0);
        }
    } else if scenario.swarm.is_none() && triggers.is_empty() {
        return;
    }
    for CallTrigger { filter, has_fired } in &triggers {
        result.note_goal(
            GoalKind::Trigger,
            &trigger_name(filter),
            (*has_fired).into(),
        );
    }
    let count = |event: Event| result.events.get(event.name()).copied().unwrap_or(0);
    if plan.nodes() > 1 && (plan.profile().capabilities.leaders || count(Event::LeaderInferred) > 0)
    {
        let changes = count(Event::LeaderChanged);
        result.note_goal(GoalKind::Situation, "a change of leader", changes);
    }
    let overlap = clients_overlap(history).into();
    result.note_goal(GoalKind::Situation, "overlapping clients", overlap);
}

/// Keeps the generated steps that only wait from counting as faults without an effect.
fn forget_waits(result: &mut RunResult, plan: &Plan) {
    let has_fault = |id: &str| plan.planned_faults().iter().any(|fault| fault.id == id);
    for step in plan.steps().into_iter().filter(|step| !has_fault(&step.id)) {
        let wait = FaultRef::from_planned_id(&step.id);
        result.missed.retain(|name| name != wait.name());
    }
}

/// Counts the steps that only wait and whose event has come, like faults that have had an effect.
fn note_waits(result: &mut RunResult, plan: &Plan, history: &[Entry]) {
    let waits = plan.wait_ids().into_iter().collect_set();
    if !waits.is_empty() {
        for (id, _) in fired_calls(history).filter(|(id, _)| waits.contains(*id)) {
            let name = FaultRef::from_planned_id(id).name().to_string();
            *result.named.entry(name).or_default() += 1;
        }
    }
}

/// Returns the name of the goal that a trigger with this filter fires.
pub(crate) fn trigger_name(filter: &CallFilter) -> String {
    let subject = filter.message.as_deref().map(quote).or(filter.path.clone());
    let earlier = filter.follows.iter();
    let earlier = earlier.map(|(call, path)| format!("following {} {path}", call.name()));
    let words = [filter.point.to_string()]
        .into_iter()
        .chain(subject)
        .chain(filter.messages().map(ToString::to_string))
        .chain(earlier);
    Vec::from_iter(words).join(" ")
}

fn note_sites(result: &mut RunResult, sites: &[Site], history: &[Entry]) {
    let calls = fired_calls(history).map(|(_, call)| call).collect_set();
    for site in sites {
        let hits = calls
            .iter()
            .filter(|call| is_at(site.call, &site.path, call));
        let name = format!("{} {}", site.call.name(), site.path);
        result.note_goal(GoalKind::Site, &name, hits.count() as u64);
    }
    let rotates = |site: &Site| {
        site.cause == SiteCause::Load && !matches!(site.call, FileCall::Write | FileCall::Sync)
    };
    let name = "a rotation or snapshot during calibration";
    result.note_goal(GoalKind::Situation, name, sites.iter().any(rotates).into());
}

fn note_combinations(result: &mut RunResult, scenario: &Scenario, plan: &Plan, history: &[Entry]) {
    let effective = history.iter().filter_map(|entry| match &entry.what {
        EntryKind::Effect(effect) if effect.took_effect() => Some(effect.fault.id.as_str()),
        _ => None,
    });
    let TriedCombinations {
        total,
        names: tried,
    } = tried_combinations(scenario, plan, &effective.collect_set());
    if total > 0 {
        result.note_goal(GoalKind::Combinations, "", total as u64);
    }
    for name in tried {
        result.note_goal(GoalKind::Combination, &name, 1);
    }
}

/// Returns whether the call with this `description` is of the given kind, on a matching path.
fn is_at(call: FileCall, pattern: &str, description: &str) -> bool {
    let paths = if call == FileCall::Rename {
        vec![pattern, "**"]
    } else {
        vec![pattern]
    };
    let site = NodeCall::file(call, &paths);
    [Side::Before, Side::After]
        .into_iter()
        .any(|side| matches_pattern(&site.describe(side), description))
}

/// Returns the id of each fault that a call triggered, and the description of that call.
fn fired_calls(history: &[Entry]) -> impl Iterator<Item = (&str, &str)> {
    history.iter().filter_map(|entry| match &entry.what {
        EntryKind::Node { saw, .. } => parse_trigger(saw),
        _ => None,
    })
}

/// A trigger on a call, and whether it fired in a run.
struct CallTrigger {
    filter: &'static CallFilter,
    has_fired: bool,
}

/// Returns the plan's call triggers, each with whether it fired.
fn triggers(plan: &Plan, history: &[Entry]) -> Vec<CallTrigger> {
    let fired = fired_calls(history).map(|(id, _)| id).collect_set();
    let faults = plan.faults.iter().zip(plan.planned_faults());
    faults
        .filter_map(|(entry, planned)| {
            Some(CallTrigger {
                filter: entry.when.call_filter()?,
                has_fired: fired.contains(&*planned.id),
            })
        })
        .collect()
}

/// Returns whether two clients had operations in progress at once, before the final reads.
fn clients_overlap(history: &[Entry]) -> bool {
    let mut open = BTreeMap::new();
    for entry in history {
        match &entry.what {
            EntryKind::Invoke { client, .. } if open.values().any(|other| other != client) => {
                return true;
            }
            EntryKind::Invoke { client, op, .. } => _ = open.insert(*op, *client),
            EntryKind::Ok { op, .. } | EntryKind::Fail { op, .. } | EntryKind::Info { op, .. } => {
                _ = open.remove(op)
            }
            EntryKind::FinalReads => break,
            _ => {}
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_site_matches_by_call_and_path() {
        let call = NodeCall::file(FileCall::Rename, &["s/7.tmp", "s/7"]).describe(Side::After);
        assert!(is_at(FileCall::Rename, "s/*.tmp", &call));
        assert!(!is_at(FileCall::Rename, "*.tmp", &call));
        assert!(!is_at(FileCall::Sync, "s/*.tmp", &call));
    }
}
