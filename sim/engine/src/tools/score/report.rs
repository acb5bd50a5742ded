//! The statistics of finished trials.

use super::{
    FailedRun, ScoreOptions, Stages, Trial,
    classes::Classes,
    rates::{Rate, RateComparison, RateConclusion},
    selection::ScenarioSet,
    store::Store,
    trial::{Hit, Limit},
};
use crate::Exit;
use serde::Serialize;
use squall_collections::{Collect, DynSort};
use squall_report::{RunStatus, WORK_PER_SECOND};
use std::{collections::BTreeMap, path::Path};

/// The part of a bug that is read from an earlier score.
#[derive(serde::Deserialize)]
pub(super) struct StoredBug {
    pub(super) name: String,
    pub(super) class: Option<String>,
    pub(super) rate: Rate,
}

/// The result of [`score`](super::score). It serializes to the object that `--json` prints.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct ScoreReport {
    /// The version of the JSON format.
    pub format: u32,
    /// The CPU budget of each trial, in seconds. For a budget of work, it is the usual time.
    pub budget_s: f64,
    /// The budget of each trial in units of work, if it has one.
    pub budget_work: Option<u64>,
    /// The number of detections after which a trial ends, if rates were measured.
    pub rates: Option<u32>,
    /// The first seed of each base. There is none if the score was read from a file.
    pub bases: Vec<u64>,
    /// False if some trials are unfinished, because the call was cancelled.
    pub complete: bool,
    /// The score of the selected scenarios.
    pub score: Score,
    /// The comparison with a second set of scenarios, if one was given.
    pub against: Option<Comparison>,
    /// The comparison of the rates with those of that set, or of an earlier score.
    pub comparison: Option<RateComparison>,
}

/// The results of one set of scenarios.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Score {
    /// The paths of the scenarios, in the order in which they run.
    pub scenarios: Vec<String>,
    /// The path of the file that stores the trials.
    pub results: String,
    /// The totals over all bugs.
    pub summary: Summary,
    /// The results for each bug.
    pub bugs: Vec<BugScore>,
    /// The totals for each class of bug, if classes were given.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub classes: Vec<ClassScore>,
}

/// The results for one class of bug.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct ClassScore {
    /// The class's name.
    pub name: String,
    /// The totals over its bugs.
    pub summary: Summary,
}

/// The totals over the bugs that have a finished trial.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Summary {
    /// The number of bugs.
    pub total: usize,
    /// The number of bugs that more than half of their trials detected.
    pub found: usize,
    /// The number of bugs that all of their trials detected.
    pub always_found: usize,
    /// The median of the bugs' median numbers of runs, or `None` unless most bugs were found.
    pub median_runs: Option<f64>,
    /// The median of the bugs' median CPU-seconds, or `None` unless most bugs were found.
    pub median_cpu_s: Option<f64>,
    /// All detections of the bugs, and all work.
    pub rate: Rate,
}

/// The results for one bug.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct BugScore {
    /// The bug's name.
    pub name: String,
    /// The bug's class, if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub class: Option<String>,
    /// The number of trials that detected the bug within the budget.
    pub detections: usize,
    /// The number of runs to detection.
    pub runs: Spread,
    /// The CPU-seconds to detection.
    pub cpu_s: Spread,
    /// The detections and the work of all trials.
    pub rate: Rate,
    /// The stages that the runs of all trials have reported.
    pub stages: Stages,
    /// The finished trials, in the order of their bases.
    pub trials: Vec<Trial>,
}

/// The median and the maximum of a cost over the trials of a bug. A trial that missed the bug has
/// an infinite cost, and an infinite statistic is `None`.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Spread {
    /// The median.
    pub median: Option<f64>,
    /// The maximum.
    pub worst: Option<f64>,
}

/// The score of a second set of scenarios, and how the first compares with it.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Comparison {
    /// The score of the second set.
    pub score: Score,
    /// A ratio for each bug that both sets have measured and at least one has found.
    pub ratios: Vec<Ratio>,
    /// The median of `ratios`, in which a bound counts as its value.
    pub median_ratio: Option<f64>,
}

/// A bug's median CPU time with the first set of scenarios, divided by that with the second. The
/// first set is faster if the ratio is below 1.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Ratio {
    /// The bug's name.
    pub bug: String,
    /// The ratio. The budget is used as the CPU time of a set that missed the bug.
    pub value: f64,
    /// The relation of the true ratio to `value`.
    pub bound: Bound,
}

/// The relation of a true ratio to its reported value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Bound {
    /// Both sets found the bug.
    Exact,
    /// Only the first set found the bug.
    AtMost,
    /// Only the second set found the bug.
    AtLeast,
}

