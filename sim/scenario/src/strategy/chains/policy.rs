//! The whole policy of the search: how often each backbone and each layer is drawn.

use super::allowed::allows;
use crate::{
    faults::build::{
        Delay, HoldMessages, IoError, Jump, Kill, Kind, Partition, Pause, Preempt,
        ResetConnections, Stop, TornWrite,
    },
    model::{Chain, Layer},
    strategy::Draft,
    workloads::has_locks,
};
use squall_history::{SeededStream, stream};

/// The course of a run, on whose steps its layers land.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(in crate::strategy) enum Backbone {
    /// One leader after another is replaced.
    Rounds,
    /// Faults are aimed at calls, such as those that change files.
    Site,
    /// The service works, and is restarted or loses its leader now and then.
    Steady,
    /// The run has no layers, because it must have no other faults or has random ones.
    Alone,
}

/// What the name of a chain means.
pub(super) struct Meaning {
    pub(super) backbone: Backbone,
    /// The layers that it adds to the search. Except at a site, its runs have the first that applies.
    pub(super) layers: &'static [Layer],
    /// Its seeds in each round of `chains: all`, with and without rounds among the backbones.
    pub(super) turns: [u32; 2],
}

impl Chain {
    #[rustfmt::skip]
    pub(super) fn meaning(self) -> Meaning {
        use {Backbone::*, Chain::*, Layer::*};
        let (backbone, layers, turns): (_, &[Layer], _) = match self {
            Failover                            => (Rounds, &[], [45, 0]),
            Soak                                => (Steady, &[], [12, 15]),
            CrashAtCall | AtAssertion           => (Site,   &[], [5, 5]),
            DiskError                           => (Site,   &[DiskErrors], [4, 4]),
            CrashInRecovery | LaggingNode       => (Site,   &[], [3, 3]),
            CrashAfterReply | LongTail          => (Site,   &[], [1, 3]),
            TornWrite                           => (Site,   &[], [2, 2]),
            Dependency | BetweenCalls           => (Site,   &[], [1, 1]),
            Stall                               => (Steady, &[Stalls, SlowDisks], [2, 2]),
            Deploy                              => (Alone,  &[], [3, 3]),
            Random                              => (Alone,  &[], [1, 1]),
            // The rows above draw these too.
            StaleLeader | NextLeader | Election => (Rounds, &[], [0, 0]),
            OneMessage                          => (Rounds, &[Messages], [0, 0]),
            LateMessages | LostReply            => (Steady, &[Messages, SlowDisks], [0, 0]),
            Race                                => (Steady, &[Stalls, Bursts], [0, 0]),
            Clock                               => (Steady, &[Clocks], [0, 0]),
            Action                              => (Steady, &[Actions], [0, 0]),
            AbsentClient                        => (Steady, &[Clients], [0, 0]),
        };
        Meaning { backbone, layers, turns }
    }

    /// Returns the kind of fault without which the chain would test nothing.
    pub(super) fn needs(self) -> Option<&'static str> {
        use Chain::*;
        Some(match self {
            CrashAtCall | CrashInRecovery | CrashAfterReply | Soak => Kill::NAME,
            Failover | StaleLeader | Election | NextLeader | LaggingNode | LongTail => {
                Partition::NAME
            }
            TornWrite => self::TornWrite::NAME,
            DiskError => IoError::NAME,
            OneMessage => HoldMessages::NAME,
            LateMessages => Delay::NAME,
            LostReply => ResetConnections::NAME,
            Clock => Jump::NAME,
            Deploy => Stop::NAME,
            AbsentClient => Pause::NAME,
            Race | AtAssertion | Dependency | BetweenCalls | Stall | Action | Random => {
                return None;
            }
        })
    }

    /// Returns whether the chain replaces leader after leader.
    pub(crate) fn has_rounds(self) -> bool {
        self.meaning().backbone == Backbone::Rounds
    }
}

/// Every layer, with its weight in a draw.
const LAYERS: [(Layer, usize); 8] = [
    (Layer::Stalls, 7),
    (Layer::DiskErrors, 4),
    (Layer::Messages, 4),
    (Layer::Actions, 4),
    (Layer::SlowDisks, 2),
    (Layer::Clocks, 2),
    (Layer::Bursts, 2),
    (Layer::Clients, 1),
];

/// The numbers of layers in consecutive runs. Most have few, so that a frequent bug hides no rare one.
const COUNTS: [usize; 20] = [0, 0, 0, 0, 0, 1, 1, 1, 1, 1, 1, 1, 2, 2, 2, 2, 3, 3, 4, 8];

/// The mean numbers of steps between two faults of a layer. A round has about twenty steps.
const GAPS: [u64; 3] = [8, 20, 40];

/// The same for the layer that a run concentrates on.
const CLOSE_GAPS: [u64; 3] = [2, 4, 8];

/// What the load of a run must provide.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(in crate::strategy) enum Demand {
    /// Many writes, which fill and rotate files.
    Storage,
    /// Bursts of requests on the same keys.
    Contention,
    /// Clients that wait long enough to see a late or a repeated result.
    Retries,
    /// Clients that hold locks.
    Locks,
    Nothing,
}

/// The crashes of a run.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Crashes {
    Any,
    /// A bug that every power loss exposes cannot hide the others.
    OnlyKills,
    /// Damage in the memory of a node lasts until the node matters.
    Never,
}

