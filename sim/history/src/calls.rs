//! The calls of a node at which a fault can fire: changes to its files, and sends to other hosts.

mod filter;
pub(crate) mod messages;
mod pattern;

pub use filter::{CallFilter, CallPoint, Callers, Period};
pub use pattern::{escape_pattern, is_valid_pattern, matches_pattern, site_pattern};

use crate::{ClientId, NodeId, Observation, Party, SimTime, assertions::quote};

/// A kind of change to a node's disk.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize,
)]
pub enum FileCall {
    /// Writes to a file.
    Write,
    /// Syncs a file, a directory or the whole disk.
    Sync,
    /// Renames a file or a directory.
    Rename,
    /// Sets the length of a file, or allocates its space.
    Truncate,
    /// Removes a file or a directory.
    Remove,
    /// Creates a file, a directory or a link.
    Create,
}

impl FileCall {
    /// All kinds, in declaration order.
    pub const ALL: [FileCall; 6] = {
        use FileCall::*;
        [Write, Sync, Rename, Truncate, Remove, Create]
    };

    /// Returns the word that follows `before-` or `after-` in the name of an event.
    pub fn name(self) -> &'static str {
        self.words().0
    }

    fn words(self) -> (&'static str, &'static str) {
        match self {
            FileCall::Write => ("write", "writing"),
            FileCall::Sync => ("sync", "syncing"),
            FileCall::Rename => ("rename", "renaming"),
            FileCall::Truncate => ("truncate", "truncating"),
            FileCall::Remove => ("remove", "removing"),
            FileCall::Create => ("create", "creating"),
        }
    }
}

/// The start of one call that changes a node's disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CallRecord {
    /// The time of the call.
    pub at: SimTime,
    /// The calling node.
    pub node: NodeId,
    /// The kind of change.
    pub call: FileCall,
    /// The path in the data directory, which is itself `.`. For a rename, this is the old name.
    pub path: String,
    /// True if the node was recovering from a restart.
    pub in_recovery: bool,
}

/// The start or the end of a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    /// The call has had no effect yet.
    Before,
    /// The call has completed, but its caller has not continued.
    After,
}

impl Side {
    /// Returns `before` or `after`.
    pub fn name(self) -> &'static str {
        match self {
            Side::Before => "before",
            Side::After => "after",
        }
    }
}

/// A call with its arguments.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum NodeCall {
    /// Changes the disk at one path or, for a rename, at the old and the new path.
    File(FileCall, Vec<String>),
    /// Sends to another node, or to all of them for `None`.
    Send(Option<NodeId>),
    /// Sends to a client.
    Reply(ClientId),
    /// Ends a line of standard output. Only test programs report this.
    Print,
    /// Reports the assertion or the event with this message.
    Reach(String),
    /// Completes a request or a response. The receiving node reports those of clients.
    Message {
        /// The sender and the receiver.
        link: (Party, Party),
        /// True if the sender accepted the connection.
        is_response: bool,
        /// The method or path of the call.
        name: String,
    },
}

impl NodeCall {
    /// Describes a change at `paths`, which are relative to the data directory.
    pub fn file(call: FileCall, paths: &[&str]) -> NodeCall {
        let named = |path: &&str| if path.is_empty() { "." } else { path }.to_string();
        NodeCall::File(call, paths.iter().map(named).collect())
    }

    /// Returns a phrase such as "after renaming a to b".
    pub fn describe(&self, side: Side) -> String {
        let action = match self {
            NodeCall::File(call, paths) => match paths.join(" to ").as_str() {
                "." => format!("{} the data directory", call.words().1),
                paths => format!("{} {}", call.words().1, paths.escape_debug()),
            },
            NodeCall::Send(Some(node)) => format!("sending to {node}"),
            NodeCall::Print => "printing a line".to_string(),
            NodeCall::Send(None) => "sending to all nodes".to_string(),
            NodeCall::Reply(client) => format!("replying to {client}"),
            NodeCall::Reach(message) => format!("reaching {}", quote(message)),
            NodeCall::Message {
                link: (from, to),
                is_response,
                name,
            } => {
                let message = messages::describe_message(*is_response, name);
                match from {
                    Party::Node(_) => format!("sending {message} to {to}"),
                    Party::Client(_) => format!("being sent {message} by {from}"),
                }
            }
        };
        format!("{} {action}", side.name())
    }
}

/// The start of the description of a client's call.
const BY_CLIENT: &str = "when ";

/// Describes a client's [`NodeCall::Reach`]. Only nodes have observations, so it names the client.
pub fn describe_client_call(client: ClientId, message: &str) -> String {
    format!("{BY_CLIENT}{client} reached {}", quote(message))
}

/// Returns whether [`describe_client_call`] produced `description`.
pub fn is_client_call(description: &str) -> bool {
    description.starts_with(BY_CLIENT)
}

const TRIGGER_PREFIX: &str = "trigger/";

/// Returns the observation that the call with this description has triggered a fault.
pub fn trigger_observation(fault_id: &str, description: &str) -> Observation {
    let place = format!("{TRIGGER_PREFIX}{fault_id}/{description}");
    Observation::Reached { place }
}

/// Returns the arguments of [`trigger_observation`], if it produced `observation`.
pub fn parse_trigger(observation: &Observation) -> Option<(&str, &str)> {
    let Observation::Reached { place } = observation else {
        return None;
    };
    place.strip_prefix(TRIGGER_PREFIX)?.split_once('/')
}
