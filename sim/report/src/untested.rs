//! Decides whether a scenario as a whole tested anything. A single run may be empty by chance.

use crate::{
    Problem, Record, RunStatus, SelectedScenario, Sweep,
    plain::{count, flat},
    sweep::SEEDS_FOR_SOMETIMES,
};
use squall_judge::{FAULTS_UNNOTICED, NEVER_RESPONDED};

/// The number of empty runs, for each run that tested a fault, from which they are a coverage gap.
const EMPTY_PER_TESTED: usize = 9;

impl Sweep {
    /// Returns the number of runs that [tested nothing](Record::is_empty_run).
    pub fn empty_runs(&self) -> usize {
        self.tallies().map(|tally| tally.empty_runs()).sum()
    }

    /// Returns one of the runs that tested nothing.
    pub fn empty_example(&self) -> Option<&Record> {
        self.tallies()
            .find_map(|tally| tally.empty_example.as_ref())
    }

    /// Returns a problem for each scenario that has only empty runs, unless chance can explain that.
    pub fn untested_scenarios(&self) -> Vec<Problem> {
        let untested = self.selected.iter().filter(|it| self.is_untested(it));
        let problem = |selected: &SelectedScenario| {
            let (example, message) = self.describe_empty_runs(selected)?;
            Some(Problem {
                scenario: Some(selected.scenario.clone()),
                kind: "untested",
                message,
                command: self.rerun_command(example),
            })
        };
        let without_points = self.crash_coverages().filter(|(_, it)| it.total == 0);
        let without_points = without_points.map(|(scenario, _)| Problem {
            scenario: Some(scenario.to_string()),
            kind: "untested",
            message: "no crash point was found, because the probe changed no file".to_string(),
            command: None,
        });
        untested.filter_map(problem).chain(without_points).collect()
    }

    fn is_untested(&self, selected: &SelectedScenario) -> bool {
        let tally = self.tally(&selected.scenario);
        tally.empty_runs() == tally.len()
            && (self.has_enough_runs(selected)
                || (!self.context.is_shard && self.empty_runs() == self.runs()))
    }

    /// Returns whether the runs so far stand for the whole scenario.
    fn has_enough_runs(&self, selected: &SelectedScenario) -> bool {
        let runs = self.runs_of(&selected.scenario);
        let is_sample = self.context.is_shard
            || self.context.swarms.contains_key(&selected.scenario)
            || (runs as u64) < selected.seeds;
        runs >= SEEDS_FOR_SOMETIMES || !is_sample
    }

    fn is_mostly_empty(&self, selected: &SelectedScenario) -> bool {
        let tally = self.tally(&selected.scenario);
        let tested = match tally.has_faults() {
            false => tally.len() - tally.empty_runs(),
            true => tally.runs_with_tested_faults,
        };
        tally.len() >= SEEDS_FOR_SOMETIMES && tally.empty_runs() >= tested.max(1) * EMPTY_PER_TESTED
    }

    fn describe_empty_runs(&self, selected: &SelectedScenario) -> Option<(&Record, String)> {
        let tally = self.tally(&selected.scenario);
        let example = tally.empty_example.as_ref()?;
        let (empty, runs) = (tally.empty_runs(), count(tally.len() as u64, "run"));
        let reason = with_seed(example, example.main_reason());
        Some((
            example,
            format!("{empty} of {runs} tested nothing. {reason}"),
        ))
    }

    /// Returns a warning for each scenario whose empty runs are too few to be a coverage gap.
    pub(crate) fn empty_run_warnings(&self) -> impl Iterator<Item = String> {
        let is_rare = |it: &&SelectedScenario| !self.is_untested(it) && !self.is_mostly_empty(it);
        self.selected.iter().filter(is_rare).filter_map(|selected| {
            let (_, message) = self.describe_empty_runs(selected)?;
            Some(flat(&format!("{}: {message}", selected.scenario)))
        })
    }

