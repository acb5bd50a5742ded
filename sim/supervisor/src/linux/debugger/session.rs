//! Decides when a replay stops. A stop blocks the simulation's thread, so the whole cluster waits.

use super::{
    connection::Accept,
    points::Inserted,
    remote::{self, Console, Departure, Reason, Waiting},
    survey::{Destination, Moment, Subject, name_of},
    target::{Target, tid},
};
use crate::linux::end::End;
use gdbstub::common::Signal;
use nix::sys::signal::Signal as HostSignal;
use squall_collections::DynSort;
use squall_history::SimTime;
use squall_machine::Process;
use std::{io, sync::Arc, time::Duration};

enum Link {
    /// The replay has not reached its first stop.
    Pending(Accept),
    Attached(Box<Waiting>),
    Detached,
    Killed,
}

/// The arrangements for a thread that is running.
#[derive(Default)]
pub(super) struct Resumed {
    pub(super) inserted: Option<Inserted>,
    /// The address of a breakpoint that takes the place of a single step.
    pub(super) step_end: Option<u64>,
    /// True if the thread is in the middle of a system call that it steps over.
    pub(super) is_in_call: bool,
}

pub(crate) struct Session {
    pub(super) target: Target,
    /// The id of the host's current thread, which need not belong to the subject.
    pub(super) current: u32,
    pub(super) resumed: Resumed,
    process: Option<Arc<Process>>,
    link: Link,
    console: Console,
    /// True once this replay has stopped at the end of the subject's last process.
    has_shown_end: bool,
    /// The time since which the subject's threads have not changed.
    last_turn: SimTime,
}

/// Converts the signal of a crash. gdb has its own numbers, which differ from Linux's for one.
fn gdb_signal(signal: HostSignal) -> Signal {
    match signal {
        HostSignal::SIGBUS => Signal::SIGBUS,
        other => Signal(other as u8),
    }
}

impl Session {
    pub(super) fn new(subject: Subject, accept: Accept, console: Console) -> Session {
        Session {
            target: Target::new(subject, console.print),
            current: 0,
            resumed: Resumed::default(),
            process: None,
            link: Link::Pending(accept),
            console,
            has_shown_end: false,
            last_turn: SimTime(0),
        }
    }

    /// Cleans up after a replay, and returns whether another must follow.
    pub(super) fn rewind(&mut self) -> bool {
        (self.process, self.has_shown_end) = (None, false);
        std::mem::take(&mut self.target.must_rewind)
    }

    /// Reports the end of the run to gdb. Returns false if the user has abandoned the run.
    pub(super) fn finish(&mut self) -> io::Result<bool> {
        match std::mem::replace(&mut self.link, Link::Detached) {
            Link::Pending(_) => Err(io::Error::other(
                "the replay did not reach the process: run `replay --recheck`",
            )),
            Link::Attached(gdb) => {
                _ = remote::report(*gdb, &mut self.target, Reason::Exited(0));
                Ok(true)
            }
            Link::Detached => Ok(true),
            Link::Killed => Ok(false),
        }
    }

    /// Returns the only thread whose stops gdb expects, if there is one.
    fn exclusive_thread(&self) -> Option<u32> {
        self.target
            .request
            .thread
            .filter(|_| self.target.request.is_exclusive)
    }

    pub(super) fn controls_current_thread(&self) -> bool {
        matches!(self.link, Link::Attached(_))
            && !self.target.must_rewind
            && self.target.thread(self.current).is_some()
            && self.exclusive_thread().is_none_or(|id| id == self.current)
    }

    fn is_active(&self) -> bool {
        matches!(self.link, Link::Pending(_) | Link::Attached(_))
            && !self.target.must_rewind
            && !self.target.threads.is_empty()
    }

