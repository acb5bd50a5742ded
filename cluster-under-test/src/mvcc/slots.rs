//! What a store knows of slots that move ([`super::slot_steps`] has the steps).

use crate::{
    pb::internal::{self, SlotMark, SlotPiece},
    slot::Slot,
};
use std::collections::BTreeMap;

/// The epoch of a slot that never moved.
pub const FIRST_EPOCH: u64 = 1;

/// A slot on its way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Move {
    /// Which.
    pub slot: Slot,
    /// The group that had it.
    pub from: u64,
    /// The one that is to have it.
    pub to: u64,
    /// The epoch that begins with this move.
    pub epoch: u64,
    /// Whether the target has it. What is left is to collect at the source.
    pub installed: bool,
}

/// What a store that has keys knows of a slot that moved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Held {
    pub(super) epoch: u64,
    pub(super) here: bool,
    /// What the slot's keys held before this revision is forgotten.
    pub(super) floor: i64,
    /// The revision at which it left, if it is not here.
    pub(super) left_at: i64,
}

/// What a store knows of the slots.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Slots {
    /// Of group 0: the group and the epoch of each slot that ever moved.
    pub(super) owners: BTreeMap<u16, (u64, u64)>,
    /// Of group 0.
    pub(super) moves: BTreeMap<u16, Move>,
    /// Of the others.
    pub(super) held: BTreeMap<u16, Held>,
    /// What came of a slot so far, and of which epoch.
    pub(super) arriving: BTreeMap<u16, (u64, Vec<SlotPiece>)>,
    /// Of group 0: the last change of its members after which slots were spread anew.
    pub(super) leveled: u64,
}

impl Slots {
    /// Whether a slot is here in this epoch.
    pub(super) fn has(&self, mark: &SlotMark) -> bool {
        match self.held.get(&(mark.slot as u16)) {
            None => mark.epoch == FIRST_EPOCH,
            Some(held) => held.here && held.epoch == mark.epoch,
        }
    }

    /// Grows whenever a slot comes or goes.
    pub(super) fn changes(&self) -> u64 {
        self.held
            .values()
            .map(|held| 2 * held.epoch + u64::from(held.here))
            .sum()
    }

    /// For a snapshot.
    pub(super) fn to_snapshot(&self) -> Option<internal::Slots> {
        let owner = |(slot, (group, epoch)): (&u16, &(u64, u64))| internal::slots::Owner {
            slot: (*slot).into(),
            group: *group,
            epoch: *epoch,
        };
        let held = |(slot, held): (&u16, &Held)| {
            let Held {
                epoch,
                here,
                floor,
                left_at,
            } = *held;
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
        let arriving =
            |(slot, (epoch, pieces)): (&u16, &(u64, Vec<SlotPiece>))| internal::slots::Arriving {
                slot: (*slot).into(),
                epoch: *epoch,
                pieces: pieces.clone(),
            };
        (*self != Slots::default()).then(|| internal::Slots {
            owners: self.owners.iter().map(owner).collect(),
            moves: self.moves.values().map(moving).collect(),
            held: self.held.iter().map(held).collect(),
            arriving: self.arriving.iter().map(arriving).collect(),
            leveled: self.leveled,
        })
    }

    /// What a snapshot holds.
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
        let held = |h: internal::slots::Held| {
            let internal::slots::Held {
                slot,
                epoch,
                here,
                floor,
                left_at,
            } = h;
            (
                slot as u16,
                Held {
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
            held: known.held.into_iter().map(held).collect(),
            arriving: known
                .arriving
                .into_iter()
                .map(|a| (a.slot as u16, (a.epoch, a.pieces)))
                .collect(),
            leveled: known.leveled,
        }
    }

    /// Shows it to a hash.
    pub(super) fn visit(&self, mut eat: impl FnMut(&[u8])) {
        let mut numbers = |all: &[u64]| all.iter().for_each(|n| eat(&n.to_le_bytes()));
        self.owners
            .iter()
            .for_each(|(slot, (group, epoch))| numbers(&[(*slot).into(), *group, *epoch]));
        self.moves
            .values()
            .for_each(|m| numbers(&[m.slot.0.into(), m.from, m.to, m.epoch, m.installed.into()]));
        self.held.iter().for_each(|(slot, held)| {
            numbers(&[
                (*slot).into(),
                held.epoch,
                held.here.into(),
                held.floor as u64,
            ])
        });
        self.arriving.iter().for_each(|(slot, (epoch, pieces))| {
            numbers(&[(*slot).into(), *epoch, pieces.len() as u64])
        });
        if self.leveled > 0 {
            numbers(&[self.leveled]);
        }
    }
}
