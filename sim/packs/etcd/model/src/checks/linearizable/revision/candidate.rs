//! Indeterminate writes as candidates for filling gaps.

/// An indeterminate write that may change a given key.
pub(super) struct CandidateWrite<'o> {
    pub(super) op: usize,
    pub(super) slot: Slot,
    /// The value that it writes, or `None` for a deletion.
    pub(super) value: Option<&'o str>,
    /// For a conditional write, its index in the `Conditions`, and whether this change is in the
    /// branch where the condition holds.
    pub(super) condition: Option<(usize, bool)>,
}

impl CandidateWrite<'_> {
    /// Returns whether this change requires its condition to hold. Unconditional writes return
    /// true.
    pub(super) fn case(&self) -> bool {
        self.condition.is_none_or(|(_, succeeded)| succeeded)
    }
}

/// The role of an indeterminate write in the search.
#[derive(Clone, Copy, Debug)]
pub(super) enum Slot {
    /// The write is pinned to this revision.
    Pinned(u64),
    /// The index of the write's class, and its position in that class.
    Member(usize, usize),
}
