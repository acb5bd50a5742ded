//! Reads Compose files as `docker compose` does, and translates their services into roles.
//!
//! Only Squall's own crates use this one. Each error is a message that starts with a file and a line.

mod build;
mod checksum;
#[doc(hidden)]
pub mod internal;
mod launch;
mod names;
mod read;
mod secrets;
mod translate;
mod words;
