//! Decides whether an output may be written to a path that the user has chosen.
//!
//! An output replaces only an empty file or an earlier output of its own kind. Inputs cannot be
//! listed, since any file may be one, and an option such as `--junit` is easily taken for a switch
//! and followed by a scenario.

use crate::{
    Error,
    artifacts::SavedRun,
    guard::regression::{self, header},
    input,
};
use memchr::memmem;
use squall_report::CommandLine;
use std::{
    fs,
    path::{Path, PathBuf},
};

/// The number of bytes by which the kind of a file is recognized.
const SNIFFED_BYTES: usize = 4 << 10;

/// A kind of file that a command writes to a path of the user's choice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum OutputKind {
    /// A JUnit report.
    Junit,
    /// A history in Squall's format.
    History,
    /// A plan that `shrink` has written.
    ShrunkPlan,
    /// A zip file that `export` has written.
    Archive,
    /// A pcapng file.
    Capture,
    /// The page of nightly runs.
    NightlyPage,
}

impl OutputKind {
    /// Fails if writing this kind of output to `path` would replace another kind of file, one of the
    /// command's `inputs`, a regression or the record of a saved run.
    pub fn check(self, path: &Path, inputs: &[PathBuf]) -> Result<(), Error> {
        // A descriptor such as `/dev/stdout` may lead to a file that the shell has opened.
        let is_descriptor = ["/dev/stdout", "/dev/stderr", "/dev/fd", "/proc"]
            .iter()
            .any(|start| path.starts_with(start));
        if is_descriptor || !(path.is_file() || path.is_dir()) {
            return Ok(());
        }
        let real = fs::canonicalize(path).map_err(Error::io(path))?;
        let is_same = |input: &PathBuf| fs::canonicalize(input).is_ok_and(|other| other == real);
        let problem = if inputs.iter().any(is_same) {
            "is an input of this command".to_string()
        } else if path.is_dir() {
            "is a directory".to_string()
        } else if !self.may_replace(path) {
            format!("is not {}", self.noun())
        } else if real.ancestors().any(|dir| dir.ends_with(regression::DIR)) {
            "is a regression".to_string()
        } else if is_record_of_run(&real) {
            "is part of a saved run".to_string()
        } else {
            return Ok(());
        };
        Err(Error::Usage(format!(
            "will not replace {}, which {problem}: name another file for the output",
            CommandLine::quote(path)
        )))
    }

    /// Returns true if the regular file at `path` is empty or of this kind.
    fn may_replace(self, path: &Path) -> bool {
        let Some(start) = input::read_start(path, SNIFFED_BYTES) else {
            return false;
        };
        let has = |text: &str| memmem::find(&start, text.as_bytes()).is_some();
        let is_of_kind = match self {
            OutputKind::Junit => start.starts_with(b"<") && has("<testsuite"),
            OutputKind::History => start.starts_with(br#"{"squall_history""#),
            OutputKind::ShrunkPlan => header::is_only_shrunk(&String::from_utf8_lossy(&start)),
            OutputKind::Archive => has_plan_entry(path),
            OutputKind::Capture => start.starts_with(b"\n\r\r\n"),
            OutputKind::NightlyPage => start.starts_with(b"<") && has("<title>Squall"),
        };
        is_of_kind || start.is_empty()
    }

    fn noun(self) -> &'static str {
        match self {
            OutputKind::Junit => "a JUnit report",
            OutputKind::History => "a history that Squall wrote",
            OutputKind::ShrunkPlan => "a plan that `shrink` wrote",
            OutputKind::Archive => "an exported run",
            OutputKind::Capture => "a packet capture",
            OutputKind::NightlyPage => "a page that Squall wrote",
        }
    }
}

/// Returns true if the file is a zip archive with a plan.
fn has_plan_entry(path: &Path) -> bool {
    let archive = fs::File::open(path)
        .ok()
        .and_then(|file| zip::ZipArchive::new(file).ok());
    archive.is_some_and(|mut archive| archive.by_name("plan.yaml").is_ok())
}

/// Returns true if `path` is the plan or the history of a saved run.
fn is_record_of_run(path: &Path) -> bool {
    let saved = SavedRun::new(path.parent().unwrap_or(path));
    saved.provenance_path().exists() && (path == saved.plan_path() || path == saved.history_path())
}
