//! `move-shard`: a part of the data goes to another group of replicas.

use super::{Acts, Family, Kind, to_each};
use crate::{
    Service,
    effect::{Admin, ClusterView, Effect},
    language::arguments,
    target::Chosen,
    values::{AnyKey, Number, Seed},
};
use squall_history::SeededStream;
use std::time::Duration;

arguments! {
    /// Moves a shard to another group of replicas (`cluster: { shards: ... }` says how many there are).
    pub(crate) struct MoveShard => MovingShard, "a move of a shard" {
        /// which shard: the one that has this key; without it, one that has any
        key: Option<AnyKey>,
        /// to which group, from 1; without it, to any other
        to: Option<Number<1, 16>>,
        /// picks what is not said; a plan has it
        seed: Seed,
    }
}

impl Kind for MoveShard {
    const NAME: &'static str = "move-shard";
    const FAMILY: Family = Family::Shards;
    const EXAMPLE: &'static str = "move-shard: { key: kv/1, to: 2 }";

    fn draw(_draws: &mut SeededStream, _service: &Service) -> Self {
        MoveShard {
            key: None,
            to: None,
            seed: Seed::default(),
        }
    }
}

impl Acts for MovingShard {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let ask = Admin::MoveShard {
            key: self.key.clone().map(|key| key.0),
            to: self.to.map(|to| to.0),
            seed: self.seed,
        };
        to_each(view.leader.into_iter().collect(), |node| {
            vec![(
                Duration::ZERO,
                Effect::Admin {
                    node,
                    ask: ask.clone(),
                },
            )]
        })
    }

    fn target(&self) -> Option<Chosen> {
        Some(Chosen::Leader)
    }
}
