//! The cluster: how many nodes, how consensus is set, what the network and the disks are like.

use crate::{
    Decoder, Gives, Vocabulary,
    effect::Party,
    language::{Arguments, Check, Value, arguments, as_written, nothing_given, schema},
    values::{Each, Number, Probability, Span, format_duration, whole_range, whole_range_schema},
    yaml::{Kind, Node},
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use std::time::Duration;

arguments! {
    /// The cluster's make.
    pub struct Cluster, "`cluster`" {
        /// how many nodes: a number, or a choice that each seed draws one of
        nodes: Nodes = Nodes(vec![5]),
        /// whether a candidate asks before it disturbs (Ongaro's thesis, 9.6)
        pre_vote: bool = true,
        /// how often a leader tells that it lives
        heartbeat: Duration = Duration::from_millis(100),
        /// how long a follower waits for its leader before it starts an election, drawn each time. A single duration T means T..2T
        election_timeout: Each = Each(Span::millis(300, 600)),
        /// whether a follower's patience begins with the last heartbeat; else it begins later by the longest `election_timeout`
        prompt_elections as "eager_elections": bool = false,
        /// how many entries there are from one snapshot to the next
        snapshot_every: Number<1, 1_000_000> = Number(500),
        /// over how many groups of replicas the data is spread; with more than one, shards can move
        shards: Number<1, 16> = Number(1),
        /// what links are like
        network: Network = Network::default(),
        /// what disks are like
        disk: Disk = Disk::default(),
    }
    check check
}

arguments! {
    /// What links are like.
    pub struct Network, "`network`" {
        /// the latency of every link, one way, drawn for each segment
        latency: Each = Each(Span::millis(1, 10)),
        /// how often a segment is lost; at most 90%
        loss: Probability = Probability::NEVER,
        /// where hosts are, if that makes a difference
        zones: Option<Zones>,
    }
    check |it, check| {
        if it.loss.is_nearly_always() {
            check.wrong("loss", "`loss` must be at most 90%").help = Some("to cut a link completely, use `partition`".to_string());
        }
    }
}

arguments! {
    /// What disks are like.
    pub struct Disk, "`disk`" {
        /// how long a sync takes, drawn for each
        sync: Each = Each(Span::millis(2, 2)),
    }
}

arguments! {
    /// Hosts in several places.
    pub struct Zones, "`zones`" {
        /// who is together; who is in none of these is with the others that are in none
        groups: Vec<Vec<Party>>,
        /// how much more latency there is between two places, one way, drawn for each segment
        between: Each,
    }
    check |it, check| {
        for (i, group) in it.groups.iter().enumerate() {
            for party in group.iter().filter(|party| it.groups[..i].iter().any(|other| other.contains(party))) {
                check.wrong("groups", format!("{party} is in two zones"));
            }
        }
    }
}

fn check(it: &Cluster, check: &mut Check<'_>) {
    // Election clocks count whole milliseconds.
    let (timeouts, heartbeat) = (it.election_timeouts(), it.heartbeat);
    if heartbeat.as_millis() == 0 {
        check.wrong("heartbeat", "`heartbeat` must be at least 1ms");
    } else if timeouts.min.as_millis() <= heartbeat.as_millis() {
        let key = if check.is_given("election_timeout") {
            "election_timeout"
        } else {
            "heartbeat"
        };
        let (timeout, heartbeat) = (format_duration(timeouts.min), format_duration(heartbeat));
        let text = format!(
            "`election_timeout` starts at {timeout}, but must be at least 1ms longer than `heartbeat` ({heartbeat})"
        );
        check.wrong(key, text).help =
            Some("for example 300ms..600ms with a heartbeat of 100ms".to_string());
    } else if timeouts.min.as_millis() == timeouts.max.as_millis() {
        check.wrong(
            "election_timeout",
            "the range of `election_timeout` must span at least 1ms",
        );
    }
    if let Some(gives) = check.gives() {
        for key in it.unheeded(gives) {
            let alias = Cluster::aliases()
                .into_iter()
                .find(|alias| alias.original == key);
            let standard = alias.map_or(key, |alias| alias.standard);
            check
                .wrong(key, format!("this system does not support `{standard}`"))
                .help = Some("remove it".to_string());
        }
    }
}

impl Cluster {
    /// What is said here that a system which gives no more than this does not heed, by its keys.
    pub(crate) fn unheeded(&self, gives: Gives) -> impl Iterator<Item = &'static str> + use<> {
        let usual = Cluster::default();
        let all = [
            ("heartbeat", gives.tuning, self.heartbeat == usual.heartbeat),
            (
                "election_timeout",
                gives.tuning,
                self.election_timeout == usual.election_timeout,
            ),
            (
                "prompt_elections",
                gives.tuning,
                self.prompt_elections == usual.prompt_elections,
            ),
            ("pre_vote", gives.tuning, self.pre_vote == usual.pre_vote),
            (
                "snapshot_every",
                gives.tuning,
                self.snapshot_every == usual.snapshot_every,
            ),
            ("shards", gives.shards, self.shards == usual.shards),
            ("disk", gives.durable, self.disk == usual.disk),
        ];
        all.into_iter()
            .filter(|(_, heeded, is_usual)| !heeded && !is_usual)
            .map(|(key, ..)| key)
    }

    /// The range that election timeouts are drawn from. A single duration T means T..2T: with equal timeouts, nodes would split the vote.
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

    /// How few nodes there may be at first.
    pub fn smallest(&self) -> u32 {
        self.nodes.0.iter().min().copied().unwrap_or(1)
    }
}

macro_rules! default_is_what_nothing_says {
    ($($name:ident),*) => {
        $(
            impl Default for $name {
                fn default() -> Self {
                    nothing_given()
                }
            }
        )*
    };
}

default_is_what_nothing_says!(Cluster, Network, Disk);

/// How many nodes there are at first: each of these is a choice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Nodes(pub Vec<u32>);

type Count = Number<1, 9>;

impl Value for Nodes {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        if let Kind::List(items) = &node.kind
            && !items.is_empty()
        {
            return items
                .iter()
                .map(|item| Count::read(decoder, item).map(Number::small))
                .collect::<Option<Vec<_>>>()
                .map(Nodes);
        }
        decoder.scalar(
            node,
            "a number of nodes from 1 to 9, a range such as 3..7, or a list",
            |text| {
                let (low, high) = whole_range(text)?;
                (low >= 1 && high <= 9).then(|| Nodes((low..=high).collect()))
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
        "1 to 9, a range such as 3..7, or a list".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        let count = Count::schema(vocabulary);
        json!({ "anyOf": [count, whole_range_schema(), { "type": "array", "minItems": 1, "items": count }] })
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
