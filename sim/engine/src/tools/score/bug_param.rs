//! The parameter with which a system file selects its planted bugs.

use super::ScoreError;
use crate::{Error, Systems, search::sweep::seed::ParamChoice};
use squall_scenario::{Scenario, yaml::suggest};

pub(super) struct BugParam {
    pub(super) name: String,
    /// The value for the correct service.
    pub(super) default: String,
    bugs: Vec<String>,
}

impl BugParam {
    /// Returns the parameter `name`, or `bug` by default. Returns `None` for in-process systems.
    pub(super) fn find(
        name: Option<&str>,
        systems: &Systems,
    ) -> Result<Option<BugParam>, ScoreError> {
        let binary = systems.binary_system();
        if binary.is_none() && name.is_none() {
            return Ok(None);
        }
        let name = name.unwrap_or("bug").to_string();
        match binary.as_ref().map(|system| system.params.values(&name)) {
            Some([default, bugs @ ..]) if !bugs.is_empty() => Ok(Some(BugParam {
                name,
                default: default.clone(),
                bugs: bugs.to_vec(),
            })),
            _ => Err(ScoreError::NoBugParam { name }),
        }
    }

    pub(super) fn is_set_in(&self, scenario: &Scenario) -> bool {
        scenario.params().get(&self.name) != Some(&self.default)
    }

    /// Returns the `requested` bugs without duplicates, or all bugs if none is requested.
    pub(super) fn select(&self, requested: &[String]) -> Result<Vec<String>, Error> {
        if let Some(name) = requested.iter().find(|name| !self.bugs.contains(name)) {
            let help = suggest(name, &Vec::from_iter(self.bugs.iter().map(String::as_str)));
            let name = name.escape_debug();
            return Err(Error::Usage(format!(
                "there is no planted bug `{name}`: {help}"
            )));
        }
        let is_selected = |bug: &&String| requested.is_empty() || requested.contains(bug);
        Ok(self.bugs.iter().filter(is_selected).cloned().collect())
    }

    /// Describes a run of the trial for `bug`. In a control run, no bug is `enabled`.
    pub(super) fn choice(&self, bug: &str, enabled: Option<&String>) -> ParamChoice {
        ParamChoice {
            name: self.name.clone(),
            planned: bug.to_string(),
            actual: enabled.unwrap_or(&self.default).clone(),
        }
    }
}
