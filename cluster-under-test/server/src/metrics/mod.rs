//! The `/metrics` endpoint, in Prometheus' text format and with the metric names that etcd's
//! dashboards expect. Metrics that this server cannot measure are omitted.

mod calls;
mod histogram;

pub(crate) use calls::PROBE_HEADER;

use crate::Logged;
use calls::CallMetrics;
use histogram::Histogram;
use squall_cluster::{LogMark, Observer, RaftRole, pb::etcdserverpb::StatusResponse};
use squall_rpc::Calls;
use std::{
    fmt::Write as _,
    fs,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

/// The metrics that a running node collects.
#[derive(Debug, Default)]
pub struct Metrics {
    /// The current leader's member id, or 0 if no leader is known.
    leader: AtomicU64,
    is_leader: AtomicU64,
    leader_changes: AtomicU64,
    committed: AtomicU64,
    applied: AtomicU64,
    syncs: Histogram,
    calls: Arc<CallMetrics>,
}

impl Metrics {
    /// Records the duration of one sync of the Raft log.
    pub(crate) fn observe_wal_sync(&self, duration: Duration) {
        self.syncs.add(duration);
    }
}

/// An [`Observer`] that updates the metrics and then logs each event.
pub struct Watched {
    /// The observer that writes the log.
    pub logged: Logged,
    /// The metrics to update. They cover only the first Raft group.
    pub metrics: Arc<Metrics>,
}

impl Observer for Watched {
    fn of_group(&self, group: u64) -> Arc<dyn Observer> {
        self.logged.of_group(group)
    }

    fn vote(&self, term: u64, voted_for: u64, committed: bool) {
        self.logged.vote(term, voted_for, committed);
    }

    fn role(&self, term: u64, role: RaftRole, leader: Option<u64>) {
        let (current, previous) = (
            leader.unwrap_or(0),
            self.metrics.leader.swap(leader.unwrap_or(0), Relaxed),
        );
        if current != 0 && current != previous {
            self.metrics.leader_changes.fetch_add(1, Relaxed);
        }
        self.metrics
            .is_leader
            .store(u64::from(role == RaftRole::Leader), Relaxed);
        self.logged.role(term, role, leader);
    }

    fn appended(&self, entries: &[LogMark]) {
        self.logged.appended(entries);
    }

    fn synced(&self, index: u64) {
        self.logged.synced(index);
    }

    fn membership(&self, index: u64, voters: &[Vec<u64>], learners: &[u64]) {
        self.logged.membership(index, voters, learners);
    }

    fn truncated(&self, after: Option<u64>) {
        self.logged.truncated(after);
    }

    fn purged(&self, index: u64, term: u64) {
        self.logged.purged(index, term);
    }

    fn committed(&self, index: u64, term: u64) {
        self.metrics.committed.fetch_max(index, Relaxed);
        self.logged.committed(index, term);
    }

    fn applied(&self, first: u64, state: &[u32]) {
        self.metrics
            .applied
            .fetch_max((first + state.len() as u64).saturating_sub(1), Relaxed);
        self.logged.applied(first, state);
    }

    fn compacted(&self, revision: u64) {
        self.logged.compacted(revision);
    }

    fn snapshot_built(&self, index: u64, term: u64) {
        self.logged.snapshot_built(index, term);
    }

    fn snapshot_installed(&self, index: u64, term: u64, state: u32) {
        self.metrics.applied.fetch_max(index, Relaxed);
        self.logged.snapshot_installed(index, term, state);
    }

    fn restored(&self, index: u64, term: u64, state: u32) {
        self.metrics.applied.fetch_max(index, Relaxed);
        self.logged.restored(index, term, state);
    }

    fn slot(&self, slot: u16, epoch: u64, here: bool, data_hash: u32) {
        self.logged.slot(slot, epoch, here, data_hash);
    }

    fn members(&self, index: u64, voters: &[u64], learners: &[u64]) {
        self.logged.members(index, voters, learners);
    }

    fn calls(&self) -> Calls {
        Calls(Some(self.metrics.calls.clone()))
    }
}

/// Returns this process's CPU time in seconds, and its resident and virtual memory in bytes.
fn process_usage() -> Option<[f64; 3]> {
    let stat = fs::read_to_string("/proc/self/stat").ok()?;
    // Skip the command name in parentheses, which may contain any character.
    let fields: Vec<&str> = stat.rsplit_once(") ")?.1.split(' ').collect();
    let field = |n: usize| fields.get(n - 3)?.parse::<f64>().ok();
    let (ticks, page) = (
        rustix::param::clock_ticks_per_second() as f64,
        rustix::param::page_size() as f64,
    );
    Some([
        (field(14)? + field(15)?) / ticks,
        field(24)? * page,
        field(23)?,
    ])
}

impl Metrics {
    /// Returns all metrics in Prometheus' text format. Those that depend on `status` are omitted if
    /// it is `None`.
    pub(crate) fn encode(&self, status: Option<&StatusResponse>) -> String {
        let mut out = String::new();
        let mut tell = |name: &str, kind: &str, help: &str, value: f64| {
            writeln!(
                out,
                "# HELP {name} {help}\n# TYPE {name} {kind}\n{name} {value}"
            )
            .expect("a String takes whatever is written");
        };
        let known = |value: &AtomicU64| value.load(Relaxed) as f64;
        let has_leader = f64::from(u8::from(self.leader.load(Relaxed) != 0));
        tell(
            "etcd_server_has_leader",
            "gauge",
            "Whether this member knows of a leader (1) or not (0).",
            has_leader,
        );
        tell(
            "etcd_server_is_leader",
            "gauge",
            "Whether this member is the leader (1) or not (0).",
            known(&self.is_leader),
        );
        tell(
            "etcd_server_leader_changes_seen_total",
            "counter",
            "Number of leader changes seen.",
            known(&self.leader_changes),
        );
        tell(
            "etcd_server_proposals_committed_total",
            "counter",
            "Index of the last committed log entry.",
            known(&self.committed),
        );
        tell(
            "etcd_server_proposals_applied_total",
            "counter",
            "Index of the last applied log entry.",
            known(&self.applied),
        );
        if let Some(status) = status {
            tell(
                "etcd_server_is_learner",
                "gauge",
                "Whether this member is a learner (1) or not (0).",
                f64::from(u8::from(status.is_learner)),
            );
            tell(
                "etcd_mvcc_db_total_size_in_bytes",
                "gauge",
                "Total size of the store in bytes.",
                status.db_size as f64,
            );
            tell(
                "etcd_mvcc_db_total_size_in_use_in_bytes",
                "gauge",
                "Size of the store that is in use, in bytes.",
                status.db_size_in_use as f64,
            );
        }
        if let Some([cpu, resident, whole]) = process_usage() {
            tell(
                "process_cpu_seconds_total",
                "counter",
                "Total user and system CPU time in seconds.",
                cpu,
            );
            tell(
                "process_resident_memory_bytes",
                "gauge",
                "Resident memory size in bytes.",
                resident,
            );
            tell(
                "process_virtual_memory_bytes",
                "gauge",
                "Virtual memory size in bytes.",
                whole,
            );
        }
        if let Ok(open) = fs::read_dir("/proc/self/fd") {
            tell(
                "process_open_fds",
                "gauge",
                "Number of open file descriptors.",
                open.count() as f64,
            );
        }
        if let Some(StatusResponse { version, .. }) = status {
            let labelled = "# HELP etcd_server_version The etcd version that is reported to clients.\n# TYPE etcd_server_version gauge\n";
            writeln!(
                out,
                "{labelled}etcd_server_version{{server_version=\"{version}\"}} 1"
            )
            .expect("a String takes whatever is written");
        }
        self.syncs.text(
            &mut out,
            "etcd_disk_wal_fsync_duration_seconds",
            "Latency of Raft log syncs in seconds.",
        );
        self.calls.text(&mut out);
        out
    }
}
