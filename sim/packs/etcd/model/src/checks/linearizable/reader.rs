//! Reads a history file directly into columnar form, for histories too long to load whole.
//!
//! A hand-written parser handles the most common lines (gets, puts, swaps, deletes and their
//! responses) in the exact form that the codec writes. All other lines go through serde.

use super::{
    log::{DoesNotFit, Kind, Log, NONE, Row},
    quick::{ReplayFailure, find_linearization},
};
use crate::checks::out_of_model::OutOfModel;
use crate::ops::{Entry, EntryKind, Op, OpEnd};
use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;
use squall_linear::{StreamingVerdict, frontier::Watchdog};
use std::io::{self, Read};

/// A history in compact columnar form, as returned by [`read_columns`].
pub struct Columns {
    log: Log,
    /// The row index of each pending single-key operation, by operation id.
    open: HashMap<u64, u32, FxBuildHasher>,
    /// For each pending range read or transaction, by operation id: its request, and the highest
    /// revision that had been observed before its invocation.
    open_large: HashMap<u64, (Op, u64), FxBuildHasher>,
    floor: u64,
    ended: bool,
}

/// Reads a history in JSON Lines format. Returns `None` if the format is unknown or the history
/// cannot be represented in columnar form.
///
/// # Errors
/// If reading from `input` fails.
pub fn read_columns(mut input: impl Read) -> io::Result<Option<Columns>> {
    let mut columns = Columns {
        log: Log::default(),
        open: HashMap::default(),
        open_large: HashMap::default(),
        floor: 0,
        ended: false,
    };
    let mut buffer = vec![0u8; 1 << 18];
    let (mut filled, mut first) = (0, true);
    loop {
        if filled == buffer.len() {
            buffer.resize(2 * filled, 0);
        }
        let got = input.read(&mut buffer[filled..])?;
        filled += got;
        let mut from = 0;
        while let Some(length) = memchr::memchr(b'\n', &buffer[from..filled]) {
            let line = &buffer[from..from + length];
            from += length + 1;
            if std::mem::take(&mut first) {
                let mut header = Cursor(line);
                let format = header
                    .literal(b"{\"squall_history\":")
                    .and_then(|()| header.number());
                if format.is_none_or(|format| format > u64::from(squall_history::FORMAT)) {
                    return Ok(None);
                }
            } else if columns.parse_line(line).is_err() {
                return Ok(None);
            }
        }
        buffer.copy_within(from..filled, 0);
        filled -= from;
        if got == 0 {
            break;
        }
    }
    // The input has no header, or its last line is incomplete.
    if filled > 0 || first {
        return Ok(None);
    }
    Ok(columns.finish().ok())
}

impl Columns {
    /// Tries to prove in one pass that the history is linearizable. Stops early if `watchdog`
    /// returns false.
    pub fn decide(&self, watchdog: Watchdog<'_>) -> StreamingVerdict {
        match find_linearization(&self.log, &OutOfModel::default(), 0, watchdog) {
            Ok(_) => StreamingVerdict::Valid {
                ops: self.log.rows.len(),
                ended: self.ended,
            },
            Err(ReplayFailure::Stopped(at)) => StreamingVerdict::Stopped {
                ops: self.log.rows.len(),
                at,
            },
            Err(_) => StreamingVerdict::Undecided,
        }
    }

    fn parse_line(&mut self, line: &[u8]) -> Result<(), DoesNotFit> {
        self.ended = false;
        match self.parse_fast(line) {
            Some(done) => done,
            None => self.parse_with_serde(line),
        }
    }