    /// Returns the coverage gaps of scenarios that tested almost nothing, as (scenario, message).
    pub(crate) fn barely_tested(&self) -> Vec<(&str, String)> {
        let mut gaps = Vec::new();
        for selected in self.selected.iter().filter(|it| it.canary.is_none()) {
            let empty = self
                .describe_empty_runs(selected)
                .filter(|_| self.is_mostly_empty(selected) && !self.is_untested(selected));
            let found = [
                empty.map(|(_, message)| message),
                self.describe_failing_writes(selected),
                self.describe_mute_nodes(selected),
                self.describe_idle_faults(selected),
                self.describe_unnoticed_faults(selected),
            ];
            gaps.extend(
                found
                    .into_iter()
                    .flatten()
                    .map(|gap| (&*selected.scenario, gap)),
            );
        }
        gaps
    }

    fn describe_failing_writes(&self, selected: &SelectedScenario) -> Option<String> {
        let tally = self.tally(&selected.scenario);
        let (affected, example) = (
            tally.runs_with_failing_writes,
            tally.writes_example.as_ref()?,
        );
        let reason = with_seed(example, example.failing_writes()?);
        let runs = count(tally.len() as u64, "run");
        (self.has_enough_runs(selected) && affected * 2 > tally.count(RunStatus::Valid))
            .then(|| format!("writes kept failing in {affected} of {runs}. {reason}"))
    }

    fn describe_mute_nodes(&self, selected: &SelectedScenario) -> Option<String> {
        let tally = self.tally(&selected.scenario);
        let runs = tally.events.get(NEVER_RESPONDED.name())?.runs;
        (runs == tally.len() as u64 && self.has_enough_runs(selected)).then(|| {
            format!(
                "in {}, a node accepted connections but never responded. If it is a standby, add a \
                 fault that causes a failover, or give its role `clients: false`",
                count(runs, "run")
            )
        })
    }

    fn describe_unnoticed_faults(&self, selected: &SelectedScenario) -> Option<String> {
        let tally = self.tally(&selected.scenario);
        let runs = tally.events.get(FAULTS_UNNOTICED.name())?.runs;
        (runs == tally.len() as u64 && self.has_enough_runs(selected)).then(|| format!(
            "in {}, nothing used the links and disks that the faults affected. Check their targets \
             and times", count(runs, "run")))
    }

    /// Returns a warning for each scenario in which no fault fired, in too few runs to be a gap.
    pub(crate) fn faultless_warnings(&self) -> impl Iterator<Item = String> {
        self.selected.iter().filter_map(|selected| {
            let (name, tally) = (&selected.scenario, self.tally(&selected.scenario));
            let is_faultless =
                !selected.faults.is_empty() && tally.faults.is_empty() && tally.missed.is_empty();
            (is_faultless && (1..SEEDS_FOR_SOMETIMES).contains(&tally.len())).then(|| {
                flat(&format!(
                    "{name}: no fault fired in {}",
                    count(tally.len() as u64, "run")
                ))
            })
        })
    }

    /// Describes a scenario in which faults fired, but none had an effect.
    fn describe_idle_faults(&self, selected: &SelectedScenario) -> Option<String> {
        let tally = self.tally(&selected.scenario);
        let is_idle = tally.len() >= SEEDS_FOR_SOMETIMES
            && !tally.has_faults()
            && tally
                .missed
                .iter()
                .any(|fault| !self.may_miss_fault(&selected.scenario, fault));
        is_idle.then(|| {
            let names = Vec::from_iter(tally.missed.iter().map(String::as_str)).join("`, `");
            format!(
                "no fault had an effect in {} runs. Check the target and the time of `{names}`",
                tally.len()
            )
        })
    }
}

fn with_seed(example: &Record, reason: &str) -> String {
    let reason = flat(reason);
    match example.seed.as_str() {
        "" => format!("In the plan, {reason}"),
        seed => format!("In seed {seed}, {reason}"),
    }
}
