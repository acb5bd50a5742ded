//! The runs of one scenario, folded: a report on a hundred thousand of them needs little of each, and all of those that tell something.

use crate::{Ending, Meaning, Record, recovery::Times};
use squall_history::OpCounts;
use squall_judge::Judgement;
use std::collections::{BTreeMap, BTreeSet};

/// A seed, as runs are in order: by number, and then those that are none.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Seed(Option<u64>, Box<str>);

impl Seed {
    fn of(text: &str) -> Seed {
        match text.parse::<u64>() {
            Ok(number) if number.to_string() == text => Seed(Some(number), "".into()),
            _ => Seed(None, text.into()),
        }
    }
}

impl std::fmt::Display for Seed {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0
            .map_or(f.write_str(&self.1), |number| write!(f, "{number}"))
    }
}

/// What is kept of every run.
#[derive(Clone, Debug)]
pub(crate) struct Brief {
    pub(crate) verdict: Ending,
    pub(crate) meaning: Meaning,
    pub(crate) cpu_ms: u32,
    digest: Box<str>,
    pub(crate) kept: Option<Box<str>>,
}

/// Of something that runs count: in how many it was, and how often in all.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Seen {
    pub(crate) runs: u64,
    /// In how many of those that were judged valid or invalid.
    judged: u64,
    pub(crate) total: u64,
}

/// How a promise fared: in how many runs it was kept, broken, or undecided.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize)]
pub struct Promise {
    /// It was judged, and kept.
    pub held: u64,
    /// It was broken.
    pub broken: u64,
    /// It could not be decided.
    pub undecided: u64,
}

/// What a run was to a tally.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Added {
    /// A new one.
    New,
    /// The same seed was there, and nothing new is known of it.
    Again,
    /// It takes the place of one that came to no verdict.
    Instead,
    /// The same seed was there, and gave another run.
    Differs,
}

/// The runs of one scenario.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tally {
    runs: BTreeMap<Seed, Brief>,
    /// In whole: the failures, and the canaries' catches.
    telling: BTreeMap<Seed, Record>,
    /// How many runs were no canary's.
    pub(crate) sound: u64,
    pub(crate) ok: u64,
    /// Thousandths: a sum of them is the same in any order.
    pub(crate) sim_ms: u64,
    pub(crate) p50_us: u64,
    pub(crate) p99_us: u64,
    pub(crate) leaderless_ms: u64,
    pub(crate) events: BTreeMap<String, Seen>,
    pub(crate) faults: BTreeMap<String, Seen>,
    named: BTreeSet<String>,
    pub(crate) missed: BTreeSet<String>,
    pub(crate) kinds: BTreeMap<String, OpCounts>,
    /// By checker.
    pub(crate) promises: BTreeMap<String, Promise>,
    pub(crate) times: Times,
    /// When the first run began, and the commit of its program.
    pub(crate) made: Option<(u64, String)>,
}

fn thousandths(x: f64) -> u64 {
    (x * 1e3).round() as u64
}

/// Whether it was judged, so that it has a digest.
fn is_judged(verdict: Ending) -> bool {
    matches!(verdict, Ending::Valid | Ending::Invalid | Ending::Unknown)
}

fn count(into: &mut BTreeMap<String, Seen>, from: &BTreeMap<String, u64>, judged: bool) {
    for (name, n) in from.iter().filter(|(_, n)| **n > 0) {
        // Names are few, and runs many.
        let seen = match into.get_mut(name) {
            Some(seen) => seen,
            None => into.entry(name.clone()).or_default(),
        };
        (seen.runs, seen.judged, seen.total) = (
            seen.runs + 1,
            seen.judged + u64::from(judged),
            seen.total + n,
        );
    }
}

impl Tally {
    pub(crate) fn add(&mut self, record: Record) -> Added {
        let seed = Seed::of(&record.seed);
        if let Some(known) = self.runs.get(&seed) {
            if !is_judged(record.verdict) {
                return Added::Again;
            }
            if is_judged(known.verdict) {
                return if *known.digest == *record.digest {
                    Added::Again
                } else {
                    self.differs(seed, &record)
                };
            }
            // The first one came to no verdict, and counted for nothing but itself.
            self.sound -= u64::from(record.canary.is_none());
            self.telling.remove(&seed);
            self.put(seed, record);
            return Added::Instead;
        }
        self.put(seed, record);
        Added::New
    }

    fn differs(&mut self, seed: Seed, other: &Record) -> Added {
        let why = format!(
            "the same seed produced two different runs, {} and {}",
            self.runs[&seed].digest, other.digest
        );
        let record = Record {
            canary: other.canary.clone(),
            ..Record::of_no_run(&other.scenario, &other.seed, Ending::NonDeterministic, why)
        };
        if let Some(brief) = self.runs.get_mut(&seed) {
            (brief.verdict, brief.meaning) = (record.verdict, record.meaning());
        }
        self.telling.insert(seed, record);
        Added::Differs
    }

