//! Keeps the contents of files with secrets out of recordings.

use super::tree::Tree;
use std::{
    collections::BTreeSet,
    fs::File,
    io,
    path::{Path, PathBuf},
    sync::{PoisonError, RwLock},
};

static WITHHELD: RwLock<BTreeSet<PathBuf>> = RwLock::new(BTreeSet::new());

/// Has the file at this canonical path always read from the real host, so that no archive has it.
pub fn withhold(path: PathBuf) {
    WITHHELD
        .write()
        .unwrap_or_else(PoisonError::into_inner)
        .insert(path);
}

/// Returns the paths that have been passed to [`withhold`].
pub fn withheld_files() -> Vec<PathBuf> {
    let all = WITHHELD.read().unwrap_or_else(PoisonError::into_inner);
    all.iter().cloned().collect()
}

/// Opens the file at a canonical path of `tree`. A withheld file that is no longer there is sought
/// from the current directory.
pub(super) fn open(tree: &dyn Tree, path: &str) -> io::Result<File> {
    if !WITHHELD
        .read()
        .unwrap_or_else(PoisonError::into_inner)
        .contains(Path::new(path))
    {
        return Ok(tree.open(path)?);
    }
    let mut bases = tree.current_dir().ancestors();
    let nearby = bases
        .find_map(|it| Path::new(path).strip_prefix(it).ok())
        .unwrap_or(path.as_ref());
    if Path::new(path).exists() {
        return File::open(path);
    }
    File::open(nearby).map_err(|error| {
        let help = format!(
            "an archive omits this file, which may have secrets: copy it to ./{}",
            nearby.display()
        );
        io::Error::new(error.kind(), help)
    })
}
