//! The names that the user has written for a swarm to draw: actions, and patterns for processes.
//!
//! The kinds that a swarm draws are only counted. These names are obligations, because a typo in one
//! would silently turn its faults off.

use super::{Chains, Evidence, Requirement, Scenario, required};
use crate::{
    Plan,
    faults::build::{Action, Kind},
    target::ProcessPattern,
};
use squall_history::claims::{ACTION, PROCESS};

impl Scenario {
    /// Returns a requirement for each action and each pattern that the swarm may draw.
    pub(super) fn drawn_names(&self) -> Vec<Requirement> {
        let draws_actions = self.applicable_swarm_kinds().contains(&Action::NAME)
            && !matches!(self.swarm_shape.chains, Some(Chains::Named(_)));
        let systems = self.profile().binary.iter().filter(|_| draws_actions);
        let actions = systems.flat_map(|system| system.actions());
        let actions = actions.map(|action| format!("{ACTION}{}", action.name));
        let patterns = self.swarm_shape.processes.0.iter();
        let patterns = patterns.filter_map(ProcessPattern::regex);
        let patterns = patterns.map(|pattern| format!("{PROCESS}{pattern}"));
        let names = actions.chain(patterns);
        names.map(|name| required(name, Evidence::Drawn)).collect()
    }
}

impl Plan {
    /// Returns the ids of the faults that use the action or the pattern of the requirement `name`.
    pub fn faults_that_use(&self, name: &str) -> Vec<&str> {
        let using = self.planned_faults().iter().filter(|planned| {
            let facts = planned.fault.written().facts();
            let scope = facts.process.as_ref();
            let pattern = scope.and_then(|scope| scope.target.pattern());
            let uses = |start, own: Option<&str>| own.is_some() && name.strip_prefix(start) == own;
            uses(ACTION, facts.action.as_deref()) || uses(PROCESS, pattern)
        });
        using.map(|planned| planned.id.as_str()).collect()
    }
}
