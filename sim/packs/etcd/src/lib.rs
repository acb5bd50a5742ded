//! The pack of etcd-style services: the cluster that we ship (`cluster-under-test`), over etcd's own wire format.
//!
//! What is asked and promised is [`squall_etcd_model`]; here is what needs gRPC and a cluster.

mod contents;
mod leftovers;
mod refusals;
mod user;

pub use user::User;

use base2histogram::Histogram;
use contents::contents;
use squall_client::{Nodes, Retrying};
use user::{channels, revision};

use leftovers::EtcdLeftovers;
use squall_etcd_model as model;

use squall_cluster::{
    Bug, Failpoint as Seam, LogMark as Mark, Node, NodeConfig, Observer, RaftRole, StartError,
    pb::admin::{ShardsRequest, admin_client::AdminClient},
};
use squall_env::{
    Env,
    real::{RealNet, TokioEnv},
    timeout,
};
use squall_history::{
    ClientId, Dialect, EntryKind, Event, LogMark, NodeId, Observation, Ownership, Role, View,
};
use squall_linear::{Found, Judged, RawHistory};
use squall_run::{
    Admin, BoxFuture, Checker, Client, ClientContext, EventInfo, Failpoint, Holder, Leftovers,
    Named, NodeContext, OwnModel, Pack, RealContext, Reporter, Schema, ServiceEvents, SimEnv,
};
use squall_scenario::workloads::WorkloadKind;
use std::{net::SocketAddr, sync::Arc, time::Duration};

/// A client that heard nothing for this long asks whether the node is there.
const PING_AFTER: Duration = Duration::from_secs(1);

/// The same, in real time: etcd ends connections that ask more often than every 5 s.
const REAL_PING_AFTER: Duration = Duration::from_secs(30);

/// How long a look at a cluster that really runs may take.
const LOOK_TIMEOUT: Duration = Duration::from_secs(2);

/// The etcd-style cluster.
pub struct Etcd;

/// The seams of its code. Whoever dies before the end of a lease dies as elsewhere; what is decided there is to be late.
const FAILPOINTS: [Failpoint; Seam::ALL.len()] = {
    let mut all = [Failpoint {
        name: "",
        about: "",
        can_fail: false,
        only_late: false,
        only_moves: false,
    }; Seam::ALL.len()];
    let mut i = 0;
    while i < all.len() {
        let seam = Seam::ALL[i];
        let only_late = matches!(seam, Seam::BeforeLeaseEnd);
        let only_moves = matches!(
            seam,
            Seam::BeforeShardFreeze
                | Seam::BeforeShardInstall
                | Seam::BeforeShardMoved
                | Seam::BeforeShardCollect
        );
        all[i] = Failpoint {
            name: seam.name(),
            about: seam.about(),
            can_fail: seam.can_fail(),
            only_late,
            only_moves,
        };
        i += 1;
    }
    all
};

/// Keys and values, all at once.
static KV: OwnModel = OwnModel {
    name: "kv",
    about: "a key-value store with revisions, as etcd's: get, put, cas, delete, range, txn; all keys at once",
    judge: |view, options| {
        let judged = model::ops::View::of(view, |view| {
            model::checks::linearizable::judge_kv(view.ops(), options)
        });
        judged.unwrap_or_else(|| {
            let why = "the history is another service's".to_string();
            Judged {
                calls: 0,
                keys: 0,
                verdict: Found::Unknown(why),
                remarks: vec![],
            }
        })
    },
    at_once: Some(|file, is_read, may_go_on| {
        let Some(columns) = model::checks::linearizable::read_columns(file)? else {
            return Ok(None);
        };
        is_read();
        let decided = columns.decide(may_go_on);
        // Giving back what a long history took takes as long as judging it, and the process is about to end.
        std::mem::forget(columns);
        Ok(Some(decided))
    }),
};

/// What the model finds in a history.
struct OfModel(model::ServiceEvents);

impl ServiceEvents for OfModel {
    fn of(&mut self, what: &EntryKind, client: Option<ClientId>) -> Option<Event> {
        self.0.of(what, client)
    }

    fn holder(&self) -> Option<ClientId> {
        self.0.holder()
    }
}

