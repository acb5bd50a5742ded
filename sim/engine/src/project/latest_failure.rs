//! Finds the failure that commands use if they are given no run.

use super::subject::Subject;
use crate::{
    Error,
    artifacts::SavedRun,
    guard::known::KnownSources,
    search::sweep::{outcome::load_summaries, records::record_files},
};
use squall_collections::DynSort;
use squall_report::{KnownFailures, RunResult, RunStatus, Sweep, TestResult};
use std::{
    cmp::Reverse,
    fs,
    path::{Path, PathBuf},
};

/// The priority of a saved run as the default, from highest to lowest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Violation,
    NoVerdict,
    Known,
}

/// The saved runs of the failure that commands use by default.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LatestFailure {
    /// The run that the report's entry describes. It has only the needed faults, if those are known.
    pub described: PathBuf,
    /// The run from which that one was derived. A command that reduces it continues from there, and
    /// still has the original workloads.
    pub original: PathBuf,
    /// The report directory of the command that saved them.
    pub dir: PathBuf,
}

/// Returns a failure of the newest command below `reports` that saved one.
///
/// Of a sweep's failures, this is the first violation in its report. Known failures are used only if
/// there is no other. With `needs_history`, it skips a failure of which only the plan was saved.
pub fn latest_failure(reports: &Path, needs_history: bool) -> Result<LatestFailure, Error> {
    let known = KnownSources::default().load(vec![]).unwrap_or_default();
    let mut dirs = subdirectories(&reports.join("runs"));
    dirs.sort_by_cached_key(|dir| Reverse(creation_order(dir)));
    let mut newest_known = None;
    for dir in dirs {
        match best_failure(&dir, &known) {
            Some(Ranked { run, .. })
                if needs_history && !SavedRun::new(&run.described).history_path().exists() => {}
            Some(Ranked {
                rank: Rank::Known,
                run,
            }) => _ = newest_known.get_or_insert(run),
            Some(Ranked {
                rank: Rank::Violation | Rank::NoVerdict,
                run,
            }) => return Ok(run),
            None => {}
        }
    }
    newest_known.ok_or_else(|| {
        Error::Usage(format!(
            "there is no saved failure in {}: run `{}` first, or name a run",
            reports.display(),
            squall_report::command("sweep")
        ))
    })
}

fn subdirectories(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    let mut all = Vec::from_iter(
        entries
            .map(|entry| entry.path())
            .filter(|path| path.is_dir()),
    );
    all.dyn_sort();
    all
}

/// The parts of the name of a report directory.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
struct CreationOrder {
    time: String,
    /// The number of the directory within that second.
    number: u32,
}

fn creation_order(dir: &Path) -> CreationOrder {
    let name = dir.file_name().unwrap_or_default().to_string_lossy();
    match name.split_once('Z') {
        Some((time, number)) => {
            let number = number.trim_start_matches('-').parse().unwrap_or(1);
            CreationOrder {
                time: time.to_string(),
                number,
            }
        }
        None => CreationOrder::default(),
    }
}

/// A failure, with its rank. The best is the least.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Ranked {
    rank: Rank,
    run: LatestFailure,
}

fn best_failure(dir: &Path, known: &KnownFailures) -> Option<Ranked> {
    let files = record_files(dir).unwrap_or_default();
    if files.is_empty() {
        let runs = subdirectories(dir).into_iter();
        let runs = runs.flat_map(|scenario| subdirectories(&scenario));
        let ranked = |run: PathBuf| {
            Some(Ranked {
                rank: rank_of_files(&run)?,
                run: LatestFailure {
                    described: run.clone(),
                    original: run,
                    dir: dir.to_path_buf(),
                },
            })
        };
        return runs.filter_map(ranked).min();
    }
    let failures = Vec::from_iter(files.iter().flat_map(|file| failures_in(file, dir)));
    first_entry(&failures, known.clone(), dir).or_else(|| {
        let Ranked { run, .. } = first_entry(&failures, KnownFailures::default(), dir)?;
        let rank = Rank::Known;
        Some(Ranked { rank, run })
    })
}

/// Returns the failed runs in a record `file` of the sweep in `dir`. Each names its saved run only if
/// that still exists.
fn failures_in(file: &Path, dir: &Path) -> Vec<RunResult> {
    // The stored path is relative to the directory in which the sweep was started.
    let located = |kept: String| {
        let kept = Path::new(&kept);
        let scenario = dir.join(kept.parent()?.file_name()?);
        let run = SavedRun::new(scenario.join(kept.file_name()?));
        let exists = run.plan_path().exists();
        exists.then(|| run.dir().display().to_string())
    };
    let log = fs::read(file).unwrap_or_default();
    let failure = |line: &[u8]| {
        let mut record = RunResult::from_line(line).ok()?;
        record.kept = record.kept.take().and_then(located);
        (record.test_result() == TestResult::Failed).then_some(record)
    };
    let lines = log.split(|byte| *byte == b'\n');
    lines.filter_map(failure).collect()
}

/// Returns the example of the first entry in a report on `failures`, and prefers a violation.
fn first_entry(failures: &[RunResult], known: KnownFailures, dir: &Path) -> Option<Ranked> {
    let mut sweep = Sweep::with_known_failures(known);
    for failure in failures {
        sweep.add_result(failure.clone());
    }
    load_summaries(&mut sweep, &|_| {});
    let bugs = sweep.bugs();
    let listed = bugs
        .iter()
        .chain(bugs.iter().filter_map(|bug| bug.untested.as_deref()));
    let examples = listed.filter_map(|bug| {
        let example = PathBuf::from(bug.example.kept.as_ref()?);
        let described = sweep.described_run(bug).map(PathBuf::from);
        let described = described.filter(|run| SavedRun::new(run).plan_path().exists());
        let described = described.unwrap_or_else(|| example.clone());
        // In the example itself, commands would choose another violation.
        let original = if bug.is_secondary {
            described.clone()
        } else {
            example
        };
        let rank = if bug.example.verdict == RunStatus::Invalid {
            Rank::Violation
        } else {
            Rank::NoVerdict
        };
        let run = LatestFailure {
            described,
            original,
            dir: dir.to_path_buf(),
        };
        Some(Ranked { rank, run })
    });
    examples.min_by_key(|example| example.rank)
}

/// Ranks a run that was saved outside a sweep. Returns `None` if it did not fail.
fn rank_of_files(run: &Path) -> Option<Rank> {
    if Subject::of(run)?.is_canary {
        return None;
    }
    // A run without verdicts was aborted, or `verify` saved only its plan.
    let Ok(verdicts) = fs::read(run.join("verdict.json")) else {
        return Some(Rank::NoVerdict);
    };
    let verdicts: serde_json::Value = serde_json::from_slice(&verdicts).ok()?;
    let checkers = verdicts["checkers"].as_object()?;
    let has = |verdict: &str| {
        checkers
            .values()
            .any(|checker| checker["verdict"] == verdict)
    };
    match (has("invalid"), has("unknown")) {
        (true, _) => Some(Rank::Violation),
        (false, true) => Some(Rank::NoVerdict),
        (false, false) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tenth_directory_of_a_second_is_newer_than_the_second() {
        let order = |name: &str| creation_order(Path::new(name));
        let names = [
            "copy",
            "2026-01-01T00-00-00Z",
            "2026-01-01T00-00-00Z-2",
            "2026-01-01T00-00-00Z-10",
            "2026-01-01T00-00-01Z",
        ];
        assert!(names.map(order).is_sorted_by(|a, b| a < b));
    }
}
