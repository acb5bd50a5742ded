//! A thread of the program, its system call in progress, and what it waits for.

use super::{
    clock::Deadline, sampling::SiteId, settings::Settings, signals::Pending, vitals::Vitals,
    work::Work,
};
use crate::linux::{
    abi::Ptr,
    fs::Lock,
    objects::{FileId, Pipe},
    tracee::{Excerpts, TracedThread},
};
use futures_util::future::BoxFuture;
use linux_raw_sys::general::robust_list_head;
use squall_history::{Hold, calls::NodeCall, stacks::ThreadState};
use squall_machine::Lingering;
use std::{io, ops::Range, time::Duration};

/// The effect of a signal handler on a waiting call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OnSignal {
    /// The handler runs only after the wait.
    Defer,
    /// The call fails with `EINTR`.
    Fail,
    /// The call is repeated if the handler has `SA_RESTART`, and otherwise fails with `EINTR`.
    Restart,
}

/// The conditions under which a blocked thread tries again.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Wait {
    /// True if any change to a descriptor, a lock or a sync ends the wait.
    pub(crate) for_io: bool,
    pub(crate) deadline: Option<Deadline>,
    pub(crate) on_signal: OnSignal,
}

impl Wait {
    /// Returns a wait that only `deadline` ends.
    pub(crate) fn delay(deadline: Deadline) -> Wait {
        Wait {
            for_io: false,
            deadline: Some(deadline),
            on_signal: OnSignal::Defer,
        }
    }

    /// Returns a wait for a signal or a futex, with an optional timeout.
    pub(crate) fn sleep(deadline: Option<Deadline>, on_signal: OnSignal) -> Wait {
        Wait {
            for_io: false,
            deadline,
            on_signal,
        }
    }

    pub(crate) fn io(deadline: Option<Deadline>, on_signal: OnSignal) -> Wait {
        Wait {
            for_io: true,
            deadline,
            on_signal,
        }
    }
}

/// A thread's position in the queue of a futex.
#[derive(Clone, Copy)]
pub(crate) struct FutexWait {
    pub(crate) address: u64,
    /// True if other processes can wake the thread, provided that they map the same memory.
    pub(crate) is_shared: bool,
    pub(crate) bits: u32,
    /// The time at which the wait began. Earlier waiters are woken first.
    pub(crate) since: u64,
    pub(crate) is_woken: bool,
}

/// The progress of a system call. Its handler runs again after each wait.
#[derive(Default)]
pub(crate) struct Call {
    /// The time at which the call first waited.
    pub(crate) waits_since: Option<u64>,
    /// The nanoseconds of its waits during which a fault has held another thread.
    pub(super) overtaken: u64,
    /// True if the call has waited at least once.
    pub(crate) has_waited: bool,
    pub(crate) deadline: Option<Deadline>,
    /// The number of bytes transferred so far.
    pub(crate) transferred: usize,
    /// The number of requests that `io_submit` has accepted so far.
    pub(crate) submitted: usize,
    /// The descriptor on which the call waits, and the open file that it referred to then.
    pub(crate) descriptor: Option<(i32, FileId)>,
    pub(crate) futex: Option<FutexWait>,
    pub(crate) sync: Option<BoxFuture<'static, io::Result<()>>>,
    /// The bytes written to a file, whose number the call returns once its sync has succeeded.
    pub(crate) written: Range<u64>,
    /// The call's latest step on a file, if the run follows such calls.
    pub(super) on_file: Option<Box<squall_history::FileCallRecord>>,
    /// The end of a named pipe that waits for the other end to be opened.
    pub(crate) pipe: Option<Pipe>,
    /// The signal mask that applies while the call waits, if it is not the thread's own.
    pub(crate) signal_mask: Option<u64>,
    /// The address at which an interrupted sleep reports the time left.
    pub(crate) remaining: Option<Ptr<libc::timespec>>,
    /// The memory that earlier attempts have accessed, if calls are logged.
    pub(crate) excerpts: Excerpts,
    /// The file lock that the call waits for.
    pub(crate) wanted_lock: Option<Lock>,
    /// The socket that the call has closed, while it waits for the delivery of its data.
    pub(crate) lingering: Option<Lingering>,
    /// The process that the call has created.
    pub(crate) child: Option<u32>,
    /// The step whose start has been reported to the triggers of faults.
    pub(super) announced: Option<NodeCall>,
    /// True if the handler has stopped so that a fault can fire.
    pub(super) awaits_fault: bool,
}

