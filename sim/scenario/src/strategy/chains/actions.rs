//! The chain that overlaps administrative requests, such as a system file's actions, with faults.

use super::{
    allowed::allowed_kinds,
    timeline::{Start, Timeline, call},
};
use crate::{
    Scenario, Target,
    faults::{
        self, Family, Fault, FaultKind,
        build::{Action, Kind},
    },
};
use squall_history::calls::Side;
use std::time::Duration;

/// An operator's request to the service.
#[derive(Clone, Copy)]
pub(super) enum Request<'s> {
    /// The action of the system file with this name.
    Declared(&'s str),
    /// A request that the system's protocol knows.
    BuiltIn(&'static FaultKind),
}

/// The faults that accompany a request.
#[derive(Clone, Copy, Debug)]
enum Disturbance {
    OnlyLoad,
    SecondRequest,
    Crash,
    Restart,
    NodeAway,
    NodeBehind,
    Failover,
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

    /// Adds a request at a random time between `start` and now.
    pub(super) fn add_action_since(&mut self, start: Duration) {
        let at = self.rng.duration(start, self.now);
        let request = self.request();
        self.aim(&[&request.name, "during another chain", self.chain]);
        self.add(Start::at(at), request.fault);
    }

    /// Makes a request under load, and disturbs the cluster before, during or after it.
    pub(super) fn action(&mut self) {
        use Disturbance::*;
        let mut variants = vec![OnlyLoad, SecondRequest, Crash, Crash, Restart];
        if self.nodes > 1 {
            variants.extend([NodeAway, NodeBehind, Failover, Failover]);
        }
        let variant = self.pick(&variants);
        let request = self.request();
        let failover = self.pace.failover;
        match variant {
            NodeAway => {
                let node = self.any_node();
                let length = self.failovers(150, 300);
                self.outage(self.here(), &node, length);
                let leads = [self.operations(0, 4), length - failover / 4];
                let lead = self.pick(&leads);
                self.wait(lead);
            }
            NodeBehind => {
                let writes = self.pick(&[20, self.pace.cycle() * 3 / 2]);
                self.fall_behind(writes);
            }
            OnlyLoad | SecondRequest | Crash | Restart | Failover => {}
        }
        self.fill();
        self.aim(&[&request.name, &format!("{variant:?}")]);
        self.add_now(request.fault);
        self.burst(self.here(), self.time_for(20));
        let soon = self.here().after(self.operations(0, 4));
        let down = self.moment();
        match variant {
            SecondRequest => {
                let second = self.request();
                self.add(soon, second.fault);
            }
            Crash => {
                let point = self.any_change(Side::After);
                let count = self.rng.in_range(1..=u64::from(self.nodes) * 6) as u32;
                let start = self.on(call(point), failover).nth(count);
                let target = self.subject_or_all();
                self.crash(start, &target, down);
                self.recover();
            }
            Failover => {
                let length = self.failovers(130, 250);
                self.outage(soon, &self.leader(), length);
                self.wait(length);
            }
            Restart => {
                self.wait(failover / 2);
                self.restart(&Target::All);
            }
            OnlyLoad | NodeAway | NodeBehind => {}
        }
        self.wait(failover);
    }
}
