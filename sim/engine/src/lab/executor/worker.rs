//! The command's side of the [`protocol`](super::protocol): one worker process.

use super::{
    clones::Clones,
    limits::{CHECK_INTERVAL, Limits, Meter},
    memory::Gauge,
    protocol::{Message, Task, Terms, to_line},
    spawn::{FORKING_MODE, FRESH_MODE, worker_command},
    stop::{self, Exceeded},
};
use crate::{
    Error,
    lab::{budget::add_worker_cpu_s, work},
    process::write_unlocked,
};
use rustix::process::{Pid, Signal, kill_process_group};
use serde::de::DeserializeOwned;
use squall_machine::{inputs, platform};
use squall_report::RunStatus;
use std::{
    collections::BTreeSet,
    io::{self, BufRead, BufReader, ErrorKind, PipeReader, Read, Write},
    os::{
        fd::{AsRawFd, OwnedFd},
        unix::{net::UnixStream, process::CommandExt},
    },
    path::Path,
    process::{Child, Stdio},
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicBool, Ordering},
        mpsc,
    },
    time::Duration,
};

/// The number of bytes to keep from the end of a run's standard error.
const STDERR_BYTES: usize = 8 << 10;

/// The maximum number of runs that one process executes.
const RUNS_PER_PROCESS: u32 = 50;

/// The limit for a test program, whose runs are short, and which a new process must disassemble again.
const TEST_RUNS_PER_PROCESS: u32 = 1_000;

/// The maximum resident memory, in bytes, of a process that is reused for another run.
const REUSE_BYTES: u64 = 256 << 20;

/// The time allowed for an idle process to exit on request.
const EXIT_TIMEOUT: Duration = Duration::from_secs(5);

/// The variable from which the supervisor reads [`WorkerOptions::lines_dir`].
const LINES_VARIABLE: &str = "SQUALL_LINES_DIR";

/// A function that is called now and then during a long run, with the time that it has taken.
pub(crate) type OnLongRun<'a> = &'a (dyn Fn(Duration) + Sync);

/// The settings that all workers of an executor share.
#[derive(Clone, Copy)]
pub(super) struct WorkerOptions<'a> {
    pub(super) limits: Limits,
    /// If false, a worker's output appears as that of this process.
    pub(super) is_contained: bool,
    pub(super) runs_tests: bool,
    /// True if a worker lasts for as long as it has a booted cluster, however large its runs are.
    pub(super) holds_clusters: bool,
    pub(super) cancel: &'a AtomicBool,
    /// The directory in which the supervisor records the lines that programs reach.
    pub(super) lines_dir: Option<&'a Path>,
    pub(super) on_long_run: Option<OnLongRun<'a>>,
}

/// The handle to a worker process. Dropping it ends the process.
pub(super) struct Worker {
    /// `None` once the process has been reaped.
    process: Option<Child>,
    forks: bool,
    socket: BufReader<UnixStream>,
    /// `None` once the pipe has been closed.
    stderr: Option<PipeReader>,
    stderr_tail: Vec<u8>,
    /// The number of runs of the process that waits for a request, or 0 if none waits.
    runs: u32,
    /// The CPU-seconds that the worker has reported.
    cpu_s: f64,
    /// True while a task is running that stops on request.
    can_stop: bool,
    /// True if the latest task has exceeded the memory limit.
    pub(super) is_out_of_memory: bool,
    gauge: Gauge,
    /// Keeps the thread that started the process alive.
    _parent: mpsc::Sender<()>,
}

