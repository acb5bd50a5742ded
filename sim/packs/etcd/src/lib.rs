//! The pack for the built-in etcd-style cluster (`cluster-under-test`), which speaks etcd's gRPC
//! API.
//!
//! [`Etcd`] combines the cluster's nodes with [`EtcdSuite`] and [`EtcdTransport`], and
//! [`EtcdProtocol`] offers the same API to unmodified binaries. [`EtcdClient`] sends
//! the operations, to either a simulated or a real cluster. The operations, workloads and checkers
//! are in [`squall_etcd_model`], which needs neither gRPC nor a cluster.

mod client;
mod contents;
mod failure;
mod final_reads;
mod final_rounds;
mod justified;
mod measures;
mod methods;
mod params;
mod protocol;
mod store_hash;
mod suite;
mod transport;

pub use client::EtcdClient;
pub use protocol::EtcdProtocol;
pub use suite::EtcdSuite;
pub use transport::{EtcdTransport, simulated_client};

use contents::contents;
use justified::Justified;
use measures::{StoreItems, measures};
use squall_cluster::{
    Bug, Failpoint as ClusterFailpoint, LogMark as Mark, Node, NodeConfig, Observer, RaftRole,
    SentMessage, StartError, mvcc::Store,
};
use squall_env::Env;
use squall_etcd_model::{
    checks::leaderless_report,
    ops::{
        MemberOp, Op,
        call::{AdminRequest, Call},
    },
};
use squall_history::{LogEntryMeta, NodeId, Observation, Role};
use squall_run::{
    Admin, AdminError, AsSystem, BoxFuture, Failpoint, Lifecycle, NamedItem, NodeContext, Nodes,
    Profile, ReplicaState, Reporter, SimEnv, System,
};
use std::{
    sync::{Arc, Mutex, MutexGuard, OnceLock},
    time::Duration,
};
use store_hash::full_hash;

/// The pack for the built-in etcd-style cluster.
pub struct Etcd;

impl AsSystem for Etcd {
    // Inlined for the same reason as `EtcdTransport::connect`.
    #[inline]
    fn as_system(&self) -> &System {
        static SYSTEM: OnceLock<System> = OnceLock::new();
        SYSTEM.get_or_init(|| {
            let about = "the etcd-style cluster: openraft, a write-ahead log, an MVCC store, \
                         etcd's KV service";
            let (nodes, suite) = (Arc::new(ClusterNodes), Arc::new(EtcdSuite));
            System::new("etcd", about, nodes, suite, Arc::new(EtcdTransport))
        })
    }
}

/// The cluster's failpoints. Randomly chosen faults inject only delays at `BeforeLeaseEnd`, because
/// a crash there is no different from a crash elsewhere.
const FAILPOINTS: [Failpoint; ClusterFailpoint::ALL.len()] = {
    let mut all = [Failpoint {
        name: "",
        about: "",
        can_fail: false,
        only_late: false,
        only_moves: false,
    }; ClusterFailpoint::ALL.len()];
    let mut i = 0;
    while i < all.len() {
        let failpoint = ClusterFailpoint::ALL[i];
        let only_late = matches!(failpoint, ClusterFailpoint::BeforeLeaseEnd);
        let only_moves = matches!(
            failpoint,
            ClusterFailpoint::BeforeShardFreeze
                | ClusterFailpoint::BeforeShardInstall
                | ClusterFailpoint::BeforeShardMoved
                | ClusterFailpoint::BeforeShardCollect
        );
        all[i] = Failpoint {
            name: failpoint.name(),
            about: failpoint.about(),
            can_fail: failpoint.can_fail(),
            only_late,
            only_moves,
        };
        i += 1;
    }
    all
};

struct ClusterNodes;

impl Nodes for ClusterNodes {
    fn profile(&self) -> Profile {
        let mut profile = Profile::default();
        profile.params = params::allowed();
        profile.set_methods(&methods::METHODS);
        // The checkers see each node's log and state, but not whether the leader counts on it.
        profile.exam = Some(vec![squall_history::ExamPart::Quorum]);
        profile
    }

    fn may_share_process(&self) -> bool {
        true
    }

