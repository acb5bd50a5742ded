//! Reads and appends to `nights.jsonl`, the history of sweep results. Lines are only ever appended,
//! and two histories can be merged by concatenating their files.

use super::{
    error::NightError,
    warning::{NightWarning, OnWarning},
};
use crate::{
    Error,
    build_info::checked_out_commit,
    clock::unix_ms,
    guard::known::KnownSources,
    search::{
        merge::completeness::describe_missing,
        sweep::{
            manifest::MANIFEST_FILE,
            outcome::load_summaries,
            records::{StoredSweep, read_sweep},
        },
    },
};
use squall_input::atomic;
use squall_report::{KnownIssue, NightlyEntry, NightlyHistory, NightlyRun, escape_line};
use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    time::UNIX_EPOCH,
};

/// Describes the first thing that a scenario requires, but that no run of `sweep` has tested.
fn first_gap(sweep: &squall_report::Sweep) -> Option<String> {
    let mut problems = sweep.problems().into_iter();
    let problem = problems.find(|gap| ["untested", "not-run"].contains(&gap.kind))?;
    Some(match problem.scenario {
        Some(scenario) => format!("{scenario}: {}", problem.message),
        None => problem.message,
    })
}

/// Appends sweeps to the history file at `path`, which is created if necessary, and returns the
/// whole history. A sweep that the history already has is skipped. One that lacks runs is recorded
/// as incomplete, with a [`NightWarning::Incomplete`].
///
/// Each of `sweeps` is a sweep's directory, or a reports directory, in which case its latest
/// sweep is added. `commit` is the commit that was tested. It defaults to the one that is checked
/// out, or else to the one in the records.
pub fn add_sweeps(
    path: &Path,
    sweeps: &[PathBuf],
    commit: Option<&str>,
    on_warning: &dyn Fn(NightWarning),
) -> Result<NightlyHistory, Error> {
    let mut history = NightlyHistory::default();
    if path.exists() {
        read_into(&mut history, path, on_warning)?;
    }
    history.apply(&KnownSources::default().load(vec![path.to_path_buf()])?);
    for dir in sweeps.iter().map(|dir| resolve_latest(dir)) {
        let StoredSweep {
            manifest,
            mut sweep,
            is_inferred,
        } = read_sweep(&dir, vec![path.to_path_buf()])?;
        if sweep.runs() == 0 {
            return Err(NightError::EmptySweep(dir).into());
        }
        load_summaries(&mut sweep, &|_| {});
        sweep.context.incomplete = describe_missing(&manifest, &sweep).filter(|_| !is_inferred);
        if sweep.context.is_shard {
            let reason = "the other shards are missing".to_string();
            sweep.context.incomplete.get_or_insert(reason);
        }
        if let Some(missing) = sweep.context.incomplete.clone() {
            let sweep = dir.clone();
            on_warning(NightWarning::Incomplete { sweep, missing });
        } else if let Some(gap) = first_gap(&sweep) {
            sweep.context.incomplete = Some(gap.clone());
            let sweep = dir.clone();
            on_warning(NightWarning::Untested { sweep, gap });
        }
        let file_of = |name: &str| {
            let mut entries = manifest.scenarios.iter();
            let entry = entries.find(|entry| entry.expected.scenario == name);
            entry.map_or(String::new(), |entry| entry.path.display().to_string())
        };
        let mut night = NightlyRun::of(&sweep, file_of);
        let commit = commit.map(str::to_string).or_else(checked_out_commit);
        night.commit = commit.unwrap_or(night.commit);
        // Records of release 1657bdb have no timestamp. The manifest's modification time is the
        // best substitute, but it differs between copies, so it cannot identify the sweep.
        let is_undated = night.at == 0;
        if is_undated {
            night.at = modified_ms(&dir.join(MANIFEST_FILE)).unwrap_or(0);
        }
        let is_same = |other: &NightlyRun| {
            other.digest == night.digest && (is_undated || other.at == night.at)
        };
        let (nights, _) = history.sorted();
        let earlier = nights.into_iter().find(is_same);
        // A resumed sweep can be complete without having a new run.
        let is_complete = sweep.context.incomplete.is_none();
        let is_new = earlier
            .as_ref()
            .is_none_or(|earlier| is_complete && history.missing(earlier).is_some());
        if !is_new {
            on_warning(NightWarning::AlreadyAdded {
                sweep: dir,
                history: path.to_path_buf(),
            });
        }
        if let Some(earlier) = &earlier {
            // The result reflects the current known failures, which may uncover other violations.
            night.at = earlier.at;
            night.commit = earlier.commit.clone();
            history.remove(earlier);
        }
        let line = NightlyHistory::line(&night, &sweep);
        if is_new {
            append(path, &line)?;
        }
        let parsed = history.read(line.as_bytes());
        parsed.map_err(|reason| Error::invalid_file(path, reason))?;
    }
    Ok(history)
}

