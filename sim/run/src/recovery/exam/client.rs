//! The client of an exam. It takes the place of the first client, and repeats the run's own writes with
//! new values. In a run that has only commands, it runs those instead.

use crate::{
    clients::{driver::Driver, read_back::ReadBack},
    context::RunContext,
    faults::interpreter::Interpreter,
    recovery::timeouts::thinned,
    thresholds::{ATTEMPTS_BEFORE_LOSS, LOSS_WRITES_MAX},
};
use squall_history::{Entry, EntryKind, NodeId, Op, Setback, SimTime};
use squall_machine::SimEnv;
use std::{collections::BTreeMap, time::Duration};
use tokio::sync::{mpsc, oneshot};

/// The shortest pause between two attempts. Later ones grow with the time since the first.
pub(super) const PAUSE: Duration = Duration::from_millis(50);

/// Returns the pack's write probe, followed by the first writes of its kind that succeeded.
pub(super) fn writes(context: &RunContext, driver: &Driver<SimEnv>) -> Vec<Op> {
    let mut writes = Vec::from_iter(driver.write_probe());
    let mut pending = BTreeMap::new();
    context.recorder.inspect(|history: &[Entry]| {
        for entry in history {
            match &entry.what {
                _ if writes.len() == LOSS_WRITES_MAX => break,
                EntryKind::Invoke { op, ask, .. } if ask.is_plain_write() => {
                    pending.insert(*op, ask.clone());
                }
                EntryKind::Ok { op, .. } => {
                    let verb = writes.first().map(Op::verb);
                    let is_alike = |write: &Op| verb.is_none_or(|verb| verb == write.verb());
                    writes.extend(pending.remove(op).filter(is_alike));
                }
                _ => {}
            }
        }
    });
    writes
}

enum Request {
    /// An operation, and the only node to try if there is one.
    Perform(Op, Option<NodeId>, oneshot::Sender<bool>),
    ReadBack(ReadBack, oneshot::Sender<Option<Setback>>),
}

pub(super) struct ExamClient<'r> {
    interpreter: &'r Interpreter,
    driver: &'r Driver<SimEnv>,
    /// The hosts that it does not contact.
    avoided: Vec<NodeId>,
    /// The writes to try, starting with the next one.
    writes: Vec<Op>,
    /// The connection to the client's process, once that is running.
    requests: Option<mpsc::UnboundedSender<Request>>,
}

impl<'r> ExamClient<'r> {
    pub(super) fn new(
        interpreter: &'r Interpreter,
        driver: &'r Driver<SimEnv>,
        lost: &[NodeId],
        writes: Vec<Op>,
    ) -> ExamClient<'r> {
        let members = interpreter.membership.members();
        let hosts = interpreter.membership.hosts().into_keys();
        ExamClient {
            interpreter,
            driver,
            avoided: Vec::from_iter(hosts.filter(|id| lost.contains(id) || !members.contains(id))),
            writes,
            requests: None,
        }
    }

    pub(super) fn runs_commands(&self) -> bool {
        self.writes.is_empty()
    }

    /// Returns whether writes succeed now. They must do so twice, since some can succeed only once.
    /// Commands, and the write of a built-in system, run only if `is_thorough`.
    pub(super) async fn prepare(&mut self, is_thorough: bool) -> bool {
        if self.runs_commands() && !is_thorough {
            let commands = self.interpreter.clients.commands.as_ref();
            return commands.is_some_and(|it| it.has_repeated());
        }
        let is_own = !self.interpreter.membership.hosting().needs_probes;
        if is_own && !is_thorough && self.driver.write_probe().is_some() {
            return true;
        }
        let mut has_succeeded = false;
        for _ in 0..ATTEMPTS_BEFORE_LOSS {
            let succeeds = self.write().await;
            if std::mem::replace(&mut has_succeeded, succeeds) && succeeds {
                return true;
            }
        }
        false
    }

    /// Tries one write, or each repeated command, and returns whether that succeeded.
    pub(super) async fn write(&mut self) -> bool {
        let Some(write) = self.writes.first() else {
            return match &self.interpreter.clients.commands {
                Some(commands) => commands.repeated_pass().await,
                None => false,
            };
        };
        let has_succeeded = self.perform(self.driver.renewed(write), None).await;
        if !has_succeeded {
            self.writes.rotate_left(1);
        }
        has_succeeded
    }

    /// Tries writes until one succeeds, or one that began at the `deadline` has failed.
    pub(super) async fn write_by(&mut self, deadline: SimTime) -> bool {
        let context = &self.interpreter.context;
        let start = context.now();
        loop {
            let is_last = context.now() >= deadline;
            let has_succeeded = self.write().await;
            if has_succeeded || is_last {
                return has_succeeded;
            }
            let pause = PAUSE.max(thinned(context.now().since(start)));
            context
                .sleep(pause.min(deadline.since(context.now())))
                .await;
        }
    }

    /// Performs `op`, only at `node` if there is one, and returns whether it succeeded.
    pub(super) async fn perform(&mut self, op: Op, node: Option<NodeId>) -> bool {
        let (sender, result) = oneshot::channel();
        self.send(Request::Perform(op, node, sender));
        result.await.unwrap_or(false)
    }

    /// Performs a round of final reads, and returns the way in which it failed, if it did.
    pub(super) async fn read_back(&mut self, reads: ReadBack) -> Option<Setback> {
        let (sender, result) = oneshot::channel();
        self.send(Request::ReadBack(reads, sender));
        result.await.unwrap_or(Some(Setback::NotServed))
    }

    fn send(&mut self, request: Request) {
        let mut contacts = self.interpreter.membership.contacts().into_keys();
        if contacts.any(|id| !self.avoided.contains(&id)) {
            let requests = self.requests.take().unwrap_or_else(|| self.start());
            self.requests = requests.send(request).is_ok().then_some(requests);
        }
    }

    fn start(&self) -> mpsc::UnboundedSender<Request> {
        let (machine, id) = (
            &self.interpreter.context.machine,
            self.driver.first_client(),
        );
        let (session, avoided) = (self.driver.session(), self.avoided.clone());
        let (requests, mut received) = mpsc::unbounded_channel();
        self.interpreter.clients.end(id, false);
        machine.boot(machine.client_host(id.0), move |_| async move {
            let mut client = session.connect_avoiding(avoided);
            while let Some(request) = received.recv().await {
                match request {
                    Request::Perform(op, node, result) => {
                        node.into_iter().for_each(|node| session.steer(node));
                        _ = result.send(session.perform(&mut *client, &op).await.is_some());
                    }
                    Request::ReadBack(reads, result) => {
                        _ = result.send(reads.perform(&session, &mut *client).await);
                    }
                }
            }
            client.close();
            Ok(())
        });
        requests
    }
}
