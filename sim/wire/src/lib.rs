//! Decodes the bytes of network connections into messages, for traces and packet captures.
//!
//! HTTP/2 and gRPC are decoded without any support from the service. Other protocols are reported
//! as raw bytes. This crate depends on no simulator or service, and does not panic on any input.
//!
//! * [`Dialogue`] decodes one connection into [`Message`]s.
//! * [`Told`] is a trace event for display. A [`Schema`] gives it field names, and [`linked`] finds
//!   its cause.
//! * [`Packets`] writes a pcapng capture.
//!
//! # Example
//!
//! ```
//! use squall_history::{ClientId, NodeId, Party, SimTime};
//! use squall_wire::{Dialogue, End, Told};
//!
//! let request = b"GET /kv/a HTTP/1.1\r\n\r\n";
//! let mut connection = Dialogue::default();
//! connection.sent(SimTime(1_000), End::Client, request);
//! connection.arrived(SimTime(3_000), End::Client, request.len());
//!
//! let hosts = [Party::Client(ClientId(1)), Party::Node(NodeId(2))];
//! let event = Told::message(&connection.messages()[0], hosts, None);
//! assert_eq!(event.text, "GET /kv/a");
//! assert_eq!(event.arrived, Some(SimTime(3_000)));
//! ```

mod capture;
mod cause;
mod connection;
mod hpack;
mod http1;
mod http2;
mod message;
mod protobuf;
mod schema;
mod trace_event;

pub use capture::Packets;
pub use cause::{led_to, linked};
pub use connection::Dialogue;
pub use message::{End, Message, What};
pub use protobuf::protobuf;
pub use schema::Schema;
pub use trace_event::{To, Told};
