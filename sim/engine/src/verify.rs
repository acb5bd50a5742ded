//! Decides whether a bug is fixed, by running its plan under many timing seeds and comparing the
//! failure rate with the one that was measured before.

use crate::{
    Error, Exit, Systems,
    artifacts::{SavedRun, create_report_dir, run_dir, save_plan, smallest_plan_path},
    budget::Budget,
    bundle::RunInput,
    input,
    known::KnownSources,
    plural::plural,
    regression::{
        AttemptProgress, Attempts, attempt_plan,
        confidence::{TARGET, attempts_needed, detection, percent},
        header, ineffective_faults,
    },
    scenario::load_plan,
    violation::{Target, saved_target, single_line},
};
use squall_report::{Record, RunStatus};
use squall_scenario::Regression;
use std::{
    collections::BTreeMap,
    fmt,
    path::{Path, PathBuf},
    sync::atomic::AtomicBool,
    time::Duration,
};

/// The default number of timings, unless the bug is so rare that it needs more.
const DEFAULT_TIMINGS: u64 = 60;

/// The number of timings after which the default is cut short if the bug has appeared.
const TIMINGS_IF_FAILING: usize = 20;

/// Options for [`verify`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct VerifyOptions {
    /// The number of timing seeds to run, starting with the plan's own. The default is 60, or more
    /// for a rare failure, or 20 if one of those fails.
    pub timings: Option<u64>,
    /// The CPU time after which no more runs are started.
    pub budget: Duration,
    /// The number of parallel runs.
    pub jobs: usize,
    /// The directory below which the plan of a failing timing is saved.
    pub reports: PathBuf,
    /// The lists of failures that may remain. They never cover the plan's own violation.
    pub known: KnownSources,
}

impl Default for VerifyOptions {
    fn default() -> VerifyOptions {
        VerifyOptions {
            timings: None,
            budget: Duration::from_secs(120),
            jobs: 2,
            reports: PathBuf::from("reports"),
            known: KnownSources::default(),
        }
    }
}

/// The conclusion of [`verify`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Conclusion {
    /// Every timing passed or had only known failures, and the bug
    /// would have appeared with at least 99% probability.
    Fixed,
    /// A timing had the violation, or had any violation if the original one is not recorded.
    NotFixed,
    /// No timing had the original violation, but one had another.
    FailsDifferently,
    /// No timing had a violation, but that proves too little, for the given reason.
    Unknown(String),
}

/// The result of [`verify`]. It displays as a short summary.
#[derive(Debug)]
#[non_exhaustive]
pub struct Verification {
    /// The plan's name.
    pub name: String,
    /// Whether the bug is fixed.
    pub conclusion: Conclusion,
    /// The violation and the failure rate that were recorded with the plan.
    pub before: Regression,
    /// The number of timings that have the violation now, and the number that were tried.
    pub rate: (u64, u64),
    /// The number of timings that did not pass, by fingerprint.
    pub failures: BTreeMap<String, usize>,
    /// The number of other timings that had only known failures.
    pub known: usize,
    /// The saved plan of a timing that did not pass.
    pub example: Option<SavedRun>,
    /// The CPU-seconds that were used.
    pub cpu_s: f64,
    /// True if the runs were cancelled.
    pub cancelled: bool,
}

impl Verification {
    /// Returns the exit code for this result.
    pub fn exit(&self) -> Exit {
        match self.conclusion {
            _ if self.cancelled => Exit::Interrupted,
            Conclusion::Fixed => Exit::Ok,
            Conclusion::NotFixed | Conclusion::FailsDifferently => Exit::Violation,
            Conclusion::Unknown(_) => Exit::Inconclusive,
        }
    }
}

impl fmt::Display for Verification {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let word = match self.conclusion {
            Conclusion::Fixed => "FIXED",
            Conclusion::NotFixed => "NOT FIXED",
            Conclusion::FailsDifferently => "FAILS DIFFERENTLY",
            Conclusion::Unknown(_) => "UNKNOWN",
        };
        let (failed, timings) = self.rate;
        write!(f, "{word}  {}: failed ", self.name)?;
        match self.before.rate {
            Some((k, n)) => write!(f, "{k} of {n} timings before, {failed} of {timings} now")?,
            None => write!(f, "{failed} of {timings} timings now")?,
        }
        let note = if self.cancelled { ", interrupted" } else { "" };
        write!(f, " ({:.1} CPU-seconds{note})", self.cpu_s)?;
        if let Some(violation) = &self.before.violation {
            write!(f, "\nbefore      {}", single_line(violation))?;
        }
        for (fingerprint, count) in &self.failures {
            write!(
                f,
                "\nnow         {fingerprint} in {}",
                plural(*count, "timing")
            )?;
        }
        if self.known > 0 {
            write!(
                f,
                "\nknown       other, known failures in {}",
                plural(self.known, "timing")
            )?;
        }
        if let Conclusion::Unknown(reason) = &self.conclusion {
            write!(f, "\nreason      {reason}")?;
        }
        match &self.example {
            Some(saved) => write!(f, "\nreplay      {}", saved.replay_command()),
            None => Ok(()),
        }
    }
}

