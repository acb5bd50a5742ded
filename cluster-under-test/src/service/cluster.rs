//! etcd's Cluster service, which adds, promotes, updates and removes members through openraft.
//!
//! A new voter starts as a learner, and the leader promotes it once it has caught up. So unlike in
//! etcd, adding a member that is not running never causes a loss of quorum. `MemberList` shows such
//! a member as etcd would: as a voter that has not started.

use super::{
    Shards,
    replica::{LeaderError, Replica, leader_changed, leader_hint, timed_out},
};
use crate::bug::Bug;
use crate::{
    member,
    member::PeerUrls,
    pb::{
        etcdserverpb::{
            Member, MemberAddRequest, MemberAddResponse, MemberListRequest, MemberListResponse,
            MemberPromoteRequest, MemberPromoteResponse, MemberRemoveRequest, MemberRemoveResponse,
            MemberUpdateRequest, MemberUpdateResponse, ResponseHeader, cluster_server,
        },
        internal::{self, MemberInfo, command},
        peer::{
            ChangeMembersReply, ChangeMembersRequest,
            change_members_request::{Add, Change, Update},
        },
    },
    raft::{Command, Types},
};
use openraft::{
    ChangeMembers,
    errors::{ChangeMembershipError, ClientWriteError, RaftError},
    raft::ClientWriteResponse,
    raft::Precondition,
};
use openraft_rt::{Instant as _, WatchReceiver as _};
use prost::Message as _;
use rand::Rng as _;
use squall_collections::Collect;
use squall_env::{Env, timeout, timeout_at};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};
use tonic::{Request, Response, Status};

/// The interval at which the leader checks for learners to promote.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// The maximum number of entries by which a learner may lag and still be promoted.
const LAG_MAX: u64 = 1000;

/// The maximum number of learners (etcd's `--experimental-max-learners`).
const LEARNERS_MAX: usize = 1;

/// The membership of a cluster, as one node sees it.
pub(crate) struct Members<E: Env> {
    pub(crate) replica: Replica<E>,
    /// The node's other Raft groups, which copy the membership of `replica`'s group (see
    /// [`super::mirror`]).
    pub(super) data_groups: Arc<[Replica<E>]>,
}

impl<E: Env> Clone for Members<E> {
    fn clone(&self) -> Self {
        Members {
            replica: self.replica.clone(),
            data_groups: self.data_groups.clone(),
        }
    }
}

fn not_found() -> LeaderError {
    LeaderError::Status(Status::not_found("etcdserver: member not found"))
}

fn failed_precondition(text: &str) -> LeaderError {
    LeaderError::Status(Status::failed_precondition(text))
}

fn check_peer_urls(urls: &[String]) -> Result<(), LeaderError> {
    let bad = |reason: String| {
        LeaderError::Status(Status::invalid_argument(format!(
            "etcdserver: given member URLs are invalid: {reason}"
        )))
    };
    if urls.is_empty() {
        return Err(bad("the list is empty".to_string()));
    }
    urls.iter().try_for_each(|url| match member::url_addr(url) {
        Ok(_) if url.contains(',') => Err(bad(format!("{url:?} has a comma"))),
        Ok(_) => Ok(()),
        Err(reason) => Err(bad(reason)),
    })
}

/// Converts a "not leader" error into one that means that the change may or may not have been
/// applied. Changing the voters takes two steps, and this node may have lost leadership between
/// them.
fn maybe_applied(error: LeaderError) -> LeaderError {
    match error {
        LeaderError::NotLeader(_) => LeaderError::Status(leader_changed()),
        other @ LeaderError::Status(_) => other,
    }
}

type ChangeResult<E> =
    Result<ClientWriteResponse<Types<E>>, RaftError<Types<E>, ClientWriteError<Types<E>>>>;

impl<E: Env> Members<E> {
    /// Returns the membership of one Raft group, ignoring the other groups.
    pub(crate) fn of_group(replica: Replica<E>) -> Self {
        Members {
            replica,
            data_groups: Arc::default(),
        }
    }

    /// Returns the membership of group 0, which the node's other groups copy.
    pub(crate) fn of_node(shards: &Shards<E>) -> Self {
        Members {
            replica: shards.first().clone(),
            data_groups: shards.groups()[1..].into(),
        }
    }

