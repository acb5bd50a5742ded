//! The encoding of one log record, in little-endian order.
//!
//! ```text
//!   length u32 | crc32c u32 | offset u48 | length check u16 | durable u64 | kind u8 | payload | end u32
//! ```
//!
//! `length` counts the bytes between the checksum and the end mark. The checksum covers those bytes
//! and the segment's sequence number, which exposes stale records. `offset` exposes misplaced
//! records. The end mark has no zero byte, so its presence shows that the record was written to its
//! end.
//!
//! The length check shows whether `length`, and therefore the position of the end mark, can be
//! trusted in a record whose checksum is wrong. It is zero in segments of format 2.

use crate::pb::{internal::SegmentHead, raft as pb};
use bytes::Bytes;
use prost::Message;

/// A record in the write-ahead log.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Record {
    /// The first record of a segment.
    Head(SegmentHead),
    /// Raft's hard state: the current term and vote.
    Vote(pb::VoteState),
    /// A log entry.
    Entry(pb::Entry),
    /// Removes all entries after this index, or all entries if `None`.
    Truncate { after: Option<u64> },
    /// Removes all entries up to this one, because a snapshot covers them.
    Purge(pb::LogId),
    /// Marks all entries up to this one as committed.
    Committed(pb::LogId),
}

/// The total length in bytes of a record's fields between its checksum and its payload.
const BODY_HEADER_LEN: usize = 6 + 2 + 8 + 1;

/// The number of bytes from the start of a record to the end of its length check.
pub(super) const LENGTH_CHECK_END: usize = 4 + 4 + 6 + 2;

/// Selects the 48 bits of an offset that a record stores.
const OFFSET_MASK: u64 = (1 << 48) - 1;

/// The bytes that end every record.
pub(super) const END_MARK: [u8; 4] = [0xa5, 0x5c, 0xe7, 0x3d];

/// The maximum length of a record, in bytes. It is well above the 1.5 MiB limit on client requests.
const LENGTH_MAX: u32 = 16 << 20;

/// The way in which records are validated during recovery.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Validation {
    /// Verifies the checksum and the end mark.
    Checksum,
    /// Accepts anything that decodes. Used by a planted bug.
    Skip,
}

fn checksum(sequence: u64, body: &[u8]) -> u32 {
    crc32c::crc32c_append(crc32c::crc32c(&sequence.to_le_bytes()), body)
}

/// Returns the length check for a `length` field. Its last byte has at least two bits set, so it is
/// non-zero once written, even after a bit flip.
fn length_check(length: &[u8]) -> [u8; 2] {
    (crc32c::crc32c(length) as u16 | 0xc000).to_le_bytes()
}

/// A valid record and its position in the segment.
pub(super) struct DecodedRecord {
    pub(super) record: Record,
    /// The position in the segment at which the record was meant to be written, as stored in the
    /// record itself.
    pub(super) offset: u64,
    /// The number of bytes of the segment that were durable when the record was written.
    pub(super) durable: u64,
    /// The offset of the next record.
    pub(super) next: usize,
}

impl Record {
    fn kind(&self) -> u8 {
        match self {
            Record::Head(_) => 1,
            Record::Vote(_) => 2,
            Record::Entry(_) => 3,
            Record::Truncate { .. } => 4,
            Record::Purge(_) => 5,
            Record::Committed(_) => 6,
        }
    }

