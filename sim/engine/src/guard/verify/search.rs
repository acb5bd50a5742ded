//! Looks for a bug near its plan, once the plan's own timings have passed.

mod requests;

use crate::{
    Error,
    guard::regression::{
        nearby::{self, Variation},
        survey::Survey,
    },
    lab::{
        budget::Budget,
        experiment::{Experiment, Lab},
    },
    line::single_line,
    plural::plural,
};
use squall_history::IncidentKind;
use squall_report::{RunResult, RunStatus};
use squall_scenario::{Plan, RareCall, Regression, shrink::with_faults};
use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet, VecDeque},
    ops::Range,
};

/// The multiples of a plan's work in which its situation may arise.
const FACTORS: [u64; 5] = [1, 2, 4, 8, 16];

/// The number of runs in a row without the situation after which more work is tried.
const MISSES_MAX: u64 = 4;

/// The number of further variations of a kind whose runs have had no verdict.
const RETRIES: u64 = 2;

/// The fewest variations that must test something.
const TESTED_MIN: u64 = nearby::ROUND / 4;

/// The kinds of variation that have run. One that could not show the bug does not replace another.
#[derive(Default)]
struct Kinds {
    decided: BTreeSet<u64>,
    /// The reason for each of the other kinds.
    undecided: BTreeMap<u64, String>,
}

impl Kinds {
    /// Notes the result of the variation `index`, and returns whether `checker` reached a verdict.
    fn add(&mut self, index: u64, result: &RunResult, checker: Option<&str>) -> bool {
        let is_decided = is_decided(result, checker);
        let kind = index % nearby::ROUND;
        if is_decided {
            self.decided.insert(kind);
            self.undecided.remove(&kind);
        } else if !self.decided.contains(&kind) {
            self.undecided
                .insert(kind, single_line(result.main_reason()));
        }
        is_decided
    }
}

/// Returns whether a run has tested nothing, or else `checker` has reached a verdict.
pub(super) fn is_decided(result: &RunResult, checker: Option<&str>) -> bool {
    let is_unknown = |name: &str| result.checkers.get(name) == Some(&RunStatus::Unknown);
    result.verdict <= RunStatus::Invalid
        && !is_unknown(IncidentKind::Aborted.name())
        && !is_unknown("history")
        && result.doubt().is_none()
        && (result.is_empty_run() || !checker.is_some_and(is_unknown))
}

/// The search for one bug, and its results so far.
pub(super) struct Search<'a, 'l> {
    pub(super) lab: &'a mut Lab<'l>,
    pub(super) plan: &'a Plan,
    pub(super) budget: Budget<'a>,
    /// The part of `budget` after which only the variations that the conclusion needs are run.
    pub(super) optional: Budget<'a>,
    pub(super) finds_later: bool,
    /// The checker that reported the bug, if that is known.
    pub(super) checker: Option<&'a str>,
    pub(super) has_bug: &'a dyn Fn(&RunResult) -> bool,
    /// Returns true if the bug's situation arose in a run, and the service survived it.
    pub(super) has_survived: &'a dyn Fn(&RunResult) -> bool,
}

/// A variation whose run has failed.
pub(super) struct FailedVariation {
    pub(super) variation: Variation,
    pub(super) run: RunResult,
}

/// The result of a [`Search`].
#[derive(Default)]
pub(super) struct Outcome {
    /// The number of runs that count as evidence of a fix.
    pub(super) survived: u64,
    /// The runs with more work, which replace those in which the situation did not arise.
    pub(super) longer: Vec<RunResult>,
    /// The reason why the situation did not arise, if the service no longer makes a call.
    pub(super) missing_call: Option<String>,
    /// The number of variations that reached a verdict.
    pub(super) variations: u64,
    /// The number of those in which the bug's checker tested something.
    pub(super) tested_variations: u64,
    /// The reason why some kind of variation never reached a verdict.
    pub(super) undecided: Option<String>,
    /// The run that has the bug.
    pub(super) found: Option<FailedVariation>,
}

