//! Requires the runs of a regression to examine what showed its bug. Otherwise a reworded log line, a
//! deleted assertion or a skipped test would pass for a fix.
//!
//! The entries of `regression.evidence` are a stored format, so their wording must not change.

#[cfg(test)]
mod tests;

use crate::{line::single_line, violation::Target};
use squall_history::{Event, NodeId, Stage, ValueSource, claims::INVARIANT};
use squall_report::RunResult;
use squall_scenario::Regression;
use std::collections::{BTreeMap, BTreeSet};

/// The entry that requires the evaluation of the assertion that failed.
const ASSERTION: &str = "assertion";

/// The start of the entry that requires a test to run. Its name follows.
const TEST: &str = "test ";

/// The named check that found a bug.
#[derive(Clone, Copy)]
enum Check<'r> {
    Invariant(&'r str),
    Assertion(&'r str),
    Command(&'r str),
}

impl Check<'_> {
    fn of(regression: &Regression) -> Option<Check<'_>> {
        let name = regression.cause.as_deref();
        match regression.violation.as_deref()? {
            "no-panic/invariant" => Some(Check::Invariant(name.unwrap_or("?"))),
            "no-panic/assertion" => name.map(Check::Assertion),
            "no-panic/failed-command" => name.map(Check::Command),
            _ => None,
        }
    }

    /// Returns whether `run` has examined what `entry` names.
    fn is_examined(self, entry: &str, run: &RunResult) -> bool {
        let examined = &run.examined;
        match self {
            Check::Invariant(name) => {
                let sources = examined.invariants.get(name).into_iter().flatten();
                let mut implied = sources.flat_map(implied_entries);
                implied.any(|other| other == entry)
            }
            Check::Assertion(name) => entry == ASSERTION && examined.assertions.contains(name),
            Check::Command(name) => entry.strip_prefix(TEST).is_some_and(|test| {
                // A runner that names only the failed tests cannot show that one is missing.
                let passed = examined.passed_tests.get(name);
                passed.is_none_or(|tests| tests.contains(test)) || has_failed(run, name, test)
            }),
        }
    }
}

/// Returns the entry for a value from `stage`, which `node` or else any node has reported.
fn value_entry(node: Option<NodeId>, stage: Stage) -> String {
    let node = node.map_or("any node".to_string(), |node| node.to_string());
    match stage {
        Stage::Start => node,
        Stage::Fault => format!("{node} after a fault"),
        Stage::Restart => format!("{node} after a restart"),
    }
}

/// Returns the entries that a value from `source` satisfies.
fn implied_entries(source: &ValueSource) -> impl Iterator<Item = String> {
    let stages = [Stage::Start, Stage::Fault, Stage::Restart].into_iter();
    let reached = stages.filter(|stage| *stage <= source.stage);
    reached.flat_map(|stage| [Some(source.node), None].map(|node| value_entry(node, stage)))
}

fn has_failed(run: &RunResult, command: &str, test: &str) -> bool {
    let failed = run.examined.failed_tests.get(command);
    failed.is_some_and(|tests| tests.contains(test))
}

/// Returns the entries that all `runs` with the regression's violation have in common, or `None` if
/// those runs do not show any.
pub(crate) fn common<'r>(
    regression: &Regression,
    runs: impl IntoIterator<Item = &'r RunResult>,
) -> Option<Vec<String>> {
    let target = Target::of_regression(regression)?;
    let failing = runs.into_iter().filter(|run| target.is_in(run));
    match Check::of(regression)? {
        Check::Invariant(name) => {
            let violations = failing.filter_map(|run| run.examined.invariants.get(name));
            common_values(&Vec::from_iter(violations))
        }
        Check::Assertion(name) => {
            let mut kinds = failing.filter_map(|run| run.examined.failed_assertions.get(name));
            let is_reachable = *kinds.next()?;
            Some(Vec::from_iter(is_reachable.then(|| ASSERTION.to_string())))
        }
        Check::Command(_) => {
            let tests = failing.map(|run| target.finding_in(run)?.test.as_deref());
            match Vec::from_iter(BTreeSet::from_iter(tests))[..] {
                [Some(test)] => Some(vec![format!("{TEST}{test}")]),
                _ => None,
            }
        }
    }
}

