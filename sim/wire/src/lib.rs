//! Decodes the bytes of network connections into messages, for traces and packet captures. Squall's
//! verdicts and its faults on messages use the same framing.
//!
//! HTTP, gRPC and, in the traces of runs, PostgreSQL and Redis are decoded without any support from
//! the service. Other protocols are reported as raw bytes. This crate depends on no simulator or
//! service, and does not panic on any input.
//!
//! * [`ConnectionDecoder`] decodes one connection into [`Message`]s.
//! * [`TraceEvent`] is a trace event for display. A [`Schema`] gives it field names, and [`link_causes`] finds
//!   its cause.
//! * [`CallDecoder`] finds the changes that a service's calls make, and those that do not last.
//! * [`PacketCapture`] writes a pcapng capture.
//!
//! # Example
//!
//! ```
//! use squall_history::{ClientId, NodeId, Party, SimTime};
//! use squall_wire::{ConnectionDecoder, ConnectionEnd, TraceEvent};
//!
//! let request = b"GET /kv/a HTTP/1.1\r\n\r\n";
//! let mut connection = ConnectionDecoder::default();
//! connection.sent(SimTime(1_000), ConnectionEnd::Client, request);
//! connection.arrived(SimTime(3_000), ConnectionEnd::Client, request.len());
//!
//! let hosts = [Party::Client(ClientId(1)), Party::Node(NodeId(2))];
//! let event = TraceEvent::from_message(&connection.messages()[0], hosts, None);
//! assert_eq!(event.text, "GET /kv/a");
//! assert_eq!(event.arrived, Some(SimTime(3_000)));
//! ```

mod calls;
mod capture;
mod cause;
mod compression;
mod connection;
mod description;
mod exchanges;
mod framing;
mod hpack;
mod http1;
mod http2;
mod message;
mod postgres;
mod protobuf;
mod protocol;
mod proxy;
mod redis;
mod replies;
mod schema;
mod statement;
mod trace_event;
mod traffic;
mod transactions;

pub use calls::{CallDecoder, DecodedCall};
pub use capture::PacketCapture;
pub use cause::{causal_chain, link_causes};
pub use connection::ConnectionDecoder;
pub use exchanges::{Exchange, Exchanges, HttpMessage};
pub use hpack::HeaderDecoder;
pub use message::{ConnectionEnd, Message, MessageKind};
pub use protobuf::format_protobuf;
pub use proxy::{Diversion, Fate, Forwarded, Proxy, Treatment};
pub use replies::{Framing, Reply, Sent};
pub use schema::Schema;
pub use statement::{Change, Outcome, Store};
pub use trace_event::{Destination, TraceEvent};
pub use traffic::{Traffic, Turn, TurnKind, connection_events};
pub use transactions::{CallEffect, StatementId};