impl Search<'_, '_> {
    /// Adds runs with more work to the `survived` ones until there are `needed`, and then runs
    /// `count` variations. Ends at the first run that has the bug.
    pub(super) fn run(
        &mut self,
        regression: &Regression,
        survived: u64,
        needed: u64,
        count: u64,
    ) -> Result<Outcome, Error> {
        let mut outcome = Outcome::default();
        let plan = self.plan;
        let least = self.least_work(regression).unwrap_or_else(|reason| {
            outcome.missing_call = Some(reason);
            1
        });
        outcome.survived = if least == 1 { survived } else { 0 };
        let mut work = least;
        let has_survived = self.has_survived;
        for factor in FACTORS.into_iter().filter(|factor| *factor >= least.max(2)) {
            if outcome.survived >= needed || outcome.found.is_some() {
                break;
            }
            let first = outcome.longer.len() as u64;
            let mut misses = 0;
            let plans = (first..).map(|index| nearby::longer(plan, factor, index));
            let limit = (MISSES_MAX * needed) as usize;
            outcome.found = self.find(plans.take(limit), 0.6, |result| {
                let counts = has_survived(&result);
                outcome.survived += u64::from(counts);
                misses = if counts { 0 } else { misses + 1 };
                // Variations need this much work too.
                if counts && survived == 0 {
                    work = factor;
                }
                outcome.longer.push(result);
                outcome.survived >= needed || misses == MISSES_MAX
            })?;
        }
        if outcome.found.is_none() {
            match plan.resend().filter(|resend| resend.request.is_some()) {
                Some(resend) => self.vary_requests(resend, &mut outcome)?,
                None => self.vary_faults(work, count, &mut outcome)?,
            }
        }
        Ok(outcome)
    }

    /// Runs `count` variations of the plan's work and faults. Some may be empty runs, such as those whose
    /// faults come too early, but not nearly all.
    fn vary_faults(&mut self, work: u64, count: u64, outcome: &mut Outcome) -> Result<(), Error> {
        self.vary(work, 0..count, outcome)?;
        if outcome.tested_variations < TESTED_MIN && outcome.variations >= nearby::ROUND {
            let tested = match outcome.tested_variations {
                0 => "no variation".to_string(),
                few => format!("only {}", plural(few as usize, "variation")),
            };
            let reason = format!("{tested} of the plan tested anything, so the bug may have moved");
            outcome.undecided.get_or_insert(reason);
        }
        Ok(())
    }

    /// Runs the variations in `range` with `work` times the plan's work, and then more of the kinds that
    /// had no verdict. Returns those in the range that have tested something.
    fn vary(
        &mut self,
        work: u64,
        range: Range<u64>,
        outcome: &mut Outcome,
    ) -> Result<Vec<u64>, Error> {
        let plan = self.plan;
        let optional = self.optional;
        let checker = self.checker;
        let variation = |index: u64| match work {
            1 => nearby::variation(plan, index),
            _ => {
                let base = nearby::longer(plan, work, index / nearby::ROUND);
                let mut varied = nearby::variation(&base.plan, index);
                varied.about = format!("{}, and then {}", base.about, varied.about);
                varied
            }
        };
        let mut kinds = Kinds::default();
        let mut indexes = Vec::from_iter(range.clone());
        let mut tested = Vec::new();
        for retry in 0..=RETRIES {
            let mut done = 0;
            let plans = indexes.iter().map(|index| variation(*index));
            outcome.found = self.find(plans, 1.0, |result| {
                let is_decided = kinds.add(indexes[done], &result, checker);
                outcome.variations += u64::from(is_decided);
                let is_checked = |name| name == "no-panic" || result.has_tested(name);
                let is_tested = !result.is_empty_run() && checker.is_none_or(is_checked);
                outcome.tested_variations += u64::from(is_decided && is_tested);
                tested.extend((retry == 0 && !result.is_empty_run()).then_some(indexes[done]));
                done += 1;
                done as u64 >= nearby::ROUND && optional.is_spent()
            })?;
            // A later round of a pair or a cut has other calls.
            let round = match plan.resend() {
                Some(_) => range.start / nearby::ROUND,
                None => range.end.div_ceil(nearby::ROUND) + retry,
            };
            indexes = Vec::from_iter(
                kinds
                    .undecided
                    .keys()
                    .map(|kind| round * nearby::ROUND + kind),
            );
            if outcome.found.is_some() || indexes.is_empty() {
                break;
            }
        }
        outcome.undecided = kinds.undecided.pop_first().map(|(kind, reason)| {
            let about = variation(range.start + kind).about;
            format!(
                "the bug may have moved, because the plan has no verdict with {about}: {reason}"
            )
        });
        Ok(tested)
    }

