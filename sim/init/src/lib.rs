//! Implements `squall init`. [`create_for_binary`] writes the files for testing an unmodified
//! program, and [`create`] writes an example Rust service with its harness.
//!
//! The harness is a separate Cargo workspace. The simulator's compiler flags apply only there, so
//! they never affect the service's `cargo build` or `cargo test`.

mod binary;
mod error;
mod existing;
mod files;
mod harness;
mod next_steps;
mod project_file;
mod source;
mod template;

pub use binary::{
    Service,
    backing::Backing,
    clients::usual_port,
    compose::{ComposeDraft, ComposeSystem, path_from},
    create_for_binary,
    database::Database,
    own_server::OwnServer,
    system_file_for,
};
pub use error::Error;
pub use harness::create;
pub use project_file::{PROJECT_FILE, ProjectFile, ProjectFileError};
pub use source::Source;
pub use template::{BUILD_COMMAND, HARNESS_CONFIG};

#[cfg(test)]
mod tests;
