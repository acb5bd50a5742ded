//! Writes and compares compressed logs of the system calls that unmodified binaries make.
//!
//! A log is gzipped text with one line per call: the simulated time, the host and the call. If the
//! log reaches its size limit, a last line that starts with `#` has the number and the hash of the
//! remaining calls. Comparing two logs therefore compares all calls of their runs.
//!
//! A log that is saved or exported is [redacted](redact_calls).

mod redaction;

use flate2::{Compression, GzBuilder, GzHeader, read::GzDecoder, write::GzEncoder};
use redaction::redact;
use squall_history::SimTime;
use std::{
    collections::VecDeque,
    fmt,
    io::{self, BufRead, BufReader, BufWriter, Read, Write},
};

/// The comment in the gzip header. Format 1 had none, and showed arguments as raw registers.
const FORMAT: &[u8] = b"squall calls 2";

/// The comment of a log without the data that programs transferred.
const REDACTED_FORMAT: &[u8] = b"squall calls 3";

/// The maximum size of a log before compression, in bytes.
pub(crate) const LOG_MAX: u64 = 256 << 20;

/// The maximum length of one call's description, in bytes.
const CALL_MAX: usize = 4096;

/// The number of matching calls that a [`CallDifference`] shows.
const CONTEXT_CALLS: usize = 8;

/// A writer of a call log, which uses a constant amount of memory.
pub(crate) struct CallLogWriter<W: Write> {
    out: BufWriter<GzEncoder<W>>,
    line: Vec<u8>,
    /// The number of bytes that may still be written.
    remaining: u64,
    omitted: u64,
    omitted_hash: blake3::Hasher,
}

impl<W: Write> CallLogWriter<W> {
    pub(crate) fn new(out: W, max_len: u64) -> CallLogWriter<W> {
        let header = GzBuilder::new().comment(FORMAT);
        CallLogWriter {
            out: BufWriter::with_capacity(1 << 16, header.write(out, Compression::fast())),
            line: Vec::new(),
            remaining: max_len,
            omitted: 0,
            omitted_hash: blake3::Hasher::new(),
        }
    }

    pub(crate) fn write(
        &mut self,
        at: SimTime,
        host: impl fmt::Display,
        call: &str,
    ) -> io::Result<()> {
        let (seconds, nanos) = (at.0 / 1_000_000_000, at.0 % 1_000_000_000);
        let call = &call[..call.floor_char_boundary(CALL_MAX)];
        self.line.clear();
        write!(self.line, "{seconds}.{nanos:09}s {host} ")?;
        let without_newlines = call.bytes().map(|b| if b == b'\n' { b' ' } else { b });
        self.line.extend(without_newlines);
        self.line.push(b'\n');
        if self.remaining == 0 {
            self.omitted += 1;
            self.omitted_hash.update(&self.line);
            return Ok(());
        }
        self.remaining = self.remaining.saturating_sub(self.line.len() as u64);
        self.out.write_all(&self.line)
    }

    pub(crate) fn finish(mut self) -> io::Result<W> {
        if self.omitted > 0 {
            let (count, hash) = (self.omitted, self.omitted_hash.finalize().to_hex());
            writeln!(
                self.out,
                "# the log is full and omits {count} more calls (hash {:.16})",
                hash.as_str()
            )?;
        }
        self.out.into_inner()?.finish()
    }
}

/// A reader of a call log, which yields one line per system call without control characters.
pub struct CallLog {
    input: BufReader<GzDecoder<Box<dyn Read>>>,
}

impl CallLog {
    /// Reads a log from its compressed form.
    pub fn new(compressed: Box<dyn Read>) -> CallLog {
        CallLog {
            input: BufReader::with_capacity(1 << 16, GzDecoder::new(compressed)),
        }
    }

    fn format(&self) -> Option<&[u8]> {
        self.input.get_ref().header().and_then(GzHeader::comment)
    }

    /// Returns whether the log has format 1. Fails if it has an unknown format.
    fn is_legacy(&self) -> io::Result<bool> {
        match self.format() {
            None => Ok(true),
            Some(FORMAT | REDACTED_FORMAT) => Ok(false),
            Some(_) => Err(io::Error::other(
                "the log has a newer format: upgrade Squall",
            )),
        }
    }

