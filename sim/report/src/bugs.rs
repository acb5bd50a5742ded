//! Groups the failed runs of a sweep into bugs, by their symptoms and their tested causes.

mod cause;
mod family;
mod fired;
mod key;
mod list;
#[cfg(test)]
mod tests;
mod wording;

pub use cause::{Cause, Ext4Test, Extent, FileSite, NeededFault, Signature, Trials};
pub use family::family_of;
pub use fired::{FiredFault, fired_faults, stalled_functions};
pub use key::BugKey;
pub use list::Bug;
pub use wording::CauseLine;