impl ScoreReport {
    pub(super) fn new(
        score: Score,
        against: Option<Score>,
        earlier: Option<BTreeMap<String, Rate>>,
        bases: Vec<u64>,
        options: &ScoreOptions,
        complete: bool,
    ) -> ScoreReport {
        let budget_s = options.budget.as_secs_f64();
        let rates_of = |score: &Score| {
            score
                .bugs
                .iter()
                .map(|bug| (bug.name.clone(), bug.rate))
                .collect()
        };
        let others = earlier.or(against.as_ref().map(rates_of));
        let comparison = others.filter(|_| options.rates.is_some()).map(|others| {
            let both = score
                .bugs
                .iter()
                .filter_map(|bug| Some((&*bug.name, [bug.rate, *others.get(&bug.name)?])));
            RateComparison::of(both)
        });
        let against = against.map(|against| {
            let pairs = score.bugs.iter().zip(&against.bugs);
            let ratios: Vec<_> = pairs
                .filter_map(|(a, b)| Ratio::of(a, b, budget_s))
                .collect();
            Comparison {
                median_ratio: Spread::of(ratios.iter().map(|ratio| Some(ratio.value))).median,
                ratios,
                score: against,
            }
        });
        let usual_s = options
            .work_budget
            .map(|units| units as f64 / WORK_PER_SECOND as f64);
        ScoreReport {
            format: 1,
            budget_s: budget_s.min(usual_s.unwrap_or(budget_s)),
            budget_work: options.work_budget,
            rates: options.rates,
            comparison,
            bases,
            complete,
            score,
            against,
        }
    }

    /// Returns the finished trials of both sets.
    pub fn trials(&self) -> impl Iterator<Item = &Trial> {
        let against = self.against.iter().flat_map(|against| &against.score.bugs);
        self.score
            .bugs
            .iter()
            .chain(against)
            .flat_map(|bug| &bug.trials)
    }

    /// Returns the control runs that did not pass, without duplicates.
    pub fn failed_controls(&self) -> Vec<&FailedRun> {
        let mut runs: Vec<_> = self
            .trials()
            .flat_map(|trial| &trial.failed_controls)
            .collect();
        runs.dyn_sort_by_key(|run| &run.command);
        runs.dedup_by_key(|run| run.command.clone());
        runs
    }

    /// Returns the exit code. A failed control run is always an error. If `strict` is true, so is a
    /// bug that the first set of scenarios did not find or, in a comparison of rates, a worse or mixed result.
    pub fn exit(&self, strict: bool) -> Exit {
        let controls = self.failed_controls();
        let summary = &self.score.summary;
        let has_missed = match &self.comparison {
            Some(comparison) => matches!(
                comparison.conclusion,
                RateConclusion::Worse | RateConclusion::Mixed
            ),
            None => summary.found < summary.total,
        };
        if !self.complete {
            Exit::Interrupted
        } else if controls.iter().any(|run| run.verdict == RunStatus::Invalid)
            || (strict && has_missed)
        {
            Exit::Violation
        } else if controls.is_empty() {
            Exit::Ok
        } else {
            Exit::Inconclusive
        }
    }
}

impl Score {
    pub(super) fn new(
        set: &ScenarioSet,
        store: &Store,
        bugs: &[String],
        first_seeds: &[u64],
        limit: Limit,
    ) -> Score {
        let score_bug = |bug: &String| {
            let trials = first_seeds.iter().map(|seed| store.trial(bug, *seed));
            let finished = trials.filter(|trial| trial.is_finished(set, limit));
            BugScore::new(
                bug,
                finished.map(|trial| trial.within(set, limit)).collect(),
            )
        };
        let bugs: Vec<BugScore> = bugs.iter().map(score_bug).collect();
        Score {
            scenarios: set
                .entries
                .iter()
                .map(|entry| entry.path.display().to_string())
                .collect(),
            results: store.path().display().to_string(),
            summary: Summary::of(bugs.iter()),
            bugs,
            classes: Vec::new(),
        }
    }

    /// Returns the score that the file at `path` has, without its trials.
    pub(super) fn of_stored(path: &Path, stored: Vec<StoredBug>) -> Score {
        let class = |bug: &StoredBug| Some((bug.name.clone(), bug.class.clone()?));
        let classes = stored.iter().filter_map(class).collect();
        let bugs = Vec::from_iter(stored.into_iter().map(|bug| BugScore {
            rate: bug.rate,
            ..BugScore::new(&bug.name, vec![])
        }));
        let score = Score {
            scenarios: vec![],
            results: path.display().to_string(),
            summary: Summary::of(bugs.iter()),
            bugs,
            classes: vec![],
        };
        score.with_classes(&classes)
    }

    pub(super) fn with_classes(mut self, classes: &Classes) -> Score {
        for bug in &mut self.bugs {
            bug.class = classes.get(&bug.name).cloned();
        }
        for name in classes.values().cloned().collect_set() {
            let summary = Summary::of(
                self.bugs
                    .iter()
                    .filter(|bug| bug.class.as_ref() == Some(&name)),
            );
            self.classes
                .extend((summary.total > 0).then_some(ClassScore { name, summary }));
        }
        self
    }
}

impl Summary {
    fn of<'b>(bugs: impl Iterator<Item = &'b BugScore> + Clone) -> Summary {
        let measured = || bugs.clone().filter(|bug| bug.is_measured());
        Summary {
            total: measured().count(),
            found: measured().filter(|bug| bug.is_found()).count(),
            always_found: measured().filter(|bug| bug.runs.worst.is_some()).count(),
            median_runs: Spread::of(measured().map(|bug| bug.runs.median)).median,
            median_cpu_s: Spread::of(measured().map(|bug| bug.cpu_s.median)).median,
            rate: measured().map(|bug| bug.rate).sum(),
        }
    }
}

