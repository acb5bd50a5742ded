//! The heal: the step of a run that ends all faults and restarts the stopped nodes, except possibly
//! a minority that stays down.
//!
//! A node that exits after the heal because of an injected error is restarted too.

use crate::{
    faults::interpreter::Interpreter,
    record::review::Failure,
    recovery::{
        disk_error_restarts::{nodes_needing_restart, restart},
        failure::{REVIEW, failure, may_give_up},
        load_meter::{LoadMeter, were_clients_congested},
        timeouts,
    },
    thresholds::{FAILOVERS_AFTER_FAILURE, HEAL_EXIT_WAIT},
};
use squall_effect::ClockChange;
use squall_effect::Party;
use squall_history::{EffectChange as Change, EffectResult, EntryKind, FaultRef, NodeId, SimTime};
use squall_scenario::{Capacity, Heal};
use std::{
    future::Future,
    sync::{Mutex, OnceLock, atomic::Ordering},
    time::Duration,
};

/// The delay before restarting a node that exits after the heal because of an injected error.
const RESTART_DELAY: Duration = Duration::from_millis(100);

pub(crate) struct Healer<'r> {
    interpreter: &'r Interpreter,
    /// The last time after the heal at which a node exited because of an injected error.
    late_error: Mutex<Option<SimTime>>,
    /// The time allowed for the recovery, which is known from the heal on.
    within: OnceLock<Duration>,
    /// The further time in which a recovery is late, but no violation.
    overtime: OnceLock<Duration>,
    /// The time at which the run has stopped waiting, because it had failed.
    gave_up: OnceLock<SimTime>,
}

