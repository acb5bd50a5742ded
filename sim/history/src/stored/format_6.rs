//! Format 6, which stored a notice as the state of a node. Digests still hash that form, so that
//! saved runs keep theirs.

use crate::{
    Effect, EffectChange, EffectResult, Entry, EntryKind, Incident, NodeId, Notice, Observation,
    Party,
};
use serde::{Serialize, de::DeserializeOwned};
use serde_json::{Value, json};
use std::borrow::Cow;

/// The first format in which a notice is an entry of its own.
const FIRST_WITH_NOTICES: u32 = 7;

const ERRORS: &str = "squall_errors";
const INCIDENT: &str = "squall_incident";
const STALL: &str = "squall_stall";
const ASSERTIONS: &str = "squall_assertions";
/// The key under which a digest hashes the notices that format 6 did not have.
const OTHER: &str = "squall_notice";

/// The node whose state held the notices about clients and about the whole run.
const CARRIER: NodeId = NodeId(1);

/// The response with which formats up to 7 marked a rejected request as timed out.
const TIMED_OUT: &str = "timed-out";

/// Converts an entry that was read from a history of format `version`.
pub(crate) fn upgrade(entry: &mut Entry, version: u32) {
    match &mut entry.what {
        EntryKind::Node {
            node,
            saw: Observation::State { state },
        } if version < FIRST_WITH_NOTICES => {
            if let Some(notice) = notice_in(*node, state) {
                entry.what = notice.into();
            }
        }
        EntryKind::Effect(effect) if effect.result == EffectResult::Refused => {
            if let EffectChange::Admin { said, .. } = &mut effect.change
                && said.take_if(|response| response == TIMED_OUT).is_some()
            {
                effect.result = EffectResult::TimedOut;
            }
        }
        _ => {}
    }
}

fn notice_in(node: NodeId, state: &Value) -> Option<Notice> {
    fn field<T: DeserializeOwned>(state: &Value, key: &str) -> Option<T> {
        T::deserialize(state.get(key)?).ok()
    }
    if let Some(incident) = field::<Incident>(state, INCIDENT) {
        let host = incident.client.map_or(Party::Node(node), Party::Client);
        return Some(Notice::Incident { host, incident });
    }
    let stall = field(state, STALL).map(|stall| Notice::Stall { node, stall });
    stall
        .or_else(|| field(state, ERRORS).map(Notice::Errors))
        .or_else(|| field(state, ASSERTIONS).map(Notice::Assertions))
}

/// Returns `entry` as a digest hashes it, or `None` if a digest omits it.
#[inline]
pub(crate) fn for_digest(entry: &Entry) -> Option<Cow<'_, Entry>> {
    let what = match &entry.what {
        EntryKind::Notice(notice) => as_state(notice)?,
        EntryKind::Effect(effect) if effect.result == EffectResult::TimedOut => {
            as_rejection(effect)
        }
        _ => return Some(Cow::Borrowed(entry)),
    };
    Some(Cow::Owned(Entry { t: entry.t, what }))
}

fn as_rejection(effect: &Effect) -> EntryKind {
    let mut effect = effect.clone();
    effect.result = EffectResult::Refused;
    if let EffectChange::Admin { said, .. } = &mut effect.change {
        *said = Some(TIMED_OUT.to_string());
    }
    EntryKind::Effect(Box::new(effect))
}

fn as_state(notice: &Notice) -> Option<EntryKind> {
    fn under(key: &str, content: &impl Serialize) -> Value {
        json!({ key: content })
    }
    let state = match notice {
        // A conclusion is added after the run, so a rerun without experiments lacks it.
        Notice::Incident { incident, .. } if crate::conclusion_of(incident).is_some() => {
            return None;
        }
        Notice::Loss { step, .. } if step.is_conclusion() => return None,
        Notice::Errors(level) if level.is_control => return None,
        Notice::Compared(_)
        | Notice::Cured { .. }
        | Notice::Unchecked(_)
        | Notice::ClientAbsent { .. } => return None,
        Notice::TooSlow { .. } | Notice::Exam(_) => return None,
        // These repeat or annotate other entries, and reading the output does not change a run.
        Notice::Exit { .. } | Notice::Execution(_) | Notice::Logs(_) => return None,
        Notice::Unnoticed { .. } | Notice::Unfinished { .. } | Notice::Diverged(_) => return None,
        // Earlier releases did not record these, and what a message causes has its own entries.
        Notice::Sent { .. } => return None,
        Notice::Incident { incident, .. } => {
            let mut state = under(INCIDENT, incident);
            if let Value::Object(fields) = &mut state[INCIDENT] {
                // The message has the same parts.
                fields.remove("identity");
            }
            state
        }
        Notice::Errors(level) => under(ERRORS, level),
        Notice::Stall { stall, .. } => under(STALL, stall),
        Notice::Assertions(summary) => under(ASSERTIONS, summary),
        Notice::Loss { .. }
        | Notice::GracefulRestart { .. }
        | Notice::Profile { .. }
        | Notice::Step(_)
        | Notice::Resent(_) => under(OTHER, notice),
    };
    let node = match notice.host() {
        Some(Party::Node(node)) => node,
        Some(Party::Client(_)) | None => CARRIER,
    };
    let saw = Observation::State { state };
    Some(EntryKind::Node { node, saw })
}
