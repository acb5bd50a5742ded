//! A simulation that is frozen at the end of its setup phase, and forks a clone for each run.
//!
//! If that phase runs the tests up to a request, the template can advance to a later one.

use super::{
    Record, child,
    parent::{Cloned, Failure, follow, impossible, socket_pair},
};
use crate::lab::work;
use squall_run::{Branch, Continuation, Pack, ServeFn, SetupRecorder, run_recorded_template};
use squall_scenario::Plan;
use std::{
    cmp::Ordering,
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

enum Message {
    Run(Box<Request>),
    /// The template must advance to the end of this plan's setup phase.
    Reach(Box<Plan>),
    End,
}

enum Status {
    /// The template is waiting for a request, and has no clone.
    Idle,
    /// A clone with this process id is running.
    Forked(u32),
    /// Likewise, but the template has passed the state that it must reach.
    TooLate,
    Failed(io::Error),
    /// The simulation has ended with an error.
    Aborted,
}

/// The handle to a template. Dropping it ends the simulation and waits for its programs to exit.
pub(super) struct Template {
    requests: Sender<Message>,
    statuses: Receiver<Status>,
    thread: Option<JoinHandle<()>>,
    /// The work of its setup phase that has been charged.
    charged: u64,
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
        let (requests, inbox) = mpsc::channel();
        let (outbox, statuses) = mpsc::channel();
        let own_pack = pack.clone();
        let last_status = outbox.clone();
        let server = Server {
            requests: inbox,
            statuses: outbox,
            pack: pack.clone(),
            recorder: recorder.clone(),
            can_advance: plan
                .resend()
                .is_some_and(|resend| resend.takeover().is_some()),
            goal: None,
        };
        let thread = thread::spawn(move || {
            // A simulation that is stuck never drops its sender.
            if run_recorded_template(&plan, own_pack, recorder, server.into_fn()).is_err() {
                _ = last_status.send(Status::Aborted);
            }
        });
        let template = Template {
            requests,
            statuses,
            thread: Some(thread),
            charged: 0,
            pack,
        };
        match template.statuses.recv() {
            Ok(Status::Idle) => Ok(template),
            Ok(Status::Failed(error)) => Err(impossible(error)),
            _ => Err(Failure::Setup),
        }
    }

    /// Advances to the request at which `plan` takes over from the tests, if it has one. Returns `None`
    /// if they have passed it, or fail on the way.
    pub(super) fn reach(self, plan: &Plan) -> Option<Template> {
        if plan
            .resend()
            .is_none_or(|resend| resend.takeover().is_none())
        {
            return Some(self);
        }
        _ = self.requests.send(Message::Reach(plan.clone().into()));
        matches!(self.statuses.recv(), Ok(Status::Idle)).then_some(self)
    }

    /// Runs `branch` in a new clone.
    pub(super) fn run(&mut self, mut branch: Branch, record: Record) -> Result<Cloned, Failure> {
        let (own_end, socket) = socket_pair()?;
        let should_continue = branch.should_continue.take();
        _ = self.requests.send(Message::Run(Box::new(Request {
            branch,
            is_monitored: should_continue.is_some(),
            record,
            socket,
        })));
        let Status::Forked(pid) = self.next_status()? else {
            return Err(impossible("the frozen simulation has ended"));
        };
        let result = follow(&*self.pack, pid, own_end, should_continue);
        self.next_status()?;
        if let Ok(cloned) = &result {
            work::charge_shared(cloned.work.setup.saturating_sub(self.charged));
            self.charged = cloned.work.setup;
        }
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
        _ = self.requests.send(Message::End);
        _ = self.thread.take().map(JoinHandle::join);
    }
}

/// The template's side of its channels.
struct Server {
    requests: Receiver<Message>,
    statuses: Sender<Status>,
    pack: Arc<dyn Pack>,
    recorder: Option<Arc<SetupRecorder>>,
    /// True if the setup phase runs the tests, and so can advance.
    can_advance: bool,
    /// The plan for which it has last done so.
    goal: Option<Box<Plan>>,
}

impl Server {
    /// Forks a clone for each run, until the tests must advance.
    fn serve(&mut self, progress: &dyn Fn(&Plan) -> Ordering) -> io::Result<Continuation> {
        // The simulation may have started again on its way, because of a busy wait.
        if let Some(plan) = self.goal.clone().filter(|goal| progress(goal).is_lt()) {
            return Ok(Continuation::Advance(plan));
        }
        let mut fork = if self.can_advance {
            self.pack.cloning().checkpoint()?
        } else {
            self.pack.cloning().snapshot()?
        };
        let mut status = Status::Idle;
        loop {
            _ = (self.statuses).send(std::mem::replace(&mut status, Status::Idle));
            let request = match self.requests.recv().unwrap_or(Message::End) {
                Message::Run(request) => request,
                Message::Reach(plan) if progress(&plan).is_lt() => {
                    self.goal = Some(plan.clone());
                    return Ok(Continuation::Advance(plan));
                }
                Message::Reach(plan) if progress(&plan).is_gt() => {
                    status = Status::TooLate;
                    continue;
                }
                Message::Reach(_) => continue,
                Message::End => return Ok(Continuation::End),
            };
            let mut faults = request.branch.plan.planned_faults().iter();
            if faults.any(|fault| fault.fault.preemption().is_some()) {
                self.pack.cloning().prepare_stalls();
            }
            let is_clone = fork(&|pid| _ = self.statuses.send(Status::Forked(pid)));
            if let Ok(true) = is_clone {
                return Ok(self.begin_clone(*request));
            }
            _ = request.socket.shutdown(std::net::Shutdown::Write);
            is_clone?;
        }
    }

    fn begin_clone(&self, request: Request) -> Continuation {
        let Request { branch, socket, .. } = request;
        match (&self.recorder, request.record) {
            (Some(recorder), Record::Nothing) => recorder.stop(),
            (Some(recorder), Record::All { window }) => recorder.resume(&branch.plan, window),
            (None, _) => {}
        }

        let (branch, end) = child::connect(
            branch,
            request.is_monitored,
            socket,
            self.pack.clone(),
            self.recorder.clone(),
        );
        Continuation::Copy(branch.into(), end)
    }

    fn into_fn(self) -> ServeFn {
        let mut slot = Some(self);
        Box::new(move |progress| {
            let Some(mut server) = slot.take() else {
                return Continuation::End;
            };
            let continuation = server.serve(progress).unwrap_or_else(|error| {
                _ = server.statuses.send(Status::Failed(error));
                Continuation::End
            });
            match continuation {
                // In a clone, the channels' locks may be held.
                Continuation::Copy(..) => std::mem::forget(server),
                Continuation::Advance(_) => slot = Some(server),
                Continuation::End => {}
            }
            continuation
        })
    }
}
