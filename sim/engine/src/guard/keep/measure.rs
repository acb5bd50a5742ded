//! Measures how often a plan fails under other timings, and looks for a plan that fails more often.

use super::anchors;
use crate::{
    Error,
    guard::regression::survey::Survey,
    lab::{
        budget::Budget,
        experiment::{Experiment, Lab, Sample, Tally, Timings},
    },
    violation::Target,
};
use squall_collections::internal::DynSort;
use squall_report::internal::Cause;
use squall_scenario::{ATTEMPTS_MAX, Plan, shrink::with_faults};

/// A measurement is complete when it has this many timings, and [`FAILURES_MIN`] failures.
const TIMINGS_MIN: usize = 20;

/// The number of failures that gives a useful estimate of the failure rate.
const FAILURES_MIN: usize = 10;

/// The largest number of runs in one measurement, and in the search.
const RUNS_MAX: u64 = 500;

/// The first timing that the search uses. The winner of a search was partly lucky, so its rate is
/// measured with other timings.
const SEARCH_START: u64 = ATTEMPTS_MAX;

/// The share of the budget after which the first look at the given plan ends.
const FIRST_LOOK_SHARE: f64 = 0.25;

/// The share of the budget after which the search ends.
const SEARCH_SHARE: f64 = 0.6;

/// The share of the budget by which the winner of the search must have proved better.
const CONFIRMATION_SHARE: f64 = 0.8;

/// The share of the budget after which no more triggers are tried.
const TRIGGERS_SHARE: f64 = 0.85;

/// The fewest and the most timings under which a trigger is tried. A rare failure needs more.
const TRIGGER_TIMINGS: (usize, usize) = (8, 40);

/// The share of its failure rate that a plan must retain when it gets triggers.
const RETAINED: f64 = 0.6;

/// The largest number of groups of faults that get triggers.
const GROUPS_MAX: usize = 4;

/// Which plan was kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum KeptPlan {
    /// The plan that was passed in. For a saved run that has been shrunk, this is the shrunk plan.
    Given,
    /// The saved run's plan from before it was shrunk.
    Original,
    /// The given plan with one change, such as a role instead of a named node.
    Variation,
}

/// A plan that may become the regression.
pub(super) struct Candidate {
    pub(super) plan: Plan,
    pub(super) origin: KeptPlan,
    pub(super) sample: Sample,
}

/// Measures the candidates for one violation.
pub(super) struct Measurement<'a, 'l> {
    pub(super) lab: &'a mut Lab<'l>,
    pub(super) target: &'a Target,
    pub(super) budget: Budget<'a>,
}

impl Measurement<'_, '_> {
    /// Measures `given`. If it fails under fewer than half of the timings, also tries `alternatives`,
    /// and returns the measurement of one that fails more often, if any.
    pub(super) fn find_better(
        &mut self,
        given: &mut Candidate,
        alternatives: Vec<Candidate>,
    ) -> Result<Option<Candidate>, Error> {
        let first_look = self.measure(given, TIMINGS_MIN as u64, FIRST_LOOK_SHARE)?;
        // If runs are so slow that the first look was brief, a search would find nothing.
        if first_look.estimate() < 0.5
            && first_look.total >= TIMINGS_MIN / 2
            && let Some((tally, mut best)) = self.search(alternatives)?
            && tally.is_better_than(first_look)
            && self
                .measure(&mut best, RUNS_MAX, CONFIRMATION_SHARE)?
                .is_better_than(first_look)
        {
            self.measure(&mut best, RUNS_MAX, 1.0)?;
            return Ok(Some(best));
        }
        self.measure(given, RUNS_MAX, 1.0)?;
        Ok(None)
    }

    /// Returns the measurement of `kept` with triggers in place of fixed times, if that fails about
    /// as often. Otherwise, completes the measurement of `kept`.
    pub(super) fn find_triggers(
        &mut self,
        kept: &mut Candidate,
        cause: Option<&Cause>,
    ) -> Result<Option<Candidate>, Error> {
        let rate = kept.sample.tally(self.target).estimate();
        let finds_later = kept.sample.has_later_violations;
        if let Some(plan) = self.with_triggers(&kept.plan, cause, rate, finds_later)? {
            let mut it = Candidate {
                sample: Sample::new(&plan, Timings::Whole, finds_later),
                plan,
                origin: kept.origin,
            };
            let tally = self.measure(&mut it, RUNS_MAX, 1.0)?;
            let needed = |tally: Tally| tally.attempts_needed().unwrap_or(u64::MAX);
            if tally.failed > 0
                && tally.estimate() >= RETAINED * rate
                && needed(tally) / 3 <= needed(kept.sample.tally(self.target))
            {
                return Ok(Some(it));
            }
        }
        self.measure(kept, RUNS_MAX, 1.0)?;
        Ok(None)
    }

