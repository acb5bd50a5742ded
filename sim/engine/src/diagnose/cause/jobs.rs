//! The runs that the experiments on a cause consist of.

use crate::{
    Error, Systems,
    artifacts::save_recorded_to,
    lab::{
        change::Change,
        executor::{Job, job_cpu_s},
        simulate::require_finished,
    },
    run::{Recording, run_changed},
    violation::Target,
};
use serde::{Deserialize, Serialize};
use squall_collections::internal::Collect;
use squall_history::{Entry, EntryKind, LostOperation, SimTime, calls::site_pattern};
use squall_report::internal::{
    Cause, FileSite, FiredFault, LogTemplates, RunResult, fired_faults, stalled_functions,
};
use squall_scenario::Plan;
use std::{collections::BTreeSet, ffi::OsString, path::Path};

/// The result of one run of an experiment.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Observed {
    /// The time of the violation, if the run has it.
    pub(super) violated_at: Option<SimTime>,
    pub(super) fired: Vec<FiredFault>,
    /// The functions in which threads were stalled shortly before the violation.
    pub(super) stalled: Vec<String>,
    /// The operations that power losses undid, if the job lists them.
    pub(super) lost: Vec<(FileSite, LostOperation)>,
    pub(super) cpu_s: f64,
}

impl Observed {
    pub(super) fn fails(&self) -> bool {
        self.violated_at.is_some()
    }

    pub(super) fn fault(&self, id: &str) -> Option<&FiredFault> {
        self.fired.iter().find(|it| it.id == id)
    }
}

/// Returns the patterns of the keys that clients have used.
fn key_patterns(history: &[Entry]) -> BTreeSet<String> {
    let key = |entry: &Entry| {
        let EntryKind::Invoke { ask, .. } = &entry.what else {
            return None;
        };
        Some(site_pattern(ask.independent_part()?.rsplit('/').next()?))
    };
    history.iter().filter_map(key).collect_set()
}

/// Returns the site of `lost`. The files in a directory that are named after keys have one purpose.
fn site_of(lost: &LostOperation, keys: &BTreeSet<String>) -> FileSite {
    let mut site = FileSite::of(lost);
    let (FileSite::Contents(pattern) | FileSite::Name(pattern)) = &mut site;
    if let Some((dir, _)) = pattern.rsplit_once('/').filter(|it| keys.contains(it.1)) {
        *pattern = format!("{dir}/*");
    }
    site
}

/// A job that runs a plan and looks for one violation.
#[derive(Serialize, Deserialize)]
pub(crate) struct ObserveJob {
    pub(super) target: Target,
    pub(super) change: Change,
    /// If true, the run only lists its faults and lost operations. That needs a run from scratch, without a change.
    pub(super) lists_losses: bool,
    /// A manifestation with which the violation of any checker counts too.
    pub(super) alike: Option<String>,
}

impl Job for ObserveJob {
    const NAME: &'static str = "observe";
    type Output = Observed;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Observed, Error> {
        let mut observed = Observed::default();
        if self.lists_losses {
            let recording = Recording::default();
            let history = recording.run_until(plan, None, systems)?.run.history;
            let keys = key_patterns(&history);
            observed.fired = fired_faults(&history);
            let lost = recording.lost_operations().into_iter();
            observed.lost = lost.map(|it| (site_of(&it, &keys), it)).collect();
        } else if let Some(alike) = &self.alike {
            let checked = run_changed(plan, &self.change, systems)?;
            let result = RunResult::of(&checked.report, &checked.run.history);
            let is_alike = result.violations().any(|it| it.manifestation() == alike);
            let own = self.target.find(&checked).map(|it| it.at);
            observed.violated_at = own.or(is_alike.then_some(SimTime::MAX));
            if !observed.fails() {
                require_finished(&checked.run)?;
            }
        } else if let Some((failure, history)) = self.target.detect(plan, &self.change, systems)? {
            observed.violated_at = Some(failure.at);
            observed.fired = fired_faults(&history);
            observed.stalled = stalled_functions(&history, failure.at, failure.ops);
        }
        observed.cpu_s = job_cpu_s(0.0);
        Ok(observed)
    }
}

/// A job that runs a plan from scratch. It returns the kinds of lines that the nodes printed if the
/// run has no violation, and its CPU-seconds.
#[derive(Serialize, Deserialize)]
pub(crate) struct OutputJob;

impl Job for OutputJob {
    const NAME: &'static str = "output";
    type Output = (Option<LogTemplates>, f64);

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Self::Output, Error> {
        let recording = Recording::of_output(plan, systems)?;
        let report = recording.run_until(plan, None, systems)?.report;
        let templates = report
            .violated()
            .is_empty()
            .then(|| recording.log_templates());
        Ok((templates, job_cpu_s(report.cpu_s)))
    }
}

/// A job that runs a plan from scratch, and saves the run with its cause if it has the violation. It
/// returns whether it did, and its CPU-seconds.
#[derive(Serialize, Deserialize)]
pub(crate) struct SaveCauseJob {
    pub(super) target: Target,
    pub(super) cause: Cause,
    pub(super) passing_output: Option<LogTemplates>,
    pub(super) dir: OsString,
}

impl Job for SaveCauseJob {
    const NAME: &'static str = "save-cause";
    type Output = (bool, f64);

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<(bool, f64), Error> {
        let mut recording = Recording::new(plan, systems)?;
        recording.passing_output = self.passing_output;
        recording.cause = Some((self.target.violation.checker.clone(), self.cause));
        let checked = recording.run_until(plan, None, systems)?;
        let fails = self.target.find(&checked).is_some();
        if fails {
            save_recorded_to(plan, None, &checked, &recording, Path::new(&self.dir))?;
        }
        Ok((fails, job_cpu_s(checked.report.cpu_s)))
    }
}
