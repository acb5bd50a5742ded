//! Sorting, collecting and looking up, in ways that take little time to compile (ADR 22).
//!
//! The standard library compiles its sort anew for each closure, some 5 KB of machine code, and once more for each `collect` into a
//! `BTreeMap` or `BTreeSet`. Use it where a profile shows the sort, and this crate elsewhere.

mod lookup;
mod sort;
mod tree;

pub use lookup::{Lookup, LookupSet};
pub use sort::TinySort;
pub use tree::CollectTree;
