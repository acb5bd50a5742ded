//! Runs a plan from time 0 to its end.
//!
//! ```text
//! faults and load │ heal │ recovery │ final reads │ leaders settle │ replicas converge │ errors │ exam
//! ```

use crate::{
    clients::{
        command_clients::CommandClients,
        connect::{connector, initial_contacts},
        driver::Driver,
        processes::Clients,
    },
    context::RunContext,
    faults::{
        call_triggers::CallTriggers, damage::Damage, firing::Faults, interpreter::Interpreter,
        load_factor::LoadFactor, obstructions::note_unnoticed_faults,
    },
    hosting::Hosting,
    member_commands::MemberCommands,
    membership::Membership,
    pack::Pack,
    phases::{commands, forbidden_events, no_workload},
    record::{call_survey::CallSurvey, time_limits::record_time_limits, watched::Watched},
    recovery::{
        disk_error_restarts::{limit_remounts, try_restart},
        error_level::test_error_level,
        exam::{Exam, track_leader},
        graceful,
        heal::{Healer, with_background},
        leadership::await_stable_leaders,
        probe::probe_nodes,
        quorum::QuorumMonitor,
        settle::{Replicas, settle},
        timeouts,
    },
    requests,
    service_events::FinalReadPlan,
    thresholds::{FINAL_OPS_FACTOR, FULL_LOAD_AFTER_HEAL, PAUSE_BEFORE_READING_BACK},
};
use futures_util::FutureExt as _;
use squall_effect::Party;
use squall_history::{AvailableUntil, ClientId, EntryKind, FaultRef, NodeId, SimTime};
use squall_judge::{FAULT_FREE, FINAL_READ_FAILED};
use squall_machine::{LinkProfile, SimEnv};
use squall_scenario::{ClientOptions, Cluster, requests::Resend};
use std::{collections::BTreeSet, sync::Arc, time::Duration};
use tokio::sync::Notify;

pub(crate) struct Director {
    context: Arc<RunContext>,
    pack: Arc<dyn Pack>,
    interpreter: Interpreter,
    pub(crate) calls: Arc<CallTriggers>,
    /// This is set if the run only measures the service.
    survey: Option<Arc<CallSurvey>>,
}

impl Director {
    pub(crate) fn new(
        context: Arc<RunContext>,
        membership: Arc<Membership>,
        pack: Arc<dyn Pack>,
        survey: Option<Arc<CallSurvey>>,
        commands: Option<CommandClients>,
    ) -> Director {
        let calls = CallTriggers::install(
            &context,
            &membership,
            survey.clone(),
            Hosting::of(&*pack).has_system_calls,
        );
        let damage = Arc::new(Damage::new(context.clone(), membership.clone()));
        let clients = Clients::new(context.clone(), commands);
        let interpreter = Interpreter {
            context: context.clone(),
            member_commands: MemberCommands::new(&context, &membership),
            membership,
            damage,
            clients,
            load_factor: Arc::new(LoadFactor::default()),
            obstructions: Default::default(),
            quorum: QuorumMonitor::default(),
        };
        Director {
            context,
            pack,
            interpreter,
            calls,
            survey,
        }
    }

