//! Limits on the size of a scenario.

use std::time::Duration;

/// The maximum initial number of nodes.
pub const NODES_MAX: u32 = 64;

/// The maximum number of clients. Each one needs a simulated host.
pub(crate) const CLIENTS_MAX: u32 = 200;

/// The maximum duration of a run.
pub(crate) const DURATION_MAX: Duration = Duration::from_secs(3600);

/// The maximum number of faults in a plan. A repeating fault that could exceed this limit is
/// rejected, and random fault generation (a swarm) stops at the limit.
pub(crate) const FAULTS_MAX: usize = 10_000;

/// The maximum number of nodes that can join during a run. The simulator reserves only this many
/// extra hosts.
pub(crate) const JOINING_NODES_MAX: u32 = 12;

/// The failover time with the default `cluster` settings, which random faults are written for.
pub(crate) const DEFAULT_FAILOVER: Duration = Duration::from_millis(1_200);