    /// Parses a history line of one of the common forms without serde. Returns `None` for any other
    /// line.
    fn parse_fast(&mut self, line: &[u8]) -> Option<Result<(), DoesNotFit>> {
        let mut cursor = Cursor(line);
        cursor.literal(b"{\"t\":")?;
        cursor.number()?;
        cursor.literal(b",\"what\":{\"")?;
        if cursor.literal(b"ok\":{\"op\":").is_some() {
            let id = cursor.number()?;
            cursor.literal(b",\"output\":")?;
            let row = *self.open.get(&id)?;
            let kind = self.log.rows[row as usize].kind;
            let (value, yes, changed) = if cursor.literal(b"\"done\"").is_some()
                && kind == Kind::Put
            {
                (None, true, true)
            } else if cursor.literal(b"{\"got\":{\"value\":").is_some() && kind == Kind::Get {
                let held = cursor.text_or_null()?;
                cursor.literal(b"}}")?;
                let value = match held {
                    None => NONE,
                    Some(held) => match self.log.values.id(held) {
                        Some(value) => value,
                        None => return Some(Err(DoesNotFit)),
                    },
                };
                (Some(value), true, false)
            } else if cursor.literal(b"{\"swapped\":{\"yes\":").is_some() && kind == Kind::Swap {
                let yes = cursor.literal(b"true}}").is_some()
                    || cursor.literal(b"false}}").map(|()| false)?;
                (None, yes, yes)
            } else if cursor.literal(b"{\"deleted\":{\"count\":").is_some() && kind == Kind::Delete
            {
                let count = cursor.number().filter(|count| *count < 2)?;
                cursor.literal(b"}}")?;
                (None, count == 1, count == 1)
            } else {
                return None;
            };
            cursor.literal(b",\"revision\":")?;
            let revision = cursor.number().filter(|revision| *revision > 0)?;
            cursor.end(b"}}}")?;
            self.open.remove(&id);
            let row = &mut self.log.rows[row as usize];
            row.value = value.unwrap_or(row.value);
            (row.succeeded, row.changed, row.revision) = (yes, changed, revision);
            self.observe_revision(revision);
            return Some(Ok(()));
        }
        cursor.literal(b"invoke\":{\"client\":")?;
        cursor.number()?;
        cursor.literal(b",\"op\":")?;
        let id = cursor.number()?;
        cursor.literal(b",\"ask\":{\"")?;
        let kind = [
            (&b"get"[..], Kind::Get),
            (b"put", Kind::Put),
            (b"cas", Kind::Swap),
            (b"delete", Kind::Delete),
        ];
        let kind = kind
            .into_iter()
            .find_map(|(word, kind)| cursor.literal(word).map(|()| kind))?;
        cursor.literal(b"\":{\"key\":\"")?;
        let key = cursor.text()?;
        let expect = if kind == Kind::Swap {
            cursor.literal(b",\"expect\":")?;
            cursor.text_or_null()?
        } else {
            None
        };
        let value = if matches!(kind, Kind::Swap | Kind::Put) {
            cursor.literal(b",\"value\":\"")?;
            Some(cursor.text()?)
        } else {
            None
        };
        cursor.end(b"}}}}}")?;
        Some(self.invoke(id, kind, key, expect, value))
    }

    fn invoke(
        &mut self,
        id: u64,
        kind: Kind,
        key: &[u8],
        expect: Option<&[u8]>,
        value: Option<&[u8]>,
    ) -> Result<(), DoesNotFit> {
        let mut number = |text: Option<&[u8]>| {
            text.map_or(Some(NONE), |text| self.log.values.id(text))
                .ok_or(DoesNotFit)
        };
        let (extra, value) = (number(expect)?, number(value)?);
        let key = self.log.keys.id(key).ok_or(DoesNotFit)?;
        if self.log.rows.len() >= NONE as usize {
            return Err(DoesNotFit);
        }
        self.open.insert(id, self.log.rows.len() as u32);
        self.log.rows.push(Row {
            revision: 0,
            floor: self.floor,
            key,
            value,
            extra,
            kind,
            succeeded: true,
            changed: false,
        });
        Ok(())
    }

    fn observe_revision(&mut self, revision: u64) {
        self.floor = self.floor.max(revision);
        self.log.last = self.log.last.max(revision);
    }

