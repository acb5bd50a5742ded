//! The `calibration` section: measurements of a service, to which plans are fitted.

use super::{
    call_filter::{Message, PathPattern},
    dependency::{Dependency, RoleName},
    limits::DEFAULT_FAILOVER,
};
use crate::{
    Decoder, Profile, Vocabulary,
    language::{Value, arguments, as_text, as_written, schema, single_entry, word_value},
    values::{List, Number},
    yaml::{Diagnostic, Kind, Node, emit},
};
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_history::{NodeId, calls::FileCall};
use std::time::Duration;

/// The results of a service's probe runs. The default describes a small, fast service.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Calibration {
    /// The scenario time of the first acknowledged write.
    pub startup: Duration,
    /// The median duration of a write, with the scenario's own network and disks.
    pub latency: Duration,
    /// The time from restarting all nodes to the next acknowledged write.
    pub restart: Duration,
    /// The time from silently losing the leader, or the node that matters most, to the next
    /// acknowledged write. That node can be a follower. It is `None` if there is one node, or no
    /// failover.
    pub failover: Option<Duration>,
    /// The node that acted as the leader, if any.
    pub leader: Option<NodeId>,
    /// The words that only the winners of elections have printed, if the system reports no leader.
    pub(crate) leader_line: Option<String>,
    /// The largest tried size of values, in bytes, that the service accepts. It
    /// is 0 if only unpadded values work.
    pub max_value_size: u64,
    /// The number of keys that work, if the service has only a few fixed ones.
    pub max_keys: Option<u32>,
    /// The system calls of all hosts for one operation. Like the other counts of system calls, it
    /// is 0 unless the nodes are binaries.
    pub calls_per_operation: u64,
    /// The system calls of all hosts in a second without load.
    pub idle_calls_per_second: u64,
    /// The system calls for the restart of one node.
    pub calls_per_restart: u64,
    /// The distinct ways in which nodes change files.
    pub sites: Vec<Site>,
    /// The assertions and events that programs reach.
    pub(crate) assertions: Vec<AssertionSite>,
    /// The calls between the services of a stack. Any other system has none.
    pub(crate) dependencies: Vec<Dependency>,
    /// The roles of a stack whose nodes are peers.
    pub(crate) replicas: Vec<RoleName>,
    /// The probes that broke the service. They are not part of the `calibration` section.
    pub(crate) failed_probes: Vec<FailedProbe>,
}

/// A probe run that broke the service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct FailedProbe {
    /// The name that its run has in place of a seed, such as `probe-values`.
    pub seed: String,
    /// The violation, such as `liveness/no-writes`.
    pub(crate) kind: String,
    /// The load that broke the service, and the way to declare a limit if there is one.
    pub about: String,
    /// The plan, in YAML.
    pub plan: String,
}

/// One kind of system call on the files that match a pattern.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Site {
    /// The kind of call.
    pub call: FileCall,
    /// The pattern, as a trigger's `path` takes it.
    pub path: String,
    /// The situation in which the call occurs.
    pub cause: SiteCause,
    /// For [`SiteCause::Load`], the acknowledged writes for each occurrence on one node, which is
    /// at least 1. Otherwise 0.
    pub writes: u64,
    /// The size of the values with which `writes` was measured. It is 0 unless the site appeared
    /// only with large values.
    pub value_size: u64,
    /// The most bytes of values between two occurrences, if larger values make it more frequent.
    pub(crate) bytes: Option<u64>,
}

/// The situation in which a [`Site`] occurs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum SiteCause {
    /// Under load, without faults.
    Load,
    /// Only around a change of leader.
    Failover,
    /// Only on a node that has lagged, after its recovery.
    CatchUp,
    /// Between a restart and the node's return to service.
    Recovery,
    /// Only during a graceful shutdown.
    Shutdown,
}

word_value!(
    SiteCause,
    "a cause",
    [
        ("load", SiteCause::Load),
        ("failover", SiteCause::Failover),
        ("catch-up", SiteCause::CatchUp),
        ("recovery", SiteCause::Recovery),
        ("shutdown", SiteCause::Shutdown),
    ]
);

word_value!(
    FileCall,
    "a file call",
    FileCall::ALL.map(|call| (call.name(), call))
);

/// Words that a line of output contains.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Phrase(pub(crate) String);

