//! Finds an object that serves reads, but accepts no writes. If a fault is the cause, that is a
//! violation of `liveness`. Otherwise the run has tested little.

use crate::thresholds::UNWRITABLE_FAILURES_MIN;
use squall_history::{EffectResult, Entry, EntryKind, Observation};
use std::collections::BTreeMap;

/// The operations on one object since a fault last changed anything.
#[derive(Default)]
struct Recent<'h> {
    has_served: bool,
    /// The errors of the writes since the last successful one.
    errors: Vec<&'h str>,
}

/// Returns the name of such an object, and the errors of its last writes. Only
/// operations that began while no fault was active count.
pub(crate) fn unwritable_part(history: &[Entry]) -> Option<(String, Vec<&str>)> {
    let mut pending = BTreeMap::new();
    let (mut parts, mut active_faults) = (BTreeMap::<String, Recent<'_>>::new(), 0);
    for entry in history {
        let (op, error) = match &entry.what {
            EntryKind::Ok { op, .. } => (op, None),
            EntryKind::Fail { op, why, .. } | EntryKind::Info { op, why } => {
                (op, Some(why.as_str()))
            }
            other => {
                match other {
                    EntryKind::Invoke { op, ask, .. } if active_faults == 0 => {
                        _ = pending.insert(op, ask)
                    }
                    EntryKind::Healed { .. } => active_faults = 0,
                    EntryKind::Effect(effect) if !effect.fault.is_heal() => {
                        active_faults += i32::from(effect.result == EffectResult::Started);
                        active_faults -= i32::from(effect.result == EffectResult::Stopped);
                        (parts, pending) = Default::default();
                    }
                    EntryKind::Node {
                        saw: Observation::Booted { .. },
                        ..
                    } => (parts, pending) = Default::default(),
                    _ => {}
                }
                continue;
            }
        };
        let Some((request, object)) = pending
            .remove(op)
            .and_then(|it| Some((it, it.independent_part()?)))
        else {
            continue;
        };
        let recent = parts.entry(object).or_default();
        recent.has_served |= error.is_none();
        match error {
            _ if !request.is_plain_write() => {}
            Some(error) => recent.errors.push(error),
            None => recent.errors.clear(),
        }
    }
    parts.retain(|_, recent| recent.has_served && recent.errors.len() >= UNWRITABLE_FAILURES_MIN);
    parts
        .pop_first()
        .map(|(name, recent)| (name, recent.errors))
}
