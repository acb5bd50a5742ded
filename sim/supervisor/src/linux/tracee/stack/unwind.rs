//! Follows a stopped thread's calls from the innermost to the outermost.

use crate::layout::SDK_LIBRARY;
use crate::linux::{
    sys::pages::{CODE_ADDRESS, DATA_ADDRESS},
    tracee::{
        code::{Callee, Module, Registers, SourceLine, is_runtime_file},
        memory::Region,
        process::Tracee,
        thread::{TracedThread, next_event},
    },
};
use nix::sys::ptrace;
use std::{
    cell::OnceCell,
    fs::{self, File},
    sync::Arc,
};

/// The most frames of one stack, without inlined calls.
const DEPTH_MAX: usize = 64;

/// The limit for a stack whose outermost frames matter.
const DEEP_MAX: usize = 4_096;

/// The code to which a signal handler returns: `mov rax, 15` and `syscall`.
const SIGNAL_RETURN: [u8; 9] = [0x48, 0xc7, 0xc0, 0x0f, 0, 0, 0, 0x0f, 0x05];

/// A module in the memory of a process.
pub(super) struct Loaded {
    pub(super) module: Arc<Module>,
    pub(super) name: String,
    pub(super) is_runtime: bool,
    /// An address in memory minus the same address in the file.
    pub(super) bias: u64,
}

/// The code that a frame executes.
#[derive(Clone)]
pub(super) enum Code {
    /// A module and an address in its file.
    File(Arc<Loaded>, u64),
    Vdso,
    SdkLibrary,
    SignalReturn,
    /// An address in generated code, or an invalid one.
    Unknown(u64),
}

impl Code {
    pub(super) fn go_function(&self) -> Option<&str> {
        let Code::File(file, address) = self else {
            return None;
        };
        file.module.go_function_at(*address)
    }
}

/// The Python frames of a thread, innermost first.
#[derive(Clone)]
pub(super) struct PythonStack {
    pub(super) interpreter: Arc<Loaded>,
    pub(super) lines: Vec<SourceLine>,
}

/// The frames of one stack, innermost first.
#[derive(Clone, Default)]
pub(crate) struct Backtrace {
    pub(super) frames: Vec<Code>,
    pub(super) is_truncated: bool,
    /// The number of frames that belong to the handlers of a crash.
    pub(super) handler_frames: usize,
    /// The number of frames up to the last with which the program reports a failure, or 0.
    pub(super) reporting_frames: usize,
    /// The addresses of the crashes that the handlers handle.
    pub(crate) handled: Vec<u64>,
    /// The frames that a report shows in place of the interpreter's.
    pub(super) python: Option<PythonStack>,
}

impl Backtrace {
    /// Returns the depth of the first frame that neither handles nor reports a failure.
    pub(super) fn origin(&self) -> usize {
        self.handler_frames.max(self.reporting_frames)
    }

    /// Returns whether the thread is handling a crash signal, or a fatal panic of Go.
    pub(crate) fn is_handling_crash(&self) -> bool {
        let mut names = self.frames.iter().filter_map(Code::go_function);
        self.handler_frames > 0 || names.any(|it| it.starts_with("runtime.fatal"))
    }
}

/// A reader of the stacks of one process. It changes nothing, and a failure only shortens a stack.
pub(crate) struct Unwinder<'a> {
    tracee: &'a Tracee,
    executable: &'a str,
    depth_max: usize,
    /// The executable mappings.
    regions: Vec<(Region, OnceCell<Option<Arc<Loaded>>>)>,
}