impl Pack for Etcd {
    fn name(&self) -> &'static str {
        "etcd"
    }

    fn about(&self) -> &'static str {
        "the etcd-style cluster: openraft, a write-ahead log, an MVCC store, etcd's KV service"
    }

    fn prepare(&self) {
        // The tables of openraft's histograms: 47 million instructions, a tenth of a short run.
        drop(Histogram::<()>::new());
    }

    fn may_share_process(&self) -> bool {
        true
    }

    fn workloads(&self) -> &'static [WorkloadKind] {
        model::workloads::ALL
    }

    fn checkers(&self) -> &'static [Checker] {
        model::checks::ALL
    }

    fn dialect(&self) -> Dialect {
        model::DIALECT
    }

    fn schema(&self) -> Option<Schema> {
        const HELD: &[(&str, &str)] = &[
            ("squall.raft.Entry.command", "squall.internal.Command"),
            (
                "squall.peer.ProposeRequest.command",
                "squall.internal.Command",
            ),
        ];
        Some(Schema::new(squall_cluster::DESCRIPTORS, HELD).expect("they are generated"))
    }

    fn events(&self) -> &'static [EventInfo] {
        model::EVENTS
    }

    fn holder(&self) -> Option<&'static Holder> {
        Some(&model::HOLDER)
    }

    fn service_events(&self) -> Box<dyn ServiceEvents> {
        Box::new(OfModel(model::ServiceEvents::default()))
    }

    fn bugs(&self) -> Vec<Named> {
        Bug::ALL
            .iter()
            .map(|bug| Named {
                name: bug.name(),
                about: bug.about(),
            })
            .collect()
    }

    fn failpoints(&self) -> &'static [Failpoint] {
        &FAILPOINTS
    }

    fn leftovers(&self) -> Box<dyn Leftovers> {
        Box::new(EtcdLeftovers::default())
    }

    fn rule(&self, checker: &str, kind: &str) -> Option<&'static str> {
        model::rule(checker, kind)
    }

    fn calls(&self) -> fn(&View<'_>) -> Option<RawHistory> {
        |view| model::ops::View::of(view, |view| model::checks::linearizable::raw(view.ops()))
    }

    fn owners(&self) -> fn(&View<'_>) -> Vec<Ownership> {
        model::owners
    }

    fn model(&self) -> Option<&'static OwnModel> {
        Some(&KV)
    }

    fn boot(&self, node: NodeContext) -> BoxFuture<'static, Result<(), String>> {
        Box::pin(async move {
            // A newcomer learns who else there is from the log.
            let known = if node.joins {
                &node.hosts
            } else {
                &node.members
            };
            let members = known
                .iter()
                .map(|(id, addr)| (u64::from(id.0), *addr))
                .collect();
            let config = NodeConfig {
                heartbeat: node.cluster.heartbeat,
                election_timeout_min: node.cluster.election_timeout.0.min,
                election_timeout_max: node.cluster.election_timeouts().max,
                from_last_heartbeat: node.cluster.prompt_elections,
                // Whoever takes elections to be short waits for them, as the server's clients do.
                looks_for_leader: match node.cluster.prompt_elections {
                    true => Duration::from_secs(5),
                    false => node.cluster.election_timeout.0.min,
                },
                pre_vote: node.cluster.pre_vote,
                snapshot_every: node.cluster.snapshot_every.0,
                keep_entries: node.cluster.snapshot_every.0 / 5,
                segment_bytes: 16 << 10,
                auto_compaction: Some((Duration::from_secs(5), 1_000)),
                // So that it happens within a watch of ours.
                watch_progress_every: Duration::from_millis(900),
                // Few, so that some are closed while they are in use.
                sessions_max: 6,
                shards: node.cluster.shards.0,
                founding: !node.joins,
                ..NodeConfig::new(u64::from(node.id.0), members)
            };
            let observer = Arc::new(HistoryObserver {
                reporter: node.reporter.clone(),
                group: 0,
            });
            // As the server's binary, which listens before it starts, and ends when it has started.
            let asked_to_end = node.asked_to_end();
            let started =
                Node::<SimEnv>::start(config, node.net.clone(), node.disk.clone(), observer).await;
            let (running, service) = started.map_err(|e| e.to_string())?;
            let read = running.state_reader();
            node.on_probe(move || {
                let of_groups = (0..).zip(read());
                of_groups
                    .map(|(group, (applied, hash))| {
                        of_group(group, Observation::Final { applied, hash })
                    })
                    .collect()
            });
            let contents = running.store_reader(contents);
            // Group 0 has the leases of all, and everything if it is the only one.
            node.on_look(move || match contents() {
                mut all if all.len() == 1 => all.remove(0),
                all => (0..)
                    .zip(all)
                    .map(|(group, contents)| (format!("group {group}"), contents))
                    .collect(),
            });
            let (admin, hosts) = (running.admin(), node.hosts.clone());
            node.on_admin(move |ask| {
                let (admin, hosts) = (admin.clone(), hosts.clone());
                Box::pin(async move {
                    match ask {
                        Admin::TransferLeader { to } => {
                            admin.transfer_leader(u64::from(to.0)).await.map(drop)
                        }
                        Admin::Compact { keep } => admin.compact(keep).await.map(drop),
                        Admin::Snapshot | Admin::Defragment => admin.snapshot().await,
                        Admin::AddMember { node } => insist(&admin, node, Some(hosts[&node])).await,
                        Admin::RemoveMember { node } => insist(&admin, node, None).await,
                        Admin::MoveShard { key, to, seed } => {
                            admin
                                .move_shard(key.as_deref().map(str::as_bytes), to, seed)
                                .await
                        }
                    }
                })
            });
            let mut service = std::pin::pin!(service);
            tokio::select! {
                biased;
                why = &mut service => return match why {
                    // It does as it was told.
                    StartError::Removed(_) => Ok(()),
                    why => Err(why.to_string()),
                },
                () = asked_to_end => {}
            }
            // It serves its peers while it hands over.
            tokio::select! {
                biased;
                () = running.stop() => {}
                _ = service => {}
            }
            Ok(())
        })
    }

    fn client(&self, client: ClientContext) -> Box<dyn Client> {
        Retrying::simulated(
            &client,
            &channels(client.op_timeout, PING_AFTER),
            User::new(client.op_timeout, client.sink.clone()),
        )
    }

    // These two wait for a real network. Inline, they are compiled with the command line, unoptimised, in a fraction of the time.
    #[inline]
    fn connect(&self, client: RealContext) -> Option<Box<dyn Client>> {
        let user = User::new(client.op_timeout, client.sink.clone());
        Some(Retrying::<TokioEnv, _>::real(
            &RealNet,
            &client,
            &channels(client.op_timeout, REAL_PING_AFTER),
            user,
        ))
    }

    #[inline]
    fn is_new<'a>(&'a self, endpoints: &'a [SocketAddr]) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(async move {
            let nodes = Nodes::<TokioEnv>::new(
                &RealNet,
                endpoints.iter().copied(),
                1,
                &channels(LOOK_TIMEOUT, REAL_PING_AFTER),
            );
            // Revisions are promised for each shard, and nothing tells a history of clients alone which one is meant.
            let mut admin = AdminClient::new(nodes.current());
            let shards = admin.shards(ShardsRequest {});
            if timeout::<TokioEnv, _>(LOOK_TIMEOUT, shards)
                .await
                .is_ok_and(|told| told.is_ok_and(|told| !told.get_ref().shards.is_empty()))
            {
                return Err("its data is spread over shards, which cannot be recorded yet: start the members without --shards".to_string());
            }
            match revision(nodes.current(), LOOK_TIMEOUT).await {
                Ok(1) => Ok(()),
                Ok(revision) => Err(format!(
                    "the store is at revision {revision}: a history begins with an empty one, so start the cluster on new data directories"
                )),
                Err(status) => Err(format!("the cluster does not answer: {}", status.message())),
            }
        })
    }
}

