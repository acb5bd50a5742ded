//! What was said over a connection, read off its bytes.
//!
//! ```text
//!   bytes written, bytes arrived ──► Dialogue ──► messages: which call, what, when it was sent and when it arrived
//! ```
//!
//! It knows HTTP/2 and gRPC, so any service of these can be listened to: nothing in the service has to be written for it. Other protocols are
//! told as the bytes that they are.
//!
//! **Architecture Invariant:** pure. It knows no machine and no service, and whatever bytes come, it does not panic.

mod cause;
mod dialogue;
mod hpack;
mod http1;
mod http2;
mod message;
mod packets;
mod protobuf;
mod schema;
mod told;

pub use cause::{led_to, linked};
pub use dialogue::Dialogue;
pub use message::{End, Message, What};
pub use packets::Packets;
pub use protobuf::protobuf;
pub use schema::Schema;
pub use told::{To, Told};
