//! Fires the faults of a plan in order, until the plan's duration has passed.
//!
//! [`Faults::run`] has four phases:
//!
//! 1. **Fire** the faults (`fire_until_end`).
//! 2. **Repeat** them if all came too early (`repeat_early_faults`).
//! 3. **End** what the heal does not treat: triggers, unseen restarts, `preempt` faults, and faults
//!    on messages or on single processes.
//! 4. **Wait** for the end of a trial (`await_trial`). The caller then heals the cluster.
//!
//! The first phase is a loop that sleeps until the next event, the [`Agenda`]'s next action or the end
//! of the period of faults. It then takes the first of these steps that applies:
//!
//! 1. Take an exam that a fault has ordered (`take_exam`). Or handle an event, which may trigger or end faults (`handle_event`).
//! 2. Suspend the plan while an unseen restart waits for the service (`awaits_service`).
//! 3. At the end of the period, return, unless a last unseen restart extends it.
//! 4. Suspend or abandon the plan if the service looks stuck ([`ProgressGate`]).
//! 5. Suspend the plan while a node that is due to be killed may still shut down (`delay_kill`).
//! 6. Perform the action that is due (`perform_action`).
//!
//! A suspension delays the faults that have not started, and the heal. Active faults continue.
//!
//! The second phase exists because a swarm cannot know when its service will start to work. If all its
//! faults came earlier, the run waits for the service and fires them again:
//!
//! ```text
//!   0 ── faults ── duration │ wait for the first write │ the same faults │ heal
//! ```

mod assertions;
pub(crate) mod attempts;
mod endings;
mod exam_step;
mod orders;
mod steps;

use crate::{
    clients::command_clients::STOP_FAULTS,
    faults::{
        agenda::{Action, Agenda},
        call_triggers::{CALL_HEARD, CallTriggers, HeldCall},
        freezer::END_FAULTS,
        grace_periods::GracePeriods,
        interpreter::Interpreter,
        lasting_faults::LastingFaults,
        message_faults::{MESSAGE_MATCHED, MessageFaults},
        overlap::{Firing, Overlaps, stopped_party},
        process_faults::ProcessFaults,
        progress_gate::{Admission, ProgressGate, SUSPENSION_STEP},
        unseen::{RESPONSES_ARRIVED, UnseenRestart, UnseenRestarts},
    },
    phases::test_program::TEST_ENDED,
    record::recorder::AwaitedEvent,
    recovery::disk_error_restarts::{awaits_remount, restart, restart_read_only_nodes},
};
use assertions::Assertions;
use endings::{Ending, Running};
use squall_effect::{DiskChange, Effect, Exemption, FailpointAction, Party};
use squall_history::{
    ClientId, EffectChange as Change, EffectResult, EntryKind, Event, ExamPart, FaultRef, NodeId,
    OpId, SimTime, calls::CallFilter,
};
use squall_judge::find_early_faults;
use squall_scenario::{
    ClusterView, FAULTS_EXTENDED, Plan, PlannedFault,
    faults::{self, Family},
};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    future::poll_fn,
    task::Poll,
    time::Duration,
};
use steps::Steps;

/// The interval at which a rolling restart checks whether a restarted node is ready.
const READY_POLL: Duration = Duration::from_millis(20);

/// The interval at which a run whose faults were all early checks whether the service works.
const WORK_POLL: Duration = Duration::from_millis(100);

/// The reason why the scheduler has stopped waiting.
enum Wake {
    Due,
    Event(AwaitedEvent),
    NewPlan,
}

