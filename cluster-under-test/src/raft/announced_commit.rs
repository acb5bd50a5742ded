//! Tracks the commit index that a leader has sent to its followers.

use super::{convert::append_to_pb, types::Types};
use crate::pb::raft as pb;
use openraft::raft::AppendEntriesRequest;
use squall_env::Env;
use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

/// The highest commit index that this node has sent as leader. Clones share the value.
///
/// Followers may apply the entries up to this index, and expose them to clients, before the leader
/// does.
#[derive(Clone, Default)]
pub(crate) struct AnnouncedCommit(Arc<AtomicU64>);

impl AnnouncedCommit {
    /// Converts an append request to protobuf, and records the request's commit index as sent.
    pub(super) fn encode_append<E: Env>(
        &self,
        request: &AppendEntriesRequest<Types<E>>,
    ) -> pb::AppendRequest {
        self.0.fetch_max(
            request.leader_commit.as_ref().map_or(0, |id| id.index),
            Ordering::SeqCst,
        );
        append_to_pb::<E>(request)
    }

    pub(crate) fn index(&self) -> u64 {
        self.0.load(Ordering::SeqCst)
    }
}
