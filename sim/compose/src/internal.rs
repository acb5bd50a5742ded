//! Items for Squall's own crates. They are not part of the API, and may change in any release.

pub use crate::build::pull_command;
pub use crate::launch::Launch;
pub use crate::names::Names;
pub use crate::read::{FileKind, Files, Project, Sources, clean, find_files};
pub use crate::secrets::dotenv_secrets;
pub use crate::translate::{Choices, Translation, role_name, translate};
