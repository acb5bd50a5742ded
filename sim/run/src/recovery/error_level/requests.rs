//! Chooses the requests with which the level of errors is measured.

use crate::{
    clients::driver::Driver,
    context::RunContext,
    recovery::servers::{Servers, repeated_operations},
    service_events::Repetition,
};
use squall_collections::DynSort;
use squall_history::{Entry, EntryKind, Observation, stream};
use squall_machine::SimEnv;
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// A request, with its rank among those of its operation. Lower ranks are tried first.
type Ranked = (u8, Repetition);

/// Returns one request for each operation and key of the run, with the operations taking turns. Keys
/// whose last operation failed come first, and then those that ever had an error.
pub(super) fn choose(context: &RunContext, driver: &Driver<SimEnv>) -> Vec<Repetition> {
    let mut all = context.recorder.inspect(|it| repeatable(it, driver));
    if all.is_empty() {
        all = generic(context, driver);
    }
    let mut rng = stream(context.plan.world_seed(), "error level");
    let mut by_operation: BTreeMap<&str, Vec<_>> = BTreeMap::new();
    for (rank, request) in all {
        let list = by_operation.entry(request.operation).or_default();
        list.push(((rank, rng.below(1 << 32)), request));
    }
    let mut merged = Vec::new();
    for mut list in by_operation.into_values() {
        list.dyn_sort_by_key(|(order, _)| *order);
        merged.extend(list.into_iter().map(|(_, request)| request).enumerate());
    }
    merged.dyn_sort_by_key(|(turn, _)| *turn);
    merged.into_iter().map(|(_, request)| request).collect()
}

/// Returns the requests that the pack can repeat, of the operations that have ever succeeded.
fn repeatable(history: &[Entry], driver: &Driver<SimEnv>) -> Vec<Ranked> {
    let (mut requests, mut pending) = (BTreeMap::new(), BTreeMap::new());
    let (mut ranks, mut working) = (BTreeMap::new(), BTreeSet::new());
    let mut reports_state = false;
    for entry in squall_scenario::after_warm_up(history) {
        match &entry.what {
            EntryKind::Invoke { op, ask, .. } => {
                let mut names = Vec::new();
                for request in driver.repetitions(ask, 0) {
                    let name = (request.operation, request.key.clone());
                    requests.entry(name.clone()).or_insert(request);
                    names.push(name);
                }
                pending.insert(op, names);
            }
            EntryKind::Ok { op, .. } => {
                for (operation, key) in pending.remove(op).into_iter().flatten() {
                    working.insert(operation);
                    ranks.entry(key).and_modify(|rank| *rank = 1);
                }
            }
            EntryKind::Fail { op, .. } | EntryKind::Info { op, .. } => {
                let names = pending.remove(op).into_iter().flatten();
                ranks.extend(names.map(|(_, key)| (key, 0)));
            }
            EntryKind::Node {
                saw: Observation::State { .. },
                ..
            } => reports_state = true,
            _ => {}
        }
    }
    // A checker could not explain a state that an unrecorded write has changed.
    let is_allowed =
        |it: &Repetition| working.contains(it.operation) && !(reports_state && it.op.may_write());
    let allowed = requests.into_values().filter(is_allowed);
    Vec::from_iter(allowed.map(|it| (ranks.get(&it.key).copied().unwrap_or(2), it)))
}

/// Returns the final reads and a write, for a pack that cannot repeat its operations.
fn generic(context: &RunContext, driver: &Driver<SimEnv>) -> Vec<Ranked> {
    let mut ops = driver.final_read_plan(Duration::ZERO).reads;
    if ops.is_empty() {
        ops = context.recorder.inspect(repeated_operations);
    }
    ops.retain(|op| !op.may_write() && op.max_duration().is_zero());
    if !context.recorder.inspect(Servers::of).report_state {
        ops.extend(driver.write_probe().filter(|_| driver.has_written()));
    }
    let failed = context.recorder.inspect(|history| {
        let (mut last, mut failed) = (None, Vec::new());
        let is_final = |it: &&Entry| !matches!(it.what, EntryKind::FinalReads);
        for entry in history.iter().skip_while(is_final) {
            match &entry.what {
                EntryKind::Invoke { ask, .. } => last = Some(ask.clone()),
                EntryKind::Fail { .. } | EntryKind::Info { .. } => failed.extend(last.take()),
                _ => {}
            }
        }
        failed
    });
    let ranked = ops.into_iter().map(|op| {
        let key = op.independent_part().unwrap_or_default();
        let rank = u8::from(!failed.contains(&op));
        (rank, Repetition::new(op.verb(), key, op))
    });
    ranked.collect()
}
