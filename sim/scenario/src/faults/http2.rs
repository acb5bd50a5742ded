//! `drain-connections`, `limit-streams`, `cancel`, `slow-reader`: what servers and clients of HTTP/2 do to each other in a sound network.

use super::{Acts, Family, Kind, to_each};
use crate::{
    Service,
    effect::{ClusterView, Effect, Party},
    language::arguments,
    target::{OfNodes, Target},
    values::{Number, Span},
};
use squall_effect::Http2Change;
use squall_history::SeededStream;
use std::time::Duration;

arguments! {
    /// Sends clients away (GOAWAY): what is in flight is served, new calls need a new connection.
    pub(crate) struct DrainConnections => Draining, "a drain of connections" {
        /// whose clients, and peers that call it
        target: OfNodes,
        /// only connections that are this old
        age: Span = Span::millis(0, 0),
    }
}

arguments! {
    /// Takes few calls at a time on a connection; clients that have not heard of it are refused.
    pub(crate) struct LimitStreams => LimitingStreams, "a limit of streams" {
        /// which nodes
        target: OfNodes,
        /// how many calls at a time; connections that stand are drained, so that there are new ones
        streams: Number<1, 1_000>,
        /// how long
        lasts ["for"]: Span,
    }
}

arguments! {
    /// Drops every call in flight (RST_STREAM): nobody knows whether what was asked is done.
    pub(crate) struct Cancel => Cancelling, "a cancellation" {
        /// whose calls: those of clients, or of nodes to their peers
        target: Target,
    }
}

arguments! {
    /// Reads no answers, though it answers pings: the other end fills the window, and waits.
    pub(crate) struct SlowReader => ReadingSlowly, "a slow reader" {
        /// who reads nothing: clients, or nodes that call their peers
        target: Target,
        /// how long
        lasts ["for"]: Span,
    }
}

/// Mostly clients.
fn callers(draws: &mut SeededStream) -> Target {
    draws
        .pick(&[
            Target::Clients,
            Target::SomeClients(1),
            Target::SomeClients(1),
            Target::One,
            Target::LEADER,
        ])
        .clone()
}

fn servers(draws: &mut SeededStream) -> OfNodes {
    OfNodes(
        draws
            .pick(&[
                Target::One,
                Target::LEADER,
                Target::LEADER,
                Target::Minority,
                Target::All,
            ])
            .clone(),
    )
}

fn once(party: Party, change: Http2Change) -> Vec<(Duration, Effect)> {
    vec![(Duration::ZERO, Effect::Http2 { party, change })]
}

fn for_a_while(
    party: Party,
    lasts: Duration,
    [begins, ends]: [Http2Change; 2],
) -> Vec<(Duration, Effect)> {
    vec![
        (
            Duration::ZERO,
            Effect::Http2 {
                party,
                change: begins,
            },
        ),
        (
            lasts,
            Effect::Http2 {
                party,
                change: ends,
            },
        ),
    ]
}

impl Kind for DrainConnections {
    const NAME: &'static str = "drain-connections";
    const FAMILY: Family = Family::Http2;
    const EXAMPLE: &'static str = "drain-connections: { target: leader, age: 500ms }";

    fn draw(draws: &mut SeededStream, _service: &Service) -> Self {
        let age = *draws.pick(&[Span::millis(0, 0), Span::millis(100, 3_000)]);
        DrainConnections {
            target: servers(draws),
            age,
        }
    }
}

impl Acts for Draining {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        to_each(self.target.nodes(view), |node| {
            once(Party::Node(node), Http2Change::Drain { age: self.age })
        })
    }
}

impl Kind for LimitStreams {
    const NAME: &'static str = "limit-streams";
    const FAMILY: Family = Family::Http2;
    const EXAMPLE: &'static str = "limit-streams: { target: leader, streams: 2, for: 2s }";

    fn draw(draws: &mut SeededStream, _service: &Service) -> Self {
        let streams = Number(*draws.pick(&[1, 2, 3, 10]));
        LimitStreams {
            target: servers(draws),
            streams,
            lasts: Span::millis(300, 4_000),
        }
    }
}

impl Acts for LimitingStreams {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let streams = self.streams.small();
        let limit = [
            Http2Change::Limit { streams },
            Http2Change::Unlimit { streams },
        ];
        to_each(self.target.nodes(view), |node| {
            for_a_while(Party::Node(node), self.lasts, limit)
        })
    }

    fn max_duration(&self) -> Duration {
        self.lasts
    }
}

impl Kind for Cancel {
    const NAME: &'static str = "cancel";
    const FAMILY: Family = Family::Http2;
    const EXAMPLE: &'static str = "cancel: { target: clients }";
    const TAKES_CLIENTS: bool = true;

    fn draw(draws: &mut SeededStream, _service: &Service) -> Self {
        Cancel {
            target: callers(draws),
        }
    }
}

impl Acts for Cancelling {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        to_each(self.target.resolve(view), |party| {
            once(party, Http2Change::Cancel)
        })
    }
}

impl Kind for SlowReader {
    const NAME: &'static str = "slow-reader";
    const FAMILY: Family = Family::Http2;
    const EXAMPLE: &'static str = "slow-reader: { target: { clients: 1 }, for: 2s }";
    const TAKES_CLIENTS: bool = true;

    fn draw(draws: &mut SeededStream, _service: &Service) -> Self {
        SlowReader {
            target: callers(draws),
            lasts: Span::millis(300, 4_000),
        }
    }
}

impl Acts for ReadingSlowly {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let reading = [Http2Change::StopReading, Http2Change::ReadOn];
        to_each(self.target.resolve(view), |party| {
            for_a_while(party, self.lasts, reading)
        })
    }

    fn max_duration(&self) -> Duration {
        self.lasts
    }
}
