//! Finds the files from which a toolchain has built test binaries.
//!
//! A list may have files that a binary does not need, which only costs a build. It omits downloaded
//! dependencies, because their lock file identifies them.

mod cargo;
mod go;

use super::Program;
use squall_run::BuildInputs;
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};
use walkdir::{DirEntry, WalkDir};

/// Adds the sources to the programs that the command `go_test` has built.
pub(super) fn with_go(mut programs: Vec<Program>, go_test: &Program) -> Vec<Program> {
    for program in &mut programs {
        program.sources = go::sources(&program.dir, go_test);
        if let Some(race) = &mut program.race {
            race.sources.clone_from(&program.sources);
        }
    }
    programs
}

/// Adds the sources to the programs that Cargo has built.
pub(super) fn with_cargo(mut programs: Vec<Program>) -> Vec<Program> {
    let mut builds = BTreeMap::new();
    for program in &mut programs {
        let dir = cargo::profile_dir(&program.dir.join(&program.binary));
        let build = builds
            .entry(dir)
            .or_insert_with_key(|dir| cargo::Build::read(dir));
        program.dated_sources = build.sources(&program.dir);
        program.build_times.clone_from(&build.times);
        program.sources = cargo::manifests(&program.dated_sources, &program.dir);
        program
            .sources
            .extend(program.dated_sources.iter().cloned());
    }
    programs
}

/// Returns the files below `dir`, apart from hidden ones, the output of builds and Squall's reports.
pub(crate) fn files_below(dir: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let is_source = |entry: &DirEntry| {
        let has = |name: &str| entry.path().join(name).exists();
        let is_reports = || has(BuildInputs::FILE) || has("runs") && has("latest");
        entry.depth() == 0
            || !(entry.file_name().as_encoded_bytes().starts_with(b".")
                || entry.file_type().is_dir() && (has("CACHEDIR.TAG") || is_reports()))
    };
    let entries = WalkDir::new(dir).into_iter().filter_entry(is_source);
    let paths = entries.flatten().map(DirEntry::into_path);
    paths.filter(|path| path.is_file())
}
