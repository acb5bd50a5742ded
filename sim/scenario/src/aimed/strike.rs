//! Draws one fault of a chain: its kind, and arguments that fit its target and the cluster's
//! timeouts.

use crate::{
    Failpoint,
    faults::{self, Fault, FaultKind},
    language::Part,
    model::Scenario,
    reachability::is_sharded,
    target::{PlannedTarget, Target},
    values::Span,
};
use squall_history::{EventSubject, SeededStream};
use std::time::Duration;

/// The number of faults to draw before giving up on finding one that fits a target.
const ATTEMPTS: usize = 50;

/// A fault of a chain.
pub(super) struct Strike {
    pub(super) fault: Box<dyn Fault>,
    /// The fault's target, unless its kind has none.
    pub(super) target: Option<Target>,
}

/// The faults that one seed's chains are made of.
pub(super) struct Strikes<'p> {
    plan: &'p Scenario,
    nodes: u32,
    /// The swarm's fault kinds, each with the factor by which this seed favours it. A seed that
    /// nearly omits a kind, such as `kill`, finds the bugs that this kind would hide.
    kinds: Vec<(&'static FaultKind, u64)>,
    failpoints: Vec<Failpoint>,
}

/// The position of a fault in its chain.
#[derive(Clone, Copy)]
pub(super) enum Position {
    First,
    Middle,
    Last,
}

/// Returns the relative frequency of a fault kind at a position. A chain tends to start with an
/// outage, and to end with a crash, which reveals whatever the node failed to save.
fn weight(kind: &FaultKind, position: Position) -> u64 {
    let weights = match kind.name {
        "partition" => [60, 36, 30],
        "kill" => [30, 30, 110],
        "failpoint" => [20, 30, 10],
        "move-shard" => [30, 12, 4],
        "pause" => [12, 12, 8],
        "disk-io-error" => [16, 24, 8],
        "transfer-leader" => [16, 20, 24],
        "disk-torn-write" => [6, 6, 16],
        "grow" | "shrink" => [8, 3, 2],
        "disk-full" => [8, 6, 3],
        "compact" | "snapshot" | "reset-connections" | "disk-slow" | "clock-jump" => [4, 4, 3],
        "duplicate" | "delay" | "bandwidth" | "replace" | "stop" | "cancel" => [3, 2, 1],
        _ => [1, 1, 1],
    };
    weights[position as usize]
}

/// Draws one of `choices` with a probability proportional to its weight.
pub(super) fn pick_weighted<'c, T>(rng: &mut SeededStream, choices: &'c [(T, u64)]) -> &'c T {
    let mut left = rng.below(choices.iter().map(|(_, weight)| weight).sum());
    for (choice, weight) in choices {
        match left.checked_sub(*weight) {
            Some(rest) => left = rest,
            None => return choice,
        }
    }
    unreachable!("a number below the total weight must select a choice")
}

