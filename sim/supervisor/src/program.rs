//! The description of a program to run, and of how it ended.

use crate::container::Container;
use crate::traffic::{Outage, Traffic};
use squall_history::NodeId;
use squall_input::secrets::Secrets;
use squall_machine::DiskGuarantees;
use std::{
    collections::BTreeMap,
    fmt,
    fs::File,
    net::IpAddr,
    path::PathBuf,
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard},
    time::SystemTime,
};
use tokio::sync::{mpsc::UnboundedReceiver, oneshot};

/// The path at which a program sees its node's simulated disk. It is also the program's working
/// directory, and the only place where what it writes can survive a power loss.
pub const DATA_DIR: &str = "/data";

/// The path at which a program sees its own installation, wherever that is on the host.
///
/// For `PREFIX/bin/server` or `PREFIX/sbin/server`, this is `PREFIX`. For an executable in any
/// other directory, `bin` below this path is that directory.
pub const INSTALL_DIR: &str = "/opt/service";

/// The path at which a program sees its own installation if it [mounts](Program::mounts) another one
/// at [`INSTALL_DIR`], or at `bin` below that.
pub const COMMAND_DIR: &str = "/opt/command";

/// The directory of the modules that a test's Python processes load.
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub(crate) const PYTHON_HOOK_DIR: &str = "/opt/squall/python";

/// The greatest length of a [`ProcessEvent::SdkMessage`] in bytes.
pub const SDK_MESSAGE_MAX: usize = 1 << 20;

/// A Linux x86-64 program, and the environment that it runs in.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Program {
    /// The path on the host of an ELF executable, or of a script with a `#!` line. `PATH` is not
    /// searched.
    pub executable: PathBuf,
    /// The arguments that follow the program's name.
    pub args: Vec<String>,
    /// Environment variables. They add to, or replace, fixed values of `HOME`, `PATH`, `TMPDIR`,
    /// `TZ` and the Antithesis SDKs' output paths. Nothing is inherited from the harness.
    pub env: Vec<(String, String)>,
    /// Further files or directories of the host that the program can read, each as the absolute
    /// path that the program sees and the path on the host.
    pub mounts: Vec<(String, PathBuf)>,
    /// The number of CPUs that the program sees, from 1 to 64. Only one thread runs at a time in
    /// any case.
    pub cpus: u32,
    /// The CPU that the `cpuid` instruction describes.
    pub cpu: CpuModel,
    /// The x86-64 level of a [`CpuModel::Portable`] CPU: 2, or 3 for AVX2, BMI2 and FMA. At level 3,
    /// the program does not start unless the host has those instructions.
    pub cpu_level: u8,
    /// The guarantees of the node's disk.
    pub disk: DiskGuarantees,
    /// The wall time that the program sees at the start of the simulation, from 1970 to 2199.
    /// `None` means 2026-01-01 00:00:00 UTC. Clock faults apply on top of it.
    pub date: Option<SystemTime>,
    /// Further names of fixed addresses, for `/etc/hosts` and DNS. A name may have several addresses.
    pub host_aliases: Vec<(String, IpAddr)>,
    /// Like `host_aliases`, for names that follow nodes while they are members of the cluster.
    pub node_aliases: Vec<(String, NodeId)>,
    /// The host's directory whose files the disk starts with, if any.
    pub project: Option<Project>,
    /// The values that must not be recorded.
    pub(crate) secrets: Secrets,
    /// The TCP ports of localhost that lead to other hosts.
    pub forwarded_ports: Vec<ForwardedPort>,
    /// The root, the user and the volumes.
    pub container: Container,
}

/// A TCP port of localhost that leads to another host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ForwardedPort {
    /// The port of localhost.
    pub local: u16,
    /// The candidates for its destination, which is the first that is a member of the cluster.
    pub nodes: Vec<NodeId>,
    /// The port of that node.
    pub remote: u16,
}

