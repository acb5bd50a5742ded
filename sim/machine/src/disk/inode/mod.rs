//! The contents of one file, and the changes to them that are not durable.

mod choices;
mod failure;
mod flush;
mod growth;
mod holes;
mod journal;
mod layer;
mod loss;
mod lost;
mod operations;
mod space;
#[cfg(test)]
mod tests;
mod undo;

pub(super) use choices::Loss;
pub(crate) use choices::LossChooser;
pub(super) use failure::Aftermath;
pub(super) use flush::Coverage;
pub(super) use journal::Metadata;
pub(super) use lost::Comparison;
pub(super) use undo::Undo;

use super::{BLOCK, SECTOR, WRITEBACK_INTERVAL, sync_errors::SyncError};
use holes::Holes;
use journal::Positions;
use layer::{CutBlock, Layer, OldSector, OldSectors, Truncation};
use operations::{Operation, Operations};
use squall_collections::Collect;
use squall_history::{FileChange, SeededStream, SimTime};
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

/// The capacities in bytes through which a large file grows. The allocator may keep every buffer that
/// a file has outgrown, whereas unused capacity takes no memory.
const LARGE_CAPACITIES: [usize; 3] = [16 << 20, 128 << 20, 1 << 30];

#[derive(Clone, Default)]
pub(crate) struct Inode {
    data: Vec<u8>,
    /// The file's length, if that is greater than the length of `data`. The remaining bytes are
    /// zeros that take no memory, so that preallocating a large file is cheap.
    padded_len: usize,
    holes: Holes,
    /// The blocks that are allocated, but read as zeros on the device until a write to them is
    /// committed. ext4 calls them unwritten extents.
    unwritten: Holes,
    positions: Positions,
    /// True if closing the file starts to write its data, because it has been truncated.
    pub(super) writes_on_close: bool,
    /// The changes that are not durable, oldest first.
    layers: Vec<Layer>,
    cut_block: Option<CutBlock>,
    /// The number of syncs that have begun.
    syncs: u64,
    /// The start of the latest sync that has ended.
    pub(super) last_sync: Option<SimTime>,
    pub(super) sync_error: Option<SyncError>,
    /// Sectors whose sync failed. The cache treats them as clean, so they are not durable until
    /// their page is rewritten (Rebello et al., ATC 2020, "Can applications recover from fsync
    /// failures?").
    failed: OldSectors,
    /// The writes to those sectors.
    failed_operations: Operations,
    /// The blocks among those sectors that stay unwritten for as long as their pages are cached.
    stranded: BTreeSet<usize>,
    /// The blocks that cannot be read from the device for as long as they are unwritten.
    unreadable: BTreeSet<usize>,
    /// True if the kernel evicts the pages of those sectors before they are read.
    is_reclaimable: bool,
    /// The changes of length that only failed syncs have covered. They precede `layers`.
    uncommitted: Vec<Layer>,
    /// The old contents of sectors whose new data was written to the wrong position on the disk.
    /// `stray` holds the new data, keyed by the sector that received it. Reads show the damage only
    /// after the page cache is lost.
    misplaced: OldSectors,
    stray: BTreeMap<usize, Vec<u8>>,
    /// The number of open handles.
    pub(crate) handles: usize,
}

impl Inode {
    pub(crate) fn data(&self) -> &[u8] {
        &self.data
    }

    pub(crate) fn into_data(self) -> Vec<u8> {
        self.data
    }

    /// Returns the file's length, which includes any zeros after [`Inode::data`].
    pub(crate) fn len(&self) -> usize {
        self.data.len().max(self.padded_len)
    }

    /// Returns up to `len` bytes from `offset`.
    pub(crate) fn read(&self, offset: usize, len: usize) -> Vec<u8> {
        let (from, to) = (
            offset.min(self.len()),
            offset.saturating_add(len).min(self.len()),
        );
        let stored = self.data.len();
        let mut bytes = self.data[from.min(stored)..to.min(stored)].to_vec();
        bytes.resize(to - from, 0);
        bytes
    }