    fn bugs(&self) -> Vec<NamedItem> {
        let bugs = Bug::ALL.iter();
        bugs.map(|bug| (bug.name(), bug.about()))
            .map(|(name, about)| NamedItem { name, about })
            .collect()
    }

    fn bug_settings(&self) -> Vec<&'static str> {
        Bug::SETTINGS.iter().map(|bug| bug.name()).collect()
    }

    fn failpoints(&self) -> &'static [Failpoint] {
        &FAILPOINTS
    }

    fn boot(&self, node: NodeContext) -> BoxFuture<'static, Result<(), String>> {
        Box::pin(async move {
            // A joining node starts with the addresses of all hosts, and learns the membership from
            // the log.
            let initial_members = if node.joins {
                &node.hosts
            } else {
                &node.members
            };
            let members = initial_members
                .iter()
                .map(|(id, addr)| (u64::from(id.0), *addr))
                .collect();
            let defaults = NodeConfig::new(u64::from(node.id.0), members);
            let retry_for = node.cluster.recovery_time();
            let config = NodeConfig {
                // As in `squall-node`, a request may wait for a slow disk and an election.
                request_timeout: node
                    .cluster
                    .slowest_operation()
                    .max(defaults.request_timeout + 2 * node.cluster.election_timeout.0.min),
                heartbeat: node.cluster.heartbeat,
                election_timeout_min: node.cluster.election_timeout.0.min,
                election_timeout_max: node.cluster.election_timeouts().max,
                from_last_heartbeat: node.cluster.eager_elections,
                // If elections are short, requests wait for a new leader, as they do in
                // `squall-node`.
                looks_for_leader: if node.cluster.eager_elections {
                    Duration::from_secs(5)
                } else {
                    node.cluster.election_timeout.0.min
                },
                pre_vote: node.cluster.pre_vote,
                snapshot_every: node.cluster.snapshot_every.0,
                keep_entries: node.cluster.snapshot_every.0 / 5,
                // Small segments make short runs rotate the log. But a rotation takes several
                // syncs, which a slow disk cannot afford for every large entry.
                segment_bytes: if node.cluster.disk.sync.0.max < Duration::from_millis(100) {
                    16 << 10
                } else {
                    512 << 10
                },
                auto_compaction: Some((Duration::from_secs(5), 1_000)),
                // Short enough to occur during a single watch of the `watch` workload.
                watch_progress_every: Duration::from_millis(900),
                // Low enough that some sessions are evicted while they are in use.
                sessions_max: 6,
                shards: node.cluster.shards.0,
                founding: !node.joins,
                ..defaults
            };
            let observer = Arc::new(HistoryObserver {
                reporter: node.reporter.clone(),
                group: 0,
                justified: Mutex::default(),
            });
            // Like `squall-node`, listen for the shutdown signal before starting, and act on it
            // only once the node has started.
            let shutdown_requested = node.shutdown_signal();
            let started =
                Node::<SimEnv>::start(config, node.net.clone(), node.disk.clone(), observer).await;
            let (running, service) = started.map_err(|e| e.to_string())?;
            if params::is_on(node.params(), params::REQUIRE_LEADER) {
                let reporter = node.reporter.clone();
                running.report_isolation(move |continues| {
                    reporter.report(leaderless_report(continues))
                });
            }
            let read_states = running.store_reader(|applied, store| (applied, full_hash(store)));
            node.on_probe(move || {
                let states = (0..).zip(read_states());
                states
                    .map(|(group, (applied, hash))| {
                        of_group(group, Observation::Final { applied, hash })
                    })
                    .collect()
            });
            let contents = running.store_reader(contents);
            // Group 0 holds the leases of all groups. Without shards, it is the only group.
            node.on_inspect(move || match contents() {
                mut all if all.len() == 1 => all.remove(0),
                all => (0..)
                    .zip(all)
                    .map(|(group, contents)| (format!("group {group}"), contents))
                    .collect(),
            });
            let (admin, hosts) = (running.admin(), node.hosts.clone());
            node.on_admin(move |action| {
                let (admin, hosts) = (admin.clone(), hosts.clone());
                Box::pin(async move {
                    let result = match action {
                        Admin::TransferLeader { to } => {
                            if !admin.transfer_leader(u64::from(to.0)).await? {
                                return Err(AdminError::TimedOut);
                            }
                            Ok(())
                        }
                        Admin::Promote { node } => {
                            let promote = || admin.promote_learner(node.0.into());
                            change_membership(promote, "already a voter", retry_for).await
                        }
                        Admin::Compact { keep } => admin.compact(keep).await.map(drop),
                        Admin::Snapshot | Admin::Defragment => admin.snapshot().await,
                        Admin::AddMember { node } => {
                            let add = || admin.add_member(node.0.into(), hosts[&node]);
                            change_membership(add, "already exist", retry_for).await
                        }
                        Admin::AddLearner { node } => {
                            let add = || admin.add_learner(node.0.into(), hosts[&node]);
                            change_membership(add, "already exist", retry_for).await
                        }
                        Admin::RemoveMember { node } => {
                            let remove = || admin.remove_member(node.0.into());
                            change_membership(remove, "member not found", retry_for).await
                        }
                        Admin::MoveShard { key, to, seed } => {
                            admin
                                .move_shard(key.as_deref().map(str::as_bytes), to, seed)
                                .await
                        }
                    };
                    Ok(result?)
                })
            });
            let mut service = std::pin::pin!(service);
            tokio::select! {
                biased;
                reason = &mut service => return match reason {
                    StartError::Removed(id) if may_leave(&node.lifecycle, id) => Ok(()),
                    StartError::Removed(_) => Err("left the cluster without a request".to_string()),
                    reason => Err(reason.to_string()),
                },
                () = shutdown_requested => {}
            }
            // Keep serving peers while the node hands over its leadership.
            tokio::select! {
                biased;
                () = running.stop() => {}
                _ = service => {}
            }
            Ok(())
        })
    }
}

