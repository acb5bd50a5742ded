//! Finds the operations that a power loss undid, by comparing a file before and after it.

use super::{
    Inode,
    flush::Coverage,
    layer::{Layer, OldSectors},
    operations::Operation,
};
use crate::disk::SECTOR;
use squall_history::{FileChange, LossCause, LostOperation, SimTime};
use std::{ops::Range, sync::Arc};

/// A file on both sides of a power loss.
pub(crate) struct Comparison<'f> {
    pub(crate) path: &'f str,
    pub(crate) before: &'f Inode,
    pub(crate) after: &'f Inode,
    /// The number of truncations that were undone, which are the latest ones.
    pub(crate) lost_truncations: usize,
    /// The file's syncs that were in flight, each with its start.
    pub(crate) syncs: Vec<(SimTime, &'f Coverage)>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Survival {
    Whole,
    Part,
    Nothing,
}

impl Inode {
    /// Notes that the file no longer has the path under which it was changed.
    pub(crate) fn note_rename(&mut self, from: &str) {
        let from = Arc::<str>::from(from);
        let lists = self.layers.iter_mut().map(|layer| &mut layer.operations);
        for list in lists.chain([&mut self.failed_operations]) {
            for operation in &mut list.0 {
                operation.path.get_or_insert_with(|| from.clone());
            }
        }
    }

    /// Remembers the writes that a sync covers, before it fails. It began at the time `began`.
    pub(crate) fn note_failing_sync(&mut self, coverage: &Coverage, began: SimTime) {
        let is_damaged = |it: &Operation| self.failed.range(it.sectors()).next().is_some();
        self.failed_operations.0.retain(is_damaged);
        for layer in &self.layers {
            let is_covered = |it: &&Operation| it.writes_data() && coverage.includes(layer, it);
            for operation in layer.operations.0.iter().filter(is_covered) {
                self.failed_operations.push(Operation {
                    failed_sync: Some(began),
                    ..operation.clone()
                });
            }
        }
    }
}

