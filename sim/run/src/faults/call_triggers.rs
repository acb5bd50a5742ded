//! Counts the calls that faults wait for. This happens in the calling task, so a trigger does not
//! affect the run until it fires.

mod evidence;
mod listeners;

pub(crate) use listeners::CALL_HEARD;

use crate::{
    context::RunContext, faults::seen_messages::SeenMessages, membership::Membership,
    record::call_survey::CallSurvey,
};
use listeners::Listeners;
use squall_collections::{Collect, DynSort};
use squall_history::{
    EffectChange, EffectResult, EntryKind, Event, FaultRef, NodeId, OWN_SERVER, Party, SimTime,
    calls::{
        CallFilter, CallPoint, CallRecord, NodeCall, Period, Side, describe_client_call,
        matches_pattern, trigger_observation,
    },
};
use squall_machine::CallObserver;
use squall_scenario::{Plan, PlannedFault, PlannedStart, PlannedTrigger};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard, Weak},
    time::Duration,
};

/// One side of a call, and the state of the calling node.
struct Occurrence<'c> {
    at: SimTime,
    host: Party,
    boot: u32,
    period: Period,
    side: Side,
    call: &'c NodeCall,
}

/// The faults whose triggers differ at most in `after` and `repeat`. They fire at the same calls.
#[derive(Clone)]
struct Group {
    filter: &'static CallFilter,
    /// The faults that can still fire, each with its index in the plan.
    members: Vec<(usize, PlannedTrigger)>,
    /// The number of matching calls since the last firing.
    seen: u32,
    /// The time at which the faults of the last firing have ended.
    free_at: SimTime,
    /// The boots that have changed a matching file since their last send.
    changed: BTreeSet<(Party, u32)>,
    /// The boots that have completed the call which the trigger follows, within its period.
    prepared: BTreeSet<(Party, u32)>,
    /// The messages that did not count, until the trigger first fires.
    passed: Option<SeenMessages>,
}

impl Group {
    /// Returns whether the call has the filter's kind and path.
    fn selects(&mut self, context: &RunContext, it: &Occurrence<'_>) -> bool {
        let CallFilter {
            point, path, to, ..
        } = self.filter;
        let is_match = |name: &String| path.as_ref().is_none_or(|path| matches_pattern(path, name));
        let is_receiver = |party| match (party, self.filter.receiving_role()) {
            (Party::Node(node), Some(role)) => context.recorder.is_among(role, node),
            (Party::Node(node), None) => to.is_empty() || to.contains(&node),
            (Party::Client(_), role) => to.is_empty() && role.is_none(),
        };
        let follows_change =
            path.is_some() && matches!(point, CallPoint::Send(_) | CallPoint::Reply(_));
        match it.call {
            NodeCall::File(_, paths) if follows_change => {
                if it.side == Side::After && paths.iter().any(is_match) {
                    self.changed.insert((it.host, it.boot));
                }
                false
            }
            _ if !point.includes(it.side, it.call) => false,
            NodeCall::Send(Some(node)) if !is_receiver(Party::Node(*node)) => false,
            NodeCall::Message {
                link,
                is_response,
                name,
            } => {
                is_receiver(link.1)
                    && self
                        .filter
                        .messages()
                        .is_none_or(|it| it.matches(*is_response, name))
            }
            NodeCall::File(_, paths) => paths.iter().any(is_match),
            NodeCall::Reach(message) => self.filter.message.as_ref() == Some(message),
            _ if *point == CallPoint::UnsyncedSend => {
                let host = context.host(it.host);
                context.machine.files_at_risk(host).iter().any(is_match)
            }
            _ => !follows_change || self.changed.remove(&(it.host, it.boot)),
        }
    }

    /// Returns whether the caller has already made the call that the filter follows, if it has one.
    fn is_prepared(&mut self, it: &Occurrence<'_>) -> bool {
        let Some((earlier, pattern)) = &self.filter.follows else {
            return true;
        };
        let is_earlier = matches!(it.call, NodeCall::File(call, paths)
            if call == earlier && paths.iter().any(|path| matches_pattern(pattern, path)));
        if is_earlier && it.side == Side::After {
            !self.prepared.insert((it.host, it.boot))
        } else {
            self.prepared.contains(&(it.host, it.boot))
        }
    }

