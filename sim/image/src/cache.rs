//! The directory of unpacked images, which concurrent processes share.
//!
//! * `DIGEST/config.json` is the configuration.
//! * `DIGEST/index` has the attributes of all files. Workers map it, and read only what they look
//!   up.
//! * `DIGEST/squall-root/` has each regular file at its path in the image, so that a real mapping
//!   reveals the node's path. A file with hard links has only its first path.
//! * `note-*` lists the images in an archive, by its inode, size and times, or the digest for a
//!   tool's id. A warm load therefore does not open the archive.
//! * `lock` lets one process at a time unpack into `partial`, and rename it. The next removes what
//!   an interruption has left.

use crate::{
    digest,
    image::{HostAccess, INDEX, Image},
    index::Index,
};
use serde::{Serialize, de::DeserializeOwned};
use std::{
    env,
    fs::{self, DirBuilder, File},
    io,
    os::unix::fs::{DirBuilderExt, MetadataExt},
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

/// The name of the cache, with the version of its format.
const DIRECTORY: &str = "images-1";

/// The file that a process locks while it adds or removes images, and its working directory.
const LOCK: &str = "lock";
const PARTIAL: &str = "partial";

/// The size in bytes above which the images that were used least recently are removed.
const SIZE_MAX: u64 = 10 << 30;

/// The time after its last use for which an image is never removed.
const PROTECTION: Duration = Duration::from_secs(3600);

pub(crate) struct Cache {
    pub(crate) dir: PathBuf,
}

#[allow(
    clippy::disallowed_methods,
    reason = "the time decides only what is cached"
)]
pub(crate) fn now() -> SystemTime {
    SystemTime::now()
}

fn create_private(dir: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(dir)
}

/// Returns a directory among the temporary files that only this user can change.
fn temporary_dir() -> io::Result<PathBuf> {
    let user = tempfile::tempfile()?.metadata()?.uid();
    let dir = env::temp_dir().join(format!("squall-cache-{user}"));
    create_private(&dir)?;
    let found = dir.symlink_metadata()?;
    if found.is_dir() && found.uid() == user && found.mode() & 0o022 == 0 {
        Ok(dir)
    } else {
        Err(io::Error::other(format!(
            "another user can change {}",
            dir.display()
        )))
    }
}

fn remove(dir: &Path) -> io::Result<()> {
    match fs::remove_dir_all(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

/// Returns the directory in which the user's programs keep their caches.
pub fn user_cache() -> Option<PathBuf> {
    let absolute = |name| Some(PathBuf::from(env::var_os(name)?)).filter(|it| it.is_absolute());
    absolute("XDG_CACHE_HOME").or_else(|| Some(absolute("HOME")?.join(".cache")))
}

impl Cache {
    pub(crate) fn within(parent: &Path) -> io::Result<Cache> {
        let dir = parent.join(DIRECTORY);
        create_private(&dir)?;
        dir.canonicalize().map(|dir| Cache { dir })
    }

    /// Opens the cache that the environment selects.
    pub(crate) fn of_user() -> io::Result<Cache> {
        if let Some(chosen) = env::var_os("SQUALL_IMAGE_CACHE").filter(|it| !it.is_empty()) {
            return Cache::within(chosen.as_ref());
        }
        let cache = user_cache().and_then(|it| Cache::within(&it.join("squall")).ok());
        cache
            .filter(|it| it.lock_file().is_ok())
            .map_or_else(|| Cache::within(&temporary_dir()?), Ok)
    }

    fn lock_file(&self) -> io::Result<File> {
        File::create(self.dir.join(LOCK)).map_err(|error| {
            let dir = self.dir.display();
            io::Error::other(format!(
                "cannot write to {dir}: {error}. Set SQUALL_IMAGE_CACHE to another directory"
            ))
        })
    }

    /// Returns the directory of an image if it is present, and marks it as used.
    pub(crate) fn get(&self, digest: &str) -> Option<PathBuf> {
        let dir = self.dir.join(digest::digits(digest).ok()?);
        _ = File::open(&dir).ok()?.set_modified(now());
        Image::at(&dir, HostAccess::default()).ok().map(|_| dir)
    }

    /// Adds an image, unless another process does so first. `write` must fill the given directory.
    pub(crate) fn add(
        &self,
        digest: &str,
        report: fn(&str),
        write: impl FnOnce(&Path) -> io::Result<()>,
    ) -> io::Result<PathBuf> {
        let lock = self.lock_file()?;
        if lock.try_lock().is_err() {
            report("waiting for another process that is unpacking an image");
            lock.lock()?;
        }
        if let Some(dir) = self.get(digest) {
            return Ok(dir);
        }
        let (partial, dir) = (
            self.dir.join(PARTIAL),
            self.dir.join(digest::digits(digest)?),
        );
        remove(&partial)?;
        remove(&dir)?;
        self.trim(SIZE_MAX)?;
        fs::create_dir(&partial)?;
        write(&partial).inspect_err(|_| _ = remove(&partial))?;
        fs::rename(partial, &dir).map(|()| dir)
    }

    /// Removes unused images until the others have at most `size_max` bytes.
    pub(crate) fn trim(&self, size_max: u64) -> io::Result<()> {
        let age = |dir: &Path| {
            now()
                .duration_since(dir.metadata().ok()?.modified().ok()?)
                .ok()
        };
        let mut dirs = Vec::from_iter(fs::read_dir(&self.dir)?.flatten().map(|it| it.path()));
        dirs.sort_by_cached_key(|it| age(it));
        let mut size = 0_u64;
        for dir in dirs {
            let Ok(index) = File::open(dir.join(INDEX)) else {
                continue;
            };
            size = size.saturating_add(Index::map(&index).map_or(0, |it| it.stored_len()));
            if size > size_max && age(&dir) > Some(PROTECTION) && index.try_lock().is_ok() {
                // An interruption must not leave part of an image under its name.
                fs::rename(dir, self.dir.join(PARTIAL))?;
                remove(&self.dir.join(PARTIAL))?;
            }
        }
        Ok(())
    }

    fn note_path(&self, key: &str) -> PathBuf {
        self.dir.join(digest::of(key).replace("sha256:", "note-"))
    }

    /// Returns the value that was stored for `key`. An incomplete one is not valid JSON.
    pub(crate) fn note<T: DeserializeOwned>(&self, key: &str) -> Option<T> {
        serde_json::from_slice(&fs::read(self.note_path(key)).ok()?).ok()
    }

    /// Stores a value that is slow to find, if possible. A key must always have the same value.
    pub(crate) fn set_note(&self, key: &str, value: &impl Serialize) {
        _ = serde_json::to_vec(value).map(|json| fs::write(self.note_path(key), json));
    }
}
