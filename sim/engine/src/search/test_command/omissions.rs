//! The checks and regressions that belong to a command, but that Squall has not run.

use crate::{
    Error, input, project,
    scenario::{find_files, recorded_system_file},
    search::sweep::{owner::tested_program, selection::regressions_dir},
};
use squall_history::Omission;
use squall_report::{TestRow, TestVerdict};
use squall_scenario::top_level_text;
use std::path::Path;
use walkdir::{DirEntry, WalkDir};

/// The most characters of a program's name in that of its system file.
pub(super) const LABEL_MAX: usize = 32;

/// The most entries of a project that are searched for a program.
const ENTRIES_MAX: usize = 50_000;

/// An omission of a command. It gets an `unknown` row.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Omitted {
    omission: Omission,
    /// The test that it concerns, unless that is the whole program. A command that does not select
    /// this test omits nothing.
    pub(super) test: Option<String>,
}

impl From<Omission> for Omitted {
    fn from(omission: Omission) -> Omitted {
        Omitted {
            omission,
            test: None,
        }
    }
}

impl Omitted {
    fn new(name: &str, reason: impl Into<String>) -> Omitted {
        Omission::lasting(name, reason).into()
    }

    pub(super) fn race_detector() -> Omitted {
        let reason = "`go test -race` does not build here. Enable cgo and install a C compiler, or \
            add -race=false";
        Omitted::new("race-detector", reason)
    }

    pub(super) fn leaks() -> Omitted {
        let reason = "LeakSanitizer cannot run in a simulation. Check for leaks natively, and set \
            `detect_leaks=0` in ASAN_OPTIONS here";
        Omitted::new("leaks", reason)
    }

    /// `tests` names the documentation tests, with their number if it is known.
    pub(super) fn doc_tests(tests: &str) -> Omitted {
        let reason = format!(
            "{tests} cannot be simulated. Run `cargo test --doc` natively, and add --tests here"
        );
        Omitted::new("doc-tests", reason)
    }

    pub(super) fn row(&self) -> TestRow {
        TestRow {
            name: self.omission.name.clone(),
            result: TestVerdict::Unknown,
            summary: self.omission.reason.clone(),
            ..TestRow::default()
        }
    }
}

/// A regression in the project.
pub(super) struct Kept {
    file: String,
    name: String,
    /// The name of the system file with which it was kept.
    pub(super) system: String,
    test: Option<String>,
}

impl Kept {
    /// Returns the regressions that name a system file.
    pub(super) fn all() -> Result<Vec<Kept>, Error> {
        let files = find_files(&Vec::from_iter(regressions_dir()))?;
        Ok(files.iter().filter_map(|file| Kept::read(file)).collect())
    }

    fn read(file: &Path) -> Option<Kept> {
        let text = input::read(file).ok()?;
        Some(Kept {
            file: file.display().to_string(),
            name: top_level_text(&text, "name")?,
            system: recorded_system_file(&text)?,
            test: top_level_text(&text, "test"),
        })
    }

    /// Returns an omission if this regression is for the same program as the system named `system`, or
    /// for one that no longer exists.
    pub(super) fn omission_from(&self, system: &str) -> Option<Omitted> {
        let program = tested_program(&self.system)?;
        let difference = if program == tested_program(system)? {
            "with other arguments".to_string()
        } else if self.has_program(program) {
            return None;
        } else {
            format!("for the program `{program}`, which no longer exists")
        };
        let build = if self.system.ends_with("-race") {
            "-race"
        } else {
            ""
        };
        let reason = format!(
            "the regression was kept {difference}, and did not run. To run it with this command, \
             write `system_file: {system}{build}` in {}",
            self.file
        );
        Some(Omitted {
            test: self.test.clone(),
            ..Omitted::new(&self.name, reason)
        })
    }

    /// Returns whether another command may run `program`: `PATH` has it, or a file, a directory or a Cargo
    /// target of the project has its name.
    fn has_program(&self, program: &str) -> bool {
        let letters = |name: &str| {
            name.to_lowercase()
                .replace(|c: char| !c.is_alphanumeric(), "")
        };
        let wanted = letters(program);
        let is_own = |entry: &DirEntry| {
            let is_foreign = [".git", "reports", "scenarios", "node_modules"];
            // Cargo keeps the builds of a package that has been renamed.
            let is_cache = self.test.is_some() && entry.path().join("CACHEDIR.TAG").exists();
            let is_foreign = is_foreign.iter().any(|name| entry.file_name() == *name);
            entry.depth() == 0 || !(is_foreign || is_cache)
        };
        let entries = WalkDir::new(project::path(".")).into_iter();
        let mut entries = entries.filter_entry(is_own).flatten().take(ENTRIES_MAX);
        let is_program = |entry: DirEntry| {
            let name = entry.file_name().to_string_lossy();
            if name == "Cargo.toml" {
                let text = input::read(entry.path()).unwrap_or_default();
                let mut names = text.lines().filter_map(|line| line.strip_prefix("name"));
                return names.any(|value| letters(value) == wanted);
            }
            // The build of a test names it after its source file, or its directory.
            let stem = name.split_once('.').filter(|_| self.test.is_some());
            let found = letters(stem.map_or(&name, |(stem, _)| stem));
            found == wanted || (program.len() == LABEL_MAX && found.starts_with(&wanted))
        };
        which::which(program).is_ok() || entries.any(is_program)
    }
}
