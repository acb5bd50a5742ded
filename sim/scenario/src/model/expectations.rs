//! Lists the assertions of a scenario or a plan.

use super::{spec::Spec, step::Step};
use squall_history::{Expectation, NEVER};
use std::collections::BTreeSet;

impl Step {
    /// Returns the assertions of a planned step.
    pub fn expectations(&self) -> Vec<Expectation> {
        let required = self.wait.filter(|_| self.is_required);
        let required = required.map(|wait| Expectation::required(&self.id, wait.event));
        let failing = self.fails.then(|| Expectation::failing_request(&self.id));
        let all = required.into_iter().chain(self.prohibitions());
        all.chain(failing).collect()
    }

    /// Returns the assertion for each item of a planned step's `never`.
    pub fn prohibitions(&self) -> Vec<Expectation> {
        let events = Vec::from_iter(self.forbidden());
        let items = events.iter().enumerate();
        items
            .map(|(index, event)| Expectation::forbidden(&self.id, &events[..index], *event))
            .collect()
    }
}

impl Spec {
    /// Returns the names of a plan's assertions. The rounds of a step have one name.
    pub fn expectations(&self) -> BTreeSet<String> {
        let limits = self.never.iter().map(|never| never.limit());
        let of_section = limits.map(|limit| Expectation::of_limit(&limit));
        let of_steps = self.steps().into_iter().flat_map(Step::expectations);
        let all = of_section.chain(of_steps);
        all.map(|expectation| expectation.to_string()).collect()
    }

    /// Returns whether the `never` section or a step asserts something.
    pub fn has_expectations(&self) -> bool {
        !self.never.is_empty() || self.has_assertions()
    }

    /// Returns whether a plan of this scenario can have an assertion with this name.
    pub(super) fn may_expect(&self, name: &str) -> bool {
        let of_first_round = |step: &Step| {
            let id = format!("{}-1", step.id);
            Step { id, ..step.clone() }.expectations()
        };
        let mut planned = self.steps().into_iter().flat_map(of_first_round);
        name.starts_with(NEVER)
            && (self.expectations().contains(name)
                || planned.any(|expectation| expectation.to_string() == name))
    }

    /// Returns whether `allow_untested` has exactly this name.
    pub fn allows_untested(&self, name: &str) -> bool {
        self.allow_untested.iter().any(|listed| listed == name)
    }

    /// Returns whether the methods that a selector names were compared with those of the system.
    pub fn has_checked_methods(&self) -> bool {
        self.profile.methods.is_some()
    }
}
