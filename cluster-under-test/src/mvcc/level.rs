//! Slots are spread over the groups anew after members came or went.

use super::slots::{FIRST_EPOCH, Move, Slots};
use crate::slot::{SLOTS, Slot, first_owner};
use std::collections::BTreeMap;

impl Slots {
    /// Of group 0: begins the moves after which no group of 1 to `last` has two slots more than another. It does so once for each change of the
    /// members, so that a slot which was moved by hand stays there until the next one.
    pub(super) fn level(&mut self, last: u64, members: u64) {
        if members <= self.leveled {
            return;
        }
        self.leveled = members;
        // Each group's slots: how many it will have, and which could go.
        let mut all: BTreeMap<u64, (usize, Vec<Slot>)> =
            (1..=last).map(|group| (group, (0, vec![]))).collect();
        for slot in (0..SLOTS).map(Slot) {
            let moving = self.moves.get(&slot.0);
            let group = moving.map_or_else(|| self.owner_of(slot, last).0, |m| m.to);
            if let Some((count, free)) = all.get_mut(&group) {
                *count += 1;
                free.extend(moving.is_none().then_some(slot));
            }
        }
        loop {
            let count = |group: &u64| all[group].0;
            let Some(fewest) = (1..=last).min_by_key(count) else {
                return;
            };
            // One whose slots are all on their way has none to give.
            let Some(from) = (1..=last)
                .rev()
                .filter(|group| !all[group].1.is_empty())
                .max_by_key(count)
            else {
                return;
            };
            if count(&from) < count(&fewest) + 2 {
                return;
            }
            // What can go home does, where there are fewest first.
            let home = |slot: &Slot| {
                Some(first_owner(*slot, last))
                    .filter(|home| *home != from && count(&from) >= count(home) + 2)
            };
            let homes = all[&from]
                .1
                .iter()
                .enumerate()
                .filter_map(|(which, slot)| Some((which, home(slot)?)));
            let (which, to) = homes
                .min_by_key(|(_, home)| count(home))
                .unwrap_or((all[&from].1.len() - 1, fewest));
            let (kept, free) = all.get_mut(&from).expect("one of the groups");
            let slot = free.remove(which);
            *kept -= 1;
            all.get_mut(&to).expect("one of the groups").0 += 1;
            let epoch = self.owner_of(slot, last).1 + 1;
            self.moves.insert(
                slot.0,
                Move {
                    slot,
                    from,
                    to,
                    epoch,
                    installed: false,
                },
            );
        }
    }

    fn owner_of(&self, slot: Slot, last: u64) -> (u64, u64) {
        self.owners
            .get(&slot.0)
            .copied()
            .unwrap_or((first_owner(slot, last), FIRST_EPOCH))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// How many slots each group has once all moves are over.
    fn counts(slots: &Slots, last: u64) -> Vec<usize> {
        let group = |slot: Slot| {
            slots
                .moves
                .get(&slot.0)
                .map_or_else(|| slots.owner_of(slot, last).0, |m| m.to)
        };
        (1..=last)
            .map(|g| (0..SLOTS).filter(|slot| group(Slot(*slot)) == g).count())
            .collect()
    }

    #[test]
    fn no_group_has_much_more_than_another_after_members_changed() {
        for last in 2..=5 {
            let mut slots = Slots::default();
            slots.level(last, 1);
            assert!(slots.moves.is_empty(), "{last} groups begin with as many");
            // Three of four slots went to group 1 by hand, two of these are still on their way.
            for slot in
                (0..SLOTS).filter(|slot| slot % 4 > 0 && first_owner(Slot(*slot), last) != 1)
            {
                slots.owners.insert(slot, (1, 2));
            }
            for slot in [SLOTS - 1, SLOTS - 2] {
                slots.owners.remove(&slot);
                slots.moves.insert(
                    slot,
                    Move {
                        slot: Slot(slot),
                        from: last,
                        to: 1,
                        epoch: 2,
                        installed: false,
                    },
                );
            }
            let by_hand = slots.clone();
            slots.level(last, 1);
            assert_eq!(
                slots, by_hand,
                "what was moved by hand stays while the members do"
            );
            slots.level(last, 2);
            let counts = counts(&slots, last);
            assert!(
                counts.iter().max().unwrap() - counts.iter().min().unwrap() < 2,
                "{counts:?}"
            );
            assert_eq!(
                slots.moves[&(SLOTS - 1)],
                by_hand.moves[&(SLOTS - 1)],
                "what is on its way is left alone"
            );
            let moved: Vec<&Move> = slots.moves.values().filter(|m| m.to != 1).collect();
            assert!(!moved.is_empty() && moved.iter().all(|m| m.from == 1));
            // In the place of those two, others go there.
            assert!(
                moved
                    .iter()
                    .filter(|m| first_owner(m.slot, last) != m.to)
                    .count()
                    <= 2,
                "what comes from there goes home: {moved:?}"
            );
        }
    }
}
