//! How a node is set up.

use super::error::StartError;
use crate::{
    Bug,
    service::{LEASES_CHECKED_EVERY, PROGRESS_EVERY},
};
use openraft::{Config, SnapshotPolicy};
use squall_env::Env;
use std::{collections::BTreeMap, net::SocketAddr, ops::Range, sync::Arc, time::Duration};

/// How a node is set up. Every member of a cluster starts with the same `members`.
#[derive(Clone, Debug)]
pub struct NodeConfig {
    /// This node: one of `members`.
    pub id: u64,
    /// What it is called; without a name it tells its cluster nothing of itself.
    pub name: String,
    /// Which cluster it belongs to. Members of another one are refused.
    pub cluster_id: u64,
    /// The members and their peer URLs, joined by commas. A founding member starts with all of them; one
    /// that joins learns the others from the log.
    pub members: BTreeMap<u64, String>,
    /// Whether it founds the cluster with the other `members`, rather than joining one that is there.
    pub founding: bool,
    /// Where it listens for its peers.
    pub listen_peers: SocketAddr,
    /// Where it listens for clients; it may be the same address.
    pub listen_clients: SocketAddr,
    /// Where clients are told to find it.
    pub client_urls: Vec<String>,
    /// How often a leader tells that it lives.
    pub heartbeat: Duration,
    /// A follower that heard nothing for a time drawn from here stands for election.
    pub election_timeout_min: Duration,
    /// The upper end; it is the leader's lease too.
    pub election_timeout_max: Duration,
    /// Whether election timeouts count from the last heartbeat, as etcd's do. Else they begin when the leader's lease ends, as openraft's do.
    pub from_last_heartbeat: bool,
    /// Ask whether an election could be won before disturbing the cluster with one (Raft thesis 9.6).
    pub pre_vote: bool,
    /// A snapshot is taken each time that this many entries were applied.
    pub snapshot_every: u64,
    /// How many entries are kept behind a snapshot, for followers that lag a little.
    pub keep_entries: u64,
    /// How long a client's request may take inside the node.
    pub request_timeout: Duration,
    /// How long a request waits for an election to end. etcd's do as long as they may take at all.
    pub looks_for_leader: Duration,
    /// A log segment is closed when it has this many bytes.
    pub segment_bytes: u64,
    /// A watch that was told nothing for this long is told how far it is, if its client wishes.
    pub watch_progress_every: Duration,
    /// How often a leader looks for leases that are over: half a second, or a part of it.
    pub lease_check: Duration,
    /// Old revisions are compacted away: how often, and how many are kept. `None`: never by itself.
    pub auto_compaction: Option<(Duration, u64)>,
    /// Over how many Raft groups the data is spread. 1: one group has everything. From 2 on there is one more, group 0, which knows what
    /// the others have.
    pub shards: u64,
    /// How many sessions of clients are kept; those that were used longest ago are closed first.
    pub sessions_max: u64,
}

impl NodeConfig {
    /// How many Raft groups a node has.
    pub(super) fn groups(&self) -> u64 {
        if self.shards > 1 { self.shards + 1 } else { 1 }
    }

    /// etcd's defaults, for founding member `id` of these, each of which listens on one address.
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
            watch_progress_every: PROGRESS_EVERY,
            lease_check: LEASES_CHECKED_EVERY,
            auto_compaction: None,
            shards: 1,
            sessions_max: 10_000,
        }
    }

    /// How long it hears nothing before it stands for election, where that counts from the last heartbeat.
    fn waits(&self) -> Waits {
        // Who joined does not know the others' places.
        match self
            .members
            .keys()
            .position(|id| *id == self.id)
            .filter(|_| self.founding)
        {
            Some(place) => Waits::in_turn(place, self.members.len()),
            None => Waits {
                least: 1.0,
                most: 1.4,
            },
        }
    }

    /// How often it beats for the groups that it leads.
    pub(super) fn beats_every<E: Env>(&self) -> Duration {
        if E::bug(Bug::OpenraftClocks) {
            Duration::from_millis(Config::default().heartbeat_interval)
        } else {
            self.heartbeat
        }
    }

    /// What of it openraft is told.
    pub(super) fn raft<E: Env>(&self) -> Result<Arc<Config>, StartError> {
        let ms = |d: Duration| d.as_millis() as u64;
        let theirs = Config::default();
        let draw = match self.from_last_heartbeat {
            true => self.waits().draw(self.election_timeout_min),
            false => self.election_timeout_min..self.election_timeout_max,
        };
        let config = Config {
            cluster_name: "squall".to_string(),
            heartbeat_interval: ms(self.heartbeat),
            election_timeout_min: ms(draw.start),
            // Of short timeouts, a turn is shorter than a millisecond.
            election_timeout_max: ms(draw.end).max(ms(draw.start) + 1),
            enable_pre_vote: Some(self.pre_vote),
            snapshot_policy: SnapshotPolicy::LogsSinceLast(self.snapshot_every),
            max_in_snapshot_log_to_keep: self.keep_entries,
            install_snapshot_timeout: 4 * ms(self.election_timeout_max),
            // A restarted leader would lead again in its old term, and after a power loss hand out the
            // same (term, index) with other contents.
            enable_leader_restore: Some(E::bug(Bug::LeaderRestore)),
            // Replicate while the leader's own sync runs; it counts itself only once that is done.
            broadcast_submitted_on_append: Some(true),
            // The node beats for all its groups (`pulse`).
            enable_heartbeat: false,
            backoff: "50ms 100ms 200ms 300ms".to_string(),
            allow_log_reversion: Some(E::bug(Bug::OpenraftLogReversion)),
            ..theirs.clone()
        };
        let config = as_openraft_has_it::<E>(config, theirs);
        Ok(Arc::new(
            config
                .validate()
                .map_err(|e| StartError::Config(e.to_string()))?,
        ))
    }
}

