//! The typed scenario, and how it is read from the tree.

mod clients;
mod cluster;
mod demands;
mod document;
mod growth;
mod limits;
mod loads;
mod misfit;
mod names;
mod phases;
mod read;
mod renamed;
mod scenario;
mod schedule;
mod spellings;
mod swarm;
mod timing;
mod when;

pub use clients::{ClientOptions, Sticky};
pub use cluster::{Cluster, Disk, Network, Nodes, Zones};
pub use demands::{Available, Bites, Expect, Heal, Liveness, Prompt, QuorumWrites};
pub(crate) use document::{parts, scenario_schema};
pub(crate) use growth::{Growth, prune_zones};
pub(crate) use limits::{DURATION_MAX, FAULTS_MAX};
pub(crate) use misfit::Bounds;
pub(crate) use read::parse;
pub use scenario::Scenario;
pub use schedule::{PlannedFault, ScheduledFault, Start, Wait};
pub(crate) use swarm::Condition;
pub use swarm::{Pick, Swarm, Vary};
pub use when::{Trigger, When};

#[cfg(test)]
mod tests;
