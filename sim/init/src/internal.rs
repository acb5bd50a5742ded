//! Items for Squall's own crates. They are not part of the API, and may change in any release.

pub use crate::binary::compose::{ComposeDraft, ComposeSystem, path_from};
pub use crate::binary::{
    backing::Backing, create_with_backing, database::Database, own_server::OwnServer,
};
pub use crate::project_file::{PROJECT_FILE, ProjectFile, ProjectFileError};
