//! The `cluster` section: size, consensus settings, network and disks.

use super::limits::NODES_MAX;
use crate::{
    Capabilities, Decoder, Vocabulary,
    effect::Party,
    language::{Arguments, Check, Value, arguments, as_written, default_arguments, schema},
    values::{
        Number, Probability, SampledSpan, Span, format_duration, integer_range_schema,
        parse_integer_range,
    },
    yaml::{Kind, Node},
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use std::time::Duration;

arguments! {
    /// The configuration of the simulated cluster.
    pub struct Cluster, "`cluster`" {
        /// the initial number of nodes. If it is a range or a list, each seed picks one number from
        /// it
        nodes: Nodes = Nodes(vec![5]),
        /// whether a node checks that it could win an election before it increases its term
        /// (Ongaro's thesis, section 9.6)
        pre_vote: bool = true,
        /// the interval between the leader's heartbeats
        heartbeat: Duration = Duration::from_millis(100),
        /// the time that a follower waits for its leader before it starts an election, drawn at
        /// random each time. A single duration T means T..2T
        election_timeout: SampledSpan = SampledSpan(Span::millis(300, 600)),
        /// whether the election timeout counts from the last heartbeat, as in etcd. If false, it
        /// counts from the expiry of the leader's lease, whose length is the maximum of
        /// `election_timeout`
        eager_elections formerly "prompt_elections": bool = false,
        /// the number of log entries between snapshots
        snapshot_every: Number<1, 1_000_000> = Number(500),
        /// the number of replica groups that share the data. Shards can move if there is more than
        /// one
        shards: Number<1, 16> = Number(1),
        /// the baseline behaviour of network links
        network: Network = Network::default(),
        /// the baseline behaviour of disks
        disk: Disk = Disk::default(),
    }
    check check
}

arguments! {
    /// The behaviour of network links in the absence of faults.
    pub struct Network, "`network`" {
        /// the one-way latency of every link, drawn for each TCP segment
        latency: SampledSpan = SampledSpan(Span::millis(1, 10)),
        /// the probability that a segment is lost; at most 90%
        loss: Probability = Probability::NEVER,
        /// groups of hosts with extra latency between them
        zones: Option<Zones>,
    }
    check check_network
}

fn check_network(args: &Network, check: &mut Check<'_>) {
    if args.loss.exceeds_90_percent() {
        check.error("loss", "`loss` must be at most 90%").help =
            Some("to cut a link completely, use `partition`".to_string());
    }
}

arguments! {
    /// The behaviour of disks in the absence of faults.
    pub struct Disk, "`disk`" {
        /// the duration of a sync, drawn for each sync
        sync: SampledSpan = SampledSpan(Span::millis(2, 2)),
    }
}

arguments! {
    /// Groups of hosts with extra latency between them, such as data centres.
    pub struct Zones, "`zones`" {
        /// the hosts of each zone. All unlisted hosts form one more zone
        groups: Vec<Vec<Party>>,
        /// the extra one-way latency between two zones, drawn for each segment
        between: SampledSpan,
    }
    check check_zones
}

fn check_zones(args: &Zones, check: &mut Check<'_>) {
    for (i, group) in args.groups.iter().enumerate() {
        for party in group
            .iter()
            .filter(|party| args.groups[..i].iter().any(|other| other.contains(party)))
        {
            check.error("groups", format!("{party} is in two zones"));
        }
    }
}

fn check(args: &Cluster, check: &mut Check<'_>) {
    // Election clocks count whole milliseconds.
    let timeouts = args.election_timeouts();
    let heartbeat = args.heartbeat;
    if heartbeat.as_millis() == 0 {
        check.error("heartbeat", "`heartbeat` must be at least 1ms");
    } else if timeouts.min.as_millis() <= heartbeat.as_millis() {
        let key = if check.is_given("election_timeout") {
            "election_timeout"
        } else {
            "heartbeat"
        };
        let timeout = format_duration(timeouts.min);
        let interval = format_duration(heartbeat);
        let text = format!(
            "the shortest `election_timeout` ({timeout}) must be at least 1ms longer than \
             `heartbeat` ({interval})"
        );
        check.error(key, text).help =
            Some("for example 300ms..600ms with a heartbeat of 100ms".to_string());
    } else if timeouts.min.as_millis() == timeouts.max.as_millis() {
        check.error(
            "election_timeout",
            "the range of `election_timeout` must span at least 1ms",
        );
    }
    if let Some(capabilities) = check.capabilities() {
        for key in args.unsupported_keys(capabilities) {
            let alias = Cluster::aliases()
                .into_iter()
                .find(|alias| alias.original == key);
            let standard = alias.map_or(key, |alias| alias.standard);
            check
                .error(key, format!("this system does not support `{standard}`"))
                .help = Some("remove it".to_string());
        }
    }
}

impl Cluster {
    /// Returns the keys that have a non-default value but that the system under test does not
    /// support, according to its capabilities.
    pub(crate) fn unsupported_keys(
        &self,
        capabilities: Capabilities,
    ) -> impl Iterator<Item = &'static str> + use<> {
        let default = Cluster::default();
        let all = [
            (
                "heartbeat",
                capabilities.tuning,
                self.heartbeat == default.heartbeat,
            ),
            (
                "election_timeout",
                capabilities.tuning,
                self.election_timeout == default.election_timeout,
            ),
            (
                "prompt_elections",
                capabilities.tuning,
                self.eager_elections == default.eager_elections,
            ),
            (
                "pre_vote",
                capabilities.tuning,
                self.pre_vote == default.pre_vote,
            ),
            (
                "snapshot_every",
                capabilities.tuning,
                self.snapshot_every == default.snapshot_every,
            ),
            ("shards", capabilities.shards, self.shards == default.shards),
            ("disk", capabilities.durable, self.disk == default.disk),
        ];
        all.into_iter()
            .filter(|(_, is_supported, is_default)| !is_supported && !is_default)
            .map(|(key, ..)| key)
    }

    /// Returns the range that election timeouts are drawn from. A single duration T means T..2T,
    /// because nodes with equal timeouts would split the vote.
    pub fn election_timeouts(&self) -> Span {
        let span = self.election_timeout.0;
        if span.is_fixed() {
            Span {
                min: span.min,
                max: span.min.saturating_mul(2),
            }
        } else {
            span
        }
    }

    /// Returns the smallest initial number of nodes that any seed can pick.
    pub fn smallest(&self) -> u32 {
        self.nodes.0.iter().min().copied().unwrap_or(1)
    }
}