/// Returns whether a fault or a client has requested the removal of the member `id`.
fn may_leave(lifecycle: &Lifecycle, id: u64) -> bool {
    let removes = |op: &Op| match (op, op.call()) {
        (Op::Member(MemberOp::Remove { member }), _)
        | (
            _,
            Some(Call::Admin {
                request: AdminRequest::Remove { member },
                ..
            }),
        ) => member.0 == id,
        _ => false,
    };
    lifecycle.is_leaving()
        || lifecycle.was_invoked(|op| op.get().map(Op::sent).is_some_and(removes))
}

/// Performs a membership change. An error that contains `already_done` counts as success: the change
/// is in effect, for example after an attempt whose response was lost.
///
/// Retries for up to `retry_for`, because there may be no leader, the response may be lost, or
/// another change may be in progress.
async fn change_membership<F: Future<Output = Result<(), String>>>(
    attempt: impl Fn() -> F,
    already_done: &str,
    retry_for: Duration,
) -> Result<(), String> {
    let deadline = SimEnv::now() + retry_for;
    loop {
        match attempt().await {
            Err(reason) if reason.contains(already_done) => return Ok(()),
            Err(_) if SimEnv::now() < deadline => SimEnv::sleep(Duration::from_millis(200)).await,
            other => return other,
        }
    }
}

/// Tags an observation with its Raft group. Observations of group 0 stay untagged.
fn of_group(group: u64, observation: Observation) -> Observation {
    if group == 0 {
        observation
    } else {
        Observation::Group {
            group,
            saw: Box::new(observation),
        }
    }
}

/// An [`Observer`] that records the activity of one of a node's Raft groups in the history.
struct HistoryObserver {
    reporter: Reporter,
    group: u64,
    justified: Mutex<Justified>,
}

impl HistoryObserver {
    fn justified(&self) -> MutexGuard<'_, Justified> {
        self.justified.lock().expect("this mutex is never poisoned")
    }

    fn report(&self, observation: Observation) {
        self.justified().observe(&observation);
        self.reporter.report(of_group(self.group, observation));
    }
}

fn node_id(id: u64) -> NodeId {
    NodeId(id as u32)
}

