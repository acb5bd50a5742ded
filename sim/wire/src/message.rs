//! Messages decoded from a connection.

use squall_history::SimTime;
use std::sync::Arc;

/// One of the two endpoints of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConnectionEnd {
    /// The end that opened the connection and sends requests.
    Client,
    /// The end that accepted the connection and sends responses.
    Server,
}

impl ConnectionEnd {
    /// Returns the opposite end.
    pub fn other(self) -> ConnectionEnd {
        match self {
            ConnectionEnd::Client => ConnectionEnd::Server,
            ConnectionEnd::Server => ConnectionEnd::Client,
        }
    }
}

/// The content of a [`Message`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MessageKind {
    /// The payload of a request or response, without gRPC's length prefix.
    Message(Vec<u8>),
    /// A gRPC message of this many bytes that cannot be decompressed.
    Compressed(usize),
    /// The gRPC status code and status message with which a call finished.
    Status(u32, String),
    /// The method of a plain HTTP request, or the status of a plain HTTP response.
    Http(String),
    /// A stream reset with this HTTP/2 error code. Code 8 means that the call was cancelled.
    GivenUp(u32),
    /// Bytes of another protocol.
    Bytes(Vec<u8>),
    /// A connection attempt. The connection is established when this message arrives.
    Connects,
    /// The connection was closed normally (`None`), or failed for the given reason.
    Closed(Option<String>),
}

/// A message decoded from a connection, with its timing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// The end that sent the message.
    pub by: ConnectionEnd,
    /// The time at which the message was written to the network.
    pub sent: SimTime,
    /// The time at which the last byte reached the peer, or `None` if it never did.
    pub arrived: Option<SimTime>,
    /// Whether any of the bytes had to be retransmitted.
    pub held_up: bool,
    /// The HTTP/2 stream id of the call, or 0 if the message is not part of a call.
    pub call: u32,
    /// The path of the call, such as `/package.Service/Method`.
    pub path: Arc<str>,
    /// The kind of the message and its content.
    pub what: MessageKind,
}
