//! Builds the plans of calibration probes from a scenario's workloads, parameters and cluster.

use crate::{
    Expect, Nodes, Plan, Scenario, ScheduledFault, When,
    faults::{self, Fault, build},
    plan,
    strategy::crash_points::without_crash,
    workloads::{SharedArgument, may_write, weights, with_weights},
};
use squall_history::Event;
use std::time::Duration;

/// The number of clients that the workloads share.
pub(super) const CLIENTS: u32 = 4;

/// The `duration` of a probe. Its stop rule normally ends it much earlier.
const DURATION: Duration = Duration::from_secs(3_600);

/// The scenario of a probe.
#[derive(Clone)]
pub(super) struct Draft(pub(super) Scenario);

/// The id and the start of a fault.
#[derive(Clone, Copy)]
pub(super) struct Schedule(Option<&'static str>, When);

pub(super) fn at(time: Duration) -> Schedule {
    Schedule(None, When::At(build::whole_micros(time)))
}

/// Returns the schedule of a fault that fires `delay` after the acknowledgement of `writes` writes.
pub(super) fn after_writes(id: &'static str, writes: u64, delay: Duration) -> Schedule {
    let when = When::once(Event::WriteAcknowledged, writes as u32, delay, None);
    Schedule(Some(id), when)
}

/// Returns the run that all seeds of `crash_points` share up to their crash.
pub(super) fn shared_run(scenario: &Scenario) -> Scenario {
    plan(&without_crash(scenario), 0).into_scenario()
}

impl Draft {
    /// Returns a write-heavy run without faults. It has no planted bugs either, so that a seed has
    /// the same plan with and without `--bug`.
    pub(super) fn new(scenario: &Scenario) -> Draft {
        let mut draft = scenario.clone();
        (draft.faults, draft.bugs, draft.never, draft.sometimes) = Default::default();
        draft.steps.clear();
        draft.swarm = None;
        draft.swarm_shape = Default::default();
        draft.remove_calibration();
        draft.crash_points = None;
        draft.requests = None;
        draft.cases = None;
        (draft.available, draft.quorum_writes, draft.latency_bound) = Default::default();
        draft.expect = Expect::Valid;
        draft.cluster.nodes = Nodes(vec![scenario.cluster.smallest()]);
        draft.duration = if draft
            .workloads
            .iter()
            .all(|workload| workload.last_at().is_some())
        {
            (draft.duration + Duration::from_secs(10)).min(DURATION)
        } else {
            DURATION
        };
        for workload in &mut draft.workloads {
            let old = weights(&**workload);
            let factor = |op| if may_write(&**workload, op) { 8 } else { 1 };
            *workload = with_weights(&**workload, |op| old[op] * factor(op));
        }
        let clients = if draft.command_clients().is_empty() {
            CLIENTS.div_ceil(draft.workloads.len().max(1) as u32)
        } else {
            1
        };
        Draft(draft).with(SharedArgument::Clients(clients))
    }

    /// Sets an argument of each workload that accepts it.
    pub(super) fn with(&self, argument: SharedArgument) -> Draft {
        let mut draft = self.clone();
        for workload in &mut draft.0.workloads {
            if let Some(changed) = argument.apply(&**workload, &self.0.service, &self.0.profile) {
                *workload = changed;
            }
        }
        draft
    }

    /// Adds a fault, or returns `None` if the system does not support its kind.
    pub(super) fn add(
        &mut self,
        Schedule(id, when): Schedule,
        fault: Box<dyn Fault>,
    ) -> Option<&mut ScheduledFault> {
        if !self.0.can_inject(fault.kind()) {
            return None;
        }
        let fault = build::with_times(fault, build::whole_micros);
        self.0.faults.push(ScheduledFault::new(id, when, fault));
        self.0.faults.last_mut()
    }

    pub(super) fn idle(&mut self, schedule: Schedule, length: Duration) {
        self.add(schedule, faults::idle(length));
    }

    pub(super) fn plan(&self) -> Plan {
        plan(&self.0, 0)
    }
}