    fn put(&mut self, seed: Seed, record: Record) {
        let (verdict, meaning) = (record.verdict, record.meaning());
        let judged = matches!(verdict, Ending::Valid | Ending::Invalid);
        self.sound += u64::from(record.canary.is_none());
        self.ok += record.ops.ok;
        self.sim_ms += thousandths(record.sim_s);
        self.p50_us += thousandths(record.latency_ms.p50);
        self.p99_us += thousandths(record.latency_ms.p99);
        self.leaderless_ms += thousandths(record.leaderless_s);
        count(&mut self.events, &record.events, judged);
        count(&mut self.faults, &record.faults, judged);
        for (verb, ops) in &record.kinds {
            let sum = match self.kinds.get_mut(verb) {
                Some(sum) => sum,
                None => self.kinds.entry(verb.clone()).or_default(),
            };
            (sum.ok, sum.fail, sum.info) =
                (sum.ok + ops.ok, sum.fail + ops.fail, sum.info + ops.info);
        }
        for (checker, word) in &record.checkers {
            let promise = match self.promises.get_mut(checker) {
                Some(promise) => promise,
                None => self.promises.entry(checker.clone()).or_default(),
            };
            let count = match Judgement::named(word) {
                Some(Judgement::Valid) => &mut promise.held,
                Some(Judgement::Invalid) => &mut promise.broken,
                Some(Judgement::Unknown) | None => &mut promise.undecided,
            };
            *count += 1;
        }
        self.times.add(&record.recovery);
        if let Some(made) = record
            .made
            .as_ref()
            .filter(|made| self.made.as_ref().is_none_or(|(at, _)| made.at < *at))
        {
            self.made = Some((made.at, made.commit.clone()));
        }
        let brief = Brief {
            verdict,
            meaning,
            cpu_ms: thousandths(record.cpu_s) as u32,
            digest: record.digest.as_str().into(),
            kept: record.kept.as_deref().map(Into::into),
        };
        self.runs.insert(seed.clone(), brief);
        for name in record
            .named
            .keys()
            .filter(|name| !self.named.contains(*name))
            .cloned()
            .collect::<Vec<_>>()
        {
            self.named.insert(name);
        }
        for name in record
            .missed
            .iter()
            .filter(|name| !self.missed.contains(*name))
            .cloned()
            .collect::<Vec<_>>()
        {
            self.missed.insert(name);
        }
        if meaning != Meaning::Met {
            self.telling.insert(seed, record);
        }
    }

    /// Whether there is a run of this seed.
    pub(crate) fn has(&self, seed: &str) -> bool {
        self.runs.contains_key(&Seed::of(seed))
    }

    /// How many runs there are.
    pub(crate) fn len(&self) -> usize {
        self.runs.len()
    }

    /// Every run with its seed, in order.
    pub(crate) fn runs(&self) -> impl Iterator<Item = (String, &Brief)> {
        self.runs
            .iter()
            .map(|(seed, brief)| (seed.to_string(), brief))
    }

    /// Those that tell something: failures, and the canaries' catches.
    pub(crate) fn telling(&self) -> impl Iterator<Item = &Record> {
        self.telling.values()
    }

    /// The whole record of a run that tells something.
    pub(crate) fn record(&self, seed: &str) -> Option<&Record> {
        self.telling.get(&Seed::of(seed))
    }

    pub(crate) fn count(&self, ending: Ending) -> usize {
        self.runs
            .values()
            .filter(|run| run.verdict == ending)
            .count()
    }

    pub(crate) fn cpu_s(&self) -> f64 {
        self.runs
            .values()
            .map(|run| u64::from(run.cpu_ms))
            .sum::<u64>() as f64
            / 1e3
    }

    /// Whether an event happened in a run that was judged.
    pub(crate) fn happened(&self, event: &str) -> bool {
        self.events.get(event).is_some_and(|seen| seen.judged > 0)
    }

    /// Whether a fault of this name (an id of its own, or a kind) did something.
    pub(crate) fn did(&self, fault: &str) -> bool {
        self.faults.contains_key(fault) || self.named.contains(fault)
    }

    /// A line for each run: what of it is the run's, and not the machine's.
    pub(crate) fn digests(&self, scenario: &str) -> impl Iterator<Item = String> {
        self.runs.iter().map(move |(seed, run)| {
            format!(
                "{scenario:?} {seed} {} {}\n",
                run.verdict.word(),
                run.digest
            )
        })
    }
}
