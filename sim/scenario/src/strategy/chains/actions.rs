//! Draws administrative requests, such as a system file's actions.

use super::{allowed::allowed_kinds, timeline::Timeline};
use crate::{
    Scenario,
    faults::{
        self, Family, Fault, FaultKind,
        build::{Action, Kind},
    },
};

/// An operator's request to the service.
#[derive(Clone, Copy)]
pub(super) enum Request<'s> {
    /// The action of the system file with this name.
    Declared(&'s str),
    /// A request that the system's protocol knows.
    BuiltIn(&'static FaultKind),
}

/// Returns the requests that the scenario's chains may make.
pub(super) fn requests(scenario: &Scenario) -> Vec<Request<'_>> {
    let kinds = allowed_kinds(scenario).into_iter().filter_map(faults::find);
    let kinds = kinds.filter(|kind| matches!(kind.family, Family::Admin | Family::Membership));
    let mut all = Vec::new();
    for kind in kinds.filter(|kind| scenario.why_not_drawn(kind).is_none()) {
        let declared = scenario
            .profile
            .binary
            .iter()
            .flat_map(|binary| binary.actions());
        if kind.name == Action::NAME {
            all.extend(declared.map(|action| Request::Declared(&action.name)))
        } else {
            all.push(Request::BuiltIn(kind))
        }
    }
    all
}

/// A request whose arguments have been drawn.
pub(super) struct DrawnRequest {
    /// Its name in an aim.
    pub(super) name: String,
    pub(super) fault: Box<dyn Fault>,
}

impl Timeline<'_> {
    /// Draws a request.
    pub(super) fn request(&mut self) -> DrawnRequest {
        let plan = self.plan;
        match self.pick(&requests(plan)) {
            Request::Declared(name) => DrawnRequest {
                name: format!("action {name}"),
                fault: Box::new(Action::declared(name, &plan.profile)),
            },
            Request::BuiltIn(kind) => DrawnRequest {
                name: kind.name.to_string(),
                fault: (kind.draw)(&mut self.rng, &plan.service, &plan.profile),
            },
        }
    }
}
