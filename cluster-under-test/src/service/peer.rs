//! The Peer service, which handles requests that other members forward to the leader.

use super::{Lessor, Members, lease::planted, replica::Replica};
use crate::{
    bug::Bug,
    member::{ByGroup, by_group},
    pb::peer::{
        Answer, ChangeMembersReply, ChangeMembersRequest, HandOverReply, HandOverRequest,
        LeaseLeftReply, LeaseLeftRequest, LeaseRenewReply, LeaseRenewRequest, MembersReply,
        MembersRequest, Question, peer_server,
    },
};
use futures_util::Stream;
use squall_env::Env;
use std::pin::Pin;
use tonic::{Request, Response, Status, Streaming};

/// The response stream for forwarded proposals and read index requests.
type ResponseStream = Pin<Box<dyn Stream<Item = Result<Answer, Status>> + Send>>;

/// The Peer service of one node.
pub(crate) struct PeerService<E: Env> {
    pub(crate) replica: Replica<E>,
    pub(crate) lessor: Lessor<E>,
    pub(crate) members: Members<E>,
}

#[tonic::async_trait]
impl<E: Env> peer_server::Peer for PeerService<E> {
    type AskStream = ResponseStream;

    async fn ask(
        &self,
        request: Request<Streaming<Question>>,
    ) -> Result<Response<ResponseStream>, Status> {
        let responses = self.replica.clone().responses(request.into_inner());
        let mut response = Response::<ResponseStream>::new(Box::pin(responses));
        response.extensions_mut().insert(self.replica.pacing());
        Ok(response)
    }

    async fn lease_renew(
        &self,
        request: Request<LeaseRenewRequest>,
    ) -> Result<Response<LeaseRenewReply>, Status> {
        if E::bug(Bug::OneClockRulesAllLocks) {
            planted::expire_by_peer_clock(&self.lessor, request.metadata());
        }
        let ttl = self
            .lessor
            .renew_as_leader(request.into_inner().id)
            .await
            .map_err(|error| error.into_status())?;
        Ok(Response::new(LeaseRenewReply { ttl }))
    }

    async fn lease_left(
        &self,
        request: Request<LeaseLeftRequest>,
    ) -> Result<Response<LeaseLeftReply>, Status> {
        Ok(Response::new(
            self.lessor
                .remaining_as_leader(request.into_inner().id)
                .await
                .map_err(|error| error.into_status())?,
        ))
    }

    async fn change_members(
        &self,
        request: Request<ChangeMembersRequest>,
    ) -> Result<Response<ChangeMembersReply>, Status> {
        let change = request
            .into_inner()
            .change
            .ok_or_else(|| Status::invalid_argument("the membership change is empty"))?;
        Ok(Response::new(
            self.members
                .change_as_leader(&change)
                .await
                .map_err(|error| error.into_status())?,
        ))
    }

    async fn hand_over(
        &self,
        request: Request<HandOverRequest>,
    ) -> Result<Response<HandOverReply>, Status> {
        self.replica.hand_over(request.into_inner().to).await?;
        Ok(Response::new(HandOverReply {}))
    }

    async fn members(
        &self,
        request: Request<MembersRequest>,
    ) -> Result<Response<MembersReply>, Status> {
        if request.into_inner().confirmed {
            self.replica.read_barrier().await?;
        }
        let voters = self
            .replica
            .machine
            .state()
            .membership
            .voter_ids()
            .collect();
        let replicated = self.replica.replicated();
        let (leads, replicated) = (replicated.is_some(), replicated.unwrap_or_default());
        let (cluster_id, members) = (self.replica.cluster_id, self.members.list());
        Ok(Response::new(MembersReply {
            cluster_id,
            members,
            voters,
            leads,
            replicated,
        }))
    }
}

impl<E: Env> peer_server::Peer for ByGroup<PeerService<E>> {
    type AskStream = ResponseStream;

    by_group! {
        ask(Streaming<Question>) -> ResponseStream;
        lease_renew(LeaseRenewRequest) -> LeaseRenewReply;
        lease_left(LeaseLeftRequest) -> LeaseLeftReply;
        change_members(ChangeMembersRequest) -> ChangeMembersReply;
        members(MembersRequest) -> MembersReply;
        hand_over(HandOverRequest) -> HandOverReply;
    }
}
