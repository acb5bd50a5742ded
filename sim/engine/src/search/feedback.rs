//! Chooses the seeds of a search from the results of its earlier runs.
//!
//! Planning stays a pure function of the seed. The search's run number `n` gets one of the seeds
//! from `n * 1000` to `n * 1000 + 999`, so shards, merges and resumed sweeps need to know only which
//! numbers are done. The choice has two steps: the chain that is furthest behind its share, and then
//! a draw among its seeds that favours untried aims. Always taking the least tried would override
//! the chains' own odds, in favour of the variants with the most details. Shares and weights count
//! the estimated cost of a run, so that a few long runs cannot use up a sweep's time.
//!
//! A result counts only after a fixed number of further choices, which grows with the search. That
//! many runs can be in progress, and the seeds are the same however many of them are.
//!
//! A chain states its *aims*, and an *outline* lists those of a seed without planning it fully. The
//! features that nine in ten runs of a bug share predict its repeats, so seeds with them lose
//! priority. Only the symptom identifies a bug here, so that the choice does not depend on when
//! causes are tested. One run in five ignores the feedback, so that a wrong prediction starves
//! nothing. The state follows from the records, so nothing else is stored.

mod repeats;
#[cfg(test)]
mod tests;

use crate::{
    Error, Systems, scenario,
    search::sweep::{goals::trigger_name, schedule::ScenarioEntry},
};
use repeats::Repeats;
use squall_collections::DynSort;
use squall_history::stream;
use squall_report::{BugKey, GoalKind, RunResult, TestResult, UNGUIDED_EVERY};
use squall_scenario::{CANDIDATES_PER_RUN, ChainShare, Outline, Outliner};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, VecDeque},
    ops::Range,
};

/// The number of seeds that are outlined for each run.
const COMPARED: usize = 10;

/// The weight that a seed gains for each untried place, load at a place, and detail. It starts with 1.
const GAINS: [f64; 3] = [30.0, 2.0, 0.5];

/// The most turns that a run without a new place uses up by its cost, so that every chain keeps recurring.
const TURNS_MAX: f64 = 4.0;

/// The turns that a run uses up if it aims at a new place, and in addition if it only repeats a failure.
const TURNS_IF_NEW: f64 = 0.5;
const TURNS_IF_REPEATED: f64 = 2.0;

/// The multiple of the median share above which a chain is dominant, as those of a stack are.
const DOMINANCE: u32 = 5;

/// The number of attempts after which an aim that was never reached is no longer preferred.
const ATTEMPTS_MAX: u32 = 3;

/// The number of runs whose results do not count yet, and the further choices that add one to it.
const LAG: usize = 8;
const CHOICES_PER_LAG: usize = 8;

/// Returns whether the runs numbered below `end` have seeds to choose from.
pub(crate) fn has_candidates(end: u64) -> bool {
    end.checked_mul(CANDIDATES_PER_RUN).is_some()
}

/// Starts the search of each scenario whose seeds are to be chosen, and returns them by name.
pub(crate) fn of_all(
    entries: &[ScenarioEntry],
    systems: &Systems,
) -> Result<BTreeMap<String, Feedback>, Error> {
    let start = |entry: &ScenarioEntry| {
        let mut loaded = scenario::load_unmeasured(&entry.path, &[], systems)?;
        loaded.adopt(entry.measurements.as_ref())?;
        let feedback = Feedback::new(Outliner::new(loaded.scenario));
        Ok((entry.expected.scenario.clone(), feedback))
    };
    entries
        .iter()
        .filter(|entry| entry.feedback == Some(true))
        .map(start)
        .collect()
}

/// The number of runs that had an aim, and of those that missed it.
#[derive(Clone, Copy, Default)]
struct Attempts {
    made: u32,
    missed: u32,
}

impl Attempts {
    /// Returns whether no run has reached the aim, although one still might.
    fn is_open(self) -> bool {
        self.missed == self.made && self.made < ATTEMPTS_MAX
    }
}

/// A run whose result does not count yet.
struct Recent {
    seed: u64,
    outline: Outline,
    lesson: Option<Lesson>,
}

/// The part of a result from which the search learns.
#[derive(Default)]
struct Lesson {
    /// The names of the triggers that fired.
    fired: Vec<String>,
    /// The bug of a run that failed or tested nothing.
    wasted_on: Option<BugKey>,
}

