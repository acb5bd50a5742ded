//! The strategy of `swarm.aimed`, which draws sequences of faults that follow events.
//!
//! Most bugs in a replicated service need a second fault while a node is still handling the first:
//! a crash just after it has voted, truncated its log or installed a snapshot. Faults that are
//! placed by the clock rarely hit such a moment. A sequence does so on purpose:
//!
//! ```text
//!   isolate the leader ──log-truncated──► cut the subject's power ──node-restarted──► pause it
//! ```
//!
//! Rare events and failpoints are hard to provoke, so each seed also sets *traps*: faults that wait
//! for one of them during the whole run. One seed in four also degrades all links or disks
//! throughout.
//!
//! A sequence consists of ordinary faults with `when` triggers, so plans need nothing new.
//!
//! Most runs are short, and long ones get a lighter load: otherwise a tenth of the runs would use
//! half of the CPU time. Scenarios with different kinds of workload draw different faults from one
//! seed, so that a sweep does not repeat each sequence. The weights are tuned with `squall score`.

mod events;
mod strike;
#[cfg(test)]
mod tests;

use super::Strategy;
use crate::{
    faults::{self, Strike},
    language::default_arguments,
    model::{Aimed, Scenario, ScheduledFault, Trigger, When},
    strategy::Draft,
    target::{PlannedTarget, Target},
    values::{Span, span},
};
use squall_history::{Event, EventSubject, SeededStream, stream};
use std::time::Duration;
use strike::{Position::*, Strikes};

pub(super) struct AimedSequences;

impl Strategy for AimedSequences {
    fn applies(&self, scenario: &Scenario) -> bool {
        scenario.swarm.is_some() && scenario.swarm_shape.aimed.is_some()
    }

    /// Mixes in the kinds of workload. Otherwise all the scenarios of a sweep would draw the same
    /// faults for a seed, and make their long runs together.
    fn mix_seed(&self, scenario: &Scenario, seed: u64) -> u64 {
        let kinds = Vec::from_iter(scenario.workloads.iter().map(|workload| workload.kind()));
        stream(seed, &format!("swarm of {}", kinds.join(" "))).bits()
    }

    fn draw_faults(&self, draft: &mut Draft<'_>) {
        if !draft.is_focused {
            draft.add_sequences(&draw(&draft.plan, draft.seed, draft.nodes, draft.room()));
        }
    }
}

/// Returns at most `limit` faults: the sequences for one seed, in a cluster of `nodes` nodes.
fn draw(plan: &Scenario, seed: u64, nodes: u32, limit: usize) -> Vec<ScheduledFault> {
    let Some(aimed) = &plan.swarm_shape.aimed else {
        return vec![];
    };
    let mut rng = stream(seed, "swarm aimed");
    let strikes = Strikes::new(plan, nodes, &mut rng);
    let mut events = plan.possible_events();
    events.retain(|event| aimed.events.0.is_empty() || aimed.events.0.contains(event));
    if aimed.events.0.is_empty() && !plan.profile.capabilities.leaders {
        events.retain(|event| *event != Event::LeaderChanged);
    }
    // This event must be named, so that the seeds of swarms that predate it keep their plans.
    if aimed.events.0.is_empty() && !plan.declares(Event::MemberPromoted) {
        events.retain(|event| *event != Event::MemberPromoted);
    }
    let planner = Planner {
        plan,
        aimed,
        strikes,
        events,
    };
    // Leave time for the first election, and for the last sequence to have an effect.
    let margin = (planner.failover() * 2 / 3).min(plan.duration / 4);
    let mut start = span(margin, margin * 2).draw(&mut rng);
    let mut all = planner.traps(margin, &mut stream(seed, "swarm traps"));
    if rng.ratio(1, 4) {
        let length = plan.duration - margin;
        let fault = planner.strikes.draw_degradation(&mut rng, length);
        all.extend(fault.map(|fault| ScheduledFault::new(None, When::At(margin), fault)));
    }
    all.truncate(limit);
    let every = if aimed.every == default_arguments::<Aimed>().every {
        plan.stretch_span(aimed.every.0)
    } else {
        aimed.every.0
    };
    for number in 1.. {
        let mut own = stream(seed, &format!("swarm chain {number}"));
        let sequence = planner.sequence(number, start, &mut own);
        if start >= plan.duration - margin || all.len() + sequence.len() > limit {
            break;
        }
        all.extend(sequence);
        start += every.draw(&mut rng);
    }
    all
}

