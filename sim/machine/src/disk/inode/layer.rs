//! A batch of changes to a file that are not durable yet.

use super::{holes::Holes, operations::Operations, sectors_of};
use crate::disk::{BLOCK, SECTOR};
use squall_history::SimTime;
use std::collections::BTreeMap;

/// The contents that a sector had before its first change in a [`Layer`].
#[derive(Clone)]
pub(super) struct OldSector {
    pub(super) bytes: Vec<u8>,
    /// True if the sector was only extended with zeros. That is atomic, so such sectors are kept or
    /// lost together.
    pub(super) by_extension: bool,
}

/// Old contents, by the index of the sector.
pub(super) type OldSectors = BTreeMap<usize, OldSector>;

/// Removes the bytes of `sectors` that lie beyond the first `len` bytes of the file.
pub(super) fn clip(sectors: &mut OldSectors, len: usize) {
    sectors.split_off(&len.div_ceil(SECTOR));
    if let Some(last) = sectors.get_mut(&(len / SECTOR)) {
        last.bytes.truncate(len % SECTOR);
    }
}

/// Adds the sectors of `newer` that `older` does not have.
pub(super) fn merge(older: &mut OldSectors, newer: OldSectors) {
    if older.is_empty() {
        *older = newer;
        return;
    }
    for (n, old) in newer {
        older.entry(n).or_insert(old);
    }
}

/// A truncation that shortened a file, and what it removed.
#[derive(Clone)]
pub(super) struct Truncation {
    /// The file's new length.
    pub(super) len: usize,
    pub(super) tail: Vec<u8>,
    pub(super) holes: Holes,
    pub(super) unwritten: Holes,
}

/// Bytes that a durable truncation removed, but that remain in their block until it is written.
#[derive(Clone)]
pub(super) struct CutBlock {
    /// The time of the truncation.
    pub(super) since: SimTime,
    pub(super) offset: usize,
    pub(super) bytes: Vec<u8>,
}

/// Either one truncation, or writes and extensions that were made at about the same time, with no
/// sync or writeback between them.
#[derive(Clone, Default)]
pub(super) struct Layer {
    /// The number of the file's syncs that began earlier, and so do not cover this layer.
    pub(super) syncs_before: u64,
    /// The time of the first change.
    pub(super) since: SimTime,
    /// The number of bytes that the file stores without this layer and later ones.
    pub(super) stored_before: usize,
    /// The file's previous padded length, if it changed.
    pub(super) padded_len_before: Option<usize>,
    pub(super) before: OldSectors,
    /// The blocks that had never been written before this layer.
    pub(super) first_writes: Holes,
    pub(super) truncation: Option<Box<Truncation>>,
    pub(super) operations: Operations,
    /// True if the kernel has started to write these changes without a sync.
    pub(super) is_submitted: bool,
    /// The number of a change to names that cannot survive without the length after this layer.
    pub(super) resized_before_name: Option<u64>,
}

impl Layer {
    /// Returns whether the device may have received this layer, once `syncs` syncs of the file have
    /// begun.
    pub(super) fn is_being_written(&self, syncs: u64) -> bool {
        self.is_submitted || self.syncs_before != syncs
    }

    /// Returns whether this layer writes to `block`, or removes any of it.
    pub(super) fn changes(&self, block: usize) -> bool {
        let is_cut = |cut: &Truncation| cut.len < (block + 1) * BLOCK;
        let mut written = self.before.range(sectors_of(block..block + 1));
        written.next().is_some() || self.truncation.as_deref().is_some_and(is_cut)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.before.is_empty() && self.padded_len_before.is_none()
    }
}
