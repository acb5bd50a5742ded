//! Decides which further executions a run of a sweep needs, and makes its final record.
//!
//! There are two steps, so that a sweep can take the second in the order of its seeds. The outcome of
//! [`Launcher::start`] is the same whenever it is called. [`Launcher::finish`] depends on the earlier
//! runs: only the first failure of a kind is saved and confirmed.

use super::{
    event::SweepEvent,
    launcher::{Launcher, is_at_limit, remove_saved},
    request::{Recheck, Request},
    seed::{SeedRun, Start, calls_path, set_system},
};
use crate::{
    Error, build_info,
    clock::unix_ms,
    diagnose::cause::{Bill, CauseProgress},
    lab::account::Purpose,
    process::hostname,
};
use squall_report::{CanaryResult, Provenance, RunResult, TestResult};
use squall_scenario::Plan;
use std::{
    fs,
    path::PathBuf,
    sync::{PoisonError, atomic::Ordering},
};

/// The work of a setup phase from which a run is repeated in a clone. Below it, the stronger check
/// from scratch costs little more.
const COSTLY_SETUP: u64 = 2_000;

/// The runs on which the second step may depend.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    /// All that the ledger has noted.
    Sweep,
    /// No run of another scenario.
    Alone,
}

/// The files for two histories that are compared. Dropping this removes them.
struct Histories {
    files: [PathBuf; 2],
}

impl Drop for Histories {
    fn drop(&mut self) {
        for file in &self.files {
            _ = fs::remove_file(file);
            _ = fs::remove_file(calls_path(file));
        }
    }
}

/// A run after its first execution.
pub(super) struct Started {
    pub(super) request: Request,
    pub(super) first: SeedRun,
    is_rechecked: bool,
    /// True if the run is saved only if too few like it are.
    pub(super) may_stay_unsaved: bool,
    /// Its plan, if it has a violation that is not known and that experiments may test now.
    unexplained: Option<Plan>,
    progress: CauseProgress,
    histories: Histories,
    /// The start of the first execution, in milliseconds since the Unix epoch.
    started_ms: u64,
    /// The duration of the first step, in milliseconds.
    took_ms: u64,
}

impl Started {
    /// Removes the files of a run that gets no record, and returns its costs.
    pub(super) fn abandon(mut self) -> Bill {
        remove_saved(&mut self.first.record);
        self.progress.bill
    }
}

/// A run that needs no further step, and the cost of all its steps.
pub(super) struct Settled {
    pub(super) run: SeedRun,
    pub(super) bill: Bill,
}

