//! Decides whether a bug is fixed, by running its plan under many timing seeds and comparing the
//! failure rate with the one that was measured before. Only the runs in which the bug's situation
//! arose count. A search near the plan must find nothing, and the checks that the plan leaves out must pass.
//!
//! If too few runs count, further ones get up to 16 times the work. If every timing failed before,
//! four failures in a row end the timings, and a pair or a cut gets only those that 99% confidence
//! needs.

mod evidence;
mod moved;
mod search;
mod suite;
#[cfg(test)]
mod tests;

use crate::{
    Error, Exit, Systems,
    artifacts::{SavedRun, create_report_dir, run_dir, save_plan},
    bundle::RunInput,
    diagnose::cause::Ledger,
    guard::{
        known::KnownSources,
        regression::{
            NO_OBSERVERS, attempt_plan,
            evidence::{common, other_test, own_test},
            has_situation, lacks_observers, may_vary, nearby, observant_plan_path,
            original_workloads, recorded, why_untested, with_reduced,
        },
    },
    input,
    lab::{
        budget::{Budget, round_cpu_s},
        executor::Executor,
        experiment::{
            AttemptProgress, Experiment, Lab, Sample, Store, SystemName, Tally, Timings,
            rate::{CONFIDENCE, lowest_excluded, percent},
        },
    },
    line::single_line,
    plural::plural,
    scenario::load_plan,
    violation::{Target, has_bug},
};
use evidence::{Evidence, TIMINGS_IF_FAILING};
use search::{Outcome, Search};
use squall_report::{Examined, RunResult, RunStatus};
use squall_scenario::{Plan, Regression, Reproduction};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    path::{Path, PathBuf},
    sync::atomic::AtomicBool,
    time::Duration,
};

/// The default number of timings, unless the bug is so rare that it needs more.
const DEFAULT_TIMINGS: u64 = 60;

/// The multiple of a flexible budget that the runs which the conclusion needs may take.
const OVERRUN_MAX: f64 = 10.0;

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
    is_budget_flexible: bool,
    rejection: Option<String>,
}

impl VerifyOptions {
    /// Makes few more runs than the conclusion needs, and lets the needed ones exceed `budget`.
    pub fn make_budget_flexible(&mut self) {
        self.is_budget_flexible = true;
    }

    /// Makes no run, and concludes nothing, for this `reason`.
    pub fn reject(&mut self, reason: String) {
        self.rejection = Some(reason);
    }
}

impl Default for VerifyOptions {
    fn default() -> VerifyOptions {
        VerifyOptions {
            timings: None,
            budget: Duration::from_secs(120),
            jobs: 2,
            reports: PathBuf::from("reports"),
            known: KnownSources::default(),
            is_budget_flexible: false,
            rejection: None,
        }
    }
}

/// The conclusion of [`verify`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Conclusion {
    /// Every timing passed or had only known failures, the bug's situation arose so often that it
    /// would have appeared with at least 99% probability, and no variation of the plan had it.
    Fixed,
    /// A timing or a variation had the violation, or had any violation if the original one is not recorded.
    NotFixed,
    /// No run had the original bug, but a timing or a check that the plan leaves out had another
    /// violation, or the same one at another place or in another test.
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
    pub rate: Reproduction,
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
    pub(crate) system: SystemName,
    pub(crate) runs: usize,
    /// The number of runs in which the bug's situation arose and the service survived it.
    pub(crate) survived: u64,
    /// The number of variations of the plan that ran.
    pub(crate) variations: u64,
    /// A description of the variation that has the bug.
    nearby: Option<String>,
    /// A description of the plan with further checks that has failed.
    suite: Option<String>,
    /// The description of the cause that the same violation has now, if that is at another place.
    pub(crate) other_cause: Option<String>,
    warnings: BTreeSet<String>,
    /// One result that stands for all timings, and passes only if the bug is fixed.
    pub(crate) result: RunResult,
}

