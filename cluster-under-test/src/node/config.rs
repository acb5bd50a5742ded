//! Node configuration, and its translation to openraft's.

use super::error::StartError;
use crate::{
    Limit,
    bug::Bug,
    service::{LEASES_CHECKED_EVERY, PROGRESS_INTERVAL},
};
use openraft::{Config, SnapshotPolicy};
use squall_env::Env;
use std::{collections::BTreeMap, net::SocketAddr, ops::Range, sync::Arc, time::Duration};

/// The configuration of a node. All founding members must have the same `members`.
#[derive(Clone, Debug)]
pub struct NodeConfig {
    /// This node's id, which must be a key of `members`.
    pub id: u64,
    /// The member's name. If it is empty, the node does not publish its name and client URLs.
    pub name: String,
    /// The cluster id. Requests from members of another cluster are rejected.
    pub cluster_id: u64,
    /// The peer URLs of each member, joined by commas. A founding member needs all members here. A
    /// joining member learns the others from the log.
    pub members: BTreeMap<u64, String>,
    /// True to bootstrap a new cluster with the other `members`, false to join an existing one.
    pub founding: bool,
    /// The address on which to listen for peers.
    pub listen_peers: SocketAddr,
    /// The address on which to listen for clients. It may equal `listen_peers`.
    pub listen_clients: SocketAddr,
    /// The URLs to advertise to clients.
    pub client_urls: Vec<String>,
    /// The interval between a leader's heartbeats.
    pub heartbeat: Duration,
    /// The lower bound of the random election timeout.
    pub election_timeout_min: Duration,
    /// The upper bound of the random election timeout. It is also the duration of the leader's
    /// lease.
    pub election_timeout_max: Duration,
    /// If true, the election timeout starts at the last heartbeat, as in etcd. If false, it starts
    /// when the leader's lease expires, as in openraft.
    pub from_last_heartbeat: bool,
    /// If true, a node checks that it could win an election before starting one (Raft thesis 9.6).
    pub pre_vote: bool,
    /// The number of applied entries between snapshots.
    pub snapshot_every: u64,
    /// The number of log entries to retain although a snapshot covers them, so that slightly
    /// lagging followers do not need the snapshot.
    pub keep_entries: u64,
    /// The maximum time that the node spends on a client request.
    pub request_timeout: Duration,
    /// The maximum time that a request waits for a leader to be elected. In etcd this equals the
    /// request timeout.
    pub looks_for_leader: Duration,
    /// The size of a log segment file, in bytes.
    pub segment_bytes: u64,
    /// The interval between progress notifications for idle watches that request them.
    pub watch_progress_every: Duration,
    /// The interval at which a leader checks for expired leases. It should be 500 ms or divide 500
    /// ms evenly.
    pub lease_check: Duration,
    /// The interval between automatic compactions, and the number of revisions that each one keeps.
    /// `None` disables automatic compaction.
    pub auto_compaction: Option<(Duration, u64)>,
    /// The number of Raft groups that store keys. With more than one, an additional group 0 stores
    /// the leases and the owner of each shard.
    pub shards: u64,
    /// The maximum number of client sessions. The least recently used session is evicted first.
    pub sessions_max: u64,
}

impl NodeConfig {
    /// Returns the number of Raft groups on each node.
    pub(super) fn groups(&self) -> u64 {
        if self.shards > 1 { self.shards + 1 } else { 1 }
    }

    /// Returns etcd's defaults for founding member `id`. Each member serves peers and clients on
    /// one address.
    pub fn new(id: u64, members: BTreeMap<u64, SocketAddr>) -> Self {
        let listen = members
            .get(&id)
            .copied()
            .unwrap_or_else(|| SocketAddr::from(([0, 0, 0, 0], 0)));
        NodeConfig {
            id,
            name: String::new(),
            cluster_id: CLUSTER_ID,
            members: members
                .into_iter()
                .map(|(id, addr)| (id, format!("http://{addr}")))
                .collect(),
            founding: true,
            listen_peers: listen,
            listen_clients: listen,
            client_urls: vec![],
            heartbeat: Duration::from_millis(100),
            election_timeout_min: Duration::from_millis(1000),
            election_timeout_max: Duration::from_millis(2000),
            from_last_heartbeat: false,
            pre_vote: true,
            snapshot_every: 10_000,
            keep_entries: 1_000,
            request_timeout: Duration::from_secs(5),
            looks_for_leader: Duration::from_secs(5),
            segment_bytes: 16 << 20,
            watch_progress_every: PROGRESS_INTERVAL,
            lease_check: LEASES_CHECKED_EVERY,
            auto_compaction: None,
            shards: 1,
            sessions_max: 10_000,
        }
    }

