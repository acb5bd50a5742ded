//! A scenario with its source text.

use crate::Error;
use squall_scenario::{Scenario, probe::Measurements};

/// A parsed scenario or plan, with its source text.
#[derive(Clone)]
pub struct LoadedScenario {
    /// The parsed scenario.
    pub scenario: Scenario,
    /// The YAML text, which is saved with a failing run.
    pub source: String,
}

impl LoadedScenario {
    /// Adopts the measurements that another process took of the same scenario.
    pub(crate) fn adopt(&mut self, measurements: Option<&Measurements>) -> Result<(), Error> {
        let was_stated = self.scenario.calibration().is_some();
        measurements.map_or(Ok(()), |measurements| {
            self.scenario.set_measurements(measurements)
        })?;
        if !was_stated {
            self.note_calibration();
        }
        Ok(())
    }

    /// Appends the calibration to the source as a comment, so that it is saved with a failing run.
    pub(crate) fn note_calibration(&mut self) {
        if let Some(values) = self.scenario.calibration() {
            self.source.push_str("\n# Measured for this run:\n");
            self.source.extend(
                values
                    .to_yaml_text()
                    .lines()
                    .map(|line| format!("# {line}\n")),
            );
        }
    }
}
