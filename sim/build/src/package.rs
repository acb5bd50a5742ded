//! The package whose build script is running.

use std::{env, path::PathBuf};

/// Returns the directory of the package whose build script is running.
///
/// # Panics
/// Panics outside a build script.
pub fn manifest_dir() -> PathBuf {
    env::var_os("CARGO_MANIFEST_DIR")
        .expect("cargo sets CARGO_MANIFEST_DIR")
        .into()
}