macro_rules! default_from_empty_mapping {
    ($($name:ident),*) => {
        $(
            impl Default for $name {
                fn default() -> Self {
                    default_arguments()
                }
            }
        )*
    };
}

default_from_empty_mapping!(Cluster, Network, Disk);

/// The possible initial cluster sizes, of which each seed picks one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Nodes(pub Vec<u32>);

type Count = Number<1, { NODES_MAX as u64 }>;

impl Value for Nodes {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        if let Kind::List(items) = &node.kind
            && !items.is_empty()
        {
            return items
                .iter()
                .map(|item| Count::read(decoder, item).map(Number::to_u32))
                .collect::<Option<Vec<_>>>()
                .map(Nodes);
        }
        decoder.scalar(
            node,
            "a number of nodes from 1 to 64, a range such as 3..7, or a list",
            |text| {
                let (low, high) = parse_integer_range(text)?;
                (low >= 1 && high <= NODES_MAX).then(|| Nodes((low..=high).collect()))
            },
        )
    }

    fn write(&self) -> Yaml {
        match &self.0[..] {
            [one] => (*one).into(),
            several => several.iter().copied().collect(),
        }
    }

    fn form() -> String {
        "1 to 64, a range such as 3..7, or a list".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        let count = Count::schema(vocabulary);
        json!({ "anyOf": [
            count,
            integer_range_schema(),
            { "type": "array", "minItems": 1, "items": count },
        ] })
    }
}

/// Sets of nodes and clients: `[[n1, c1], [n2]]`.
impl Value for Vec<Vec<Party>> {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        decoder
            .list(node, "`groups`")?
            .iter()
            .map(|item| Value::read(decoder, item))
            .collect()
    }

    fn write(&self) -> Yaml {
        self.iter().map(Value::write).collect()
    }

    fn form() -> String {
        "[[n1, c1], [n2]]".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        schema::list(&Vec::<Party>::schema(vocabulary))
    }
}
