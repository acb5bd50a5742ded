//! The runs that `run` and `replay` make in fresh processes, and how a run is saved and compared.

use crate::{
    Exit, Systems,
    artifacts::{keep, new_directory, place, replay_command},
    failure::Failure,
    isolate::Job,
    session::{Judged, decisive, run_until},
};
use serde::{Deserialize, Serialize};
use squall_history::{Entry, History, read_jsonl, to_line, write_jsonl};
use squall_report::{Ending, Meaning, Record, RunReport};
use squall_run::RunError;
use squall_scenario::Plan;
use std::{
    ffi::OsString,
    fs,
    path::{Path, PathBuf},
};

/// One seed of `run --seeds`.
#[derive(Serialize, Deserialize)]
pub(crate) struct Seed {
    pub(super) source: String,
    pub(super) reports: OsString,
    pub(super) fail_fast: bool,
    pub(super) recheck: bool,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct SeedResult {
    pub(super) record: Record,
    /// Set unless the run met its scenario's expectation.
    pub(super) finding: Option<Finding>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Finding {
    pub(super) exit: Exit,
    /// The verdict and the violated checkers.
    pub(super) verdict: String,
    pub(super) saved_in: Option<String>,
    /// The replay command, or why there is none.
    pub(super) replay: String,
}

impl Job for Seed {
    const NAME: &'static str = "seed";
    type Output = SeedResult;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<SeedResult, Failure> {
        let reports = Path::new(&self.reports);
        let judged = run_until(plan, self.fail_fast.then(|| decisive(plan)), systems)
            .map_err(|e| with_saved_plan(e, plan, reports))?;
        if self.recheck {
            recheck(plan, &judged, self.fail_fast, systems)?;
        }
        let report = &judged.report;
        let record = Record::of(report, report.canary.as_deref());
        let finding = (record.meaning() != Meaning::Met).then(|| {
            let saved = save(plan, Some(&self.source), &judged, reports);
            Finding {
                exit: exit_of(report),
                verdict: format!("{} ({})", report.verdict(), report.violated().join(", ")),
                saved_in: saved.as_ref().ok().map(|dir| dir.display().to_string()),
                replay: replay_line(saved),
            }
        });
        Ok(SeedResult { record, finding })
    }
}

/// Runs a plan for its digest and its history as JSON lines.
#[derive(Serialize, Deserialize)]
pub(crate) struct Rerun {
    fail_fast: bool,
    /// If the run has this digest, nothing is returned.
    unless: Option<String>,
}

impl Job for Rerun {
    const NAME: &'static str = "rerun";
    type Output = Option<(String, String)>;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Self::Output, Failure> {
        let run = run_until(plan, self.fail_fast.then(|| decisive(plan)), systems)?.run;
        Ok((self.unless.as_ref() != Some(&run.digest)).then(|| (run.digest, encode(&run.history))))
    }
}

pub(crate) fn encode(history: &[Entry]) -> String {
    let mut lines = Vec::new();
    write_jsonl(history, &mut lines).expect("writing to memory succeeds");
    String::from_utf8(lines).expect("JSON is UTF-8")
}

pub(crate) fn decode(lines: &str, plan: &Plan, systems: &Systems) -> Result<History, Failure> {
    read_jsonl(lines.as_bytes(), systems.get(&plan.system)?.dialect()).map_err(|e| {
        Failure::Run(RunError::Harness(format!(
            "the history cannot be read back from its JSON form: {e}"
        )))
    })
}

/// Runs a plan in a fresh process, and returns its history.
pub(crate) fn history_of(plan: &Plan, systems: &Systems) -> Result<History, Failure> {
    let (_, lines) = Rerun {
        fail_fast: false,
        unless: None,
    }
    .run(plan, systems)?
    .unwrap_or_default();
    decode(&lines, plan, systems)
}

/// Runs the plan again, and fails unless that gives the same run.
pub(super) fn recheck(
    plan: &Plan,
    first: &Judged,
    fail_fast: bool,
    systems: &Systems,
) -> Result<(), Failure> {
    let Some((digest, lines)) = Rerun {
        fail_fast,
        unless: Some(first.run.digest.clone()),
    }
    .run(plan, systems)?
    else {
        return Ok(());
    };
    let parting = decode(&lines, plan, systems)
        .ok()
        .and_then(|again| parting(&first.run.history, &again))
        .unwrap_or_default();
    let seed = plan.seed.as_deref().unwrap_or_default();
    Err(Failure::NonDeterminism(format!(
        "seed {seed}: the same plan gave two runs, {} and {digest}; {parting}",
        first.run.digest
    )))
}

/// How many common entries are shown before the first difference.
const IN_COMMON: usize = 10;

/// Describes the first difference between two histories, if there is one.
pub(crate) fn parting(a: &[Entry], b: &[Entry]) -> Option<String> {
    if a == b {
        return None;
    }
    let at = a
        .iter()
        .zip(b)
        .position(|(a, b)| a != b)
        .unwrap_or_else(|| a.len().min(b.len()));
    let common: String = a[at.saturating_sub(IN_COMMON)..at]
        .iter()
        .map(|entry| format!("    {}\n", to_line(entry)))
        .collect();
    let line = |history: &[Entry]| history.get(at).map_or("nothing more".to_string(), to_line);
    Some(format!(
        "they part at entry {}:\n{common}  - {}\n  + {}",
        at + 1,
        line(a),
        line(b)
    ))
}

/// Saves a run in a new directory below `reports`.
pub(super) fn save(
    plan: &Plan,
    source: Option<&str>,
    judged: &Judged,
    reports: &Path,
) -> Result<PathBuf, Failure> {
    let dir = place(&new_directory(reports)?, plan);
    keep(plan, source, judged, &dir).map(|()| dir)
}

/// Saves only the plan in `dir`, for a run that has no history.
pub(crate) fn save_plan(plan: &Plan, dir: PathBuf) -> Result<PathBuf, Failure> {
    fs::create_dir_all(&dir)
        .and_then(|()| fs::write(dir.join("plan.yaml"), plan.to_yaml_text()))
        .map_err(Failure::io(&dir))?;
    Ok(dir)
}

/// If the run was aborted, saves its plan and adds the replay command to the failure.
pub(super) fn with_saved_plan(mut failure: Failure, plan: &Plan, reports: &Path) -> Failure {
    if let Failure::Aborted(aborted) = &mut failure {
        aborted.replay = Some(replay_line(
            new_directory(reports).and_then(|dir| save_plan(plan, place(&dir, plan))),
        ));
    }
    failure
}

/// Returns the command that replays a saved run, or why it was not saved.
pub(super) fn replay_line(saved: Result<PathBuf, Failure>) -> String {
    saved.map_or_else(
        |failure| format!("not kept: {}", failure.to_string().trim()),
        |dir| replay_command(&dir),
    )
}

/// Returns the exit code of a single run.
pub(super) fn exit_of(report: &RunReport) -> Exit {
    let ending = Ending::of(report);
    let canary = report.canary.as_deref();
    match (
        Meaning::of(
            ending,
            canary.map(|checker| report.violated().contains(&checker)),
        ),
        ending,
    ) {
        // One run cannot show that another seed would have caught the canary.
        (Meaning::Met, _) if canary.is_some() => Exit::Violation,
        (Meaning::Met | Meaning::Caught, _) => Exit::Ok,
        (Meaning::Failed, Ending::Unknown) => Exit::Inconclusive,
        (Meaning::Failed, _) => Exit::Violation,
    }
}
