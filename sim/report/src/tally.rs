//! Aggregates the runs of one scenario. To scale to large sweeps, a full record is kept only for a
//! run that failed or found a canary's planted bug.

use crate::{
    RunStatus, TestResult,
    account::Account,
    coverage::{GoalKind, layers::Meetings},
    known::Match,
    leads::Leads,
    recovery::RecoveryTimes,
    remarks::Basis,
    result::{IDLE_PHASE, RunResult},
    seed::Seed,
};
use squall_history::{Event, OpCounts};
use std::collections::{BTreeMap, BTreeSet};

/// The few fields of a run's record that are kept in memory for every run, even a passing one.
#[derive(Clone, Debug)]
pub(crate) struct RunSummary {
    pub(crate) verdict: RunStatus,
    pub(crate) test_result: TestResult,
    /// True if the run failed, but only in known ways.
    pub(crate) is_known: bool,
    /// True if the run tested nothing, and is not the run of a canary.
    pub(crate) is_empty: bool,
    pub(crate) cpu_ms: u32,
    work: u64,
    /// The seed of the draws that the run shares with those of other seeds, if it does.
    pub(crate) shared_draws: Option<u64>,
    digest: Box<str>,
    pub(crate) saved_dir: Option<Box<str>>,
}

/// A run that is kept in full.
#[derive(Clone, Debug)]
pub(crate) struct FullRun {
    pub(crate) result: RunResult,
    /// Copies of the run, filed under each of its other independent violations.
    pub(crate) secondary: Vec<FullRun>,
    /// True for the elements of `secondary`.
    pub(crate) is_secondary: bool,
}

impl FullRun {
    fn of(result: RunResult) -> FullRun {
        let new = |result: RunResult, secondary, is_secondary| FullRun {
            result,
            secondary,
            is_secondary,
        };
        let secondary = result.refiled().into_iter().map(|it| new(it, vec![], true));
        new(result, secondary.collect(), false)
    }
}

/// The runs of one scenario that have the same known failure.
#[derive(Clone, Debug)]
pub(crate) struct KnownRuns {
    pub(crate) seeds: BTreeSet<Seed>,
    /// The runs whose main finding is this failure.
    pub(crate) filed: BTreeSet<Seed>,
    /// The runs that the violation's checker did not examine to their end.
    pub(crate) unexamined: BTreeSet<Seed>,
    /// The first run that was saved, or else the first run.
    pub(crate) example: FullRun,
    /// The summary of the example's violation.
    pub(crate) summary: String,
}

impl KnownRuns {
    pub(crate) fn count(&self) -> u64 {
        self.seeds.len() as u64
    }
}

/// The frequency of an event or a fault kind: the number of runs that had it, and its total
/// occurrences.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Frequency {
    pub(crate) runs: u64,
    /// The occurrences in runs whose verdict is `valid` or `invalid`.
    decided: u64,
    pub(crate) total: u64,
}

/// The number of runs in which a checker returned each verdict.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize)]
pub struct VerdictCounts {
    /// The number of `valid` verdicts.
    pub valid: u64,
    /// The number of `invalid` verdicts.
    pub invalid: u64,
    /// The number of `unknown` verdicts.
    pub unknown: u64,
}

/// The result of adding a run to a sweep.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AddResult {
    /// The sweep had no run of this seed, so the run was added.
    New,
    /// The sweep already had a run of this seed. The new run was ignored, because it has the same
    /// digest or has no verdict.
    Again,
    /// The run replaces an earlier run of the seed that had no verdict.
    Instead,
    /// The sweep already had a run of this seed with a different digest, which is a determinism
    /// failure.
    Differs,
}

/// The coverage of one scenario's checked runs.
#[derive(Clone, Debug, Default)]
pub(crate) struct Reach {
    /// The total count of each goal that the scenario does not declare.
    pub(crate) goals: BTreeMap<(GoalKind, String), u64>,
    /// The number of runs with each number of acknowledged writes, and of effective faults.
    pub(crate) writes: BTreeMap<u64, usize>,
    pub(crate) faults: BTreeMap<u64, usize>,
    /// The number of combinations of a site and a fault, and the names of those that were tried.
    pub(crate) combinations: u64,
    pub(crate) tried: BTreeSet<String>,
    pub(crate) meetings: Meetings,
}