impl Worker {
    pub(super) fn start(forks: bool, options: WorkerOptions<'_>) -> Result<Worker, Error> {
        let failed = |error| Error::harness(format!("cannot start a worker process: {error}"));
        let (socket, its_socket) = UnixStream::pair().map_err(failed)?;
        let (stderr, its_stderr) = io::pipe().map_err(failed)?;
        socket.set_nonblocking(true).map_err(failed)?;
        rustix::io::ioctl_fionbio(&stderr, true).map_err(|error| failed(error.into()))?;
        let is_contained = options.is_contained;
        let is_short_lived = !options.holds_clusters;
        let lines_dir = options.lines_dir.map(Path::to_path_buf);
        let spawn = move || {
            let mut command = worker_command(if forks { FORKING_MODE } else { FRESH_MODE })?;
            // A separate process group keeps Ctrl-C from the worker, which would look like a crash.
            command.process_group(0).stderr(its_stderr);
            command.stdin(OwnedFd::from(its_socket));
            command.envs(lines_dir.map(|dir| (LINES_VARIABLE, dir)));
            if is_contained {
                command.stdout(Stdio::null());
            } else {
                // The worker ignores these. They appear in `ps` and in a saved `run.json`.
                command.arg("--").args(std::env::args_os().skip(1));
            }
            if forks && is_short_lived {
                // Returning freed memory to the kernel between runs would cost about 5% of a run.
                command.env("MIMALLOC_PURGE_DELAY", "-1");
            }
            command.spawn().map_err(failed)
        };
        // A worker dies with the thread that started it, and must outlive the thread of one run.
        let (started, process) = mpsc::channel();
        let (_parent, dropped) = mpsc::channel();
        std::thread::spawn(move || _ = started.send(spawn()).map(|()| dropped.recv()));
        let process = process.recv().expect("starting a process does not panic")?;
        Ok(Worker {
            process: Some(process),
            forks,
            socket: BufReader::with_capacity(64 << 10, socket),
            stderr: Some(stderr),
            stderr_tail: Vec::new(),
            runs: 0,
            cpu_s: 0.0,
            can_stop: false,
            is_out_of_memory: false,
            gauge: Gauge::default(),
            _parent,
        })
    }

    /// Waits until a forking worker is prepared. Returns false if it cannot fork.
    pub(super) fn becomes_ready(&mut self, options: WorkerOptions<'_>) -> bool {
        let mut meter = Meter::start(options.limits);
        meter.pid = self.process.as_ref().map(Child::id);
        matches!(self.receive::<()>(&mut meter, options), Ok(Message::Ready))
    }

    pub(super) fn is_alive(&self) -> bool {
        self.process.is_some()
    }

