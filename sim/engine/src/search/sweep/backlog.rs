//! The failures of a sweep whose causes are still to be tested.

use super::{event::SweepEvent, launcher::Launcher, request::Request};
use crate::{
    Error,
    diagnose::cause::{CauseProgress, Ledger, Stage},
    lab::work::Cost,
};
use squall_collections::{Collect, DynSort};
use squall_report::{Extent, RunFinding, RunResult, Sweep};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

/// The most failures with one appearance that wait. The others stay untested.
const WAITING_MAX: usize = 200;

/// The runs that a cause usually takes.
const USUAL_RUNS: u32 = 20;

/// The number of failures from which a group counts as frequent.
const FREQUENT: usize = 3;

/// A recorded failure, whose first finding is the one to test.
pub(super) struct Pending {
    request: Request,
    result: RunResult,
    progress: CauseProgress,
    is_announced: bool,
    /// The number of tests that were running when this one was last taken.
    position: usize,
}

impl Pending {
    fn finding(&self) -> &RunFinding {
        &self.result.findings[0]
    }

    /// Started experiments come first, the furthest of them before all, and then saved runs and cheap ones.
    fn order(&self) -> impl Ord + use<> {
        (
            !self.progress.is_paused,
            Reverse(self.progress.runs()),
            self.result.kept.is_none(),
            self.result.cost(),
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
        let executor = &launcher.executor;
        let known = &launcher.known;
        let ledger = &launcher.causes;
        let plan = self.request.task.load(executor.systems())?.plan;
        let is_new = ledger.match_repeats(executor, known, &plan, &mut self.progress, result);
        if is_new.map_err(|error| launcher.warn(result, &error)) == Ok(false)
            || self.progress.is_paused
            || launcher.executor.is_cancelled()
        {
            return Ok(());
        }
        if !std::mem::replace(&mut self.is_announced, true) {
            (launcher.on_event)(SweepEvent::FindingCause(result));
            if result.kept.is_none() {
                result.kept = launcher.save(&self.request, result, &mut self.progress.bill)?;
                self.result.kept.clone_from(&result.kept);
            }
        }
        ledger.investigate(executor, known, &plan, &mut self.progress, result)
    }
}

/// Removes the causes that an earlier process has not finished.
pub(super) fn drop_unfinished(result: &mut RunResult) {
    for finding in &mut result.findings {
        finding
            .cause
            .take_if(|cause| cause.extent != Extent::Repeat && !cause.is_saved);
    }
}

/// Returns a result for each other independent violation of `run` that needs a cause, with only that
/// violation. An unsaved run has none, because two tests must not both save it.
pub(super) fn open_secondary(
    launcher: &Launcher<'_>,
    sweep: &Sweep,
    run: &RunResult,
) -> Vec<RunResult> {
    let alone = |result: &RunResult| {
        let mut result = result.clone();
        result.findings.truncate(1);
        drop_unfinished(&mut result);
        result
    };
    let all = sweep
        .secondary_results(&run.scenario, &run.seed)
        .into_iter()
        .map(alone);
    all.filter(|result| run.kept.is_some() && launcher.causes.is_open(result, &launcher.known))
        .collect()
}

/// The failures with one appearance.
#[derive(Default)]
struct Group {
    /// In the [order](Pending::order) of their tests.
    waiting: Vec<Pending>,
    tested: usize,
}

impl Group {
    /// Returns the index of the failure to test next. One that cannot be a repeat goes first.
    fn next(&self, ledger: &Ledger) -> Option<usize> {
        let new = self
            .waiting
            .iter()
            .position(|pending| ledger.is_first(pending.finding()));
        new.or((!self.waiting.is_empty()).then_some(0))
    }

