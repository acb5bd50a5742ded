//! The runs that the experiments on a cause consist of.

use super::{
    own_restarts::{self, OwnRestart},
    requests::request_names,
};
use crate::{
    Error, Systems,
    artifacts::save_recorded_to,
    diagnose::response::{Response, traffic},
    history,
    lab::{
        change::Change,
        executor::{Job, job_cpu_s},
        simulate::require_finished,
    },
    later::{BRIEF, add_later_violations},
    run::TestedCause,
    run::{Recording, StopAt, recording::make_relative, run_changed},
    violation::{Failure, Selection, Target},
};
use serde::{Deserialize, Serialize};
use squall_collections::Collect;
use squall_history::{
    Comparison, Entry, EntryKind, ExamPart, FileCallRecord, LostOperation, Party, SimTime,
    calls::site_pattern, exam_part_at, resent, stacks::DumpReason,
};
use squall_report::{
    Cause, CodePlace, FileSite, FiredFault, LogTemplates, Place, RunFinding, RunResult,
    fired_faults, stalled_functions,
};
use squall_scenario::{Plan, faults::need::STALL};
use std::{collections::BTreeSet, ffi::OsString, path::Path};

/// The units of work above which a run is [costly](Observed::is_costly).
const COSTLY_RUN: u64 = 5_000;

/// A violation, and the history that has it. A worker sends it as an array.
#[derive(Clone, Serialize, Deserialize)]
#[serde(from = "(Failure, String)", into = "(Failure, String)")]
pub(super) struct FailingHistory {
    pub(super) failure: Failure,
    /// The encoded history.
    pub(super) lines: String,
}

impl From<(Failure, String)> for FailingHistory {
    fn from((failure, lines): (Failure, String)) -> Self {
        Self { failure, lines }
    }
}

impl From<FailingHistory> for (Failure, String) {
    fn from(FailingHistory { failure, lines }: FailingHistory) -> Self {
        (failure, lines)
    }
}

/// The result of one run of an experiment.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Observed {
    /// The time of the violation, if the run has it.
    pub(super) violated_at: Option<SimTime>,
    /// The part of the closing exam in which it has shown, unless that was earlier.
    pub(super) exam: Option<ExamPart>,
    pub(super) fired: Vec<FiredFault>,
    /// The nodes that Squall itself restarted before the violation.
    pub(super) own_restarts: Vec<OwnRestart>,
    /// The functions in which threads were stalled shortly before the violation.
    pub(super) stalled: Vec<String>,
    /// The read that missed a write, unless that write is known to be lost.
    pub(super) stale_read: Option<Response>,
    /// The conclusion about a pair or a cut.
    pub(super) comparison: Option<Box<Comparison>>,
    /// The violation and the encoded history, for [`Question::History`].
    pub(super) history: Option<FailingHistory>,
    /// The operations that power losses undid, and the calls that failed, for [`Question::Files`].
    pub(super) lost: Vec<LostAtSite>,
    pub(super) failed_calls: Vec<FileCallRecord>,
    /// The answer to [`Question::IsLocal`].
    pub(super) is_local: bool,
    /// The answer to [`Question::Requests`].
    pub(super) requests: Vec<String>,
    /// The answer to [`Question::Violations`].
    pub(super) violations: Vec<RunFinding>,
    pub(super) cpu_s: f64,
    /// The units of work of the run, which its bench counts.
    #[serde(skip)]
    pub(super) work: u64,
}

/// An operation that a power loss undid, and the site of its file.
#[derive(Serialize, Deserialize)]
pub(super) struct LostAtSite {
    pub(super) site: FileSite,
    pub(super) operation: LostOperation,
}

impl Observed {
    pub(super) fn fails(&self) -> bool {
        self.violated_at.is_some()
    }

    /// Returns whether runs like this cost too much to spend many on a small chance.
    pub(super) fn is_costly(&self) -> bool {
        self.work > COSTLY_RUN
    }

    pub(super) fn fault(&self, id: &str) -> Option<&FiredFault> {
        self.fired.iter().find(|fault| fault.id == id)
    }
}

