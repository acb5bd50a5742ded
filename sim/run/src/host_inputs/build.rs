//! The inputs of the build of a test binary. No run reads them, so `squall test` stores their states
//! beside the system file, and every command that runs the binary compares them.

use serde::{Deserialize, Serialize};
use squall_collections::DynSort;
use squall_machine::inputs::ABSENT;
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io,
    os::unix::fs::MetadataExt,
    path::{Component, Path, PathBuf},
};

const FORMAT: u64 = 1;

/// The contents of `squall-build.json`.
#[derive(Debug, Serialize, Deserialize)]
pub struct BuildInputs {
    format: u64,
    /// The [state](BuildInputs::state_of) of the binary and of each source, by its path from the
    /// directory of the system file.
    pub files: BTreeMap<String, String>,
}

impl BuildInputs {
    /// The name of the file.
    pub const FILE: &str = "squall-build.json";

    /// Creates the record of a build.
    pub fn new(files: BTreeMap<String, String>) -> BuildInputs {
        BuildInputs {
            format: FORMAT,
            files,
        }
    }

    /// Reads the record in `dir`, if there is one.
    ///
    /// # Errors
    /// If the file is damaged, or has a newer format.
    pub fn read(dir: &Path) -> Result<Option<BuildInputs>, String> {
        let text = match fs::read_to_string(dir.join(BuildInputs::FILE)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            text => text.map_err(|error| error.to_string())?,
        };
        let stored: BuildInputs = serde_json::from_str(&text).map_err(|it| it.to_string())?;
        match stored.format {
            ..=FORMAT => Ok(Some(stored)),
            newer => Err(format!(
                "its format is {newer}, but at most {FORMAT} can be read"
            )),
        }
    }

    /// Returns the hash of the file at `path`. If the last component is `*SUFFIX`, returns the names
    /// in the directory that have this suffix, each followed by a slash.
    pub fn state_of(path: &Path) -> String {
        if let Some((dir, suffix)) = pattern(path) {
            let entries = fs::read_dir(dir).into_iter().flatten().flatten();
            let names = entries.filter_map(|it| it.file_name().into_string().ok());
            // Toolchains skip hidden files, such as those of editors.
            let names = names.filter(|it| it.ends_with(suffix) && !it.starts_with('.'));
            let mut names = Vec::from_iter(names.map(|it| it + "/"));
            names.dyn_sort();
            return names.concat();
        }
        let mut hasher = blake3::Hasher::new();
        let file = path.is_file().then(|| File::open(path).ok()).flatten();
        match file.map(|mut file| io::copy(&mut file, &mut hasher)) {
            Some(Ok(_)) => format!("blake3:{}", hasher.finalize()),
            _ => ABSENT.to_string(),
        }
    }

    /// Returns whether `path` is the file behind this process's standard output or error.
    pub fn is_own_log(path: &Path) -> bool {
        let identity = |path: &Path| path.metadata().ok().map(|it| (it.dev(), it.ino()));
        let streams = ["/proc/self/fd/1", "/proc/self/fd/2"].map(|it| identity(Path::new(it)));
        identity(path).is_some_and(|it| streams.contains(&Some(it)))
    }

    /// Returns each file that has changed, appeared or disappeared. `dir` must be canonical.
    pub fn changed(&self, dir: &Path) -> Vec<PathBuf> {
        let mut changed = Vec::new();
        for (path, old) in &self.files {
            let path = joined(dir, path);
            let new = BuildInputs::state_of(&path);
            match pattern(&path) {
                _ if new == *old => {}
                None if BuildInputs::is_own_log(&path) => {}
                None => changed.push(path),
                Some((dir, _)) => {
                    let is_in = |names: &str, name: &str| names.split('/').any(|it| it == name);
                    let names = old.split_terminator('/').chain(new.split_terminator('/'));
                    let names = names.filter(|it| is_in(old, it) != is_in(&new, it));
                    let paths = names.map(|name| dir.join(name));
                    changed.extend(paths.filter(|it| !BuildInputs::is_own_log(it)));
                }
            }
        }
        changed.dyn_sort();
        changed.dedup();
        changed
    }
}

/// Splits `DIR/*SUFFIX`.
fn pattern(path: &Path) -> Option<(&Path, &str)> {
    let suffix = path.file_name()?.to_str()?.strip_prefix('*')?;
    Some((path.parent()?, suffix))
}

/// Joins `path` to the canonical `dir`, without the `..` components at its start.
fn joined(dir: &Path, path: &str) -> PathBuf {
    let (mut joined, mut rest) = (dir.to_path_buf(), Path::new(path).components().peekable());
    while rest.next_if_eq(&Component::ParentDir).is_some() {
        joined.pop();
    }
    joined.extend(rest.filter(|it| *it != Component::CurDir));
    joined
}
