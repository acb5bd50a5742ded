//! A simulation that is frozen on its own thread at the end of its setup phase, or at its start if it
//! has none.
//!
//! If that phase runs the tests up to a request, the template can advance to a later one.

use super::{
    Record,
    child::{Link, Served, serve},
    parent::{Failure, Peer, impossible},
    protocol::{Command, Message, send_message},
};
use squall_run::{CallSurvey, Continuation, Pack, ServeFn, SetupRecorder, run_recorded_template};
use squall_scenario::Plan;
use std::{
    cmp::Ordering,
    io,
    os::unix::net::UnixStream,
    sync::{Arc, Mutex, PoisonError},
    thread::{self, JoinHandle},
};

/// The plan of the next command. It need not be valid as a text, as that of a checkpoint must.
#[derive(Clone, Default)]
struct PlanSlot(Arc<Mutex<Option<Plan>>>);

impl PlanSlot {
    fn replace(&self, plan: Option<Plan>) -> Option<Plan> {
        let mut slot = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        std::mem::replace(&mut slot, plan)
    }
}

/// The handle to a template. Dropping it ends the simulation and waits for its programs to exit.
pub(super) struct Template {
    pub(super) peer: Peer,
    plan: PlanSlot,
    thread: Option<JoinHandle<()>>,
}

fn takes_over(plan: &Plan) -> bool {
    plan.resend()
        .is_some_and(|resend| resend.takeover().is_some())
}

impl Template {
    /// Runs the setup phase of `plan`. Only if that `is_recorded` can a clone's run be, and only
    /// if it `is_surveyed` can a clone be a probe.
    pub(super) fn boot(
        plan: Plan,
        pack: Arc<dyn Pack>,
        is_recorded: bool,
        is_surveyed: bool,
    ) -> Result<Template, Failure> {
        let recorder = is_recorded.then(|| Arc::new(SetupRecorder::new(&plan, &*pack)));
        let survey = is_surveyed.then(Arc::<CallSurvey>::default);
        let (peer, socket) = Peer::pair()?;
        let own_socket = socket.try_clone().map_err(impossible)?;
        let slot = PlanSlot::default();
        let server = Server {
            socket,
            plan: slot.clone(),
            pack: pack.clone(),
            recorder: recorder.clone(),
            survey: survey.clone(),
            can_advance: takes_over(&plan),
            goal: None,
        };
        let thread = thread::spawn(move || {
            // A run from scratch reports the error.
            _ = run_recorded_template(&plan, pack, recorder, survey, server.into_fn());
            // A simulation that is stuck never drops its socket.
            _ = own_socket.shutdown(std::net::Shutdown::Both);
        });
        let mut template = Template {
            peer,
            plan: slot,
            thread: Some(thread),
        };
        match template.peer.receive(None) {
            Ok(_) => Ok(template),
            Err(Failure::Unfinished) => Err(Failure::Setup),
            Err(failure) => Err(failure),
        }
    }

    /// Passes the plan of the next command.
    pub(super) fn set_plan(&self, plan: &Plan) {
        self.plan.replace(Some(plan.clone()));
    }

    /// Advances to the request at which `plan` takes over from the tests, if it has one. Returns false
    /// if they have passed it, or fail on the way.
    pub(super) fn reach(&mut self, plan: &Plan) -> bool {
        !takes_over(plan) || {
            self.set_plan(plan);
            matches!(self.peer.call(&Command::Reach, None), Ok(Message::Idle))
        }
    }
}

impl Drop for Template {
    fn drop(&mut self) {
        self.peer.disconnect();
        _ = self.thread.take().map(JoinHandle::join);
    }
}

/// The template's side of its connection.
struct Server {
    socket: UnixStream,
    plan: PlanSlot,
    pack: Arc<dyn Pack>,
    recorder: Option<Arc<SetupRecorder>>,
    survey: Option<Arc<CallSurvey>>,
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
        let mut frozen = if self.can_advance {
            self.pack.cloning().checkpoint()?
        } else {
            self.pack.cloning().snapshot()?
        };
        let mut status = Message::Idle;
        loop {
            send_message(&self.socket, &status, &[])?;
            let mut taken = None;
            let take_plan = || taken = self.plan.replace(None);
            match serve(&self.socket, &mut *frozen, &*self.pack, take_plan) {
                Served::Clone(order, socket) => {
                    let mut link = Link::new(socket, self.pack.clone(), self.recorder.clone());
                    let plan = taken.expect("a template gets a plan for each clone");
                    match (&self.recorder, &order.record) {
                        (Some(recorder), Record::All { window }) => recorder.resume(&plan, *window),
                        (Some(recorder), Record::Nothing | Record::Probe(_)) => recorder.stop(),
                        (None, _) => {}
                    }
                    let branch = match (&self.survey, &order.record) {
                        (Some(survey), Record::Probe(stop)) => {
                            link.accept_probe(plan, stop.clone(), survey.clone())
                        }
                        _ => link.accept(&order, &plan),
                    };
                    return Ok(Continuation::Copy(branch.into(), Box::new(link)));
                }
                Served::Reach => {
                    let plan = self.plan.replace(None);
                    let plan = Box::new(plan.expect("a template gets the plan to reach"));
                    status = match progress(&plan) {
                        Ordering::Less => {
                            self.goal = Some(plan.clone());
                            return Ok(Continuation::Advance(plan));
                        }
                        Ordering::Equal => Message::Idle,
                        Ordering::Greater => Message::TooLate,
                    };
                }
                Served::End => return Ok(Continuation::End),
            }
        }
    }

    fn into_fn(mut self) -> ServeFn {
        Box::new(move |progress| {
            self.serve(progress).unwrap_or_else(|error| {
                _ = send_message(&self.socket, &Message::Failed(error.to_string()), &[]);
                Continuation::End
            })
        })
    }
}