impl Reach {
    fn add(&mut self, record: &RunResult) {
        use GoalKind::{Command, Site, Situation, Trigger};
        for it in &record.coverage {
            if matches!(it.goal, Command | Site | Situation | Trigger) {
                let sum = self.goals.entry((it.goal, it.name.clone())).or_default();
                *sum = sum.saturating_add(it.count);
            } else if it.goal == GoalKind::Combination {
                self.tried.insert(it.name.clone());
            } else if it.goal == GoalKind::Combinations {
                self.combinations = self.combinations.max(it.count);
            }
        }
        self.meetings.add(&record.coverage);
        let writes = record.events.get(Event::WriteAcknowledged.name());
        *self.writes.entry(writes.copied().unwrap_or(0)).or_default() += 1;
        let faults = record.faults.iter().filter(|(kind, _)| *kind != IDLE_PHASE);
        *self
            .faults
            .entry(faults.map(|(_, count)| count).sum())
            .or_default() += 1;
    }
}

/// The aggregated runs of one scenario.
#[derive(Clone, Debug, Default)]
pub(crate) struct ScenarioTally {
    runs: BTreeMap<Seed, RunSummary>,
    /// The full records of the runs that failed or found a canary's planted bug.
    full_records: BTreeMap<Seed, FullRun>,
    /// The runs that failed only in known ways, by the index of the entry and the fingerprint.
    pub(crate) known: BTreeMap<(usize, String), KnownRuns>,
    /// The runs that repeat a seed with a bug masked.
    pub(crate) masked: BTreeSet<Seed>,
    /// The number of runs that are not canary runs.
    pub(crate) non_canary_runs: u64,
    /// The empty run with the lowest seed.
    pub(crate) empty_example: Option<FullRun>,
    /// The number of runs that are not empty, and in which a fault took effect.
    pub(crate) runs_with_tested_faults: usize,
    pub(crate) runs_with_failing_writes: usize,
    /// The run with the lowest seed among those in which writes kept failing.
    pub(crate) writes_example: Option<FullRun>,
    /// The name and the label of each system that the runs tested. Plans that share a name may have
    /// different ones.
    pub(crate) systems: BTreeSet<(String, String)>,
    pub(crate) reach: Reach,
    pub(crate) account: Account,
    /// The sum of the evidence in the valid runs.
    pub(crate) basis: Basis,
    pub(crate) leads: Leads,
    pub(crate) ok: u64,
    /// The total virtual time of all runs, in milliseconds. This and the following sums are
    /// integers, so that they do not depend on the order of runs.
    pub(crate) sim_ms: u64,
    pub(crate) p50_us: u64,
    pub(crate) p99_us: u64,
    pub(crate) leaderless_ms: u64,
    pub(crate) events: BTreeMap<String, Frequency>,
    pub(crate) faults: BTreeMap<String, Frequency>,
    named_faults: BTreeMap<String, Frequency>,
    pub(crate) missed: BTreeSet<String>,
    pub(crate) kinds: BTreeMap<String, OpCounts>,
    /// The verdict counts, by checker.
    pub(crate) verdict_counts: BTreeMap<String, VerdictCounts>,
    pub(crate) times: RecoveryTimes,
    /// The start time of the first run, and the commit that its program was built from.
    pub(crate) start_and_commit: Option<(u64, String)>,
}

fn thousandths(x: f64) -> u64 {
    (x * 1e3).round() as u64
}

/// Returns whether a run with this status was checked, and so has a digest.
fn has_verdict(verdict: RunStatus) -> bool {
    verdict <= RunStatus::Invalid
}

/// Like `entry(name).or_default()`, but clones the name only if it is new.
pub(crate) fn slot<'m, V: Default>(map: &'m mut BTreeMap<String, V>, name: &str) -> &'m mut V {
    if !map.contains_key(name) {
        map.insert(name.to_string(), V::default());
    }
    map.get_mut(name).expect("the name was just inserted")
}

