//! Tests whether a plan has a violation without any of its faults.

use super::{
    bench::under,
    jobs::Question,
    on_bench,
    signature::{all_faults, without},
};
use crate::{
    Error,
    lab::{budget::Budget, experiment::Lab},
    scenario::without_regression,
    violation::Target,
};
use squall_report::RunFinding;
use squall_scenario::Plan;

/// The number of timings that must agree. A failure that needs only luck then passes in all of them
/// at one time, and fails in all at another, with a probability of at most 0.1%.
const TIMINGS: u64 = 5;

/// Returns `plan` without faults under each timing, if it has faults and all can be removed.
fn calm_plans(plan: &Plan) -> Option<Vec<Plan>> {
    if all_faults(plan).is_empty() {
        return None;
    }
    let calm = without(&without_regression(plan.clone()), |_| true)?;
    Some((0..TIMINGS).map(|number| under(&calm, number)).collect())
}

/// Returns true if no timing of `plan` has the violation `target` without faults, and false in any doubt.
pub(crate) fn passes_without_faults(
    lab: &mut Lab<'_>,
    plan: &Plan,
    target: &Target,
    budget: Budget<'_>,
) -> Result<bool, Error> {
    let Some(plans) = calm_plans(plan) else {
        return Ok(false);
    };
    on_bench(lab, target, budget, |bench| {
        plans.into_iter().all(|plan| bench.fails(plan) == Ok(false))
    })
}

/// Returns the violation like `finding` that each timing of `plan` has without faults, if all have one.
pub(crate) fn failures_without_faults(
    lab: &mut Lab<'_>,
    plan: &Plan,
    finding: &RunFinding,
    budget: Budget<'_>,
) -> Result<Option<Vec<RunFinding>>, Error> {
    let Some(plans) = calm_plans(plan) else {
        return Ok(None);
    };
    let is_alike = |other: &&RunFinding| other.manifestation() == finding.manifestation();
    on_bench(lab, &Target::of_finding(finding), budget, |bench| {
        let mut all = Vec::new();
        for plan in &plans {
            let observed = bench.query(plan, Question::Violations).ok()?;
            all.push(observed.violations.iter().find(is_alike)?.clone());
        }
        Some(all)
    })
}
