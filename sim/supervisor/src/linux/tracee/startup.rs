//! Starts a program under `ptrace`, and prepares it before its first instruction runs.

use super::{
    USER_ID,
    cpuid::PORTABLE_FEATURES,
    filter::FILTER,
    leak_check,
    process::Tracee,
    thread::{SYSCALL_LEN, TracedThread, next_event},
    vdso,
};
use crate::linux::{
    abi::Ptr,
    end::End,
    sys::{
        faulting::ARCH_SET_CPUID,
        pages::{CODE_ADDRESS, DATA_ADDRESS, PAGE, SharedPages, Word},
        spawn::{Child, PAGES_FD, Step},
        trace::{self, Event, Resume},
    },
};
use nix::{
    errno::Errno,
    sys::{
        personality::{self, Persona},
        ptrace::{self, Options},
    },
};
use std::{
    ffi::CString,
    fmt::Display,
    fs::File,
    io::Write,
    os::unix::fs::FileExt,
    sync::{Arc, atomic::Ordering},
};

const CONTAINER_ADVICE: &str = "In a container, use `--security-opt seccomp=unconfined` with \
    Docker or Podman, or `seccompProfile: {type: Unconfined}` with Kubernetes";

/// The errors of `execve` that describe the executable or its loader, and not the host's load.
const REJECTIONS: [Errno; 5] = [
    Errno::EACCES,
    Errno::ELIBBAD,
    Errno::ENOENT,
    Errno::ENOEXEC,
    Errno::ENOTDIR,
];

pub(super) const TRACE_OPTIONS: Options = Options::PTRACE_O_EXITKILL
    .union(Options::PTRACE_O_TRACECLONE)
    .union(Options::PTRACE_O_TRACEEXEC)
    .union(Options::PTRACE_O_TRACEEXIT)
    .union(Options::PTRACE_O_TRACESECCOMP)
    .union(Options::PTRACE_O_TRACESYSGOOD);

/// A program to start.
pub(crate) struct Launch<'a> {
    /// The program's name in error messages.
    pub(crate) name: &'a str,
    pub(crate) executable: &'a File,
    /// The command line, starting with the program's name.
    pub(crate) args: Vec<CString>,
    /// The environment, as `NAME=value`.
    pub(crate) env: Vec<CString>,
    /// The signals that the program starts out ignoring. Bit 0 is signal 1.
    pub(crate) ignored_signals: u64,
    /// The bytes from which the C library and language runtimes seed themselves.
    pub(crate) random: [u8; 16],
    pub(crate) fixed_addresses: bool,
    /// False if none of the program's code will run, so that it needs no traps.
    pub(crate) will_run: bool,
}

/// Returns the message for a failed step of the child's set-up.
fn describe(step: Step, errno: Errno) -> String {
    let reason = errno.desc();
    match step {
        Step::Descriptors if errno == Errno::EMFILE => {
            format!("cannot prepare a child process ({reason}): raise `ulimit -n`")
        }
        Step::Descriptors => format!(
            "cannot prepare a child process ({reason}): Linux 5.11 or later is required. \
             {CONTAINER_ADVICE}"
        ),
        Step::StackLimit => format!(
            "cannot set the stack limit to 8 MiB ({reason}): raise the hard limit, `ulimit -H -s`"
        ),
        Step::FixedAddresses => format!(
            "cannot disable address randomization ({reason}): allow the `personality` system \
             call. {CONTAINER_ADVICE}"
        ),
        Step::TimestampCounter => format!(
            "cannot intercept the `rdtsc` instruction ({reason}): use a Linux kernel on an x86-64 \
             CPU, without an emulator or a sandbox such as gVisor"
        ),
        Step::Seccomp => format!(
            "cannot install a seccomp filter ({reason}): use a kernel with CONFIG_SECCOMP_FILTER. \
             {CONTAINER_ADVICE}"
        ),
        Step::Execute => format!(
            "cannot execute it ({reason}): check that it is executable, and that its dynamic \
             loader is installed"
        ),
    }
}

