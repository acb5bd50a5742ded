//! The stopped program as `gdbstub` sees it. The threads of all its processes form one list.

use super::{
    loader::Libraries,
    points::{Breakpoint, Points},
    registers::{LinuxX86_64, Registers},
    survey::{Destination, Subject},
};
use crate::linux::{
    calls,
    kernel::ThreadName,
    tracee::{self, Inspector},
};
use gdbstub::{
    common::{Pid, Signal, Tid},
    target::{
        self, TargetError, TargetResult,
        ext::{
            auxv,
            base::{BaseOps, multithread},
            breakpoints::{self, WatchKind},
            exec_file, libraries, thread_extra_info,
        },
    },
};
use squall_history::SimTime;
use std::{cell::RefCell, convert::Infallible, io, os::unix::fs::FileExt};

const READ_ONLY: &str = "A replay is read-only: setting a variable or a register, calling a function \
                         or sending a signal would change the run.";

#[derive(Clone)]
pub(super) struct ThreadView {
    pub(super) id: u32,
    pub(super) pid: u32,
    pub(super) name: ThreadName,
    /// The number of the system call that the thread is in.
    pub(super) call: Option<u64>,
    pub(super) is_stalled: bool,
    pub(super) inspector: Inspector,
    pub(super) stall_sites: tracee::Breakpoints,
}

impl ThreadView {
    /// Reads as much memory as is mapped, without the breakpoints of the `preempt` fault.
    fn read(&self, start: u64, bytes: &mut [u8]) -> io::Result<usize> {
        let len = self.inspector.open_memory()?.read_at(bytes, start)?;
        self.stall_sites.hide(start, &mut bytes[..len]);
        Ok(len)
    }

    /// Returns the address of the thread's next instruction, as the program's files have it.
    pub(super) fn position(&self) -> Option<u64> {
        Some(
            self.stall_sites
                .origin(self.inspector.registers().ok()?.rip),
        )
    }
}

/// The way in which gdb has resumed the program.
#[derive(Default)]
pub(super) struct Request {
    /// The thread that gdb has named.
    pub(super) thread: Option<u32>,
    /// The address of the one instruction that `thread` must execute.
    pub(super) step_from: Option<u64>,
    /// True if gdb expects no other thread to stop. The others still run, as in the original run.
    pub(super) is_exclusive: bool,
}

pub(super) struct Target {
    pub(super) subject: Subject,
    /// The subject's threads. During a stop, the first is the one that has caused it.
    pub(super) threads: Vec<ThreadView>,
    pub(super) points: Points,
    pub(super) request: Request,
    /// The place to which the replay is going, without stopping at the user's breakpoints.
    pub(super) destination: Option<Destination>,
    /// True if `destination` can be reached only by starting again.
    pub(super) must_rewind: bool,
    pub(super) now: SimTime,
    /// The time of the stop. It precedes `now` if the program has been idle since.
    pub(super) stopped_at: SimTime,
    /// The last signal that has been reported as fatal, which gdb passes back.
    pub(super) fatal_signal: Option<Signal>,
    /// The signal of a stop that no signal has caused. Only gdb stops for signal 0.
    pub(super) pause_signal: Signal,
    libraries: RefCell<Libraries>,
    print: fn(&str),
}

pub(super) fn tid(id: u32) -> Tid {
    Tid::new(id as usize).expect("thread ids are positive")
}

/// Copies at most `len` bytes from `offset` on, and returns their number.
fn copy_part(bytes: &[u8], offset: u64, len: usize, to: &mut [u8]) -> usize {
    let rest = bytes.get(offset as usize..).unwrap_or_default();
    let len = len.min(rest.len()).min(to.len());
    to[..len].copy_from_slice(&rest[..len]);
    len
}

impl Target {
    pub(super) fn new(subject: Subject, print: fn(&str)) -> Target {
        Target {
            destination: Some(subject.start),
            subject,
            threads: Vec::new(),
            points: Points::default(),
            request: Request::default(),
            must_rewind: false,
            now: SimTime(0),
            stopped_at: SimTime(0),
            fatal_signal: None,
            pause_signal: Signal::SIGINT,
            libraries: RefCell::default(),
            print,
        }
    }

    pub(super) fn thread(&self, id: u32) -> Option<&ThreadView> {
        self.threads.iter().find(|thread| thread.id == id)
    }

