//! The schedule of a run's faults and their follow-up effects.

use crate::faults::{
    overlap::{Firing, started_party},
    preemptions::PreemptedNode,
};
use squall_collections::{Collect, DynSort};
use squall_effect::{Effect, Party, Span};
use squall_history::{Event, FaultRef, NodeId, SimTime, calls::CallFilter};
use squall_scenario::{PlannedFault, PlannedStart, PlannedTrigger, ScheduledFault};
use std::{collections::BTreeMap, sync::Arc, time::Duration};

/// A scheduled action.
pub(crate) enum Action {
    /// Starts a fault. If an event triggered the fault, the [`Party`] is the node or client that
    /// the event concerns.
    Fire(PlannedFault, Option<Party>),
    /// Applies a later effect of a fault that has already started.
    FollowUp(Firing, FaultRef, Effect),
    /// Delays the remaining effects of a rolling restart while the node is starting.
    AwaitReady(Firing, NodeId),
    /// Restarts a node that a single error has left read-only. `was_due` is the last poll's result.
    AwaitRemount { node: NodeId, was_due: bool },
    /// Records the end of a `preempt` fault.
    EndPreemption(Arc<PreemptedNode>),
    /// Ends the fault on messages that has this number.
    EndMessageFault(usize),
    /// Advances the unseen restart for which the commands are frozen.
    ContinueUnseen,
    /// Advances the current step, whose timeout or delay has passed, or whose fault has fired.
    ContinueStep,
}

/// A fault that waits for an event.
struct Waiting {
    fault: PlannedFault,
    wait: PlannedTrigger,
    /// The number of matching events since the fault last fired.
    seen: u32,
    /// The number of times that the fault may still fire.
    left: u32,
    /// The earliest time at which the fault may fire again, so that two occurrences of it never
    /// overlap.
    free_at: SimTime,
}

/// The pending actions in order of time, and the faults that wait for an event.
#[derive(Default)]
pub(crate) struct Agenda {
    actions: BTreeMap<(SimTime, u64), Action>,
    ordinal: u64,
    /// The faults with a time that have not started, with that time in the plan. The next is last.
    timed: Vec<(Duration, PlannedFault)>,
    /// The number of those that have.
    started: usize,
    /// Among simultaneous actions, they follow those with up to this ordinal.
    timed_ordinal: u64,
    waiting: Vec<Waiting>,
    /// The time by which [`Agenda::suspend`] has delayed the faults.
    suspended: Duration,
}

impl Agenda {
    /// Creates the schedule for a plan's faults.
    pub(crate) fn new(faults: &[PlannedFault]) -> Agenda {
        let mut agenda = Agenda::default();
        agenda.adopt(faults);
        agenda
    }

    /// Replaces the plan's faults with those of one that agrees with it so far.
    pub(crate) fn adopt(&mut self, faults: &[PlannedFault]) {
        let earlier = std::mem::take(&mut self.waiting).into_iter();
        let mut earlier = earlier
            .map(|waiting| (waiting.fault.id.clone(), waiting))
            .collect_map();
        self.timed.clear();
        for fault in faults.iter().cloned() {
            match fault.start {
                PlannedStart::At(at) => self.timed.push((at, fault)),
                // `CallTriggers` counts these.
                PlannedStart::On(wait) if CallFilter::of(wait.event).is_some() => {}
                PlannedStart::On(_) if ScheduledFault::from(&fault).when.is_step() => {}
                PlannedStart::On(wait) => self.waiting.push(match earlier.remove(&fault.id) {
                    Some(earlier) => Waiting {
                        fault,
                        wait,
                        ..earlier
                    },
                    None => Waiting {
                        fault,
                        wait,
                        seen: 0,
                        left: wait.repeat,
                        free_at: SimTime(0),
                    },
                }),
            }
        }
        self.timed.dyn_sort_by_key(|(at, _)| *at);
        self.timed.drain(..self.started);
        self.timed.reverse();
    }

    /// Returns the next fault with a time, and that time, unless another action precedes it.
    fn leading_fault(&self) -> Option<(SimTime, &PlannedFault)> {
        let (planned, fault) = self.timed.last()?;
        let at = SimTime(0) + *planned + self.suspended;
        let first = self.actions.first_key_value();
        (first.is_none_or(|(key, _)| *key > (at, self.timed_ordinal))).then_some((at, fault))
    }

    pub(crate) fn schedule(&mut self, at: SimTime, action: Action) {
        self.ordinal += 1;
        self.actions.insert((at, self.ordinal), action);
    }