impl<'p> Strikes<'p> {
    pub(super) fn new(plan: &'p Scenario, nodes: u32, rng: &mut SeededStream) -> Strikes<'p> {
        let swarm = plan.swarm.iter();
        let kinds = swarm
            .flat_map(|swarm| [swarm.candidates(), swarm.additions()].concat())
            .filter(|kind| plan.why_not_drawn(kind).is_none())
            .map(|kind| (kind, *rng.pick(&[1, 10, 10, 10, 30, 100])))
            .collect();
        let aimed = plan.swarm_shape.aimed.iter();
        let mut failpoints: Vec<Failpoint> = aimed
            .flat_map(|aimed| &aimed.failpoints.0)
            .map(|point| point.0)
            .collect();
        if failpoints.is_empty() {
            let all = plan.service.failpoints.iter();
            failpoints.extend(all.filter(|point| !point.only_moves || is_sharded(plan)));
        }
        Strikes {
            plan,
            nodes,
            kinds,
            failpoints,
        }
    }

    /// Returns the longest time that the cluster normally needs to replace its leader.
    pub(super) fn failover(&self) -> Duration {
        let cluster = &self.plan.cluster;
        cluster.election_timeout.0.max * if cluster.prompt_elections { 1 } else { 2 }
    }

    /// Draws a fault on `target`. `subject` is the kind of host that the triggering event is about.
    /// Returns `None` if no kind of the swarm fits the target.
    pub(super) fn draw(
        &self,
        rng: &mut SeededStream,
        target: Target,
        subject: Option<EventSubject>,
        position: Position,
    ) -> Option<Strike> {
        let at_client = target == Target::SUBJECT && subject == Some(EventSubject::Client);
        let kinds = self.kinds.iter();
        let choices: Vec<_> = kinds
            .map(|(kind, factor)| (*kind, factor * weight(kind, position)))
            .collect();
        if choices.is_empty() {
            return None;
        }
        (0..ATTEMPTS).find_map(|_| {
            let kind = *pick_weighted(rng, &choices);
            let strike = (0..4).find_map(|_| self.draw_kind(rng, kind, &target))?;
            let fault = &strike.fault;
            let fits_client = fault.takes_clients() && kind.name != "partition";
            (fault.least_nodes() <= self.nodes && (fits_client || !at_client)).then_some(strike)
        })
    }

    /// Draws a fault of this kind, and replaces its target and its durations.
    fn draw_kind(
        &self,
        rng: &mut SeededStream,
        kind: &FaultKind,
        target: &Target,
    ) -> Option<Strike> {
        let spares_quorum = matches!(kind.name, "partition" | "wipe" | "shrink" | "replace");
        if spares_quorum && *target == Target::All {
            return None;
        }
        let is_built_in = self.plan.binary.is_none();
        let on_target = |fault| {
            Some(Strike {
                fault,
                target: Some(target.clone()),
            })
        };
        match kind.name {
            "failpoint" => {
                let armed = Span {
                    min: self.failover() * 2,
                    max: self.failover() * 4,
                };
                return self.draw_failpoint(rng, target, armed);
            }
            "partition" if self.nodes > 3 && *target != Target::Minority && rng.ratio(1, 3) => {
                return on_target(faults::with_other_node(
                    target.clone(),
                    self.outage(rng, true),
                ));
            }
            "grow" if is_built_in && rng.ratio(1, 3) => {
                return Some(Strike {
                    fault: faults::draw_learner(),
                    target: None,
                });
            }
            "shrink" if self.uses("replace") && rng.ratio(1, 3) => {
                return on_target(faults::draw_returning_member(rng, target.clone()));
            }
            _ => {}
        }
        let mut fault = (kind.draw)(rng, &self.plan.service);
        let mut has_duration = false;
        (*fault).parts(&mut |key, _| has_duration |= key == "for");
        // If the fault has its own duration, keep the restart delay short.
        let outage = self.outage(rng, *target != Target::All);
        let downtime = if has_duration {
            self.outage(rng, false)
        } else {
            outage
        };
        let is_earlier_target = matches!(target, Target::Chosen(PlannedTarget::Bound(_)));
        let (mut aimed, mut restarts, once) = (None, false, rng.ratio(3, 4));
        (*fault).parts(&mut |key, part| match (key, part) {
            // The leader cannot be its own successor, so only aim at an earlier fault's target.
            ("to", _) if kind.name == "transfer-leader" && !is_earlier_target => {}
            (_, Part::Target(old)) if aimed.is_none() => {
                aimed = Some(std::mem::replace(old, target.clone()))
            }
            (_, Part::Target(other)) if !self.plan.service.gives.leaders => *other = Target::One,
            ("for", Part::Span(span)) => *span = outage,
            ("restart_after", Part::Span(span)) => (*span, restarts) = (downtime, true),
            ("once", Part::Flag(flag)) => *flag = once,
            _ => {}
        });
        let stays_down = matches!(kind.name, "kill" | "stop") && !restarts;
        let misses = kind.name == "partition" && aimed.is_none();
        let was_for_clients = aimed.as_ref().is_some_and(Target::includes_clients);
        (!stays_down && !misses && !was_for_clients && fault.is_sound()).then(|| Strike {
            fault,
            target: aimed.map(|_| target.clone()),
        })
    }

    /// Draws a fault that degrades all links or disks for `duration`, if the swarm has such a kind.
    pub(super) fn draw_degradation(
        &self,
        rng: &mut SeededStream,
        duration: Duration,
    ) -> Option<Box<dyn Fault>> {
        let name = *rng.pick(&[
            "duplicate",
            "duplicate",
            "bandwidth",
            "reorder",
            "delay",
            "loss",
            "disk-slow",
        ]);
        let (kind, _) = self.kinds.iter().find(|(kind, _)| kind.name == name)?;
        let mut fault = (0..4)
            .find_map(|_| self.draw_kind(rng, kind, &Target::All))?
            .fault;
        (*fault).parts(&mut |key, part| {
            if let ("for", Part::Span(span)) = (key, part) {
                *span = Span::fixed(duration);
            }
        });
        Some(fault)
    }

    fn uses(&self, kind: &str) -> bool {
        self.kinds.iter().any(|(known, _)| known.name == kind)
    }

    /// Draws a fault that arms a failpoint for the time `armed`, if the swarm has failpoints.
    pub(super) fn draw_failpoint(
        &self,
        rng: &mut SeededStream,
        target: &Target,
        armed: Span,
    ) -> Option<Strike> {
        if self.failpoints.is_empty() || !self.uses("failpoint") {
            return None;
        }
        let point = *rng.pick(&self.failpoints);
        // Some failpoints are only reached on a node that no trigger can name in advance.
        let target = if rng.ratio(1, 2) {
            Target::All
        } else {
            target.clone()
        };
        let times = [armed, self.outage(rng, true), self.outage(rng, false)];
        let fault = faults::draw_armed(rng, point, target.clone(), times);
        Some(Strike {
            fault,
            target: Some(target),
        })
    }

    /// Draws the range for the length of an outage. It is shorter than an election unless
    /// `may_be_long` is true, in which case it usually outlasts one.
    fn outage(&self, rng: &mut SeededStream, may_be_long: bool) -> Span {
        let failover = self.failover();
        let between = |min, max| Span { min, max };
        let long = u64::from(may_be_long);
        let choices = [
            (between(failover / 200, failover / 10), 3),
            (between(failover / 10, failover / 2), 2),
            (between(failover / 2, failover), 2 * long),
            (between(failover, failover * 2), 7 * long),
            (between(failover * 2, failover * 4), long),
        ];
        *pick_weighted(rng, &choices)
    }
}
