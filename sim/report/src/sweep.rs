//! The report model for a sweep, which counts runs and holds the failed ones.

use crate::{
    AddResult, BinaryDetails, FailureSummary, KnownFailure, KnownFailures, RunReport, RunStatus,
    TestResult, VerdictCounts,
    binaries::system_label,
    cause::NOT_CAUGHT,
    coverage::{Coverage, GoalKind},
    known::Match,
    lines::Lines,
    result::{FindingClass, RunResult},
    seed::Seed,
    tally::{Frequency, FullRun, ScenarioTally, list_systems, slot},
};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use squall_collections::{Collect, DynSort};
use squall_history::{Entry, assertions::AssertionSummary};
use std::collections::{BTreeMap, BTreeSet};

/// A scenario that was selected for a sweep, with its expectations.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SelectedScenario {
    /// The scenario's name.
    pub scenario: String,
    /// The path of the scenario's file, and a flag that is true if the file is a fixed plan. A
    /// fixed plan is run as it is, without seeds.
    #[serde(default)]
    pub file: (String, bool),
    /// The checker that must find a violation, if the scenario is a canary.
    pub canary: Option<String>,
    /// The events that the scenario expects in at least one run (its `sometimes` list).
    pub sometimes: Vec<String>,
    /// The checkers that the scenario names.
    #[serde(default)]
    pub checkers: Vec<String>,
    /// The scenario's faults. Each is named by its id, or by its kind if it has no id.
    pub faults: Vec<String>,
    /// The number of seeds to run.
    pub seeds: u64,
}

/// The results of a sweep, which may still be in progress.
#[derive(Clone, Debug, Default)]
pub struct Sweep {
    /// The selected scenarios, in order.
    pub selected: Vec<SelectedScenario>,
    /// The aggregated runs, by scenario name.
    tallies: BTreeMap<String, ScenarioTally>,
    /// The failures that do not fail the sweep.
    pub(crate) known: KnownFailures,
    /// The assertions of all runs.
    pub(crate) assertions: AssertionSummary,
    /// The CPU-seconds that belong to no record, such as those of shrinking and of interrupted runs.
    pub(crate) other_cpu_s: f64,
    /// The lines that the runs have reached, if they were measured.
    pub(crate) lines: Option<Lines>,
    /// The reason why the sweep stopped early, if it did.
    pub cut_short: Option<String>,
    /// Whether the text report includes the coverage counts and the recovery times.
    pub show_coverage: bool,
    /// Whether the text report has only the result, the bugs and what was not tested.
    pub is_brief: bool,
    /// The summary of each saved failure, keyed by the directory `DIR` in which it was saved. The
    /// summary of its shrunk run has the key `DIR/small`, and that of the run with only the needed
    /// faults `DIR/cause`.
    pub failure_summaries: BTreeMap<String, FailureSummary>,
    /// The number of runs that were repeated to check determinism.
    pub rechecked: u64,
    /// The shrunk runs, by the directory of the original saved failure.
    pub small: BTreeMap<String, ShrunkRun>,
    /// The width of the terminal, or `None` if the output is not a terminal.
    pub columns: Option<usize>,
    /// Information about the sweep that is not in the run records, such as its options.
    pub context: crate::SweepContext,
}

/// The result of shrinking a failure: the smallest plan found that fails in the same way.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShrunkRun {
    /// The shrunk plan, in YAML.
    pub plan: String,
    /// The events of the shrunk run, as text.
    pub story: String,
}

/// The failures that share a fingerprint.
#[derive(Clone, Debug, PartialEq)]
pub struct FailureGroup<'s> {
    /// The fingerprint, such as `liveness/not-served`.
    pub fingerprint: String,
    /// The scenarios in which the failure occurred.
    pub scenarios: BTreeSet<&'s str>,
    /// The number of failed runs.
    pub count: u64,
    /// The failed run that did the least work, among the saved ones if there are any.
    pub cheapest: &'s RunResult,
}

/// The frequency of one kind of violation in a sweep.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ViolationCount {
    /// The checker and the kind of witness, such as `liveness/not-served`.
    pub kind: String,
    /// The number of runs with this violation.
    pub runs: usize,
    /// The other kind of violation that most often came earlier in the same run, and the number of
    /// runs in which it came earlier.
    pub after: Option<(String, usize)>,
}