    pub(crate) async fn direct(&self, clients_leave: Option<SimTime>) {
        if let Some(available) = &self.context.plan.available {
            self.context.record(EntryKind::Available {
                max_gap: available.max_gap.as_nanos() as u64,
                until: available.until,
            });
        }
        for never in &self.context.plan.never {
            self.context.record(EntryKind::Never(never.limit()));
        }
        if self.context.plan.allow_early_faults {
            let event = squall_judge::EARLY_FAULTS_ALLOWED;
            self.context.record(EntryKind::Event { event, node: None });
        }
        if self.context.plan.workloads.is_empty() {
            let event = squall_judge::NO_WORKLOAD;
            self.context.record(EntryKind::Event { event, node: None });
        }
        if let Some(watched) = Watched::of(&self.context.plan) {
            self.context.recorder.derive_also(watched);
        }
        limit_remounts(&self.interpreter);
        let membership = &self.interpreter.membership;
        membership
            .founders()
            .into_iter()
            .for_each(|id| membership.boot(id));
        if let Some(commands) = self.commands().filter(|_| self.context.trial().is_dry_run) {
            with_background(commands.try_each(), membership.restart_on_request()).await;
            for node in membership.founders() {
                membership.note_printed_error(node);
            }
            return self.finish_at_once();
        }
        if let Some((resend, commands)) = self.context.plan.resend().zip(self.commands()) {
            return self.direct_requests(resend, commands).await;
        }
        track_leader(&self.context);
        let driver = self.start_clients();
        let healer = Healer::new(&self.interpreter);
        let play = async {
            let Interpreter {
                context,
                damage,
                quorum,
                ..
            } = &self.interpreter;
            let faults = with_background(
                Faults::new(&self.interpreter, &self.calls).run(),
                quorum.record_periods(context, membership, damage),
            );
            if let Some(end) = context.trial().load_ends {
                return self.read_back(faults, end, &healer, driver).await;
            }
            faults.await;
            quorum.note_exemption(context);
            let healed = healer.heal().await;
            healer
                .with_restarts(self.after_the_heal(&healer, driver, healed))
                .await;
        };
        let play = with_background(play, membership.restart_on_request());
        let play = with_background(play, self.change_members());
        let play = with_background(play, self.run_commands());
        let setup = commands::run_setup_during_faults(&self.context, membership);
        let play = with_background(play, setup);
        let context = &*self.context;
        let limits = record_time_limits(
            &context.plan,
            timeouts::slack(&context.plan),
            context,
            |at| context.machine.sleep_until(at),
        );
        let play = with_background(play, limits);
        match clients_leave {
            None => play.await,
            Some(at) => with_background(play, self.clients_leave(at)).await,
        }
        graceful::record_restarts(context, membership);
        let tracker = self.context.recorder.io.iter();
        tracker
            .filter(|_| Hosting::of(&*self.pack).shares_memory)
            .flat_map(|io| io.findings())
            .for_each(|event| self.context.record(event));
        let now = self.context.machine.now_and_cut();
        self.context.recorder.finish(now, EntryKind::End);
    }

    /// Runs a plan whose requests take the place of its load. Their responses show the recovery.
    async fn direct_requests(&self, resend: &Resend, commands: &CommandClients) {
        let interpreter = &self.interpreter;
        let (has_begun, survey) = (Notify::new(), self.survey.as_deref());
        let play = requests::perform(interpreter, commands, resend, survey, &has_begun);
        // Stalls are costly, and would only slow down the requests that prepare the data.
        let faults = has_begun
            .notified()
            .then(|()| Faults::new(interpreter, &self.calls).run());
        let play = with_background(with_background(play, faults), self.change_members());
        with_background(play, interpreter.membership.restart_on_request()).await;
        self.finish_at_once();
    }

    /// Ends a run that needs neither a recovery nor final reads.
    fn finish_at_once(&self) {
        let context = &*self.context;
        let (within, nodes) = (0, self.interpreter.membership.members());
        context.record(EntryKind::Healed { within, nodes });
        context.record(EntryKind::FinalReads);
        context
            .recorder
            .finish(context.machine.now_and_cut(), EntryKind::End);
    }

    fn commands(&self) -> Option<&CommandClients> {
        self.interpreter.clients.commands.as_ref()
    }

    async fn run_commands(&self) {
        if let Some(commands) = self.commands() {
            commands.run_load(&self.interpreter.load_factor).await;
        }
    }

    async fn change_members(&self) {
        if let Some(commands) = &self.interpreter.member_commands {
            commands.serve().await;
        }
    }

    async fn clients_leave(&self, at: SimTime) {
        self.context.machine.sleep_until(at).await;
        self.interpreter.clients.kill_all();
    }

    /// Adds the latency between zones to every link that crosses them. Other links are `near`.
    pub(crate) fn apply_zones(&self, near: &LinkProfile) {
        let Some(zones) = &self.context.plan.cluster.network.zones else {
            return;
        };
        let machine = &self.context.machine;
        let zone = |party: &Party| zones.groups.iter().position(|group| group.contains(party));
        let nodes = self
            .interpreter
            .membership
            .hosts()
            .into_keys()
            .map(Party::Node);
        let all: Vec<Party> = nodes
            .chain((1..=self.context.plan.clients()).map(|id| Party::Client(ClientId(id))))
            .collect();
        let latency_min = near.latency_min + zones.between.0.min;
        let far = LinkProfile {
            latency_min,
            latency_max: near.latency_max + zones.between.0.max,
            ..near.clone()
        };
        for (from, to) in all
            .iter()
            .flat_map(|from| all.iter().map(move |to| (from, to)))
        {
            if zone(from) != zone(to) {
                machine.set_link(
                    self.context.host(*from),
                    self.context.host(*to),
                    far.clone(),
                );
            }
        }
    }

