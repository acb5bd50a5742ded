//! Tests whether the runs that have a regression's violation still fail at the place of its bug.

use crate::{
    Error,
    diagnose::{cause, reduce::reduce},
    lab::{budget::Budget, experiment::Lab},
    violation::Target,
};
use squall_report::{Cause, Extent, Place, RunFinding, RunResult};
use squall_scenario::{Plan, Regression};

/// Returns the place that `keep` has recorded.
pub(super) fn place_of(recorded: &Regression) -> Result<Vec<Place>, Error> {
    let place = recorded
        .place
        .iter()
        .map(|part| Place::try_from(part.clone()));
    Result::from_iter(place).map_err(|error| Error::Usage(format!("`regression.place`: {error}")))
}

/// Returns the assertion that the `failing` runs report, if each reports another than the recorded one.
pub(super) fn other_assertion<'r>(
    recorded: &Regression,
    failing: impl Iterator<Item = &'r RunResult>,
) -> Option<String> {
    let old = recorded.assertion.as_ref()?;
    let target = Target::of_regression(recorded)?;
    let current = failing.map(|run| {
        target
            .finding_in(run)?
            .assertion
            .clone()
            .filter(|assertion| assertion != old)
    });
    Option::<Vec<_>>::from_iter(current)?.into_iter().next()
}

/// Returns whether the bug is known to occur only with a fault.
fn needs_fault(recorded: &Regression) -> Result<bool, Error> {
    let is_of_fault = |part: &Place| part.class().is_some();
    Ok(recorded.needs_fault || place_of(recorded)?.iter().any(is_of_fault))
}

/// Returns whether two failures of a program report the same, apart from numbers.
fn read_alike(a: &RunFinding, b: &RunFinding) -> bool {
    let words = |finding: &RunFinding| finding.summary.replace(char::is_numeric, "");
    (&a.test, &a.assertion, words(a)) == (&b.test, &b.assertion, words(b))
}

/// Describes the failure of the `failing` runs, if the bug needed a fault, and the plan now always fails
/// without one, as they all do. That takes a few runs, and no recorded place.
pub(super) fn faultless_cause<'r>(
    lab: &mut Lab<'_>,
    recorded: &Regression,
    failing: impl Iterator<Item = (Plan, &'r RunResult)>,
    budget: Budget<'_>,
) -> Result<Option<String>, Error> {
    let Some(target) = Target::of_regression(recorded).filter(Target::is_narrow) else {
        return Ok(None);
    };
    let mut findings = failing.filter_map(|(plan, run)| Some((plan, target.finding_in(run)?)));
    let Some((plan, first)) = findings.next() else {
        return Ok(None);
    };
    if !cause::is_enabled() || !needs_fault(recorded)? {
        return Ok(None);
    }
    let Some(calm) = cause::failures_without_faults(lab, &plan, first, budget)? else {
        return Ok(None);
    };
    // A run that fails otherwise may still have the recorded bug.
    let is_explained = |finding: &RunFinding| calm.iter().any(|other| read_alike(finding, other));
    let is_new = is_explained(first) && findings.all(|(_, finding)| is_explained(finding));
    Ok(is_new.then(|| format!("needs no fault: {}", calm[0].reason())))
}

/// Describes the cause of the `failing` runs, if experiments show that none is at the recorded place.
/// In any doubt, they count as the recorded bug.
pub(super) fn other_cause<'r>(
    lab: &mut Lab<'_>,
    recorded: &Regression,
    failing: impl Iterator<Item = (Plan, &'r RunResult)>,
    budget: Budget<'_>,
) -> Result<Option<String>, Error> {
    let place = place_of(recorded)?;
    let Some(violation) =
        Target::of_regression(recorded).filter(|_| !place.is_empty() && cause::is_enabled())
    else {
        return Ok(None);
    };
    let mut first = None;
    for (plan, run) in failing {
        let Some(target) = violation.finding_in(run).map(Target::of_finding) else {
            return Ok(None);
        };
        if cause::shares_place(lab, &plan, &target, &place, budget)? != Some(false) {
            return Ok(None);
        }
        first.get_or_insert((plan, target));
    }
    let Some((plan, target)) = first else {
        return Ok(None);
    };
    let found = reduce(lab, &plan, None, &target, budget)?.map(|reduced| reduced.cause);
    let has_moved = |cause: &Cause| {
        cause.extent == Extent::Complete
            && !cause
                .signature
                .place
                .iter()
                .any(|part| place.contains(part))
    };
    Ok(found.filter(has_moved).map(|cause| {
        let parts = cause
            .signature
            .place
            .iter()
            .filter(|part| part.is_testable());
        Vec::from_iter(parts.map(ToString::to_string).chain([cause.headline()])).join("; ")
    }))
}
