//! Saves a failing plan as a regression test. Every sweep runs these tests first.

mod anchors;
mod measure;
mod report;

pub use measure::KeptPlan;
pub use report::KeepReport;

use crate::{
    Error, Systems,
    artifacts::{SavedRun, plan_path},
    build_info,
    bundle::RunInput,
    diagnose::{
        cause::{is_enabled, passes_without_faults},
        reduce,
    },
    guard::regression::{self, evidence, header, nearby, survey::Survey},
    input,
    lab::{
        budget::Budget,
        executor::Executor,
        experiment::{AttemptProgress, Experiment, Lab, Sample, Store, SystemName, Timings},
    },
    line::single_line,
    scaffold::is_valid_name,
    scenario::{load_plan, without_regression},
    violation::{Target, saved_target},
};
use measure::{Candidate, Measurement};
use squall_history::Event;
use squall_input::atomic;
use squall_judge::EARLY_FAULTS;
use squall_report::{Cause, RunResult};
use squall_scenario::{
    ATTEMPTS_MAX, Expect, Plan, Regression, Spec,
    shrink::{variations, with_faults},
};
use std::{
    fs,
    path::{Path, PathBuf},
    sync::atomic::AtomicBool,
    time::Duration,
};

/// The share of the budget after which the plan is not reduced further.
const REDUCTION_SHARE: f64 = 0.4;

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
    /// If true, the given plan is kept with its fixed times, even if a similar one fails under
    /// more timings.
    pub exact: bool,
    /// The work that those attempts may do in each sweep.
    pub max_work: Option<u64>,
}

impl Default for MeasureOptions {
    fn default() -> MeasureOptions {
        MeasureOptions {
            budget: Duration::from_secs(120),
            max_cost: Duration::from_secs(60),
            jobs: 2,
            exact: false,
            max_work: None,
        }
    }
}

