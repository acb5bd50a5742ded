//! The chain that injects a fault when a program reaches one of its assertions.

use super::{allowed::allows, timeline::Timeline};
use crate::{
    Target,
    faults::build::{self, CrashState, INSTANT, Kill, Kind, Partition, Pause},
    model::{AssertionSite, Scenario},
};
use squall_history::{
    assertions::short_message,
    calls::{CallFilter, CallPoint},
};

/// Returns the allowed kinds of fault, each as often as its weight.
fn kinds(scenario: &Scenario, nodes: u32) -> Vec<&'static str> {
    let kill = Kill::NAME;
    let all = [kill, kill, kill, Pause::NAME, Partition::NAME].into_iter();
    all.filter(|kind| allows(scenario, kind) && (nodes > 1 || *kind != Partition::NAME))
        .collect()
}

fn sites(scenario: &Scenario) -> &[AssertionSite] {
    scenario
        .calibration()
        .map_or(&[], |calibration| &calibration.assertions)
}

/// Returns the reason why the chain does not apply, if any.
pub(super) fn why_unfit(scenario: &Scenario, nodes: u32) -> Option<&'static str> {
    if scenario.profile.binary.is_none() {
        Some("only the programs of a system file report assertions")
    } else if sites(scenario).is_empty() {
        Some("it needs a `calibration` that has assertions")
    } else {
        kinds(scenario, nodes)
            .is_empty()
            .then_some("it needs the fault `kill`, `pause` or `partition`")
    }
}

/// Returns whether the chain may apply once the scenario is calibrated.
pub(super) fn may_fit_later(scenario: &Scenario, nodes: u32) -> bool {
    scenario.awaits_calibration()
        && scenario.profile.binary.is_some()
        && !kinds(scenario, nodes).is_empty()
}

impl Timeline<'_> {
    /// Crashes, pauses or isolates the node that reaches an assertion, or one that waits for it.
    pub(super) fn at_assertion(&mut self) {
        let site = self.rng.pick(sites(self.plan));
        let count = if site.repeats {
            self.pick(&[1, 1, 2, 5])
        } else {
            1
        };
        let mut reached = CallFilter::new(CallPoint::Reached);
        reached.message = Some(short_message(&site.message.0));
        // The trigger remains active, because a later chain may provoke the assertion.
        let mut start = self.on(reached.into_event(), self.plan.duration).nth(count);
        if !site.repeats && !self.restart_reporter(site) {
            start = start.since_time_zero();
        }
        if self.one_in(4) {
            start = start.after(self.operations(0, 2));
        }
        let kind = self.pick(&kinds(self.plan, self.nodes));
        let target = match self.rng.below(6) {
            0..=2 if site.node.is_some() => Target::SUBJECT,
            3 if kind == Kill::NAME => Target::All,
            _ => Target::node(self.rng.in_range(1..=self.nodes.into()) as u32),
        };
        let length = match kind {
            Kill::NAME => self.moment(),
            _ => self.failovers(50, 300),
        };
        match kind {
            Kill::NAME => self.crash(start, &target, length),
            Pause::NAME => self.add(start, build::pause(&target, length)),
            _ => self.isolate(start, &target, length),
        }
        if self.nodes > 1 && self.one_in(4) {
            // Some assertions are reached only when a peer fails.
            let peer = self.any_node();
            let outage = self.failovers(100, 200);
            self.outage(self.here(), &peer, outage);
            self.wait(outage);
        }
        self.wait((site.after * count * 3 / 2).min(self.plan.duration) + length);
        self.recover();
    }

    /// Restarts the node of `site`, because a process reports only its first pass. Returns false if
    /// the fault should instead aim at the first pass of the run.
    fn restart_reporter(&mut self, site: &AssertionSite) -> bool {
        let node = site.node.map(|node| node.to_u32());
        let Some(node) = node.filter(|node| *node <= self.nodes && self.allows(Kill::NAME)) else {
            return false;
        };
        if self.is_empty() && self.one_in(3) {
            return false;
        }
        let reporter = Target::node(node);
        self.crash_in(CrashState::Killed, self.here(), &reporter, INSTANT);
        self.wait(self.pace.restart.max(INSTANT));
        true
    }
}