    pub(super) fn observe(
        &mut self,
        process: &Arc<Process>,
        moment: Moment<'_>,
    ) -> Result<(), End> {
        self.resumed = Resumed::default();
        if !self.is_active() {
            return Ok(());
        }
        (self.target.now, self.process) = (process.run_time(), Some(process.clone()));
        self.target.stopped_at = self.target.now;
        self.stop_if_thread_is_gone()?;
        match moment {
            Moment::Turn => {
                self.last_turn = self.target.now;
                self.end_blocked_step()?;
                self.stop_at_destination()
            }
            Moment::Wake => self
                .stop_at_destination()
                .and_then(|()| self.stop_if_interrupted()),
            Moment::Exit(pid, _) => self.observe_exit(pid, moment.crash()),
            Moment::Blamed(reason) => self.observe_blame(reason),
            Moment::Abort(reason) => {
                self.has_shown_end = true;
                self.pause(&format!("aborts the run: {reason}"))
            }
            Moment::Shutdown => self.stop_at_destination().and_then(|()| self.observe_end()),
        }
    }

    fn stop_at_destination(&mut self) -> Result<(), End> {
        if let Some(Destination::Time(at)) = self.target.destination
            && at <= self.target.now
            && self.exclusive_thread().is_none()
            && !(self.target.subject.auxiliary_vector)
                .is_loader_starting(self.target.threads[0].inspector)
        {
            if self.last_turn < at {
                self.target.stopped_at = at;
            }
            let predicate = if self.target.stopped_at > at + Duration::from_millis(1) {
                format!("is stopped at its start, because it was not running at {at}")
            } else {
                "is stopped".to_string()
            };
            self.pause(&predicate)?;
        }
        Ok(())
    }

    pub(super) fn stop_if_interrupted(&mut self) -> Result<(), End> {
        if let Link::Attached(gdb) = &mut self.link {
            match gdb.borrow_conn().take_interrupt() {
                Ok(true) => return self.pause_with(Signal::SIGINT, "is stopped"),
                Ok(false) => {}
                Err(_) => self.link = Link::Detached,
            }
        }
        Ok(())
    }

    /// Ends an exclusive step inside its system call, so that the thread that runs next does not miss
    /// breakpoints.
    fn end_blocked_step(&mut self) -> Result<(), End> {
        let other = self.exclusive_thread().filter(|id| *id != self.current);
        if let Some(thread) = other.and_then(|id| self.target.thread(id))
            && let Some(start) = self.target.request.step_from
            && thread.position().is_some_and(|it| it != start)
        {
            return self.signal(thread.id, Signal::SIGTRAP);
        }
        Ok(())
    }

    /// Ends a step that can never complete.
    fn stop_if_thread_is_gone(&mut self) -> Result<(), End> {
        let request = &self.target.request;
        match request
            .thread
            .filter(|id| self.target.thread(*id).is_none())
        {
            Some(id) if request.is_exclusive => self.signal(id, Signal::SIGTRAP),
            Some(id) if request.step_from.is_some() && self.target.destination.is_none() => {
                self.pause(&format!("no longer has thread {id}"))
            }
            _ => Ok(()),
        }
    }

    fn observe_blame(&mut self, reason: &str) -> Result<(), End> {
        let Target {
            now, destination, ..
        } = self.target;
        let is_due =
            destination.is_none_or(|(Destination::Time(at) | Destination::Failure(at))| at <= now);
        if is_due && self.target.thread(self.current).is_some() {
            self.pause(reason)
        } else {
            Ok(())
        }
    }

    fn observe_exit(&mut self, pid: u32, crash: Option<HostSignal>) -> Result<(), End> {
        let Target {
            threads,
            now,
            destination,
            subject,
            ..
        } = &self.target;
        let own = threads.iter().filter(|it| it.pid == pid);
        let Some(thread) = own.min_by_key(|it| it.id != self.current) else {
            return Ok(());
        };
        self.current = thread.id;
        let is_last = *now >= subject.end && threads.iter().all(|it| it.pid == pid);
        let is_due =
            destination.is_none_or(|(Destination::Time(at) | Destination::Failure(at))| at <= *now);
        match crash {
            Some(signal) if is_due => {
                self.has_shown_end |= is_last;
                self.target.fatal_signal = Some(gdb_signal(signal));
                self.pause_with(
                    gdb_signal(signal),
                    &format!("crashes with {signal} in process {pid}"),
                )
            }
            _ if is_last => self.observe_end(),
            _ => Ok(()),
        }
    }

