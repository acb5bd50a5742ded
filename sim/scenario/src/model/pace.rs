//! Estimates how long a healthy cluster takes to do its work. Default deadlines derive from these
//! times, so that a slow cluster is not reported as stuck.

use super::{
    calibration::Calibration,
    cluster::Cluster,
    limits::{DEFAULT_FAILOVER, DURATION_MAX},
    properties::Liveness,
    scenario::Scenario,
    scenario_file::ScenarioFile,
    spec::Spec,
};
use squall_effect::Span;
use std::{sync::Arc, time::Duration};

/// The number of one-way network trips that the slowest operation needs on a new connection. That
/// operation connects, opens a session and writes, all through a follower.
const TRIPS: u32 = 16;

/// The number of disk syncs that the slowest operation may wait for, including those queued ahead
/// of its own.
const SYNCS: u32 = 8;

/// The number of elections that a recovery may need, since votes can split.
const RECOVERY_ELECTIONS: u32 = 3;

impl Cluster {
    pub(super) fn max_latency(&self) -> Duration {
        let between_zones = self.network.zones.as_ref().map(|zones| zones.between.0.max);
        self.network.latency.0.max + between_zones.unwrap_or_default()
    }

    /// Returns an upper bound on the duration of one operation in a healthy system.
    pub fn slowest_operation(&self) -> Duration {
        self.max_latency() * TRIPS + self.disk.sync.0.max * SYNCS
    }

    /// Returns an upper bound on the time from the loss of a leader until its successor has served
    /// an operation, if the first election succeeds. Noticing the loss can take two timeouts.
    pub fn slowest_failover(&self) -> Duration {
        self.election_timeouts().max * 2 + self.slowest_operation()
    }

    /// Returns whether a leader's heartbeats are always acknowledged before an election timeout,
    /// unless a fault interferes.
    pub fn has_timely_heartbeats(&self) -> bool {
        let acknowledged = self.heartbeat + (self.max_latency() + self.disk.sync.0.max) * 2;
        self.network.loss.numerator == 0 && acknowledged < self.election_timeout.0.min
    }

    /// Returns the default of `liveness.within`, in whole seconds, if no failover time is stated.
    pub fn recovery_time(&self) -> Duration {
        self.recovery_time_with(None)
    }

    fn slowest_failover_with(&self, stated: Option<Duration>) -> Duration {
        let stated = stated.unwrap_or_default() + self.slowest_operation();
        stated.max(self.slowest_failover())
    }

    pub(super) fn recovery_time_with(&self, failover: Option<Duration>) -> Duration {
        let needed = (self.slowest_failover_with(failover) * RECOVERY_ELECTIONS).min(DURATION_MAX);
        let seconds = needed.as_secs() + u64::from(needed.subsec_nanos() > 0);
        Duration::from_secs(seconds).max(Liveness::default().within)
    }
}

impl Spec {
    /// Returns the longest time that the system normally needs to replace its leader.
    pub(crate) fn failover(&self) -> Duration {
        let timeout = self.cluster.election_timeout;
        let election = timeout.0.max * if self.cluster.eager_elections { 1 } else { 2 };
        match self.profile.failover {
            Some(stated) if timeout == Cluster::default().election_timeout => stated,
            stated => election.max(stated.unwrap_or_default()),
        }
    }

    /// Like [`Cluster::slowest_failover`], but allows for the failover time of the profile.
    pub fn slowest_failover(&self) -> Duration {
        self.cluster.slowest_failover_with(self.profile.failover)
    }

    /// Returns whether `liveness.within` is its default for this cluster, even if a plan states it.
    pub fn has_default_deadline(&self) -> bool {
        self.liveness.within == self.cluster.recovery_time_with(self.profile.failover)
    }

    /// Lengthens a time that suits the default cluster in proportion to the failover time of the
    /// profile, but not beyond `limit`.
    pub(crate) fn stretch(&self, time: Duration, limit: Duration) -> Duration {
        let failover = self.profile.failover.unwrap_or(DEFAULT_FAILOVER);
        let millis = time.as_millis() * failover.as_millis() / DEFAULT_FAILOVER.as_millis();
        Duration::from_millis(millis as u64).min(limit).max(time)
    }

    /// Stretches both bounds of a range, up to the length of the run.
    pub(crate) fn stretch_span(&self, span: Span) -> Span {
        let [min, max] = [span.min, span.max].map(|time| self.stretch(time, self.duration));
        Span { min, max }
    }
}

impl ScenarioFile {
    /// Adapts a default `liveness.within` to the cluster's settings, which were `before`.
    pub(crate) fn adapt_deadline(&mut self, before: &Cluster) {
        let deadline = |cluster: &Cluster| cluster.recovery_time_with(self.profile.failover);
        if self.derives_deadline && self.liveness.within == deadline(before) {
            self.liveness.within = self.liveness.within.max(deadline(&self.cluster));
        }
    }
}

impl Scenario {
    /// Adopts measured values, with the same result as if the file had stated them.
    pub(crate) fn set_calibration(&mut self, values: Calibration) {
        let failover = values.lengthen(self.profile.failover);
        Arc::make_mut(&mut self.profile).failover = failover;
        if self.derives_deadline {
            let needed = self.cluster.recovery_time_with(failover);
            self.liveness.within = self.liveness.within.max(needed);
        }
        self.measured_calibration = Some(Arc::new(values));
    }
}