    pub(crate) fn cancel(&mut self, is_selected: impl Fn(&Action) -> bool) {
        self.actions.retain(|_, action| !is_selected(action));
    }

    /// Removes and returns the first action, if it is due.
    pub(crate) fn pop_due(&mut self, now: SimTime) -> Option<Action> {
        if let Some((at, _)) = self.leading_fault() {
            let (_, fault) = self.timed.pop_if(|_| at <= now)?;
            self.started += 1;
            return Some(Action::Fire(fault, None));
        }
        let first = self.actions.first_entry()?;
        (first.key().0 <= now).then(|| first.remove())
    }

    /// Returns the fault that the first action starts, if that is due.
    pub(crate) fn due_fault(&self, now: SimTime) -> Option<&PlannedFault> {
        if let Some((at, fault)) = self.leading_fault() {
            return (at <= now).then_some(fault);
        }
        match self.actions.first_key_value()? {
            ((at, _), Action::Fire(fault, _)) if *at <= now => Some(fault),
            _ => None,
        }
    }

    /// Returns the occurrence of a fault and the node, if the first action is a due kill.
    pub(crate) fn due_kill(&self, now: SimTime) -> Option<(Firing, NodeId)> {
        match self.actions.first_key_value()? {
            _ if self.leading_fault().is_some() => None,
            ((at, _), Action::FollowUp(by, _, Effect::Kill { node, .. })) if *at <= now => {
                Some((*by, *node))
            }
            _ => None,
        }
    }

    /// Returns whether a fault that has started, other than a change of load, has further effects.
    pub(crate) fn has_follow_ups(&self) -> bool {
        self.actions.values().any(|action| {
            !matches!(
                action,
                Action::Fire(..)
                    | Action::ContinueStep
                    | Action::AwaitRemount { .. }
                    | Action::FollowUp(_, _, Effect::Load { .. } | Effect::RestoreLoad { .. })
            )
        })
    }

    /// Returns whether `firing`, one occurrence of a fault, is scheduled to start the process of
    /// `party` (a node or client) later.
    pub(crate) fn will_start(&self, firing: Firing, party: Party) -> bool {
        let is_start = |action: &Action| match action {
            Action::FollowUp(by, _, effect) => {
                *by == firing && started_party(effect) == Some(party)
            }
            _ => false,
        };
        self.actions.values().any(is_start)
    }

    /// Delays the remaining effects of `firing`, one occurrence of a fault, by `delay`.
    pub(crate) fn postpone(&mut self, firing: Firing, delay: Duration) {
        self.delay(
            delay,
            |it| matches!(it, Action::FollowUp(by, ..) if *by == firing),
        );
    }

    /// Delays the faults that have not started, and the periods in which events trigger them.
    pub(crate) fn suspend(&mut self, delay: Duration) {
        self.suspended += delay;
        self.timed_ordinal = self.ordinal;
        self.delay(delay, |it| {
            matches!(it, Action::Fire(..) | Action::ContinueStep)
        });
    }

    fn delay(&mut self, delay: Duration, is_selected: impl Fn(&Action) -> bool) {
        let remaining: Vec<_> = self
            .actions
            .extract_if(.., |_, action| is_selected(action))
            .collect();
        for ((at, _), action) in remaining {
            self.schedule(at + delay, action);
        }
    }

    /// Removes and returns the remaining effects of the faults that have started, in order.
    pub(crate) fn take_follow_ups(&mut self) -> Vec<Action> {
        let is_started = |it: &Action| matches!(it, Action::FollowUp(..) | Action::AwaitReady(..));
        self.actions
            .extract_if(.., |_, it| is_started(it))
            .map(|(_, it)| it)
            .collect()
    }

    /// Removes and returns the remaining effects of `firing`, one occurrence of a fault, in order.
    pub(crate) fn take_effects(&mut self, firing: Firing) -> Vec<Effect> {
        let is_own = |it: &Action| matches!(it, Action::FollowUp(by, ..) | Action::AwaitReady(by, _) if *by == firing);
        let own = self.actions.extract_if(.., |_, it| is_own(it));
        let effect = |(_, action)| match action {
            Action::FollowUp(_, _, effect) => Some(effect),
            _ => None,
        };
        own.filter_map(effect).collect()
    }

    /// Removes and returns the remaining effects of all occurrences of `fault`.
    pub(crate) fn take_effects_of(&mut self, fault: &FaultRef) -> Vec<Action> {
        let is_own = |it: &Action| matches!(it, Action::FollowUp(_, by, _) if by == fault);
        let own = self.actions.extract_if(.., |_, it| is_own(it));
        own.map(|(_, it)| it).collect()
    }

