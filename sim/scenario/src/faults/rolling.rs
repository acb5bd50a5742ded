//! The `rolling-restart` fault: restarts the nodes one at a time, as in an upgrade.

use super::{
    Aim, Draw, Family, FaultFacts, Kind, KindInfo, PlannedEffects, PlannedFacts, Reduce,
    kill::{Kill, kill_effect},
};
use crate::{
    Decoder, Profile, Service, Vocabulary,
    effect::{ClusterView, Effect, NewAddress, Signal},
    language::{Part, PlanRng, Value, Visit, arguments, schema},
    values::Span,
    yaml::{self, Node},
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_collections::DynSort;
use squall_history::{NodeId, SeededStream};
use std::time::Duration;

arguments! {
    /// Restarts the nodes one at a time.
    pub(crate) struct RollingRestart => PlannedRollingRestart, "a rolling restart" {
        /// the order of the restarts. If it is a list of nodes, only those are restarted
        order: Order = Order::Ascending,
        /// the time for which each node is down
        down: Span = Span::millis(500, 500),
        /// the time from one node's restart to the next node's kill. With a system file, it counts
        /// from the moment at which the restarted node is ready
        gap: Span = Span::millis(1_000, 1_000),
        /// whether to cut the host's power instead of sending SIGKILL
        power_loss: bool = false,
        /// if set, each node first gets SIGTERM, and this much time to shut down
        grace: Option<Span>,
        /// whether the nodes restart with the `upgrade` binary of the system file, which they then
        /// run until the end
        upgrade: bool = false,
        /// with a system file, the address with which each node returns: `new`, which no host has had,
        /// or `reused`, which is the former address of another node if one is free. If omitted, it
        /// keeps its own
        address: Option<NewAddress>,
    }
}

/// The order in which nodes are restarted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Order {
    Ascending,
    Random,
    LeaderLast,
    These(Vec<NodeId>),
}

const WORDS: [(&str, u8); 3] = [("ascending", 0), ("random", 1), ("leader-last", 2)];

/// The restart [`Order`] with its random choices resolved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum PlannedOrder {
    /// All nodes, in order of their ids. Holds the number of nodes.
    Ascending(u32),
    /// All nodes, with the leader last. Holds the number of nodes.
    LeaderLast(u32),
    These(Vec<NodeId>),
}

impl Value for Order {
    type Planned = PlannedOrder;

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        if let yaml::Kind::List(_) = &node.kind {
            return Value::read(decoder, node).map(Order::These);
        }
        let word = decoder.word(node, "an order", &WORDS)?;
        Some([Order::Ascending, Order::Random, Order::LeaderLast][usize::from(word)].clone())
    }

    fn write(&self) -> Yaml {
        match self {
            Order::Ascending => "ascending".into(),
            Order::Random => "random".into(),
            Order::LeaderLast => "leader-last".into(),
            Order::These(ids) => ids.write(),
        }
    }

    fn form() -> String {
        "ascending, random, leader-last or [n2, n1]".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        json!({ "anyOf": [
            schema::words(WORDS.map(|(word, _)| word)),
            Vec::<NodeId>::schema(vocabulary),
        ] })
    }

    fn plan(&self, rng: &PlanRng) -> PlannedOrder {
        match self {
            Order::Ascending => PlannedOrder::Ascending(rng.size.nodes),
            Order::LeaderLast => PlannedOrder::LeaderLast(rng.size.nodes),
            Order::These(ids) => PlannedOrder::These(ids.clone()),
            Order::Random => {
                let mut ids: Vec<NodeId> = (1..=rng.size.nodes).map(NodeId).collect();
                rng.stream().shuffle(&mut ids);
                PlannedOrder::These(ids)
            }
        }
    }

    fn planned(&self) -> Option<PlannedOrder> {
        match self {
            Order::Ascending => Some(PlannedOrder::Ascending(ASSUMED_NODES)),
            Order::LeaderLast => Some(PlannedOrder::LeaderLast(ASSUMED_NODES)),
            Order::These(ids) => Some(PlannedOrder::These(ids.clone())),
            Order::Random => None,
        }
    }

    fn unplanned(planned: &PlannedOrder) -> Self {
        match planned {
            PlannedOrder::Ascending(_) => Order::Ascending,
            PlannedOrder::LeaderLast(_) => Order::LeaderLast,
            PlannedOrder::These(ids) => Order::These(ids.clone()),
        }
    }

    fn parts(&mut self, key: &'static str, visit: &mut Visit<'_>) {
        if let Order::These(ids) = self {
            visit(key, Part::Nodes(ids));
        }
    }
}

