//! Saves a failing plan as a regression test. Every sweep runs these tests first.

mod measure;
mod report;

pub use measure::KeptPlan;
pub use report::KeepReport;

use crate::{
    Error, Systems,
    artifacts::{plan_path, smallest_plan_path},
    budget::Budget,
    build_info,
    bundle::RunInput,
    input,
    regression::{self, AttemptProgress, Attempts, confidence::attempts_needed, header},
    scaffold::is_valid_name,
    scenario::{load_plan, without_regression},
    violation::{Target, Violation, saved_target},
};
use measure::{Sample, measure};
use squall_input::atomic;
use squall_judge::EARLY_FAULTS;
use squall_report::Record;
use squall_scenario::{ATTEMPTS_MAX, Expect, Plan, Regression, Scenario, shrink::variations};
use std::{
    fs,
    path::{Path, PathBuf},
    sync::atomic::AtomicBool,
    time::Duration,
};

/// Options for [`keep`].
#[derive(Clone, Debug)]
pub struct KeepOptions {
    /// The regression's name. By default it is the scenario's name and the seed.
    pub name: Option<String>,
    /// The directory in which the regression is saved.
    pub dir: PathBuf,
}

impl Default for KeepOptions {
    fn default() -> KeepOptions {
        KeepOptions {
            name: None,
            dir: PathBuf::from(regression::DIR),
        }
    }
}

/// Options for the measurement in [`keep_measured`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct MeasureOptions {
    /// The CPU time after which no more runs are started.
    pub budget: Duration,
    /// The CPU time that the regression's attempts may take in each sweep.
    pub max_cost: Duration,
    /// The number of parallel runs.
    pub jobs: usize,
    /// If true, the given plan is kept even if a similar one fails under more timings.
    pub exact: bool,
}

impl Default for MeasureOptions {
    fn default() -> MeasureOptions {
        MeasureOptions {
            budget: Duration::from_secs(120),
            max_cost: Duration::from_secs(60),
            jobs: 2,
            exact: false,
        }
    }
}

/// Saves the plan at `path` as a regression test, and returns the new file's path.
///
/// `path` is a plan file, a saved run or an exported archive. The shrunk plan is used if there is
/// one. If the plan enables a planted bug, the test expects that failure. Otherwise the test expects
/// valid runs, and so fails until the real bug is fixed. This is [`keep_measured`] with the default
/// [`MeasureOptions`].
///
/// ```no_run
/// use squall_engine::{Error, Systems, keep::{KeepOptions, keep}};
/// use std::path::{Path, PathBuf};
///
/// fn add_regression(saved_run: &Path, systems: &Systems) -> Result<PathBuf, Error> {
///     let name = Some("stale-read".to_string());
///     keep(saved_run, &KeepOptions { name, ..Default::default() }, systems)
/// }
/// ```
pub fn keep(path: &Path, options: &KeepOptions, systems: &Systems) -> Result<PathBuf, Error> {
    let (limits, cancel) = (MeasureOptions::default(), AtomicBool::new(false));
    Ok(keep_measured(path, options, &limits, systems, &cancel, &|_| {})?.path)
}

/// Like [`keep`], and returns the measurement of how often the plan fails under other timings.
///
/// The regression gets enough attempts to detect its bug with 99% probability, if `limits` allow.
/// If `cancel` is set, it is saved with the measurement so far. Fails with [`Error::DoesNotFail`]
/// if none of the plan's first timings has a violation.
pub fn keep_measured(
    path: &Path,
    options: &KeepOptions,
    limits: &MeasureOptions,
    systems: &Systems,
    cancel: &AtomicBool,
    on_progress: &(dyn Fn(AttemptProgress) + Sync),
) -> Result<KeepReport, Error> {
    let budget = Budget::start(limits.budget, cancel);
    let opened = RunInput::open(path)?;
    let file = smallest_plan_path(&opened.path)?;
    let (plan, source) = (load_plan(&file, systems)?, input::read(&file)?);
    let (name, out) = destination(&plan, options)?;

    let mut attempts = Attempts::new(systems, limits.jobs, on_progress);
    let recorded = header::recorded(&plan, &source);
    let saved = saved_target(&file)?
        .or_else(|| Target::of_regression(&recorded).filter(|_| !recorded.except.is_empty()));
    attempts.job.finds_later_violations = saved.iter().any(|target| !target.is_plain());
    let plan = without_regression(plan);
    let found = first_failure(&plan, &recorded, saved.as_ref(), &mut attempts, budget)?;
    let Some((plan, first, target)) = found else {
        let (name, operation) = (opened.display_name(&file), "keep");
        return Err(Error::DoesNotFail { name, operation });
    };
    let mut alternatives = Vec::new();
    if !limits.exact {
        let original = plan_path(&opened.path);
        if original != file && original.exists() {
            let original = load_plan(&original, systems)?;
            alternatives.push(Sample::new(original, KeptPlan::Original, &target));
        }
        let sample = |plan| Sample::new(plan, KeptPlan::Variation, &target);
        alternatives.extend(variations(&plan).into_iter().map(sample));
    }
    let mut given = Sample::new(plan, KeptPlan::Given, &target);
    let better = measure(&mut given, alternatives, &mut attempts, budget)?;
    let kept = better.as_ref().unwrap_or(&given);

    let own_run = better.is_none().then_some(&first);
    let runs: Vec<&Record> = kept.records.iter().chain(own_run).collect();
    let attempt_cpu_s = runs.iter().map(|run| run.cpu_s).sum::<f64>() / runs.len() as f64;
    let (failing, others): (Vec<_>, Vec<_>) = runs.into_iter().partition(|run| kept.fails(run));
    let violation = target.violation.to_string();
    // A failure that is too rare to measure gets all the attempts that are affordable.
    let needed = match kept.rate() {
        (_, 0) => header::DEFAULT_ATTEMPTS,
        rate => attempts_needed(rate).unwrap_or(ATTEMPTS_MAX),
    };
    let affordable = (limits.max_cost.as_secs_f64() / attempt_cpu_s) as u64;
    let mut regression = Regression::new(needed.max(header::ATTEMPTS_MIN).min(affordable.max(1)));
    regression.violation = Some(violation.clone());
    regression.except.clone_from(&target.known_witnesses);
    regression.cause.clone_from(&target.cause);
    regression.faults = common_faults(&kept.plan, &failing);
    regression.after_startup = regression.faults.is_some()
        && failing
            .iter()
            .all(|run| !run.events.contains_key(EARLY_FAULTS));
    regression.rate = Some(kept.rate()).filter(|(_, timings)| *timings > 0);

    let mut scenario = kept.plan.clone().into_scenario();
    scenario.expect = expectation(&scenario, &violation);
    (scenario.name, scenario.regression) = (name, Some(regression.clone()));
    let text = comments(&source, kept) + &scenario.to_yaml_text();
    fs::create_dir_all(&options.dir).map_err(Error::io(&options.dir))?;
    atomic::create(&out, text).map_err(Error::io(&out))?;
    Ok(KeepReport {
        path: out,
        regression,
        origin: kept.origin,
        given_rate: given.rate(),
        other_failures: others
            .iter()
            .filter_map(|r| r.fingerprint.clone())
            .collect(),
        attempt_cpu_s,
        runs: attempts.runs,
        cpu_s: budget.used_s(),
        cancelled: budget.is_cancelled(),
    })
}

