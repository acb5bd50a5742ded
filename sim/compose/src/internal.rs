//! Items for Squall's own crates. They are not part of the API, and may change in any release.

pub use crate::launch::Launch;
pub use crate::read::{Files, Project, Sources, find_files};
pub use crate::translate::{Choices, Translation, translate};
