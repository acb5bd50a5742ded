//! The `swarm` section of a scenario, which adds a different random mix of faults for each seed.

use super::chains::Chains;
use super::names::Name;
use crate::{
    Decoder, Vocabulary,
    effect::NewAddress,
    faults::{self, Family, Point},
    language::{Value, arguments, as_written, default_arguments, word_value, words},
    target::ProcessPattern,
    values::{
        Probability, SampledSpan, Span, UniqueList, integer_range_schema, parse_integer_range,
    },
    yaml::Node,
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_history::Event;
use std::time::Duration;

arguments! {
    /// A random mix of faults. Each seed picks a few kinds, and gives each of them a random rate.
    pub struct Swarm, "`swarm`" {
        /// the number of fault kinds that each seed picks
        pick: KindCount = KindCount { min: 1, max: 4 },
        /// the fault families to pick from. If omitted, all except `http2`
        families: UniqueList<Family>,
        /// the fault kinds to pick from. If omitted, all kinds in `families`
        kinds: UniqueList<KindName>,
        /// fault families from which each seed picks up to two extra kinds. Adding these does not
        /// change the seed's other faults
        extra_families formerly "also": UniqueList<Family>,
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
        /// the shape of each seed's run
        @flat shape: SwarmShape,
    }
}

arguments! {
    /// The keys of `swarm` that determine the length of a run and the timing of its faults.
    pub(crate) struct SwarmShape, "`swarm`" {
        /// the backbones and layers of faults that seeds draw from. Each seed also draws the load and
        /// the other settings that the scenario omits, and `duration` is only an upper limit
        chains: Option<Chains>,
        /// with `chains`, whether a sweep chooses its seeds from the results so far, unless it is
        /// given `--seed` or `--seeds`
        feedback: bool = false,
        /// sequences of faults that are triggered by events and aimed at their subjects
        aimed: Option<Aimed>,
        /// the share and length of short runs, which use the smallest cluster
        short_runs: Option<ShortRuns>,
        /// the share of each run in which none of the picked kinds disrupts the network, a process
        /// or a disk, so that the cluster serves requests. Faults are left out to achieve it. It
        /// does not limit `aimed`, `conditions` or the scenario's own `faults`
        fault_free: Probability = Probability::NEVER,
        /// extra test conditions, each of which applies to some of the seeds. `wan` (one seed in
        /// three) sets link latencies of 40ms to 150ms, with longer election and client timeouts.
        /// `idle` (one seed in two) extends the run by an idle period. `long-fault` (one seed in
        /// two) extends the run by one fault that leaves a quorum connected. That fault lasts 5s
        /// longer than `quorum_writes.within`, or than `liveness.within` if the former is not set.
        /// `quorum-fault` adds that period to every seed. Its fault is on messages if `kinds` names such
        /// faults, and only restarts the nodes if an earlier one may have cost a member. Short runs then
        /// omit `quorum_writes`, which they could not test.
        /// `slow-disks` (one seed in three) sets sync times of 20ms to 200ms, with longer election
        /// and client timeouts. `slow-links` (one seed in two) sets a `bandwidth` that barely
        /// carries the workloads' values, so that catching up takes seconds. `more-nodes` (one seed in
        /// three, and with `chains` only those that test elections) adds two nodes, unless a system file has
        /// roles or does not use `{peers}` or `{other_peers}`
        conditions: UniqueList<Condition>,
        /// with a system file, patterns for processes that the service replaces by itself. Half of
        /// the `kill`, `stop` and `pause` faults get one of them as their `process`
        processes: UniqueList<ProcessPattern>,
        /// with a system file, the values of `address` for the `kill`, `restart`, `stop` and
        /// `rolling-restart` faults that seeds draw. In half of the seeds, two thirds of them get one
        addresses: UniqueList<NewAddress>,
        /// the system's parameters for which each seed draws one of the allowed values
        params: UniqueList<Name>,
    }
    check |args, check| {
        for Name(name) in &args.params.0 {
            if let Some((message, help)) = check.profile().allowed_params().require(name).err() {
                check.error("params", message).help = Some(help);
            }
        }
        if args.conditions.0.contains(&Condition::SlowDisks)
            && check.capabilities().is_some_and(|system| !system.durable)
        {
            check.error("conditions", "`slow-disks` has no effect: this system uses no disk").help =
                Some("remove it".to_string());
        }
        if args.feedback && args.chains.is_none() {
            check.error("feedback", "`feedback` needs `chains`").help =
                Some("add `chains: all`, or remove `feedback`".to_string());
        }
        if args.fault_free.exceeds_90_percent() {
            check.error("fault_free", "`fault_free` must be at most 90%");
        }
        let is_always = |short: &ShortRuns| short.share.numerator == short.share.denominator;
        if args.short_runs.as_ref().is_some_and(is_always) && !args.conditions.0.is_empty() {
            check.error("conditions", "`conditions` have no effect if every run is short").help =
                Some("lower `short_runs.share`".to_string());
        }
    }
}

impl Default for SwarmShape {
    fn default() -> Self {
        default_arguments()
    }
}

arguments! {
    /// Sequences of faults. A sequence starts at a random time or on an event. A further fault usually
    /// follows an event that the previous one causes, and targets its subject or the same nodes.
    pub(crate) struct Aimed, "`aimed`" {
        /// the time from the start of one sequence to the start of the next
        every: SampledSpan = SampledSpan(Span::millis(500, 2_000)),
        /// the number of faults in a sequence, from 1 to 5
        length: KindCount = KindCount { min: 2, max: 3 },
        /// the events that may trigger a fault. If omitted, all that can occur in the scenario
        events: UniqueList<Event>,
        /// the failpoints that sequences and traps may arm. If omitted, all of the system's
        failpoints: UniqueList<Point>,
    }
    check |args, check| {
        if args.every.0.min < SEQUENCE_GAP_MIN {
            check.error("every", "`every` must be at least 10ms");
        }
        if args.length.max > 5 {
            check.error("length", "a sequence can have at most 5 faults").help =
                Some("for more faults, lower `every`".to_string());
        }
    }
}

/// The shortest allowed time between the starts of two sequences.
const SEQUENCE_GAP_MIN: Duration = Duration::from_millis(10);

arguments! {
    /// Short runs, which find most bugs at a fraction of the cost. Each uses the smallest cluster
    /// in `cluster.nodes`, at most two picked fault kinds, and no `conditions`.
    pub(crate) struct ShortRuns, "`short_runs`" {
        /// the share of the seeds that make a short run
        share: Probability = Probability::percent(80),
        /// the duration of a short run, drawn for each seed
        duration: SampledSpan = SampledSpan(Span::millis(3_000, 5_000)),
    }
    check |args, check| {
        if args.duration.0.min.is_zero() {
            check.error("duration", "the `duration` of a short run must be greater than 0");
        }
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
        /// Like `long-fault`, in every run that is not short. Short runs omit `quorum_writes`.
        QuorumFault = "quorum-fault",
        /// Syncs that are slow for the whole run.
        SlowDisks = "slow-disks",
        /// A low bandwidth for the whole run.
        SlowLinks = "slow-links",
        /// Two more nodes, which allow a minority of several.
        MoreNodes = "more-nodes",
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
            .filter(|kind| !kind.is_opt_in() || is_named(kind))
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
            .filter(|kind| self.extra_families.0.contains(&kind.family))
            .filter(is_new)
            .filter(|kind| !kind.is_opt_in())
            .collect()
    }
}

/// The minimum and maximum number of fault kinds that a swarm picks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KindCount {
    /// The smallest number.
    pub min: u32,
    /// The largest number.
    pub max: u32,
}

impl Value for KindCount {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        decoder.scalar(
            node,
            "a positive integer, or a range such as 1..4",
            |text| {
                parse_integer_range(text)
                    .filter(|(low, _)| *low >= 1)
                    .map(|(low, high)| KindCount {
                        min: low,
                        max: high,
                    })
            },
        )
    }

    fn write(&self) -> Yaml {
        let KindCount {
            min: low,
            max: high,
        } = self;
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
        /// The timeout of a client's operation.
        ClientTimeout = "client-timeout",
        /// Whether `cluster.eager_elections` is set.
        Elections = "elections",
        /// Whether each client stays with one node.
        Sticky = "sticky",
        /// The number of log entries between snapshots, from 20.
        Snapshots = "snapshots",
        /// The size of written values, up to each workload's `value_size`.
        ValueSize = "value-size",
        /// The pause between a client's operations, from a busy load to a nearly idle one.
        Load = "load",
        /// The weights of each workload's operations: as written, mostly reads, mostly writes, or
        /// mostly a random few.
        Mix = "mix",
        /// The workloads that run: a random subset that includes one that writes.
        Workloads = "workloads",
    }
}
