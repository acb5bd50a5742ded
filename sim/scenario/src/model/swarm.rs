//! The `swarm` section of a scenario, which adds a different random mix of faults for each seed.

use crate::{
    Decoder, Vocabulary,
    faults::{self, Family},
    language::{Value, arguments, as_written, word_value, words},
    model::names::UniqueList,
    values::{integer_range_schema, parse_integer_range},
    yaml::Node,
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;

arguments! {
    /// A random mix of faults. Each seed picks a few kinds, and gives each of them a random rate.
    pub struct Swarm, "`swarm`" {
        /// the number of fault kinds that each seed picks
        pick: KindCount = KindCount(1, 4),
        /// the fault families to pick from. If omitted, all except `http2`
        families: UniqueList<Family>,
        /// the fault kinds to pick from. If omitted, all kinds in `families`
        kinds: UniqueList<KindName>,
        /// fault families from which each seed picks up to two extra kinds. Adding these does not
        /// change the seed's other faults
        also as "extra_families": UniqueList<Family>,
        /// settings that each seed randomizes, overriding the scenario's values
        vary: UniqueList<Vary>,
    }
    check |args, check| {
        if args.candidates().is_empty() {
            check.error("", "no fault kind matches both `families` and `kinds`");
        }
    }
}

arguments! {
    /// The `swarm` mapping of a scenario.
    pub(crate) struct SwarmSection, "`swarm`" {
        /// the mix of faults
        @flat faults: Swarm,
        /// extra test conditions, each of which applies to some of the seeds. `wan` (one seed in
        /// three) sets link latencies of 40ms to 150ms, with longer election and client timeouts.
        /// `idle` (one seed in two) extends the run by an idle period. `long-fault` (one seed in
        /// two) extends the run by one fault that leaves a quorum connected. That fault lasts 5s
        /// longer than `quorum_writes.within`, or than `liveness.within` if the former is not set
        conditions: UniqueList<Condition>,
    }
}

words! {
    /// An extra test condition, such as wide-area links, that a swarm (a random fault mix) applies
    /// to some of the seeds.
    pub(crate) enum Condition, "a condition of a swarm" {
        /// High link latencies, as in a wide-area network.
        Wan = "wan",
        /// An idle period that is added to the run after the random faults.
        Idle = "idle",
        /// One long fault at the end of the run, which leaves a quorum connected.
        LongFault = "long-fault",
    }
}

impl Swarm {
    /// Returns the fault kinds that the swarm picks from.
    pub fn candidates(&self) -> Vec<&'static faults::FaultKind> {
        let is_named = |kind: &faults::FaultKind| self.kinds.0.iter().any(|k| k.0 == kind.name);
        let family = |kind: &faults::FaultKind| match self.families.0[..] {
            // `http2` is opt-in, so that the seeds of swarms that predate it keep their meaning.
            [] => kind.family != Family::Http2 || is_named(kind),
            _ => self.families.0.contains(&kind.family),
        };
        faults::REGISTRY
            .iter()
            .filter(|kind| family(kind) && (self.kinds.0.is_empty() || is_named(kind)))
            .collect()
    }

    /// Returns the additional fault kinds that the swarm may pick: those in `extra_families` that
    /// are not already [`candidates`](Self::candidates).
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

/// The minimum and maximum number of fault kinds that a swarm picks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KindCount(pub u32, pub u32);

impl Value for KindCount {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        decoder.scalar(
            node,
            "a positive integer, or a range such as 1..4",
            |text| {
                parse_integer_range(text)
                    .filter(|(low, _)| *low >= 1)
                    .map(|(low, high)| KindCount(low, high))
            },
        )
    }

    fn write(&self) -> Yaml {
        let KindCount(low, high) = self;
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
        json!({ "anyOf": [{ "type": "integer", "minimum": 1 }, integer_range_schema()] })
    }
}

/// The name of a fault kind.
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
    /// A setting that a swarm can randomize for each seed.
    pub enum Vary, "a setting that a swarm can vary" {
        /// The number of nodes, from the scenario's own number up to 7.
        Size = "size",
        /// The election timeout, heartbeat interval, snapshot interval and disk sync time.
        Timeouts = "timeouts",
        /// The latency of links.
        Latency = "latency",
        /// The number of replica groups, from 2 to 4. It applies only if the cluster has more than
        /// one.
        Shards = "shards",
        /// The number of keys in each workload, which determines the contention between clients.
        Keys = "keys",
        /// The number of clients in each workload.
        Clients = "clients",
        /// The heal mode: whether everything is repaired when the faults end, or a minority of the
        /// nodes stays down.
        Heal = "heal",
    }
}