fn count(into: &mut BTreeMap<String, Frequency>, from: &BTreeMap<String, u64>, is_decided: bool) {
    for (name, n) in from.iter().filter(|(_, n)| **n > 0) {
        let seen = slot(into, name);
        seen.runs += 1;
        seen.decided += n * u64::from(is_decided);
        seen.total += n;
    }
}

/// Makes `record` the example, unless that has a lower seed.
fn offer_example(example: &mut Option<FullRun>, record: &RunResult) {
    let seed = example.as_ref().map(|it| Seed::of(&it.result.seed));
    if seed.is_none_or(|seed| Seed::of(&record.seed) < seed) {
        *example = Some(FullRun::of(record.clone()));
    }
}

/// Lists the labels of `systems`, as in `store and the built-in kv`.
pub(crate) fn list_systems<'t>(
    systems: impl IntoIterator<Item = &'t (String, String)>,
) -> Option<String> {
    let mut labels = Vec::from_iter(systems.into_iter().map(|(_, label)| label.as_str()));
    let last = labels.pop()?;
    Some(if labels.is_empty() {
        last.to_string()
    } else {
        format!("{} and {last}", labels.join(", "))
    })
}

impl ScenarioTally {
    /// Adds a run. `matches` is empty unless the run failed only in known ways.
    pub(crate) fn add(&mut self, record: RunResult, matches: Vec<Match>) -> AddResult {
        let seed = Seed::of(&record.seed);
        if let Some(known) = self.runs.get(&seed) {
            if !has_verdict(record.verdict) {
                return AddResult::Again;
            }
            if has_verdict(known.verdict) {
                // A run that was stopped at its time limit has no digest.
                return if *known.digest == *record.digest
                    || (known.verdict == record.verdict
                        && known.digest.is_empty() != record.digest.is_empty())
                {
                    AddResult::Again
                } else {
                    self.mark_nondeterministic(seed, &record)
                };
            }
            // The earlier run had no verdict, so it contributed only to the run count.
            self.non_canary_runs -= u64::from(record.canary.is_none());
            self.full_records.remove(&seed);
            self.remove_known(&seed);
            self.insert(seed, record, matches);
            return AddResult::Instead;
        }
        self.insert(seed, record, matches);
        AddResult::New
    }

    pub(crate) fn amend(&mut self, seed: &Seed, change: &dyn Fn(&mut RunResult)) {
        if let Some((run, summary)) = self.full_records.get_mut(seed).zip(self.runs.get_mut(seed)) {
            change(&mut run.result);
            *run = FullRun::of(run.result.clone());
            summary.saved_dir = run.result.kept.as_deref().map(Into::into);
        }
    }

    fn mark_nondeterministic(&mut self, seed: Seed, other: &RunResult) -> AddResult {
        let why = format!(
            "the same seed produced two different runs, {} and {} (the digests of the runs)",
            self.runs[&seed].digest, other.digest
        );
        let status = RunStatus::NonDeterministic;
        let mut record = RunResult::without_verdict(&other.scenario, &other.seed, status, why);
        record.canary.clone_from(&other.canary);
        (record.system, record.builtin) = (other.system.clone(), other.builtin);
        if let Some(summary) = self.runs.get_mut(&seed) {
            (summary.verdict, summary.test_result) = (record.verdict, record.test_result());
            (summary.is_known, summary.is_empty) = (false, false);
        }
        self.remove_known(&seed);
        self.full_records.insert(seed, FullRun::of(record));
        AddResult::Differs
    }

    fn remove_known(&mut self, seed: &Seed) {
        self.known.retain(|_, runs| {
            runs.seeds.remove(seed);
            runs.filed.remove(seed);
            !runs.seeds.is_empty()
        });
    }