/// Returns the regression's name and path. Fails if the name is invalid or taken.
fn destination(plan: &Plan, options: &KeepOptions) -> Result<(String, PathBuf), Error> {
    let default_name = || format!("{}-{}", plan.name, plan.seed.as_deref().unwrap_or("plan"));
    let name = options.name.clone().unwrap_or_else(default_name);
    if !is_valid_name(&name) {
        return Err(Error::InvalidName { name });
    }
    let path = options.dir.join(format!("{name}.yaml"));
    if path.exists() {
        return Err(Error::RegressionExists { path });
    }
    Ok((name, path))
}

/// Returns the plan, the record and the violation of the first attempt that fails. That is the
/// plan's own timing, unless the code has changed since the plan was saved.
fn first_failure(
    plan: &Plan,
    recorded: &Regression,
    saved: Option<&Target>,
    attempts: &mut Attempts<'_>,
    budget: Budget<'_>,
) -> Result<Option<(Plan, Record, Target)>, Error> {
    for number in (0..recorded.attempts).take_while(|number| *number == 0 || !budget.is_spent()) {
        let plan = regression::attempt_plan(plan, number);
        let Some(record) = attempts.run(std::slice::from_ref(&plan), budget)?.pop() else {
            break;
        };
        if let Some(aborted) = crate::Aborted::from_record(&record) {
            return Err(Error::Aborted(aborted));
        }
        let fingerprint = record.fingerprint.as_deref().unwrap_or_default();
        let main = record.broken.keys().max_by_key(|violation| {
            (
                recorded.violation.as_ref() == Some(violation),
                violation.split('/').next() == plan.expect.checker(),
                fingerprint.starts_with(*violation),
            )
        });
        // Another timing may expose an unrelated bug.
        let is_wanted = |v: &&String| number == 0 || recorded.violation.iter().all(|r| r == *v);
        let target = saved.cloned().or_else(|| {
            let (checker, kind) = main.filter(is_wanted)?.split_once('/')?;
            let (checker, kind) = (checker.into(), kind.into());
            let mut target = Target::from(Violation { checker, kind });
            target.narrow_to_cause(record.reasons.get(&target.violation.checker)?);
            Some(target)
        });
        if let Some(target) = target.filter(|target| target.is_in(&record)) {
            return Ok(Some((plan, record, target)));
        }
    }
    if budget.is_cancelled() {
        return Err(Error::Interrupted);
    }
    Ok(None)
}

/// Returns the ids of the faults that took effect in all `failing` runs, if the plan has faults.
fn common_faults(plan: &Plan, failing: &[&Record]) -> Option<Vec<String>> {
    let ids = plan.planned_faults().iter().map(|f| f.id.to_string());
    let common = ids.filter(|id| failing.iter().all(|run| run.named.contains_key(id)));
    (!plan.faults.is_empty()).then(|| common.collect())
}

/// Returns what the regression expects: a planted bug must be found, and a real one must be gone.
fn expectation(plan: &Scenario, violation: &str) -> Expect {
    match violation.split_once('/') {
        Some((checker, _)) if !plan.bugs.is_empty() => Expect::Violation {
            checker: checker.to_string(),
            within_seeds: 1,
        },
        _ => Expect::Valid,
    }
}

/// Returns the comments of `source` that still apply to the kept plan, and one about its origin.
fn comments(source: &str, kept: &Sample<'_>) -> String {
    let applies =
        |line: &&str| kept.origin != KeptPlan::Original && !line.starts_with(header::RATE);
    let earlier = header::comments(source).filter(applies);
    format!(
        "{}{}{}`, seed {}, found at commit {}.\n",
        earlier.map(|line| format!("{line}\n")).collect::<String>(),
        header::KEPT,
        kept.plan.name,
        kept.plan.seed.as_deref().unwrap_or_default(),
        build_info::current().commit
    )
}
