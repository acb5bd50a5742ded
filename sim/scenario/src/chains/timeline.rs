//! Collects the faults of a run, and keeps track of its time and its estimated cost.

use super::{allowed::allows, pace::Pace};
use crate::{
    model::{RunBounds, Scenario, ScheduledFault, When},
    snippet,
    values::format_duration,
};
use squall_history::SeededStream;
use std::{fmt, time::Duration};

/// The factor by which a burst shortens the clients' pauses.
const BURST: u32 = 100;

/// The start of a fault: a time, or a delay after an event.
#[derive(Clone)]
pub(super) struct Start {
    /// The event's name and filters, and the period in which it counts.
    event: Option<(String, Duration, Duration)>,
    time: Duration,
}

impl Start {
    /// Returns a trigger for another event, in a period that is `longer` than this one's.
    pub(super) fn with_event(&self, event: String, longer: Duration) -> Start {
        let event = self
            .event
            .as_ref()
            .map(|(_, from, to)| (event, *from, *to + longer));
        Start { event, ..*self }
    }

    /// Extends the trigger's period back to the start of the run.
    pub(super) fn since_time_zero(self) -> Start {
        Start {
            event: self.event.map(|(event, _, to)| (event, Duration::ZERO, to)),
            ..self
        }
    }

    pub(super) fn after(&self, delay: Duration) -> Start {
        Start {
            time: self.time + delay,
            ..self.clone()
        }
    }
}

impl fmt::Display for Start {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let time = text(self.time);
        let Some((event, from, to)) = &self.event else {
            return write!(f, "at: {time}");
        };
        let (from, to) = (text(*from), text(*to));
        write!(
            f,
            "when: {{ event: {event}, after: {time} }}, within: {from}..{to}"
        )
    }
}

/// Formats a time for a scenario, rounded up to a tenth of a millisecond.
pub(super) fn text(time: Duration) -> String {
    format_duration(rounded(time.min(crate::model::DURATION_MAX)))
}

fn rounded(time: Duration) -> Duration {
    Duration::from_micros(time.as_nanos().div_ceil(100_000) as u64 * 100)
}

/// Adds a fault, which is given as its kind and a format string for its arguments.
macro_rules! fault {
    ($timeline:expr, $start:expr, $kind:expr, $($arguments:tt)+) => {{
        let (start, arguments) = ($start.clone(), format!($($arguments)+));
        $timeline.add(&start, $kind, &arguments)
    }};
}
pub(super) use fault;

pub(super) struct Timeline<'p> {
    pub(super) plan: &'p Scenario,
    pub(super) pace: Pace,
    pub(super) nodes: u32,
    pub(super) rng: SeededStream,
    /// The time up to which the run is planned.
    pub(super) now: Duration,
    /// The estimated number of system calls until then.
    pub(super) cost: u64,
    chain: &'static str,
    faults: Vec<ScheduledFault>,
}

impl<'p> Timeline<'p> {
    pub(super) fn new(plan: &'p Scenario, pace: Pace, nodes: u32, rng: SeededStream) -> Self {
        let now = pace.startup * 5 / 4 + pace.failover / 2;
        Timeline {
            plan,
            pace,
            nodes,
            rng,
            now,
            cost: 0,
            chain: "start",
            faults: Vec::new(),
        }
    }

    /// Starts a chain, whose name becomes part of the names of its targets.
    pub(super) fn begin(&mut self, chain: &'static str) {
        self.chain = chain;
    }

    pub(super) fn allows(&self, kind: &str) -> bool {
        allows(self.plan, kind)
    }

    /// Adds a fault, unless the swarm or the system excludes its kind.
    pub(super) fn add(&mut self, start: &Start, kind: &'static str, arguments: &str) {
        if self.allows(kind) {
            self.faults.push(snippet::fault(
                self.plan,
                &start.to_string(),
                kind,
                arguments,
            ));
        }
    }

