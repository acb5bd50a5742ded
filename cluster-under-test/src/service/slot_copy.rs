//! Copies the data of a moving slot to its new Raft group, in pieces that suit the link.
//!
//! Each piece is one command. A piece that fails is sent again, so the copy starts over only if the
//! target group has discarded the earlier pieces.

use super::{Replica, Shards};
use crate::{
    Limit,
    batch_size::BatchSize,
    pb::internal::{Command, SlotPiece, SlotStep, command},
    slot::Slot,
};
use prost::Message as _;
use squall_env::Env;
use std::{collections::VecDeque, time::Duration};
use tonic::Status;

/// The delay before a failed piece is sent again, and between checks for a late one.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// The time per KiB for which a piece may still arrive after its request has first timed out.
const LATE_PER_KIB: Duration = Duration::from_millis(30);

/// Returns the size in bytes of the parts from which pieces are assembled.
pub(super) fn part_bytes<E: Env>() -> usize {
    Limit::SHARD_PIECE_BYTES.get::<E>().min(BatchSize::MIN)
}

/// Removes parts of at most `bytes` in total, but at least one, and joins them into the piece
/// numbered `index`.
fn next_piece(parts: &mut VecDeque<SlotPiece>, index: u32, bytes: usize) -> Option<SlotPiece> {
    let mut piece = parts.pop_front()?;
    let mut length = piece.encoded_len();
    while let Some(part) = parts.pop_front_if(|part| {
        length += part.encoded_len();
        length <= bytes
    }) {
        piece.answers.extend(part.answers);
        piece.versions.extend(part.versions);
    }
    // The number of pieces is not known yet. The target only needs to recognize the last one.
    (piece.index, piece.count) = (index, index + 1 + parts.len() as u32);
    Some(piece)
}

impl<E: Env> Shards<E> {
    /// Copies the exported `parts` of a slot, by proposing the step `install` with each piece. Fails
    /// if this node stops leading group 0, or if the target group rejects a piece.
    pub(super) async fn copy_slot(
        &self,
        install: &SlotStep,
        parts: Vec<SlotPiece>,
    ) -> Result<(), Status> {
        let target = &self.groups[install.to as usize];
        let mut whole = parts[0].whole;
        if parts.len() > 1 {
            // Another attempt may split the data differently, so their pieces must not be mixed.
            let attempt = [self.mover_term()?, E::now().0].map(u64::to_le_bytes);
            whole = crc32c::crc32c_append(whole, attempt.as_flattened());
        }
        let mut size = BatchSize::new(target.election_timeout);
        let (mut parts, mut index) = (VecDeque::from(parts), 0);
        let limit = Limit::SHARD_PIECE_BYTES.get::<E>();
        while let Some(piece) = next_piece(&mut parts, index, size.get().min(limit)) {
            let (began, bytes) = (E::now(), piece.encoded_len());
            self.install_piece(target, install, SlotPiece { whole, ..piece })
                .await?;
            size.record(bytes, E::now().since(began));
            index += 1;
        }
        Ok(())
    }

    /// Proposes one piece until the group `target` has applied it.
    async fn install_piece(
        &self,
        target: &Replica<E>,
        install: &SlotStep,
        piece: SlotPiece,
    ) -> Result<(), Status> {
        let (whole, index) = (piece.whole, piece.index);
        let has_arrived = || {
            let state = target.machine.state();
            state
                .store
                .has_piece(Slot(install.slot as u16), install.epoch, whole, index)
        };
        let mut late = LATE_PER_KIB * (piece.encoded_len() >> 10) as u32;
        let command = Command {
            request: Some(command::Request::SlotStep(SlotStep {
                piece: Some(piece),
                ..install.clone()
            })),
            ..Default::default()
        };
        while !has_arrived() {
            let (began, term) = (E::now(), target.log.vote_term());
            if let Ok(entry) = target.write(command.clone()).await {
                entry.applied.result?;
                break;
            }
            // A piece whose request timed out is probably still on its way, unless the leader has
            // changed. A second copy would only queue behind it.
            let mut resend_at = E::now();
            if resend_at.since(began) >= target.request_timeout {
                resend_at = resend_at + late;
                late *= 2;
            }
            loop {
                E::sleep(RETRY_INTERVAL).await;
                self.mover_term()?;
                if has_arrived() || E::now() >= resend_at || target.log.vote_term() != term {
                    break;
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pb::internal::Version;

    #[test]
    fn pieces_of_any_size_keep_the_order_and_mark_only_the_last() {
        let part = |mod_revision| SlotPiece {
            versions: vec![Version {
                mod_revision,
                value: Some(vec![0; 1000].into()),
                ..Default::default()
            }],
            ..Default::default()
        };
        let mut parts = (1..=7).map(part).collect();
        let pieces = [(0, 2500), (1, 1), (2, 3500), (3, 9000)].map(|(index, bytes)| {
            let piece = next_piece(&mut parts, index, bytes).unwrap();
            let revisions: Vec<_> = piece.versions.iter().map(|v| v.mod_revision).collect();
            (revisions, piece.count == piece.index + 1)
        });
        assert_eq!(
            pieces,
            [
                (vec![1, 2], false),
                (vec![3], false),
                (vec![4, 5, 6], false),
                (vec![7], true)
            ]
        );
        assert_eq!(next_piece(&mut parts, 4, 9000), None);
    }
}
