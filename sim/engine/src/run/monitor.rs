//! Checks a history while it is being recorded, so that a run can stop at its first violation.

use squall_history::{Entry, EntryKind, View};
use squall_judge::{Checker, violations_so_far, without_minimization};
use squall_run::ContinueFn;
use squall_scenario::{Expect, Plan};
use std::{sync::mpsc, thread, time::Duration};

/// A condition that selects the violations at which a run stops early.
#[derive(Clone, Debug)]
pub struct StopAt {
    /// The checkers to watch. If it is empty, all are watched.
    checkers: Vec<String>,
    /// The kind of violation (the witness's `kind`) that stops the run, or `None` for any kind.
    /// Violations of other kinds do not stop the run.
    kind: Option<String>,
}

impl StopAt {
    /// Returns a condition that stops the run when `checker` reports a violation of the given
    /// `kind`.
    pub fn violation(checker: &str, kind: &str) -> StopAt {
        StopAt {
            checkers: vec![checker.to_string()],
            kind: Some(squall_judge::stored::current_kind(checker, kind).to_string()),
        }
    }

    /// Returns a condition that stops the run at the first violation found by any of the plan's
    /// checkers. If the plan expects a violation, only the checker named in `expect` is watched.
    pub fn first_violation(plan: &Plan) -> StopAt {
        let checkers = match &plan.expect {
            Expect::Violation { checker, .. } => vec![checker.clone()],
            Expect::Valid => plan.checkers.clone(),
        };
        StopAt {
            checkers,
            kind: None,
        }
    }

    fn is_reached(&self, history: &[Entry], pack_checkers: &'static [Checker]) -> bool {
        without_minimization(|| {
            violations_so_far(&View::new(history), &self.checkers, pack_checkers)
        })
        .iter()
        .any(|(_, witness)| self.kind.as_ref().is_none_or(|kind| witness.kind == kind))
    }
}

/// A thread that checks a history while it is being recorded. The checkers cannot run on the
/// simulation's thread, because their use of randomness and time would change the run.
pub(super) struct Monitor {
    thread: thread::JoinHandle<Duration>,
}

impl Monitor {
    /// Starts the monitor thread, and returns it with a callback. The callback passes new history
    /// entries to the thread, and returns false if the run should stop. The thread exits when the
    /// callback is dropped.
    pub(super) fn start(
        stop_at: StopAt,
        pack_checkers: &'static [Checker],
    ) -> (Monitor, ContinueFn) {
        let (entries_tx, entries_rx) = mpsc::channel::<Vec<Entry>>();
        let (continue_tx, continue_rx) = mpsc::channel::<bool>();
        let thread = thread::spawn(move || {
            let cpu = squall_run::cpu_clock();
            let mut history = Vec::new();
            let mut in_final_reads = false;
            while let Ok(entries) = entries_rx.recv() {
                in_final_reads |= entries.iter().any(|e| e.what == EntryKind::FinalReads);
                history.extend(entries);
                let proceed = in_final_reads || !stop_at.is_reached(&history, pack_checkers);
                if continue_tx.send(proceed).is_err() {
                    break;
                }
            }
            cpu.elapsed()
        });
        // If the thread panics, the run continues and is checked at its end.
        let should_continue: ContinueFn = Box::new(move |entries: &[Entry]| {
            entries_tx.send(entries.to_vec()).is_err() || continue_rx.recv().unwrap_or(true)
        });
        (Monitor { thread }, should_continue)
    }

    /// Waits for the thread to exit, and returns the CPU time that it used.
    pub(super) fn join(self) -> Duration {
        self.thread.join().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::SimTime;
    use squall_judge::{Verdict, Witness};

    /// A test checker that reports a witness of kind `first` for a history of one entry, and of
    /// kind `second` for a longer history.
    static CHANGING: [Checker; 1] = [Checker {
        name: "changing",
        about: "",
        client_side: true,
        prefix: true,
        applies: &|_| true,
        check: &|view| {
            let kind = if view.entries().count() > 1 {
                "second"
            } else {
                "first"
            };
            Verdict::Invalid(Box::new(Witness {
                kind,
                summary: String::new(),
                details: vec![],
                at: SimTime(1),
                ops: vec![],
                hosts: Default::default(),
                surviving: vec![],
                blame: None,
            }))
        },
    }];

    #[test]
    fn stops_only_at_the_requested_violation() {
        let entry = [Entry {
            t: SimTime(1),
            what: EntryKind::End,
        }];
        let decisions = |stop_at| {
            let (monitor, mut should_continue) = Monitor::start(stop_at, &CHANGING);
            let decisions = [should_continue(&entry), should_continue(&entry)];
            drop(should_continue);
            monitor.join();
            decisions
        };
        let any = StopAt {
            checkers: vec![],
            kind: None,
        };
        assert_eq!(decisions(any), [false, false]);
        assert_eq!(
            decisions(StopAt::violation("changing", "second")),
            [true, false]
        );
        assert_eq!(
            decisions(StopAt::violation("another", "second")),
            [true, true]
        );
    }
}
