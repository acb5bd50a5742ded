//! Reads a program's output, and passes on its lines as a terminal would show them.

use crate::{
    program::{Exit, OutputFn, OutputStream, ProcessEnd, ProcessEvent, ProcessObserver},
    terminal::as_shown,
};
use squall_history::Incident;
use squall_input::secrets::Secrets;
use squall_machine::Process;
use std::{collections::BTreeMap, sync::Arc, time::Duration};

/// The length in bytes at which a line is split.
const LINE_MAX: usize = 64 << 10;

/// The length in bytes at which a line is split if it is a response to standard input.
const RESPONSE_MAX: usize = 16 << 20;

pub(crate) struct Output {
    process: Arc<Process>,
    on_line: OutputFn,
    /// The texts that logs must not have. `on_line` still receives them.
    pub(crate) secrets: Secrets,
    /// The unfinished line of each stream.
    partial: [Vec<u8>; 2],
    /// The process that wrote the end of each of those lines.
    partial_writers: [Option<u32>; 2],
    /// Whether the current line of each stream is known to be a fragment.
    is_fragment: [bool; 2],
    /// The length at which a line of each stream is split.
    limits: [usize; 2],
    pub(crate) observer: Option<ProcessObserver>,
    /// The unfinished line that each process has written to descriptor 2.
    partial_errors: BTreeMap<u32, Vec<u8>>,
    /// The process that wrote last.
    writer: Option<u32>,
    /// The time of its write, by the host's clock.
    written_at: Duration,
    /// True while `on_line` runs, and after it has panicked.
    pub(crate) is_in_callback: bool,
}

impl Output {
    pub(super) fn new(process: Arc<Process>, on_line: OutputFn, has_input: bool) -> Output {
        Output {
            process,
            on_line,
            secrets: Secrets::default(),
            observer: None,
            partial_errors: BTreeMap::new(),
            writer: None,
            written_at: Duration::ZERO,
            is_in_callback: false,
            partial: Default::default(),
            partial_writers: [None; 2],
            is_fragment: [false; 2],
            limits: [if has_input { RESPONSE_MAX } else { LINE_MAX }, LINE_MAX],
        }
    }

    /// Reports that the process `pid` is about to write, unless it also wrote last.
    pub(crate) fn set_writer(&mut self, pid: u32, is_first: bool) {
        self.written_at = self.now();
        if self.writer.replace(pid) != Some(pid) {
            self.observe(pid, ProcessEvent::Prints { is_first });
        }
    }

    fn now(&self) -> Duration {
        Duration::from_nanos(self.process.local_time().0)
    }

    /// Returns whether the process `pid` has written last, and only a moment ago.
    pub(super) fn has_just_printed(&self, pid: u32) -> bool {
        self.writer == Some(pid) && self.now() <= self.written_at + Incident::EXIT_WINDOW
    }

    pub(crate) fn write(&mut self, stream: OutputStream, bytes: &[u8]) {
        let continues_line = !self.partial[stream as usize].is_empty();
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            for piece in piece.chunks(LINE_MAX) {
                let line = &mut self.partial[stream as usize];
                line.extend_from_slice(piece);
                if line.ends_with(b"\n") || line.len() >= self.limits[stream as usize] {
                    self.emit(stream);
                } else {
                    self.partial_writers[stream as usize] = self.writer;
                }
            }
        }
        if continues_line || !self.partial[stream as usize].is_empty() {
            self.observe_unfinished();
        }
    }

    fn observe_unfinished(&mut self) {
        if let Some(observer) = &mut self.observer {
            let event = ProcessEvent::UnfinishedLines(&self.partial);
            observer(self.writer.unwrap_or_default(), event);
        }
    }

    /// Passes to the observer what the process `pid` writes to descriptor 2.
    pub(crate) fn observe_errors(&mut self, pid: u32, bytes: &[u8]) {
        let Some(observer) = &mut self.observer else {
            return;
        };
        let line = self.partial_errors.entry(pid).or_default();
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            line.extend(piece.iter().take(LINE_MAX - line.len()));
            if piece.ends_with(b"\n") {
                for shown in as_shown(String::from_utf8_lossy(line).trim_end()).split('\n') {
                    observer(pid, ProcessEvent::ErrorLine(shown.trim_end()));
                }
                line.clear();
            }
        }
    }

    pub(crate) fn observe(&mut self, pid: u32, event: ProcessEvent<'_>) {
        if let Some(observer) = &mut self.observer {
            observer(pid, event);
        }
    }

    pub(crate) fn observe_end(&mut self, pid: u32, end: ProcessEnd<'_>) {
        if self
            .partial_errors
            .get(&pid)
            .is_some_and(|line| !line.is_empty())
        {
            self.observe_errors(pid, b"\n");
        }
        self.partial_errors.remove(&pid);
        if end.exit != Exit::Code(0) {
            for (index, line) in self.partial.iter().enumerate() {
                self.is_fragment[index] |=
                    !line.is_empty() && self.partial_writers[index] == Some(pid);
            }
        }
        self.observe(pid, ProcessEvent::Ended(end));
    }

    /// Emits any unfinished lines.
    pub(crate) fn flush(&mut self) {
        for stream in [OutputStream::Stdout, OutputStream::Stderr] {
            if !self.partial[stream as usize].is_empty() {
                self.emit(stream);
                self.observe_unfinished();
            }
        }
    }

    fn emit(&mut self, stream: OutputStream) {
        let bytes = std::mem::take(&mut self.partial[stream as usize]);
        let line = String::from_utf8_lossy(bytes.strip_suffix(b"\n").unwrap_or(&bytes));
        let is_cut = !bytes.ends_with(b"\n");
        let is_fragment =
            std::mem::replace(&mut self.is_fragment[stream as usize], is_cut) || is_cut;
        let writer = self.writer.unwrap_or_default();
        self.observe(writer, ProcessEvent::Printed(stream, &line));
        let level = match stream {
            OutputStream::Stdout => "stdout",
            OutputStream::Stderr => "stderr",
        };
        for shown in as_shown(&line).split('\n') {
            if is_fragment {
                self.observe(writer, ProcessEvent::PrintsFragment);
            }
            let hidden = self.secrets.hide(shown);
            self.process.log(level, &hidden);
            if stream == OutputStream::Stdout {
                self.observe(writer, ProcessEvent::OutputLine(&hidden));
            }
            self.is_in_callback = true;
            (self.on_line)(stream, shown);
            self.is_in_callback = false;
        }
    }
}