    /// Executes `task`, adds the keys of its inputs to `observed`, and disables `clones` if the worker
    /// cannot use any. Returns `None` if a forking worker died, which is not the fault of the task.
    pub(super) fn run<T: Task>(
        &mut self,
        task: &T,
        terms: Terms,
        clones: &Clones,
        observed: &Mutex<BTreeSet<String>>,
        options: WorkerOptions<'_>,
    ) -> Option<Result<T::Output, Error>> {
        if !terms.may_share {
            self.retire(options);
        }
        let mut meter = Meter::start(options.limits);
        let runs = std::mem::take(&mut self.runs);
        self.stderr_tail.clear();
        let mut message = to_line(&(terms, task))
            .and_then(|json| self.send(&format!("{} {json}", T::NAME), &mut meter, options))
            .and_then(|()| self.receive(&mut meter, options));
        if let Ok(Message::Started(pid)) = message {
            meter.pid = Some(pid);
            meter.gauge = std::mem::take(&mut self.gauge);
            self.can_stop = task.can_stop();
            message = self.receive(&mut meter, options);
            self.gauge = std::mem::take(&mut meter.gauge);
            self.can_stop = false;
            self.is_out_of_memory = meter.is_out_of_memory();
        }
        let ending = match message {
            Ok(Message::Done(reply)) => {
                self.runs = runs + 1;
                self.cpu_s += reply.cpu_s;
                add_worker_cpu_s(reply.cpu_s);
                work::charge(reply.work);
                inputs::extend(reply.inputs.iter().cloned());
                (observed.lock().unwrap_or_else(PoisonError::into_inner)).extend(reply.inputs);
                reply
                    .cannot_clone
                    .iter()
                    .for_each(|reason| clones.disable(reason));
                // Memory left over from earlier runs must not use up much of the next run's limit.
                let bytes = REUSE_BYTES.min(options.limits.memory.unwrap_or(u64::MAX) / 4);
                let resident = meter
                    .pid
                    .and_then(|pid| platform::current().resident_bytes(pid));
                let runs_max = if options.runs_tests {
                    TEST_RUNS_PER_PROCESS
                } else {
                    RUNS_PER_PROCESS
                };
                let is_young =
                    self.runs < runs_max && resident.is_some_and(|resident| resident < bytes);
                let is_clean = terms.may_share && reply.result.as_ref().is_ok_and(T::is_clean);
                if !(is_clean && (is_young || reply.has_template)) {
                    self.retire(options);
                }
                return Some(reply.result.map_err(|failure| failure.into_error()));
            }
            Err(error) => {
                // The kernel's totals omit a forked process that was killed with its parent.
                match &error {
                    Error::Unfinished { cpu_s, .. } if self.forks => add_worker_cpu_s(*cpu_s),
                    Error::Interrupted if self.forks => add_worker_cpu_s(meter.cpu_s()),
                    _ => {}
                }
                if let Error::Unfinished { cpu_s, .. } = &error {
                    work::charge_killed(*cpu_s);
                }
                return Some(Err(error));
            }
            // Without a process id, this is the death of the idle process.
            _ if self.forks && !(self.is_alive() && meter.pid.is_some()) => {
                self.reap();
                return None;
            }
            // These texts are part of a crash's fingerprint, so they must not change.
            Ok(Message::Exited(Some(0))) => "printed no valid record".to_string(),
            Ok(Message::Exited(Some(code))) => format!("exited with code {code}"),
            Ok(_) => "was killed by a signal".to_string(),
        };
        let tail = &self.stderr_tail[self.stderr_tail.len().saturating_sub(STDERR_BYTES)..];
        let mut stderr = String::from_utf8_lossy(tail).into_owned();
        stderr.extend((runs > 0).then(|| format!("(it was run {} of that process)", runs + 1)));
        let reason = format!("its process {ending}: {}", stderr.trim());
        work::charge_run(0);
        Some(Err(meter.crashed(reason)))
    }

    /// Makes the process that waits for another request exit, if there is one.
    fn retire(&mut self, options: WorkerOptions<'_>) {
        if std::mem::take(&mut self.runs) == 0 {
            return;
        }
        let mut meter = Meter::start(Limits {
            wall_time: Some(EXIT_TIMEOUT),
            ..Limits::default()
        });
        let options = WorkerOptions {
            cancel: &AtomicBool::new(false),
            ..options
        };
        let sent = self.send("\n", &mut meter, options);
        let exit = sent.and_then(|()| self.receive::<()>(&mut meter, options));
        if !matches!(exit, Ok(Message::Exited(Some(0)))) {
            self.reap();
        }
    }