    fn new(filter: &'static CallFilter, members: Vec<(usize, PlannedTrigger)>) -> Group {
        Group {
            filter,
            members,
            seen: 0,
            free_at: SimTime(0),
            changed: BTreeSet::new(),
            prepared: BTreeSet::new(),
            passed: (filter.point == CallPoint::Sent).then(SeenMessages::default),
        }
    }

    /// Follows a call, and returns whether it counts.
    fn matches(&mut self, context: &RunContext, it: &Occurrence<'_>, is_active: bool) -> bool {
        let is_prepared = is_active && self.is_prepared(it);
        let is_among =
            |on| matches!(it.host, Party::Node(node) if context.recorder.is_among(on, node));
        self.selects(context, it)
            && is_prepared
            && self.filter.during.is_none_or(|period| period == it.period)
            && self.filter.on.is_none_or(is_among)
    }

    /// Counts a call, and returns the members that it fires.
    fn count(&mut self, context: &RunContext, it: &Occurrence<'_>) -> Vec<(usize, PlannedTrigger)> {
        let PlannedTrigger { count, within, .. } = self.members[0].1;
        let time = context.scheduled_time(it.at).since(SimTime(0));
        let is_active =
            it.at >= self.free_at && within.is_none_or(|span| (span.min..span.max).contains(&time));
        self.seen += u32::from(self.matches(context, it, is_active));
        if self.seen < count {
            if let (
                true,
                Some(passed),
                NodeCall::Message {
                    is_response, name, ..
                },
            ) = (is_active, &mut self.passed, it.call)
            {
                passed.add(*is_response, name, None);
            }
            return Vec::new();
        }
        (self.seen, self.passed) = (0, None);
        self.prepared.clear();
        let fired = self.members.clone();
        self.members.retain_mut(|(index, trigger)| {
            let lasts = context.plan.planned_faults()[*index].fault.max_duration();
            self.free_at = self.free_at.max(it.at + trigger.after + lasts);
            trigger.repeat -= 1;
            trigger.repeat > 0
        });
        fired
    }

    /// Records why the trigger has never fired, if it waits for a message.
    fn record_no_match(&self, context: &RunContext) {
        let Some(passed) = &self.passed else { return };
        for (index, trigger) in &self.members {
            let planned = &context.plan.planned_faults()[*index];
            let fault = FaultRef {
                id: planned.id.clone(),
                kind: planned.fault.kind().to_string(),
            };
            let text = match self.seen {
                0 => passed.explain("by any host while its `when` applied"),
                seen => format!(
                    "only {seen} of the {} messages that its `when` needs were sent",
                    trigger.count
                ),
            };
            context.record_effect(
                &fault,
                vec![],
                EffectChange::Said { text },
                EffectResult::NoTarget,
            );
        }
    }
}

fn groups(faults: &[PlannedFault]) -> Vec<Group> {
    let key = |trigger: PlannedTrigger| (trigger.event, trigger.count, trigger.within);
    let mut groups: Vec<Group> = Vec::new();
    for (index, fault) in faults.iter().enumerate() {
        if let PlannedStart::On(trigger) = fault.start
            && let Some(filter) = CallFilter::of(trigger.event)
        {
            match groups
                .iter_mut()
                .find(|it| key(it.members[0].1) == key(trigger))
            {
                Some(group) => group.members.push((index, trigger)),
                None => groups.push(Group::new(filter, vec![(index, trigger)])),
            }
        }
    }
    groups
}

/// A call at which a host is held.
pub(crate) struct HeldCall {
    pub(crate) host: Party,
    /// The faults to fire, in order, each as its index in the plan and its delay.
    pub(crate) faults: Vec<(usize, Duration)>,
}

struct State {
    groups: Vec<Group>,
    listeners: Listeners,
    held: Vec<HeldCall>,
}

/// The observer of a run's calls. The machine owns it, so its references to the run are weak.
pub(crate) struct CallTriggers {
    context: Weak<RunContext>,
    membership: Weak<Membership>,
    survey: Option<Arc<CallSurvey>>,
    is_supervised: bool,
    state: Mutex<State>,
}

