//! Finds the system to which a scenario or plan belongs, if that is not the system under test.
//!
//! A command tests one system, and a project may have several. A file is left out only if another
//! command can run it. Otherwise, renaming a system would silently drop all of its regressions.

use crate::{
    Error, Systems, input, project,
    scenario::{has_yaml_name, recorded_system_file, system_mismatch, without_nodes},
};
use squall_collections::DynSort;
use squall_scenario::{Diagnostic, Diagnostics, top_level_text, yaml::SourceLocation};
use std::{
    collections::{BTreeMap, VecDeque},
    fs,
    path::{Path, PathBuf},
};

/// The most directory entries that are examined below one directory, nearest first.
const ENTRIES_MAX: usize = 50_000;

/// The system that can run a scenario or plan.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Owner {
    /// The system under test. This includes a file that cannot be read or parsed.
    Tested,
    /// A built-in system, although a system file is under test.
    BuiltIn,
    /// A command line of `squall test`, which writes its system file again each time.
    TestCommand,
    /// One of these system files, of which there is at least one. The nearest comes first.
    SystemFiles(Vec<PathBuf>),
}

/// A system file that a search has found.
struct NamedFile {
    path: PathBuf,
    name: Option<String>,
}

/// Finds the owners of files. It searches each directory for system files at most once.
pub struct Owners<'a> {
    systems: &'a Systems,
    system_files: BTreeMap<PathBuf, Vec<NamedFile>>,
}

impl<'a> Owners<'a> {
    /// Prepares to find owners while `systems` are under test.
    pub fn new(systems: &'a Systems) -> Owners<'a> {
        Owners {
            systems,
            system_files: BTreeMap::new(),
        }
    }

    /// Returns the owner of the scenario or plan in `file`.
    ///
    /// Fails with [`Error::Scenario`] if it needs a system file that the project does not have.
    pub fn of(&mut self, file: &Path) -> Result<Owner, Error> {
        if system_mismatch(file, self.systems).is_none() {
            return Ok(Owner::Tested);
        }
        let source = input::read(file)?;
        let needed = recorded_system_file(&source);
        let tested = self.systems.binary_system();
        if needed.is_none() && tested.is_some() && without_nodes(&source, self.systems).is_none() {
            return Ok(Owner::BuiltIn);
        }
        let has_no_workloads = source
            .lines()
            .any(|line| line.trim_end() == "workloads: []");
        if has_no_workloads && needed.as_deref().and_then(tested_program).is_some() {
            return Ok(Owner::TestCommand);
        }
        let tested_name = tested.as_ref().map(|system| system.name.as_str());
        let fits = |candidate: &&NamedFile| match &needed {
            Some(_) => candidate.name == needed && candidate.name.as_deref() != tested_name,
            None => candidate.name.as_deref() != tested_name,
        };
        for dir in search_dirs(file) {
            let found = self
                .system_files
                .entry(dir)
                .or_insert_with_key(|dir| system_files_below(dir));
            let paths = Vec::from_iter(found.iter().filter(fits).map(|file| file.path.clone()));
            if !paths.is_empty() {
                return Ok(Owner::SystemFiles(paths));
            }
        }
        Err(orphan_error(file, &source, needed.as_deref(), tested_name))
    }
}

/// Returns the program's name if `squall test` may have given `name` to a system file. Six hexadecimal
/// digits follow it, and optionally a number and `-race`.
pub(crate) fn tested_program(name: &str) -> Option<&str> {
    let is_hash = |part: &str| part.len() == 6 && part.bytes().all(|byte| byte.is_ascii_hexdigit());
    let (program, last) = name.rsplit_once('-').unwrap_or(("", name));
    if is_hash(last) {
        Some(program)
    } else if last == "race" || last.parse::<usize>().is_ok() {
        tested_program(program)
    } else {
        None
    }
}

/// Returns the directories that may hold the system file of `file`, in the order of their search.
fn search_dirs(file: &Path) -> Vec<PathBuf> {
    let scenarios = file.ancestors().find(|dir| dir.ends_with("scenarios"));
    let beside = scenarios.unwrap_or(file).parent();
    let options = squall_report::system_options().iter();
    let tested = options.filter(|(name, _)| *name == "--system");
    let mut dirs = Vec::from_iter(beside.map(Path::to_path_buf));
    dirs.push(project::path(""));
    dirs.extend(tested.filter_map(|(_, path)| Some(path.parent()?.to_path_buf())));
    let real = fs::canonicalize(file).unwrap_or_default();
    let checkout = real.ancestors().find(|dir| dir.join(".git").exists());
    dirs.extend(checkout.map(Path::to_path_buf));
    dirs
}

/// Returns the system files below `top`, apart from those in caches, packages and reports.
fn system_files_below(top: &Path) -> Vec<NamedFile> {
    let is_foreign = |dir: &Path| {
        let names = [".git", "node_modules", "site-packages", "reports"];
        names.iter().any(|name| dir.ends_with(name)) || dir.join("CACHEDIR.TAG").exists()
    };
    let mut found = Vec::new();
    let mut queue = VecDeque::from([top.to_path_buf()]);
    let mut examined = 0;
    while let Some(dir) = queue.pop_front().filter(|_| examined < ENTRIES_MAX) {
        let entries = fs::read_dir(dir.join(".")).into_iter().flatten().flatten();
        let mut paths = Vec::from_iter(entries.map(|entry| dir.join(entry.file_name())));
        paths.dyn_sort();
        examined += paths.len();
        for path in paths {
            if path.is_dir() && !path.is_symlink() && !is_foreign(&path) {
                queue.push_back(path);
            } else if has_yaml_name(&path)
                && path.is_file()
                && let Ok(source) = input::read(&path)
                && source.contains("format")
                && input::is_system_file(&source)
            {
                let name = top_level_text(&source, "name");
                found.push(NamedFile { path, name });
            }
        }
    }
    found
}

/// Returns the error for a `file` that no system can run. `needed` is the name of the system file that
/// it asks for, and `tested` that of the one under test.
fn orphan_error(file: &Path, source: &str, needed: Option<&str>, tested: Option<&str>) -> Error {
    const KEY: &str = "system_file";
    let index = source.lines().position(|line| line.starts_with(KEY));
    let place = SourceLocation {
        line: index.unwrap_or(0) + 1,
        column: 1,
        length: index.map_or(1, |_| KEY.len()),
    };
    let message = match needed {
        Some(name) => format!(
            "this file cannot run, because no system file of the project is named `{}`",
            squall_input::excerpt(name)
        ),
        None => {
            "this file cannot run, because it needs a system file that the project lacks".into()
        }
    };
    let help = match tested {
        Some(name) if needed.is_some() => format!(
            "if the system has been renamed, write `{KEY}: {name}`. Otherwise, restore its system \
             file or remove this file"
        ),
        _ => "pass its system file with `--system FILE`, or remove this file".to_string(),
    };
    let errors = vec![Diagnostic::new(place, message).help(help)];
    Diagnostics::new(&file.display().to_string(), source, errors).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_names_of_test_commands_are_recognized() {
        for name in ["my-app-0a1b2c", "my-app-012345-2", "my-app-0a1b2c-race"] {
            assert_eq!(tested_program(name), Some("my-app"));
        }
        assert_eq!(tested_program("62029d"), Some(""));
        for name in ["kv", "kv-2", "squall-node", "kv-race", "kv-62029d-old"] {
            assert_eq!(tested_program(name), None, "{name}");
        }
    }
}
