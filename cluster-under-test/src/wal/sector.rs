//! Splits the record stream into sectors, each ending in a guard that identifies its position.
//!
//! ```text
//!   sector   508 bytes of the record stream | guard: 4 non-zero bytes, a hash of (segment, sector)
//! ```
//!
//! The guard is written together with the sector's last payload byte. A complete guard therefore
//! means a complete sector. A torn sector has a partial guard or none, and a misdirected write
//! leaves the wrong guard.

/// The sector size in bytes. A disk writes a sector atomically unless it loses power.
pub(super) const SECTOR: usize = 512;

const GUARD: usize = 4;

/// The number of bytes of record data in a sector, excluding the guard at its end.
const PAYLOAD: usize = SECTOR - GUARD;

fn guard(sequence: u64, sector: u64) -> [u8; GUARD] {
    let sum = crc32c::crc32c_append(
        crc32c::crc32c(&sequence.to_le_bytes()),
        &sector.to_le_bytes(),
    );
    sum.to_le_bytes().map(|byte| byte | 1)
}

/// Returns whether all bytes are zero. Compares a sector at a time for speed, because most of a
/// segment is empty.
pub(super) fn is_zero(bytes: &[u8]) -> bool {
    bytes
        .chunks(SECTOR)
        .all(|chunk| *chunk == [0; SECTOR][..chunk.len()])
}

/// Converts an offset in the record stream to an offset in the file.
pub(super) fn file_offset(at: u64) -> u64 {
    let payload = PAYLOAD as u64;
    at / payload * SECTOR as u64 + at % payload
}

/// Returns the number of bytes of record data that fit in a file of `file` bytes.
pub(super) fn stream_capacity(file: u64) -> u64 {
    file / SECTOR as u64 * PAYLOAD as u64
}

/// Returns the file length needed to hold `stream` bytes of record data.
pub(super) fn file_len_for(stream: u64) -> u64 {
    stream.div_ceil(PAYLOAD as u64) * SECTOR as u64
}

/// Returns `bytes` with a guard (a hash of the sector's position) inserted at each sector end.
/// `bytes` start at offset `at` in the record stream, and the result must be written at
/// `file_offset(at)`.
pub(super) fn add_guards(sequence: u64, at: u64, bytes: &[u8]) -> Vec<u8> {
    let mut wrapped = Vec::with_capacity(bytes.len() + (bytes.len() / PAYLOAD + 1) * GUARD);
    let (mut at, mut rest) = (at as usize, bytes);
    while !rest.is_empty() {
        let (now, later) = rest.split_at(rest.len().min(PAYLOAD - at % PAYLOAD));
        wrapped.extend_from_slice(now);
        (at, rest) = (at + now.len(), later);
        if at % PAYLOAD == 0 {
            wrapped.extend_from_slice(&guard(sequence, (at / PAYLOAD - 1) as u64));
        }
    }
    wrapped
}

/// The state of a sector, judged by its guard: the last four bytes, which hold a hash of the
/// sector's position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Guard {
    /// The sector is all zeros.
    Empty,
    /// The sector was written completely, at the right position.
    Complete,
    /// The sector is partly filled or torn.
    Partial,
    /// The sector was written to the wrong position, or is damaged.
    Foreign,
}

/// Returns a segment file's record data without the guard at the end of each sector, and the state
/// of each sector.
pub(super) fn strip_guards(sequence: u64, file: &[u8]) -> (Vec<u8>, Vec<Guard>) {
    let (mut stream, mut guards) = (
        Vec::with_capacity(file.len()),
        Vec::with_capacity(file.len() / SECTOR),
    );
    for (n, sector) in file.chunks(SECTOR).enumerate() {
        let (payload, found) = sector.split_at(sector.len().min(PAYLOAD));
        let expected = guard(sequence, n as u64);
        let written = found
            .iter()
            .position(|byte| *byte == 0)
            .unwrap_or(found.len());
        let is_prefix = found[..written] == expected[..written]
            && found[written..].iter().all(|byte| *byte == 0);
        guards.push(if !is_prefix {
            Guard::Foreign
        } else if written == GUARD {
            Guard::Complete
        } else if written == 0 && is_zero(payload) {
            Guard::Empty
        } else {
            Guard::Partial
        });
        stream.extend_from_slice(payload);
    }
    (stream, guards)
}

/// Returns the index of the sector that contains this stream offset.
pub(super) fn sector_of(at: usize) -> usize {
    at / PAYLOAD
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn incremental_writes_round_trip() {
        let bytes: Vec<u8> = (0..3_000u32).map(|i| (i % 251) as u8 + 1).collect();
        let mut file = vec![0; file_len_for(4_000) as usize];
        let mut at = 0;
        for step in [1, 507, 508, 509, 3, 1_000, 472] {
            let wrapped = add_guards(9, at as u64, &bytes[at..at + step]);
            let from = file_offset(at as u64) as usize;
            file[from..from + wrapped.len()].copy_from_slice(&wrapped);
            at += step;
        }
        let (stream, guards) = strip_guards(9, &file);
        assert_eq!(
            (&stream[..3_000], stream.len() as u64),
            (&bytes[..], stream_capacity(file.len() as u64))
        );
        assert_eq!(
            guards,
            [
                Guard::Complete,
                Guard::Complete,
                Guard::Complete,
                Guard::Complete,
                Guard::Complete,
                Guard::Partial,
                Guard::Empty,
                Guard::Empty
            ]
        );
        file.copy_within(0..SECTOR, 2 * SECTOR);
        assert_eq!(strip_guards(9, &file).1[2], Guard::Foreign);
        assert_eq!(strip_guards(8, &file).1[0], Guard::Foreign);
    }
}
