//! The typed model of a scenario, and its decoding from the YAML tree.

mod binary;
mod calibration;
mod call_filter;
mod chains;
mod clients;
mod cluster;
mod crash_points;
mod crash_states;
mod document;
mod fault_checks;
mod growth;
mod limits;
mod names;
mod never;
mod never_checks;
mod no_workload;
mod pace;
mod phases;
mod properties;
mod read;
mod regression;
mod renamed;
mod roles;
mod scenario;
mod schedule;
mod setup;
mod short_runs;
mod spellings;
mod swarm;
mod timing;
mod when;
mod workload_list;

pub(crate) use calibration::CalibrationSetting;
pub use calibration::{Calibration, Site, SiteCause};
pub(crate) use chains::{Chain, Chains};
pub use clients::{ClientOptions, Sticky};
pub use cluster::{Cluster, Disk, Network, Nodes, Zones};
pub(crate) use crash_points::{Occurrence, Point, PointList};
pub(crate) use crash_states::CrashState;
pub(crate) use document::{parts, scenario_schema};
pub(crate) use fault_checks::RunBounds;
pub(crate) use growth::{Growth, prune_zones};
pub(crate) use limits::{DURATION_MAX, FAULTS_MAX};
pub use never::Never;
pub use properties::{Available, Expect, Heal, LatencyBound, Liveness, QuorumWrites, Sensitivity};
pub(crate) use read::document_tree;
pub use read::parse_with_profiles;
pub use regression::{ATTEMPTS_MAX, Regression};
pub use scenario::Scenario;
pub use schedule::{PlannedFault, PlannedStart, PlannedTrigger, ScheduledFault};
pub(crate) use swarm::{Aimed, Condition, ShortRuns, SwarmShape};
pub use swarm::{KindCount, Swarm, Vary};
pub use when::{Trigger, When};

#[cfg(test)]
mod tests;