    /// Returns all members, ordered by id.
    pub(crate) fn list(&self) -> Vec<Member> {
        let state = self.replica.machine.state();
        let membership = state.membership.membership();
        let voters: BTreeSet<u64> = membership.voter_ids().collect_set();
        let members = membership.nodes().map(|(id, node)| {
            let info = state.store.members().get(id).cloned().unwrap_or_default();
            Member {
                id: *id,
                name: info.name,
                peer_ur_ls: node.urls().split(',').map(str::to_string).collect(),
                client_ur_ls: info.client_urls,
                is_learner: !voters.contains(id) && !info.vote_wanted,
            }
        });
        members.collect()
    }

    /// Returns a response header. As in etcd, membership responses have no revision.
    fn header(&self) -> Option<ResponseHeader> {
        self.replica.header(0, self.replica.machine.state().term())
    }

    /// Changes the membership through the leader, and returns the id of the affected member.
    pub(crate) async fn change(&self, change: Change) -> Result<u64, Status> {
        let forward = |leader, time_left| {
            let mut leader = self.replica.peer(leader);
            let request = member::with_deadline(
                ChangeMembersRequest {
                    change: Some(change.clone()),
                },
                time_left,
            );
            async move { Ok(leader.change_members(request).await?.into_inner()) }
        };
        let deadline = E::now() + self.replica.request_timeout;
        // Wait until all groups have applied the previous change. A removed member may be gone for
        // good, so overlapping removals could cost a group its quorum.
        self.wait_groups_match(deadline).await?;
        let changed = self
            .replica
            .at_leader(|| self.change_as_leader(&change), forward)
            .await?;
        if matches!(change, Change::Remove(id) if id == self.replica.id) {
            // A removed member receives no more entries, so do not wait to apply this one.
            return Ok(changed.id);
        }
        let machine = &self.replica.machine;
        timeout_at::<E, _>(
            deadline,
            machine.wait_applied(changed.index, machine.progress()),
        )
        .await
        .map_err(|_| timed_out())?;
        self.wait_groups_match(deadline).await?;
        Ok(changed.id)
    }

    /// Changes the membership. Fails if this node is not the leader.
    pub(crate) async fn change_as_leader(
        &self,
        change: &Change,
    ) -> Result<ChangeMembersReply, LeaderError> {
        self.replica.read_barrier_as_leader().await?;
        match change {
            Change::Add(add) => self.add(add).await,
            Change::Remove(id) => self.remove(*id).await,
            Change::Promote(id) => self.promote(*id).await,
            Change::Update(update) => self.update(update).await,
        }
    }

    async fn add(
        &self,
        Add {
            id,
            peer_urls,
            learner,
        }: &Add,
    ) -> Result<ChangeMembersReply, LeaderError> {
        check_peer_urls(peer_urls)?;
        self.check_add(*id, peer_urls, *learner)?;
        let id = if *id == 0 {
            E::rng().next_u64().max(1)
        } else {
            *id
        };
        let info = MemberInfo {
            id,
            vote_wanted: !learner,
            ..Default::default()
        };
        let command = internal::Command {
            request: Some(command::Request::Member(info)),
            ..Default::default()
        };
        self.replica
            .propose_as_leader(Command(command.encode_to_vec().into()))
            .await?;
        let node = PeerUrls::new(peer_urls.join(","));
        self.apply_checked_change(
            id,
            Some(&|| self.check_add(id, peer_urls, *learner)),
            || self.replica.raft.add_learner(id, node.clone(), false),
        )
        .await
    }

    fn check_add(&self, id: u64, peer_urls: &[String], learner: bool) -> Result<(), LeaderError> {
        let members = self.list();
        if members
            .iter()
            .any(|m| m.peer_ur_ls.iter().any(|url| peer_urls.contains(url)))
        {
            return Err(failed_precondition("etcdserver: Peer URLs already exists"));
        }
        if members.iter().any(|m| m.id == id) {
            return Err(failed_precondition("etcdserver: member ID already exist"));
        }
        if learner && members.iter().filter(|m| m.is_learner).count() >= LEARNERS_MAX {
            return Err(failed_precondition(
                "etcdserver: too many learner members in cluster",
            ));
        }
        Ok(())
    }

    async fn remove(&self, id: u64) -> Result<ChangeMembersReply, LeaderError> {
        let (voters, is_member) = self.voters(id);
        if !is_member {
            return Err(not_found());
        }
        if voters.len() == 1 && voters.contains(&id) {
            let text = "etcdserver: re-configuration failed due to not enough started members";
            return Err(LeaderError::Status(Status::unknown(text)));
        }
        // etcd's strict reconfiguration check: a change that cannot be committed would block the
        // cluster.
        let staying = voters.iter().filter(|voter| **voter != id);
        let active = staying
            .clone()
            .filter(|voter| self.is_active(**voter))
            .count();
        if voters.contains(&id) && active < staying.count() / 2 + 1 {
            return Err(LeaderError::Status(Status::unavailable(
                "etcdserver: unhealthy cluster",
            )));
        }
        let change = if voters.contains(&id) {
            ChangeMembers::RemoveVoters([id].into())
        } else {
            ChangeMembers::RemoveNodes([id].into())
        };
        self.apply_change(id, || self.change_members(change.clone()))
            .await
            .map_err(maybe_applied)
    }

