//! Many runs: counted, and grouped by what is probably one bug.

use crate::{Added, Ending, FailureSummary, Meaning, Promise, Record, RunReport, tally::Tally};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::collections::{BTreeMap, BTreeSet};

/// What a sweep expects of one scenario.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Selected {
    /// The scenario's name.
    pub scenario: String,
    /// Its file, and whether that is a plan, which has no seeds.
    #[serde(default)]
    pub file: (String, bool),
    /// The checker that must find a violation, of a canary.
    pub canary: Option<String>,
    /// What must happen sometimes.
    pub sometimes: Vec<String>,
    /// The checkers that it names.
    #[serde(default)]
    pub checkers: Vec<String>,
    /// Its faults: their ids, or their kinds where they have none.
    pub faults: Vec<String>,
    /// How many seeds it was given.
    pub seeds: u64,
}

/// A sweep, as far as it came.
#[derive(Clone, Debug, Default)]
pub struct Sweep {
    /// Its scenarios, in order.
    pub selected: Vec<Selected>,
    /// Its runs, by scenario.
    tallies: BTreeMap<String, Tally>,
    /// Why it ended before its end, if it did.
    pub cut_short: Option<String>,
    /// Whether the text report includes the coverage counts and the recovery times.
    pub show_coverage: bool,
    /// The summaries of saved failures, by directory. That of a shrunk run is under its own directory, `DIR/small`.
    pub failure_summaries: BTreeMap<String, FailureSummary>,
    /// How many runs were made twice.
    pub rechecked: u64,
    /// Of failures that were shrunk, by where they were kept: the smallest plan, and what happened in its run.
    pub small: BTreeMap<String, Small>,
    /// How wide the terminal is that shows it; `None`: it is no terminal.
    pub columns: Option<usize>,
    /// The options and circumstances that its records do not contain.
    pub context: crate::SweepContext,
}

/// The smallest run that fails in the same way.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Small {
    /// Its plan, in YAML.
    pub plan: String,
    /// What happened in it: [`story`](crate::story).
    pub story: String,
}

/// Failures that are probably one bug.
#[derive(Clone, Debug, PartialEq)]
pub struct Group<'s> {
    /// `liveness/not-served`.
    pub fingerprint: String,
    /// In which scenarios.
    pub scenarios: BTreeSet<&'s str>,
    /// How many runs.
    pub count: u64,
    /// The one that cost the least CPU time.
    pub cheapest: &'s Record,
}

/// A promise that was broken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Broken<'s> {
    /// `liveness/not-served`.
    pub kind: &'s str,
    /// In how many runs.
    pub runs: usize,
    /// After which other one it was broken most often, and in how many runs.
    pub after: Option<(&'s str, usize)>,
}

/// A sweep of fewer seeds says nothing about `sometimes`.
pub(crate) const SEEDS_FOR_SOMETIMES: usize = 20;

/// From how many operations of a kind it tells something that none was answered.
const ASKED_OFTEN: u64 = 20;

impl Sweep {
    /// What is known of these runs, in whichever order they come.
    pub fn of(selected: Vec<Selected>, records: impl IntoIterator<Item = Record>) -> Sweep {
        let mut sweep = Sweep {
            selected,
            ..Sweep::default()
        };
        records.into_iter().for_each(|record| _ = sweep.add(record));
        sweep
    }

    /// One more run. Of a seed that is there already it is told whether it gave the same.
    pub fn add(&mut self, record: Record) -> Added {
        match self.tallies.get_mut(&record.scenario) {
            Some(tally) => tally.add(record),
            None => self
                .tallies
                .entry(record.scenario.clone())
                .or_default()
                .add(record),
        }
    }

    /// One run, as a sweep of one seed.
    pub(crate) fn of_one(report: &RunReport) -> Sweep {
        let sometimes = report
            .sometimes
            .iter()
            .map(|event| event.name().to_string())
            .collect();
        let (scenario, canary, file) = (
            report.scenario.clone(),
            report.canary.clone(),
            Default::default(),
        );
        let selected = Selected {
            scenario,
            file,
            canary,
            sometimes,
            checkers: vec![],
            faults: vec![],
            seeds: 1,
        };
        Sweep::of(
            vec![selected],
            [Record::of(report, report.canary.as_deref())],
        )
    }

