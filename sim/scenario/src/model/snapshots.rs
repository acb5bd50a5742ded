//! The interval between snapshots in a scenario with chains.

use super::{scenario_file::ScenarioFile, spec::Spec};

/// The number of log entries between snapshots in a search, whose runs are short.
const SNAPSHOT_EVERY: u64 = 100;

impl Spec {
    /// Returns whether `cluster.snapshot_every` reaches the nodes.
    pub(crate) fn sets_snapshots(&self) -> bool {
        let mut binary = self.profile.binary.iter();
        self.profile.capabilities.tuning
            && binary.all(|binary| binary.settings.contains(&"snapshot_every"))
    }
}

impl ScenarioFile {
    /// Lowers the default interval between snapshots, so that probes and chains reach them.
    pub(super) fn snapshot_often_for_chains(&mut self) {
        if self.swarm_shape.chains.is_some()
            && !self.stated.has("cluster.snapshot_every")
            && self.sets_snapshots()
        {
            self.cluster.snapshot_every.0 = SNAPSHOT_EVERY;
        }
    }
}