/// The scheduler of a plan's faults.
pub(crate) struct Faults<'r> {
    interpreter: &'r Interpreter,
    calls: &'r CallTriggers,
    /// The plan that is followed, which a clone may replace at a tick.
    plan: &'r Plan,
    agenda: Agenda,
    steps: Steps<'r>,
    assertions: Assertions<'r>,
    /// The faults that an event or a step may end.
    running: Vec<Running>,
    /// The nodes or clients that each named fault targeted, keyed by the name in the fault's `as:`
    /// key.
    bound: BTreeMap<String, Vec<Party>>,
    overlaps: Overlaps,
    graces: GracePeriods,
    lasting: LastingFaults,
    processes: ProcessFaults,
    messages: MessageFaults<'r>,
    gate: ProgressGate<'r>,
    /// The unseen restarts, if the run has commands.
    unseen: Option<UnseenRestarts<'r>>,
    /// The exams that are due, each with the fault that has ordered it.
    exams: VecDeque<(FaultRef, Vec<ExamPart>)>,
    /// True during one of those, when no other fault may fire.
    is_examining: bool,
    firings: u64,
    /// The rolling restarts that have started. The value is true if one upgrades the nodes.
    rolling: BTreeMap<Firing, bool>,
    /// The faults that have fired, with their times and subjects, if they may have to be repeated.
    fired: Vec<(SimTime, PlannedFault, Option<Party>)>,
}

