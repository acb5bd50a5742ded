//! Starts a program under `ptrace`, and prepares it before its first instruction runs.

use super::{
    filter::FILTER,
    loader::{Arguments, ElfFile, Loader, is_native_executable, stub},
    process::Tracee,
    sanitizers, sdk_environment,
    thread::{TracedThread, next_event},
    trap_signal::TrapSignal,
    vdso,
};
use crate::linux::{
    credentials::Credentials,
    end::End,
    sys::{
        pages::{SharedPages, Word},
        spawn::{Child, Step},
        trace::{self, Event, Resume},
    },
};
use nix::{
    errno::Errno,
    sys::ptrace::{self, Options},
};
use std::{
    ffi::CString,
    fmt::Display,
    fs::File,
    io::Write,
    os::unix::fs::FileExt,
    sync::{Arc, atomic::Ordering},
};

const CONTAINER_ADVICE: &str =
    "In a container, use the default seccomp profile of a current Docker";

/// The errors of `execve` that describe the executable or its loader, and not the host's load.
const REJECTIONS: [Errno; 7] = [
    Errno::ELOOP,
    Errno::ENAMETOOLONG,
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
    /// The simulated ids, for the auxiliary vector.
    pub(crate) credentials: Credentials,
    /// The bytes from which the C library and language runtimes seed themselves.
    pub(crate) random: [u8; 16],
    /// Opens the dynamic loader that the executable names.
    pub(crate) open_loader: &'a dyn Fn(&str) -> std::io::Result<File>,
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
        Step::TimestampCounter => format!(
            "cannot intercept the `rdtsc` instruction ({reason}): use a Linux kernel on an x86-64 \
             CPU, without an emulator or a sandbox such as gVisor"
        ),
        Step::Seccomp => format!(
            "cannot install a seccomp filter ({reason}): use a kernel with CONFIG_SECCOMP_FILTER. \
             {CONTAINER_ADVICE}"
        ),
        Step::Execute if matches!(errno, Errno::EACCES | Errno::EPERM) => format!(
            "cannot execute a memfd file ({reason}): set `sysctl vm.memfd_noexec` to 0 or 1, and \
             allow it in the SELinux or AppArmor policy"
        ),
        Step::Execute => format!("cannot execute it ({reason})"),
    }
}

fn describe_ptrace(errno: Errno) -> String {
    let scope = std::fs::read_to_string("/proc/sys/kernel/yama/ptrace_scope").unwrap_or_default();
    let advice = match scope.trim() {
        "2" => "set `sysctl kernel.yama.ptrace_scope=1`, or grant CAP_SYS_PTRACE".to_string(),
        "3" => "set kernel.yama.ptrace_scope to 1 in /etc/sysctl.d, and reboot".to_string(),
        _ => format!(
            "allow the `ptrace` system call, and do not run Squall under `strace -f`. \
             {CONTAINER_ADVICE}, or add the capability SYS_PTRACE"
        ),
    };
    format!("cannot trace a child process ({}): {advice}", errno.desc())
}