/// Runs the plan at `path` under many timing seeds, and reports whether its bug is fixed.
///
/// `path` is a regression, a plan file, a saved run or an exported archive. The shrunk plan is used
/// if there is one. The plan's `expect` is ignored.
///
/// ```no_run
/// use squall_engine::{Error, Systems, verify::{Conclusion, VerifyOptions, verify}};
/// use std::{path::Path, sync::atomic::AtomicBool};
///
/// fn is_fixed(regression: &Path, systems: &Systems) -> Result<bool, Error> {
///     let (options, cancel) = (VerifyOptions::default(), AtomicBool::new(false));
///     Ok(verify(regression, &options, systems, &cancel, &|_| {})?.conclusion == Conclusion::Fixed)
/// }
/// ```
pub fn verify(
    path: &Path,
    options: &VerifyOptions,
    systems: &Systems,
    cancel: &AtomicBool,
    on_progress: &(dyn Fn(AttemptProgress) + Sync),
) -> Result<Verification, Error> {
    let budget = Budget::start(options.budget, cancel);
    let opened = RunInput::open(path)?;
    let file = smallest_plan_path(&opened.path)?;
    let plan = load_plan(&file, systems)?;
    let before = header::recorded(&plan, &input::read(&file)?);
    let target = saved_target(&file)?.or_else(|| Target::of_regression(&before));
    let known = options.known.load(vec![])?;
    let has_bug = |record: &Record| match &target {
        Some(target) => target.is_in(record),
        None => record.verdict == RunStatus::Invalid,
    };
    let needed = before.rate.and_then(attempts_needed).unwrap_or(0);
    let default_timings = needed.max(before.attempts).max(DEFAULT_TIMINGS);
    let numbers = 0..options.timings.unwrap_or(default_timings);
    let mut attempts = Attempts::new(systems, options.jobs, on_progress);
    attempts.job.finds_later_violations = !known.is_empty()
        || target
            .iter()
            .any(|target| target.cause.is_some() || !target.known_witnesses.is_empty());
    let mut records = Vec::new();
    attempts.extend(&mut records, &plan, numbers, budget, |done| {
        options.timings.is_none() && done.len() >= TIMINGS_IF_FAILING && done.iter().any(has_bug)
    })?;

    let (excused, failed): (Vec<_>, Vec<_>) = (0..)
        .zip(&records)
        .filter(|(_, record)| record.verdict != RunStatus::Valid && !record.is_empty_run())
        .partition(|(_, record)| !has_bug(record) && known.covers(record));
    let mut failures = BTreeMap::new();
    for (_, record) in &failed {
        let name = match &target {
            Some(target) if has_bug(record) => target.violation.to_string(),
            _ => known.new_fingerprint(record),
        };
        *failures.entry(name).or_default() += 1;
    }
    let example = failed
        .into_iter()
        .min_by_key(|(_, r)| (!has_bug(r), r.verdict != RunStatus::Invalid));
    // A timing proves nothing if a known failure hid the bug, or stopped the service first.
    let may_hide = |record: &Record| {
        let is_violated = |checker| record.checkers.get(checker).is_some_and(|v| v == "invalid");
        is_violated("no-panic")
            || is_violated("liveness")
            || !target
                .iter()
                .any(|target| record.is_examined(&target.violation.checker))
    };
    let tested = records.iter().filter(|run| !run.is_empty_run()).count();
    let timings = (tested - excused.iter().filter(|(_, r)| may_hide(r)).count()) as u64;
    let conclusion = match example {
        Some((_, record)) if has_bug(record) => Conclusion::NotFixed,
        Some((_, record)) if record.verdict == RunStatus::Invalid => Conclusion::FailsDifferently,
        Some((_, record)) => Conclusion::Unknown(single_line(record.main_reason())),
        None if records.is_empty() => Conclusion::Unknown("no run finished".to_string()),
        None if timings == 0 && tested > 0 => {
            Conclusion::Unknown("a known failure may hide the bug in every timing".to_string())
        }
        None => ineffective_faults(&plan, &before, &records)
            .or_else(|| weak_evidence(before.rate, timings))
            .map_or(Conclusion::Fixed, Conclusion::Unknown),
    };
    let save = |(number, _)| {
        let dir = run_dir(&create_report_dir(&options.reports)?, &plan);
        save_plan(&attempt_plan(&plan, number), &dir)
    };
    Ok(Verification {
        name: plan.name.clone(),
        conclusion,
        rate: (
            records.iter().filter(|r| has_bug(r)).count() as u64,
            timings,
        ),
        failures,
        known: excused.len(),
        example: example.map(save).transpose()?,
        before,
        cpu_s: budget.used_s(),
        cancelled: budget.is_cancelled(),
    })
}

/// Returns the reason why `passed` passing timings do not show that a bug with the failure rate
/// `before` is fixed, if they do not.
fn weak_evidence(before: Option<(u64, u64)>, passed: u64) -> Option<String> {
    let Some(rate) = before.filter(|(failed, _)| *failed > 0) else {
        let missed = 100.0 * (1.0 - (1.0 - TARGET).powf(1.0 / passed as f64));
        return Some(format!(
            "no other timing is known to have failed before, and these runs could miss a bug that \
             fails under {missed:.1}% of timings. Measure the rate with `keep` on the code that \
             had the bug"
        ));
    };
    let probability = detection(rate, passed);
    (probability < TARGET).then(|| {
        format!(
            "these runs would detect the bug with only {} probability: raise --timings or --budget",
            percent(probability)
        )
    })
}
