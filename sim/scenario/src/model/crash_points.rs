//! The `crash_points` section, and the list of points that its probes find.

use crate::{
    Decoder, Vocabulary,
    faults::build::CrashState,
    language::{Value, arguments, as_written},
    values::{Number, Set},
    yaml::Node,
};
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_collections::Collect;
use squall_history::{
    NodeId,
    calls::{CallFilter, CallPoint, Callers, Period},
};
use std::{collections::BTreeMap, time::Duration};

arguments! {
    /// The `crash_points` section.
    pub(crate) struct CrashPoints, "`crash_points`" {
        /// the disk states to try at each point. After `killed`, everything survives. Unsynced data
        /// and names are `lost`, only the data is (`data-lost`), writes are `torn`, or a `random`
        /// part survives. A cluster has each state on one node and on all. A number selects the
        /// first of `killed`, `lost`, `torn` and `random`, or for a test program of `lost`,
        /// `data-lost`, `killed`, `torn` and `random`. If omitted, up to 4 are tried
        states: Option<States>,
    }
    check |args, check| {
        if args.states == Some(States::Named(Set(vec![]))) {
            check.error("states", "`states` must list at least one state").help =
                Some("for example `states: [killed, lost]`".to_string());
        }
    }
}

/// The value of `crash_points.states`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum States {
    Named(Set<CrashState>),
    First(Number<1, 8>),
}

impl Value for States {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        match node.as_text() {
            Some(text) if !text.starts_with(char::is_alphabetic) => {
                Number::read(decoder, node).map(States::First)
            }
            _ => Set::read(decoder, node).map(States::Named),
        }
    }

    fn write(&self) -> Yaml {
        match self {
            States::Named(states) => states.write(),
            States::First(count) => count.write(),
        }
    }

    fn form() -> String {
        "a list of states, or 1 to 8".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        let named = Set::<CrashState>::schema(vocabulary);
        json!({ "anyOf": [named, Number::<1, 8>::schema(vocabulary)] })
    }
}

/// The event at which a crash fires. It is stored as the keys of its trigger.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(crate) enum Cue {
    /// The call with this number among those that the filter selects.
    Call(CallFilter, u32),
    /// The successful exit of a test program.
    Exit,
}

impl Cue {
    /// The name of the event for [`Cue::Exit`].
    pub(crate) const EXIT: &str = "test-passed";

    fn decode(text: &str) -> Option<Cue> {
        let keys = text
            .split(", ")
            .filter_map(|pair| pair.split_once(": "))
            .collect_map();
        let event = *keys.get("event")?;
        if event == Cue::EXIT {
            return Some(Cue::Exit);
        }
        let mut filter =
            CallFilter::new(CallPoint::all().find(|point| point.to_string() == event)?);
        let node = keys
            .get("on")
            .and_then(|host| host.strip_prefix('n')?.parse().ok());
        filter.on = node.map(|number| Callers::Node(NodeId(number)));
        filter.during = keys.get("during").map(|period| match *period {
            "recovery" => Period::Recovery,
            _ => Period::Service,
        });
        Some(Cue::Call(filter, keys.get("count")?.parse().ok()?))
    }
}

impl From<Cue> for String {
    fn from(cue: Cue) -> String {
        let Cue::Call(filter, count) = cue else {
            return format!("event: {}", Cue::EXIT);
        };
        let on = filter.on.map_or(String::new(), |on| format!(", on: {on}"));
        let during = match filter.during {
            Some(Period::Recovery) => ", during: recovery",
            Some(_) => ", during: service",
            None => "",
        };
        format!("event: {}{on}{during}, count: {count}", filter.point)
    }
}

impl TryFrom<String> for Cue {
    type Error = String;

    fn try_from(text: String) -> Result<Cue, String> {
        let cue = Cue::decode(&text).filter(|cue| String::from(cue.clone()) == text);
        cue.ok_or_else(|| format!("{text:?} is not the trigger of a crash point"))
    }
}

/// A moment of a probe run at which a node can crash.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Occurrence {
    pub(crate) at: Duration,
    pub(crate) node: NodeId,
    /// Without a cue, the crash follows the first reply to a client from `at` on.
    pub(crate) trigger: Option<Cue>,
    /// The crash that leads to the recovery in which this moment lies.
    pub(crate) after: Option<Box<Occurrence>>,
}

/// A distinct crash point, with a sample of its occurrences.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Point {
    pub(crate) name: String,
    pub(crate) occurrences: Vec<Occurrence>,
}

/// The crash points that a scenario's probes found.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PointList {
    pub(crate) total: u64,
    pub(crate) states: u64,
    /// The name of each state in the ids of faults, unless the states have numbers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) names: Vec<String>,
    /// The time of the first acknowledged write.
    pub(crate) startup: Duration,
    /// The time that the service needs after a crash to recover and do some work.
    pub(crate) recovery: Duration,
    /// The points by their index. A worker receives only the one that it needs.
    pub(crate) points: BTreeMap<u64, Point>,
    /// The reason why points may be missing, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) gap: Option<String>,
    /// The probes that broke the service.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) failed_probes: Vec<super::calibration::FailedProbe>,
}

impl PointList {
    /// Returns the index and the point at which `seed` crashes.
    pub(crate) fn point(&self, seed: u64) -> Option<(u64, &Point)> {
        let index = seed.checked_rem(self.total)?;
        Some((index, self.points.get(&index)?))
    }

    pub(crate) fn for_seed(&self, seed: u64) -> PointList {
        let point = self
            .point(seed)
            .map(|(index, point)| (index, point.clone()));
        PointList {
            points: point.into_iter().collect(),
            names: self.names.clone(),
            gap: self.gap.clone(),
            failed_probes: Vec::new(),
            ..*self
        }
    }

    /// Without any point, one run still shows what is wrong with the service.
    pub(crate) fn seeds_needed(&self) -> u64 {
        (self.total * self.states).max(1)
    }

    pub(crate) fn fault_id(&self, index: u64, state: u64) -> String {
        match self.names.get(state as usize) {
            Some(name) => format!("point{}-{name}", index + 1),
            None => format!("point{}-state{}", index + 1, state + 1),
        }
    }

    pub(crate) fn fault_ids(&self) -> Vec<(String, Vec<String>)> {
        let ids = |index| {
            (0..self.states)
                .map(|state| self.fault_id(index, state))
                .collect()
        };
        Vec::from_iter(
            self.points
                .iter()
                .map(|(index, point)| (point.name.clone(), ids(*index))),
        )
    }
}
