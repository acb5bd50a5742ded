//! The failures of a sweep whose causes are still to be tested.

use super::{event::SweepEvent, launcher::Launcher, request::Request};
use crate::{
    Error,
    diagnose::cause::{CauseProgress, Ledger, Stage},
};
use squall_collections::internal::{Collect, DynSort};
use squall_report::internal::{RunFinding, RunResult};
use std::collections::{BTreeMap, BTreeSet};

/// The most failures with one appearance that wait. The others stay untested.
const WAITING_MAX: usize = 200;

/// The number of runs that the search must have paid for before a known manifestation is tested again.
const RUNS_MIN: f64 = 2.0;

/// A recorded failure, whose first finding is the one to test.
pub(super) struct Pending {
    request: Request,
    result: RunResult,
    progress: CauseProgress,
    is_announced: bool,
}

impl Pending {
    fn finding(&self) -> &RunFinding {
        &self.result.findings[0]
    }

    /// Started experiments come first, and then saved runs and cheap ones.
    fn order(&self) -> impl Ord + use<> {
        (
            !self.progress.is_paused,
            self.result.kept.is_none(),
            (self.result.cpu_s * 1e3) as u64,
        )
    }

    /// Runs experiments until they end or pause. Returns the result with its cause so far.
    pub(super) fn test(&mut self, launcher: &Launcher<'_>) -> RunResult {
        let mut result = self.result.clone();
        self.progress.is_paused = false;
        if let Err(error) = self.try_test(launcher, &mut result) {
            launcher.warn(&result, &error);
        }
        result
    }

    fn try_test(&mut self, launcher: &Launcher<'_>, result: &mut RunResult) -> Result<(), Error> {
        let (context, ledger) = ((&launcher.executor, &launcher.known), &launcher.causes);
        let (_, plan) = self.request.task.load(launcher.executor.systems())?;
        let is_new = ledger.match_repeats(context, (&plan, &mut self.progress), result);
        if is_new.map_err(|error| launcher.warn(result, &error)) == Ok(false)
            || self.progress.is_paused
            || launcher.executor.is_cancelled()
        {
            return Ok(());
        }
        if !std::mem::replace(&mut self.is_announced, true) {
            (launcher.on_event)(SweepEvent::FindingCause(&result.to_record()));
            if result.kept.is_none() {
                result.kept = launcher.save(&self.request, result)?;
                self.result.kept.clone_from(&result.kept);
            }
        }
        ledger.investigate(context, (&plan, &mut self.progress), result)
    }
}

/// The failures with one appearance.
#[derive(Default)]
struct Group {
    /// The next one is first.
    waiting: Vec<Pending>,
    tested: usize,
}

#[derive(Default)]
pub(super) struct Backlog {
    groups: BTreeMap<String, Group>,
    /// The manifestations of the failures that are being tested.
    busy: BTreeSet<String>,
    /// The CPU-seconds of the sweep when experiments last paused. They continue only after other work.
    paused_at_s: f64,
}

impl Backlog {
    /// Adds a failure if it needs a cause. `result` must be filed under its new violation.
    pub(super) fn add(&mut self, launcher: &Launcher<'_>, request: Request, result: RunResult) {
        if launcher.causes.is_open(&result, &launcher.known) {
            self.insert(Pending {
                request,
                result,
                progress: CauseProgress::default(),
                is_announced: false,
            });
        }
    }

    fn group(&mut self, of: &Pending) -> &mut Group {
        self.groups
            .entry(Ledger::appearance(&of.result))
            .or_default()
    }

    fn insert(&mut self, pending: Pending) {
        let waiting = &mut self.group(&pending).waiting;
        waiting.push(pending);
        waiting.dyn_sort_by_key(Pending::order);
        waiting.truncate(WAITING_MAX);
    }

    /// Returns the number of manifestations without a cause whose failures wait to be tested.
    pub(super) fn waiting_manifestations(&self, ledger: &Ledger) -> usize {
        let next = self.groups.values().filter_map(|it| it.waiting.first());
        let new = next.map(Pending::finding).filter(|it| ledger.is_first(it));
        new.map(RunFinding::manifestation).collect_set().len()
    }

    /// Takes the most urgent failure that the sweep can afford to test now.
    pub(super) fn take(&mut self, ledger: &Ledger, stage: Stage) -> Option<Pending> {
        let is_searching = stage == Stage::Searching;
        // Parallel experiments would each count on the same unspent time.
        let may_start = self.busy.is_empty() && ledger.account().total_s() > self.paused_at_s;
        if is_searching && !may_start {
            return None;
        }
        let candidates = self.groups.values_mut().filter_map(|group| {
            let (next, tested) = (group.waiting.first()?, group.tested);
            let finding = next.finding();
            let is_first = ledger.is_first(finding);
            let needed_s = if is_searching && !is_first {
                RUNS_MIN * next.result.cpu_s
            } else {
                0.0
            };
            let is_due = !self.busy.contains(finding.manifestation())
                && ledger.allows(finding, (Some(stage), next.progress.is_new), needed_s);
            is_due.then_some(((!is_first, tested, next.order()), group))
        });
        let mut pending = candidates.min_by(|a, b| a.0.cmp(&b.0))?.1.waiting.remove(0);
        pending.progress.stage = Some(stage);
        let was_idle = self
            .busy
            .insert(pending.finding().manifestation().to_string());
        assert!(
            was_idle,
            "one failure of a manifestation is tested at a time"
        );
        Some(pending)
    }

    /// Takes back a failure whose test has returned `result`.
    pub(super) fn put_back(&mut self, ledger: &Ledger, pending: Pending, result: &RunResult) {
        let was_busy = self.busy.remove(pending.finding().manifestation());
        assert!(was_busy, "only a failure that was taken is put back");
        if pending.progress.is_paused && pending.progress.stage == Some(Stage::Searching) {
            self.paused_at_s = ledger.account().total_s();
            self.insert(pending);
        } else {
            self.group(&pending).tested += 1;
            ledger.note_bugs(result);
        }
    }
}