fn describe_ptrace(errno: Errno) -> String {
    let scope = std::fs::read_to_string("/proc/sys/kernel/yama/ptrace_scope").unwrap_or_default();
    let advice = match scope.trim() {
        "2" => "set `sysctl kernel.yama.ptrace_scope=1`, or grant CAP_SYS_PTRACE".to_string(),
        "3" => "set kernel.yama.ptrace_scope to 1 in /etc/sysctl.d, and reboot".to_string(),
        _ => format!(
            "allow the `ptrace` system call, and do not run Squall under `strace -f`. \
             {CONTAINER_ADVICE}, and add the capability SYS_PTRACE"
        ),
    };
    format!("cannot trace a child process ({}): {advice}", errno.desc())
}

/// Returns why address randomization cannot be disabled and how to fix that, or `None` if it can.
pub(crate) fn fixed_addresses_problem() -> Option<String> {
    let result = personality::set(Persona::ADDR_NO_RANDOMIZE).and_then(personality::set);
    result
        .err()
        .map(|errno| describe(Step::FixedAddresses, errno))
}

/// Returns whether a file that starts with `header` is an executable for this platform.
pub(crate) fn is_native_executable(header: &[u8]) -> bool {
    header.starts_with(b"\x7fELF\x02") && header.get(18..20) == Some(&libc::EM_X86_64.to_le_bytes())
}

