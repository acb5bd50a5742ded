//! The effect of a power loss on the contents of a file.

use super::{Inode, choices::Loss, holes::Holes, layer::Layer};
use crate::disk::{BLOCK, SECTOR};
use squall_history::SimTime;
use std::{
    collections::{BTreeMap, BTreeSet},
    mem::take,
};

/// The part of a file that lies beyond a truncation which survives.
struct Tail {
    offset: usize,
    bytes: Vec<u8>,
    padded_len: usize,
    /// The first block beyond the truncation, and the unwritten ones from there on.
    unwritten: (usize, Holes),
}

/// The damage that failed syncs have left in a file.
#[derive(Default)]
struct Failures {
    layer: Layer,
    stranded: BTreeSet<usize>,
}

/// The surviving part of the writes between two truncations.
#[derive(Default)]
struct Survivors {
    /// The length of each changed sector.
    lengths: BTreeMap<usize, usize>,
    /// On ext4, whether the first write to each block was committed. That needs all of its data to be
    /// durable, so the block is never torn.
    first_writes: BTreeMap<usize, bool>,
}

impl Inode {
    /// Applies a power loss to the file, and returns the number of truncations that it undid.
    pub(crate) fn power_loss(&mut self, loss: &mut Loss<'_>) -> usize {
        self.sync_error = None;
        self.failed_operations.0.clear();
        self.writes_on_close = false;
        if loss.guarantees.journaled_names {
            self.commit_length_before(loss.durable_names);
        }
        let has_failures = !self.is_clean();
        // The failed writes followed any truncation that their sync did not commit.
        let failed_after = self
            .uncommitted
            .iter()
            .rposition(|it| it.truncation.is_some());
        self.layers.splice(..0, take(&mut self.uncommitted));
        let truncations = self
            .layers
            .iter()
            .filter(|it| it.truncation.is_some())
            .count();
        let surviving = self.lose_cache(failed_after, loss);
        // XFS can record a greater length before it has written the zeros that replace these bytes.
        if let Some(cut) = self.cut_block.take()
            && !loss.guarantees.journaled_names
            && surviving == 0
            && loss.reorders(1, 4)
        {
            for (byte, old) in self.data.iter_mut().skip(cut.offset).zip(cut.bytes) {
                *byte = old;
            }
        }
        self.clip_holes();
        let mut overwritten = take(&mut self.stray);
        for (n, before) in take(&mut self.misplaced) {
            let mut whole = before.bytes;
            whole.resize(SECTOR, 0);
            overwritten.entry(n).or_insert(whole);
        }
        for (n, bytes) in overwritten {
            let sector = self.sector_mut(n);
            sector.copy_from_slice(&bytes[..sector.len()]);
        }
        if has_failures {
            self.mark_data_as_written();
        }
        truncations - surviving
    }

    /// Returns the file as it is after a power loss that all of its changes survive.
    pub(crate) fn into_durable(mut self) -> Inode {
        self.write_back(SimTime::MAX);
        self.cancel_failures();
        Inode {
            data: self.data,
            padded_len: self.padded_len,
            holes: self.holes,
            unwritten: self.unwritten,
            positions: self.positions,
            syncs: self.syncs,
            last_sync: self.last_sync,
            handles: self.handles,
            ..Inode::default()
        }
    }

    /// Works back through the layers. Truncations survive in order. One that is lost takes the later
    /// writes beyond it along, and one that survives hides the earlier contents there. Returns the
    /// number that survive. The writes of failed syncs follow the layer `failed_after`, if any.
    fn lose_cache(&mut self, failed_after: Option<usize>, loss: &mut Loss<'_>) -> usize {
        let (mut tails, mut holes) = (Vec::new(), None::<Holes>);
        while let Some(at) = self
            .layers
            .iter()
            .rposition(|layer| layer.truncation.is_some())
        {
            let later = self.layers.split_off(at + 1);
            let failures = (failed_after == Some(at)).then(|| self.take_failures());
            self.lose_writes(failures.unwrap_or_default(), later, loss);
            let layer = self.layers.remove(at);
            if let Some(truncation) = &layer.truncation
                && (!tails.is_empty() || !loss.loses_resize())
            {
                let offset = truncation.len.min(self.data.len());
                let beyond = truncation.len.div_ceil(BLOCK);
                tails.push(Tail {
                    offset,
                    bytes: self.data[offset..].to_vec(),
                    padded_len: self.padded_len,
                    unwritten: (beyond, self.unwritten.take(beyond..usize::MAX)),
                });
                holes.get_or_insert_with(|| take(&mut self.holes));
            }
            if tails.is_empty() && layer.is_being_written(self.syncs) && loss.reorders(1, 2) {
                self.undo_truncation_but_keep_last_block(layer)
            } else {
                self.undo_truncation(layer)
            }
        }
        let (failures, layers) = (self.take_failures(), take(&mut self.layers));
        self.lose_writes(failures, layers, loss);
        let surviving = tails.len();
        for tail in tails.into_iter().rev() {
            self.data.resize(tail.offset, 0);
            self.data.extend(tail.bytes);
            self.padded_len = tail.padded_len;
            let (beyond, unwritten) = tail.unwritten;
            self.unwritten.replace_from(beyond, unwritten);
            // Later writes to the block that was cut need its first one.
            if let Some(cut) = beyond.checked_sub(1)
                && loss.guarantees.is_ext4()
                && self.unwritten.contains(cut)
            {
                self.block_mut(cut).fill(0);
            }
        }
        if let Some(holes) = holes {
            self.holes = holes;
        }
        surviving
    }

