//! Draws one fault of a chain: its kind, and arguments that fit its target and the cluster's
//! timeouts.

use crate::{
    Failpoint,
    faults::{self, Family, Fault, FaultKind},
    language::Part,
    model::Scenario,
    reachability::is_sharded,
    target::Target,
    values::Span,
};
use squall_history::SeededStream;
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
    /// The swarm's fault kinds, each with the factor by which this seed favours it.
    kinds: Vec<(&'static FaultKind, u64)>,
    failpoints: Vec<Failpoint>,
}

/// Returns the relative frequency of a fault kind at the start of a chain and later in it. Kinds
/// that interrupt a node at a precise moment are preferred.
fn weights(kind: &FaultKind) -> (u64, u64) {
    match (kind.name, kind.family) {
        ("partition", _) => (50, 36),
        ("kill", _) => (30, 44),
        ("failpoint", _) => (30, 40),
        ("move-shard", _) => (40, 12),
        ("pause", _) => (10, 12),
        ("disk-io-error" | "transfer-leader", _) => (8, 10),
        ("disk-torn-write", _) => (4, 8),
        ("grow" | "shrink", _) => (8, 3),
        ("disk-full", _) => (8, 6),
        ("compact" | "snapshot" | "reset-connections" | "disk-slow" | "clock-jump", _) => (4, 4),
        ("duplicate" | "delay" | "replace" | "stop" | "cancel", _) => (2, 2),
        _ => (1, 1),
    }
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
            .filter(|kind| plan.why_no_effect(kind).is_none())
            .map(|kind| (kind, *rng.pick(&[1, 1, 4])))
            .collect();
        let failpoints = plan.service.failpoints.iter().copied();
        let failpoints = failpoints
            .filter(|point| !point.only_moves || is_sharded(plan))
            .collect();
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

    /// Draws a fault on `target`, which is a client if `at_client` is true. Returns `None` if no
    /// kind of the swarm fits the target.
    pub(super) fn draw(
        &self,
        rng: &mut SeededStream,
        target: Target,
        at_client: bool,
        is_first: bool,
    ) -> Option<Strike> {
        let weight = |(kind, factor): &(&'static FaultKind, u64)| {
            let (first, later) = weights(kind);
            (*kind, factor * if is_first { first } else { later })
        };
        let choices: Vec<_> = self.kinds.iter().map(weight).collect();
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
        if kind.family == Family::Failpoint {
            return self.draw_failpoint(rng, target);
        }
        let mut fault = (kind.draw)(rng, &self.plan.service);
        let spares_quorum = matches!(kind.name, "partition" | "wipe" | "shrink" | "replace");
        if spares_quorum && *target == Target::All {
            return None;
        }
        let mut has_duration = false;
        (*fault).parts(&mut |key, _| has_duration |= key == "for");
        // A node that dies stays down long enough for an election only if nothing else does so.
        let outage = self.outage(rng, *target != Target::All);
        let downtime = if has_duration {
            self.outage(rng, false)
        } else {
            outage
        };
        let (mut aimed, mut restarts, once) = (None, false, rng.ratio(3, 4));
        (*fault).parts(&mut |key, part| match (key, part) {
            // Leadership moves to a follower, and leaves the target if that is the leader.
            ("to", _) if kind.name == "transfer-leader" => {}
            (_, Part::Target(old)) if aimed.is_none() => {
                aimed = Some(std::mem::replace(old, target.clone()))
            }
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

    fn draw_failpoint(&self, rng: &mut SeededStream, target: &Target) -> Option<Strike> {
        if self.failpoints.is_empty() {
            return None;
        }
        let point = *rng.pick(&self.failpoints);
        // Some failpoints are only reached on a node that no trigger can name in advance.
        let target = if rng.ratio(1, 3) {
            Target::All
        } else {
            target.clone()
        };
        let armed = Span {
            min: self.failover() * 2,
            max: self.failover() * 4,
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
