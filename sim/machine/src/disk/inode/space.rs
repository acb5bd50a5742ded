//! The disk space of a file: one byte for each byte that is not in a hole.

use super::{Inode, holes::Holes};
use crate::disk::BLOCK;
use std::ops::Range;

impl Inode {
    /// Returns the size in bytes of `count` holes, which are all those among `blocks`.
    fn hole_bytes(&self, count: usize, blocks: Range<usize>) -> usize {
        let last = self.len() / BLOCK;
        let ends_in_hole = blocks.contains(&last) && self.holes.count_in(last..last + 1) > 0;
        count * BLOCK
            - if ends_in_hole {
                BLOCK - self.len() % BLOCK
            } else {
                0
            }
    }

    /// Returns the space that the file takes, in bytes.
    pub(crate) fn allocated(&self) -> usize {
        self.len() - self.hole_bytes(self.holes.count(), 0..usize::MAX)
    }

    /// Returns the additional space that a write to `bytes` takes.
    pub(crate) fn space_for(&self, bytes: Range<usize>) -> usize {
        if bytes.is_empty() {
            return 0;
        }
        let blocks = bytes.start / BLOCK..bytes.end.div_ceil(BLOCK);
        let growth = bytes
            .end
            .saturating_sub(self.len().max(blocks.start * BLOCK));
        growth + self.hole_bytes(self.holes.count_in(blocks.clone()), blocks)
    }

    /// Returns the number of additional blocks that a write to `bytes` takes.
    pub(crate) fn blocks_for(&self, bytes: Range<usize>) -> usize {
        if bytes.is_empty() {
            return 0;
        }
        let blocks = bytes.start / BLOCK..bytes.end.div_ceil(BLOCK);
        let first_new = self.len().div_ceil(BLOCK).max(blocks.start);
        blocks.end.saturating_sub(first_new) + self.holes.count_in(blocks)
    }

    /// Allocates the blocks that hold `bytes`, and returns those that were holes.
    pub(super) fn fill_holes(&mut self, bytes: Range<usize>) -> Holes {
        if bytes.is_empty() {
            return Holes::default();
        }
        self.holes
            .take(bytes.start / BLOCK..bytes.end.div_ceil(BLOCK))
    }

    /// Marks the blocks as holes that the file is about to gain by growing to `len`.
    pub(super) fn add_holes(&mut self, len: usize) {
        self.holes
            .add(self.len().div_ceil(BLOCK)..len.div_ceil(BLOCK));
    }

    /// Removes and returns the holes beyond the end of the file.
    pub(super) fn clip_holes(&mut self) -> Holes {
        let beyond = self.len().div_ceil(BLOCK)..usize::MAX;
        self.unwritten.take(beyond.clone());
        self.holes.take(beyond)
    }
}
