//! Loads the images that system files name.

use squall_image::internal::{Image, Store};
use squall_run::internal::pinned;
use squall_supervisor::internal::{locate_image, open_image};
use std::{
    collections::BTreeMap,
    io::{self, Write},
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
};

pub use squall_image::internal::is_path;

static OPENED: Mutex<BTreeMap<PathBuf, Arc<Image>>> = Mutex::new(BTreeMap::new());

fn store() -> Result<Store, String> {
    Store::of_user(|line| _ = writeln!(io::stderr(), "{line}"))
}

/// Returns the image that a system file in `dir` means by `reference`. The first result lasts for
/// the whole command. An error names the reference and the fix.
pub fn load(reference: &str, dir: &Path) -> Result<Arc<Image>, String> {
    let key = format!("{reference} in {}", dir.display());
    let fetch = || store()?.fetch(reference, dir);
    let unpacked = locate_image(&key, || pinned(&key, fetch))?;
    let mut opened = OPENED.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(image) = opened.get(&unpacked) {
        return Ok(image.clone());
    }
    let image = open_image(&unpacked)
        .map_err(|error| format!("cannot open the unpacked image `{reference}`: {error}"))?;
    Ok(opened.entry(unpacked).or_insert(Arc::new(image)).clone())
}

/// Returns the archive or the layout that has the image, if it is named by its path or is in `images/`.
pub(crate) fn file_of(reference: &str, dir: &Path) -> Option<PathBuf> {
    store().ok()?.file_of(reference, dir)
}
