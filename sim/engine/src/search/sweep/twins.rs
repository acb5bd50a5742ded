//! Finds the regressions that a sweep leaves out although they were kept for the same program.
//!
//! A regression runs only with a system file of its name. A project may have several systems, so those
//! of other programs are none of this sweep's business. But if a system file was copied and renamed, the
//! old file keeps the regressions, and they would silently stop guarding anything.

use super::{
    owner::{Owner, Owners},
    selection::regressions_dir,
};
use crate::{
    Error, Systems, input,
    scenario::{find_files, recorded_system_file},
};
use squall_history::{Omission, claims::REGRESSIONS};
use squall_report::CommandLine;
use squall_scenario::top_level_text;
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

/// The keys of a system file that name its program.
const PROGRAM_KEYS: [&str; 3] = ["binary", "image", "compose"];

/// What identifies the program of a system file.
#[derive(PartialEq)]
struct Program {
    /// The directory to which the file's paths are relative.
    dir: PathBuf,
    names: [Option<String>; 3],
    /// The line with the arguments, if the binary is found in `PATH` and so may be an interpreter.
    arguments: Option<String>,
}

/// Returns the program of the system file at `path`, unless only its roles have programs.
fn program_of(path: &Path) -> Option<Program> {
    let source = input::read(path).ok()?;
    let names = PROGRAM_KEYS.map(|key| top_level_text(&source, key));
    if names.iter().all(Option::is_none) {
        return None;
    }
    let is_in_path = names[0].as_ref().is_some_and(|name| !name.contains('/'));
    let mut lines = source.lines().filter(|_| is_in_path);
    Some(Program {
        dir: path.canonicalize().ok()?.parent()?.to_path_buf(),
        arguments: lines
            .find(|line| line.starts_with("args:"))
            .map(String::from),
        names,
    })
}

/// Returns an omission for each other system file with the tested program that has regressions.
pub(super) fn omitted_regressions(systems: &Systems) -> Result<Vec<Omission>, Error> {
    let mut options = squall_report::system_options().iter();
    let given = options.find(|(name, _)| *name == "--system");
    let tested = given.and_then(|(_, path)| program_of(path));
    let is_test = systems
        .binary_system()
        .is_none_or(|it| it.test_stall.is_some());
    if is_test || tested.is_none() {
        return Ok(vec![]);
    }
    let mut owners = Owners::new(systems);
    let mut all = BTreeMap::new();
    for file in find_files(&Vec::from_iter(regressions_dir()))? {
        let Some(name) = recorded_system_file(&input::read(&file)?) else {
            continue;
        };
        if let Owner::SystemFiles(paths) = owners.of(&file)?
            && let Some(twin) = paths.iter().find(|path| program_of(path) == tested)
        {
            let reason = format!(
                "{} was kept with {}, which runs the same program, and did not run. Update its \
                 `system_file`, or sweep that system too",
                CommandLine::quote(&file),
                CommandLine::quote(twin)
            );
            all.entry(format!("{REGRESSIONS}{name}")).or_insert(reason);
        }
    }
    let all = all.into_iter();
    Ok(Vec::from_iter(
        all.map(|(name, reason)| Omission::lasting(name, reason)),
    ))
}