impl<'a> Unwinder<'a> {
    /// `executable` is the path at which the process sees its program.
    pub(crate) fn new(tracee: &'a Tracee, executable: &'a str) -> Unwinder<'a> {
        let regions = tracee.memory.regions().unwrap_or_default().into_iter();
        let code = regions.filter(|it| it.permissions.contains('x'));
        Unwinder {
            tracee,
            executable,
            depth_max: DEPTH_MAX,
            regions: code.map(|it| (it, OnceCell::new())).collect(),
        }
    }

    /// Makes this follow stacks to their outermost frames.
    pub(crate) fn deep(mut self) -> Unwinder<'a> {
        self.depth_max = DEEP_MAX;
        self
    }

    pub(super) fn word(&self, address: u64) -> Option<u64> {
        self.tracee.memory.peek(address)
    }

    fn load(&self, region: &Region) -> Option<Arc<Loaded>> {
        let (own, path) = (
            self.tracee.executable_link(),
            self.tracee.memory.path_of(region),
        );
        let is_executable = fs::read_link(&own).is_ok_and(|it| it == path);
        let (file, seen) = if is_executable {
            (File::open(own), self.executable.into())
        } else if path.is_absolute() && path.is_file() {
            (File::open(&path), path.to_string_lossy())
        } else {
            return None;
        };
        let name = seen.rsplit('/').next()?.to_string();
        let module = Module::open(&file.ok()?, path)?;
        Some(Arc::new(Loaded {
            bias: region.start.wrapping_sub(module.address_of(region.offset)?),
            is_runtime: !is_executable && is_runtime_file(&name),
            module,
            name,
        }))
    }

    /// Returns the modules that have appeared in a stack so far.
    pub(super) fn modules(&self) -> impl Iterator<Item = &Arc<Loaded>> {
        self.regions.iter().filter_map(|it| it.1.get()?.as_ref())
    }

    /// Returns `None` if `address` is not executable.
    fn code_at(&self, address: u64) -> Option<Code> {
        if (CODE_ADDRESS..DATA_ADDRESS).contains(&address) {
            return Some(Code::Vdso);
        }
        let mut regions = self.regions.iter();
        let (region, file) = regions.find(|(it, _)| (it.start..it.end).contains(&address))?;
        Some(match file.get_or_init(|| self.load(region)) {
            Some(file) => Code::File(file.clone(), address.wrapping_sub(file.bias)),
            None if region.name.strip_prefix("/memfd:") == Some(SDK_LIBRARY) => Code::SdkLibrary,
            None => Code::Unknown(address),
        })
    }

    fn is_signal_return(&self, address: u64) -> bool {
        self.word(address)
            .is_some_and(|it| it.to_le_bytes() == SIGNAL_RETURN[..8])
            && self
                .word(address + 1)
                .is_some_and(|it| it.to_le_bytes() == SIGNAL_RETURN[1..])
    }

    /// Reads the registers from the `ucontext_t` at `context`.
    fn interrupted(&self, context: u64) -> Option<Registers> {
        use libc::*;
        const ORDER: [i32; 17] = [
            REG_RAX, REG_RDX, REG_RCX, REG_RBX, REG_RSI, REG_RDI, REG_RBP, REG_RSP, REG_R8, REG_R9,
            REG_R10, REG_R11, REG_R12, REG_R13, REG_R14, REG_R15, REG_RIP,
        ];
        let mut registers = Registers::default();
        for (value, index) in registers.0.iter_mut().zip(ORDER) {
            let offset = std::mem::offset_of!(ucontext_t, uc_mcontext) + 8 * index as usize;
            *value = self.word(context.checked_add(offset as u64)?)?;
        }
        Some(registers)
    }

    /// Returns a frame's code and its caller's registers. If `is_calling`, the instruction pointer is
    /// a return address, which may already belong to the next line or function.
    fn step(&self, registers: Registers, is_calling: bool) -> Option<(Code, Option<Registers>)> {
        let (pointer, read) = (registers.0[Registers::IP], &|address| self.word(address));
        if self.is_signal_return(pointer) {
            return Some((
                Code::SignalReturn,
                self.interrupted(registers.0[Registers::SP]),
            ));
        }
        let Some(code) = self.code_at(pointer.checked_sub(is_calling.into())?) else {
            // A call through a bad pointer has only pushed its return address.
            return (!is_calling).then(|| (Code::Unknown(pointer), registers.pop(0, read)));
        };
        let described = match code {
            Code::File(ref file, address) => file.module.caller(&Callee {
                address,
                registers,
                read,
            }),
            Code::Vdso | Code::SdkLibrary => registers.pop(0, read),
            Code::SignalReturn | Code::Unknown(_) => None,
        };
        let has_frame_pointer = registers.0[Registers::BP] >= registers.0[Registers::SP];
        let guess = || {
            registers
                .follow_frame_pointer(read)
                .filter(|_| has_frame_pointer)
        };
        Some((code, described.or_else(guess)))
    }

    /// `crashes` has the addresses at which the thread has received a crash signal.
    pub(super) fn unwind(
        &self,
        first: Registers,
        mut is_calling: bool,
        crashes: &[u64],
    ) -> Backtrace {
        let (mut trace, mut next) = (Backtrace::default(), Some(first));
        while let Some((code, caller)) = next.and_then(|it| self.step(it, is_calling)) {
            if trace.frames.len() == self.depth_max {
                trace.is_truncated = true;
                break;
            }
            let is_signal = matches!(code, Code::SignalReturn);
            let interrupted = caller.filter(|_| is_signal).map(|it| it.0[Registers::IP]);
            if let Some(address) = interrupted.filter(|it| crashes.contains(it)) {
                trace.handled.push(address);
                trace.handler_frames = trace.frames.len() + 1;
            }
            // Go's signal handler makes the interrupted instruction appear to call these.
            let is_injected = matches!(
                code.go_function(),
                Some("runtime.sigpanic" | "runtime.asyncPreempt")
            );
            is_calling = !is_signal && !is_injected;
            trace.frames.push(code);
            next = caller.filter(|_| caller != next);
        }
        trace
    }

    pub(crate) fn thread(&self, thread: &TracedThread) -> Backtrace {
        let Ok(r) = ptrace::getregs(thread.tid) else {
            return Backtrace::default();
        };
        let registers = Registers([
            r.rax, r.rdx, r.rcx, r.rbx, r.rsi, r.rdi, r.rbp, r.rsp, r.r8, r.r9, r.r10, r.r11,
            r.r12, r.r13, r.r14, r.r15, r.rip,
        ]);
        let mut trace = self.unwind(registers, false, &thread.crashes);
        trace.python = self.python_stack(r.fs_base);
        trace
    }
}

impl TracedThread {
    /// Stops the thread if it still runs. The place is not repeatable, so the run must end.
    pub(crate) fn halt(&self) {
        if ptrace::getregs(self.tid).is_err() && ptrace::interrupt(self.tid).is_ok() {
            _ = next_event(self.tid);
        }
    }
}
