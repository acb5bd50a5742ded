//! The reducer, which finds the cause of a violation by experiment.
//!
//! [`investigate`] removes the work that a failure does not need (`work`), and removes and weakens
//! faults until each one that remains is needed (`faults`). It lets lost file operations survive until
//! one cures the failure (`files`), finds the place that identifies the bug (`place`), and narrows an
//! outage to its messages (`messages`). A sweep first tests whether a failure merely repeats a bug that
//! it has (`repeat`), tests what a known failure may cover (`harm`), and limits the cost of all this
//! (`ledger`).
//!
//! A window reaches back at most 8 calls, and at most 12 power losses are tried on the ext4 model.
//! Stalls are narrowed to one of at most four functions, and network faults to one of the three
//! most frequent methods.

mod allowance;
mod bench;
mod bill;
mod calm;
mod faults;
mod files;
mod harm;
mod jobs;
mod lateness;
mod ledger;
mod messages;
mod own_restarts;
mod place;
mod repeat;
mod requests;
mod signature;
#[cfg(test)]
pub(crate) mod tests;
mod window;
mod work;

pub(crate) use allowance::{Stage, SweepBudget};
pub(crate) use bill::Bill;
pub(crate) use calm::{failures_without_faults, passes_without_faults};
pub use files::assumption;
pub(crate) use files::surviving;
pub(crate) use jobs::{ObserveJob, OutputJob, SaveCauseJob};
pub(crate) use ledger::{CauseOptions, CauseProgress, Ledger};
pub(crate) use place::note_fault_classes;
pub(crate) use work::may_vary;

use crate::{
    Error,
    lab::{budget::Budget, experiment::Lab},
    scenario::without_regression,
    violation::Target,
};
use bench::{Bench, Notes};
use faults::Reduction;
use sha2::{Digest, Sha256};
use squall_report::{Cause, Extent, Place, Signature};
use squall_scenario::{Plan, faults::need::POWER_LOSS, shrink::in_order};
use std::{cell::Cell, path::Path};

/// The result of the experiments on one violation.
pub(crate) struct Investigation {
    pub(crate) cause: Cause,
    /// The plan with only the needed faults. It fails under its own timing.
    pub(crate) plan: Plan,
}

/// Returns false if the user has turned the experiments off for all commands.
pub(crate) fn is_enabled() -> bool {
    std::env::var_os("SQUALL_CAUSES").is_none_or(|value| value != "0")
}

/// Returns the hash by which a stored cause names the plan that was reduced.
pub(super) fn plan_hash(plan: &Plan) -> String {
    hex::encode(Sha256::digest(
        without_regression(plan.clone()).to_yaml_text(),
    ))
}