/// Returns the patterns of the keys that clients have used.
fn key_patterns(history: &[Entry]) -> BTreeSet<String> {
    let key = |entry: &Entry| {
        let EntryKind::Invoke { ask, .. } = &entry.what else {
            return None;
        };
        Some(site_pattern(ask.independent_part()?.rsplit('/').next()?))
    };
    history.iter().filter_map(key).collect_set()
}

/// Returns the site of `lost`. The files in a directory that are named after keys have one purpose.
fn site_of(lost: &LostOperation, keys: &BTreeSet<String>) -> FileSite {
    let mut site = FileSite::of(lost);
    let (FileSite::Contents(pattern) | FileSite::Name(pattern)) = &mut site;
    if let Some((dir, _)) = pattern
        .rsplit_once('/')
        .filter(|(_, name)| keys.contains(*name))
    {
        *pattern = format!("{dir}/*");
    }
    site
}

/// The purpose of a run. All but the first two need a run from scratch, without a change.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Question {
    /// Whether the run has the violation.
    Fails,
    /// Like [`Question::Fails`], with the history of a failing run.
    History,
    /// Which faults fire, and which file operations fail or are lost.
    Files,
    /// The violations of the whole run.
    Violations,
    /// Whether a node gives this response without contacting another.
    IsLocal(Response),
    /// Which requests are sent in this period, in either direction of these links.
    Requests {
        window: (SimTime, SimTime),
        links: Vec<(Party, Party)>,
    },
}

/// A job that runs a plan for one experiment.
#[derive(Serialize, Deserialize)]
pub(crate) struct ObserveJob {
    pub(super) target: Target,
    pub(super) change: Change,
    pub(super) question: Question,
    /// A manifestation with which the violation of any checker counts too.
    pub(super) alike: Option<String>,
}

impl ObserveJob {
    fn detect(&self, plan: &Plan, systems: &Systems) -> Result<Observed, Error> {
        let mut observed = Observed::default();
        let found = match &self.alike {
            None => self.target.detect(plan, &self.change, systems)?,
            Some(alike) => {
                let checked = run_changed(plan, &self.change, systems)?;
                let result = RunResult::of(&checked.report, &checked.run.history);
                let is_alike = result
                    .violations()
                    .any(|finding| finding.manifestation() == alike);
                let own = Selection::Matching(self.target.clone()).choose(plan, &checked);
                if own.is_none() && !is_alike {
                    require_finished(&checked.run)?;
                }
                observed.violated_at = is_alike.then_some(SimTime::MAX);
                own.map(|failure| (failure, checked.run.history))
            }
        };
        // Another test of the same command would be another bug.
        let is_same = |(failure, _): &(Failure, _)| {
            self.target.test.is_none() || failure.exact.test == self.target.test
        };
        if let Some((failure, history)) = found.filter(is_same) {
            observed.violated_at = Some(failure.at);
            observed.exam = exam_part_at(&history, failure.at);
            observed.fired = fired_faults(&history);
            observed.own_restarts = own_restarts::find(&history, failure.at);
            observed.comparison = resent(&history).and_then(|(_, comparison)| comparison);
            observed.stalled = stalled_functions(&history, failure.at, failure.ops.clone());
            if Place::may_be_local(&failure.exact.violation.checker, failure.exact.family())
                && !failure.is_loss
            {
                observed.stale_read =
                    Response::of(&failure, &history).filter(|response| response.is_read);
            }
            let wants_history = matches!(self.question, Question::History);
            observed.history = wants_history.then(|| FailingHistory {
                failure,
                lines: history::encode(&history),
            });
        }
        Ok(observed)
    }
}

impl Job for ObserveJob {
    const NAME: &'static str = "observe";
    type Output = Observed;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Observed, Error> {
        let mut observed = Observed::default();
        match &self.question {
            Question::Fails | Question::History => observed = self.detect(plan, systems)?,
            Question::Files => {
                let recording = Recording::of_output(plan, systems)?;
                let calls = recording.follow_files(vec![]);
                let history = recording.run_until(plan, None, systems)?.run.history;
                let keys = key_patterns(&history);
                observed.fired = fired_faults(&history);
                observed.failed_calls = calls.failed();
                let lost = recording.lost_operations().into_iter();
                observed.lost = lost
                    .map(|change| LostAtSite {
                        site: site_of(&change, &keys),
                        operation: change,
                    })
                    .collect();
            }
            Question::Violations => {
                let checked = run_changed(plan, &self.change, systems)?;
                let mut result = RunResult::of(&checked.report, &checked.run.history);
                add_later_violations(&mut result, &checked, BRIEF);
                observed.violations = result.violations().cloned().collect();
                if observed.violations.is_empty() {
                    require_finished(&checked.run)?;
                }
            }
            Question::IsLocal(response) => {
                observed.is_local = response.trace(plan, systems)?.is_local
            }
            Question::Requests { window, links } => {
                observed.requests = request_names(&traffic(plan, *window, systems)?, links);
            }
        }
        observed.cpu_s = job_cpu_s(0.0);
        Ok(observed)
    }
}