    async fn promote(&self, id: u64) -> Result<ChangeMembersReply, LeaderError> {
        let (voters, is_member) = self.voters(id);
        if !is_member {
            return Err(not_found());
        }
        if voters.contains(&id) {
            return Err(failed_precondition(
                "etcdserver: can only promote a learner member",
            ));
        }
        if !self.in_sync(id) {
            return Err(failed_precondition(
                "etcdserver: can only promote a learner member which is in sync with leader",
            ));
        }
        self.apply_change(id, || {
            self.change_members(ChangeMembers::AddVoterIds([id].into()))
        })
        .await
        .map_err(maybe_applied)
    }

    async fn update(
        &self,
        Update { id, peer_urls }: &Update,
    ) -> Result<ChangeMembersReply, LeaderError> {
        check_peer_urls(peer_urls)?;
        // openraft adds a member that does not exist, so a concurrent removal must fail the update.
        let check = || {
            if !self.voters(*id).1 {
                return Err(not_found());
            }
            let has_url = |m: &Member| m.peer_ur_ls.iter().any(|url| peer_urls.contains(url));
            if self.list().iter().any(|m| m.id != *id && has_url(m)) {
                return Err(failed_precondition("etcdserver: Peer URLs already exists"));
            }
            Ok(())
        };
        let nodes: BTreeMap<u64, PeerUrls> = [(*id, PeerUrls::new(peer_urls.join(",")))].into();
        self.apply_checked_change(*id, Some(&check), || {
            self.replica
                .raft
                .change_membership(ChangeMembers::SetNodes(nodes.clone()), true)
        })
        .await
    }

    /// Returns the ids of all voters, and whether node `id` is a member of the cluster (a voter or
    /// a learner).
    fn voters(&self, id: u64) -> (BTreeSet<u64>, bool) {
        let state = self.replica.machine.state();
        let membership = state.membership.membership();
        (
            membership.voter_ids().collect(),
            membership.get_node(&id).is_some(),
        )
    }

    /// Returns whether a member has responded to this leader recently. The leader itself is always
    /// active.
    pub(crate) fn is_active(&self, id: u64) -> bool {
        let metrics = self.replica.raft.metrics();
        let metrics = metrics.borrow_watched();
        let last_contact = metrics
            .heartbeat
            .as_ref()
            .and_then(|all| all.get(&id))
            .and_then(|at| *at);
        id == self.replica.id
            || last_contact.is_some_and(|at| at.elapsed() < 2 * self.replica.election_timeout)
    }

    /// Returns another voter that is active and up to date, and so could take over leadership.
    pub(crate) fn successor(&self) -> Option<u64> {
        let voters = self.voters(self.replica.id).0;
        voters
            .into_iter()
            .find(|id| *id != self.replica.id && self.in_sync(*id))
    }

    /// Like [`Self::successor`], but for a leader that group 0 has removed. It cannot know which
    /// other voters were removed too, so it picks the next id after its own, wrapping around.
    /// Leadership then reaches a remaining member instead of alternating between two removed ones.
    pub(crate) fn next_in_rotation(&self) -> Option<u64> {
        let own = self.replica.id;
        let voters = self.voters(own).0.into_iter();
        voters
            .filter(|id| *id != own && self.in_sync(*id))
            .min_by_key(|id| id.wrapping_sub(own))
    }

    /// Returns whether a member is active and lags by at most [`LAG_MAX`] entries.
    pub(crate) fn in_sync(&self, id: u64) -> bool {
        if !self.is_active(id) {
            return false;
        }
        let metrics = self.replica.raft.metrics();
        let metrics = metrics.borrow_watched();
        let matched = metrics
            .replication
            .as_ref()
            .and_then(|all| all.get(&id))
            .and_then(|matched| matched.as_ref());
        matched
            .is_some_and(|matched| matched.index + LAG_MAX >= metrics.last_log_index.unwrap_or(0))
    }

