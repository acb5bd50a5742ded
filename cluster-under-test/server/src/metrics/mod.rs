//! The `/metrics` endpoint, in Prometheus' text format and with the metric names that etcd's
//! dashboards expect. Metrics that this server cannot measure are omitted.

mod calls;

pub(crate) use calls::PROBE_HEADER;

use crate::LoggingObserver;
use calls::CallMetrics;
use prometheus::{
    Counter, Gauge, Histogram, HistogramOpts, Opts, Registry, TextEncoder, core::Collector,
};
use squall_cluster::{LogMark, Observer, RaftRole, pb::etcdserverpb::StatusResponse};
use squall_rpc::Calls;
use std::{
    fs,
    panic::{RefUnwindSafe, UnwindSafe},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

const VALID_METRIC: &str = "metric names and labels must be valid and unique";

/// The metrics that a running node collects.
#[derive(Debug)]
pub struct Metrics {
    /// The current leader's member id, or 0 if no leader is known.
    leader: AtomicU64,
    is_leader: AtomicU64,
    leader_changes: AtomicU64,
    committed: AtomicU64,
    applied: AtomicU64,
    wal_syncs: Histogram,
    calls: Arc<CallMetrics>,
}

// A panic cannot leave independent counters inconsistent. These impls are explicit because the
// locks in `prometheus` lack them.
impl UnwindSafe for Metrics {}
impl RefUnwindSafe for Metrics {}

impl Default for Metrics {
    fn default() -> Self {
        // The buckets of etcd's disk metrics: 1 ms, 2 ms, 4 ms and so on, up to 8.192 s.
        let buckets = (0..14).map(|n| f64::from(1 << n) / 1e3).collect();
        let wal_syncs = HistogramOpts::new(
            "etcd_disk_wal_fsync_duration_seconds",
            "Latency of Raft log syncs in seconds.",
        );
        Metrics {
            leader: AtomicU64::new(0),
            is_leader: AtomicU64::new(0),
            leader_changes: AtomicU64::new(0),
            committed: AtomicU64::new(0),
            applied: AtomicU64::new(0),
            wal_syncs: Histogram::with_opts(wal_syncs.buckets(buckets)).expect(VALID_METRIC),
            calls: Arc::default(),
        }
    }
}

impl Metrics {
    /// Records the duration of one sync of the Raft log.
    pub(crate) fn observe_wal_sync(&self, duration: Duration) {
        self.wal_syncs.observe(duration.as_secs_f64());
    }
}

/// An [`Observer`] that updates the metrics and then logs each event.
pub struct MetricsObserver {
    /// The observer that writes the log.
    pub logged: LoggingObserver,
    /// The metrics to update. They cover only the first Raft group.
    pub metrics: Arc<Metrics>,
}

impl Observer for MetricsObserver {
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
        // Most values are sampled at scrape time, so each scrape builds its own registry.
        let registry = Registry::new();
        let gauge_with = |opts: Opts, value: f64| {
            let gauge = Gauge::with_opts(opts).expect(VALID_METRIC);
            gauge.set(value);
            register(&registry, gauge);
        };
        let gauge = |name: &str, help: &str, value: f64| gauge_with(Opts::new(name, help), value);
        let counter = |name: &str, help: &str, value: f64| {
            let counter = Counter::new(name, help).expect(VALID_METRIC);
            counter.inc_by(value);
            register(&registry, counter);
        };
        let load = |value: &AtomicU64| value.load(Relaxed) as f64;
        let has_leader = f64::from(u8::from(self.leader.load(Relaxed) != 0));
        gauge(
            "etcd_server_has_leader",
            "Whether this member knows of a leader (1) or not (0).",
            has_leader,
        );
        gauge(
            "etcd_server_is_leader",
            "Whether this member is the leader (1) or not (0).",
            load(&self.is_leader),
        );
        counter(
            "etcd_server_leader_changes_seen_total",
            "Number of leader changes seen.",
            load(&self.leader_changes),
        );
        counter(
            "etcd_server_proposals_committed_total",
            "Index of the last committed log entry.",
            load(&self.committed),
        );
        counter(
            "etcd_server_proposals_applied_total",
            "Index of the last applied log entry.",
            load(&self.applied),
        );
        if let Some(status) = status {
            gauge(
                "etcd_server_is_learner",
                "Whether this member is a learner (1) or not (0).",
                f64::from(u8::from(status.is_learner)),
            );
            gauge(
                "etcd_mvcc_db_total_size_in_bytes",
                "Total size of the store in bytes.",
                status.db_size as f64,
            );
            gauge(
                "etcd_mvcc_db_total_size_in_use_in_bytes",
                "Size of the store that is in use, in bytes.",
                status.db_size_in_use as f64,
            );
        }
        if let Some([cpu, resident, virtual_size]) = process_usage() {
            counter(
                "process_cpu_seconds_total",
                "Total user and system CPU time in seconds.",
                cpu,
            );
            gauge(
                "process_resident_memory_bytes",
                "Resident memory size in bytes.",
                resident,
            );
            gauge(
                "process_virtual_memory_bytes",
                "Virtual memory size in bytes.",
                virtual_size,
            );
        }
        if let Ok(open) = fs::read_dir("/proc/self/fd") {
            gauge(
                "process_open_fds",
                "Number of open file descriptors.",
                open.count() as f64,
            );
        }
        if let Some(StatusResponse { version, .. }) = status {
            let opts = Opts::new(
                "etcd_server_version",
                "The etcd version that is reported to clients.",
            );
            gauge_with(opts.const_label("server_version", version), 1.0);
        }
        register(&registry, self.wal_syncs.clone());
        self.calls.register(&registry);
        TextEncoder::new()
            .encode_to_string(&registry.gather())
            .expect(VALID_METRIC)
    }
}

fn register(registry: &Registry, metric: impl Collector + 'static) {
    registry.register(Box::new(metric)).expect(VALID_METRIC);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assert_lines(text: &str, expected: &[&str]) {
        for line in expected {
            assert!(
                text.lines().any(|found| found == *line),
                "{line} is not in\n{text}"
            );
        }
    }

    #[test]
    fn sync_buckets_are_cumulative_and_include_their_bound() {
        let metrics = Metrics::default();
        for millis in [1, 2, 3, 9000] {
            metrics.observe_wal_sync(Duration::from_millis(millis));
        }
        let text = metrics
            .encode(None)
            .replace("etcd_disk_wal_fsync_duration_seconds", "x");
        assert_lines(
            &text,
            &[
                "# TYPE x histogram",
                "x_bucket{le=\"0.001\"} 1",
                "x_bucket{le=\"0.002\"} 2",
                "x_bucket{le=\"0.004\"} 3",
                "x_bucket{le=\"8.192\"} 3",
            ],
        );
        assert!(
            text.contains("x_bucket{le=\"+Inf\"} 4\nx_sum 9.006\nx_count 4\n"),
            "{text}"
        );
    }

    #[test]
    fn sampled_metrics_have_their_types_and_labels() {
        let status = StatusResponse {
            version: "3.5.0".into(),
            db_size: 4096,
            ..Default::default()
        };
        assert_lines(
            &Metrics::default().encode(Some(&status)),
            &[
                "# TYPE etcd_server_is_leader gauge",
                "etcd_server_is_leader 0",
                "# TYPE etcd_server_proposals_applied_total counter",
                "etcd_mvcc_db_total_size_in_bytes 4096",
                "etcd_server_version{server_version=\"3.5.0\"} 1",
            ],
        );
    }
}
