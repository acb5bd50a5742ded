//! Groups the failed runs of a sweep into bugs, by their symptoms and their places in the program.

mod cause;
mod code;
mod fired;
mod key;
mod list;
mod place;
mod printed;
pub(crate) mod screen;
#[cfg(test)]
mod tests;
mod wording;

pub use cause::{Cause, Ext4Test, Extent, FileSite, NeededFault, Signature, Trials};
pub use code::CodePlace;
pub use fired::{FiredFault, fired_faults, stalled_functions};
pub use key::{BugKey, family_of};
pub use list::Bug;
pub use place::{Place, RAFT};
pub use wording::CauseLine;
