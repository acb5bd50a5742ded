//! Detects the threads that die of an uncaught error.
//!
//! Rust, Python and Java print a fixed report for such an error, but a program can print the same
//! text. A report therefore counts only if it is written as the runtime writes it, and its thread
//! then ends. A thread that uses a socket or reads a pipe after a report has not died of it. Rust
//! also reports the panics that will be caught, and a program can replace its report. There, the
//! stack at the start of the unwinding decides, and a report only supplies the message.

use super::{
    state::Kernel,
    thread::Thread,
    vitals::{Origin, PYTHON_FRAME, Panic, Report, TRACEBACK, contains},
};
use crate::{
    linux::{
        objects::FileId,
        tracee::{Backtrace, Inspector, Unwinder},
    },
    program::ProcessEvent,
    terminal::as_shown,
};

/// The offsets in glibc's descriptor of a thread between which it names the joining thread. A
/// detached thread names itself there.
const JOINER_OFFSETS: std::ops::Range<u64> = 0x600..0x680;

impl Kernel {
    /// Notes that the current thread writes `bytes` to a log, which is the open file `file`.
    pub(crate) fn find_error_report(&mut self, file: FileId, bytes: &[u8]) {
        let is_main = self.thread().id == self.pid();
        let start = Origin::of(bytes).filter(|it| it.0 != Origin::PythonMain || is_main);
        let Some((origin, text)) = start.filter(|_| self.output.observer.is_some()) else {
            return self.continue_reports(file, bytes);
        };
        let stack = match origin {
            Origin::PythonMain => self.whole_stack(),
            Origin::Rust | Origin::Thread | Origin::BufferedThread | Origin::JavaMain => {
                Backtrace::default()
            }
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
            reported_len: 0,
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
        let panic = thread.vitals.panic.take();
        let is_fatal = panic.as_ref().and_then(|it| it.is_fatal);
        if let Some(panic) = panic.filter(|_| is_fatal == Some(true)) {
            return self.report_panic(thread, &panic);
        }
        if is_fatal == Some(false) {
            self.output.observe(self.pid, ProcessEvent::PanicCaught);
        }
        let Some(report) = thread.vitals.report.take() else {
            return;
        };
        let is_last_act = self.is_last_act(&report);
        let has_died = match report.origin {
            // A packed executable has no trap. Since Rust 1.91, a report has the id of its thread.
            Origin::Rust => {
                let has_own_id = report.contains(format!("' ({}) panicked", thread.id).as_bytes());
                is_fatal.is_none() && is_last_act && has_own_id
            }
            Origin::Thread => is_last_act,
            Origin::JavaMain => is_last_act && report.text.len() > report.reported_len,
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
            Origin::JavaMain => it.text.len() > it.reported_len && it.contains(b"\n\tat "),
            Origin::PythonMain => it.contains(PYTHON_FRAME),
            Origin::Rust | Origin::Thread | Origin::BufferedThread => false,
        };
        if let Some(mut report) = self.thread().vitals.report.take_if(is_due)
            && self.is_last_act(&report)
            && (report.origin == Origin::JavaMain
                || (self.process).unwatched(|| report.stack.is_in_final_traceback()))
        {
            self.report_death(&report);
            // The JVM also waits between the lines of a report, for example at a safepoint.
            if report.origin == Origin::JavaMain {
                report.reported_len = report.text.len();
                self.thread().vitals.report = Some(report);
            }
        }
    }

    /// Reports whether a thread of the current process, which exits, has caught a panic.
    pub(crate) fn report_caught_panics(&mut self) {
        let has_caught = |it: &Thread| {
            it.vitals
                .panic
                .as_ref()
                .is_some_and(|it| it.is_fatal == Some(false))
        };
        if self.threads_in(self.pid).any(has_caught) {
            self.output.observe(self.pid, ProcessEvent::PanicCaught);
        }
    }

    fn is_detached(&self, thread: &Thread) -> bool {
        Inspector::of(&thread.traced)
            .registers()
            .is_ok_and(|registers| {
                let (own, mut offsets) = (registers.fs_base, JOINER_OFFSETS.step_by(8));
                offsets.any(|it| self.memory().peek(own.wrapping_add(it)) == Some(own))
            })
    }

    fn is_last_act(&self, report: &Report) -> bool {
        !report.has_continued && report.is_recent(self.clock.now())
    }

    fn report_panic(&mut self, thread: &Thread, panic: &Panic) {
        let report = thread.vitals.report.as_ref();
        let report = report.filter(|it| it.origin == Origin::Rust);
        let function = self.process.unwatched(|| panic.stack.failing_function());
        let place = self.process.unwatched(|| panic.stack.own_line());
        let text = String::from_utf8_lossy(report.map_or(&[][..], |it| &it.text));
        let event = ProcessEvent::ThreadPanicked {
            place: place.as_ref().map(|(file, line)| (file.as_str(), *line)),
            is_detached: self.is_detached(thread),
            is_failed_check: panic.stack.is_failed_check(),
            report: &as_shown(&text),
            name: &thread.settings.name.to_string(),
            function: function.as_deref(),
            has_lost_caller: panic.has_lost_caller || report.is_some_and(|it| it.has_lost_caller),
        };
        self.output.observe(self.pid, event);
    }

    fn report_death(&mut self, report: &Report) {
        let text = String::from_utf8_lossy(&report.text);
        let event = ProcessEvent::ThreadDied {
            report: &as_shown(&text),
            is_main: matches!(report.origin, Origin::PythonMain | Origin::JavaMain),
            has_lost_caller: report.has_lost_caller,
        };
        self.output.observe(self.pid, event);
    }
}
