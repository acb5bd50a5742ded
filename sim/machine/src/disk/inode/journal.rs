//! Models the changes to names that a sync of one file makes durable on ext4.
//!
//! The journal commits changes to metadata in order. A sync waits only for the transaction with the
//! file's own latest change, and the kernel may have closed that transaction at any time since. Each
//! kind of change therefore records the number of changes to names that preceded it.

use super::Inode;
use crate::disk::BLOCK;
use std::ops::Range;

/// The metadata that a sync of a file covers.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Metadata {
    /// The metadata needed to read the data, as with `fdatasync`.
    Needed,
    /// Also the times, the mode and the number of links, as with `fsync`.
    All,
}

/// The positions in the journal of the latest changes to a file's metadata.
#[derive(Clone, Default)]
pub(super) struct Positions {
    attributes: u64,
    layout: u64,
    /// The latest write that grew the file or needed a block. That enters the journal only when
    /// these bytes are written to the device.
    allocation: Option<(Range<usize>, u64)>,
}

impl Inode {
    /// Notes a change to the times, the mode or the links, after `names` changes to names.
    pub(crate) fn journal_attributes(&mut self, names: u64) {
        self.positions.attributes = names;
    }

    /// Notes that the file was created or resized, or has reserved space.
    pub(crate) fn journal_layout(&mut self, names: u64) {
        self.positions.layout = names;
    }

    /// Notes that `bytes` are about to be written. An overwrite does not involve the journal.
    pub(crate) fn journal_write(&mut self, bytes: Range<usize>, names: u64) {
        let blocks = bytes.start / BLOCK..bytes.end.div_ceil(BLOCK);
        let unused = [&self.holes, &self.unwritten].map(|set| set.count_in(blocks.clone()));
        if bytes.end > self.len() || unused != [0, 0] {
            self.positions.allocation = Some((bytes, names));
        }
    }

    /// Allocates the blocks that hold `bytes` without writing them, like `fallocate`.
    pub(crate) fn reserve(&mut self, bytes: Range<usize>) {
        let reserved = self.fill_holes(bytes);
        self.unwritten.extend(reserved);
    }

    /// Returns the number of changes to names that a sync of `bytes` is certain to commit.
    pub(crate) fn names_committed_by(&self, bytes: &Range<usize>, metadata: Metadata) -> u64 {
        let Positions {
            attributes,
            layout,
            allocation,
        } = &self.positions;
        let allocation = allocation
            .as_ref()
            .filter(|(written, _)| bytes.start < written.end && written.start < bytes.end)
            .map_or(0, |(_, names)| *names);
        match metadata {
            Metadata::Needed => allocation.max(*layout),
            Metadata::All => allocation.max(*layout).max(*attributes),
        }
    }

    /// Notes that the file has replaced another in the change to names with the number `rename`.
    ///
    /// With `auto_da_alloc`, ext4 then allocates any blocks that the file still needs, which puts its
    /// length in the journal before the rename. It starts to write the data, but does not wait.
    pub(crate) fn note_replacement(&mut self, rename: u64) {
        let (blocks, syncs) = (self.len().div_ceil(BLOCK), self.syncs);
        let needs_block = self.padded_len.div_ceil(BLOCK) < blocks;
        if let Some(last) = self.layers.last_mut()
            && needs_block
            && last.stored_before.div_ceil(BLOCK) < blocks
            && !last.is_being_written(syncs)
        {
            last.resized_before_name = Some(rename);
        }
        self.start_writeback();
    }

    /// Makes the length durable that the journal recorded before the first `names` changes to names.
    pub(super) fn commit_length_before(&mut self, names: u64) {
        let is_committed = |rename| rename <= names;
        let mut layers = self.layers.iter();
        let Some(last) = layers.rposition(|it| it.resized_before_name.is_some_and(is_committed))
        else {
            return;
        };
        self.uncommitted.clear();
        self.commit_truncations(last + 1);
        let next = self.layers.get(last + 1);
        let stored = next.map_or(self.data.len(), |next| next.stored_before);
        for layer in &mut self.layers[..=last] {
            layer.stored_before = stored;
            layer.padded_len_before = None;
        }
    }
}
