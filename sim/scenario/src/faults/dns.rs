//! The `dns` faults: a node's name resolution is slow, fails, or returns stale addresses.

use super::{
    Aim, Draw, Family, FaultFacts, Kind, KindInfo, PlannedEffects, Reduce, Requirement,
    common_target, effects_for_each, need, temporary,
};
use crate::{
    Profile, Service,
    effect::{ClusterView, DnsChange, DnsError, Effect},
    language::{arguments, word_value},
    target::NodeTarget,
    values::Span,
};
use squall_history::{NodeId, SeededStream};
use std::time::Duration;

word_value!(DnsError, "a DNS error", DnsError::WORDS);

arguments! {
    /// Delays the responses to the DNS queries of nodes. A swarm draws this only if `kinds` names it.
    pub(crate) struct Slow => PlannedSlow, "a DNS fault" {
        /// the nodes whose queries are affected
        target: NodeTarget,
        /// the delay of each response. glibc waits 5s for one, and tries twice
        by: Span,
        /// the duration of the fault
        duration ["for"]: Span,
    }
    check |args, check| {
        if args.by.max.is_zero() {
            check.error("by", "`by` must be greater than 0 to delay a response");
        }
    }
}

arguments! {
    /// Makes the DNS queries of nodes fail. A swarm draws this only if `kinds` names it.
    pub(crate) struct Fail => PlannedFail, "a DNS fault" {
        /// the nodes whose queries are affected
        target: NodeTarget,
        /// the failure: an error of the server, a name that does not exist, or no response
        error: DnsError = DnsError::ServerFailure,
        /// the duration of the fault
        duration ["for"]: Span,
    }
}

arguments! {
    /// Answers the DNS queries of nodes with the addresses that names had when the fault began. It has
    /// an effect only if an address or the membership then changes. A swarm draws this only if `kinds`
    /// names it.
    pub(crate) struct Stale => PlannedStale, "a DNS fault" {
        /// the nodes whose queries are affected
        target: NodeTarget,
        /// the duration of the fault
        duration ["for"]: Span,
    }
}

/// The range of durations of random DNS faults.
const SWARM_DURATION: Span = Span::millis(500, 8_000);

const fn info(example: &'static str) -> KindInfo {
    KindInfo {
        is_opt_in: true,
        requires: &[Requirement::Dns],
        ..KindInfo::new(Family::Network, Aim::PLAIN, example)
    }
}

fn facts(need: &'static str) -> FaultFacts {
    FaultFacts {
        need: Some(need),
        ..FaultFacts::default()
    }
}

fn effects(nodes: Vec<NodeId>, change: DnsChange, duration: Duration) -> Vec<(Duration, Effect)> {
    effects_for_each(nodes, |node| {
        let start = Effect::DegradeDns { node, change };
        temporary(duration, start, Effect::RestoreDns { node, change })
    })
}

impl Kind for Slow {
    const NAME: &'static str = "dns-slow";
    const INFO: KindInfo = info("dns: { slow: { target: one, by: 2s, for: 5s } }");

    fn facts(&self) -> FaultFacts {
        facts(need::FAILED_LOOKUP)
    }
}

impl Draw for Slow {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        Slow {
            target: NodeTarget(common_target(rng)),
            by: *rng.pick(&[Span::millis(50, 1_000), Span::millis(1_000, 6_000)]),
            duration: SWARM_DURATION,
        }
    }
}

impl Reduce for Slow {}

impl PlannedEffects for PlannedSlow {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        effects(
            self.target.nodes(view),
            DnsChange::Slow(self.by),
            self.duration,
        )
    }
}

impl Kind for Fail {
    const NAME: &'static str = "dns-fail";
    const INFO: KindInfo = info("dns: { fail: { target: all, error: nxdomain, for: 5s } }");

    fn facts(&self) -> FaultFacts {
        facts(need::FAILED_LOOKUP)
    }
}

impl Draw for Fail {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        Fail {
            target: NodeTarget(common_target(rng)),
            error: rng.pick(DnsError::WORDS).1,
            duration: SWARM_DURATION,
        }
    }
}

impl Reduce for Fail {}

impl PlannedEffects for PlannedFail {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        effects(
            self.target.nodes(view),
            DnsChange::Fail(self.error),
            self.duration,
        )
    }
}

impl Kind for Stale {
    const NAME: &'static str = "dns-stale";
    const INFO: KindInfo = info("dns: { stale: { target: all, for: 5s } }");

    fn facts(&self) -> FaultFacts {
        facts(need::STALE_LOOKUP)
    }
}

impl Draw for Stale {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        Stale {
            target: NodeTarget(common_target(rng)),
            duration: SWARM_DURATION,
        }
    }
}

impl Reduce for Stale {}

impl PlannedEffects for PlannedStale {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        effects(self.target.nodes(view), DnsChange::Stale, self.duration)
    }
}