    /// Returns two sets of client options. The first applies while faults are being injected, and
    /// the second after all faults have ended.
    fn client_options(&self) -> [ClientOptions; 2] {
        let plan = &self.context.plan;
        [plan.client_options.clone(), timeouts::healed_clients(plan)]
    }

    /// Starts every client on its own host.
    fn start_clients(&self) -> Driver<SimEnv> {
        let (options, membership) = (self.client_options(), &self.interpreter.membership);
        let mut final_reads = self.pack.leftovers();
        final_reads.set_nodes(&initial_contacts(membership));
        let driver = Driver::new(
            self.context.clone(),
            self.interpreter.load_factor.clone(),
            connector(&self.context, membership, &self.pack, options.clone()),
            options,
            final_reads,
        );
        if self.context.plan.planned_warm_up().is_some() {
            (self.context.recorder).inspect(|history| driver.follow_warm_up(history));
        }
        if self.context.plan.available.is_some() {
            driver.probe_after_waits();
        }
        if let Some(commands) = self.commands() {
            commands.join(driver.clone());
        }
        self.interpreter.clients.begin(driver.clone());
        driver
    }

    /// Runs the `faults` with a load that stops at `end`, and then only reads.
    async fn read_back(
        &self,
        faults: impl Future<Output = ()>,
        end: SimTime,
        healer: &Healer<'_>,
        driver: Driver<SimEnv>,
    ) {
        let context = &self.context;
        let stop = async {
            context.machine.sleep_until(end).await;
            driver.stop();
            // A client would otherwise repeat a write that the fault has interrupted.
            for id in 1..=context.plan.clients() {
                self.interpreter.clients.end(ClientId(id), false);
            }
        };
        with_background(faults, stop).await;
        driver.stop();
        let healed = healer.heal().await;
        let read = async {
            context.sleep(PAUSE_BEFORE_READING_BACK).await;
            context.record(EntryKind::FinalReads);
            let reads = driver.final_read_plan(timeouts::slack(&context.plan));
            let deadline = healer.recovery_deadline(healed);
            let until = deadline.max(context.now() + driver.read_grace());
            self.final_reads(&driver, reads, until).await;
        };
        healer.with_restarts(read).await;
    }