/// The state of the search in one scenario.
pub(crate) struct Feedback {
    outliner: Outliner,
    /// The turns that each chain has used.
    turns: BTreeMap<&'static str, f64>,
    /// The attempts at each aim, and at each of its more general forms.
    aims: BTreeMap<Vec<String>, Attempts>,
    /// The latest runs, in the order in which they were chosen.
    recent: VecDeque<Recent>,
    chosen: usize,
    has_lag: bool,
    repeats: Repeats,
}

/// Returns each aim of `outline` and its more general forms, with whether `is_reached` holds for it.
fn forms(outline: &Outline, is_reached: impl Fn(&str) -> bool) -> BTreeMap<&[String], bool> {
    let mut all = BTreeMap::new();
    for aim in &outline.aims {
        let is_reached = aim
            .trigger
            .is_none_or(|trigger| is_reached(&trigger_name(trigger)));
        for length in 1..=aim.parts.len() {
            *all.entry(&aim.parts[..length]).or_default() |= is_reached;
        }
    }
    all
}

impl Feedback {
    fn new(outliner: Outliner) -> Feedback {
        Feedback {
            outliner,
            turns: BTreeMap::new(),
            aims: BTreeMap::new(),
            recent: VecDeque::new(),
            chosen: 0,
            has_lag: true,
            repeats: Repeats::default(),
        }
    }

    /// Makes each result count as soon as it is known. The seeds then depend on the order of the results.
    pub(crate) fn learn_at_once(&mut self) {
        self.has_lag = false;
    }

    /// Returns the number of the recent runs whose results count for the next choice.
    fn due(&self) -> usize {
        if self.has_lag {
            (self.recent.len() + 1).saturating_sub(LAG + self.chosen / CHOICES_PER_LAG)
        } else {
            self.recent.len()
        }
    }

    /// Returns false if the next choice should wait for the result of an earlier run.
    pub(crate) fn can_choose(&self) -> bool {
        self.recent
            .iter()
            .take(self.due())
            .all(|recent| recent.lesson.is_some())
    }

    /// Applies the results that count for the next choice.
    fn catch_up(&mut self) {
        let due = Vec::from_iter(self.recent.drain(..self.due()));
        let (known, awaited): (Vec<_>, Vec<_>) =
            due.into_iter().partition(|recent| recent.lesson.is_some());
        awaited
            .into_iter()
            .rev()
            .for_each(|recent| self.recent.push_front(recent));
        for Recent {
            outline, lesson, ..
        } in known
        {
            let Lesson { fired, wasted_on } = lesson.expect("the run has a result");
            for (form, is_reached) in
                forms(&outline, |name| fired.iter().any(|trigger| trigger == name))
            {
                self.aims.entry(form.to_vec()).or_default().missed += u32::from(!is_reached);
            }
            if self.repeats.add(outline.features, wasted_on) {
                *self.turns.entry(outline.chain).or_default() += TURNS_IF_REPEATED;
            }
        }
    }

    /// Returns the seed for the run with this number, and counts it as started.
    pub(crate) fn choose(&mut self, number: u64) -> u64 {
        self.catch_up();
        let seeds = number * CANDIDATES_PER_RUN..(number + 1) * CANDIDATES_PER_RUN;
        let mut rng = stream(number, "feedback");
        let plain = seeds.start + rng.below(CANDIDATES_PER_RUN);
        // Shards take every N-th number, so a draw decides this. Every chain first has a turn.
        let is_plain =
            rng.ratio(1, UNGUIDED_EVERY) && self.turns.len() >= self.outliner.chains().len();
        let guided = (!is_plain)
            .then(|| self.draw(seeds, plain, &mut rng))
            .flatten();
        let (seed, outline) = guided.unwrap_or_else(|| (plain, self.outliner.outline(plain)));
        self.count(seed, outline);
        seed
    }

