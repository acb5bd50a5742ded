//! Adds the causes that were found after their runs had been recorded to the record files.
//!
//! A file is only appended to while its process searches, and that process holds a lock on it.

use crate::process::hostname;
use squall_report::internal::{Cause, RunResult};
use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, BufRead, BufReader, BufWriter, Write},
    path::Path,
};

/// The part of a result that its experiments have changed.
pub(super) struct Amendment {
    /// The label of the finding that was tested.
    label: String,
    cause: Option<Box<Cause>>,
    kept: Option<String>,
}

/// The amendment for each scenario and seed.
pub(super) type Amendments = BTreeMap<(String, String), Amendment>;

impl Amendment {
    pub(super) fn of(tested: &RunResult) -> Option<Amendment> {
        let finding = tested.findings.first()?;
        Some(Amendment {
            label: finding.label.clone(),
            cause: finding.cause.clone(),
            kept: tested.kept.clone(),
        })
    }

    pub(super) fn apply(&self, result: &mut RunResult) {
        if let Some(finding) = result.findings.iter_mut().find(|it| it.label == self.label) {
            finding.cause = self.cause.clone().or(finding.cause.take());
            result.kept = result.kept.take().or(self.kept.clone());
        }
    }
}

/// Replaces the record file at `path` with an amended copy, if this machine wrote it. No other
/// process may append to it.
pub(super) fn rewrite(path: &Path, all: &Amendments) -> io::Result<()> {
    let file = File::open(path)?;
    let mut copy = tempfile::NamedTempFile::new_in(path.parent().unwrap_or(Path::new(".")))?;
    let (mut out, mut is_changed) = (BufWriter::new(&mut copy), false);
    for line in BufReader::new(&file).split(b'\n') {
        let mut line = line?;
        let result = RunResult::from_line(&line).ok();
        // A shared file system may not show the lock of another machine.
        if result
            .iter()
            .flat_map(|it| &it.made)
            .any(|it| it.machine != hostname())
        {
            return Ok(());
        }
        if let Some(mut result) = result
            && let Some(amendment) = all.get(&(result.scenario.clone(), result.seed.clone()))
        {
            amendment.apply(&mut result);
            (line, is_changed) = (result.to_line().into_bytes(), true);
        }
        line.push(b'\n');
        out.write_all(&line)?;
    }
    out.into_inner()?;
    if is_changed {
        copy.as_file()
            .set_permissions(file.metadata()?.permissions())?;
        copy.as_file().sync_all()?;
        copy.persist(path)?;
    }
    Ok(())
}
