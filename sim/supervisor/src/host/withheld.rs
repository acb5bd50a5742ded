//! Keeps the contents of files with secrets out of recordings.

use squall_input::secrets::{Found, is_dotenv};
use squall_machine::{AbortKind, Process};
use std::{
    collections::BTreeSet,
    fs::File,
    io,
    path::{Path, PathBuf},
    sync::{OnceLock, PoisonError, RwLock},
};

static WITHHELD: RwLock<BTreeSet<PathBuf>> = RwLock::new(BTreeSet::new());

static RESTORED: OnceLock<Found> = OnceLock::new();

/// Notes the secrets that have been put back into the files of an archive. Only the first call counts.
pub fn set_restored_secrets(secrets: Found) {
    _ = RESTORED.set(secrets);
}

/// Returns those secrets. The files that declare them may be missing, but they must stay hidden.
pub fn restored_secrets() -> Found {
    RESTORED.get().cloned().unwrap_or_default()
}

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

/// Returns whether no archive may have the file at this canonical path.
pub(crate) fn is_withheld(path: &Path) -> bool {
    let all = WITHHELD.read().unwrap_or_else(PoisonError::into_inner);
    is_dotenv(path) || all.contains(path)
}

/// Opens the real file at a canonical path. One that is no longer there is sought from the current
/// directory, as if that were `original_dir`. Aborts the current run if it is missing, because the
/// program would otherwise do something else than it did.
pub(super) fn open(path: &Path, original_dir: &Path) -> io::Result<File> {
    if path.exists() {
        return File::open(path);
    }
    let mut bases = original_dir.ancestors();
    let nearby = bases.find_map(|it| path.strip_prefix(it).ok());
    let nearby = nearby.unwrap_or(path);
    File::open(nearby).map_err(|error| {
        let help = format!(
            "an archive omits this file, which may have secrets: copy it to ./{}",
            nearby.display()
        );
        if let Some(process) = Process::running() {
            let reason = format!("the program reads {}, but {help}", path.display());
            process.abort_run(AbortKind::MissingFile, &reason);
        }
        io::Error::new(error.kind(), help)
    })
}
