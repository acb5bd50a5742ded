//! Deprecated names from earlier releases.

use crate::{ConnectionDecoder, ConnectionEnd, Message, PacketCapture, Schema, TraceEvent};
use squall_history::{Party, SimTime};

#[deprecated(note = "renamed to `ConnectionDecoder`")]
#[doc(hidden)]
pub use crate::ConnectionDecoder as Dialogue;
#[deprecated(note = "renamed to `ConnectionEnd`")]
#[doc(hidden)]
pub use crate::ConnectionEnd as End;
#[deprecated(note = "renamed to `Destination`")]
#[doc(hidden)]
pub use crate::Destination as To;
#[deprecated(note = "renamed to `MessageKind`")]
#[doc(hidden)]
pub use crate::MessageKind as What;
#[deprecated(note = "renamed to `PacketCapture`")]
#[doc(hidden)]
pub use crate::PacketCapture as Packets;
#[deprecated(note = "renamed to `TraceEvent`")]
#[doc(hidden)]
pub use crate::TraceEvent as Told;
#[deprecated(note = "renamed to `causal_chain`")]
#[doc(hidden)]
pub use crate::causal_chain as led_to;
#[deprecated(note = "renamed to `format_protobuf`")]
#[doc(hidden)]
pub use crate::format_protobuf as protobuf;
#[deprecated(note = "renamed to `link_causes`")]
#[doc(hidden)]
pub use crate::link_causes as linked;

impl TraceEvent {
    #[deprecated(note = "renamed to `from_message`")]
    #[doc(hidden)]
    pub fn message(
        message: &Message,
        client_server: [Party; 2],
        schema: Option<&Schema>,
    ) -> TraceEvent {
        Self::from_message(message, client_server, schema)
    }
}

impl ConnectionDecoder {
    #[deprecated(note = "renamed to `mark_retransmitted`")]
    #[doc(hidden)]
    pub fn held_up(&mut self, by: ConnectionEnd) {
        self.mark_retransmitted(by)
    }

    #[deprecated(note = "renamed to `connecting`")]
    #[doc(hidden)]
    pub fn connects(&mut self, at: SimTime) {
        self.connecting(at)
    }
}

impl PacketCapture {
    #[deprecated(note = "renamed to `connecting`")]
    #[doc(hidden)]
    pub fn connects(&mut self, at: SimTime, conn: u64, client: Party, server: Party) {
        self.connecting(at, conn, client, server)
    }
}

impl Schema {
    #[deprecated(note = "renamed to `format_message`")]
    #[doc(hidden)]
    pub fn text(&self, path: &str, by: ConnectionEnd, message: &[u8]) -> Option<String> {
        self.format_message(path, by, message)
    }
}
