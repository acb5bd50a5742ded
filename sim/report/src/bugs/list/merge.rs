//! Merges the entries whose reduced runs show that they are one bug.

use super::Bug;
use crate::{
    Sweep,
    bugs::{Place, Signature, independent::explains},
    cause::NO_PANIC,
    result::RunFinding,
};

/// Returns the violations of each reduced run of `bug`.
fn reduced_runs(sweep: &Sweep, bug: &Bug<'_>) -> Vec<Vec<RunFinding>> {
    let dirs = bug.cause_dir().into_iter().chain(bug.shrunk_dir());
    let summaries = dirs.filter_map(|dir| sweep.failure_summaries.get(&dir));
    summaries.map(|it| it.findings()).collect()
}

/// Returns the violation of `bug` among those of one run.
fn violation_of<'r>(bug: &Bug<'_>, run: &'r [RunFinding]) -> Option<&'r RunFinding> {
    run.iter().find(|it| it.fingerprint == bug.example.group())
}

/// Returns whether `bug` is a consequence of `origin` in one of its reduced runs. Unless its rule alone
/// identifies `origin`, a reduced run of that bug must show the same.
fn is_consequence(sweep: &Sweep, bug: &Bug<'_>, origin: &Bug<'_>) -> bool {
    let shows_both = |run: &Vec<RunFinding>| {
        let both = violation_of(origin, run).zip(violation_of(bug, run));
        both.is_some_and(|(origin, own)| explains(origin, own) && !explains(own, origin))
    };
    let is_shown_by = |it| reduced_runs(sweep, it).iter().any(shows_both);
    is_shown_by(bug) && (origin.finding().is_some_and(RunFinding::is_rule) || is_shown_by(origin))
}

/// Returns whether a program rejects the same lost data in both bugs. Its message often depends on
/// whether that was torn or is missing.
fn reject_same_loss(a: &Bug<'_>, b: &Bug<'_>) -> bool {
    let is_loss = |it: &Signature| it.place.iter().all(|it| matches!(it, Place::Lost(_)));
    let is_rejection = |bug: &Bug<'_>| {
        (bug.finding()).is_some_and(|it| it.checker == NO_PANIC && it.kind == "refusal")
    };
    a.key.signature == b.key.signature
        && (a.key.signature.as_ref()).is_some_and(|it| !it.place.is_empty() && is_loss(it))
        && is_rejection(a)
        && is_rejection(b)
}

/// Moves each of `bugs` into an earlier one that rejects the same loss, or into the one of which it is a
/// consequence, if there is exactly one.
pub(super) fn merge(sweep: &Sweep, bugs: &mut Vec<Bug<'_>>) {
    for index in (1..bugs.len()).rev() {
        if let Some(first) = (0..index).find(|it| reject_same_loss(&bugs[*it], &bugs[index])) {
            let bug = bugs.remove(index);
            bugs[first].absorb(bug);
        }
    }
    let mut index = 0;
    while index < bugs.len() && !sweep.failure_summaries.is_empty() {
        let is_origin =
            |it: &usize| bugs[*it].is_tested() && is_consequence(sweep, &bugs[index], &bugs[*it]);
        let mut origins = Vec::from_iter((0..bugs.len()).filter(is_origin));
        // An outage follows both a broken rule and the crash that the rule explains.
        if origins
            .iter()
            .any(|it| bugs[*it].finding().is_some_and(RunFinding::is_rule))
        {
            origins.retain(|it| bugs[*it].finding().is_some_and(RunFinding::is_rule));
        }
        match origins[..] {
            [origin] => {
                let bug = bugs.remove(index);
                bugs[origin - usize::from(origin > index)].absorb(bug);
            }
            _ => index += 1,
        }
    }
}