impl Observer for HistoryObserver {
    fn of_group(&self, group: u64) -> Arc<dyn Observer> {
        Arc::new(HistoryObserver {
            reporter: self.reporter.clone(),
            group,
            justified: Mutex::default(),
        })
    }

    fn sent(&self, message: SentMessage) {
        let unjustified = self.justified().unjustified(message);
        if let Some(message) = unjustified {
            self.reporter.report_sent(self.group, message);
        }
    }

    fn read_began(&self) -> u64 {
        self.reporter.highest_applied(self.group)
    }

    fn vote(&self, term: u64, voted_for: u64, committed: bool) {
        self.report(Observation::Vote {
            term,
            voted_for: Some(node_id(voted_for)),
            granted: committed,
        });
    }

    fn role(&self, term: u64, role: RaftRole, leader: Option<u64>) {
        let role = match role {
            RaftRole::Follower => Role::Follower,
            RaftRole::Candidate => Role::Candidate,
            RaftRole::Leader => Role::Leader,
        };
        self.report(Observation::Role {
            term,
            role,
            leader: leader.map(node_id),
        });
    }

    fn appended(&self, entries: &[Mark]) {
        self.report(Observation::Append {
            entries: entries
                .iter()
                .map(|m| LogEntryMeta(m.index, m.term, m.hash))
                .collect(),
        });
    }

    fn synced(&self, index: u64) {
        self.report(Observation::Synced { index });
    }

    fn membership(&self, index: u64, voters: &[Vec<u64>], learners: &[u64]) {
        self.report(Observation::Membership {
            index,
            voters: voters.into(),
            learners: learners.into(),
        });
    }

    fn effective_membership(&self, used: &squall_cluster::EffectiveMembership) {
        let used = squall_history::EffectiveMembership {
            index: used.index,
            voters: used.voters.clone(),
            learners: used.learners.clone(),
            last_index: used.last_index,
            last_term: used.last_term,
        };
        self.report(Observation::EffectiveMembership(Box::new(used)));
    }

    fn truncated(&self, after: Option<u64>) {
        self.report(Observation::Truncate { after });
    }

    fn purged(&self, index: u64, term: u64) {
        self.report(Observation::Purge { upto: index, term });
    }

    fn committed(&self, index: u64, term: u64) {
        self.report(Observation::Commit { index, term });
    }

    fn applied(&self, first: u64, state: &[u32]) {
        self.report(Observation::Apply {
            first,
            state: state.to_vec(),
        });
    }

    fn store_applied(&self, index: u64, store: &Store) {
        self.reporter.compare_state(&ReplicaState {
            group: self.group,
            index,
            is_from_snapshot: false,
            measures: &measures(store),
            items: &StoreItems(store),
        });
    }

    fn store_loaded(&self, index: u64, store: &Store) {
        self.reporter.compare_state(&ReplicaState {
            group: self.group,
            index,
            is_from_snapshot: true,
            measures: &measures(store),
            items: &StoreItems(store),
        });
    }

    fn compacted(&self, revision: u64) {
        self.report(Observation::Forgot { before: revision });
    }

    fn snapshot_built(&self, index: u64, term: u64) {
        self.report(Observation::SnapshotBuilt { index, term });
    }

    fn snapshot_installed(&self, index: u64, term: u64, state: u32) {
        self.report(Observation::SnapshotInstalled { index, term, state });
    }

    fn restored(&self, index: u64, term: u64, state: u32) {
        self.report(Observation::Restored { index, term, state });
    }

    fn slot(&self, slot: u16, epoch: u64, here: bool, holds: u32) {
        self.report(Observation::Shard {
            shard: slot.into(),
            epoch,
            here,
            holds,
        });
    }

    fn members(&self, index: u64, voters: &[u64], learners: &[u64]) {
        // Skip members that the `membership` workload added: their ids are too large to be node
        // ids.
        let nodes = |ids: &[u64]| {
            ids.iter()
                .filter_map(|id| u32::try_from(*id).ok())
                .map(NodeId)
                .collect()
        };
        self.report(Observation::Members {
            index,
            voters: nodes(voters),
            learners: nodes(learners),
        });
    }
}
