//! Reduces a plan before it is measured, because every attempt and variation repeats its cost.

use crate::{
    Error,
    artifacts::SavedRun,
    diagnose::{cause, shrink::cheaper},
    input,
    lab::{budget::Budget, experiment::Lab},
    violation::Target,
};
use squall_history::LostOperation;
use squall_report::{FailureSummary, internal::Cause};
use squall_scenario::Plan;

/// The share of the budget for reducing after which the experiments on the cause begin.
const CHEAPER_SHARE: f64 = 0.6;

#[derive(Default)]
pub(super) struct Reduction {
    /// Plans that fail under their own timing. Each is cheaper than the one before.
    pub(super) plans: Vec<Plan>,
    /// The file operations whose loss causes the failure.
    pub(super) lost: Vec<LostOperation>,
}

/// Removes the faults and the work that the failure of `plan` does not need. `saved` is its run.
pub(super) fn reduce(
    lab: &mut Lab<'_>,
    (plan, saved): (&Plan, Option<SavedRun>),
    target: &Target,
    budget: Budget<'_>,
) -> Result<Reduction, Error> {
    // A stored cause applies only if its plan still fails.
    if let Some((needed, cause)) = saved
        .and_then(|it| stored_cause(lab, &it))
        .filter(|_| !budget.is_spent())
        && let Some(cheap) = cheaper(lab, &needed, target, budget)?
    {
        return Ok(Reduction {
            plans: vec![needed, cheap],
            lost: cause.lost,
        });
    }
    // The cause takes more runs, so it is tested on the cheaper plan.
    let cheap =
        (!budget.is_spent()).then(|| cheaper(lab, plan, target, budget.share(CHEAPER_SHARE)));
    let cheap = cheap.transpose()?.flatten();
    let mut found = find_cause(lab, cheap.as_ref().unwrap_or(plan), target, budget)?;
    found.plans.splice(..0, cheap);
    Ok(found)
}

/// Tests the cause of the plan's failure, as far as `budget` allows.
pub(super) fn find_cause(
    lab: &mut Lab<'_>,
    plan: &Plan,
    target: &Target,
    budget: Budget<'_>,
) -> Result<Reduction, Error> {
    let found = cause::is_enabled().then(|| cause::investigate(lab, plan, target, budget));
    let Some(found) = found.transpose()?.flatten() else {
        return Ok(Reduction::default());
    };
    lab.runs += found.cause.runs as usize;
    lab.warnings.extend(found.warning);
    Ok(Reduction {
        plans: vec![found.plan],
        lost: found.cause.lost,
    })
}

/// Reads the plan with only the needed faults, and their cause, from a saved run.
fn stored_cause(lab: &Lab<'_>, run: &SavedRun) -> Option<(Plan, Cause)> {
    let saved = SavedRun::new(run.dir().join(Cause::DIR));
    let summary = FailureSummary::from_json(&input::read(&saved.summary_path()).ok()?).ok()?;
    let needed = saved.load_plan(lab.executor.systems()).ok()?;

    Some((needed, summary.tested_cause()?.clone()))
}
