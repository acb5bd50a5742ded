//! A simulation that is frozen at the end of its setup phase, and forks a clone for each run.

use super::{
    Record, child,
    parent::{Cloned, Failure, follow, impossible, socket_pair},
};
use squall_run::{
    Branch, BranchEnd, Pack,
    internal::{SetupRecorder, run_recorded_template},
};
use squall_scenario::Plan;
use std::{
    io,
    os::unix::net::UnixStream,
    sync::{
        Arc,
        mpsc::{self, Receiver, Sender},
    },
    thread::{self, JoinHandle},
};

struct Request {
    branch: Branch,
    is_monitored: bool,
    record: Record,
    socket: UnixStream,
}

enum Status {
    /// The template is waiting for a request, and has no clone.
    Idle,
    /// A clone with this process id is running.
    Forked(u32),
    Failed(io::Error),
    /// The simulation has ended with an error.
    Aborted,
}

/// The handle to a template. Dropping it ends the simulation and waits for its programs to exit.
pub(super) struct Template {
    /// `None` ends the template.
    requests: Sender<Option<Request>>,
    statuses: Receiver<Status>,
    thread: Option<JoinHandle<()>>,
    pack: Arc<dyn Pack>,
}

impl Template {
    /// Runs the setup phase of `plan`. Only if that `is_recorded` can a clone's run be.
    pub(super) fn boot(
        plan: Plan,
        pack: Arc<dyn Pack>,
        is_recorded: bool,
    ) -> Result<Template, Failure> {
        let recorder = is_recorded.then(|| Arc::new(SetupRecorder::new(&plan, &*pack)));
        let clone_recorder = recorder.clone();
        let ((requests, inbox), (outbox, statuses)) = (mpsc::channel(), mpsc::channel());
        let (own_pack, clone_pack, last_status) = (pack.clone(), pack.clone(), outbox.clone());
        let fork = move || {
            let result = serve(&inbox, &outbox, clone_pack, clone_recorder);
            let branch = result
                .map_err(|error| outbox.send(Status::Failed(error)))
                .ok()??;
            // This is a clone, in which the channels' locks may be held.
            std::mem::forget((inbox, outbox));
            Some(branch)
        };
        let thread = thread::spawn(move || {
            // A simulation that is stuck never drops its sender.
            if run_recorded_template(&plan, own_pack, recorder, Box::new(fork)).is_err() {
                _ = last_status.send(Status::Aborted);
            }
        });
        let template = Template {
            requests,
            statuses,
            thread: Some(thread),
            pack,
        };
        match template.statuses.recv() {
            Ok(Status::Idle) => Ok(template),
            Ok(Status::Failed(error)) => Err(impossible(error)),
            _ => Err(Failure::Setup),
        }
    }

    /// Runs `branch` in a new clone.
    pub(super) fn run(&mut self, mut branch: Branch, record: Record) -> Result<Cloned, Failure> {
        let (own_end, socket) = socket_pair()?;
        let should_continue = branch.should_continue.take();
        _ = self.requests.send(Some(Request {
            branch,
            is_monitored: should_continue.is_some(),
            record,
            socket,
        }));
        let Status::Forked(pid) = self.next_status()? else {
            return Err(impossible("the frozen simulation has ended"));
        };
        let result = follow(&*self.pack, pid, own_end, should_continue);
        self.next_status()?;
        result
    }

    fn next_status(&self) -> Result<Status, Failure> {
        match self.statuses.recv().map_err(impossible)? {
            Status::Failed(error) => Err(impossible(error)),
            status => Ok(status),
        }
    }
}

impl Drop for Template {
    fn drop(&mut self) {
        _ = self.requests.send(None);
        _ = self.thread.take().map(JoinHandle::join);
    }
}

/// Forks a clone for each request. Returns the request's run in a clone, and `None` in the template.
fn serve(
    requests: &Receiver<Option<Request>>,
    statuses: &Sender<Status>,
    pack: Arc<dyn Pack>,
    recorder: Option<Arc<SetupRecorder>>,
) -> io::Result<Option<(Branch, BranchEnd)>> {
    let mut fork = pack.snapshot()?;
    loop {
        _ = statuses.send(Status::Idle);
        let Ok(Some(Request {
            branch,
            is_monitored,
            record,
            socket,
        })) = requests.recv()
        else {
            return Ok(None);
        };
        let mut faults = branch.plan.planned_faults().iter();
        if faults.any(|it| it.fault.preemption().is_some()) {
            pack.prepare_stalls();
        }
        let is_clone = fork(&|pid| _ = statuses.send(Status::Forked(pid)));
        if let Ok(true) = is_clone {
            match (&recorder, record) {
                (Some(recorder), Record::Nothing) => recorder.stop(),
                (Some(recorder), Record::All { window }) => recorder.resume(&branch.plan, window),
                (None, _) => {}
            }
            return Ok(Some(child::connect(
                branch,
                is_monitored,
                socket,
                (pack, recorder),
            )));
        }
        _ = socket.shutdown(std::net::Shutdown::Write);
        is_clone?;
    }
}
