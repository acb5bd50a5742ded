//! The requests and responses of a stream that carries several watches.

use super::{Header, list};
use crate::ops::LeaseId;
use serde::{Deserialize, Serialize};
use std::fmt;

/// A period in which a client uses a watch stream.
///
/// A stream can stay open between operations, so a long-lived watch is a series of short
/// operations. The client can therefore stop soon after the faults end.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct WatchStream {
    /// The prefix of the keys of interest. Some watches may cover other keys too.
    pub prefix: String,
    /// Whether to use the stream that the client's last operation left open. Otherwise the client
    /// drops that stream and opens a new one.
    pub continues: bool,
    /// The requests to send, in order. On a new stream, the first is sent immediately.
    pub steps: Vec<WatchStep>,
    /// The time for which to receive responses, in milliseconds.
    pub duration_ms: u64,
    /// The further time, in milliseconds, for which to wait until all requests have responses. If
    /// it is not 0, the client requests a last progress notification.
    pub drain_ms: u64,
    /// Whether to leave the stream open for the next operation.
    pub keep_open: bool,
}

/// A request on a watch stream, with its timing.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct WatchStep {
    /// The earliest time to send the request, in milliseconds from the start of the operation.
    pub at_ms: u64,
    /// Whether to send the request even if an earlier create request has no response yet.
    pub pipelined: bool,
    /// The request.
    pub request: WatchRequest,
}

/// A request on a watch stream.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WatchRequest {
    /// Creates a watch.
    Create(WatchCreate),
    /// Cancels a watch, which may not exist.
    Cancel {
        /// The watch's id.
        id: i64,
    },
    /// Requests a progress notification for all watches.
    Progress,
    /// A message without a request, which the server must ignore.
    Empty,
    /// Closes the client's side of the stream. The watches continue.
    CloseSend,
}

/// The fields of a request that creates a watch.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct WatchCreate {
    /// The first key. An empty key means the lowest key.
    pub key: String,
    /// The exclusive end of the range. Empty means only `key`, and `"\0"` means no end.
    pub range_end: String,
    /// The first revision to deliver, or 0 to start after the current revision.
    pub start_revision: u64,
    /// The watch's id, or 0 to let the server choose one.
    pub id: i64,
    /// Whether to filter out puts.
    pub no_put: bool,
    /// Whether to filter out deletions.
    pub no_delete: bool,
    /// Whether events include the key's previous state.
    pub prev_kv: bool,
    /// Whether the server sends progress notifications while the watch is idle.
    pub progress_notify: bool,
    /// Whether the server may split the events of one revision over several responses.
    pub fragment: bool,
}

impl WatchCreate {
    fn first_key(&self) -> &str {
        if self.key.is_empty() { "\0" } else { &self.key }
    }

    /// Returns whether the range ends at or before its first key, which the server must reject.
    pub fn is_empty_range(&self) -> bool {
        !matches!(&*self.range_end, "" | "\0") && *self.range_end <= *self.first_key()
    }

    /// Returns whether the watch must deliver a change that sets `key` to `value`.
    pub fn matches(&self, key: &str, value: Option<&str>) -> bool {
        let is_in_range = match &*self.range_end {
            "" => key == self.first_key(),
            "\0" => key >= self.first_key(),
            end => (self.first_key()..end).contains(&key),
        };
        let is_filtered = value.map_or(self.no_delete, |_| self.no_put);
        is_in_range && !is_filtered
    }
}

/// The state of a client's watches at the end of an operation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct WatchProgress {
    /// Whether the stream is still open.
    pub is_open: bool,
    /// The watches that were running, each with its id and the revision at which to resume it.
    pub running: Vec<WatchCreate>,
    /// The watches that the server cancelled or that were not created in time, each with the
    /// revision at which to resume it.
    pub interrupted: Vec<WatchCreate>,
    /// The highest revision in a response header.
    pub revision: u64,
    /// The highest compaction revision that cancelled a watch, or 0.
    pub compacted: u64,
}

/// An event in the life of a [`WatchStream`].
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WatchMessage {
    /// The client opened a new stream.
    Opened,
    /// The client sent a request.
    Sent(WatchRequest),
    /// The client received a response. The operation's next stream event has its content.
    Received(Envelope),
    /// The stream ended although the client was still reading it.
    Ended {
        /// The name of the gRPC status code, which is `ok` if the server closed the stream.
        code: String,
    },
}

/// The fields of a watch response that a [`StreamEvent`](crate::ops::StreamEvent) omits.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Envelope {
    /// The response header.
    pub header: Option<Header>,
    /// The id of the watch, or -1 if the response is not about one watch.
    pub id: i64,
    /// Whether this is the response to a create request.
    pub created: bool,
    /// Whether more events of the same revision follow.
    pub fragment: bool,
    /// Whether the response has a compaction revision or a reason for a cancellation.
    pub has_cancel_details: bool,
    /// The lease of each event's key, or 0.
    pub leases: Vec<LeaseId>,
}

impl fmt::Display for WatchCreate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &*self.range_end {
            "" => write!(f, "watch {}", self.key)?,
            "\0" => write!(f, "watch {}..", self.key)?,
            end => write!(f, "watch {}..{end}", self.key)?,
        }
        if self.start_revision != 0 {
            write!(f, " from revision {}", self.start_revision)?;
        }
        if self.id != 0 {
            write!(f, " as id {}", self.id)?;
        }
        let options = [
            (self.no_put, "no puts"),
            (self.no_delete, "no deletes"),
            (self.prev_kv, "prev_kv"),
            (self.progress_notify, "progress_notify"),
            (self.fragment, "fragment"),
        ];
        match list(options.iter().filter(|(on, _)| *on).map(|(_, name)| name)) {
            options if options.is_empty() => Ok(()),
            options => write!(f, " [{options}]"),
        }
    }
}

impl fmt::Display for WatchRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            WatchRequest::Create(create) => create.fmt(f),
            WatchRequest::Cancel { id } => write!(f, "cancel id {id}"),
            WatchRequest::Progress => f.write_str("request progress"),
            WatchRequest::Empty => f.write_str("empty request"),
            WatchRequest::CloseSend => f.write_str("end of requests"),
        }
    }
}

impl fmt::Display for WatchStream {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verb = if self.continues { "continue" } else { "open" };
        write!(
            f,
            "{verb} a watch stream on {}* for {} ms",
            self.prefix, self.duration_ms
        )
    }
}

impl fmt::Display for WatchMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            WatchMessage::Opened => f.write_str("stream opened"),
            WatchMessage::Sent(request) => write!(f, "sent: {request}"),
            WatchMessage::Received(envelope) => write!(f, "response for id {}", envelope.id),
            WatchMessage::Ended { code } => write!(f, "stream ended: {code}"),
        }
    }
}