    /// Returns how long after the last heartbeat this node starts an election, as a range of times.
    /// Used only if `from_last_heartbeat` is set.
    fn election_window(&self) -> ElectionWindow {
        // A joining member does not know its position among the members.
        match self
            .members
            .keys()
            .position(|id| *id == self.id)
            .filter(|_| self.founding)
        {
            Some(position) => ElectionWindow::staggered(position, self.members.len()),
            None => ElectionWindow { min: 1.0, max: 1.4 },
        }
    }

    /// Returns the interval between heartbeats for the groups that this node leads.
    pub(super) fn heartbeat_interval<E: Env>(&self) -> Duration {
        if E::bug(Bug::OpenraftClocks) {
            Duration::from_millis(Config::default().heartbeat_interval)
        } else {
            self.heartbeat
        }
    }

    /// Builds and validates the openraft configuration.
    pub(super) fn raft_config<E: Env>(&self) -> Result<Arc<Config>, StartError> {
        let ms = |d: Duration| d.as_millis() as u64;
        let defaults = Config::default();
        let range = if self.from_last_heartbeat {
            self.election_window()
                .openraft_range(self.election_timeout_min)
        } else {
            self.election_timeout_min..self.election_timeout_max
        };
        // openraft requires its heartbeat interval to be below this range, which for eager elections
        // covers only part of the timeout.
        let heartbeat_interval = if self.from_last_heartbeat {
            ms(self.heartbeat).min(ms(range.start).saturating_sub(1).max(1))
        } else {
            ms(self.heartbeat)
        };
        let config = Config {
            cluster_name: "squall".to_string(),
            heartbeat_interval,
            election_timeout_min: ms(range.start),
            // With short timeouts, the window can be narrower than a millisecond.
            election_timeout_max: ms(range.end).max(ms(range.start) + 1),
            max_payload_entries: Limit::APPEND_ENTRIES.get::<E>() as u64,
            enable_pre_vote: Some(self.pre_vote),
            snapshot_policy: SnapshotPolicy::LogsSinceLast(self.snapshot_every),
            max_in_snapshot_log_to_keep: self.keep_entries,
            install_snapshot_timeout: 4 * ms(self.election_timeout_max),
            // Otherwise a restarted leader would campaign without a pre-vote, and its followers
            // would abandon their leases for it.
            enable_leader_restore: Some(false),
            // Replicate while the leader's own sync runs. The leader counts toward the quorum only
            // after that sync.
            broadcast_submitted_on_append: Some(true),
            // The node sends the heartbeats of all its groups itself (`heartbeat.rs`).
            enable_heartbeat: false,
            backoff: Some("50ms 100ms 200ms 300ms".to_string()),
            allow_log_reversion: Some(E::bug(Bug::OpenraftLogReversion)),
            ..defaults.clone()
        };
        let config = apply_openraft_defaults::<E>(config, defaults);
        Ok(Arc::new(
            config
                .validate()
                .map_err(|e| StartError::Config(e.to_string()))?,
        ))
    }
}

