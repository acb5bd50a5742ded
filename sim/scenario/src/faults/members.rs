//! Membership changes in a running cluster: `grow`, `shrink` and `replace`.

use super::{Family, Kind, PlannedEffects, effects_for_each, kill::kill_effect};
use crate::{
    Service,
    effect::{ClusterView, Effect},
    language::arguments,
    target::{NodeTarget, PlannedTarget, Target},
    values::Number,
};
use squall_history::SeededStream;
use std::time::Duration;

arguments! {
    /// Starts a new node and adds it to the cluster, first as a learner and then as a voter.
    pub(crate) struct Grow => PlannedGrow, "a member addition" {
        /// the number of nodes to add, one after another
        nodes: Number<1, 4> = Number(1),
    }
}

arguments! {
    /// Removes nodes from the cluster. Each exits when it learns of its removal.
    pub(crate) struct Shrink => PlannedShrink, "a member removal" {
        /// the nodes to remove
        target: NodeTarget,
    }
}

arguments! {
    /// Simulates the permanent loss of a machine: cuts its power, removes it from the cluster and
    /// immediately adds a new node.
    pub(crate) struct Replace => PlannedReplace, "a replacement" {
        /// the nodes to replace
        target: NodeTarget,
    }
}

impl Kind for Grow {
    const NAME: &'static str = "grow";
    const FAMILY: Family = Family::Membership;
    const EXAMPLE: &'static str = "grow: { nodes: 2 }";

    fn draw(_rng: &mut SeededStream, _service: &Service) -> Self {
        Grow { nodes: Number(1) }
    }
}

impl Kind for Shrink {
    const NAME: &'static str = "shrink";
    const FAMILY: Family = Family::Membership;
    const EXAMPLE: &'static str = "shrink: { target: one }";

    fn draw(rng: &mut SeededStream, _service: &Service) -> Self {
        Shrink {
            target: NodeTarget(rng.pick(&[Target::One, Target::LEADER]).clone()),
        }
    }

    /// Returns 2, because one node must remain.
    fn least_nodes(&self) -> u32 {
        2
    }
}

impl Kind for Replace {
    const NAME: &'static str = "replace";
    const FAMILY: Family = Family::Membership;
    const EXAMPLE: &'static str = "replace: { target: one-follower }";

    fn draw(rng: &mut SeededStream, _service: &Service) -> Self {
        Replace {
            target: NodeTarget(
                rng.pick(&[Target::One, Target::OneFollower, Target::LEADER])
                    .clone(),
            ),
        }
    }

    /// Returns 2, because one node must remain.
    fn least_nodes(&self) -> u32 {
        2
    }
}

/// The delay between adding one node and the next, when a `grow` fault adds several.
const JOIN_INTERVAL: Duration = Duration::from_millis(500);

impl PlannedEffects for PlannedGrow {
    fn effects(&self, _view: &ClusterView) -> Vec<(Duration, Effect)> {
        (0..self.nodes.to_u32())
            .map(|i| (JOIN_INTERVAL * i, Effect::Grow))
            .collect()
    }

    fn max_duration(&self) -> Duration {
        JOIN_INTERVAL * self.nodes.to_u32()
    }

    fn newcomers(&self) -> u32 {
        self.nodes.to_u32()
    }
}

impl PlannedEffects for PlannedShrink {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        effects_for_each(self.target.nodes(view), |node| {
            vec![(Duration::ZERO, Effect::Shrink { node })]
        })
    }
}

impl PlannedEffects for PlannedReplace {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let each = |node| {
            [
                kill_effect(node, true),
                Effect::Shrink { node },
                Effect::Grow,
            ]
            .map(|effect| (Duration::ZERO, effect))
            .into()
        };
        effects_for_each(self.target.nodes(view), each)
    }

    fn newcomers(&self) -> u32 {
        match &self.target {
            PlannedTarget::Named(parties) => parties.len() as u32,
            PlannedTarget::Followers => 8,
            PlannedTarget::Leader
            | PlannedTarget::Follower(_)
            | PlannedTarget::Subject
            | PlannedTarget::Holder(_)
            | PlannedTarget::Bound(_) => 1,
        }
    }
}
