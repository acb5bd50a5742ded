//! The evidence that each thread keeps about its own death: its panics, the report of an error that
//! it has written, and its transfers since.

use super::clock::NANOS_PER_SECOND;
use crate::linux::{objects::FileId, tracee::Backtrace};
use memchr::memmem;

/// The most bytes of a report that are kept.
const REPORT_MAX: usize = 256 << 10;

/// The longest time from a report to the end of its thread, in nanoseconds, if no stack decides.
const EXIT_WITHIN: u64 = 30 * NANOS_PER_SECOND;

const HEADING: &[u8] = b"Exception in thread ";
pub(super) const TRACEBACK: &[u8] = b"Traceback (most recent call last):\n";
pub(super) const PYTHON_FRAME: &[u8] = b"  File \"";

/// The kind of a report.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Origin {
    /// A panic, which the thread may survive.
    Rust,
    /// A thread of Java, or of Python with unbuffered output.
    Thread,
    /// A thread of Python with buffered output, where any thread may flush the lines of another.
    BufferedThread,
    /// The main threads, which do not exit but wait for the others.
    PythonMain,
    JavaMain,
}

impl Origin {
    /// Returns the kind of report that a write starts, and the report's part of the write. Python
    /// and Java flush after their headings, which a program that quotes a report does not.
    pub(super) fn of(bytes: &[u8]) -> Option<(Origin, &[u8])> {
        let text = bytes.strip_prefix(b"\n").unwrap_or(bytes);
        if text.starts_with(b"thread '") {
            return Some((Origin::Rust, text));
        }
        if bytes.starts_with(b"Exception ignored in thread started by") {
            return Some((Origin::Thread, bytes));
        }
        let Some(at) = memmem::find(bytes, HEADING) else {
            return (bytes == TRACEBACK).then_some((Origin::PythonMain, bytes));
        };
        let (before, text) = bytes.split_at(at);
        let rest = &text[HEADING.len()..];
        let origin = match rest.split_inclusive(|it| *it == b'\n').next() {
            _ if before.last().is_some_and(|it| *it != b'\n') => return None,
            Some(b"\"main\" ") => Origin::JavaMain,
            None | Some([b'"', .., b'"', b' ']) => Origin::Thread,
            Some([.., b':', b'\n']) if !contains(rest, PYTHON_FRAME) => Origin::BufferedThread,
            Some(_) => return None,
        };
        Some((origin, text))
    }
}

pub(super) fn contains(text: &[u8], part: &[u8]) -> bool {
    memmem::find(text, part).is_some()
}

/// The text that a thread has written since the start of a report.
#[derive(Clone)]
pub(super) struct Report {
    pub(super) origin: Origin,
    pub(super) file: FileId,
    pub(super) text: Vec<u8>,
    pub(super) at: u64,
    pub(super) stack: Backtrace,
    /// True if the thread has used a socket or read a pipe since.
    pub(super) has_continued: bool,
    /// The length that `text` had when the thread's death was last reported.
    pub(super) reported_len: usize,
    pub(super) has_lost_caller: bool,
}

/// The last Rust panic of a thread, or the one that ends it.
pub(super) struct Panic {
    pub(super) stack: Backtrace,
    /// `None` if the stack does not show this.
    pub(super) is_fatal: Option<bool>,
    pub(super) has_lost_caller: bool,
}

/// The evidence about a thread's death.
#[derive(Default)]
pub(crate) struct Vitals {
    pub(super) report: Option<Box<Report>>,
    pub(super) panic: Option<Box<Panic>>,
    /// The last connection that the thread accepted, until it starts another thread.
    accepted: Option<FileId>,
    /// The connection that the thread was started for.
    caller: Option<FileId>,
    /// True if the thread's last transfer was with `caller`, and failed or found it closed.
    pub(super) has_lost_caller: bool,
    /// True once the thread has used a socket or a pipe, or has written to a file.
    pub(crate) has_worked: bool,
}

impl Vitals {
    /// Notes that a Rust panic starts to unwind `stack`.
    pub(crate) fn note_panic(&mut self, stack: Backtrace) {
        // A destructor can catch a further panic.
        if self
            .panic
            .as_ref()
            .is_none_or(|it| it.is_fatal != Some(true))
        {
            self.panic = Some(Box::new(Panic {
                is_fatal: stack.is_fatal_panic(),
                stack,
                has_lost_caller: self.has_lost_caller,
            }));
        }
    }

    pub(crate) fn note_accept(&mut self, connection: FileId) {
        (self.accepted, self.has_worked) = (Some(connection), true);
    }

    /// Returns the state of a thread that this one starts.
    pub(crate) fn for_child(&mut self) -> Vitals {
        Vitals {
            caller: self.accepted.take(),
            ..Vitals::default()
        }
    }

    /// Notes a transfer on a socket, or a read from a pipe.
    pub(crate) fn note_exchange(&mut self, file: FileId, has_data: bool) {
        self.has_worked = true;
        self.has_lost_caller = !has_data && self.caller == Some(file);
        if let Some(report) = self.report.as_mut().filter(|it| it.file != file) {
            report.has_continued = true;
        }
    }
}

impl Report {
    pub(super) fn contains(&self, text: &[u8]) -> bool {
        contains(&self.text, text)
    }

    pub(super) fn is_recent(&self, now: u64) -> bool {
        now.saturating_sub(self.at) <= EXIT_WITHIN
    }

    pub(super) fn extend(&mut self, bytes: &[u8]) {
        let free = REPORT_MAX.saturating_sub(self.text.len());
        self.text.extend(bytes.iter().take(free));
    }

    /// Returns whether a line outside any frame follows the last frame.
    pub(super) fn has_python_error(&self) -> bool {
        let end = memmem::rfind(&self.text, b"File \"").map_or(&[][..], |at| &self.text[at..]);
        let mut lines = end.split(|it| *it == b'\n').skip(1);
        lines.any(|it| !it.is_empty() && !it.starts_with(b"   "))
    }
}

#[cfg(test)]
mod tests {
    use super::Origin;

    #[test]
    fn a_report_starts_only_as_its_runtime_writes_it() {
        for (write, expected) in [
            (
                "\nthread 'a' (7) panicked at a.rs:1:1:\n",
                Some(Origin::Rust),
            ),
            ("Exception in thread ", Some(Origin::Thread)),
            (
                "started\nException in thread a:\n",
                Some(Origin::BufferedThread),
            ),
            ("Exception in thread \"a\" ", Some(Origin::Thread)),
            ("Exception in thread \"main\" ", Some(Origin::JavaMain)),
            ("Exception in thread \"a\" java.lang.Error\n", None),
            ("Exception in thread a:\n  File \"a.py\"\n", None),
            ("GET Exception in thread a:\n", None),
            ("", None),
        ] {
            let found = Origin::of(write.as_bytes()).map(|it| it.0);
            assert_eq!(found, expected, "{write:?}");
        }
    }
}
