//! etcd's Election service. The candidate at the head of a wait queue is the leader.

use super::{
    Shards,
    shards::Route,
    wait_queue::{Ticket, WaitQueues, head, prefix, prefix_end},
};
use crate::bug::Bug;
use crate::{
    pb::{
        KeyValue,
        v3electionpb::{
            CampaignRequest, CampaignResponse, LeaderKey, LeaderRequest, LeaderResponse,
            ProclaimRequest, ProclaimResponse, ResignRequest, ResignResponse, election_server,
        },
    },
    raft::Progress,
    slot::Slot,
};
use bytes::Bytes;
use futures_util::{Stream, stream};
use squall_env::Env;
use std::{collections::VecDeque, ops::ControlFlow, pin::Pin, time::Duration};
use tonic::{Request, Response, Status};

/// The Election service of one node. As in etcd, its errors have the code `Unknown`.
pub(crate) struct ElectionService<E: Env> {
    pub(crate) queues: WaitQueues<E>,
}

fn ticket_from(leader: Option<LeaderKey>) -> Result<Ticket, Status> {
    let leader = leader.ok_or_else(|| Status::unknown(r#""leader" field must be provided"#))?;
    Ok(Ticket {
        key: leader.key,
        revision: leader.rev,
        lease: leader.lease,
        header: None,
        acquired: None,
    })
}

#[tonic::async_trait]
impl<E: Env> election_server::Election for ElectionService<E> {
    async fn campaign(
        &self,
        request: Request<CampaignRequest>,
    ) -> Result<Response<CampaignResponse>, Status> {
        let CampaignRequest { name, lease, value } = request.into_inner();
        let Ticket {
            key,
            revision,
            lease,
            header,
            ..
        } = self
            .queues
            .acquire(name.clone(), lease, Some(value))
            .await?;
        Ok(Response::new(CampaignResponse {
            header,
            leader: Some(LeaderKey {
                name,
                key,
                rev: revision,
                lease,
            }),
        }))
    }

    async fn proclaim(
        &self,
        request: Request<ProclaimRequest>,
    ) -> Result<Response<ProclaimResponse>, Status> {
        let ProclaimRequest { leader, value } = request.into_inner();
        match self.queues.proclaim(&ticket_from(leader)?, value).await? {
            // The header has the revision of the proclamation.
            Some(header) => Ok(Response::new(ProclaimResponse {
                header: Some(header),
            })),
            None => Err(Status::unknown("election: not leader")),
        }
    }

    async fn leader(
        &self,
        request: Request<LeaderRequest>,
    ) -> Result<Response<LeaderResponse>, Status> {
        let prefix = prefix(&request.into_inner().name);
        let (slot, end) = (self.queues.slot(&prefix)?, prefix_end(&prefix));
        let (prefix, end) = (&prefix, &end);
        let read_leader = |route: Route<E>| async move {
            route.replica.read_barrier().await?;
            let state = route.replica.machine.state();
            route.check(&state.store)?;
            let revision = state.store.revision();
            let (key, version) = head(&state.store, prefix, end, revision)
                .ok_or_else(|| Status::unknown("election: no leader"))?;
            let header = route.replica.header(revision, state.term());
            Ok(LeaderResponse {
                header,
                kv: Some(version.to_kv(key, false)),
            })
        };
        self.queues.lessor.shards.routed(slot, read_leader).await
    }

    type ObserveStream = Pin<Box<dyn Stream<Item = Result<LeaderResponse, Status>> + Send>>;

    async fn observe(
        &self,
        request: Request<LeaderRequest>,
    ) -> Result<Response<Self::ObserveStream>, Status> {
        let prefix = prefix(&request.into_inner().name);
        let (shards, slot) = (
            self.queues.lessor.shards.clone(),
            self.queues.slot(&prefix)?,
        );
        let route = shards.route(slot);
        let progress = route.replica.machine.progress();
        if !E::bug(Bug::ObserveOldLeader) {
            route.replica.read_barrier().await?;
        }
        let (end, proclaimed) = (prefix_end(&prefix), VecDeque::new());
        let observer = LeaderObserver::<E> {
            shards,
            slot,
            route,
            end,
            prefix,
            progress,
            seen: None,
            leader: None,
            pending: proclaimed,
        };
        let responses = stream::unfold(observer, |mut observer| async move {
            Some((observer.next().await, observer))
        });
        Ok(Response::new(Box::pin(responses)))
    }

    async fn resign(
        &self,
        request: Request<ResignRequest>,
    ) -> Result<Response<ResignResponse>, Status> {
        // If the key is gone or was created again, there is nothing to resign, and this succeeds.
        let ticket = ticket_from(request.into_inner().leader)?;
        if E::bug(Bug::ResignAnsweredEarly) {
            return Ok(Response::new(planted::resign_later(&self.queues, ticket)));
        }
        let header = self.queues.resign(&ticket).await?;
        Ok(Response::new(ResignResponse { header }))
    }
}

/// The delay before retrying a failed lookup of the Raft group that holds an election's keys.
const RETRY_INTERVAL: Duration = Duration::from_millis(300);

/// The state of an `Observe` stream, which reports, in order, every new leader of an election and
/// every value that a leader proclaims.
struct LeaderObserver<E: Env> {
    shards: Shards<E>,
    slot: Option<Slot>,
    /// The route to the group that holds the election's keys.
    route: Route<E>,
    prefix: Bytes,
    end: Bytes,
    progress: Progress,
    /// The last store revision that was checked for leader changes, or `None` before the first
    /// check.
    seen: Option<i64>,
    leader: Option<Bytes>,
    pending: VecDeque<KeyValue>,
}

impl<E: Env> LeaderObserver<E> {
    async fn next(&mut self) -> Result<LeaderResponse, Status> {
        loop {
            if let Some(kv) = self.pending.pop_front() {
                return Ok(LeaderResponse {
                    header: self.route.replica.header_now(),
                    kv: Some(kv),
                });
            }
            self.reroute().await;
            if E::bug(Bug::ObservePolls) && self.seen.is_some() {
                planted::poll_leader(self).await;
            } else {
                self.collect_changes();
            }
            if self.pending.is_empty() {
                self.progress
                    .changed()
                    .await
                    .map_err(|_| Status::unavailable("etcdserver: server stopped"))?;
            }
        }
    }

    /// Updates the route if the election's slot has moved to another Raft group. No changes are
    /// missed, because the slot's history moves with it.
    async fn reroute(&mut self) {
        while self
            .route
            .check(&self.route.replica.machine.state().store)
            .is_err()
        {
            if self
                .shards
                .refresh_route(self.slot, self.route.mark)
                .await
                .is_err()
            {
                E::sleep(RETRY_INTERVAL).await;
            }
            self.route = self.shards.route(self.slot);
            self.progress = self.route.replica.machine.progress();
        }
    }

    /// Queues a response for each new leader, and each value that a leader has proclaimed, since
    /// the last call. If those revisions have been compacted, restarts from the current leader.
    fn collect_changes(&mut self) {
        let LeaderObserver {
            prefix,
            end,
            seen,
            leader,
            pending: proclaimed,
            ..
        } = self;
        let state = self.route.replica.machine.state();
        let store = &state.store;
        let now = store.revision();
        let floor = store.compacted_for(prefix);
        let at_head = |at: i64| {
            head(store, prefix, end, at.max(floor)).map(|(key, version)| version.to_kv(key, false))
        };
        let mut updates: Vec<KeyValue> = Vec::new();
        let followed = seen.is_some_and(|seen| {
            let visited = state.recent.visit(store, seen + 1, floor, |change| {
                if !change.key.starts_with(prefix) {
                    return ControlFlow::Continue(());
                }
                match (&*leader, &change.version.value) {
                    (Some(leader_key), Some(_)) if leader_key == change.key => {
                        let kv = change.version.to_kv(change.key, false);
                        // Skip a duplicate, in case the key became the head in this same revision.
                        if updates.last() != Some(&kv) {
                            updates.push(kv);
                        }
                    }
                    (Some(leader_key), _) if leader_key != change.key => {}
                    // The first candidate arrived, or the leader left.
                    _ => {
                        let found = at_head(change.version.mod_revision);
                        *leader = found.as_ref().map(|kv| kv.key.clone());
                        updates.extend(found);
                    }
                }
                ControlFlow::Continue(())
            });
            visited.is_ok()
        });
        if !followed {
            updates = at_head(now).into_iter().collect();
            *leader = updates.first().map(|kv| kv.key.clone());
        }
        proclaimed.extend(updates);
        *seen = Some(now);
    }
}

/// The faulty code of the planted bugs in elections.
mod planted {
    use super::{LeaderObserver, Ticket, WaitQueues};
    use crate::pb::v3electionpb::ResignResponse;
    use squall_env::Env;
    use std::time::Duration;

    /// Implements the planted bug `resign-answered-early`: responds now, and resigns 200 ms later.
    pub(super) fn resign_later<E: Env>(queues: &WaitQueues<E>, ticket: Ticket) -> ResignResponse {
        let queues = queues.clone();
        let header = queues.lessor.replica.header_now();
        drop(E::spawn(async move {
            E::sleep(Duration::from_millis(200)).await;
            drop(queues.resign(&ticket).await);
        }));
        ResignResponse { header }
    }

    /// Implements the planted bug `observe-polls`: sleeps, and then reports only the current
    /// leader, if it has changed.
    pub(super) async fn poll_leader<E: Env>(observer: &mut LeaderObserver<E>) {
        observer.seen = None;
        E::sleep(Duration::from_millis(300)).await;
        let last = observer.leader.take();
        observer.collect_changes();
        observer.pending.retain(|kv| last.as_ref() != Some(&kv.key));
    }
}
