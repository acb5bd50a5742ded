//! Lowers the cost of an expensive run quickly, before the thorough passes begin.
//!
//! If the budget pays for only a few runs of the original, each candidate must be cheap, and likely
//! to save much. A candidate therefore combines many edits ([`Outline`]), and runs under one timing.
//! The search estimates the probability that the failure has each [`Need`], and always runs the
//! candidate with the highest expected gain for its cost. If that passes, Bayes' rule raises the
//! probabilities of all that it lacked (as in ProbDD, Wang et al. 2021), so the next one is less bold.

mod outline;
mod rounds;

use super::{oracle::FailingRun, shrinker::Shrinker};
use crate::plan::Plan;
use outline::{Choice, Need, Outline, Survey, Unmet};
use std::collections::BTreeMap;

/// The lowest probability of failing with which a candidate is worth a run.
const CHANCE_MIN: f64 = 0.08;

/// The lowest [gain](Outline::gain) for which a candidate is worth a run.
const GAIN_MIN: f64 = 0.1;

/// The number of candidates that are passed to the oracle together. It is a constant, so that the
/// result does not depend on the number of parallel runs.
const BATCH: usize = 4;

/// The factor by which the candidates that passed have raised the odds of each need.
#[derive(Clone, Default)]
struct Beliefs(BTreeMap<Need, f64>);

impl Beliefs {
    /// Returns the probability that the failure has this need.
    fn of(&self, need: Need, prior: f64) -> f64 {
        let odds = prior / (1.0 - prior) * self.0.get(&need).unwrap_or(&1.0);
        odds / (1.0 + odds)
    }

    /// Returns the probability that a run of the candidate fails.
    fn chance(&self, outline: &Outline) -> f64 {
        let unmet = outline.unmet.iter();
        let survives = unmet.map(|unmet| 1.0 - self.of(unmet.need, unmet.prior));
        outline.rate() * survives.product::<f64>()
    }

    /// Records that a run of the candidate passed.
    fn note_pass(&mut self, outline: &Outline) {
        let chance = self.chance(outline);
        for Unmet { need, prior } in &outline.unmet {
            let absent = 1.0 - self.of(*need, *prior);
            *self.0.entry(*need).or_insert(1.0) *= absent / (absent - chance);
        }
    }

    /// Returns the expected gain of the candidate for its cost, or 0 if it is not worth a run.
    fn value(&self, outline: &Outline) -> f64 {
        let chance = self.chance(outline);
        if chance >= CHANCE_MIN && outline.gain >= GAIN_MIN {
            chance * outline.gain / outline.cost
        } else {
            0.0
        }
    }

    /// Finds a candidate of high value, by improving one edit at a time.
    fn choose(&self, survey: &Survey) -> Option<Outline> {
        let order = survey.removal_order(|need, prior| self.of(need, prior));
        let rate = |choice: Choice| Rated {
            value: self.value(&survey.outline(&choice, &order)),
            choice,
        };
        let by_value = |a: &Rated, b: &Rated| a.value.total_cmp(&b.value);
        let climb = |start: Choice| {
            let mut best = rate(start);
            loop {
                let neighbours = survey.neighbours(&best.choice).into_iter();
                match neighbours.map(rate).max_by(by_value) {
                    Some(better) if better.value > best.value => best = better,
                    _ => return best,
                }
            }
        };
        let best = survey.starts().into_iter().map(climb).max_by(by_value)?;
        (best.value > 0.0).then(|| survey.outline(&best.choice, &order))
    }
}

/// A choice of edits, with the [value](Beliefs::value) of its candidate.
struct Rated {
    choice: Choice,
    value: f64,
}

impl Shrinker<'_> {
    /// Reduces the best plan, of which `run` is a failing run, until no candidate is worth a run.
    /// Returns a failing run of the result if it is a different plan.
    pub(super) fn descend(&mut self, run: &FailingRun) -> Option<FailingRun> {
        if self.has_rounds() {
            return self.drop_rounds(run).then(|| {
                let run = self.oracle.failing_run(&self.best);
                run.unwrap_or_else(|| FailingRun::unknown(&self.best))
            });
        }
        let original = self.best.clone();
        let mut beliefs = Beliefs::default();
        let mut latest = None;
        loop {
            let survey = Survey::new(&original, &self.best, latest.as_ref().unwrap_or(run));
            let Some(cheaper) = survey.and_then(|survey| self.find_cheaper(&survey, &mut beliefs))
            else {
                return latest;
            };
            if cheaper.workloads.len() < self.best.workloads.len() {
                beliefs
                    .0
                    .retain(|need, _| !matches!(need, Need::Workload(_)));
            }
            self.best = cheaper;
            beliefs.0.remove(&Need::Timing);
            match self.oracle.failing_run(&self.best) {
                Some(run) => latest = Some(run),
                None => return Some(FailingRun::unknown(&self.best)),
            }
        }
    }

    /// Runs the most valuable candidates until one fails.
    fn find_cheaper(&mut self, survey: &Survey, beliefs: &mut Beliefs) -> Option<Plan> {
        let mut runs = BTreeMap::<String, usize>::new();
        let mut turn = 0;
        while !self.oracle.is_spent() {
            // Each candidate is chosen on the assumption that the earlier ones pass.
            let mut batch = Vec::new();
            let mut before = Vec::new();
            while batch.len() < BATCH
                && let Some(outline) = beliefs.choose(survey)
            {
                if let Some(candidate) = survey.build(&self.best, &outline, turn) {
                    let earlier = runs.entry(candidate.to_yaml_text()).or_default();
                    batch.push((candidate, *earlier % self.oracle.trials()));
                    before.push(beliefs.clone());
                    *earlier += 1;
                    turn += 1;
                }
                beliefs.note_pass(&outline);
            }
            if batch.is_empty() {
                break;
            }
            if let Some(index) = self.oracle.first_once(&batch) {
                *beliefs = before.swap_remove(index);
                return Some(batch.swap_remove(index).0);
            }
        }
        None
    }
}

#[cfg(test)]
mod tests;
