//! The search for one bug from one seed base.

use super::{ScoreOptions, Stages, rates::Rate, selection::ScenarioSet};
use crate::{
    Error, Systems,
    search::{
        feedback::{self, Feedback},
        sweep::{schedule::ScenarioEntry, seed_from_text},
    },
};
use serde::{Deserialize, Serialize};
use squall_report::{CommandLine, RunResult, RunStatus};
use squall_scenario::probe::FailedProbe;
use std::{collections::BTreeMap, time::Duration};

/// The distance between the first seeds of two bases. A trial uses at most this many seeds of
/// each scenario. With `swarm.feedback`, these numbers count runs, whose seeds are larger.
pub const SEEDS_PER_BASE: u64 = 1_000_000;

/// The number of errors and failed control runs after which a trial gives up. Such runs can use
/// almost none of the budget.
pub const MAX_FAILURES: usize = 20;

/// The state or result of the search for one bug from one seed base.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Trial {
    /// The name of the planted bug.
    pub bug: String,
    /// The first seed of the base.
    pub first_seed: u64,
    /// The number of runs with the bug, including those that detected it.
    pub runs: u64,
    /// The CPU time of those runs, their checkers and the control runs, in seconds.
    pub cpu_s: f64,
    /// The units of work of the runs with the bug.
    #[serde(default)]
    pub work: u64,
    /// The stages that those runs have reported.
    #[serde(default)]
    pub stages: Stages,
    /// The first run that has a violation with the bug, and passes without it.
    pub detection: Option<FailedRun>,
    /// The trial's costs up to each such run.
    #[serde(default)]
    pub(super) hits: Vec<Hit>,
    /// The distance of the trial's first seed from that of the base.
    #[serde(skip)]
    pub(super) offset: u64,
    /// True if another trial of its bug repeats the probes.
    #[serde(skip)]
    pub(super) skips_probes: bool,
    /// The runs with the bug that crashed, exceeded a limit or had the verdict `unknown`.
    pub errors: Vec<FailedRun>,
    /// The control runs that did not pass. A control run repeats a failing plan without the bug.
    pub failed_controls: Vec<FailedRun>,
}

/// The costs of a trial at a detection.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Hit {
    pub(super) runs: u64,
    pub(super) cpu_s: f64,
    work: u64,
    #[serde(default)]
    stages: Stages,
}

/// The point at which a trial ends.
#[derive(Clone, Copy)]
pub(super) struct Limit {
    time: Duration,
    work: u64,
    detections: usize,
}

impl Limit {
    pub(super) fn of(options: &ScoreOptions) -> Limit {
        Limit {
            time: options.budget,
            work: options.work_budget.unwrap_or(u64::MAX),
            detections: options.rates.unwrap_or(1).max(1) as usize,
        }
    }

    fn allows(self, cpu_s: f64, work: u64) -> bool {
        cpu_s <= self.time.as_secs_f64() && work <= self.work
    }
}

/// A run that did not pass.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct FailedRun {
    /// The scenario's name.
    pub scenario: String,
    /// The seed.
    pub seed: u64,
    /// The name of the probe that the run repeats, in place of a seed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub probe: Option<String>,
    /// The run's status.
    pub verdict: RunStatus,
    /// The failure's [fingerprint](RunResult::fingerprint). For a violation it starts with
    /// `CHECKER/KIND`.
    #[serde(deserialize_with = "squall_judge::stored::read_fingerprints")]
    pub fingerprint: String,
    /// The same, under the key that records also have.
    #[serde(default)]
    pub standard_fingerprint: String,
    /// The shell command that repeats the run. It is not read from stored results.
    #[serde(skip_deserializing, skip_serializing_if = "String::is_empty")]
    pub command: String,
}

/// A run of a trial.
#[derive(Clone, Copy)]
pub(super) struct Step<'a> {
    pub(super) entry: &'a ScenarioEntry,
    pub(super) seed: u64,
    /// The probe to repeat, in place of the seed.
    pub(super) probe: Option<&'a FailedProbe>,
}

impl Step<'_> {
    /// Replaces the run's number by a seed, if its scenario has feedback.
    pub(super) fn choose_seed(&mut self, all: &mut BTreeMap<String, Feedback>) {
        if let (Some(feedback), None) = (all.get_mut(&self.entry.expected.scenario), self.probe) {
            self.seed = feedback.choose(self.seed);
        }
    }
}

