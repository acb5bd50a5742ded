//! Messages that a client receives on a stream: watch responses and election observations.

use super::{LeaderInfo, abbreviate};
use serde::{Deserialize, Serialize};
use std::fmt;

/// A change to one key, as delivered by a watch.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct WatchEvent {
    /// The key.
    pub key: String,
    /// The new value, or `None` if the key was deleted.
    pub value: Option<String>,
    /// The revision of the change.
    pub revision: u64,
    /// The key's create revision, or 0 for a deletion.
    pub created: u64,
    /// The key's version: 1 on creation, and 0 for a deletion.
    pub version: u64,
    /// The key's previous state, if the watch included it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<PrevKeyValue>,
}

/// The state of a key before a change: etcd's `prev_kv`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct PrevKeyValue {
    /// The previous value.
    pub value: String,
    /// The revision that wrote the previous value.
    pub revision: u64,
    /// The revision that created the key.
    pub created: u64,
    /// The number of writes to the key since its creation.
    pub version: u64,
}

/// One message received on a watch stream or an election's observe stream.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StreamEvent {
    /// The server confirmed the watch.
    Created {
        /// The store's revision in the response header.
        revision: u64,
    },
    /// A response that contains changes.
    Events {
        /// The store's revision in the response header.
        revision: u64,
        /// The changes, in order of revision.
        events: Vec<WatchEvent>,
    },
    /// A progress notification.
    Progress {
        /// The revision up to which all changes have been delivered.
        revision: u64,
    },
    /// The server canceled the watch. No further messages follow.
    Canceled {
        /// The oldest revision that is still available if a compaction caused the cancellation, and
        /// otherwise 0.
        compacted: u64,
        /// The reason that the server gave.
        why: String,
        /// Whether the watch was canceled because its keys moved to another replica group.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        moved: bool,
    },
    /// The stream that observes an election was opened or reopened. Leaders from before this point
    /// are not reported.
    Observing,
    /// The election has a new leader, or its leader proclaimed a new value.
    Leader {
        /// The current leader.
        leader: LeaderInfo,
    },
    /// An event of a stream that carries several watches.
    Watching(Box<super::call::WatchMessage>),
}

impl fmt::Display for WatchEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.value {
            Some(value) => {
                let WatchEvent {
                    key,
                    revision,
                    created,
                    version,
                    ..
                } = self;
                write!(
                    f,
                    "{key} = {} at revision {revision} (create revision {created}, version \
                     {version})",
                    abbreviate(value)
                )
            }
            None => write!(f, "{} deleted at revision {}", self.key, self.revision),
        }
    }
}

impl fmt::Display for PrevKeyValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let PrevKeyValue {
            value,
            revision,
            created,
            version,
        } = self;
        write!(
            f,
            "{} from revision {revision} (create revision {created}, version {version})",
            abbreviate(value)
        )
    }
}

impl fmt::Display for StreamEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StreamEvent::Created { revision } => {
                write!(f, "watch created at revision {revision}")
            }
            StreamEvent::Events { events, .. } => {
                let events: Vec<String> = events.iter().map(WatchEvent::to_string).collect();
                f.write_str(&events.join("; "))
            }
            StreamEvent::Progress { revision } => {
                write!(f, "progress up to revision {revision}")
            }
            StreamEvent::Canceled {
                compacted: 0, why, ..
            } => write!(f, "canceled: {why}"),
            StreamEvent::Canceled { compacted, why, .. } => {
                write!(f, "canceled, compacted up to revision {compacted}: {why}")
            }
            StreamEvent::Watching(message) => message.fmt(f),
            StreamEvent::Observing => f.write_str("started observing"),
            StreamEvent::Leader { leader } => {
                write!(f, "{} leads (token {})", leader.value, leader.token)
            }
        }
    }
}
