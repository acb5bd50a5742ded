//! How a member that asked its leader for something learns that it is committed: with the answer. The leader's next append would tell it, too,
//! but may come later.

use super::{Replica, replica::timed_out};
use crate::{
    pb::raft::{AppendRequest, LogId, VoteState},
    raft::append_from,
};
use futures_util::future::{Either, select};
use squall_env::{Env, LocalInstant, timeout_at};
use std::pin::pin;
use tonic::Status;

impl<E: Env> Replica<E> {
    /// As the leader of this term: what a member is told with an answer that rests on the log up to this index. `None` where that is not known to
    /// be committed.
    pub(super) fn committed(&self, term: u64, index: u64) -> Option<AppendRequest> {
        // What is applied is committed.
        let applied = self
            .machine
            .applying()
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

    /// Waits until everything up to this index is applied here, and lets Raft know what the leader told of it.
    pub(super) async fn seen_here(
        &self,
        index: u64,
        told: Option<AppendRequest>,
        deadline: LocalInstant,
    ) -> Result<(), Status> {
        if self
            .machine
            .applying()
            .last_applied
            .is_some_and(|id| id.index >= index)
        {
            return Ok(());
        }
        let seen = async {
            let Some(told) = told else {
                self.machine.applied(index, self.machine.progress()).await;
                return Ok(());
            };
            let (told, known) = (append_from::<E>(told)?, self.machine.progress_at_leisure());
            // It is a heartbeat that came another way. Whoever led in this term may have lost it since: Raft sees to that.
            match select(
                pin!(self.machine.applied(index, known)),
                pin!(self.raft.append_entries(told)),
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
