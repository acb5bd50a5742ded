//! Waits for traced threads and resumes them. Unlike `nix`, these functions accept real-time
//! signals.

use nix::{
    errno::Errno,
    sys::signal::{SaFlags, SigAction, SigHandler, SigSet, Signal, sigaction},
    unistd::Pid,
};
use std::{ptr::null_mut, time::Duration};

/// The reason why [`wait`] returned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Event {
    /// The seccomp filter stopped the thread before a system call.
    Seccomp,
    /// The thread is entering or leaving a system call, after [`Resume::ToSyscall`] or
    /// [`Resume::ToSkippedSyscall`].
    SyscallBoundary,
    /// The thread is about to receive this signal.
    Signal(i32),
    /// The thread has created another thread or a process.
    Clone,
    /// The thread has loaded a new program.
    Exec,
    /// The thread is about to exit.
    Exiting,
    /// The thread is new, or has stopped for `PTRACE_INTERRUPT`.
    Interrupted,
    /// The thread has exited with this wait status, and has been reaped.
    Gone(i32),
    /// A signal to the calling thread ended the wait. The traced thread is still running.
    Tick,
}

/// The point up to which a resumed thread runs.
#[derive(Clone, Copy)]
pub(crate) enum Resume {
    /// To its next trapped system call or signal.
    Continue,
    /// To its next entry to or exit from a system call.
    ToSyscall,
    /// To its next system call, before any seccomp filter. The kernel then skips that call.
    ToSkippedSyscall,
    /// For one instruction.
    Step,
}

fn wait_with(tid: Pid, usage: Option<&mut libc::rusage>) -> Result<Event, Errno> {
    let (mut status, usage) = (0, usage.map_or(null_mut(), std::ptr::from_mut));
    // SAFETY: `status` is writable, and `usage` is null or writable.
    match Errno::result(unsafe { libc::wait4(tid.as_raw(), &mut status, libc::__WALL, usage) }) {
        Err(Errno::EINTR) => return Ok(Event::Tick),
        other => other?,
    };
    if !libc::WIFSTOPPED(status) {
        return Ok(Event::Gone(status));
    }
    Ok(match (status >> 16, libc::WSTOPSIG(status)) {
        (libc::PTRACE_EVENT_SECCOMP, _) => Event::Seccomp,
        (libc::PTRACE_EVENT_CLONE, _) => Event::Clone,
        (libc::PTRACE_EVENT_EXEC, _) => Event::Exec,
        (libc::PTRACE_EVENT_EXIT, _) => Event::Exiting,
        (libc::PTRACE_EVENT_STOP, _) => Event::Interrupted,
        (_, signal) if signal == libc::SIGTRAP | 0x80 => Event::SyscallBoundary,
        (_, signal) => Event::Signal(signal),
    })
}

/// Waits until the thread stops or exits, or until a signal interrupts the wait.
pub(crate) fn wait(tid: Pid) -> Result<Event, Errno> {
    wait_with(tid, None)
}

/// Waits until a dying thread is gone, and returns the CPU time that its process has used.
pub(crate) fn reap(tid: Pid) -> Duration {
    // SIGKILL does not wake a thread that has stopped while it was already exiting.
    _ = resume(tid, Resume::Continue, 0);
    // SAFETY: `rusage` holds only integers, so zeros are a valid value.
    let mut usage = unsafe { std::mem::zeroed::<libc::rusage>() };
    while let Ok(event) = wait_with(tid, Some(&mut usage)) {
        match event {
            Event::Gone(_) => break,
            Event::Tick => {}
            _ => _ = resume(tid, Resume::Continue, 0),
        }
    }
    let duration =
        |time: libc::timeval| Duration::new(time.tv_sec as u64, time.tv_usec as u32 * 1_000);
    duration(usage.ru_utime) + duration(usage.ru_stime)
}

/// Makes a `ptrace` request.
///
/// # Safety
/// If the request uses `data` as a pointer, it must be valid for that access.
unsafe fn request(request: u32, tid: Pid, address: usize, data: usize) -> Result<(), Errno> {
    // SAFETY: guaranteed by the caller.
    let result = unsafe { libc::syscall(libc::SYS_ptrace, request, tid.as_raw(), address, data) };
    Errno::result(result).map(drop)
}

/// Resumes a stopped thread. It receives `signal`, unless that is 0.
pub(crate) fn resume(tid: Pid, how: Resume, signal: i32) -> Result<(), Errno> {
    let code = match how {
        Resume::Continue => libc::PTRACE_CONT,
        Resume::ToSyscall => libc::PTRACE_SYSCALL,
        Resume::ToSkippedSyscall => libc::PTRACE_SYSEMU,
        Resume::Step => libc::PTRACE_SINGLESTEP,
    };
    // SAFETY: these requests take a number as their data.
    unsafe { request(code as _, tid, 0, signal as usize) }
}

