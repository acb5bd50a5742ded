//! Passes over a whole history that the engine makes after every run. They are here because the
//! engine is compiled without optimisation.

use squall_history::{Entry, EntryKind, ErrorLevel, Notice};
use std::collections::BTreeSet;

/// Counts the writes that succeeded.
pub fn acknowledged_writes(history: &[Entry]) -> u64 {
    let (mut pending, mut count) = (BTreeSet::new(), 0);
    for entry in history {
        if let EntryKind::Invoke { op, ask, .. } = &entry.what
            && ask.may_write()
        {
            pending.insert(*op);
        } else if let EntryKind::Ok { op, .. } = &entry.what {
            count += u64::from(pending.remove(op));
        }
    }
    count
}

/// Returns the level of errors that a run has recorded, and the index of its entry.
pub fn error_level(history: &[Entry]) -> Option<(usize, ErrorLevel)> {
    let mut entries = history.iter().enumerate();
    entries.find_map(|(index, entry)| match entry.what.notice()? {
        Notice::Errors(level) => Some((index, level.clone())),
        _ => None,
    })
}
