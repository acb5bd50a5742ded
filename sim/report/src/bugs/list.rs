//! Lists the bugs of a sweep.

mod merge;

use super::{BugKey, Cause, Extent, Place};
use crate::{
    Sweep,
    cause::without_line,
    result::{RunFinding, RunResult},
    seed::Seed,
    tally::FullRun,
};
use squall_collections::DynSort;
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

/// The directory, within a saved run, of the run of its shrunk plan.
pub(crate) const SHRUNK_DIR: &str = "small";

/// The failed runs of a sweep that have one manifestation and one place.
#[derive(Clone, Debug, PartialEq)]
pub struct Bug<'s> {
    /// The identity. It has no signature if the cause was not tested.
    pub key: BugKey,
    /// The runs, ordered by scenario and seed.
    pub runs: Vec<&'s RunResult>,
    /// The run that represents the bug: a saved one, with the most fully tested cause, and then the
    /// cheapest.
    pub example: &'s RunResult,
    /// True if the saved run of `example` is filed under another violation, which commands then choose.
    pub is_secondary: bool,
    /// The runs whose cause was not tested, but that [may have](RunFinding::may_have) this bug. They
    /// belong to no bug, and only the most frequent one that they may have lists them.
    pub untested: Option<Box<Bug<'s>>>,
    /// The groups with another identity whose reduced runs show this bug. `runs` includes theirs.
    pub merged: Vec<Bug<'s>>,
}

fn cause_of(run: &RunResult) -> Option<&Cause> {
    run.findings.first()?.cause.as_deref()
}

/// Returns whether `run`, whose cause was not tested, may have the tested `bug`.
fn may_repeat(run: &RunResult, bug: &BugKey) -> bool {
    let main = run.findings.first();
    main.is_some_and(|it| it.manifestation() == bug.manifestation && it.may_have(bug))
}

fn identity(run: &RunResult) -> (&str, Seed) {
    (&run.scenario, Seed::of(&run.seed))
}

/// Returns a key by which the best example of a bug sorts first.
fn rank(filed: &FullRun) -> impl Ord {
    let (run, cause) = (&filed.result, cause_of(&filed.result));
    let faults = || cause.iter().flat_map(|it| &it.faults);
    (
        run.kept.is_none(),
        cause.map_or(Extent::Repeat, |it| it.extent),
        cause.is_none(),
        !cause.is_some_and(|it| it.is_saved),
        (filed.is_secondary, run.is_masked()),
        faults().any(|it| !it.is_certain),
        faults().count(),
        run.cost(),
        identity(run),
    )
}

