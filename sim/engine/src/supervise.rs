//! Runs a child process with limits on its time and memory.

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

/// The number of bytes to keep from the end of a child's standard error.
pub(crate) const MAX_STDERR_BYTES: usize = 8 << 10;

/// The time and memory limits of a child process.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The limit on wall-clock time.
    pub timeout: Duration,
    /// The limit on resident memory, in bytes.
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
    let (mut waited, mut cpu) = (Duration::ZERO, Duration::ZERO);
    // A reused process has already spent CPU time on earlier runs.
    let mut cpu_at_start = None;
    while !finished.load(Ordering::Relaxed) {
        if let Some(total) = pid().and_then(cpu_time) {
            cpu = total.saturating_sub(*cpu_at_start.get_or_insert(total));
        }
        let reason = if cancel.load(Ordering::Relaxed) {
            Some(Termination::Cancelled)
        } else if waited >= limits.timeout {
            Some(Termination::TimedOut)
        } else if pid().and_then(resident_bytes) > Some(limits.memory) {
            Some(Termination::OutOfMemory)
        } else {
            None
        };
        if reason.is_some() {
            cpu += pid().map_or(Duration::ZERO, children_cpu_time);
            return (reason.filter(|_| kill()), cpu);
        }
        std::thread::park_timeout(POLL_INTERVAL);
        waited += POLL_INTERVAL;
    }
    (None, cpu)
}

/// Returns the CPU time of all threads of a process, and of the children that it has waited for.
fn cpu_time(pid: u32) -> Option<Duration> {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    // The user and system times, in hundredths of a second, are the 12th and 13th fields after the
    // process's name. Those of its children follow.
    let fields = stat.rsplit_once(')')?.1.split_whitespace();
    let ticks = fields.skip(11).take(4).map(|t| t.parse::<u64>().ok());
    Some(Duration::from_millis(10 * ticks.sum::<Option<u64>>()?))
}

/// Returns the CPU time of a process's running children, such as supervised programs.
fn children_cpu_time(pid: u32) -> Duration {
    let threads = std::fs::read_dir(format!("/proc/{pid}/task"));
    let lists: String = (threads.into_iter().flatten().flatten())
        .filter_map(|thread| std::fs::read_to_string(thread.path().join("children")).ok())
        .collect();
    let children = lists.split_whitespace();
    children.filter_map(|pid| cpu_time(pid.parse().ok()?)).sum()
}

/// Returns the resident memory of a process, or `None` if `/proc` does not report it.
pub(crate) fn resident_bytes(pid: u32) -> Option<u64> {
    let statm = std::fs::read_to_string(format!("/proc/{pid}/statm")).ok()?;
    let pages: u64 = statm.split_whitespace().nth(1)?.parse().ok()?;
    Some(pages * rustix::param::page_size() as u64)
}
