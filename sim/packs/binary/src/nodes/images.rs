//! Loads the images that system files name.

use crate::file::{NodeKind, SystemFile};
use squall_image::{Image, Store};
use squall_run::pinned;
use squall_supervisor::{locate_image, open_image};
use std::{
    collections::{BTreeMap, BTreeSet},
    io::{self, Write},
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
};

pub use squall_image::is_path;

static OPENED: Mutex<BTreeMap<PathBuf, Arc<Image>>> = Mutex::new(BTreeMap::new());

fn store() -> Result<Store, String> {
    Store::of_user(|line| _ = writeln!(io::stderr(), "{line}"))
}

/// Returns the image that a system file in `dir` means by `reference`. The first result lasts for
/// the whole command. An error names the reference and the fix.
pub fn load(reference: &str, dir: &Path) -> Result<Arc<Image>, String> {
    load_with(reference, dir, None)
}

/// Like [`load`], for an image of `kind`, whose service may know how to build it.
pub(crate) fn load_for(kind: &NodeKind, reference: &str, dir: &Path) -> Result<Arc<Image>, String> {
    let is_own = kind
        .container
        .image
        .as_ref()
        .is_some_and(|it| it.0 == reference);
    let service = kind.service.as_ref().filter(|_| is_own);
    load_with(reference, dir, service.and_then(|it| it.build.as_deref()))
}

/// Returns the error for each image of the nodes of `file` that cannot be loaded.
pub fn image_problems(file: &SystemFile) -> BTreeSet<String> {
    let problem =
        |kind: &NodeKind| load_for(kind, &kind.container.image.as_ref()?.0, &file.dir).err();
    let mut problems = BTreeSet::new();
    problems.extend(file.document.kinds().iter().filter_map(problem));
    problems
}

fn load_with(reference: &str, dir: &Path, build: Option<&str>) -> Result<Arc<Image>, String> {
    let key = format!("{reference} in {}", dir.display());
    let fetch = || store()?.with_build_command(build).fetch(reference, dir);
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
