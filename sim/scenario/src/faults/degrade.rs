//! Faults that degrade links: `delay`, `loss`, `bandwidth`, `reorder`, `corrupt` and `duplicate`.
//!
//! Overlapping faults on a link combine: latencies add up, losses are independent, and the lowest
//! bandwidth applies.

use super::{
    Aim, Draw, Family, Kind, KindInfo, PlannedEffects, Reduce, Requirement,
    links::{self, Direction, LinkSelector, Links},
    temporary,
};
use crate::{
    Profile, Service,
    effect::{ClusterView, Effect, LinkChange},
    language::{Check, arguments},
    target::{PlannedTarget, Target},
    values::{ByteRate, Probability, SampledSpan, Span},
};
use squall_history::SeededStream;
use std::time::Duration;

arguments! {
    /// Adds one-way latency to links, drawn for each segment.
    pub(crate) struct Delay => PlannedDelay, "a delay" {
        /// the nodes or clients whose links are affected
        target: Target,
        /// the extra one-way latency
        by: SampledSpan,
        /// the selection of the target's links that are affected
        @flat reach: LinkSelector,
        /// the duration of the fault
        duration ["for"]: Span,
    }
    check |args, check| links::check(&args.target, check)
}

arguments! {
    /// Drops TCP segments. Connections are reliable, so each loss appears as a retransmission
    /// delay. UDP datagrams are lost.
    pub(crate) struct Loss => PlannedLoss, "a packet loss" {
        /// the nodes or clients whose links are affected
        target: Target,
        /// the probability that a segment is lost; at most 90%
        rate: Probability,
        /// the selection of the target's links that are affected
        @flat reach: LinkSelector,
        /// the duration of the fault
        duration ["for"]: Span,
    }
    check check_loss
}

fn check_loss(args: &Loss, check: &mut Check<'_>) {
    links::check(&args.target, check);
    if args.rate.exceeds_90_percent() {
        check.error("rate", "`rate` must be at most 90%").help =
            Some("to cut a link completely, use `partition`".to_string());
    }
}

arguments! {
    /// Limits the bandwidth of links. Excess data is queued.
    pub(crate) struct Bandwidth => PlannedBandwidth, "a bandwidth limit" {
        /// the nodes or clients whose links are affected
        target: Target,
        /// the bandwidth of each link
        limit: ByteRate,
        /// the selection of the target's links that are affected
        @flat reach: LinkSelector,
        /// the duration of the fault
        duration ["for"]: Span,
    }
    check |args, check| links::check(&args.target, check)
}

arguments! {
    /// Delays each connection by a different amount, so that messages on different connections
    /// arrive out of order. Each UDP datagram gets its own delay.
    pub(crate) struct Reorder => PlannedReorder, "a reordering" {
        /// the nodes or clients whose links are affected
        target: Target,
        /// the delay, drawn for each connection
        by: SampledSpan,
        /// the selection of the target's links that are affected
        @flat reach: LinkSelector,
        /// the duration of the fault
        duration ["for"]: Span,
    }
    check |args, check| links::check(&args.target, check)
}

arguments! {
    /// Corrupts TCP segments and UDP datagrams, which fail their checksums and are lost. If the
    /// system's framing is HTTP/2, as in the built-in cluster, a segment instead arrives with a
    /// bit flipped in its first byte, which normally belongs to a frame's length.
    pub(crate) struct Corrupt => PlannedCorrupt, "a corruption" {
        /// the nodes or clients whose links are affected
        target: Target,
        /// the probability that a segment is corrupted
        rate: Probability,
        /// the selection of the target's links that are affected
        @flat reach: LinkSelector,
        /// the duration of the fault
        duration ["for"]: Span,
    }
    check |args, check| links::check(&args.target, check)
}

arguments! {
    /// Sends requests between nodes a second time, over another connection, if the system supports
    /// that. UDP datagrams arrive twice.
    pub(crate) struct Duplicate => PlannedDuplicate, "a duplication" {
        /// the nodes whose links are affected
        target: Target,
        /// the probability that a request is duplicated
        rate: Probability,
        /// the traffic to affect: in both directions, only to the target, or only from it
        direction: Direction = Direction::Both,
        /// the duration of the fault
        duration ["for"]: Span,
    }
    check check_peer_links
}

fn check_peer_links(args: &Duplicate, check: &mut Check<'_>) {
    if args.target.is_only_clients() {
        check.error(
            "target",
            "`duplicate` applies only to links between nodes: a duplicated client request \
             could take effect twice",
        );
    }
}

/// The range of durations of randomly generated (swarm) link faults.
const SWARM_DURATION: Span = Span::millis(300, 5_000);

impl Kind for Delay {
    const NAME: &'static str = "delay";
    const INFO: KindInfo = KindInfo {
        takes_clients: true,
        ..KindInfo::new(
            Family::Network,
            Aim::PLAIN.weights([3, 2, 1]),
            "delay: { target: leader, by: 20ms..200ms, direction: from, for: 5s }",
        )
    };
}

impl Draw for Delay {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        let links::DrawnLinks { target, reach } = links::draw(rng);
        let by = *rng.pick(&[
            Span::millis(5, 50),
            Span::millis(20, 300),
            Span::millis(200, 1_500),
        ]);
        Delay {
            target,
            by: SampledSpan(by),
            reach,
            duration: SWARM_DURATION,
        }
    }
}