impl Kind for RollingRestart {
    const NAME: &'static str = "rolling-restart";
    const INFO: KindInfo = KindInfo {
        includes: &[Kill::NAME],
        is_rolling: true,
        ..KindInfo::new(
            Family::Process,
            Aim::CRASH,
            "rolling-restart: { order: leader-last, down: 300ms, gap: 1s }",
        )
    };

    fn facts(&self) -> FaultFacts {
        FaultFacts {
            upgrades: self.upgrade,
            need: Some(match self.grace {
                _ if self.upgrade => "upgrade",
                Some(_) => super::need::STOP,
                None => super::need::of_crash(self.power_loss),
            }),
            changes_address: self.address.is_some(),
            ..FaultFacts::default()
        }
    }
}

impl Draw for RollingRestart {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        let order = rng
            .pick(&[Order::Ascending, Order::Random, Order::LeaderLast])
            .clone();
        let gap = *rng.pick(&[Span::millis(0, 200), Span::millis(200, 1_500)]);
        RollingRestart {
            order,
            down: Span::millis(0, 800),
            gap,
            power_loss: rng.ratio(1, 2),
            grace: None,
            upgrade: false,
            address: None,
        }
    }

    fn set_address(&mut self, address: NewAddress) {
        self.address = Some(address);
    }
}

impl Reduce for RollingRestart {
    fn weaker(&self) -> Option<Box<dyn super::Fault>> {
        if self.address.is_some() {
            return Some(Box::new(RollingRestart {
                address: None,
                ..self.clone()
            }));
        }
        let weaker = RollingRestart {
            power_loss: false,
            ..self.clone()
        };
        self.power_loss.then(|| Box::new(weaker) as _)
    }
}

/// The number of nodes from which a rolling restart estimates its duration if the cluster's size is
/// unknown, as when a saved plan is read. It does not limit the restarts.
const ASSUMED_NODES: u32 = 9;

impl PlannedEffects for PlannedRollingRestart {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let mut ids = view.nodes.clone();
        match &self.order {
            PlannedOrder::These(these) => {
                ids = these
                    .iter()
                    .copied()
                    .filter(|id| view.nodes.contains(id))
                    .collect()
            }
            PlannedOrder::LeaderLast(_) => ids.dyn_sort_by_key(|id| Some(*id) == view.leader),
            PlannedOrder::Ascending(_) => {}
        }
        let mut at = Duration::ZERO;
        let mut effects = Vec::new();
        for node in ids {
            if let Some(grace) = self.grace {
                let signal = Signal::Terminate;
                effects.push((at, Effect::Stop { node, signal }));
                at += grace;
            }
            effects.push((at, kill_effect(node, self.power_loss)));
            if let Some(address) = self.address {
                let nodes = vec![node];
                effects.push((at, Effect::Readdress { nodes, address }));
            }
            effects.push((at + self.down, Effect::Boot { node }));
            at += self.down + self.gap;
        }
        effects
    }

    fn facts(&self) -> PlannedFacts {
        PlannedFacts {
            duration: {
                let count = match &self.order {
                    PlannedOrder::Ascending(nodes) | PlannedOrder::LeaderLast(nodes) => *nodes,
                    PlannedOrder::These(ids) => ids.len() as u32,
                };
                Some((self.grace.unwrap_or_default() + self.down + self.gap) * count)
            },
            ..PlannedFacts::default()
        }
    }
}
