//! Python's caches of compiled modules, which depend on the host in two ways.
//!
//! A cache file records the modification time of its source. Programs see a fixed time instead, so
//! without help Python would compile every module again at each start. Also, running a script
//! outside the simulation creates caches next to it, which must not change later runs.

use crate::{host, linux::objects::Status};
use std::{
    ops::Range,
    path::{Path, PathBuf},
};

const CACHE_DIR: &str = "__pycache__";

/// The fields of a cache file's header (PEP 552). If the flags are 0, the time is that of the
/// source, in seconds.
const FLAGS: Range<usize> = 4..8;
const SOURCE_TIME: Range<usize> = 8..12;

fn is_installed(path: &str) -> bool {
    [
        "/lib/python",
        "/lib64/python",
        "/site-packages/",
        "/dist-packages/",
    ]
    .iter()
    .any(|part| path.contains(part))
}

/// Returns whether `path` is a module whose cache is visible, and which so needs the fixed time.
pub(super) fn may_have_cache(path: &str) -> bool {
    path.ends_with(".py") && is_installed(path)
}

/// Returns whether `path` is a cache directory, or is in one.
pub(super) fn is_cache(path: &str) -> bool {
    path.split('/').any(|name| name == CACHE_DIR)
}

/// Returns the module from which the cache file at `path` was compiled.
pub(super) fn source_of(path: &Path) -> Option<PathBuf> {
    let dir = path.parent().filter(|dir| dir.ends_with(CACHE_DIR))?;
    let (module, _) = path.file_name()?.to_str()?.split_once('.')?;
    Some(dir.with_file_name(format!("{module}.py")))
}

/// Returns whether `path` is in a cache that is not part of Python or of an installed package.
pub(super) fn is_hidden(path: &str) -> bool {
    is_cache(path) && !is_installed(path)
}

/// If the host's file `real` is an up-to-date cache file, returns its contents with the time that
/// programs see for the source.
pub(super) fn with_fixed_time(real: &Path) -> Option<Vec<u8>> {
    let source = host::metadata(&source_of(real)?).ok()?;
    let mut bytes = host::read(real).ok()?;
    if bytes.get(SOURCE_TIME)? != (source.modified as u32).to_le_bytes() || bytes[FLAGS] != [0; 4] {
        return None;
    }
    let seconds = (Status::INSTALLED_AT / 1_000_000_000) as u32;
    bytes[SOURCE_TIME].copy_from_slice(&seconds.to_le_bytes());
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{fs, os::unix::fs::MetadataExt};

    #[test]
    fn only_caches_of_installed_code_are_visible() {
        assert!(is_hidden(
            "/opt/service/bin/__pycache__/app.cpython-311.pyc"
        ));
        assert!(!is_hidden("/opt/service/bin/app.py"));
        assert!(!is_hidden("/usr/lib/python3.11/json/__pycache__"));
        assert!(!is_hidden("/deps/site-packages/__pycache__"));
    }

    #[test]
    fn stale_cache_stays_stale() {
        let dir = tempfile::tempdir().unwrap();
        let (source, cache) = (
            dir.path().join("a.py"),
            dir.path().join("__pycache__/a.x.pyc"),
        );
        fs::write(&source, "").unwrap();
        fs::create_dir(cache.parent().unwrap()).unwrap();
        let time = source.metadata().unwrap().mtime() as u32;
        let header = |time: u32| [7, 0, time, 0].map(u32::to_le_bytes).concat();
        for (recorded, expected) in [(time, Some(header(1_735_689_600))), (time - 1, None)] {
            fs::write(&cache, header(recorded)).unwrap();
            assert_eq!(with_fixed_time(&cache), expected);
        }
    }
}