/// A layer of one run.
#[derive(Clone, Copy)]
pub(in crate::strategy) struct Rate {
    pub(super) layer: Layer,
    /// The mean number of steps between two of its faults.
    pub(super) gap: u64,
}

/// The backbone and the layers of one run.
pub(in crate::strategy) struct Shape {
    pub(in crate::strategy) chain: Chain,
    pub(in crate::strategy) backbone: Backbone,
    pub(super) layers: Vec<Rate>,
    pub(in crate::strategy) demand: Demand,
    /// Whether single messages are held or dropped, which needs a setup of its own.
    pub(in crate::strategy) holds_messages: bool,
    pub(super) crashes: Crashes,
}

impl Shape {
    /// Returns the shape of a run of `chain` without layers.
    pub(in crate::strategy) fn bare(chain: Chain) -> Shape {
        use Chain::*;
        let demand = match chain {
            CrashAtCall | CrashInRecovery | TornWrite | DiskError | LaggingNode | LongTail => {
                Demand::Storage
            }
            _ => Demand::Nothing,
        };
        Shape {
            chain,
            backbone: chain.meaning().backbone,
            layers: Vec::new(),
            demand,
            holds_messages: false,
            crashes: Crashes::Any,
        }
    }

    /// Draws the shape of the seed at which `chain` has its turn, from the `open` layers. A site may have
    /// its turn too.
    pub(super) fn draw(
        draft: &Draft<'_>,
        chain: Chain,
        has_site: bool,
        mut open: Vec<Layer>,
    ) -> Shape {
        let plan = &draft.plan;
        let rng = &mut draft.stream("swarm layers");
        let mut shape = Shape::bare(chain);
        if chain == Chain::Stall && allows(plan, Preempt::NAME) && (has_site || draft.nodes == 1) {
            shape.backbone = Backbone::Site;
        }
        let own = chain.meaning().layers.iter().copied();
        let own = own
            .filter(|_| shape.backbone != Backbone::Site)
            .find(|layer| open.contains(layer));
        let count = match shape.backbone {
            Backbone::Alone => 0,
            // Without a layer, steady load tests only restarts.
            Backbone::Steady if !(rng.ratio(1, 3) && allows(plan, Kill::NAME)) => {
                count_at(draft.turn).max(1)
            }
            _ => count_at(draft.turn),
        };
        let mut next = own.or_else(|| draw_layer(&open, rng).filter(|_| count > 0));
        while let Some(layer) = next {
            let is_main =
                shape.layers.is_empty() && (own.is_some() || shape.backbone == Backbone::Steady);
            let gap = *rng.pick(if is_main { &CLOSE_GAPS } else { &GAPS });
            shape.layers.push(Rate { layer, gap });
            open.retain(|other| *other != layer);
            next = draw_layer(&open, rng).filter(|_| shape.layers.len() < count);
        }
        if shape.backbone == Backbone::Steady && chain != Chain::Stall {
            shape.demand = match shape.main_layer() {
                _ if chain == Chain::Race => Demand::Contention,
                Some(Layer::Stalls | Layer::Bursts) => Demand::Contention,
                Some(Layer::Messages | Layer::SlowDisks) => Demand::Retries,
                Some(Layer::Clients) if has_locks(&plan.workloads, &plan.service) => Demand::Locks,
                Some(Layer::Clients | Layer::Clocks | Layer::Actions) => Demand::Nothing,
                Some(Layer::DiskErrors) | None => Demand::Storage,
            };
        }
        if let (Demand::Contention, [main, ..]) = (shape.demand, &mut shape.layers[..]) {
            // A burst is costly, so the layer covers all of it.
            main.gap = 1;
        }
        let needs_crashes = shape.backbone == Backbone::Site || shape.demand == Demand::Storage;
        shape.crashes = match rng.below(12) {
            0 | 1 if chain != Chain::TornWrite => Crashes::OnlyKills,
            2..=4 if !needs_crashes && draft.nodes > 1 && !shape.layers.is_empty() => {
                Crashes::Never
            }
            _ => Crashes::Any,
        };
        shape.holds_messages = shape.backbone == Backbone::Rounds
            && shape.has(Layer::Messages)
            && allows(plan, HoldMessages::NAME)
            && (chain == Chain::OneMessage || rng.ratio(1, 2));
        shape
    }

    pub(in crate::strategy) fn main_layer(&self) -> Option<Layer> {
        self.layers.first().map(|rate| rate.layer)
    }

    pub(super) fn has(&self, layer: Layer) -> bool {
        self.layers.iter().any(|rate| rate.layer == layer)
    }
}

/// Returns the number of layers of the seed with this turn.
fn count_at(turn: u64) -> usize {
    let mut counts = COUNTS;
    let length = counts.len() as u64;
    stream(turn / length, "swarm numbers of layers").shuffle(&mut counts);
    counts[(turn % length) as usize]
}

fn draw_layer(open: &[Layer], rng: &mut SeededStream) -> Option<Layer> {
    let all = LAYERS.into_iter().filter(|(layer, _)| open.contains(layer));
    let all = Vec::from_iter(all.flat_map(|(layer, weight)| std::iter::repeat_n(layer, weight)));
    (!all.is_empty()).then(|| *rng.pick(&all))
}