    /// Encodes this record, to be written at `offset` in the segment numbered `sequence`. `durable`
    /// is the number of bytes of that segment that are known to be on disk.
    pub(super) fn encode(&self, sequence: u64, offset: u64, durable: u64) -> Vec<u8> {
        let payload = if let Record::Entry(entry) = self {
            entry.encoded_len()
        } else {
            32
        };
        let mut out = Vec::with_capacity(8 + BODY_HEADER_LEN + payload + END_MARK.len());
        // Put the sequence number where the length and checksum will go, so that one pass over the
        // buffer computes the same value as `checksum`.
        out.extend_from_slice(&sequence.to_le_bytes());
        out.extend_from_slice(&offset.to_le_bytes());
        out.extend_from_slice(&durable.to_le_bytes());
        out.push(self.kind());
        let infallible = "encoding into a Vec cannot fail";
        match self {
            Record::Head(head) => head.encode(&mut out).expect(infallible),
            Record::Vote(vote) => vote.encode(&mut out).expect(infallible),
            Record::Entry(entry) => entry.encode_raw(&mut out),
            Record::Truncate { after: Some(after) } => out.extend_from_slice(&after.to_le_bytes()),
            Record::Truncate { after: None } => {}
            Record::Purge(id) | Record::Committed(id) => id.encode(&mut out).expect(infallible),
        }
        let length = (out.len() - 8) as u32;
        out[LENGTH_CHECK_END - 2..LENGTH_CHECK_END]
            .copy_from_slice(&length_check(&length.to_le_bytes()));
        let sum = crc32c::crc32c(&out);
        out[..4].copy_from_slice(&length.to_le_bytes());
        out[4..8].copy_from_slice(&sum.to_le_bytes());
        out.extend_from_slice(&END_MARK);
        out
    }

    /// Returns the total size in bytes of the record at `offset`, according to its length field.
    /// Returns `None` if that field is missing or out of range.
    pub(super) fn claimed_len(stream: &[u8], offset: usize) -> Option<usize> {
        let length = u32::from_le_bytes(stream.get(offset..offset + 4)?.try_into().ok()?);
        ((length as usize) >= BODY_HEADER_LEN && length <= LENGTH_MAX)
            .then(|| 8 + length as usize + END_MARK.len())
    }

    /// Returns whether the record at `offset` has a length check that contradicts its length.
    pub(super) fn fails_length_check(stream: &[u8], offset: usize) -> bool {
        stream
            .get(offset..offset + LENGTH_CHECK_END)
            .is_some_and(|header| {
                let check = &header[LENGTH_CHECK_END - 2..];
                check[1] != 0 && check != length_check(&header[..4])
            })
    }

    /// Decodes the record at `offset`, if it is valid. Does not check the offset stored in the
    /// record.
    pub(super) fn decode(
        sequence: u64,
        stream: &[u8],
        offset: usize,
        validation: Validation,
    ) -> Option<DecodedRecord> {
        let all = stream.get(offset..offset + Record::claimed_len(stream, offset)?)?;
        let sum = u32::from_le_bytes(all[4..8].try_into().ok()?);
        let body = &all[8..all.len() - END_MARK.len()];
        let claimed_offset = u64::from_le_bytes(body[..8].try_into().ok()?) & OFFSET_MASK;
        let durable = u64::from_le_bytes(body[8..16].try_into().ok()?);
        // Do the cheap checks first, because the search after a broken record tries every offset.
        if !(1..=6).contains(&body[16]) || durable > claimed_offset {
            return None;
        }
        if validation == Validation::Checksum
            && (!all.ends_with(&END_MARK) || checksum(sequence, body) != sum)
        {
            return None;
        }
        let payload = &body[BODY_HEADER_LEN..];
        let record = match body[16] {
            1 => Record::Head(SegmentHead::decode(payload).ok()?),
            2 => Record::Vote(pb::VoteState::decode(payload).ok()?),
            3 => Record::Entry(pb::Entry::decode(Bytes::copy_from_slice(payload)).ok()?),
            4 if payload.is_empty() => Record::Truncate { after: None },
            4 => Record::Truncate {
                after: Some(u64::from_le_bytes(payload.try_into().ok()?)),
            },
            5 => Record::Purge(pb::LogId::decode(payload).ok()?),
            6 => Record::Committed(pb::LogId::decode(payload).ok()?),
            _ => return None,
        };
        Some(DecodedRecord {
            record,
            offset: claimed_offset,
            durable,
            next: offset + all.len(),
        })
    }
}
