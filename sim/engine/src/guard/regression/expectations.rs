//! Requires the runs of a regression to test the `require`, `never` or `fails` that found its bug.

use squall_history::{Expectation, NEVER};
use squall_report::RunResult;
use squall_scenario::{Plan, Regression};

/// Returns the regression's `CHECKER/KIND`, if an assertion of its plan found the bug.
pub(super) fn violation(regression: &Regression) -> Option<&str> {
    let violation = regression.violation.as_deref()?;
    let (checker, kind) = violation.split_once('/')?;
    (checker == NEVER && kind != "dropped-request").then_some(violation)
}

/// Returns the reason why `runs` prove nothing, if none has tested that assertion.
///
/// A regression without a `cause` stands for all assertions of its kind. Only an assertion's own name
/// in `allow_untested` waives it, because the plan may have inherited `never` from its scenario.
pub(super) fn why_untested(
    plan: &Plan,
    regression: &Regression,
    runs: &[RunResult],
) -> Option<String> {
    let violation = violation(regression).filter(|_| !runs.is_empty())?;
    let own = match &regression.cause {
        Some(subject) => format!("{violation}/{subject}"),
        None => violation.to_string(),
    };
    let mut names = plan.expectations();
    names.retain(|name| *name == own || Expectation::without_subject(name) == own);
    if names.is_empty() {
        return Some(format!(
            "the plan no longer has the assertion `{own}` that found this bug. Restore it, or put \
             its new name in `regression.violation` and `regression.cause`"
        ));
    }
    let is_open = |name: &&String| {
        !plan.allows_untested(name) && !runs.iter().any(|run| run.has_tested(name))
    };
    let name = names.iter().find(is_open)?;
    let gap = runs.iter().find_map(|run| run.describe_gap(name));
    let gap = gap.unwrap_or_else(|| format!("`{name}` reached no verdict"));
    Some(format!(
        "no attempt tested the assertion that found this bug. {gap}"
    ))
}
