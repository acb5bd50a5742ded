//! The contents of one file, and the effect of a power loss on them.

use super::SECTOR;
use squall_effect::PowerLoss;
use squall_history::SeededStream;
use std::collections::{BTreeMap, BTreeSet};

/// The contents that a sector had before its first change in a [`Layer`] (a batch of changes that
/// are synced together).
struct OldSector {
    bytes: Vec<u8>,
    /// True if only a truncation changed the sector. Truncations are atomic, so such sectors are
    /// kept or lost together.
    by_truncate: bool,
}

/// The sectors that changed between the starts of two syncs.
#[derive(Default)]
struct Layer {
    before: BTreeMap<usize, OldSector>,
    /// The previous value of [`Inode::padded_len`], if it changed.
    padded_len_before: Option<usize>,
}

impl Layer {
    fn is_empty(&self) -> bool {
        self.before.is_empty() && self.padded_len_before.is_none()
    }
}

/// The information needed to revert one operation on an inode.
pub(super) enum Undo {
    /// A write or a truncation.
    Data {
        /// The file's previous length.
        len: usize,
        /// The bytes that were overwritten or cut off, and their offset.
        bytes: (usize, Vec<u8>),
        /// The index of each affected sector, with its previous `by_truncate` flag, or `None` if
        /// the sector was not dirty.
        sectors: Vec<(usize, Option<bool>)>,
    },
    /// The start of a sync.
    SyncBegan,
}

#[derive(Default)]
pub(crate) struct Inode {
    data: Vec<u8>,
    /// The file's length, if that is greater than the length of `data`. The remaining bytes are
    /// zeros that take no memory, so that preallocating a large file is cheap.
    padded_len: usize,
    /// True if a power loss never leaves a sector partly written.
    pub(super) atomic_sectors: bool,
    /// The batches of changed sectors that the syncs in flight will make durable, oldest first,
    /// each with its sequence number.
    syncing: Vec<(u64, Layer)>,
    unsynced: Layer,
    layers: u64,
    /// Sectors whose sync failed. The cache treats them as clean, so they are not durable until
    /// they are rewritten (Rebello et al., ATC 2020, "Can applications recover from fsync
    /// failures?").
    failed: Layer,
    /// The old contents of sectors whose new data was written to the wrong position on the disk.
    /// `stray` holds the new data, keyed by the sector that received it. Reads show the damage only
    /// after the page cache is lost.
    misplaced: Layer,
    stray: BTreeMap<usize, Vec<u8>>,
    /// The number of open handles.
    pub(crate) handles: usize,
}