    /// The runs of a scenario.
    pub(crate) fn tally(&self, scenario: &str) -> &Tally {
        static NONE: std::sync::LazyLock<Tally> = std::sync::LazyLock::new(Tally::default);
        self.tallies.get(scenario).unwrap_or(&NONE)
    }

    pub(crate) fn tallies(&self) -> impl Iterator<Item = &Tally> + Clone {
        self.tallies.values()
    }

    /// How many runs there are.
    pub fn runs(&self) -> usize {
        self.tallies().map(Tally::len).sum()
    }

    /// How many a scenario has.
    pub fn runs_of(&self, scenario: &str) -> usize {
        self.tally(scenario).len()
    }

    /// Whether there is a run of this scenario and seed.
    pub fn has(&self, scenario: &str, seed: &str) -> bool {
        self.tally(scenario).has(seed)
    }

    /// When its first run began, in milliseconds since 1970, and the commit of the program.
    pub fn made(&self) -> (u64, String) {
        self.tallies()
            .filter_map(|tally| tally.made.clone())
            .min()
            .unwrap_or((0, "unknown".to_string()))
    }

    /// Whether an event happened in some run.
    pub fn happened(&self, event: &str) -> bool {
        self.tallies().any(|tally| tally.events.contains_key(event))
    }

    /// A hash over what every run was: the same for the same seeds and code, on whatever machines, in whichever order.
    pub fn records_digest(&self) -> String {
        let mut hash = Sha256::new();
        self.tallies
            .iter()
            .flat_map(|(scenario, tally)| tally.digests(scenario))
            .for_each(|line| hash.update(line));
        hash.finalize().iter().map(|b| format!("{b:02x}")).collect()
    }

    /// The runs that failed, scenario by scenario.
    pub fn failures(&self) -> Vec<&Record> {
        // As they were selected; what nobody selected comes last.
        let place = |name: &str| {
            self.selected
                .iter()
                .position(|s| s.scenario == name)
                .unwrap_or(usize::MAX)
        };
        let mut all: Vec<(&String, &Tally)> = self.tallies.iter().collect();
        all.sort_by_key(|(name, _)| place(name));
        all.into_iter()
            .flat_map(|(_, tally)| tally.telling())
            .filter(|r| r.meaning() == Meaning::Failed)
            .collect()
    }

    /// The canaries that did not fail by their checker.
    pub fn mute_canaries(&self) -> Vec<&Selected> {
        self.silent_canaries()
            .filter(|s| self.runs_of(&s.scenario) as u64 >= s.seeds)
            .collect()
    }

    /// The canaries that did not fail yet, and were not given all of their seeds.
    pub fn undecided_canaries(&self) -> Vec<&Selected> {
        self.silent_canaries()
            .filter(|s| (self.runs_of(&s.scenario) as u64) < s.seeds)
            .collect()
    }

    pub(crate) fn silent_canaries(&self) -> impl Iterator<Item = &Selected> {
        self.selected
            .iter()
            .filter(|s| s.canary.is_some() && !self.is_caught(&s.scenario))
    }

    /// Returns the checker and the first failing run of each canary that was caught.
    pub(crate) fn caught_canaries(&self) -> Vec<(&str, &Record)> {
        let first = |scenario: &str| {
            self.tally(scenario)
                .telling()
                .find(|record| record.meaning() == Meaning::Caught)
        };
        self.selected
            .iter()
            .filter_map(|selected| Some((selected.canary.as_deref()?, first(&selected.scenario)?)))
            .collect()
    }

    /// Whether a canary's checker has found it.
    pub fn is_caught(&self, scenario: &str) -> bool {
        self.tally(scenario)
            .telling()
            .any(|r| r.meaning() == Meaning::Caught)
    }

