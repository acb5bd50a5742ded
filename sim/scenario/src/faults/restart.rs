//! The `restart` fault: kills nodes and starts them again immediately.

use super::{
    Aim, Family, Kind, PlannedEffects, effects_for_each,
    kill::{Kill, kill_effect},
};
use crate::{
    Service,
    effect::{ClusterView, Effect},
    language::arguments,
    target::{NodeTarget, Target},
};
use squall_history::SeededStream;
use std::time::Duration;

arguments! {
    /// Kills nodes with SIGKILL and starts them again immediately. It also starts a node that is
    /// already down, unless another fault is scheduled to restart that node.
    pub(crate) struct Restart => PlannedRestart, "a restart" {
        /// the nodes to restart
        target: NodeTarget,
    }
}

impl Kind for Restart {
    const NAME: &'static str = "restart";
    const FAMILY: Family = Family::Process;
    const EXAMPLE: &'static str = "restart: { target: one }";
    const INCLUDES: &'static [&'static str] = &[Kill::NAME];
    const AIM: Aim = Aim::CRASH;

    fn draw(rng: &mut SeededStream, _service: &Service) -> Self {
        Restart {
            target: NodeTarget(
                rng.pick(&[Target::One, Target::LEADER, Target::Minority, Target::All])
                    .clone(),
            ),
        }
    }
}

impl PlannedEffects for PlannedRestart {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        effects_for_each(self.target.nodes(view), |node| {
            vec![
                (Duration::ZERO, kill_effect(node, false)),
                (Duration::ZERO, Effect::Boot { node }),
            ]
        })
    }
}