impl Sweep {
    /// Creates a sweep from records in any order.
    pub fn of(
        selected: Vec<SelectedScenario>,
        records: impl IntoIterator<Item = RunResult>,
    ) -> Sweep {
        let mut sweep = Sweep {
            selected,
            ..Sweep::default()
        };
        records
            .into_iter()
            .for_each(|record| _ = sweep.add_result(record));
        sweep
    }

    /// Creates an empty sweep in which a run does not count as failed if `known` covers all of its
    /// violations.
    pub fn with_known_failures(known: KnownFailures) -> Sweep {
        Sweep {
            known,
            ..Sweep::default()
        }
    }

    /// Changes a run that fails the sweep, in a way that leaves its verdict as it is.
    pub fn amend(&mut self, scenario: &str, seed: &str, change: &dyn Fn(&mut RunResult)) {
        slot(&mut self.tallies, scenario).amend(&Seed::of(seed), change);
    }

    /// Returns the number of runs, without those that repeat a seed with a bug masked.
    pub fn seeds_run(&self) -> usize {
        self.tallies().map(ScenarioTally::seeds).sum()
    }

    /// Returns the number of failures among the runs that do, or that do not, have a bug masked.
    pub fn count_failures(&self, is_masked: bool) -> u64 {
        self.failed_runs()
            .filter(|it| it.result.is_masked() == is_masked)
            .count() as u64
    }

    /// Returns whether a run of `scenario` has passed, and has tested something.
    pub fn has_passing_run(&self, scenario: &str) -> bool {
        let mut runs = self.tally(scenario).runs();
        runs.any(|(_, it)| it.test_result == TestResult::Met && !it.is_empty)
    }

    /// Adds CPU-seconds that belong to no record to the sweep's total cost.
    pub fn add_other_cost(&mut self, cpu_s: f64) {
        self.other_cpu_s += cpu_s;
    }

    /// Returns the lines that the runs have reached, if they were measured.
    pub fn lines(&self) -> Option<&Lines> {
        self.lines.as_ref()
    }

    /// Sets the result of [`Sweep::lines`].
    pub fn set_lines(&mut self, lines: Lines) {
        self.lines = Some(lines);
    }

    /// Adds a run. If the sweep already has its seed, the value reports whether the two runs agree.
    pub fn add_result(&mut self, mut result: RunResult) -> AddResult {
        self.omit_repeated_assertions(&mut result);
        result.coverage.retain(|it| it.goal != GoalKind::Assertion);
        let matches = self.classify(&mut result);
        slot(&mut self.tallies, &result.scenario).add(result, matches)
    }

    /// Adds the assertions of `result` to the sweep, and removes from it those that add nothing, so
    /// that a large catalog is stored once.
    pub fn omit_repeated_assertions(&mut self, result: &mut RunResult) {
        result.coverage.retain(|it| self.merge_assertion(it));
    }

    /// Returns whether `result` has only known failures, each of which already has a saved run.
    pub fn repeats_known(&self, result: &RunResult) -> bool {
        let matches = self.classify(&mut result.clone());
        let is_saved = |found: Match| {
            let known = &self.tally(&result.scenario).known;
            let runs = known.get(&(found.entry, found.fingerprint));
            let example = runs.map(|runs| &runs.example.result);
            example.is_some_and(|it| it.kept.is_some() && it.seed != result.seed)
        };
        !matches.is_empty() && matches.into_iter().all(is_saved)
    }

    /// Names the system of a scenario, even if it has no runs. See [`RunResult::set_system`].
    pub fn set_system(&mut self, scenario: &str, system: &str, system_file: Option<&str>) {
        let name = system_file.unwrap_or(system).to_string();
        let systems = &mut slot(&mut self.tallies, scenario).systems;
        systems.insert((name, system_label(system, system_file)));
    }

    /// Returns whether the sweep has a run of this scenario with any of these seeds.
    pub fn has_any(&self, scenario: &str, seeds: std::ops::Range<u64>) -> bool {
        self.tally(scenario).has_any(seeds)
    }

    /// Returns a run that fails the sweep, filed under its first new finding.
    pub fn failed_result(&self, scenario: &str, seed: &str) -> Option<&RunResult> {
        Some(&self.failed_run(scenario, seed)?.result)
    }

