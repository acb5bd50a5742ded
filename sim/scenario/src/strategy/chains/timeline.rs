//! Collects the faults of a run, and keeps track of its time and its estimated cost.

use super::{
    allowed::allowed_kinds,
    landings::ActiveLayer,
    policy::{Crashes, Demand, Shape},
};
use crate::{
    faults::{
        self, Fault,
        build::{self, Idle, Kill, Kind, LoseUnsynced, Restart, SendOps, Spike, Stop, TornWrite},
    },
    model::{Aim, DURATION_MAX, Layer, RunBounds, STEP_DUE, Scenario, ScheduledFault, Step, When},
    strategy::pace::Pace,
    target::Target,
    values::Span,
};
use squall_collections::Collect;
use squall_history::{
    Event, NodeId, SeededStream,
    calls::{CallFilter, CallPoint, Callers},
};
use std::{fmt::Display, time::Duration};

/// The factor by which a burst shortens the clients' pauses.
const BURST: u32 = 100;

/// The number of failed writes in a row after which a client leaves a long burst.
const FAILED_WRITES_MAX: u32 = 64;

/// The most executions of a suite in one burst.
const SUITE_BURST: u32 = 3;

/// An event, and the period in which it counts.
#[derive(Clone, Copy)]
struct Awaited {
    event: Event,
    from: Duration,
    to: Duration,
}

/// The contents of a finished [`Timeline`].
pub(super) struct Drawn {
    pub(super) faults: Vec<ScheduledFault>,
    pub(super) aims: Vec<Aim>,
    pub(super) steps: Vec<Step>,
}

/// The start of a fault: a time, or a delay after an event.
#[derive(Clone, Copy)]
pub(super) struct Start {
    awaited: Option<Awaited>,
    count: u32,
    time: Duration,
}

impl Start {
    pub(super) fn at(time: Duration) -> Start {
        Start {
            awaited: None,
            count: 1,
            time,
        }
    }

    /// Returns the time, or the delay after the event.
    pub(super) fn time(self) -> Duration {
        self.time
    }

    /// Waits for the `count`-th occurrence of the event.
    pub(super) fn nth(self, count: u32) -> Start {
        Start { count, ..self }
    }

    /// Returns the number of occurrences that the trigger waits for.
    pub(super) fn count(self) -> u32 {
        self.count
    }

    /// Returns a trigger for the first `event`, in a period that is `longer` than this one's.
    pub(super) fn with_event(self, event: Event, longer: Duration) -> Start {
        let awaited = self.awaited.map(|old| Awaited {
            event,
            from: old.from,
            to: old.to + longer,
        });
        Start { awaited, ..self }.nth(1)
    }

    /// Returns a trigger for the first `event` in the period of this `length` from this time on.
    pub(super) fn within(self, event: Event, length: Duration) -> Start {
        let from = self.time;
        let to = from + length.max(Duration::from_millis(1));
        Start {
            awaited: Some(Awaited { event, from, to }),
            ..Start::at(Duration::ZERO)
        }
    }

    /// Extends the trigger's period by this time.
    pub(super) fn longer(self, time: Duration) -> Start {
        let awaited = self.awaited.map(|old| Awaited {
            to: old.to + time,
            ..old
        });
        Start { awaited, ..self }
    }

    /// Extends the trigger's period back to the start of the run.
    pub(super) fn since_time_zero(self) -> Start {
        let awaited = self.awaited.map(|old| Awaited {
            from: Duration::ZERO,
            ..old
        });
        Start { awaited, ..self }
    }

    pub(super) fn after(self, delay: Duration) -> Start {
        let time = self.time + delay;
        Start { time, ..self }
    }

    fn when(self) -> When {
        let Some(Awaited { event, from, to }) = self.awaited else {
            return When::At(readable(self.time));
        };
        let [delay, min, max] = [self.time, from, to].map(readable);
        When::once(event, self.count, delay, Some(Span { min, max }))
    }
}

/// Returns the event for any call at `point`.
pub(super) fn call(point: CallPoint) -> Event {
    CallFilter::new(point).into_event()
}

