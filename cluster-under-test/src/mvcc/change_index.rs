//! An index of the keys that each revision changed.

use bytes::Bytes;
use std::collections::{BTreeMap, VecDeque};

/// An index of the keys that each revision of a store changed, with one entry for each key version.
/// It covers the revisions that have not been compacted.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct ChangeIndex {
    /// The revision and key of each change, ordered by revision and then by write order.
    changes: VecDeque<(i64, Bytes)>,
}

impl ChangeIndex {
    fn count_before(&self, revision: i64) -> usize {
        self.changes.partition_point(|(at, _)| *at < revision)
    }

    /// Records that `revision` changed `key`, after the revision's other changes. Returns the
    /// position of the new change within the revision.
    pub(super) fn push(&mut self, revision: i64, key: Bytes) -> u32 {
        if self.changes.len() == self.changes.capacity() {
            // Grow by an eighth instead of doubling, to save memory.
            self.changes.reserve_exact(self.changes.len() / 8 + 16);
        }
        // An imported change may belong to an earlier revision.
        let at = if self
            .changes
            .back()
            .is_none_or(|(last, _)| *last <= revision)
        {
            self.changes.len()
        } else {
            self.count_before(revision + 1)
        };
        let sub = self
            .changes
            .range(..at)
            .rev()
            .take_while(|(other, _)| *other == revision)
            .count();
        self.changes.insert(at, (revision, key));
        sub as u32
    }

    /// Removes the last change of a revision.
    pub(super) fn pop(&mut self, revision: i64) {
        let end = self.count_before(revision + 1);
        if end > self.count_before(revision) {
            self.changes.remove(end - 1);
        }
    }

    /// Returns every change from `revision` on, as (revision, position within it, key).
    pub(super) fn since(&self, revision: i64) -> impl Iterator<Item = (i64, u32, &Bytes)> {
        let (mut at, mut next) = (revision, 0);
        self.changes
            .range(self.count_before(revision)..)
            .map(move |(revision, key)| {
                if *revision != at {
                    (at, next) = (*revision, 0);
                }
                next += 1;
                (at, next - 1, key)
            })
    }

    /// Removes the changes before `revision`.
    pub(super) fn compact(&mut self, revision: i64) {
        self.changes.drain(..self.count_before(revision));
        self.changes
            .shrink_to(self.changes.len() + self.changes.len() / 8 + 16);
    }

    /// Retains only the changes whose keys satisfy `keep`. For each retained change whose position
    /// within its revision shifts, calls `moved(revision, old_position, new_position, key)`.
    pub(super) fn retain(
        &mut self,
        keep: impl Fn(&Bytes) -> bool,
        mut moved: impl FnMut(i64, u32, u32, &Bytes),
    ) {
        let (mut at, mut old, mut new) = (i64::MIN, 0, 0);
        self.changes.retain(|(revision, key)| {
            if *revision != at {
                (at, old, new) = (*revision, 0, 0);
            }
            let keep = keep(key);
            if keep {
                if old != new {
                    moved(at, old, new, key);
                }
                new += 1;
            }
            old += 1;
            keep
        });
    }
}

impl From<BTreeMap<(i64, u32), Bytes>> for ChangeIndex {
    fn from(changes: BTreeMap<(i64, u32), Bytes>) -> ChangeIndex {
        ChangeIndex {
            changes: changes
                .into_iter()
                .map(|((revision, _), key)| (revision, key))
                .collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn all(index: &ChangeIndex) -> Vec<(i64, u32, &str)> {
        index
            .since(0)
            .map(|(revision, sub, key)| (revision, sub, std::str::from_utf8(key).unwrap()))
            .collect()
    }

    #[test]
    fn numbers_changes_within_their_revision() {
        let mut index = ChangeIndex::default();
        let subs: Vec<u32> = [(2, "a"), (3, "b"), (3, "c"), (5, "d"), (3, "e"), (1, "f")]
            .iter()
            .map(|(at, key)| index.push(*at, (*key).into()))
            .collect();
        assert_eq!(subs, [0, 0, 1, 0, 2, 0]);
        assert_eq!(
            all(&index),
            [
                (1, 0, "f"),
                (2, 0, "a"),
                (3, 0, "b"),
                (3, 1, "c"),
                (3, 2, "e"),
                (5, 0, "d")
            ]
        );
        assert_eq!(index.since(3).count(), 4);
        let mut moved = vec![];
        index.retain(
            |key| key != "b",
            |revision, old, new, key| moved.push((revision, old, new, key.clone())),
        );
        assert_eq!(moved, [(3, 1, 0, "c".into()), (3, 2, 1, "e".into())]);
        index.pop(3);
        index.pop(4);
        assert_eq!(
            all(&index),
            [(1, 0, "f"), (2, 0, "a"), (3, 0, "c"), (5, 0, "d")]
        );
        index.compact(3);
        assert_eq!(all(&index), [(3, 0, "c"), (5, 0, "d")]);
    }
}