    /// The events that never happened, although a scenario says that they do sometimes: (scenario, event).
    pub fn vacuous(&self) -> Vec<(&str, &str)> {
        self.never_happened(|runs| runs >= SEEDS_FOR_SOMETIMES)
    }

    /// Those of scenarios whose runs are too few to judge by that.
    pub fn not_yet(&self) -> Vec<(&str, &str)> {
        self.never_happened(|runs| runs > 0 && runs < SEEDS_FOR_SOMETIMES)
    }

    fn never_happened(&self, counts: impl Fn(usize) -> bool) -> Vec<(&str, &str)> {
        let mut never = Vec::new();
        for s in &self.selected {
            let tally = self.tally(&s.scenario);
            if counts(tally.count(Ending::Valid) + tally.count(Ending::Invalid)) {
                never.extend(
                    s.sometimes
                        .iter()
                        .filter(|e| !tally.happened(e))
                        .map(|e| (s.scenario.as_str(), e.as_str())),
                );
            }
        }
        never
    }

    /// The kinds of operations that were asked often and answered in no run, and how often: (scenario, verb, count). What is
    /// never answered is never tested.
    pub fn unanswered(&self) -> Vec<(&str, &str, u64)> {
        let mut all = Vec::new();
        for s in self.selected.iter().filter(|s| s.canary.is_none()) {
            let unanswered = self
                .tally(&s.scenario)
                .kinds
                .iter()
                .filter(|(_, ops)| ops.ok == 0 && ops.fail + ops.info >= ASKED_OFTEN);
            all.extend(
                unanswered
                    .map(|(verb, ops)| (s.scenario.as_str(), verb.as_str(), ops.fail + ops.info)),
            );
        }
        all
    }

    /// The faults that fired in some run and did nothing in any: (scenario, fault).
    pub fn idle_faults(&self) -> BTreeSet<(&str, &str)> {
        let of = |(scenario, tally)| {
            let tally: &Tally = tally;
            let scenario: &String = scenario;
            tally
                .missed
                .iter()
                .filter(|id| !tally.did(id))
                .map(|id| (scenario.as_str(), id.as_str()))
        };
        self.tallies.iter().flat_map(of).collect()
    }

    /// The faults that fired in no run, of scenarios that had enough: (scenario, fault).
    pub fn unfired_faults(&self) -> Vec<(&str, &str)> {
        let enough =
            |s: &&Selected| s.canary.is_none() && self.runs_of(&s.scenario) >= SEEDS_FOR_SOMETIMES;
        let fired = |tally: &Tally, fault: &str| tally.did(fault) || tally.missed.contains(fault);
        let of = |s| -> Vec<(&str, &str)> {
            let s: &Selected = s;
            let tally = self.tally(&s.scenario);
            s.faults
                .iter()
                .filter(|fault| !fired(tally, fault))
                .map(|fault| (s.scenario.as_str(), fault.as_str()))
                .collect()
        };
        self.selected.iter().filter(enough).flat_map(of).collect()
    }

    /// The promises that a scenario names and no run of it let anybody judge: (scenario, checker, runs).
    pub fn unjudged(&self) -> Vec<(&str, &str, usize)> {
        let named = |s| -> Vec<(&str, &str, usize)> {
            let s: &Selected = s;
            let tally = self.tally(&s.scenario);
            let judged = |name: &String| {
                tally
                    .promises
                    .get(name)
                    .is_some_and(|promise| promise.held + promise.broken > 0)
            };
            let never = s
                .checkers
                .iter()
                .filter(|name| tally.len() > 0 && !judged(name));
            never
                .map(|name| (s.scenario.as_str(), name.as_str(), tally.len()))
                .collect()
        };
        self.selected
            .iter()
            .filter(|s| s.canary.is_none())
            .flat_map(named)
            .collect()
    }