/// Runs `procedure` on a new bench, as far as `budget` allows. The error of a single run becomes a warning.
fn on_bench<T>(
    lab: &mut Lab<'_>,
    target: &Target,
    budget: Budget<'_>,
    procedure: impl FnOnce(&mut Bench<'_>) -> T,
) -> Result<T, Error> {
    let runs = Cell::new(0);
    let may_run = |_| {
        lab.show_progress(runs.replace(runs.get() + 1), budget);
        !budget.is_spent()
    };
    let mut notes = Notes::default();
    let mut bench = Bench::new(lab.executor, target, &may_run, &mut notes);
    let found = procedure(&mut bench);
    let outcome = bench.finish();
    lab.runs += notes.runs as usize;
    match outcome {
        Err(Error::Aborted(aborted)) if aborted.lacks_file => return Err(Error::Aborted(aborted)),
        Err(error @ (Error::Aborted(_) | Error::Unfinished { .. })) => lab.warn(&error),
        other => other?,
    }
    Ok(found)
}

/// Finds the cause of the violation `target` in `plan`, as far as `budget` allows. `adjust` may change
/// it before its run is saved below the failed run in `dir`. Returns `None` if the plan does not have
/// the violation, or if the budget allows no run.
pub(super) fn investigate(
    lab: &mut Lab<'_>,
    plan: &Plan,
    target: &Target,
    budget: Budget<'_>,
    dir: Option<&Path>,
    adjust: impl FnOnce(&mut Cause),
) -> Result<Option<Investigation>, Error> {
    on_bench(lab, target, budget, |bench| {
        let mut found = inquire(bench, plan, None, |_| true)?;
        adjust(&mut found.cause);
        if !budget.is_cancelled() {
            // An archive or a shared directory may be read-only.
            let dir = dir.filter(|dir| tempfile::tempfile_in(dir).is_ok());
            bench.conclude(&mut found, dir.map(|dir| dir.join(Cause::DIR)).as_deref());
        }
        Some(found)
    })
}

/// Returns `plan` with the weakest faults that give the violation `target`, if any is weaker or gone.
pub(super) fn weaken(
    lab: &mut Lab<'_>,
    plan: &Plan,
    target: &Target,
    budget: Budget<'_>,
) -> Result<Option<Plan>, Error> {
    on_bench(lab, target, budget, |bench| {
        let mut reduction = Reduction::start(bench, plan).ok()??;
        bench.wants_history = false;
        // Each step so far has left a plan that fails.
        _ = reduction.find_classes(bench);
        Some(reduction.plan).filter(|reduced| !signature::has_same_faults(reduced, plan))
    })
}

/// Returns whether the violation `target` of `plan` has any part of `place`, unless `budget` ends first.
pub(crate) fn shares_place(
    lab: &mut Lab<'_>,
    plan: &Plan,
    target: &Target,
    place: &[Place],
    budget: Budget<'_>,
) -> Result<Option<bool>, Error> {
    let plan = without_regression(plan.clone());
    on_bench(lab, target, budget, |bench| {
        // Without this, any change would seem to cure the failure.
        bench.fails(plan.clone()).ok().filter(|fails| *fails)?;
        let sites = Signature::at(place.to_vec()).lost_sites();
        let mut is_shared =
            !sites.is_empty() && !bench.fails(files::surviving(&plan, &sites)).ok()?;
        for part in place {
            is_shared = is_shared || place::has_part(bench, &plan, part).ok()?;
        }
        Some(is_shared)
    })
}

/// Finds the files and the place of a failure, if its classes of faults are known.
fn find_signature(bench: &mut Bench<'_>, reduction: &mut Reduction, is_reduced: bool) -> Cause {
    let mut cause = Cause::new(Signature::default(), Extent::Complete);
    if !is_reduced || files::find_cure(bench, reduction, &mut cause).is_err() {
        cause.extent = Extent::Partial;
    }
    if cause.extent == Extent::Complete {
        _ = files::resolve_doubts(bench, reduction, &mut cause);
        // Experiments that were cut short must not give a bug the wrong place.
        if bench.is_paused || place::find(bench, reduction, &mut cause).is_err() {
            cause.extent = Extent::Partial;
        }
    }
    assert!(
        cause.extent != Extent::Complete || !cause.signature.place.is_empty(),
        "a complete cause has a place"
    );
    if cause.extent == Extent::Partial {
        let evident = place::evident(bench.target, reduction);
        cause.signature.place.extend(evident);
    }
    cause.signature.needs = signature::classes(reduction.classes());
    cause
}

/// Finds the signature, and then, if `is_new` accepts it, the details. Those may take the work of `ration`.
fn inquire(
    bench: &mut Bench<'_>,
    plan: &Plan,
    ration: Option<u64>,
    is_new: impl Fn(&Signature) -> bool,
) -> Option<Investigation> {
    let mut reduction = Reduction::start(bench, plan).ok()??;
    let is_reduced = reduction.reduce(bench).is_ok();
    let mut cause = find_signature(bench, &mut reduction, is_reduced);
    while cause.extent == Extent::Complete && is_new(&cause.signature) {
        bench.ration = ration;
        cause.disk_model = files::test_ext4(bench, &reduction.plan, &cause.lost)
            .ok()
            .flatten();
        let mut refined = reduction.clone();
        // What was shown before the budget ran out still holds.
        _ = refined.refine(bench);
        bench.ration = None;
        let needs = signature::classes(refined.classes());
        let is_smaller = refined.plan.faults.len() < reduction.plan.faults.len();
        if needs != cause.signature.needs && is_smaller {
            // A class that had seemed needed is not.
            reduction = refined;
            cause = find_signature(bench, &mut reduction, true);
            continue;
        }
        if needs == cause.signature.needs
            && let Ok(Some(lost)) = files::guilty_in(bench, &refined.plan, &cause.signature.files)
        {
            let mut details = Cause {
                lost,
                ..cause.clone()
            };
            if place::note_failed_calls(bench, &refined, &mut details).is_ok() {
                reduction = refined;
                cause = details;
            }
        }
        bench.ration = ration;
        cause.message = messages::needed(bench, &reduction).ok().flatten();
        let lateness = lateness::shortest(bench, &reduction).ok().flatten();
        cause.late_ns = lateness.map(|lateness| lateness.as_nanos() as u64);
        cause.earlier_kill = window::latest_harmless(bench, &reduction).ok().flatten();
        bench.ration = None;
        break;
    }
    cause.plan_sha256 = Some(plan_hash(plan));
    reduction.describe_in(&mut cause);
    if let Some(comparison) = &reduction.run.comparison {
        cause.add_requests(comparison);
    }
    // The run passes if only the data survives, whatever the other timings do.
    let mut losses = cause
        .faults
        .iter_mut()
        .filter(|fault| fault.need == POWER_LOSS);
    if let (Some(loss), None) = (losses.next(), losses.next()) {
        loss.is_certain |= !cause.signature.files.is_empty();
    }
    bench.charge(&mut cause);
    assert!(reduction.run.fails(), "a reduced plan still fails");
    let plan = in_order(reduction.plan);
    Some(Investigation { cause, plan })
}
