//! Joins nodes to a running cluster as an operator would, and reports the membership.

use super::api::Api;
use squall_cluster::pb::etcdserverpb as pb;
use squall_collections::DynSort;
use squall_env::Env;
use squall_history::{NodeId, Observation};
use squall_run::{
    Lifecycle, Reporter, SimDisk, SimEnv,
    protocol::{Member, Readiness},
};
use std::{
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

/// The pause before a membership change is tried again.
pub(super) const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// The interval at which each node's list of members is read.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Returns an iterator that cycles through all nodes except this host's.
fn other_nodes(api: &Api) -> impl Iterator<Item = NodeId> + use<> {
    let mut others = api.nodes();
    others.retain(|id| *id != api.node);
    others.into_iter().cycle()
}

/// Adds this host's node as a learner, and returns the members. A member that has lost its data is
/// removed first, because it has forgotten its votes and log.
///
/// Retries until it succeeds. Returns `None` if the node was removed on purpose, or has no cluster
/// to join.
pub(super) async fn join(api: Api, lifecycle: Lifecycle, disk: SimDisk) -> Option<Vec<Member>> {
    let is_empty = disk.read_dir("").is_ok_and(|entries| entries.is_empty());
    for via in other_nodes(&api) {
        // Keep sending requests to `via` until one fails.
        while let Ok(members) = api.members(via).await {
            let own = members
                .iter()
                .find(|member| api.node_of(member) == Some(api.node));
            let result = match own {
                // Reuse the learner unless it has run before and lost its data. A member's name is
                // empty until it first starts.
                Some(own) if own.is_learner && (own.name.is_empty() || !is_empty) => {
                    return Some(
                        members
                            .iter()
                            .filter_map(|member| describe(&api, member))
                            .collect(),
                    );
                }
                Some(own) => api.remove(via, own.id).await,
                None if lifecycle.is_leaving() => return None,
                None => api.add_learner(via).await,
            };
            if result.is_err() {
                break;
            }
        }
        SimEnv::sleep(RETRY_INTERVAL).await;
    }
    None
}

/// Converts a member to the form that command lines use.
fn describe(api: &Api, member: &pb::Member) -> Option<Member> {
    let (_, address) = member.peer_ur_ls.first()?.split_once("://")?;
    let (ip, port) = address.rsplit_once(':')?;
    let node = api.node_of(member);
    let mut described = Member::default();
    described.name = node.map_or_else(|| format!("m{:x}", member.id), |node| node.to_string());
    described.id = node.map_or(member.id, |node| node.0.into());
    (described.ip, described.peer_port) = (ip.to_string(), port.parse().ok()?);
    Some(described)
}

/// The voters and the learners among the run's nodes.
type Membership = (Vec<NodeId>, Vec<NodeId>);

/// Reports each change in the list of members of this host's node.
#[derive(Clone)]
pub(super) struct MemberMonitor {
    api: Api,
    reporter: Reporter,
    reported: Arc<Mutex<Membership>>,
}

impl MemberMonitor {
    pub(super) fn new(api: Api, reporter: Reporter) -> MemberMonitor {
        MemberMonitor {
            api,
            reporter,
            reported: Arc::default(),
        }
    }

    fn reported(&self) -> MutexGuard<'_, Membership> {
        self.reported.lock().expect("this mutex is never poisoned")
    }

    /// Waits until the node is ready, has it promoted if it is a learner, and then polls its list
    /// of members until its process ends. `joins` is true if the node joined a running cluster.
    pub(super) async fn run(self, ready: Readiness, joins: bool, lifecycle: Lifecycle) {
        ready.wait().await;
        self.promote(joins, &lifecycle).await;
        loop {
            self.refresh().await;
            SimEnv::sleep(POLL_INTERVAL).await;
        }
    }

    /// Requests the node's promotion until it is a voter. The request goes to the other nodes,
    /// because a learner cannot serve it. A node that must stay a learner waits until the faults end,
    /// and no longer, because a learner cannot report its final state either.
    async fn promote(&self, joins: bool, lifecycle: &Lifecycle) {
        let api = &self.api;
        for via in other_nodes(api) {
            if let Ok(status) = api.status(api.node).await {
                let id = status.header.map_or(0, |header| header.member_id);
                let is_done = if status.is_learner {
                    !lifecycle.stays_learner() && api.promote(via, id).await.is_ok()
                } else {
                    // A new member may be ready before it has learned that it is a learner.
                    let is_learner = |member: &pb::Member| member.id == id && member.is_learner;
                    !joins
                        || api
                            .members(via)
                            .await
                            .is_ok_and(|members| !members.iter().any(is_learner))
                };
                if is_done {
                    return;
                }
            }
            SimEnv::sleep(RETRY_INTERVAL).await;
        }
    }

    async fn read(&self) -> Option<Membership> {
        let members = self.api.members(self.api.node).await.ok()?;
        let nodes = |is_learner: bool| {
            let members = members
                .iter()
                .filter(|member| member.is_learner == is_learner);
            let mut nodes: Vec<NodeId> = members
                .filter_map(|member| self.api.node_of(member))
                .collect();
            nodes.dyn_sort();
            nodes
        };
        Some((nodes(false), nodes(true)))
    }

    /// Reports the membership if it has changed. Does nothing if a request fails.
    pub(super) async fn refresh(&self) {
        let Some(current) = self.read().await.filter(|now| *now != *self.reported()) else {
            return;
        };
        // Reports are ordered by log index, so read one at which this membership was in effect.
        let Ok(index) = self.api.applied(self.api.node).await else {
            return;
        };
        if self.read().await.as_ref() == Some(&current) {
            self.reporter.report(Observation::Members {
                index,
                voters: current.0.as_slice().into(),
                learners: current.1.as_slice().into(),
            });
            *self.reported() = current;
        }
    }
}