impl FailedRun {
    fn new(record: &RunResult, step: Step<'_>) -> FailedRun {
        let fingerprint = record.fingerprint.clone().unwrap_or_default();
        FailedRun {
            scenario: record.scenario.clone(),
            seed: step.seed,
            probe: step.probe.map(|probe| probe.seed.clone()),
            verdict: record.verdict,
            fingerprint: fingerprint.clone(),
            standard_fingerprint: fingerprint,
            command: String::new(),
        }
    }

    /// Returns the checker that found the violation, if the verdict is `invalid`.
    pub fn checker(&self) -> Option<&str> {
        let first = self.fingerprint.split('/').next();
        first.filter(|_| self.verdict == RunStatus::Invalid)
    }

    fn set_command(&mut self, set: &ScenarioSet, bug: Option<&str>) {
        let mut entries = set.entries.iter();
        let Some(entry) = entries.find(|entry| entry.expected.scenario == self.scenario) else {
            return;
        };
        let seed = self.seed;
        let command = match self.verdict {
            // The probes come first, unless a seed is given.
            _ if self.probe.is_some() => CommandLine::new("run").path(&entry.path),
            RunStatus::Invalid | RunStatus::Unknown => CommandLine::new("run")
                .path(&entry.path)
                .option("--seed", seed),
            // Only a sweep enforces limits and survives a crash.
            _ => CommandLine::new("sweep")
                .path(&entry.path)
                .arg("--no-regressions")
                .option("--seeds", format!("{seed}..{}", seed.saturating_add(1))),
        };
        let with_bug = |command: CommandLine, bug| match &set.param {
            Some(param) => command.option("--set", format!("{}={bug}", param.name)),
            None => command.option("--bug", bug),
        };
        self.command = bug.into_iter().fold(command, with_bug).to_string();
    }

    /// Sets the command of a control run, whose plan may depend on a calibration with `bug`.
    fn set_control_command(&mut self, set: &ScenarioSet, bug: &str) {
        let mut entries = set.entries.iter();
        let entry = entries.find(|entry| entry.expected.scenario == self.scenario);
        let (Some(entry), Some(param), None) = (entry, &set.param, &self.probe) else {
            return self.set_command(set, None);
        };
        let with = |command: CommandLine, value: &str| {
            command.option("--set", format!("{}={value}", param.name))
        };
        let plan = CommandLine::new("plan")
            .path(&entry.path)
            .option("--seed", self.seed);
        let run = CommandLine::new("run").arg("-");
        self.command = format!("{} | {}", with(plan, bug), with(run, &param.default));
    }
}

impl Trial {
    pub(super) fn new(bug: &str, first_seed: u64) -> Trial {
        Trial {
            bug: bug.to_string(),
            first_seed,
            runs: 0,
            cpu_s: 0.0,
            work: 0,
            stages: Stages::default(),
            detection: None,
            hits: Vec::new(),
            offset: 0,
            skips_probes: false,
            errors: Vec::new(),
            failed_controls: Vec::new(),
        }
    }

    /// Moves the start of the trial to a seed that depends on its bug. Otherwise one lucky seed
    /// would count for every bug. Likewise, a probe counts only for the first base.
    pub(super) fn with_own_seeds(self, is_first_base: bool) -> Trial {
        let offset = seed_from_text(&self.bug) % SEEDS_PER_BASE;
        Trial {
            offset,
            skips_probes: !is_first_base,
            ..self
        }
    }

    /// Returns the trial's detections and the work in which it made them.
    pub fn rate(&self) -> Rate {
        Rate::new(self.hits.len() as u64, self.work)
    }

    pub(super) fn is_finished(&self, set: &ScenarioSet, limit: Limit) -> bool {
        self.hits.len() >= limit.detections
            || !limit.allows(self.cpu_s, self.work)
            || self.errors.len() + self.failed_controls.len() >= MAX_FAILURES
            || self.runs >= SEEDS_PER_BASE * set.entries.len() as u64
    }

