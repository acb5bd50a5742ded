//! The `move-shard` fault: moves part of the data to another replica group.

use super::{
    Aim, Draw, Family, Kind, KindInfo, PlannedEffects, PlannedFacts, Reduce, effects_for_each,
};
use crate::{
    Profile, Service,
    effect::{Admin, ClusterView, Effect},
    language::arguments,
    target::PlannedTarget,
    values::{AnyKey, Number, Seed},
};
use squall_history::{Event, SeededStream};
use std::time::Duration;

arguments! {
    /// Moves a shard to another replica group. `cluster.shards` sets the number of groups.
    pub(crate) struct MoveShard => PlannedMoveShard, "a shard move" {
        /// a key that identifies the shard: the shard that holds this key is moved. If omitted, a
        /// random non-empty shard is moved
        key: Option<AnyKey>,
        /// the destination replica group, counted from 1. If omitted, one of the other groups is
        /// picked at random
        to: Option<Number<1, 16>>,
        /// the seed for choosing the shard or destination if `key` or `to` is omitted. If the seed
        /// is omitted, planning draws one
        seed: Seed,
    }
}

impl Kind for MoveShard {
    const NAME: &'static str = "move-shard";
    const INFO: KindInfo = KindInfo::new(
        Family::Shards,
        Aim::causing(&[Event::ShardMoving, Event::ShardMoved]).weights([30, 12, 4]),
        "move-shard: { key: kv/1, to: 2 }",
    );
}

impl Draw for MoveShard {
    fn draw(_rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        MoveShard {
            key: None,
            to: None,
            seed: Seed::default(),
        }
    }
}

impl Reduce for MoveShard {}

impl PlannedEffects for PlannedMoveShard {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let request = Admin::MoveShard {
            key: self.key.clone().map(|key| key.0),
            to: self.to.map(|to| to.0),
            seed: self.seed,
        };
        effects_for_each(view.leader.into_iter().collect(), |node| {
            vec![(
                Duration::ZERO,
                Effect::Admin {
                    node,
                    ask: request.clone(),
                },
            )]
        })
    }

    fn facts(&self) -> PlannedFacts {
        PlannedFacts {
            implicit_target: Some(PlannedTarget::Leader),
            ..PlannedFacts::default()
        }
    }
}
