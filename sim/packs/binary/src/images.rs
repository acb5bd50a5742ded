//! Loads the images that system files name, and keeps each reference's meaning fixed.

use squall_image::{Image, Store};
use squall_supervisor::internal::{locate_image, open_image};
use std::{
    collections::BTreeMap,
    io::{self, Write},
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

pub use squall_image::is_path;

/// The directory in the cache that each reference has led to, or the reason for having none.
static LOCATED: Mutex<BTreeMap<String, Result<PathBuf, String>>> = Mutex::new(BTreeMap::new());

static OPENED: Mutex<BTreeMap<PathBuf, Arc<Image>>> = Mutex::new(BTreeMap::new());

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn store() -> Result<Store, String> {
    Store::of_user(|line| _ = writeln!(io::stderr(), "{line}"))
}

/// Returns the image that a system file in `dir` means by `reference`. The first result lasts until
/// this process exits. An error names the reference and the fix.
pub fn load(reference: &str, dir: &Path) -> Result<Arc<Image>, String> {
    let key = format!("{reference} in {}", dir.display());
    let fetch = || store()?.fetch(reference, dir);
    let unpacked = locate_image(&key, || {
        lock(&LOCATED)
            .entry(key.clone())
            .or_insert_with(fetch)
            .clone()
    })?;
    let mut opened = lock(&OPENED);
    if let Some(image) = opened.get(&unpacked) {
        return Ok(image.clone());
    }
    let image = open_image(&unpacked)
        .map_err(|error| format!("cannot open the unpacked image `{reference}`: {error}"))?;
    Ok(opened.entry(unpacked).or_insert(Arc::new(image)).clone())
}