    /// Returns the same run, filed under each of its other independent violations that is not known.
    pub fn secondary_results(&self, scenario: &str, seed: &str) -> Vec<&RunResult> {
        let run = self.failed_run(scenario, seed).into_iter();
        run.flat_map(|it| self.new_secondary(it))
            .map(|it| &it.result)
            .collect()
    }

    /// Returns the failures that do not fail this sweep.
    pub fn known_failures(&self) -> &KnownFailures {
        &self.known
    }

    fn classify(&self, record: &mut RunResult) -> Vec<Match> {
        match record.test_result() {
            TestResult::Failed => self.known.classify(record),
            TestResult::Met | TestResult::Caught => vec![],
        }
    }

    /// Adds an assertion to the sweep. Returns false if that changed nothing, and true for any
    /// other kind of goal.
    pub(crate) fn merge_assertion(&mut self, goal: &Coverage) -> bool {
        goal.property().is_none_or(|property| {
            let known = slot(&mut self.assertions.properties, &goal.name);
            let before = known.clone();
            known.merge(&property);
            *known != before
        })
    }

    /// Returns the number of runs that [tested nothing](RunResult::is_empty_run).
    pub fn empty_runs(&self) -> usize {
        self.tallies().map(ScenarioTally::empty_runs).sum()
    }

    /// Returns one of the runs that tested nothing.
    pub fn empty_example(&self) -> Option<&RunResult> {
        self.tallies()
            .find_map(|tally| Some(&tally.empty_example.as_ref()?.result))
    }

    /// Returns the number of runs that failed only in known ways.
    pub fn known_runs(&self) -> usize {
        self.tallies().map(ScenarioTally::known_runs).sum()
    }

    fn failed_run(&self, scenario: &str, seed: &str) -> Option<&FullRun> {
        let run = self.tally(scenario).full_run(seed);
        run.filter(|run| run.result.test_result() == TestResult::Failed)
    }

    /// Returns the names of the selected scenarios that are not canaries.
    pub(crate) fn ordinary_scenarios(&self) -> impl Iterator<Item = &str> {
        let ordinary = self.selected.iter().filter(|it| it.canary.is_none());
        ordinary.map(|it| it.scenario.as_str())
    }

    /// Returns the known failure that allows `canary` to miss its planted bug.
    pub(crate) fn known_miss(&self, canary: &SelectedScenario) -> Option<&KnownFailure> {
        self.known.covering_all(&canary.scenario, NOT_CAUGHT)
    }

    /// Creates a sweep that consists of a single run.
    pub(crate) fn of_one(report: &RunReport, history: &[Entry], details: &BinaryDetails) -> Sweep {
        let events = report.sometimes.iter();
        let selected = SelectedScenario {
            scenario: report.scenario.clone(),
            file: Default::default(),
            canary: report.canary.clone(),
            sometimes: events.map(|event| event.name().to_string()).collect(),
            checkers: vec![],
            faults: vec![],
            seeds: 1,
        };
        let mut sweep = Sweep::of(vec![selected], []);
        sweep.add_result(RunResult::detailed(report, history, details));
        sweep
    }

    /// Returns the name and the label of each system that was tested.
    pub(crate) fn systems(&self) -> BTreeSet<&(String, String)> {
        self.tallies()
            .flat_map(|tally| &tally.systems)
            .collect_set()
    }

    /// Returns the end of a headline, such as ` on store`. It is empty if no run names its system.
    pub(crate) fn on_systems(&self) -> String {
        list_systems(self.systems()).map_or(String::new(), |all| format!(" on {all}"))
    }

    /// Returns the aggregated runs of a scenario.
    pub(crate) fn tally(&self, scenario: &str) -> &ScenarioTally {
        static NONE: std::sync::LazyLock<ScenarioTally> =
            std::sync::LazyLock::new(ScenarioTally::default);
        self.tallies.get(scenario).unwrap_or(&NONE)
    }

    pub(crate) fn tallies(&self) -> impl Iterator<Item = &ScenarioTally> + Clone {
        self.tallies.values()
    }

    /// Returns the total number of runs.
    pub fn runs(&self) -> usize {
        self.tallies().map(ScenarioTally::len).sum()
    }

    /// Returns the number of runs of `scenario`.
    pub fn runs_of(&self, scenario: &str) -> usize {
        self.tally(scenario).len()
    }