impl Launcher<'_> {
    /// Executes a run, and all further runs that its record needs. Fails with
    /// [`Error::Interrupted`] if it is cancelled.
    pub(crate) fn run(&self, request: &Request, recheck: bool) -> Result<SeedRun, Error> {
        let recheck = if recheck {
            Recheck::FromScratch
        } else {
            Recheck::No
        };
        let Settled { run, bill } = self.finish(self.start(request, recheck)?, Scope::Sweep)?;
        self.causes.note(&run.record, bill);
        Ok(run)
    }

    /// Executes a run once, and tests whether its failures are known.
    pub(super) fn start(&self, request: &Request, recheck: Recheck) -> Result<Started, Error> {
        let must_boot = recheck == Recheck::FromScratch;
        let is_rechecked = recheck != Recheck::No;
        // The names include the process id, because another process may run the same seed.
        let pid = std::process::id();
        let index = self.launched.fetch_add(1, Ordering::Relaxed);
        let file = |side| self.dir.join(format!(".{side}-{pid}-{index}.jsonl"));
        let histories = Histories {
            files: ['a', 'b'].map(file),
        };
        let started_ms = unix_ms();
        let mut request = request.clone();
        let mut progress = CauseProgress::default();
        // A known failure may hide a new one, under which the run must then be saved.
        let may_stay_unsaved = self.causes.has_cheap_repeats()
            && !is_rechecked
            && self.known.is_empty()
            && request.task.attempt.is_none();
        if may_stay_unsaved {
            request.task.saved_enough = self.causes.saved_enough();
        }
        let history = is_rechecked.then_some(&*histories.files[0]);
        let mut first = self.execute(&request, history, None, &mut progress.bill)?;
        request.task.saved_enough.clear();
        request.task.park_after = None;
        request.task.trace = first.trace;
        request.task.branch = first.branch;
        request.task.concluded = first.concluded.take();
        if !must_boot && first.setup_work >= Some(COSTLY_SETUP) {
            request.repeat = Start::RecordedClone;
        }
        // With a stage, the caller does not order its runs.
        progress.stage = self.stage;
        progress.ignores_bugs = self.stage.is_none();
        let may_test =
            !first.is_cut_off && self.causes.may_test(&first.record, &self.known, &progress);
        let plan = may_test.then(|| request.task.load(self.executor.systems()).ok());
        let plan = plan.flatten().map(|loaded| loaded.plan);
        let unexplained =
            plan.filter(|plan| self.is_unexplained(plan, &mut progress, &mut first.record));
        Ok(Started {
            request,
            first,
            is_rechecked,
            may_stay_unsaved,
            unexplained,
            progress,
            histories,
            started_ms,
            took_ms: unix_ms().saturating_sub(started_ms),
        })
    }

    /// Tests whether the failures of a run are repeats. Returns true if one needs an investigation.
    fn is_unexplained(
        &self,
        plan: &Plan,
        progress: &mut CauseProgress,
        record: &mut RunResult,
    ) -> bool {
        let is_new = self
            .causes
            .match_repeats(&self.executor, &self.known, plan, progress, record);
        is_new.map_err(|error| self.warn(record, &error)) != Ok(false)
            && self.causes.may_test(record, &self.known, progress)
    }

    /// Returns whether the second step of this run depends on the runs before it.
    pub(super) fn depends_on_order(&self, started: &Started) -> bool {
        let record = &started.first.record;
        record.test_result() != TestResult::Met
            && (started.may_stay_unsaved
                || started.unexplained.is_some()
                || self.is_confirmed_once(record))
    }

    /// Makes the further executions of a run. The caller must [note](crate::diagnose::cause::Ledger::note)
    /// the result, or discard it.
    pub(super) fn finish(&self, mut started: Started, scope: Scope) -> Result<Settled, Error> {
        let resumed_ms = unix_ms();
        let started_ms = started.started_ms;
        let first_step_ms = started.took_ms;
        let request = started.request.clone();
        let work = started.first.record.work;
        let twice = started.is_rechecked && !started.first.is_costly;
        if started.progress.stage.is_none() && scope == Scope::Sweep {
            started.progress.ignores_bugs = false;
            let progress = &mut started.progress;
            let record = &mut started.first.record;
            started.unexplained =
                (started.unexplained).filter(|plan| self.is_unexplained(plan, progress, record));
        }
        let Settled { mut run, bill } = if started.first.is_cut_off {
            Settled {
                run: started.first,
                bill: started.progress.bill,
            }
        } else {
            self.settle(started, scope)?
        };
        let record = &mut run.record;
        set_system(record, &*self.executor.systems().get(&request.system)?);
        let uncaught = |checker| CanaryResult {
            checker,
            caught: false,
        };
        record.canary = record.canary.take().or(request.canary.map(uncaught));
        record.work = work;
        record.made = Some(Provenance {
            at: started_ms,
            took_s: (first_step_ms + unix_ms().saturating_sub(resumed_ms)) as f64 / 1e3,
            commit: build_info::current().commit.clone(),
            machine: hostname().to_string(),
            twice,
        });
        Ok(Settled { run, bill })
    }

    fn settle(&self, started: Started, scope: Scope) -> Result<Settled, Error> {
        let Started {
            mut request,
            mut first,
            is_rechecked,
            may_stay_unsaved,
            unexplained,
            mut progress,
            histories,
            ..
        } = started;
        let mut is_unsaved = false;
        if may_stay_unsaved && !first.is_costly {
            request.task.saved_enough = self.causes.saved_enough();
            is_unsaved = request.task.is_probable_repeat(&first.record)
                || (first.is_unrecorded && self.causes.is_claimed(&first.record));
            request.task.saved_enough.clear();
        }
        if is_unsaved {
            // The runs that make it a repeat had not ended when it started.
            remove_saved(&mut first.record);
        }
        let tested = first.record.clone();
        let files = &histories.files;
        let bill = &mut progress.bill;
        let purpose = if is_rechecked && tested.test_result() == TestResult::Met {
            Purpose::Rechecks
        } else {
            Purpose::Confirmations
        };
        let must_confirm = if first.is_costly {
            false
        } else if is_unsaved {
            unexplained.is_some()
        } else {
            first.is_unrecorded && (is_rechecked || self.needs_confirmation(&tested, scope))
        };
        let is_recorded = !first.is_costly && !is_unsaved && !first.is_unrecorded;
        let mut run = if must_confirm {
            self.confirm(&request, &tested, files, purpose, bill)?
        } else if is_recorded && is_rechecked {
            self.repeat(&request, first, files, bill)?
        } else {
            first
        };
        if run.record.digest == tested.digest {
            for (finding, earlier) in run.record.findings.iter_mut().zip(tested.findings) {
                finding.cause = earlier.cause.filter(|_| earlier.label == finding.label);
            }
        }
        if let Some(plan) = unexplained {
            (self.on_event)(SweepEvent::FindingCause(&run.record));

            let record = &mut run.record;
            let mut outcome =
                self.causes
                    .investigate(&self.executor, &self.known, &plan, &mut progress, record);
            if outcome.is_ok() && !progress.is_paused {
                outcome = self.causes.recognize_within(
                    &self.executor,
                    &self.known,
                    &plan,
                    &mut progress,
                    record,
                );
            }
            if let Err(error) = outcome {
                self.warn(&run.record, &error);
            }
        }
        Ok(Settled {
            run,
            bill: progress.bill,
        })
    }

    fn is_confirmed_once(&self, record: &RunResult) -> bool {
        record.is_known(&self.known) || is_at_limit(record)
    }

    /// Returns true for a failure that is not known, and for the first instance of a known one or of
    /// one at a limit.
    fn needs_confirmation(&self, record: &RunResult, scope: Scope) -> bool {
        let mut confirmed = self
            .confirmed
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let scenario = (scope == Scope::Alone).then(|| record.scenario.clone());
        record.test_result() != TestResult::Met
            && (!self.is_confirmed_once(record)
                || confirmed.insert((scenario, record.fingerprint.clone())))
    }
}