    /// How each promise fared, in all runs but those of canaries.
    pub fn promises(&self) -> BTreeMap<&str, Promise> {
        let mut all: BTreeMap<&str, Promise> = BTreeMap::new();
        for s in self.selected.iter().filter(|s| s.canary.is_none()) {
            s.checkers
                .iter()
                .for_each(|name| _ = all.entry(name).or_default());
            for (name, more) in &self.tally(&s.scenario).promises {
                let sum = all.entry(name).or_default();
                (sum.held, sum.broken, sum.undecided) = (
                    sum.held + more.held,
                    sum.broken + more.broken,
                    sum.undecided + more.undecided,
                );
            }
        }
        all
    }

    /// Whether everything that its scenarios are about happened in some run.
    pub fn says_enough(&self) -> bool {
        let unjudged = self
            .unjudged()
            .into_iter()
            .any(|(_, _, runs)| runs >= SEEDS_FOR_SOMETIMES);
        self.vacuous().is_empty()
            && self.unfired_faults().is_empty()
            && self.unanswered().is_empty()
            && !unjudged
    }

    /// What happened over all runs, and in how many of them: faults that did something, and events.
    pub fn coverage(&self) -> [(&'static str, BTreeMap<&str, usize>); 2] {
        let (mut faults, mut events): (BTreeMap<&str, usize>, BTreeMap<&str, usize>) =
            Default::default();
        for tally in self.tallies() {
            tally
                .faults
                .iter()
                .for_each(|(fault, seen)| *faults.entry(fault).or_default() += seen.runs as usize);
            tally
                .events
                .iter()
                .for_each(|(event, seen)| *events.entry(event).or_default() += seen.runs as usize);
        }
        [("faults", faults), ("events", events)]
    }

    /// The failures, grouped; the most frequent first.
    pub fn groups(&self) -> Vec<Group<'_>> {
        let mut groups: BTreeMap<String, Vec<&Record>> = BTreeMap::new();
        for record in self.failures() {
            groups
                .entry(record.group().to_string())
                .or_default()
                .push(record);
        }
        let mut groups: Vec<Group<'_>> = groups
            .into_iter()
            .map(|(fingerprint, records)| Group {
                fingerprint,
                scenarios: records.iter().map(|r| r.scenario.as_str()).collect(),
                count: records.len() as u64,
                cheapest: records
                    .into_iter()
                    .min_by(|a, b| a.cpu_s.total_cmp(&b.cpu_s))
                    .expect("a group has a record"),
            })
            .collect();
        groups.sort_by(|a, b| {
            b.count
                .cmp(&a.count)
                .then_with(|| a.fingerprint.cmp(&b.fingerprint))
        });
        groups
    }

    /// Which promises were broken in how many runs, and after which other one most often: what nearly always comes later is a consequence.
    pub fn broken(&self) -> Vec<Broken<'_>> {
        let failures = self.failures();
        let mut kinds: BTreeMap<&str, (usize, BTreeMap<&str, usize>)> = BTreeMap::new();
        for record in &failures {
            for (kind, at) in &record.broken {
                let (runs, before) = kinds.entry(kind).or_default();
                *runs += 1;
                record
                    .broken
                    .iter()
                    .filter(|(_, other)| *other < at)
                    .for_each(|(other, _)| *before.entry(other).or_default() += 1);
            }
        }
        let after = |before: BTreeMap<_, usize>| before.into_iter().max_by_key(|(_, runs)| *runs);
        let mut all: Vec<_> = kinds
            .into_iter()
            .map(|(kind, (runs, before))| Broken {
                kind,
                runs,
                after: after(before),
            })
            .collect();
        all.sort_by_key(|broken| std::cmp::Reverse(broken.runs));
        all
    }

    /// The worst that happened.
    pub fn worst(&self) -> Option<Ending> {
        let mute = (!self.mute_canaries().is_empty()).then_some(Ending::Invalid);
        let undecided = (!self.undecided_canaries().is_empty()).then_some(Ending::Unknown);
        self.failures()
            .iter()
            .map(|r| r.verdict)
            .max()
            .max(mute)
            .max(undecided)
    }
}

#[cfg(test)]
#[path = "sweep_tests.rs"]
mod tests;
