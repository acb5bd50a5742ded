//! The checks and regressions that belong to a command, but that Squall has not run.

use crate::{
    Error, input,
    scenario::{find_files, recorded_system_file},
    search::sweep::{owner::tested_program, selection::regressions_dir},
};
use squall_report::{TestRow, TestVerdict};
use squall_scenario::top_level_text;
use std::path::Path;

/// Something that was left out. It gets an `unknown` row.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Omission {
    /// The name of its row, by which the user accepts it.
    pub(super) name: String,
    /// The reason, followed by the next step.
    pub(super) reason: String,
    /// The test that it concerns, unless that is the whole program. A command that does not select
    /// this test omits nothing.
    pub(super) test: Option<String>,
}

impl Omission {
    fn new(name: &str, reason: impl Into<String>) -> Omission {
        Omission {
            name: name.to_string(),
            reason: reason.into(),
            test: None,
        }
    }

    pub(super) fn race_detector() -> Omission {
        let reason = "`go test -race` does not build here. Enable cgo and install a C compiler, or \
            add -race=false";
        Omission::new("race-detector", reason)
    }

    pub(super) fn leaks() -> Omission {
        let reason = "LeakSanitizer cannot run in a simulation. Check for leaks natively, and set \
            `detect_leaks=0` in ASAN_OPTIONS here";
        Omission::new("leaks", reason)
    }

    /// `tests` names the documentation tests, with their number if it is known.
    pub(super) fn doc_tests(tests: &str) -> Omission {
        let reason = format!(
            "{tests} cannot be simulated. Run `cargo test --doc` natively, and add --tests here"
        );
        Omission::new("doc-tests", reason)
    }

    pub(super) fn row(&self) -> TestRow {
        TestRow {
            name: self.name.clone(),
            result: TestVerdict::Unknown,
            summary: self.reason.clone(),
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

    /// Returns an omission if this regression is for the same program as the system named `system`.
    pub(super) fn omission_from(&self, system: &str) -> Option<Omission> {
        if tested_program(&self.system)? != tested_program(system)? {
            return None;
        }
        let build = if self.system.ends_with("-race") {
            "-race"
        } else {
            ""
        };
        let reason = format!(
            "the regression was kept with other arguments, and did not run. To run it with these, \
             write `system_file: {system}{build}` in {}",
            self.file
        );
        Some(Omission {
            test: self.test.clone(),
            ..Omission::new(&self.name, reason)
        })
    }
}
