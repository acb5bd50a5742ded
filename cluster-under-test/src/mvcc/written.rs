//! Which keys each revision changed, in order.

use bytes::Bytes;
use std::collections::{BTreeMap, VecDeque};

/// The changed keys of a store, from some revision on. One entry for each change: there are as many as versions.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Written {
    /// By revision, and within one as the changes were made.
    changes: VecDeque<(i64, Bytes)>,
}

impl Written {
    fn before(&self, revision: i64) -> usize {
        self.changes.partition_point(|(at, _)| *at < revision)
    }

    /// Adds a change, as the last one of its revision. Its number there is the answer.
    pub(super) fn push(&mut self, revision: i64, key: Bytes) -> u32 {
        if self.changes.len() == self.changes.capacity() {
            // By itself it would take twice the room.
            self.changes.reserve_exact(self.changes.len() / 8 + 16);
        }
        // What comes in from elsewhere may be old.
        let at = if self
            .changes
            .back()
            .is_none_or(|(last, _)| *last <= revision)
        {
            self.changes.len()
        } else {
            self.before(revision + 1)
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

    /// Forgets the last change of a revision.
    pub(super) fn pop(&mut self, revision: i64) {
        let behind = self.before(revision + 1);
        if behind > self.before(revision) {
            self.changes.remove(behind - 1);
        }
    }

    /// Every change from a revision on: its revision, its number there, its key.
    pub(super) fn from(&self, revision: i64) -> impl Iterator<Item = (i64, u32, &Bytes)> {
        let (mut at, mut next) = (revision, 0);
        self.changes
            .range(self.before(revision)..)
            .map(move |(revision, key)| {
                if *revision != at {
                    (at, next) = (*revision, 0);
                }
                next += 1;
                (at, next - 1, key)
            })
    }

    /// Forgets what is before a revision.
    pub(super) fn compact(&mut self, revision: i64) {
        self.changes.drain(..self.before(revision));
        self.changes
            .shrink_to(self.changes.len() + self.changes.len() / 8 + 16);
    }

    /// Keeps some keys. `moved` is told of each that stays and has another number in its revision: revision, old number, new number, key.
    pub(super) fn retain(
        &mut self,
        stays: impl Fn(&Bytes) -> bool,
        mut moved: impl FnMut(i64, u32, u32, &Bytes),
    ) {
        let (mut at, mut old, mut new) = (i64::MIN, 0, 0);
        self.changes.retain(|(revision, key)| {
            if *revision != at {
                (at, old, new) = (*revision, 0, 0);
            }
            let stays = stays(key);
            if stays {
                if old != new {
                    moved(at, old, new, key);
                }
                new += 1;
            }
            old += 1;
            stays
        });
    }
}

impl From<BTreeMap<(i64, u32), Bytes>> for Written {
    fn from(changes: BTreeMap<(i64, u32), Bytes>) -> Written {
        Written {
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

    fn all(written: &Written) -> Vec<(i64, u32, &str)> {
        written
            .from(0)
            .map(|(revision, sub, key)| (revision, sub, std::str::from_utf8(key).unwrap()))
            .collect()
    }

    #[test]
    fn changes_are_numbered_within_their_revision_however_they_come() {
        let mut written = Written::default();
        let subs: Vec<u32> = [(2, "a"), (3, "b"), (3, "c"), (5, "d"), (3, "e"), (1, "f")]
            .iter()
            .map(|(at, key)| written.push(*at, (*key).into()))
            .collect();
        assert_eq!(subs, [0, 0, 1, 0, 2, 0]);
        assert_eq!(
            all(&written),
            [
                (1, 0, "f"),
                (2, 0, "a"),
                (3, 0, "b"),
                (3, 1, "c"),
                (3, 2, "e"),
                (5, 0, "d")
            ]
        );
        assert_eq!(written.from(3).count(), 4);
        let mut moved = vec![];
        written.retain(
            |key| key != "b",
            |revision, old, new, key| moved.push((revision, old, new, key.clone())),
        );
        assert_eq!(moved, [(3, 1, 0, "c".into()), (3, 2, 1, "e".into())]);
        written.pop(3);
        written.pop(4);
        assert_eq!(
            all(&written),
            [(1, 0, "f"), (2, 0, "a"), (3, 0, "c"), (5, 0, "d")]
        );
        written.compact(3);
        assert_eq!(all(&written), [(3, 0, "c"), (5, 0, "d")]);
    }
}