impl<'r> Healer<'r> {
    pub(crate) fn new(interpreter: &'r Interpreter) -> Healer<'r> {
        Healer {
            interpreter,
            late_error: Mutex::default(),
            within: OnceLock::new(),
            overtime: OnceLock::new(),
            gave_up: OnceLock::new(),
        }
    }

    /// Ends all faults and restarts the nodes that must run. Returns the time of the heal.
    pub(crate) async fn heal(&self) -> SimTime {
        let Interpreter {
            context,
            membership,
            damage,
            clients: client_processes,
            load_factor,
            ..
        } = self.interpreter;
        let machine = &context.machine;
        machine.heal_all_links();
        machine.heal_http2();
        machine.disarm_all();
        load_factor.reset();
        let clients = 1..=context.plan.client_hosts();
        clients
            .clone()
            .for_each(|id| machine.change_clock(machine.client_host(id), ClockChange::Reset));
        for node in membership.started() {
            machine.change_clock(machine.node(node), ClockChange::Reset);
            machine.clear_disk_faults(machine.node(node));
        }
        clients.for_each(|id| machine.force_resume(machine.client_host(id)));
        client_processes.start_all();
        // Learners are not part of any quorum, so they are always restarted.
        let voters = membership.voters();
        let leaves_minority_down =
            context.plan.liveness.heal == Heal::Quorum && !membership.is_changing();
        // Power on the hosts of removed members, so that clients are refused instead of timing out.
        for id in membership
            .started()
            .into_iter()
            .filter(|id| membership.has_left(*id))
        {
            machine.power_on(machine.node(id));
        }
        for id in membership.started() {
            machine.force_resume(machine.node(id));
        }
        // Kill the nodes that are still shutting down. If they exited after the heal, they would
        // stay down.
        for id in membership
            .started()
            .into_iter()
            .filter(|id| machine.was_signalled(machine.node(*id)))
        {
            machine.end_process(machine.node(id), false);
            context.record_effect(
                &FaultRef::heal(),
                vec![Party::Node(id)],
                Change::Kill,
                EffectResult::Applied,
            );
        }
        // Let nodes exit on their injected errors first, so that they are restarted with the
        // others.
        let failed = damage.clear_error_faults();
        if failed.iter().any(|id| membership.started().contains(id)) {
            context.sleep(HEAL_EXIT_WAIT).await;
        }
        restart(self.interpreter, &nodes_needing_restart(self.interpreter));
        let (mut running, mut down) = (Vec::new(), Vec::new());
        for id in membership.members() {
            let is_dead = !machine.is_running(machine.node(id));
            let is_spare = leaves_minority_down && voters.contains(&id) && !damage.was_damaged(id);
            if is_dead && is_spare && damage.may_stay_dead(id, &down) {
                down.push(id);
                continue;
            }
            membership.boot(id);
            running.push(id);
        }
        context.recorder.clear_fault_exits();
        self.assert_no_faults();
        if context.plan.bandwidth().is_some() {
            // Forget the congestion that the faults caused.
            were_clients_congested(context, membership, Duration::ZERO);
        }
        context.record_effect(
            &FaultRef::heal(),
            vec![],
            Change::Healed,
            EffectResult::Applied,
        );
        context.record(EntryKind::Healed {
            within: (self.within() + self.overtime()).as_nanos() as u64,
            nodes: running,
        });
        context.work.begin_wait();
        context.now()
    }

    /// Returns `liveness.within`, plus the time that limited links need to send all data to a node
    /// that has none. Links that cannot carry the load would never finish, and get no extra time.
    fn within(&self) -> Duration {
        let context = &self.interpreter.context;
        *self.within.get_or_init(|| {
            let (mut load, capacity) = (LoadMeter::default(), Capacity::of(&context.plan));
            let timeout = timeouts::healed_clients(&context.plan).timeout;
            if load.fits(context, capacity, timeout) {
                context.plan.liveness.within + load.catch_up_time(context, capacity)
            } else {
                context.plan.liveness.within
            }
        })
    }

    /// Returns `liveness.overtime`. A service that has served nothing although it met no fault gets
    /// none, because it is misconfigured and not recovering.
    pub(crate) fn overtime(&self) -> Duration {
        let context = &self.interpreter.context;
        *self.overtime.get_or_init(|| {
            let is_success = |it: &EntryKind| matches!(it, EntryKind::Ok { .. });
            if context.recorder.has_recorded(is_success) || context.recorder.has_had_faults() {
                context.plan.overtime()
            } else {
                Duration::ZERO
            }
        })
    }

    /// Runs `wait`, unless it takes long and the run [gives up](Self::gives_up) meanwhile.
    pub(crate) async fn unless_failed(&self, healed: SimTime, wait: impl Future<Output = ()>) {
        let context = &self.interpreter.context;
        let review = async {
            let patience = context.plan.slowest_failover() * FAILOVERS_AFTER_FAILURE;
            context.sleep(patience.min(self.within())).await;
            while !self.gives_up(healed) {
                context.sleep(REVIEW).await;
            }
        };
        if self.gave_up.get().is_none() {
            tokio::select! {
                biased;
                () = Box::pin(wait) => {}
                () = review, if may_give_up(context) => {}
            }
        }
    }

    /// Ends all waits for the service if the run has failed, and returns whether they have ended. A service
    /// whose nodes all run again after a crash keeps its time, and loses only the overtime.
    pub(crate) fn gives_up(&self, healed: SimTime) -> bool {
        let Interpreter {
            context,
            membership,
            ..
        } = self.interpreter;
        let is_down = |id: &NodeId| !context.machine.is_running(context.machine.node(*id));
        let is_hopeless = |failure| {
            failure == Failure::OfScenario
                || context.now() >= self.recovery_due(healed)
                || membership.members().iter().any(is_down)
        };
        if may_give_up(context)
            && failure(context).is_some_and(is_hopeless)
            && self.gave_up.set(context.now()).is_ok()
        {
            let event = squall_judge::WAIT_ENDED;
            context.record(EntryKind::Event { event, node: None });
        }
        self.gave_up.get().is_some()
    }

    /// Records a late recovery if the run is in its overtime, and has been waiting beyond `since`.
    pub(crate) fn note_if_late(&self, healed: SimTime, since: SimTime) {
        let context = &self.interpreter.context;
        let now = context.now();
        if now > self.recovery_due(healed).max(since) && now < self.recovery_deadline(healed) {
            let event = squall_judge::RECOVERED_LATE;
            context.record(EntryKind::Event { event, node: None });
        }
    }

    /// Records an event if the links have been too slow for the load since the heal.
    pub(crate) fn note_overload(&self) {
        let Interpreter {
            context,
            membership,
            ..
        } = self.interpreter;
        let timeout = timeouts::healed_clients(&context.plan).timeout;
        let capacity = Capacity::of(&context.plan);
        if capacity.is_limited()
            && (were_clients_congested(context, membership, timeout)
                || !LoadMeter::default().fits(context, capacity, timeout))
        {
            let event = squall_judge::OVERLOADED;
            context.record(EntryKind::Event { event, node: None });
        }
    }

    /// Asserts that, after the heal, no fault affects the request rate, any client or any started
    /// node.
    fn assert_no_faults(&self) {
        let Interpreter {
            context,
            membership,
            load_factor,
            ..
        } = self.interpreter;
        let (factor, _) = load_factor.current();
        assert!(
            factor == 1,
            "the load factor is still {factor} after the heal"
        );
        let machine = &context.machine;
        let nodes = membership.started().into_iter().map(|id| machine.node(id));
        let clients = (1..=context.plan.client_hosts()).map(|id| machine.client_host(id));
        nodes
            .chain(clients)
            .for_each(|host| machine.assert_no_faults(host));
    }

    /// Returns the time by which the cluster must have recovered, including the overtime.
    pub(crate) fn recovery_deadline(&self, healed: SimTime) -> SimTime {
        let deadline = self.recovery_due(healed) + self.overtime();
        self.gave_up.get().map_or(deadline, |at| deadline.min(*at))
    }

    /// Returns the time after which a recovery is late. That is [`Self::within`] after `healed`, the
    /// time at which all faults ended. If an injected error makes a node exit later than that, or a
    /// command changes the members, it counts from the latest such event instead.
    pub(crate) fn recovery_due(&self, healed: SimTime) -> SimTime {
        let last = *self
            .late_error
            .lock()
            .expect("this mutex is never poisoned");
        let change = SimTime(
            self.interpreter
                .membership
                .last_change
                .load(Ordering::Relaxed),
        );
        last.map_or(healed, |at| at.max(healed)).max(change) + self.within()
    }

    /// Runs `meanwhile`, and restarts any node that exits during that time because of an injected
    /// error. Such an exit counts as part of the fault, no matter how late it happens.
    pub(crate) async fn with_restarts(&self, meanwhile: impl Future<Output = ()>) {
        let Interpreter {
            context,
            membership,
            ..
        } = self.interpreter;
        let starts = async {
            loop {
                let host = context.recorder.next_fault_exit().await;
                *self
                    .late_error
                    .lock()
                    .expect("this mutex is never poisoned") = Some(context.now());
                context.sleep(RESTART_DELAY).await;
                let machine = &context.machine;
                let gave_up = |id: &NodeId| {
                    machine.node(*id) == host
                        && !machine.is_running(host)
                        && !membership.has_left(*id)
                };
                if let Some(id) = membership.started().into_iter().find(gave_up) {
                    context.record_effect(
                        &FaultRef::heal(),
                        vec![Party::Node(id)],
                        Change::Boot,
                        EffectResult::Applied,
                    );
                    membership.boot(id);
                }
            }
        };
        with_background(meanwhile, starts).await;
    }
}

/// Runs both futures concurrently until `main` completes. `background` is dropped if it is still
/// running then.
pub(crate) fn with_background(
    main: impl Future<Output = ()>,
    background: impl Future<Output = ()>,
) -> impl Future<Output = ()> {
    // Unboxed, each nested call doubles the size, which overflows an unoptimised build's stack.
    let (main, background) = (Box::pin(main), Box::pin(background));
    async move {
        let background = async {
            background.await;
            std::future::pending().await
        };
        tokio::select! {
            biased;
            () = main => {}
            () = background => {}
        }
    }
}