impl Program {
    /// Describes `executable` with no arguments, on one [`CpuModel::Portable`] CPU and a disk with
    /// only the guarantees of POSIX.
    pub fn new(executable: impl Into<PathBuf>) -> Program {
        Program {
            executable: executable.into(),
            args: Vec::new(),
            env: Vec::new(),
            mounts: Vec::new(),
            cpus: 1,
            cpu: CpuModel::Portable,
            cpu_level: 2,
            disk: DiskGuarantees::default(),
            date: None,
            host_aliases: Vec::new(),
            node_aliases: Vec::new(),
            project: None,
            secrets: Secrets::default(),
            forwarded_ports: Vec::new(),
            container: Container::default(),
        }
    }
}

/// The read-only mount point of a [`Project`].
pub(crate) const PROJECT_DIR: &str = "/opt/project";

/// A directory of the host, of which the program finds a private copy in [`DATA_DIR`] and at its
/// original path. `/tmp` and `/var/tmp` are then on the disk too.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Project {
    /// The canonical path on the host.
    pub root: PathBuf,
    /// The working directory, relative to `root`.
    pub workdir: String,
    /// The paths to leave out, relative to `root`.
    pub excluded: Vec<String>,
}

impl Project {
    /// Returns the original path, unless a copy there would hide files that programs need.
    pub(crate) fn original_path(&self) -> Option<&str> {
        let needed = [
            "/etc",
            "/tmp",
            "/usr/bin",
            "/usr/lib",
            "/var/tmp",
            INSTALL_DIR,
            PROJECT_DIR,
        ];
        let hides = |dir: &&str| std::path::Path::new(dir).starts_with(&self.root);
        self.root
            .to_str()
            .filter(|_| !self.root.starts_with(DATA_DIR) && !needed.iter().any(hides))
    }
}

/// The CPU that a program sees. Where the kernel cannot intercept `cpuid`, programs see the host's
/// CPU unchanged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CpuModel {
    /// A fixed CPU of the program's [level](Program::cpu_level) with AES instructions, so that runs
    /// repeat on other computers.
    Portable,
    /// The host's CPU without its sources of randomness, for programs that need AVX-512.
    Host,
}

/// One of a program's two output streams.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OutputStream {
    /// Standard output.
    Stdout,
    /// Standard error.
    Stderr,
}

/// The way in which a program ended by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// The program exited with this code.
    Code(i32),
    /// This signal terminated the program.
    Signal(i32),
}

impl fmt::Display for Exit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Exit::Code(code) => write!(f, "exited with code {code}"),
            Exit::Signal(signal) => write!(f, "was terminated by signal {signal}"),
        }
    }
}

