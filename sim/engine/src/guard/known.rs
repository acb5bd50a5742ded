//! Reads and extends the lists of known failures, which are reported but do not fail a sweep.
//!
//! ```no_run
//! use squall_engine::{Error, known::KnownSources, sweep::PreparedSweep};
//!
//! fn allow_upstream_bugs(sweep: PreparedSweep) -> Result<PreparedSweep, Error> {
//!     let mut sources = KnownSources::default();
//!     sources.files.push("upstream.known-failures.yaml".into());
//!     sweep.with_known_failures(&sources)
//! }
//! ```

mod file;
mod values;

pub(crate) use file::append_all;
#[cfg(test)]
pub(crate) use file::parse;
pub use file::read;
pub use values::parse_end_of_day;

use crate::{Error, Systems, clock::unix_ms, project};
use serde::{Deserialize, Serialize};
use squall_report::{KnownFailure, KnownFailures, NightlyHistory};
use squall_scenario::yaml::suggest;
use std::{
    fs,
    path::{Path, PathBuf},
};

/// The project's list, which applies whenever it is in the current directory.
pub const DEFAULT_FILE: &str = "known-failures.yaml";

/// The history of a generated job.
pub(crate) const DEFAULT_HISTORY: &str = "nights.jsonl";

/// The lists of known failures that apply. By default that is only [`DEFAULT_FILE`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct KnownSources {
    /// Further lists. A `.jsonl` file is a history of nightly runs, whose marks apply if it exists.
    pub files: Vec<PathBuf>,
    /// If true, no failure is known.
    pub disabled: bool,
}

impl KnownSources {
    pub(crate) fn is_default(&self) -> bool {
        *self == KnownSources::default()
    }

    /// Returns these sources or, if they are the default, those of `recorded` that exist here.
    pub(crate) fn or_recorded(&self, recorded: &KnownSources) -> KnownSources {
        if !self.is_default() {
            return self.clone();
        }
        // A sweep's manifest is untrusted, and the errors of another file would quote that file.
        let mut sources = recorded.clone();
        sources
            .files
            .retain(|path| path.is_file() && (is_history(path) || is_list(path)));
        sources
    }

    /// Reads the lists, and the marks and rates in `histories` and in those among the lists. If there
    /// is no such history, that of the project provides the rates.
    pub(crate) fn load(&self, mut histories: Vec<PathBuf>) -> Result<KnownFailures, Error> {
        if self.disabled {
            return Ok(KnownFailures::default());
        }
        let default = Some(project::path(DEFAULT_FILE)).filter(|path| path.exists());
        let misnamed = project::path(DEFAULT_FILE).with_extension("yml");
        if default.is_none() && self.files.is_empty() && misnamed.exists() {
            return Err(Error::invalid_file(
                &misnamed,
                format!("this list would be ignored: rename it to {DEFAULT_FILE}"),
            ));
        }
        let mut entries = Vec::new();
        for path in default.iter().chain(&self.files) {
            if is_history(path) {
                histories.push(path.clone());
            } else {
                entries.extend(read(path)?);
            }
        }
        let mut history = read_histories(&histories);
        entries.extend(history.marks());
        if histories.is_empty() && !entries.is_empty() {
            history = read_histories(&[project::path(DEFAULT_HISTORY)]);
        }
        let mut known = KnownFailures::new(entries, unix_ms());
        history.share_rates(&mut known);
        Ok(known)
    }
}

/// Returns a warning for each fingerprint in `entries` that starts with no checker of `systems`. The
/// list may be meant for another system, so these are not errors.
pub fn unknown_checkers(entries: &[KnownFailure], systems: &Systems) -> Vec<String> {
    let checkers = systems.checkers().into_iter().map(|(name, _)| name);
    let names = Vec::from_iter(checkers.chain(["unknown", "harness", "canary"]));
    entries
        .iter()
        .flat_map(|entry| entry.fingerprints.iter().chain(&entry.with))
        .filter_map(|fingerprint| fingerprint.split('/').next())
        .filter(|name| !names.contains(name))
        .map(|name| {
            format!(
                "the system has no checker {name:?}: {}",
                suggest(name, &names)
            )
        })
        .collect()
}

fn is_history(path: &Path) -> bool {
    path.extension()
        .is_some_and(|extension| extension == "jsonl")
}

/// Combines the histories at `paths`. A job has no history before its first night, and a damaged one,
/// which `night add` reports, must not prevent its sweep.
fn read_histories(paths: &[PathBuf]) -> NightlyHistory {
    let mut history = NightlyHistory::default();
    for path in paths {
        _ = history.read(&fs::read(path).unwrap_or_default());
    }
    history
}

/// Returns whether the file at `path` is meant to be a list of known failures, given its name and
/// its keys.
pub fn is_list(path: &Path) -> bool {
    let is_key = |line: &str| {
        let key = line.split_once(':').map_or("", |(key, _)| key);
        key.trim_matches([' ', '"', '\'']) == "known_failures"
    };
    path.to_string_lossy().ends_with(DEFAULT_FILE)
        || crate::input::read(path).is_ok_and(|text| text.split(['\n', '{', ',']).any(is_key))
}
