//! The ticket service's operations and results, as histories record them.

use serde::{Deserialize, Serialize};
use squall_history::Dialect;
use std::fmt;

/// An operation on the ticket service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Ask {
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
pub(crate) const DIALECT: Dialect = Dialect::of::<Ask, Ticket, Ticket>(&[]);

impl fmt::Display for Ask {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(squall_history::Ask::verb(self))
    }
}

impl fmt::Display for Ticket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ticket {}", self.0)
    }
}

impl squall_history::Ask for Ask {
    fn verb(&self) -> &'static str {
        match self {
            Ask::Take => "take",
            Ask::Last => "last",
        }
    }

    fn may_write(&self) -> bool {
        match self {
            Ask::Take => true,
            Ask::Last => false,
        }
    }
}
