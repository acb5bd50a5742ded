//! Finds the failing run from which the shrinker starts, if possible without repeating it.

use crate::{
    Error, Systems,
    artifacts::SavedRun,
    diagnose::{
        cause::plan_hash,
        reduce::{cause_run, stored},
    },
    input,
    inputs::Scope,
    lab::{executor::Executor, experiment::find_failure},
    run::CheckedRun,
    violation::{Failure, Selection},
};
use squall_history::History;
use squall_judge::check_history;
use squall_report::{Extent, PlanInfo, RunReport};
use squall_run::Run;
use squall_scenario::Plan;
use std::{
    panic::{AssertUnwindSafe, catch_unwind},
    path::Path,
    time::Duration,
};

/// The number of faults that delta debugging examines quickly, unless the nodes are binaries. It then
/// reaches fewer operations from the original run, which offers it more of them.
const FEW_FAULTS: usize = 3;

/// A plan and a run in which it failed.
pub(super) struct Origin {
    pub(super) plan: Plan,
    pub(super) failure: Failure,
    pub(super) history: History,
    /// True if the run was read from files, so that the plan may no longer fail.
    pub(super) is_stored: bool,
}

/// The saved run with only the needed faults.
pub(super) struct CauseOrigin {
    pub(super) origin: Origin,
    /// True if its faults are the weakest that suffice.
    pub(super) is_weakest: bool,
}

impl Origin {
    /// Runs `plan`. Returns `None` if it does not fail.
    pub(super) fn fresh(
        executor: &Executor<'_>,
        plan: &Plan,
        selection: Selection,
    ) -> Result<Option<Origin>, Error> {
        let found = find_failure(executor, plan, selection)?;
        Ok(found.map(|(failure, history)| Origin {
            plan: plan.clone(),
            failure,
            history,
            is_stored: false,
        }))
    }

    /// Reads the saved run of the plan at `path`, if it is a run of binaries that have not changed.
    pub(super) fn saved(
        path: &Path,
        plan: &Plan,
        selection: &Selection,
        systems: &Systems,
    ) -> Option<Origin> {
        let saved = SavedRun::new(path.parent()?);
        if saved.plan_path() != path || plan.system_file().is_none() {
            return None;
        }
        Origin::read(&saved, plan.clone(), selection, systems)
    }

    /// Reads the run with only the needed faults, if a sweep saved one next to the plan at `path`,
    /// and it has the same violation.
    pub(super) fn cause(&self, path: &Path, systems: &Systems) -> Option<CauseOrigin> {
        let is_worthwhile =
            self.plan.system_file().is_some() || self.plan.faults.len() > FEW_FAULTS;
        if !is_worthwhile {
            return None;
        }
        let own = SavedRun::of_plan(path).filter(|saved| saved.plan_path() == path)?;
        let found = stored(&own, &self.failure.exact, systems)?;
        // Release 75e0ba9b stored no hash.
        let hash = found.cause.plan_sha256;
        let is_weakest = hash.is_some() && found.cause.extent == Extent::Complete;
        if hash.is_some_and(|hash| hash != plan_hash(&self.plan)) {
            return None;
        }
        let saved = cause_run(&own);
        let plan = found.plan;
        let selection = Selection::Matching(self.failure.exact.clone());
        let origin = Origin::read(&saved, plan, &selection, systems)?;
        Some(CauseOrigin { origin, is_weakest })
    }

    /// Checks a stored history. Any problem with it only means that the plan must run again.
    fn read(
        saved: &SavedRun,
        plan: Plan,
        selection: &Selection,
        systems: &Systems,
    ) -> Option<Origin> {
        let pack = systems.get(&plan.system).ok()?;
        let digest = saved.digest()?;
        let stored = input::read(&saved.plan_path()).ok()?;
        // An option such as `--set` may have changed the plan.
        if !stored.contains(&plan.to_yaml_text()) {
            return None;
        }
        if saved.mismatch(&*pack, Scope::Exact).is_some() {
            return None;
        }
        let run = Run {
            history: saved.load_history(&*pack).ok()?,
            stopped: digest.stopped_after.is_some(),
            digest: digest.digest,
            sim: Duration::ZERO,
            cpu: Duration::ZERO,
            overflowed: false,
        };
        let check = || {
            let info = PlanInfo {
                scenario: &plan.name,
                seed: plan.seed.as_deref().unwrap_or_default(),
                nodes: plan.nodes(),
                sometimes: &[],
                canary: None,
            };
            let results = check_history(&run.history, &plan.checkers, pack.checkers());
            let report = RunReport::of(&info, results, &run.digest);
            let checked = CheckedRun { run, report, pack };
            Some((selection.choose(&plan, &checked)?, checked.run.history))
        };
        let (failure, history) = catch_unwind(AssertUnwindSafe(check)).ok()??;
        Some(Origin {
            plan,
            failure,
            history,
            is_stored: true,
        })
    }
}
