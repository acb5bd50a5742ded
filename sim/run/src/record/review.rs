//! The violation that a run has found so far, while it is in progress.

/// A violation that no later entry can undo.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Failure {
    /// A node has crashed, or has broken an assertion or an invariant.
    OfNode,
    /// An assertion of the scenario has not held.
    OfScenario,
}

/// The result of the latest search for a [`Failure`].
#[derive(Default)]
pub(crate) struct Review {
    /// The length of the history at that time.
    pub(crate) read: usize,
    pub(crate) found: Option<Failure>,
}