    fn insert_known(&mut self, seed: &Seed, record: &RunResult, found: Match) {
        let entry = self.known.entry((found.entry, found.fingerprint));
        let runs = entry.or_insert_with(|| KnownRuns {
            unexamined: BTreeSet::new(),
            seeds: BTreeSet::new(),
            filed: BTreeSet::new(),
            example: FullRun::of(record.clone()),
            summary: found.summary.clone(),
        });
        runs.seeds.insert(seed.clone());
        runs.filed.extend(found.is_main.then(|| seed.clone()));
        runs.unexamined
            .extend(found.may_hide_others.then(|| seed.clone()));
        if runs.example.result.kept.is_none() && record.kept.is_some() {
            (runs.example, runs.summary) = (FullRun::of(record.clone()), found.summary);
        }
    }

    /// Returns the number of runs that failed only in known ways.
    pub(crate) fn known_runs(&self) -> usize {
        self.runs.values().filter(|run| run.is_known).count()
    }

    pub(crate) fn empty_runs(&self) -> usize {
        self.runs.values().filter(|run| run.is_empty).count()
    }

    /// Counts what the run tested, and returns whether it is empty.
    fn count_evidence(&mut self, record: &RunResult) -> bool {
        let is_empty = record.is_empty_run() && record.canary.is_none();
        if is_empty {
            offer_example(&mut self.empty_example, record);
        } else if record.has_faults() {
            self.runs_with_tested_faults += 1;
        }
        if record.missed_goal(GoalKind::Writes).is_some() {
            self.runs_with_failing_writes += 1;
            offer_example(&mut self.writes_example, record);
        }
        is_empty
    }

    /// Returns whether a fault other than an idle phase took effect in any run.
    pub(crate) fn has_faults(&self) -> bool {
        self.faults.keys().any(|kind| kind != IDLE_PHASE)
    }

    fn insert(&mut self, seed: Seed, record: RunResult, matches: Vec<Match>) {
        let (verdict, test_result) = (record.verdict, record.test_result());
        let is_decided = record.is_decided();
        self.non_canary_runs += u64::from(record.canary.is_none());
        if has_verdict(verdict) {
            self.reach.add(&record);
            self.account.add(&seed, &record);
            self.leads.add(&seed, &record);
        }
        if verdict == RunStatus::Valid {
            self.basis.add(&seed, &record);
        }
        if let Some(doubt) = record.doubt() {
            self.basis.add_doubt(&seed, doubt);
        }
        self.ok += record.ops.ok;
        self.sim_ms += thousandths(record.sim_s);
        self.p50_us += thousandths(record.latency_ms.p50);
        self.p99_us += thousandths(record.latency_ms.p99);
        self.leaderless_ms += thousandths(record.leaderless_s);
        count(&mut self.events, &record.events, is_decided);
        count(&mut self.faults, &record.faults, is_decided);
        for (verb, ops) in &record.kinds {
            let sum = slot(&mut self.kinds, verb);
            (sum.ok, sum.fail, sum.info) =
                (sum.ok + ops.ok, sum.fail + ops.fail, sum.info + ops.info);
        }
        for (checker, verdict) in &record.checkers {
            let counts = slot(&mut self.verdict_counts, checker);
            match verdict {
                RunStatus::Valid => counts.valid += 1,
                RunStatus::Invalid => counts.invalid += 1,
                _ => counts.unknown += 1,
            }
        }
        self.times.add(&record.recovery);
        let start = self.start_and_commit.as_ref().map_or(u64::MAX, |it| it.0);
        if let Some(made) = record.made.as_ref().filter(|made| made.at < start) {
            self.start_and_commit = Some((made.at, made.commit.clone()));
        }
        let summary = RunSummary {
            verdict,
            test_result,
            is_empty: self.count_evidence(&record),
            is_known: !matches.is_empty(),
            cpu_ms: thousandths(record.cpu_s) as u32,
            work: record.work,
            shared_draws: record.shared_draws,
            digest: record.digest.as_str().into(),
            saved_dir: record.kept.as_deref().map(Into::into),
        };
        // A crash point is not covered by a run whose check did not finish.
        if !summary.is_empty {
            count(&mut self.named_faults, &record.named, is_decided);
        }
        self.runs.insert(seed.clone(), summary);
        self.masked.extend(record.is_masked().then(|| seed.clone()));
        self.missed.extend(record.missed.iter().cloned());
        self.systems.extend(record.named_system());
        if !matches.is_empty() {
            for found in matches {
                self.insert_known(&seed, &record, found);
            }
        } else if test_result != TestResult::Met {
            self.full_records.insert(seed, FullRun::of(record));
        }
    }

