//! Writes `squall-build.json`, by which later commands notice that a test binary is out of date.

use super::{
    TestFiles,
    paths::{between, project_root, text_of},
};
use crate::{
    Error, clock,
    project::from_current_dir,
    search::test_command::toolchain::{self, Program, Wanted},
};
use squall_input::atomic;
use squall_run::BuildInputs;
use std::{
    collections::BTreeMap,
    fs,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

/// The files that a toolchain updates before it compiles.
const UPDATED_BY_BUILDS: [&str; 4] = ["Cargo.lock", "go.mod", "go.sum", "go.work.sum"];

fn modified(path: &Path) -> Option<SystemTime> {
    path.metadata().ok()?.modified().ok()
}

/// Returns the time of a file's last change, which no tool can set.
fn changed(path: &Path) -> Option<SystemTime> {
    let file = path.metadata().ok().filter(fs::Metadata::is_file)?;
    let since_1970 = Duration::new(file.ctime().try_into().ok()?, file.ctime_nsec() as u32);
    SystemTime::UNIX_EPOCH.checked_add(since_1970)
}

/// Returns the programs of `command`. It builds them again if a source changed during the build,
/// because the compiler may have read an earlier version.
pub(super) fn build(
    command: &Program,
    wanted: Wanted,
    scratch: &Path,
) -> Result<Vec<Program>, Error> {
    let started = clock::now();
    let programs = toolchain::programs(command, wanted, scratch)?;
    let period = started..clock::now();
    let is_unsettled = |source: &PathBuf| {
        changed(source).is_some_and(|time| period.contains(&time))
            && !UPDATED_BY_BUILDS.iter().any(|name| source.ends_with(name))
    };
    if !programs
        .iter()
        .flat_map(|program| &program.sources)
        .any(is_unsettled)
    {
        return Ok(programs);
    }
    let scratch = scratch.join("again");
    fs::create_dir(&scratch).map_err(Error::io(&scratch))?;
    toolchain::programs(command, wanted, &scratch)
}

impl TestFiles {
    /// Records the states of the binary and the sources of `program`.
    /// Fails if the toolchain has overlooked an edit since the last record.
    pub(super) fn write_build_inputs(&self, program: &Program) -> Result<(), Error> {
        let base = self.dir.canonicalize().map_err(Error::io(&self.dir))?;
        let binary = match program.copy {
            Some(_) => base.join(&self.label),
            None => program.dir.join(&program.binary),
        };
        let key_of = |path: &Path| {
            if path.starts_with(project_root(&program.dir)) || path.starts_with(&base) {
                between(&base, path)
            } else {
                text_of(path)
            }
        };
        let earlier = BuildInputs::read(&base).ok().flatten();
        let earlier = earlier.map(|earlier| earlier.files);
        let recorded = modified(&base.join(BuildInputs::FILE));
        let times = program.build_times.iter().copied().map(Some);
        let times = Vec::from_iter(times.chain([modified(&binary)]));
        let (binary_key, binary_state) = if program.sources.is_empty() {
            Default::default()
        } else {
            (key_of(&binary)?, BuildInputs::state_of(&binary))
        };
        // The record does not describe another binary, even if the sources are the recorded ones.
        let is_rebuilt =
            (earlier.as_ref()).is_some_and(|states| states.get(&binary_key) != Some(&binary_state));
        let mut files = BTreeMap::new();
        for source in &program.sources {
            let key = key_of(source)?;
            let state = BuildInputs::state_of(source);
            let before = earlier.as_ref().and_then(|states| states.get(&key));
            let is_edited = before.is_some_and(|before| *before != state);
            // Cargo takes a library that was built in this period for current, however new the binary is.
            let hidden = modified(source)..changed(source);
            let is_overlooked = program.dated_sources.contains(source)
                && (times.iter().filter(|time| hidden.contains(time)))
                    .any(|time| is_edited || (is_rebuilt && *time >= recorded));
            if is_overlooked {
                let name = squall_report::CommandLine::quote(from_current_dir(source));
                return Err(Error::Usage(format!(
                    "the test binary of `{}` is out of date: {name} has changed, but Cargo did not \
                     notice, because its modification time is older than the build. Run `touch \
                     {name}`, and repeat this command",
                    self.name
                )));
            }
            files.insert(key, state);
        }
        if !files.is_empty() {
            files.insert(binary_key, binary_state);
        }
        let json = serde_json::to_string_pretty(&BuildInputs::new(files));
        let path = self.dir.join(BuildInputs::FILE);
        atomic::write(&path, json.expect("strings serialize to JSON") + "\n")
            .map_err(Error::io(&path))
    }
}
