//! Moves hash slots between Raft groups. The leader of group 0 proposes the steps of each move, and
//! [`crate::mvcc`] applies them.
//!
//! Pending moves are stored in group 0 and each step is idempotent, so a new leader resumes where
//! its predecessor stopped.

use super::{Shards, replica::LeaderError, slot_copy::part_bytes};
use crate::{
    Failpoint,
    bug::Bug,
    mvcc::{FIRST_EPOCH, Move, RequestError},
    pb::{
        admin::shards_response::Shard,
        internal::{Command, LeaseStep, SlotPiece, SlotStep, command, lease_step, slot_step::Step},
    },
    slot::{SLOTS, Slot},
};
use squall_collections::Collect;
use squall_env::{Env, timeout};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
    time::Duration,
};
use tonic::Status;

/// The interval at which the leader checks for pending slot moves that no task is working on.
const CHECK_INTERVAL: Duration = Duration::from_millis(200);

impl<E: Env> Shards<E> {
    /// Starts moving a slot to group `to`, and returns the slot's new epoch.
    ///
    /// # Errors
    /// Fails if the slot or group does not exist, or if the slot is already moving or already in
    /// that group.
    pub(crate) async fn begin_move(&self, slot: u64, to: u64) -> Result<u64, Status> {
        let last = self.groups.len() as u64 - 1;
        if last == 0 {
            return Err(Status::failed_precondition(
                "squall: the cluster is not sharded: start it with two shards or more",
            ));
        }
        if slot >= SLOTS.into() || !(1..=last).contains(&to) {
            return Err(Status::invalid_argument(format!(
                "squall: the slot must be from 0 to {}, and the group from 1 to {last}",
                SLOTS - 1
            )));
        }
        let slot = Slot(slot as u16);
        self.step(
            0,
            SlotStep {
                step: Step::Move.into(),
                slot: slot.0.into(),
                from: self.initial_owner(slot),
                to,
                ..Default::default()
            },
        )
        .await?;
        let moving = self
            .first()
            .machine
            .state()
            .store
            .moves()
            .find(|m| m.slot == slot)
            .map(|m| m.epoch);
        Ok(moving
            .or(self.route(Some(slot)).mark.map(|mark| mark.epoch))
            .unwrap_or(0))
    }

    /// Selects a non-empty slot based on `seed`.
    pub(crate) fn pick_used_slot(&self, seed: u64) -> Option<Slot> {
        let mut used = BTreeSet::new();
        for replica in self.groups.iter() {
            used.extend(replica.machine.state().store.used_slots());
        }
        used.iter()
            .nth(usize::try_from(seed % (used.len() as u64).max(1)).unwrap_or(0))
            .copied()
    }

    /// Uses `seed` to select a Raft group to which `slot` can move: any group except group 0 and
    /// the slot's current owner.
    pub(crate) fn another_group(&self, slot: Slot, seed: u64) -> u64 {
        let (current, others) = (
            self.route(Some(slot)).replica.group,
            self.groups.len() as u64 - 2,
        );
        // Use different bits of the seed than those that selected the slot.
        let nth = 1 + (seed >> 32) % others.max(1);
        nth + u64::from(nth >= current)
    }

    /// Returns the owner, epoch and pending move of every slot.
    pub(crate) async fn list(&self) -> Result<Vec<Shard>, Status> {
        if self.only().is_some() {
            return Ok(vec![]);
        }
        self.first().read_barrier().await?;
        let state = self.first().machine.state();
        let moves: BTreeMap<Slot, u64> = state.store.moves().map(|m| (m.slot, m.to)).collect_map();
        let shard = |slot: Slot| {
            let (group, epoch) = state
                .store
                .owner(slot)
                .unwrap_or((self.initial_owner(slot), FIRST_EPOCH));
            // Once a move is installed, only cleanup remains, so it is not reported.
            let moves_to = moves
                .get(&slot)
                .copied()
                .filter(|to| *to != group)
                .unwrap_or(0);
            Shard {
                slot: slot.0.into(),
                group,
                epoch,
                moves_to,
            }
        };
        Ok((0..SLOTS).map(Slot).map(shard).collect())
    }