/// Resets settings in `config` to openraft's defaults. Each enabled `openraft-*` bug switch selects
/// the settings to reset.
fn apply_openraft_defaults<E: Env>(mut config: Config, defaults: Config) -> Config {
    if E::bug(Bug::OpenraftPreVote) {
        config.enable_pre_vote = defaults.enable_pre_vote;
    }
    if E::bug(Bug::OpenraftBackoff) {
        config.backoff = defaults.backoff;
    }
    if E::bug(Bug::OpenraftBroadcast) {
        config.broadcast_submitted_on_append = defaults.broadcast_submitted_on_append;
    }
    if E::bug(Bug::OpenraftClocks) {
        config.heartbeat_interval = defaults.heartbeat_interval;
        (config.election_timeout_min, config.election_timeout_max) =
            (defaults.election_timeout_min, defaults.election_timeout_max);
    }
    if E::bug(Bug::OpenraftSnapshotTimeout) {
        config.install_snapshot_timeout = defaults.install_snapshot_timeout;
    }
    if E::bug(Bug::OpenraftSnapshots) {
        (config.snapshot_policy, config.max_in_snapshot_log_to_keep) = (
            defaults.snapshot_policy,
            defaults.max_in_snapshot_log_to_keep,
        );
    }
    config
}

/// The range of times after the last heartbeat in which a follower starts an election, as multiples
/// of the minimum election timeout.
#[derive(Clone, Copy, Debug, PartialEq)]
struct ElectionWindow {
    min: f64,
    max: f64,
}

impl ElectionWindow {
    /// Returns the range of times in which a founding member starts an election. `position` is the
    /// member's index, and `members` is the number of founding members.
    ///
    /// The members' ranges do not overlap, because simultaneous candidates may split the vote. A
    /// gap after each range gives the other members time to learn of an election.
    fn staggered(position: usize, members: usize) -> ElectionWindow {
        let spacing = 0.3 / members.max(4) as f64;
        let min = 1.0 + spacing * position as f64;
        ElectionWindow {
            min,
            max: min + spacing / 3.0,
        }
    }

    /// Returns the election timeout range to configure so that openraft starts an election within
    /// this window. `timeout` is the minimum election timeout.
    ///
    /// openraft first waits for the leader's lease to expire, which takes as long as the upper
    /// bound of the returned range. It then waits for a random duration from that range.
    fn openraft_range(self, timeout: Duration) -> Range<Duration> {
        let longest = self.max / 2.0;
        timeout.mul_f64(self.min - longest)..timeout.mul_f64(longest)
    }
}

/// The default cluster id.
const CLUSTER_ID: u64 = 0x5117_a11d_c0de_0001;

#[cfg(test)]
mod tests {
    use super::*;
    use squall_env::real::TokioEnv;

    #[test]
    fn election_windows_are_disjoint_and_start_after_the_timeout() {
        let timeout = Duration::from_secs(1);
        for members in 1..=9 {
            let mut before = 0.999;
            for position in 0..members {
                let range = ElectionWindow::staggered(position, members).openraft_range(timeout);
                let (min, max) = (
                    (range.start + range.end).as_secs_f64(),
                    (2 * range.end).as_secs_f64(),
                );
                assert!(
                    range.start < range.end && min > before && max <= 1.4,
                    "{position} of {members}: {range:?}"
                );
                before = max + 0.015;
            }
        }
    }

    #[test]
    fn a_joining_member_accepts_eager_elections_after_three_heartbeats() {
        let members = BTreeMap::from([(1, SocketAddr::from(([127, 0, 0, 1], 1)))]);
        let config = NodeConfig {
            heartbeat: Duration::from_millis(100),
            election_timeout_min: Duration::from_millis(300),
            election_timeout_max: Duration::from_millis(600),
            from_last_heartbeat: true,
            founding: false,
            ..NodeConfig::new(1, members)
        };
        assert!(config.raft_config::<TokioEnv>().is_ok());
    }

    #[test]
    fn openraft_accepts_the_shortest_allowed_timeouts() {
        let members: BTreeMap<u64, SocketAddr> = (1..=9)
            .map(|id| (id, SocketAddr::from(([127, 0, 0, 1], id as u16))))
            .collect();
        for (heartbeat, id) in (1..=40).flat_map(|heartbeat| (1..=9).map(move |id| (heartbeat, id)))
        {
            let election = Duration::from_millis(5 * heartbeat);
            let config = NodeConfig {
                heartbeat: Duration::from_millis(heartbeat),
                election_timeout_min: election,
                election_timeout_max: 2 * election,
                from_last_heartbeat: true,
                ..NodeConfig::new(id, members.clone())
            };
            assert!(
                config.raft_config::<TokioEnv>().is_ok(),
                "{heartbeat} ms, member {id}"
            );
        }
    }
}
