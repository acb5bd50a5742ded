//! A fork server, as in AFL: a process that does the setup shared by all runs, then forks a child
//! for each run.
//!
//! A request is one line on the server's standard input. The forked process inherits the server's
//! pipes, and first writes its process id on standard output. When it has exited, the server writes
//! a status line to both standard output and standard error: [`MARKER`], then the exit code or
//! `signal`. The status `ready` announces that the server has started.
//!
//! A forked process can be reused, as in AFL's persistent mode. It then writes the status [`IDLE`]
//! itself and reads the next request. An empty line instead of a request makes it exit.

use crate::{
    process::die_with_parent,
    supervise::{Limits, MAX_STDERR_BYTES, Output, Termination, enforce_limits},
};
use rustix::process::{Pid, Signal, WaitOptions, getpid, getppid, kill_process_group, waitpid};
use squall_machine::platform;
use std::{
    io::{self, Read, Write},
    os::unix::process::CommandExt,
    process::{Child, ChildStderr, ChildStdout, Command, Stdio},
    sync::atomic::{AtomicBool, AtomicU32, Ordering},
    time::Duration,
};

/// The prefix of a status line. Its control character sets it apart from a service's output.
const MARKER: &str = "\n\u{1}squall: ";

/// The status that a forked process reports when it has finished a run and is waiting for another
/// request.
const IDLE: &str = "idle";

/// The line that a worker prints if it has used a clone. It has then saved nothing.
pub(super) const CLONED: &str = "\u{1}cloned";

/// The maximum number of runs that one forked process executes.
const MAX_RUNS_PER_PROCESS: u32 = 50;

/// The maximum resident memory, in bytes, of a forked process that is reused for another run.
const MAX_REUSE_BYTES: u64 = 256 << 20;

/// The time allowed for an idle forked process to exit after it is asked to.
const EXIT_TIMEOUT: Duration = Duration::from_secs(5);

/// Runs the fork server's loop, forking once per request. In each forked child, this function
/// returns the request to execute.
///
/// In the server process, it returns `None` when standard input ends, or immediately if the process
/// cannot fork.
pub(super) fn serve() -> io::Result<Option<String>> {
    if !platform::current().can_fork() {
        return Ok(None);
    }
    write_status("ready")?;
    let server = getpid();
    while let Some(request) = read_request()? {
        // SAFETY: this process has one thread, so the child inherits consistent state.
        #[allow(unsafe_code, reason = "std has no `fork`")]
        let child = unsafe { libc::fork() };
        if child == 0 {
            die_with_parent();
            write_pid()?;
            // The server may have died before `die_with_parent` took effect.
            return Ok(Some(request).filter(|_| getppid() == Some(server)));
        }
        let child = Pid::from_raw(child.max(0)).ok_or_else(io::Error::last_os_error)?;
        let status = loop {
            match waitpid(Some(child), WaitOptions::empty()) {
                Ok(Some((_, status))) => break status,
                Ok(None) | Err(rustix::io::Errno::INTR) => {}
                Err(e) => return Err(e.into()),
            }
        };
        match status.exit_status() {
            Some(code) => write_status(&code.to_string())?,
            None => write_status("signal")?,
        }
    }
    Ok(None)
}

/// Requests huge pages for the heap. This pays off only in a process that executes several runs,
/// because zeroing the pages costs more time than a single run saves.
pub(super) fn use_huge_pages() {
    platform::current().use_huge_pages();
}

/// In a forked process, reports that the run is complete and waits for the next request. Returns
/// `None` if the process should exit.
pub(super) fn wait_for_reuse() -> io::Result<Option<String>> {
    write_status(IDLE)?;
    let Some(request) = read_request()? else {
        return Ok(None);
    };
    // Reset the peak resident memory, so that it covers only the next run.
    platform::current().reset_peak_resident_bytes();
    write_pid()?;
    Ok(Some(request))
}

/// Reads one request. The sweep sends the next one only after a status line, so the buffered
/// reader cannot consume input that is meant for another process.
fn read_request() -> io::Result<Option<String>> {
    let mut line = String::new();
    io::stdin().read_line(&mut line)?;
    Ok(Some(line).filter(|line| !line.trim().is_empty()))
}

fn write_pid() -> io::Result<()> {
    writeln!(io::stdout(), "{}", std::process::id())
}

fn write_status(status: &str) -> io::Result<()> {
    // Formatting first gives one write per stream.
    let line = format!("{MARKER}{status}\n");
    io::stderr().write_all(line.as_bytes())?;
    io::stdout().write_all(line.as_bytes())?;
    io::stdout().flush()
}

