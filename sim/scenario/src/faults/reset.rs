//! The `reset-connections` fault: resets established connections, as a middlebox that has lost its
//! state does.

use super::{
    Aim, Draw, Family, FaultFacts, Kind, KindInfo, PlannedEffects, Reduce,
    links::{self, Direction, LinkSelector, Links},
};
use crate::{
    Profile, Service,
    effect::{ClusterView, Effect},
    language::arguments,
    target::Target,
};
use squall_history::SeededStream;
use std::time::Duration;

arguments! {
    /// Resets the target's connections at both ends. New connections can be made immediately.
    pub(crate) struct ResetConnections => PlannedResetConnections, "a connection reset" {
        /// the nodes or clients whose connections are reset
        target: Target,
        /// the target's connections to reset: to other nodes (`peers`), to clients (`clients`), or
        /// both (`all`)
        links: Links = Links::Peers,
    }
}

impl Kind for ResetConnections {
    const NAME: &'static str = "reset-connections";
    const INFO: KindInfo = KindInfo {
        takes_clients: true,
        ..KindInfo::new(
            Family::Network,
            Aim::PLAIN.weights([4, 4, 3]),
            "reset-connections: { target: leader, links: all }",
        )
    };

    fn facts(&self) -> FaultFacts {
        FaultFacts {
            need: Some(super::need::RESET),
            ..FaultFacts::default()
        }
    }
}

impl Draw for ResetConnections {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        let links::DrawnLinks { target, reach } = links::draw(rng);
        let LinkSelector { links, .. } = reach;
        ResetConnections { target, links }
    }
}

impl Reduce for ResetConnections {}

impl PlannedEffects for PlannedResetConnections {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let reach = LinkSelector {
            direction: Direction::Both,
            links: self.links,
        };
        // Each pair of hosts appears once per direction. Keep one of the two.
        let links: Vec<_> = reach
            .pairs(&self.target, view)
            .into_iter()
            .filter(|(a, b)| a < b)
            .collect();
        if links.is_empty() {
            vec![]
        } else {
            vec![(Duration::ZERO, Effect::ResetConnections(links))]
        }
    }
}
