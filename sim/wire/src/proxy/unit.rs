//! The pieces into which a proxy divides a stream, and what a fault does to them.

use std::{sync::Arc, time::Duration};

/// The action of a fault on a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Treatment {
    /// Discards it with the rest of its call, which is reset when the fault ends.
    Drop,
    /// Delivers it this much later.
    Delay(Duration),
    /// Delivers it when the fault ends.
    Hold,
    /// Resets the connection for the client, and still delivers the request when the fault ends.
    Strand,
}

/// The fault that has selected a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fate {
    /// The caller's number for the fault.
    pub fault: usize,
    /// The fault's action.
    pub treatment: Treatment,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    /// Bytes on a connection that is not HTTP/2. All belong to call 0.
    Bytes,
    /// A frame that belongs to no call.
    Control,
    /// A frame of a call that carries none of its content, such as a window update.
    Upkeep,
    /// The header block that starts a call.
    Opening,
    Headers,
    Data,
    Reset,
}

/// Consecutive bytes that are delivered together or not at all.
pub(super) struct Unit {
    /// The number of bytes in the sender's stream.
    pub(super) len: usize,
    pub(super) call: u32,
    pub(super) role: Role,
    /// The fate of the message that starts here.
    pub(super) fate: Option<Fate>,
    /// A header block without compression, or a part of a DATA frame as a frame of its own.
    pub(super) rewritten: Option<Vec<u8>>,
}

impl Unit {
    pub(super) fn new(len: usize, call: u32, role: Role, fate: Option<Fate>) -> Unit {
        Unit {
            len,
            call,
            role,
            fate,
            rewritten: None,
        }
    }
}

/// The result of dividing one write.
pub(super) struct Division<'d> {
    /// Receives the name of each message that starts.
    pub(super) decide: &'d mut dyn FnMut(&str) -> Option<Fate>,
    pub(super) units: Vec<Unit>,
    /// The names of the messages that end.
    pub(super) completed: Vec<Arc<str>>,
}