impl Reduce for Delay {}

impl Kind for Loss {
    const NAME: &'static str = "loss";
    const INFO: KindInfo = KindInfo {
        takes_clients: true,
        ..KindInfo::new(
            Family::Network,
            Aim::PLAIN,
            "loss: { target: all, rate: 10%, links: all, for: 2s..5s }",
        )
    };
}

impl Draw for Loss {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        let links::DrawnLinks { target, reach } = links::draw(rng);
        Loss {
            target,
            rate: Probability::percent(*rng.pick(&[2, 10, 40])),
            reach,
            duration: SWARM_DURATION,
        }
    }
}

impl Reduce for Loss {}

impl Kind for Bandwidth {
    const NAME: &'static str = "bandwidth";
    const INFO: KindInfo = KindInfo {
        takes_clients: true,
        ..KindInfo::new(
            Family::Network,
            Aim::PLAIN.weights([3, 2, 1]),
            "bandwidth: { target: leader, limit: 64KiB/s, direction: from, for: 3s }",
        )
    };
}

impl Draw for Bandwidth {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        let links::DrawnLinks { target, reach } = links::draw(rng);
        Bandwidth {
            target,
            limit: ByteRate(*rng.pick(&[8 << 10, 32 << 10, 256 << 10])),
            reach,
            duration: SWARM_DURATION,
        }
    }
}

impl Reduce for Bandwidth {}

impl Kind for Reorder {
    const NAME: &'static str = "reorder";
    const INFO: KindInfo = KindInfo {
        takes_clients: true,
        ..KindInfo::new(
            Family::Network,
            Aim::PLAIN,
            "reorder: { target: leader, by: 0s..300ms, links: all, for: 5s }",
        )
    };
}

impl Draw for Reorder {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        let links::DrawnLinks { target, reach } = links::draw(rng);
        let by = *rng.pick(&[
            Span::millis(0, 30),
            Span::millis(0, 300),
            Span::millis(0, 1_500),
        ]);
        Reorder {
            target,
            by: SampledSpan(by),
            reach,
            duration: SWARM_DURATION,
        }
    }
}

impl Reduce for Reorder {}

impl Kind for Corrupt {
    const NAME: &'static str = "corrupt";
    const INFO: KindInfo = KindInfo {
        takes_clients: true,
        ..KindInfo::new(
            Family::Network,
            Aim::PLAIN,
            "corrupt: { target: leader, rate: 1%, links: all, for: 5s }",
        )
    };
}

impl Draw for Corrupt {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        let links::DrawnLinks { target, reach } = links::draw(rng);
        Corrupt {
            target,
            rate: Probability::percent(*rng.pick(&[1, 5, 30])),
            reach,
            duration: SWARM_DURATION,
        }
    }
}

impl Reduce for Corrupt {}

impl Kind for Duplicate {
    const NAME: &'static str = "duplicate";
    const INFO: KindInfo = KindInfo {
        takes_clients: true,
        requires: &[Requirement::Peers],
        ..KindInfo::new(
            Family::Network,
            Aim::PLAIN.weights([3, 2, 1]),
            "duplicate: { target: all, rate: 20%, for: 5s }",
        )
    };
}

impl Draw for Duplicate {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        let links::DrawnLinks { target, reach } = links::draw_peer_links(rng);
        Duplicate {
            target,
            rate: Probability::percent(*rng.pick(&[5, 30, 100])),
            direction: reach.direction,
            duration: SWARM_DURATION,
        }
    }
}

impl Reduce for Duplicate {}

/// Returns the effects that apply `change` to the selected links, and undo it after `duration`.
fn degrade(
    reach: &LinkSelector,
    target: &PlannedTarget,
    view: &ClusterView,
    change: LinkChange,
    duration: Duration,
) -> Vec<(Duration, Effect)> {
    let links = reach.pairs(target, view);
    if links.is_empty() {
        return vec![];
    }
    let start = Effect::DegradeLink {
        links: links.clone(),
        change,
    };
    temporary(duration, start, Effect::RestoreLink { links, change })
}

macro_rules! acts {
    ($($planned:ident: |$it:ident| $change:expr),* $(,)?) => {
        $(
            impl PlannedEffects for $planned {
                fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
                    let $it = self;
                    degrade(&self.reach, &self.target, view, $change, self.duration)
                }
            }
        )*
    };
}

acts! {
    PlannedDelay: |delay| LinkChange::Delay(delay.by.0),
    PlannedLoss: |loss| LinkChange::Loss(loss.rate),
    PlannedBandwidth: |bandwidth| LinkChange::Bandwidth(bandwidth.limit.0),
    PlannedReorder: |reorder| LinkChange::Reorder(reorder.by.0),
    PlannedCorrupt: |corrupt| LinkChange::Corrupt(corrupt.rate),
}

impl PlannedEffects for PlannedDuplicate {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let reach = LinkSelector {
            direction: self.direction,
            links: Links::Peers,
        };
        degrade(
            &reach,
            &self.target,
            view,
            LinkChange::Duplicate(self.rate),
            self.duration,
        )
    }
}