    async fn after_the_heal(&self, healer: &Healer<'_>, driver: Driver<SimEnv>, healed: SimTime) {
        let context = &self.context;
        if context.plan.workloads.is_empty() {
            let deadline = || healer.recovery_deadline(healed);
            let finish = no_workload::finish(&self.interpreter, self.commands(), deadline);
            with_background(finish, self.note_late_starts(healer, healed)).await;
            forbidden_events::conclude(context, &self.calls);
            let membership = &self.interpreter.membership;
            let mut unready = membership.members();
            unready.retain(|id| membership.is_starting(*id));
            let is_excused = unready.iter().all(|id| context.recorder.is_damaged(*id));
            if let Some(exam) = self.open_exam(&driver, is_excused) {
                exam.close(!unready.is_empty()).await;
            }
            return;
        }
        driver.begin_recovery(healed);
        self.commands().into_iter().for_each(CommandClients::stop);
        // Pauses would count as outages against `available`.
        let available = context.plan.available.as_ref();
        let may_thin = available.is_none_or(|it| it.until == AvailableUntil::Heal);
        let overdue = || (!healer.overtime().is_zero()).then(|| healer.recovery_due(healed));
        driver.thin_after(overdue().filter(|_| may_thin));
        let full_load = FULL_LOAD_AFTER_HEAL.min(context.plan.liveness.within);
        driver.slow_after(may_thin.then_some(healed + full_load));
        let recovery = async {
            // A node that had to be restarted after the heal gets the full recovery time again.
            while !driver.has_recovered() && context.now() < healer.recovery_deadline(healed) {
                let deadline = healer.recovery_deadline(healed);
                self.wait(&driver, deadline, || driver.has_recovered())
                    .await;
            }
        };
        healer.unless_failed(healed, recovery).await;
        let deadline = healer.recovery_deadline(healed);
        healer.note_overload();
        if driver.has_recovered() {
            healer.note_if_late(healed, healed)
        } else {
            context.note_stuck()
        }
        (healer.unless_failed(healed, try_restart(&self.interpreter, &driver))).await;
        driver.slow_after(None);
        driver.thin_after(None);
        commands::await_commands(context, &self.interpreter.membership).await;
        if self.interpreter.member_commands.is_some() {
            let contacts = self.interpreter.membership.contacts();
            driver.set_replicas(&Vec::from_iter(contacts.into_keys()));
        }
        if !driver.has_recovered() {
            self.interpreter.membership.require_readiness().await;
        }
        if let Some(commands) = self.commands() {
            let since = context.now().max(healer.recovery_due(healed));
            commands.recover(&|| healer.recovery_deadline(healed)).await;
            if self.has_failed_since(since) {
                healer.note_if_late(healed, since);
            }
        }
        if let Some(latency_bound) = context
            .plan
            .latency_bound
            .as_ref()
            .filter(|_| driver.has_recovered())
        {
            context.record(EntryKind::Calm {
                within: latency_bound.within.as_nanos() as u64,
            });
            match self.commands() {
                Some(commands) => commands.resume_for(latency_bound.duration).await,
                None => context.sleep(latency_bound.duration).await,
            }
        }
        driver.stop();
        self.wait(
            &driver,
            context.now() + Duration::from_secs(60).max(driver.abandon_timeout() * 2),
            || driver.has_ended(),
        )
        .await;
        context.record(EntryKind::FinalReads);
        // Even after a late recovery, the client needs time to find the remaining nodes.
        let until = deadline.max(context.now() + driver.read_grace());
        let mut reads = driver.final_read_plan(timeouts::slack(&context.plan));
        if driver.has_recovered() {
            reads.overtime = healer.overtime();
        }
        driver.thin_after(overdue());
        self.final_reads(&driver, reads, until).await;
        // A service that has not recovered already has a violation.
        if driver.has_recovered() {
            self.note_failed_reads();
        }
        // The remaining steps take some time even if the service has recovered.
        let usual_end = || context.now() + context.plan.liveness.within / 2;
        let since = usual_end();
        let leaders = await_stable_leaders(context, healer.recovery_deadline(healed));
        healer.unless_failed(healed, leaders).await;
        // Waiting for data to expire may have outlasted the recovery deadline.
        let replicas = settle(
            context,
            &self.interpreter.membership,
            healer
                .recovery_deadline(healed)
                .max(context.now() + timeouts::settling(&context.plan)),
            &|| healer.gives_up(healed),
        )
        .await;
        if replicas == Replicas::Settled {
            healer.note_if_late(healed, since);
        }
        self.interpreter.membership.require_readiness().await;
        note_unnoticed_faults(context, &self.interpreter.obstructions);
        let membership = &self.interpreter.membership;
        let deadline = healer.recovery_deadline(healed);
        // Probes may write, which a final command must not observe.
        if let Some(commands) = self.commands() {
            commands.finish(&|| healer.recovery_deadline(healed)).await;
        }
        let since = usual_end();
        let exam = self.open_exam(&driver, driver.has_recovered());
        let probes = probe_nodes(context, membership, &self.pack, &driver, deadline);
        healer.unless_failed(healed, probes).await;
        healer.note_if_late(healed, since);
        commands::run_checks(context, membership, driver.has_recovered()).await;
        let times = [healer.recovery_due(healed), deadline];
        let errors = test_error_level(&self.interpreter, &self.pack, &driver, times);
        healer.unless_failed(healed, errors).await;
        forbidden_events::conclude(context, &self.calls);
        if let Some(exam) = exam {
            exam.close(replicas == Replicas::Straggling).await;
        }
    }

