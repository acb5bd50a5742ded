//! Runs the steps of a plan, one after the other.
//!
//! ```text
//! wait for `when`, up to `timeout` │ wait for `after` │ end faults │ fire its own │ the next step
//! ```
//!
//! A step that times out still ends faults, because those may be the reason. Its own does not fire.
//! `require` is a wait too, and `never` begins once the step's own fault has fired.

use super::{Faults, assertions::LAST_STEP_MARGIN};
use crate::{
    context::RunContext,
    faults::agenda::Action,
    record::review::Failure,
    recovery::failure::{failure, may_give_up},
};
use squall_effect::Party;
use squall_history::{
    EffectChange, EffectResult, EntryKind, Event, ExamPart, FaultRef, NodeId, Notice, Observation,
    OpId, SimTime, calls::trigger_observation,
};
use squall_scenario::{
    PlannedFault, PlannedStart, Step, StepWait, WAIT_KIND, faults::Family, format_duration,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The most kinds of event that are listed as having happened during a wait.
const LISTED_MAX: usize = 4;

#[derive(Clone, Copy, PartialEq)]
enum Stage {
    /// The step has not begun.
    Ready,
    /// It has waited for its event since this time, and has seen this number of them.
    Waiting(SimTime, u32),
    Delayed,
    Due,
    /// The fault of the previous step is on the agenda, since the history had this length.
    Queued(usize),
    /// The last step has fired at the first time, and the faults end by the second.
    Ending(SimTime, SimTime),
    /// The run has failed, and performs no further step.
    Abandoned,
    Finished,
}

pub(super) struct Steps<'r> {
    all: Vec<&'r Step>,
    faults: BTreeMap<&'r str, &'r PlannedFault>,
    /// The ids of the faults that some step ends.
    ended: BTreeSet<&'r str>,
    current: usize,
    stage: Stage,
    /// The subject of the latest wait.
    subject: Option<Party>,
    /// The winner of the latest election, unless a step has since waited for that or fired a fault.
    new_leader: Option<NodeId>,
    has_timed_out: bool,
}

impl<'r> Steps<'r> {
    pub(super) fn new(context: &'r RunContext) -> Steps<'r> {
        let (plan, all) = (&context.plan, context.plan.steps());
        let faults = plan.faults.iter().zip(plan.planned_faults());
        let faults = faults.filter(|it| it.0.when.is_step());
        // The setup phase may have had an election.
        let is_reported = !all.is_empty() && plan.profile().capabilities.leaders;
        Steps {
            faults: faults.map(|(_, it)| (&*it.id, it)).collect(),
            ended: all.iter().flat_map(|it| &it.ends).map(|it| &**it).collect(),
            stage: if all.is_empty() {
                Stage::Finished
            } else {
                Stage::Ready
            },
            all,
            current: 0,
            subject: None,
            has_timed_out: false,
            new_leader: is_reported.then(|| context.recorder.leader()).flatten(),
        }
    }

    /// Replaces the steps with those of the run's new plan, which begin with the same ones.
    pub(super) fn adopt(&mut self, context: &'r RunContext) {
        Steps {
            all: self.all,
            faults: self.faults,
            ended: self.ended,
            ..
        } = Steps::new(context);
    }

    pub(super) fn exist(&self) -> bool {
        !self.all.is_empty()
    }

    pub(super) fn has_fault(&self, id: &str) -> bool {
        self.faults.contains_key(id)
    }

    pub(super) fn may_end(&self, id: &str) -> bool {
        self.ended.contains(id)
    }
}

impl Faults<'_> {
    /// Advances the steps until one must wait.
    pub(super) fn run_steps(&mut self) {
        loop {
            match (self.steps.stage, self.steps.all.get(self.steps.current)) {
                (Stage::Ready, None) => self.finish_steps(),
                (Stage::Ready, Some(step)) => self.begin_step(step),
                (Stage::Due, Some(step)) => self.perform_step(step),
                _ => return,
            }
        }
    }

