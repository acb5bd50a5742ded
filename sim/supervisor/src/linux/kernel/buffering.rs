//! Makes programs write each line of their output at once, as they would to a terminal.
//!
//! A real terminal would also change what they print: many choose the format of their log by it, or
//! start a pager. So only the code that chooses a buffer is made to act as if there were one.
//!
//! * glibc calls `fstat` before it allocates the buffer of a stream, which is then marked as `stdbuf`
//!   would mark it.
//! * musl keeps writing by line if its first query of the window's size succeeds.
//! * Python, Perl and Ruby test descriptors 0, 1 and 2 in this order before they run a script.
//!
//! Other runtimes do not buffer their output, or do so even on a terminal.

use super::state::Kernel;
use crate::{
    linux::{
        objects::Object,
        tracee::{Inspector, interpreter_of},
    },
    program::ProcessEvent,
};

/// The upper half of the flags with which each `FILE` of glibc starts.
const GLIBC_MAGIC: u32 = 0xfbad;

/// The flags of a stream that is unbuffered, and of one that is buffered by line.
const GLIBC_UNBUFFERED: u32 = 0x2;
const GLIBC_BY_LINE: u32 = 0x200;

/// The offsets in glibc's `FILE` of the buffer's address and of the descriptor.
const GLIBC_BUFFER: u64 = 56;
const GLIBC_DESCRIPTOR: u64 = 112;

/// The offsets in musl's `FILE` of the descriptor, and of the character after which it writes.
const MUSL_DESCRIPTOR: u64 = 120;
const MUSL_LINE_END: u64 = 144;

/// The requests with which `isatty` is implemented.
const TERMINAL_QUERIES: [u32; 3] = [
    libc::TCGETS as u32,
    libc::TCGETS2 as u32,
    libc::TIOCGWINSZ as u32,
];

impl Kernel {
    fn is_output(&mut self, fd: i32) -> bool {
        self.file(fd)
            .is_ok_and(|open| matches!(open.object, Object::Output(_)))
    }

    /// Returns the stream that a register of the current thread points to, if there is one.
    fn find_stream(&self, is_stream: impl Fn(u64) -> Option<bool>) -> Option<u64> {
        let thread = &self.threads[self.current].traced;
        let r = Inspector::of(thread).registers().ok()?;
        let registers = [r.rbx, r.rbp, r.r8, r.r9, r.r10, r.r12, r.r13, r.r14, r.r15];
        let mut addresses = registers.into_iter().filter(|&word| word < 1 << 47);
        addresses.find(|&address| is_stream(address) == Some(true))
    }

    /// Notes that the current thread reads the status of `fd`, perhaps to choose a buffer for it.
    pub(crate) fn note_status_query(&mut self, fd: i32) {
        if !self.is_output(fd) {
            return;
        }
        let memory = self.memory();
        let stream = self.find_stream(|address| {
            let flags: u32 = memory.peek(address)?;
            Some(
                flags >> 16 == GLIBC_MAGIC
                    && flags & (GLIBC_UNBUFFERED | GLIBC_BY_LINE) == 0
                    && memory.peek::<u64>(address + GLIBC_BUFFER)? == 0
                    && memory.peek::<i32>(address + GLIBC_DESCRIPTOR)? == fd,
            )
        });
        let mark = |address| {
            let flags = memory.peek::<u32>(address)? | GLIBC_BY_LINE;
            memory.write(address, &flags.to_le_bytes()).ok()
        };
        if stream.and_then(mark).is_some() {
            self.output.observe(self.pid, ProcessEvent::WritesByLine);
        }
    }

    /// Returns whether the `ioctl` with `request` on `fd` must succeed, because it chooses a buffer.
    pub(crate) fn poses_as_terminal(&mut self, fd: i32, request: u32) -> bool {
        if !TERMINAL_QUERIES.contains(&request) {
            return false;
        }
        let process = self.own_process();
        process.has_tested_streams |= fd == libc::STDERR_FILENO;
        let interpreter = interpreter_of(&process.executable);
        let is_starting = !process.has_tested_streams
            && fd == libc::STDOUT_FILENO
            && matches!(interpreter, Some("perl" | "python" | "ruby"));
        let poses = self.is_output(fd)
            && (is_starting || (request == libc::TIOCGWINSZ as u32 && self.is_musl_writing(fd)));
        if poses {
            self.output.observe(self.pid, ProcessEvent::WritesByLine);
        }
        poses
    }

    fn is_musl_writing(&self, fd: i32) -> bool {
        let memory = self.memory();
        let stream = self.find_stream(|address| {
            Some(
                memory.peek::<i32>(address + MUSL_DESCRIPTOR)? == fd
                    && memory.peek::<i32>(address + MUSL_LINE_END)? == i32::from(b'\n'),
            )
        });
        stream.is_some()
    }
}
