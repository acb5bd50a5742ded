//! Items for Squall's own crates. They are not part of the API, and may change in any release.

pub use crate::file::{
    default_port_warning, resolved_roles, stale_copy_warning, test_files, volume_notes,
};
pub use crate::inputs::user_builds::stale_program_warning;
pub use crate::nodes::images::{image_problems, is_path as is_image_path, load as load_image};

pub use crate::standalone::{HiddenSecrets, SCRIPT, Standalone, Violation};
