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
use squall_collections::DynSort;
use squall_history::LostOperation;
use squall_scenario::{ATTEMPTS_MAX, Plan};

/// The first look at a plan ends after this many timings, or [`FIRST_FAILURES`] failures.
const FIRST_TIMINGS: u64 = 12;
const FIRST_FAILURES: usize = 4;

/// The failure rate from which a search for a better plan would cost more runs than it saves.
const GOOD_RATE: f64 = 0.3;

/// The number of failures that completes a measurement. The attempts allow for its uncertainty.
const FAILURES_MIN: usize = 7;

/// The largest number of runs in one measurement, and in the search.
const RUNS_MAX: u64 = 500;

/// The first timing that the search uses. The winner of a search was partly lucky, so its rate is
/// measured with other timings.
const SEARCH_START: u64 = ATTEMPTS_MAX;

/// The share of the budget after which the search ends.
const SEARCH_SHARE: f64 = 0.75;

/// The share of the budget after which no more triggers are tried.
const TRIGGERS_SHARE: f64 = 0.8;

/// The fewest and the most timings under which a trigger is tried. A rare failure needs more.
const TRIGGER_TIMINGS_MIN: usize = 5;
const TRIGGER_TIMINGS_MAX: usize = 20;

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
    /// The given plan without the faults and the work that its failure does not need.
    Reduced,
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

/// The result of [`Measurement::aim`].
pub(super) struct Aimed {
    /// The plan to keep in place of the first, if there is one.
    pub(super) better: Option<Candidate>,
    /// The kept plan as it was without the new triggers.
    pub(super) timed: Plan,
}

impl Measurement<'_, '_> {
    /// Measures `start`, or returns the measurement of a better plan: one with triggers in place of
    /// fixed times or, if the failure is rare, one of the `alternatives`. If `lost` is `None`, no plan
    /// gets triggers.
    pub(super) fn aim(
        &mut self,
        start: &mut Candidate,
        alternatives: Vec<Candidate>,
        lost: Option<&[LostOperation]>,
    ) -> Result<Aimed, Error> {
        let mut best = self.anchor(start, lost)?;
        let mut timed = start.plan.clone();
        let tally = self.first_look(best.as_mut().unwrap_or(start))?;
        // If runs are so slow that the first look was brief, a search would find nothing.
        if tally.estimate() < GOOD_RATE
            && tally.total as u64 >= FIRST_TIMINGS
            && let Some((found, mut other)) = self.search(
                alternatives,
                (FAILURES_MIN * tally.total).checked_div(tally.failed),
            )?
            && found.is_better_than(tally)
            && self.first_look(&mut other)?.is_better_than(tally)
        {
            timed = other.plan.clone();
            best = self.anchor(&mut other, lost)?.or(Some(other));
        }
        let kept = best.as_mut().unwrap_or(start);
        let is_complete = |tally: Tally| tally.failed >= FAILURES_MIN || tally.is_certain();
        self.lab.measure(
            self.target,
            &kept.plan,
            &mut kept.sample,
            RUNS_MAX,
            self.budget,
            is_complete,
        )?;
        Ok(Aimed {
            better: best,
            timed,
        })
    }

    /// Returns `timed` with triggers in place of fixed times, if that fails about as often.
    fn anchor(
        &mut self,
        timed: &mut Candidate,
        lost: Option<&[LostOperation]>,
    ) -> Result<Option<Candidate>, Error> {
        let Some(lost) = lost.filter(|_| !anchors::groups(&timed.plan).is_empty()) else {
            return Ok(None);
        };
        let rate = self.first_look(timed)?.estimate();
        let finds_later = timed.sample.has_later_violations;
        let Some(plan) = self.with_triggers(&timed.plan, lost, rate, finds_later)? else {
            return Ok(None);
        };
        let mut candidate = Candidate {
            sample: Sample::new(&plan, Timings::Whole, finds_later),
            plan,
            origin: timed.origin,
        };
        let tally = self.first_look(&mut candidate)?;
        Ok((tally.failed > 0 && tally.estimate() >= RETAINED * rate).then_some(candidate))
    }

    /// Gives triggers to the faults of `plan`, whose failure rate is `rate`. It starts with the
    /// last ones, so that a slower service cannot reverse their order.
    fn with_triggers(
        &mut self,
        plan: &Plan,
        lost: &[LostOperation],
        rate: f64,
        finds_later: bool,
    ) -> Result<Option<Plan>, Error> {
        let budget = self.budget.share(TRIGGERS_SHARE);

        let survey = (!budget.is_spent()).then(|| Survey::of(plan, self.lab));
        let Some(survey) = survey.flatten() else {
            return Ok(None);
        };
        let Some(base) = anchors::with_slack(plan) else {
            return Ok(None);
        };
        let count = ((4.0 / rate) as usize).clamp(TRIGGER_TIMINGS_MIN, TRIGGER_TIMINGS_MAX);
        let enough = ((RETAINED * rate * count as f64).ceil() as usize).max(2);
        let systems = self.lab.executor.systems();
        let mut best = None;
        'groups: for group in anchors::groups(&base).iter().rev().take(GROUPS_MAX) {
            for proposal in anchors::proposals(best.as_ref().unwrap_or(&base), group, &survey, lost)
            {
                if systems.parse_plan(&proposal.to_yaml_text()).is_err() {
                    continue;
                }
                let experiment = Experiment::from(proposal);
                let under = |n: usize| experiment.under(Timings::Whole, SEARCH_START + n as u64);
                let mut tally = Tally::default();
                let mut failing = 0;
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

    /// Starts the measurement of a candidate.
    fn first_look(&mut self, candidate: &mut Candidate) -> Result<Tally, Error> {
        let is_enough = |tally: Tally| tally.failed >= FIRST_FAILURES;
        self.lab.measure(
            self.target,
            &candidate.plan,
            &mut candidate.sample,
            FIRST_TIMINGS,
            self.budget,
            is_enough,
        )
    }

    /// Repeatedly runs the candidates with the highest estimated failure rate, and returns the one that
    /// needs the fewest attempts. Its plan has a timing seed with which it fails. The search has at most
    /// as many `runs` as the measurement that it may save.
    fn search(
        &mut self,
        candidates: Vec<Candidate>,
        runs: Option<usize>,
    ) -> Result<Option<(Tally, Candidate)>, Error> {
        let mut all = Vec::from_iter(
            candidates
                .into_iter()
                .map(|candidate| (Tally::default(), candidate)),
        );
        let budget = self.budget.share(SEARCH_SHARE);
        let jobs = self.lab.executor.jobs();
        let mut numbers =
            SEARCH_START..SEARCH_START + runs.map_or(RUNS_MAX, |runs| RUNS_MAX.min(runs as u64));
        while !budget.is_spent() && all.iter().all(|(tally, _)| tally.failed < FIRST_FAILURES) {
            all.dyn_sort_by(|(a, _), (b, _)| b.estimate().total_cmp(&a.estimate()));
            let leaders = all.iter().take(jobs).zip(&mut numbers);
            let round = Vec::from_iter(leaders.map(|((_, leader), number)| {
                Experiment::from(leader.plan.clone()).under(Timings::Whole, number)
            }));
            let Some((_, first)) = all.first().filter(|_| !round.is_empty()) else {
                break;
            };
            let finds_later = first.sample.has_later_violations;
            let mut index = 0;
            self.lab
                .results(round.clone(), finds_later, budget, |result| {
                    let (tally, candidate) = &mut all[index];
                    let fails = self.target.is_in(&result);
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