impl Verification {
    /// Returns the reasons to doubt the conclusion.
    pub fn warnings(&self) -> &BTreeSet<String> {
        &self.warnings
    }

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
        let Reproduction { failed, timings } = self.rate;
        write!(f, "{word}  {}: ", self.name)?;
        match self.before.rate {
            _ if self.runs == 0 => write!(f, "no timing ran")?,
            Some(before) => write!(
                f,
                "failed {} of {} timings before, {failed} of {timings} now",
                before.failed, before.timings
            )?,
            None => write!(f, "failed {failed} of {timings} timings now")?,
        }
        if self.nearby.is_some() {
            write!(f, ", but a variation fails")?;
        }
        let note = if self.cancelled { ", interrupted" } else { "" };
        write!(
            f,
            " ({:.1} CPU-seconds{note}) on {}",
            self.cpu_s, self.system
        )?;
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
        if let Some(cause) = &self.other_cause {
            let parts = self.before.place.iter().chain(&self.before.assertion);
            let parts = parts.map(String::as_str).chain(own_test(&self.before));
            let parts = parts.chain(self.before.needs_fault.then_some("needs a fault"));
            let place = single_line(&Vec::from_iter(parts).join(", "));
            write!(
                f,
                "\nold cause   {place}\nnew cause   {}",
                single_line(cause)
            )?;
        }
        if self.known > 0 {
            write!(
                f,
                "\nknown       other, known failures in {}",
                plural(self.known, "timing")
            )?;
        }
        if let Some(about) = &self.nearby {
            write!(f, "\nnearby      {about}")?;
        } else if self.variations > 0 {
            let runs = plural(self.survived as usize, "run");
            let variations = plural(self.variations as usize, "variation");
            write!(f, "\nsituation   arose and was survived in {runs}")?;
            write!(f, "\nnearby      the bug is in none of {variations}")?;
        }
        if let Some(about) = &self.suite {
            write!(f, "\nsuite       {about}")?;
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
/// `path` is a regression, a plan file, a saved run or an exported archive. Of a saved run, it uses the
/// regression that `keep` made, or else the shrunk plan, unless that is a pair or a cut. The plan's `expect` is
/// ignored. Stored samples give only the earlier rate: the conclusion rests on new runs.
///
/// ```no_run
/// use squall_engine::{Error, Systems, verify::{Conclusion, VerifyOptions, verify}};
/// use std::{path::Path, sync::atomic::AtomicBool};
///
/// fn is_fixed(regression: &Path, systems: &Systems) -> Result<bool, Error> {
///     let options = VerifyOptions::default();
///     let cancel = AtomicBool::new(false);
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
    let budget = Budget::start(options.budget, cancel).with_work(systems.work_budget);
    let limit = if options.is_budget_flexible {
        budget.share(OVERRUN_MAX)
    } else {
        budget
    };
    let opened = RunInput::open(path)?;
    let file = match SavedRun::new(&opened.path).regression_path() {
        kept if kept.is_file() => kept,
        _ => observant_plan_path(&opened.path, systems)?,
    };
    let plan = load_plan(&file, systems)?;
    let source = input::read(&file)?;
    let store = Store::open(&file, &source)?;
    let mut before = recorded(&plan, &file, &source, &store)?;
    before.workloads = original_workloads(&opened.path, &before, &plan, systems)?;
    moved::place_of(&before)?;
    let target = Target::of_regression(&before);
    let earlier = Tally::of_rate(before.rate);
    let is_reduced = lacks_observers(&plan, &source);
    let has_bug = |result: &RunResult| has_bug(target.as_ref(), result);
    let known = options.known.load(vec![])?;

    let needed = earlier.attempts_needed().unwrap_or(0).max(before.attempts);
    let least = if !options.is_budget_flexible {
        DEFAULT_TIMINGS
    } else if earlier.is_certain() && plan.resend().is_some() {
        // The variations of a pair or a cut are further timings of its requests.
        0
    } else {
        TIMINGS_IF_FAILING as u64
    };
    let count = options.timings.unwrap_or(needed.max(least));
    let enough = earlier.attempts_needed().unwrap_or(1).min(count);
    let has_survived = |run: &RunResult| {
        let is_excused =
            || !has_bug(run) && run.is_known(&known) && !may_hide(target.as_ref(), run);
        has_situation(&plan, &before, run) && (run.verdict == RunStatus::Valid || is_excused())
    };
    let experiment = Experiment::from(plan.clone());
    // Without a search, only further timings can replace those that lack the situation.
    let most = if options.rejection.is_some() {
        0
    } else if options.timings.is_none() && !may_vary(&plan, target.as_ref()) {
        count.max(DEFAULT_TIMINGS)
    } else {
        count
    };
    let experiments = (0..most).map(|number| experiment.under(Timings::Whole, number));
    let finds_later = !known.is_empty() || target.iter().any(Target::is_narrow);
    let executor = Executor::new(systems, options.jobs, cancel);
    let mut results = Vec::new();
    let mut lab = Lab::new(&executor, on_progress);
    let mut survived = 0;
    let mut warnings = BTreeSet::from_iter(plan.unrecorded_roles_warning());
    let mut recognize = |attempt: &Plan, result: &mut RunResult| {
        if !has_bug(result)
            && let Err(error) = Ledger::default().recognize(&executor, &known, attempt, result)
        {
            warnings.insert(format!("cannot test whether a failure is known: {error}"));
        }
    };
    lab.results(experiments, finds_later, limit, |mut result| {
        recognize(&attempt_plan(&plan, results.len() as u64), &mut result);
        survived += u64::from(has_survived(&result));
        results.push(result);
        let is_new = |result: &RunResult| {
            result.verdict != RunStatus::Valid && !result.is_empty_run() && !result.is_known(&known)
        };
        let evidence = Evidence {
            runs: results.len(),
            survived,
            needed: enough,
            has_bug: results.iter().any(has_bug),
            is_unchanged: earlier.is_certain()
                && Tally::of(results.iter().map(has_bug)).is_certain(),
            has_failure: results
                .iter()
                .any(|result| is_new(result) || result.doubt().is_some()),
        };
        let is_decided = survived >= enough || evidence.has_failure;
        (results.len() as u64 >= count && is_decided)
            || evidence.suffices(options, budget.used_share())
    })?;

    let (excused, failed): (Vec<_>, Vec<_>) = (0..)
        .zip(&results)
        .filter(|(_, run)| run.verdict != RunStatus::Valid && !run.is_empty_run())
        .partition(|(_, run)| !has_bug(run) && run.is_known(&known));
    let mut failures = BTreeMap::new();
    for (_, run) in &failed {
        let name = match &target {
            Some(target) if has_bug(run) => target.violation.to_string(),
            _ => run.new_fingerprint(&known),
        };
        *failures.entry(name).or_default() += 1;
    }
    let example = failed
        .into_iter()
        .min_by_key(|(_, run)| (!has_bug(run), run.verdict != RunStatus::Invalid));
    let tested = results.iter().filter(|run| !run.is_empty_run()).count();
    let hidden = excused
        .iter()
        .filter(|(_, run)| may_hide(target.as_ref(), run));
    let timings = (tested - hidden.count()) as u64;
    // These few runs come first, because the search may use the rest of the budget.
    let suite = if example.is_none() && !results.is_empty() && lab.missing_file.is_none() {
        suite::run(&mut lab, &plan, &before, finds_later, limit, |plan, run| {
            recognize(plan, run);
            has_bug(run) || !run.is_known(&known)
        })?
    } else {
        suite::Outcome::default()
    };
    let needs_search = may_vary(&plan, target.as_ref())
        && (target.is_some() || earlier.failed > 0)
        && example.is_none_or(|(_, run)| run.verdict != RunStatus::Invalid)
        && lab.missing_file.is_none()
        && options.rejection.is_none();
    let mut search = Search {
        lab: &mut lab,
        plan: &plan,
        budget: if example.is_some() { budget } else { limit },
        optional: if options.is_budget_flexible && options.timings.is_none() {
            budget.share(0.0)
        } else {
            budget
        },
        finds_later,
        checker: target.as_ref().map(|target| &*target.violation.checker),
        has_bug: &has_bug,
        has_survived: &has_survived,
    };
    let variations =
        (options.timings).map_or(2 * nearby::ROUND, |timings| timings.max(nearby::ROUND));
    let near = if needs_search {
        search.run(&before, survived, enough, variations)?
    } else {
        Outcome {
            survived,
            ..Outcome::default()
        }
    };
    let failing = (0..).zip(&results);
    let failing = failing
        .filter(|(_, run)| has_bug(run))
        .map(|(number, run)| (attempt_plan(&plan, number), run));
    let failing = failing.chain(
        near.found
            .iter()
            .map(|found| (found.variation.plan.clone(), &found.run)),
    );
    let failing_runs = failing.clone().map(|(_, run)| run);
    let other_check = moved::other_assertion(&before, failing_runs.clone())
        .or_else(|| other_test(&before, failing_runs));
    let other_cause = match other_check {
        Some(check) => Some(check),
        None => {
            let found = match moved::faultless_cause(&mut lab, &before, failing.clone(), limit) {
                Ok(None) => moved::other_cause(&mut lab, &before, failing, limit),
                other => other,
            };
            match found {
                Err(Error::Interrupted) => None,
                other => other?,
            }
        }
    };
    let broken = suite.failed.filter(|_| near.found.is_none());
    // Another test of the regression's command fails with the same fingerprint.
    let is_same_bug =
        |run: &RunResult| has_bug(run) && other_test(&before, [run].into_iter()).is_none();
    let conclusion = match example {
        _ if other_cause.is_some() => Conclusion::FailsDifferently,
        _ if near.found.is_some() => Conclusion::NotFixed,
        _ if broken.iter().any(|failed| is_same_bug(&failed.run)) => Conclusion::NotFixed,
        _ if broken.is_some() => Conclusion::FailsDifferently,
        Some((_, run)) if has_bug(run) => Conclusion::NotFixed,
        Some((_, run)) if run.verdict == RunStatus::Invalid => Conclusion::FailsDifferently,
        Some((_, run)) => Conclusion::Unknown(single_line(run.main_reason())),
        None if results.is_empty() => {
            let reason = options.rejection.as_deref().unwrap_or("no run finished");
            Conclusion::Unknown(reason.to_string())
        }
        None if timings == 0 && tested > 0 => {
            Conclusion::Unknown("a known failure may hide the bug in every timing".to_string())
        }
        None => why_untested(&plan, &before, &[&results[..], &near.longer].concat())
            .or_else(|| is_reduced.then(|| NO_OBSERVERS.to_string()))
            .or_else(|| near.missing_call.clone())
            .or_else(|| rare_situation(near.survived, enough, results.len() + near.longer.len()))
            .or_else(|| weak_evidence(earlier, near.survived))
            .or_else(|| near.undecided.clone())
            .or_else(|| short_search(near.variations).filter(|_| needs_search))
            .or(suite.undecided)
            .map_or(Conclusion::Fixed, Conclusion::Unknown),
    };

    // If the bug's rate was not known, these runs have measured it for the next verification.
    let mut sample = Sample::new(&plan, Timings::Whole, finds_later);
    let mut for_next = before.clone();
    sample.results.extend(results.iter().skip(1).cloned());
    let now = Tally::of(sample.results.iter().map(has_bug));
    if earlier.failed == 0 && now.failed > 0 {
        for_next.rate = now.rate();
        store.save(&plan, None, &sample, systems);
    }
    for_next.place.retain(|_| other_cause.is_none());
    for_next.needs_fault &= other_cause.is_none();
    for_next.assertion.take_if(|_| other_cause.is_some());
    if for_next.evidence.is_none() || other_cause.is_some() {
        for_next.evidence = common(&for_next, &results);
    }
    let mut example = example.map(|(number, run)| (attempt_plan(&plan, number), run));
    let mut nearby = None;
    if let Some(search::FailedVariation { variation, run }) = &near.found {
        // The earlier rate is that of another plan.
        let experiment = Experiment::from(variation.plan.clone());
        let mut tally = Tally::default();
        let others = 1..=count.min(TIMINGS_IF_FAILING as u64);
        let others = others.map(|number| experiment.under(Timings::Whole, number));
        lab.results(others, finds_later, limit, |result| {
            tally.add(has_bug(&result));
            false
        })?;
        for_next.rate = tally.rate();
        example = Some((variation.plan.clone(), run));
        nearby = Some(format!(
            "the bug has moved: the plan fails with {} (other timings: {tally})",
            variation.about
        ));
    }
    let (failing, mut example) = example.unzip();
    let mut failing =
        failing.map(|failing| with_regression(with_reduced(failing, is_reduced), for_next));
    let mut suite = None;
    if let Some(search::FailedVariation { variation, run }) = &broken {
        *failures.entry(run.new_fingerprint(&known)).or_default() += 1;
        suite = Some(format!("the plan fails with {}", variation.about));
        failing = Some(variation.plan.clone());
        example = Some(run);
    }
    let save = |failing| {
        let dir = run_dir(&create_report_dir(&options.reports)?, &plan);
        save_plan(&failing, &dir)
    };
    let saved = failing.map(save).transpose()?;
    let cpu_s = budget.used_s();
    let mut result = overall_result(&plan, example, &conclusion);
    result.kept = saved
        .as_ref()
        .map(|saved| saved.dir().display().to_string());
    result.cpu_s = round_cpu_s(cpu_s);
    result.set_system(&plan.system, plan.system_file());
    Ok(Verification {
        name: plan.name.clone(),
        conclusion,
        rate: Reproduction {
            failed: results.iter().filter(|run| has_bug(run)).count() as u64,
            timings: timings.max(near.survived),
        },
        failures,
        known: excused.len(),
        example: saved,
        before,
        cpu_s,
        cancelled: budget.is_cancelled(),
        system: SystemName::of(&plan, systems)?,
        runs: lab.runs,
        survived: near.survived,
        variations: near.variations,
        nearby,
        suite,
        other_cause,
        warnings: &warnings | &lab.warnings,
        result,
    })
}

/// Returns true if the known failures of `run` may have hidden the bug, or stopped the service first.
fn may_hide(target: Option<&Target>, run: &RunResult) -> bool {
    let is_violated = |checker| run.checkers.get(checker) == Some(&RunStatus::Invalid);
    is_violated("no-panic")
        || is_violated("liveness")
        || !target.is_some_and(|target| run.is_examined(&target.violation.checker))
}

/// Returns the reason why the evidence is weak, if the situation arose in too few of the `runs`.
fn rare_situation(survived: u64, enough: u64, runs: usize) -> Option<String> {
    (survived < enough && survived < runs as u64).then(|| {
        format!(
            "the situation that the bug needs arose in only {survived} of {}, but must arise in \
             {enough}. Raise --budget, or update the plan's faults",
            plural(runs, "run")
        )
    })
}

/// Returns the reason why this number of `variations` does not suffice, if it does not.
fn short_search(variations: u64) -> Option<String> {
    (variations < nearby::ROUND).then(|| {
        format!(
            "only {variations} of {} variations of the plan ran, so the bug may have moved: raise \
             --budget",
            nearby::ROUND
        )
    })
}

/// Returns the reason why `passed` passing timings do not show that a bug with the failure rate
/// `before` is fixed, if they do not.
fn weak_evidence(before: Tally, passed: u64) -> Option<String> {
    if before.failed == 0 {
        let missed = 100.0 * lowest_excluded(passed);
        return Some(format!(
            "no other timing is known to have failed before, and these runs could miss a bug that \
             fails under {missed:.1}% of timings. Measure the rate with `keep` on the code that \
             had the bug"
        ));
    }
    let probability = before.detection(passed);
    (probability < CONFIDENCE).then(|| {
        format!(
            "these runs would detect the bug with only {} probability: raise --count or --budget",
            percent(probability)
        )
    })
}

/// Adds what is known about the bug to a plan, so that it can be verified in turn.
fn with_regression(plan: Plan, regression: Regression) -> Plan {
    let mut scenario = plan.into_written();
    if regression.rate.is_some() || regression.violation.is_some() {
        scenario.regression = Some(regression);
    }
    Plan::try_from(scenario).expect("a `regression` section has no random choices")
}

/// Returns the result that stands for all timings. `example` is the one that did not pass.
fn overall_result(plan: &Plan, example: Option<&RunResult>, conclusion: &Conclusion) -> RunResult {
    let seed = plan.seed.as_deref().unwrap_or_default();
    let mut result = example.cloned().unwrap_or_else(|| {
        let mut passed =
            RunResult::without_verdict(&plan.name, seed, RunStatus::Valid, String::new());
        (passed.findings, passed.fingerprint) = Default::default();
        passed
    });
    // A planted bug that remains is a failure here.
    result.canary = None;
    result.examined = Examined::default();
    if let (None, Conclusion::Unknown(reason)) = (example, conclusion) {
        result.mark_undecided("regression", reason.clone());
    }
    result
}
