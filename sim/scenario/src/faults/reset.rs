//! The `reset-connections` fault: resets established connections, as a middlebox that has lost its
//! state does.

use super::{
    Aim, Family, Kind, PlannedEffects,
    links::{self, Direction, LinkSelector, Links},
};
use crate::{
    Service,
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
    const FAMILY: Family = Family::Network;
    const EXAMPLE: &'static str = "reset-connections: { target: leader, links: all }";
    const TAKES_CLIENTS: bool = true;
    const AIM: Aim = Aim::PLAIN.weights([4, 4, 3]);

    fn draw(rng: &mut SeededStream, _service: &Service) -> Self {
        let (target, LinkSelector { links, .. }) = links::draw(rng);
        ResetConnections { target, links }
    }

    fn need(&self) -> &'static str {
        super::need::RESET
    }
}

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
