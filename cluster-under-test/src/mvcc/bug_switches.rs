//! Flags that say which of the store's planted (deliberate) bugs are enabled.
//!
//! The flags are read from the `Env` once per command, because the store is not generic over an
//! `Env`.

use crate::bug::Bug;
use squall_env::Env;

/// The planted bugs that affect one command.
pub(super) struct Bugs {
    /// If true, a transaction's comparisons are evaluated after its first write.
    pub(super) not_atomic: bool,
    /// If true, each write in a transaction gets its own revision.
    pub(super) revision_per_op: bool,
    /// The number of revisions by which compaction goes past the requested revision.
    pub(super) compact_beyond: i64,
    /// If true, a key that is deleted and created again keeps its old create revision.
    pub(super) created_survives: bool,
    /// If true, comparisons against a non-zero create revision always succeed.
    pub(super) no_fencing: bool,
    /// If true, a lease's keys are deleted in separate revisions instead of atomically.
    pub(super) lease_keys_one_by_one: bool,
    /// If true, this command's puts are skipped. Each node sets this flag from its own clock, so
    /// replicas diverge.
    pub(super) by_local_clock: bool,
    /// If true, a range deletion also deletes the key at `range_end`.
    pub(super) delete_includes_end: bool,
    /// If true, reads of past revisions in a transaction return current data.
    pub(super) reads_now: bool,
    /// If true, a put that overwrites a key and keeps its lease wrongly detaches the key from that
    /// lease.
    pub(super) overwrite_detaches: bool,
    /// If true, a lease expiry is applied even if it was decided in an earlier Raft term.
    pub(super) expire_in_any_term: bool,
    /// If true, a hash slot moves to another Raft group without the responses that client sessions
    /// have cached for it.
    pub(super) sessions_stay: bool,
    /// If true, a grant replaces a live lease that has the same id.
    pub(super) grant_replaces: bool,
    /// If true, a put with `ignore_lease` detaches the key from its lease.
    pub(super) ignore_lease_detaches: bool,
    /// If true, a comparison over a key range checks only the first key.
    pub(super) compare_first_key: bool,
    /// The bugs that affect the range reads of a transaction.
    pub(super) range: RangeBugs,
}

/// The planted bugs that affect a range read.
#[derive(Clone, Copy, Default)]
pub(crate) struct RangeBugs {
    /// If true, `count` covers only the keys that were fetched to fill the limit.
    pub(super) count_stops_at_limit: bool,
    /// If true, `max_create_revision` is compared with the modification revision.
    pub(super) create_filter_uses_mod: bool,
}

impl RangeBugs {
    /// Returns the bugs that are enabled in `E`.
    pub(crate) fn enabled<E: Env>() -> RangeBugs {
        RangeBugs {
            count_stops_at_limit: E::bug(Bug::CountStopsAtLimit),
            create_filter_uses_mod: E::bug(Bug::CreateFilterUsesMod),
        }
    }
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
            grant_replaces: E::bug(Bug::GrantReplacesLease),
            ignore_lease_detaches: E::bug(Bug::IgnoreLeaseDetaches),
            compare_first_key: E::bug(Bug::RangeCompareFirstKey),
            range: RangeBugs::enabled::<E>(),
        }
    }
}
