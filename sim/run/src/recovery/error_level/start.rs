//! Summarises the errors before a run's first fault.
//!
//! This only decides which errors deserve a closer look. Its sample may be tiny, and has another
//! pace than the measurement, so a verdict prefers the rerun without faults.

use crate::{clients::driver::Driver, context::RunContext};
use squall_history::{ClientId, Entry, EntryKind, ErrorCount, NodeId, target_nodes};
use squall_machine::SimEnv;
use squall_scenario::after_warm_up;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Default)]
pub(super) struct Start {
    /// The first attempts of each operation, apart from those that a follower or a conflict explains.
    pub(super) counts: BTreeMap<String, ErrorCount>,
    /// The operations that several nodes served, and that none left to another node.
    pub(super) shared: BTreeSet<&'static str>,
}

/// An operation of a client that had been served before.
struct Call {
    operation: &'static str,
    part: Option<String>,
    /// True if another operation on the same part was in flight at some time.
    is_contended: bool,
    is_ok: bool,
    /// The node of the first attempt that failed.
    failed_at: Option<NodeId>,
    last_node: Option<NodeId>,
}

impl Start {
    pub(super) fn of(context: &RunContext, driver: &Driver<SimEnv>) -> Start {
        let calls = context.recorder.inspect(|history| {
            let history = after_warm_up(history);
            let is_calm = |entry: &&Entry| !matches!(entry.what, EntryKind::Effect(_));
            calls(
                &history[..history.iter().take_while(is_calm).count()],
                driver,
            )
        });
        let mut servers: BTreeMap<&str, BTreeSet<NodeId>> = BTreeMap::new();
        for call in calls.iter().filter(|it| it.is_ok) {
            let nodes = servers.entry(call.operation).or_default();
            nodes.extend(call.last_node);
        }
        let mut start = Start::default();
        let several = servers.iter().filter(|(_, nodes)| nodes.len() > 1);
        start
            .shared
            .extend(several.map(|(operation, _)| *operation));
        for call in &calls {
            let has_moved =
                call.is_ok && call.failed_at.is_some_and(|it| Some(it) != call.last_node);
            if has_moved {
                start.shared.remove(call.operation);
            }
            let serves = |node| {
                servers
                    .get(call.operation)
                    .is_some_and(|it| it.contains(&node))
            };
            let is_error = !call.is_ok || call.failed_at.is_some();
            let is_explained = call.is_contended || call.failed_at.is_some_and(|it| !serves(it));
            if !is_explained {
                let count = start.counts.entry(call.operation.to_string());
                count.or_default().add(is_error);
            }
        }
        start
    }
}

fn calls(history: &[Entry], driver: &Driver<SimEnv>) -> Vec<Call> {
    let (targets, mut served) = (target_nodes(history), BTreeSet::<&ClientId>::new());
    let (mut pending, mut calls) = (BTreeMap::<_, (&ClientId, Call)>::new(), Vec::new());
    for entry in history {
        match &entry.what {
            EntryKind::Invoke { client, op, ask } if !ask.is_command() => {
                let repeated = driver.repetitions(ask, 0);
                let mut call = Call {
                    operation: repeated.first().map_or(ask.verb(), |it| it.operation),
                    part: ask.independent_part(),
                    is_contended: false,
                    is_ok: false,
                    failed_at: driver.first_failure(*op),
                    last_node: targets.get(op).copied(),
                };
                for (_, other) in pending.values_mut() {
                    if other.part == call.part {
                        (other.is_contended, call.is_contended) = (true, true);
                    }
                }
                pending.insert(op, (client, call));
            }
            EntryKind::Ok { op, .. } | EntryKind::Fail { op, .. } | EntryKind::Info { op, .. } => {
                let Some((client, mut call)) = pending.remove(op) else {
                    continue;
                };
                call.is_ok = matches!(entry.what, EntryKind::Ok { .. });
                let is_ok = call.is_ok;
                // Earlier errors may stem from the service's startup.
                if served.contains(client) || (is_ok && call.failed_at.is_none()) {
                    calls.push(call);
                }
                served.extend(is_ok.then_some(client));
            }
            _ => {}
        }
    }
    calls
}