    /// Returns whether this node will still be a voter once the latest membership change in its log
    /// completes. That change may not be applied yet.
    fn remains_voter(&self) -> bool {
        let metrics = self.replica.raft.metrics();
        let metrics = metrics.borrow_watched();
        let membership = metrics.membership_config.membership();
        let wanted = membership.get_joint_config().last();
        membership.get_node(&self.replica.id).is_some()
            && wanted.is_none_or(|voters| voters.contains(&self.replica.id))
    }

    /// Returns whether the log has a membership that this node has not applied.
    fn has_unapplied_membership(&self) -> bool {
        let logged = *self
            .replica
            .raft
            .metrics()
            .borrow_watched()
            .membership_config
            .log_id();
        logged > *self.replica.machine.state().membership.log_id()
    }

    /// Commits a change, and then leaves the joint configuration that it has led to, if any.
    async fn change_members(&self, change: ChangeMembers<u64, PeerUrls>) -> ChangeResult<E> {
        let (raft, retain) = (&self.replica.raft, E::bug(Bug::OpenraftRetain));
        let first = raft.change_membership(change, retain).await?;
        let sets = first
            .membership
            .as_ref()
            .map(|it| &it.get_joint_config()[..]);
        let Some([_, new]) = sets else {
            return Ok(first);
        };
        let unchanged = Precondition::LastMembershipLogId {
            last_membership_log_id: Some(first.log_id),
        };
        raft.change_membership_if(
            ChangeMembers::ReplaceAllVoters(new.clone()),
            retain,
            [unchanged],
        )
        .await
    }

    /// Runs a membership change, and retries it while another membership change is in progress.
    async fn apply_change<F: Future<Output = ChangeResult<E>>>(
        &self,
        id: u64,
        change: impl Fn() -> F,
    ) -> Result<ChangeMembersReply, LeaderError> {
        self.apply_checked_change(id, None, change).await
    }

    /// Like [`Self::apply_change`], but runs `check` before each attempt, once the applied
    /// membership is the one that the change will modify.
    async fn apply_checked_change<F: Future<Output = ChangeResult<E>>>(
        &self,
        id: u64,
        check: Option<&(dyn Fn() -> Result<(), LeaderError> + Sync)>,
        change: impl Fn() -> F,
    ) -> Result<ChangeMembersReply, LeaderError> {
        loop {
            // A leader that is being removed keeps leading for a while. It must not start a change,
            // because openraft assumes that the proposer is a member.
            if !self.remains_voter() {
                return Err(LeaderError::NotLeader(None));
            }
            if let Some(check) = check {
                if self.has_unapplied_membership() {
                    E::sleep(CHECK_INTERVAL / 10).await;
                    self.replica.read_barrier_as_leader().await?;
                    continue;
                }
                check()?;
            }
            let error = match change().await {
                Ok(done) => {
                    return Ok(ChangeMembersReply {
                        id,
                        index: done.log_id.index,
                    });
                }
                Err(error) => error,
            };
            match error {
                RaftError::APIError(ClientWriteError::ForwardToLeader(to)) => {
                    return Err(LeaderError::NotLeader(leader_hint::<E>(&to)));
                }
                RaftError::APIError(ClientWriteError::ChangeMembershipError(
                    ChangeMembershipError::InProgress(_)
                    | ChangeMembershipError::UncommittedLeaderLog(_),
                )) => E::sleep(CHECK_INTERVAL / 10).await,
                other => {
                    return Err(LeaderError::Status(Status::unavailable(format!(
                        "etcdserver: {other}"
                    ))));
                }
            }
        }
    }

    /// While this node leads, promotes learners that were added as voters once they have caught up.
    /// Also completes any joint-consensus membership change that an earlier leader began. Runs
    /// until Raft stops.
    pub(crate) async fn run_promoter(self) {
        let mut joint_for = 0;
        while self.replica.is_running() {
            E::sleep(CHECK_INTERVAL).await;
            if self.replica.leader_term().is_none() {
                joint_for = 0;
                continue;
            }
            let (waiting, joint): (Vec<u64>, _) = {
                let state = self.replica.machine.state();
                let membership = state.membership.membership();
                let wanted = |id: &u64| {
                    state
                        .store
                        .members()
                        .get(id)
                        .is_some_and(|info| info.vote_wanted)
                };
                (
                    membership.non_write_voter_ids().filter(wanted).collect(),
                    membership.get_joint_config().len() > 1,
                )
            };
            joint_for = if joint { joint_for + 1 } else { 0 };
            if joint_for > 4 {
                // The last configuration of a joint membership is its target.
                let last = self
                    .replica
                    .machine
                    .state()
                    .membership
                    .membership()
                    .get_joint_config()
                    .last()
                    .cloned();
                let whole = ChangeMembers::ReplaceAllVoters(last.unwrap_or_default());
                let _ = timeout::<E, _>(
                    self.replica.request_timeout,
                    self.replica.raft.change_membership(whole, false),
                )
                .await;
            }
            for id in waiting.into_iter().filter(|id| self.in_sync(*id)) {
                // On failure, the next round tries again.
                let _ = timeout::<E, _>(self.replica.request_timeout, self.promote(id)).await;
            }
        }
    }

