//! Calls the function that may stop a run early.

use squall_history::{Entry, EntryKind};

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
}

impl Monitor {
    pub(super) fn new(has_commands: bool) -> Monitor {
        let step = if has_commands { COMMAND_STEP } else { STEP };
        Monitor {
            should_continue: None,
            by_phases: false,
            frequent: Vec::new(),
            between_phases: Vec::new(),
            seen: 0,
            next: 2 * step,
            step,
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
        if let Some(EntryKind::Healed { .. } | EntryKind::FinalReads) =
            history.last().map(|entry| &entry.what)
        {
            self.between_phases.push(len);
            is_due |= self.by_phases;
        }
        !is_due || self.call(history)
    }

    fn call(&mut self, history: &[Entry]) -> bool {
        let seen = std::mem::replace(&mut self.seen, history.len());
        (self.should_continue.as_mut()).is_none_or(|callback| callback(&history[seen..]))
    }
}