    /// Writes `line`. If the worker has died, its missing response shows that.
    fn send(
        &mut self,
        line: &str,
        meter: &mut Meter,
        options: WorkerOptions<'_>,
    ) -> Result<(), Error> {
        let mut rest = line.as_bytes();
        while !rest.is_empty() {
            match self.socket.get_mut().write(rest) {
                Ok(written) => rest = &rest[written..],
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    self.wait(libc::POLLOUT, meter, options)?
                }
                Err(_) => break,
            }
        }
        Ok(())
    }

    /// Reads the next message. The death of the worker itself is also [`Message::Exited`].
    fn receive<T: DeserializeOwned>(
        &mut self,
        meter: &mut Meter,
        options: WorkerOptions<'_>,
    ) -> Result<Message<T>, Error> {
        let mut line = Vec::new();
        while (self.socket.read_until(b'\n', &mut line))
            .is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
        {
            self.wait(libc::POLLIN, meter, options)?;
        }
        self.read_stderr(options);
        let message = match serde_json::from_slice(&line) {
            Ok(message) => message,
            Err(error) if line.ends_with(b"\n") => {
                self.reap();
                let reason = format!("its process printed no valid record: {error}");
                return Err(meter.crashed(reason));
            }
            Err(_) => Message::Exited(self.reap()),
        };
        // A scheduler that stops the command may signal all of its processes.
        if matches!(message, Message::Exited(_)) && options.cancel.load(Ordering::Relaxed) {
            return Err(Error::Interrupted);
        }
        Ok(message)
    }

    /// Waits briefly for `event` on the socket. Ends the worker, and fails, if the run exceeds a limit
    /// or is cancelled.
    fn wait(
        &mut self,
        event: i16,
        meter: &mut Meter,
        options: WorkerOptions<'_>,
    ) -> Result<(), Error> {
        let checked = if options.cancel.load(Ordering::Relaxed) {
            Err(Error::Interrupted)
        } else {
            meter.check(|limit| self.request_stop(limit))
        };
        checked.inspect_err(|_| _ = self.reap())?;
        if let Some(on_long_run) = options.on_long_run
            && let Some(waited) = meter.take_milestone()
        {
            on_long_run(waited);
        }
        let stderr = self.stderr.as_ref().map_or(-1, AsRawFd::as_raw_fd);
        let awaited = [
            (self.socket.get_ref().as_raw_fd(), event),
            (stderr, libc::POLLIN),
        ];
        let mut awaited = awaited.map(|(fd, events)| libc::pollfd {
            fd,
            events,
            revents: 0,
        });
        // SAFETY: the pointer refers to two entries. After an error, the caller only tries again.
        #[allow(unsafe_code, reason = "std has no `poll`")]
        unsafe {
            libc::poll(awaited.as_mut_ptr(), 2, CHECK_INTERVAL.as_millis() as i32)
        };
        if awaited[1].revents != 0 {
            self.read_stderr(options);
        }
        Ok(())
    }

    /// Requests that the task stop its run. Returns false if it must be killed instead.
    fn request_stop(&mut self, limit: &Exceeded) -> bool {
        // Only a new process shows whether the run itself needs too much memory.
        let is_conclusive = !self.forks || limit.status != RunStatus::OutOfMemory;
        let line = to_line(limit).map(|json| format!("{}{json}", stop::PREFIX));
        self.can_stop
            && is_conclusive
            && line.is_ok_and(|line| self.socket.get_mut().write_all(line.as_bytes()).is_ok())
    }

    /// Reads what the pipe of standard error holds now.
    fn read_stderr(&mut self, options: WorkerOptions<'_>) {
        const PIPE_BYTES_MAX: u64 = 1 << 20;
        let Some(pipe) = &self.stderr else {
            return;
        };
        let tail = &mut self.stderr_tail;
        tail.drain(..tail.len().saturating_sub(STDERR_BYTES));
        let start = tail.len();
        if let Ok(0) = pipe.take(PIPE_BYTES_MAX).read_to_end(tail) {
            self.stderr = None;
        }
        if !options.is_contained && tail.len() > start {
            _ = write_unlocked(io::stderr(), &String::from_utf8_lossy(&tail[start..]));
        }
    }

    /// Kills the worker with its children, and returns its exit code if it had already exited.
    fn reap(&mut self) -> Option<i32> {
        let mut process = self.process.take()?;
        _ = kill_process_group(Pid::from_child(&process), Signal::KILL);
        let before = platform::reaped_cpu_time();
        let status = process.wait();
        // The kernel's totals now include the worker, except for a child that was killed with it.
        let counted = platform::reaped_cpu_time().saturating_sub(before);
        add_worker_cpu_s(-self.cpu_s.min(counted.as_secs_f64()));
        status.ok()?.code()
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        // `time` and schedulers count a process's CPU time only if its parent has reaped it.
        self.retire(WorkerOptions {
            limits: Limits::default(),
            is_contained: true,
            runs_tests: false,
            holds_clusters: false,
            cancel: &AtomicBool::new(false),
            lines_dir: None,
            on_long_run: None,
        });
        self.reap();
    }
}