    fn take_failures(&mut self) -> Failures {
        let mut layer = Layer::default();
        for block in self.failed.keys().map(|n| n * SECTOR / BLOCK) {
            layer
                .first_writes
                .extend(self.unwritten.take(block..block + 1));
        }
        layer.before = take(&mut self.failed);
        let stranded = take(&mut self.stranded);
        Failures { layer, stranded }
    }

    /// Restores what the truncation in `layer` removed, in place of anything written there since.
    pub(super) fn undo_truncation(&mut self, layer: Layer) {
        let truncation = layer.truncation.expect("the layer must be a truncation");
        self.data.truncate(truncation.len);
        if !truncation.tail.is_empty() {
            self.data.resize(truncation.len, 0);
            self.data.extend(truncation.tail);
        }
        self.padded_len = layer.padded_len_before.unwrap_or(self.padded_len);
        let beyond = truncation.len.div_ceil(BLOCK);
        self.holes.replace_from(beyond, truncation.holes);
        self.unwritten.replace_from(beyond, truncation.unwritten);
    }

    /// Like [`Inode::undo_truncation`], if the block in which the file then ended has been written
    /// in place. The rest of that block has the later data, or zeros.
    fn undo_truncation_but_keep_last_block(&mut self, layer: Layer) {
        let len = layer.truncation.as_ref().map_or(0, |it| it.len);
        let rest = len.next_multiple_of(BLOCK) - len;
        let later = self.read(len, rest);
        self.undo_truncation(layer);
        let new = later.into_iter().chain(std::iter::repeat(0)).take(rest);
        for (byte, new) in self.data.iter_mut().skip(len).zip(new) {
            *byte = new;
        }
    }

    /// Keeps, loses or tears each sector of `layers`, which have no truncation, and then of `failures`.
    fn lose_writes(&mut self, failures: Failures, layers: Vec<Layer>, loss: &mut Loss<'_>) {
        let stored = layers
            .first()
            .map_or(self.data.len(), |oldest| oldest.stored_before);
        let recorded = self.draw_recorded_length(&layers, loss);
        let operations = layers.iter().flat_map(|layer| &layer.operations.0);
        let sizes = Vec::from_iter(operations.filter(|it| it.grows).map(|it| it.bytes.end));
        let last_failed = failures.layer.before.last_key_value();
        let failed_end = last_failed.map_or(0, |(n, _)| (n + 1) * SECTOR);
        let mut survivors = Survivors::default();
        for layer in layers
            .into_iter()
            .rev()
            .chain([failures.layer])
            .filter(|layer| !layer.is_empty())
        {
            self.lose_layer(layer, &mut survivors, loss);
        }
        // Writeback extends a file on ext4 from the front, and elsewhere in any order.
        let (mut zeros_end, mut end) = if loss.guarantees.journaled_names {
            let durable = stored.max(self.padded_len);
            (
                durable,
                loss.surviving_prefix(durable, self.data.len(), &sizes),
            )
        } else {
            (usize::MAX, last_surviving_byte(stored, &survivors.lengths))
        };
        if let Some(recorded) = recorded {
            (zeros_end, end) = (recorded.written_from, recorded.len);
            self.padded_len = if end > self.data.len() {
                end
            } else {
                self.padded_len.min(end)
            };
        }
        self.data.truncate(end);
        let zeros_end = zeros_end.max(failed_end);
        for (n, len) in survivors.lengths {
            let zeros = n * SECTOR + len..((n + 1) * SECTOR).min(zeros_end).min(self.data.len());
            self.data.get_mut(zeros).unwrap_or_default().fill(0);
        }
        let first_writes = survivors.first_writes.into_iter();
        let absent = first_writes.filter_map(|(block, is_kept)| {
            (!is_kept && block * BLOCK < zeros_end).then_some(block)
        });
        for block in absent.chain(failures.stranded) {
            self.block_mut(block).fill(0);
            self.unwritten.insert(block);
        }
    }

    /// Restores some old contents from `layer`, and adds its sectors to `survivors`.
    fn lose_layer(&mut self, layer: Layer, survivors: &mut Survivors, loss: &mut Loss<'_>) {
        let loses_resize = loss.loses_resize();
        if let Some(before) = layer.padded_len_before.filter(|_| loses_resize) {
            self.padded_len = before;
        }
        for (n, old) in layer.before {
            let sector = self.sector_mut(n);
            let len = survivors.lengths.entry(n).or_insert(sector.len());
            let kept = loss.surviving_bytes(&old, *len, loses_resize);
            let block = n * SECTOR / BLOCK;
            if loss.guarantees.is_ext4() && layer.first_writes.contains(block) {
                survivors.first_writes.entry(block).or_insert(kept > 0);
            }
            if survivors.first_writes.contains_key(&block) {
                continue;
            }
            let restored = old.bytes.get(kept..).unwrap_or_default();
            *len = kept + restored.len();
            sector[kept..*len].copy_from_slice(restored);
        }
    }
}

/// Returns the end of a file that had `stored` bytes, given the `lengths` of its changed sectors.
fn last_surviving_byte(stored: usize, lengths: &BTreeMap<usize, usize>) -> usize {
    let unchanged = (0..stored.div_ceil(SECTOR)).rfind(|n| !lengths.contains_key(n));
    let changed = lengths.iter().rfind(|(_, len)| **len > 0);
    let end = unchanged.map_or(0, |n| stored.min((n + 1) * SECTOR));
    end.max(changed.map_or(0, |(n, len)| n * SECTOR + len))
}