impl Value for Phrase {
    as_text!("text", json!({ "type": "string", "pattern": "\\S" }));

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let text = decoder.text(node, "text")?;
        if text.trim().is_empty() {
            let mistake = Diagnostic::new(node.place, "`leader_line` would match every line");
            decoder.mistakes.push(mistake.help("remove it"));
            return None;
        }
        Some(Phrase(text.to_string()))
    }
}

type Count = Number<0, 1_000_000_000>;
type ValueSize = Number<0, 65_536>;

arguments! {
    /// The `calibration` section as it is written.
    pub(crate) struct CalibrationSection, "`calibration`" {
        /// the time of the first acknowledged write
        startup: Duration,
        /// the median duration of a write
        latency: Duration,
        /// the time from restarting all nodes to the next acknowledged write
        restart: Duration,
        /// the time from silently losing the leader to the next acknowledged write
        failover: Option<Duration>,
        /// the number of the node that acts as the leader
        leader: Option<Number<1, 99>>,
        /// without `leadership`, the words that a node prints when it wins an election. They only aim faults
        leader_line: Option<Phrase>,
        /// the largest size of values, in bytes, that the service accepts
        max_value_size: ValueSize = Number(0),
        /// the number of keys that work, if the service has only a few fixed ones
        max_keys: Option<Number<1, 1_000>>,
        /// the number of system calls for one operation
        calls_per_operation: Count = Number(0),
        /// the number of system calls in a second without load
        idle_calls_per_second: Count = Number(0),
        /// the number of system calls for the restart of one node
        calls_per_restart: Count = Number(0),
        /// in a stack of services, each `caller` and its `callee`, with the number of `requests`
        /// that it sends in a row
        dependencies: Option<List<Dependency>>,
        /// in a stack of services, the roles whose nodes may have a leader among them
        replicas: Option<List<RoleName>>,
        /// the distinct ways in which nodes change files
        sites: List<SiteSection>,
        /// the assertions and events that programs reach
        assertions: Option<List<AssertionSite>>,
    }
    check |args, check| {
        let failover = args.failover.unwrap_or(args.restart);
        let times = [args.startup, args.latency, args.restart, failover];
        let mut keys = ["startup", "latency", "restart", "failover"].into_iter().zip(times);
        let is_invalid = |time: Duration| time.is_zero() || time > *Profile::FAILOVER_RANGE.end();
        if let Some((key, _)) = keys.find(|(_, time)| is_invalid(*time)) {
            check.error(key, format!("`{key}` must be greater than 0 and at most 10m"));
        }
    }
}

arguments! {
    /// An item of `calibration.sites` as it is written.
    pub(crate) struct SiteSection, "a site" {
        /// the kind of system call
        call: FileCall,
        /// the pattern of the files, as in a trigger
        path: PathPattern,
        /// the situation in which the call occurs
        cause: SiteCause = SiteCause::Load,
        /// under load, the number of acknowledged writes for each occurrence on one node
        writes: Number<1, 1_000_000_000> = Number(1),
        /// the size of values, in bytes, that `writes` applies to
        value_size: ValueSize = Number(0),
        /// the most bytes of values between two occurrences, if larger values make it more frequent
        bytes: Option<Number<1, 1_000_000_000>>,
    }
    check |args, check| {
        for key in ["writes", "bytes"] {
            if args.cause != SiteCause::Load && check.is_given(key) {
                check.error(key, format!("`{key}` needs `cause: load`")).help = Some("remove it".into());
            }
        }
    }
}

arguments! {
    /// An assertion or an event that faults can aim at.
    pub(crate) struct AssertionSite, "an assertion" {
        /// the message of the assertion, or the name of the event
        message: Message,
        /// the number of a node that reaches it. If omitted, a client does
        node: Option<Number<1, 99>>,
        /// the time from a start or a fault until it is reported, or between two reports
        after: Duration = Duration::from_secs(1),
        /// whether it is reported again without a restart
        repeats: bool = false,
    }
}

impl Eq for AssertionSite {}

impl Default for Calibration {
    fn default() -> Calibration {
        Calibration {
            startup: Duration::from_secs(1),
            latency: Duration::from_millis(10),
            restart: Duration::from_secs(1),
            failover: None,
            leader: None,
            leader_line: None,
            max_value_size: 0,
            max_keys: None,
            calls_per_operation: 0,
            idle_calls_per_second: 0,
            calls_per_restart: 0,
            sites: Vec::new(),
            assertions: Vec::new(),
            dependencies: Vec::new(),
            replicas: Vec::new(),
            failed_probes: Vec::new(),
        }
    }
}

