//! The request for one run of a sweep.

use super::{
    schedule::ScenarioEntry,
    seed::{ParamChoice, SeedTask, Source},
    selection::seed_from_text,
};
use crate::scenario::LoadedScenario;
use squall_scenario::{
    Plan,
    probe::{FailedProbe, Measurements},
};
use std::time::Duration;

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
}

impl Request {
    /// Returns the request for a seed of `entry`. A plan ignores the seed.
    pub(crate) fn of(
        entry: &ScenarioEntry,
        seed: u64,
        bugs: &[String],
        param: Option<ParamChoice>,
    ) -> Request {
        let (path, bugs) = (entry.path.clone(), bugs.to_vec());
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
        }
    }

    /// Returns whether this run is among the `percent` that run twice. Choosing by a hash covers all
    /// scenarios evenly. The first run of a sweep is always among them.
    pub(crate) fn is_rechecked(&self, is_first: bool, percent: u64) -> bool {
        let hash = seed_from_text(&format!("recheck {} {}", self.scenario, self.seed));
        percent > 0 && (is_first || hash % 100 < percent)
    }
}
