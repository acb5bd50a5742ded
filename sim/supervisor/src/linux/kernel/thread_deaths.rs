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

/// The most bytes of a report that are kept.
const REPORT_MAX: usize = 256 << 10;

/// The longest time from a report to the end of its thread, in nanoseconds, if no stack decides.
const EXIT_WITHIN: u64 = 30 * NANOS_PER_SECOND;

/// The kind of a report.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Origin {
    Rust,
    /// A thread of Python or Java that exits after its report.
    Thread,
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
            return Some((Origin::Rust, text));
        }
        let body = bytes.strip_suffix(b"\n").unwrap_or(bytes);
        let line = &bytes[memchr::memrchr(b'\n', body).map_or(0, |at| at + 1)..];
        let origin = match line.strip_prefix(b"Exception in thread ") {
            Some(b"\"main\" ") => Origin::JavaMain,
            Some([] | [b'"', .., b'"', b' '] | [.., b':', b'\n']) => Origin::Thread,
            Some(_) => return None,
            None if line.starts_with(b"Exception ignored in thread started by") => Origin::Thread,
            None if line == b"Traceback (most recent call last):\n" => Origin::PythonMain,
            None => return None,
        };
        Some((origin, line))
    }
}

/// The text that a thread has written since the start of a report.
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
            if let Some(report) = &mut self.thread().vitals.report
                && report.file == file
            {
                let free = REPORT_MAX.saturating_sub(report.text.len());
                report.text.extend(bytes.iter().take(free));
            }
            return;
        };
        let stack = match origin {
            Origin::Rust | Origin::PythonMain => self.whole_stack(),
            Origin::Thread | Origin::JavaMain => Backtrace::default(),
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
            Origin::Rust => {
                let found = self.process.unwatched(|| report.stack.is_in_fatal_panic());
                // Without unwind tables, the thread must at least have named itself.
                let heading = format!("' ({}) panicked at ", thread.id);
                found.unwrap_or_else(|| is_last_act && report.contains(heading.as_bytes()))
            }
            Origin::Thread | Origin::JavaMain => is_last_act,
            Origin::PythonMain => false,
        };
        if has_died {
            self.report_death(&report);
        }
    }

    /// Reports the current thread, which starts to wait without a deadline, if it is a main thread
    /// that has died of an error and now waits for the other threads.
    pub(crate) fn examine_endless_wait(&mut self) {
        let is_due = |it: &mut Box<Report>| match it.origin {
            Origin::JavaMain => it.contains(b"\n\tat "),
            Origin::PythonMain => it.contains(b"\n  File \""),
            Origin::Rust | Origin::Thread => false,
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
        !report.has_continued && self.clock.now().saturating_sub(report.at) <= EXIT_WITHIN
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
        memchr::memmem::find(&self.text, text).is_some()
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
            ("started\nException in thread a:\n", Some(Origin::Thread)),
            ("Exception in thread \"a\" ", Some(Origin::Thread)),
            ("Exception in thread \"main\" ", Some(Origin::JavaMain)),
            ("Exception in thread \"a\" java.lang.Error\n", None),
            ("Exception in thread a:\nKeyError: 1\n", None),
            ("GET Exception in thread a:\n", None),
            ("", None),
        ] {
            let found = Origin::of(write.as_bytes()).map(|it| it.0);
            assert_eq!(found, expected, "{write:?}");
        }
    }
}