/// The sweep's handle to a fork server. Dropping it kills the server.
pub(super) struct ForkServer {
    process: Child,
    requests: io::PipeWriter,
    /// The read end of the `requests` pipe. It is held open so that the sweep does not receive
    /// SIGPIPE if it writes a request after the server has died.
    _requests_reader: io::PipeReader,
    stdout: ChildStdout,
    stderr: ChildStderr,
    idle: Option<IdleProcess>,
}

/// A forked process that waits for another request.
#[derive(Clone, Copy)]
struct IdleProcess {
    pid: u32,
    /// The number of runs that the process has completed.
    runs: u32,
    /// True if its last run used a clone. That leaves nothing behind, and the original is valuable.
    has_cloned: bool,
}

/// The fork server's output up to and including the next status line.
struct Response {
    /// The id of the process that executed the request, or `None` if no process id was received.
    pid: Option<u32>,
    stdout: String,
    stderr: String,
    /// The status, or `None` if the output ended without one.
    status: Option<String>,
    /// The reason why the sweep killed the server, if it did.
    killed: Option<Termination>,
    cpu: Duration,
}

impl ForkServer {
    /// Starts a program that calls [`serve`]. Returns `None` if the program cannot fork.
    pub(super) fn start(
        command: &mut Command,
        limits: Limits,
        cancel: &AtomicBool,
    ) -> io::Result<Option<ForkServer>> {
        // A separate process group keeps Ctrl-C from the server. Its standard input closes if the
        // sweep dies.
        let (requests_reader, requests) = io::pipe()?;
        command
            .process_group(0)
            .stdin(requests_reader.try_clone()?)
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        // Returning freed memory to the kernel between runs would cost about 5% of a run.
        command.env("MIMALLOC_PURGE_DELAY", "-1");
        let mut process = command.spawn()?;
        let (Some(stdout), Some(stderr)) = (process.stdout.take(), process.stderr.take()) else {
            return Ok(None);
        };
        let pid = process.id();
        let mut server = ForkServer {
            process,
            requests,
            _requests_reader: requests_reader,
            stdout,
            stderr,
            idle: None,
        };
        let response = server.read_response(Some(pid), limits, cancel)?;
        Ok(response.status.map(|_| server))
    }

    /// Executes one request, subject to `limits`. An idle forked process is reused only if
    /// `may_reuse` is true.
    ///
    /// Returns the run's output and the server. The output is `None` if the server died without
    /// running the request, and the server is `None` if it is no longer usable.
    pub(super) fn run(
        mut self,
        request: &str,
        may_reuse: bool,
        limits: Limits,
        cancel: &AtomicBool,
    ) -> io::Result<(Option<Output>, Option<ForkServer>)> {
        // Memory left over from earlier runs must not use up much of this run's limit.
        let max_bytes = MAX_REUSE_BYTES.min(limits.memory / 4);
        let is_reusable = |idle: IdleProcess| {
            let resident = platform::current().resident_bytes(idle.pid);
            let is_fresh =
                idle.runs < MAX_RUNS_PER_PROCESS && resident.is_some_and(|bytes| bytes < max_bytes);
            may_reuse && (is_fresh || idle.has_cloned)
        };
        if !self.idle.is_none_or(is_reusable) && !self.stop_idle_process()? {
            return Ok((None, None));
        }
        // If the server has died, the missing response shows that.
        _ = self.requests.write_all(format!("{request}\n").as_bytes());
        let mut response = self.read_response(None, limits, cancel)?;
        let is_alive = response.status.is_some() && response.killed.is_none();
        let is_idle = response.status.as_deref() == Some(IDLE);
        let runs = self.idle.map_or(0, |idle| idle.runs) + 1;
        let idle_pid = response.pid.filter(|_| is_idle && is_alive);
        self.idle = idle_pid.map(|pid| IdleProcess {
            pid,
            runs,
            has_cloned: response.stdout.contains(CLONED),
        });
        if runs > 1 {
            // This text is part of a crash's fingerprint, so it must not change.
            response.stderr += &format!("(it was run {runs} of that process)");
        }
        // A status without a process id reports the death of the idle process, not of this run.
        let status = response.status.filter(|_| response.pid.is_some());
        let termination = match (status.as_deref().map(str::parse), response.killed) {
            (Some(_), _) if is_idle => Termination::Exit(0),
            (Some(Ok(code)), _) => Termination::Exit(code),
            (_, Some(reason)) => reason,
            // A scheduler that stops the sweep may signal all of its processes.
            _ if cancel.load(Ordering::Relaxed) => Termination::Cancelled,
            (Some(Err(_)), None) => Termination::Signal,
            (None, None) => return Ok((None, None)),
        };
        let output = Output {
            termination,
            stdout: response.stdout,
            stderr: response.stderr,
            cpu: response.cpu,
        };
        Ok((Some(output), is_alive.then_some(self)))
    }