    /// Returns the counted work of the runs of `scenario`.
    pub fn work_of(&self, scenario: &str) -> u64 {
        self.tally(scenario).work()
    }

    /// Returns whether the sweep has a run of this scenario and seed.
    pub fn has(&self, scenario: &str, seed: &str) -> bool {
        self.tally(scenario).has(seed)
    }

    /// Returns the start time of the first run in milliseconds since the Unix epoch, and the commit
    /// that its program was built from.
    pub fn start_and_commit(&self) -> (u64, String) {
        self.tallies()
            .filter_map(|tally| tally.start_and_commit.clone())
            .min()
            .unwrap_or((0, "unknown".to_string()))
    }

    /// Returns whether `event` occurred in any run.
    pub fn happened(&self, event: &str) -> bool {
        self.tallies().any(|tally| tally.events.contains_key(event))
    }

    /// Returns a hash of every run's status and digest. It depends on the seeds and the code, but
    /// not on the machines or the order of runs.
    pub fn records_digest(&self) -> String {
        let mut hash = Sha256::new();
        self.tallies
            .iter()
            .flat_map(|(scenario, tally)| tally.digests(scenario))
            .for_each(|line| hash.update(line));
        hex::encode(hash.finalize())
    }

    /// Returns the failed runs, grouped by scenario, except those that have only known failures.
    pub fn failures(&self) -> Vec<&RunResult> {
        self.failed_runs().map(|run| &run.result).collect()
    }

    pub(crate) fn failed_runs(&self) -> impl Iterator<Item = &FullRun> {
        // Use the order of selection, and put scenarios that were not selected last.
        let position = |name: &str| self.selected.iter().position(|it| it.scenario == name);
        let mut all = Vec::from_iter(&self.tallies);
        all.dyn_sort_by_key(|(name, _)| position(name).unwrap_or(usize::MAX));
        all.into_iter()
            .flat_map(|(_, tally)| tally.full_runs())
            .filter(|run| run.result.test_result() == TestResult::Failed)
    }

    fn new_secondary<'s>(&'s self, run: &'s FullRun) -> impl Iterator<Item = &'s FullRun> {
        let is_new = |it: &&FullRun| {
            self.known.is_empty() || it.result.first_new_finding(&self.known) == Some(0)
        };
        run.secondary.iter().filter(is_new)
    }

    /// Returns each failed run once for every independent violation that is not known.
    pub(crate) fn filings(&self) -> impl Iterator<Item = &FullRun> {
        (self.failed_runs()).flat_map(|run| std::iter::once(run).chain(self.new_secondary(run)))
    }

    /// Returns the canary scenarios that ran all their seeds without finding their planted bug.
    pub fn missed_canaries(&self) -> Vec<&SelectedScenario> {
        self.uncaught_canaries()
            .filter(|s| self.runs_of(&s.scenario) as u64 >= s.seeds)
            .collect()
    }

    /// Returns the canaries whose planted bug has not been found yet, but that still have seeds to
    /// run.
    pub fn undecided_canaries(&self) -> Vec<&SelectedScenario> {
        self.uncaught_canaries()
            .filter(|s| (self.runs_of(&s.scenario) as u64) < s.seeds)
            .collect()
    }

    pub(crate) fn uncaught_canaries(&self) -> impl Iterator<Item = &SelectedScenario> {
        self.selected
            .iter()
            .filter(|s| s.canary.is_some() && !self.is_caught(&s.scenario))
    }

    /// Returns, for each canary whose planted bug was found, the expected checker and the first run
    /// that found the bug.
    pub(crate) fn caught_canaries(&self) -> Vec<(&str, &RunResult)> {
        let first = |scenario: &str| Some(&self.tally(scenario).caught()?.result);
        self.selected
            .iter()
            .filter_map(|selected| Some((selected.canary.as_deref()?, first(&selected.scenario)?)))
            .collect()
    }

    /// Returns whether the expected checker found a violation in any run of the canary `scenario`.
    pub fn is_caught(&self, scenario: &str) -> bool {
        self.tally(scenario).caught().is_some()
    }