    /// Handles [`Action::ContinueStep`].
    pub(super) fn continue_step(&mut self) {
        self.steps.stage = match self.steps.stage {
            Stage::Waiting(since, seen) => {
                let step = self.steps.all[self.steps.current];
                self.record_missed_step(String::new());
                let meanwhile = describe_since(&self.interpreter.context, since);
                let is_violation = self.assertions.time_out(step, since, seen, meanwhile);
                self.pass_over(step, is_violation);
                self.steps.has_timed_out = true;
                self.calls.hold_at(None);
                self.end_running(|it| step.ends.contains(&it.fault.id));
                (self.steps.subject, self.steps.current) = (None, self.steps.current + 1);
                Stage::Ready
            }
            Stage::Delayed => Stage::Due,
            Stage::Queued(start) => {
                self.follow_fault(self.steps.all[self.steps.current - 1], start);
                Stage::Ready
            }
            Stage::Ready | Stage::Due | Stage::Ending(..) | Stage::Abandoned | Stage::Finished => {
                unreachable!("no step has an action")
            }
        };
        let context = &self.interpreter.context;
        // The remaining waits could neither test an assertion nor change the verdict.
        let has_failed = || may_give_up(context) && failure(context) == Some(Failure::OfScenario);
        if self.steps.has_timed_out && self.assertions.is_void() && has_failed() {
            self.steps.stage = Stage::Abandoned;
            return context.extend_faults(Duration::ZERO);
        }
        self.run_steps();
    }

    /// Follows the assertions past a step whose wait has timed out.
    ///
    /// A missed `require` must not hide the later assertions, so they stay in force, unless the run has
    /// also lost a fault, a name or a delay that they may depend on.
    fn pass_over(&mut self, step: &Step, is_violation: bool) {
        let only_waits =
            !self.steps.has_fault(&step.id) && step.bind.is_none() && step.after.max.is_zero();
        if is_violation && only_waits {
            self.assertions.allow(|id| step.ends.contains(id));
            self.assertions.forbid(step);
        } else {
            let id = &step.id;
            self.assertions.void(format!(
                "the wait of `{id}` timed out. Check its event and its `timeout`"
            ));
            self.assertions.skip(step);
        }
    }

    /// Passes an event to the current step. `op` is the operation whose success it is.
    pub(super) fn count_for_step(
        &mut self,
        event: Event,
        subject: Option<Party>,
        op: Option<OpId>,
    ) {
        if let (true, Some(Party::Node(node))) = (event == Event::LeaderElected, subject) {
            self.steps.new_leader = Some(node);
        }
        if self.is_admissible(event, op) {
            self.count_occurrence(event, subject);
        }
        self.run_steps();
    }

    /// Returns false if the current step requires `event`, but this occurrence cannot meet that.
    fn is_admissible(&self, event: Event, op: Option<OpId>) -> bool {
        let context = &self.interpreter.context;
        let Stage::Waiting(since, _) = self.steps.stage else {
            return true;
        };
        let step = self.steps.all[self.steps.current];
        if !step.is_required {
            return true;
        }
        // A suspension delays the timeout, but is no excuse unless it has frozen the clients.
        let timeout = step.timeout.unwrap_or(context.plan.liveness.within);
        if context.now() > since + timeout && self.unseen.is_none() {
            return false;
        }
        // The response to an earlier operation may have been on its way already.
        op.filter(|_| event.is_acknowledgement()).is_none_or(|succeeded| {
            context.recorder.inspect(|history| {
                let mut recent = history.iter().rev().take_while(|entry| entry.t >= since);
                recent.any(|entry| matches!(entry.what, EntryKind::Invoke { op, .. } if op == succeeded))
            })
        })
    }

    /// Records the step in which the faults have ended, if any.
    pub(super) fn abandon_steps(&mut self) {
        let later = self.steps.all.len().saturating_sub(self.steps.current + 1);
        if matches!(self.steps.stage, Stage::Waiting(..) | Stage::Delayed) {
            self.record_missed_step(match later {
                0 => ". The faults then ended".to_string(),
                _ => format!(". The faults then ended, with {later} more of the steps to come"),
            });
        }
        if let Some(step) = self.steps.all.get(self.steps.current)
            && self.steps.stage != Stage::Finished
        {
            let step = step.id.clone();
            (self.interpreter.context).record(Notice::Unfinished { step }.into());
        }
        self.abandon_assertions();
        self.agenda.cancel(|it| matches!(it, Action::ContinueStep));
        self.calls.hold_at(None);
        self.steps.stage = Stage::Finished;
    }