/// The hold on one thread.
pub(crate) struct Held {
    pub(super) site: SiteId,
    pub(super) listed: Option<Hold>,
    pub(super) start: u64,
    pub(super) patient_until: u64,
    pub(super) end: u64,
    /// The address and the value that the thread's instruction has loaded, but not yet stored.
    pub(super) loaded: Option<(u64, Vec<u8>)>,
}

pub(crate) struct Thread {
    /// The thread id that the program sees.
    pub(crate) id: u32,
    /// The id of the thread's process.
    pub(crate) pid: u32,
    pub(crate) traced: TracedThread,
    pub(crate) settings: Settings,
    /// The virtual time that the thread has spent computing, in nanoseconds.
    pub(crate) busy: u64,
    /// The system call at which the thread is stopped, if any.
    pub(crate) call: Option<Call>,
    /// The condition that the thread waits for, or `None` if it can run.
    pub(crate) wait: Option<Wait>,
    /// True while a signal has stopped the thread's process.
    pub(crate) is_stopped: bool,
    /// The child that uses this thread's memory after `vfork`, until it executes a program or exits.
    pub(crate) vfork_child: Option<u32>,
    /// The signals that were sent to this thread and not yet delivered.
    pub(crate) pending_signals: Pending,
    /// The signals that will be blocked by the handlers that start when the thread is resumed.
    pub(crate) blocked_by_handlers: u64,
    /// The futex to clear and wake when the thread exits, or null.
    pub(crate) exit_futex: Ptr<u32>,
    /// The head of the thread's list of robust futexes, or null.
    pub(crate) robust_list: Ptr<robust_list_head>,
    /// The number of times in a row that the thread has yielded or been found spinning.
    pub(crate) yields: u32,
    /// The number of times in a row that it has yielded, without a limit.
    pub(crate) all_yields: u32,
    /// The number of the last system call that the thread completed.
    pub(crate) last_call: Option<u64>,
    /// The hold that a fault has put on the thread, until it continues.
    pub(crate) hold: Option<Held>,
    /// The time by which a test's thread will have made up for its holds.
    pub(super) repaid_at: u64,
    pub(super) work: Work,
    /// The time for which the thread has just been kept from entering a busy wait.
    pub(crate) delayed: Duration,
    pub(crate) vitals: Vitals,
}

impl Thread {
    pub(crate) fn new(id: u32, pid: u32, traced: TracedThread, settings: Settings) -> Thread {
        Thread {
            id,
            pid,
            traced,
            settings,
            busy: 0,
            call: None,
            wait: None,
            is_stopped: false,
            vfork_child: None,
            pending_signals: Pending::default(),
            blocked_by_handlers: 0,
            exit_futex: Ptr::NULL,
            robust_list: Ptr::NULL,
            yields: 0,
            all_yields: 0,
            last_call: None,
            hold: None,
            repaid_at: 0,
            work: Work::default(),
            delayed: Duration::ZERO,
            vitals: Vitals::default(),
        }
    }

    pub(crate) fn describe(&self, state: String) -> ThreadState {
        let mut it = ThreadState::default();
        (it.process, it.id) = (self.pid, self.id);
        (it.name, it.state) = (self.settings.name.to_string(), state);
        it
    }

    pub(crate) fn is_runnable(&self) -> bool {
        self.wait.is_none() && !self.is_stopped
    }

    /// Returns whether the thread is in a wait that neither a handler nor a deadline ends, while
    /// its process is not stopped.
    pub(super) fn is_uninterruptible(&self) -> bool {
        let is_open_ended =
            |wait: Wait| wait.on_signal == OnSignal::Defer && wait.deadline.is_none();
        !self.is_stopped && self.wait.is_some_and(is_open_ended)
    }

    /// Ends the thread's wait if a signal can interrupt it.
    pub(crate) fn wake_for_signal(&mut self) {
        self.wait.take_if(|wait| wait.on_signal != OnSignal::Defer);
    }
}