/// The kernel's `ptrace_syscall_info` at the start of a system call.
#[derive(Default)]
#[repr(C)]
pub(crate) struct TrappedCall {
    stop: u8,
    reserved: [u8; 3],
    architecture: u32,
    pub(crate) instruction_pointer: u64,
    stack_pointer: u64,
    pub(crate) number: u64,
    pub(crate) args: [u64; 6],
}

impl TrappedCall {
    /// Returns whether an [`Event::SyscallBoundary`] is the start of a call, and not its end.
    pub(crate) fn is_entry(&self) -> bool {
        const PTRACE_SYSCALL_INFO_ENTRY: u8 = 1;
        self.stop == PTRACE_SYSCALL_INFO_ENTRY
    }

    pub(crate) fn is_64_bit(&self) -> bool {
        const AUDIT_ARCH_X86_64: u32 = 0xc000_003e;
        self.architecture == AUDIT_ARCH_X86_64
    }
}

/// Returns whether the calling thread has a seccomp filter, as in most containers.
pub(crate) fn has_seccomp_filter() -> bool {
    // SAFETY: the call takes no pointers.
    unsafe { libc::syscall(libc::SYS_prctl, libc::PR_GET_SECCOMP) != 0 }
}

/// Returns the call at which a thread has stopped.
pub(crate) fn trapped_call(tid: Pid) -> Result<TrappedCall, Errno> {
    const PTRACE_GET_SYSCALL_INFO: u32 = 0x420e;
    let (mut call, size) = (TrappedCall::default(), size_of::<TrappedCall>());
    // SAFETY: the request writes at most `size` bytes to `call`.
    unsafe { request(PTRACE_GET_SYSCALL_INFO, tid, size, &raw mut call as usize) }?;
    Ok(call)
}

/// Sets one register of a stopped thread, such as [`libc::RAX`].
pub(crate) fn set_register(tid: Pid, register: i32, value: u64) -> Result<(), Errno> {
    let offset = 8 * register as usize;
    // SAFETY: the request takes a number as its data.
    unsafe { request(libc::PTRACE_POKEUSER as _, tid, offset, value as usize) }
}

/// Sends `signal` to one thread of the process `pid`.
pub(crate) fn send_signal(pid: Pid, tid: Pid, signal: i32) -> Result<(), Errno> {
    // SAFETY: `tgkill` takes no pointers.
    let result = unsafe { libc::syscall(libc::SYS_tgkill, pid.as_raw(), tid.as_raw(), signal) };
    Errno::result(result).map(drop)
}

/// Returns the signals that a stopped thread blocks. Bit 0 is signal 1.
pub(crate) fn signal_mask(tid: Pid) -> Result<u64, Errno> {
    let mut mask = 0u64;
    // SAFETY: the request writes 8 bytes to `mask`.
    unsafe { request(libc::PTRACE_GETSIGMASK as _, tid, 8, &raw mut mask as usize) }?;
    Ok(mask)
}

/// Sets the signals that a stopped thread blocks.
pub(crate) fn set_signal_mask(tid: Pid, mask: u64) -> Result<(), Errno> {
    // SAFETY: the request reads 8 bytes from `mask`.
    unsafe {
        request(
            libc::PTRACE_SETSIGMASK as _,
            tid,
            8,
            &raw const mask as usize,
        )
    }
}

/// A `siginfo_t`, whose union libc does not expose.
#[derive(Clone, Copy, Default)]
#[repr(C)]
pub(crate) struct SignalInfo {
    pub(crate) number: i32,
    pub(crate) errno: i32,
    pub(crate) code: i32,
    pub(crate) padding: i32,
    pub(crate) fields: SignalFields,
    pub(crate) unused: [u64; 10],
}

const _: () = assert!(size_of::<SignalInfo>() == size_of::<libc::siginfo_t>());

/// The part of a `siginfo_t` whose meaning depends on its code.
#[derive(Clone, Copy, Default)]
#[repr(C)]
pub(crate) struct SignalFields {
    /// The id of the sending process or of the timer.
    pub(crate) source: i32,
    /// The sender's user id, or the timer's expirations that had no signal of their own.
    pub(crate) user_or_overrun: i32,
    /// The `sigval`, or the status of a child.
    pub(crate) value: u64,
    /// The user time and the system time of a child, in ticks.
    pub(crate) times: [u64; 2],
}