    /// Returns whether there is a run of any of these seeds.
    pub(crate) fn has_any(&self, seeds: std::ops::Range<u64>) -> bool {
        let (start, end) = (Seed::number(seeds.start), Seed::number(seeds.end));
        self.runs.range(start..end).next().is_some()
    }

    /// Returns whether there is a run of this seed.
    pub(crate) fn has(&self, seed: &str) -> bool {
        self.runs.contains_key(&Seed::of(seed))
    }

    /// Returns the number of runs.
    pub(crate) fn len(&self) -> usize {
        self.runs.len()
    }

    /// Returns the number of runs that repeat a seed with a bug masked. They are recorded only if they
    /// fail, so they are no sample.
    pub(crate) fn masked_runs(&self) -> usize {
        self.masked.len()
    }

    /// Returns whether the run of `seed` is one of those.
    pub(crate) fn is_masked(&self, seed: &str) -> bool {
        self.masked.contains(&Seed::of(seed))
    }

    /// Returns the number of the other runs.
    pub(crate) fn seeds(&self) -> usize {
        self.len() - self.masked_runs()
    }

    /// Returns every run with its seed, ordered by seed.
    pub(crate) fn runs(&self) -> impl Iterator<Item = (String, &RunSummary)> {
        self.runs
            .iter()
            .map(|(seed, summary)| (seed.to_string(), summary))
    }

    /// Returns the runs that failed or found a canary's planted bug.
    pub(crate) fn full_runs(&self) -> impl Iterator<Item = &FullRun> {
        self.full_records.values()
    }

    pub(crate) fn full_results(&self) -> impl Iterator<Item = &RunResult> {
        self.full_runs().map(|run| &run.result)
    }

    /// Returns a seed's run, if it failed or found a canary's planted bug.
    pub(crate) fn full_run(&self, seed: &str) -> Option<&FullRun> {
        self.full_records.get(&Seed::of(seed))
    }

    pub(crate) fn count(&self, ending: RunStatus) -> usize {
        self.runs.values().filter(|it| it.verdict == ending).count()
    }

    pub(crate) fn work(&self) -> u64 {
        self.runs.values().map(|run| run.work).sum()
    }

    pub(crate) fn cpu_s(&self) -> f64 {
        let cpu_ms = self.runs.values().map(|run| u64::from(run.cpu_ms));
        cpu_ms.sum::<u64>() as f64 / 1e3
    }

    /// Returns the first run that found a canary's planted bug.
    pub(crate) fn caught(&self) -> Option<&FullRun> {
        let mut all = self.full_runs();
        all.find(|run| run.result.test_result() == TestResult::Caught)
    }

    /// Returns how often `event` occurred in runs whose verdict is `valid` or `invalid`.
    pub(crate) fn occurrences(&self, event: &str) -> u64 {
        self.events.get(event).map_or(0, |seen| seen.decided)
    }

    /// Returns how often faults of this kind or with this id took effect.
    pub(crate) fn effects(&self, fault: &str) -> u64 {
        let seen = self.faults.get(fault).or(self.named_faults.get(fault));
        seen.map_or(0, |seen| seen.total)
    }

    /// Returns one line for each run with its scenario, seed, status and digest, none of which
    /// depend on the machine.
    pub(crate) fn digests(&self, scenario: &str) -> impl Iterator<Item = String> {
        self.runs.iter().map(move |(seed, run)| {
            format!(
                "{scenario:?} {seed} {} {}\n",
                run.verdict.as_str(),
                run.digest
            )
        })
    }
}
