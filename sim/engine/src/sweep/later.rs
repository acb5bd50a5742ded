//! Looks for violations behind the first one that each checker reports, so that a known failure
//! does not hide them.
//!
//! The evidence of a violation is withdrawn, and the checker runs again. A history stays true if it
//! omits a crash or the result of a read, so whatever the checker finds then is a real violation.

use crate::run::CheckedRun;
use squall_history::{Entry, EntryKind, Observation, OpId, View};
use squall_judge::{Verdict, Witness, all_checkers, check_all};
use squall_report::Record;

/// The maximum number of reads whose results are withdrawn for one checker.
const READS_MAX: usize = 4;

/// Adds to `record` the violations that follow the first one of each checker.
pub(super) fn add_later_violations(record: &mut Record, checked: &CheckedRun) {
    let own = checked.pack.checkers();
    for (name, verdict) in &checked.report.verdicts {
        let Verdict::Invalid(first) = verdict else {
            continue;
        };
        // For other checkers, such as `liveness`, a missing result can itself be a violation.
        if !all_checkers(own).any(|checker| checker.name == *name && checker.prefix) {
            continue;
        }
        let (mut history, mut witness) = (checked.run.history.to_vec(), first.clone());
        let mut reads = 0..READS_MAX;
        while withdraw_crash(&mut history, &witness)
            || (reads.next().is_some() && withdraw_read(&mut history, &witness))
        {
            let verdicts = check_all(&View::new(&history), &[name.to_string()], own);
            match verdicts.into_iter().find(|(checker, _)| checker == name) {
                Some((_, Verdict::Invalid(next))) if next != witness => witness = next,
                _ => break,
            }
            record.add_later_violation(name, &witness);
        }
    }
}

/// Removes the crash that `witness` reports, and its repetitions. Returns whether there was one.
fn withdraw_crash(history: &mut Vec<Entry>, witness: &Witness) -> bool {
    let crash = history.iter().find_map(|entry| match &entry.what {
        EntryKind::Node {
            saw: saw @ (Observation::Panicked { message } | Observation::Refused { why: message }),
            ..
        } if entry.t == witness.at && witness.summary.ends_with(&**message) => Some(saw.clone()),
        _ => None,
    });
    let Some(crash) = crash else {
        return false;
    };
    history.retain(|entry| !matches!(&entry.what, EntryKind::Node { saw, .. } if *saw == crash));
    true
}

/// Makes the outcome of the last successful read in `witness` unknown. Returns whether there was
/// one.
fn withdraw_read(history: &mut [Entry], witness: &Witness) -> bool {
    let reads = history.iter().filter_map(|entry| match &entry.what {
        EntryKind::Invoke { op, ask, .. } if witness.ops.contains(op) && !ask.may_write() => {
            Some(*op)
        }
        _ => None,
    });
    let reads: Vec<OpId> = reads.collect();
    for entry in history.iter_mut().rev() {
        if let EntryKind::Ok { op, .. } = entry.what
            && reads.contains(&op)
        {
            let why = "the result is ignored".to_string();
            entry.what = EntryKind::Info { op, why };
            return true;
        }
    }
    false
}
