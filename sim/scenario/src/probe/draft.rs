//! Builds the plans of calibration probes from a scenario's workloads, parameters and cluster.

use crate::{
    Expect, Nodes, Plan, Scenario, plan,
    snippet::{add_fault, time_text, with_key},
    vary::load::{may_write, weights, with_weights},
};
use serde_yaml::Value as Yaml;
use std::time::Duration;

/// The number of clients that the workloads share.
pub(super) const CLIENTS: u32 = 4;

/// The `duration` of a probe. Its stop rule normally ends it much earlier.
const DURATION: Duration = Duration::from_secs(3_600);

/// The scenario of a probe.
#[derive(Clone)]
pub(super) struct Draft(pub(super) Scenario);

/// Returns the schedule of a fault that fires `delay` after the acknowledgement of `writes` writes.
pub(super) fn after_writes(id: &str, writes: u64, delay: Duration) -> String {
    let delay = time_text(delay);
    format!("id: {id}, when: {{ event: write-acknowledged, count: {writes}, after: {delay} }}")
}

impl Draft {
    /// Returns a write-heavy run without faults. It has no planted bugs either, so that a seed has
    /// the same plan with and without `--bug`.
    pub(super) fn new(scenario: &Scenario) -> Draft {
        let mut draft = scenario.clone();
        (draft.faults, draft.bugs, draft.never, draft.sometimes) = Default::default();
        (
            draft.swarm,
            draft.swarm_shape,
            draft.calibration,
            draft.crash_points,
        ) = Default::default();
        (draft.available, draft.quorum_writes, draft.prompt) = Default::default();
        draft.expect = Expect::Valid;
        draft.cluster.nodes = Nodes(vec![scenario.cluster.smallest()]);
        draft.duration = match draft.workloads.iter().all(|it| it.last_at().is_some()) {
            true => (draft.duration + Duration::from_secs(10)).min(DURATION),
            false => DURATION,
        };
        for workload in &mut draft.workloads {
            let old = weights(&**workload);
            let factor = |op| if may_write(&**workload, op) { 8 } else { 1 };
            *workload = with_weights(&**workload, |op| old[op] * factor(op));
        }
        let clients = match draft.command_clients().is_empty() {
            true => CLIENTS.div_ceil(draft.workloads.len().max(1) as u32),
            false => 1,
        };
        Draft(draft).with("clients", clients)
    }

    /// Sets a key in each workload that accepts it.
    pub(super) fn with(&self, key: &str, value: impl Into<Yaml>) -> Draft {
        let (mut draft, value) = (self.clone(), value.into());
        for workload in &mut draft.0.workloads {
            if let Some(changed) = with_key(&self.0, &**workload, key, value.clone()) {
                *workload = changed;
            }
        }
        draft
    }

    /// Adds a fault. Returns false if the system does not support its kind.
    pub(super) fn add(&mut self, schedule: &str, kind: &'static str, arguments: &str) -> bool {
        let is_supported = self.0.can_inject(kind);
        if is_supported {
            add_fault(&mut self.0, schedule, kind, arguments);
        }
        is_supported
    }

    pub(super) fn idle(&mut self, schedule: &str, length: Duration) {
        self.add(
            schedule,
            "load-idle",
            &format!("for: {}", time_text(length)),
        );
    }

    pub(super) fn plan(&self) -> Plan {
        plan(&self.0, 0)
    }
}
