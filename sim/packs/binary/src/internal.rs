//! Items for Squall's own crates. They are not part of the API, and may change in any release.

pub use crate::file::{default_port_warning, test_files};
pub use crate::images::{is_path as is_image_path, load as load_image};
