//! Ends faults early, at the event in their `until` or at a step's `end`.

use super::Faults;
use crate::faults::overlap::{Firing, started_party, stopped_party};
use squall_effect::{ClockChange, Effect, Party};
use squall_history::{Event, FaultRef, SimTime};
use squall_scenario::PlannedFault;
use std::{collections::VecDeque, time::Duration};

/// An occurrence of a fault that has started. It may be over.
pub(super) struct Running {
    pub(super) fault: FaultRef,
    pub(super) until: Option<Event>,
    pub(super) planned_end: SimTime,
    ending: Ending,
}

/// The way to end it.
pub(super) enum Ending {
    /// The fault on messages with this number ends.
    Messages(usize),
    /// The remaining effects of the firing apply, and these hosts start.
    Effects(Firing, Vec<Party>),
}

impl Ending {
    pub(super) fn of(
        firing: Firing,
        fault: &PlannedFault,
        effects: &[(Duration, Effect)],
    ) -> Ending {
        let stays_down = fault.fault.written().facts().stays_down;
        let stopped = effects.iter().filter_map(|it| stopped_party(&it.1));
        let mut down = Vec::from_iter(stopped.filter(|_| stays_down));
        down.dedup();
        Ending::Effects(firing, down)
    }
}

impl Faults<'_> {
    /// Remembers a fault that has just started, if anything may end it early.
    /// `own_until` is the event among its arguments, and `duration` the longest that it can last.
    pub(super) fn note_running(
        &mut self,
        fault: &FaultRef,
        own_until: Option<Event>,
        duration: Duration,
        ending: impl FnOnce() -> Ending,
    ) {
        let context = &self.interpreter.context;
        let own_until = own_until.filter(|_| self.steps.exist());
        let until = context.plan.ending_of(&fault.id).or(own_until);
        if until.is_some() || self.steps.may_end(&fault.id) {
            self.running.push(Running {
                fault: fault.clone(),
                until,
                planned_end: context.now() + duration,
                ending: ending(),
            });
        }
    }

    pub(super) fn end_running(&mut self, is_over: impl Fn(&Running) -> bool) {
        for running in Vec::from_iter(self.running.extract_if(.., |it| is_over(it))) {
            match running.ending {
                Ending::Messages(own) => self.end_message_faults(|number, _| number == own),
                Ending::Effects(firing, down) => self.end_effects(firing, &running.fault, down),
            }
            match &*running.fault.kind {
                "load-spike" => self.interpreter.load_factor.end_early(running.planned_end),
                // Each hit has effects of its own.
                "failpoint" => (self.agenda.take_effects_of(&running.fault).into_iter())
                    .for_each(|it| self.perform_action(it)),
                _ => {}
            }
            self.fit_end_to_steps();
        }
    }

    /// Applies the remaining effects of a firing, except those of its further cycles.
    fn end_effects(&mut self, firing: Firing, fault: &FaultRef, mut down: Vec<Party>) {
        self.interpreter.quorum.end_disturbance(firing);
        let context = &self.interpreter.context;
        let is_running = |party: Party| context.machine.is_running(context.host(party));
        let is_healthy =
            |party| is_running(party) && !context.machine.was_signalled(context.host(party));
        let mut rest = VecDeque::from(self.agenda.take_effects(firing));
        while let Some(effect) = rest.pop_front() {
            let victim = stopped_party(&effect).filter(|it| is_healthy(*it));
            let end = match effect {
                Effect::Clock {
                    party,
                    change: ClockChange::Wall(by),
                } => {
                    let change = ClockChange::Wall(-by);
                    Some(Effect::Clock { party, change })
                }
                _ => effect.clone().undo(),
            };
            let is_end = |it: &Effect| {
                Some(it) == end.as_ref() || (victim.is_some() && started_party(it) == victim)
            };
            match rest.iter().position(is_end) {
                Some(index) => _ = rest.remove(index),
                // This is the kill after a signal that has been left out.
                None if victim.is_some() => {}
                None => self.perform(firing, fault, effect),
            }
        }
        for other in &self.running {
            if let Ending::Effects(_, held) = &other.ending {
                down.retain(|it| !held.contains(it));
            }
        }
        for party in down.into_iter().filter(|it| !is_running(*it)) {
            let start = match party {
                Party::Node(node) => Effect::Boot { node },
                Party::Client(client) => Effect::StartClient { client },
            };
            self.perform(firing, fault, start);
        }
    }
}
