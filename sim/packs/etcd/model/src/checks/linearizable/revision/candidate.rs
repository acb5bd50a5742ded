//! Writes of unknown outcome as candidates for filling gaps (revisions that no successful write
//! reports as its own).

/// An indeterminate write that may change a given key.
pub(super) struct CandidateWrite<'o> {
    pub(super) op: usize,
    pub(super) slot: Slot,
    /// The value that is written to the key, or `None` for a deletion.
    pub(super) value: Option<&'o str>,
    /// For a conditional write, its index in the `Conditions`, and whether this change is in the
    /// branch where the condition holds.
    pub(super) condition: Option<(usize, bool)>,
}

impl CandidateWrite<'_> {
    /// Returns the result that the write's condition must have for this change to happen: false if
    /// the change is in a transaction's `otherwise` branch, and true in every other case.
    pub(super) fn case(&self) -> bool {
        self.condition.is_none_or(|(_, succeeded)| succeeded)
    }
}

/// The way that the search tracks a write of unknown outcome: at a fixed revision, or in a class of
/// interchangeable writes.
#[derive(Clone, Copy, Debug)]
pub(super) enum Slot {
    /// A read reported that the write happened at the given revision.
    Pinned(u64),
    /// The write belongs to a class of interchangeable writes. The fields are the index of the
    /// class and the write's position in it.
    Member(usize, usize),
}