/// Marks a finding in the history file at `path` as a known issue, so that it is no longer reported
/// as open.
///
/// A fingerprint of the form `checker/kind` also covers every fingerprint of the form
/// `checker/kind/cause`. Fails if the history has no matching finding.
pub fn mark_known(
    path: &Path,
    known: KnownIssue,
    on_warning: &dyn Fn(NightWarning),
) -> Result<(), Error> {
    let mut history = NightlyHistory::default();
    read_into(&mut history, path, on_warning)?;
    check_finding(&history, path, &known.fingerprint)?;
    let line = serde_json::to_string(&NightlyEntry::Known(known));
    append(
        path,
        &line.expect("a nightly history entry must serialize to JSON"),
    )
}

/// Fails unless `history`, from the file at `path`, has a finding whose fingerprint is `fingerprint`
/// or starts with its parts.
pub(super) fn check_finding(
    history: &NightlyHistory,
    path: &Path,
    fingerprint: &str,
) -> Result<(), NightError> {
    let (nights, _) = history.sorted();
    let findings = nights.iter().flat_map(|night| &night.found);
    let fingerprints: BTreeSet<&str> = findings.map(|f| f.fingerprint.as_str()).collect();
    let fingerprint = squall_judge::stored::current_fingerprint(fingerprint);
    let prefix = format!("{fingerprint}/");
    if fingerprints
        .iter()
        .any(|found| *found == fingerprint || found.starts_with(&prefix))
    {
        return Ok(());
    }
    Err(NightError::UnknownFinding {
        path: path.to_path_buf(),
        fingerprint: fingerprint.to_string(),
        known: fingerprints.into_iter().map(escape_line).collect(),
    })
}

/// Combines the given history files, and writes the result to `out` as an HTML page.
pub fn write_page(
    paths: &[PathBuf],
    out: &Path,
    on_warning: &dyn Fn(NightWarning),
) -> Result<(), Error> {
    let mut history = NightlyHistory::default();
    for path in paths {
        read_into(&mut history, path, on_warning)?;
    }
    if history.sorted().0.is_empty() {
        return Err(NightError::EmptyHistory.into());
    }
    history.apply(&KnownSources::default().load(paths.to_vec())?);
    atomic::write(out, history.page(unix_ms())).map_err(Error::io(out))
}

/// Returns `dir/latest` if it is a sweep directory and `dir` itself is not one. Otherwise returns
/// `dir`.
fn resolve_latest(dir: &Path) -> PathBuf {
    let latest = dir.join("latest");
    if !dir.join(MANIFEST_FILE).exists() && latest.join(MANIFEST_FILE).exists() {
        latest
    } else {
        dir.to_path_buf()
    }
}

/// Parses the history file at `path`, and adds its entries to `history`. Lines that cannot be
/// parsed are skipped with a warning.
pub(super) fn read_into(
    history: &mut NightlyHistory,
    path: &Path,
    on_warning: OnWarning<'_>,
) -> Result<(), Error> {
    let damaged = history.read(&fs::read(path).map_err(Error::io(path))?);
    for line in damaged.map_err(|reason| Error::invalid_file(path, reason))? {
        let path = path.to_path_buf();
        on_warning(NightWarning::DamagedLine { path, line });
    }
    Ok(())
}

/// Appends a line to a file. If the file does not end with a newline, one is added first.
pub(super) fn append(path: &Path, line: &str) -> Result<(), Error> {
    let is_torn = fs::read(path).is_ok_and(|text| !text.is_empty() && !text.ends_with(b"\n"));
    let text = format!("{}{line}\n", if is_torn { "\n" } else { "" });
    atomic::append(path, text).map_err(Error::io(path))
}

/// Returns a file's modification time in milliseconds since the Unix epoch.
fn modified_ms(path: &Path) -> Option<u64> {
    let modified = fs::metadata(path).ok()?.modified().ok()?;
    u64::try_from(modified.duration_since(UNIX_EPOCH).ok()?.as_millis()).ok()
}
