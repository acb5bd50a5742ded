//! Finds the cause of a violation by experiment.
//!
//! [`investigate`] removes and weakens faults until each one that remains is needed (`faults`), lets
//! lost file operations survive until one cures the failure, and repeats the loss on the ext4 model
//! (`files`). A sweep first tests whether a failure merely repeats a bug that it has (`repeat`), and
//! limits the cost of all this (`ledger`).

mod allowance;
mod bench;
mod faults;
mod files;
mod jobs;
mod ledger;
mod repeat;
mod signature;
mod window;

pub(crate) use allowance::{Stage, TimeBudget};
pub(crate) use jobs::{ObserveJob, OutputJob, SaveCauseJob};
pub(crate) use ledger::{Case, CauseOptions, Ledger};

use crate::{
    Error,
    lab::{budget::Budget, experiment::Lab},
    violation::{Target, single_line},
};
use bench::{Bench, Notes};
use faults::Inquiry;
use squall_report::internal::{Cause, Extent, Signature};
use squall_scenario::{Plan, internal::need::POWER_LOSS};
use std::{cell::Cell, path::Path};

/// The result of the experiments on one violation.
pub(crate) struct Investigation {
    pub(crate) cause: Cause,
    /// The plan with only the needed faults. It fails under its own timing.
    pub(crate) plan: Plan,
    /// The reason why an experiment had no verdict, if one had none.
    pub(crate) warning: Option<String>,
}

/// Returns false if the user has turned the experiments off for all commands.
pub(crate) fn is_enabled() -> bool {
    std::env::var_os("SQUALL_CAUSES").is_none_or(|it| it != "0")
}

/// Finds the cause of the violation `target` in `plan`, as far as `budget` allows. Returns `None` if
/// the plan does not have the violation, or if the budget allows no run.
pub(crate) fn investigate(
    lab: &Lab<'_>,
    plan: &Plan,
    target: &Target,
    budget: Budget<'_>,
) -> Result<Option<Investigation>, Error> {
    investigate_and_save(lab, plan, target, budget, None)
}

/// Like [`investigate`]. If the failed run is saved in `dir`, the run with only the needed faults is
/// saved below it.
pub(crate) fn investigate_and_save(
    lab: &Lab<'_>,
    plan: &Plan,
    target: &Target,
    budget: Budget<'_>,
    dir: Option<&Path>,
) -> Result<Option<Investigation>, Error> {
    let runs = Cell::new(0);
    let may_run = |_| {
        lab.show_progress(runs.replace(runs.get() + 1), budget);
        !budget.is_spent()
    };
    let mut notes = Notes::default();
    let mut bench = Bench::new(lab.executor, target, &may_run, &mut notes);
    let mut found = inquire(&mut bench, plan, |_| true);
    if let (Some(found), Some(dir)) = (&mut found, dir) {
        bench.save(found, dir);
    }
    match (bench.finish(), &mut found) {
        (Err(Error::Aborted(aborted)), _) if aborted.lacks_file => {
            return Err(Error::Aborted(aborted));
        }
        (Err(error @ (Error::Aborted(_) | Error::Unfinished { .. })), Some(found)) => {
            found.warning = Some(single_line(&format!(
                "an experiment on the cause failed: {error}"
            )));
        }
        (result, _) => result?,
    }
    Ok(found)
}

/// Finds the signature, and then, if `is_new` accepts it, the details.
fn inquire(
    bench: &mut Bench<'_>,
    plan: &Plan,
    is_new: impl Fn(&Signature) -> bool,
) -> Option<Investigation> {
    let mut inquiry = Inquiry::start(bench, plan).ok()??;
    let mut cause = Cause::new(Signature::default(), Extent::Complete);
    let found = inquiry.find_classes(bench);
    if found
        .and_then(|()| files::find_cure(bench, &inquiry, &mut cause))
        .is_err()
    {
        cause.extent = Extent::Partial;
    }
    if cause.extent == Extent::Complete {
        _ = files::resolve_doubts(bench, &mut inquiry, &mut cause);
    }
    cause.signature.needs = signature::classes(inquiry.classes());
    if cause.extent == Extent::Complete && is_new(&cause.signature) {
        cause.disk_model = files::test_ext4(bench, &inquiry.plan, &cause.lost)
            .ok()
            .flatten();
        let mut refined = inquiry.clone();
        // What was shown before the budget ran out still holds.
        _ = refined.refine(bench);
        if signature::classes(refined.classes()) == cause.signature.needs
            && let Ok(Some(lost)) = files::guilty_in(bench, &refined.plan, &cause.signature.files)
        {
            (inquiry, cause.lost) = (refined, lost);
        }
        cause.earlier_kill = window::latest_harmless(bench, &inquiry).ok().flatten();
    }
    inquiry.describe_in(&mut cause);
    // The run passes if only the data survives, whatever the other timings do.
    let mut losses = cause.faults.iter_mut().filter(|it| it.need == POWER_LOSS);
    if let (Some(loss), None) = (losses.next(), losses.next()) {
        loss.is_certain |= !cause.signature.files.is_empty();
    }
    bench.charge(&mut cause);
    let plan = inquiry.plan;
    Some(Investigation {
        cause,
        plan,
        warning: None,
    })
}