/// Saves the plan at `path` as a regression test, and returns the new file's path.
///
/// `path` is a plan file, a saved run or an exported archive. The shrunk plan is used if there is
/// one, except for a pair or a cut. If the plan enables a planted bug, the test expects that failure. Otherwise the test expects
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
    let limits = MeasureOptions::default();
    let cancel = AtomicBool::new(false);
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
    let budget = Budget::start(limits.budget, cancel).with_work(systems.work_budget);
    let opened = RunInput::open(path)?;
    let file = regression::observant_plan_path(&opened.path, systems)?;
    let plan = load_plan(&file, systems)?;
    let source = input::read(&file)?;
    if regression::lacks_observers(&plan, &source) {
        return Err(Error::invalid_file(&file, regression::NO_OBSERVERS));
    }
    let Destination { name, path: out } = destination(&plan, options)?;

    let store = Store::open(&file, &source)?;
    let recorded = regression::recorded(&plan, &file, &source, &store)?;
    let saved = saved_target(&file)?
        .or_else(|| Target::of_regression(&recorded).filter(|_| !recorded.except.is_empty()));
    let finds_later = saved.iter().any(|target| !target.is_plain());

    let executor = Executor::new(systems, limits.jobs, cancel);
    let stored = without_regression(plan);
    let mut lab = Lab::new(&executor, on_progress);
    let own = lab.run_own(&stored, finds_later)?;
    let choose = |number: u64, result: &RunResult| {
        let target = saved
            .clone()
            .or_else(|| main_target(&stored, &recorded, result));
        Some((
            number,
            target.filter(|target| target.is_in(result))?,
            result.clone(),
        ))
    };
    // The plan's own timing fails, unless the code has changed since the plan was saved.
    let mut found = choose(0, &own.result);
    let mut number = 0;
    let experiment = Experiment::from(stored.clone());
    if found.is_none() {
        let others = (1..recorded.attempts).map(|timing| experiment.under(Timings::Whole, timing));
        lab.results(others, finds_later, budget, |result| {
            number += 1;
            found = choose(number, &result);
            found.is_some()
        })?;
    }
    // If no timing has the recorded violation any more, the plan's own is kept.
    let any = Regression::new(1);
    let own_target = main_target(&stored, &any, &own.result).filter(|_| saved.is_none());
    let found = found.or_else(|| Some((0, own_target?, own.result.clone())));
    let Some((number, target, first)) = found else {
        let name = opened.display_name(&file);
        let operation = "keep";
        return Err(match lab.missing_file {
            _ if budget.is_cancelled() => Error::Interrupted,
            Some(aborted) => Error::Aborted(aborted),
            None => Error::DoesNotFail { name, operation },
        });
    };

    let candidate = |plan: Plan, origin| Candidate {
        sample: Sample::new(&plan, Timings::Whole, finds_later),
        plan,
        origin,
    };
    let mut given = candidate(
        experiment.under(Timings::Whole, number).plan,
        KeptPlan::Given,
    );
    let reused = store.resume(&stored, &own, &mut given.sample, systems);
    let may_vary = regression::may_vary(&stored, Some(&target));
    // The periods of `never` would not move with the faults.
    let may_edit = !limits.exact && may_vary && stored.never.is_empty();
    let is_small = stored.runs_test() || header::is_reduced(&source);
    let run = SavedRun::of_plan(&file);
    // Any request of a pair or a cut may be the one that exposes a wrong fix.
    let needs_reduction =
        may_edit && stored.resend().is_none() && (!is_small || anchors::needs_losses(&stored));
    let reduce = || {
        reduce::reduce(
            &mut lab,
            &given.plan,
            run.as_ref(),
            &target,
            budget.share(REDUCTION_SHARE),
        )
    };
    let reduced = match needs_reduction.then(reduce).transpose() {
        Err(Error::Interrupted) => None,
        other => other?.flatten(),
    };
    let lost = reduced
        .as_ref()
        .map_or(vec![], |reduced| reduced.cause.lost.clone());
    let smaller = reduced.as_ref().map(|reduced| reduced.plan.clone());
    let smaller = smaller.filter(|plan| !is_small && !is_same_load(plan, &given.plan));
    let mut better = smaller.map(|plan| candidate(plan, KeptPlan::Reduced));
    let cause = reduced
        .or_else(|| reduce::confirmed(&given.plan, run.as_ref()?, &target, systems))
        .map(|reduced| reduced.cause);
    let harmless = cause.as_ref().map_or(&[][..], |cause| &cause.harmless);
    let needs_fault = needs_fault(&mut lab, &given.plan, &target, cause.as_ref(), budget)?;
    let mut alternatives = Vec::new();
    let shrunk = is_small.then(|| fault_ids(&stored));
    if !limits.exact {
        let original = plan_path(&opened.path);
        if original != file && original.exists() {
            let plan = load_plan(&original, systems)?;
            alternatives.push(candidate(
                without_faults(&plan, harmless),
                KeptPlan::Original,
            ));
        }
        if better.is_some() {
            alternatives.push(candidate(
                without_faults(&given.plan, harmless),
                KeptPlan::Given,
            ));
        }
        let changed = variations(&better.as_ref().unwrap_or(&given).plan).into_iter();
        alternatives.extend(changed.map(|plan| candidate(plan, KeptPlan::Variation)));
    }
    let mut measurement = Measurement {
        lab: &mut lab,
        target: &target,
        budget,
    };

    let reused = if better.is_some() { 0 } else { reused };
    let start = better.as_mut().unwrap_or(&mut given);
    let measure::Aimed {
        better: aimed,
        timed,
    } = measurement.aim(start, alternatives, may_edit.then_some(&lost))?;
    let given_rate = start.sample.tally(&target).rate().unwrap_or_default();
    // A replacement must have failed under at least one other timing.
    let better = aimed
        .or(better)
        .filter(|candidate| candidate.sample.tally(&target).failed > 0);
    store.save(&stored, Some(&own), &given.sample, systems);

    let kept = better.as_ref().unwrap_or(&given);
    let own_run = better.is_none().then_some(&first);
    let runs: Vec<&RunResult> = kept.sample.results.iter().chain(own_run).collect();
    let attempt_cpu_s = runs.iter().map(|run| run.cpu_s).sum::<f64>() / runs.len() as f64;
    let attempt_work = runs.iter().map(|run| run.cost()).sum::<u64>() / runs.len().max(1) as u64;
    let (failing, others): (Vec<_>, Vec<_>) = runs.into_iter().partition(|run| target.is_in(run));
    let by_work = limits
        .max_work
        .map_or(u64::MAX, |max_work| max_work / attempt_work.max(1));
    let affordable = by_work.min((limits.max_cost.as_secs_f64() / attempt_cpu_s) as u64);
    let mut regression = settings(kept, &target, &failing, affordable);
    let sufficient = cause
        .as_ref()
        .map(sufficient_faults)
        .into_iter()
        .chain(shrunk);
    require_only_needed(&mut regression, &fault_ids(&kept.plan), sufficient);
    let place = cause
        .iter()
        .flat_map(|cause| &cause.signature.place)
        .filter(|part| part.is_testable());
    regression.place = place.map(ToString::to_string).collect();
    regression.needs_fault = needs_fault;
    regression.workloads =
        regression::original_workloads(&opened.path, &recorded, &kept.plan, systems)?;
    if may_vary && timed.profile().binary.is_some() && !timed.runs_test() && !budget.is_cancelled()
    {
        // Without faults, the calls depend only on the amount of work.
        let survey = with_faults(&timed, |_| false).and_then(|calm| Survey::of(&calm, &mut lab));
        regression.calls = survey.map_or(vec![], |survey| survey.rare_calls());
    }

    // A wrong fix may show only in a later part of the exam.
    let last = kept.plan.exam().last().copied();
    let original = load_plan(&plan_path(&opened.path), systems).unwrap_or_else(|_| stored.clone());
    let later = original
        .exam()
        .into_iter()
        .filter(|part| Some(*part) > last);
    let examined = kept
        .plan
        .with_exam(kept.plan.exam().into_iter().chain(later).collect());
    let mut scenario = regression::with_reduced(examined, false).into_written();
    scenario.expect = expectation(&scenario, &target);
    // The goals were written for all seeds of the scenario, and for all of its faults.
    let is_reached = |event: &Event| {
        failing
            .iter()
            .all(|run| run.events.contains_key(event.name()))
    };
    scenario.sometimes.retain(is_reached);
    scenario.name = name;
    scenario.regression = Some(regression.clone());
    let text = comments(&source, kept) + &scenario.to_yaml_text();
    fs::create_dir_all(&options.dir).map_err(Error::io(&options.dir))?;
    atomic::create(&out, &text).map_err(Error::io(&out))?;
    if let Some(saved) = SavedRun::of_plan(&file) {
        // Without this copy, `verify` tests the run's own plan.
        _ = atomic::write(&saved.regression_path(), text);
    }
    let ids = anchors::groups(&timed)
        .concat()
        .into_iter()
        .map(|fault| &timed.planned_faults()[fault.index].id);
    let triggers =
        Vec::from_iter(ids.filter_map(|id| regression::describe_trigger(&kept.plan, id)));
    // The regression does not distinguish the symptoms of one violation.
    let recorded = Target::of_regression(&regression);
    let others = others
        .iter()
        .filter(|run| !recorded.iter().any(|target| target.is_in(run)));
    let fingerprints = others.filter_map(|run| run.fingerprint.as_deref());
    let variations =
        regression::variations(&kept.plan, &regression).map_or(0, |varied| varied.count);
    Ok(KeepReport {
        path: out,
        regression,
        origin: kept.origin,
        given_rate,
        other_failures: fingerprints.map(single_line).collect(),
        attempt_cpu_s,
        runs: lab.runs,
        cpu_s: budget.used_s(),
        cancelled: budget.is_cancelled(),
        system: SystemName::of(&stored, systems)?,
        reused,
        triggers,
        variations,
        warnings: lab.warnings,
    })
}

