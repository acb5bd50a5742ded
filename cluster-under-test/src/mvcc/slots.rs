//! A store's state for slots that have moved or are moving. [`super::slot_steps`] changes it.

use crate::{
    pb::internal::{self, SlotMark, SlotPiece},
    slot::Slot,
};
use std::collections::BTreeMap;

/// The epoch of a hash slot that has never moved between Raft groups. Each move increments the
/// epoch.
pub const FIRST_EPOCH: u64 = 1;

/// A slot move in progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Move {
    /// The slot that is moving.
    pub slot: Slot,
    /// The source group.
    pub from: u64,
    /// The target group.
    pub to: u64,
    /// The slot's epoch after this move. Each move increments the epoch.
    pub epoch: u64,
    /// True once the target group serves the slot, so that the only remaining step is to delete the
    /// source group's copy.
    pub installed: bool,
}

/// A Raft group's record of a hash slot that has moved into or out of the group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SlotState {
    pub(super) epoch: u64,
    pub(super) here: bool,
    /// The slot's compaction revision.
    pub(super) floor: i64,
    /// The revision at which the slot moved out of this group. Meaningful only if `here` is false.
    pub(super) left_at: i64,
}

/// One store's record of the slots that have moved or are moving between Raft groups.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Slots {
    /// The owning Raft group and the epoch (move counter) of each hash slot that has ever moved.
    /// Used only in group 0.
    pub(super) owners: BTreeMap<u16, (u64, u64)>,
    /// The moves in progress. Group 0 only.
    pub(super) moves: BTreeMap<u16, Move>,
    /// The state of each slot that has moved into or out of this group. Used only in data groups.
    pub(super) states: BTreeMap<u16, SlotState>,
    /// For each hash slot that is moving into this group, the slot's new epoch (move counter) and
    /// the pieces of data received so far.
    pub(super) incoming: BTreeMap<u16, (u64, Vec<SlotPiece>)>,
    /// The log index of the membership change that last triggered a rebalance. Group 0 only.
    pub(super) rebalanced_at: u64,
}

impl Slots {
    /// Returns whether this store serves the hash slot that `mark` names, in the epoch that `mark`
    /// names. Each move of a slot starts a new epoch.
    pub(super) fn serves(&self, mark: &SlotMark) -> bool {
        match self.states.get(&(mark.slot as u16)) {
            None => mark.epoch == FIRST_EPOCH,
            Some(state) => state.here && state.epoch == mark.epoch,
        }
    }

    /// Returns a counter that increases whenever a slot moves into or out of this store.
    pub(super) fn changes(&self) -> u64 {
        self.states
            .values()
            .map(|state| 2 * state.epoch + u64::from(state.here))
            .sum()
    }

    /// Converts this record of moved and moving slots to its protobuf form for a snapshot. Returns
    /// `None` if the record is empty.
    pub(super) fn to_snapshot(&self) -> Option<internal::Slots> {
        let owner = |(slot, (group, epoch)): (&u16, &(u64, u64))| internal::slots::Owner {
            slot: (*slot).into(),
            group: *group,
            epoch: *epoch,
        };
        let state = |(slot, state): (&u16, &SlotState)| {
            let SlotState {
                epoch,
                here,
                floor,
                left_at,
            } = *state;
            internal::slots::Held {
                slot: (*slot).into(),
                epoch,
                here,
                floor,
                left_at,
            }
        };
        let moving = |m: &Move| internal::slots::Move {
            slot: m.slot.0.into(),
            from: m.from,
            to: m.to,
            epoch: m.epoch,
            installed: m.installed,
        };
        let incoming =
            |(slot, (epoch, pieces)): (&u16, &(u64, Vec<SlotPiece>))| internal::slots::Arriving {
                slot: (*slot).into(),
                epoch: *epoch,
                pieces: pieces.clone(),
            };
        (*self != Slots::default()).then(|| internal::Slots {
            owners: self.owners.iter().map(owner).collect(),
            moves: self.moves.values().map(moving).collect(),
            held: self.states.iter().map(state).collect(),
            arriving: self.incoming.iter().map(incoming).collect(),
            leveled: self.rebalanced_at,
        })
    }

    /// Restores the slot state from a snapshot.
    pub(super) fn from_snapshot(known: internal::Slots) -> Slots {
        let moving = |m: internal::slots::Move| {
            let slot = m.slot as u16;
            (
                slot,
                Move {
                    slot: Slot(slot),
                    from: m.from,
                    to: m.to,
                    epoch: m.epoch,
                    installed: m.installed,
                },
            )
        };
        let state = |h: internal::slots::Held| {
            let internal::slots::Held {
                slot,
                epoch,
                here,
                floor,
                left_at,
            } = h;
            (
                slot as u16,
                SlotState {
                    epoch,
                    here,
                    floor,
                    left_at,
                },
            )
        };
        Slots {
            owners: known
                .owners
                .into_iter()
                .map(|o| (o.slot as u16, (o.group, o.epoch)))
                .collect(),
            moves: known.moves.into_iter().map(moving).collect(),
            states: known.held.into_iter().map(state).collect(),
            incoming: known
                .arriving
                .into_iter()
                .map(|a| (a.slot as u16, (a.epoch, a.pieces)))
                .collect(),
            rebalanced_at: known.leveled,
        }
    }

    /// Feeds the slot state to a hash function.
    pub(super) fn hash_into(&self, mut feed: impl FnMut(&[u8])) {
        let mut numbers = |all: &[u64]| all.iter().for_each(|n| feed(&n.to_le_bytes()));
        self.owners
            .iter()
            .for_each(|(slot, (group, epoch))| numbers(&[(*slot).into(), *group, *epoch]));
        self.moves
            .values()
            .for_each(|m| numbers(&[m.slot.0.into(), m.from, m.to, m.epoch, m.installed.into()]));
        self.states.iter().for_each(|(slot, state)| {
            numbers(&[
                (*slot).into(),
                state.epoch,
                state.here.into(),
                state.floor as u64,
            ])
        });
        self.incoming.iter().for_each(|(slot, (epoch, pieces))| {
            numbers(&[(*slot).into(), *epoch, pieces.len() as u64])
        });
        if self.rebalanced_at > 0 {
            numbers(&[self.rebalanced_at]);
        }
    }
}