    fn draw(
        &self,
        seeds: Range<u64>,
        plain: u64,
        rng: &mut squall_history::SeededStream,
    ) -> Option<(u64, Outline)> {
        let mut chains = self.outliner.chains();
        rng.shuffle(&mut chains);
        // Among equals, as in the first round, the larger shares come first.
        chains.dyn_sort_by_key(|chain| Reverse(chain.share));
        let progress = |ChainShare { chain, share }: &ChainShare| {
            self.turns
                .get(chain)
                .map_or(0.0, |turns| turns / f64::from(*share))
        };
        let behind = chains
            .iter()
            .min_by(|a, b| progress(a).total_cmp(&progress(b)))?;
        let chain = self.dominant_chain(&chains, plain).unwrap_or(behind.chain);
        // Sites and the cases of a stack recur, so the first seeds of every run could have the same ones.
        let parts = [plain..seeds.end, seeds.start..plain].into_iter();
        let outlined = parts
            .flat_map(|part| self.outliner.seeds_of(chain, part))
            .take(COMPARED);
        let mut all = Vec::from_iter(outlined.map(|seed| (seed, self.outliner.outline(seed))));
        let weights = Vec::from_iter(all.iter().map(|(_, outline)| self.weight(outline)));
        let mut rest = weights.iter().sum::<f64>() * rng.below(1 << 20) as f64 / f64::from(1 << 20);
        let drawn = weights.iter().position(|weight| {
            rest -= weight;
            rest < 0.0
        });
        drawn.map(|index| all.swap_remove(index))
    }

    /// Returns the chain of `seed`, if it is dominant among `chains`, which are sorted by share. Such
    /// a chain keeps its share from the start, instead of waiting for all others to have a turn.
    fn dominant_chain(&self, chains: &[ChainShare], seed: u64) -> Option<&'static str> {
        let median = chains.get(chains.len() / 2)?.share;
        let dominant = chains
            .iter()
            .filter(|entry| entry.share > median * DOMINANCE);
        let has_seed = |chain: &&str| {
            self.outliner
                .seeds_of(chain, seed..seed + 1)
                .next()
                .is_some()
        };
        dominant.map(|entry| entry.chain).find(has_seed)
    }

    /// Estimates how much more a run can show for its cost than a typical one without new aims.
    fn weight(&self, outline: &Outline) -> f64 {
        let is_open = |form: &&[String]| self.aims.get(*form).is_none_or(|tally| tally.is_open());
        let open = forms(outline, |_| true).into_keys().filter(is_open);
        let gain: f64 = open.filter_map(|form| GAINS.get(form.len() - 1)).sum();
        let avoids = self.repeats.chance_to_avoid(outline.features.as_ref());
        (1.0 + gain) * avoids.powi(3) / outline.cost
    }

    fn count(&mut self, seed: u64, outline: Outline) {
        let new = (outline.aims.iter()).filter(|aim| !self.aims.contains_key(&aim.parts[..1]));
        let is_call = new.map(|aim| aim.trigger.is_some()).max();
        *self.turns.entry(outline.chain).or_default() += match is_call {
            // A service has many more sites than a chain has variants.
            Some(true) => TURNS_IF_NEW / 2.0,
            Some(false) => TURNS_IF_NEW,
            None => outline.cost.min(TURNS_MAX),
        };
        for form in forms(&outline, |_| true).into_keys() {
            self.aims.entry(form.to_vec()).or_default().made += 1;
        }
        self.chosen += 1;
        self.recent.push_back(Recent {
            seed,
            outline,
            lesson: None,
        });
    }

    /// Stops waiting for the result of `seed`, which will come only after all other runs.
    pub(crate) fn do_without(&mut self, seed: u64) {
        for recent in self.recent.iter_mut().filter(|recent| recent.seed == seed) {
            recent.lesson.get_or_insert_default();
        }
    }

    /// Learns from a run, which an earlier or another process may have chosen.
    pub(crate) fn learn(&mut self, result: &RunResult) {
        let Ok(seed) = result.seed.parse() else {
            return;
        };
        let is_awaited = |recent: &Recent| recent.seed == seed && recent.lesson.is_none();
        let index = self.recent.iter().position(is_awaited).unwrap_or_else(|| {
            self.catch_up();
            self.count(seed, self.outliner.outline(seed));
            self.recent.len() - 1
        });
        let goals = result.coverage.iter();
        let fired = goals.filter(|goal| goal.goal == GoalKind::Trigger && goal.count > 0);
        let is_wasted = result.test_result() == TestResult::Failed || result.is_empty_run();
        // The choice of seeds must not depend on when a cause is tested.
        let mut bug = result.bug();
        bug.signature = None;
        self.recent[index].lesson = Some(Lesson {
            fired: fired.map(|goal| goal.name.clone()).collect(),
            wasted_on: is_wasted.then_some(bug),
        });
    }
}
