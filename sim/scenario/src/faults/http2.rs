//! Faults that disrupt HTTP/2 connections and calls while the network stays healthy:
//! `drain-connections`, `limit-streams`, `cancel` and `slow-reader`.

use super::{
    Aim, Draw, Family, Kind, KindInfo, PlannedEffects, Reduce, common_target, effects_for_each,
    temporary,
};
use crate::{
    Profile, Service,
    effect::{ClusterView, Effect, Party},
    language::arguments,
    target::{NodeTarget, Target},
    values::{Number, Span},
};
use squall_effect::Http2Change;
use squall_history::SeededStream;
use std::time::Duration;

arguments! {
    /// Drains a node's incoming connections with GOAWAY. Calls in flight complete, but new calls
    /// need a new connection.
    pub(crate) struct DrainConnections => PlannedDrainConnections, "a connection drain" {
        /// the nodes that drain their connections from clients and peers
        target: NodeTarget,
        /// the minimum age of the connections to drain
        age: Span = Span::millis(0, 0),
    }
}

arguments! {
    /// Limits the number of concurrent calls on each connection. If a client exceeds the limit
    /// before it has learned of it, the excess calls are rejected.
    pub(crate) struct LimitStreams => PlannedLimitStreams, "a stream limit" {
        /// the nodes that set the limit
        target: NodeTarget,
        /// the maximum number of concurrent calls on a connection. Existing connections are
        /// drained, so that callers reconnect and receive the limit
        streams: Number<1, 1_000>,
        /// the duration of the fault
        duration ["for"]: Span,
    }
}

arguments! {
    /// Cancels every call in flight with RST_STREAM, which leaves each call's outcome unknown.
    pub(crate) struct Cancel => PlannedCancel, "a cancellation" {
        /// the clients or nodes whose outgoing calls are cancelled
        target: Target,
    }
}

arguments! {
    /// Stops reading responses, but still acknowledges pings. The server fills the flow-control
    /// window and then blocks.
    pub(crate) struct SlowReader => PlannedSlowReader, "a slow reader" {
        /// the clients or nodes that stop reading the responses to their calls
        target: Target,
        /// the duration of the fault
        duration ["for"]: Span,
    }
}

/// Draws a random target for a fault that affects outgoing calls. Clients are picked more often
/// than nodes.
fn callers(rng: &mut SeededStream) -> Target {
    rng.pick(&[
        Target::Clients,
        Target::SomeClients(1),
        Target::SomeClients(1),
        Target::One,
        Target::LEADER,
    ])
    .clone()
}

fn once(party: Party, change: Http2Change) -> Vec<(Duration, Effect)> {
    vec![(Duration::ZERO, Effect::Http2 { party, change })]
}

fn temporary_change(
    party: Party,
    duration: Duration,
    changes: [Http2Change; 2],
) -> Vec<(Duration, Effect)> {
    let [start, end] = changes.map(|change| Effect::Http2 { party, change });
    temporary(duration, start, end)
}

impl Kind for DrainConnections {
    const NAME: &'static str = "drain-connections";
    const INFO: KindInfo = KindInfo::new(
        Family::Http2,
        Aim::PLAIN,
        "drain-connections: { target: leader, age: 500ms }",
    );
}

impl Draw for DrainConnections {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        let age = *rng.pick(&[Span::millis(0, 0), Span::millis(100, 3_000)]);
        DrainConnections {
            target: NodeTarget(common_target(rng)),
            age,
        }
    }
}

impl Reduce for DrainConnections {}

impl PlannedEffects for PlannedDrainConnections {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        effects_for_each(self.target.nodes(view), |node| {
            once(Party::Node(node), Http2Change::Drain { age: self.age })
        })
    }
}

impl Kind for LimitStreams {
    const NAME: &'static str = "limit-streams";
    const INFO: KindInfo = KindInfo::new(
        Family::Http2,
        Aim::PLAIN,
        "limit-streams: { target: leader, streams: 2, for: 2s }",
    );
}

impl Draw for LimitStreams {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        let streams = Number(*rng.pick(&[1, 2, 3, 10]));
        LimitStreams {
            target: NodeTarget(common_target(rng)),
            streams,
            duration: Span::millis(300, 4_000),
        }
    }
}

impl Reduce for LimitStreams {}

impl PlannedEffects for PlannedLimitStreams {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let streams = self.streams.to_u32();
        let limit = [
            Http2Change::Limit { streams },
            Http2Change::Unlimit { streams },
        ];
        effects_for_each(self.target.nodes(view), |node| {
            temporary_change(Party::Node(node), self.duration, limit)
        })
    }
}

impl Kind for Cancel {
    const NAME: &'static str = "cancel";
    const INFO: KindInfo = KindInfo {
        takes_clients: true,
        ..KindInfo::new(
            Family::Http2,
            Aim::PLAIN.weights([3, 2, 1]),
            "cancel: { target: clients }",
        )
    };
}

impl Draw for Cancel {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        Cancel {
            target: callers(rng),
        }
    }
}

impl Reduce for Cancel {}

impl PlannedEffects for PlannedCancel {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        effects_for_each(self.target.resolve(view), |party| {
            once(party, Http2Change::Cancel)
        })
    }
}

impl Kind for SlowReader {
    const NAME: &'static str = "slow-reader";
    const INFO: KindInfo = KindInfo {
        takes_clients: true,
        ..KindInfo::new(
            Family::Http2,
            Aim::PLAIN,
            "slow-reader: { target: { clients: 1 }, for: 2s }",
        )
    };
}

impl Draw for SlowReader {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        SlowReader {
            target: callers(rng),
            duration: Span::millis(300, 4_000),
        }
    }
}

impl Reduce for SlowReader {}

impl PlannedEffects for PlannedSlowReader {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let reading = [Http2Change::StopReading, Http2Change::ReadOn];
        effects_for_each(self.target.resolve(view), |party| {
            temporary_change(party, self.duration, reading)
        })
    }
}
