//! A debugger's access to a stopped thread. It bypasses the supervisor's own copies and logs.

mod steps;

pub(super) use steps::Step;

use super::{
    memory::{Memory, Region},
    thread::TracedThread,
};
use crate::linux::sys::trace;
use nix::{sys::ptrace, unistd::Pid};
use std::{fs::File, io, path::PathBuf};

/// The positions of DR0, DR6 and DR7 among the words that `PTRACE_POKEUSER` can set.
const WATCHPOINT_ADDRESSES: i32 = std::mem::offset_of!(libc::user, u_debugreg) as i32 / 8;
const WATCHPOINT_STATUS: i32 = WATCHPOINT_ADDRESSES + 6;
const WATCHPOINT_CONTROL: i32 = WATCHPOINT_ADDRESSES + 7;

/// An aligned range of 1, 2, 4 or 8 bytes, which one debug register can monitor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Watchpoint {
    pub(crate) address: u64,
    pub(crate) len: u64,
    pub(crate) includes_reads: bool,
}

/// A handle to a real thread, for use on the thread that traces it.
#[derive(Clone, Copy)]
pub(crate) struct Inspector(Pid);

impl Inspector {
    pub(crate) fn of(thread: &TracedThread) -> Inspector {
        Inspector(thread.tid)
    }

    pub(crate) fn registers(self) -> io::Result<libc::user_regs_struct> {
        Ok(ptrace::getregs(self.0)?)
    }

    /// Returns the floating-point and vector registers, in `xsave` format.
    pub(crate) fn vector_registers(self) -> io::Result<Vec<u8>> {
        Ok(trace::vector_registers(self.0)?)
    }

    pub(crate) fn set_instruction_pointer(self, address: u64) -> io::Result<()> {
        Ok(trace::set_register(self.0, libc::RIP, address)?)
    }

    /// Returns the `si_code` of the signal that the thread is about to receive.
    pub(crate) fn signal_code(self) -> io::Result<i32> {
        Ok(trace::signal_info(self.0)?.code)
    }

    pub(crate) fn memory(self) -> Memory {
        Memory::new(self.0)
    }

    /// Opens the memory as a file, which ignores the protection of private pages.
    pub(crate) fn open_memory(self) -> io::Result<File> {
        File::options()
            .read(true)
            .write(true)
            .open(format!("/proc/{}/mem", self.0))
    }

    pub(crate) fn region_at(self, address: u64) -> Option<Region> {
        self.memory()
            .regions_in(address..address.checked_add(1)?)
            .ok()?
            .pop()
    }

    /// Returns the host's file that is mapped at `address`.
    pub(crate) fn file_at(self, address: u64) -> Option<PathBuf> {
        Some(self.memory().path_of(&self.region_at(address)?)).filter(|path| path.is_file())
    }

    /// Replaces the thread's watchpoints, of which it can have four.
    pub(crate) fn set_watchpoints(self, watchpoints: &[Watchpoint]) -> io::Result<()> {
        let mut control = 0;
        for (slot, watchpoint) in (0..).zip(watchpoints) {
            trace::set_register(self.0, WATCHPOINT_ADDRESSES + slot, watchpoint.address)?;
            let access: u64 = if watchpoint.includes_reads {
                0b11
            } else {
                0b01
            };
            let len = if watchpoint.len == 8 {
                0b10
            } else {
                watchpoint.len - 1
            };
            control |= 1 << (2 * slot) | (access | len << 2) << (16 + 4 * slot);
        }
        Ok(trace::set_register(self.0, WATCHPOINT_CONTROL, control)?)
    }

    /// Returns the index of the watchpoint that the last debug exception reported, if any.
    pub(crate) fn triggered_watchpoint(self) -> Option<usize> {
        let offset = (8 * WATCHPOINT_STATUS as usize) as ptrace::AddressType;
        let status = ptrace::read_user(self.0, offset).ok()?;
        (0..4).find(|slot| status >> slot & 1 == 1)
    }
}
