//! Finds runs in which no fault reached a working service.

use squall_history::{
    Effect, EffectChange as Change, EffectResult, Entry, EntryKind, Event, EventKind, Op, Party,
    SimTime,
};
use std::collections::BTreeSet;

/// The event recorded in a run whose scenario sets `allow_early_faults`.
pub const EARLY_FAULTS_ALLOWED: Event = Event::custom(&EventKind {
    name: "early-faults-allowed",
    subject: None,
    about: "the scenario tests faults during startup",
});

/// Returns the cause and the fix if faults took effect, but none began after the service's first
/// work and no operation succeeded during one. Work is an acknowledged write or, if clients only
/// read, any success. Without clients, a node works once it is ready.
pub fn check_fault_times(history: &[Entry]) -> Option<String> {
    find_early_faults(history, false).map(|early| early.describe())
}

/// The facts about a run in which no fault has reached a working service.
pub struct EarlyFaults {
    last_fault: SimTime,
    first_work: Option<SimTime>,
    has_writes: bool,
    has_no_clients: bool,
}

/// Like [`check_fault_times`], for a history that may still grow. If `expects_writes` is true, only
/// a write counts as work even if none has been invoked yet.
pub fn find_early_faults(history: &[Entry], expects_writes: bool) -> Option<EarlyFaults> {
    let mut requests = history.iter().filter_map(|entry| match &entry.what {
        EntryKind::Invoke { ask, .. } => Some(ask),
        _ => None,
    });
    // Commands follow a setup phase, and do their work long before they succeed.
    if requests.next().is_some_and(Op::is_command) && requests.all(Op::is_command) {
        return None;
    }
    let (mut writes, mut active) = (BTreeSet::new(), Vec::new());
    let (mut first_work, mut last_fault) = (None, None);
    let has_writes = expects_writes
        || history
            .iter()
            .any(|entry| matches!(&entry.what, EntryKind::Invoke { ask, .. } if ask.may_write()));
    let has_no_clients = !has_writes && history.iter().any(crate::no_workload::is_declaration);
    for entry in history {
        match &entry.what {
            EntryKind::Event { event, .. } if *event == EARLY_FAULTS_ALLOWED => return None,
            EntryKind::Invoke { op, ask, .. } if first_work.is_none() && ask.may_write() => {
                writes.insert(*op);
            }
            EntryKind::Event { event, .. } if has_no_clients && event.name() == "node-ready" => {
                if !active.is_empty() {
                    return None;
                }
                first_work.get_or_insert(entry.t);
            }
            EntryKind::Ok { .. } if !active.is_empty() => return None,
            EntryKind::Ok { op, .. } if !has_writes || writes.contains(op) => {
                first_work.get_or_insert(entry.t);
            }
            EntryKind::Effect(effect) if is_disturbance(effect) => {
                // A failpoint that was hit has reached the code that it was aimed at.
                if first_work.is_some() || matches!(effect.change, Change::Failpoint { .. }) {
                    return None;
                }
                last_fault = Some(entry.t);
                active.extend(persists(effect).then_some(&**effect));
            }
            EntryKind::Effect(end) if end.result == EffectResult::Stopped => {
                active.retain(|start| !ends(end, start));
            }
            // `heal: quorum` may leave a node down.
            EntryKind::Healed { nodes, .. } => active.retain(|start| {
                let is_down =
                    |party: &Party| matches!(party, Party::Node(id) if !nodes.contains(id));
                stops_process(start) && start.on.iter().any(is_down)
            }),
            _ => {}
        }
    }
    Some(EarlyFaults {
        last_fault: last_fault?,
        first_work,
        has_writes,
        has_no_clients,
    })
}

/// Returns whether `effect` disturbed the service. A change of load only paces the clients.
fn is_disturbance(effect: &Effect) -> bool {
    effect.took_effect() && !effect.fault.is_heal() && !matches!(effect.change, Change::Load { .. })
}

/// Returns whether `effect` can influence later operations until something ends it.
fn persists(effect: &Effect) -> bool {
    effect.result == EffectResult::Started
        || matches!(
            effect.change,
            Change::Clock { .. } | Change::Admin { .. } | Change::Join
        )
}

fn stops_process(effect: &Effect) -> bool {
    matches!(
        effect.change,
        Change::Kill | Change::Stop { .. } | Change::PowerLoss { .. } | Change::Wipe
    )
}

fn ends(end: &Effect, start: &Effect) -> bool {
    end.on == start.on
        && match end.change {
            Change::Boot => stops_process(start) || start.change == Change::Pause,
            _ => end.fault == start.fault,
        }
}

impl EarlyFaults {
    /// Returns whether the service has worked since the faults.
    pub fn has_worked(&self) -> bool {
        self.first_work.is_some()
    }

    fn describe(&self) -> String {
        let last_fault = self.last_fault;
        if self.has_no_clients {
            return format!(
                "every fault fired before a node was ready: the last at {last_fault}. Start the \
                 faults later, or set `allow_early_faults: true`"
            );
        }
        let work = if self.has_writes {
            "write"
        } else {
            "operation"
        };
        let work = match self.first_work {
            Some(at) => format!("the first {work} succeeded at {at}"),
            None => format!("no {work} succeeded"),
        };
        format!(
            "every fault fired before the service worked: the last at {last_fault}, and {work}. \
             Start the faults later, for example with `when: {{ event: write-acknowledged }}` and a \
             longer `duration`. To test faults during startup, set `allow_early_faults: true`"
        )
    }
}
