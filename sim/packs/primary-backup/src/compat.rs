//! Deprecated names from earlier releases.

#[deprecated(note = "renamed to `TicketOp`")]
#[doc(hidden)]
pub use crate::TicketOp as Ask;
