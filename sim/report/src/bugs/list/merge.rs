//! Merges the entries whose reduced runs show that they are one bug.

use super::Bug;
use crate::{Sweep, bugs::independent::explains, result::RunFinding};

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

/// Moves each of `bugs` into the one of which it is a consequence, if there is exactly one.
pub(super) fn merge(sweep: &Sweep, bugs: &mut Vec<Bug<'_>>) {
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
