//! Membership changes in a running cluster: `grow`, `promote`, `shrink` and `replace`.

use super::{
    Aim, AimContext, Draw, Family, Fault, FaultFacts, Kind, KindInfo, PlannedEffects, PlannedFacts,
    Reduce, Requirement, Strike, effects_for_each,
    kill::{Kill, kill_effect},
};
use crate::{
    Profile, Service,
    effect::{ClusterView, Effect},
    language::arguments,
    target::{NodeTarget, PlannedTarget, Target},
    values::{Number, Span},
};
use squall_effect::Order;
use squall_history::{Event, GroupRole, NodeId, SeededStream};
use std::time::Duration;

arguments! {
    /// Starts a new node and adds it to the cluster, first as a learner and then as a voter. A system
    /// file needs `membership.add` or `protocol: etcd`.
    pub(crate) struct Grow => PlannedGrow, "a member addition" {
        /// the number of nodes to add, one after another
        nodes: Number<1, 4> = Number(1),
        /// whether the nodes stay learners, which replicate the log but never vote. The system may
        /// limit their number: the built-in cluster allows one. With `protocol: etcd`, they become
        /// voters when the faults end
        learner: bool = false,
    }
}

arguments! {
    /// Requests that a learner become a voter, and retries while it has not caught up. A swarm draws
    /// this only if `kinds` names it.
    pub(crate) struct Promote => PlannedPromote, "a promotion" {
        /// the learners to promote; all of them if omitted
        target: Option<NodeTarget>,
    }
}

arguments! {
    /// Removes nodes from the cluster. Each exits when it learns of its removal, or is killed after a
    /// system file's `membership.remove`.
    pub(crate) struct Shrink => PlannedShrink, "a member removal" {
        /// the nodes to remove
        target: NodeTarget,
        /// the delay after which the nodes restart with their old data, although they are no longer
        /// members. If omitted, no fault starts a node after its removal
        return_after: Option<Span>,
    }
}

arguments! {
    /// Simulates the permanent loss of a machine: cuts its power, removes it from the cluster and
    /// immediately adds a new node.
    pub(crate) struct Replace => PlannedReplace, "a replacement" {
        /// the nodes to replace
        target: NodeTarget,
        /// the delay after which the lost machines start again with their old data, unaware of
        /// their removal. If omitted, no fault starts a node after its removal
        return_after: Option<Span>,
    }
}

impl Kind for Grow {
    const NAME: &'static str = "grow";
    const INFO: KindInfo = KindInfo {
        requires: &[Requirement::MemberChanges, Requirement::Joining],
        ..KindInfo::new(
            Family::Membership,
            Aim::causing(&[
                Event::MembershipProposed,
                Event::MembershipProposed,
                Event::MemberAdded,
                Event::SnapshotInstalled,
            ])
            .weights([8, 3, 2])
            .costly(),
            "grow: { nodes: 2 }",
        )
    };

    fn facts(&self) -> FaultFacts {
        FaultFacts {
            adds_learner: self.learner,
            ..FaultFacts::default()
        }
    }
}

impl Draw for Grow {
    fn draw(_rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        Grow {
            nodes: Number(1),
            learner: false,
        }
    }

    fn aim(rng: &mut SeededStream, context: &AimContext<'_>, target: &Target) -> Option<Strike> {
        let mut fault = Self::draw(rng, context.service, context.profile);
        if context.has_learners && rng.ratio(1, 3) {
            fault.learner = true;
            return Some(Strike::new(Box::new(fault), None));
        }
        context.retarget(fault, rng, target)
    }
}

impl Reduce for Grow {}

impl Kind for Promote {
    const NAME: &'static str = "promote";
    const INFO: KindInfo = KindInfo {
        is_opt_in: true,
        requires: &[
            Requirement::MemberChanges,
            Requirement::Joining,
            Requirement::Learners,
        ],
        ..KindInfo::new(
            Family::Membership,
            Aim::causing(&[Event::MembershipProposed]).weights([8, 3, 2]),
            "promote: {}",
        )
    };
}

impl Draw for Promote {
    fn draw(_rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        Promote { target: None }
    }

    fn aim(rng: &mut SeededStream, context: &AimContext<'_>, _target: &Target) -> Option<Strike> {
        // The target of a sequence is hardly ever a learner.
        Some(Strike::new(
            Box::new(Self::draw(rng, context.service, context.profile)),
            None,
        ))
    }
}

impl Reduce for Promote {}

impl Kind for Shrink {
    const NAME: &'static str = "shrink";
    const INFO: KindInfo = KindInfo {
        requires: &[Requirement::MemberChanges, Requirement::Leaving],
        ..KindInfo::new(
            Family::Membership,
            Aim::causing(&[
                Event::MembershipProposed,
                Event::MembershipProposed,
                Event::MemberRemoved,
            ])
            .weights([8, 3, 2])
            .on_subset(),
            "shrink: { target: one }",
        )
    };