    /// Parses any line with serde.
    fn parse_with_serde(&mut self, line: &[u8]) -> Result<(), DoesNotFit> {
        // Parse from `&str` as the codec does. Parsing from bytes would compile a second copy of
        // the deserializer.
        let line = std::str::from_utf8(line).map_err(|_| DoesNotFit)?;
        let entry: Entry = serde_json::from_str(line).map_err(|_| DoesNotFit)?;
        match entry.what {
            EntryKind::Invoke {
                op, ask: request, ..
            } => {
                match &request {
                    Op::Get { key } => self.invoke(op.0, Kind::Get, key.as_bytes(), None, None)?,
                    Op::Put { key, value } => self.invoke(
                        op.0,
                        Kind::Put,
                        key.as_bytes(),
                        None,
                        Some(value.as_bytes()),
                    )?,
                    Op::Delete { key } => {
                        self.invoke(op.0, Kind::Delete, key.as_bytes(), None, None)?
                    }
                    Op::Cas { key, expect, value } => {
                        self.invoke(
                            op.0,
                            Kind::Swap,
                            key.as_bytes(),
                            expect.as_ref().map(String::as_bytes),
                            Some(value.as_bytes()),
                        )?;
                    }
                    Op::Range { .. } | Op::Txn { .. } => {
                        _ = self.open_large.insert(op.0, (request, self.floor))
                    }
                    // Expanding these needs every key of the history, which is only known at the
                    // end.
                    Op::DeleteRange { .. } | Op::Reads { .. } | Op::Compact { .. } => {
                        return Err(DoesNotFit);
                    }
                    // Leases and wait queues consume revisions that the columns do not model.
                    Op::Kv(_)
                    | Op::Once { .. }
                    | Op::Watch { .. }
                    | Op::Lease(_)
                    | Op::Line(_)
                    | Op::Member(_)
                    | Op::Call(_)
                    | Op::Hello { .. } => {
                        return Err(DoesNotFit);
                    }
                }
            }
            EntryKind::Ok {
                op,
                output,
                position: revision,
            } => {
                if let Some((request, floor)) = self.open_large.remove(&op.0) {
                    self.log
                        .push(&request, &OpEnd::Ok(entry.t, output), revision, floor)?;
                } else {
                    let row = self.open.remove(&op.0).ok_or(DoesNotFit)?;
                    let row = std::mem::replace(&mut self.log.rows[row as usize], empty_row());
                    // Rebuild the request from its row, and append it again with its response.
                    let request = self.request_of(&row);
                    self.log
                        .push(&request, &OpEnd::Ok(entry.t, output), revision, row.floor)?;
                }
                self.observe_revision(revision.ok_or(DoesNotFit)?);
            }
            EntryKind::Fail { op, .. } => {
                if self.open_large.remove(&op.0).is_none() {
                    let row = self.open.remove(&op.0).ok_or(DoesNotFit)?;
                    self.log.rows[row as usize] = empty_row();
                }
            }
            EntryKind::Info { op, .. } => {
                if let Some((request, floor)) = self.open_large.remove(&op.0) {
                    self.log.push(&request, &OpEnd::Open, None, floor)?;
                } else {
                    self.open.remove(&op.0);
                }
            }
            EntryKind::End => self.ended = true,
            EntryKind::Heard { .. }
            | EntryKind::Effect(_)
            | EntryKind::Event { .. }
            | EntryKind::Notice(_)
            | EntryKind::Node { .. } => {}
            EntryKind::Asks { .. } | EntryKind::Available { .. } | EntryKind::Healed { .. } => {}
            EntryKind::Calm { .. } | EntryKind::FinalReads | EntryKind::Never(_) => {}
        }
        Ok(())
    }

    fn request_of(&self, row: &Row) -> Op {
        let text = |id: u32| {
            if id == NONE {
                None
            } else {
                Some(self.log.values.text(id))
            }
        };
        let key = self.log.keys.text(row.key);
        match row.kind {
            Kind::Put => Op::Put {
                key,
                value: text(row.value).unwrap_or_default(),
            },
            Kind::Swap => Op::Cas {
                key,
                expect: text(row.extra),
                value: text(row.value).unwrap_or_default(),
            },
            Kind::Delete => Op::Delete { key },
            Kind::Get | Kind::Range | Kind::Txn => Op::Get { key },
        }
    }

    fn finish(mut self) -> Result<Columns, DoesNotFit> {
        for (_, (request, floor)) in std::mem::take(&mut self.open_large) {
            self.log.push(&request, &OpEnd::Open, None, floor)?;
        }
        Ok(self)
    }
}

/// Returns a placeholder row with no effect: a get without a response.
fn empty_row() -> Row {
    Row {
        revision: 0,
        floor: 0,
        key: 0,
        value: NONE,
        extra: NONE,
        kind: Kind::Get,
        succeeded: true,
        changed: false,
    }
}

/// The unparsed remainder of a line.
struct Cursor<'l>(&'l [u8]);

impl<'l> Cursor<'l> {
    /// Consumes `word` if the input starts with it. This avoids `strip_prefix`, which is not always
    /// inlined and then makes reading 20 % slower.
    #[inline]
    fn literal(&mut self, word: &[u8]) -> Option<()> {
        let (first, rest) = self.0.split_at_checked(word.len())?;
        (first == word).then(|| self.0 = rest)
    }

    fn end(&mut self, word: &[u8]) -> Option<()> {
        (self.0 == word).then_some(())
    }

    fn number(&mut self) -> Option<u64> {
        let digits = self.0.iter().take_while(|b| b.is_ascii_digit()).count();
        if digits == 0 || digits > 19 {
            return None;
        }
        let (number, rest) = self.0.split_at(digits);
        self.0 = rest;
        Some(
            number
                .iter()
                .fold(0, |n, digit| n * 10 + u64::from(digit - b'0')),
        )
    }

