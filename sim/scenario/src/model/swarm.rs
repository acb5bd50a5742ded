//! A random mix of faults.

use crate::{
    Decoder, Vocabulary,
    faults::{self, Family},
    language::{Value, arguments, as_written, word_value, words},
    model::names::Names,
    values::{whole_range, whole_range_schema},
    yaml::Node,
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;

arguments! {
    /// A random mix of faults: each seed turns some kinds off altogether and weights the rest wildly.
    pub struct Swarm, "`swarm`" {
        /// how many kinds
        pick: Pick = Pick(1, 4),
        /// out of these families; without it, of all but `http2`
        families: Names<Family>,
        /// out of these kinds; without it, of all
        kinds: Names<KindName>,
        /// up to two kinds more, out of these families; what else a seed means does not change
        also as "extra_families": Names<Family>,
        /// what else each seed draws, instead of what the scenario says
        vary: Names<Vary>,
    }
    check |it, check| {
        if it.candidates().is_empty() {
            check.wrong("", "no fault kind matches both `families` and `kinds`");
        }
    }
}

arguments! {
    /// The `swarm` mapping of a scenario.
    pub(crate) struct SwarmSection, "`swarm`" {
        /// the faults
        @flat faults: Swarm,
        /// conditions that some seeds add. `wan`: links of 40ms to 150ms, with longer election and client timeouts (one seed in three).
        /// `idle`: the run is extended by an idle period (one in two). `long-fault`: the run is extended by one fault that leaves a quorum
        /// connected and lasts 5s longer than `quorum_writes.within`, or else `liveness.within` (one in two)
        conditions: Names<Condition>,
    }
}

words! {
    /// A condition that some seeds of a swarm add.
    pub(crate) enum Condition, "a condition of a swarm" {
        /// Wide-area links.
        Wan = "wan",
        /// An idle period after the swarm's faults.
        Idle = "idle",
        /// One long fault at the end.
        LongFault = "long-fault",
    }
}

impl Swarm {
    /// The kinds that it picks from.
    pub fn candidates(&self) -> Vec<&'static faults::FaultKind> {
        let is_named = |kind: &faults::FaultKind| self.kinds.0.iter().any(|k| k.0 == kind.name);
        let family = |kind: &faults::FaultKind| match self.families.0[..] {
            // Older than this family are swarms whose seeds are to mean what they meant.
            [] => kind.family != Family::Http2 || is_named(kind),
            _ => self.families.0.contains(&kind.family),
        };
        faults::REGISTRY
            .iter()
            .filter(|kind| family(kind) && (self.kinds.0.is_empty() || is_named(kind)))
            .collect()
    }

    /// The kinds of which it may add some.
    pub fn additions(&self) -> Vec<&'static faults::FaultKind> {
        let candidates = self.candidates();
        let is_new =
            |kind: &&faults::FaultKind| candidates.iter().all(|other| other.name != kind.name);
        faults::REGISTRY
            .iter()
            .filter(|kind| self.also.0.contains(&kind.family))
            .filter(is_new)
            .collect()
    }
}

/// How many kinds, at the least and at the most.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pick(pub u32, pub u32);

impl Value for Pick {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        decoder.scalar(node, "a number from 1, or a range such as 1..4", |text| {
            whole_range(text)
                .filter(|(low, _)| *low >= 1)
                .map(|(low, high)| Pick(low, high))
        })
    }

    fn write(&self) -> Yaml {
        let Pick(low, high) = self;
        if low == high {
            (*low).into()
        } else {
            format!("{low}..{high}").into()
        }
    }

    fn form() -> String {
        "a number, or a range such as 1..4".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        json!({ "anyOf": [{ "type": "integer", "minimum": 1 }, whole_range_schema()] })
    }
}

/// The name of a kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KindName(pub &'static str);

word_value!(
    KindName,
    "a fault kind",
    faults::REGISTRY
        .iter()
        .map(|kind| (kind.name, KindName(kind.name)))
        .collect::<Vec<_>>()
);
word_value!(
    Family,
    "a fault family",
    Family::ALL
        .iter()
        .map(|family| (family.name(), *family))
        .collect::<Vec<_>>()
);

words! {
    /// What a swarm may draw beside faults.
    pub enum Vary, "a setting that a swarm can vary" {
        /// How many nodes there are: from the smallest number that the scenario has up to 7.
        Size = "size",
        /// Election timeouts and heartbeats, how often there are snapshots, how long syncs take.
        Timeouts = "timeouts",
        /// The latency of links.
        Latency = "latency",
        /// Over how many groups of replicas the data is spread, where it is over several: 2 to 4.
        Shards = "shards",
        /// How many keys each workload has: how much clients are in each other's way.
        Keys = "keys",
        /// How many clients each workload has.
        Clients = "clients",
        /// Whether everything is healed, or a minority stays dead.
        Heal = "heal",
    }
}
