//! The *combinations* of a site, a role and a fault that a search takes in turn, and those that a run
//! has tried.

use crate::{
    Plan, Scenario, ScheduledFault, SiteCause,
    faults::{
        build::{Kind, Preempt},
        need,
    },
    model::Chain,
    strategy::{Rotation, chains::allows, pace::reports},
};
use squall_history::calls::{CallFilter, CallPoint, Callers, FileCall, Period, Side};
use std::collections::BTreeSet;

/// A kind of file operation that faults can aim at.
#[derive(Clone)]
pub(crate) struct Site {
    pub(crate) call: FileCall,
    /// The pattern for the file's path, or `None` for any file.
    pub(crate) path: Option<String>,
    pub(crate) cause: SiteCause,
    /// The number of client writes that make a node reach it.
    pub(crate) writes: u64,
    pub(crate) value_size: u64,
    /// The bytes of values that do so too, if it depends on them.
    pub(crate) bytes: Option<u64>,
    /// The role of the calling node, or `None` for any.
    pub(crate) on: Option<Callers>,
}

impl Site {
    /// Returns the pattern for the file's path.
    pub(crate) fn pattern(&self) -> &str {
        self.path.as_deref().unwrap_or("**")
    }

    /// Returns a name that distinguishes it from the other sites, whatever the role.
    pub(crate) fn name(&self) -> String {
        let period = match self.cause {
            SiteCause::Recovery => " in recovery",
            _ => "",
        };
        format!("{} {}{period}", self.call.name(), self.pattern())
    }

    /// Returns whether nearly every write reaches it.
    pub(crate) fn is_frequent(&self) -> bool {
        self.cause == SiteCause::Load && self.writes <= 4
    }

    /// Returns the filter that selects this side of the call.
    pub(crate) fn calls(&self, side: Side) -> CallFilter {
        let mut filter = CallFilter::new(CallPoint::File(side, self.call));
        (filter.path, filter.on) = (self.path.clone(), self.on);
        filter.during = Some(match self.cause {
            SiteCause::Recovery => Period::Recovery,
            _ => Period::Service,
        });
        filter
    }

    /// Returns whether `filter` selects this call in this role, or a call that follows it.
    fn is_aim_of(&self, filter: &CallFilter) -> bool {
        let aim = match (&filter.follows, filter.point, &filter.path) {
            (Some((call, path)), ..) => (*call, path),
            (None, CallPoint::File(_, call), Some(path)) => (call, path),
            _ => return false,
        };
        (aim.0, Some(aim.1)) == (self.call, self.path.as_ref())
            && filter.during == self.calls(Side::After).during
            && self.on.is_none_or(|role| filter.on == Some(role))
    }
}

/// Returns the calibrated sites that faults can wait for.
pub(crate) fn sites_of(scenario: &Scenario) -> Vec<Site> {
    let all = scenario.calibration().into_iter().flat_map(|it| &it.sites);
    let site = |it: &crate::Site| Site {
        call: it.call,
        path: Some(it.path.clone()),
        cause: it.cause,
        writes: it.writes,
        value_size: it.value_size,
        bytes: it.bytes,
        on: None,
    };
    all.filter(|it| reports(scenario, it.call))
        .map(site)
        .collect()
}

/// What happens at a site.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SiteFault {
    Crash,
    /// The call fails or, if it only changes a name, the next write or sync does.
    Error,
    /// The reads that follow are cut short, or fail.
    ReadError,
    Stall,
}

impl SiteFault {
    const ALL: [SiteFault; 4] = [Self::Crash, Self::Error, Self::ReadError, Self::Stall];

    /// Returns the chain whose seeds take turns with this fault.
    pub(crate) fn chain(self) -> Chain {
        match self {
            SiteFault::Crash => Chain::CrashAtCall,
            SiteFault::Error | SiteFault::ReadError => Chain::DiskError,
            SiteFault::Stall => Chain::Stall,
        }
    }

