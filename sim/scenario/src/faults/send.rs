//! The `send` fault, which makes clients write or read through chosen nodes.

use super::{Aim, Draw, Family, FaultFacts, Kind, KindInfo, PlannedEffects, Reduce, facts::Sends};
use crate::{
    Profile, Service,
    effect::{ClusterView, Effect},
    language::{arguments, words},
    target::{NodeTarget, Target},
    values::Number,
};
use squall_effect::Order;
use squall_history::SeededStream;
use std::time::Duration;

words! {
    /// The kind of operation that `send` makes.
    pub(crate) enum Operation, "an operation" {
        /// The client's next write.
        Write = "write",
        /// Its next read.
        Read = "read",
    }
}

arguments! {
    /// Makes clients send their next write or read at once, each to one node and without a retry. Idle
    /// clients go first, and a busy one abandons its operation. Except in chains, a swarm draws this only if `kinds` names it.
    pub(crate) struct SendOps => PlannedSend, "a `send` fault" {
        /// the kind of operation
        op: Operation = Operation::Write,
        /// the nodes that receive the operations
        through: NodeTarget = NodeTarget(Target::All),
        /// the number of operations for each node. Each needs a client of its own
        count: Number<1, 200> = Number(1),
    }
}

impl Kind for SendOps {
    const NAME: &'static str = "send";
    const INFO: KindInfo = KindInfo {
        is_opt_in: true,
        ..KindInfo::new(
            Family::Load,
            Aim::PLAIN,
            "send: { op: write, through: leader }",
        )
    };

    fn facts(&self) -> FaultFacts {
        FaultFacts {
            sends: Some(Sends {
                is_write: self.op == Operation::Write,
                count: self.count.to_u32(),
                is_for_all: self.through.0 == Target::All,
            }),
            ..FaultFacts::default()
        }
    }
}

impl Draw for SendOps {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        SendOps {
            op: *rng.pick(&[Operation::Write, Operation::Read]),
            through: NodeTarget(Target::All),
            count: Number(1),
        }
    }
}

impl Reduce for SendOps {}

impl PlannedEffects for PlannedSend {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let order = Order::Send {
            is_write: self.op == Operation::Write,
            count: self.count.to_u32(),
            through: self.through.resolve(view),
        };
        vec![(Duration::ZERO, order.into())]
    }
}
