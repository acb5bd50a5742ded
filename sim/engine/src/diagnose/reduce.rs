//! The one entry of `shrink`, `explain`, `keep` and `verify` to the [reducer](super::cause). It continues
//! from the result that a sweep or an earlier command has stored with a saved run.

use super::cause::{Investigation, investigate, is_enabled, plan_hash};
use crate::{
    Error, Systems,
    artifacts::SavedRun,
    input,
    inputs::Scope,
    lab::{
        budget::Budget,
        experiment::{Lab, occurs},
    },
    violation::Target,
};
use squall_report::{Cause, Extent, FailureSummary};
use squall_scenario::Plan;

/// Returns the run with only the needed faults that belongs to `saved`.
pub(crate) fn cause_run(saved: &SavedRun) -> SavedRun {
    SavedRun::new(saved.dir().join(Cause::DIR))
}

/// Reads the result that is stored with `saved` for the checker of `target`, if there is one.
pub(crate) fn stored(
    saved: &SavedRun,
    target: &Target,
    systems: &Systems,
) -> Option<Investigation> {
    let run = cause_run(saved);
    let summary = FailureSummary::from_json(&input::read(&run.summary_path()).ok()?).ok()?;
    let (_, cause) = summary
        .tested_cause()
        .filter(|(checker, _)| *checker == target.violation.checker)?;
    Some(Investigation {
        cause: Cause {
            is_saved: true,
            ..cause.clone()
        },
        plan: run.load_plan(systems).ok()?,
    })
}

/// Returns whether `run` was made with the present build and programs.
fn is_current(run: &SavedRun, plan: &Plan, systems: &Systems) -> bool {
    let has_same_programs = |pack: std::sync::Arc<_>| run.mismatch(&*pack, Scope::Exact).is_none();
    matches!(run.build_mismatch(), Ok(None))
        && systems.get(&plan.system).is_ok_and(has_same_programs)
}

fn still_fails(lab: &mut Lab<'_>, found: &Investigation, target: &Target) -> bool {
    lab.runs += 1;
    occurs(lab.executor, target, &found.plan.clone().into()).is_ok_and(|fails| fails)
}

/// Returns the stored cause of `plan`, or of the plan of `saved` from which that was shrunk, if it is
/// that of the present programs.
pub(crate) fn confirmed(
    plan: &Plan,
    saved: &SavedRun,
    target: &Target,
    systems: &Systems,
) -> Option<Investigation> {
    let found = stored(saved, target, systems)?;
    let hashes = [plan_hash(plan), plan_hash(&saved.load_plan(systems).ok()?)];
    let is_valid = hashes.contains(found.cause.plan_sha256.as_ref()?)
        && is_current(&cause_run(saved), &found.plan, systems);
    is_valid.then_some(found)
}

/// Reduces `plan` to the work and the faults that its violation `target` needs, as far as `budget`
/// allows. The result is stored with `saved`, the plan's run. Returns `None` if the plan does not fail,
/// or if the budget allows no run.
pub(crate) fn reduce(
    lab: &mut Lab<'_>,
    plan: &Plan,
    saved: Option<&SavedRun>,
    target: &Target,
    budget: Budget<'_>,
) -> Result<Option<Investigation>, Error> {
    if !is_enabled() {
        return Ok(None);
    }
    let systems = lab.executor.systems();
    let hash = Some(plan_hash(plan));
    let earlier = saved.and_then(|saved| stored(saved, target, systems));
    let is_finished = |investigation: &Investigation| {
        investigation.cause.extent == Extent::Complete
            && investigation.cause.untested.is_empty()
            && saved
                .is_some_and(|saved| is_current(&cause_run(saved), &investigation.plan, systems))
    };
    // The result for a shrunk plan does not replace that for the original one.
    let is_foreign = |investigation: &Investigation| {
        investigation.cause.plan_sha256 != hash && is_finished(investigation)
    };
    let is_own = |saved: &&SavedRun| {
        saved
            .load_plan(systems)
            .is_ok_and(|saved_plan| Some(plan_hash(&saved_plan)) == hash)
    };
    let dir = saved.filter(|saved| is_own(saved) || !earlier.as_ref().is_some_and(is_foreign));
    let earlier = earlier.filter(|investigation| {
        investigation.cause.plan_sha256 == hash && still_fails(lab, investigation, target)
    });
    let (start, harmless) = match earlier {
        Some(earlier) if is_finished(&earlier) => return Ok(Some(earlier)),
        Some(earlier) => (earlier.plan, earlier.cause.harmless),
        None => (plan.clone(), vec![]),
    };
    investigate(
        lab,
        &start,
        target,
        budget,
        dir.map(SavedRun::dir),
        |cause| {
            cause.plan_sha256 = hash;
            cause.harmless.splice(..0, harmless);
        },
    )
}