/// An administrator asks again until it is done, as long as patience lasts: there was no leader, the answer was lost, or
/// another change was under way.
async fn insist(
    admin: &squall_cluster::Admin<SimEnv>,
    node: NodeId,
    takes_in: Option<SocketAddr>,
) -> Result<(), String> {
    let patience = SimEnv::now() + Duration::from_secs(10);
    loop {
        let answer = match takes_in {
            Some(addr) => admin.add_member(node.0.into(), addr).await,
            None => admin.remove_member(node.0.into()).await,
        };
        match answer {
            // It was done before, and nobody said so.
            Err(why)
                if why.contains(if takes_in.is_some() {
                    "already exist"
                } else {
                    "member not found"
                }) =>
            {
                return Ok(());
            }
            Err(_) if SimEnv::now() < patience => SimEnv::sleep(Duration::from_millis(200)).await,
            other => return other,
        }
    }
}

/// What one of a node's Raft groups did.
fn of_group(group: u64, saw: Observation) -> Observation {
    if group == 0 {
        saw
    } else {
        Observation::Group {
            group,
            saw: Box::new(saw),
        }
    }
}

/// The observations of one of a node's Raft groups, in the history's words.
struct HistoryObserver {
    reporter: Reporter,
    group: u64,
}

impl HistoryObserver {
    fn saw(&self, saw: Observation) {
        self.reporter.saw(of_group(self.group, saw));
    }
}

