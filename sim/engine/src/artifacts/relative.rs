//! Shortens the paths that are stored, so that they stay valid when the project moves.

use std::path::Path;

/// Returns `path` relative to the current directory if it is below that, and otherwise unchanged.
pub(crate) fn from_current_dir(path: &Path) -> &Path {
    let current = std::env::current_dir().ok();
    let current = current.filter(|dir| dir.parent().is_some());
    match current.and_then(|dir| path.strip_prefix(dir).ok()) {
        Some(rest) if rest.as_os_str().is_empty() => Path::new("."),
        rest => rest.unwrap_or(path),
    }
}
