//! One client: it takes operations from its workload, performs them and records their outcomes.

use crate::{
    asker::Source,
    pace::{due, faster},
    pack::{Client, CurrentOp, Newcomer},
    progress::Shared,
};
use squall_env::{Env, LocalInstant};
use squall_history::{Answer, ClientId, EntryKind, Failure, Op, OpId, Outcome, SimTime};
use squall_scenario::workloads::Pace;
use std::{future::Future, marker::PhantomData, pin::pin, sync::Arc, task::Poll, time::Duration};
use tokio::sync::Notify;

/// The pause between two probes.
const PROBE: Duration = Duration::from_millis(100);

/// One client.
pub(crate) struct Session<E: Env> {
    pub(crate) shared: Arc<Shared>,
    id: ClientId,
    current: CurrentOp,
    env: PhantomData<fn() -> E>,
}

impl<E: Env> Session<E> {
    pub(crate) fn new(shared: &Arc<Shared>, id: ClientId) -> Session<E> {
        Session {
            shared: shared.clone(),
            id,
            current: CurrentOp::default(),
            env: PhantomData,
        }
    }

    pub(crate) fn connect(&self) -> Box<dyn Client> {
        let is_healed = self.is_healed();
        (self.shared.connect)(Newcomer {
            ordinal: self.id.0,
            sink: self.current.sink(&self.shared.pen, self.id),
            is_healed,
        })
    }

    fn is_healed(&self) -> bool {
        self.shared.lock().healed.is_some()
    }

    /// Asks what its source says, when it says, until the load is over.
    pub(crate) async fn live(self, asker: Source) {
        let lock = || asker.lock().expect("no panic under this lock");
        let mut is_to_change = self.shared.options != self.shared.healed && !self.is_healed();
        let mut client = self.connect();
        let now = E::now();
        let begun = *lock().begun.get_or_insert(now);
        let (mut started, mut ended, mut refused) = (now, now, false);
        // A blocking operation did not succeed, and nothing has shown since whether it was waiting its turn or the service is down.
        let mut in_doubt = false;
        loop {
            let next = lock().next();
            let (pace, op) = match next {
                // Whoever is to show that it is served does not wait in line, or listen, for that.
                // Nor is a refusal, which may be right, held against the system.
                Some((_, op))
                    if self.is_waited_for() && (refused || !op.max_duration().is_zero()) =>
                {
                    lock().takes_next();
                    (Pace::AfterLast(PROBE), lock().source.probe())
                }
                Some(next) => next,
                None => {
                    self.shared.lock().writes.finished(self.id);
                    self.shared.changed.notify_one();
                    self.until_healed().await;
                    (Pace::AfterLast(PROBE), lock().source.probe())
                }
            };
            let (times, tempo_changes) = self.shared.tempo.now();
            let mut until = due(faster(pace, times), begun, started, ended);
            if in_doubt || self.is_waited_for() || self.shared.lock().awaits_write() {
                until = until.min(ended + PROBE);
            }
            self.pause(until).await;
            self.while_idle(tempo_changes).await;
            if self.shared.lock().stop {
                break;
            }
            if is_to_change && self.is_healed() {
                is_to_change = false;
                client.close();
                client = self.connect();
            }
            started = E::now();
            // Probes are extra operations: the workload does not see them, and `op` remains its next one.
            if let Some(probe) = self.write_probe(&op, refused) {
                self.perform(&mut *client, &probe).await;
                self.shared.lock().writes.probe_ended();
                ended = E::now();
                continue;
            }
            if in_doubt && !self.is_waited_for() {
                let probe = lock().source.probe();
                in_doubt = self.perform(&mut *client, &probe).await.is_none();
                ended = E::now();
                continue;
            }
            lock().takes_next();
            let answer = self.perform(&mut *client, &op).await;
            refused = answer.is_none();
            in_doubt =
                refused && !op.max_duration().is_zero() && self.shared.lock().probes_after_waits;
            match answer {
                Some(answer) => lock().source.answered(&op, &answer),
                None => lock().source.unanswered(&op),
            }
            ended = E::now();
        }
        client.close();
        self.shared.lock().running -= 1;
        self.shared.changed.notify_one();
    }

