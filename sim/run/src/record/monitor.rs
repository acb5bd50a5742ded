//! Calls the function that may stop a run early.

use squall_history::{Entry, EntryKind, SimTime};
use std::time::Duration;

/// A callback that receives the history entries added since its last call, and returns whether the
/// run should continue.
///
/// It runs inside the simulation and must not affect it. So it must not use randomness, read a
/// clock or create a std `HashMap`. Send such work to a thread that already exists.
pub type ContinueFn = Box<dyn FnMut(&[Entry]) -> bool + Send>;

/// The fewest entries between two calls. The first call comes after twice as many.
const STEP: usize = 128;

/// The step in a run with commands. One execution has few entries, but may be a whole test suite.
const COMMAND_STEP: usize = 2;

/// The time after the heal at which a callback is first due again. That time then doubles.
const RECOVERY_STEP: Duration = Duration::from_millis(200);

/// Knows the points at which a callback is due even while it has none, because a clone may get one.
pub(super) struct Monitor {
    should_continue: Option<ContinueFn>,
    /// If true, the callback is due at `between_phases`, and otherwise at `frequent`.
    by_phases: bool,
    /// The lengths of the history at which it was due so far, for either choice.
    frequent: Vec<usize>,
    between_phases: Vec<usize>,
    /// The number of entries that the callback has received.
    seen: usize,
    /// The length that is added to `frequent` next.
    next: usize,
    step: usize,
    /// If true, the callback is also due now and then during the recovery, which has few entries.
    follows_recovery: bool,
    /// The time of the heal, and the time after it from which the callback is due next.
    recovery: Option<(SimTime, Duration)>,
}

impl Monitor {
    pub(super) fn new(has_commands: bool, is_costly: bool) -> Monitor {
        let step = if has_commands { COMMAND_STEP } else { STEP };
        Monitor {
            should_continue: None,
            by_phases: false,
            frequent: Vec::new(),
            between_phases: Vec::new(),
            seen: 0,
            next: 2 * step,
            step,
            follows_recovery: is_costly && !has_commands,
            recovery: None,
        }
    }

    /// Replaces the callback, and makes the calls that it has missed. Returns false if one of them
    /// would have stopped the run.
    pub(super) fn set(
        &mut self,
        should_continue: Option<ContinueFn>,
        by_phases: bool,
        history: &[Entry],
    ) -> bool {
        self.should_continue = should_continue;
        self.by_phases = by_phases;
        self.seen = 0;
        let missed = if by_phases {
            self.between_phases.clone()
        } else {
            self.frequent.clone()
        };
        missed.into_iter().all(|len| self.call(&history[..len]))
    }

    /// Follows a history that has grown, and returns whether the run should continue.
    pub(super) fn follow(&mut self, history: &[Entry]) -> bool {
        let len = history.len();
        let mut is_due = false;
        if len >= self.next {
            // The history grows by an eighth between calls, so checking all of it in every call costs
            // about nine times as much as checking it once.
            self.next = len + (len / 8).max(self.step);
            self.frequent.push(len);
            is_due |= !self.by_phases;
        }
        if let Some(last) = history.last() {
            if matches!(last.what, EntryKind::Healed { .. } | EntryKind::FinalReads) {
                self.between_phases.push(len);
                is_due |= self.by_phases;
            }
            if self.is_due_in_recovery(last) {
                self.between_phases.push(len);
                self.frequent
                    .extend((self.frequent.last() != Some(&len)).then_some(len));
                is_due = true;
            }
        }
        !is_due || self.call(history)
    }

    /// The entries about a crash belong together, so the callback waits for a client's next request.
    fn is_due_in_recovery(&mut self, Entry { t, what }: &Entry) -> bool {
        match (what, &mut self.recovery) {
            (EntryKind::Healed { .. }, recovery) => {
                *recovery = self.follows_recovery.then_some((*t, RECOVERY_STEP));
            }
            (EntryKind::FinalReads, recovery) => *recovery = None,
            (EntryKind::Invoke { .. }, Some((healed, wait))) if t.since(*healed) >= *wait => {
                *wait = t.since(*healed) * 2;
                return true;
            }
            _ => {}
        }
        false
    }

    fn call(&mut self, history: &[Entry]) -> bool {
        let seen = std::mem::replace(&mut self.seen, history.len());
        (self.should_continue.as_mut()).is_none_or(|callback| callback(&history[seen..]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{ClientId, OpId, Untyped};
    use std::sync::mpsc;

    #[test]
    fn a_costly_run_can_stop_soon_after_a_crash_in_its_recovery() {
        let entry = |ms: u64| Entry {
            t: SimTime(ms * 1_000_000),
            what: match ms {
                0 => EntryKind::Healed {
                    within: 0,
                    nodes: vec![],
                },
                _ => EntryKind::Invoke {
                    client: ClientId(1),
                    op: OpId(ms),
                    ask: Untyped("get".into()).into(),
                },
            },
        };
        let history = Vec::from_iter((0..20).map(|step| entry(step * 100)));
        for (is_costly, expected) in [(false, &[0][..]), (true, &[0, 200, 400, 800, 1_600])] {
            let (sender, calls) = mpsc::channel();
            let note = move |new: &[Entry]| sender.send(new[new.len() - 1].t.0 / 1_000_000).is_ok();
            let mut monitor = Monitor::new(false, is_costly);
            monitor.set(Some(Box::new(note.clone())), true, &[]);
            assert!((1..=history.len()).all(|len| monitor.follow(&history[..len])));
            assert_eq!(Vec::from_iter(calls.try_iter()), expected);
            // A branch gets the same calls.
            monitor.set(Some(Box::new(note)), true, &history);
            assert_eq!(Vec::from_iter(calls.try_iter()), expected);
        }
    }
}