impl<'r> Faults<'r> {
    pub(crate) fn new(interpreter: &'r Interpreter, calls: &'r CallTriggers) -> Faults<'r> {
        let context = &interpreter.context;
        Faults {
            interpreter,
            calls,
            plan: &context.plan,
            steps: Steps::new(context),
            assertions: Assertions::new(context),
            running: Vec::new(),
            agenda: Agenda::new(context.plan.planned_faults()),
            unseen: UnseenRestarts::new(context),
            bound: BTreeMap::new(),
            overlaps: Overlaps::default(),
            graces: GracePeriods::default(),
            lasting: LastingFaults::default(),
            processes: ProcessFaults::default(),
            messages: MessageFaults::new(context, &interpreter.quorum),
            gate: ProgressGate::new(interpreter),
            exams: VecDeque::new(),
            is_examining: false,
            firings: 0,
            rolling: BTreeMap::new(),
            fired: Vec::new(),
        }
    }

    /// Fires faults until the plan's duration has passed.
    pub(crate) async fn run(mut self) {
        let (context, calls) = (&self.interpreter.context, self.calls);
        self.await_events();
        self.run_steps();
        let has_lasted = self.fire_until_end().await;
        context.past().close(context.now());
        self.abandon_steps();
        if has_lasted && context.plan.repeats_early_faults() {
            self.repeat_early_faults().await;
        }
        calls.disarm(context);
        self.end_message_faults(|_, _| true);
        context.recorder.await_events(BTreeSet::new());
        self.unseen.iter_mut().for_each(UnseenRestarts::cancel);
        self.finish_process_faults();
        self.await_trial().await;
        // Nothing would perform an action, or release a node, after this.
        let (next, held) = (self.agenda.next(), calls.take_held());
        assert!(
            next.is_none(),
            "the faults have ended, but an action is scheduled for {next:?}"
        );
        assert!(
            held.is_empty(),
            "the faults have ended, but {} is held at a call",
            held[0].host
        );
    }

    fn await_events(&self) {
        // Always watch for failpoint hits, because the restart or resume after one is scheduled here.
        let events = self.plan.awaited_events().chain([Event::FailpointHit]);
        self.interpreter
            .context
            .recorder
            .await_events(events.collect());
    }

    /// Waits for an event, for a new plan or until the time `until`.
    async fn next_wake(&self, until: SimTime) -> Wake {
        let context = &self.interpreter.context;
        let mut late = std::pin::pin!(async {
            context.approach(|| Some(until)).await;
            context.machine.sleep_until(until).await;
        });
        poll_fn(|cx| {
            if !std::ptr::eq(self.plan, &*context.plan) {
                return Poll::Ready(Wake::NewPlan);
            }
            match context.recorder.poll_event(cx) {
                Poll::Ready(awaited) => Poll::Ready(Wake::Event(awaited)),
                Poll::Pending => late.as_mut().poll(cx).map(|()| Wake::Due),
            }
        })
        .await
    }

    /// Continues with the run's new plan, which agrees with the earlier one so far.
    fn adopt_plan(&mut self) {
        self.plan = &self.interpreter.context.plan;
        self.agenda.adopt(self.plan.planned_faults());
        self.steps.adopt(&self.interpreter.context);
        self.await_events();
    }

    /// Delays the heal while a trial freezes the commands or disrupts their traffic.
    async fn await_trial(&mut self) {
        let context = &self.interpreter.context;
        if context.is_trial_active() {
            self.stop_faults();
        }
        while context.is_trial_active() {
            context.sleep(READY_POLL).await;
        }
    }

    /// Fires faults until the period of faults ends. Returns false if a test program ends first, or if
    /// the service is stuck.
    async fn fire_until_end(&mut self) -> bool {
        let context = &self.interpreter.context;
        loop {
            if let Some((fault, parts)) = self.exams.pop_front() {
                Box::pin(self.take_exam(fault, parts)).await;
                continue;
            }
            let end = context.faults_end();
            let next = self.agenda.next().map_or(end, |at| at.min(end));
            match self.next_wake(next).await {
                Wake::Due => {}
                Wake::NewPlan => {
                    self.adopt_plan();
                    continue;
                }
                Wake::Event(awaited) => {
                    self.handle_heard_calls();
                    if awaited.event == TEST_ENDED {
                        return false;
                    }
                    self.handle_event(awaited);
                    continue;
                }
            }
            let due = self.agenda.due_fault(context.now());
            let may_wait = next >= end || due.is_some_and(|it| it.fault.facts().unseen.is_none());
            if may_wait && self.awaits_service() {
                self.suspend(SUSPENSION_STEP);
                continue;
            }
            if next >= end {
                if !self.unseen.as_mut().is_some_and(UnseenRestarts::finish) {
                    return true;
                }
                self.continue_unseen();
                continue;
            }
            let (due, is_disturbed) = (self.agenda.due_fault(context.now()), self.is_disturbed());
            match due.map(|it| self.gate.admit(it, is_disturbed)) {
                Some(Admission::Suspend) => {
                    self.suspend(SUSPENSION_STEP);
                    continue;
                }
                Some(Admission::Abandon) => {
                    context.extend_faults(Duration::ZERO);
                    return false;
                }
                Some(Admission::Fire) | None => {}
            }
            if self.delay_kill() {
                continue;
            }
            if let Some(action) = self.agenda.pop_due(context.now()) {
                self.perform_action(action);
            }
        }
    }

    /// Passes the latest calls to the steps and the faults that wait for them.
    fn handle_heard_calls(&mut self) {
        for (event, host) in self.calls.take_heard() {
            self.react(event, Some(host), None);
        }
        self.handle_calls(self.calls.take_held());
    }

    /// Reacts to an event, and passes it to the faults that start or end with it.
    fn handle_event(&mut self, awaited: AwaitedEvent) {
        let AwaitedEvent {
            at,
            event,
            subject,
            op,
        } = awaited;
        if event == Event::FailpointHit {
            self.handle_failpoint_hits();
        } else if event == MESSAGE_MATCHED {
            self.messages.record_matches();
        } else if event == STOP_FAULTS {
            self.stop_faults();
        } else if event == END_FAULTS {
            self.end_faults_early();
        } else if event == RESPONSES_ARRIVED
            && (self.unseen.as_ref()).is_some_and(UnseenRestarts::is_awaiting_responses)
        {
            self.continue_unseen();
        }
        // The relevant calls have already been handled, while their hosts were held.
        if event != CALL_HEARD && CallFilter::of(event).is_none() {
            self.react(event, subject, op);
        }
        for id in self.agenda.on_event(at, event, subject) {
            self.interpreter.context.past().note_trigger(&id, at);
        }
    }

    /// Passes an event to the faults that end with it, and then to the current step. `op` is the
    /// operation whose success it is.
    fn react(&mut self, event: Event, subject: Option<Party>, op: Option<OpId>) {
        self.end_message_faults(|_, until| until == Some(event));
        self.end_running(|it| it.until == Some(event));
        self.count_for_step(event, subject, op);
    }

    /// Delays the faults that have not started, and the end of the period of faults, by `delay`.
    fn suspend(&mut self, delay: Duration) {
        self.interpreter.context.suspend_schedule(delay);
        self.agenda.suspend(delay);
    }

    /// Returns true, and postpones the next action, if that would kill a node in its grace period.
    fn delay_kill(&mut self) -> bool {
        let Some((firing, node)) = self.agenda.due_kill(self.interpreter.context.now()) else {
            return false;
        };
        let Some(delay) = self.graces.delay(self.interpreter, (firing, node)) else {
            return false;
        };
        // Later faults expect the node to have restarted.
        self.suspend(delay);
        self.agenda.postpone(firing, delay);
        true
    }

    fn perform_action(&mut self, action: Action) {
        match action {
            Action::Fire(fault, subject) => self.fire(&fault, subject),
            Action::FollowUp(firing, fault, effect) => self.perform(firing, &fault, effect),
            Action::AwaitReady(firing, node) => self.await_ready(firing, node),
            Action::AwaitRemount { node, was_due } => self.await_remount(node, was_due),
            Action::EndPreemption(preempted) => preempted.finish(&self.interpreter.context),
            Action::EndMessageFault(number) => {
                // A fault that ends in another way cancels this action.
                let ended = self.messages.end(|it, _| it == number);
                assert!(
                    ended == [number],
                    "message fault {number} is due to end, but {ended:?} ended"
                );
            }
            Action::ContinueUnseen => self.continue_unseen(),
            Action::ContinueStep => self.continue_step(),
        }
    }

    /// Returns whether the plan must wait, because an unseen restart is due and the service has not
    /// recovered from an earlier fault.
    fn awaits_service(&mut self) -> bool {
        let (membership, is_disturbed) = (&self.interpreter.membership, self.is_disturbed());
        let (Some(unseen), Some(commands)) = (&mut self.unseen, &self.interpreter.clients.commands)
        else {
            return false;
        };
        let is_starting =
            || (membership.members().into_iter()).any(|it| membership.is_starting(it));
        unseen.is_awaiting_responses()
            && commands.may_send()
            && (unseen.has_waited() || (!is_disturbed && (commands.is_failing() || is_starting())))
            && self.gate.can_recover()
            && unseen.keep_waiting()
    }

    /// Returns whether a fault or a trial may explain a lack of progress.
    fn is_disturbed(&self) -> bool {
        let context = &self.interpreter.context;
        self.agenda.has_follow_ups()
            || context.is_trial_active()
            || context.trial().skips_faults_at(context.now())
    }

    /// Returns whether a command has requested a period without faults, which has not passed yet.
    fn are_faults_stopped(&self) -> bool {
        let (commands, now) = (
            &self.interpreter.clients.commands,
            self.interpreter.context.now(),
        );
        commands.as_ref().is_some_and(|it| now < it.quiet_until())
    }

    /// Advances the unseen restart. The schedule is suspended while the commands are frozen.
    fn continue_unseen(&mut self) {
        let (context, are_stopped) = (&self.interpreter.context, self.are_faults_stopped());
        let Some(unseen) = &mut self.unseen else {
            return;
        };
        let step = unseen.step(&self.interpreter.membership, are_stopped);
        if let Some((fault, effects)) = step.effects {
            let firing = self.next_firing();
            for effect in effects {
                self.perform(firing, &fault, effect);
            }
        }
        if let Some(wait) = step.wait {
            self.suspend(wait);
            self.agenda
                .schedule(context.now() + wait, Action::ContinueUnseen);
        }
    }

    /// If no fault has reached a working service, waits until the service works and then fires the
    /// same faults at the same intervals.
    async fn repeat_early_faults(&mut self) {
        let context = &self.interpreter.context;
        let mut requests = context.plan.workloads.iter().flat_map(|it| it.asks());
        let expects_writes = requests.any(|op| op.is_plain_write());
        // This is `None` once a fault has reached a working service.
        let has_worked = || {
            let early = |history: &_| find_early_faults(history, expects_writes);
            Some(context.recorder.inspect(early)?.has_worked())
        };
        let fired = std::mem::take(&mut self.fired);
        let (Some(&(first, ..)), Some(_)) = (fired.first(), has_worked()) else {
            return;
        };
        let event = FAULTS_EXTENDED;
        context.record(EntryKind::Event { event, node: None });
        let (mut deadline, mut has_stopped) = (context.now() + context.plan.liveness.within, false);
        while has_worked() == Some(false) {
            // A node that a fault has killed for good may be needed.
            if !has_stopped && (!self.agenda.has_faults() || context.now() >= deadline) {
                self.end_faults_early();
                (deadline, has_stopped) = (context.now() + context.plan.liveness.within, true);
            }
            context.extend_faults(WORK_POLL);
            if context.now() >= deadline || !self.fire_until_end().await {
                return;
            }
        }
        if has_worked().is_some() {
            let now = context.now();
            for (at, fault, subject) in fired {
                assert!(
                    first <= at && at <= now,
                    "{} fired at {at}, but faults only fired from {first} to {now}",
                    fault.id
                );
                self.agenda
                    .schedule(now + at.since(first), Action::Fire(fault, subject));
            }
            let length = context
                .plan
                .duration
                .saturating_sub(first.since(SimTime(0)));
            context.extend_faults(length.max(WORK_POLL));
            self.fire_until_end().await;
        }
    }

    /// Applies the remaining effects of all faults at once, and restarts the nodes that are down.
    fn end_faults_early(&mut self) {
        self.perform_follow_ups();
        self.stop_faults();
    }

    fn perform_follow_ups(&mut self) {
        for action in self.agenda.take_follow_ups() {
            if let Action::FollowUp(firing, fault, effect) = action {
                self.perform(firing, &fault, effect);
            }
        }
    }

    /// Applies the remaining effects of faults on one process, since the heal treats only whole nodes.
    fn finish_process_faults(&mut self) {
        while let Some(action) = self.agenda.pop_due(SimTime::MAX) {
            match action {
                Action::FollowUp(firing, fault, effect) if self.processes.includes(firing) => {
                    self.perform(firing, &fault, effect)
                }
                Action::EndPreemption(preempted) => preempted.finish(&self.interpreter.context),
                _ => {}
            }
        }
    }

    /// Ends the active faults at the request of a command, and restarts the nodes that are down.
    fn stop_faults(&mut self) {
        self.assertions
            .void("the faults were stopped early".to_string());
        self.end_active_faults();
    }

    fn end_active_faults(&mut self) {
        for action in self.agenda.take_follow_ups() {
            if let Action::FollowUp(firing, fault, effect) = action
                && self.processes.includes(firing)
            {
                self.perform(firing, &fault, effect);
            }
        }
        self.end_message_faults(|_, _| true);
        (self.overlaps, self.running) = Default::default();
        for (fault, effect) in self.lasting.take() {
            self.interpreter.perform(&fault, effect);
        }
        restart_read_only_nodes(self.interpreter);
        let (machine, heal) = (&self.interpreter.context.machine, FaultRef::heal());
        for node in self.interpreter.membership.members() {
            // A node that is still shutting down would stay down.
            if machine.was_signalled(machine.node(node)) {
                self.interpreter.perform(
                    &heal,
                    Effect::Kill {
                        node,
                        power_loss: None,
                    },
                );
            }
            if !machine.is_running(machine.node(node)) {
                self.interpreter.perform(&heal, Effect::Boot { node });
            }
        }
    }

    fn end_message_faults(&mut self, is_over: impl Fn(usize, Option<Event>) -> bool) {
        for number in self.messages.end(is_over) {
            self.agenda
                .cancel(|it| matches!(it, Action::EndMessageFault(own) if *own == number));
        }
    }

    fn next_firing(&mut self) -> Firing {
        self.firings += 1;
        Firing(self.firings)
    }

    /// Applies an effect, unless its target is exempt from faults in this run. The effect is also
    /// skipped if it would end a fault that is not active, or restart a process that another fault
    /// keeps down.
    fn perform(&mut self, firing: Firing, fault: &FaultRef, effect: Effect) {
        if let Effect::Order(order) = effect {
            return self.give_order(fault, *order);
        }
        let context = &self.interpreter.context;
        let applied = match context.spared.get() {
            Some(spared) => {
                let applied = effect.clone().sparing(*spared);
                if applied != Some(effect) {
                    self.assertions
                        .void(format!("an experiment has limited `{}`", fault.id));
                }
                applied
            }
            None => Some(effect),
        };
        let Some(effect) = applied else {
            return;
        };
        if self.processes.includes(firing) {
            let whole_node = self.next_firing();
            for effect in self.processes.perform(context, (firing, fault), effect) {
                self.perform(whole_node, fault, effect);
            }
            return;
        }
        let incarnation_of = |party: Party| context.machine.incarnation(context.host(party));
        let (incarnation, boots) = match (&effect, stopped_party(&effect)) {
            (Effect::Pause { party } | Effect::Resume { party }, _) => {
                (incarnation_of(*party), false)
            }
            (_, Some(party)) => (incarnation_of(party), self.agenda.will_start(firing, party)),
            _ => (None, false),
        };
        let rolling = self.rolling.get(&firing).copied();
        if let (Some(true), Some(Party::Node(node))) = (rolling, stopped_party(&effect)) {
            self.interpreter.membership.state(node).is_upgraded = true;
        }
        if !self.overlaps.should_apply(firing, &effect, incarnation) {
            return;
        }
        if let Effect::Stop { node, .. } = effect {
            self.graces.begin(self.interpreter, firing, node);
        }
        if let Some(result) = self.interpreter.perform(fault, effect.clone()) {
            self.overlaps
                .record(firing, &effect, result, incarnation, boots);
            self.lasting.record(fault, &effect, result);
        }
        // A late remount would count against the service's availability.
        if let Effect::DegradeDisk {
            node,
            change: DiskChange::SingleError { .. },
        } = effect
            && self.interpreter.context.plan.available.is_some()
        {
            self.await_remount(node, false);
        }
        if matches!(effect, Effect::RestoreDisk { .. } | Effect::Disarm { .. }) {
            restart_read_only_nodes(self.interpreter);
        }
        if let (Some(_), Effect::Boot { node }) = (rolling, effect) {
            self.await_ready(firing, node);
        }
    }

    /// Restarts `node` at the second poll that finds it read-only, so that it has time to handle the error.
    fn await_remount(&mut self, node: NodeId, was_due: bool) {
        let is_due = awaits_remount(self.interpreter, node);
        if was_due && is_due {
            restart(self.interpreter, &[node]);
        } else if self.interpreter.damage.has_error_fault(node) {
            let next = self.interpreter.context.now() + WORK_POLL;
            self.agenda.schedule(
                next,
                Action::AwaitRemount {
                    node,
                    was_due: is_due,
                },
            );
        }
    }

    /// Holds back the remaining effects of a rolling restart until `node` is ready or down.
    fn await_ready(&mut self, firing: Firing, node: NodeId) {
        assert!(
            self.rolling.contains_key(&firing),
            "{firing:?} waits for {node}, but is not a rolling restart"
        );
        if self.interpreter.membership.is_starting(node) {
            let next = self.interpreter.context.now() + READY_POLL;
            self.agenda.schedule(next, Action::AwaitReady(firing, node));
            self.agenda.postpone(firing, READY_POLL);
        }
    }

    /// Fires or schedules the faults of `calls`, and then lets the calling nodes continue.
    fn handle_calls(&mut self, calls: Vec<HeldCall>) {
        let context = &self.interpreter.context;
        for call in &calls {
            assert!(
                call.faults.is_sorted_by_key(|(index, _)| *index),
                "the faults of a call of {} are not in the plan's order: {:?}",
                call.host,
                call.faults
            );
            let subject = Some(call.host);
            for &(index, after) in &call.faults {
                let fault = &context.plan.planned_faults()[index];
                let is_disturbed = self.is_disturbed();
                if after.is_zero() && !self.is_examining && !self.gate.objects(fault, is_disturbed)
                {
                    self.fire(fault, subject);
                } else {
                    let action = Action::Fire(fault.clone(), subject);
                    self.agenda.schedule(context.now() + after, action);
                }
            }
        }
        for call in calls {
            context.machine.release(context.host(call.host));
        }
    }

    /// Records new failpoint hits, and schedules the restart or resume that follows each.
    fn handle_failpoint_hits(&mut self) {
        let context = self.interpreter.context.clone();
        let now = context.now();
        for hit in context.machine.take_hits() {
            let Some(node) = context.machine.node_of(hit.host) else {
                continue;
            };
            let change = Change::Failpoint {
                point: hit.armed.point.clone(),
                how: hit.armed.strike.to_string(),
                hits: 1,
            };
            context.record_effect(
                &hit.fault,
                vec![Party::Node(node)],
                change,
                EffectResult::Applied,
            );
            let (later, effect) = match hit.armed.strike {
                FailpointAction::Pause(lasts) => (
                    Some(lasts),
                    Effect::Resume {
                        party: Party::Node(node),
                    },
                ),
                FailpointAction::Delay(_) => continue,
                FailpointAction::Kill | FailpointAction::PowerLoss | FailpointAction::Error(_) => (
                    hit.armed
                        .restart_after
                        .map(|after| after.max(Duration::from_millis(1))),
                    Effect::Boot { node },
                ),
            };
            if let Some(later) = later {
                let firing = self.next_firing();
                // The machine has already paused or killed the process, so only record that.
                let incarnation = context.machine.incarnation(hit.host);
                let done = match effect {
                    Effect::Resume { party } => Effect::Pause { party },
                    _ => Effect::Kill {
                        node,
                        power_loss: None,
                    },
                };
                self.overlaps
                    .record(firing, &done, EffectResult::Started, incarnation, true);
                self.agenda
                    .schedule(now + later, Action::FollowUp(firing, hit.fault, effect));
            }
        }
    }

    fn fire(&mut self, fault: &PlannedFault, subject: Option<Party>) {
        // A plan may have thousands of names, so the view borrows them.
        let view = self.take_view(fault, subject);
        let bound = self.fire_in(fault, &view);
        self.bound = view.bound;
        self.bound.extend(fault.bind.clone().zip(bound));
    }

    /// Returns the hosts that get the fault's name.
    fn fire_in(&mut self, fault: &PlannedFault, view: &ClusterView) -> Option<Vec<Party>> {
        let named = FaultRef {
            id: fault.id.clone(),
            kind: fault.fault.kind().to_string(),
        };
        let context = &self.interpreter.context;
        // An unseen restart has its first effect later.
        if context.trial().skips_faults_at(context.now())
            && fault.fault.info().family != Family::Load
            && fault.fault.facts().unseen.is_none()
        {
            return None;
        }
        if self.are_faults_stopped() {
            context.record_effect(&named, vec![], Change::Nothing, EffectResult::Spared);
            return None;
        }
        if context.plan.repeats_early_faults() && !self.steps.has_fault(&fault.id) {
            self.fired
                .push((context.now(), fault.clone(), view.subject));
        }
        let mut effects = fault.fault.effects(view);
        let bound = (fault.bind.as_ref())
            .and_then(|name| self.announce_name(name, fault.fault.resolve_target(view)));
        let facts = fault.fault.facts();
        if let Some(timeout) = facts.client_timeout {
            let end = context.now() + fault.fault.max_duration();
            self.interpreter.load_factor.limit_timeout(timeout, end);
        }
        if let Some(spike) = facts.leavable_spike {
            let end = context.now() + fault.fault.max_duration();
            (self.interpreter.load_factor).allow_leaving(spike.failed_writes, spike.times, end);
        }
        if effects.is_empty() {
            context.record_effect(&named, vec![], Change::Nothing, EffectResult::NoTarget);
        }
        if let (Some(settings), Some(unseen)) = (facts.unseen, &mut self.unseen)
            && !effects.is_empty()
        {
            unseen.push(UnseenRestart {
                fault: named,
                settings,
                targets: fault.fault.resolve_target(view),
                effects: effects.into_iter().map(|it| it.1).collect(),
            });
            return bound;
        }
        let now = context.now();
        let firing = self.next_firing();
        let is_order = |(_, effect): &(Duration, Effect)| matches!(effect, Effect::Order(_));
        // The recipient of an order keeps track of it.
        if effects.is_empty() || !effects.iter().all(is_order) {
            self.begin(firing, fault, &named, view, &mut effects);
        }
        let (at_once, later): (Vec<_>, Vec<_>) =
            effects.into_iter().partition(|(after, _)| after.is_zero());
        for (after, effect) in later {
            self.agenda
                .schedule(now + after, Action::FollowUp(firing, named.clone(), effect));
        }
        at_once
            .into_iter()
            .for_each(|(_, effect)| self.perform(firing, &named, effect));
        bound
    }

    /// Prepares for the effects of a firing, and starts to track it.
    fn begin(
        &mut self,
        firing: Firing,
        fault: &PlannedFault,
        named: &FaultRef,
        view: &ClusterView,
        effects: &mut [(Duration, Effect)],
    ) {
        let context = &self.interpreter.context;
        let facts = fault.fault.written().facts();
        let duration = fault.fault.max_duration();
        self.prepare_disks(fault, view);
        if fault.fault.info().is_rolling {
            self.rolling.insert(firing, facts.upgrades);
        }
        if let Some(scope) = &facts.process {
            let hosts = fault.fault.resolve_target(view);
            self.processes
                .choose(context, (firing, named), scope, hosts);
            let now = context.now();
            self.interpreter
                .quorum
                .disturb(named, Some(firing), now..now + duration);
        } else {
            GracePeriods::shorten(self.interpreter, effects);
        }
        self.note_running(named, facts.until, duration, || {
            Ending::of(firing, fault, effects)
        });
    }

    /// Passes the name of an `as` to the triggers, and returns its `hosts`. Without any, the name keeps its
    /// previous meaning.
    fn announce_name(&self, name: &str, hosts: Vec<Party>) -> Option<Vec<Party>> {
        let hosts = Some(hosts).filter(|hosts| !hosts.is_empty())?;
        self.interpreter.context.recorder.bind(name, &hosts);
        Some(hosts)
    }

    /// Influences what survives if `fault` is a power loss.
    fn prepare_disks(&self, fault: &PlannedFault, view: &ClusterView) {
        let context = &self.interpreter.context;
        if fault.fault.facts().keeps_names {
            let targets = fault.fault.resolve_target(view).into_iter();
            for party in targets.filter(|it| context.spared.get() != Some(&Exemption::Party(*it))) {
                context.machine.commit_names(context.host(party));
            }
        }
        // The runs of a test's crash points are identical so far, and would all make the same choices.
        if context.plan.runs_test() {
            context
                .machine
                .reseed_disk(context.machine.node(NodeId(1)), &fault.id);
        }
    }

    fn take_view(&mut self, fault: &PlannedFault, subject: Option<Party>) -> ClusterView {
        let context = &self.interpreter.context;
        let mut nodes = self.interpreter.membership.started();
        nodes.retain(|it| !self.interpreter.membership.state(*it).has_completed);
        let targets = faults::targets(&*fault.fault.written());
        let groups = targets.iter().filter_map(|target| target.group());
        let leader_of = |group| context.recorder.leader_of(group, context.plan.last_group());
        ClusterView {
            nodes,
            group_leaders: groups
                .filter_map(|group| Some((group, leader_of(group)?)))
                .collect(),
            clients: (1..=context.plan.clients()).map(ClientId).collect(),
            leader: context.recorder.leader(),
            subject,
            holder: context.recorder.holder(),
            bound: std::mem::take(&mut self.bound),
        }
    }
}