    /// The write to perform before `next`, if the run is waiting for a write and `next` is unlikely to provide it.
    fn write_probe(&self, next: &Op, last_failed: bool) -> Option<Op> {
        let progress = &mut *self.shared.lock();
        if !progress.awaits_write() || (next.is_plain_write() && !last_failed) {
            return None;
        }
        self.shared.changed.notify_one();
        progress.writes.begin_probe(&*progress.leftovers)
    }

    /// Whether the run waits for this client to be served, or to end.
    fn is_waited_for(&self) -> bool {
        let progress = self.shared.lock();
        let unserved =
            |healed: SimTime| progress.served.get(&self.id).is_none_or(|at| *at < healed);
        progress.stop || progress.healed.is_some_and(unserved)
    }

    /// Waits for the heal, or the end of the load.
    async fn until_healed(&self) {
        let mut hurried = pin!(self.shared.hurry.notified());
        hurried.as_mut().enable();
        let is_over = {
            let progress = self.shared.lock();
            progress.healed.is_some() || progress.stop
        };
        if !is_over {
            hurried.await;
        }
    }

    /// Waits until then, or until everybody is to hurry.
    async fn pause(&self, until: LocalInstant) {
        let (mut sleep, mut hurried) = (
            pin!(E::sleep_until(until)),
            pin!(self.shared.hurry.notified()),
        );
        std::future::poll_fn(|cx| match hurried.as_mut().poll(cx) {
            Poll::Ready(()) => Poll::Ready(()),
            Poll::Pending => sleep.as_mut().poll(cx),
        })
        .await;
    }

    /// Waits as long as clients are to ask for nothing, but for who is waited for.
    async fn while_idle(&self, changes: Arc<Notify>) {
        loop {
            let (mut changed, mut hurried) =
                (pin!(changes.notified()), pin!(self.shared.hurry.notified()));
            changed.as_mut().enable();
            hurried.as_mut().enable();
            if self.shared.tempo.now().0 > 0
                || self.is_waited_for()
                || self.shared.lock().healed.is_some()
            {
                return;
            }
            std::future::poll_fn(|cx| match hurried.as_mut().poll(cx) {
                Poll::Ready(()) => Poll::Ready(()),
                Poll::Pending => changed.as_mut().poll(cx),
            })
            .await;
        }
    }

    /// Asks, and writes down question and answer. The output when it happened.
    pub(crate) async fn perform(&self, client: &mut dyn Client, op: &Op) -> Option<Answer> {
        let id = {
            let mut progress = self.shared.lock();
            progress.next_op += 1;
            progress.leftovers.asked(op);
            let id = OpId(progress.next_op);
            progress.asking.insert(self.id, (id, op.clone()));
            progress.writes.invoked(self.id, id, op);
            id
        };
        let pen = &self.shared.pen;
        let invoked = pen.now();
        pen.write(EntryKind::Invoke {
            client: self.id,
            op: id,
            ask: op.clone(),
        });
        self.current.set(Some(id));
        let called = squall_env::timeout::<E, _>(
            self.shared.patience() + op.max_duration(),
            client.call(op),
        )
        .await;
        self.current.set(None);
        self.shared.lock().asking.remove(&self.id);
        let outcome = called
            .unwrap_or_else(|_| Outcome::Info("the client never said how it ended".to_string()));
        let (what, answer) = match outcome {
            Outcome::Ok(answer) => (
                EntryKind::Ok {
                    op: id,
                    output: answer.output.clone(),
                    position: answer.position,
                },
                Some(answer),
            ),
            Outcome::Fail(Failure { code, why }) => (
                EntryKind::Fail {
                    op: id,
                    code: code.into(),
                    why,
                },
                None,
            ),
            Outcome::Info(why) => (EntryKind::Info { op: id, why }, None),
        };
        pen.write(what);
        if let Some(answer) = &answer {
            let mut progress = self.shared.lock();
            progress.leftovers.answered(op, answer);
            progress.writes.succeeded(id, op, invoked);
            progress.served.insert(self.id, invoked);
            drop(progress);
            self.shared.changed.notify_one();
        }
        answer
    }
}
