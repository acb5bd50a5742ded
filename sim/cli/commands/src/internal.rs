//! Items for Squall's own crates and tests. They are not part of the API, and may change in any
//! release.

pub use crate::command_line::command;