impl<'s> Bug<'s> {
    fn of(key: BugKey, all: &[&'s FullRun]) -> Option<Bug<'s>> {
        let example = all.iter().min_by_key(|it| rank(it))?;
        let mut runs = Vec::from_iter(all.iter().map(|it| &it.result));
        runs.dyn_sort_by_key(|it| identity(it));
        Some(Bug {
            key,
            runs,
            example: &example.result,
            is_secondary: example.is_secondary,
            untested: None,
            merged: vec![],
        })
    }

    /// Returns the bug of one run.
    pub(crate) fn single(example: &'s RunResult) -> Bug<'s> {
        Bug {
            key: example.bug(),
            runs: vec![example],
            example,
            is_secondary: false,
            untested: None,
            merged: vec![],
        }
    }

    /// Adds the runs of a group that has proved to be this bug.
    fn absorb(&mut self, mut other: Bug<'s>) {
        let add = |own: &mut Bug<'s>, other: &Bug<'s>| {
            own.runs.extend(&other.runs);
            own.runs.dyn_sort_by_key(|it| identity(it));
            own.runs.dedup_by_key(|it| identity(it));
        };
        add(self, &other);
        match (&mut self.untested, other.untested.take()) {
            (Some(own), Some(untested)) => add(own, &untested),
            (own @ None, untested) => *own = untested,
            (Some(_), None) => {}
        }
        self.merged.append(&mut other.merged);
        self.merged.push(other);
    }

    /// Returns the number of runs, without the untested ones.
    pub fn count(&self) -> u64 {
        self.runs.len() as u64
    }

    /// Returns whether the bug has an identity. Otherwise its runs only look alike.
    pub fn is_tested(&self) -> bool {
        self.key.signature.is_some()
    }

    /// Returns whether nothing in the identity points at the program, so that other bugs can share it.
    pub(crate) fn may_mix(&self) -> bool {
        // Such a panic is identified by its source file.
        let has_only_file = |it: &RunFinding| {
            it.function.is_none() && without_line(&it.fingerprint) != it.fingerprint
        };
        let is_step = self.finding().is_some_and(|it| Place::is_step(&it.checker));
        self.key
            .signature
            .iter()
            .flat_map(|it| &it.place)
            .any(|it| match it {
                Place::Rule => !is_step,
                Place::Error => self.finding().is_some_and(has_only_file),
                other => other.is_by_faults() || matches!(other, Place::Unknown | Place::LocalRead),
            })
    }

    /// Returns the finding under which the example is filed.
    pub fn finding(&self) -> Option<&'s RunFinding> {
        self.example.findings.first()
    }

    /// Returns the cause of the example, which is partial or missing unless the bug is tested.
    pub fn cause(&self) -> Option<&'s Cause> {
        cause_of(self.example)
    }

    /// Returns the directory of the saved run that has only the needed faults.
    pub fn cause_dir(&self) -> Option<String> {
        let kept = self.example.kept.as_ref()?;
        let cause = self.cause().filter(|it| it.is_saved)?;
        Some(format!("{kept}/{}", cause.dir(&self.finding()?.label)))
    }

    /// Returns the directory that has the run of the shrunk plan, if there is one.
    pub(crate) fn shrunk_dir(&self) -> Option<String> {
        let kept = self.example.kept.as_ref().filter(|_| !self.is_secondary)?;
        Some(format!("{kept}/{SHRUNK_DIR}"))
    }

    /// Returns the number of runs with each fingerprint, the most frequent first, and those of
    /// merged groups last.
    pub fn fingerprints(&self) -> Vec<(&'s str, u64)> {
        let mut counts = BTreeMap::new();
        for run in &self.runs {
            *counts.entry(run.group()).or_default() += 1;
        }
        let mut counts = Vec::from_iter(counts);
        let is_merged = |name: &str| self.merged.iter().any(|it| it.example.group() == name);
        counts.dyn_sort_by_key(|(name, runs)| (is_merged(name), Reverse(*runs)));
        counts
    }

    /// Returns the name under which people see the bug.
    pub(crate) fn name(&self) -> String {
        if self.key.is_of_request() {
            self.key.id()
        } else {
            self.title()
        }
    }

    /// Returns the most frequent fingerprints as text.
    pub(crate) fn title(&self) -> String {
        const SHOWN: usize = 3;
        let all = self.fingerprints();
        let names = Vec::from_iter(all.iter().take(SHOWN).map(|it| it.0)).join(", ");
        match all.len().saturating_sub(SHOWN) {
            0 => names,
            more => format!("{names} and {more} more"),
        }
    }
}

impl Sweep {
    /// Returns the bugs that fail the sweep, the most frequent first. The order in which the runs were
    /// added does not matter.
    pub fn bugs(&self) -> Vec<Bug<'_>> {
        let mut by_key = BTreeMap::<_, Vec<_>>::new();
        for run in self.filings() {
            by_key.entry(run.result.bug()).or_default().push(run);
        }
        let (tested, untested): (Vec<_>, Vec<_>) =
            by_key.into_iter().partition(|it| it.0.signature.is_some());
        let mut bugs = Vec::from_iter(tested.into_iter().filter_map(|it| Bug::of(it.0, &it.1)));
        bugs.dyn_sort_by_key(|bug| Reverse(bug.count()));
        let tested = bugs.len();
        for (key, runs) in untested {
            let mut by_bug = BTreeMap::<_, Vec<_>>::new();
            for run in runs {
                let index = bugs[..tested]
                    .iter()
                    .position(|it| may_repeat(&run.result, &it.key));
                by_bug.entry(index).or_default().push(run);
            }
            for (index, runs) in by_bug {
                let group = Bug::of(key.clone(), &runs);
                match index {
                    Some(index) => bugs[index].untested = group.map(Box::new),
                    None => bugs.extend(group),
                }
            }
        }
        merge::merge(self, &mut bugs);
        bugs.dyn_sort_by_key(|bug| (Reverse(bug.count()), bug.is_secondary));
        bugs
    }
}

impl Sweep {
    /// Returns the number of failed runs without the repeats of a violation. A run that has no
    /// violation, such as one that timed out, always counts.
    pub fn distinct_failures(&self) -> usize {
        let results = self.failed_runs().map(|run| &run.result);
        let (violations, others): (Vec<_>, Vec<_>) =
            results.partition(|it| it.filed_violation().is_some());
        let bugs = violations.iter().map(|it| (it.bug(), it));
        let (tested, untested): (Vec<_>, Vec<_>) = bugs.partition(|it| it.0.signature.is_some());
        let tested = BTreeSet::from_iter(tested.into_iter().map(|it| it.0));
        // A failure that waits for its test is probably a repeat.
        let new =
            (untested.into_iter()).filter(|it| !tested.iter().any(|bug| may_repeat(it.1, bug)));
        others.len() + tested.len() + BTreeSet::from_iter(new.map(|it| it.0)).len()
    }
}