impl CallTriggers {
    /// Starts to observe calls, if the plan or a survey needs them.
    pub(crate) fn install(
        context: &Arc<RunContext>,
        membership: &Arc<Membership>,
        survey: Option<Arc<CallSurvey>>,
        is_supervised: bool,
    ) -> Arc<CallTriggers> {
        let groups = groups(context.plan.planned_faults());
        let listeners = Listeners::of(&context.plan);
        let all = Vec::from_iter(groups.iter().chain(listeners.groups()));
        for message in all.iter().flat_map(|it| &it.filter.message) {
            context
                .recorder
                .with_assertions(|it| it.await_message(message));
        }
        let is_needed = survey.is_some() || context.call_tap.is_some() || !all.is_empty();
        let triggers = Arc::new(CallTriggers {
            context: Arc::downgrade(context),
            membership: Arc::downgrade(membership),
            survey,
            is_supervised,
            state: Mutex::new(State {
                groups,
                listeners,
                held: Vec::new(),
            }),
        });
        if is_needed {
            context.machine.observe_calls(triggers.clone());
        }
        triggers
    }

    /// Replaces the triggers of the `earlier` plan with those of one that agrees with it so far.
    pub(crate) fn adopt(&self, earlier: &Plan, plan: &Plan) {
        let faults = plan.planned_faults().iter().enumerate();
        let indexes = faults
            .map(|(index, fault)| (&fault.id, index))
            .collect_map();
        let new_index = |index: usize| indexes.get(&earlier.planned_faults()[index].id).copied();
        let state = &mut *self.lock();
        for (index, _) in state.held.iter_mut().flat_map(|call| &mut call.faults) {
            *index = new_index(*index).expect("a fault whose trigger has fired is in both plans");
        }
        // For each fault that can still fire, its earlier group and its remaining repeats.
        let mut pending = BTreeMap::new();
        for group in &state.groups {
            for (index, trigger) in &group.members {
                pending.extend(new_index(*index).map(|index| (index, (group, trigger.repeat))));
            }
        }
        let continued = |new: Group| {
            let mut members = new.members;
            members.retain(|(index, _)| pending.contains_key(index));
            for (index, trigger) in &mut members {
                trigger.repeat = pending[index].1;
            }
            let (earlier, _) = pending[&members.first()?.0];
            Some(Group {
                members,
                ..earlier.clone()
            })
        };
        let groups = groups(plan.planned_faults()).into_iter();
        state.groups = groups.filter_map(continued).collect();
    }

    /// Removes and returns the calls whose faults are due. The caller must release their nodes.
    pub(crate) fn take_held(&self) -> Vec<HeldCall> {
        std::mem::take(&mut self.lock().held)
    }

    /// Holds the callers at `event` from now on, if it represents calls, because a step waits for it.
    pub(crate) fn hold_at(&self, event: Option<Event>) {
        self.lock().listeners.awaited = event;
    }

    /// Returns the reason to doubt that the forbidden call `event` matches anything, if there is one.
    pub(crate) fn why_unmatchable(&self, event: Event) -> Option<String> {
        self.lock().listeners.missing.get(&event)?.describe()
    }

    /// Removes and returns the calls that may end faults or start a step.
    pub(crate) fn take_heard(&self) -> Vec<(Event, Party)> {
        std::mem::take(&mut self.lock().listeners.heard)
    }