/// Returns whether the failure of a program needs a fault, unless the place of its `cause` says so. Many
/// lines of a test can fail under one name, and `verify` distinguishes them by that.
fn needs_fault(
    lab: &mut Lab<'_>,
    plan: &Plan,
    target: &Target,
    cause: Option<&Cause>,
    budget: Budget<'_>,
) -> Result<bool, Error> {
    let mut place = cause.iter().flat_map(|cause| &cause.signature.place);
    let is_implied = place.any(|part| part.is_testable() && part.class().is_some());
    if target.cause.is_none() || is_implied || !is_enabled() {
        return Ok(false);
    }
    match passes_without_faults(lab, plan, target, budget) {
        Err(Error::Interrupted) => Ok(false),
        other => other,
    }
}

/// Returns `plan` without the faults that have these `ids`, unless others refer to them.
fn without_faults(plan: &Plan, ids: &[String]) -> Plan {
    let is_kept = |index: usize| !ids.contains(&plan.planned_faults()[index].id);
    with_faults(plan, is_kept).unwrap_or_else(|| plan.clone())
}

fn fault_ids(plan: &Plan) -> Vec<String> {
    Vec::from_iter(plan.planned_faults().iter().map(|fault| fault.id.clone()))
}

/// Returns the ids of the faults that were left when the search for `cause` ended.
fn sufficient_faults(cause: &Cause) -> Vec<String> {
    let needed = cause.faults.iter().map(|fault| &fault.id);
    needed.chain(&cause.untested).cloned().collect()
}

