//! Finds runs in which nearly all writes fail, although clients reach the service.

use crate::{
    thresholds::{FAILURES_PER_SUCCESS, UNEXPLAINED_FAILURES_MIN},
    unwritable::unwritable_part,
};
use squall_collections::DynSort;
use squall_history::{EffectChange, EffectResult, Entry, EntryKind};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of different errors in the description.
const ERRORS_SHOWN: usize = 3;

/// Describes the writes of a run and their most frequent errors, if nearly all of them failed or had
/// an unknown outcome, or if the last ones to one object did.
///
/// A failure counts only if its client has been served since a fault last changed anything, and no
/// disk fault is active.
pub fn failing_writes(history: &[Entry]) -> Option<String> {
    let (mut pending, mut served) = (BTreeMap::new(), BTreeSet::new());
    let (mut attempts, mut successes, mut disk_faults) = (0, 0, 0);
    let mut errors = Vec::new();
    for entry in history {
        match &entry.what {
            EntryKind::Invoke { client, op, ask } => {
                let is_write = ask.is_plain_write();
                attempts += usize::from(is_write);
                pending.insert(op, (client, is_write));
            }
            EntryKind::Ok { op, .. } => {
                if let Some((client, is_write)) = pending.remove(op) {
                    served.insert(client);
                    successes += usize::from(is_write);
                }
            }
            EntryKind::Fail { op, why, .. } | EntryKind::Info { op, why } => {
                if let Some((client, true)) = pending.remove(op)
                    && disk_faults == 0
                    && served.contains(client)
                {
                    errors.push(why.as_str());
                }
            }
            EntryKind::Effect(effect) if !effect.had_no_effect() => {
                served.clear();
                match (&effect.change, effect.result) {
                    (EffectChange::Disk { .. }, EffectResult::Started) => disk_faults += 1,
                    (EffectChange::Disk { .. }, EffectResult::Stopped) => disk_faults -= 1,
                    _ => {}
                }
            }
            _ => {}
        }
    }
    if errors.len() >= UNEXPLAINED_FAILURES_MIN.max(successes * FAILURES_PER_SUCCESS) {
        let errors = frequent_errors(errors);
        return Some(format!(
            "{successes} of {attempts} writes succeeded. The errors were: {errors}"
        ));
    }
    let (part, errors) = unwritable_part(history)?;
    let (count, errors) = (errors.len(), frequent_errors(errors));
    Some(format!(
        "{successes} of {attempts} writes succeeded, and none of the last {count} to {part}. Their \
         errors were: {errors}"
    ))
}

/// Lists the most frequent of `errors`, with their counts. Errors that differ only in their digits,
/// such as node and key numbers, count as the same.
pub fn frequent_errors<'e>(errors: impl IntoIterator<Item = &'e str>) -> String {
    let mut groups: BTreeMap<String, (usize, &str)> = BTreeMap::new();
    for error in errors {
        let shape = error.replace(|c: char| c.is_ascii_digit(), "");
        groups.entry(shape).or_insert((0, error)).0 += 1;
    }
    let mut groups = Vec::from_iter(groups.into_values());
    groups.dyn_sort_by_key(|(count, _)| std::cmp::Reverse(*count));
    let shown = groups.iter().take(ERRORS_SHOWN);
    Vec::from_iter(shown.map(|(count, error)| format!("{error} ({count}x)"))).join("; ")
}
