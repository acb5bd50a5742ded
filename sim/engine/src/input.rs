//! Reads scenario and plan files. All commands use this module, so they all accept the same text
//! encodings, `.gz` files, pipes and `-` for standard input.

use crate::Error;
use sha2::{Digest, Sha256};
use squall_input::{atomic, bounded};
use squall_scenario::{has_top_level_key, yaml::SOURCE_MAX};
use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    sync::{Mutex, PoisonError},
};

/// A cache of the contents of each pipe or other stream read so far. A stream can be read only
/// once, but some commands read their input twice.
static STREAMS: Mutex<BTreeMap<PathBuf, Vec<u8>>> = Mutex::new(BTreeMap::new());

/// Returns true if the path is `-`, a pipe or a device.
pub(crate) fn is_stream(path: &Path) -> bool {
    squall_input::is_stdin(path)
        || path == Path::new("/dev/stdin")
        || fs::metadata(path).is_ok_and(|meta| !meta.is_file() && !meta.is_dir())
}

/// Reads at most one byte more than a scenario may have.
fn read_bytes(path: &Path) -> Result<Vec<u8>, Error> {
    let read = || bounded::read_past(bounded::open(path)?, SOURCE_MAX);
    if !is_stream(path) {
        return read().map_err(Error::io(path));
    }
    let mut streams = STREAMS.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(bytes) = streams.get(path) {
        return Ok(bytes.clone());
    }
    let bytes = read().map_err(Error::io(path))?;
    streams.insert(path.to_path_buf(), bytes.clone());
    Ok(bytes)
}

/// Reads the text of a scenario or plan. Fails with [`Error::Scenario`] if the file is too large
/// or is not valid text.
pub fn read(path: &Path) -> Result<String, Error> {
    squall_scenario::decode(&path.display().to_string(), read_bytes(path)?)
        .map_err(|errors| Error::Scenario(Box::new(errors)))
}

/// Returns true if `source` has a value for a top-level key. The substring check avoids most parsing.
fn has_key(source: &str, key: &str) -> bool {
    source.contains(key) && has_top_level_key(source, key)
}

/// Returns true if YAML text is meant to be a system file.
pub fn is_system_file(source: &str) -> bool {
    let has = |key| has_key(source, key);
    let has_program = ["binary", "image", "compose", "protocol"]
        .into_iter()
        .any(has);
    (has_program || (has("nodes") && !has("workloads"))) && !has("duration")
}

/// Returns true if YAML text is meant to be a scenario or a plan.
pub(crate) fn is_scenario(source: &str) -> bool {
    let has = |key| has_key(source, key);
    let has_work = || {
        ["workloads", "faults", "steps", "swarm"]
            .into_iter()
            .any(has)
    };
    has("format") && has("name") && has_work() && !is_system_file(source)
}

/// Returns the first `len` bytes of a regular file, or `None` if it is none or cannot be read.
pub(crate) fn read_start(path: &Path, len: usize) -> Option<Vec<u8>> {
    if !path.is_file() {
        return None;
    }
    bounded::read_past(fs::File::open(path).ok()?, len - 1).ok()
}

/// Copies each stream in `paths`, such as standard input, to a file in `<reports>/stdin` that
/// worker processes and later commands can read. Returns `paths` with each stream replaced by its
/// copy.
pub(crate) fn persist_streams(paths: &[PathBuf], reports: &Path) -> Result<Vec<PathBuf>, Error> {
    let persist = |path: &PathBuf| {
        if !is_stream(path) {
            return Ok(path.clone());
        }
        let text = read(path)?;
        let dir = reports.join("stdin");
        let hash = hex::encode(&Sha256::digest(text.as_bytes())[..6]);
        let copy = dir.join(format!("{hash}.yaml"));
        fs::create_dir_all(&dir)
            .and_then(|()| atomic::write(&copy, text))
            .map_err(Error::io(&copy))?;
        Ok(copy)
    };
    paths.iter().map(persist).collect()
}
