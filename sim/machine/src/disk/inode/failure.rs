//! The state of a file after a failed sync: pages that are clean although the device lacks their data,
//! and changes of its length that the journal has not committed.

use super::{
    Inode,
    flush::{Coverage, TRUNCATIONS_MAX},
    holes::Holes,
    layer::{Layer, merge},
    sectors_of,
};
use crate::disk::{BLOCK, SECTOR, WHOLE_FILE};
use squall_collections::Collect;
use std::{collections::BTreeSet, ops::Range};

/// What follows from a failed sync, where that depends on the kernel's version, its free memory and
/// the extent of the failure.
#[derive(Clone, Copy, Default)]
pub(crate) struct Aftermath {
    /// If true, the blocks that were written for the first time are stranded: the file system treats
    /// them as unwritten even after a later write has reached the device, as in Linux 6.12 and 6.18.
    /// Otherwise they cannot be read from the device until then, as in Linux 7.3.
    pub(crate) strands_blocks: bool,
    /// If true, the kernel reclaims the pages before they are read again.
    pub(crate) evicts_pages: bool,
    /// If true, a write to the journal fails too.
    pub(crate) aborts_journal: bool,
}

impl Inode {
    /// Fails a sync. As on Linux, the pages that it covers are marked clean, so no later sync writes
    /// them.
    pub(crate) fn fail_sync(&mut self, mut coverage: Coverage, aftermath: Aftermath) {
        let count = self.count_covered(&coverage);
        let mut first_writes = Holes::default();
        for layer in &self.layers[..count] {
            first_writes.extend(layer.first_writes.clone());
            // The layers before a truncation cannot be split, and writeback may have failed them too.
            if layer.truncation.is_some() {
                coverage.bytes = WHOLE_FILE;
            }
        }
        self.keep_uncommitted(count);
        let covered = self.take_covered(coverage);
        let blocks: BTreeSet<usize> = covered.keys().map(|n| n * SECTOR / BLOCK).collect_set();
        for block in blocks.into_iter().filter(|it| first_writes.contains(*it)) {
            match self.layers.iter_mut().find(|layer| layer.changes(block)) {
                Some(later) if later.truncation.is_none() => later.first_writes.insert(block),
                Some(_) | None => self.unwritten.insert(block),
            }
            if aftermath.strands_blocks {
                self.stranded.insert(block)
            } else {
                self.unreadable.insert(block)
            };
        }
        self.is_reclaimable = aftermath.evicts_pages;
        merge(&mut self.failed, covered);
    }

    /// Remembers what the first `count` layers did to the length, since their sync commits nothing.
    fn keep_uncommitted(&mut self, count: usize) {
        let layers = &self.layers[..count];
        // A rename has already tied the length to the journal.
        if layers.iter().any(|it| it.resized_before_name.is_some()) {
            return self.uncommitted.clear();
        }
        let is_cut = |layer: &Layer| layer.truncation.is_some();
        let (earlier, later) =
            layers.split_at(layers.iter().rposition(is_cut).map_or(0, |at| at + 1));
        for mut layer in earlier.iter().cloned() {
            let operations = layer.operations.0.iter_mut();
            operations.for_each(|it| it.failed_sync = self.last_sync);
            self.uncommitted.push(layer);
        }
        for layer in later {
            if self.uncommitted.last().is_none_or(is_cut) {
                self.uncommitted.push(Layer {
                    syncs_before: layer.syncs_before,
                    since: layer.since,
                    stored_before: layer.stored_before,
                    ..Layer::default()
                });
            }
            let last = self.uncommitted.len() - 1;
            let growth = &mut self.uncommitted[last];
            growth.padded_len_before = growth.padded_len_before.or(layer.padded_len_before);
            for operation in layer.operations.0.iter().filter(|it| it.grows) {
                growth.operations.push(operation.clone());
            }
        }
        let mut cuts = (0..self.uncommitted.len()).filter(|at| is_cut(&self.uncommitted[*at]));
        if let Some(at) = cuts.nth_back(TRUNCATIONS_MAX) {
            self.uncommitted.drain(..=at);
        }
    }

    /// Makes the data of failed syncs durable after all, unless the latest failure was reported.
    pub(crate) fn cancel_unreported_failure(&mut self) {
        let unreported = self.sync_error.take_if(|error| !error.is_reported);
        if unreported.is_some() {
            self.cancel_failures();
        }
    }

    /// Treats all failed syncs as successful.
    pub(super) fn cancel_failures(&mut self) {
        self.failed.clear();
        self.stranded.clear();
        self.unreadable.clear();
        self.uncommitted.clear();
        self.mark_data_as_written();
    }

