//! Hash maps and sets that cannot be iterated, so their order cannot affect a run.

mod collect;
mod compat;
#[doc(hidden)]
pub mod internal;
mod lookup;
mod sort;

pub use compat::*;
pub use lookup::{Lookup, LookupSet};