    /// Returns the next run. As in a sweep, the probes that broke the service come first.
    pub(super) fn next_step<'a>(&self, scenarios: &'a [ScenarioEntry]) -> Step<'a> {
        let seed = self.first_seed;
        let with_probes = scenarios.iter().filter(|_| !self.skips_probes);
        let probes = Vec::from_iter(with_probes.flat_map(|entry| {
            (entry.failed_probes()).map(move |probe| Step {
                entry,
                seed,
                probe: Some(probe),
            })
        }));
        let Some(index) = self.runs.checked_sub(probes.len() as u64) else {
            return probes[self.runs as usize];
        };
        let count = scenarios.len() as u64;
        Step {
            entry: &scenarios[(index % count) as usize],
            seed: seed + (self.offset + index / count) % SEEDS_PER_BASE,
            probe: None,
        }
    }

    /// Returns the search of each scenario with feedback, as far as the trial has got. It starts
    /// anew after each detection, because it would otherwise avoid the bug.
    pub(super) fn feedback(
        &self,
        scenarios: &[ScenarioEntry],
        systems: &Systems,
    ) -> Result<BTreeMap<String, Feedback>, Error> {
        let mut scenarios = scenarios.to_vec();
        let has_seeds = feedback::has_candidates(self.first_seed + SEEDS_PER_BASE);
        scenarios
            .iter_mut()
            .flat_map(|scenario| &mut scenario.feedback)
            .for_each(|feedback| *feedback = has_seeds);
        let mut all = feedback::of_all(&scenarios, systems)?;
        // Only the number of the earlier runs is stored, and not what they reached.
        let mut earlier = self.clone();
        earlier.runs = self.hits.last().map_or(0, |hit| hit.runs);
        while earlier.runs < self.runs && !all.is_empty() {
            earlier.next_step(&scenarios).choose_seed(&mut all);
            earlier.runs += 1;
        }
        Ok(all)
    }

    /// Executes `step` with `run`, and its control run if it has a violation. If
    /// either is cancelled, the trial does not change.
    pub(super) fn advance(
        &mut self,
        step: Step<'_>,
        mut run: impl FnMut(Step<'_>, &[String]) -> Result<Option<RunResult>, Error>,
    ) -> Result<(), Error> {
        let Some(record) = run(step, std::slice::from_ref(&self.bug))? else {
            return Ok(());
        };
        let mut cpu_s = record.cpu_s;
        let mut is_hit = false;
        match record.verdict {
            RunStatus::Valid => {}
            RunStatus::Unknown if record.is_empty_run() => {}
            RunStatus::Invalid => {
                let Some(control) = run(step, &[])? else {
                    return Ok(());
                };
                cpu_s += control.cpu_s;
                is_hit = control.verdict == RunStatus::Valid || control.is_empty_run();
                if is_hit {
                    self.detection.get_or_insert(FailedRun::new(&record, step));
                } else {
                    self.failed_controls.push(FailedRun::new(&control, step));
                }
            }
            _ => self.errors.push(FailedRun::new(&record, step)),
        }
        self.runs += 1;
        // Whole microseconds are unchanged by being stored as JSON and read again.
        self.cpu_s = ((self.cpu_s + cpu_s) * 1e6).round() / 1e6;
        self.work += record.work;
        self.stages = self.stages + Stages::of(&record);
        self.hits.extend(is_hit.then_some(Hit {
            runs: self.runs,
            cpu_s: self.cpu_s,
            work: self.work,
            stages: self.stages,
        }));
        Ok(())
    }

    /// Returns the trial as it is reported: with commands, and without the detections and the work
    /// beyond `limit`.
    pub(super) fn within(&self, set: &ScenarioSet, limit: Limit) -> Trial {
        let mut trial = self.clone();
        trial.hits.retain(|hit| limit.allows(hit.cpu_s, hit.work));
        trial.hits.truncate(limit.detections);
        trial.detection.take_if(|_| trial.hits.is_empty());
        if let Some(last) = trial.hits.get(limit.detections - 1) {
            trial.runs = last.runs;
            trial.cpu_s = last.cpu_s;
            trial.work = last.work;
            trial.stages = last.stages;
        } else {
            let in_time = (limit.time.as_secs_f64() / self.cpu_s).min(1.0);
            trial.work = limit.work.min((self.work as f64 * in_time) as u64);
        }
        for run in trial.detection.iter_mut().chain(&mut trial.errors) {
            run.set_command(set, Some(&self.bug));
        }
        for run in &mut trial.failed_controls {
            run.set_control_command(set, &self.bug);
        }
        trial
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use RunStatus::{Crashed, Invalid, TimedOut, Unknown, Valid};
    use squall_report::SelectedScenario;

    fn set() -> ScenarioSet {
        let entry = |name: &str| ScenarioEntry {
            measurements: None,
            seed_count: None,
            extra_seeds: vec![],
            feedback: None,
            swarm: None,
            path: format!("{name}.yaml").into(),
            plan: None,
            within_seeds: None,
            expected: SelectedScenario {
                scenario: name.to_string(),
                file: (String::new(), false),
                canary: None,
                sometimes: vec![],
                checkers: vec![],
                faults: vec![],
                seeds: 0,
            },
            may_share_process: false,
            system: String::new(),
        };
        ScenarioSet {
            system: String::new(),
            entries: vec![entry("a"), entry("b")],
            sources: vec![],
            param: None,
            environment: Default::default(),
        }
    }

    /// Advances a trial until `statuses` are used up. Each run takes one CPU-second, and `None`
    /// cancels it. Returns the trial and the runs that it requested.
    fn trial_with(statuses: &[Option<RunStatus>]) -> (Trial, Vec<String>) {
        let mut trial = Trial::new("bug", 10);
        let mut requested = Vec::new();
        while requested.len() < statuses.len() {
            let run = |Step { entry, seed, .. }: Step<'_>, bugs: &[String]| {
                let name = &entry.expected.scenario;
                let status = statuses[requested.len()];
                requested.push(format!("{name}{seed}{}", "+".repeat(bugs.len())));
                Ok(status.map(|status| {
                    let mut result = RunResult::without_verdict(name, "", status, String::new());
                    result.cpu_s = 1.0;
                    result.work = 100;
                    result
                }))
            };
            let entries = set().entries;
            trial.advance(trial.next_step(&entries), run).unwrap();
        }
        (trial, requested)
    }

    #[test]
    fn only_a_violation_with_a_passing_control_is_a_detection() {
        let statuses = [
            Crashed, TimedOut, Unknown, Invalid, Invalid, Valid, Invalid, Valid,
        ];
        let (trial, requested) = trial_with(&statuses.map(Some));
        assert_eq!(requested.join(" "), "a10+ b10+ a11+ b11+ b11 a12+ b12+ b12");
        assert_eq!((trial.runs, trial.cpu_s, trial.errors.len()), (6, 8.0, 3));
        let reported = trial.within(&set(), limit(8, u64::MAX, 1));
        assert_eq!(
            reported.failed_controls[0].command,
            "squall run b.yaml --seed 11"
        );
        let command = reported.detection.unwrap().command;
        assert_eq!(command, "squall run b.yaml --seed 12 --bug bug");
        assert_eq!(trial.within(&set(), limit(7, u64::MAX, 1)).detection, None);
    }

    fn limit(seconds: u64, work: u64, detections: usize) -> Limit {
        let time = Duration::from_secs(seconds);
        Limit {
            time,
            work,
            detections,
        }
    }

    #[test]
    fn a_rate_has_only_the_search_within_the_limit() {
        // The runs 2 and 4 of 5 are detections. The others have no control.
        let statuses = [Valid, Invalid, Valid, Valid, Invalid, Valid, Valid];
        let (trial, _) = trial_with(&statuses.map(Some));
        for (limit, expected, is_finished) in [
            (limit(99, 999, 3), (2, 500), false),
            (limit(99, 999, 2), (2, 400), true),
            (limit(99, 999, 1), (1, 200), true),
            (limit(99, 350, 3), (1, 350), true),
            (limit(99, 150, 3), (0, 150), true),
        ] {
            let rate = trial.within(&set(), limit).rate();
            assert_eq!((rate.detections, rate.work), expected);
            assert_eq!(
                trial.is_finished(&set(), limit),
                is_finished,
                "{expected:?}"
            );
        }
        assert_eq!(trial.detection.unwrap().seed, 10);
    }

    #[test]
    fn bugs_with_their_own_seeds_start_apart_and_stay_within_the_base() {
        let entries = set().entries;
        let seed = |bug, runs| {
            let trial = Trial {
                runs,
                ..Trial::new(bug, 10).with_own_seeds(true)
            };
            trial.next_step(&entries).seed
        };
        assert!(seed("a", 0).abs_diff(seed("b", 0)) > 1_000);
        assert!((10..10 + SEEDS_PER_BASE).contains(&seed("a", 2 * SEEDS_PER_BASE - 1)));
    }

    #[test]
    fn a_cancelled_control_leaves_the_trial_unchanged() {
        let (trial, _) = trial_with(&[Some(Invalid), None]);
        assert_eq!(trial, Trial::new("bug", 10));
    }

    #[test]
    fn gives_up_after_too_many_errors() {
        let is_finished = |errors| {
            let (trial, _) = trial_with(&vec![Some(Crashed); errors]);
            trial.is_finished(&set(), limit(u64::MAX, u64::MAX, 1))
        };
        assert!(!is_finished(MAX_FAILURES - 1) && is_finished(MAX_FAILURES));
    }
}
