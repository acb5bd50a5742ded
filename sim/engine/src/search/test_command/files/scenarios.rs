//! The scenarios of a test program, and those of each of its tests.

use super::{CRASHES, SCHEDULES, TestFiles, to_yaml};
use crate::{
    Error, Systems,
    scenario::{LoadedScenario, parse_unmeasured},
    search::sweep::seed_from_text,
};
use serde_json::json;
use squall_scenario::format_duration;
use std::path::PathBuf;

/// The longest name of a scenario. A regression's name extends it, and may have 80 characters.
const NAME_MAX: usize = 70;

impl TestFiles {
    /// Returns the stem of a scenario's file. That of a test has the end of its name, and a hash.
    fn stem(&self, part: &str, test: Option<&str>) -> String {
        let Some(test) = test else {
            return part.to_string();
        };
        let end = format!("-{:010x}", seed_from_text(&format!("{part} {test}")));
        let plain = test.replace(|c: char| !c.is_ascii_alphanumeric(), "_");
        let room = NAME_MAX.saturating_sub(self.name.len() + 1 + end.len());
        plain[plain.len().saturating_sub(room)..].to_string() + &end
    }

    pub(crate) fn name_of(&self, part: &str, test: Option<&str>) -> String {
        self.scenario_name(&self.stem(part, test))
    }

    pub(crate) fn path_of(&self, part: &str, test: Option<&str>) -> PathBuf {
        self.path(&self.stem(part, test))
    }

    fn text(&self, part: &str, test: Option<&str>) -> String {
        let keys = match part {
            SCHEDULES => "swarm: { kinds: [preempt], pick: 1 }\n".to_string(),
            CRASHES => {
                let chosen = self.command.chosen_states.as_ref();
                let states = chosen.map_or(self.command.states.to_string(), ToString::to_string);
                format!("crash_points: {{ states: {states} }}\n")
            }
            _ => String::new(),
        };
        // `prepare` has a time limit of its own.
        let duration = format_duration(self.command.timeout * 2 + self.command.lateness());
        let name = self.name_of(part, test);
        let test = to_yaml(&json!({ "test": test }));
        format!("format: 1\nname: {name}\n{test}duration: {duration}\n{keys}")
    }

    pub(crate) fn write_scenario(&self, part: &str, test: Option<&str>) -> Result<(), Error> {
        self.write_yaml(&self.stem(part, test), &self.text(part, test))
    }

    /// Returns a scenario that need not have been written.
    pub(crate) fn scenario(
        &self,
        part: &str,
        test: Option<&str>,
        systems: &Systems,
    ) -> Result<LoadedScenario, Error> {
        parse_unmeasured(part, &self.text(part, test), systems)
    }
}