/// An event of one of a program's processes.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum ProcessEvent<'a> {
    /// The process wrote a line to descriptor 2, even if that is redirected.
    ErrorLine(&'a str),
    /// The program has printed a line to its standard output, which this process has ended.
    OutputLine(&'a str),
    /// The process named this absolute path in a system call.
    LookedUp(&'a str),
    /// A test has not found this path outside its project.
    NotVisible(&'a str),
    /// The process tried to bind a TCP socket without `SO_REUSEADDR`.
    ExclusiveBind {
        /// The requested port.
        port: u16,
        /// True if the call failed because the port was in use.
        is_in_use: bool,
    },
    /// The process has bound a TCP socket to a port, or tries to connect to one of localhost.
    LocalPort {
        /// The port.
        port: u16,
        /// True if the process has bound it.
        is_bound: bool,
    },
    /// A fault sent this signal to the process alone.
    Signalled(i32),
    /// The process ended.
    Ended(ProcessEnd<'a>),
    /// The process sent a message of the Antithesis SDKs' protocol. It is unparsed, and has no
    /// final newline. The commands alongside a program report theirs to that program's observer.
    SdkMessage(&'a [u8]),
    /// The process sent a message of more than [`SDK_MESSAGE_MAX`] bytes, which was discarded.
    SdkMessageTooLong,
    /// The next event is a message of the process.
    SdkSender {
        /// The path at which the process sees its executable.
        executable: &'a str,
        /// The record of the command that the process belongs to, if that is watched.
        traffic: Option<&'a Traffic>,
    },
    /// A Rust, Python or Java thread of the process has died of an uncaught error. For a main thread,
    /// this repeats if the report grows.
    ThreadDied {
        /// The text that the thread wrote from the start of its runtime's report on.
        report: &'a str,
        /// True if it is the main thread, so that the process may be about to exit.
        is_main: bool,
        /// True if the thread was started for an incoming connection, which had just broken.
        has_lost_caller: bool,
    },
    /// A Rust panic has unwound a thread of the process to its end.
    ThreadPanicked {
        /// The last report of a panic that the thread wrote, which may be empty.
        report: &'a str,
        /// The thread's name.
        name: &'a str,
        /// The function that panicked, if the executable names it.
        function: Option<&'a str>,
        /// As for `ThreadDied`.
        has_lost_caller: bool,
        /// The source file and the line of that function, if the executable has them.
        place: Option<(&'a str, u32)>,
        /// True if the thread is known to be detached, so that no `join` can receive the panic.
        is_detached: bool,
        /// True if the stack shows a failed comparison, a bad index or an arithmetic error.
        is_failed_check: bool,
    },
    /// The next bytes of the program's output are from this process, and the previous ones were not.
    Prints {
        /// True if it is the program's first process.
        is_first: bool,
    },
    /// The program has printed this line. Unlike the lines that are read, it has any escape sequences
    /// and secrets.
    Printed(OutputStream, &'a str),
    /// The process writes its standard output by line, but would not do so to a pipe.
    WritesByLine,
    /// The next line of the program's output is not a whole one: it has no newline, is a piece of a
    /// longer one, or continues what a failed process left unfinished.
    PrintsFragment,
    /// The text after the last newline of the standard output or the standard error has changed. This
    /// has that of both, with any secrets.
    UnfinishedLines(&'a [Vec<u8>; 2]),
    /// A thread of the process has ended after catching a Rust panic.
    PanicCaught,
    /// The process has called `exit` with 0, and continues only to be examined for a deadlock.
    ExitDelayed,
    /// Goroutines of the process wait for each other. Each has its function, and its file and line.
    Deadlocked(&'a [(String, String)]),
    /// A thread has computed for so long that the run is about to be aborted. This event repeats in
    /// a replay.
    EndlessLoop {
        /// The function that does not return, if the executable names it.
        function: Option<&'a str>,
        /// True if the loop changes nothing, so that it cannot be a finite computation.
        is_spinning: bool,
    },
    /// This call has failed for the first time, and only because Squall lacks it.
    Refused(&'a str),
    /// A refused call would have changed how data is stored. This names its feature, such as `O_TMPFILE`.
    StorageRefused(&'a str),
    /// The process has opened an unchanged file of the host or of its image.
    Opened(&'a File),
    /// The process replaced its program.
    Executed {
        /// The path at which the process sees its new executable.
        path: &'a str,
        /// That executable.
        file: &'a File,
    },
}

/// The end of one process.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct ProcessEnd<'a> {
    /// The path at which the process saw its executable.
    pub executable: &'a str,
    /// The way in which it ended.
    pub exit: Exit,
    /// True if the whole program ends with it.
    pub ends_program: bool,
    /// The function in which a crash began, if the files that the process has loaded name it.
    pub function: Option<&'a str>,
    /// The function in which it ended, which differs if the program has code to report a failure.
    pub innermost_function: Option<&'a str>,
    /// The unavailable calls of the whole program, or of the command that the process belongs to.
    pub unavailable: &'a UnavailableCalls,
    pub(crate) signals_from_others: u64,
    pub(crate) has_panicked: bool,
    pub(crate) is_handling_trap: bool,
    pub(crate) outage: Option<Outage>,
}

impl ProcessEnd<'_> {
    /// Returns whether the exit code is the result of a Go or Rust panic, whatever that printed.
    pub fn has_panicked(&self) -> bool {
        self.has_panicked
    }

    /// Returns whether the process has ended in its handler of a segmentation or an arithmetic fault.
    pub fn is_handling_trap(&self) -> bool {
        self.is_handling_trap
    }

    /// Returns the outage that the traffic of a failed child process shows just before its end.
    pub fn outage(&self) -> Option<Outage> {
        self.outage
    }

    /// Returns whether another process or a fault has sent `signal` to this one.
    pub fn was_sent(&self, signal: i32) -> bool {
        (1..=64).contains(&signal) && self.signals_from_others >> (signal - 1) & 1 == 1
    }
}

/// The source files of a program, each with the MD5 hash of its contents if the compiler recorded that.
pub type SourceList = BTreeMap<std::path::PathBuf, Option<[u8; 16]>>;

/// A function that receives the id of a process and its event.
pub type ProcessObserver = Box<dyn FnMut(u32, ProcessEvent<'_>) + Send>;

/// The optional connections to a program, for [`run_with`](crate::run_with).
#[derive(Default)]
#[non_exhaustive]
pub struct RunOptions {
    /// The bytes for a pipe that is the standard input. It reaches its end when all senders are
    /// dropped. With it, a line of standard output is split only after 16 MiB, instead of 64 KiB.
    pub input: Option<UnboundedReceiver<Vec<u8>>>,
    /// The counts of the calls that fail because Squall lacks them.
    pub unavailable: UnavailableCalls,
    /// The observer of the program's processes. It does not change the run.
    pub observer: Option<ProcessObserver>,
    /// True if faults on one process of the host choose among those of this program.
    pub is_fault_target: bool,
    /// True if the program is a test. It then ends with its first process, faults can fire at its
    /// output, and stalls are chosen for a short run.
    pub is_test: bool,
    /// True if Go processes are examined for deadlocks when they exit.
    pub finds_deadlocks: bool,
    /// The name of the test that pytest must run. It is first polled when the collection has ended.
    pub test_selection: Option<TestSelection>,
    /// The commands to run alongside the program.
    pub(crate) commands: Option<UnboundedReceiver<CommandRequest>>,
    /// True if the program is itself a command, and so ends with its first process.
    pub(crate) is_command: bool,
}

pub(crate) type TestSelection = Pin<Box<dyn Future<Output = String> + Send>>;

/// A function that receives each line of output, [as a terminal would show it](crate::as_shown).
pub(crate) type OutputFn = Box<dyn FnMut(OutputStream, &str) + Send>;

/// A request to run a command alongside a program. Dropping the receiver of `exit` kills the command.
#[cfg_attr(
    not(all(target_os = "linux", target_arch = "x86_64")),
    allow(dead_code)
)]
pub(crate) struct CommandRequest {
    pub(crate) program: Program,
    pub(crate) on_output: OutputFn,
    pub(crate) traffic: Option<Traffic>,
    pub(crate) unavailable: UnavailableCalls,
    pub(crate) exit: oneshot::Sender<Exit>,
}

/// Counts the system calls and options that failed because Squall does not provide them. Clones
/// share the counts.
#[derive(Clone, Debug, Default)]
pub struct UnavailableCalls(Arc<Mutex<BTreeMap<String, u64>>>);

impl UnavailableCalls {
    pub(crate) fn counts(&self) -> MutexGuard<'_, BTreeMap<String, u64>> {
        self.0.lock().expect("this mutex is never poisoned")
    }

    /// Returns the calls with their errors.
    pub fn names(&self) -> Vec<String> {
        self.counts().keys().cloned().collect()
    }

    /// Lists the calls with their errors and counts, or returns `None` if there were none.
    pub fn summary(&self) -> Option<String> {
        let describe = |(call, count)| format!("{call} ({count}x)");
        let calls: Vec<String> = self.counts().clone().into_iter().map(describe).collect();
        (!calls.is_empty()).then(|| calls.join(", "))
    }
}

/// The result of checking one requirement of the supervisor on this computer.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Requirement {
    /// The name of the requirement, such as `ptrace`.
    pub name: &'static str,
    /// False if programs can run without it, though with weaker guarantees.
    pub is_essential: bool,
    /// The problem and its fix, or `None` if the requirement is met.
    pub problem: Option<String>,
}
