//! Items for Squall's own crates. They are not part of the API, and may change in any release.

pub mod atomic;
pub mod bounded;
pub mod secrets;
