//! Groups the failed runs of a sweep into bugs, by their symptoms and their tested causes.

mod cause;
mod family;
mod key;

pub use cause::{Cause, Ext4Test, Extent, FileSite, NeededFault, Signature, Trials};
pub use family::family_of;
pub use key::BugKey;
