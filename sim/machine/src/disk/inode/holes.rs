//! The blocks of a file that take no disk space.

use std::{collections::BTreeMap, ops::Range};

/// A set of block indices.
#[derive(Clone, Default)]
pub(super) struct Holes {
    /// The start of each range, keyed by its end. Ranges do not overlap.
    ranges: BTreeMap<usize, usize>,
    count: usize,
}

impl Holes {
    pub(super) fn count(&self) -> usize {
        self.count
    }

    /// Returns the ranges that overlap `blocks`.
    fn overlapping(&self, blocks: Range<usize>) -> impl Iterator<Item = Range<usize>> {
        let later = self
            .ranges
            .range(blocks.start + 1..)
            .map(|(end, start)| *start..*end);
        later.take_while(move |hole| hole.start < blocks.end)
    }

    /// Returns how many of `blocks` are holes.
    pub(super) fn count_in(&self, blocks: Range<usize>) -> usize {
        let holes = self.overlapping(blocks.clone());
        holes
            .map(|hole| (hole.start.max(blocks.start)..hole.end.min(blocks.end)).len())
            .sum()
    }

    pub(super) fn contains(&self, block: usize) -> bool {
        self.overlapping(block..block + 1).next().is_some()
    }

    /// Returns the holes among `blocks`.
    pub(super) fn blocks_in(&self, blocks: Range<usize>) -> impl Iterator<Item = usize> {
        let holes = self.overlapping(blocks.clone());
        holes.flat_map(move |hole| hole.start.max(blocks.start)..hole.end.min(blocks.end))
    }

    pub(super) fn insert(&mut self, block: usize) {
        if !self.contains(block) {
            self.add(block..block + 1);
        }
    }

    /// Adds `blocks`, of which none may be a hole already.
    pub(super) fn add(&mut self, blocks: Range<usize>) {
        if !blocks.is_empty() {
            self.count += blocks.len();
            self.ranges.insert(blocks.end, blocks.start);
        }
    }

    /// Adds the blocks of `other`.
    pub(super) fn extend(&mut self, other: Holes) {
        for (end, start) in other.ranges {
            self.take(start..end);
            self.add(start..end);
        }
    }

    /// Removes and returns the holes among `blocks`.
    pub(super) fn take(&mut self, blocks: Range<usize>) -> Holes {
        let mut taken = Holes::default();
        if self.count == 0 {
            return taken;
        }
        for hole in Vec::from_iter(self.overlapping(blocks.clone())) {
            self.ranges.remove(&hole.end);
            self.count -= hole.len();
            self.add(hole.start..blocks.start);
            self.add(blocks.end..hole.end);
            taken.add(hole.start.max(blocks.start)..hole.end.min(blocks.end));
        }
        taken
    }

    /// Replaces the holes from block `first` on with `tail`, and returns the previous ones.
    pub(super) fn replace_from(&mut self, first: usize, tail: Holes) -> Holes {
        let previous = self.take(first..usize::MAX);
        self.extend(tail);
        previous
    }
}