impl Calibration {
    /// Formats the `calibration` section that states these values in a scenario.
    pub fn to_yaml_text(&self) -> String {
        let section = CalibrationSection::from(self).write();
        emit(&single_entry("calibration", section))
    }

    pub(crate) fn is_stack_without_replicas(&self) -> bool {
        !self.dependencies.is_empty() && self.replicas.is_empty()
    }

    pub(crate) fn longest_outage(&self) -> Duration {
        self.restart.max(self.failover.unwrap_or_default())
    }

    /// Returns the failover time that deadlines follow: `stated`, unless the service is slower.
    pub(super) fn lengthen(&self, stated: Option<Duration>) -> Option<Duration> {
        let measured = self.longest_outage();
        let is_slower = measured > stated.unwrap_or(DEFAULT_FAILOVER);
        is_slower.then_some(measured).or(stated)
    }
}

impl From<CalibrationSection> for Calibration {
    fn from(section: CalibrationSection) -> Calibration {
        let site = |site: SiteSection| Site {
            call: site.call,
            path: site.path.0,
            cause: site.cause,
            writes: site.writes.0 * u64::from(site.cause == SiteCause::Load),
            value_size: site.value_size.0,
            bytes: site.bytes.map(|bytes| bytes.0),
        };
        Calibration {
            startup: section.startup,
            latency: section.latency,
            restart: section.restart,
            failover: section.failover,
            leader: section.leader.map(|number| NodeId(number.to_u32())),
            leader_line: section.leader_line.map(|line| line.0),
            max_value_size: section.max_value_size.0,
            max_keys: section.max_keys.map(Number::to_u32),
            calls_per_operation: section.calls_per_operation.0,
            idle_calls_per_second: section.idle_calls_per_second.0,
            calls_per_restart: section.calls_per_restart.0,
            sites: section.sites.0.into_iter().map(site).collect(),
            assertions: section.assertions.map_or(vec![], |list| list.0),
            dependencies: section.dependencies.map_or(vec![], |list| list.0),
            replicas: section.replicas.map_or(vec![], |list| list.0),
            failed_probes: Vec::new(),
        }
    }
}

impl From<&Calibration> for CalibrationSection {
    fn from(values: &Calibration) -> CalibrationSection {
        let site = |site: &Site| SiteSection {
            call: site.call,
            path: PathPattern(site.path.clone()),
            cause: site.cause,
            writes: Number(site.writes.max(1)),
            value_size: Number(site.value_size),
            bytes: site.bytes.map(Number),
        };
        CalibrationSection {
            startup: values.startup,
            latency: values.latency,
            restart: values.restart,
            failover: values.failover,
            leader: values.leader.map(|node| Number(node.0.into())),
            leader_line: values.leader_line.clone().map(Phrase),
            max_value_size: Number(values.max_value_size),
            max_keys: values.max_keys.map(|keys| Number(keys.into())),
            calls_per_operation: Number(values.calls_per_operation),
            idle_calls_per_second: Number(values.idle_calls_per_second),
            calls_per_restart: Number(values.calls_per_restart),
            dependencies: Some(List(values.dependencies.clone())).filter(|list| !list.0.is_empty()),
            replicas: Some(List(values.replicas.clone())).filter(|list| !list.0.is_empty()),
            sites: List(values.sites.iter().map(site).collect()),
            assertions: Some(List(values.assertions.clone())).filter(|list| !list.0.is_empty()),
        }
    }
}

/// The value of the `calibration` key.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum CalibrationSetting {
    /// The values are still to be measured.
    Auto,
    Known(Box<Calibration>),
}

impl CalibrationSetting {
    pub(crate) fn known(&self) -> Option<&Calibration> {
        match self {
            CalibrationSetting::Auto => None,
            CalibrationSetting::Known(values) => Some(values),
        }
    }
}

impl Value for CalibrationSetting {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        if let Kind::Map(_) = node.kind {
            return CalibrationSection::read(decoder, node)
                .map(|section| Self::Known(Box::new(section.into())));
        }
        decoder.word(node, "`auto` or a mapping of measurements", &[("auto", ())])?;
        Some(Self::Auto)
    }

    fn write(&self) -> Yaml {
        self.known().map_or("auto".into(), |values| {
            CalibrationSection::from(values).write()
        })
    }

    fn form() -> String {
        "auto or a mapping".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        json!({ "anyOf": [schema::words(["auto"]), CalibrationSection::schema(vocabulary)] })
    }
}
