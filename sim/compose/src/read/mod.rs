//! Reads and merges the files of a Compose project.

pub(crate) mod dotenv;
mod files;
mod long_syntax;
mod project;
mod scalars;
pub(crate) mod substitute;
mod value;
mod variables;

pub use files::{FileKind, Files, clean, find_files};
pub use project::{Project, Sources};
pub(crate) use value::Value;
