//! Runs the checks that a regression's plan leaves out, because a fix may have broken one of them.
//!
//! These are the workloads from before the plan was reduced, the commands that its seed does
//! not choose, and the tests that a pair or a cut interrupts.

use super::search::{FailedVariation, is_decided};
use crate::{
    Error, Systems,
    guard::regression::nearby::{Variation, validated},
    lab::{
        budget::Budget,
        experiment::{Experiment, Lab, Timings},
    },
    line::single_line,
};
use squall_report::{RunResult, RunStatus};
use squall_scenario::{Plan, Regression, WrittenPlan};
use std::{collections::BTreeSet, time::Duration};

/// The number of timings with the original workloads.
const WORKLOAD_TIMINGS: u64 = 3;

/// The shortest time for which those run. A reduced plan may end before they have done anything.
const WORKLOAD_TIME_MIN: Duration = Duration::from_secs(3);

/// The number of seeds among which each command is looked for.
const COMMAND_SEEDS: u64 = 4096;

/// The result of the other checks.
#[derive(Default)]
pub(super) struct Outcome {
    /// The first run with a violation that is not excused.
    pub(super) failed: Option<FailedVariation>,
    /// The reason why some check has no verdict.
    pub(super) undecided: Option<String>,
}

/// A plan with further checks, which its system may not support.
struct Change {
    written: WrittenPlan,
    /// The difference, as words that follow "with".
    about: String,
}

/// Runs the checks that `plan` leaves out, until one has a violation for which `counts` returns true.
pub(super) fn run(
    lab: &mut Lab<'_>,
    plan: &Plan,
    regression: &Regression,
    finds_later: bool,
    budget: Budget<'_>,
    mut counts: impl FnMut(&Plan, &mut RunResult) -> bool,
) -> Result<Outcome, Error> {
    let mut outcome = Outcome::default();
    let mut plans = Vec::new();
    for Change { written, about } in changes(plan, regression) {
        match runnable(written, lab.executor.systems()) {
            Some(plan) => plans.push(Variation { plan, about }),
            None => {
                outcome.undecided = Some(format!(
                    "the plan cannot run with {about}. Update it, or `regression.workloads`"
                ));
            }
        }
    }
    let experiments = plans.iter();
    let experiments = experiments.map(|variation| Experiment::from(variation.plan.clone()));
    let mut rest = plans.iter();
    lab.results(experiments, finds_later, budget, |mut run| {
        let variation = rest.next().expect("each result has a plan").clone();
        if run.verdict == RunStatus::Invalid && counts(&variation.plan, &mut run) {
            outcome.failed = Some(FailedVariation { variation, run });
        } else if !is_decided(&run, None) {
            let about = variation.about;
            let reason = single_line(run.main_reason());
            let reason = format!("the plan has no verdict with {about}: {reason}");
            outcome.undecided.get_or_insert(reason);
        }
        outcome.failed.is_some()
    })?;
    if let Some(next) = rest.next() {
        let reason = format!("the plan did not run with {}. Raise --budget", next.about);
        outcome.undecided.get_or_insert(reason);
    }
    Ok(outcome)
}

/// Returns the plans that have the checks which `plan` lacks.
fn changes(plan: &Plan, regression: &Regression) -> Vec<Change> {
    let under = |number| {
        let experiment = Experiment::from(plan.clone()).under(Timings::Whole, number);
        let mut written = experiment.plan.into_written();
        written.regression = None;
        // These limits suit only the plan's own work.
        written.never.clear();
        written.available = None;
        written
    };
    let mut changes = Vec::new();
    let mut base = under(0);
    if plan.resend().is_some() {
        base = base.with_only_tests();
        changes.push(Change {
            written: base.clone(),
            about: "only its tests".to_string(),
        });
    } else if !regression.workloads.is_empty() {
        for mut written in (0..WORKLOAD_TIMINGS).map(under) {
            written.workloads.clone_from(&regression.workloads);
            written.duration = written.duration.max(WORKLOAD_TIME_MIN);
            changes.push(Change {
                written,
                about: "its original workloads".to_string(),
            });
        }
        base = changes[0].written.clone();
    }
    changes.extend(other_commands(base));
    changes
}

/// Returns copies of `plan` that together run the commands which its own seed does not choose.
fn other_commands(mut plan: WrittenPlan) -> Vec<Change> {
    let possible = plan.possible_commands().into_iter();
    let mut missing = BTreeSet::from_iter(possible.map(|command| command.name.clone()));
    for command in plan.chosen_commands() {
        missing.remove(&command.name);
    }
    let mut changes = Vec::new();
    for seed in 0..COMMAND_SEEDS {
        if missing.is_empty() {
            break;
        }
        plan.set_command_seed(seed);
        let names = plan.chosen_commands().into_iter();
        let names = names.map(|command| command.name.as_str());
        let added = Vec::from_iter(names.filter(|name| missing.remove(*name)));
        if !added.is_empty() {
            changes.push(Change {
                written: plan.clone(),
                about: format!("`{}`", added.join("`, `")),
            });
        }
    }
    changes
}

/// Returns the plan if its system supports it. Only the parser knows that.
fn runnable(written: WrittenPlan, systems: &Systems) -> Option<Plan> {
    validated(written).filter(|plan| systems.parse_plan(&plan.to_yaml_text()).is_ok())
}
