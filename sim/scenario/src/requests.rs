//! Turns the requests of a sequential suite into pairs and cuts.
//!
//! ```text
//!   recording ──► suite ──► scripts ──► cases ──► one plan with `resend` for each
//!   (two executions) (variables)  (slices)   (interruptions)
//! ```
//!
//! Nothing here decides a verdict. The engine compares each run with undisturbed ones.

mod account;
mod awaited;
mod cases;
mod fit;
mod identity;
mod leaves;
mod operations;
mod recording;
mod resend;
mod scripts;
mod selectors;
mod serials;
mod step;
mod stubs;
mod suite;
mod takeover;
#[cfg(test)]
mod tests;
mod variables;
mod varying;

pub use awaited::Awaited;
pub(crate) use cases::{Cases, Listing, UsableFaults};
pub(crate) use fit::why_unfit;
pub use leaves::{Leaf, field_of, header_leaves, is_at_or_below, leaves, pattern_of, sent_leaves};
pub use recording::{Call, CallKind, LeftOut, Recipient, Recorded, Recording};
pub(crate) use resend::RequestsSection;
pub use resend::{Interruption, Resend};
pub use step::{Address, Header, Keep, Step};
