//! The chain that tests the guarantee of graceful restarts.

use super::timeline::Timeline;
use crate::{faults::build, model::Scenario, target::Target};
use squall_history::NodeId;
use std::time::Duration;

/// The number of restarts in one chain. Each may find no request in progress.
const RESTARTS: usize = 3;

/// The shortest time that a node gets to shut down.
const GRACE_MIN: Duration = Duration::from_secs(2);

/// Returns the nodes whose graceful restart must drop no request.
pub(super) fn guaranteed_nodes(scenario: &Scenario, nodes: u32) -> Vec<u32> {
    let is_guaranteed = |id: &u32| scenario.profile.restarts_gracefully(NodeId(*id), nodes);
    (1..=nodes).filter(is_guaranteed).collect()
}

impl Timeline<'_> {
    /// Restarts one guaranteed node after another, each while all clients have a request in flight.
    pub(super) fn deploy(&mut self) {
        let mut nodes = guaranteed_nodes(self.plan, self.nodes);
        self.rng.shuffle(&mut nodes);
        let grace = GRACE_MIN.max(self.plan.client_options.timeout);
        for node in nodes.into_iter().cycle().take(RESTARTS) {
            self.fill();
            self.add_now(build::stop(&Target::node(node), grace));
            self.cost += self.pace.restart_cost;
            self.wait(grace);
            self.recover();
            self.work();
        }
    }
}
