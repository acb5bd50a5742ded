//! The properties that a scenario requires of a run, and the verdict that it expects.

use super::names::CheckerName;
use crate::{
    Decoder, Vocabulary,
    language::{
        Arguments, Check, Value, arguments, as_written, default_arguments, word_value, words,
    },
    values::{Number, format_duration},
    yaml::{Diagnostic, Kind, Node},
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_history::AvailableUntil;
use std::time::Duration;

words! {
    /// The extent of the repairs when the faults end.
    pub enum Heal, "a heal mode" {
        /// Everything is repaired.
        All = "all",
        /// The network and a quorum of nodes are repaired. A minority stays down.
        Quorum = "quorum",
    }
}

arguments! {
    /// The requirement that the system recovers after the faults end.
    pub struct Liveness, "`liveness`" {
        /// the extent of the repairs when the faults end
        heal: Heal = Heal::All,
        /// the time within which every client must complete an operation, counted from the end of
        /// all faults
        within: Duration,
    }
}

impl Default for Liveness {
    fn default() -> Self {
        Liveness {
            heal: Heal::All,
            within: Duration::from_secs(10),
        }
    }
}

arguments! {
    /// The requirement that the system recovers after the faults end.
    pub(crate) struct LivenessSection, "`liveness`" {
        /// the extent of the repairs when the faults end: `all` repairs everything; `quorum`
        /// repairs the network and a quorum of nodes, and leaves as many down as the system
        /// tolerates (by default a minority) unless a membership change was requested
        heal: Heal = Heal::All,
        /// the time within which every client must complete an operation, counted from the end of
        /// all faults. If omitted, it is 10s, or the time for three failovers if that
        /// is longer. In a plan, it is 10s unless given
        within: Option<Duration>,
        /// the further time that a run waits before it reports a failure to recover or to deliver.
        /// A recovery in that time is valid, with a note. If omitted, it is 3m, or 0s if `within`
        /// is given. In a plan, it is 0s unless given
        overtime: Option<Duration>,
        /// whether leadership must settle within that time. Set it to false for a service that
        /// rotates its leader by design
        stable_leader: bool = true,
        /// whether errors must return to their level without faults. That test writes, and so may
        /// replace a damaged file before the exam reads it
        error_level: bool = true,
    }
}

impl LivenessSection {
    /// Returns the value of an omitted `overtime`. A deadline that a user or a plan states is final.
    pub(super) fn default_overtime(&self, is_plan: bool) -> Duration {
        if is_plan || self.within.is_some() {
            Duration::ZERO
        } else {
            Duration::from_secs(180)
        }
    }
}

impl Default for LivenessSection {
    fn default() -> Self {
        default_arguments()
    }
}

word_value!(
    AvailableUntil,
    "a part of the run",
    [
        ("faults", AvailableUntil::Heal),
        ("run", AvailableUntil::FinalReads)
    ]
);

arguments! {
    /// A limit on the length of outages.
    pub struct Available, "`available`" {
        /// the longest time without a successful operation
        max_gap: Duration,
        /// the period in which the limit applies: until the faults end, or the whole run
        until ["during"]: AvailableUntil = AvailableUntil::Heal,
    }
}

arguments! {
    /// The requirement that a connected, healthy quorum serves writes while faults affect the other
    /// nodes.
    pub struct QuorumWrites, "`quorum_writes`" {
        /// the longest time that writes may fail while a majority of the nodes is connected,
        /// healthy and undisturbed
        within: Duration,
    }
    check check_quorum_writes
}

fn check_quorum_writes(args: &QuorumWrites, check: &mut Check<'_>) {
    if args.within.is_zero() {
        check
            .error("within", "`within` must be greater than 0")
            .help = Some("allow time for an election, for example 8s".to_string());
    }
}

/// The time that clients keep waiting beyond the latency bound, so that a slow operation is
/// recorded as slow rather than as timed out.
const TIMEOUT_MARGIN: Duration = Duration::from_secs(1);

arguments! {
    /// The `latency_bound` section: a limit on the latency of each operation after the system has
    /// recovered from the faults.
    pub struct LatencyBound, "`latency_bound`" {
        /// the maximum latency of an operation that starts after recovery, that is, once the faults
        /// have ended and every client has been served again. Operations that block by design or
        /// change the membership are exempt
        within: Duration,
        /// the time for which clients keep sending requests after recovery, so that their latency
        /// can be checked
        duration formerly "lasts": Duration = Duration::from_secs(5),
    }
    check check_prompt
}

fn check_prompt(args: &LatencyBound, check: &mut Check<'_>) {
    if args.within.is_zero() {
        check
            .error("within", "`within` must be greater than 0")
            .help = Some("for example 2s".to_string());
    }
    if args.duration < args.within {
        check
            .error("lasts", "`duration` must not be shorter than `within`")
            .help =
            Some("otherwise the load ends before any operation can exceed the bound".to_string());
    }
    if args.duration > LATENCY_CHECK_MAX {
        check.error("lasts", "`duration` must be at most 1m").help =
            Some("to test for longer, run more seeds".to_string());
    }
}

/// The longest allowed `latency_bound.duration`.
const LATENCY_CHECK_MAX: Duration = Duration::from_secs(60);

impl LatencyBound {
    /// Returns the client timeout that is long enough to observe an operation that exceeds the
    /// latency bound.
    pub(crate) fn client_timeout(&self) -> Duration {
        self.within + TIMEOUT_MARGIN
    }

    /// Returns an error message if the client timeout that this latency bound needs is more than
    /// half of `liveness.within`.
    pub(crate) fn conflict(&self, liveness: &Liveness) -> Option<String> {
        (self.client_timeout() * 2 > liveness.within).then(|| {
            let client_timeout = format_duration(self.client_timeout());
            let within = format_duration(liveness.within);
            format!(
                "`latency_bound` makes clients wait {client_timeout} for a response, which \
                 is more than half of `liveness.within` ({within})"
            )
        })
    }
}

arguments! {
    /// The violation that a scenario expects a checker to report, as written under `expect`.
    pub(crate) struct Violation, "`expect`" {
        /// the checker that must report the violation
        violation: CheckerName,
        /// the maximum number of seeds that it may take to find the violation
        within_seeds: Number<1, 1_000_000> = Number(100),
    }
}

/// The verdict that a scenario is expected to get.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Expect {
    /// No checker reports a violation.
    Valid,
    /// A checker reports a violation within a number of seeds.
    Violation {
        /// The checker's name.
        checker: String,
        /// The number of seeds within which the violation must be found.
        within_seeds: u64,
    },
}

