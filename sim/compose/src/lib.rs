//! Reads Compose files as `docker compose` does, and translates their services into roles.
//!
//! Only Squall's own crates use this one. Each error is a message that starts with a file and a line.

mod build;
mod checksum;
mod launch;
mod names;
mod read;
mod secrets;
mod translate;
mod words;

pub use build::pull_command;
pub use launch::Launch;
pub use names::Names;
pub use read::{FileKind, Files, Project, Sources, clean, find_files};
pub use secrets::dotenv_variables;
pub use translate::{Choices, Translation, role_name, translate};
