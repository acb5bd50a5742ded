//! Finds the places at which several threads use the same address. An *actor* is a thread or a goroutine.

use crate::linux::tracee::Use;
use squall_history::Sharing;
use std::collections::BTreeMap;

/// The most accesses that are remembered for one word, and the most words.
const ACCESSES_MAX: usize = 32;
const WORDS_MAX: usize = 50_000;

const RIVALS_MAX: usize = 8;

/// The identity of some data. It is the same in all processes that map that data.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Datum {
    /// A word in the memory of one process.
    Private { pid: u32, word: u64 },
    /// A word in a shared mapping. Anonymous shared memory also has an inode.
    Mapped { inode: u64, word: u64 },
    /// A variable of an interpreted program.
    Named(u64),
}

#[derive(Clone, Copy, PartialEq)]
struct Access<P> {
    place: P,
    actor: u64,
    writes: bool,
    /// The number of actors that this one had started.
    spawns: u32,
}

pub(super) struct SharedData<P> {
    words: BTreeMap<Datum, Vec<Access<P>>>,
    spawns: BTreeMap<u64, u32>,
    /// The places that share data, each with those at which other actors use it.
    pub(super) places: BTreeMap<P, (Sharing, Vec<P>)>,
}

impl<P> Default for SharedData<P> {
    fn default() -> Self {
        SharedData {
            words: BTreeMap::new(),
            spawns: BTreeMap::new(),
            places: BTreeMap::new(),
        }
    }
}

impl<P: Copy + Ord> SharedData<P> {
    /// Notes that `actor` has started another. Its earlier accesses were probably preparations.
    pub(super) fn note_spawn(&mut self, actor: u64) {
        *self.spawns.entry(actor).or_default() += 1;
    }

    pub(super) fn note(&mut self, place: P, actor: u64, (datum, how): (Datum, Use)) {
        if self.words.len() >= WORDS_MAX {
            self.words.clear();
        }
        let spawns = |actor| self.spawns.get(&actor).copied().unwrap_or(0);
        let new = Access {
            place,
            actor,
            writes: how != Use::Load,
            spawns: spawns(actor),
        };
        let earlier = self.words.entry(datum).or_default();
        for old in earlier
            .iter()
            .filter(|it| it.actor != actor && (it.writes || new.writes))
        {
            let sharing = if old.spawns == spawns(old.actor) {
                Sharing::Contended
            } else {
                Sharing::Shared
            };
            for (own, rival) in [(place, old.place), (old.place, place)] {
                let (known, rivals) = self.places.entry(own).or_default();
                if sharing > *known {
                    (*known, *rivals) = (sharing, Vec::new());
                }
                if sharing == *known && rivals.len() < RIVALS_MAX && !rivals.contains(&rival) {
                    rivals.push(rival);
                }
            }
        }
        // Two actors at a place are enough for a conflict with any other.
        earlier.retain(|it| (it.place, it.actor) != (place, actor));
        if earlier.iter().filter(|it| it.place == place).count() < 2 {
            earlier.truncate(ACCESSES_MAX - 1);
            earlier.insert(0, new);
        }
    }

    pub(super) fn is_contended(&self, place: P) -> bool {
        self.places
            .get(&place)
            .is_some_and(|it| it.0 == Sharing::Contended)
    }

    /// Returns the places at which other actors contend for the data of `place`.
    pub(super) fn contenders(&self, place: P) -> &[P] {
        match self.places.get(&place) {
            Some((Sharing::Contended, rivals)) => rivals,
            _ => &[],
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn contention_needs_two_actors_and_a_write_that_is_no_preparation() {
        let mut data = SharedData::default();
        data.note("prepare", 1, (Datum::Named(64), Use::Store));
        data.note_spawn(1);
        for actor in [2, 3] {
            data.note("read", actor, (Datum::Named(64), Use::Load));
            data.note("local", actor, (Datum::Named(actor), Use::Store));
        }
        assert_eq!(data.places["read"], (Sharing::Shared, vec!["prepare"]));
        assert!(!data.places.contains_key("local"));
        data.note("clear", 2, (Datum::Named(64), Use::Store));
        assert_eq!(data.places["read"], (Sharing::Contended, vec!["clear"]));
    }
}
