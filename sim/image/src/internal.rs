//! Items for Squall's own crates. They are not part of the API, and may change in any release.

pub use crate::config::{Config, Health};
pub use crate::image::{HostAccess, Image, describe_cached_path, path_in_node, split_cached_path};
pub use crate::index::Node;
pub use crate::reference::{REMOTE, is_path};
pub use crate::store::Store;