/// Stops requiring the faults that the failure does not need. `kept` has the ids of the plan's faults,
/// and each item of `sufficient` those of another plan with the same failure.
///
/// Only an item within `kept` counts, because another set of faults may cause the failure too.
fn require_only_needed(
    regression: &mut Regression,
    kept: &[String],
    sufficient: impl Iterator<Item = Vec<String>>,
) {
    let subsets = sufficient.filter(|ids| ids.iter().all(|id| kept.contains(id)));
    if let (Some(required), Some(needed)) = (&mut regression.faults, subsets.min_by_key(Vec::len)) {
        // The other ids are those of waits, which no experiment has removed.
        required.retain(|id| needed.contains(id) || !(kept.contains(id) || needed.is_empty()));
        regression.after_startup &= !needed.is_empty();
    }
}

/// Returns whether two plans have the same faults and work.
fn is_same_load(a: &Plan, b: &Plan) -> bool {
    (&a.faults, &a.workloads, a.duration, a.warm_up_key())
        == (&b.faults, &b.workloads, b.duration, b.warm_up_key())
}

struct Destination {
    name: String,
    path: PathBuf,
}

/// Returns the regression's name and path. Fails if the name is invalid or taken.
fn destination(plan: &Plan, options: &KeepOptions) -> Result<Destination, Error> {
    let default_name = || format!("{}-{}", plan.name, plan.seed.as_deref().unwrap_or("plan"));
    let name = options.name.clone().unwrap_or_else(default_name);
    if !is_valid_name(&name) {
        return Err(Error::InvalidName { name });
    }
    let path = options.dir.join(format!("{name}.yaml"));
    if path.exists() {
        return Err(Error::RegressionExists { path });
    }
    Ok(Destination { name, path })
}

/// Returns the violation to keep, given the result of an attempt.
fn main_target(plan: &Plan, recorded: &Regression, result: &RunResult) -> Option<Target> {
    let is_recorded = |violation: String| recorded.violation == Some(violation);
    // The first finding is the run's main one.
    let main = result.violations().min_by_key(|finding| {
        (
            !is_recorded(finding.violation()),
            plan.expect.checker() != Some(&finding.checker),
        )
    })?;
    // Another timing may expose an unrelated bug.
    let is_wanted = recorded.violation.is_none() || is_recorded(main.violation());
    is_wanted.then(|| Target::of_finding(main))
}