/// Some of it as openraft has it by default, where a run is to show what that does.
fn as_openraft_has_it<E: Env>(mut ours: Config, theirs: Config) -> Config {
    if E::bug(Bug::OpenraftPreVote) {
        ours.enable_pre_vote = theirs.enable_pre_vote;
    }
    if E::bug(Bug::OpenraftBackoff) {
        ours.backoff = theirs.backoff;
    }
    if E::bug(Bug::OpenraftBroadcast) {
        ours.broadcast_submitted_on_append = theirs.broadcast_submitted_on_append;
    }
    if E::bug(Bug::OpenraftClocks) {
        ours.heartbeat_interval = theirs.heartbeat_interval;
        (ours.election_timeout_min, ours.election_timeout_max) =
            (theirs.election_timeout_min, theirs.election_timeout_max);
    }
    if E::bug(Bug::OpenraftSnapshotTimeout) {
        ours.install_snapshot_timeout = theirs.install_snapshot_timeout;
    }
    if E::bug(Bug::OpenraftSnapshots) {
        (ours.snapshot_policy, ours.max_in_snapshot_log_to_keep) =
            (theirs.snapshot_policy, theirs.max_in_snapshot_log_to_keep);
    }
    ours
}

/// How long a follower waits for a sign of its leader, in shortest election timeouts.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Waits {
    least: f64,
    most: f64,
}

impl Waits {
    /// Founding members have a turn each, with a pause behind it in which the others hear of the election: two that stand at the same time
    /// may both lose.
    fn in_turn(place: usize, members: usize) -> Waits {
        let turn = 0.3 / members.max(4) as f64;
        let least = 1.0 + turn * place as f64;
        Waits {
            least,
            most: least + turn / 3.0,
        }
    }

    /// openraft waits for a lease, which is as long as the longest draw, and then for a draw: the range of draws with which both together
    /// take as long as this.
    fn draw(self, timeout: Duration) -> Range<Duration> {
        let longest = self.most / 2.0;
        timeout.mul_f64(self.least - longest)..timeout.mul_f64(longest)
    }
}

/// The one cluster there is, until clusters have names.
const CLUSTER_ID: u64 = 0x5117_a11d_c0de_0001;

#[cfg(test)]
mod tests {
    use super::*;
    use squall_env::real::TokioEnv;

    #[test]
    fn members_stand_for_election_one_after_the_other_and_none_before_the_timeout() {
        let timeout = Duration::from_secs(1);
        for members in 1..=9 {
            let mut before = 0.999;
            for place in 0..members {
                let draw = Waits::in_turn(place, members).draw(timeout);
                let (least, most) = (
                    (draw.start + draw.end).as_secs_f64(),
                    (2 * draw.end).as_secs_f64(),
                );
                assert!(
                    draw.start < draw.end && least > before && most <= 1.4,
                    "{place} of {members}: {draw:?}"
                );
                before = most + 0.015;
            }
        }
    }

    #[test]
    fn the_shortest_timeouts_that_the_flags_allow_are_none_that_openraft_refuses() {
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
                config.raft::<TokioEnv>().is_ok(),
                "{heartbeat} ms, member {id}"
            );
        }
    }
}
