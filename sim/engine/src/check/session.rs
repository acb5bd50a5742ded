//! The state of a running check. The watchdog thread reads it to report progress or partial
//! results.

use super::{
    limits::Limits,
    options::CheckOptions,
    outcome::{CheckEvent, CheckOutcome, CheckStage, InputInfo, ModelResult, Results},
};
use crate::process::peak_rss_mb;
use squall_judge::Verdict;
use squall_linear::{CheckResult, HistoryVerdict, Options, Progress, RawHistory};
use std::{
    cell::Cell,
    path::Path,
    sync::{Mutex, MutexGuard, PoisonError, mpsc},
    time::Duration,
};

/// The CPU time that a check uses before it starts to report progress.
const PROGRESS_DELAY: Duration = Duration::from_secs(1);

/// The current stage of a check, with its partial results.
pub(super) enum State {
    Reading,
    Model {
        input: InputInfo,
        /// True if the `events` field holds a position in the order in which the system under test
        /// committed operations. False if it holds the number of events processed for one key.
        has_positions: bool,
        /// The number of history events that the search has processed for the key that it is
        /// checking.
        events: usize,
        /// The violation, while its counterexample is being minimized.
        violation: Option<Box<CheckResult>>,
    },
    Checkers(Vec<(&'static str, Verdict)>),
    /// The verdict is final, so limits no longer apply.
    Finished,
}

/// The inputs, limits and progress of one call of [`check`](fn@crate::check::check).
pub(super) struct Session<'a> {
    pub(super) path: &'a Path,
    pub(super) options: &'a CheckOptions,
    pub(super) limits: Limits<'a>,
    pub(super) state: Mutex<State>,
    pub(super) on_event: &'a (dyn Fn(CheckEvent<'_>) + Sync),
}

