//! Runs a child process with limits on its time and memory.

use squall_machine::platform;
use std::{
    io::{self, Read},
    os::unix::process::CommandExt,
    process::{Command, Stdio},
    sync::{
        Mutex,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

/// The interval at which a child's limits are checked.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The interval at which the child's own children, such as supervised programs, are listed.
const LIST_INTERVAL: Duration = Duration::from_millis(100);

/// The number of bytes to keep from the end of a child's standard error.
pub(crate) const MAX_STDERR_BYTES: usize = 8 << 10;

/// The time and memory limits of a child process.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The limit on wall-clock time.
    pub timeout: Duration,
    /// The limit on resident memory, in bytes, including that of the child's own children.
    pub memory: u64,
}

/// The way in which a child process ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Termination {
    /// The child exited with this code.
    Exit(i32),
    /// The child was killed by a signal that the supervisor did not send.
    Signal,
    /// The child exceeded its time limit.
    TimedOut,
    /// The child exceeded its memory limit.
    OutOfMemory,
    /// The child was killed because the cancellation flag was set.
    Cancelled,
}

/// The output of a finished child process.
#[derive(Debug)]
pub struct Output {
    /// The way in which the child ended.
    pub termination: Termination,
    /// All of standard output.
    pub stdout: String,
    /// The last part of the child's standard error output.
    pub stderr: String,
    /// The CPU time that the child had used when it was last sampled.
    pub cpu: Duration,
}

/// Runs a command until it exits, exceeds a limit, or `cancel` is set.
pub fn run(command: &mut Command, limits: Limits, cancel: &AtomicBool) -> io::Result<Output> {
    // A separate process group keeps Ctrl-C from the child, so that the supervisor kills it and
    // knows the reason. The pipe on standard input lets the child detect the supervisor's death.
    let mut child = command
        .process_group(0)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()?;
    let mut stdout_pipe = child
        .stdout
        .take()
        .expect("the child's stdout must be piped");
    let stderr_pipe = child
        .stderr
        .take()
        .expect("the child's stderr must be piped");
    let (pid, child) = (child.id(), Mutex::new(child));
    let lock_child = || child.lock().expect("this mutex is never poisoned");
    let kill = || {
        let mut child = lock_child();
        !matches!(child.try_wait(), Ok(Some(_))) && child.kill().is_ok()
    };
    let finished = AtomicBool::new(false);
    std::thread::scope(|scope| {
        let stderr_reader = scope.spawn(move || read_tail(stderr_pipe));
        let watchdog =
            scope.spawn(|| enforce_limits(|| Some(pid), kill, limits, &finished, cancel));
        let mut stdout = String::new();
        let read = stdout_pipe.read_to_string(&mut stdout);
        let stderr = stderr_reader.join().unwrap_or_default();
        // The child has closed its pipes. Polling leaves the lock free for the watchdog, which
        // kills the child if it does not exit.
        let status = loop {
            if let Some(status) = lock_child().try_wait()? {
                break status;
            }
            std::thread::park_timeout(Duration::from_millis(1));
        };
        finished.store(true, Ordering::Relaxed);
        watchdog.thread().unpark();
        let (killed, cpu) = watchdog.join().unwrap_or_default();
        read?;
        let termination = killed.unwrap_or(match status.code() {
            Some(code) => Termination::Exit(code),
            None if cancel.load(Ordering::Relaxed) => Termination::Cancelled,
            None => Termination::Signal,
        });
        Ok(Output {
            termination,
            stdout,
            stderr,
            cpu,
        })
    })
}

/// Reads to the end of the input, and returns its last part, which includes at least the final
/// [`MAX_STDERR_BYTES`] bytes.
fn read_tail(mut reader: impl Read) -> String {
    let (mut tail, mut buffer) = (Vec::new(), [0; 4096]);
    while let Ok(n @ 1..) = reader.read(&mut buffer) {
        tail.extend_from_slice(&buffer[..n]);
        if tail.len() > 2 * MAX_STDERR_BYTES {
            tail.drain(..tail.len() - MAX_STDERR_BYTES);
        }
    }
    String::from_utf8_lossy(&tail).into_owned()
}

/// Polls a process's resource use until `finished` is set, and calls `kill` if the process exceeds
/// a limit or `cancel` is set. `kill` returns true if the process was still running.
///
/// Returns the reason why the process was killed, if it was, and the CPU time that it used during
/// this call.
pub(crate) fn enforce_limits(
    pid: impl Fn() -> Option<u32>,
    kill: impl Fn() -> bool,
    limits: Limits,
    finished: &AtomicBool,
    cancel: &AtomicBool,
) -> (Option<Termination>, Duration) {
    let platform = platform::current();
    let (mut waited, mut cpu) = (Duration::ZERO, Duration::ZERO);
    // A reused process has already spent CPU time on earlier runs.
    let mut cpu_at_start = None;
    let (mut programs, mut listed_at) = (Vec::new(), Duration::ZERO);
    while !finished.load(Ordering::Relaxed) {
        if waited >= listed_at + LIST_INTERVAL {
            let listed = pid().map(|pid| platform.descendants(pid));
            (programs, listed_at) = (listed.unwrap_or_default(), waited);
        }
        if let Some(total) = pid().and_then(|pid| platform.cpu_time(pid)) {
            cpu = total.saturating_sub(*cpu_at_start.get_or_insert(total));
        }
        let reason = if cancel.load(Ordering::Relaxed) {
            Some(Termination::Cancelled)
        } else if waited >= limits.timeout {
            Some(Termination::TimedOut)
        } else if pid().is_some_and(|pid| exceeds_memory(pid, &programs, limits.memory)) {
            Some(Termination::OutOfMemory)
        } else {
            None
        };
        if reason.is_some() {
            cpu += pid().map(children_cpu_time).unwrap_or_default();
            return (reason.filter(|_| kill()), cpu);
        }
        std::thread::park_timeout(POLL_INTERVAL);
        waited += POLL_INTERVAL;
    }
    (None, cpu)
}

/// Returns the CPU time of the children that a process has not waited for.
pub(crate) fn children_cpu_time(pid: u32) -> Duration {
    let platform = platform::current();
    let children = platform.children(pid).into_iter();
    children.filter_map(|child| platform.cpu_time(child)).sum()
}

/// Returns whether a process and its `children` together use more than `limit` bytes.
fn exceeds_memory(pid: u32, children: &[u32], limit: u64) -> bool {
    let platform = platform::current();
    let own = platform.resident_bytes(pid).unwrap_or(0);
    let total = |measure: &dyn Fn(u32) -> Option<u64>| {
        own + children.iter().copied().filter_map(measure).sum::<u64>()
    };
    total(&|child| platform.resident_bytes(child)) > limit
        && total(&|child| platform.proportional_bytes(child)) > limit
}
