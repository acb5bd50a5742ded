//! Stores the responses of probe runs in the user's cache directory.
//!
//! A file's name is the hash of what is known before the run: the build, the system and the probe's
//! plan. The file lists what the run's programs observed of the host, which must be unchanged. Any
//! error counts as a miss.

use crate::{build_info, clock, environment};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use squall_collections::internal::DynSort;
use squall_input::internal::atomic;
use squall_run::{Pack, internal::HostInputs};
use std::{
    collections::BTreeMap,
    env,
    fs::{self, File},
    io,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, SystemTime},
};

/// The directory within the user's cache. Its name has the version of the files' format.
const DIRECTORY: &str = "squall/probes-1";

/// The size in bytes above which the files that were used least recently are removed.
const SIZE_MAX: u64 = 64 << 20;

/// The second line of a file. The first is its hash.
#[derive(Serialize, Deserialize)]
struct Stored {
    /// The result of [`HostInputs::recorded`].
    observations: String,
    /// The hash of the contents of all files that were read.
    contents: String,
    response: String,
}

pub(super) struct Cache<'p> {
    dir: PathBuf,
    inputs: &'p dyn HostInputs,
    /// The part of the key that all probes share.
    system: String,
    opened: SystemTime,
    /// The hashes of the files that have been read so far.
    hashes: BTreeMap<PathBuf, String>,
}

fn hash(text: impl AsRef<[u8]>) -> String {
    hex::encode(Sha256::digest(text))
}

fn hash_file(path: &Path) -> io::Result<String> {
    let mut hasher = Sha256::new();
    io::copy(&mut File::open(path)?, &mut hasher)?;
    Ok(hex::encode(hasher.finalize()))
}

fn user_cache() -> Option<PathBuf> {
    let absolute = |name| Some(PathBuf::from(env::var_os(name)?)).filter(|it| it.is_absolute());
    absolute("XDG_CACHE_HOME").or_else(|| Some(absolute("HOME")?.join(".cache")))
}

impl<'p> Cache<'p> {
    /// Returns `None` if the cache is turned off, or if the inputs of the system's runs are unknown.
    pub(super) fn open(pack: &'p Arc<dyn Pack>) -> Option<Cache<'p>> {
        let is_enabled = env::var_os("SQUALL_CACHE").is_none_or(|it| it != "0");
        let (inputs, opened) = (pack.host_inputs().filter(|_| is_enabled)?, clock::now());
        let dir = user_cache()?.join(DIRECTORY);
        // A response includes the probe's cost, which depends on the build's profile.
        let build = (
            &build_info::current().fingerprint,
            build_info::LOCK_HASH,
            build_info::PROFILE,
        );
        let environment = environment::of_all([pack].into_iter());
        Some(Cache {
            dir,
            inputs,
            system: hash(format!("{build:?} {environment:?} {}", inputs.locations())),
            opened,
            hashes: BTreeMap::new(),
        })
    }

    fn path(&self, request: &str) -> PathBuf {
        self.dir.join(hash(format!("{} {request}", self.system)))
    }

    /// Returns the hash of the files in `observations`, or `None` if the host differs from those or
    /// a file has changed since the cache was opened. A probe may then have read another version.
    fn contents(&mut self, observations: &str) -> Option<String> {
        let mut all = Sha256::new();
        for path in self.inputs.files_if_current(observations)? {
            if !self.hashes.contains_key(&path) {
                self.hashes.insert(path.clone(), hash_file(&path).ok()?);
            }
            let file = fs::metadata(&path).ok()?;
            let changed = Duration::new(file.ctime().try_into().ok()?, file.ctime_nsec() as u32);
            (SystemTime::UNIX_EPOCH + changed < self.opened).then_some(())?;
            all.update(&self.hashes[&path]);
        }
        Some(hex::encode(all.finalize()))
    }

    /// Returns the stored response to `request`, if it is still valid.
    pub(super) fn get(&mut self, request: &str) -> Option<String> {
        let path = self.path(request);
        let text = fs::read_to_string(&path).ok()?;
        let (_, json) = (text.split_once('\n')).filter(|(sum, json)| *sum == hash(json))?;
        let stored: Stored = serde_json::from_str(json).ok()?;
        (self.contents(&stored.observations)? == stored.contents).then_some(())?;
        _ = File::open(path).and_then(|file| file.set_modified(clock::now()));
        Some(stored.response)
    }

    /// Stores the response of a probe whose programs made these observations, if that is possible.
    pub(super) fn put(&mut self, request: &str, response: &str, observations: String) {
        let Some(contents) = self.contents(&observations) else {
            return;
        };
        let stored = Stored {
            observations,
            contents,
            response: response.to_string(),
        };
        let json = serde_json::to_string(&stored).expect("strings serialize to JSON");
        let text = format!("{}\n{json}", hash(&json));
        _ = fs::create_dir_all(&self.dir)
            .and_then(|()| atomic::write(&self.path(request), text))
            .and_then(|()| trim(&self.dir, SIZE_MAX));
    }
}

/// Removes the oldest files of `dir` until the others have at most `size_max` bytes.
fn trim(dir: &Path, size_max: u64) -> io::Result<()> {
    let describe = |entry: fs::DirEntry| {
        let file = entry.metadata().ok()?;
        Some((file.modified().ok()?, file.len(), entry.path()))
    };
    let mut files = Vec::from_iter(fs::read_dir(dir)?.flatten().filter_map(describe));
    files.dyn_sort();
    let mut size = 0;
    for (_, len, path) in files.into_iter().rev() {
        size += len;
        if size > size_max {
            _ = fs::remove_file(path);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_files_that_were_used_least_recently_are_removed() {
        let dir = tempfile::tempdir().unwrap();
        for (name, used) in [("a", 3), ("b", 1), ("c", 2)] {
            let file = File::create(dir.path().join(name)).unwrap();
            file.set_len(10).unwrap();
            let used = SystemTime::UNIX_EPOCH + Duration::from_secs(used);
            file.set_modified(used).unwrap();
        }
        trim(dir.path(), 25).unwrap();
        let exists = ["a", "b", "c"].map(|name| dir.path().join(name).exists());
        assert_eq!(exists, [true, false, true]);
    }
}