    /// Handles the end of all of the subject's current processes.
    fn observe_end(&mut self) -> Result<(), End> {
        if self.has_shown_end {
            return Ok(());
        }
        if self.target.now >= self.target.subject.end {
            self.has_shown_end = true;
            return self
                .pause("is at its end. Go to an earlier time, or continue to finish the run");
        }
        const RESTARTS: &str = "ends, and will start again";
        match (self.target.destination, self.target.request.step_from) {
            (Some(_), _) => {}
            (None, Some(_)) if !self.target.request.is_exclusive => {
                return self.pause(RESTARTS);
            }
            (None, _) => self.announce(RESTARTS),
        }
        Ok(())
    }

    fn announce(&mut self, predicate: &str) {
        let Target {
            subject,
            stopped_at,
            ..
        } = &self.target;
        let text = format!(
            "{} at {stopped_at}: {} {predicate}.",
            subject.host,
            name_of(&subject.executable)
        );
        match &mut self.link {
            Link::Pending(_) => (self.console.print)(&text),
            Link::Attached(gdb) => _ = gdb.borrow_conn().print(&text),
            Link::Detached | Link::Killed => {}
        }
    }

    /// Stops for a reason that gdb does not know of, and explains it.
    fn pause(&mut self, predicate: &str) -> Result<(), End> {
        self.pause_with(self.target.pause_signal, predicate)
    }

    fn pause_with(&mut self, signal: Signal, predicate: &str) -> Result<(), End> {
        self.announce(predicate);
        self.target.destination = None;
        let thread = self
            .target
            .thread(self.current)
            .unwrap_or(&self.target.threads[0]);
        self.signal(self.exclusive_thread().unwrap_or(thread.id), signal)
    }

    pub(super) fn signal(&mut self, thread: u32, signal: Signal) -> Result<(), End> {
        self.stop(
            thread,
            Reason::SignalWithThread {
                tid: tid(thread),
                signal,
            },
        )
    }

    /// Serves gdb until it resumes. Fails if the user abandons this replay.
    pub(super) fn stop(&mut self, thread: u32, reason: Reason) -> Result<(), End> {
        self.target
            .threads
            .dyn_sort_by_key(|it| (it.id != thread, it.id));
        let process = self.process.clone().expect("a stop follows an observation");
        self.link = match process.unwatched(|| self.converse(reason)) {
            Ok(Departure::Resume(gdb)) => Link::Attached(gdb),
            Ok(Departure::Kill) => Link::Killed,
            Ok(Departure::Detach) => Link::Detached,
            Err(error) => {
                if error.kind() != io::ErrorKind::UnexpectedEof {
                    (self.console.print)(&format!("The connection to gdb failed: {error}"));
                }
                Link::Detached
            }
        };
        self.target.stopped_at = self.target.now;
        self.target.must_rewind &= matches!(self.link, Link::Attached(_));
        if self.target.must_rewind || matches!(self.link, Link::Killed) {
            Err(End::Internal(
                "the debugger abandoned the replay".to_string(),
            ))
        } else {
            Ok(())
        }
    }

    fn converse(&mut self, reason: Reason) -> io::Result<Departure> {
        let stub = match std::mem::replace(&mut self.link, Link::Detached) {
            Link::Pending(accept) => remote::start(accept()?, &mut self.target)?,
            Link::Attached(gdb) => remote::report(*gdb, &mut self.target, reason)?,
            Link::Detached => return Ok(Departure::Detach),
            Link::Killed => return Ok(Departure::Kill),
        };
        remote::converse(stub, &mut self.target, self.console)
    }
}