/// Returns the fewest entries that describe the nodes and the stages that all `violations` share.
fn common_values(violations: &[&Vec<ValueSource>]) -> Option<Vec<String>> {
    let shared_stage = |node: Option<NodeId>| {
        let latest = violations.iter().map(|sources| {
            let own = sources.iter();
            let own = own.filter(|source| node.is_none_or(|node| node == source.node));
            own.map(|source| source.stage).max()
        });
        latest.min().flatten()
    };
    let nodes = violations.first()?.iter().map(|source| source.node);
    let stages = nodes.filter_map(|node| Some((node, shared_stage(Some(node))?)));
    let stages = BTreeMap::from_iter(stages);
    let of_any_node = shared_stage(None).filter(|stage| stages.values().all(|own| own < stage));
    let named = stages.iter();
    let named = named.map(|(node, stage)| value_entry(Some(*node), *stage));
    let unnamed = of_any_node.map(|stage| value_entry(None, stage));
    Some(named.chain(unnamed).collect())
}

/// Returns the entries of a regression, or else the strictest ones that its bug may have needed in `runs`.
fn entries(regression: &Regression, check: Check<'_>, runs: &[RunResult]) -> Vec<String> {
    let has_restart = |run: &RunResult| {
        run.events.contains_key(Event::NodeRestarted.name()) && !run.faults.is_empty()
    };
    regression.evidence.clone().unwrap_or_else(|| match check {
        Check::Invariant(_) if runs.iter().any(has_restart) => {
            vec![value_entry(None, Stage::Restart)]
        }
        Check::Assertion(_) => vec![ASSERTION.to_string()],
        Check::Invariant(_) | Check::Command(_) => vec![],
    })
}

/// Returns the reason why `runs` prove nothing, if none has examined some part of the regression's evidence.
pub(super) fn why_untested(regression: &Regression, runs: &[RunResult]) -> Option<String> {
    let check = Check::of(regression).filter(|_| !runs.is_empty())?;
    if let Check::Invariant(name) = check {
        let is_test = |run: &RunResult| match regression.evidence {
            Some(_) => run.examined.invariants.contains_key(name),
            None => run.has_tested(&format!("{INVARIANT}{name}")),
        };
        if !runs.iter().any(is_test) {
            return Some(format!(
                "the invariant `{name}` that found this bug was not tested. Check that its pattern \
                 still matches, or put its new name in `regression.cause`"
            ));
        }
    }
    let mut entries = entries(regression, check, runs).into_iter();
    let missing = entries.find(|entry| !runs.iter().any(|run| check.is_examined(entry, run)))?;
    let missing = single_line(&missing);
    let waiver = match regression.evidence {
        Some(_) => "remove that entry from `regression.evidence`",
        None => "add `evidence: []` to the `regression` section",
    };
    Some(match check {
        Check::Invariant(name) => format!(
            "the invariant `{name}` that found this bug was not tested with a value from {missing}. \
             Check that its pattern still matches. If the fix rightly prevents that value, {waiver}"
        ),
        Check::Assertion(name) => format!(
            "no program evaluated the assertion `{name}` that found this bug. Restore it and its \
             message. If the fix made it unreachable, {waiver}"
        ),
        Check::Command(name) => format!(
            "the command `{name}` no longer runs `{missing}`, which found this bug. Restore it, or \
             put its new name in `regression.evidence`"
        ),
    })
}

/// Names the test that makes the regression's command fail in `runs`, if its own test fails in none.
pub(crate) fn other_test<'r>(
    regression: &Regression,
    runs: impl Iterator<Item = &'r RunResult>,
) -> Option<String> {
    let Check::Command(command) = Check::of(regression)? else {
        return None;
    };
    let own = own_test(regression)?;
    let target = Target::of_regression(regression)?;
    let others = runs.map(|run| {
        let test = target.finding_in(run)?.test.as_deref()?;
        (test != own && !has_failed(run, command, own)).then(|| test.to_string())
    });
    Option::<Vec<_>>::from_iter(others)?.into_iter().next()
}

/// Returns the test that found the regression's bug, if it is known.
pub(crate) fn own_test(regression: &Regression) -> Option<&str> {
    let mut entries = regression.evidence.iter().flatten();
    entries.find_map(|entry| entry.strip_prefix(TEST))
}