    /// Returns the multiple of the plan's work with which the service makes the regression's calls,
    /// or else the reason why there is none.
    fn least_work(&mut self, regression: &Regression) -> Result<u64, String> {
        let calm = with_faults(self.plan, |_| false).filter(|_| !regression.calls.is_empty());
        let Some(calm) = calm else {
            return Ok(1);
        };
        let mut reason = "the run that counts the service's calls did not finish".to_string();
        for factor in FACTORS {
            let plan = nearby::longer(&calm, factor, 0).plan;
            let survey = (!self.budget.is_spent()).then(|| Survey::of(&plan, self.lab));
            let Some(survey) = survey.flatten() else {
                break;
            };
            let mut calls = regression.calls.iter();
            let Some(RareCall { call, path, count }) =
                calls.find(|rare| survey.count(rare.call, &rare.path) < rare.count)
            else {
                return Ok(factor);
            };
            reason = format!(
                "the service no longer gets as far as `{}` number {count} of `{}`, even with \
                 {factor} times the work. If the fix removed that call, remove it from \
                 `regression.calls`",
                call.name(),
                path.escape_debug()
            );
        }
        Err(reason)
    }

    /// Runs `plans` until one has the bug, `share` of the budget is spent, or `is_done` returns true
    /// for a result.
    fn find(
        &mut self,
        plans: impl Iterator<Item = Variation>,
        share: f64,
        mut is_done: impl FnMut(RunResult) -> bool,
    ) -> Result<Option<FailedVariation>, Error> {
        let started = RefCell::new(VecDeque::new());
        let mut found = None;
        let systems = self.lab.executor.systems();
        let has_bug = self.has_bug;
        let plan = self.plan;
        let experiments = plans.map(|mut variation| {
            // Only the parser knows all that a system supports.
            if systems.parse_plan(&variation.plan.to_yaml_text()).is_err() {
                variation = nearby::longer(plan, 1, variation.plan.world_seed() % nearby::FIRST);
            }
            started.borrow_mut().push_back(variation.clone());
            Experiment::from(variation.plan)
        });
        let budget = self.budget.share(share);
        self.lab
            .results(experiments, self.finds_later, budget, |result| {
                let variation = started.borrow_mut().pop_front();
                found = variation
                    .filter(|_| has_bug(&result))
                    .map(|variation| FailedVariation {
                        variation,
                        run: result.clone(),
                    });
                is_done(result) || found.is_some()
            })?;
        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use super::{RunStatus::*, *};

    #[test]
    fn a_variation_without_a_verdict_is_replaced_only_by_one_of_its_kind() {
        let mut kinds = Kinds::default();
        for (index, verdict, unknown, undecided) in [
            (0, Valid, "", vec![]),
            (1, TimedOut, "", vec![1]),
            (2, Unknown, "durable", vec![1, 2]),
            (3, Unknown, "liveness", vec![1, 2]),
            (4, Invalid, "aborted", vec![1, 2, 4]),
            (5, Unknown, "history", vec![1, 2, 4, 5]),
            (nearby::ROUND, Crashed, "", vec![1, 2, 4, 5]),
            (nearby::ROUND + 2, Valid, "", vec![1, 4, 5]),
        ] {
            let mut result = RunResult::without_verdict("s", "0", verdict, String::new());
            result.checkers.insert(unknown.to_string(), Unknown);
            kinds.add(index, &result, Some("durable"));
            assert_eq!(Vec::from_iter(kinds.undecided.keys().copied()), undecided);
        }
    }
}