    /// Proposes one step of a slot move to the Raft group `group`, and waits until the step is
    /// applied.
    async fn step(&self, group: u64, step: SlotStep) -> Result<(), Status> {
        let replica = &self.groups[group as usize];
        replica
            .replicate(Command {
                request: Some(command::Request::SlotStep(step)),
                ..Default::default()
            })
            .await
            .map(drop)
    }

    /// Carries out all pending slot moves between Raft groups while this node leads group 0. Runs
    /// until Raft stops.
    pub(crate) async fn run_mover(self) {
        let in_progress: Arc<Mutex<BTreeSet<u16>>> = Arc::default();
        let mut progress = self.first().machine.lazy_progress();
        while self.first().is_running() {
            let _ = timeout::<E, _>(CHECK_INTERVAL, progress.changed()).await;
            if self.first().leader_term().is_none() {
                continue;
            }
            let moves: Vec<Move> = self.first().machine.state().store.moves().collect();
            for m in moves
                .into_iter()
                .filter(|m| in_progress.lock().expect("mutex poisoned").insert(m.slot.0))
            {
                let (shards, in_progress) = (self.clone(), in_progress.clone());
                drop(E::spawn(async move {
                    // After a failure, the current leader tries again.
                    if shards.finish_move(m).await.is_err() {
                        E::sleep(CHECK_INTERVAL).await;
                    }
                    in_progress
                        .lock()
                        .expect("mutex poisoned")
                        .remove(&m.slot.0);
                }));
            }
        }
    }

    /// Performs the remaining steps of moving a slot to another Raft group.
    async fn finish_move(&self, m: Move) -> Result<(), Status> {
        let step = |step: Step| SlotStep {
            step: step.into(),
            slot: m.slot.0.into(),
            epoch: m.epoch,
            from: m.from,
            to: m.to,
            piece: None,
            members: 0,
        };
        if !m.installed {
            self.checkpoint(Failpoint::BeforeShardFreeze).await?;
            self.step(m.from, step(Step::Freeze)).await?;
            let pieces = self.groups[m.from as usize]
                .machine
                .state()
                .store
                .export_pieces(m.slot, m.epoch, part_bytes::<E>());
            // The export fails if another leader has already completed this move.
            let pieces = pieces.ok_or_else(|| Status::from(RequestError::ShardMoved))?;
            if E::bug(Bug::ShardGcEarly) {
                self.step(m.from, step(Step::Collect)).await?;
            }
            self.checkpoint(Failpoint::BeforeShardInstall).await?;
            self.note_leases(&pieces, m.to).await?;
            self.copy_slot(&step(Step::Install), pieces).await?;
            self.checkpoint(Failpoint::BeforeShardMoved).await?;
            self.step(0, step(Step::Moved)).await?;
        }
        self.checkpoint(Failpoint::BeforeShardCollect).await?;
        self.step(m.from, step(Step::Collect)).await?;
        self.step(0, step(Step::Collected)).await
    }

    /// Triggers the failpoint `at`, then returns an error if this node no longer leads group 0.
    async fn checkpoint(&self, at: Failpoint) -> Result<(), Status> {
        E::failpoint(at)
            .await
            .map_err(|e| Status::unavailable(e.to_string()))?;
        self.mover_term().map(drop)
    }

    /// Returns the term in which this node leads group 0, or an error if it does not.
    pub(super) fn mover_term(&self) -> Result<u64, Status> {
        self.first()
            .leader_term()
            .ok_or_else(|| LeaderError::NotLeader(None).into_status())
    }

    /// Records in group 0 that the leases of a moving slot may have keys in the destination group
    /// `to`, so that revoking a lease also deletes its keys there.
    async fn note_leases(&self, pieces: &[SlotPiece], to: u64) -> Result<(), Status> {
        for lease in pieces.iter().flat_map(|piece| &piece.leases) {
            let step = |step: lease_step::Step| LeaseStep {
                step: step.into(),
                id: lease.id,
                grant: lease.grant,
                ttl: lease.ttl,
                group: to,
            };
            if !self
                .lease_step(self.first(), step(lease_step::Step::Note))
                .await?
            {
                // The lease has already ended, so the target must be informed here.
                self.lease_step(&self.groups[to as usize], step(lease_step::Step::End))
                    .await?;
            }
        }
        Ok(())
    }
}