    /// Names the targets of the latest fault, and returns the target that refers to them.
    pub(super) fn name_targets(&mut self) -> String {
        let name = format!("{}-{}", self.chain, self.faults.len());
        if let Some(last) = self.faults.last_mut() {
            last.bind = Some(name.clone());
        }
        format!("{{ as: {name} }}")
    }

    pub(super) fn is_empty(&self) -> bool {
        self.faults.is_empty()
    }

    pub(super) fn here(&self) -> Start {
        Self::at(self.now)
    }

    pub(super) fn at(time: Duration) -> Start {
        Start { event: None, time }
    }

    /// Returns a trigger for the first `event` in the period of this `length` from now on.
    pub(super) fn on(&self, event: &str, length: Duration) -> Start {
        let end = self.now + length.max(Duration::from_millis(1));
        Start {
            event: Some((event.to_string(), self.now, end)),
            time: Duration::ZERO,
        }
    }

    pub(super) fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        *self.rng.pick(choices)
    }

    pub(super) fn one_in(&mut self, count: u64) -> bool {
        self.rng.ratio(1, count)
    }

    /// Draws a time between `low` and `high` percent of the time of a failover.
    pub(super) fn failovers(&mut self, low: u32, high: u32) -> Duration {
        let unit = self.pace.failover / 100;
        self.rng.duration(unit * low, unit * high)
    }

    /// Draws a time between that of `low` and that of `high` consecutive operations.
    pub(super) fn operations(&mut self, low: u32, high: u32) -> Duration {
        self.rng
            .duration(self.pace.operation * low, self.pace.operation * high)
    }

    /// Lets time pass under the normal load.
    pub(super) fn wait(&mut self, time: Duration) {
        self.charge(time, self.pace.think);
        self.cost += (time.as_secs_f64() * self.pace.second_cost as f64) as u64;
        self.now = rounded(self.now + time);
    }

    /// Lets time pass without load.
    pub(super) fn rest(&mut self, time: Duration) {
        let cost = self.cost;
        fault!(self, self.here(), "load-idle", "for: {}", text(time));
        self.wait(time);
        if self.allows("load-idle") {
            self.cost = cost + (time.as_secs_f64() * self.pace.second_cost as f64) as u64;
        }
    }

    fn charge(&mut self, time: Duration, think: Duration) {
        let operations =
            time.div_duration_f64(self.pace.operation + think) * f64::from(self.plan.clients());
        self.cost += (operations * self.pace.operation_cost as f64) as u64;
    }

    fn burst_think(&self) -> Duration {
        self.pace.think / if self.allows("load-spike") { BURST } else { 1 }
    }

    /// Makes the clients send as fast as they can.
    pub(super) fn burst(&mut self, start: &Start, length: Duration) {
        fault!(
            self,
            start,
            "load-spike",
            "times: {BURST}, for: {}",
            text(length)
        );
        self.charge(length, self.burst_think());
    }

    /// Returns the length of a burst with this many writes.
    pub(super) fn time_for(&self, mut writes: u64) -> Duration {
        if !self.plan.command_clients().is_empty() {
            writes = writes.min(self.pace.budget(self.nodes) / self.pace.operation_cost);
        }
        let round = self.pace.operation + self.burst_think();
        let rounds = (writes as f64 / self.pace.writers).max(2.0);
        Duration::from_secs_f64(
            (round.as_secs_f64() * rounds).min(self.plan.duration.as_secs_f64()),
        )
    }

    /// Lets time pass in a burst.
    pub(super) fn rush(&mut self, length: Duration) {
        self.burst(&self.here(), length);
        self.wait(length);
    }

    /// Returns the faults that fit into a run that ends at `end`.
    pub(super) fn finish(mut self, end: Duration) -> Vec<ScheduledFault> {
        let bounds = RunBounds {
            clients: Some(self.plan.clients()),
            end: Some(end),
        };
        self.faults.retain_mut(|entry| {
            if let When::On(trigger) = &mut entry.when
                && let Some(within) = &mut trigger.within
            {
                within.max = within.max.min(end);
            }
            entry.bounds_error(bounds).is_none() && entry.fault.least_nodes() <= self.nodes
        });
        self.faults
    }
}
