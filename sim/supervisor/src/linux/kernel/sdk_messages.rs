//! Finds the bounds of the messages of the Antithesis SDKs' protocol, and passes them to the observer.

use super::{sdk_line::LineStart, state::Kernel};
use crate::{
    blame::take_blame,
    linux::objects::FileId,
    program::{Exit, ProcessEvent, SDK_MESSAGE_MAX},
};

impl Kernel {
    /// Reports a message. No system call takes effect until the faults that it triggers have fired.
    pub(crate) fn report_message(&mut self, pid: u32, event: ProcessEvent<'_>) {
        let traffic = self.commands.traffic().filter(|_| pid == self.pid);
        if let Some(observer) = &mut self.commands.program_output(&mut self.output).observer {
            let executable = self
                .processes
                .get(&pid)
                .map_or("an exited process", |it| &it.executable);
            let traffic = traffic.as_ref();
            observer(
                pid,
                ProcessEvent::SdkSender {
                    executable,
                    traffic,
                },
            );
            observer(pid, event);
        }
        if let Some(reason) = take_blame().filter(|_| pid == self.pid) {
            self.log_blamed_thread(&reason);
            self.blame = Some(reason);
        }
        self.clock.wait_for_host();
    }

    /// Reports the messages among the other lines that are written to the open file `id`. A process
    /// can redirect its SDK to any file without a system call.
    pub(crate) fn find_messages(&mut self, id: FileId, bytes: &[u8]) {
        if let Some(traffic) = self.commands.traffic() {
            traffic.note_write(id, bytes);
        }
        let joined = self
            .sdk_prefixes
            .remove(&id)
            .map(|it| [&it, bytes].concat());
        let mut rest = joined.as_deref().unwrap_or(bytes);
        while !rest.is_empty() {
            let len = memchr::memchr(b'\n', rest).map_or(rest.len(), |at| at + 1);
            match LineStart::of(rest) {
                _ if self.sdk_lines.contains_key(&id) => self.write_messages(id, &rest[..len]),
                LineStart::Message => self.write_messages(id, &rest[..len]),
                LineStart::Undecided => return drop(self.sdk_prefixes.insert(id, rest.to_vec())),
                LineStart::Other => {}
            }
            rest = &rest[len..];
        }
    }

    /// Reports the messages that a write to the open message file `id` completes.
    pub(crate) fn write_messages(&mut self, id: FileId, bytes: &[u8]) {
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            let text = piece.strip_suffix(b"\n").unwrap_or(piece);
            let line = self.sdk_lines.entry(id).or_default();
            line.writer = self.pid;
            let overflows = !line.is_too_long && line.bytes.len() + text.len() > SDK_MESSAGE_MAX;
            if overflows {
                (line.bytes, line.is_too_long) = (Vec::new(), true);
            } else if !line.is_too_long {
                line.bytes.extend_from_slice(text);
                line.nesting.feed(text);
            }
            // A kill may prevent the separate write of a whole object's newline.
            let is_whole = line.bytes.starts_with(b"{") && !line.nesting.is_open();
            if overflows {
                self.report_message(self.pid, ProcessEvent::SdkMessageTooLong);
            }
            if is_whole || text.len() < piece.len() {
                self.finish_message(id);
            }
        }
    }

    /// Reports the unfinished line of the open file `id`, unless it is blank.
    pub(crate) fn finish_message(&mut self, id: FileId) {
        self.sdk_prefixes.remove(&id);
        if let Some(line) = self.sdk_lines.remove(&id)
            && !line.bytes.trim_ascii().is_empty()
        {
            self.report_message(line.writer, ProcessEvent::SdkMessage(&line.bytes));
        }
    }

    /// Handles the unfinished lines when the current process ends. Those of killed writers are dropped.
    pub(crate) fn end_messages(&mut self, exit: Exit, ends_program: bool) {
        let (pid, live) = (self.pid, &self.processes);
        self.sdk_lines.retain(|_, line| {
            if line.writer == pid {
                matches!(exit, Exit::Code(_))
            } else {
                !ends_program || !live.contains_key(&line.writer)
            }
        });
        while ends_program && let Some(&id) = self.sdk_lines.keys().next() {
            self.finish_message(id);
        }
    }
}
