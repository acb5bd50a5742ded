//! Chooses the scenarios that a job sweeps.

use super::{
    options::JobOptions,
    service::{system_file, within_project},
};
use crate::search::sweep::launcher::without_leading_dash;
use std::path::{Path, PathBuf};

/// Returns the paths to pass to `sweep`. A directory stays whole, so that the job runs the files that
/// are added to it later.
pub(super) fn choose(options: &JobOptions) -> Vec<PathBuf> {
    if options.scenarios.is_empty() {
        return vec![default_dir()];
    }
    let named = options.scenarios.iter().map(|path| Path::new(&**path));
    named.map(without_leading_dash).collect()
}

/// Returns the first that exists of a system file's own `scenarios`, `scenarios/binaries` with a
/// system file, and `scenarios/nightly`. Without any, returns `scenarios`.
fn default_dir() -> PathBuf {
    let general = PathBuf::from("scenarios");
    let beside = system_file().map(|file| file.with_file_name("scenarios"));
    let own = beside.filter(|dir| within_project(dir).as_ref() != Some(&general));
    let for_binaries = system_file().map(|_| general.join("binaries"));
    let mut candidates = own
        .into_iter()
        .chain(for_binaries)
        .chain([general.join("nightly")]);
    candidates.find(|dir| dir.is_dir()).unwrap_or(general)
}
