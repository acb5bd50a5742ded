//! Piggybacks the commit index on responses to forwarded requests, so that the forwarding member
//! need not wait for the leader's next append.
//!
//! A new commit index waits for the next append with entries, for at most one heartbeat interval.
//! It is sent at once during a membership change, or if the follower has a watch, lock or election
//! waiting. A member that forwards a request learns the commit index from the response.

use super::{Replica, replica::timed_out};
use crate::{
    pb::raft::{AppendRequest, LogId, VoteState},
    raft::append_from_pb,
};
use futures_util::future::{Either, select};
use squall_env::{Env, LocalInstant, timeout_at};
use std::pin::pin;
use tonic::Status;

impl<E: Env> Replica<E> {
    /// Returns an append request with no entries, which tells a follower that the log is committed
    /// at least up to `index`. `term` is this leader's term. Returns `None` if this node has not
    /// applied `index` yet.
    pub(super) fn commit_notice(&self, term: u64, index: u64) -> Option<AppendRequest> {
        // An applied entry is committed.
        let applied = self
            .machine
            .state()
            .last_applied
            .filter(|id| id.index >= index)?;
        let vote = VoteState {
            term,
            voted_for: self.id,
            committed: true,
        };
        let leader_commit = LogId {
            term: applied.leader_id.term,
            index: applied.index,
        };
        Some(AppendRequest {
            vote: Some(vote),
            leader_commit: Some(leader_commit),
            ..Default::default()
        })
    }

    /// Waits until `index` is applied on this node. `notice` is an optional append request from the
    /// leader that carries its commit index. The request is passed to Raft so that the entry is
    /// applied sooner.
    pub(super) async fn wait_applied(
        &self,
        index: u64,
        notice: Option<AppendRequest>,
        deadline: LocalInstant,
    ) -> Result<(), Status> {
        if self
            .machine
            .state()
            .last_applied
            .is_some_and(|id| id.index >= index)
        {
            return Ok(());
        }
        let seen = async {
            let Some(notice) = notice else {
                self.machine
                    .wait_applied(index, self.machine.progress())
                    .await;
                return Ok(());
            };
            let (notice, progress) = (append_from_pb::<E>(notice)?, self.machine.lazy_progress());
            // The notice is an ordinary heartbeat. Raft rejects it if its term is stale.
            match select(
                pin!(self.machine.wait_applied(index, progress)),
                pin!(self.raft.append_entries(notice)),
            )
            .await
            {
                Either::Left(((), _)) => {}
                Either::Right((_, seen)) => seen.await,
            }
            Ok(())
        };
        timeout_at::<E, _>(deadline, seen)
            .await
            .map_err(|_| timed_out())?
    }
}
