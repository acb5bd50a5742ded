//! Parses and validates system files. Use them through `squall_binary::SystemFile`.
//!
//! This code runs once for each command, so it has a crate of its own that is not optimised.

#[doc(hidden)]
pub mod internal;