    /// Cancels all triggers, and releases the nodes that wait for one. The faults can end before
    /// the plan's duration, and nothing would release a node after that.
    pub(crate) fn disarm(&self, context: &RunContext) {
        let groups = std::mem::take(&mut self.lock().groups);
        self.lock().listeners.stop_announcing();
        groups.iter().for_each(|it| it.record_no_match(context));
        for call in self.take_held() {
            context.machine.release(context.host(call.host));
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("this mutex is never poisoned")
    }

    /// Counts a call for all triggers, and returns whether any fires.
    fn count(&self, context: &RunContext, it: &Occurrence<'_>) -> bool {
        let (mut state, mut fired, host) = (self.lock(), Vec::new(), it.host);
        let is_awaited = state.listeners.hear(context, it);
        let is_late = context.scheduled_time(it.at) >= SimTime(0) + context.plan.duration;
        state.groups.retain_mut(|group| {
            if !is_late {
                fired.extend(group.count(context, it));
            }
            !group.members.is_empty()
        });
        fired.dyn_sort_by_key(|(index, _)| *index);
        let Some((_, first)) = fired.first() else {
            let faults = vec![];
            state
                .held
                .extend(is_awaited.then_some(HeldCall { host, faults }));
            return is_awaited;
        };
        let (node, description) = match (host, it.call) {
            (Party::Node(node), call) => (node, call.describe(it.side)),
            (Party::Client(client), NodeCall::Reach(message)) => {
                (NodeId(1), describe_client_call(client, message))
            }
            (Party::Client(client), call) => unreachable!("{client} reported {call:?}"),
        };
        for (index, _) in &fired {
            let id = &context.plan.planned_faults()[*index].id;
            context.past().note_trigger(id, it.at);
            let saw = trigger_observation(id, &description);
            context.record(EntryKind::Node { node, saw });
        }
        let faults = fired.iter().map(|(index, it)| (*index, it.after)).collect();
        state.held.push(HeldCall { host, faults });
        context.recorder.announce(it.at, first.event, host);
        true
    }
}

impl CallObserver for CallTriggers {
    fn observe(&self, node: NodeId, side: Side, call: &NodeCall) -> bool {
        let Some((context, membership)) = self.context.upgrade().zip(self.membership.upgrade())
        else {
            return false;
        };
        let at = context.now();
        if let (Some(tap), Side::Before) = (&context.call_tap, side)
            && tap.before_call(context.machine.elapsed(), node, call)
        {
            return true;
        } else if node == OWN_SERVER {
            return false;
        }
        let is_late = context.scheduled_time(at) >= SimTime(0) + context.plan.duration;
        if is_late && self.lock().listeners.is_empty() {
            return false;
        }
        let mut state = membership.state(node);
        let (boot, in_recovery) = (state.boots, state.is_recovering());
        state.has_served |= side == Side::After
            && !matches!(
                call,
                NodeCall::File(..) | NodeCall::Reach(_) | NodeCall::Message { .. }
            );
        drop(state);
        let survey = self.survey.as_ref().filter(|_| !is_late);
        if let (Some(survey), Side::Before, NodeCall::File(call, paths)) = (survey, side, call) {
            let (call, path) = (*call, paths[0].clone());
            survey.record(CallRecord {
                at,
                node,
                call,
                path,
                in_recovery,
            });
        }
        if let (Some(survey), Side::After, NodeCall::Print) = (survey, side, call) {
            survey.record_print();
        }
        let period = if in_recovery {
            Period::Recovery
        } else {
            Period::Service
        };
        self.count(
            &context,
            &Occurrence {
                at,
                host: Party::Node(node),
                boot,
                period,
                side,
                call,
            },
        )
    }

    fn reach(&self, host: Party, message: &str) -> bool {
        let Some(context) = self.context.upgrade() else {
            return false;
        };
        let (at, side, call) = (
            context.now(),
            Side::After,
            &NodeCall::Reach(message.to_string()),
        );
        if let Some(survey) = &self.survey {
            survey.reach(at, host, message);
        }
        match host {
            Party::Node(node) => self.observe(node, side, call),
            Party::Client(_) => self.count(
                &context,
                &Occurrence {
                    at,
                    host,
                    boot: 0,
                    period: Period::Service,
                    side,
                    call,
                },
            ),
        }
    }

    fn delay(&self, node: NodeId, call: &NodeCall) -> Option<Duration> {
        self.context.upgrade()?.call_tap.as_ref()?.delay(node, call)
    }

    fn count_system_call(&self) {
        if let Some(survey) = &self.survey
            && let Some(context) = self.context.upgrade()
        {
            survey.advance(context.now(), 1);
        }
    }

    fn is_supervised(&self) -> bool {
        self.is_supervised
    }
}
