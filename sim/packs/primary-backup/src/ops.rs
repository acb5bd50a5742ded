//! The ticket service's operations and results, as histories record them.

use serde::{Deserialize, Serialize};
use squall_history::Codec;
use std::fmt;

/// An operation on the ticket service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TicketOp {
    /// Issues the next ticket and returns it.
    Take,
    /// Returns the most recently issued ticket.
    Last,
}

/// A ticket number. The first ticket is 1, and 0 means that none has been issued.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Ticket(pub u64);

/// The codec for saved histories. Its type arguments are the operation, the result and the stream
/// event. This service has no streams, so the last one is a placeholder.
pub(crate) const DIALECT: Codec = Codec::of::<TicketOp, Ticket, Ticket>(&[]);

impl fmt::Display for TicketOp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(squall_history::OpRequest::verb(self))
    }
}

impl fmt::Display for Ticket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ticket {}", self.0)
    }
}

impl squall_history::OpRequest for TicketOp {
    fn verb(&self) -> &'static str {
        match self {
            TicketOp::Take => "take",
            TicketOp::Last => "last",
        }
    }

    fn may_write(&self) -> bool {
        match self {
            TicketOp::Take => true,
            TicketOp::Last => false,
        }
    }
}
