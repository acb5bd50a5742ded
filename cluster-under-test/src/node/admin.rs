//! Administrative operations on a running node.

use crate::{
    pb::{
        etcdserverpb::CompactionRequest,
        internal::command,
        peer::change_members_request::{Add, Change},
    },
    service::{Members, Replica, Shards, compact_log, move_leader},
    slot::slot_of,
};
use squall_env::{Env, timeout};
use std::{net::SocketAddr, time::Duration};

/// A handle for administrative operations on a node.
pub struct Admin<E: Env> {
    pub(super) members: Members<E>,
    pub(super) shards: Shards<E>,
    pub(super) transfer_timeout: Duration,
}

impl<E: Env> Clone for Admin<E> {
    fn clone(&self) -> Self {
        Admin {
            members: self.members.clone(),
            shards: self.shards.clone(),
            transfer_timeout: self.transfer_timeout,
        }
    }
}

fn status_message(status: tonic::Status) -> String {
    status.message().to_string()
}

impl<E: Env> Admin<E> {
    fn replica(&self) -> &Replica<E> {
        &self.members.replica
    }

    /// Transfers leadership from this node to the voter `to`.
    ///
    /// Returns true once `to` leads, or false after twice the maximum election timeout. Fails if
    /// this node is not the leader.
    pub async fn transfer_leader(&self, to: u64) -> Result<bool, String> {
        if to == self.replica().id {
            return Err(format!("node {to} cannot transfer leadership to itself"));
        }
        match move_leader(self.replica(), to, self.transfer_timeout).await {
            Ok(()) => Ok(true),
            Err(status) if status.message().ends_with("leader transfer took too long") => Ok(false),
            Err(status) => Err(status_message(status)),
        }
    }

    /// Compacts all but the last `keep` revisions in each Raft group that stores keys.
    pub async fn compact(&self, keep: u64) -> Result<(), String> {
        for replica in self.shards.data_groups() {
            compact(replica, keep).await?;
        }
        Ok(())
    }

    /// Starts moving the shard that contains `key` to the Raft group `to`.
    ///
    /// If `key` is `None`, `seed` selects a non-empty shard. If `to` is `None`, `seed` selects a
    /// group other than the shard's current owner.
    pub async fn move_shard(
        &self,
        key: Option<&[u8]>,
        to: Option<u64>,
        seed: u64,
    ) -> Result<(), String> {
        let slot = key
            .map(slot_of)
            .or_else(|| self.shards.pick_used_slot(seed))
            .ok_or("all shards are empty")?;
        let to = to.unwrap_or_else(|| self.shards.another_group(slot, seed));
        self.shards
            .begin_move(slot.0.into(), to)
            .await
            .map(drop)
            .map_err(status_message)
    }

    /// Takes a snapshot of each Raft group, which lets Raft purge the log entries that it covers.
    pub async fn snapshot(&self) -> Result<(), String> {
        for replica in self.shards.groups() {
            compact_log(replica).await.map_err(status_message)?;
        }
        Ok(())
    }

    /// Adds member `id` at this address. It becomes a voter once it has caught up.
    pub async fn add_member(&self, id: u64, addr: SocketAddr) -> Result<(), String> {
        self.add(id, addr, false).await
    }

    /// Adds member `id` at this address as a learner. It stays one unless it is promoted.
    pub async fn add_learner(&self, id: u64, addr: SocketAddr) -> Result<(), String> {
        self.add(id, addr, true).await
    }

    async fn add(&self, id: u64, addr: SocketAddr, learner: bool) -> Result<(), String> {
        let add = Add {
            id,
            peer_urls: vec![format!("http://{addr}")],
            learner,
        };
        self.members
            .change(Change::Add(add))
            .await
            .map(drop)
            .map_err(status_message)
    }

    /// Makes the learner `id` a voter. Fails unless it has caught up.
    pub async fn promote_learner(&self, id: u64) -> Result<(), String> {
        match self.members.change(Change::Promote(id)).await {
            Ok(_) => Ok(()),
            Err(status) if status.message().ends_with("promote a learner member") => {
                Err(format!("member {id} is already a voter"))
            }
            Err(status) => Err(status_message(status)),
        }
    }

    /// Removes a voter or learner.
    pub async fn remove_member(&self, id: u64) -> Result<(), String> {
        self.members
            .change(Change::Remove(id))
            .await
            .map(drop)
            .map_err(status_message)
    }
}

/// Compacts all but the last `keep` revisions of one group, unless they are compacted already.
async fn compact<E: Env>(replica: &Replica<E>, keep: u64) -> Result<(), String> {
    let (revision, compacted) = {
        let state = replica.machine.state();
        (state.store.revision(), state.store.compacted())
    };
    let floor = revision - i64::try_from(keep).unwrap_or(i64::MAX);
    if floor > compacted.max(1) {
        let compact = CompactionRequest {
            revision: floor,
            physical: false,
        };
        replica
            .propose(command::Request::Compact(compact))
            .await
            .map_err(status_message)?;
    }
    Ok(())
}

/// Compacts periodically while this node leads, like etcd's `--auto-compaction-mode=revision`.
pub(super) async fn auto_compact<E: Env>(replica: Replica<E>, interval: Duration, keep: u64) {
    loop {
        E::sleep(interval).await;
        if replica.leader_term().is_some() {
            // On failure, the next round tries again.
            let _ = timeout::<E, _>(interval, compact(&replica, keep)).await;
        }
    }
}