    /// Changes the file's length like [`Inode::truncate`], but does not store the zeros that extend
    /// it.
    pub(crate) fn resize_sparse(&mut self, now: SimTime, len: usize) {
        if len < self.len() {
            self.shorten(now, len);
            self.padded_len = len;
        } else if len > self.len() {
            let mut operation = Operation::new(FileChange::Extend, now, self.len()..len);
            operation.grows = true;
            self.add_holes(len);
            let before = std::mem::replace(&mut self.padded_len, len);
            let at = self.layer_at(now);
            self.layers[at].padded_len_before.get_or_insert(before);
            self.layers[at].operations.push(operation);
        }
    }

    /// Returns whether a power loss could change the file.
    pub(crate) fn is_at_risk(&self) -> bool {
        !self.is_clean() || !self.layers.is_empty() || self.cut_block.is_some()
    }

    /// Returns the size in bytes of the sectors whose changes are not durable.
    pub(crate) fn unsynced_bytes(&self) -> usize {
        let mut sectors: BTreeSet<usize> = self.failed.keys().copied().collect_set();
        for layer in &self.layers {
            sectors.extend(layer.before.keys());
            if let Some(truncation) = &layer.truncation {
                sectors.extend(truncation.len / SECTOR..layer.stored_before.div_ceil(SECTOR));
            }
        }
        sectors.len() * SECTOR
    }

    fn sector(&self, n: usize) -> &[u8] {
        &self.data[bytes_of(n, self.data.len())]
    }

    fn sector_mut(&mut self, n: usize) -> &mut [u8] {
        let bytes = bytes_of(n, self.data.len());
        &mut self.data[bytes]
    }

    fn block_mut(&mut self, block: usize) -> &mut [u8] {
        let [start, end] = [block, block + 1].map(|it| (it * BLOCK).min(self.data.len()));
        &mut self.data[start..end]
    }

    /// Returns the latest layer, if a write at the time `now` belongs to it.
    fn open_layer(&self, now: SimTime) -> Option<&Layer> {
        self.layers.last().filter(|last| {
            !last.is_being_written(self.syncs)
                && last.truncation.is_none()
                && now < last.since + WRITEBACK_INTERVAL
        })
    }

    fn new_layer(&self, now: SimTime) -> Layer {
        Layer {
            syncs_before: self.syncs,
            since: now,
            stored_before: self.data.len(),
            ..Layer::default()
        }
    }

    /// Returns the index of the layer for a write at the time `now`, which it adds if necessary.
    fn layer_at(&mut self, now: SimTime) -> usize {
        if self.open_layer(now).is_none() {
            self.layers.push(self.new_layer(now));
        }
        self.layers.len() - 1
    }

    /// Saves the old contents of `bytes`, and extends the file to include them.
    fn mark_dirty(&mut self, now: SimTime, bytes: Range<usize>, call: FileChange) {
        let sectors = bytes.start / SECTOR..bytes.end.div_ceil(SECTOR);
        if sectors.is_empty() {
            return;
        }
        let at = self.layer_at(now);
        let by_extension = call == FileChange::Extend;
        let mut operation = Operation::new(call, now, bytes.clone());
        operation.grows = bytes.end > self.len();
        self.layers[at].operations.push(operation);
        for n in sectors {
            let old = self.layers[at]
                .before
                .entry(n)
                .or_insert_with(|| OldSector {
                    bytes: self.data[bytes_of(n, self.data.len())].to_vec(),
                    by_extension,
                });
            old.by_extension &= by_extension;
        }
        if self.data.len() < bytes.end {
            self.grow(bytes.end);
        }
    }

    fn grow(&mut self, len: usize) {
        self.add_holes(len);
        if let Some(step) = LARGE_CAPACITIES
            .windows(2)
            .find(|step| step[0] < len && len <= step[1])
        {
            self.data.reserve_exact(step[1] - self.data.len());
        }
        self.data.resize(len, 0);
    }