    /// Gives triggers to the needed faults of `plan`, whose failure rate is `rate`. It starts with the
    /// last ones, so that a slower service cannot reverse their order.
    fn with_triggers(
        &mut self,
        plan: &Plan,
        cause: Option<&Cause>,
        rate: f64,
        finds_later: bool,
    ) -> Result<Option<Plan>, Error> {
        let budget = self.budget.share(TRIGGERS_SHARE);
        let (lost, harmless) =
            cause.map_or((&[][..], &[][..]), |it| (&it.lost[..], &it.harmless[..]));
        let is_needed = |index: usize| !harmless.contains(&plan.planned_faults()[index].id);
        let needed = with_faults(plan, is_needed).unwrap_or_else(|| plan.clone());
        let survey = (!budget.is_spent()).then(|| Survey::of(&needed, self.lab));
        let (Some(survey), Some(base)) = (survey.flatten(), anchors::with_slack(&needed)) else {
            return Ok(None);
        };
        let count = ((4.0 / rate) as usize).clamp(TRIGGER_TIMINGS.0, TRIGGER_TIMINGS.1);
        let enough = ((RETAINED * rate * count as f64).ceil() as usize).max(2);
        let (systems, mut best) = (self.lab.executor.systems(), None);
        'groups: for group in anchors::groups(&base).iter().rev().take(GROUPS_MAX) {
            for proposal in anchors::proposals(best.as_ref().unwrap_or(&base), group, &survey, lost)
            {
                if systems.parse_plan(&proposal.to_yaml_text()).is_err() {
                    continue;
                }
                let experiment = Experiment::from(proposal);
                let under = |n: usize| experiment.under(Timings::Whole, SEARCH_START + n as u64);
                let (mut tally, mut failing) = (Tally::default(), 0);
                let timings = (0..count).map(under);
                self.lab.results(timings, finds_later, budget, |result| {
                    if self.target.is_in(&result) {
                        failing = tally.total;
                    }
                    tally.add(self.target.is_in(&result));
                    tally.failed == enough || tally.total - tally.failed > count - enough
                })?;
                if tally.failed == enough {
                    best = Some(under(failing).plan);
                    continue 'groups;
                }
            }
            break;
        }
        Ok(best)
    }

    /// Continues a measurement until it is complete, has `limit` runs or has used `share` of the budget.
    fn measure(&mut self, it: &mut Candidate, limit: u64, share: f64) -> Result<Tally, Error> {
        let is_complete = |tally: Tally| tally.failed >= FAILURES_MIN && tally.total >= TIMINGS_MIN;
        let (measured, budget) = ((&it.plan, &mut it.sample), self.budget.share(share));
        self.lab
            .measure(self.target, measured, limit, budget, is_complete)
    }

    /// Repeatedly runs the candidates with the highest estimated failure rate, and returns the one that
    /// needs the fewest attempts. Its plan has a timing seed with which it fails.
    fn search(&mut self, candidates: Vec<Candidate>) -> Result<Option<(Tally, Candidate)>, Error> {
        let mut all = Vec::from_iter(candidates.into_iter().map(|it| (Tally::default(), it)));
        let (budget, jobs) = (self.budget.share(SEARCH_SHARE), self.lab.executor.jobs());
        let mut numbers = SEARCH_START..SEARCH_START + RUNS_MAX;
        while !budget.is_spent() && all.iter().all(|(tally, _)| tally.failed < FAILURES_MIN) {
            all.dyn_sort_by(|(a, _), (b, _)| b.estimate().total_cmp(&a.estimate()));
            let leaders = all.iter().take(jobs).zip(&mut numbers);
            let round = Vec::from_iter(leaders.map(|((_, leader), number)| {
                Experiment::from(leader.plan.clone()).under(Timings::Whole, number)
            }));
            let Some((_, first)) = all.first().filter(|_| !round.is_empty()) else {
                break;
            };
            let (finds_later, mut index) = (first.sample.has_later_violations, 0);
            self.lab
                .results(round.clone(), finds_later, budget, |result| {
                    let ((tally, candidate), fails) = (&mut all[index], self.target.is_in(&result));
                    tally.add(fails);
                    if fails {
                        candidate.plan = round[index].plan.clone();
                    }
                    index += 1;
                    false
                })?;
        }
        let failing = all.into_iter().filter(|(tally, _)| tally.failed > 0);
        Ok(failing.min_by_key(|(tally, _)| tally.attempts_needed().unwrap_or(u64::MAX)))
    }
}
