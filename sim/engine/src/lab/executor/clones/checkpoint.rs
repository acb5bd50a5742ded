//! A paused run, which forks a clone for each experiment and can then advance to a later time.

use super::{
    child,
    parent::{Cloned, follow, socket_pair},
};
use crate::lab::work::{self, Spent};
use squall_history::SimTime;
use squall_run::{Branch, Pack, Resumption, run_with_pauses};
use std::{
    ops::Range,
    os::unix::net::UnixStream,
    sync::{
        Arc,
        mpsc::{self, Receiver, Sender},
    },
    thread::{self, JoinHandle},
    time::Duration,
};

enum Request {
    Advance(Range<SimTime>),
    /// The flag is true if the run is monitored.
    Fork(Box<Branch>, bool, UnixStream),
    Stop,
}

enum Status {
    /// The run is waiting for a request, and has no clone.
    Paused(SimTime),
    /// A clone with this process id is running.
    Forked(u32),
    /// The run has ended, or cannot continue.
    Ended,
}

/// The handle to a paused run. Dropping it ends the run and waits for its programs to exit.
pub(crate) struct Checkpoint {
    requests: Sender<Request>,
    statuses: Receiver<Status>,
    /// The thread returns the CPU time and the work of the run.
    thread: Option<JoinHandle<(Duration, Spent)>>,
    pack: Arc<dyn Pack>,
    /// The time of the pause, unless the run has ended.
    time: Option<SimTime>,
}

impl Checkpoint {
    /// Runs `branch` until a time in `period`, or a later one if it has no event then.
    pub(crate) fn start(branch: Branch, pack: Arc<dyn Pack>, period: Range<SimTime>) -> Checkpoint {
        let (requests, inbox) = mpsc::channel();
        let (outbox, statuses) = mpsc::channel();
        let own_pack = pack.clone();
        let clone_pack = pack.clone();
        let last_status = outbox.clone();
        let mut channels = Some((inbox, outbox));
        let on_pause = move |now| {
            let resumption = (channels.as_ref())
                .and_then(|(inbox, outbox)| serve(now, inbox, outbox, &clone_pack));
            if let Some(Resumption::Branch(..)) = resumption {
                // This is a clone, in which the channels' locks may be held.
                std::mem::forget(channels.take());
            }
            resumption.unwrap_or(Resumption::Stop)
        };
        let thread = thread::spawn(move || {
            let run = || run_with_pauses(branch, own_pack, period, Box::new(on_pause));
            let (run, spent) = work::metered(|| work::from_start(run));
            // A simulation that is stuck never drops its sender.
            _ = last_status.send(Status::Ended);
            (run.map_or(Duration::ZERO, |run| run.cpu), spent)
        });
        let mut checkpoint = Checkpoint {
            requests,
            statuses,
            thread: Some(thread),
            pack,
            time: None,
        };
        checkpoint.await_status();
        checkpoint
    }

    /// Continues the run until a time in `period`, unless it has already reached that.
    pub(crate) fn advance(&mut self, period: Range<SimTime>) {
        if self.time.is_some_and(|now| now < period.start) {
            _ = self.requests.send(Request::Advance(period));
            self.await_status();
        }
    }

    /// Continues a clone as `branch`, whose first change is at the time `from`. Returns `None` if that
    /// is too early, or the clone fails.
    pub(super) fn run(&mut self, mut branch: Branch, from: SimTime) -> Option<Cloned> {
        self.time.filter(|now| *now < from)?;
        let monitor = branch.should_continue.take();
        let (own_end, socket) = socket_pair().ok()?;
        _ = self
            .requests
            .send(Request::Fork(branch.into(), monitor.is_some(), socket));
        let pid = self.await_status()?;
        let result = follow(&*self.pack, pid, own_end, monitor);
        self.await_status();
        result.ok()
    }

    /// Receives the next status, and returns the id of the new clone, if there is one.
    fn await_status(&mut self) -> Option<u32> {
        match self.statuses.recv() {
            Ok(Status::Forked(pid)) => return Some(pid),
            Ok(Status::Paused(now)) => self.time = Some(now),
            Ok(Status::Ended) | Err(_) => self.time = None,
        }
        None
    }

    /// Ends the run, and returns its CPU time and its work without those of the clones.
    pub(crate) fn stop(&mut self) -> (Duration, Spent) {
        _ = self.requests.send(Request::Stop);
        self.time = None;
        let thread = self.thread.take();
        thread
            .and_then(|thread| thread.join().ok())
            .unwrap_or_default()
    }
}

impl Drop for Checkpoint {
    fn drop(&mut self) {
        self.stop();
    }
}

/// Handles the requests during one pause. Returns `None` if the run should end.
fn serve(
    now: SimTime,
    requests: &Receiver<Request>,
    statuses: &Sender<Status>,
    pack: &Arc<dyn Pack>,
) -> Option<Resumption> {
    let mut snapshot = None;
    loop {
        _ = statuses.send(Status::Paused(now));
        let (branch, is_monitored, socket) = match requests.recv().ok()? {
            Request::Advance(period) => return Some(Resumption::Pause(period)),
            Request::Fork(branch, is_monitored, socket) => (branch, is_monitored, socket),
            Request::Stop => return None,
        };
        // A snapshot that cannot be taken, for example during a `vfork`, leaves the run as it was.
        let Ok(fork) = snapshot.get_or_insert_with(|| pack.cloning().checkpoint()) else {
            continue;
        };
        let is_clone = fork(&|pid| _ = statuses.send(Status::Forked(pid)));
        if let Ok(true) = is_clone {
            let (branch, end) = child::connect(*branch, is_monitored, socket, pack.clone(), None);
            return Some(Resumption::Branch(branch.into(), end));
        }
        _ = socket.shutdown(std::net::Shutdown::Write);
        is_clone.ok()?;
    }
}
