//! Measures how often a plan fails under other timings, and looks for a plan that fails more often.

use crate::{
    Error,
    budget::Budget,
    regression::{Attempts, attempt_plan, confidence::attempts_needed},
    violation::Target,
};
use squall_report::Record;
use squall_scenario::{ATTEMPTS_MAX, Plan};

/// A measurement is complete when it has this many timings, and [`FAILURES_MIN`] failures.
const TIMINGS_MIN: u64 = 20;

/// The number of failures that gives a useful estimate of the failure rate.
const FAILURES_MIN: u64 = 10;

/// The largest number of runs in one measurement, and in the search.
const RUNS_MAX: u64 = 500;

/// The first attempt number that the search uses. The winner of a search was partly lucky, so its
/// rate is measured with other timings.
const SEARCH_START: u64 = ATTEMPTS_MAX;

/// The share of the budget after which the first look at the given plan ends.
const FIRST_LOOK_SHARE: f64 = 0.25;

/// The share of the budget after which the search ends.
const SEARCH_SHARE: f64 = 0.6;

/// The share of the budget by which the winner of the search must have proved better.
const CONFIRMATION_SHARE: f64 = 0.8;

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

/// A plan and its runs under consecutive timings.
pub(super) struct Sample<'a> {
    pub(super) plan: Plan,
    pub(super) origin: KeptPlan,
    pub(super) records: Vec<Record>,
    target: &'a Target,
}

impl<'a> Sample<'a> {
    pub(super) fn new(plan: Plan, origin: KeptPlan, target: &'a Target) -> Sample<'a> {
        Sample {
            plan,
            origin,
            records: Vec::new(),
            target,
        }
    }

    pub(super) fn fails(&self, record: &Record) -> bool {
        self.target.is_in(record)
    }

    fn rate_of(&self, records: &[Record]) -> (u64, u64) {
        let failed = records.iter().filter(|record| self.fails(record)).count();
        (failed as u64, records.len() as u64)
    }

    /// Returns the number of runs with the violation, and the number of all runs.
    pub(super) fn rate(&self) -> (u64, u64) {
        self.rate_of(&self.records)
    }

    /// Estimates the failure rate by Laplace's rule, which is optimistic about an untried plan.
    fn estimate(&self) -> f64 {
        let (failed, runs) = self.rate();
        (failed + 1) as f64 / (runs + 2) as f64
    }

    fn attempts_needed(&self) -> u64 {
        attempts_needed(self.rate()).unwrap_or(u64::MAX)
    }

    fn is_better_than(&self, other: &Sample<'_>) -> bool {
        self.attempts_needed() < other.attempts_needed() && self.estimate() > other.estimate()
    }

    /// Continues the measurement until it is complete or has `limit` runs.
    fn measure(
        &mut self,
        limit: u64,
        attempts: &mut Attempts<'_>,
        budget: Budget<'_>,
    ) -> Result<(), Error> {
        let mut records = std::mem::take(&mut self.records);
        attempts.extend(&mut records, &self.plan, 1..limit + 1, budget, |records| {
            let (failed, runs) = self.rate_of(records);
            failed >= FAILURES_MIN && runs >= TIMINGS_MIN
        })?;
        self.records = records;
        Ok(())
    }
}

/// Measures `given`. If it fails under fewer than half of the timings, also tries `alternatives`,
/// and returns the measurement of one that fails more often, if any.
pub(super) fn measure<'a>(
    given: &mut Sample<'a>,
    alternatives: Vec<Sample<'a>>,
    attempts: &mut Attempts<'_>,
    budget: Budget<'_>,
) -> Result<Option<Sample<'a>>, Error> {
    given.measure(TIMINGS_MIN, attempts, budget.share(FIRST_LOOK_SHARE))?;
    // If runs are so slow that the first look was brief, a search would find nothing.
    if given.estimate() < 0.5
        && given.rate().1 >= TIMINGS_MIN / 2
        && let Some(mut best) = search(alternatives, attempts, budget.share(SEARCH_SHARE))?
        && best.is_better_than(given)
    {
        best.records.clear();
        best.measure(RUNS_MAX, attempts, budget.share(CONFIRMATION_SHARE))?;
        if best.is_better_than(given) {
            best.measure(RUNS_MAX, attempts, budget)?;
            return Ok(Some(best));
        }
    }
    given.measure(RUNS_MAX, attempts, budget)?;
    Ok(None)
}

/// Repeatedly runs the candidates with the highest estimated failure rate, and returns the one that
/// needs the fewest attempts. Its plan has a timing seed with which it fails.
fn search<'a>(
    mut candidates: Vec<Sample<'a>>,
    attempts: &mut Attempts<'_>,
    budget: Budget<'_>,
) -> Result<Option<Sample<'a>>, Error> {
    let mut numbers = SEARCH_START..SEARCH_START + RUNS_MAX;
    while !budget.is_spent() && candidates.iter().all(|c| c.rate().0 < FAILURES_MIN) {
        candidates.sort_by(|a, b| b.estimate().total_cmp(&a.estimate()));
        let leaders = candidates.iter().take(attempts.jobs).zip(&mut numbers);
        let plans: Vec<Plan> = leaders.map(|(c, n)| attempt_plan(&c.plan, n)).collect();
        if plans.is_empty() {
            break;
        }
        let records = attempts.run(&plans, budget)?;
        for ((candidate, plan), record) in candidates.iter_mut().zip(plans).zip(records) {
            if candidate.fails(&record) {
                candidate.plan = plan;
            }
            candidate.records.push(record);
        }
    }
    let failing = candidates.into_iter().filter(|c| c.rate().0 > 0);
    Ok(failing.min_by_key(Sample::attempts_needed))
}
