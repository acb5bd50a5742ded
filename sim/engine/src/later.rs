//! Looks for violations behind the first one that each checker reports, so that a known failure
//! does not hide them.
//!
//! Each independent part of the state is checked on its own. Within a part, the evidence of a
//! violation is withdrawn, and the checker runs again. A history stays true if it omits a crash or
//! the result of a read, so whatever the checker finds then is a real violation.

use crate::run::CheckedRun;
use squall_history::{Entry, EntryKind, Observation, OpId, View};
use squall_judge::{Verdict, Witness, all_checkers};
use squall_report::Record;
use std::collections::{BTreeMap, BTreeSet};

/// The number of reads that are withdrawn one at a time. After that, a read is withdrawn together
/// with all reads that have the same request, so that one frequent failure cannot use up the limit.
const SINGLE_READS: usize = 4;

/// The maximum number of times that reads are withdrawn, for one checker and part.
const WITHDRAWALS_MAX: usize = 12;

/// Adds to `record` the violations that follow the first one of each checker.
pub(crate) fn add_later_violations(record: &mut Record, checked: &CheckedRun) {
    for (checker, _) in &checked.report.verdicts {
        for witness in later_violations(checked, checker) {
            record.add_later_violation(checker, &witness);
        }
    }
}

/// Returns the violations that the checker `name` finds besides the one that it reported.
pub(crate) fn later_violations(checked: &CheckedRun, name: &str) -> Vec<Witness> {
    let (own, history) = (checked.pack.checkers(), &checked.run.history);
    let reported = checked
        .report
        .verdicts
        .iter()
        .find(|(checker, _)| *checker == name);
    let checker = all_checkers(own).find(|checker| checker.name == name);
    let (Some((_, Verdict::Invalid(first))), Some(checker)) = (reported, checker) else {
        return vec![];
    };
    // The whole history met the checker's precondition, so its parts need not.
    let check = |history: &[Entry]| {
        let view = View::new(history);
        match (checker.applies)(&view).then(|| (checker.check)(&view))? {
            Verdict::Invalid(witness) => Some(*witness),
            _ => None,
        }
    };
    let search = |history: Vec<Entry>, witness: Option<Witness>| match witness {
        // For other checkers, such as `liveness`, a missing result can itself be a violation.
        Some(witness) if checker.prefix => successors(history, witness, check),
        only => Vec::from_iter(only),
    };
    let is_own = own.iter().any(|checker| checker.name == name);
    let mut found = match parts(history).filter(|parts| is_own && parts.len() > 1) {
        Some(parts) => parts
            .values()
            .flat_map(|ops| {
                let part = restrict(history, ops);
                let witness = check(&part);
                search(part, witness)
            })
            .collect(),
        None => search(history.to_vec(), Some((**first).clone())),
    };
    found.retain(|witness| witness.summary != first.summary);
    found
}

/// Returns `first`, and the violations that `check` finds as their evidence is withdrawn.
fn successors(
    mut history: Vec<Entry>,
    first: Witness,
    check: impl Fn(&[Entry]) -> Option<Witness>,
) -> Vec<Witness> {
    let mut rounds = 0..WITHDRAWALS_MAX;
    let next = |witness: &Witness| {
        let is_withdrawn = withdraw_crash(&mut history, witness)
            || withdraw_read(&mut history, witness, rounds.next()? >= SINGLE_READS);
        is_withdrawn
            .then(|| check(&history))?
            .filter(|next| next != witness)
    };
    std::iter::successors(Some(first), next).collect()
}

/// Groups the operations by their independent part. Returns `None` if one has no part.
fn parts(history: &[Entry]) -> Option<BTreeMap<String, BTreeSet<OpId>>> {
    let mut parts: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for entry in history {
        if let EntryKind::Invoke { op, ask, .. } = &entry.what {
            parts
                .entry(ask.independent_part()?)
                .or_default()
                .insert(*op);
        }
    }
    Some(parts)
}

/// Returns the history without the operations that are not in `ops`.
fn restrict(history: &[Entry], ops: &BTreeSet<OpId>) -> Vec<Entry> {
    let belongs = |entry: &&Entry| match &entry.what {
        EntryKind::Invoke { op, .. }
        | EntryKind::Ok { op, .. }
        | EntryKind::Heard { op, .. }
        | EntryKind::Fail { op, .. }
        | EntryKind::Info { op, .. } => ops.contains(op),
        _ => true,
    };
    history.iter().filter(belongs).cloned().collect()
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

/// Makes the outcome of the last successful read in `witness` unknown, and with `all_equal` that of
/// every read with the same request. Returns whether there was one.
fn withdraw_read(history: &mut [Entry], witness: &Witness, all_equal: bool) -> bool {
    let reads = history.iter().filter_map(|entry| match &entry.what {
        EntryKind::Invoke { op, ask, .. } if !ask.may_write() => Some((*op, ask.clone())),
        _ => None,
    });
    let reads = BTreeMap::from_iter(reads);
    let last = history.iter().rev().find_map(|entry| match &entry.what {
        EntryKind::Ok { op, .. } if witness.ops.contains(op) => reads.get_key_value(op),
        _ => None,
    });
    let Some((last, request)) = last else {
        return false;
    };
    for entry in history {
        if let EntryKind::Ok { op, .. } = entry.what
            && (op == *last || (all_equal && reads.get(&op) == Some(request)))
        {
            let why = "the result is ignored".to_string();
            entry.what = EntryKind::Info { op, why };
        }
    }
    true
}
