//! Moves of slots between Raft groups ([`crate::mvcc`] has the steps), driven by whoever leads group 0.
//!
//! What is to be done stands in group 0's store, and each step may be taken again: a leader that is new goes on where the last one was.

use super::{Shards, replica::Refused};
use crate::{
    Bug, Failpoint,
    mvcc::{FIRST_EPOCH, Move, RequestError},
    pb::{
        admin::shards_response::Shard,
        internal::{Command, LeaseStep, SlotPiece, SlotStep, command, lease_step, slot_step::Step},
    },
    slot::{SLOTS, Slot},
};
use squall_env::{Env, timeout};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
    time::Duration,
};
use tonic::Status;

/// How often a leader looks for moves that nobody drives.
const CHECKED_EVERY: Duration = Duration::from_millis(200);

impl<E: Env> Shards<E> {
    /// Begins to move a slot to another group; answers the epoch that begins with it.
    ///
    /// # Errors
    /// Where there is no such slot or group, or the slot moves already, or is there.
    pub(crate) async fn begin_move(&self, slot: u64, to: u64) -> Result<u64, Status> {
        let last = self.groups.len() as u64 - 1;
        if last == 0 {
            return Err(Status::failed_precondition(
                "squall: the data is in one Raft group: start the cluster with two shards or more",
            ));
        }
        if slot >= SLOTS.into() || !(1..=last).contains(&to) {
            return Err(Status::invalid_argument(format!(
                "squall: slots are numbered from 0 to {}, groups with data from 1 to {last}",
                SLOTS - 1
            )));
        }
        let slot = Slot(slot as u16);
        self.step(
            0,
            SlotStep {
                step: Step::Move.into(),
                slot: slot.0.into(),
                from: self.first_owner(slot),
                to,
                ..Default::default()
            },
        )
        .await?;
        let moving = self
            .first()
            .machine
            .applying()
            .store
            .moves()
            .find(|m| m.slot == slot)
            .map(|m| m.epoch);
        Ok(moving
            .or(self.route(Some(slot)).mark.map(|mark| mark.epoch))
            .unwrap_or(0))
    }

    /// One of the slots that have keys.
    pub(crate) fn pick(&self, seed: u64) -> Option<Slot> {
        let mut used = BTreeSet::new();
        for replica in self.groups.iter() {
            used.extend(replica.machine.applying().store.used_slots());
        }
        used.iter()
            .nth(usize::try_from(seed % (used.len() as u64).max(1)).unwrap_or(0))
            .copied()
    }

    /// A group with data that has not this slot.
    pub(crate) fn another_group(&self, slot: Slot, seed: u64) -> u64 {
        let (here, others) = (
            self.route(Some(slot)).replica.group,
            self.groups.len() as u64 - 2,
        );
        // Another part of the seed than what picked the slot.
        let nth = 1 + (seed >> 32) % others.max(1);
        nth + u64::from(nth >= here)
    }

    /// Where each slot is, and goes.
    pub(crate) async fn all(&self) -> Result<Vec<Shard>, Status> {
        if self.only().is_some() {
            return Ok(vec![]);
        }
        self.first().read_barrier().await?;
        let applying = self.first().machine.applying();
        let moves: BTreeMap<Slot, u64> = applying.store.moves().map(|m| (m.slot, m.to)).collect();
        let shard = |slot: Slot| {
            let (group, epoch) = applying
                .store
                .owner(slot)
                .unwrap_or((self.first_owner(slot), FIRST_EPOCH));
            // What is left of a move that is installed is to tidy up.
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

    /// Takes a step in a group.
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

    /// While Raft runs: where this node leads group 0, drives each move.
    pub(crate) async fn keep_moving(self) {
        let under_way: Arc<Mutex<BTreeSet<u16>>> = Arc::default();
        let mut progress = self.first().machine.progress_at_leisure();
        while self.first().runs() {
            let _ = timeout::<E, _>(CHECKED_EVERY, progress.changed()).await;
            if self.first().leads().is_none() {
                continue;
            }
            let moves: Vec<Move> = self.first().machine.applying().store.moves().collect();
            for m in moves.into_iter().filter(|m| {
                under_way
                    .lock()
                    .expect("no panic under this lock")
                    .insert(m.slot.0)
            }) {
                let (shards, under_way) = (self.clone(), under_way.clone());
                drop(E::spawn(async move {
                    // What fails of it is tried again, by whoever leads then.
                    if shards.carry(m).await.is_err() {
                        E::sleep(CHECKED_EVERY).await;
                    }
                    under_way
                        .lock()
                        .expect("no panic under this lock")
                        .remove(&m.slot.0);
                }));
            }
        }
    }

    /// Takes the steps of a move that are left.
    async fn carry(&self, m: Move) -> Result<(), Status> {
        let step = |step: Step, piece| SlotStep {
            step: step.into(),
            slot: m.slot.0.into(),
            epoch: m.epoch,
            from: m.from,
            to: m.to,
            piece,
            members: 0,
        };
        if !m.installed {
            self.pause(Failpoint::BeforeShardFreeze).await?;
            self.step(m.from, step(Step::Freeze, None)).await?;
            let pieces = self.groups[m.from as usize]
                .machine
                .applying()
                .store
                .export(m.slot, m.epoch);
            // Nothing to export: it is collected already, by another leader, and this one is late.
            let pieces = pieces.ok_or_else(|| Status::from(RequestError::ShardMoved))?;
            if E::bug(Bug::ShardGcEarly) {
                self.step(m.from, step(Step::Collect, None)).await?;
            }
            self.pause(Failpoint::BeforeShardInstall).await?;
            self.note_leases(&pieces, m.to).await?;
            for piece in pieces {
                self.step(m.to, step(Step::Install, Some(piece))).await?;
            }
            self.pause(Failpoint::BeforeShardMoved).await?;
            self.step(0, step(Step::Moved, None)).await?;
        }
        self.pause(Failpoint::BeforeShardCollect).await?;
        self.step(m.from, step(Step::Collect, None)).await?;
        self.step(0, step(Step::Collected, None)).await
    }

    async fn pause(&self, at: Failpoint) -> Result<(), Status> {
        E::failpoint(at)
            .await
            .map_err(|e| Status::unavailable(e.to_string()))?;
        // Whoever does not lead any more leaves it to whoever does.
        self.first()
            .leads()
            .map(drop)
            .ok_or_else(|| Refused::NotLeader(None).status())
    }

    /// The end of a lease must reach its keys where they go.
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
                // It is over, and nobody will tell the target.
                self.lease_step(&self.groups[to as usize], step(lease_step::Step::End))
                    .await?;
            }
        }
        Ok(())
    }
}
