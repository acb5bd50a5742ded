//! Moves a file's changes to the device, through a sync or through writeback.

use super::{
    Inode,
    layer::{CutBlock, Layer, OldSectors, clip, merge},
    operations::Operation,
    sectors_of,
};
use crate::disk::{BLOCK, SECTOR, WHOLE_FILE, WRITEBACK_INTERVAL};
use squall_history::{FileChange, SimTime};
use std::{mem::take, ops::Range};

/// The most truncations of one file that a power loss can undo. Each holds the data that it removed.
pub(super) const TRUNCATIONS_MAX: usize = 4;

/// The changes that a sync covers.
#[derive(Clone)]
pub(crate) struct Coverage {
    /// The number of the sync among those of its file, counted from 1.
    sync: u64,
    pub(super) bytes: Range<usize>,
}

impl Coverage {
    /// Returns whether the sync covers any part of `operation`, which belongs to `layer`.
    pub(super) fn includes(&self, layer: &Layer, operation: &Operation) -> bool {
        let overlaps = self.bytes.start / BLOCK < operation.bytes.end.div_ceil(BLOCK)
            && operation.bytes.start / BLOCK < self.bytes.end.div_ceil(BLOCK);
        layer.syncs_before < self.sync && (overlaps || !operation.writes_data())
    }
}

impl Inode {
    /// Starts a sync. It covers all changes so far to the file's length, and to the pages that hold
    /// `bytes`.
    pub(crate) fn begin_sync(&mut self, bytes: Range<usize>) -> Coverage {
        self.syncs += 1;
        Coverage {
            sync: self.syncs,
            bytes,
        }
    }

    /// Makes the changes that a sync covers durable.
    pub(crate) fn complete_sync(&mut self, coverage: Coverage) {
        self.uncommitted.clear();
        let covered = self.take_covered(coverage);
        self.repair(covered);
    }

    /// Completes a sync, but writes its data `distance` sectors past the correct position, wrapping
    /// around within the file. Returns false if no data was misdirected.
    pub(crate) fn misdirect_sync(&mut self, coverage: Coverage, distance: usize) -> bool {
        let sectors = self.data.len().div_ceil(SECTOR);
        self.uncommitted.clear();
        let covered = self.take_covered(coverage);
        let is_misdirected =
            sectors > distance && covered.values().any(|before| !before.by_extension);
        for (sector, before) in covered {
            if !self.stranded.contains(&(sector * SECTOR / BLOCK)) {
                self.failed.remove(&sector);
            }
            self.stray.remove(&sector);
            if is_misdirected && !before.by_extension && sector < sectors {
                let mut whole = self.sector(sector).to_vec();
                whole.resize(SECTOR, 0);
                self.stray.insert((sector + distance) % sectors, whole);
                self.misplaced.entry(sector).or_insert(before);
            }
        }
        is_misdirected
    }

    /// Starts to write the changes so far. Nothing becomes durable, but the file's present contents
    /// can now survive a power loss even if they are overwritten.
    pub(crate) fn start_writeback(&mut self) {
        let layers = self.layers.iter_mut().rev();
        for layer in layers.take_while(|layer| !layer.is_submitted) {
            layer.is_submitted = true;
        }
    }

    /// Makes the layers that began before `time` durable.
    pub(crate) fn write_back(&mut self, time: SimTime) {
        let count = self.layers.partition_point(|layer| layer.since < time);
        self.cut_block.take_if(|cut| cut.since < time);
        if count > 0 || self.uncommitted.last().is_some_and(|it| it.since < time) {
            self.uncommitted.clear();
        }
        let written = self.flush(count, WHOLE_FILE);
        self.repair(written);
    }

    /// Makes all truncations durable but the latest [`TRUNCATIONS_MAX`].
    pub(crate) fn limit_truncations(&mut self) {
        let mut pending = (0..self.layers.len()).filter(|at| self.layers[*at].truncation.is_some());
        if let Some(at) = pending.nth_back(TRUNCATIONS_MAX) {
            self.uncommitted.clear();
            self.flush(at + 1, 0..0);
        }
    }

    /// Clears the damage that earlier syncs left in sectors that have now been `written`.
    fn repair(&mut self, written: OldSectors) {
        if self.is_clean() {
            return;
        }
        for sector in written.into_keys() {
            // Linux writes whole pages, including the parts that a failed sync left in the cache.
            let block = sector * SECTOR / BLOCK;
            if !self.stranded.contains(&block) {
                for neighbour in sectors_of(block..block + 1) {
                    self.failed.remove(&neighbour);
                }
            }
            self.misplaced.remove(&sector);
            self.stray.remove(&sector);
        }
    }

    /// Returns the number of layers that a sync covers.
    pub(super) fn count_covered(&self, &Coverage { sync, .. }: &Coverage) -> usize {
        assert!(
            sync <= self.syncs,
            "cannot complete sync {sync} of a file whose latest sync is number {}",
            self.syncs
        );
        self.layers
            .partition_point(|layer| layer.syncs_before < sync)
    }