    /// Notes that the unwritten blocks which hold data have reached the device.
    pub(super) fn mark_data_as_written(&mut self) {
        let stored = 0..self.data.len().div_ceil(BLOCK);
        for block in Vec::from_iter(self.unwritten.blocks_in(stored)) {
            if self.block_mut(block).iter().any(|byte| *byte != 0) {
                self.unwritten.take(block..block + 1);
            }
        }
    }

    fn is_dirty(&self, block: usize) -> bool {
        self.layers.iter().any(|layer| layer.changes(block))
    }

    /// Returns whether a read of `block` needs the device, unless its page is cached.
    pub(crate) fn is_on_device(&self, block: usize) -> bool {
        !self.holes.contains(block) && !self.unwritten.contains(block)
    }

    /// Returns whether the page of `block` differs from the device, and so must be in the cache.
    pub(crate) fn is_only_in_cache(&self, block: usize) -> bool {
        let sectors = sectors_of(block..block + 1);
        let mut changed = (self.layers.iter().map(|it| &it.before)).chain([&self.failed]);
        changed.any(|old| old.range(sectors.clone()).next().is_some())
    }

    /// Returns the offset of the first page at which a read fails because of an earlier sync.
    pub(crate) fn first_unreadable(
        &self,
        offset: usize,
        len: usize,
        is_direct: bool,
    ) -> Option<usize> {
        let end = offset.saturating_add(len).min(self.len());
        let blocks = self.unreadable.range(offset / BLOCK..);
        let fails = |block: usize| {
            self.unwritten.contains(block) && (is_direct || !self.is_only_in_cache(block))
        };
        let mut pages = blocks
            .map(|block| block * BLOCK)
            .take_while(|page| offset.max(*page) < end);
        pages.find(|page| fails(page / BLOCK))
    }

    /// Lets the blocks that failed syncs have made unreadable read as zeros, as on older kernels.
    pub(crate) fn forget_read_errors(&mut self) {
        self.unreadable.clear();
    }

    /// Returns the clean pages among `blocks` that differ from the device, with the device's contents.
    fn stale_pages(&self, blocks: Range<usize>) -> Vec<(usize, Vec<u8>)> {
        let failed = self.failed.range(sectors_of(blocks));
        let blocks: BTreeSet<usize> = failed.map(|(n, _)| n * SECTOR / BLOCK).collect_set();
        let on_device = |block: usize| {
            let mut page = self.read(block * BLOCK, BLOCK);
            for (n, sector) in sectors_of(block..block + 1).zip(page.chunks_mut(SECTOR)) {
                if self.stranded.contains(&block) {
                    sector.fill(0);
                } else if let Some(old) = self.failed.get(&n) {
                    let old = old.bytes.iter().chain(std::iter::repeat(&0));
                    sector
                        .iter_mut()
                        .zip(old)
                        .for_each(|(new, old)| *new = *old);
                }
            }
            (block, page)
        };
        let clean = blocks.into_iter().filter(|block| !self.is_dirty(*block));
        clean.map(on_device).collect()
    }

    /// Like [`Inode::read`], but bypasses the clean pages of the cache.
    pub(crate) fn read_direct(&self, offset: usize, len: usize) -> Vec<u8> {
        let mut bytes = self.read(offset, len);
        let blocks = offset / BLOCK..(offset + bytes.len()).div_ceil(BLOCK);
        for (block, page) in self.stale_pages(blocks) {
            let start = offset.max(block * BLOCK);
            let old = page.into_iter().skip(start - block * BLOCK);
            for (byte, old) in bytes[start - offset..].iter_mut().zip(old) {
                *byte = old;
            }
        }
        bytes
    }

    /// Drops the clean pages among `blocks` from the cache, so that reads show what the device holds.
    pub(crate) fn evict(&mut self, blocks: Range<usize>) {
        for (block, page) in self.stale_pages(blocks) {
            let cached = self.block_mut(block);
            cached.copy_from_slice(&page[..cached.len()]);
            for n in sectors_of(block..block + 1) {
                self.failed.remove(&n);
            }
            if self.stranded.remove(&block) {
                self.unwritten.insert(block);
            }
        }
    }

    /// Evicts the pages of failed syncs, if the latest [`Aftermath`] includes that.
    pub(crate) fn reclaim(&mut self) {
        if self.is_reclaimable {
            self.evict(0..self.len().div_ceil(BLOCK));
        }
    }
}