    /// Returns each checker's verdict counts over all runs, excluding canaries.
    pub fn verdict_counts(&self) -> BTreeMap<&str, VerdictCounts> {
        let mut all: BTreeMap<&str, VerdictCounts> = BTreeMap::new();
        for s in self.selected.iter().filter(|s| s.canary.is_none()) {
            s.checkers
                .iter()
                .for_each(|name| _ = all.entry(name).or_default());
            for (name, more) in &self.tally(&s.scenario).verdict_counts {
                let sum = all.entry(name).or_default();
                sum.valid += more.valid;
                sum.invalid += more.invalid;
                sum.unknown += more.unknown;
            }
        }
        all
    }

    /// Returns two labelled maps of run counts. `faults` counts the runs in which each fault kind
    /// took effect, and `events` counts the runs in which each event occurred.
    pub fn coverage(&self) -> [(&'static str, BTreeMap<&str, usize>); 2] {
        let runs = |of: fn(&ScenarioTally) -> &BTreeMap<String, Frequency>| {
            let mut all = BTreeMap::new();
            for (name, seen) in self.tallies().flat_map(of) {
                *all.entry(name.as_str()).or_default() += seen.runs as usize;
            }
            all
        };
        let (faults, events) = (runs(|it| &it.faults), runs(|it| &it.events));
        [("faults", faults), ("events", events)]
    }

    /// Returns the failures grouped by fingerprint, the most frequent first.
    pub fn groups(&self) -> Vec<FailureGroup<'_>> {
        let (mut groups, mut runs) = (BTreeMap::new(), Vec::from_iter(self.failed_runs()));
        runs.dyn_sort_by_key(|it| (it.result.kept.is_none(), it.result.cost()));
        for FullRun { result, .. } in runs {
            let group = groups.entry(result.group()).or_insert(FailureGroup {
                fingerprint: result.group().to_string(),
                scenarios: BTreeSet::new(),
                count: 0,
                cheapest: result,
            });
            group.scenarios.insert(&result.scenario);
            group.count += 1;
        }
        let mut groups = Vec::from_iter(groups.into_values());
        groups.dyn_sort_by_key(|group| std::cmp::Reverse(group.count));
        groups
    }

    /// Returns the frequency of each kind of violation, the most frequent first.
    ///
    /// A violation that nearly always follows another one is probably its consequence.
    pub fn violation_counts(&self) -> Vec<ViolationCount> {
        #[derive(Default)]
        struct Counts {
            runs: usize,
            /// The number of runs in which each other kind came earlier.
            earlier: BTreeMap<String, usize>,
        }
        let mut kinds = BTreeMap::<String, Counts>::new();
        for run in self.failed_runs() {
            let times = run.result.violation_times();
            for (kind, at) in &times {
                let counts = slot(&mut kinds, kind);
                counts.runs += 1;
                for (other, _) in times.iter().filter(|(_, other_at)| *other_at < at) {
                    *slot(&mut counts.earlier, other) += 1;
                }
            }
        }
        let mut all = Vec::from_iter(kinds.into_iter().map(|(kind, counts)| ViolationCount {
            kind,
            runs: counts.runs,
            after: counts.earlier.into_iter().max_by_key(|(_, runs)| *runs),
        }));
        all.dyn_sort_by_key(|count| std::cmp::Reverse(count.runs));
        all
    }

    /// Returns the worst status among the failures, or `None` if nothing failed. A canary whose bug
    /// was not found counts as invalid if all its seeds ran, and otherwise as unknown. A jump in the
    /// rate of a known failure counts as invalid.
    pub fn worst(&self) -> Option<RunStatus> {
        let is_new = |canary| self.known_miss(canary).is_none();
        let missed = self
            .missed_canaries()
            .into_iter()
            .any(is_new)
            .then_some(RunStatus::Invalid);
        let jumped = (!self.rate_jumps().is_empty()).then_some(RunStatus::Invalid);
        let undecided = (!self.undecided_canaries().is_empty()).then_some(RunStatus::Unknown);
        self.failed_runs()
            .map(|run| match (run.result.verdict, run.result.main_class()) {
                // The violations of this run are known.
                (RunStatus::Invalid, Some(FindingClass::Undecided)) => RunStatus::Unknown,
                (verdict, _) => verdict,
            })
            .max()
            .max(missed)
            .max(jumped)
            .max(undecided)
    }
}

#[cfg(test)]
#[path = "sweep_tests.rs"]
mod tests;
