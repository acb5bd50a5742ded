//! Treats the restarts that Squall itself makes as faults.
//!
//! Squall restarts a node that hangs after a disk error, or whose file system has become read-only.
//! Without the disk error there is no such restart, so a bug that any restart exposes would seem to
//! need the error. An experiment therefore plans those restarts, and leaves the error out.

use super::signature::without;
use serde::{Deserialize, Serialize};
use squall_history::{EffectChange, Entry, EntryKind, NodeId, Party, SimTime};
use squall_scenario::{Plan, ScheduledFault, When, instant_restart};
use std::time::Duration;

/// The start of the ids of the planned restarts.
const ID: &str = "own-restart-";

/// The time before the end of the faults at which a later restart is planned.
const LEAD: Duration = Duration::from_millis(1);

/// A kill of a node that Squall has made on its own.
#[derive(Serialize, Deserialize)]
pub(super) struct OwnRestart {
    node: NodeId,
    at: SimTime,
}

/// Returns Squall's own restarts up to the time `until`.
pub(super) fn find(history: &[Entry], until: SimTime) -> Vec<OwnRestart> {
    let restart = |entry: &Entry| match &entry.what {
        EntryKind::Effect(effect)
            if effect.fault.is_heal() && effect.change == EffectChange::Kill =>
        {
            match effect.on[..] {
                [Party::Node(node)] => Some(OwnRestart { node, at: entry.t }),
                _ => None,
            }
        }
        _ => None,
    };
    let earlier = history.iter().take_while(|entry| entry.t <= until);
    earlier.filter_map(restart).collect()
}

/// Returns whether the fault with this id stands for one of Squall's own restarts.
pub(super) fn is_stand_in(id: &str) -> bool {
    id.starts_with(ID)
}

/// Returns `plan` without the faults that `is_removed` selects, and with a kill for each of Squall's own
/// `restarts` in its run. Returns `None` if there are none.
pub(super) fn in_place_of(
    plan: &Plan,
    restarts: &[OwnRestart],
    is_removed: impl Fn(&ScheduledFault) -> bool,
) -> Option<Plan> {
    if restarts.is_empty() {
        return None;
    }
    let mut scenario = without(plan, is_removed)?.into_written();
    let last = plan.duration.saturating_sub(LEAD);
    for OwnRestart { node, at } in restarts {
        let at = Duration::from_micros(at.0 / 1_000).min(last);
        let id = Some(format!("{ID}{node}-{}", at.as_millis()));
        if scenario.faults.iter().all(|fault| fault.id != id) {
            scenario.faults.push(ScheduledFault {
                id,
                bind: None,
                when: When::At(at),
                fault: instant_restart(*node),
            });
        }
    }
    without(&Plan::try_from(scenario).ok()?, |_| false)
}
