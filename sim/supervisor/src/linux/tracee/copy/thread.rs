//! The state of a thread that the real kernel holds, and that a fork loses.

use crate::linux::{
    abi::Ptr,
    end::End,
    sys::{pages::SharedPages, trace},
    tracee::{inject, memory::Memory, thread::TracedThread},
};
use libc::user_regs_struct;
use nix::{sys::ptrace, unistd::Pid};
use std::io;
use syscalls::Sysno;

pub(super) struct SavedThread {
    pub(super) tid: Pid,
    /// The registers, which include the address of the thread-local storage.
    regs: user_regs_struct,
    vector_registers: Vec<u8>,
    signal_mask: u64,
    /// The real signals that the supervisor has sent, and the thread has yet to receive.
    pending_signals: Vec<i32>,
    /// The address, flags and size of the alternate signal stack.
    signal_stack: [u64; 3],
    is_before_call: bool,
}

/// Returns those of `signals` that are pending for a thread, or those that are not.
fn select_signals(tid: Pid, mut signals: Vec<i32>, are_pending: bool) -> io::Result<Vec<i32>> {
    if !signals.is_empty() {
        let status = std::fs::read(format!("/proc/{tid}/status"))?;
        let status = String::from_utf8_lossy(&status);
        let set = status.lines().find_map(|line| line.strip_prefix("SigPnd:"));
        let set = u64::from_str_radix(set.unwrap_or("").trim(), 16).map_err(io::Error::other)?;
        signals.retain(|number| (set >> (number - 1) & 1 == 1) == are_pending);
    }
    Ok(signals)
}

/// Keeps signals away from injected calls, except the `SIGCONT` that starts a copy.
pub(super) fn block_signals(tid: Pid) -> Result<(), End> {
    let mask = !(1 << (libc::SIGCONT - 1));
    trace::set_signal_mask(tid, mask).map_err(End::failed("set a signal mask"))
}

impl SavedThread {
    /// Saves what can be read without changing the thread.
    pub(super) fn new(thread: &TracedThread) -> io::Result<SavedThread> {
        let sent = Vec::from_iter(thread.sent_signals.iter().map(|info| info.number));
        Ok(SavedThread {
            tid: thread.tid,
            regs: ptrace::getregs(thread.tid)?,
            vector_registers: trace::vector_registers(thread.tid)?,
            signal_mask: trace::signal_mask(thread.tid)?,
            // The kernel has discarded those that the program has since ignored.
            pending_signals: select_signals(thread.tid, sent, true)?,
            signal_stack: [0; 3],
            is_before_call: thread.is_before_call,
        })
    }

    /// Saves the alternate signal stack, through the process's unused memory at `scratch`.
    pub(super) fn save_signal_stack(&mut self, memory: &Memory, scratch: u64) -> Result<(), End> {
        inject::call(self.tid, Sysno::sigaltstack, &[0, scratch])?;
        let stack = memory.get(Ptr::new(scratch));
        self.signal_stack = stack.map_err(End::failed("read a signal stack"))?;
        Ok(())
    }

    /// Gives the saved state to the thread `tid` of the process `pid`.
    pub(super) fn restore(&self, pid: Pid, tid: Pid, pages: &SharedPages) -> io::Result<()> {
        if !matches!(self.signal_stack, [_, _, 0]) {
            let stack = self.signal_stack.map(u64::to_le_bytes);
            let set = |stack| inject::call(tid, Sysno::sigaltstack, &[stack]);
            let result = pages.lend(stack.as_flattened(), set);
            result.map_err(End::failed("set a signal stack"))??;
        }
        if self.is_before_call {
            inject::stop_before_call(tid)?;
        }
        ptrace::setregs(tid, self.regs)
            .and_then(|()| trace::set_vector_registers(tid, &self.vector_registers))
            .and_then(|()| trace::set_signal_mask(tid, self.signal_mask))
            .map_err(End::failed("restore a thread"))?;
        // The original thread still has those that it blocked during the injected calls.
        for signal in select_signals(tid, self.pending_signals.clone(), false)? {
            trace::send_signal(pid, tid, signal).map_err(End::failed("send a signal"))?;
        }
        Ok(())
    }
}
