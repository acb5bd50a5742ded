//! The [`Scenario`] type, which holds a scenario file and what probes have measured for it.

use super::{
    calibration::{Calibration, CalibrationSetting},
    crash_points::PointList,
    places::Places,
    scenario_file::ScenarioFile,
    swarm::SwarmShape,
};
use crate::requests::Cases;
use std::{
    ops::{Deref, DerefMut},
    sync::Arc,
};

/// A [`ScenarioFile`], to which it dereferences, with the results of its [probes](crate::probe).
/// [`plan`](crate::plan()) turns it into a [`Plan`](crate::Plan) for one seed.
#[derive(Clone, Debug)]
pub struct Scenario {
    pub(crate) file: ScenarioFile,
    /// The measurements of the service, which take the place of the file's `calibration`.
    pub(super) measured_calibration: Option<Arc<Calibration>>,
    /// The points that were found for `crash_points`.
    pub(crate) crash_list: Option<Arc<PointList>>,
    /// The pairs and cuts that were found for `requests`.
    pub(crate) cases: Option<Arc<Cases>>,
    /// The places at which the threads of a test program can be held.
    pub(crate) places: Option<Arc<Places>>,
}

impl Scenario {
    /// Returns the service's measurements, or `None` if they are neither stated nor measured.
    pub fn calibration(&self) -> Option<&Calibration> {
        let stated = || self.file.calibration.as_ref()?.known();
        self.measured_calibration.as_deref().or_else(stated)
    }

    /// Returns whether the file has `calibration: auto`, and the service has not been measured.
    pub(crate) fn awaits_calibration(&self) -> bool {
        self.measured_calibration.is_none()
            && matches!(self.file.calibration, Some(CalibrationSetting::Auto))
    }

    /// Removes the `calibration` section and its measurements.
    pub(crate) fn remove_calibration(&mut self) {
        self.file.calibration = None;
        self.measured_calibration = None;
    }

    /// Returns this scenario without its faults, its search and the events that need those.
    pub fn without_faults(&self) -> Scenario {
        let mut calm = self.clone();
        calm.faults.clear();
        calm.steps.clear();
        calm.swarm = None;
        calm.swarm_shape = SwarmShape::default();
        calm.remove_calibration();
        calm.crash_points = None;
        calm.crash_list = None;
        calm.requests = None;
        calm.cases = None;
        calm.sets_up_during_faults = false;
        calm.sometimes.clear();
        calm.never.clear();
        calm
    }
}

impl From<ScenarioFile> for Scenario {
    /// Returns the scenario before any probe has run.
    fn from(file: ScenarioFile) -> Scenario {
        Scenario {
            file,
            measured_calibration: None,
            crash_list: None,
            cases: None,
            places: None,
        }
    }
}

impl Deref for Scenario {
    type Target = ScenarioFile;

    fn deref(&self) -> &ScenarioFile {
        &self.file
    }
}

impl DerefMut for Scenario {
    fn deref_mut(&mut self) -> &mut ScenarioFile {
        &mut self.file
    }
}
