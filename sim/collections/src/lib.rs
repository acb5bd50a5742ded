//! Hash maps and sets that cannot be iterated, so their order cannot affect a run.

mod collect;
mod lookup;
mod sort;

pub use collect::Collect;
pub use lookup::{Lookup, LookupSet};
pub use sort::DynSort;
