//! The [`ScenarioFile`] type, which holds what a file states.

use super::{
    calibration::CalibrationSetting,
    chains::Stated,
    crash_points::CrashPoints,
    properties::Sensitivity,
    spec::Spec,
    swarm::{Swarm, SwarmShape, Vary},
    what_if::WhatIf,
};
use crate::requests::RequestsSection;
use std::ops::{Deref, DerefMut};

/// A parsed and validated file: a [`Spec`], to which it dereferences, and the sections that search.
///
/// Plans are saved in the same format, so a file may also state a timing seed and a `what_if`.
#[derive(Clone, Debug)]
pub struct ScenarioFile {
    pub(crate) spec: Spec,
    /// The timing seed of all runs. If it is omitted, each seed derives its own.
    pub world_seed: Option<u64>,
    /// The `what_if` section.
    pub(crate) what_if: WhatIf,
    /// The random mix of additional faults.
    pub swarm: Option<Swarm>,
    /// The keys of `swarm` that shape each run.
    pub(crate) swarm_shape: SwarmShape,
    /// The settings that `swarm.chains` must leave as they are.
    pub(crate) stated: Stated,
    /// Whether `liveness.within` was omitted, and so follows the settings that each seed draws.
    pub(crate) derives_deadline: bool,
    /// The `calibration` section.
    pub(crate) calibration: Option<CalibrationSetting>,
    /// The `crash_points` section.
    pub(crate) crash_points: Option<CrashPoints>,
    /// The `requests` section.
    pub(crate) requests: Option<RequestsSection>,
    /// The `sensitivity` section: a change to the scenario that must make it fail.
    pub sensitivity: Option<Sensitivity>,
    /// A copy of this file that has the `sensitivity` change applied and expects a violation.
    pub sensitivity_canary: Option<Box<ScenarioFile>>,
}

impl ScenarioFile {
    /// Returns the checkers that must hold because a workload exists for them. There are none if the
    /// scenario names its checkers, or if each seed draws its workloads.
    pub fn workload_checkers(&self) -> Vec<&'static str> {
        let is_drawn = (self.swarm.iter()).any(|swarm| swarm.vary.0.contains(&Vary::Workloads));
        if is_drawn || !self.checkers.is_empty() {
            return vec![];
        }
        Vec::from_iter(
            self.workloads
                .iter()
                .filter_map(|workload| workload.checker()),
        )
    }

    /// Returns a file that has no sections besides those of `spec`.
    pub(crate) fn of(spec: Spec) -> ScenarioFile {
        ScenarioFile {
            spec,
            world_seed: None,
            what_if: WhatIf::default(),
            swarm: None,
            swarm_shape: SwarmShape::default(),
            stated: Stated::default(),
            derives_deadline: false,
            calibration: None,
            crash_points: None,
            requests: None,
            sensitivity: None,
            sensitivity_canary: None,
        }
    }
}

impl Deref for ScenarioFile {
    type Target = Spec;

    fn deref(&self) -> &Spec {
        &self.spec
    }
}

impl DerefMut for ScenarioFile {
    fn deref_mut(&mut self) -> &mut Spec {
        &mut self.spec
    }
}