    /// Returns the time of the last action before `end`.
    pub(crate) fn last_before(&self, end: SimTime) -> Option<SimTime> {
        let mut timed = self
            .timed
            .iter()
            .map(|(at, _)| SimTime(0) + *at + self.suspended);
        let last = self.actions.range(..(end, 0)).next_back();
        last.map(|((at, _), _)| *at).max(timed.find(|at| *at < end))
    }

    /// Returns the time of the next action.
    pub(crate) fn next(&self) -> Option<SimTime> {
        let first = self.actions.first_key_value().map(|((at, _), _)| *at);
        self.leading_fault().map(|(at, _)| at).or(first)
    }

    /// Returns whether any fault has a scheduled action.
    pub(crate) fn has_faults(&self) -> bool {
        self.next().is_some()
    }

    /// Counts an occurrence of `event`, and schedules the faults that it triggers. Returns their ids.
    pub(crate) fn on_event(
        &mut self,
        at: SimTime,
        event: Event,
        subject: Option<Party>,
    ) -> Vec<String> {
        let start = SimTime(0) + self.suspended;
        let within = |span: &Span| start + span.min <= at && at < start + span.max;
        let mut due = Vec::new();
        for waiting in &mut self.waiting {
            let wait = waiting.wait;
            if waiting.left == 0 || wait.event != event || !wait.within.as_ref().is_none_or(within)
            {
                continue;
            }
            waiting.seen += 1;
            if waiting.seen == wait.count {
                (waiting.seen, waiting.left) = (0, waiting.left - 1);
                let start = (at + wait.after).max(waiting.free_at);
                waiting.free_at =
                    start + waiting.fault.fault.max_duration() + Duration::from_millis(1);
                due.push((start, waiting.fault.clone()));
            }
        }
        let ids = due.iter().map(|(_, fault)| fault.id.clone()).collect();
        for (start, fault) in due {
            self.schedule(start, Action::Fire(fault, subject));
        }
        ids
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_scenario::{plan, testing::parse};

    fn agenda(faults: &str) -> Agenda {
        let text = format!(
            "format: 1\nname: x\nduration: 9s\nworkloads: [{{ notes: {{}} }}]\nfaults:\n{faults}"
        );
        Agenda::new(plan(&parse("x", &text).unwrap_or_else(|e| panic!("{e}")), 1).planned_faults())
    }

    fn ms(n: u64) -> SimTime {
        SimTime(n * 1_000_000)
    }

    #[test]
    fn simultaneous_faults_fire_in_file_order() {
        let mut agenda = agenda(
            "  - { id: b, at: 2s, restart: { target: n1 } }\n  - { id: a, at: 2s, restart: { \
             target: n2 } }\n",
        );
        assert_eq!(agenda.next(), Some(ms(2_000)));
        assert!(agenda.pop_due(ms(1_999)).is_none());
        let id = |action: Option<Action>| {
            if let Some(Action::Fire(fault, _)) = action {
                fault.id
            } else {
                String::new()
            }
        };
        assert_eq!(
            (
                id(agenda.pop_due(ms(2_000))),
                id(agenda.pop_due(ms(2_000))),
                id(agenda.pop_due(ms(9_000)))
            ),
            ("b".into(), "a".into(), String::new())
        );
    }

    /// A fault that is triggered by events honours `count`, `within` and `repeat`, and does not
    /// fire again while it is still active.
    #[test]
    fn triggered_fault_fires_on_every_nth_event_within_its_window() {
        let when = "when: { event: leader-changed, count: 2, after: 10ms }\n    repeat: \
                    2\n    within: 1s..5s\n";
        let mut agenda = agenda(&format!(
            "  - id: it\n    {when}    pause: {{ target: n1, for: 500ms }}\n"
        ));
        let mut starts = Vec::new();
        for at in [
            500, 900, 1_000, 1_100, 1_200, 1_300, 1_400, 1_500, 4_999, 5_000,
        ] {
            agenda.on_event(ms(at), Event::NodeRestarted, None);
            agenda.on_event(ms(at), Event::LeaderChanged, None);
            starts.extend(agenda.next().filter(|next| starts.last() != Some(next)));
            while agenda.pop_due(ms(20_000)).is_some() {}
        }
        // The triggers are at 1.1 s and 1.3 s. The second firing waits until the first has ended.
        assert_eq!(starts, [ms(1_110), ms(1_611)]);
    }
}