    pub(crate) fn write(&mut self, now: SimTime, offset: usize, bytes: &[u8]) {
        self.write_as(FileChange::Write, now, offset, bytes);
    }

    /// Like [`Inode::write`], for a change that reports describe as `call`.
    pub(crate) fn write_as(&mut self, call: FileChange, now: SimTime, offset: usize, bytes: &[u8]) {
        if bytes.is_empty() {
            return;
        }
        let end = offset + bytes.len();
        self.mark_dirty(now, offset..end, call);
        let holes = self.fill_holes(offset..end);
        let reserved = self.unwritten.take(offset / BLOCK..end.div_ceil(BLOCK));
        if holes.count() + reserved.count() > 0 {
            let at = self.layer_at(now);
            self.layers[at].first_writes.extend(holes);
            self.layers[at].first_writes.extend(reserved);
        }
        self.data[offset..end].copy_from_slice(bytes);
    }

    /// Shortens the file, or extends it with a hole.
    pub(crate) fn truncate(&mut self, now: SimTime, len: usize) {
        if len < self.len() {
            self.shorten(now, len);
        } else {
            self.mark_dirty(now, self.data.len()..len, FileChange::Extend);
        }
    }

    fn shorten(&mut self, now: SimTime, len: usize) {
        let mut layer = self.new_layer(now);
        layer.padded_len_before = Some(self.padded_len);
        self.padded_len = self.padded_len.min(len);
        let tail = match len.min(self.data.len()) {
            0 => std::mem::take(&mut self.data),
            kept => self.data.split_off(kept),
        };
        self.unreadable.split_off(&len.div_ceil(BLOCK));
        let unwritten = self.unwritten.take(len.div_ceil(BLOCK)..usize::MAX);
        let holes = self.clip_holes();
        layer.truncation = Some(Box::new(Truncation {
            len,
            tail,
            holes,
            unwritten,
        }));
        let operation = Operation::new(FileChange::Truncate, now, len..len);
        layer.operations.push(operation);
        self.layers.push(layer);
    }

    /// Flips `bits` random bits in non-zero sectors, both on the disk and in the cache. Returns the
    /// number of flips.
    pub(crate) fn flip_bits(&mut self, bits: u64, rng: &mut SeededStream) -> u64 {
        let written: Vec<usize> = (0..self.data.len().div_ceil(SECTOR))
            .filter(|n| self.sector(*n).iter().any(|b| *b != 0))
            .collect();
        if written.is_empty() {
            return 0;
        }
        for _ in 0..bits {
            let n = *rng.pick(&written);
            let at = n * SECTOR + rng.below(self.sector(n).len() as u64) as usize;
            self.data[at] ^= 1 << rng.below(8);
        }
        bits
    }

    /// Durably removes up to `bytes` bytes from the end of the file, and returns how many were
    /// removed.
    pub(crate) fn cut_tail(&mut self, bytes: usize) -> usize {
        let lost = bytes.min(self.len());
        let len = self.len() - lost;
        self.data.truncate(len);
        self.padded_len = self.padded_len.min(len);
        self.clip_holes();
        self.uncommitted.clear();
        self.commit_truncations(self.layers.len());
        self.forget_beyond(len, self.layers.len());
        self.layers.retain(|layer| !layer.is_empty());
        lost
    }

    /// Returns whether the file has nothing left from a failed or misdirected sync.
    fn is_clean(&self) -> bool {
        self.failed.is_empty()
            && self.stranded.is_empty()
            && self.uncommitted.is_empty()
            && self.misplaced.is_empty()
            && self.stray.is_empty()
    }
}

fn sectors_of(blocks: Range<usize>) -> Range<usize> {
    blocks.start * (BLOCK / SECTOR)..blocks.end * (BLOCK / SECTOR)
}

/// Returns the part of sector `n` that lies within the first `len` bytes of a file.
fn bytes_of(n: usize, len: usize) -> Range<usize> {
    (n * SECTOR).min(len)..((n + 1) * SECTOR).min(len)
}