    /// Makes the idle process exit, if there is one. Returns true if the server is then ready.
    fn stop_idle_process(&mut self) -> io::Result<bool> {
        let Some(idle) = self.idle.take() else {
            return Ok(true);
        };
        _ = self.requests.write_all(b"\n");
        let limits = Limits {
            timeout: EXIT_TIMEOUT,
            memory: u64::MAX,
        };
        let response = self.read_response(Some(idle.pid), limits, &AtomicBool::new(false))?;
        Ok(response.status.as_deref() == Some("0") && response.killed.is_none())
    }

    /// Reads the server's output up to the next status line, while enforcing `limits` on the forked
    /// process. That process is `pid` or, if `pid` is `None`, the one whose id is the first line of
    /// the output.
    fn read_response(
        &mut self,
        pid: Option<u32>,
        limits: Limits,
        cancel: &AtomicBool,
    ) -> io::Result<Response> {
        let (supervised, finished) = (AtomicU32::new(pid.unwrap_or(0)), AtomicBool::new(false));
        // The server has not been reaped, so its group id cannot have been reused.
        let group = Pid::from_child(&self.process);
        let kill = || kill_process_group(group, Signal::KILL).is_ok();
        let pid = || Some(supervised.load(Ordering::Relaxed)).filter(|pid| *pid != 0);
        let (stdout, stderr) = (&mut self.stdout, &mut self.stderr);
        std::thread::scope(|scope| {
            let stderr_reader =
                scope.spawn(move || read_until_status(stderr, MAX_STDERR_BYTES, |_| ()));
            let watchdog = scope.spawn(|| enforce_limits(pid, kill, limits, &finished, cancel));
            let stdout = read_until_status(stdout, usize::MAX, |output| {
                if pid().is_none()
                    && let Some(end) = output.iter().position(|b| *b == b'\n')
                {
                    let first_line = String::from_utf8_lossy(&output[..end]);
                    supervised.store(first_line.parse().unwrap_or(0), Ordering::Relaxed);
                }
            });
            let stderr = stderr_reader.join().unwrap_or(Ok(Default::default()));
            finished.store(true, Ordering::Relaxed);
            watchdog.thread().unpark();
            let (killed, cpu) = watchdog.join().unwrap_or_default();
            let ((stdout, status), (stderr, _)) = (stdout?, stderr?);
            Ok(Response {
                pid: pid(),
                stdout,
                stderr,
                status,
                killed,
                cpu,
            })
        })
    }
}

impl Drop for ForkServer {
    fn drop(&mut self) {
        // `time` and schedulers count a process's CPU time only if its parent has reaped it.
        _ = self.stop_idle_process();
        _ = kill_process_group(Pid::from_child(&self.process), Signal::KILL);
        _ = self.process.wait();
    }
}

/// Reads up to a status line or the end of input, and calls `on_output` with the bytes so far after
/// each read. Returns the last `max_bytes` bytes of output before the status line, and the status.
fn read_until_status(
    reader: &mut impl Read,
    max_bytes: usize,
    mut on_output: impl FnMut(&[u8]),
) -> io::Result<(String, Option<String>)> {
    let (mut output, mut buffer) = (Vec::new(), [0; 4096]);
    let status = loop {
        let n = match reader.read(&mut buffer) {
            Ok(0) => break None,
            Ok(n) => n,
            Err(e) if e.kind() == io::ErrorKind::Interrupted => continue,
            Err(e) => return Err(e),
        };
        output.extend_from_slice(&buffer[..n]);
        on_output(&output);
        // Only the tail is searched. Nothing follows a status line before the next request, unless
        // an idle process is killed.
        let tail = output.len().saturating_sub(MARKER.len() + 16);
        let mut windows = output[tail..].windows(MARKER.len());
        if let Some(offset) = windows.position(|bytes| bytes == MARKER.as_bytes())
            && output.ends_with(b"\n")
        {
            let line = output.split_off(tail + offset);
            let status = &line[MARKER.len()..line.len() - 1];
            break Some(String::from_utf8_lossy(status).into_owned());
        }
        if output.len() / 2 > max_bytes {
            output.drain(..output.len() - max_bytes);
        }
    };
    let start = output.len().saturating_sub(max_bytes);
    Ok((
        String::from_utf8_lossy(&output[start..]).into_owned(),
        status,
    ))
}
