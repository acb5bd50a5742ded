//! Reads a segment during recovery, and distinguishes a torn tail from corruption.
//!
//! A power loss may keep, lose or tear each unsynced sector, which leaves part of the written data
//! and zeros. It cannot leave a completely written record with a wrong checksum, data at the wrong
//! position, or a shorter file. Those are corruption, even in data that is not known to have been
//! durable.

use super::{
    Record, WalError,
    record::{END_MARK, LENGTH_CHECK_END, Validation},
    sector::{Guard, is_zero, sector_of, strip_guards},
};

/// The valid records of a segment.
pub(super) struct Scanned {
    pub(super) records: Vec<Record>,
    /// The stream offset just after the last valid record.
    pub(super) end: usize,
}

/// Returns a segment's file name. Names sort by sequence number.
pub(super) fn file_name(sequence: u64) -> String {
    format!("{sequence:016x}.log")
}

/// Parses the sequence number from a segment's file name.
pub(super) fn sequence_of(name: &str) -> Option<u64> {
    let digits = name.strip_suffix(".log")?;
    (digits.len() == 16).then(|| u64::from_str_radix(digits, 16).ok())?
}

/// Reads the records of a segment. Only the last segment of the log may have a torn tail.
pub(super) fn scan(
    sequence: u64,
    file: &[u8],
    is_last: bool,
    validation: Validation,
) -> Result<Scanned, WalError> {
    let (stream, guards) = strip_guards(sequence, file);
    let (mut records, mut at, mut durable) = (Vec::new(), 0, 0);
    let decode_at = |at: usize, validation| {
        Record::decode(sequence, &stream, at, validation)
            .filter(|f| validation == Validation::Skip || f.offset == at as u64)
    };
    while let Some(found) = decode_at(at, validation) {
        records.push(found.record);
        durable = durable.max(found.durable);
        at = found.next;
    }
    let corrupt = |what: &str| {
        Err(WalError::Corrupt {
            file: format!("wal/{}", file_name(sequence)),
            offset: at as u64,
            what: what.to_string(),
        })
    };
    match records.first() {
        // A segment gets its name only after its head is durable, so the head must exist.
        Some(Record::Head(head)) if head.bytes == file.len() as u64 => {}
        Some(Record::Head(head)) => {
            return corrupt(&format!(
                "the file has {} bytes, expected {}",
                file.len(),
                head.bytes
            ));
        }
        _ => return corrupt("the segment header is missing"),
    }
    let empty_beyond = |guard: &Guard| *guard == Guard::Empty;
    if is_zero(&stream[at..])
        && guards[(sector_of(at) + 1).min(guards.len())..]
            .iter()
            .all(empty_beyond)
    {
        return if (at as u64) < durable {
            corrupt(&format!(
                "data is missing, although the first {durable} bytes were durable"
            ))
        } else {
            Ok(Scanned { records, end: at })
        };
    }
    if validation == Validation::Skip {
        return Ok(Scanned { records, end: at });
    }
    if !is_last {
        return corrupt("invalid record in a segment that is not the last");
    }
    // Valid records after the broken one may show that more of the segment was durable.
    for beyond in at + 1..stream.len() {
        match Record::decode(sequence, &stream, beyond, Validation::Checksum) {
            Some(found) if found.offset == beyond as u64 => durable = durable.max(found.durable),
            Some(found) => {
                return corrupt(&format!(
                    "the record at byte {beyond} belongs at byte {}",
                    found.offset
                ));
            }
            None => {}
        }
    }
    if (at as u64) < durable {
        return corrupt(&format!(
            "invalid record, although the first {durable} bytes were durable"
        ));
    }
    if guards[sector_of(at)..].contains(&Guard::Foreign) {
        return corrupt("a sector is misplaced or damaged");
    }
    if was_written_whole(&stream, &guards, at) {
        corrupt("a fully written record is damaged")
    } else {
        Ok(Scanned { records, end: at })
    }
}

/// Returns whether the invalid record at `at` was written completely, which indicates corruption
/// rather than a torn write. Records of format 2 have no length check, so if the length does not lead
/// to an end mark, this also looks for one at the end of the stream.
fn was_written_whole(stream: &[u8], guards: &[Guard], at: usize) -> bool {
    let whole_up_to = |end: usize| {
        guards[sector_of(at)..sector_of(end - 1).max(sector_of(at))]
            .iter()
            .all(|guard| *guard == Guard::Complete)
    };
    if Record::fails_length_check(stream, at) && whole_up_to(at + LENGTH_CHECK_END) {
        return true;
    }
    let claimed = Record::claimed_len(stream, at)
        .map(|len| at + len)
        .filter(|end| *end <= stream.len());
    if let Some(end) = claimed.filter(|end| whole_up_to(*end)) {
        // A torn write leaves a prefix of the end mark, followed by zeros.
        let mark = &stream[end - END_MARK.len()..end];
        let written = mark
            .iter()
            .position(|byte| *byte == 0)
            .unwrap_or(END_MARK.len());
        if written == END_MARK.len()
            || mark[..written] != END_MARK[..written]
            || mark[written..].iter().any(|byte| *byte != 0)
        {
            return true;
        }
    }
    let last = stream
        .iter()
        .rposition(|byte| *byte != 0)
        .map_or(0, |last| last + 1);
    last > at && stream[..last].ends_with(&END_MARK) && whole_up_to(last)
}