impl Launch<'_> {
    /// Starts the program, and returns it with its main thread stopped at the entry point.
    pub(crate) fn start(&self) -> Result<(Tracee, TracedThread), End> {
        self.start_as(self.name)
    }

    /// Like [`Launch::start`], for a program that sees `path`, and not its name, in `AT_EXECFN`.
    pub(crate) fn start_as(&self, path: &str) -> Result<(Tracee, TracedThread), End> {
        self.try_start(path)?.map_err(|errno| {
            self.error(format_args!(
                "cannot execute it ({}): check that it is executable, and that its dynamic \
                 loader is installed",
                errno.desc()
            ))
        })
    }

    /// Like [`Launch::start_as`], but the inner error is the one with which `execve` would reject the
    /// executable or its dynamic loader.
    pub(crate) fn try_start(
        &self,
        path: &str,
    ) -> Result<Result<(Tracee, TracedThread), Errno>, End> {
        let mut header = [0; 20];
        _ = self.executable.read_exact_at(&mut header, 0);
        if !is_native_executable(&header) {
            return Err(
                self.error("it is not a Linux program for x86-64, or a script with a `#!` line")
            );
        }
        let (executable, interpreter) = match self.read_headers() {
            Err(errno) if REJECTIONS.contains(&errno) => return Ok(Err(errno)),
            result => result.map_err(End::failed("open a program"))?,
        };
        let mut env = sanitizers::environment(self.executable, &self.env);
        sdk_environment::restore(self.executable, &mut env);
        let tracee = self.spawn(&executable, interpreter.as_ref(), &env);
        let tracee = tracee.map_err(|reason| self.error(reason))?;
        let mut main = self.wait_for_stub(&tracee)?;
        self.check_memory_access(&tracee, main.regs.rsp)?;
        let arguments = Arguments {
            path,
            args: &self.args,
            env: &env,
            random: self.random,
            credentials: &self.credentials,
        };
        let loader = Loader {
            tracee: &tracee,
            main: &mut main,
            will_run: self.will_run,
        };
        match loader.load(&executable, interpreter.as_ref(), &arguments) {
            Err(End::Unsupported(reason)) => Err(self.error(reason)),
            result => result.map(|()| Ok((tracee, main))),
        }
    }

    /// Returns the executable, and its dynamic loader if it has one.
    fn read_headers(&self) -> Result<(ElfFile, Option<ElfFile>), Errno> {
        let executable = ElfFile::new(self.executable)?;
        let open = |name: String| ElfFile::of_interpreter((self.open_loader)(&name));
        let interpreter = executable.interpreter()?.map(open).transpose()?;
        Ok((executable, interpreter))
    }

    /// Lets the child run to the stub's entry point, and returns its thread.
    fn wait_for_stub(&self, tracee: &Tracee) -> Result<TracedThread, End> {
        loop {
            match next_event(tracee.pid)? {
                Event::Exec => break,
                Event::Gone(status) => {
                    let errno = tracee.pages.word(Word::StartError).load(Ordering::Relaxed);
                    let errno = Errno::from_raw(errno as i32);
                    return match Step::from_exit_code(libc::WEXITSTATUS(status)) {
                        Some(step) => Err(self.error(describe(step, errno))),
                        None => Err(End::killed()),
                    };
                }
                Event::Signal(libc::SIGSEGV) => return Err(End::killed()),
                _ => trace::resume(tracee.pid, Resume::Continue, 0)
                    .map_err(End::failed("resume a thread"))?,
            }
        }
        trace::resume(tracee.pid, Resume::ToSyscall, 0).map_err(End::failed("resume a thread"))?;
        next_event(tracee.pid)?;
        TracedThread::new(tracee.pid)
    }

    fn check_memory_access(&self, tracee: &Tracee, stack: u64) -> Result<(), End> {
        let bytes = tracee.memory.read(stack, 1);
        bytes
            .and_then(|bytes| tracee.memory.write(stack, &bytes))
            .map_err(|errno| {
                self.error(format_args!(
                    "cannot access its memory ({}): allow the `process_vm_readv` and \
                     `process_vm_writev` system calls. {CONTAINER_ADVICE}",
                    errno.desc()
                ))
            })
    }

    fn error(&self, reason: impl Display) -> End {
        End::Unsupported(format!("cannot start {}: {reason}", self.name))
    }

    /// Forks the child and traces it. The kernel kills the child when the tracing thread exits.
    fn spawn(
        &self,
        executable: &ElfFile,
        interpreter: Option<&ElfFile>,
        env: &[CString],
    ) -> Result<Tracee, String> {
        let failed = |error: std::io::Error| {
            format!("cannot create a child process ({error}): check `ulimit -u` and `ulimit -n`")
        };
        let pages = SharedPages::new(&vdso::image()).map_err(failed)?;
        let (gate, mut opener) = std::io::pipe().map_err(failed)?;
        let child = Child {
            stub: &stub::create().map_err(failed)?,
            executable: &executable.file,
            interpreter: &interpreter.unwrap_or(executable).file,
            args: &self.args,
            env,
            filter: &FILTER,
            pages: &pages,
            ignored_signals: self.ignored_signals,
            gate: &gate,
        };
        let pid = child.spawn().map_err(failed)?;
        let tracee = Tracee::new(pid, Arc::new(pages), executable.file.clone());
        *tracee.trap_signal() = TrapSignal::at_start(self.ignored_signals);
        ptrace::seize(pid, TRACE_OPTIONS).map_err(describe_ptrace)?;
        opener.write_all(&[1]).map_err(failed)?;
        Ok(tracee)
    }
}
