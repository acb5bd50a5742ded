//! The state that results from applying the log.

use super::{
    convert::{LogId, SnapshotMeta},
    recent::RecentChanges,
    types::Types,
};
use crate::mvcc::Store;
use openraft::type_config::alias::StoredMembershipOf;
use squall_env::Env;

/// The store, together with the log position and membership that it reflects.
pub(crate) struct AppliedState<E: Env> {
    pub(crate) store: Store,
    pub(crate) recent: RecentChanges,
    pub(crate) last_applied: Option<LogId<E>>,
    pub(crate) membership: StoredMembershipOf<Types<E>>,
}

impl<E: Env> AppliedState<E> {
    pub(super) fn new(
        store: Store,
        last_applied: Option<LogId<E>>,
        membership: StoredMembershipOf<Types<E>>,
    ) -> Self {
        AppliedState {
            recent: RecentChanges::after(&store),
            store,
            last_applied,
            membership,
        }
    }

    /// Returns the term of the last applied entry.
    pub(crate) fn term(&self) -> u64 {
        self.last_applied.as_ref().map_or(0, |id| id.leader_id.term)
    }

    pub(super) fn meta(&self) -> SnapshotMeta<E> {
        SnapshotMeta::<E> {
            last_log_id: self.last_applied,
            last_membership: self.membership.clone(),
        }
    }
}