    /// Describes a breakpoint at `address`, if the process of `thread` has private code there.
    fn breakpoint_in(&self, thread: &ThreadView, address: u64) -> Option<Breakpoint> {
        let region = thread
            .inspector
            .region_at(address)
            .filter(|it| it.permissions.ends_with("xp"))?;
        let loader = self.subject.auxiliary_vector.loader();
        let loader = loader.and_then(|base| thread.inspector.region_at(base));
        let mut code = vec![0; (region.end - address).min(8) as usize];
        thread.read(address, &mut code).ok()?;
        let is_in_loader = loader.is_some_and(|it| it.inode == region.inode);
        Some(Breakpoint {
            code,
            is_in_loader,
            is_enabled: true,
        })
    }

    fn name_thread(&mut self, tid: Tid, signal: Option<Signal>) {
        self.request.thread.get_or_insert(tid.get() as u32);
        if signal.is_some() && signal != self.fatal_signal {
            (self.print)(READ_ONLY);
        }
    }

    fn reject_change(&mut self) -> TargetResult<(), Self> {
        (self.print)(READ_ONLY);
        Err(TargetError::Errno(libc::EPERM as u8))
    }
}

/// Implements methods that declare an extension of the protocol as supported.
macro_rules! supports {
    ($($method:ident: $module:ident::$operations:ident),*) => {
        $(fn $method(&mut self) -> Option<$module::$operations<'_, Self>> {
            Some(self)
        })*
    };
}

impl target::Target for Target {
    type Arch = LinuxX86_64;
    type Error = Infallible;

    fn base_ops(&mut self) -> BaseOps<'_, LinuxX86_64, Infallible> {
        BaseOps::MultiThread(self)
    }

    fn use_x_upcase_packet(&self) -> bool {
        false
    }

    fn use_fork_stop_reason(&self) -> bool {
        false
    }

    fn use_vfork_stop_reason(&self) -> bool {
        false
    }

    supports!(
        support_auxv: auxv::AuxvOps,
        support_breakpoints: breakpoints::BreakpointsOps,
        support_exec_file: exec_file::ExecFileOps,
        support_libraries_svr4: libraries::LibrariesSvr4Ops
    );
}

impl multithread::MultiThreadBase for Target {
    fn read_registers(&mut self, registers: &mut Registers, tid: Tid) -> TargetResult<(), Self> {
        // A thread that has exited during a step has only zeros.
        if let Some(thread) = self.thread(tid.get() as u32) {
            *registers = Registers::read(thread.inspector, &thread.stall_sites)?;
        }
        Ok(())
    }

    fn write_registers(&mut self, _: &Registers, _: Tid) -> TargetResult<(), Self> {
        self.reject_change()
    }

    fn read_addrs(&mut self, start: u64, bytes: &mut [u8], tid: Tid) -> TargetResult<usize, Self> {
        Ok(self
            .thread(tid.get() as u32)
            .unwrap_or(&self.threads[0])
            .read(start, bytes)?)
    }

    fn write_addrs(&mut self, _: u64, _: &[u8], _: Tid) -> TargetResult<(), Self> {
        self.reject_change()
    }

    fn list_active_threads(&mut self, add: &mut dyn FnMut(Tid)) -> Result<(), Infallible> {
        self.threads.iter().for_each(|thread| add(tid(thread.id)));
        Ok(())
    }

    supports!(
        support_resume: multithread::MultiThreadResumeOps,
        support_thread_extra_info: thread_extra_info::ThreadExtraInfoOps
    );
}

impl multithread::MultiThreadResume for Target {
    fn resume(&mut self) -> Result<(), Infallible> {
        // When a library is unloaded, as in a restart, gdb forgets its breakpoints without removing
        // them. It would resume at such a breakpoint forever.
        if let Some(forgotten) = self.points.reported.take()
            && !self.request.is_exclusive
        {
            self.points.enable(forgotten, false);
        }
        Ok(())
    }

    fn clear_resume_actions(&mut self) -> Result<(), Infallible> {
        self.request = Request::default();
        Ok(())
    }

    fn set_resume_action_continue(
        &mut self,
        tid: Tid,
        signal: Option<Signal>,
    ) -> Result<(), Infallible> {
        self.name_thread(tid, signal);
        Ok(())
    }

    supports!(
        support_scheduler_locking: multithread::MultiThreadSchedulerLockingOps,
        support_single_step: multithread::MultiThreadSingleStepOps
    );
}

