//! Hash maps and sets that cannot be iterated, so their order cannot affect a run.

mod compat;
mod lookup;

pub use compat::*;
pub use lookup::{Lookup, LookupSet};
