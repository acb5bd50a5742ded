//! Looks for violations behind the first one that each checker reports, so that a known failure
//! does not hide them.
//!
//! Each stage of an exam, and each independent part of the state, is checked on its own. A checker may push findings into a sink
//! and continue. If it stops at one, the offending result is withdrawn, and the checker runs again. A
//! history stays true without a result, so whatever the checker finds then is a real violation.

use crate::run::CheckedRun;
use squall_collections::{Collect, DynSort};
use squall_history::{Entry, EntryKind, Notice, Op, OpId, View, exam_part_at};
use squall_judge::{
    Checker, Finding, Sink, Verdict, Witness, all_checkers, finding_of, histories_for,
    without_minimization,
};
use squall_report::RunResult;
use std::collections::{BTreeMap, BTreeSet};

/// The number of violations to look for in each checker and part, if any failure is known.
pub(crate) const THOROUGH: usize = 1_000;

/// The number to look for otherwise, for a list that is applied after the sweep.
pub(crate) const BRIEF: usize = 12;

/// The number of history entries that one checker may read again for one part.
const ENTRIES_MAX: usize = 2_000_000;

/// Adds to `record` the violations that follow the first one of each checker, up to `limit` for each
/// part, and names the checkers that did not reach the end.
pub(crate) fn add_later_violations(record: &mut RunResult, checked: &CheckedRun, limit: usize) {
    for checker in all_checkers(checked.pack.checkers()) {
        let mut verdicts = checked.report.verdicts.iter();
        let Some((_, Verdict::Invalid(first))) = verdicts.find(|(name, _)| *name == checker.name)
        else {
            continue;
        };
        let mut seen = BTreeSet::from([first.summary.clone()]);
        let mut add = |finding: &Finding| {
            if seen.insert(finding.witness.summary.clone()) {
                record.add_later_in(
                    exam_part_at(&checked.run.history, finding.witness.at),
                    finding,
                );
            }
            true
        };
        let mut is_complete = true;
        for part in split(checked, checker) {
            let search = || search(checker, part, limit, &mut add);
            // Only prefix checkers run repeatedly.
            is_complete &= if checker.prefix {
                without_minimization(search)
            } else {
                search()
            };
        }
        if !is_complete {
            record.mark_unexamined(checker.name);
        }
    }
}

/// Returns a violation of the checker `name` for which `is_wanted` is true. That checker must have
/// reported a violation.
pub(crate) fn find_violation(
    checked: &CheckedRun,
    name: &str,
    is_wanted: impl Fn(&Witness) -> bool,
) -> Option<Witness> {
    let checker = all_checkers(checked.pack.checkers()).find(|checker| checker.name == name)?;
    split(checked, checker).find_map(|part| {
        let mut found = None;
        search(
            checker,
            part,
            THOROUGH,
            &mut |Finding { witness, .. }| {
                found = is_wanted(witness).then(|| witness.clone());
                found.is_none()
            },
        );
        found
    })
}

/// Passes violations in `history` to `visit`, while that returns true. Returns whether the rest of
/// the history was found to be valid.
fn search(
    checker: &Checker,
    mut history: Vec<Entry>,
    limit: usize,
    visit: &mut dyn FnMut(&Finding) -> bool,
) -> bool {
    for _ in 0..=(ENTRIES_MAX / history.len().max(1)).clamp(BRIEF, limit) {
        // The whole history met the checker's precondition, so its parts need not.
        let sink = Sink::new(checker.name, limit);
        let rest = sink.check(&history, |view| {
            if (checker.applies)(view) {
                (checker.check)(view)
            } else {
                Verdict::Valid
            }
        });
        let collected = sink.take();
        if !collected.iter().all(&mut *visit) {
            break;
        }
        let Verdict::Invalid(witness) = rest else {
            return rest == Verdict::Valid;
        };
        // For other checkers, such as `liveness`, a missing result can itself be a violation.
        let may_withdraw = checker.prefix && collected.len() < limit;
        let finding = finding_of(checker.name, &witness, &history);
        if !(visit(&finding) && may_withdraw && withdraw_result(&mut history, &witness)) {
            break;
        }
    }
    false
}

/// Returns the histories of the stages and parts that `checker` can check on their own.
fn split<'c>(
    checked: &'c CheckedRun,
    checker: &Checker,
) -> impl Iterator<Item = Vec<Entry>> + use<'c> {
    let is_own = checked
        .pack
        .checkers()
        .iter()
        .any(|own| own.name == checker.name);
    let stages = View::new(&checked.run.history).stages();
    let histories = histories_for(checker, &checked.run.history, &stages);
    let histories = Vec::from_iter(histories.into_iter().map(<[Entry]>::to_vec));
    histories
        .into_iter()
        .flat_map(move |history| split_parts(history, is_own))
}

fn split_parts(history: Vec<Entry>, may_split: bool) -> Box<dyn Iterator<Item = Vec<Entry>>> {
    match parts(&history).filter(|parts| may_split && parts.own.len() > 1) {
        Some(Parts { own, shared }) => Box::new(own.into_values().map(move |mut indexes| {
            indexes.extend(&shared);
            indexes.dyn_sort();
            indexes
                .into_iter()
                .map(|index| history[index].clone())
                .collect()
        })),
        None => Box::new(std::iter::once(history)),
    }
}

/// The indexes of a history's entries, by the independent part that they concern.
#[derive(Default)]
struct Parts {
    own: BTreeMap<String, Vec<usize>>,
    /// The entries that belong to no operation.
    shared: Vec<usize>,
}

/// Returns `None` if an operation has no part.
fn parts(history: &[Entry]) -> Option<Parts> {
    let mut parts = Parts::default();
    let mut names = BTreeMap::<OpId, String>::new();
    for (index, entry) in history.iter().enumerate() {
        if let EntryKind::Invoke { op, ask, .. } = &entry.what {
            names.insert(*op, ask.independent_part()?);
        }
        match &entry.what {
            EntryKind::Invoke { op, .. }
            | EntryKind::Ok { op, .. }
            | EntryKind::Heard { op, .. }
            | EntryKind::Fail { op, .. }
            | EntryKind::Info { op, .. } => parts
                .own
                .entry(names.get(op)?.clone())
                .or_default()
                .push(index),
            // A run can have thousands, and no checker of a service's state reads them.
            other if matches!(other.notice(), Some(Notice::Stall { .. })) => {}
            _ => parts.shared.push(index),
        }
    }
    Some(parts)
}

/// Makes the outcome of the last successful operation in `witness` unknown. Returns whether there
/// was one whose result no other operation depends on.
fn withdraw_result(history: &mut [Entry], witness: &Witness) -> bool {
    let is_independent =
        |request: &Op| !request.may_write() || request.independent_part().is_some();
    let candidates = history
        .iter()
        .filter_map(|entry| match &entry.what {
            EntryKind::Invoke { op, ask, .. } if is_independent(ask) => Some(*op),
            _ => None,
        })
        .collect_set();
    for entry in history.iter_mut().rev() {
        // A witness that was not minimized has only the time of the offending response.
        if let EntryKind::Ok { op, .. } = entry.what
            && entry.t <= witness.at
            && candidates.contains(&op)
            && (witness.ops.contains(&op) || (witness.ops.is_empty() && entry.t == witness.at))
        {
            let why = "the result is ignored".to_string();
            entry.what = EntryKind::Info { op, why };
            return true;
        }
    }
    false
}