    /// Replaces `line` with the next line, which is empty at the end of the log.
    fn read_line(&mut self, line: &mut Vec<u8>) -> io::Result<()> {
        line.clear();
        let mut input = self.input.by_ref().take(2 * CALL_MAX as u64);
        input.read_until(b'\n', line).map(drop)
    }

    /// Returns the first difference between two logs, or `None` if they are equal.
    ///
    /// Set `allow_prefix` if one run may have been stopped earlier than the other. Only the calls
    /// that both logs list are then compared. If just one log has format 1, only the time, host,
    /// thread and name of each call are compared. Data that either log omits is not compared.
    ///
    /// # Errors
    /// If a log cannot be read or decompressed.
    pub fn first_difference(
        mut self,
        mut other: CallLog,
        allow_prefix: bool,
    ) -> io::Result<Option<CallDifference>> {
        let (mut a, mut b, mut before) = (Vec::new(), Vec::new(), VecDeque::new());
        let mut number = 0;
        let is_mixed = self.is_legacy()? != other.is_legacy()?;
        let is_redacted = [self.format(), other.format()].contains(&Some(REDACTED_FORMAT));
        loop {
            number += 1;
            self.read_line(&mut a)?;
            other.read_line(&mut b)?;
            if is_redacted && a != b {
                redact(&mut a);
                redact(&mut b);
            }
            let is_end = |line: &[u8]| matches!(line.first(), None | Some(b'#'));
            if (a.is_empty() && b.is_empty()) || (allow_prefix && (is_end(&a) || is_end(&b))) {
                return Ok(None);
            }
            if is_mixed && (a.starts_with(b"#") || b.starts_with(b"#")) {
                // The formats reach the size limit at different calls.
                return Ok(None);
            }
            if a != b && !(is_mixed && without_arguments(&a) == without_arguments(&b)) {
                return Ok(Some(CallDifference {
                    number,
                    before: before.iter().map(|line: &Vec<u8>| text(line)).collect(),
                    lines: [text(&a), text(&b)],
                }));
            }
            let spare = (before.len() == CONTEXT_CALLS).then(|| before.pop_front());
            before.push_back(std::mem::replace(
                &mut a,
                spare.flatten().unwrap_or_default(),
            ));
        }
    }
}

impl Iterator for CallLog {
    type Item = io::Result<String>;

    fn next(&mut self) -> Option<io::Result<String>> {
        let mut line = Vec::new();
        let result = self.read_line(&mut line);
        result
            .map(|()| (!line.is_empty()).then(|| text(&line)))
            .transpose()
    }
}

/// Returns the compressed form of `log` without the data that programs read, wrote or passed as
/// arguments, any of which can come from a private file.
///
/// # Errors
/// If the log cannot be read, or has a newer format.
pub fn redact_calls(mut log: CallLog) -> io::Result<Vec<u8>> {
    let header = if log.is_legacy()? {
        GzBuilder::new()
    } else {
        GzBuilder::new().comment(REDACTED_FORMAT)
    };
    let mut out = BufWriter::with_capacity(1 << 16, header.write(Vec::new(), Compression::fast()));
    let mut line = Vec::new();
    loop {
        log.read_line(&mut line)?;
        if line.is_empty() {
            return out.into_inner()?.finish();
        }
        redact(&mut line);
        out.write_all(&line)?;
    }
}

fn without_arguments(line: &[u8]) -> Option<&[u8]> {
    line.split(|byte| *byte == b'(').next()
}

/// Converts a line to text that is safe to print. Logs can come from other computers.
fn text(line: &[u8]) -> String {
    String::from_utf8_lossy(line.trim_ascii_end()).replace(char::is_control, "\u{fffd}")
}

/// The first difference between two call logs. It displays as a short diff, in which `-` marks the
/// first log and `+` the second.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CallDifference {
    /// The position of the differing call, counted from 1.
    number: u64,
    before: Vec<String>,
    /// The differing line of each log, which is empty if that log has ended.
    lines: [String; 2],
}

