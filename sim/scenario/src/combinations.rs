//! Finds the *combinations* of a site, a role and a fault that a run has tried.

use crate::{
    Plan, Scenario, ScheduledFault,
    faults::need,
    site_faults::{Combination, Site, SiteFault},
    strategy::combinations,
};
use squall_history::calls::{CallFilter, CallPoint, Side};
use std::collections::BTreeSet;

impl Site {
    /// Returns whether `filter` selects this call in this role, or a call that follows it.
    fn is_aim_of(&self, filter: &CallFilter) -> bool {
        let (call, path) = match (&filter.follows, filter.point, &filter.path) {
            (Some((call, path)), ..) => (*call, path),
            (None, CallPoint::File(_, call), Some(path)) => (call, path),
            _ => return false,
        };
        call == self.call
            && Some(path) == self.path.as_ref()
            && filter.during == self.calls(Side::After).during
            && self.on.is_none_or(|role| filter.on == Some(role))
    }
}

impl SiteFault {
    fn of(fault: &ScheduledFault) -> Option<SiteFault> {
        match fault.fault.need() {
            need::KILL | need::POWER_LOSS => Some(SiteFault::Crash),
            need::FAILED_WRITE | need::FAILED_SYNC => Some(SiteFault::Error),
            need::FAILED_READ => Some(SiteFault::ReadError),
            need::STALL => Some(SiteFault::Stall),
            _ => None,
        }
    }
}

/// The part of a scenario's combinations that a run has tried.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TriedCombinations {
    /// The number of the scenario's combinations.
    pub total: usize,
    /// The names of those that the run has tried.
    pub names: Vec<String>,
}

/// Returns the number of the scenario's combinations, and the names of those that a run of `plan` has
/// tried. `effective` has the ids of the faults that took effect in it.
pub fn tried_combinations(
    scenario: &Scenario,
    plan: &Plan,
    effective: &BTreeSet<&str>,
) -> TriedCombinations {
    let mut faults = Vec::from_iter(&plan.faults);
    faults.retain(|scheduled| {
        scheduled
            .id
            .as_deref()
            .is_some_and(|id| effective.contains(id))
    });
    let is_tried = |Combination { site, fault }: &&Combination| {
        let of_kind = faults
            .iter()
            .filter(|scheduled| SiteFault::of(scheduled) == Some(*fault));
        (of_kind.filter_map(|scheduled| scheduled.when.call_filter()))
            .any(|filter| site.is_aim_of(filter))
    };
    let name = |Combination { site, fault }: &Combination| {
        let role = site
            .on
            .map_or(String::new(), |callers| format!(" on {callers}"));
        let kind = match fault {
            SiteFault::Crash => "crash",
            SiteFault::Error => "error",
            SiteFault::ReadError => "read error",
            SiteFault::Stall => "stall",
        };
        format!("{kind} at {}{role}", site.name())
    };
    let all = combinations(scenario);
    TriedCombinations {
        total: all.len(),
        names: all.iter().filter(is_tried).map(name).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{BinarySystem, Vocabulary, plan, testing::parse_for_binaries, testing::service};
    use std::sync::Arc;

    fn scenario(nodes: u32, chain: &str) -> Scenario {
        let text = format!(
            "format: 1\nname: x\nduration: 30m\ncluster: {{ nodes: {nodes} }}\n\
             workloads: [notes: {{}}]\nswarm: {{ chains: [{chain}] }}\n\
             calibration: {{ startup: 1s, latency: 20ms, restart: 1s, leader: 1, sites: [\
             {{ call: sync, path: log }}, {{ call: rename, path: snapshot, writes: 300 }}, \
             {{ call: truncate, path: log, cause: recovery }}, \
             {{ call: remove, path: pid, cause: shutdown }}] }}"
        );
        let binary = Arc::new(BinarySystem::new("x", service().name));
        let services = vec![Arc::new(service())];
        parse_for_binaries("x", &text, &Vocabulary { services }, &binary)
            .unwrap_or_else(|e| panic!("{e}"))
    }

    /// Returns the combinations that these seeds try if all their faults take effect.
    fn tried(scenario: &Scenario, seeds: std::ops::Range<u64>) -> BTreeSet<String> {
        let of_seed = |seed| {
            let plan = plan(scenario, seed);
            let ids = plan
                .planned_faults()
                .iter()
                .map(|planned| planned.id.as_str());
            tried_combinations(scenario, &plan, &ids.collect()).names
        };
        seeds.flat_map(of_seed).collect()
    }

    #[test]
    fn as_many_consecutive_seeds_as_combinations_try_them_all() {
        for (nodes, chain, count) in [
            (1, "crash-at-call", 4),
            (3, "crash-at-call", 6),
            (1, "disk-error", 6),
            (3, "disk-error", 10),
        ] {
            let scenario = scenario(nodes, chain);
            assert_eq!(combinations(&scenario).len(), count);
            for first in [0, 3, 1_001] {
                let tried = tried(&scenario, first..first + count as u64);
                assert_eq!(tried.len(), count, "{nodes} nodes: {tried:?}");
            }
        }
    }

    #[test]
    fn a_rare_site_is_stalled_in_each_role() {
        let names =
            ["followers", "leader"].map(|callers| format!("stall at rename snapshot on {callers}"));
        assert_eq!(tried(&scenario(3, "stall"), 0..8), names.into());
    }

    #[test]
    fn a_fault_without_effect_has_tried_nothing() {
        let scenario = scenario(1, "disk-error");
        let tried = tried_combinations(&scenario, &plan(&scenario, 0), &BTreeSet::new());
        assert_eq!(tried.total, 6);
        assert!(tried.names.is_empty());
    }
}
