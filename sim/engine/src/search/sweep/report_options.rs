//! The requested reports of a sweep, which a resumed sweep also writes.

use crate::{Error, OutputKind, project::from_current_dir};
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};

/// The command line's choice of reports. The engine only stores it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ReportOptions {
    /// The name of the format of standard output, if one was chosen.
    pub format: Option<String>,
    /// The file for JUnit XML.
    pub junit: Option<PathBuf>,
    /// Whether to report to GitHub.
    pub github: bool,
    /// Whether to print the coverage.
    pub coverage: bool,
    /// Whether to print the whole text report.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub verbose: bool,
}

impl ReportOptions {
    pub(super) fn is_default(&self) -> bool {
        *self == ReportOptions::default()
    }

    /// Returns the form that `sweep.json` holds, which has only UTF-8 paths.
    pub(super) fn stored(&self) -> ReportOptions {
        let junit = self.junit.as_deref().map(from_current_dir);
        ReportOptions {
            junit: junit
                .filter(|path| path.to_str().is_some())
                .map(PathBuf::from),
            ..self.clone()
        }
    }

    /// Adds the options in `recorded` that these leave open. Fails if the recorded JUnit file now
    /// holds something else, because the user has not chosen to replace that.
    pub(super) fn or(self, recorded: ReportOptions) -> Result<ReportOptions, Error> {
        if let (None, Some(path)) = (&self.junit, &recorded.junit)
            && !may_hold_junit(path)
        {
            return Err(Error::Usage(format!(
                "the sweep was started with `--junit {}`, but that file is not a JUnit report. Pass \
                 `--junit FILE` to choose where to write the report",
                squall_report::CommandLine::quote(path)
            )));
        }
        Ok(ReportOptions {
            format: self.format.or(recorded.format),
            junit: self.junit.or(recorded.junit),
            github: self.github || recorded.github,
            coverage: self.coverage || recorded.coverage,
            verbose: self.verbose || recorded.verbose,
        })
    }
}

/// Returns whether `path` is absent, empty, a standard stream or a JUnit report.
fn may_hold_junit(path: &Path) -> bool {
    if ["/dev/stdout", "/dev/stderr", "/dev/null"]
        .map(Path::new)
        .contains(&path)
    {
        return true;
    }
    !path.exists() || (path.is_file() && OutputKind::Junit.check(path, &[]).is_ok())
}
