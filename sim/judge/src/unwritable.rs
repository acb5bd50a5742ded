//! Finds an object or a node that serves reads, but has stopped accepting writes.

use squall_history::{EffectResult, Entry, EntryKind, Observation, target_nodes};
use std::collections::BTreeMap;

/// The number of consecutive failed writes that is reported for an object. For a node, one is
/// enough, because clients then avoid it.
const FAILURES_MIN: usize = 3;

/// The operations on one object or node since a fault last changed anything.
#[derive(Default)]
struct Recent<'h> {
    is_node: bool,
    has_served: bool,
    /// The errors of the writes since the last successful one.
    errors: Vec<&'h str>,
}

/// Returns the name of such a part of the service, and the errors of its last writes. Only
/// operations that began while no fault was active count.
pub(crate) fn unwritable_part(history: &[Entry]) -> Option<(String, Vec<&str>)> {
    let (targets, mut pending) = (target_nodes(history), BTreeMap::new());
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
        // A replica may reject writes by design.
        let node = targets
            .get(op)
            .filter(|_| !matches!(entry.what, EntryKind::Fail { .. }));
        let node = node.map(|id| (id.to_string(), true));
        for (name, is_node) in node.into_iter().chain([(object, false)]) {
            let recent = parts.entry(name).or_default();
            recent.is_node = is_node;
            recent.has_served |= error.is_none();
            match error {
                _ if !request.is_plain_write() => {}
                Some(error) => recent.errors.push(error),
                None => recent.errors.clear(),
            }
        }
    }
    parts.retain(|_, recent| {
        recent.has_served && recent.errors.len() >= if recent.is_node { 1 } else { FAILURES_MIN }
    });
    parts
        .pop_first()
        .map(|(name, recent)| (name, recent.errors))
}