impl Inode {
    pub(crate) fn data(&self) -> &[u8] {
        &self.data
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
    pub(crate) fn resize_sparse(&mut self, len: usize) {
        if len < self.data.len() {
            self.truncate(len);
        }
        let before = std::mem::replace(&mut self.padded_len, len);
        self.unsynced.padded_len_before.get_or_insert(before);
    }

    /// Returns whether a power loss could change the file.
    pub(crate) fn is_at_risk(&self) -> bool {
        let layers = [&self.unsynced, &self.failed, &self.misplaced]
            .into_iter()
            .chain(self.syncing.iter().map(|(_, layer)| layer));
        !self.stray.is_empty() || layers.into_iter().any(|layer| !layer.is_empty())
    }

    /// Returns the size in bytes of the sectors that are written but not durable.
    pub(crate) fn unsynced_bytes(&self) -> usize {
        let layers = [&self.unsynced, &self.failed]
            .into_iter()
            .chain(self.syncing.iter().map(|(_, layer)| layer));
        let sectors: BTreeSet<usize> = layers
            .flat_map(|layer| layer.before.keys().copied())
            .collect();
        sectors.len() * SECTOR
    }

    fn sector(&self, n: usize) -> &[u8] {
        let from = (n * SECTOR).min(self.data.len());
        &self.data[from..(from + SECTOR).min(self.data.len())]
    }

    fn mark_dirty(&mut self, from: usize, to: usize, by_truncate: bool) {
        for n in from / SECTOR..to.div_ceil(SECTOR) {
            let bytes = match self.unsynced.before.get_mut(&n) {
                Some(before) => {
                    before.by_truncate &= by_truncate;
                    continue;
                }
                None => self.sector(n).to_vec(),
            };
            self.unsynced
                .before
                .insert(n, OldSector { bytes, by_truncate });
        }
    }

    pub(crate) fn write(&mut self, offset: usize, bytes: &[u8]) {
        let end = offset + bytes.len();
        self.mark_dirty(offset.min(self.data.len()), end, false);
        if self.data.len() < end {
            self.data.resize(end, 0);
        }
        self.data[offset..end].copy_from_slice(bytes);
    }

    pub(crate) fn truncate(&mut self, len: usize) {
        let (low, high) = (len.min(self.data.len()), len.max(self.data.len()));
        self.mark_dirty(low, high, true);
        self.data.resize(len, 0);
    }

    /// Records what is needed to revert a change to the bytes `from..to`.
    pub(super) fn undo_of(&self, from: usize, to: usize) -> Undo {
        let len = self.data.len();
        let from = from.min(len);
        let sectors = (from / SECTOR..to.div_ceil(SECTOR)).map(|n| {
            (
                n,
                self.unsynced
                    .before
                    .get(&n)
                    .map(|before| before.by_truncate),
            )
        });
        Undo::Data {
            len,
            bytes: (from, self.data[from..to.min(len)].to_vec()),
            sectors: sectors.collect(),
        }
    }

    /// Reverts the most recent operation that has not been reverted yet.
    pub(super) fn revert(&mut self, undo: Undo) {
        match undo {
            Undo::SyncBegan => {
                self.unsynced = self
                    .syncing
                    .pop()
                    .expect("the sync to revert must be in flight")
                    .1
            }
            Undo::Data {
                len,
                bytes: (offset, bytes),
                sectors,
            } => {
                self.data.resize(len, 0);
                self.data[offset..offset + bytes.len()].copy_from_slice(&bytes);
                for (n, flag) in sectors {
                    match flag {
                        None => _ = self.unsynced.before.remove(&n),
                        Some(flag) => {
                            self.unsynced
                                .before
                                .get_mut(&n)
                                .expect("the sector to revert must still be dirty")
                                .by_truncate = flag
                        }
                    }
                }
            }
        }
    }

    /// Starts a sync that covers all changes so far. Moves the changes since the previous sync
    /// began into a new [`Layer`], and returns that layer's number.
    pub(crate) fn begin_sync(&mut self) -> u64 {
        self.layers += 1;
        self.syncing
            .push((self.layers, std::mem::take(&mut self.unsynced)));
        self.layers
    }

    /// Completes the sync numbered `layer`, which makes the changes of that sync and of all earlier
    /// syncs in flight durable.
    pub(crate) fn complete_sync(&mut self, layer: u64) {
        let covered = self.take_covered(layer);
        if self.is_clean() {
            return;
        }
        for sector in covered.into_keys() {
            self.failed.before.remove(&sector);
            self.misplaced.before.remove(&sector);
            self.stray.remove(&sector);
        }
    }

    /// Stops tracking the sync numbered `layer` and all earlier syncs. Returns the sectors that
    /// they cover, each with its contents before the first covered change.
    fn take_covered(&mut self, layer: u64) -> BTreeMap<usize, OldSector> {
        assert!(
            self.syncing.iter().any(|(n, _)| *n == layer),
            "cannot complete sync {layer} of this file because that sync is not in flight; the \
             file's latest sync is number {}",
            self.layers
        );
        let mut layers = self.syncing.extract_if(.., |(n, _)| *n <= layer);
        let mut covered = layers
            .next()
            .map(|(_, oldest)| oldest.before)
            .unwrap_or_default();
        for (_, done) in layers {
            for (sector, before) in done.before {
                covered.entry(sector).or_insert(before);
            }
        }
        covered
    }

    /// Fails the sync numbered `layer`. As on Linux, the pages that it covers are marked clean, so
    /// no later sync writes them.
    pub(crate) fn fail_sync(&mut self, layer: u64) {
        for (sector, before) in self.take_covered(layer) {
            self.failed.before.entry(sector).or_insert(before);
        }
    }

    /// Completes the sync numbered `layer`, but writes its data `distance` sectors past the correct
    /// position, wrapping around within the file. Returns false if no data was misdirected.
    pub(crate) fn misdirect_sync(&mut self, layer: u64, distance: usize) -> bool {
        let sectors = self.data.len().div_ceil(SECTOR);
        let covered = self.take_covered(layer);
        let is_misdirected =
            sectors > distance && covered.values().any(|before| !before.by_truncate);
        for (sector, before) in covered {
            self.failed.before.remove(&sector);
            self.stray.remove(&sector);
            if is_misdirected && !before.by_truncate && sector < sectors {
                let mut whole = self.sector(sector).to_vec();
                whole.resize(SECTOR, 0);
                self.stray.insert((sector + distance) % sectors, whole);
                self.misplaced.before.entry(sector).or_insert(before);
            }
        }
        is_misdirected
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
        let sectors = self.data.len().div_ceil(SECTOR);
        let layers = self.syncing.iter_mut().map(|(_, layer)| layer);
        for layer in layers.chain([&mut self.unsynced, &mut self.failed, &mut self.misplaced]) {
            layer.before.retain(|n, _| *n < sectors);
        }
        self.stray.retain(|n, _| *n < sectors);
        lost
    }

    /// Returns whether the file has no sectors from a failed or misdirected sync.
    fn is_clean(&self) -> bool {
        self.failed.before.is_empty() && self.misplaced.before.is_empty() && self.stray.is_empty()
    }

    /// Applies a power loss to the file. Each unsynced change to a sector is randomly kept, lost or
    /// torn, from newest to oldest, unless `mode` selects one result for all changes.
    pub(crate) fn power_loss(&mut self, mode: PowerLoss, rng: &mut SeededStream) {
        self.lose_cache(mode, rng);
        let mut overwritten = std::mem::take(&mut self.stray);
        for (n, before) in std::mem::take(&mut self.misplaced).before {
            let mut whole = before.bytes;
            whole.resize(SECTOR, 0);
            overwritten.entry(n).or_insert(whole);
        }
        for (n, bytes) in overwritten {
            let from = (n * SECTOR).min(self.data.len());
            let to = (from + SECTOR).min(self.data.len());
            self.data[from..to].copy_from_slice(&bytes[..to - from]);
        }
    }

    fn lose_cache(&mut self, mode: PowerLoss, rng: &mut SeededStream) {
        let mut layers: Vec<Layer> = vec![std::mem::take(&mut self.failed)];
        layers.extend(
            std::mem::take(&mut self.syncing)
                .into_iter()
                .map(|(_, layer)| layer),
        );
        layers.push(std::mem::take(&mut self.unsynced));
        let mut sectors: BTreeMap<usize, Vec<u8>> = BTreeMap::new();
        for layer in layers.into_iter().rev().filter(|l| !l.is_empty()) {
            let truncation_lost = rng.ratio(1, 2) || mode == PowerLoss::Everything;
            if let Some(before) = layer.padded_len_before.filter(|_| truncation_lost) {
                self.padded_len = before;
            }
            for (n, before) in layer.before {
                let now = sectors.entry(n).or_insert_with(|| self.sector(n).to_vec());
                let drawn = match (mode, rng.below(3)) {
                    (PowerLoss::Chance, drawn) => drawn,
                    (PowerLoss::Everything, _) => 1,
                    (PowerLoss::Torn, _) => 2,
                };
                let drawn = match drawn {
                    2 if self.atomic_sectors => rng.below(2),
                    drawn => drawn,
                };
                match (before.by_truncate, drawn) {
                    (true, _) if truncation_lost => *now = before.bytes,
                    (true, _) => {}
                    (false, 0) => {}
                    (false, 1) => *now = before.bytes,
                    (false, _) => {
                        let at = rng.below(now.len() as u64 + 1) as usize;
                        let mut torn = now[..at].to_vec();
                        torn.extend_from_slice(before.bytes.get(at..).unwrap_or_default());
                        *now = torn;
                    }
                }
            }
        }
        let Some((&first, _)) = sectors.first_key_value() else {
            return;
        };
        // The file ends at its last surviving byte. Holes before that read as zeros.
        let untouched_end = (0..self.data.len().div_ceil(SECTOR))
            .rev()
            .find(|n| !sectors.contains_key(n));
        let mut end = untouched_end.map_or(0, |n| n * SECTOR + self.sector(n).len());
        for (n, bytes) in &sectors {
            if !bytes.is_empty() {
                end = end.max(n * SECTOR + bytes.len());
            }
        }
        let keep = (first * SECTOR).min(self.data.len());
        let mut data = self.data[..keep].to_vec();
        data.resize(end, 0);
        for n in first..end.div_ceil(SECTOR) {
            let bytes = sectors
                .get(&n)
                .map_or_else(|| self.sector(n), Vec::as_slice);
            let from = n * SECTOR;
            data[from..from + bytes.len()].copy_from_slice(bytes);
        }
        self.data = data;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::stream;

    #[test]
    fn power_loss_keeps_synced_data_and_keeps_loses_or_tears_the_rest() {
        let (mut kept, mut lost, mut torn) = (0, 0, 0);
        for seed in 0..200 {
            let mut inode = Inode::default();
            inode.write(0, &[1; 3 * SECTOR]);
            let layer = inode.begin_sync();
            inode.complete_sync(layer);
            inode.write(SECTOR, &[2; SECTOR]);
            inode.power_loss(PowerLoss::Chance, &mut stream(seed, "disk"));
            assert_eq!(inode.data().len(), 3 * SECTOR);
            assert!(
                inode.data()[..SECTOR]
                    .iter()
                    .chain(&inode.data()[2 * SECTOR..])
                    .all(|b| *b == 1)
            );
            match inode.data()[SECTOR..2 * SECTOR]
                .iter()
                .filter(|b| **b == 2)
                .count()
            {
                0 => lost += 1,
                SECTOR => kept += 1,
                _ => torn += 1,
            }
        }
        assert!(
            kept > 30 && lost > 30 && torn > 30,
            "kept {kept}, lost {lost}, torn {torn}"
        );
    }

    #[test]
    fn power_loss_may_drop_unsynced_tail_but_keeps_synced_head() {
        let mut lengths = std::collections::BTreeSet::new();
        for seed in 0..100 {
            let mut inode = Inode::default();
            inode.write(0, b"head");
            let layer = inode.begin_sync();
            inode.complete_sync(layer);
            inode.write(4, &[9; 2000]);
            inode.power_loss(PowerLoss::Chance, &mut stream(seed, "disk"));
            assert_eq!(&inode.data()[..4], b"head", "seed {seed}");
            lengths.insert(inode.data().len());
        }
        assert!(
            lengths.contains(&4) && lengths.contains(&2004) && lengths.len() > 5,
            "{lengths:?}"
        );
    }

    #[test]
    fn sparse_extension_reads_as_zeros_and_needs_a_sync() {
        let lengths = |synced: bool| -> BTreeSet<usize> {
            let length = |seed| {
                let mut inode = Inode::default();
                inode.write(0, b"head");
                let layer = inode.begin_sync();
                inode.complete_sync(layer);
                inode.resize_sparse(1 << 40);
                assert_eq!(inode.read(2, 4), b"ad\0\0");
                if synced {
                    let layer = inode.begin_sync();
                    inode.complete_sync(layer);
                }
                inode.power_loss(PowerLoss::Chance, &mut stream(seed, "disk"));
                inode.len()
            };
            (0..40).map(length).collect()
        };
        assert_eq!(lengths(false), [4, 1 << 40].into());
        assert_eq!(lengths(true), [1 << 40].into());
    }

    #[test]
    fn atomic_sectors_are_kept_or_lost_but_never_torn() {
        let new_bytes = |seed| {
            let mut inode = Inode {
                atomic_sectors: true,
                ..Inode::default()
            };
            inode.write(0, &[1; 2 * SECTOR]);
            let layer = inode.begin_sync();
            inode.complete_sync(layer);
            inode.write(0, &[2; 2 * SECTOR]);
            inode.power_loss(PowerLoss::Torn, &mut stream(seed, "disk"));
            inode.data().iter().filter(|byte| **byte == 2).count()
        };
        let counts: BTreeSet<usize> = (0..60).map(new_bytes).collect();
        assert_eq!(counts, [0, SECTOR, 2 * SECTOR].into());
    }

    #[test]
    fn sync_covers_only_earlier_writes() {
        let fates: std::collections::BTreeSet<u8> = (0..100)
            .map(|seed| {
                let mut inode = Inode::default();
                inode.write(0, &[1]);
                let layer = inode.begin_sync();
                inode.write(0, &[2]);
                inode.complete_sync(layer);
                inode.power_loss(PowerLoss::Chance, &mut stream(seed, "disk"));
                inode.data()[0]
            })
            .collect();
        assert_eq!(fates.into_iter().collect::<Vec<_>>(), [1, 2]);
    }

    #[test]
    fn an_unsynced_truncation_is_kept_or_lost_as_a_whole() {
        let lengths: std::collections::BTreeSet<usize> = (0..100)
            .map(|seed| {
                let mut inode = Inode::default();
                inode.write(0, &[1; 5000]);
                let layer = inode.begin_sync();
                inode.complete_sync(layer);
                inode.truncate(700);
                inode.power_loss(PowerLoss::Chance, &mut stream(seed, "disk"));
                assert!(
                    inode.data().iter().all(|b| *b == 1),
                    "seed {seed}: the synced data has a hole"
                );
                inode.data().len()
            })
            .collect();
        assert_eq!(lengths.into_iter().collect::<Vec<_>>(), [700, 5000]);
    }

    #[test]
    fn data_of_failed_sync_is_durable_only_after_rewrite() {
        let contents = |rewritten: bool| {
            let all = (0..60).map(|seed| {
                let mut inode = Inode::default();
                inode.write(0, &[1; SECTOR]);
                let layer = inode.begin_sync();
                inode.complete_sync(layer);
                inode.write(0, &[2; SECTOR]);
                let layer = inode.begin_sync();
                inode.fail_sync(layer);
                if rewritten {
                    inode.write(0, &[2; SECTOR]);
                }
                // This sync succeeds, but only writes dirty sectors. Without the rewrite there are
                // none.
                let layer = inode.begin_sync();
                inode.complete_sync(layer);
                assert_eq!(
                    inode.data(),
                    [2; SECTOR],
                    "the cache must still hold the new data"
                );
                inode.power_loss(PowerLoss::Chance, &mut stream(seed, "disk"));
                inode.data()[0]
            });
            all.collect::<std::collections::BTreeSet<u8>>()
                .into_iter()
                .collect::<Vec<_>>()
        };
        assert_eq!(contents(false), [1, 2]);
        assert_eq!(contents(true), [2]);
    }

    #[test]
    fn misdirected_write_appears_after_power_loss_unless_rewritten() {
        for again in [false, true] {
            let mut inode = Inode::default();
            inode.write(0, &[1; 4 * SECTOR]);
            let layer = inode.begin_sync();
            inode.complete_sync(layer);
            inode.write(SECTOR, &[2; SECTOR]);
            let layer = inode.begin_sync();
            assert!(inode.misdirect_sync(layer, 2));
            assert_eq!(
                inode.data()[SECTOR],
                2,
                "the cache must hide the misdirected write"
            );
            if again {
                inode.write(SECTOR, &[2; 3 * SECTOR]);
                let layer = inode.begin_sync();
                inode.complete_sync(layer);
                assert!(inode.is_clean());
            }
            inode.power_loss(PowerLoss::Everything, &mut stream(1, "disk"));
            let sectors: Vec<u8> = inode.data().chunks(SECTOR).map(|s| s[0]).collect();
            assert_eq!(sectors, if again { [1, 2, 2, 2] } else { [1, 1, 1, 2] });
        }
    }

    #[test]
    fn a_power_loss_can_lose_or_tear_everything_that_was_not_synced() {
        for seed in 0..50 {
            let after = |mode| {
                let mut inode = Inode::default();
                inode.write(0, &[1; 2 * SECTOR]);
                let layer = inode.begin_sync();
                inode.complete_sync(layer);
                inode.write(SECTOR, &[2; 3 * SECTOR]);
                inode.power_loss(mode, &mut stream(seed, "disk"));
                inode.data().to_vec()
            };
            assert_eq!(after(PowerLoss::Everything), [1; 2 * SECTOR]);
            let torn = after(PowerLoss::Torn);
            assert!(
                torn[SECTOR..2 * SECTOR].is_sorted_by(|a, b| a >= b),
                "a torn sector must hold new bytes followed by old ones"
            );
        }
    }

    #[test]
    fn flips_bits_in_nonzero_sectors_and_cuts_tail() {
        let mut inode = Inode::default();
        inode.truncate(8 * SECTOR);
        inode.write(3 * SECTOR, &[7; 100]);
        assert_eq!(inode.flip_bits(1, &mut stream(1, "disk")), 1);
        let flipped: Vec<usize> = (0..8 * SECTOR)
            .filter(|at| {
                inode.data()[*at]
                    != if (3 * SECTOR..3 * SECTOR + 100).contains(at) {
                        7
                    } else {
                        0
                    }
            })
            .collect();
        assert!(
            flipped.len() == 1 && flipped[0] / SECTOR == 3,
            "expected one flip in the only non-zero sector, found {flipped:?}"
        );
        assert_eq!(
            (inode.cut_tail(SECTOR + 1), inode.data().len()),
            (SECTOR + 1, 7 * SECTOR - 1)
        );
        assert_eq!(inode.cut_tail(1 << 20), 7 * SECTOR - 1);
    }
}
