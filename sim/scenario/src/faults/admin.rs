//! Administrative requests as faults: `transfer-leader`, `compact`, `snapshot` and `defragment`.

use super::{
    Aim, AimContext, Draw, Family, Kind, KindInfo, PlannedEffects, PlannedFacts, Reduce,
    Requirement, Strike, effects_for_each,
};
use crate::{
    Profile, Service,
    effect::{Admin, ClusterView, Effect},
    language::arguments,
    target::{NodeTarget, PlannedTarget, Target},
    values::Number,
};
use squall_history::{Event, NodeId, SeededStream};
use std::time::Duration;

arguments! {
    /// Requests that the leader transfer its leadership to another node. A transfer that times out counts
    /// as without effect.
    pub(crate) struct TransferLeader => PlannedTransferLeader, "a leadership transfer" {
        /// the new leader. If this matches several nodes, the first one that is not the current
        /// leader is used
        to: NodeTarget = NodeTarget(Target::OneFollower),
    }
}

arguments! {
    /// Requests that the leader compact the store, which discards old revisions.
    pub(crate) struct Compact => PlannedCompact, "a compaction" {
        /// the number of recent revisions to keep
        keep: Number<0, 1_000_000_000> = Number(100),
    }
}

arguments! {
    /// Requests that nodes write a snapshot now, and purge their logs apart from the latest entries. The built-in
    /// cluster keeps fewer of those with a lower `snapshot_every`.
    pub(crate) struct Snapshot => PlannedSnapshot, "a snapshot" {
        /// the nodes that take a snapshot
        target: NodeTarget,
    }
}

arguments! {
    /// Requests that nodes defragment their stores. Each node rewrites its store and drops the log
    /// entries that are already applied to it.
    pub(crate) struct Defragment => PlannedDefragment, "a defragmentation" {
        /// the nodes to defragment
        target: NodeTarget,
    }
}

impl Kind for TransferLeader {
    const NAME: &'static str = "transfer-leader";
    const INFO: KindInfo = KindInfo {
        requires: &[Requirement::KnownLeader],
        ..KindInfo::new(
            Family::Admin,
            Aim::causing(&[Event::ElectionStarted, Event::LeaderChanged]).weights([16, 20, 24]),
            "transfer-leader: { to: one-follower }",
        )
    };
}

impl Draw for TransferLeader {
    fn draw(_rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        TransferLeader {
            to: NodeTarget(Target::OneFollower),
        }
    }

    fn aim(rng: &mut SeededStream, context: &AimContext<'_>, target: &Target) -> Option<Strike> {
        let fault = Self::draw(rng, context.service, context.profile);
        let aimed = context.retarget(fault.clone(), rng, target);
        // The leader cannot be its own successor, so only aim at an earlier fault's target.
        match target {
            Target::Chosen(PlannedTarget::Bound(_)) => aimed,
            _ => Some(Strike::new(Box::new(fault), None)),
        }
    }
}

impl Reduce for TransferLeader {}

impl Kind for Compact {
    const NAME: &'static str = "compact";
    const INFO: KindInfo = KindInfo {
        requires: &[Requirement::KnownLeader],
        ..KindInfo::new(
            Family::Admin,
            Aim::PLAIN.weights([4, 4, 3]),
            "compact: { keep: 10 }",
        )
    };
}

impl Draw for Compact {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        Compact {
            keep: Number(*rng.pick(&[0, 10, 100, 500])),
        }
    }
}

impl Reduce for Compact {}

impl Kind for Snapshot {
    const NAME: &'static str = "snapshot";
    const INFO: KindInfo = KindInfo {
        requires: &[Requirement::SnapshotRequest],
        ..KindInfo::new(
            Family::Admin,
            Aim::causing(&[Event::SnapshotBuilt, Event::LogPurged]).weights([4, 4, 3]),
            "snapshot: { target: all }",
        )
    };
}

impl Draw for Snapshot {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        Snapshot {
            target: NodeTarget(
                rng.pick(&[Target::One, Target::LEADER, Target::Majority, Target::All])
                    .clone(),
            ),
        }
    }
}

impl Reduce for Snapshot {}

impl Kind for Defragment {
    const NAME: &'static str = "defragment";
    const INFO: KindInfo = KindInfo::new(
        Family::Admin,
        Aim::causing(&[Event::SnapshotBuilt, Event::LogPurged]),
        "defragment: { target: one }",
    );
}

impl Draw for Defragment {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        Defragment {
            target: NodeTarget(
                rng.pick(&[Target::One, Target::LEADER, Target::All])
                    .clone(),
            ),
        }
    }
}

impl Reduce for Defragment {}

fn admin_request(node: NodeId, request: Admin) -> Vec<(Duration, Effect)> {
    vec![(Duration::ZERO, Effect::Admin { node, ask: request })]
}

impl PlannedEffects for PlannedTransferLeader {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        match (
            view.leader,
            self.to
                .nodes(view)
                .into_iter()
                .find(|node| Some(*node) != view.leader),
        ) {
            (Some(leader), Some(to)) => admin_request(leader, Admin::TransferLeader { to }),
            _ => vec![],
        }
    }
}

impl PlannedEffects for PlannedCompact {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        effects_for_each(view.leader.into_iter().collect(), |node| {
            admin_request(node, Admin::Compact { keep: self.keep.0 })
        })
    }

    fn facts(&self) -> PlannedFacts {
        PlannedFacts {
            implicit_target: Some(PlannedTarget::Leader),
            ..PlannedFacts::default()
        }
    }
}

impl PlannedEffects for PlannedSnapshot {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        effects_for_each(self.target.nodes(view), |node| {
            admin_request(node, Admin::Snapshot)
        })
    }
}

impl PlannedEffects for PlannedDefragment {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        effects_for_each(self.target.nodes(view), |node| {
            admin_request(node, Admin::Defragment)
        })
    }
}