    /// Returns whether the fault can show something at `site` that it would not show at another.
    pub(crate) fn fits(self, site: &Site) -> bool {
        let begins_step = !matches!(site.call, FileCall::Write | FileCall::Sync);
        match (self, site.cause) {
            (SiteFault::Crash | SiteFault::Error, _) => true,
            (_, SiteCause::Recovery | SiteCause::Shutdown) => false,
            (SiteFault::ReadError, _) if site.is_frequent() => site.call == FileCall::Sync,
            (SiteFault::ReadError, _) => begins_step,
            (SiteFault::Stall, cause) => cause == SiteCause::Load && !site.is_frequent(),
        }
    }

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

/// Returns the combinations that the scenario's chains take in turn.
pub(crate) fn combinations(scenario: &Scenario) -> Vec<(Site, SiteFault)> {
    if scenario.calibration().is_none() {
        return Vec::new();
    }
    let chains = Rotation::of(scenario).shares();
    let mut faults = Vec::from(SiteFault::ALL);
    faults.retain(|it| chains.contains_key(&Some(it.chain())));
    faults.retain(|it| *it != SiteFault::Stall || allows(scenario, Preempt::NAME));
    let has_leader = scenario.cluster.smallest() > 1
        && scenario.can_target_leader()
        && scenario
            .calibration()
            .is_some_and(|it| it.leader.is_some() && it.dependencies.is_empty());
    let mut all = Vec::new();
    for site in sites_of(scenario) {
        // The other sites occur while roles change, or in only one role.
        let roles = match has_leader && site.cause == SiteCause::Load {
            true => &[Some(Callers::Leader), Some(Callers::Followers)][..],
            false => &[None],
        };
        for on in roles.iter().copied() {
            let fitting = faults.iter().filter(|it| it.fits(&site));
            all.extend(fitting.map(|fault| (Site { on, ..site.clone() }, *fault)));
        }
    }
    all
}

/// Returns the number of the scenario's combinations, and the names of those that a run of `plan` has
/// tried. `effective` has the ids of the faults that took effect in it.
pub fn tried_combinations(
    scenario: &Scenario,
    plan: &Plan,
    effective: &BTreeSet<&str>,
) -> (usize, Vec<String>) {
    let mut faults = Vec::from_iter(&plan.faults);
    faults.retain(|it| it.id.as_deref().is_some_and(|id| effective.contains(id)));
    let is_tried = |(site, kind): &&(Site, SiteFault)| {
        let of_kind = faults.iter().filter(|it| SiteFault::of(it) == Some(*kind));
        (of_kind.filter_map(|it| it.when.call_filter())).any(|it| site.is_aim_of(it))
    };
    let name = |(site, kind): &(Site, SiteFault)| {
        let role = site.on.map_or(String::new(), |it| format!(" on {it}"));
        let kind = match kind {
            SiteFault::Crash => "crash",
            SiteFault::Error => "error",
            SiteFault::ReadError => "read error",
            SiteFault::Stall => "stall",
        };
        format!("{kind} at {}{role}", site.name())
    };
    let all = combinations(scenario);
    (all.len(), all.iter().filter(is_tried).map(name).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{BinarySystem, Vocabulary, parse_for_binaries, plan, testing::service};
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
            let ids = plan.planned_faults().iter().map(|it| it.id.as_str());
            tried_combinations(scenario, &plan, &ids.collect()).1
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
        let names = ["followers", "leader"].map(|it| format!("stall at rename snapshot on {it}"));
        assert_eq!(tried(&scenario(3, "stall"), 0..8), names.into());
    }

    #[test]
    fn a_fault_without_effect_has_tried_nothing() {
        let scenario = scenario(1, "disk-error");
        let tried = tried_combinations(&scenario, &plan(&scenario, 0), &BTreeSet::new());
        assert_eq!(tried, (6, vec![]));
    }
}