impl Expect {
    /// Returns the checker that must report a violation, or `None` if none is expected.
    pub fn checker(&self) -> Option<&str> {
        match self {
            Expect::Valid => None,
            Expect::Violation { checker, .. } => Some(checker),
        }
    }
}

impl Value for Expect {
    as_written!();

    fn absent() -> Option<Self> {
        Some(Expect::Valid)
    }

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        if let Kind::Scalar(_) = node.kind {
            decoder.word(
                node,
                "`valid` or a mapping with `violation`",
                &[("valid", ())],
            )?;
            return Some(Expect::Valid);
        }
        let Violation {
            violation,
            within_seeds,
        } = Value::read(decoder, node)?;
        Some(Expect::Violation {
            checker: violation.0,
            within_seeds: within_seeds.0,
        })
    }

    fn write(&self) -> Yaml {
        match self {
            Expect::Valid => "valid".into(),
            Expect::Violation {
                checker,
                within_seeds,
            } => {
                // Write `within_seeds` even if it has its default value.
                let mut map = serde_yaml::Mapping::new();
                let expected = Violation {
                    violation: CheckerName(checker.clone()),
                    within_seeds: Number(*within_seeds),
                };
                expected.put(&mut map);
                map.entry("within_seeds".into())
                    .or_insert_with(|| (*within_seeds).into());
                map.into()
            }
        }
    }

    fn form() -> String {
        "valid, or { violation, within_seeds }".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        json!({ "anyOf": [{ "const": "valid" }, Violation::schema(vocabulary)] })
    }
}

arguments! {
    /// The `sensitivity` section: a change, such as enabling a planted bug, with which the scenario
    /// must fail. The failure shows that the scenario can detect a bug.
    pub struct Sensitivity, "`sensitivity`" {
        /// scenario keys to override, such as `bugs` or a cluster setting
        with: Part,
        /// the checker that must report a violation
        violation: CheckerName,
        /// the maximum number of seeds that it may take to find the violation
        within_seeds: Number<1, 1_000_000> = Number(20),
    }
}

impl Sensitivity {
    /// Returns the verdict that the scenario must get once the overrides in `with` are applied.
    pub(crate) fn expect(&self) -> Expect {
        Expect::Violation {
            checker: self.violation.0.clone(),
            within_seeds: self.within_seeds.0,
        }
    }
}

/// A mapping of scenario keys that has not been decoded yet.
#[derive(Clone, Debug, PartialEq)]
pub struct Part(pub(crate) Node);

impl Part {
    /// Returns the mapping as it was parsed.
    pub(crate) fn tree(&self) -> &Node {
        &self.0
    }
}

impl Value for Part {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        match node.kind {
            Kind::Map(_) => Some(Part(node.clone())),
            _ => decoder.error(
                Diagnostic::new(node.place, "`with` must be a mapping of scenario keys")
                    .help("for example `with: { bugs: [stale-read] }`"),
            ),
        }
    }

    fn write(&self) -> Yaml {
        as_yaml(&self.0)
    }

    fn form() -> String {
        "a mapping of scenario keys".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        json!({ "type": "object" })
    }
}

/// Converts a parsed tree into a YAML value for printing.
fn as_yaml(node: &Node) -> Yaml {
    match &node.kind {
        _ if node.is_null() => Yaml::Null,
        Kind::Scalar(text) => match (text.as_str(), text.parse::<u64>()) {
            (_, Ok(number)) if number.to_string() == *text => number.into(),
            ("true", _) => true.into(),
            ("false", _) => false.into(),
            (text, _) => text.into(),
        },
        Kind::List(items) => items.iter().map(as_yaml).collect(),
        Kind::Map(entries) => entries
            .iter()
            .map(|(key, value)| (as_yaml(key), as_yaml(value)))
            .collect::<serde_yaml::Mapping>()
            .into(),
    }
}
