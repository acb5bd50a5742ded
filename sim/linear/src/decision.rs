//! The result of a search, and the watchdog that limits it.

use crate::call::CallId;

/// The progress of a search, as reported to its watchdog.
#[derive(Clone, Copy, Debug, Default)]
pub struct Progress {
    /// The number of configurations (partial linearizations) visited so far.
    pub visits: u64,
    /// The approximate memory in use, in bytes.
    pub bytes: usize,
    /// The number of invocations and returns processed so far.
    pub events: usize,
}

/// A callback that stops a search by returning `false`. It is polled after every 256 configurations
/// visited and every 4,096 events processed.
pub type Watchdog<'w> = &'w mut dyn FnMut(Progress) -> bool;

/// A watchdog that never stops the search.
pub fn unlimited(_: Progress) -> bool {
    true
}

/// The result of a search for a linearization.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision<S> {
    /// The history is linearizable. Holds a linearization if one was requested, without the
    /// indeterminate calls that did not take effect in it.
    Linearizable(Vec<CallId>),
    /// The history is not linearizable.
    Stuck(NotLinearizable<S>),
    /// The watchdog stopped the search. The history is linearizable up to the return of `at`.
    Unknown {
        /// The call that was being processed.
        at: CallId,
        /// The number of invocations and returns that were processed.
        events: usize,
    },
}

impl<S> Decision<S> {
    /// Returns whether a linearization was found.
    pub fn is_linearizable(&self) -> bool {
        matches!(self, Decision::Linearizable(_))
    }
}

/// The point in a history at which the search ran out of possible linearizations.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NotLinearizable<S> {
    /// The call whose return could not be linearized.
    pub call: CallId,
    /// The states that were possible just before that return.
    pub states: Vec<S>,
    /// The other calls that had been invoked and had not returned.
    pub open: Vec<CallId>,
    /// For each of `states`, the calls in `open` that have taken effect on every path to that
    /// state.
    pub taken: Vec<Vec<CallId>>,
    /// The latest-returning call whose response the search looked ahead to in order to rule out
    /// states, if any. The violation does not depend on calls that were invoked after both `ahead`
    /// and `call` returned.
    pub ahead: Option<CallId>,
}
