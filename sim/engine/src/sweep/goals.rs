//! Notes what a run reached, so that a sweep can report what no run did.

use squall_history::{
    Entry, EntryKind, Event, LEADER_INFERRED,
    assertions::quote,
    calls::{CallFilter, FileCall, NodeCall, Side, matches_pattern, parse_trigger},
};
use squall_report::{Goal, Record};
use squall_scenario::{Plan, Scenario, Site, SiteCause};
use std::collections::{BTreeMap, BTreeSet};

/// Adds the goals of a run to its record, if the scenario is a search or has commands.
pub(super) fn note_goals(record: &mut Record, scenario: &Scenario, plan: &Plan, history: &[Entry]) {
    for command in plan.possible_commands() {
        let has_passed = record
            .kinds
            .get(&command.to_string())
            .is_some_and(|it| it.ok > 0);
        record.note_goal(Goal::Command, &command.name, has_passed);
    }
    let triggers = triggers(plan, history);
    if let Some(calibration) = scenario.calibration() {
        note_sites(record, &calibration.sites, history);
        if let Some(keys) = calibration.max_keys {
            let name = format!("many keys (only {keys} worked during calibration)");
            record.note_goal(Goal::Situation, &name, false);
        }
    } else if scenario.swarm.is_none() && triggers.is_empty() {
        return;
    }
    for (filter, has_fired) in &triggers {
        let name = format!(
            "{} {}",
            filter.point,
            filter
                .message
                .as_deref()
                .map(quote)
                .or(filter.path.clone())
                .unwrap_or_default()
        );
        record.note_goal(Goal::Trigger, name.trim_end(), *has_fired);
    }
    let occurred = |event: Event| record.events.contains_key(event.name());
    if plan.nodes() > 1 && (plan.profile().capabilities.leaders || occurred(LEADER_INFERRED)) {
        let has_changed = occurred(Event::LeaderChanged);
        record.note_goal(Goal::Situation, "a change of leader", has_changed);
    }
    record.note_goal(
        Goal::Situation,
        "overlapping clients",
        clients_overlap(history),
    );
}

fn note_sites(record: &mut Record, sites: &[Site], history: &[Entry]) {
    let calls = BTreeSet::from_iter(fired_calls(history).map(|(_, call)| call));
    for site in sites {
        let is_reached = calls.iter().any(|call| is_at(site.call, &site.path, call));
        record.note_goal(
            Goal::Site,
            &format!("{} {}", site.call.name(), site.path),
            is_reached,
        );
    }
    let rotates = |site: &Site| {
        site.cause == SiteCause::Load && !matches!(site.call, FileCall::Write | FileCall::Sync)
    };
    record.note_goal(
        Goal::Situation,
        "a rotation or snapshot during calibration",
        sites.iter().any(rotates),
    );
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

/// Returns the plan's call triggers, each with whether it fired.
fn triggers(plan: &Plan, history: &[Entry]) -> Vec<(&'static CallFilter, bool)> {
    let fired = BTreeSet::from_iter(fired_calls(history).map(|(id, _)| id));
    let faults = plan.faults.iter().zip(plan.planned_faults());
    faults
        .filter_map(|(entry, planned)| {
            Some((entry.when.call_filter()?, fired.contains(&*planned.id)))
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
