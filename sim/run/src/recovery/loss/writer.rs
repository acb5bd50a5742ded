//! The client of a trial. It sends writes, or runs the commands of a workload that has no others.

use crate::{
    clients::driver::Driver,
    context::RunContext,
    faults::interpreter::Interpreter,
    hosting::Hosting,
    pack::{ClientContext, Pack, StreamSink},
    recovery::timeouts,
    thresholds::{ATTEMPTS_BEFORE_LOSS, LOSS_WRITES_MAX},
};
use squall_history::{Entry, EntryKind, Loss, NodeId, Op, Outcome};
use squall_machine::{HostId, SimEnv, SimNet};
use std::{collections::BTreeMap, net::SocketAddr, sync::Arc, time::Duration};
use tokio::sync::{mpsc, oneshot};

/// The number of a write probe that is unlike those of the recovery.
const PROBE_NUMBER: u64 = 99_999;

/// Returns the pack's write probe, followed by the first writes of its kind that succeeded.
pub(super) fn writes(context: &RunContext, driver: &Driver<SimEnv>) -> Vec<Op> {
    let mut writes = Vec::from_iter(driver.write_probe(PROBE_NUMBER));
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

type Requests = mpsc::UnboundedSender<(Op, oneshot::Sender<bool>)>;

pub(super) struct Writer<'r> {
    interpreter: &'r Interpreter,
    pack: &'r Arc<dyn Pack>,
    host: HostId,
    members: BTreeMap<NodeId, SocketAddr>,
    abandon_timeout: Duration,
    /// The writes to try, starting with the next one.
    writes: Vec<Op>,
    /// True if the first write is known to succeed any number of times.
    is_repeatable: bool,
    /// The connection to the client's process, if that is running.
    requests: Option<Requests>,
}

impl<'r> Writer<'r> {
    pub(super) fn new(
        interpreter: &'r Interpreter,
        pack: &'r Arc<dyn Pack>,
        driver: &Driver<SimEnv>,
        loss: &Loss,
        writes: Vec<Op>,
    ) -> Writer<'r> {
        let (machine, membership) = (&interpreter.context.machine, &interpreter.membership);
        let (mut members, current) = (membership.contacts(), membership.members());
        members.retain(|id, _| current.contains(id) && !loss.lost.contains(id));
        Writer {
            interpreter,
            pack,
            host: machine.client_host(driver.first_client().0),
            members,
            abandon_timeout: driver.abandon_timeout(),
            writes,
            is_repeatable: !Hosting::of(&**pack).needs_probes
                && driver.write_probe(PROBE_NUMBER).is_some(),
            requests: None,
        }
    }

    pub(super) fn runs_commands(&self) -> bool {
        self.writes.is_empty()
    }

    /// Returns whether the attempts succeed while no node is lost. They must do so twice, since some
    /// writes can succeed only once. Commands and repeatable writes run only if `is_thorough`.
    pub(super) async fn prepare(&mut self, is_thorough: bool) -> bool {
        if self.runs_commands() && !is_thorough {
            let commands = self.interpreter.clients.commands.as_ref();
            return commands.is_some_and(|it| it.has_repeated());
        }
        if self.is_repeatable && !is_thorough {
            return true;
        }
        let mut has_succeeded = false;
        for _ in 0..ATTEMPTS_BEFORE_LOSS {
            let succeeds = self.attempt().await;
            if std::mem::replace(&mut has_succeeded, succeeds) && succeeds {
                return true;
            }
        }
        false
    }

    /// Tries one write, or each repeated command, and returns whether that succeeded.
    pub(super) async fn attempt(&mut self) -> bool {
        let Some(write) = self.writes.first().cloned() else {
            return match &self.interpreter.clients.commands {
                Some(commands) => commands.repeated_pass().await,
                None => false,
            };
        };
        if self.members.is_empty() {
            return false;
        }
        let requests = self.requests.take().unwrap_or_else(|| self.start_client());
        let (sender, receiver) = oneshot::channel();
        _ = requests.send((write, sender));
        let result = tokio::select! {
            biased;
            result = receiver => result.ok(),
            () = self.interpreter.context.sleep(self.abandon_timeout) => None,
        };
        // A client that hangs or has ended is replaced.
        self.requests = result.and(Some(requests));
        if result != Some(true) {
            self.writes.rotate_left(1);
        }
        result == Some(true)
    }

    fn start_client(&self) -> Requests {
        let (machine, plan) = (
            &self.interpreter.context.machine,
            &self.interpreter.context.plan,
        );
        let (pack, members, params) = (
            self.pack.clone(),
            self.members.clone(),
            plan.params().clone(),
        );
        let op_timeout = timeouts::healed_clients(plan).timeout;
        let (requests, mut received): (Requests, _) = mpsc::unbounded_channel();
        machine.end_process(self.host, false);
        machine.boot(self.host, move |_| async move {
            let context = ClientContext {
                params: params.clone(),
                members,
                net: SimNet::current(),
                op_timeout,
                retries: None,
                ordinal: 1,
                sink: StreamSink::new(drop),
            };
            let mut client = pack.client(context);
            while let Some((write, result)) = received.recv().await {
                _ = result.send(matches!(client.call(&write).await, Outcome::Ok(_)));
            }
            client.close();
            Ok(())
        });
        requests
    }
}