impl Comparison<'_> {
    /// Returns the operations that did not survive intact, oldest first.
    pub(crate) fn lost_operations(&self) -> Vec<LostOperation> {
        let failed = self.before.failed_operations.0.iter().map(|it| (it, 0));
        let layers = self.before.layers.iter().zip(1..);
        let pending =
            layers.flat_map(|(layer, depth)| layer.operations.0.iter().map(move |it| (it, depth)));
        let lost = |(operation, depth)| {
            let (earlier, later) = self.before.layers.split_at(depth);
            let survival = self.survival(operation, earlier, later);
            (survival != Survival::Whole)
                .then(|| self.describe(operation, earlier.last(), survival))
        };
        let others = failed.chain(pending).filter_map(lost);
        self.lost_uncommitted_truncations().chain(others).collect()
    }

    fn lost_uncommitted_truncations(&self) -> impl Iterator<Item = LostOperation> {
        let is_cut = |layer: &&Layer| layer.truncation.is_some();
        let pending = self.before.layers.iter().filter(is_cut).count();
        let cuts = Vec::from_iter(self.before.uncommitted.iter().filter(is_cut));
        let surviving = (cuts.len() + pending).saturating_sub(self.lost_truncations);
        let lost = cuts
            .into_iter()
            .skip(surviving)
            .flat_map(|it| &it.operations.0);
        lost.map(|operation| self.describe(operation, None, Survival::Nothing))
    }

    /// Returns what is left of an operation. It belongs to the last of the `earlier` layers, or to a
    /// failed sync if there are none. Bytes that the program later truncated do not count.
    fn survival(&self, operation: &Operation, earlier: &[Layer], later: &[Layer]) -> Survival {
        let cuts = later
            .iter()
            .filter_map(|it| Some(it.truncation.as_ref()?.len));
        let bytes = operation.bytes.start..cuts.clone().fold(operation.bytes.end, usize::min);
        if !operation.writes_data() {
            let is_lost = match operation.call {
                FileChange::Truncate => {
                    earlier.last().is_some_and(|own| own.truncation.is_some())
                        && cuts.count() < self.lost_truncations
                }
                _ => !bytes.is_empty() && self.after.len() < bytes.end.min(self.before.len()),
            };
            return if is_lost {
                Survival::Nothing
            } else {
                Survival::Whole
            };
        }
        let dirty = earlier
            .last()
            .map_or(&self.before.failed, |own| &own.before);
        let end = bytes.end.min(self.before.len());
        dirty
            .range(operation.sectors())
            .map(|(n, _)| bytes.start.max(n * SECTOR)..end.min((n + 1) * SECTOR))
            .filter(|piece| !piece.is_empty())
            .filter_map(|piece| self.survival_in_sector(&piece, earlier, later))
            .reduce(|a, b| if a == b { a } else { Survival::Part })
            .unwrap_or(Survival::Whole)
    }

    /// Like [`Self::survival`], for written bytes within one sector. Returns `None` if the write did
    /// not change them.
    fn survival_in_sector(
        &self,
        piece: &Range<usize>,
        earlier: &[Layer],
        later: &[Layer],
    ) -> Option<Survival> {
        let found = part(&self.after.data, 0, piece);
        let (sector, start) = (piece.start / SECTOR, piece.start / SECTOR * SECTOR);
        let is_in = |old: &OldSectors| {
            old.get(&sector)
                .is_some_and(|old| part(&old.bytes, start, piece) == found)
        };
        let precedes = |layer: &Layer| match &layer.truncation {
            Some(cut) => cut.len <= piece.start && part(&cut.tail, cut.len, piece) == found,
            None => is_in(&layer.before),
        };
        let is_new = piece.end <= self.after.len()
            && (part(&self.before.data, 0, piece) == found || later.iter().any(precedes));
        let is_old = self.after.len() <= piece.start
            || is_in(&self.before.failed)
            || earlier.iter().any(precedes);
        match (is_new, is_old) {
            (true, true) => None,
            (true, false) => Some(Survival::Whole),
            (false, true) => Some(Survival::Nothing),
            (false, false) => Some(Survival::Part),
        }
    }

    fn describe(
        &self,
        operation: &Operation,
        layer: Option<&Layer>,
        survival: Survival,
    ) -> LostOperation {
        let path = operation.path.as_deref().unwrap_or(self.path);
        let mut lost = LostOperation::new(operation.at, operation.call, path.to_string());
        (lost.last, lost.count) = (operation.last, operation.count);
        lost.renamed_to = (path != self.path).then(|| self.path.to_string());
        lost.offset = operation
            .writes_data()
            .then_some(operation.bytes.start as u64);
        lost.length = Some(operation.bytes.end as u64 - lost.offset.unwrap_or(0));
        lost.torn = survival == Survival::Part;
        let mut syncs = self.syncs.iter();
        let incomplete =
            syncs.find(|(_, sync)| layer.is_some_and(|it| sync.includes(it, operation)));
        (lost.cause, lost.sync) = match (operation.failed_sync, incomplete) {
            (Some(began), _) => (LossCause::SyncFailed, Some(began)),
            (None, Some((began, _))) => (LossCause::SyncIncomplete, Some(*began)),
            (None, None) => (LossCause::NotSynced, self.before.last_sync),
        };
        lost
    }
}

/// Returns the `piece` of a file from `data`, which starts at the offset `start`. Trailing zeros are
/// left out, because a file need not store them.
fn part<'d>(data: &'d [u8], start: usize, piece: &Range<usize>) -> &'d [u8] {
    let [from, to] = [piece.start, piece.end].map(|at| (at - start).min(data.len()));
    let last = data[from..to].iter().rposition(|byte| *byte != 0);
    &data[from..last.map_or(from, |last| from + last + 1)]
}