/// A job that runs a plan. It returns the kinds of lines that the nodes printed if the run has no
/// violation, and its CPU-seconds.
#[derive(Serialize, Deserialize)]
pub(crate) struct OutputJob;

impl Job for OutputJob {
    const NAME: &'static str = "output";
    type Output = (Option<LogTemplates>, f64);

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Self::Output, Error> {
        let recording = Recording::of_output(plan, systems)?;
        let report = match recording.run_in_clone(plan, None, systems) {
            Some(cloned) => cloned.checked.report,
            None => recording.run_until(plan, None, systems)?.report,
        };
        let templates = report
            .violated()
            .is_empty()
            .then(|| recording.log_templates());
        Ok((templates, job_cpu_s(report.cpu_s)))
    }
}

/// A job that runs a plan from scratch to find the code behind its cause, and saves the run in `dir`.
/// It returns that code if the run has the violation, and its CPU-seconds.
#[derive(Serialize, Deserialize)]
pub(crate) struct SaveCauseJob {
    pub(super) target: Target,
    pub(super) cause: Cause,
    pub(super) passing_output: Option<LogTemplates>,
    pub(super) dir: Option<OsString>,
}

impl Job for SaveCauseJob {
    const NAME: &'static str = "save-cause";
    type Output = (Option<Vec<CodePlace>>, f64);

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Self::Output, Error> {
        let mut cause = self.cause;
        let checker = &self.target.violation.checker;
        let run = |stop_at| {
            let recording = Recording::new(plan, systems)?;
            let calls = recording.follow_files(cause.lost.clone());
            let checked = recording.run_until(plan, stop_at, systems)?;
            Ok::<_, Error>((recording, calls, checked))
        };
        let (mut recording, mut calls, mut checked) = run(None)?;
        // A checker may report the later harm in place of the violation.
        if self.target.find(&checked).is_none() {
            (recording, calls, checked) = run(Some(StopAt::violation(
                checker,
                &self.target.violation.kind,
            )))?;
        }

        let Some(witness) = self.target.find(&checked) else {
            return Ok((None, job_cpu_s(checked.report.cpu_s)));
        };
        let files = cause.file_places(&|is_selected| {
            let mut stack = calls.caller(is_selected)?;
            make_relative(&mut stack);
            Some(stack)
        });
        let stacks = recording.stacks(&checked.report, &checked.run.history);
        let mut stacks = checked
            .failure_summary()
            .with_stacks(stacks)
            .stacks(&self.target.violation.to_string());
        let needs_stall = cause.faults.iter().any(|fault| fault.need == STALL);
        stacks.retain(|dump| {
            dump.reason != DumpReason::Held || (needs_stall && dump.at <= witness.at)
        });
        let function = cause.signature.place.iter().find_map(|part| match part {
            Place::Race(function) => Some(function.as_str()),
            _ => None,
        });
        let code = [
            CodePlace::of_blame(&witness, &checked.run.history),
            files,
            CodePlace::of_stacks(&stacks, function),
        ]
        .concat();
        if let Some(dir) = &self.dir {
            cause.code.clone_from(&code);
            let is_secondary = cause.is_secondary;
            recording.passing_output = self.passing_output;
            recording.cause = Some(TestedCause {
                checker: checker.clone(),
                cause,
            });
            save_recorded_to(plan, None, &checked, &recording, Path::new(dir))?;
            if is_secondary {
                self.target.save_in(Path::new(dir))?;
            }
        }
        Ok((Some(code), job_cpu_s(checked.report.cpu_s)))
    }
}
