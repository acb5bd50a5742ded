//! The lengths that a file system can record for a growing file, independently of its data.

use super::{Inode, choices::Loss, layer::Layer};
use crate::disk::{BLOCK, writeback::EXPIRY};
use squall_effect::PowerLoss;
use squall_history::FileChange;
use std::time::Duration;

/// The time after which ext4 commits its journal without a sync.
const COMMIT_INTERVAL: Duration = Duration::from_secs(5);

/// A length that a commit of the journal made durable before the file was synced.
pub(super) struct RecordedLength {
    pub(super) len: usize,
    /// The offset from which appended data is certain to have been written.
    pub(super) written_from: usize,
}

impl Inode {
    /// Decides whether a commit has recorded one of the lengths that `layers` gave to the file. They
    /// must be its latest changes, and have no truncation.
    pub(super) fn draw_recorded_length(
        &self,
        layers: &[Layer],
        loss: &mut Loss<'_>,
    ) -> Option<RecordedLength> {
        let oldest = layers.first().filter(|_| loss.mode == PowerLoss::Chance)?;
        let padded = layers.iter().find_map(|layer| layer.padded_len_before);
        let durable = oldest.stored_before.max(padded.unwrap_or(self.padded_len));
        let operations = layers.iter().flat_map(|layer| &layer.operations.0);
        let growth = Vec::from_iter(
            operations.filter(|it| it.grows && (durable + 1..=self.len()).contains(&it.bytes.end)),
        );
        // A sync of anything may commit the journal, and so does its timer.
        let since = growth.first()?.at;
        let interval = COMMIT_INTERVAL.as_nanos() as usize;
        let exposure = if loss.last_sync > Some(since) {
            interval
        } else {
            interval.min(loss.now.0.saturating_sub(since.0) as usize)
        };
        if !loss.reorders(exposure, 4 * interval) {
            return None;
        }
        let (earlier, later) = growth.split_at(loss.order_below(growth.len() + 1));
        let previous = earlier.last().map_or(durable, |it| it.bytes.end);
        // The data can also have been written without any new length.
        let Some(last) = later.first() else {
            return Some(RecordedLength {
                len: durable,
                written_from: durable,
            });
        };
        let mut len = last.bytes.end;
        // Writeback can stop after any block of a write.
        let blocks = previous / BLOCK + 1..len.div_ceil(BLOCK);
        if last.writes_data() && !blocks.is_empty() && loss.reorders(1, 2) {
            len = (blocks.start + loss.order_below(blocks.len())) * BLOCK;
        }
        // ext4 delays a new length until it starts to write the data, unless it needs no new block.
        let needs_no_block = |from: usize| from < len && len <= from.next_multiple_of(BLOCK);
        let is_early = |layer: &Layer| {
            layer.is_being_written(self.syncs)
                || layer.since + EXPIRY <= loss.now
                || needs_no_block(layer.stored_before)
        };
        let precedes_data = !loss.guarantees.journaled_names
            || needs_no_block(durable)
            || layers.iter().any(is_early)
            || growth.iter().any(|it| it.call == FileChange::Extend);
        let written_from = if precedes_data { len } else { durable };
        Some(RecordedLength { len, written_from })
    }
}
