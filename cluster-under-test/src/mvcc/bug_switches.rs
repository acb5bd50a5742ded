//! The switches of the store's planted bugs.
//!
//! They are read once per command, because the store is not generic over an `Env`.

use crate::Bug;
use squall_env::Env;

/// The planted bugs that affect one command.
pub(super) struct Bugs {
    /// Compares see the transaction's own first write.
    pub(super) not_atomic: bool,
    /// Each write in a transaction gets its own revision.
    pub(super) revision_per_op: bool,
    /// The number of revisions by which compaction overshoots.
    pub(super) compact_beyond: i64,
    /// A recreated key keeps its old create revision.
    pub(super) created_survives: bool,
    /// Compares against a non-zero create revision always succeed.
    pub(super) no_fencing: bool,
    /// A lease's keys are deleted one per revision.
    pub(super) lease_keys_one_by_one: bool,
    /// Puts are skipped, because of the current reading of the local clock.
    pub(super) by_local_clock: bool,
    /// A range deletion includes `range_end`.
    pub(super) delete_includes_end: bool,
    /// Reads of past revisions in a transaction return current data.
    pub(super) reads_now: bool,
    /// Overwriting a key with the same lease detaches it.
    pub(super) overwrite_detaches: bool,
    /// A lease expiry applies regardless of its term.
    pub(super) expire_in_any_term: bool,
    /// Cached session responses do not move with their slot.
    pub(super) sessions_stay: bool,
}

impl Bugs {
    /// Returns the bugs that are enabled in `E`.
    pub(super) fn enabled<E: Env>() -> Bugs {
        Bugs {
            not_atomic: E::bug(Bug::TxnNotAtomic),
            revision_per_op: E::bug(Bug::TxnRevisionPerOp),
            compact_beyond: if E::bug(Bug::CompactTooMuch) {
                8
            } else {
                i64::from(E::bug(Bug::CompactOneTooMuch))
            },
            created_survives: E::bug(Bug::CreatedSurvivesDelete),
            no_fencing: E::bug(Bug::NoFencing),
            lease_keys_one_by_one: E::bug(Bug::LeaseKeysOneByOne),
            by_local_clock: E::bug(Bug::ApplyByLocalClock)
                && (E::now().0 / 1_000_000).is_multiple_of(8),
            delete_includes_end: E::bug(Bug::DeleteRangeTakesEnd),
            reads_now: E::bug(Bug::TxnReadsNow),
            overwrite_detaches: E::bug(Bug::OverwriteDetaches),
            expire_in_any_term: E::bug(Bug::ExpiryOutlivesTerm),
            sessions_stay: E::bug(Bug::ShardSessionsStay),
        }
    }
}
