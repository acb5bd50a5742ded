//! The paths at which programs write messages of the Antithesis SDKs' protocol.
//!
//! All of them lead to one file in memory, which no disk fault affects.

use crate::linux::tracee::sdk_environment::{self, DIR_VARIABLE, FILE_VARIABLE};
use std::{collections::BTreeSet, ffi::CString};

/// The path of the message file. Its name counts in any directory, because a script can change its
/// variables without a system call.
pub(crate) const SDK_FILE: &str = "/sdk.jsonl";

#[derive(Default)]
pub(crate) struct SdkPaths {
    /// The values that processes have had in [`FILE_VARIABLE`].
    files: BTreeSet<String>,
    /// The absolute paths of the directories that the variables have named.
    pub(super) dirs: BTreeSet<String>,
}

impl SdkPaths {
    /// Adds the paths in the environment of a new program.
    pub(crate) fn add(&mut self, env: &[CString]) {
        let [file, dir] = [FILE_VARIABLE, DIR_VARIABLE].map(|it| sdk_environment::path(env, it));
        let parent = file.and_then(|it| Some(it.rsplit_once('/')?.0));
        let dirs = parent
            .into_iter()
            .chain(dir)
            .filter(|it| it.starts_with('/'));
        self.dirs
            .extend(dirs.map(|it| it.trim_end_matches('/').to_string()));
        self.files.extend(file.map(String::from));
    }

    /// Returns whether the path `given`, whose absolute form is `resolved`, is the message file.
    pub(crate) fn is_file(&self, given: &str, resolved: &str) -> bool {
        resolved.ends_with(SDK_FILE) || self.files.contains(given) || self.files.contains(resolved)
    }

    pub(crate) fn is_dir(&self, path: &str) -> bool {
        self.dirs.contains(path)
    }
}
