//! Rebalances slots across Raft groups after a membership change.

use super::slots::{FIRST_EPOCH, Move, Slots};
use crate::slot::{SLOTS, Slot, initial_owner};
use squall_collections::Collect;
use std::collections::BTreeMap;

impl Slots {
    /// Starts moving hash slots between Raft groups 1 to `last_group`, so that the numbers of slots
    /// that they own will differ by at most one. Only group 0's store calls this.
    ///
    /// This runs once per membership change, so a manually moved slot stays in place until the next
    /// membership change.
    pub(super) fn rebalance(&mut self, last_group: u64, membership_index: u64) {
        if membership_index <= self.rebalanced_at {
            return;
        }
        self.rebalanced_at = membership_index;
        // For each group: its slot count after pending moves, and its slots that are free to move.
        let mut all: BTreeMap<u64, (usize, Vec<Slot>)> = (1..=last_group)
            .map(|group| (group, (0, vec![])))
            .collect_map();
        for slot in (0..SLOTS).map(Slot) {
            let moving = self.moves.get(&slot.0);
            let group = moving.map_or_else(|| self.owner_of(slot, last_group).0, |m| m.to);
            if let Some((count, movable)) = all.get_mut(&group) {
                *count += 1;
                movable.extend(moving.is_none().then_some(slot));
            }
        }
        loop {
            let count = |group: &u64| all[group].0;
            let Some(fewest) = (1..=last_group).min_by_key(count) else {
                return;
            };
            // Skip groups whose slots are all moving already.
            let Some(from) = (1..=last_group)
                .rev()
                .filter(|group| !all[group].1.is_empty())
                .max_by_key(count)
            else {
                return;
            };
            if count(&from) < count(&fewest) + 2 {
                return;
            }
            // Prefer to return a slot to its initial owner, starting with the emptiest owner.
            let home = |slot: &Slot| {
                Some(initial_owner(*slot, last_group))
                    .filter(|home| *home != from && count(&from) >= count(home) + 2)
            };
            let homes = all[&from]
                .1
                .iter()
                .enumerate()
                .filter_map(|(position, slot)| Some((position, home(slot)?)));
            let (position, to) = homes
                .min_by_key(|(_, home)| count(home))
                .unwrap_or((all[&from].1.len() - 1, fewest));
            let (kept, movable) = all.get_mut(&from).expect("`all` has every group");
            let slot = movable.remove(position);
            *kept -= 1;
            all.get_mut(&to).expect("`all` has every group").0 += 1;
            let epoch = self.owner_of(slot, last_group).1 + 1;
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
            .unwrap_or((initial_owner(slot, last), FIRST_EPOCH))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns each group's slot count after all moves complete.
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
    fn rebalances_slots_after_a_membership_change() {
        for last in 2..=5 {
            let mut slots = Slots::default();
            slots.rebalance(last, 1);
            assert!(slots.moves.is_empty(), "{last} groups must start balanced");
            // Move three quarters of the slots to group 1 manually, leaving two moves in progress.
            for slot in
                (0..SLOTS).filter(|slot| slot % 4 > 0 && initial_owner(Slot(*slot), last) != 1)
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
            let manual = slots.clone();
            slots.rebalance(last, 1);
            assert_eq!(
                slots, manual,
                "manual moves must stay until the membership changes"
            );
            slots.rebalance(last, 2);
            let counts = counts(&slots, last);
            assert!(
                counts.iter().max().unwrap() - counts.iter().min().unwrap() < 2,
                "{counts:?}"
            );
            assert_eq!(
                slots.moves[&(SLOTS - 1)],
                manual.moves[&(SLOTS - 1)],
                "a move in progress must not change"
            );
            let moved: Vec<&Move> = slots.moves.values().filter(|m| m.to != 1).collect();
            assert!(!moved.is_empty() && moved.iter().all(|m| m.from == 1));
            // Up to two other slots may take the places of the two that are still moving.
            assert!(
                moved
                    .iter()
                    .filter(|m| initial_owner(m.slot, last) != m.to)
                    .count()
                    <= 2,
                "slots must return to their initial owner: {moved:?}"
            );
        }
    }
}