impl fmt::Display for CallDifference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut calls = self.lines.iter().filter(|line| !line.starts_with('#'));
        let origin = calls.find_map(|line| {
            let mut words = line.split(' ');
            words.next().zip(words.next())
        });
        write!(f, "the system calls first differ at ")?;
        match origin {
            Some((at, node)) => write!(f, "call {}, on {node} at {at}:", self.number)?,
            None => write!(f, "or after call {}:", self.number)?,
        }
        for line in &self.before {
            write!(f, "\n    {line}")?;
        }
        for (mark, line) in ['-', '+'].iter().zip(&self.lines) {
            match line.as_str() {
                "" => write!(f, "\n  {mark} (no more calls)")?,
                line => write!(f, "\n  {mark} {line}")?,
            }
        }
        if self.lines.iter().all(|line| line.contains(" getdents64(")) {
            write!(
                f,
                "\n  This call lists a directory. Check whether files were added to or removed from \
                 a mounted directory, such as the system file's"
            )?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::NodeId;

    fn log(calls: &[&str], max_len: u64) -> CallLog {
        let mut writer = CallLogWriter::new(Vec::new(), max_len);
        for (call, at) in calls.iter().zip(1..) {
            writer.write(SimTime(at), NodeId(2), call).unwrap();
        }
        CallLog::new(Box::new(io::Cursor::new(writer.finish().unwrap())))
    }

    fn difference(a: &[&str], b: &[&str], max_len: u64, allow_prefix: bool) -> Option<String> {
        let found = log(a, max_len).first_difference(log(b, max_len), allow_prefix);
        found.unwrap().map(|found| found.to_string())
    }

    #[test]
    fn shows_both_versions_after_a_few_preceding_calls() {
        let calls = |last| [&["a"; 20][..], &[last]].concat();
        assert_eq!(difference(&calls("b"), &calls("b"), LOG_MAX, false), None);
        let text = difference(&calls("b"), &calls("c"), LOG_MAX, true).unwrap();
        let lines: Vec<&str> = text.lines().collect();
        assert!(lines[0].ends_with("at call 21, on n2 at 0.000000021s:"));
        assert_eq!(lines[1], "    0.000000013s n2 a");
        let versions = ["  - 0.000000021s n2 b", "  + 0.000000021s n2 c"];
        assert_eq!(lines[1 + CONTEXT_CALLS..], versions);
    }

    #[test]
    fn a_shorter_log_differs_unless_prefixes_are_allowed() {
        let text = difference(&["a"], &["a", "b"], LOG_MAX, false).unwrap();
        assert!(text.ends_with("- (no more calls)\n  + 0.000000002s n2 b"));
        assert_eq!(difference(&["a"], &["a", "b"], LOG_MAX, true), None);
    }

    #[test]
    fn a_full_log_still_detects_later_differences() {
        let (a, b) = (["a", "b", "c"], ["a", "b", "d"]);
        assert_eq!(log(&a, 1).count(), 2);
        assert_eq!(difference(&a, &a, 1, false), None);
        let text = difference(&a, &b, 1, false).unwrap();
        assert!(text.contains("at or after call 2") && text.contains("omits 2 more calls"));
    }

    #[test]
    fn logs_of_other_formats_are_compared_by_name_or_rejected() {
        let compare = |header: GzBuilder, call| {
            let mut saved = header.write(Vec::new(), Compression::fast());
            writeln!(saved, "0.000000001s n2 close(0x3, 0x0, 0x0) = 0\n# full").unwrap();
            let saved = CallLog::new(Box::new(io::Cursor::new(saved.finish().unwrap())));
            saved.first_difference(log(&[call, "sync() = 0"], LOG_MAX), false)
        };
        assert_eq!(compare(GzBuilder::new(), "close(3) = 0").unwrap(), None);
        assert!(compare(GzBuilder::new(), "fsync(3) = 0").unwrap().is_some());
        assert!(compare(GzBuilder::new().comment("squall calls 4"), "close(3) = 0").is_err());
    }

    #[test]
    fn a_redacted_log_matches_its_run_and_detects_other_data() {
        let call = r#"read(3, "one"..., 64) = 64 data 00000001"#;
        let compare = |other: &str| {
            let saved = redact_calls(log(&[call], LOG_MAX)).unwrap();
            let saved = CallLog::new(Box::new(io::Cursor::new(saved)));
            saved
                .first_difference(log(&[other], LOG_MAX), false)
                .unwrap()
        };
        assert_eq!(compare(call), None);
        assert!(compare(r#"read(3, "two"..., 64) = 64 data 00000002"#).is_some());
    }

    #[test]
    fn each_call_is_one_printable_line() {
        let lines: Vec<String> = log(&["a\nb\x1b[0m"], LOG_MAX).flatten().collect();
        assert_eq!(lines, ["0.000000001s n2 a b\u{fffd}[0m"]);
    }
}