#[cfg(test)]
mod tests {
    use super::{
        super::sector::{SECTOR, add_guards, file_len_for, file_offset},
        *,
    };
    use crate::pb::{internal::SegmentHead, raft};

    /// A linear congruential generator.
    struct TestRng(u64);

    impl TestRng {
        fn below(&mut self, n: u64) -> u64 {
            self.0 = self
                .0
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1_442_695_040_888_963_407);
            (self.0 >> 33) % n
        }
    }

    const FILE: usize = 16 * SECTOR;

    /// Builds a segment with a head record and `entries` log entries, of which the first `synced`
    /// were durable when the rest were written. Returns the segment and the end offset of each
    /// record.
    fn segment(sequence: u64, entries: u64, synced: u64, size: usize) -> (Vec<u8>, Vec<usize>) {
        let (mut stream, mut ends) = (Vec::new(), Vec::new());
        let head = SegmentHead {
            format: 3,
            sequence,
            bytes: FILE as u64,
            ..Default::default()
        };
        stream.extend(Record::Head(head).encode(sequence, 0, 0));
        ends.push(stream.len());
        for index in 1..=entries {
            let durable = if index <= synced {
                stream.len()
            } else {
                ends[synced as usize]
            };
            let command = vec![if index % 3 == 0 { 0 } else { b'x' }; size].into();
            let entry = raft::Entry {
                index,
                term: 1,
                payload: Some(raft::entry::Payload::Command(command)),
            };
            let record = Record::Entry(entry).encode(sequence, stream.len() as u64, durable as u64);
            stream.extend(record);
            ends.push(stream.len());
        }
        let mut file = vec![0; FILE];
        let wrapped = add_guards(sequence, 0, &stream);
        assert!(file_len_for(stream.len() as u64) as usize <= FILE);
        file[..wrapped.len()].copy_from_slice(&wrapped);
        (file, ends)
    }

    fn scan_summary(file: &[u8], is_last: bool) -> Result<(usize, usize), String> {
        scan(7, file, is_last, Validation::Checksum)
            .map(|s| (s.records.len(), s.end))
            .map_err(|e| e.to_string())
    }

    #[test]
    fn reads_an_intact_segment() {
        for size in [1, 100, 700] {
            let (file, ends) = segment(7, 8, 5, size);
            assert_eq!(scan_summary(&file, true), Ok((9, *ends.last().unwrap())));
            assert_eq!(scan_summary(&file, false), Ok((9, *ends.last().unwrap())));
        }
    }

    #[test]
    fn any_flipped_bit_is_rejected_or_harmless() {
        flip_bits(&[3, 100]);
    }

    #[test]
    #[ignore = "tries many cases; the slow stage `exhaustive` runs it"]
    fn full_any_flipped_bit_is_rejected_or_harmless() {
        flip_bits(&[3, 700]);
    }

    fn flip_bits(sizes: &[usize]) {
        for &size in sizes {
            let (file, ends) = segment(7, 8, 8, size);
            let whole = scan_summary(&file, true);
            for at in 0..file_offset(*ends.last().unwrap() as u64) as usize {
                let mut broken = file.clone();
                broken[at] ^= 1 << (at % 8);
                match scan_summary(&broken, true) {
                    // A flipped bit in a guard leaves all records intact.
                    Ok(read) => assert_eq!(Ok(read), whole, "byte {at}"),
                    Err(error) => assert!(error.contains("corrupt"), "{error}"),
                }
            }
        }
    }

    /// Several flips can hide both the length of a record and the end of the written data. No later
    /// record shows that the damaged one was durable, because all of them were in one batch.
    #[test]
    fn many_flipped_bits_are_rejected_or_harmless() {
        let mut rng = TestRng(3);
        for round in 0..3_000 {
            let (entries, size) = (1 + rng.below(4), [1, 60, 200][rng.below(3) as usize]);
            let (mut file, ends) = segment(7, entries, 0, size);
            let whole = scan_summary(&file, true);
            let used = (sector_of(*ends.last().unwrap() - 1) + 1) * SECTOR;
            for _ in 0..2 + rng.below(15) {
                let at = ends[0] + rng.below((used - ends[0]) as u64) as usize;
                file[at] ^= 1 << rng.below(8);
            }
            if let Ok(read) = scan_summary(&file, true) {
                assert_eq!(Ok(read), whole, "round {round}");
            }
        }
    }

    #[test]
    fn rejects_a_last_record_whose_length_and_end_mark_are_both_damaged() {
        let (intact, ends) = segment(7, 2, 0, 20);
        for bit in 0..32 {
            let mut file = intact.clone();
            file[ends[1] + bit / 8] ^= 1 << (bit % 8);
            file[ends[2] - 1] ^= 1;
            assert!(scan_summary(&file, true).is_err(), "bit {bit}");
        }
    }

    #[test]
    fn rejects_a_file_of_the_wrong_length() {
        let (file, _) = segment(7, 4, 2, 100);
        for len in [0, 1, 300, SECTOR, FILE - SECTOR, FILE - 1] {
            assert!(scan_summary(&file[..len], true).is_err(), "{len}");
        }
        assert!(scan_summary(&[file, vec![0; SECTOR]].concat(), true).is_err());
    }

    /// Simulates a power loss that keeps, loses or tears each unsynced sector independently.
    #[test]
    fn recovers_all_durable_records_after_power_loss() {
        lose_power(2_000);
    }

    #[test]
    #[ignore = "tries many cases; the slow stage `exhaustive` runs it"]
    fn full_recovers_all_durable_records_after_power_loss() {
        lose_power(20_000);
    }

    fn lose_power(rounds: u32) {
        let mut rng = TestRng(1);
        for round in 0..rounds {
            let size = [1, 60, 200, 700][rng.below(4) as usize];
            let synced = rng.below(7);
            let (after, ends) = segment(7, 6, synced, size);
            let durable = ends[synced as usize];
            let mut before = vec![0; FILE];
            let (stream, _) = strip_guards(7, &after);
            let kept = add_guards(7, 0, &stream[..durable]);
            before[..kept.len()].copy_from_slice(&kept);
            let mut file = before.clone();
            for n in 0..FILE / SECTOR {
                let sector = n * SECTOR..(n + 1) * SECTOR;
                let new = match rng.below(3) {
                    0 => SECTOR,
                    1 => 0,
                    _ => rng.below(SECTOR as u64 + 1) as usize,
                };
                file[sector.clone()][..new].copy_from_slice(&after[sector][..new]);
            }
            let (records, end) =
                scan_summary(&file, true).unwrap_or_else(|error| panic!("round {round}: {error}"));
            assert!(
                end >= durable && records > synced as usize,
                "round {round}: {end} of {durable}"
            );
        }
    }

    /// Simulates a misdirected write: the sectors of the last record land at the wrong position,
    /// and the intended position stays unchanged.
    #[test]
    fn misdirected_write_is_rejected_or_harmless() {
        let mut rng = TestRng(2);
        let (mut rejected, mut harmless) = (0, 0);
        for _ in 0..5_000 {
            let size = [1, 60, 200, 700][rng.below(4) as usize];
            let (after, ends) = segment(7, 6, 6, size);
            let last_record = ends[5];
            let (stream, _) = strip_guards(7, &after);
            let mut file = vec![0; FILE];
            let kept = add_guards(7, 0, &stream[..last_record]);
            file[..kept.len()].copy_from_slice(&kept);
            let (first, last) = (sector_of(last_record), sector_of(*ends.last().unwrap() - 1));
            let displacement = 1 + rng.below(9) as usize;
            for n in first..=last {
                let to = (n + displacement) % (FILE / SECTOR);
                let written = after[n * SECTOR..(n + 1) * SECTOR].to_vec();
                file[to * SECTOR..(to + 1) * SECTOR].copy_from_slice(&written);
            }
            match scan_summary(&file, true) {
                Ok((7, _)) => harmless += 1,
                Ok(lost) => panic!("{lost:?}: size {size}, displaced by {displacement}"),
                Err(_) => rejected += 1,
            }
        }
        assert!(rejected > 4_000, "{rejected} rejected, {harmless} harmless");
    }

    #[test]
    fn rejects_a_torn_record_in_an_earlier_segment() {
        let (file, ends) = segment(7, 4, 2, 10);
        let mut torn = file.clone();
        let last = ends[4] - 3;
        torn[last..].fill(0);
        assert_eq!(scan_summary(&torn, true), Ok((4, ends[3])));
        assert!(
            scan_summary(&torn, false)
                .unwrap_err()
                .contains("not the last")
        );
        // The records are invalid under another segment's sequence number.
        assert!(scan(8, &file, true, Validation::Checksum).is_err());
    }
}
