//! What an administrator may ask of a node.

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

/// A node's administration.
pub struct Admin<E: Env> {
    pub(super) members: Members<E>,
    pub(super) shards: Shards<E>,
    pub(super) handover: Duration,
}

impl<E: Env> Clone for Admin<E> {
    fn clone(&self) -> Self {
        Admin {
            members: self.members.clone(),
            shards: self.shards.clone(),
            handover: self.handover,
        }
    }
}

fn in_words(status: tonic::Status) -> String {
    status.message().to_string()
}

impl<E: Env> Admin<E> {
    fn replica(&self) -> &Replica<E> {
        &self.members.replica
    }

    /// Asks the leader, if this is it, to hand over to another voter. Waits until it did, for an
    /// election timeout or two; true when another node leads then.
    pub async fn transfer_leader(&self, to: u64) -> Result<bool, String> {
        if to == self.replica().id {
            return Err(format!(
                "node {to} is no voter that node {to} could hand over to"
            ));
        }
        match move_leader(self.replica(), to, self.handover).await {
            Ok(()) => Ok(true),
            Err(status) if status.message().ends_with("leader transfer took too long") => Ok(false),
            Err(status) => Err(in_words(status)),
        }
    }

    /// Forgets every revision but the last `keep`, of each Raft group that has keys.
    pub async fn compact(&self, keep: u64) -> Result<(), String> {
        for replica in self.shards.with_keys() {
            compact(replica, keep).await?;
        }
        Ok(())
    }

    /// Begins to move a shard to another Raft group: that of this key, or one that has any; to this group, or to any other. `seed` picks what
    /// is not said.
    pub async fn move_shard(
        &self,
        key: Option<&[u8]>,
        to: Option<u64>,
        seed: u64,
    ) -> Result<(), String> {
        let slot = key
            .map(slot_of)
            .or_else(|| self.shards.pick(seed))
            .ok_or("no shard has any key")?;
        let to = to.unwrap_or_else(|| self.shards.another_group(slot, seed));
        self.shards
            .begin_move(slot.0.into(), to)
            .await
            .map(drop)
            .map_err(in_words)
    }

    /// Takes a snapshot of each Raft group now, and purges the logs behind it.
    pub async fn snapshot(&self) -> Result<(), String> {
        for replica in self.shards.groups() {
            compact_log(replica).await.map_err(in_words)?;
        }
        Ok(())
    }

    /// Adds member `id` at this address; it votes once it has caught up.
    pub async fn add_member(&self, id: u64, addr: SocketAddr) -> Result<(), String> {
        let add = Add {
            id,
            peer_urls: vec![format!("http://{addr}")],
            learner: false,
        };
        self.members
            .change(Change::Add(add))
            .await
            .map(drop)
            .map_err(in_words)
    }

    /// Removes a member, whether it votes or not.
    pub async fn remove_member(&self, id: u64) -> Result<(), String> {
        self.members
            .change(Change::Remove(id))
            .await
            .map(drop)
            .map_err(in_words)
    }
}

/// Forgets every revision of a group but the last `keep`, where there is anything to forget.
async fn compact<E: Env>(replica: &Replica<E>, keep: u64) -> Result<(), String> {
    let (revision, compacted) = {
        let applying = replica.machine.applying();
        (applying.store.revision(), applying.store.compacted())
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
            .map_err(in_words)?;
    }
    Ok(())
}

/// etcd's `--auto-compaction-mode=revision`: only the leader's proposals are taken.
pub(super) async fn compact_now_and_then<E: Env>(replica: Replica<E>, every: Duration, keep: u64) {
    loop {
        E::sleep(every).await;
        if replica.leads().is_some() {
            // Refused or lost, it comes again.
            let _ = timeout::<E, _>(every, compact(&replica, keep)).await;
        }
    }
}
