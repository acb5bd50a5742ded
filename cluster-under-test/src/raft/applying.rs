//! What a node has applied.

use super::{
    convert::{LogId, SnapshotMeta},
    recent::Recent,
    types::Types,
};
use crate::mvcc::Store;
use openraft::type_config::alias::StoredMembershipOf;
use squall_env::Env;

pub(crate) struct Applying<E: Env> {
    pub(crate) store: Store,
    pub(crate) recent: Recent,
    pub(crate) last_applied: Option<LogId<E>>,
    pub(crate) membership: StoredMembershipOf<Types<E>>,
}

impl<E: Env> Applying<E> {
    pub(super) fn at(
        store: Store,
        last_applied: Option<LogId<E>>,
        membership: StoredMembershipOf<Types<E>>,
    ) -> Self {
        Applying {
            recent: Recent::after(&store),
            store,
            last_applied,
            membership,
        }
    }

    /// The term of what was applied last.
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