fn node(id: u64) -> NodeId {
    NodeId(id as u32)
}

impl Observer for HistoryObserver {
    fn of_group(&self, group: u64) -> Arc<dyn Observer> {
        Arc::new(HistoryObserver {
            reporter: self.reporter.clone(),
            group,
        })
    }

    fn vote(&self, term: u64, voted_for: u64, committed: bool) {
        self.saw(Observation::Vote {
            term,
            voted_for: Some(node(voted_for)),
            granted: committed,
        });
    }

    fn role(&self, term: u64, role: RaftRole, leader: Option<u64>) {
        let role = match role {
            RaftRole::Follower => Role::Follower,
            RaftRole::Candidate => Role::Candidate,
            RaftRole::Leader => Role::Leader,
        };
        self.saw(Observation::Role {
            term,
            role,
            leader: leader.map(node),
        });
    }

    fn appended(&self, entries: &[Mark]) {
        self.saw(Observation::Append {
            entries: entries
                .iter()
                .map(|m| LogMark(m.index, m.term, m.hash))
                .collect(),
        });
    }

    fn synced(&self, index: u64) {
        self.saw(Observation::Synced { index });
    }

    fn membership(&self, index: u64, voters: &[Vec<u64>], learners: &[u64]) {
        self.saw(Observation::Membership {
            index,
            voters: voters.into(),
            learners: learners.into(),
        });
    }

    fn truncated(&self, after: Option<u64>) {
        self.saw(Observation::Truncate { after });
    }

    fn purged(&self, index: u64, term: u64) {
        self.saw(Observation::Purge { upto: index, term });
    }

    fn committed(&self, index: u64, term: u64) {
        self.saw(Observation::Commit { index, term });
    }

    fn applied(&self, first: u64, state: &[u32]) {
        self.saw(Observation::Apply {
            first,
            state: state.to_vec(),
        });
    }

    fn compacted(&self, revision: u64) {
        self.saw(Observation::Forgot { before: revision });
    }

    fn snapshot_built(&self, index: u64, term: u64) {
        self.saw(Observation::SnapshotBuilt { index, term });
    }

    fn snapshot_installed(&self, index: u64, term: u64, state: u32) {
        self.saw(Observation::SnapshotInstalled { index, term, state });
    }

    fn restored(&self, index: u64, term: u64, state: u32) {
        self.saw(Observation::Restored { index, term, state });
    }

    fn slot(&self, slot: u16, epoch: u64, here: bool, holds: u32) {
        self.saw(Observation::Shard {
            shard: slot.into(),
            epoch,
            here,
            holds,
        });
    }

    fn members(&self, index: u64, voters: &[u64], learners: &[u64]) {
        // Members that clients made up have numbers that no node of the run has.
        let nodes = |ids: &[u64]| {
            ids.iter()
                .filter_map(|id| u32::try_from(*id).ok())
                .map(NodeId)
                .collect()
        };
        self.saw(Observation::Members {
            index,
            voters: nodes(voters),
            learners: nodes(learners),
        });
    }
}