impl Launch<'_> {
    /// Starts the program, and returns it with its main thread stopped at the entry point.
    pub(crate) fn start(&self) -> Result<(Tracee, TracedThread), End> {
        self.try_start()?
            .map_err(|errno| self.error(describe(Step::Execute, errno)))
    }

    /// Like [`Launch::start`], but the inner error is that of a kernel that rejects the executable
    /// or its dynamic loader.
    pub(crate) fn try_start(&self) -> Result<Result<(Tracee, TracedThread), Errno>, End> {
        let env = leak_check::environment(self.executable, &self.env);
        let tracee = self.spawn(&env).map_err(|reason| self.error(reason))?;
        loop {
            match next_event(tracee.pid)? {
                Event::Exec => break,
                Event::Gone(status) => {
                    let errno = tracee.pages.word(Word::StartError).load(Ordering::Relaxed);
                    let errno = Errno::from_raw(errno as i32);
                    return match Step::from_exit_code(libc::WEXITSTATUS(status)) {
                        Some(Step::Execute) if REJECTIONS.contains(&errno) => Ok(Err(errno)),
                        Some(step) => Err(self.error(describe(step, errno))),
                        None => Err(End::killed()),
                    };
                }
                Event::Signal(libc::SIGSEGV) => return Err(self.error("it is not a valid program")),
                _ => trace::resume(tracee.pid, Resume::Continue, 0)
                    .map_err(End::failed("resume a thread"))?,
            }
        }
        trace::resume(tracee.pid, Resume::ToSyscall, 0).map_err(End::failed("resume a thread"))?;
        next_event(tracee.pid)?;
        let mut main = TracedThread::new(tracee.pid)?;
        self.rewrite_auxiliary_vector(&tracee, main.regs.rsp, env.len())
            .map_err(|errno| {
                self.error(format_args!(
                    "cannot access its memory ({}): allow the `process_vm_readv` and \
                     `process_vm_writev` system calls. {CONTAINER_ADVICE}",
                    errno.desc()
                ))
            })?;
        self.prepare(&mut main)?;
        if self.will_run {
            main.trap_random_at_start(&tracee.memory, self.executable)?;
        }
        Ok(Ok((tracee, main)))
    }

    fn error(&self, reason: impl Display) -> End {
        End::Unsupported(format!("cannot start {}: {reason}", self.name))
    }

    /// Forks the child and traces it. The kernel kills the child when the tracing thread exits.
    fn spawn(&self, env: &[CString]) -> Result<Tracee, String> {
        let failed = |error: std::io::Error| {
            format!("cannot create a child process ({error}): check `ulimit -u` and `ulimit -n`")
        };
        let mut header = [0; 20];
        _ = self.executable.read_exact_at(&mut header, 0);
        if !is_native_executable(&header) {
            return Err(
                "it is not a Linux program for x86-64, or a script with a `#!` line".to_string(),
            );
        }
        let pages = SharedPages::new(&vdso::image()).map_err(failed)?;
        let (gate, mut opener) = std::io::pipe().map_err(failed)?;
        let child = Child {
            executable: self.executable,
            args: &self.args,
            env,
            filter: &FILTER,
            pages: &pages,
            fixed_addresses: self.fixed_addresses,
            ignored_signals: self.ignored_signals,
            gate: &gate,
        };
        let pid = child.spawn().map_err(failed)?;
        let tracee = Tracee::new(pid, Arc::new(pages));
        ptrace::seize(pid, TRACE_OPTIONS).map_err(describe_ptrace)?;
        opener.write_all(&[1]).map_err(failed)?;
        Ok(tracee)
    }

    /// Replaces the values on the initial stack that depend on the host.
    fn rewrite_auxiliary_vector(
        &self,
        tracee: &Tracee,
        stack: u64,
        variables: usize,
    ) -> Result<(), Errno> {
        /// Enough for a signal frame with the largest register state, that of AMX.
        const SIGNAL_STACK_MIN: u64 = 12 << 10;
        // The argument count, and two lists of pointers that end in a null pointer, come first.
        let mut address = stack + 8 * (self.args.len() + variables + 3) as u64;
        loop {
            let [key, value] = tracee.memory.get(Ptr::<[u64; 2]>::new(address))?;
            let replacement = match key {
                libc::AT_NULL => return Ok(()),
                libc::AT_RANDOM => tracee.memory.write(value, &self.random).map(|()| value)?,
                libc::AT_SYSINFO_EHDR => CODE_ADDRESS,
                libc::AT_UID | libc::AT_EUID | libc::AT_GID | libc::AT_EGID => USER_ID.into(),
                libc::AT_HWCAP => PORTABLE_FEATURES[1].into(),
                libc::AT_HWCAP2 => 0,
                libc::AT_MINSIGSTKSZ => SIGNAL_STACK_MIN,
                _ => value,
            };
            if replacement != value {
                tracee.memory.set(Ptr::new(address + 8), replacement)?;
            }
            address += 16;
        }
    }

    /// Maps the shared pages, and makes `cpuid` fault where the CPU allows it.
    fn prepare(&self, main: &mut TracedThread) -> Result<(), End> {
        // A `syscall` instruction replaces the program's first one for now.
        let (entry, initial) = (main.regs.rip as ptrace::AddressType, main.regs);
        let code = ptrace::read(main.tid, entry).map_err(End::failed("read the entry point"))?;
        ptrace::write(main.tid, entry, 0x050f).map_err(End::failed("patch the entry point"))?;
        main.regs.rip += SYSCALL_LEN;
        let flags = (libc::MAP_SHARED | libc::MAP_FIXED_NOREPLACE) as u64;
        for (address, access) in [
            (CODE_ADDRESS, libc::PROT_EXEC),
            (DATA_ADDRESS, libc::PROT_WRITE),
        ] {
            let (access, offset) = ((libc::PROT_READ | access) as u64, address - CODE_ADDRESS);
            let args = [address, PAGE, access, flags, PAGES_FD as u64, offset];
            if main.execute(libc::SYS_mmap, args)? != address as i64 {
                return Err(self.error(
                    "cannot map the virtual clock: allow executable mappings of memfd files in \
                     the SELinux or AppArmor policy",
                ));
            }
        }
        main.execute(libc::SYS_close, [PAGES_FD as u64, 0, 0, 0, 0, 0])?;
        main.execute(libc::SYS_arch_prctl, [ARCH_SET_CPUID, 0, 0, 0, 0, 0])?;
        ptrace::write(main.tid, entry, code).map_err(End::failed("patch the entry point"))?;
        main.regs = initial;
        main.finish_call(0)
    }
}