    /// Ends the prohibitions that last as long as the faults, and leaves the other assertions untested.
    fn abandon_assertions(&mut self) {
        self.assertions.allow(|id| !self.steps.may_end(id));
        let (stage, current) = (self.steps.stage, self.steps.current);
        self.assertions
            .void("the faults ended first. Lengthen `duration`".to_string());
        let first = current - usize::from(matches!(stage, Stage::Queued(_)));
        for step in self.steps.all.iter().skip(first) {
            self.assertions.skip(step);
        }
        self.assertions.finish();
    }

    fn begin_step(&mut self, step: &Step) {
        let context = &self.interpreter.context;
        context.past().steps.push(context.now());
        let Some(StepWait { event, .. }) = step.wait else {
            return self.delay_step(step);
        };
        let timeout = step.timeout.unwrap_or(context.plan.liveness.within);
        self.steps.stage = Stage::Waiting(context.now(), 0);
        self.agenda
            .schedule(context.now() + timeout, Action::ContinueStep);
        self.calls.hold_at(Some(event));
        if let Some(node) = self.steps.new_leader
            && context.recorder.leader() == Some(node)
        {
            self.count_occurrence(Event::LeaderElected, Some(Party::Node(node)));
        }
    }

    fn count_occurrence(&mut self, event: Event, subject: Option<Party>) {
        let Stage::Waiting(since, seen) = self.steps.stage else {
            return;
        };
        let step = self.steps.all[self.steps.current];
        let Some(StepWait { count, .. }) = step.wait.filter(|wait| wait.event == event) else {
            return;
        };
        self.steps
            .new_leader
            .take_if(|_| event == Event::LeaderElected);
        self.steps.stage = Stage::Waiting(since, seen + 1);
        if seen + 1 < count {
            return;
        }
        let (node, description) = match subject {
            Some(Party::Node(node)) => (node, format!("at `{}`", event.name())),
            _ => (NodeId(1), format!("when `{}` occurred", event.name())),
        };
        let saw = trigger_observation(&step.id, &description);
        (self.interpreter.context).record(EntryKind::Node { node, saw });
        self.agenda.cancel(|it| matches!(it, Action::ContinueStep));
        self.calls.hold_at(None);
        self.assertions.meet(step, event);
        self.steps.subject = subject;
        if let Some(name) = &step.bind {
            let hosts = self.announce_name(name, Vec::from_iter(subject));
            self.bound.extend(hosts.map(|hosts| (name.clone(), hosts)));
        }
        self.delay_step(step);
    }

    fn delay_step(&mut self, step: &Step) {
        let delay = match self.steps.faults.get(&*step.id).map(|it| it.start) {
            Some(PlannedStart::On(trigger)) => step.after.min + trigger.after,
            _ => step.after.min,
        };
        self.steps.stage = Stage::Due;
        if !delay.is_zero() {
            let due = self.interpreter.context.now() + delay;
            self.agenda.schedule(due, Action::ContinueStep);
            self.steps.stage = Stage::Delayed;
        }
    }

    fn perform_step(&mut self, step: &Step) {
        let was_disturbed = self.is_disturbed();
        self.assertions.allow(|id| step.ends.contains(id));
        self.end_running(|it| step.ends.contains(&it.fault.id));
        (self.steps.stage, self.steps.current) = (Stage::Ready, self.steps.current + 1);
        let Some(fault) = self.steps.faults.get(&*step.id).copied() else {
            return self.assertions.forbid(step);
        };
        // The earlier winner may be the node that this fault removes.
        (self.steps.new_leader).take_if(|_| fault.fault.info().family != Family::Load);
        let (subject, now) = (self.steps.subject, self.interpreter.context.now());
        let start = self.interpreter.context.recorder.inspect(<[_]>::len);
        // The next step waits for an exam, which only the scheduler can take.
        if fault.fault.kind() != ExamPart::KIND && !self.gate.objects(fault, was_disturbed) {
            self.fire(fault, subject);
            return self.follow_fault(step, start);
        }
        self.agenda
            .schedule(now, Action::Fire(fault.clone(), subject));
        self.agenda.schedule(now, Action::ContinueStep);
        self.steps.stage = Stage::Queued(start);
    }

