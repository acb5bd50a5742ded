//! Stores the results of probe runs and of passed regressions in the user's cache directory.
//!
//! A file's name is the hash of what is known before the run: the build, the system and the plan.
//! The file has the [`Record`] of the run's inputs, which must be unchanged. Any error counts
//! as a miss.

use crate::{
    build_info, clock,
    inputs::{self, Host, Record, Scope, user_cache},
    stamp::Stamp,
};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use squall_collections::DynSort;
use squall_input::atomic;
use squall_run::Pack;
use std::{
    collections::BTreeMap,
    env,
    fs::{self, File},
    io,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    sync::Arc,
    time::SystemTime,
};

/// The directories within the user's cache. Their names have the version of the files' format.
const PROBES: &str = "squall/probes-2";
const REGRESSIONS: &str = "squall/regressions-1";

/// The size in bytes above which the files that were used least recently are removed.
const SIZE_MAX: u64 = 64 << 20;

/// The second line of a file. The first is its hash.
#[derive(Serialize, Deserialize)]
struct Stored {
    inputs: Record,
    response: String,
}

pub(crate) struct Cache<'p> {
    dir: PathBuf,
    pack: &'p dyn Pack,
    /// The part of the key that all runs share.
    system: String,
    opened: SystemTime,
}

fn hash(text: impl AsRef<[u8]>) -> String {
    hex::encode(Sha256::digest(text))
}

impl<'p> Cache<'p> {
    /// Returns `None` if the cache is turned off, or if the inputs of the system's runs are unknown.
    pub(crate) fn of_probes(pack: &'p Arc<dyn Pack>) -> Option<Cache<'p>> {
        Cache::open(PROBES, pack, &pack.programs().host_inputs()?.locations())
    }

    /// Like [`Cache::of_probes`]. The key also has this executable, which may hold nodes, clients and
    /// checkers, and the variables that configure it.
    pub(crate) fn of_regressions(pack: &'p Arc<dyn Pack>) -> Option<Cache<'p>> {
        let locations = match pack.programs().host_inputs() {
            Some(host) => host.locations(),
            // The built-in services read no file. One in a custom harness can, unobserved.
            None if Stamp::of_binary().is_some() && !pack.runs_binaries() => String::new(),
            None => return None,
        };
        let file = env::current_exe().and_then(fs::metadata).ok()?;
        let executable = (
            file.dev(),
            file.ino(),
            file.len(),
            file.ctime(),
            file.ctime_nsec(),
        );
        let is_own = |name: &std::ffi::OsStr| name.as_encoded_bytes().starts_with(b"SQUALL_");
        let variables = BTreeMap::from_iter(env::vars_os().filter(|(name, _)| is_own(name)));
        Cache::open(
            REGRESSIONS,
            pack,
            &format!("{locations} {executable:?} {variables:?}"),
        )
    }

    fn open(dir: &str, pack: &'p Arc<dyn Pack>, key: &str) -> Option<Cache<'p>> {
        if env::var_os("SQUALL_CACHE").is_some_and(|value| value == "0") {
            return None;
        }
        let dir = user_cache()?.join(dir);
        let opened = clock::now();
        // A response includes the probe's cost, which depends on the build's profile.
        let build = (
            &build_info::current().fingerprint,
            build_info::LOCK_HASH,
            build_info::PROFILE,
        );
        let environment = inputs::environment([pack].into_iter());
        Some(Cache {
            dir,
            pack: &**pack,
            system: hash(format!("{build:?} {environment:?} {key}")),
            opened,
        })
    }

    fn path(&self, request: &str) -> PathBuf {
        self.dir.join(hash(format!("{} {request}", self.system)))
    }

    /// Returns the stored response to `request`, and its inputs, if it is still valid.
    pub(crate) fn get(&self, request: &str) -> Option<(String, Record)> {
        let path = self.path(request);
        let text = fs::read_to_string(&path).ok()?;
        let (_, json) = (text.split_once('\n')).filter(|(sum, json)| *sum == hash(json))?;
        let stored: Stored = serde_json::from_str(json).ok()?;
        if !Host::of(self.pack).matches(&stored.inputs) {
            return None;
        }
        _ = File::open(path).and_then(|file| file.set_modified(clock::now()));
        Some((stored.response, stored.inputs))
    }

    /// Stores the response of a run whose programs observed the inputs `keys`. If one of those has
    /// changed since the cache was opened, the run may have read another version.
    pub(crate) fn put(&self, request: &str, response: &str, keys: &[String]) {
        let host = Host::of(self.pack).since(self.opened, Scope::Exact);
        let inputs = host.record(keys);
        let response = response.to_string();
        if (inputs.is_empty() && self.pack.runs_binaries()) || !inputs.is_settled() {
            return;
        }
        let stored = Stored { inputs, response };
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
    use std::time::Duration;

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