impl multithread::MultiThreadSingleStep for Target {
    fn set_resume_action_step(
        &mut self,
        tid: Tid,
        signal: Option<Signal>,
    ) -> Result<(), Infallible> {
        let position = self.thread(tid.get() as u32).and_then(ThreadView::position);
        (self.request.thread, self.request.step_from) = (None, Some(position.unwrap_or(0)));
        self.name_thread(tid, signal);
        Ok(())
    }
}

impl multithread::MultiThreadSchedulerLocking for Target {
    fn set_resume_action_scheduler_lock(&mut self) -> Result<(), Infallible> {
        self.request.is_exclusive = true;
        Ok(())
    }
}

impl thread_extra_info::ThreadExtraInfo for Target {
    fn thread_extra_info(&self, tid: Tid, to: &mut [u8]) -> Result<usize, Infallible> {
        let text = self
            .thread(tid.get() as u32)
            .map_or("exited".to_string(), |it| {
                let call = it
                    .call
                    .map_or(String::new(), |call| format!(", in {}", calls::name(call)));
                let stall = if it.is_stalled { ", stalled" } else { "" };
                format!(
                    "{}, process {}{call}{stall}",
                    it.name.to_string().escape_debug(),
                    it.pid
                )
            });
        Ok(copy_part(text.as_bytes(), 0, text.len(), to))
    }
}

impl breakpoints::Breakpoints for Target {
    supports!(
        support_hw_watchpoint: breakpoints::HwWatchpointOps,
        support_sw_breakpoint: breakpoints::SwBreakpointOps
    );
}

impl breakpoints::SwBreakpoint for Target {
    fn add_sw_breakpoint(&mut self, address: u64, _: usize) -> TargetResult<bool, Self> {
        if let Some(found) = self
            .threads
            .iter()
            .find_map(|it| self.breakpoint_in(it, address))
        {
            self.points.breakpoints.insert(address, found);
        }
        Ok(self.points.enable(address, true))
    }

    fn remove_sw_breakpoint(&mut self, address: u64, _: usize) -> TargetResult<bool, Self> {
        Ok(self.points.enable(address, false))
    }
}

impl breakpoints::HwWatchpoint for Target {
    fn add_hw_watchpoint(
        &mut self,
        address: u64,
        len: u64,
        kind: WatchKind,
    ) -> TargetResult<bool, Self> {
        Ok(self
            .points
            .add_watchpoint(address, len, kind != WatchKind::Write))
    }

    fn remove_hw_watchpoint(
        &mut self,
        address: u64,
        len: u64,
        kind: WatchKind,
    ) -> TargetResult<bool, Self> {
        self.points
            .remove_watchpoint(address, len, kind != WatchKind::Write);
        Ok(true)
    }
}

impl auxv::Auxv for Target {
    fn get_auxv(&self, offset: u64, len: usize, to: &mut [u8]) -> TargetResult<usize, Self> {
        Ok(copy_part(
            &self.subject.auxiliary_vector.bytes(),
            offset,
            len,
            to,
        ))
    }
}

impl exec_file::ExecFile for Target {
    fn get_exec_file(
        &self,
        _: Option<Pid>,
        offset: u64,
        len: usize,
        to: &mut [u8],
    ) -> TargetResult<usize, Self> {
        Ok(copy_part(
            self.subject.executable.as_os_str().as_encoded_bytes(),
            offset,
            len,
            to,
        ))
    }
}

impl libraries::LibrariesSvr4 for Target {
    fn get_libraries_svr4(
        &self,
        offset: u64,
        len: usize,
        to: &mut [u8],
    ) -> TargetResult<usize, Self> {
        // gdb crashes if it unloads the library of a watchpoint's variable, as it would in a restart.
        let mut listed = self.libraries.borrow_mut();
        let start_of = |address| {
            listed
                .iter()
                .map(|it| it.0)
                .filter(|start| *start <= address)
                .max()
        };
        let needed = Vec::from_iter(
            self.points
                .watchpoints
                .iter()
                .filter_map(|it| start_of(it.address)),
        );
        listed.retain(|it| needed.contains(&it.0));
        let list = self
            .subject
            .auxiliary_vector
            .library_list(self.threads[0].inspector, &mut listed);
        Ok(copy_part(list.as_bytes(), offset, len, to))
    }
}
