//! The request for one run of a sweep.

use super::{
    schedule::ScenarioEntry,
    seed::{ParamChoice, SeedTask, Source, Start},
    selection::seed_from_text,
};
use crate::scenario::LoadedScenario;
use squall_scenario::{
    Plan,
    probe::{FailedProbe, Measurements},
};
use std::time::Duration;

/// One recheck in this many starts from scratch, even if a clone would be cheaper.
const RECHECKS_PER_SCRATCH: u64 = 10;

/// Whether a run is repeated to check that it is deterministic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Recheck {
    No,
    /// It is repeated as a failure would be. A second clone cannot show a defect of cloning.
    Cheaply,
    FromScratch,
}

/// A task, and the names that its record needs even if the task gives no result.
#[derive(Clone)]
pub(crate) struct Request {
    pub(crate) task: SeedTask,
    pub(super) scenario: String,
    pub(super) seed: String,
    /// The checker that the scenario expects to fail, if any.
    pub(super) canary: Option<String>,
    /// The name of the scenario's system.
    pub(super) system: String,
    /// The wall-clock time after which the first execution is abandoned.
    pub(crate) cutoff: Option<Duration>,
    /// The way in which the run starts when it is repeated.
    pub(super) repeat: Start,
}

impl Request {
    /// Returns the request for a seed of `entry`. A plan ignores the seed.
    pub(crate) fn of(
        entry: &ScenarioEntry,
        seed: u64,
        bugs: &[String],
        param: Option<ParamChoice>,
    ) -> Request {
        let path = entry.path.clone();
        let bugs = bugs.to_vec();
        let measurements = entry.measurements.as_ref().map(|all| all.for_seed(seed));
        Request {
            task: SeedTask::new(
                Source::File {
                    path,
                    seed,
                    bugs,
                    param,
                },
                measurements,
            ),
            scenario: entry.expected.scenario.clone(),
            seed: entry.plan.clone().unwrap_or_else(|| seed.to_string()),
            canary: entry.expected.canary.clone(),
            cutoff: None,
            repeat: Start::Scratch,
            system: entry.system.clone(),
        }
    }

    /// Returns the request that repeats a probe of `entry`.
    pub(crate) fn of_probe(entry: &ScenarioEntry, probe: &FailedProbe) -> Request {
        let source = Source::Planned {
            plan: probe.plan.clone(),
            scenario: probe.plan.clone(),
        };
        Request {
            task: SeedTask::new(source, None),
            scenario: entry.expected.scenario.clone(),
            seed: probe.seed.clone(),
            canary: None,
            cutoff: None,
            repeat: Start::Scratch,
            system: entry.system.clone(),
        }
    }

    /// Returns the request for a seed of a scenario that need not have a file.
    pub(crate) fn of_loaded(
        loaded: &LoadedScenario,
        measurements: Option<&Measurements>,
        seed: u64,
    ) -> Request {
        let measurements = measurements.map(|all| all.for_seed(seed));
        Request::of_plan(&loaded.plan(seed), loaded.source.clone(), measurements)
    }

    /// Returns the request for a plan that was made from the YAML in `scenario`.
    pub(crate) fn of_plan(
        plan: &Plan,
        scenario: String,
        measurements: Option<Measurements>,
    ) -> Request {
        let source = Source::Planned {
            plan: plan.to_yaml_text(),
            scenario,
        };
        Request {
            task: SeedTask::new(source, measurements),
            scenario: plan.name.clone(),
            seed: plan.seed.clone().unwrap_or_default(),
            canary: plan.expect.checker().map(String::from),
            system: plan.system.clone(),
            cutoff: None,
            repeat: Start::Scratch,
        }
    }

    /// Returns whether this run is among the `percent` that run twice. Choosing by a hash covers all
    /// scenarios evenly. The first run of a sweep is always among them.
    pub(crate) fn recheck(&self, is_first: bool, percent: u64) -> Recheck {
        let hash = seed_from_text(&format!("recheck {} {}", self.scenario, self.seed));
        if percent == 0 || !(is_first || hash % 100 < percent) {
            Recheck::No
        } else if is_first || (hash / 100).is_multiple_of(RECHECKS_PER_SCRATCH) {
            Recheck::FromScratch
        } else {
            Recheck::Cheaply
        }
    }
}