    /// Returns the closing exam, unless the run has none or only measures its service.
    fn open_exam<'e>(
        &'e self,
        driver: &'e Driver<SimEnv>,
        has_recovered: bool,
    ) -> Option<Exam<'e>> {
        let context = &self.context;
        context.past().exam.get_or_insert(context.now());
        if self.survey.is_some() {
            return None;
        }
        Exam::open(&self.interpreter, driver, has_recovered)
    }

    /// If a final read has failed, captures the stacks, and records whether nothing can explain that.
    fn note_failed_reads(&self) {
        let context = &self.context;
        let is_failure = |it: &EntryKind| matches!(it, EntryKind::Event { event, .. } if *event == FINAL_READ_FAILED);
        // Probe runs end their load with an idle phase, which does not touch the service.
        let is_fault = |it: &EntryKind| matches!(it, EntryKind::Effect(it) if it.fault != FaultRef::heal() && it.fault.kind != "load-idle");
        if context.recorder.has_recorded(is_failure) {
            context.note_stuck();
            if !context.recorder.has_recorded(is_fault)
                && context.plan.cluster.network.loss == Cluster::default().network.loss
                && context.plan.bandwidth().is_none()
            {
                let event = FAULT_FREE;
                context.record(EntryKind::Event { event, node: None });
            }
        }
    }

    /// Returns whether an operation that started at or after the time `since` has ended without success.
    fn has_failed_since(&self, since: SimTime) -> bool {
        self.context.recorder.inspect(|history| {
            let mut failed = BTreeSet::new();
            let mut recent = history.iter().rev().take_while(|it| it.t >= since);
            recent.any(|it| match &it.what {
                EntryKind::Fail { op, .. } | EntryKind::Info { op, .. } => {
                    failed.insert(*op);
                    false
                }
                EntryKind::Invoke { op, .. } => failed.contains(op),
                _ => false,
            })
        })
    }

    /// Records a late recovery if nodes are still starting when it is due, and become ready later.
    async fn note_late_starts(&self, healer: &Healer<'_>, healed: SimTime) {
        let (context, membership) = (&self.context, &self.interpreter.membership);
        let due = healer.recovery_due(healed);
        context.machine.sleep_until(due).await;
        let is_starting = |id: &NodeId| membership.is_starting(*id);
        while membership.members().iter().any(is_starting) {
            context.sleep(Duration::from_millis(100)).await;
        }
        healer.note_if_late(healed, due);
    }

    /// Waits until `done` returns true or the deadline passes. `done` is re-evaluated whenever the
    /// clients make progress.
    async fn wait(
        &self,
        driver: &Driver<SimEnv>,
        deadline: SimTime,
        mut done: impl FnMut() -> bool,
    ) {
        let mut late = std::pin::pin!(self.context.machine.sleep_until(deadline));
        while !done() {
            tokio::select! {
                biased;
                () = driver.changed() => {}
                () = &mut late => return,
            }
        }
    }

    /// Performs the reads that verify the data at the end of the run, as the first client (c1).
    async fn final_reads(
        &self,
        driver: &Driver<SimEnv>,
        reads_plan: FinalReadPlan,
        deadline: SimTime,
    ) {
        let machine = &self.context.machine;
        if self.context.plan.clients() as usize == self.context.plan.command_clients().len() {
            return;
        }
        let nodes_total = self.interpreter.membership.hosts().len() as u32;
        let poll_timeout = reads_plan.poll_timeout + reads_plan.overtime * 2;
        let count = reads_plan.count();
        let finished = Arc::new(Notify::new());
        let (reads, notify) = (
            driver.final_reads(reads_plan, deadline, nodes_total),
            finished.clone(),
        );
        let standby = self.context.standby.clone();
        let task = Box::pin(async move {
            let program = reads.await;
            standby.leave(program);
            notify.notify_one();
        });
        (self.context.standby).run(machine, driver.first_client(), task);
        // The timeout covers a client that panics. The panic is returned as a harness error.
        let per_read = driver.abandon_timeout() + driver.read_grace();
        let mut late =
            deadline.max(machine.now()) + poll_timeout + per_read * (count + nodes_total + 1);
        let earlier = driver.invocations();
        let mut invoked = earlier;
        loop {
            tokio::select! {
                biased;
                () = finished.notified() => return,
                () = machine.sleep_until(late) => {}
            }
            // One read can take many operations, as when it drains a queue.
            let before = std::mem::replace(&mut invoked, driver.invocations());
            if invoked == before || invoked > earlier * FINAL_OPS_FACTOR {
                return;
            }
            late = machine.now() + per_read;
        }
    }
}
