//! Tracks the commit index that a leader has sent to its followers.

use super::{convert::append_to_pb, report::report_append, types::Types};
use crate::{bug::Bug, observe::Observer, pb::raft as pb};
use openraft::raft::AppendEntriesRequest;
use squall_env::Env;
use std::sync::{
    Arc, Mutex,
    atomic::{AtomicU64, Ordering},
};

/// The highest commit index that this node has sent as leader. Clones share the value.
///
/// Followers may apply the entries up to this index, and expose them to clients, before the leader
/// does.
#[derive(Clone)]
pub(crate) struct AnnouncedCommit {
    index: Arc<AtomicU64>,
    /// A term, and the entry that the planted bug `commit-old-term` announces in it.
    premature: Arc<Mutex<Option<(u64, pb::LogId)>>>,
    observer: Arc<dyn Observer>,
}

impl AnnouncedCommit {
    pub(crate) fn new(observer: Arc<dyn Observer>) -> AnnouncedCommit {
        AnnouncedCommit {
            index: Arc::default(),
            premature: Arc::default(),
            observer,
        }
    }

    /// Converts an append request to protobuf, and records the request's commit index as sent.
    pub(super) fn encode_append<E: Env>(
        &self,
        request: &AppendEntriesRequest<Types<E>>,
    ) -> pb::AppendRequest {
        self.index.fetch_max(
            request.leader_commit.as_ref().map_or(0, |id| id.index),
            Ordering::SeqCst,
        );
        let mut append = append_to_pb::<E>(request);
        if E::bug(Bug::CommitOldTerm)
            && let Some((term, id)) = *self.premature.lock().expect("mutex poisoned")
            && term == request.vote.leader_id.term
            && append.leader_commit.is_none_or(|it| it.index < id.index)
        {
            append.leader_commit = Some(id);
        }
        report_append(&*self.observer, &append);
        append
    }

    pub(crate) fn announce_prematurely(&self, entry: Option<(u64, pb::LogId)>) {
        *self.premature.lock().expect("mutex poisoned") = entry;
    }

    pub(crate) fn index(&self) -> u64 {
        self.index.load(Ordering::SeqCst)
    }
}