    /// Consumes a string up to its closing quote. Returns `None` if it contains an escape.
    fn text(&mut self) -> Option<&'l [u8]> {
        let end = self.0.iter().position(|b| matches!(b, b'"' | b'\\'))?;
        if self.0[end] == b'\\' {
            return None;
        }
        let text = &self.0[..end];
        self.0 = &self.0[end + 1..];
        Some(text)
    }

    fn text_or_null(&mut self) -> Option<Option<&'l [u8]>> {
        match self.literal(b"null") {
            Some(()) => Some(None),
            None => {
                self.literal(b"\"")?;
                self.text().map(Some)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::Output;
    use crate::{
        checks::{ALL, Verdict, generate},
        ops::untyped,
    };
    use squall_history::{View, write_jsonl};
    use squall_judge::check_all;

    fn spec(seed: u64, unknown_per_mille: u64) -> generate::HistorySpec {
        generate::HistorySpec {
            ops: 2_000,
            clients: 7,
            keys: 9,
            unknown_per_mille,
            ranges_per_mille: 20,
            seed,
        }
    }

    fn check_streaming(history: &[Entry]) -> StreamingVerdict {
        let mut bytes = Vec::new();
        write_jsonl(untyped(history), &mut bytes).unwrap();
        read_columns(&bytes[..])
            .unwrap()
            .map_or(StreamingVerdict::Undecided, |columns| {
                columns.decide(&mut squall_linear::unlimited)
            })
    }

    #[test]
    fn columns_agree_with_the_checker() {
        compare_with_the_checker((0..60).step_by(11));
    }

    #[test]
    #[ignore = "tries many cases; the slow stage `exhaustive` runs it"]
    fn full_columns_agree_with_the_checker() {
        compare_with_the_checker(0..60);
    }

    fn compare_with_the_checker(seeds: impl Iterator<Item = u64> + Clone) {
        let mut decided = 0;
        for seed in seeds.clone() {
            let mut history: Vec<Entry> = generate::generate(spec(seed, seed * 5)).collect();
            if seed % 3 == 2 {
                // Make the last read stale.
                let gets = history.iter_mut().filter_map(|e| match &mut e.what {
                    EntryKind::Ok {
                        output: Output::Got { value: Some(value) },
                        ..
                    } => Some(value),
                    _ => None,
                });
                *gets.last().unwrap() = "v1".into();
            }
            let expected = check_all(
                &View::new(&untyped(&history)),
                &["linearizable".to_string()],
                ALL,
            )
            .remove(0)
            .1;
            match check_streaming(&history) {
                StreamingVerdict::Valid { ended, .. } => {
                    assert!(
                        ended && expected == Verdict::Valid,
                        "seed {seed}: {expected:?}"
                    );
                    decided += 1;
                }
                StreamingVerdict::Stopped { .. } => {
                    panic!("an unlimited watchdog cannot stop the check")
                }
                StreamingVerdict::Undecided => assert!(
                    seed % 3 == 2 || expected != Verdict::Valid,
                    "seed {seed}: the columnar check left a valid history undecided"
                ),
            }
        }
        assert_eq!(decided, seeds.filter(|seed| seed % 3 != 2).count());
    }

    #[test]
    fn a_newer_format_is_not_read() {
        let is_read = |format: u32| {
            read_columns(format!("{{\"squall_history\":{format}}}\n").as_bytes())
                .unwrap()
                .is_some()
        };
        assert!(is_read(squall_history::FORMAT));
        assert!(!is_read(squall_history::FORMAT + 1));
    }

    #[test]
    fn unsupported_input_is_undecided() {
        let undecided = |text: &str| {
            let columns = read_columns(text.as_bytes()).unwrap();
            assert!(
                columns.is_none_or(|columns| columns.decide(&mut squall_linear::unlimited)
                    == StreamingVerdict::Undecided),
                "{text}"
            );
        };
        let head = "{\"squall_history\":3}\n";
        undecided("");
        undecided("{\"t\":1}\n");
        undecided(&format!("{head}{{\"t\":1,\"what\":\"end\"}}"));
        undecided(&format!(
            "{head}{{\"t\":1,\"what\":{{\"invoke\":{{\"client\":1,\"op\":1,\
             \"ask\":{{\"hello\":{{\"name\":\"a\"}}}}}}}}}}\n"
        ));
        undecided(&format!(
            "{head}{{\"t\":1,\"what\":{{\"invoke\":{{\"client\":1,\"op\":1,\
             \"ask\":{{\"get\":{{\"key\":\"a\"}}}}}}}}}}\n\
             {{\"t\":2,\"what\":{{\"ok\":{{\"op\":1,\
             \"output\":{{\"got\":{{\"value\":\"x\"}}}},\"revision\":1}}}}}}\n"
        ));
    }
}