    /// Returns the key by which groups take turns. The one whose cause should be done soonest is least.
    fn urgency(&self, ledger: &Ledger) -> Option<impl Ord + use<>> {
        let next = &self.waiting[self.next(ledger)?];
        let is_repeat = !ledger.is_first(next.finding());
        let runs = next.progress.runs();
        // A rare failure needs many timings for each answer, and one that has taken long is rare.
        let left = USUAL_RUNS.saturating_sub(runs).max(runs / 2);
        let work = next.result.cost() * u64::from(left) / self.waiting.len().min(FREQUENT) as u64;
        let is_secondary = next.progress.is_secondary;
        Some((is_repeat, is_secondary, self.tested, work, next.order()))
    }
}

#[derive(Default)]
pub(super) struct Backlog {
    groups: BTreeMap<String, Group>,
    /// The manifestations of the failures that are being tested.
    busy: BTreeSet<String>,
    /// The tests that have ended while others were still running, in the order of their start.
    ended: BTreeMap<usize, (Pending, RunResult)>,
    /// The work of the sweep when experiments last paused. They continue only after other work.
    paused_at: Option<u64>,
}

impl Backlog {
    /// Adds the violations of a failed run of `sweep` that need a cause. `result` must be filed under
    /// its new violation.
    pub(super) fn add(
        &mut self,
        launcher: &Launcher<'_>,
        request: &Request,
        sweep: &Sweep,
        result: RunResult,
    ) {
        let secondary = open_secondary(launcher, sweep, &result)
            .into_iter()
            .map(|result| (result, true));
        let main = launcher
            .causes
            .is_open(&result, &launcher.known)
            .then_some((result, false));
        for (result, is_secondary) in main.into_iter().chain(secondary) {
            let mut progress = CauseProgress::default();
            progress.is_secondary = is_secondary;
            self.insert(Pending {
                request: request.clone(),
                result,
                progress,
                is_announced: false,
                position: 0,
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
        let next = self
            .groups
            .values()
            .filter_map(|group| group.waiting.get(group.next(ledger)?));
        let new = next
            .map(Pending::finding)
            .filter(|finding| ledger.is_first(finding));
        new.map(RunFinding::manifestation).collect_set().len()
    }

    pub(super) fn is_testing(&self) -> bool {
        !self.busy.is_empty()
    }

    /// Takes the most urgent failures that the sweep can afford to test now, unless a test is running.
    /// During the search that is at most one, because each would count on the same unspent allowance.
    pub(super) fn take(&mut self, ledger: &Ledger, stage: Stage) -> Vec<Pending> {
        let is_searching = stage == Stage::Searching;
        let has_paused = self.paused_at == Some(ledger.account().total().work);
        if self.is_testing() || (is_searching && has_paused) {
            return vec![];
        }
        let mut batch = Vec::from_iter(self.take_one(ledger, stage));
        while !is_searching && let Some(pending) = self.take_one(ledger, stage) {
            batch.push(pending);
        }
        batch
    }

    fn take_one(&mut self, ledger: &Ledger, stage: Stage) -> Option<Pending> {
        // Half of two causes is worth less than one, so the others do not take what the first waits for.
        let is_started =
            |pending: &Pending| pending.progress.is_paused && ledger.is_first(pending.finding());
        let mut all = self
            .groups
            .values()
            .filter_map(|group| group.waiting.get(group.next(ledger)?));
        let must_wait = stage == Stage::Searching && all.any(is_started);
        let first = (self
            .groups
            .values()
            .filter_map(|group| group.urgency(ledger)))
        .min();
        let candidates = self.groups.values_mut().filter_map(|group| {
            let index = group.next(ledger)?;
            let next = &group.waiting[index];
            let urgency = group.urgency(ledger);
            let finding = next.finding();
            let is_first = ledger.is_first(finding);
            // The search must have earned a run, or two for a manifestation that has a cause.
            let cpu_s = next.result.cpu_s;
            let work = next.result.cost();
            let needed = match stage {
                Stage::Searching if is_first => Cost { cpu_s, work },
                Stage::Searching => Cost { cpu_s, work } + Cost { cpu_s, work },
                Stage::Finishing => Cost::default(),
            };
            let progress = &next.progress;
            let is_due = (!must_wait || urgency == first)
                && !self.busy.contains(finding.manifestation())
                && ledger.allows(
                    finding,
                    Some(stage),
                    progress.is_new,
                    &progress.bill,
                    needed,
                );
            is_due.then_some((urgency, &mut group.waiting, index))
        });
        let (_, waiting, index) = candidates.min_by(|(one, ..), (other, ..)| one.cmp(other))?;
        // Parallel tests do not see each other's costs, so each needs an allowance of its own.
        if !self.busy.is_empty() && !ledger.has_floor(waiting[index].finding()) {
            return None;
        }
        let mut pending = waiting.remove(index);
        ledger.enlist(pending.finding());
        pending.progress.stage = Some(stage);
        pending.position = self.busy.len();
        let was_idle = self
            .busy
            .insert(pending.finding().manifestation().to_string());
        assert!(
            was_idle,
            "one failure of a manifestation is tested at a time"
        );
        Some(pending)
    }

    /// Takes back a failure whose test has returned `result`. The ledger changes only once all tests
    /// that were taken together have ended, so that none of them depends on the speed of another.
    pub(super) fn put_back(&mut self, ledger: &Ledger, pending: Pending, result: RunResult) {
        let is_busy = self.busy.contains(pending.finding().manifestation());
        assert!(is_busy, "only a failure that was taken is put back");
        self.ended.insert(pending.position, (pending, result));
        if self.ended.len() < self.busy.len() {
            return;
        }
        self.busy.clear();
        for (mut pending, result) in std::mem::take(&mut self.ended).into_values() {
            ledger.pay(std::mem::take(&mut pending.progress.bill));
            if pending.progress.is_paused && pending.progress.stage == Some(Stage::Searching) {
                self.paused_at = Some(ledger.account().total().work);
                self.insert(pending);
            } else {
                self.group(&pending).tested += 1;
                ledger.note_bugs(&result);
            }
        }
    }
}
