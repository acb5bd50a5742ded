//! Adds the causes that were found after their runs had been recorded to the record files.
//!
//! A process holds a lock on its file, and replaces only a file whose lock it has.

use crate::process::hostname;
use squall_report::{Cause, RunResult};
use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, BufRead, BufReader, BufWriter, Write},
    os::unix::fs::MetadataExt,
    path::Path,
};

/// The part of a result that its experiments have changed.
pub(super) struct Amendment {
    /// The label of the finding that was tested.
    label: String,
    cause: Option<Box<Cause>>,
    kept: Option<String>,
}

/// The amendments for each scenario and seed, in order.
pub(super) type Amendments = BTreeMap<(String, String), Vec<Amendment>>;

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
        if let Some(finding) = result
            .findings
            .iter_mut()
            .find(|finding| finding.label == self.label)
        {
            finding.cause = self.cause.clone().or(finding.cause.take());
            result.kept = result.kept.take().or(self.kept.clone());
        }
    }
}

/// Returns the file at `path` with its lock, unless its process is still running.
pub(super) fn lock_finished(path: &Path) -> io::Result<Option<File>> {
    let file = File::open(path)?;
    // That process may have replaced the file since it was opened.
    let is_locked = file.try_lock().is_ok() && file.metadata()?.ino() == path.metadata()?.ino();
    Ok(is_locked.then_some(file))
}

/// Replaces the record file at `path` with an amended copy, if this machine wrote it. No other
/// process may append to it. Returns the copy, which is locked and ready for further records.
pub(super) fn rewrite(path: &Path, all: &Amendments) -> io::Result<Option<File>> {
    let file = File::open(path)?;
    let mut copy = tempfile::NamedTempFile::new_in(path.parent().unwrap_or(Path::new(".")))?;
    let mut out = BufWriter::new(&mut copy);
    let mut is_changed = false;
    for line in BufReader::new(&file).split(b'\n') {
        let mut line = line?;
        // Most runs pass, and parsing their records would take long.
        let may_have_failed = str::from_utf8(&line).is_ok_and(|text| text.contains("\"invalid\""));
        if may_have_failed
            && let Ok(mut result) = RunResult::from_line(&line)
            && let Some(amendments) = all.get(&(result.scenario.clone(), result.seed.clone()))
        {
            // A shared file system may not show the lock of another machine.
            if result.made.iter().any(|made| made.machine != hostname()) {
                return Ok(None);
            }
            amendments
                .iter()
                .for_each(|amendment| amendment.apply(&mut result));
            line = result.to_line().into_bytes();
            is_changed = true;
        }
        line.push(b'\n');
        out.write_all(&line)?;
    }
    out.into_inner()?;
    if !is_changed {
        return Ok(None);
    }
    copy.as_file()
        .set_permissions(file.metadata()?.permissions())?;
    copy.as_file().sync_all()?;
    _ = copy.as_file().try_lock();
    Ok(Some(copy.persist(path)?))
}
