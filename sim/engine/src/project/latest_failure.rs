//! Finds the failure that commands use if they are given no run.

use super::subject::Subject;
use crate::{Error, artifacts::SavedRun, guard::known::KnownSources};
use squall_collections::DynSort;
use squall_report::{KnownFailures, RunResult, RunStatus, TestResult};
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

/// Returns the directory of a failed run from the newest command below `reports` that saved one.
///
/// Of a sweep's failures, this prefers a violation, then one that has been shrunk, and then the
/// cheapest. Known failures are used only if there is no other. With `needs_history`, it skips a
/// failure of which only the plan was saved.
pub fn latest_failure(reports: &Path, needs_history: bool) -> Result<PathBuf, Error> {
    let known = KnownSources::default().load(vec![]).unwrap_or_default();
    let mut dirs = subdirectories(&reports.join("runs"));
    dirs.sort_by_cached_key(|dir| Reverse(creation_order(dir)));
    let mut newest_known = None;
    for dir in dirs {
        match best_failure(&dir, &known) {
            Some(Ranked { run, .. })
                if needs_history && !SavedRun::new(&run).history_path().exists() => {}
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

/// The directory of a failed run, with its rank. The best is the least.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Ranked {
    rank: Rank,
    run: PathBuf,
}

fn best_failure(dir: &Path, known: &KnownFailures) -> Option<Ranked> {
    let log = fs::read(dir.join("records.jsonl")).ok();
    let Some(log) = log else {
        let runs = subdirectories(dir).into_iter();
        let runs = runs.flat_map(|scenario| subdirectories(&scenario));
        return runs
            .filter_map(|run| {
                Some(Ranked {
                    rank: rank_of_files(&run)?,
                    run,
                })
            })
            .min();
    };
    let lines = log.split(|byte| *byte == b'\n');
    let failures = lines.filter_map(|line| {
        let record = RunResult::from_line(line).ok()?;
        // The stored path is relative to the directory in which the sweep was started.
        let kept = Path::new(record.kept.as_ref()?);
        let run = dir
            .join(kept.parent()?.file_name()?)
            .join(kept.file_name()?);
        if record.test_result() != TestResult::Failed || !run.join("plan.yaml").exists() {
            return None;
        }
        let rank = match record.verdict {
            _ if record.is_known(known) => Rank::Known,
            RunStatus::Invalid => Rank::Violation,
            _ => Rank::NoVerdict,
        };
        let is_shrunk = run.join("plan.min.yaml").exists();
        // Simulated time approximates the cost, because it is the same on every machine.
        Some((rank, !is_shrunk, (record.sim_s * 1e3) as u64, run))
    });
    failures.min().map(|(rank, _, _, run)| Ranked { rank, run })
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
