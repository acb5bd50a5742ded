//! Groups the failed runs of a sweep into bugs, by their symptoms and their places in the program.

mod cause;
mod code;
mod fired;
mod harm;
mod independent;
mod key;
mod list;
mod place;
mod printed;
mod rules;
pub(crate) mod screen;
mod severity;
mod stored;
#[cfg(test)]
mod tests;
mod wording;

pub use cause::{Cause, CodePlace, Ext4Test, Extent, NeededFault, Signature, Trials};
pub use fired::{FiredFault, fired_faults, stalled_functions};
pub use key::{BugKey, family_of};
pub use list::Bug;
pub(crate) use list::SHRUNK_DIR;
pub use place::{FileSite, Place};
pub use severity::Severity;
pub use wording::CauseLine;