/// Returns the event for one node's `calls`.
pub(super) fn call_of(node: u32, mut calls: CallFilter) -> Event {
    calls.on = Some(Callers::Node(NodeId(node)));
    calls.into_event()
}

/// Returns a time as a plan has it: rounded up to a tenth of a millisecond, and within any run.
pub(super) fn readable(time: Duration) -> Duration {
    rounded(time.min(DURATION_MAX))
}

fn rounded(time: Duration) -> Duration {
    Duration::from_micros(time.as_nanos().div_ceil(100_000) as u64 * 100)
}

pub(super) struct Timeline<'p> {
    pub(super) plan: &'p Scenario,
    pub(super) pace: Pace,
    pub(super) nodes: u32,
    pub(super) rng: SeededStream,
    /// The time up to which the run is planned.
    pub(super) now: Duration,
    /// The estimated number of system calls until then.
    pub(super) cost: u64,
    /// The number of writes that clients attempt until then.
    pub(super) writes: u64,
    /// The writes from time 0 until the first rotation, while the run still has to reach that.
    pub(super) rotation: Option<u64>,
    /// The name of the current chain, which becomes part of the names of its targets.
    pub(super) chain: &'static str,
    pub(super) faults: Vec<ScheduledFault>,
    /// The steps, once faults follow each other instead of having times. The last has no fault yet.
    pub(super) steps: Vec<Step>,
    /// The time by which the steps may take longer than `now`.
    pub(super) slack: Duration,
    /// The layers that may land from now on.
    pub(super) layers: Vec<ActiveLayer>,
    pub(super) demand: Demand,
    pub(super) holds_messages: bool,
    /// The kind of fault that the run's chain is named after.
    pub(super) main_kind: Option<&'static str>,
    /// The indexes of the layers' faults.
    pub(super) layered: Vec<usize>,
    /// True if the run has disk errors.
    fails_writes: bool,
    /// The end of the latest burst that has a time.
    pub(super) burst_end: Duration,
    /// The kinds of fault that the run may have.
    allowed: Vec<&'static str>,
    cuts_power: bool,
    aims: Vec<Aim>,
    /// True until the latest aim has its decisive fault.
    pub(super) is_aiming: bool,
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
            writes: 0,
            rotation: None,
            chain: "start",
            faults: Vec::new(),
            steps: Vec::new(),
            slack: Duration::ZERO,
            layers: Vec::new(),
            demand: Demand::Nothing,
            holds_messages: false,
            main_kind: None,
            layered: Vec::new(),
            fails_writes: false,
            burst_end: Duration::ZERO,
            allowed: allowed_kinds(plan),
            cuts_power: plan.swarm_cuts_power(),
            aims: Vec::new(),
            is_aiming: false,
        }
    }

    /// Adopts all of a shape but its layers, which begin once the service works.
    pub(super) fn adopt(&mut self, shape: &Shape) {
        self.chain = shape.chain.name();
        self.demand = shape.demand;
        self.main_kind = shape.chain.needs();
        self.holds_messages = shape.holds_messages;
        self.fails_writes = shape.has(Layer::DiskErrors);
        if shape.crashes == Crashes::Never {
            self.allowed
                .retain(|name| ![Kill::NAME, Restart::NAME, Stop::NAME].contains(name));
        }
        if shape.crashes != Crashes::Any {
            self.cuts_power = false;
            self.allowed
                .retain(|name| ![LoseUnsynced::NAME, TornWrite::NAME].contains(name));
        }
    }

    pub(super) fn cuts_power(&self) -> bool {
        self.cuts_power
    }

    /// States the purpose of the next fault, apart from changes of load. See [`Aim::parts`].
    pub(super) fn aim(&mut self, parts: &[&str]) {
        let mut parts = Vec::from_iter(parts.iter().map(|part| part.to_string()));
        let is_large = self.pace.value_size > 0;
        let is_pinned = self.plan.client_options.sticky.is_some();
        // A place that was tried under one load is worth trying under another.
        let kinds = self
            .plan
            .workloads
            .iter()
            .map(|workload| workload.kind())
            .collect_set();
        let load = format!("{kinds:?}, large {is_large}, pinned {is_pinned}");
        parts.insert(1, format!("{} nodes, {load}", self.nodes));
        self.aims.push(Aim {
            parts,
            trigger: None,
        });
        self.is_aiming = true;
    }

    /// States the purpose of a layer's fault, and leaves the backbone's latest aim open.
    pub(super) fn aim_aside(&mut self, parts: &[&str]) {
        self.aim(parts);
        self.aims.rotate_right(1);
        self.is_aiming = false;
    }

    /// Like [`aim`](Self::aim), for a variant of the current chain. Each counts as a place.
    pub(super) fn aim_at_variant(&mut self, variant: &str, detail: impl Display) {
        self.aim(&[&format!("{}: {variant}", self.chain), &detail.to_string()]);
    }

    /// Returns whether an aim of this run starts with `place`.
    pub(super) fn has_aimed_at(&self, place: &str) -> bool {
        self.aims.iter().any(|aim| aim.parts[0] == place)
    }

    pub(super) fn allows(&self, kind: &str) -> bool {
        self.allowed.contains(&kind)
    }

    /// Adds a fault, unless the swarm or the system excludes its kind.
    pub(super) fn add(&mut self, start: Start, fault: Box<dyn Fault>) {
        if self.allows(fault.kind()) {
            if !self.steps.is_empty() {
                self.step(Duration::ZERO);
            }
            let mut fault = build::with_times(fault, readable);
            let when = start.when();
            if !self.cuts_power {
                fault = build::without_power_loss(fault);
            }
            let is_load = [Spike::NAME, Idle::NAME, SendOps::NAME].contains(&fault.kind());
            if let Some(aim) = self.aims.last_mut().filter(|_| self.is_aiming && !is_load) {
                aim.parts.push(format!("{} {}", fault.kind(), fault.need()));
                aim.trigger = when.call_filter();
                self.is_aiming = false;
            }
            let id = self.close_step(fault.kind());
            let when = match id {
                Some(_) => When::once(STEP_DUE, 1, Duration::ZERO, None),
                None => when,
            };
            self.faults
                .push(ScheduledFault::new(id.as_deref(), when, fault));
        }
    }

    pub(super) fn add_now(&mut self, fault: Box<dyn Fault>) {
        self.add(self.here(), fault);
    }

    /// Names the targets of the latest fault, and returns the target that refers to them.
    pub(super) fn name_targets(&mut self) -> Target {
        let name = format!("{}-{}", self.chain, self.faults.len());
        if let Some(last) = self.faults.last_mut() {
            last.bind = Some(name.clone());
        }
        Target::bound(&name)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.faults.is_empty()
    }

    pub(super) fn here(&self) -> Start {
        Start::at(self.now)
    }

    /// Returns a trigger for the first `event` in the period of this `length` from now on.
    pub(super) fn on(&self, event: Event, length: Duration) -> Start {
        self.between(event, self.now, self.now + length)
    }

    /// Returns a trigger for the first `event` between two times.
    pub(super) fn between(&self, event: Event, from: Duration, to: Duration) -> Start {
        Start::at(from).within(event, to.saturating_sub(from))
    }

    pub(super) fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        self.rng.pick(choices).clone()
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

    /// Lets time pass under the normal load, without a fault.
    pub(super) fn delay(&mut self, time: Duration) {
        self.delay_step(time);
        self.pass(time);
    }

    pub(super) fn pass(&mut self, time: Duration) {
        self.charge(time, self.pace.think);
        self.cost += (time.as_secs_f64() * self.pace.second_cost as f64) as u64;
        self.now = rounded(self.now + time);
    }

    /// Lets time pass without load.
    pub(super) fn rest(&mut self, time: Duration) {
        let cost = self.cost;
        let writes = self.writes;
        self.add_now(faults::idle(time));
        self.wait(time);
        if self.allows(Idle::NAME) {
            self.cost = cost + (time.as_secs_f64() * self.pace.second_cost as f64) as u64;
            self.writes = writes;
        }
    }

    fn charge(&mut self, time: Duration, think: Duration) {
        let rounds = time.div_duration_f64(self.pace.operation + think);
        let operations = rounds * f64::from(self.plan.clients());
        self.writes += (rounds * self.pace.writers) as u64;
        self.cost += (operations * self.pace.operation_cost as f64) as u64;
    }

    fn burst_think(&self) -> Duration {
        self.pace.think / if self.allows(Spike::NAME) { BURST } else { 1 }
    }

    /// Makes the clients send as fast as they can.
    pub(super) fn burst(&mut self, start: Start, mut length: Duration) {
        if self.pace.is_suite {
            length = length.min(self.pace.operation * SUITE_BURST);
        }
        // A program's errors return much sooner than its writes, and would multiply the cost.
        let is_costly = self.plan.system_file().is_some()
            && self.plan.command_clients().is_empty()
            && (length >= self.pace.operation * FAILED_WRITES_MAX
                || self.fails_writes
                || self.chain == "disk-error");
        if start.awaited.is_none() {
            self.burst_end = self.burst_end.max(start.time + length);
        }
        let spike = if is_costly {
            build::rush(BURST, FAILED_WRITES_MAX.into(), length)
        } else {
            faults::load(BURST, length)
        };
        self.add(start, spike);
        self.charge(length, self.burst_think());
    }

    /// Makes clients write or read through these nodes, or through any if they cannot choose.
    pub(super) fn send(&mut self, is_write: bool, through: &Target, count: u32) {
        let clients = self.plan.senders(is_write).len() as u32;
        if clients == 0 || self.plan.client_options.sticky.is_some() {
            return self.burst(self.here(), self.pace.operation * count.min(3));
        }
        let nodes = if *through == Target::All {
            self.nodes
        } else {
            1
        };
        self.cost += self.pace.operation_cost * u64::from((count * nodes).min(clients));
        self.add_now(build::send(is_write, through, count.min(clients)));
    }

    /// Returns the length of a burst with this many writes.
    pub(super) fn time_for(&self, mut writes: u64) -> Duration {
        if !self.plan.command_clients().is_empty() {
            writes = writes.min(self.pace.budget(self.nodes) / self.pace.operation_cost);
        }
        if self.pace.is_suite {
            writes = writes.min(SUITE_BURST.into());
        }
        let round = self.pace.operation + self.burst_think();
        let rounds = (writes as f64 / self.pace.writers).max(2.0);
        let seconds = round.as_secs_f64() * rounds;
        Duration::from_secs_f64(seconds.min(self.plan.duration.as_secs_f64()))
    }

    /// Lets time pass in a burst.
    pub(super) fn rush(&mut self, length: Duration) {
        self.burst(self.here(), length);
        self.wait(length);
    }

    /// Lets time pass in a burst whose clients do not wait for responses, until one node has
    /// received about this many writes or `limit` has passed.
    pub(super) fn flood(&mut self, writes: u64, limit: Duration) {
        if !self.plan.command_clients().is_empty() {
            return self.rush(limit);
        }
        // The time must suffice to connect and to send.
        let timeout = (self.plan.cluster.network.latency.0.max * 5).max(Duration::from_millis(1));
        let round = timeout + self.burst_think();
        // If the other nodes forward requests, few clients are at this one.
        let rounds = writes as f64 / self.pace.writers * f64::from(self.nodes);
        let length = round.mul_f64(rounds).min(limit);
        self.add_now(build::flood(timeout, length));
        let requests = length.div_duration_f64(round) * f64::from(self.plan.clients());
        // Each abandoned request also costs a connection.
        self.cost += requests as u64 * self.pace.operation_cost;
        self.wait(length);
    }

    /// Returns the cost so far, relative to a typical run. Its start and its end take a third of that.
    pub(super) fn relative_cost(&self) -> f64 {
        (1.0 + 2.0 * self.cost as f64 / self.pace.budget(self.nodes) as f64) / 3.0
    }

    /// Returns the faults that fit into a run that ends at `end`, their aims and their steps.
    pub(super) fn finish(mut self, end: Duration) -> Drawn {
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
        Drawn {
            faults: self.faults,
            aims: self.aims,
            steps: self.steps,
        }
    }
}
