//! Executes a sweep's schedule on several threads until it is done or a limit is reached.

use super::{
    event::{OnEvent, SweepEvent},
    launcher::Launcher,
    records::{RecordLog, is_done},
    schedule::ScheduledRun,
    shrinking::reserved_ms,
    usage::Usage,
};
use crate::{Error, clock::unix_ms, violation::save_target};
use squall_report::Record;
use std::fs;
use std::sync::{
    Mutex, MutexGuard, OnceLock, PoisonError,
    atomic::{AtomicUsize, Ordering},
};

/// The text that describes [`StopReason::TimeBudget`]. A resumed sweep looks for this text in
/// `sweep.json` to learn whether the budget ran out.
pub(super) const BUDGET_SPENT: &str = "the time budget is spent";

/// The reason why a sweep stopped starting runs before the end of its schedule.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum StopReason {
    MaxFailures,
    TimeBudget,
    /// The last `until_quiet` runs produced no event, fault or failure that had not been seen
    /// before.
    Quiet,
    Cancelled,
    /// The sweep itself had an error, such as a full disk.
    Error,
}

impl StopReason {
    pub(super) fn describe(self, usage: &Usage) -> String {
        match self {
            StopReason::MaxFailures => "reached --max-fail".to_string(),
            StopReason::TimeBudget => BUDGET_SPENT.to_string(),
            StopReason::Quiet => format!(
                "nothing new in {} runs; the last new result was {}",
                usage.quiet_runs, usage.last_new
            ),
            StopReason::Cancelled => "interrupted; continue with --resume".to_string(),
            StopReason::Error => "the sweep itself failed".to_string(),
        }
    }
}

/// The result of [`execute`].
pub(super) struct Execution {
    pub(super) log: RecordLog,
    pub(super) stop: Option<StopReason>,
    /// The error that stopped the sweep, if the reason is [`StopReason::Error`].
    pub(super) error: Option<Error>,
}

/// Executes the runs that `log` has no record of, on `jobs` threads.
pub(super) fn execute(
    runs: &[ScheduledRun<'_>],
    launcher: &Launcher<'_>,
    log: RecordLog,
    jobs: u64,
    on_event: OnEvent<'_>,
) -> Execution {
    let runner = Runner {
        runs,
        launcher,
        log: Mutex::new(log),
        next_index: AtomicUsize::new(0),
        stop: OnceLock::new(),
        on_event,
    };
    let results: Vec<Result<(), Error>> = std::thread::scope(|scope| {
        // An error stops all threads. The completed runs are still reported.
        let work = || {
            runner
                .work()
                .inspect_err(|_| runner.stop(StopReason::Error))
        };
        let threads: Vec<_> = (0..jobs).map(|_| scope.spawn(work)).collect();
        let panicked = |_| Err(Error::harness("a thread of the sweep panicked"));
        let joined = threads.into_iter().map(|thread| thread.join());
        joined
            .map(|result| result.unwrap_or_else(panicked))
            .collect()
    });
    let error = results.into_iter().find_map(Result::err);
    Execution {
        log: runner
            .log
            .into_inner()
            .unwrap_or_else(PoisonError::into_inner),
        stop: match error {
            Some(_) => Some(StopReason::Error),
            None => runner.stop.into_inner(),
        },
        error,
    }
}

/// The state that a sweep's threads share.
struct Runner<'a> {
    runs: &'a [ScheduledRun<'a>],
    launcher: &'a Launcher<'a>,
    log: Mutex<RecordLog>,
    next_index: AtomicUsize,
    stop: OnceLock<StopReason>,
    on_event: OnEvent<'a>,
}

impl Runner<'_> {
    /// Repeatedly takes the next run from the schedule and executes it, until the schedule is
    /// exhausted or the sweep is stopped.
    fn work(&self) -> Result<(), Error> {
        let mut server = None;
        loop {
            if self.launcher.cancel.load(Ordering::Relaxed) {
                self.stop(StopReason::Cancelled);
            }
            if self.stop.get().is_some() {
                return Ok(());
            }
            let index = self.next_index.fetch_add(1, Ordering::Relaxed);
            let Some(run) = self.runs.get(index) else {
                return Ok(());
            };
            if !self.should_start(run, index)? {
                continue;
            }
            match self.launcher.run(run, index, &mut server)? {
                Some(record) => self.record(record)?,
                None if self.launcher.cancel.load(Ordering::Relaxed) => {}
                None => self.stop(StopReason::TimeBudget),
            }
        }
    }

    /// Returns whether `run` should be started. It should not if it is already done, or if a limit
    /// has been reached; in the latter case this also stops the sweep.
    fn should_start(&self, run: &ScheduledRun<'_>, index: usize) -> Result<bool, Error> {
        let mut log = self.lock_log();
        // Refreshing for each run that is already recorded would make resuming slow.
        if is_done(&log.sweep, run) {
            return Ok(false);
        }
        log.refresh(self.on_event)?;
        if is_done(&log.sweep, run) {
            return Ok(false);
        }
        let limit = self.limit_reached(&log, run, index);
        Ok(limit.map(|reason| self.stop(reason)).is_none())
    }

    /// Returns the limit that prevents starting `run`, if one has been reached. `index` is the
    /// run's position in the schedule.
    fn limit_reached(
        &self,
        log: &RecordLog,
        run: &ScheduledRun<'_>,
        index: usize,
    ) -> Option<StopReason> {
        let settings = self.launcher.settings;
        if log.sweep.failures().len() as u64 >= settings.max_fail {
            return Some(StopReason::MaxFailures);
        }
        // The first run starts however small the budget is.
        let is_first = index == 0 && log.sweep.runs() == 0;
        let is_due = |deadline| unix_ms() + reserved_ms(&log.sweep, settings) >= deadline;
        if !is_first && self.launcher.deadline.is_some_and(is_due) {
            return Some(StopReason::TimeBudget);
        }
        // Each scenario runs at least once, whatever happened in the others.
        let may_skip = run.is_ordinary() && log.sweep.runs_of(run.scenario()) > 0;
        let is_quiet = |limit| may_skip && log.usage.quiet_runs >= limit;
        settings
            .until_quiet
            .is_some_and(is_quiet)
            .then_some(StopReason::Quiet)
    }

    /// Prevents further runs from starting. If this is called more than once, the first `reason` is
    /// kept.
    fn stop(&self, reason: StopReason) {
        _ = self.stop.set(reason);
    }

    fn record(&self, mut record: Record) -> Result<(), Error> {
        let mut log = self.lock_log();
        // A frequent known failure would otherwise fill the disk.
        if record.kept.is_some() && log.sweep.repeats_known_failures(&record) {
            record.kept.take_if(|dir| fs::remove_dir_all(dir).is_ok());
        }
        let (scenario, seed) = (record.scenario.clone(), record.seed.clone());
        let original = record.fingerprint.clone();
        log.append(record)?;
        if let Some(failure) = log.sweep.failure(&scenario, &seed) {
            (self.on_event)(SweepEvent::RunFailed(failure));
            save_target(
                failure,
                failure.fingerprint != original,
                self.launcher.known,
            )?;
        }
        (self.on_event)(SweepEvent::Progress {
            done: log.sweep.runs(),
            total: self.runs.len(),
            failures: log.sweep.failures().len(),
        });
        Ok(())
    }

    fn lock_log(&self) -> MutexGuard<'_, RecordLog> {
        self.log
            .lock()
            .expect("the event callback should not have panicked")
    }
}