    pub(super) fn take_covered(&mut self, coverage: Coverage) -> OldSectors {
        let count = self.count_covered(&coverage);
        self.track_cut_block(count, &coverage.bytes);
        self.flush(count, coverage.bytes)
    }

    /// Stops tracking what the first `count` layers did to the length and to the pages that hold
    /// `bytes`. Returns those sectors, each with its contents before the first change.
    fn flush(&mut self, count: usize, bytes: Range<usize>) -> OldSectors {
        self.commit_truncations(count);
        if bytes != WHOLE_FILE {
            return self.flush_blocks(count, bytes.start / BLOCK..bytes.end.div_ceil(BLOCK));
        }
        let mut flushed = OldSectors::new();
        for layer in self.layers.drain(..count) {
            merge(&mut flushed, layer.before);
        }
        flushed
    }

    fn flush_blocks(&mut self, count: usize, blocks: Range<usize>) -> OldSectors {
        let sectors = sectors_of(blocks.clone());
        let (later, mut flushed) = (self.layers.split_off(count), OldSectors::new());
        for layer in &mut self.layers {
            layer.first_writes.take(blocks.clone());
            merge(
                &mut flushed,
                layer
                    .before
                    .extract_if(sectors.clone(), |_, _| true)
                    .collect(),
            );
        }
        let stored = later
            .first()
            .map_or(self.data.len(), |next| next.stored_before);
        let end = flushed
            .last_key_value()
            .map_or(0, |(n, _)| stored.min((n + 1) * SECTOR));
        let end = self.end_of_writes(sectors.start * SECTOR..end);
        self.layers.retain_mut(|layer| {
            layer.stored_before = layer.stored_before.max(end);
            layer.padded_len_before = None;
            let is_flushed = |it: Range<usize>| sectors.start <= it.start && it.end <= sectors.end;
            layer.operations.0.retain(|it| !is_flushed(it.sectors()));
            !layer.is_empty()
        });
        // Otherwise every sync of a range could leave one more layer behind.
        self.layers.dedup_by(|newer, older| {
            let is_close = newer.since < older.since + WRITEBACK_INTERVAL && !older.is_submitted;
            if is_close {
                merge(&mut older.before, take(&mut newer.before));
                older.first_writes.extend(take(&mut newer.first_writes));
                for operation in take(&mut newer.operations.0) {
                    older.operations.push(operation);
                }
            }
            is_close
        });
        self.layers.extend(later);
        flushed
    }

    /// Returns the end of the last pending write within `bytes`, or 0 if there is none.
    fn end_of_writes(&self, bytes: Range<usize>) -> usize {
        let end_of = |it: &Operation| {
            let (start, end) = (it.bytes.start.max(bytes.start), it.bytes.end.min(bytes.end));
            if it.call == FileChange::Store {
                // A store is recorded with its whole sector.
                Some(start + self.data.get(start..end)?.iter().rposition(|it| *it != 0)? + 1)
            } else {
                (start < end).then_some(end)
            }
        };
        let operations = self.layers.iter().flat_map(|layer| &layer.operations.0);
        operations.filter_map(end_of).max().unwrap_or(0)
    }

    /// Remembers the block that the last truncation among the first `count` layers cut, unless a sync
    /// of `bytes` writes it.
    fn track_cut_block(&mut self, count: usize, bytes: &Range<usize>) {
        let blocks = bytes.start / BLOCK..bytes.end.div_ceil(BLOCK);
        self.cut_block
            .take_if(|cut| blocks.contains(&(cut.offset / BLOCK)));
        let mut layers = self.layers[..count].iter().rev();
        if let Some((since, cut)) = layers.find_map(|it| Some((it.since, it.truncation.as_ref()?)))
        {
            let len = cut
                .tail
                .len()
                .min(cut.len.next_multiple_of(BLOCK) - cut.len);
            let is_unwritten = len > 0 && !blocks.contains(&(cut.len / BLOCK));
            self.cut_block = is_unwritten.then(|| CutBlock {
                since,
                offset: cut.len,
                bytes: cut.tail[..len].to_vec(),
            });
        }
    }

    /// Makes the truncations among the first `count` layers durable.
    pub(super) fn commit_truncations(&mut self, count: usize) {
        for at in 0..count {
            if let Some(truncation) = self.layers[at].truncation.take() {
                self.forget_beyond(truncation.len, at + 1);
            }
        }
    }

    /// Keeps a power loss from restoring anything beyond `len` that the file had before or within
    /// its first `count` layers.
    pub(super) fn forget_beyond(&mut self, len: usize, count: usize) {
        for layer in &mut self.layers[..count] {
            clip(&mut layer.before, len);
            layer.first_writes.take(len.div_ceil(BLOCK)..usize::MAX);
            layer.stored_before = layer.stored_before.min(len);
            layer.padded_len_before = None;
        }
        self.cut_block.take_if(|cut| len < cut.offset);
        clip(&mut self.failed, len);
        self.stranded.split_off(&len.div_ceil(BLOCK));
        clip(&mut self.misplaced, len);
        self.stray.split_off(&len.div_ceil(SECTOR));
    }
}
