//! Estimates how fast a service works in one run, and what simulating it costs.
//!
//! The load is a *suite* if all clients run commands, and one execution takes at least 1,600 system
//! calls. It runs only as often as the faults need: on one or two clients, with a pause of about
//! one failover or one execution. A chain then waits for one execution where it would wait for
//! several requests.

use crate::{
    Cluster, SiteCause,
    model::Scenario,
    site_faults::{Site, SiteFault, reports, sites_of},
    values::Span,
};
use squall_history::calls::FileCall;
use std::time::Duration;

/// The cost of a typical run of a small service, in system calls.
const RUN_COST: u64 = 16_000;

/// The cost from which a command is a suite: ten executions would use up a typical run.
const SUITE_COST: u64 = RUN_COST / 10;

/// The number of writes between rare file operations, if none was measured.
const DEFAULT_CYCLE: u64 = 200;

/// The times and costs that chains are sized from. Costs count system calls.
pub(super) struct Pace {
    pub(super) startup: Duration,
    /// The duration of one write.
    pub(super) operation: Duration,
    /// The time from restarting all nodes until they serve clients.
    pub(super) restart: Duration,
    /// The time to replace a leader, or a comparable outage if there is no failover.
    pub(super) failover: Duration,
    /// The mean pause between a client's operations, outside bursts.
    pub(super) think: Duration,
    /// The number of clients that write at any time.
    pub(super) writers: f64,
    /// The size of the largest values, or 0 if they are not padded.
    pub(super) value_size: u64,
    pub(super) sites: Vec<Site>,
    /// The site whose turn it is, until the run has aimed at it, and the fault for it.
    pub(super) due: Option<Site>,
    pub(super) fault: Option<SiteFault>,
    /// The number of writes between snapshots, if the scenario sets it.
    snapshot_every: Option<u64>,
    pub(super) operation_cost: u64,
    pub(super) second_cost: u64,
    pub(super) restart_cost: u64,
    /// True if the only load is a command that makes many requests. It then runs only as often as the
    /// faults need: before, across and after each.
    pub(super) is_suite: bool,
}

impl Pace {
    /// Returns the measured pace or, without a calibration, one that follows from the settings.
    pub(super) fn of(plan: &Scenario, nodes: u32) -> Pace {
        let assumed = Pace {
            startup: plan.failover(),
            operation: io_time(&plan.cluster, nodes, true),
            restart: plan.failover(),
            failover: plan.failover(),
            think: Duration::ZERO,
            writers: 1.0,
            value_size: 0,
            sites: unknown_sites(plan),
            due: None,
            fault: None,
            snapshot_every: plan
                .sets_snapshots()
                .then_some(plan.cluster.snapshot_every.0),
            operation_cost: 15 * u64::from(nodes),
            second_cost: 200 * u64::from(nodes),
            restart_cost: 200,
            is_suite: false,
        };
        let Some(measured) = plan.calibration() else {
            return assumed;
        };
        let operation = measured.latency.max(Duration::from_micros(100));
        let stated = plan.profile.failover.filter(|_| nodes > 1);
        let failover = measured.failover.or(stated).unwrap_or(measured.restart);
        let mut pace = Pace {
            startup: measured.startup,
            operation,
            restart: measured.restart,
            failover: failover.max(operation * 10),
            sites: sites_of(plan),
            ..assumed
        };
        // An in-process service makes no system calls.
        if measured.calls_per_operation > 0 {
            pace.operation_cost = measured.calls_per_operation;
            pace.second_cost = measured.idle_calls_per_second;
            pace.restart_cost = measured.calls_per_restart;
            pace.is_suite = is_suite(plan, pace.operation_cost);
        }
        pace
    }

    /// Adjusts the times for a network and disks other than the measured ones.
    pub(super) fn adapt(&mut self, measured: &Cluster, drawn: &Cluster, nodes: u32) {
        // Bursts would be far too long for a service that does not wait for its disk.
        let is_write_path = |site: &Site| site.call == FileCall::Sync && site.writes <= 4;
        let mut load = self
            .sites
            .iter()
            .filter(|site| site.cause == SiteCause::Load);
        let syncs = load.any(is_write_path) || self.sites.is_empty();
        let [old, new] = [measured, drawn].map(|cluster| io_time(cluster, nodes, syncs));
        self.operation = self.operation.saturating_sub(old) + new;
        self.startup += new.saturating_sub(old) * 3;
        self.restart += new.saturating_sub(old) * 3;
    }

    /// Returns the cost at which a run stops adding chains.
    pub(super) fn budget(&self, nodes: u32) -> u64 {
        RUN_COST.max(self.restart_cost * 4 * u64::from(nodes))
    }

    /// Returns the number of writes after which a node has rotated or compacted its files.
    pub(super) fn cycle(&self) -> u64 {
        let longest = self.sites.iter().map(|site| site.writes).max();
        (self.snapshot_every.filter(|cycle| *cycle <= DEFAULT_CYCLE))
            .or(longest.filter(|writes| *writes > 10))
            .unwrap_or(DEFAULT_CYCLE)
    }
}

/// Returns whether the only load is a suite, given the cost of one operation.
pub(crate) fn is_suite(plan: &Scenario, operation_cost: u64) -> bool {
    operation_cost >= SUITE_COST && plan.command_clients().len() == plan.clients() as usize
}

pub(super) fn mean(span: Span) -> Duration {
    (span.min + span.max) / 2
}

/// Returns the time that a typical write spends on the network and, if it `waits`, on disks.
fn io_time(cluster: &Cluster, nodes: u32, waits: bool) -> Duration {
    let (trips, syncs) = if nodes == 1 { (2, 2) } else { (6, 3) };
    let syncs = if waits { syncs } else { 0 };
    let time = mean(cluster.network.latency.0) * trips + mean(cluster.disk.sync.0) * syncs;
    time.max(Duration::from_micros(100))
}

/// Returns a site for each call, whatever its file.
pub(super) fn unknown_sites(plan: &Scenario) -> Vec<Site> {
    let site = |call: &FileCall| Site {
        call: *call,
        path: None,
        cause: SiteCause::Load,
        writes: match call {
            FileCall::Write | FileCall::Sync => 1,
            _ => DEFAULT_CYCLE,
        },
        value_size: 0,
        bytes: None,
        on: None,
    };
    FileCall::ALL
        .iter()
        .filter(|call| reports(plan, **call))
        .map(site)
        .collect()
}
