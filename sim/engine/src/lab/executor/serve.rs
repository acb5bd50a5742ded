//! The worker's side of the [`protocol`](super::protocol).

use super::{
    protocol::{Failure, Message, Reply, Task, Terms, to_line},
    stop,
};
use crate::{
    Error, Systems,
    clock::unix_ms,
    lab::{budget::process_cpu_s, work},
    process::die_with_parent,
};
use rustix::process::{Pid, WaitOptions, getpid, getppid, waitpid};
use squall_machine::{inputs, platform};
use std::{
    fs::File,
    io::{self, BufRead, BufReader, Write},
    os::fd::AsFd,
    path::Path,
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
};

/// In a worker, the CPU-seconds that its earlier replies include.
static CHARGED_S: Mutex<Option<f64>> = Mutex::new(None);

/// Returns the CPU-seconds that the current task has used. In a worker, that includes startup,
/// planning and supervised programs. Otherwise it is `cpu_s`, the task's own measurement.
pub(crate) fn job_cpu_s(cpu_s: f64) -> f64 {
    let charged_s = *CHARGED_S.lock().unwrap_or_else(PoisonError::into_inner);
    charged_s.map_or(cpu_s, |charged_s| process_cpu_s() - charged_s)
}

/// In a worker, the Unix time in milliseconds at which a third of the task's time limit has passed.
static RERUN_DEADLINE_MS: AtomicU64 = AtomicU64::new(u64::MAX);

/// Returns whether the current task can repeat its work so far, and still be well within its limit.
pub(crate) fn has_time_for_rerun() -> bool {
    unix_ms() < RERUN_DEADLINE_MS.load(Ordering::Relaxed)
}

fn set_charged(cpu_s: f64) {
    *CHARGED_S.lock().unwrap_or_else(PoisonError::into_inner) = Some(cpu_s);
}

/// A kind of task that workers can execute.
#[derive(Clone, Copy)]
pub(crate) struct Handler {
    name: &'static str,
    /// Takes the JSON of a request, and returns the response.
    respond: fn(&str, &Systems) -> Result<String, Error>,
}

impl Handler {
    pub(crate) const fn of<T: Task>() -> Handler {
        Handler {
            name: T::NAME,
            respond: respond::<T>,
        }
    }
}

fn respond<T: Task>(json: &str, systems: &Systems) -> Result<String, Error> {
    let (terms, task): (Terms, T) = serde_json::from_str(json)
        .map_err(|error| Error::Usage(format!("invalid run request: {error}")))?;
    let third_ms = (terms.time_limit).and_then(|limit| u64::try_from(limit.as_millis() / 3).ok());
    let deadline = unix_ms().saturating_add(third_ms.unwrap_or(u64::MAX));
    RERUN_DEADLINE_MS.store(deadline, Ordering::Relaxed);
    stop::begin_task();
    squall_run::set_livelock_share(terms.livelock_share);
    let clones = systems.clones();
    clones.limit_memory(terms.memory_limit);
    if terms.records_setups {
        clones.record_setups();
    }
    if !terms.may_clone {
        clones.disable("the command does not allow it");
        // Each clone would have to copy the huge pages that it writes to. Zeroing them also costs
        // more than a single run saves.
        if terms.may_share {
            platform::current().use_huge_pages();
        }
    }
    let (result, work) = work::metered(|| task.execute(systems));
    let result = match result {
        Err(error) if terms.is_contained => return Err(error),
        result => result.map_err(Failure::from),
    };
    let cpu_s = job_cpu_s(0.0);
    set_charged(process_cpu_s());
    let cannot_clone = clones.why_disabled().filter(|_| terms.may_clone);
    to_line(&Message::Done(Reply {
        result,
        cpu_s,
        work,
        has_template: clones.has_template(),
        cannot_clone: cannot_clone.map(String::from),
        inputs: inputs::take_new(),
    }))
}

/// The socket on standard input.
struct Socket(BufReader<File>);

impl Socket {
    /// Reads a request, or returns `None` if the process should exit. The command sends one only
    /// after a response, so the buffer never holds input that is meant for another process.
    fn receive(&mut self) -> Result<Option<String>, Error> {
        let mut line = String::new();
        self.0.read_line(&mut line).map_err(socket_error)?;
        // The task for which this line was meant has ended.
        if line.starts_with(stop::PREFIX) {
            return self.receive();
        }
        Ok(Some(line).filter(|line| !line.trim().is_empty()))
    }

    fn write(&mut self, line: &str) -> Result<(), Error> {
        (self.0.get_mut().write_all(line.as_bytes())).map_err(socket_error)
    }

    fn send(&mut self, message: Message<()>) -> Result<(), Error> {
        self.write(&to_line(&message)?)
    }
}

fn socket_error(error: io::Error) -> Error {
    Error::io(Path::new("standard input"))(error)
}

/// Serves the requests on standard input, in forked processes if `forks` is true.
pub(super) fn serve(forks: bool, handlers: &[Handler], systems: &Systems) -> Result<(), Error> {
    die_with_parent();
    let input = io::stdin().as_fd().try_clone_to_owned();
    let mut socket = Socket(BufReader::new(input.map_err(socket_error)?.into()));
    let mut next = if forks {
        fork_for_each_request(&mut socket, systems)?
    } else {
        socket.receive()?
    };
    set_charged(0.0);
    while let Some(request) = next {
        socket.send(Message::Started(std::process::id()))?;
        let (name, json) = request.split_once(' ').unwrap_or_default();
        let handler = handlers.iter().find(|handler| handler.name == name);
        let handler = handler.ok_or_else(|| Error::Usage(format!("unknown task `{name}`")))?;
        socket.write(&(handler.respond)(json, systems)?)?;
        next = socket.receive()?;
        platform::current().reset_peak_resident_bytes();
    }
    Ok(())
}

/// In each forked child, returns the first request to execute. In the original process, returns `None`
/// when the input ends, or at once if the process cannot fork.
fn fork_for_each_request(socket: &mut Socket, systems: &Systems) -> Result<Option<String>, Error> {
    systems.all().iter().for_each(|pack| pack.prepare());
    if !platform::current().can_fork() {
        return Ok(None);
    }
    socket.send(Message::Ready)?;
    let server = getpid();
    while let Some(request) = socket.receive()? {
        // SAFETY: this process has one thread, so the child inherits consistent state.
        #[allow(unsafe_code, reason = "std has no `fork`")]
        let child = unsafe { libc::fork() };
        if child == 0 {
            die_with_parent();
            // The server may have died before `die_with_parent` took effect.
            return Ok((getppid() == Some(server)).then_some(request));
        }
        let child = Pid::from_raw(child.max(0));
        let child = child.ok_or_else(|| socket_error(io::Error::last_os_error()))?;
        let waited = rustix::io::retry_on_intr(|| waitpid(Some(child), WaitOptions::empty()));
        let status = waited.map_err(|error| socket_error(error.into()))?;
        socket.send(Message::Exited(
            status.and_then(|(_, status)| status.exit_status()),
        ))?;
    }
    Ok(None)
}