struct Planner<'p> {
    plan: &'p Scenario,
    aimed: &'p Aimed,
    strikes: Strikes<'p>,
    /// The events that may trigger a fault.
    events: Vec<Event>,
}

impl Planner<'_> {
    /// Draws faults that wait for an event or a failpoint from `start` until the end of the run.
    fn traps(&self, start: Duration, rng: &mut SeededStream) -> Vec<ScheduledFault> {
        let mut all = Vec::new();
        let last = self.plan.duration - start;
        for _ in 0..*rng.pick(&[0, 0, 1, 1, 2, 3]) {
            let at = span(start, (start + last) / 2).draw(rng);
            let target = self.target(When::At(at), None, rng);
            let armed = Span::fixed(self.plan.duration - at);
            let strike = faults::draw_armed(rng, &self.strikes.context, &target, armed);
            all.extend(strike.map(|strike| ScheduledFault::new(None, When::At(at), strike.fault)));
        }
        let custom = self.events.iter().filter(|event| !event.is_core());
        let custom = custom.count() as u64;
        for event in &self.events {
            let odds = events::trap_odds(*event, custom);
            if !rng.ratio(odds.chances, odds.total) {
                continue;
            }
            let mut when = self.trigger(*event, 1, start, self.plan.duration, rng);
            for position in *rng.pick(&[&[Last][..], &[Last], &[Middle, Last]]) {
                let target = self.target(when, None, rng);
                let strike = self.strikes.draw(rng, target, subject(when), *position);
                all.extend(strike.map(|strike| ScheduledFault::new(None, when, strike.fault)));
                when = self.soon_after(when, rng);
            }
        }
        all
    }

    /// Draws the sequence that starts at `start`.
    fn sequence(
        &self,
        number: u32,
        start: Duration,
        rng: &mut SeededStream,
    ) -> Vec<ScheduledFault> {
        let length = rng.in_range(self.aimed.length.min.into()..=self.aimed.length.max.into());
        let mut sequence: Vec<ScheduledFault> = Vec::new();
        let mut causes = Vec::new();
        for position in 1..=length {
            let when = match sequence.last() {
                None => self.first_start(start, rng),
                Some(last) => self.next_start(&sequence, last.when, &causes, start, rng),
            };
            // Like the labels of streams, this name is part of each seed's plan.
            let name = format!("chain-{number}-{}", position - 1);
            let previous = sequence
                .last()
                .filter(|last| !faults::targets(&*last.fault).is_empty());
            let target = self.target(when, previous.map(|_| name.as_str()), rng);
            let position = match sequence.len() {
                0 => First,
                _ if position < length => Middle,
                _ => Last,
            };
            let Some(Strike { fault, target }) =
                self.strikes.draw(rng, target, subject(when), position)
            else {
                continue;
            };
            if let (Some(Target::Chosen(PlannedTarget::Bound(_))), Some(last)) =
                (&target, sequence.last_mut())
            {
                last.bind = Some(name);
            }
            let kind = faults::find(fault.kind()).expect("a swarm draws only registered kinds");
            causes = kind.aim.events(target.as_ref());
            sequence.push(ScheduledFault::new(None, when, fault));
        }
        sequence
    }

    /// Draws the start of a sequence's first fault: a time, or an event that needs no fault.
    fn first_start(&self, start: Duration, rng: &mut SeededStream) -> When {
        let mut spontaneous = self.events.clone();
        spontaneous.retain(|event| events::needs_no_fault(*event));
        if spontaneous.is_empty() || rng.ratio(3, 4) {
            return When::At(start);
        }
        let end = start + self.failover() * 2;
        self.trigger(*rng.pick(&spontaneous), 1, start, end, rng)
    }

    /// Draws the start of the next fault of `sequence`, whose last fault starts at `last` and may
    /// cause the events `causes`.
    fn next_start(
        &self,
        sequence: &[ScheduledFault],
        last: When,
        causes: &[Event],
        start: Duration,
        rng: &mut SeededStream,
    ) -> When {
        let mut events = causes.to_vec();
        events.retain(|event| self.events.contains(event));
        if rng.ratio(1, 8) {
            events.clone_from(&self.events);
        }
        if events.is_empty() || rng.ratio(1, 4) {
            return self.soon_after(last, rng);
        }
        let event = *rng.pick(&events);
        // Earlier faults of the sequence use up earlier occurrences of the event.
        let counts = sequence.iter().filter_map(|fault| match fault.when {
            When::On(trigger) if trigger.event == event => Some(trigger.count),
            _ => None,
        });
        let count = counts.max().unwrap_or(0) + 1;
        let end = start + self.failover() * (2 + 2 * sequence.len() as u32);
        self.trigger(event, count, start, end, rng)
    }

    fn failover(&self) -> Duration {
        self.strikes.context.failover
    }

    /// Returns a trigger that counts occurrences of `event` between `start` and `end`.
    fn trigger(
        &self,
        event: Event,
        count: u32,
        start: Duration,
        end: Duration,
        rng: &mut SeededStream,
    ) -> When {
        let end = end.min(self.plan.duration);
        let after = self.delay(rng).min(end.saturating_sub(start) / 2);
        When::On(Trigger {
            event,
            count,
            after: Span::fixed(after),
            repeat: *rng.pick(&[1, 1, 1, 2, 4]),
            within: Some(span(start, end)),
        })
    }

    /// Draws a delay on the scale of one step of a node, one disk sync, one round trip or one
    /// election.
    fn delay(&self, rng: &mut SeededStream) -> Duration {
        let cluster = &self.plan.cluster;
        let sync = cluster.disk.sync.0.max;
        let trip = cluster.network.latency.0.max * 2;
        let scales = [
            Duration::ZERO,
            Duration::ZERO,
            sync,
            sync * 3,
            sync + trip,
            (sync + trip) * 3,
            self.failover() / 3,
        ];
        span(Duration::ZERO, *rng.pick(&scales)).draw(rng)
    }

    /// Returns a start that follows `last` after a short delay, so that two faults overlap.
    fn soon_after(&self, last: When, rng: &mut SeededStream) -> When {
        let delay = if rng.ratio(1, 2) {
            self.delay(rng)
        } else {
            span(Duration::ZERO, self.failover()).draw(rng)
        };
        let delay = delay.min(self.plan.duration.saturating_sub(last.earliest()) / 2);
        let When::On(trigger) = last else {
            return When::At(last.earliest() + delay);
        };
        let after = Span::fixed(trigger.after.min + delay);
        When::On(Trigger { after, ..trigger })
    }

    /// Draws the target of a fault that starts at `when`. `previous` is the name for the previous
    /// fault's targets, if it has any.
    fn target(&self, when: When, previous: Option<&str>, rng: &mut SeededStream) -> Target {
        let (leader, follower) = if self.plan.profile.capabilities.leaders {
            (Target::LEADER, Target::OneFollower)
        } else {
            (Target::One, Target::One)
        };
        let mut choices = vec![(leader, 6), (follower, 3)];
        choices.extend([(Target::All, 1), (Target::Minority, 1)]);
        choices.extend(previous.map(|name| (Target::bound(name), 20)));
        choices.extend(subject(when).map(|subject| match subject {
            EventSubject::Node => (Target::SUBJECT, 44),
            EventSubject::Client => (Target::SUBJECT, 8),
        }));
        faults::pick_weighted(rng, &choices).clone()
    }
}

/// Returns the kind of host that the triggering event is about.
fn subject(when: When) -> Option<EventSubject> {
    match when {
        When::On(trigger) => trigger.event.subject(),
        _ => None,
    }
}
