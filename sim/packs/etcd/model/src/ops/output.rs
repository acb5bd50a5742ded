//! Responses to requests.

use super::kv::KvResponse;
use super::{Answer, LeaseOutput, MemberOutput, WaitQueueOutput, abbreviate};
use serde::{Deserialize, Serialize};
use std::fmt;

/// A key in the response to a range read.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct KeyValue {
    /// The key.
    pub key: String,
    /// The key's value.
    pub value: String,
    /// The revision that wrote the value, if the system has revisions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<u64>,
    /// The key's create revision and version, if the system reports them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub made: Option<KeyVersion>,
}

/// A key's create revision and version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct KeyVersion {
    /// The revision that created the key: etcd's `create_revision`.
    pub created: u64,
    /// The number of writes since the key was created, starting at 1: etcd's `version`.
    pub version: u64,
}

impl fmt::Display for KeyVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "create revision {}, version {}",
            self.created, self.version
        )
    }
}

/// The response to a successful operation.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum Output {
    /// The response to a get.
    Got {
        /// The value, or `None` if the key is absent.
        value: Option<String>,
    },
    /// The response to a put.
    Done,
    /// The response to a compare-and-swap.
    Swapped {
        /// Whether the comparison held, so that the value was written.
        yes: bool,
    },
    /// The response to a delete.
    Deleted {
        /// The number of keys deleted.
        count: u64,
    },
    /// The response to a range read.
    Ranged {
        /// The matching keys, sorted by key.
        kvs: Vec<KeyValue>,
    },
    /// The response to a transaction.
    Txn {
        /// Whether every comparison held.
        succeeded: bool,
        /// The response to each step of the branch that ran, in order.
        results: Vec<Output>,
    },
    /// The response to a range delete.
    Removed {
        /// The deleted keys and their last values, sorted by key.
        kvs: Vec<KeyValue>,
        /// The number of deleted keys that the server reported.
        count: u64,
    },
    /// The response to a transaction of range reads.
    ReadAll {
        /// The result of each read, sorted by key.
        ranges: Vec<Vec<KeyValue>>,
    },
    /// The response to a compaction.
    Compacted,
    /// The result of a watch that has ended.
    Watched {
        /// The revision from which a new watch can resume.
        next: u64,
    },
    /// The response to a request in a session.
    Once {
        /// The first response received.
        output: Box<Output>,
        /// The number of times that the request was sent.
        sent: u32,
        /// A later response to the same request, formatted as text, if it differed from the first.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        then: Option<String>,
    },
    /// The response to a lease request.
    Lease(LeaseOutput),
    /// The response to a lock or election request.
    Line(WaitQueueOutput),
    /// The response to a membership request.
    Member(MemberOutput),
    /// The response to an [`Op::Call`](super::Op::Call).
    Reply(Box<super::call::Reply>),
    /// The example greeting service's response to a hello request.
    Greeted {
        /// The text of the greeting.
        message: String,
    },
    /// The response to an [`Op::Kv`](super::Op::Kv).
    Kv {
        /// The complete response.
        response: Box<KvResponse>,
    },
}

/// Formats the first eight keys with their values, and counts the rest.
fn format_kvs(kvs: &[KeyValue]) -> String {
    let shown: Vec<String> = kvs
        .iter()
        .take(8)
        .map(|kv| format!("{} = {}", kv.key, abbreviate(&kv.value)))
        .collect();
    let more = if kvs.len() > 8 {
        format!(" and {} more", kvs.len() - 8)
    } else {
        String::new()
    };
    format!("{{{}}}{more}", shown.join(", "))
}

// The text of key-value responses is recorded in histories, as `Output::Once::then`.
impl fmt::Display for Output {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Output::Got { value } => f.write_str(&format_value(value)),
            Output::Done => f.write_str("ok"),
            Output::Swapped { yes: true } => f.write_str("swapped"),
            Output::Swapped { yes: false } => f.write_str("not swapped"),
            Output::Deleted { count } => write!(f, "{count} deleted"),
            Output::Ranged { kvs } => f.write_str(&format_kvs(kvs)),
            Output::Removed { kvs, count } => write!(f, "{count} deleted: {}", format_kvs(kvs)),
            Output::ReadAll { ranges } => {
                let ranges: Vec<String> = ranges.iter().map(|kvs| format_kvs(kvs)).collect();
                f.write_str(&ranges.join(" and "))
            }
            Output::Compacted => f.write_str("compacted"),
            Output::Kv { response, .. } => response.fmt(f),
            Output::Watched { next } => write!(f, "up to revision {}", next.saturating_sub(1)),
            Output::Once { output, sent, then } => {
                write!(f, "{output}, sent {sent} times")?;
                then.as_ref()
                    .map_or(Ok(()), |then| write!(f, ", and a resend returned: {then}"))
            }
            Output::Lease(response) => response.fmt(f),
            Output::Line(response) => response.fmt(f),
            Output::Member(response) => response.fmt(f),
            Output::Reply(reply) => reply.fmt(f),
            Output::Greeted { message } => f.write_str(message),
            Output::Txn { succeeded, results } => {
                let results: Vec<String> = results.iter().map(Output::to_string).collect();
                write!(
                    f,
                    "{} [{}]",
                    if *succeeded { "then" } else { "else" },
                    results.join(", ")
                )
            }
        }
    }
}

impl From<Output> for squall_history::Output {
    fn from(output: Output) -> squall_history::Output {
        squall_history::Output::new(output)
    }
}

impl From<Output> for Answer {
    fn from(output: Output) -> Answer {
        Answer {
            output,
            position: None,
        }
    }
}

/// Formats an optional value, abbreviating a long one.
pub(super) fn format_value(value: &Option<String>) -> String {
    value.as_deref().map_or("(absent)".to_string(), abbreviate)
}