    /// Publishes this member's name and client URLs to the cluster, and retries until that
    /// succeeds.
    pub(crate) async fn publish(self, name: String, client_urls: Vec<String>) {
        let id = self.replica.id;
        while self.replica.is_running() {
            if self.replica.read_barrier().await.is_ok() {
                let stored = self
                    .replica
                    .machine
                    .state()
                    .store
                    .members()
                    .get(&id)
                    .cloned()
                    .unwrap_or_default();
                if stored.name == name && stored.client_urls == client_urls {
                    return;
                }
                let info = MemberInfo {
                    id,
                    name: name.clone(),
                    client_urls: client_urls.clone(),
                    vote_wanted: stored.vote_wanted,
                };
                if self
                    .replica
                    .propose(command::Request::Member(info))
                    .await
                    .is_ok()
                {
                    return;
                }
            }
            // Retry soon, because `MemberList` may be waiting for this.
            E::sleep(CHECK_INTERVAL / 10).await;
        }
    }

    /// Waits until this member's name has been published to the cluster. etcd serves no requests
    /// until then.
    async fn wait_published(&self) {
        let mut progress = self.replica.machine.progress();
        let is_published = || {
            self.replica
                .machine
                .state()
                .store
                .members()
                .get(&self.replica.id)
                .is_some_and(|info| !info.name.is_empty())
        };
        let published = async { while !is_published() && progress.changed().await.is_ok() {} };
        // If the other members are unreachable, give up and serve the local state.
        let _ = timeout::<E, _>(self.replica.request_timeout, published).await;
    }
}

#[tonic::async_trait]
impl<E: Env> cluster_server::Cluster for Members<E> {
    async fn member_add(
        &self,
        request: Request<MemberAddRequest>,
    ) -> Result<Response<MemberAddResponse>, Status> {
        let MemberAddRequest {
            peer_ur_ls,
            is_learner,
        } = request.into_inner();
        let id = self
            .change(Change::Add(Add {
                id: 0,
                peer_urls: peer_ur_ls,
                learner: is_learner,
            }))
            .await?;
        let members = self.list();
        let member = members.iter().find(|m| m.id == id).cloned();
        Ok(Response::new(MemberAddResponse {
            header: self.header(),
            member,
            members,
        }))
    }

    async fn member_remove(
        &self,
        request: Request<MemberRemoveRequest>,
    ) -> Result<Response<MemberRemoveResponse>, Status> {
        let id = self.change(Change::Remove(request.into_inner().id)).await?;
        let members = self
            .list()
            .into_iter()
            .filter(|member| member.id != id)
            .collect();
        Ok(Response::new(MemberRemoveResponse {
            header: self.header(),
            members,
        }))
    }

    async fn member_update(
        &self,
        request: Request<MemberUpdateRequest>,
    ) -> Result<Response<MemberUpdateResponse>, Status> {
        let MemberUpdateRequest { id, peer_ur_ls } = request.into_inner();
        self.change(Change::Update(Update {
            id,
            peer_urls: peer_ur_ls,
        }))
        .await?;
        Ok(Response::new(MemberUpdateResponse {
            header: self.header(),
            members: self.list(),
        }))
    }

    async fn member_list(
        &self,
        request: Request<MemberListRequest>,
    ) -> Result<Response<MemberListResponse>, Status> {
        if request.into_inner().linearizable && !E::bug(Bug::MemberListLocal) {
            self.replica.read_barrier().await?;
        }
        if self.replica.has_name {
            self.wait_published().await;
        }
        Ok(Response::new(MemberListResponse {
            header: self.header(),
            members: self.list(),
        }))
    }

    async fn member_promote(
        &self,
        request: Request<MemberPromoteRequest>,
    ) -> Result<Response<MemberPromoteResponse>, Status> {
        self.change(Change::Promote(request.into_inner().id))
            .await?;
        Ok(Response::new(MemberPromoteResponse {
            header: self.header(),
            members: self.list(),
        }))
    }
}