    /// Completes a step whose fault has fired since the history had the length `start`.
    fn follow_fault(&mut self, step: &Step, start: usize) {
        let context = &self.interpreter.context;
        let results = context.recorder.inspect(|history| {
            let own = history[start..]
                .iter()
                .filter_map(|entry| match &entry.what {
                    EntryKind::Effect(effect) if effect.fault.id == step.id => Some(effect.result),
                    _ => None,
                });
            Vec::from_iter(own)
        });
        let is_void =
            |result: &EffectResult| matches!(result, EffectResult::NoTarget | EffectResult::Spared);
        let has_missed = !results.is_empty() && results.iter().all(is_void);
        if has_missed || context.trial().skips_faults_at(context.now()) {
            let id = &step.id;
            self.assertions
                .void(format!("the fault `{id}` had no effect. Check its target"));
        }
        self.assertions.forbid(step);
    }

    fn finish_steps(&mut self) {
        let context = &self.interpreter.context;
        context.past().close(context.now());
        if !self.steps.has_timed_out
            && context
                .plan
                .named_events()
                .any(|it| it == Event::StepsCompleted)
        {
            let event = Event::StepsCompleted;
            context.record(EntryKind::Event { event, node: None });
        }
        self.steps.stage = if context.plan.ends_with_steps() {
            Stage::Ending(context.now(), context.faults_end())
        } else {
            Stage::Finished
        };
        self.fit_end_to_steps();
    }

    /// After the last step, ends the period of faults as soon as those with a length or an `until` are over.
    pub(super) fn fit_end_to_steps(&mut self) {
        let (context, Stage::Ending(since, limit)) = (&self.interpreter.context, self.steps.stage)
        else {
            return;
        };
        let longest_wait = since + context.plan.liveness.within;
        let waiting = self.running.iter().filter(|it| it.until.is_some());
        let ends = waiting.map(|it| it.planned_end.min(longest_wait));
        let last = ends.chain(self.agenda.last_before(limit)).max();
        let end = last.unwrap_or(since).max(context.now()) + LAST_STEP_MARGIN;
        context.extend_faults(end.min(limit).max(context.now()).since(context.now()));
    }

    /// Records that the current step did not act, and what happened instead.
    fn record_missed_step(&self, ending: String) {
        let (context, step) = (
            &self.interpreter.context,
            self.steps.all[self.steps.current],
        );
        let text = match (self.steps.stage, step.wait) {
            (Stage::Waiting(since, seen), Some(StepWait { event, count })) => {
                let waited = Duration::from_millis(context.now().since(since).as_millis() as u64);
                let wanted = match count {
                    1 => format!("`{}`", event.name()),
                    _ => format!("{count} of `{}`, and saw {seen}", event.name()),
                };
                let (waited, instead) = (format_duration(waited), describe_since(context, since));
                format!("its step waited {waited} for {wanted}. Meanwhile, {instead}")
            }
            _ => format!("its step had to wait {}", format_duration(step.after.min)),
        };
        let fault = self.steps.faults.get(&*step.id);
        let kind = fault.map_or(WAIT_KIND, |it| it.fault.kind()).to_string();
        let (id, text) = (step.id.clone(), text + &ending);
        let change = EffectChange::Said { text };
        context.record_effect(
            &FaultRef { id, kind },
            vec![],
            change,
            EffectResult::NoTarget,
        );
    }
}

/// Describes the first fatal error, the events and the operations from the time `since`, and the
/// present leader.
fn describe_since(context: &RunContext, since: SimTime) -> String {
    let (mut events, mut succeeded) = (BTreeMap::<&str, u64>::new(), 0);
    let mut exit = None;
    context.recorder.inspect(|history| {
        for entry in history.iter().rev().take_while(|it| it.t >= since) {
            match &entry.what {
                EntryKind::Event { event, .. } => *events.entry(event.name()).or_default() += 1,
                EntryKind::Ok { .. } => succeeded += 1,
                EntryKind::Node {
                    node,
                    saw: Observation::Refused { why },
                } => exit = Some(format!("{node} exited with the error \"{why}\"")),
                _ => {}
            }
        }
    });
    let listed = events.iter().take(LISTED_MAX);
    let mut parts = Vec::from_iter(exit);
    parts.push(format!("{succeeded} of the operations succeeded"));
    parts.extend(listed.map(|(name, count)| match count {
        1 => format!("`{name}` occurred once"),
        _ => format!("`{name}` occurred {count} times"),
    }));
    let leader = context.recorder.leader();
    parts.extend(leader.map(|node| format!("the latest leader was {node}")));
    parts.join(", ")
}
