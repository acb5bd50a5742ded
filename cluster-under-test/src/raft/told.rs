//! How far others know that the log is committed.

use super::{convert::append_to, types::Types};
use crate::pb::raft as pb;
use openraft::raft::AppendEntriesRequest;
use squall_env::Env;
use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

/// Up to which index a leader has told others that its log is committed: they may have applied that, and shown it to clients, before this node
/// did. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct Told(Arc<AtomicU64>);

impl Told {
    /// An append as it is sent.
    pub(super) fn append<E: Env>(
        &self,
        request: &AppendEntriesRequest<Types<E>>,
    ) -> pb::AppendRequest {
        self.0.fetch_max(
            request.leader_commit.as_ref().map_or(0, |id| id.index),
            Ordering::SeqCst,
        );
        append_to::<E>(request)
    }

    pub(crate) fn index(&self) -> u64 {
        self.0.load(Ordering::SeqCst)
    }
}