    fn facts(&self) -> FaultFacts {
        FaultFacts {
            // Returns 2, because one node must remain.
            least_nodes: 2,
            ..FaultFacts::default()
        }
    }
}

impl Draw for Shrink {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        Shrink {
            target: NodeTarget(rng.pick(&[Target::One, Target::LEADER]).clone()),
            return_after: None,
        }
    }

    fn aim(rng: &mut SeededStream, context: &AimContext<'_>, target: &Target) -> Option<Strike> {
        if context.kinds.contains(&Replace::NAME) && rng.ratio(1, 3) {
            let fault = draw_returning_member(rng, target.clone());
            return Some(Strike::new(fault, Some(target)));
        }
        context.retarget(
            Self::draw(rng, context.service, context.profile),
            rng,
            target,
        )
    }
}

impl Reduce for Shrink {}

impl Kind for Replace {
    const NAME: &'static str = "replace";
    const INFO: KindInfo = KindInfo {
        includes: &[Kill::NAME],
        requires: &[
            Requirement::MemberChanges,
            Requirement::Joining,
            Requirement::Leaving,
        ],
        ..KindInfo::new(
            Family::Membership,
            Grow::INFO.aim.weights([3, 2, 1]).on_subset(),
            "replace: { target: one-follower }",
        )
    };

    fn facts(&self) -> FaultFacts {
        FaultFacts {
            // Returns 2, because one node must remain.
            least_nodes: 2,
            ..FaultFacts::default()
        }
    }
}

impl Draw for Replace {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        Replace {
            target: NodeTarget(
                rng.pick(&[Target::One, Target::OneFollower, Target::LEADER])
                    .clone(),
            ),
            return_after: None,
        }
    }
}

impl Reduce for Replace {}

/// Draws a fault that removes `target`, either while it runs or while it is down, and later starts
/// it again with its old data.
fn draw_returning_member(rng: &mut SeededStream, target: Target) -> Box<dyn Fault> {
    let target = NodeTarget(target);
    let return_after = Some(*rng.pick(&[Span::millis(50, 600), Span::millis(600, 2_500)]));
    if rng.ratio(1, 2) {
        Box::new(Shrink {
            target,
            return_after,
        })
    } else {
        Box::new(Replace {
            target,
            return_after,
        })
    }
}

/// Returns the effects that start a removed node with its old data.
fn comeback(node: NodeId) -> [Effect; 2] {
    [Effect::AllowReturn { node }, Effect::Boot { node }]
}

/// The delay between adding one node and the next, when a `grow` fault adds several.
const JOIN_INTERVAL: Duration = Duration::from_millis(500);

impl PlannedEffects for PlannedGrow {
    fn effects(&self, _view: &ClusterView) -> Vec<(Duration, Effect)> {
        let effect = if self.learner {
            Effect::GrowByLearner
        } else {
            Effect::Grow
        };
        (0..self.nodes.to_u32())
            .map(|i| (JOIN_INTERVAL * i, effect.clone()))
            .collect()
    }

    fn facts(&self) -> PlannedFacts {
        PlannedFacts {
            duration: Some(JOIN_INTERVAL * self.nodes.to_u32()),
            newcomers: self.nodes.to_u32(),
            ..PlannedFacts::default()
        }
    }
}

impl PlannedEffects for PlannedPromote {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let named = self.target.as_ref().map(|target| target.nodes(view));
        let order = Order::Promote(named.unwrap_or_else(|| view.nodes.clone()));
        vec![(Duration::ZERO, order.into())]
    }
}

impl PlannedEffects for PlannedShrink {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        effects_for_each(self.target.nodes(view), |node| {
            let mut effects = vec![(Duration::ZERO, Effect::Shrink { node })];
            if let Some(after) = self.return_after {
                // The node is still running if it has not learned of its removal.
                effects.push((after, kill_effect(node, false)));
                effects.extend(comeback(node).map(|effect| (after, effect)));
            }
            effects
        })
    }
}

impl PlannedEffects for PlannedReplace {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let each = |node| {
            let mut effects: Vec<_> = [
                kill_effect(node, true),
                Effect::Shrink { node },
                Effect::Grow,
            ]
            .map(|effect| (Duration::ZERO, effect))
            .into();
            if let Some(after) = self.return_after {
                effects.extend(comeback(node).map(|effect| (after, effect)));
            }
            effects
        };
        effects_for_each(self.target.nodes(view), each)
    }

    fn facts(&self) -> PlannedFacts {
        PlannedFacts {
            newcomers: match &self.target {
                PlannedTarget::Named(parties) => parties.len() as u32,
                PlannedTarget::Followers | PlannedTarget::InGroup(GroupRole::Followers(_)) => 8,
                PlannedTarget::Leader
                | PlannedTarget::InGroup(GroupRole::Leader(_))
                | PlannedTarget::Follower(_)
                | PlannedTarget::Subject
                | PlannedTarget::Holder(_)
                | PlannedTarget::Bound(_) => 1,
            },
            ..PlannedFacts::default()
        }
    }
}