impl Session<'_> {
    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Calls `work` while a watchdog thread enforces the limits and reports progress.
    pub(super) fn with_watchdog<T>(&self, work: impl FnOnce() -> T) -> T {
        std::thread::scope(|scope| {
            // Dropping the sender at the end of this closure stops the watchdog.
            let (_running, finished) = mpsc::channel();
            scope.spawn(move || {
                if self.limits.wait_for_overrun(&finished, || self.progress()) {
                    // The lock keeps the check from sending another event in the meantime.
                    let state = self.state();
                    if let Some(outcome) = self.partial_outcome(&state) {
                        (self.on_event)(CheckEvent::Overrun(&outcome));
                    }
                }
            });
            work()
        })
    }

    fn progress(&self) {
        let cpu = self.limits.cpu();
        if cpu <= PROGRESS_DELAY {
            return;
        }
        let stage = match &*self.state() {
            State::Finished => return,
            State::Reading => CheckStage::Reading,
            State::Model { violation, .. } if violation.is_some() => CheckStage::Minimizing,
            State::Model { events, .. } => CheckStage::Searching { events: *events },
            State::Checkers(verdicts) => CheckStage::Checkers {
                finished: verdicts.len(),
            },
        };
        (self.on_event)(CheckEvent::Progress { stage, cpu });
    }

    /// Records that reading has finished and that the check against a model has started.
    pub(super) fn start_model(&self, input: InputInfo, has_positions: bool) {
        *self.state() = State::Model {
            input,
            has_positions,
            events: 0,
            violation: None,
        };
    }

    /// Records a search's progress, and returns whether the search may continue.
    pub(super) fn poll(&self, progress: Progress) -> bool {
        if let State::Model { events, .. } = &mut *self.state() {
            *events = progress.events;
        }
        self.limits.should_continue()
    }

    /// Calls `search` and returns its result. The options passed to `search` make it stop at the
    /// check's limits, and report a violation before minimizing the counterexample.
    pub(super) fn search<T>(&self, search: impl FnOnce(&mut Options<'_>) -> T) -> T {
        let found_after = Cell::new(None);
        let may_explain = |_| {
            let in_time = |found| self.limits.cpu() < self.options.explain_deadline(found);
            self.limits.should_continue() && found_after.get().is_none_or(in_time)
        };
        let on_violation = |result: &CheckResult| {
            let mut state = self.state();
            if let State::Model { violation, .. } = &mut *state {
                *violation = Some(Box::new(result.clone()));
            }
            let is_first = found_after.replace(Some(self.limits.cpu())).is_none();
            if is_first && matches!(result.verdict, HistoryVerdict::Not(_)) {
                let outcome = self.model_outcome(InputInfo::default(), result.clone(), None);
                (self.on_event)(CheckEvent::Violation(&outcome));
            }
        };
        search(&mut Options {
            initial: self.options.initial.clone().unwrap_or_default(),
            order: self.options.witness,
            explain: self.options.explain_effort(),
            ..Options::with_callbacks(|progress| self.poll(progress), may_explain, on_violation)
        })
    }

    fn outcome(&self, results: Results) -> CheckOutcome {
        CheckOutcome {
            file: self.path.display().to_string(),
            results,
            symptoms: Default::default(),
            cancelled: self.limits.is_cancelled(),
            _history: None,
        }
    }

    /// Returns the outcome of checking against a model.
    pub(super) fn model_outcome(
        &self,
        input: InputInfo,
        mut result: CheckResult,
        calls: Option<RawHistory>,
    ) -> CheckOutcome {
        if let HistoryVerdict::Unknown(reason) = &mut result.verdict
            && !self.limits.should_continue()
            && !self.limits.is_cancelled()
        {
            reason.push_str(". Check again with a higher limit");
        }
        self.outcome(Results::Model(Box::new(ModelResult {
            model: self.options.model.clone().unwrap_or_default(),
            input,
            result,
            calls,
            witness: self.options.witness,
            check_cpu: self.limits.cpu().saturating_sub(input.read_cpu),
            peak_mb: peak_rss_mb(),
        })))
    }

    /// Returns the outcome of running a system's checkers. `stopped` is the reason why some of them
    /// did not finish.
    pub(super) fn checkers_outcome(
        &self,
        verdicts: Vec<(&'static str, Verdict)>,
        stopped: Option<String>,
    ) -> CheckOutcome {
        self.outcome(Results::Checkers {
            rows: verdicts.clone(),
            verdicts,
            stopped,
            cpu: self.limits.cpu(),
        })
    }

    /// Returns the outcome after a limit or a cancellation has stopped a system's checkers.
    pub(super) fn stopped_checkers_outcome(
        &self,
        verdicts: Vec<(&'static str, Verdict)>,
    ) -> CheckOutcome {
        let stopped = self.limits.stop_reason();
        let reason = format!("{stopped} before the remaining checkers finished");
        self.checkers_outcome(verdicts, Some(reason))
    }

    /// Returns the partial results of a check that has overrun a limit, or `None` if the check has
    /// finished in the meantime.
    fn partial_outcome(&self, state: &State) -> Option<CheckOutcome> {
        let stopped = self.limits.stop_reason();
        let unknown = |input: InputInfo, reason: String| {
            let result = CheckResult {
                calls: 0,
                keys: 0,
                verdict: HistoryVerdict::Unknown(reason),
                remarks: vec![],
            };
            self.model_outcome(input, result, None)
        };
        Some(match state {
            State::Finished => return None,
            State::Checkers(verdicts) => self.stopped_checkers_outcome(verdicts.clone()),
            State::Reading => {
                let reason = format!("{stopped} while reading the history; nothing was checked");
                if self.options.model.is_none() {
                    return Some(self.checkers_outcome(Vec::new(), Some(reason)));
                }
                let input = InputInfo {
                    read_cpu: self.limits.cpu(),
                    ..Default::default()
                };
                unknown(input, reason)
            }
            State::Model {
                input,
                violation: Some(violation),
                ..
            } => self.model_outcome(*input, (**violation).clone(), None),
            State::Model {
                input,
                has_positions,
                events,
                violation: None,
            } => {
                let reason = match events {
                    0 => format!("{stopped} before any result was known"),
                    _ if *has_positions => format!(
                        "{stopped} at position {events} in the system's commit order; the history \
                         is linearizable up to that position, and the rest was not checked"
                    ),
                    _ => format!(
                        "{stopped} before reaching a verdict, after checking {events} events of \
                         the current key"
                    ),
                };
                unknown(*input, reason)
            }
        })
    }
}