/// Returns the details of the signal that a thread is about to receive. Fails with `ESRCH` if the
/// thread has been killed since it stopped.
pub(crate) fn signal_info(tid: Pid) -> Result<SignalInfo, Errno> {
    // A killed thread stops once more, with details that look like those of a fault.
    const EXITING: (i32, i32) = (libc::SIGTRAP, libc::PTRACE_EVENT_EXIT << 8 | libc::SIGTRAP);
    let mut info = SignalInfo::default();
    // SAFETY: the request writes 128 bytes to `info`.
    unsafe { request(libc::PTRACE_GETSIGINFO as _, tid, 0, &raw mut info as usize) }?;
    match (info.number, info.code) {
        EXITING => Err(Errno::ESRCH),
        _ => Ok(info),
    }
}

/// Replaces the details of the signal that a thread is about to receive.
pub(crate) fn set_signal_info(tid: Pid, info: &SignalInfo) -> Result<(), Errno> {
    // SAFETY: the request reads 128 bytes from `info`.
    unsafe {
        request(
            libc::PTRACE_SETSIGINFO as _,
            tid,
            0,
            &raw const *info as usize,
        )
    }
}

const NT_X86_XSTATE: usize = 0x202;

/// Returns a stopped thread's floating-point and vector registers, in `xsave` format.
pub(crate) fn vector_registers(tid: Pid) -> Result<Vec<u8>, Errno> {
    let mut state = vec![0u8; 16 << 10];
    let mut buffer = libc::iovec {
        iov_base: state.as_mut_ptr().cast(),
        iov_len: state.len(),
    };
    let code = libc::PTRACE_GETREGSET as _;
    // SAFETY: the request updates `buffer`, and writes at most `iov_len` bytes to `state`.
    unsafe { request(code, tid, NT_X86_XSTATE, &raw mut buffer as usize) }?;
    state.truncate(buffer.iov_len);
    Ok(state)
}

/// Loads a result of [`vector_registers`] into a stopped thread.
pub(crate) fn set_vector_registers(tid: Pid, state: &[u8]) -> Result<(), Errno> {
    let mut buffer = libc::iovec {
        iov_base: state.as_ptr().cast_mut().cast(),
        iov_len: state.len(),
    };
    let code = libc::PTRACE_SETREGSET as _;
    // SAFETY: the request updates `buffer`, and reads at most `iov_len` bytes from `state`.
    unsafe { request(code, tid, NT_X86_XSTATE, &raw mut buffer as usize) }
}

extern "C" fn do_nothing(_: i32) {}

/// Does `work` while `signal` has no effect. Unlike an ignored signal, this is not inherited.
pub(crate) fn disregarding<T>(signal: Signal, work: impl FnOnce() -> T) -> Result<T, Errno> {
    let action = SigAction::new(
        SigHandler::Handler(do_nothing),
        SaFlags::SA_RESTART,
        SigSet::empty(),
    );
    // SAFETY: an empty handler is async-signal-safe.
    let previous = unsafe { sigaction(signal, &action) }?;
    let result = work();
    // SAFETY: this action was installed before.
    unsafe { sigaction(signal, &previous) }.map(|_| result)
}

/// Installs a handler that does nothing, so that `signal` makes [`wait`] return [`Event::Tick`].
pub(crate) fn interrupt_waits_on(signal: Signal) -> Result<(), Errno> {
    let action = SigAction::new(
        SigHandler::Handler(do_nothing),
        SaFlags::SA_ONSTACK,
        SigSet::empty(),
    );
    // SAFETY: an empty handler is async-signal-safe.
    unsafe { sigaction(signal, &action) }.map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;
    use nix::sys::{ptrace, signal::kill};

    #[test]
    fn a_thread_that_is_killed_in_a_stop_has_no_signal() {
        let mut child = std::process::Command::new("sleep")
            .arg("60")
            .spawn()
            .unwrap();
        let pid = Pid::from_raw(child.id() as i32);
        ptrace::seize(pid, ptrace::Options::PTRACE_O_TRACEEXIT).unwrap();
        let next = || std::iter::repeat_with(|| wait(pid).unwrap()).find(|it| *it != Event::Tick);
        let found = [Signal::SIGUSR1, Signal::SIGKILL].map(|signal| {
            kill(pid, signal).unwrap();
            (next().unwrap(), signal_info(pid).map(|it| it.number))
        });
        resume(pid, Resume::Continue, 0).unwrap();
        child.wait().unwrap();
        let expected = [
            (Event::Signal(libc::SIGUSR1), Ok(libc::SIGUSR1)),
            (Event::Exiting, Err(Errno::ESRCH)),
        ];
        assert_eq!(found, expected);
    }
}
