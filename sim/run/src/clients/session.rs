//! Runs one client, which takes operations from its workload, performs them and records their
//! outcomes.

use crate::{
    clients::{
        due_time::{due, faster},
        op_queue::SharedOpQueue,
        progress::{Order, Shared},
    },
    faults::load_factor::BURST,
    pack::{Client, CurrentOp, NewClient},
};
use squall_env::{Env, LocalInstant};
use squall_history::{
    ClientId, EntryKind, Failure, NodeId, Op, OpId, OpResponse, Outcome, SimTime,
};
use squall_scenario::workloads::OpTiming;
use std::{marker::PhantomData, pin::pin, sync::Arc, time::Duration};
use tokio::sync::Notify;

/// The pause between two probes, which are operations that test whether the service responds.
const PROBE_INTERVAL: Duration = Duration::from_millis(100);

/// The most operations that a client passes over to find the kind that it must send.
const SKIPPED_MAX: usize = 100;

/// The state of one client, which performs its workload's operations and records their outcomes.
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
        self.connect_as(self.is_healed(), vec![])
    }

    /// Creates a client with the options for a recovery, which does not contact the `avoided` nodes.
    pub(crate) fn connect_avoiding(&self, avoided: Vec<NodeId>) -> Box<dyn Client> {
        self.connect_as(true, avoided)
    }

    fn connect_as(&self, is_healed: bool, avoided: Vec<NodeId>) -> Box<dyn Client> {
        (self.shared.connect)(NewClient {
            ordinal: self.id.0,
            sink: self.current.sink(&self.shared.history, self.id),
            is_healed,
            avoided,
        })
    }

    /// Makes the next operation try only `node`.
    pub(crate) fn steer(&self, node: NodeId) {
        self.current.steer(node);
    }

    fn is_healed(&self) -> bool {
        self.shared.lock().healed.is_some()
    }

    /// Performs the operations in `queue`, and those that faults order, until the load is stopped.
    pub(crate) async fn run(self, queue: SharedOpQueue) {
        let mut must_reconnect =
            self.shared.options != self.shared.healed_options && !self.is_healed();
        let (mut client, mut order) = (self.connect(), None);
        loop {
            let task = async {
                if let Some(order) = order {
                    Box::pin(self.obey(order, &queue, &mut *client)).await;
                }
                self.work(&queue, &mut client, &mut must_reconnect).await;
            };
            order = tokio::select! {
                biased;
                next = self.next_order() => Some(next),
                () = task => break,
            };
            if self
                .shared
                .abandon(self.id, "a `send` fault needed its client")
            {
                self.current.set(None);
                client.close();
                client = self.connect();
            }
        }
        client.close();
        let mut progress = self.shared.lock();
        // If a trial has stopped the load, the heal starts the client again, and it ends twice.
        progress.running = progress.running.saturating_sub(1);
        drop(progress);
        self.shared.changed.notify_one();
    }

    async fn next_order(&self) -> Order {
        loop {
            let notified = self.shared.has_orders.notified();
            if let Some(order) = self.shared.lock().orders.remove(&self.id) {
                return order;
            }
            notified.await;
        }
    }

    /// Performs the next write or read in `queue`. For the workload, those before it have failed.
    async fn obey(&self, order: Order, queue: &SharedOpQueue, client: &mut dyn Client) {
        let lock = || queue.lock().expect("this mutex is never poisoned");
        for _ in 0..SKIPPED_MAX {
            let Some((_, op)) = lock().peek() else { return };
            lock().advance();
            if op.may_write() != order.is_write {
                lock().source.unanswered(&op);
                continue;
            }
            self.current.steer(order.node);
            self.shared.history.note_order(self.id);
            return match self.perform(client, &op).await {
                Some(answer) => lock().source.answered(&op, &answer),
                None => lock().source.unanswered(&op),
            };
        }
    }

    /// Performs the operations in `queue`, each at its scheduled time, until the load is stopped.
    async fn work(
        &self,
        queue: &SharedOpQueue,
        client: &mut Box<dyn Client>,
        must_reconnect: &mut bool,
    ) {
        let lock = || queue.lock().expect("this mutex is never poisoned");
        let now = E::now();
        let begun = *lock().begun.get_or_insert(now);
        let (mut started, mut ended, mut last_failed) = (now, now, false);
        // A blocking operation did not succeed, and nothing has shown since whether it was waiting
        // its turn or the service is down.
        let mut in_doubt = false;
        let mut failed_writes = 0;
        loop {
            let next = lock().peek();
            let (pace, op) = match next {
                // A client that must show recovery sends a probe instead of a blocking operation.
                // It also does so after a failure, because the service may be right to reject the
                // workload's operations.
                Some((_, op))
                    if self.is_waited_for() && (last_failed || !op.max_duration().is_zero()) =>
                {
                    lock().advance();
                    (OpTiming::AfterLast(PROBE_INTERVAL), lock().source.probe())
                }
                Some(next) => next,
                None => {
                    self.shared.lock().writes.finished(self.id);
                    self.shared.changed.notify_one();
                    self.until_healed().await;
                    (OpTiming::AfterLast(PROBE_INTERVAL), lock().source.probe())
                }
            };
            let load = &self.shared.load_factor;
            let (mut times, load_changed) = load.current();
            if failed_writes > 0 {
                times = load.after_failures(times, failed_writes, self.shared.history.now());
            }
            let mut until = due(faster(pace, times), begun, started, ended);
            if in_doubt || self.is_waited_for() || self.shared.lock().awaits_write() {
                until = until.min(ended + PROBE_INTERVAL);
            }
            let thinned = self.shared.thinned_pause();
            if !thinned.is_zero() {
                until = until.max(ended + thinned);
            }
            if self.shared.is_slowed() {
                until = until.max(ended + PROBE_INTERVAL);
            }
            tokio::select! {
                biased;
                () = self.pause(until) => {}
                () = self.shared.load_factor.next_burst() => {
                    self.pause(until.min(due(faster(pace, BURST), begun, started, ended))).await;
                }
            }
            self.while_idle(load_changed).await;
            if self.shared.lock().stop {
                break;
            }
            if *must_reconnect && self.is_healed() {
                *must_reconnect = false;
                // A program that is failing may wait long before it connects again.
                let may_keep = !last_failed && self.shared.lock().keeps_programs;
                let kept = client
                    .program()
                    .filter(|_| may_keep)
                    .and_then(|it| it.take());
                client.close();
                *client = self.connect();
                if let Some((started, program)) = kept.zip(client.program()) {
                    program.adopt(started);
                }
            }
            started = E::now();
            // Probes are extra operations: the workload does not see them, and `op` remains its
            // next one.
            if let Some(probe) = self.write_probe(&op, last_failed) {
                let answer = self.perform(&mut **client, &probe).await;
                // `op` keeps its pace, which may be no pause at all, for every further probe.
                if answer.is_none() {
                    self.pause(started + PROBE_INTERVAL).await;
                }
                self.shared.lock().writes.probe_ended();
                ended = E::now();
                continue;
            }
            if in_doubt && !self.is_waited_for() {
                let probe = lock().source.probe();
                in_doubt = self.perform(&mut **client, &probe).await.is_none();
                ended = E::now();
                continue;
            }
            lock().advance();
            let answer = self.perform(&mut **client, &op).await;
            last_failed = answer.is_none();
            if op.may_write() {
                failed_writes = if last_failed { failed_writes + 1 } else { 0 };
            }
            in_doubt = last_failed
                && !op.max_duration().is_zero()
                && self.shared.lock().probes_after_waits;
            match answer {
                Some(answer) => lock().source.answered(&op, &answer),
                None => lock().source.unanswered(&op),
            }
            ended = E::now();
        }
    }

    /// Returns an extra write to perform before the operation `next`, if recovery still requires a
    /// successful write and `next` is unlikely to be one.
    fn write_probe(&self, next: &Op, last_failed: bool) -> Option<Op> {
        let progress = &mut *self.shared.lock();
        if !progress.awaits_write() || (next.is_plain_write() && !last_failed) {
            return None;
        }
        self.shared.changed.notify_one();
        progress.writes.begin_probe(&*progress.final_reads)
    }

    /// Returns whether the run is waiting for this client to complete an operation or to exit.
    fn is_waited_for(&self) -> bool {
        let progress = self.shared.lock();
        let unserved =
            |healed: SimTime| progress.served.get(&self.id).is_none_or(|at| *at < healed);
        progress.stop || progress.healed.is_some_and(unserved)
    }

    /// Waits until all faults have ended or the load is stopped.
    async fn until_healed(&self) {
        let mut woken = pin!(self.shared.wake_clients.notified());
        woken.as_mut().enable();
        let is_over = {
            let progress = self.shared.lock();
            progress.healed.is_some() || progress.stop
        };
        if !is_over {
            woken.await;
        }
    }

    /// Sleeps until the time `until`. Returns early when all faults end or the load is stopped.
    async fn pause(&self, until: LocalInstant) {
        tokio::select! {
            biased;
            () = self.shared.wake_clients.notified() => {}
            () = E::sleep_until(until) => {}
        }
    }

    /// Waits while a fault has reduced the request rate to 0. Returns as soon as all faults have
    /// ended or the load is stopped.
    async fn while_idle(&self, changes: Arc<Notify>) {
        loop {
            let (mut changed, mut woken) = (
                pin!(changes.notified()),
                pin!(self.shared.wake_clients.notified()),
            );
            changed.as_mut().enable();
            woken.as_mut().enable();
            if self.shared.load_factor.current().0 > 0
                || self.is_waited_for()
                || self.shared.lock().healed.is_some()
            {
                return;
            }
            tokio::select! {
                biased;
                () = woken => {}
                () = changed => {}
            }
        }
    }

    /// Performs an operation, and records its invocation and outcome. Returns the response if it
    /// succeeded.
    pub(crate) async fn perform(&self, client: &mut dyn Client, op: &Op) -> Option<OpResponse> {
        match self.attempt(client, op).await {
            Outcome::Ok(response) => Some(response),
            Outcome::Fail(_) | Outcome::Info(_) => None,
        }
    }

    /// Sends `op` without recording it. A client that hangs leaves the outcome unknown.
    pub(crate) async fn call(&self, client: &mut dyn Client, op: &Op) -> Outcome {
        let limit = self.shared.abandon_timeout() + op.max_duration();
        let called = squall_env::timeout::<E, _>(limit, client.call(op)).await;
        called.unwrap_or_else(|_| Outcome::Info("the client reported no outcome".to_string()))
    }

    /// Like [`Self::perform`], but returns any outcome.
    pub(crate) async fn attempt(&self, client: &mut dyn Client, op: &Op) -> Outcome {
        let id = {
            let mut progress = self.shared.lock();
            progress.next_op += 1;
            progress.final_reads.asked(op);
            let id = OpId(progress.next_op);
            progress.in_flight.insert(self.id, (id, op.clone()));
            progress.writes.invoked(self.id, id, op);
            id
        };
        let history = &self.shared.history;
        let invoked = history.now();
        history.write(EntryKind::Invoke {
            client: self.id,
            op: id,
            ask: op.clone(),
        });
        self.current.set(Some(id));
        self.current
            .set_timeout(self.shared.load_factor.timeout(invoked));
        let outcome = self.call(client, op).await;
        self.current.set(None);
        {
            let mut progress = self.shared.lock();
            progress.in_flight.remove(&self.id);
            let node = self.current.take_attempts().first_failure;
            progress.first_failures.extend(node.map(|node| (id, node)));
        }
        let what = match &outcome {
            Outcome::Ok(answer) => EntryKind::Ok {
                op: id,
                output: answer.output.clone(),
                position: answer.position,
            },
            Outcome::Fail(Failure { code, why }) => EntryKind::Fail {
                op: id,
                code: (*code).into(),
                why: why.clone(),
            },
            Outcome::Info(why) => EntryKind::Info {
                op: id,
                why: why.clone(),
            },
        };
        if matches!(what, EntryKind::Fail { .. }) {
            self.shared.lock().final_reads.failed(op);
        }
        history.write(what);
        if let Outcome::Ok(answer) = &outcome {
            let mut progress = self.shared.lock();
            progress.final_reads.answered(op, answer);
            progress.writes.succeeded(id, op, invoked);
            progress.served.insert(self.id, invoked);
            drop(progress);
            self.shared.changed.notify_one();
        }
        outcome
    }
}