/// Returns the `regression` section of `kept`, given its `failing` runs and the number of attempts
/// that a sweep can afford.
fn settings(
    kept: &Candidate,
    target: &Target,
    failing: &[&RunResult],
    affordable: u64,
) -> Regression {
    let tally = kept.sample.tally(target);
    // A failure that is too rare to measure gets all the attempts that are affordable.
    let needed = match tally.total {
        0 => header::DEFAULT_ATTEMPTS,
        _ => tally.attempts_needed().unwrap_or(ATTEMPTS_MAX),
    };
    let mut regression = Regression::new(needed.max(header::ATTEMPTS_MIN).min(affordable.max(1)));
    target.describe_in(&mut regression);
    regression.rate = tally.rate();
    regression.evidence = evidence::common(&regression, failing.iter().copied());
    let conditions = failing
        .iter()
        .map(|run| target.finding_in(run)?.assertion.as_ref());
    let mut conditions = Vec::from_iter(conditions);
    conditions.dedup();
    regression.assertion = conditions
        .pop()
        .flatten()
        .filter(|_| conditions.is_empty())
        .cloned();
    let variations = affordable.saturating_sub(regression.attempts) / nearby::COST;
    let is_default = variations >= regression::VARIATIONS && kept.plan.resend().is_none();
    regression.variations = (!is_default).then_some(variations.min(regression::VARIATIONS));
    if !kept.plan.faults.is_empty() {
        let waits = kept.plan.wait_ids().into_iter().map(String::from);
        let ids = fault_ids(&kept.plan).into_iter().chain(waits);
        let has_occurred = |run, id: &str| regression::has_occurred(&kept.plan, run, id);
        let common = ids.filter(|id| failing.iter().all(|run| has_occurred(run, id)));
        regression.faults = Some(common.collect());
        regression.after_startup = failing
            .iter()
            .all(|run| !run.events.contains_key(EARLY_FAULTS));
    }
    regression
}

/// Returns what the regression expects: a planted bug must be found, and a real one must be gone.
fn expectation(plan: &Spec, target: &Target) -> Expect {
    if plan.bugs.is_empty() {
        Expect::Valid
    } else {
        Expect::Violation {
            checker: target.violation.checker.clone(),
            within_seeds: 1,
        }
    }
}

/// Returns the comments of `source` that still apply to the kept plan, and one about its origin.
fn comments(source: &str, kept: &Candidate) -> String {
    let applies =
        |line: &&str| kept.origin != KeptPlan::Original && !line.starts_with(header::RATE);
    let earlier = header::comments(source).filter(applies);
    format!(
        "{}{}{}`, seed {}, found with Squall at commit {}.\n",
        earlier.map(|line| format!("{line}\n")).collect::<String>(),
        header::KEPT,
        kept.plan.name,
        kept.plan.seed.as_deref().unwrap_or_default(),
        build_info::current().commit
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_sufficient_subset_of_the_faults_is_required() {
        let ids = |text: &str| Vec::from_iter(text.split_whitespace().map(String::from));
        for (sufficient, required) in [
            (&[][..], "a b"),
            (&["b"], "b"),
            (&["a b", ""], ""),
            // The plan relies on other faults than the cause does.
            (&["c"], "a b"),
            (&["c", "a"], "a"),
        ] {
            let mut regression = Regression::new(1);
            regression.faults = Some(ids("a b"));
            regression.after_startup = true;
            require_only_needed(
                &mut regression,
                &ids("a b"),
                sufficient.iter().map(|names| ids(names)),
            );
            assert_eq!(regression.faults, Some(ids(required)), "{sufficient:?}");
            assert_eq!(regression.after_startup, !required.is_empty());
        }
    }
}