impl BugScore {
    fn new(name: &str, trials: Vec<Trial>) -> BugScore {
        let spread = |cost: fn(&Hit) -> f64| {
            Spread::of(trials.iter().map(|trial| trial.hits.first().map(cost)))
        };
        BugScore {
            name: name.to_string(),
            class: None,
            detections: trials
                .iter()
                .filter(|trial| trial.detection.is_some())
                .count(),
            runs: spread(|hit| hit.runs as f64),
            cpu_s: spread(|hit| hit.cpu_s),
            rate: trials.iter().map(Trial::rate).sum(),
            stages: trials.iter().map(|trial| trial.stages).sum(),
            trials,
        }
    }

    /// Returns true if a trial has finished, or the bug's rate was read from a file.
    pub fn is_measured(&self) -> bool {
        !self.trials.is_empty() || self.rate.work > 0
    }

    /// Returns true if more than half of the finished trials detected the bug, so that its median
    /// cost is within the budget. Without trials, one detection suffices.
    pub fn is_found(&self) -> bool {
        self.cpu_s.median.is_some() || (self.trials.is_empty() && self.rate.detections > 0)
    }

    /// Returns the detection of the first base that has the most common pair of checker and
    /// scenario.
    pub fn typical_detection(&self) -> Option<&FailedRun> {
        let detections = || {
            self.trials
                .iter()
                .filter_map(|trial| trial.detection.as_ref())
        };
        detections().min_by_key(|run| {
            let is_alike = |other: &&FailedRun| {
                other.checker() == run.checker() && other.scenario == run.scenario
            };
            std::cmp::Reverse(detections().filter(is_alike).count())
        })
    }
}

impl Spread {
    /// Computes the statistics of `costs`, in which `None` is infinite.
    fn of(costs: impl Iterator<Item = Option<f64>>) -> Spread {
        let mut costs: Vec<f64> = costs.map(|cost| cost.unwrap_or(f64::INFINITY)).collect();
        costs.dyn_sort_by(f64::total_cmp);
        let count = costs.len();
        let median = (count > 0).then(|| f64::midpoint(costs[(count - 1) / 2], costs[count / 2]));
        Spread {
            median: median.filter(|cost| cost.is_finite()),
            worst: costs.pop().filter(|cost| cost.is_finite()),
        }
    }
}

impl Ratio {
    /// The resolution of a run's recorded CPU time, in seconds. A shorter run is recorded as 0.
    const MIN_CPU_S: f64 = 0.001;

    fn of(first: &BugScore, second: &BugScore, budget_s: f64) -> Option<Ratio> {
        if first.trials.is_empty() || second.trials.is_empty() {
            return None;
        }
        // A budget of work may have ended the misses earlier.
        let spent_s = |bug: &BugScore| {
            let misses = bug.trials.iter().filter(|trial| trial.detection.is_none());
            misses.map(|trial| trial.cpu_s).fold(budget_s, f64::min)
        };
        let (dividend, divisor, bound) = match (first.cpu_s.median, second.cpu_s.median) {
            (Some(first), Some(second)) => (first, second, Bound::Exact),
            (Some(median), None) => (median, spent_s(second), Bound::AtMost),
            (None, Some(median)) => (spent_s(first), median, Bound::AtLeast),
            (None, None) => return None,
        };
        Some(Ratio {
            bug: first.name.clone(),
            value: dividend.max(Self::MIN_CPU_S) / divisor.max(Self::MIN_CPU_S),
            bound,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_miss_counts_as_an_infinite_cost() {
        let spread = |costs: &[Option<f64>]| {
            let spread = Spread::of(costs.iter().copied());
            (spread.median, spread.worst)
        };
        assert_eq!(spread(&[]), (None, None));
        assert_eq!(spread(&[Some(4.0), Some(1.0)]), (Some(2.5), Some(4.0)));
        assert_eq!(spread(&[None, Some(4.0), Some(1.0)]), (Some(4.0), None));
        assert_eq!(spread(&[None, Some(1.0)]), (None, None));
    }

    #[test]
    fn a_ratio_with_a_miss_is_a_bound() {
        let bug = |median| {
            let trial = Trial {
                cpu_s: 11.0,
                ..Trial::new("bug", 0)
            };
            let mut bug = BugScore::new("bug", vec![trial]);
            bug.cpu_s.median = median;
            bug
        };
        let ratio = |a, b| Ratio::of(&bug(a), &bug(b), 10.0).map(|r| (r.value, r.bound));
        assert_eq!(ratio(Some(1.0), Some(4.0)), Some((0.25, Bound::Exact)));
        assert_eq!(ratio(Some(1.0), None), Some((0.1, Bound::AtMost)));
        assert_eq!(ratio(None, Some(4.0)), Some((2.5, Bound::AtLeast)));
        assert_eq!(ratio(None, None), None);
    }
}
