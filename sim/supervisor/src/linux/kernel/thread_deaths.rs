//! Detects the threads that die of an uncaught error.
//!
//! Rust, Python and Java print a fixed report for such an error, but a program can print the same
//! text. A report therefore counts only if it is written as the runtime writes it, and its thread
//! then ends. A thread that uses a socket or reads a pipe after a report has not died of it. Rust
//! also reports the panics that will be caught, so there the thread's stack decides.

use super::{clock::NANOS_PER_SECOND, state::Kernel, thread::Thread};
use crate::{
    linux::{
        objects::FileId,
        tracee::{Backtrace, Unwinder},
    },
    program::ProcessEvent,
};
use memchr::memmem;

/// The most bytes of a report that are kept.
const REPORT_MAX: usize = 256 << 10;

/// The longest time from a report to the end of its thread, in nanoseconds, if no stack decides.
const EXIT_WITHIN: u64 = 30 * NANOS_PER_SECOND;

const HEADING: &[u8] = b"Exception in thread ";
const TRACEBACK: &[u8] = b"Traceback (most recent call last):\n";
const PYTHON_FRAME: &[u8] = b"  File \"";

/// The kind of a report.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Origin {
    /// A panic. The flag is true if the write starts as only the runtime's do.
    Rust(bool),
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
    fn of(bytes: &[u8]) -> Option<(Origin, &[u8])> {
        let text = bytes.strip_prefix(b"\n").unwrap_or(bytes);
        if text.starts_with(b"thread '") {
            let is_own_start = text.len() < bytes.len() || text == b"thread '";
            return Some((Origin::Rust(is_own_start), text));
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

fn contains(text: &[u8], part: &[u8]) -> bool {
    memmem::find(text, part).is_some()
}

/// The text that a thread has written since the start of a report.
#[derive(Clone)]
struct Report {
    origin: Origin,
    file: FileId,
    text: Vec<u8>,
    at: u64,
    stack: Backtrace,
    /// True if the thread has used a socket or read a pipe since.
    has_continued: bool,
    has_lost_caller: bool,
}

/// The evidence about a thread's death.
#[derive(Default)]
pub(crate) struct Vitals {
    report: Option<Box<Report>>,
    /// The last connection that the thread accepted, until it starts another thread.
    accepted: Option<FileId>,
    /// The connection that the thread was started for.
    caller: Option<FileId>,
    /// True if the thread's last transfer was with `caller`, and failed or found it closed.
    has_lost_caller: bool,
}

impl Vitals {
    pub(crate) fn note_accept(&mut self, connection: FileId) {
        self.accepted = Some(connection);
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
        self.has_lost_caller = !has_data && self.caller == Some(file);
        if let Some(report) = self.report.as_mut().filter(|it| it.file != file) {
            report.has_continued = true;
        }
    }
}

impl Kernel {
    /// Notes that the current thread writes `bytes` to a log, which is the open file `file`.
    pub(crate) fn find_error_report(&mut self, file: FileId, bytes: &[u8]) {
        let is_main = self.thread().id == self.pid();
        let start = Origin::of(bytes).filter(|it| it.0 != Origin::PythonMain || is_main);
        let Some((origin, text)) = start.filter(|_| self.output.observer.is_some()) else {
            return self.continue_reports(file, bytes);
        };
        let stack = match origin {
            Origin::Rust(_) | Origin::PythonMain => self.whole_stack(),
            Origin::Thread | Origin::BufferedThread | Origin::JavaMain => Backtrace::default(),
        };
        let at = self.clock.now();
        let vitals = &mut self.thread().vitals;
        vitals.report = Some(Box::new(Report {
            origin,
            file,
            text: text.to_vec(),
            at,
            stack,
            has_continued: false,
            has_lost_caller: vitals.has_lost_caller,
        }));
    }

    /// Adds a write to the thread's own report, and to those whose lines it may be flushing.
    fn continue_reports(&mut self, file: FileId, bytes: &[u8]) {
        let (pid, now) = (self.pid, self.clock.now());
        let own = self.thread().vitals.report.as_mut();
        let own = own.filter(|it| it.file == file && it.is_recent(now));
        let own_start = own.map(|it| {
            it.extend(bytes);
            it.at
        });
        let mut shared = None;
        for (index, thread) in self.threads.iter_mut().enumerate() {
            if let Some(report) = &mut thread.vitals.report
                && (thread.pid, report.file, report.origin) == (pid, file, Origin::BufferedThread)
                && index != self.current
                && report.is_recent(now)
                && own_start.is_none_or(|at| at == report.at)
                // The runtime flushes each line, so this is a traceback that the program logs.
                && !(contains(bytes, TRACEBACK) && contains(bytes, PYTHON_FRAME))
            {
                report.extend(bytes);
                shared = Some(index);
            }
        }
        // Another thread may have flushed this one's heading.
        if let Some(index) = shared.filter(|_| own_start.is_none() && contains(bytes, PYTHON_FRAME))
            && let Some(mut copy) = self.threads[index].vitals.report.clone()
        {
            let vitals = &mut self.thread().vitals;
            (copy.has_continued, copy.has_lost_caller) = (false, vitals.has_lost_caller);
            vitals.report = Some(copy);
        }
    }

    fn whole_stack(&self) -> Backtrace {
        let (thread, process) = (&self.threads[self.current], &self.processes[&self.pid]);
        let unwinder = Unwinder::new(&process.tracee, &process.executable).deep();
        self.process.unwatched(|| unwinder.thread(&thread.traced))
    }

    /// Reports `thread`, which has exited, if it died of an error.
    pub(crate) fn examine_thread_exit(&mut self, thread: &mut Thread) {
        let Some(report) = thread.vitals.report.take() else {
            return;
        };
        let is_last_act = self.is_last_act(&report);
        let has_died = match report.origin {
            Origin::Rust(is_own_start) => {
                // Since Rust 1.91, a report has the id of its thread.
                let has_own_id = report.contains(format!("' ({}) panicked", thread.id).as_bytes());
                let is_own = has_own_id || (is_own_start && report.contains(b"' panicked at "));
                let is_fatal = || report.stack.is_in_fatal_panic(is_own);
                (self.process.unwatched(is_fatal)).unwrap_or(is_last_act && has_own_id)
            }
            Origin::Thread | Origin::JavaMain => is_last_act,
            Origin::BufferedThread => is_last_act && report.has_python_error(),
            Origin::PythonMain => false,
        };
        if has_died {
            let is_copy = |it: &mut Box<Report>| (it.file, it.at) == (report.file, report.at);
            for other in self.threads.iter_mut().filter(|it| it.pid == thread.pid) {
                other.vitals.report.take_if(is_copy);
            }
            self.report_death(&report);
        }
    }

    /// Reports the current thread, which starts to wait without a deadline, if it is a main thread
    /// that has died of an error and now waits for the other threads.
    pub(crate) fn examine_endless_wait(&mut self) {
        let is_due = |it: &mut Box<Report>| match it.origin {
            Origin::JavaMain => it.contains(b"\n\tat "),
            Origin::PythonMain => it.contains(PYTHON_FRAME),
            Origin::Rust(_) | Origin::Thread | Origin::BufferedThread => false,
        };
        if let Some(report) = self.thread().vitals.report.take_if(is_due)
            && self.is_last_act(&report)
            && (report.origin == Origin::JavaMain
                || (self.process).unwatched(|| report.stack.is_in_final_traceback()))
        {
            self.report_death(&report);
        }
    }

    fn is_last_act(&self, report: &Report) -> bool {
        !report.has_continued && report.is_recent(self.clock.now())
    }

    fn report_death(&mut self, report: &Report) {
        let event = ProcessEvent::ThreadDied {
            report: &String::from_utf8_lossy(&report.text),
            is_main: matches!(report.origin, Origin::PythonMain | Origin::JavaMain),
            has_lost_caller: report.has_lost_caller,
        };
        if let Some(observer) = &mut self.output.observer {
            observer(self.pid, event);
        }
    }
}

impl Report {
    fn contains(&self, text: &[u8]) -> bool {
        contains(&self.text, text)
    }

    fn is_recent(&self, now: u64) -> bool {
        now.saturating_sub(self.at) <= EXIT_WITHIN
    }

    fn extend(&mut self, bytes: &[u8]) {
        let free = REPORT_MAX.saturating_sub(self.text.len());
        self.text.extend(bytes.iter().take(free));
    }

    /// Returns whether a line that is no part of a frame follows the last frame.
    fn has_python_error(&self) -> bool {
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
                Some(Origin::Rust(true)),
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
