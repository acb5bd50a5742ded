//! Converts between notices and the released entry types.
//!
//! [`EntryKind`] and [`Observation`] are exhaustive, and released code expects to find incidents
//! among the observations of a [`History`](crate::History). In memory, a [`Notice`] therefore travels
//! in an [`Observation::State`]. No other module knows this encoding.

use crate::{
    Entry, EntryKind, Incident, NodeId, Observation, Party, Stall,
    assertions::AssertionSummary,
    error_level::ErrorLevel,
    notice::{ExitDetails, Notice, assertion_summary},
};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::borrow::Cow;

const ERRORS: &str = "squall_errors";
const INCIDENT: &str = "squall_incident";
const EXIT: &str = "squall_exit";
const EXECUTION: &str = "squall_execution";
const STALL: &str = "squall_stall";
/// The key of the notices that no release had, and that travel whole.
const WHOLE: &str = "squall_notice";
const ASSERTIONS: &str = "squall_assertions";

/// The node whose observations carry the notices about clients and about the whole run.
const CARRIER: NodeId = NodeId(1);

fn wrap(key: &str, content: &impl Serialize) -> Observation {
    let state = serde_json::json!({ key: content });
    Observation::State { state }
}

#[inline]
fn content<'o>(key: &str, observation: &'o Observation) -> Option<&'o Value> {
    match observation {
        Observation::State { state } => state.get(key),
        _ => None,
    }
}

#[inline]
fn unwrap<T: for<'de> Deserialize<'de>>(key: &str, observation: &Observation) -> Option<T> {
    T::deserialize(content(key, observation)?).ok()
}

impl Notice {
    /// Returns the notice that an entry holds, if any.
    #[inline]
    pub fn of(what: &EntryKind) -> Option<Notice> {
        match what {
            EntryKind::Node {
                node,
                saw: saw @ Observation::State { .. },
            } => Notice::of_observation(*node, saw),
            _ => None,
        }
    }

    /// Returns the notice that an observation of `node` holds, if any.
    pub fn of_observation(node: NodeId, saw: &Observation) -> Option<Notice> {
        let incident = Incident::of(saw).map(|incident| Notice::Incident {
            host: incident.client.map_or(Party::Node(node), Party::Client),
            incident,
        });
        incident
            .or_else(|| unwrap(ERRORS, saw).map(Notice::Errors))
            .or_else(|| unwrap(STALL, saw).map(|stall| Notice::Stall { node, stall }))
            .or_else(|| unwrap(EXIT, saw).map(|details| Notice::Exit { node, details }))
            .or_else(|| unwrap(EXECUTION, saw).map(Notice::Execution))
            .or_else(|| unwrap(WHOLE, saw))
            .or_else(|| unwrap(ASSERTIONS, saw).map(Notice::Assertions))
    }

    /// Returns the content of the entry that holds this notice.
    pub fn into_entry(self) -> EntryKind {
        let node = match self.host() {
            Some(Party::Node(node)) => node,
            Some(Party::Client(_)) | None => CARRIER,
        };
        let saw = match self {
            Notice::Incident { host, mut incident } => {
                incident.client = match host {
                    Party::Client(client) => Some(client),
                    Party::Node(_) => None,
                };
                incident.into()
            }
            Notice::Errors(level) => wrap(ERRORS, &level),
            Notice::Exit { details, .. } => details.into_observation(),
            Notice::Stall { stall, .. } => stall.into(),
            Notice::Assertions(summary) => summary.into(),
            Notice::Execution(record) => wrap(EXECUTION, &record),
            Notice::Loss { .. }
            | Notice::GracefulRestart { .. }
            | Notice::Profile { .. }
            | Notice::Resent(_)
            | Notice::Cured { .. }
            | Notice::Logs(_)
            | Notice::Compared(_) => wrap(WHOLE, &self),
        };
        EntryKind::Node { node, saw }
    }

    /// Returns `entry` as format 6 had it, so that the digests of saved runs still match. The fields
    /// that this omits repeat parts of a message that remains, or only annotate it.
    #[inline]
    pub(crate) fn in_format_6(entry: &Entry) -> Option<Cow<'_, Entry>> {
        let EntryKind::Node {
            node,
            saw: saw @ Observation::State { state },
        } = &entry.what
        else {
            return Some(Cow::Borrowed(entry));
        };
        // A conclusion is added after the run, so a rerun without experiments lacks it.
        let is_conclusion = content(INCIDENT, saw).is_some_and(|it| it.get("conclusion").is_some());
        if is_conclusion || content(EXIT, saw).or(content(EXECUTION, saw)).is_some() {
            return None;
        }
        // A rerun is not part of the run.
        if unwrap(ERRORS, saw).is_some_and(|level: ErrorLevel| level.is_control) {
            return None;
        }
        match unwrap(WHOLE, saw) {
            Some(Notice::Loss { step, .. }) if step.is_conclusion() => return None,
            Some(Notice::Compared(_) | Notice::Cured { .. }) => return None,
            // Reading the output does not change a run.
            Some(Notice::Logs(_)) => return None,
            _ => {}
        }
        let mut state = state.clone();
        if let Some(Value::Object(fields)) = state.get_mut(INCIDENT) {
            fields.remove("identity");
        }
        let (node, saw) = (*node, Observation::State { state });
        Some(Cow::Owned(Entry {
            t: entry.t,
            what: EntryKind::Node { node, saw },
        }))
    }
}

impl ExitDetails {
    /// Returns the observation with which a node reports these details, just before it exits.
    pub fn into_observation(self) -> Observation {
        wrap(EXIT, &self)
    }
}

impl Incident {
    /// Returns the incident that `observation` holds, if any. A client's incidents are among the
    /// observations of the first node.
    #[inline]
    pub fn of(observation: &Observation) -> Option<Incident> {
        unwrap(INCIDENT, observation)
    }

    /// Returns the host that an observation of `node` is about.
    pub fn host(node: NodeId, observation: &Observation) -> Party {
        let client = Incident::of(observation).and_then(|incident| incident.client);
        client.map_or(Party::Node(node), Party::Client)
    }
}

impl Stall {
    /// Returns the stall that `observation` holds, if any.
    pub fn of(observation: &Observation) -> Option<Stall> {
        unwrap(STALL, observation)
    }
}

impl AssertionSummary {
    /// Returns the summary of a run, unless it has no assertions or was stopped early.
    pub fn of(history: &[Entry]) -> Option<AssertionSummary> {
        assertion_summary(history)
    }

    /// Returns whether `observation` holds a summary.
    pub fn is_in(observation: &Observation) -> bool {
        content(ASSERTIONS, observation).is_some()
    }
}

impl From<Incident> for Observation {
    fn from(incident: Incident) -> Observation {
        wrap(INCIDENT, &incident)
    }
}

impl From<Stall> for Observation {
    fn from(stall: Stall) -> Observation {
        wrap(STALL, &stall)
    }
}

impl From<AssertionSummary> for Observation {
    fn from(summary: AssertionSummary) -> Observation {
        wrap(ASSERTIONS, &summary)
    }
}
