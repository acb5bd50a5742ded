//! etcd's Watch service, which streams the changes to a key range from any uncompacted revision.
//!
//! ```text
//!   apply ──► progress notification ──► each stream reads the changes after its own revision
//! ```
//!
//! Events are not buffered. A stream remembers the last revision that it sent, and reads further
//! changes from the store when the client accepts more, so a slow client costs no memory. If that
//! revision is compacted, the stream's watches are cancelled with the compaction revision. A watch
//! whose keys move to another Raft group is cancelled too, and the client resumes it without losing
//! events.
//!
//! As in etcd, the watches of a stream that have caught up (*synced* watches) advance together. An
//! *unsynced* watch first catches up on past events separately. Responses contain whole revisions,
//! unless the client accepts fragments. All events up to the revision in a response's header have
//! been sent.

mod batch;
mod event_loop;
mod merged;
mod planted;
mod requests;
mod responses;
mod state;
mod watcher;

use super::{Shards, replica::Replica, require_leader};
use crate::pb::{
    etcdserverpb::{WatchRequest, WatchResponse, watch_request::RequestUnion, watch_server},
    internal::SlotMark,
};
use futures_util::{Stream, TryStreamExt as _, stream};
use merged::MergedStream;
use squall_env::{Env, timeout};
use state::StreamState;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    pin::Pin,
    sync::{Arc, atomic::AtomicUsize},
    time::Duration,
};
use tonic::{Request, Response, Status, Streaming};
use watcher::WatchIndex;

/// The default interval between progress notifications for an idle watch, as in etcd.
pub(crate) const PROGRESS_INTERVAL: Duration = Duration::from_secs(600);

/// The maximum number of requests on one watch stream that can wait for a read barrier
/// concurrently.
const CONCURRENT_REQUESTS_MAX: usize = 64;

/// The Watch service of one node. Clones share the same state.
pub(crate) struct WatchService<E: Env> {
    pub(crate) shards: Shards<E>,
    /// The number of open watches on this node.
    pub(crate) open: Arc<AtomicUsize>,
    /// The interval between progress notifications for idle watches that request them.
    pub(crate) progress_interval: Duration,
}

impl<E: Env> Clone for WatchService<E> {
    fn clone(&self) -> Self {
        WatchService {
            shards: self.shards.clone(),
            open: self.open.clone(),
            progress_interval: self.progress_interval,
        }
    }
}

/// A client's watch request, with its routing information.
struct RoutedRequest {
    request: WatchRequest,
    /// For a request that creates a watch: the hash slot of its keys, and the slot's expected epoch
    /// (a counter that increases whenever the slot moves to another Raft group).
    mark: Option<SlotMark>,
}

impl RoutedRequest {
    /// Returns whether the request creates a watch that starts at the current revision.
    fn begins_now(&self) -> bool {
        matches!(
            &self.request.request_union,
            Some(RequestUnion::CreateRequest(create)) if create.start_revision == 0
        )
    }
}

/// The requests of one watch stream.
type RequestStream = Pin<Box<dyn Stream<Item = Result<RoutedRequest, Status>> + Send>>;
type ResponseStream = Pin<Box<dyn Stream<Item = Result<WatchResponse, Status>> + Send>>;

impl<E: Env> WatchService<E> {
    /// Serves one stream of watch requests from `replica`, and returns the stream of responses. All
    /// watched keys must belong to that replica's Raft group.
    fn responses(&self, replica: Replica<E>, requests: RequestStream) -> ResponseStream {
        let barrier_replica = replica.clone();
        let requests = requests.map_ok(move |request| {
            let replica = barrier_replica.clone();
            async move {
                // A watch from "now" must not report writes that were already acknowledged, but a
                // follower or a new leader may not have applied them yet. A member without a leader
                // skips the barrier and still accepts the watch.
                if request.begins_now()
                    && (replica.is_new_leader() || replica.reported_leader().is_some())
                {
                    let _ =
                        timeout::<E, _>(replica.election_timeout / 4, replica.read_barrier()).await;
                }
                Ok(request)
            }
        });
        let requests = requests.try_buffered(CONCURRENT_REQUESTS_MAX);
        let progress = replica.machine.progress();
        let (revision, slots) = {
            let state = replica.machine.state();
            (state.store.revision(), state.store.slot_changes())
        };
        let watch_stream = StreamState::<E> {
            replica,
            slot_changes: slots,
            open: self.open.clone(),
            requests: Some(Box::pin(requests)),
            progress,
            watches: BTreeMap::new(),
            index: WatchIndex::default(),
            unsynced: BTreeSet::new(),
            sent_revision: revision,
            next_id: 0,
            progress_requests: None,
            progress_watches: 0,
            next_progress_at: E::now() + self.progress_interval,
            progress_interval: self.progress_interval,
            responses: VecDeque::new(),
        };
        Box::pin(stream::unfold(
            watch_stream,
            |mut watch_stream| async move {
                watch_stream
                    .next()
                    .await
                    .map(|response| (response, watch_stream))
            },
        ))
    }
}

#[tonic::async_trait]
impl<E: Env> watch_server::Watch for WatchService<E> {
    type WatchStream = ResponseStream;

    async fn watch(
        &self,
        request: Request<Streaming<WatchRequest>>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        let requires_leader = require_leader::is_requested(request.metadata());
        let requests = request.into_inner();
        let responses: ResponseStream = match self.shards.only() {
            Some(replica) => self.responses(
                replica.clone(),
                Box::pin(requests.map_ok(|request| RoutedRequest {
                    request,
                    mark: None,
                })),
            ),
            None => {
                let merged = MergedStream::new(self.clone(), requests);
                Box::pin(stream::unfold(merged, |mut merged| async move {
                    merged.next().await.map(|response| (response, merged))
                }))
            }
        };
        Ok(Response::new(if requires_leader {
            require_leader::end_when_leaderless(responses, self.shards.first().clone())
        } else {
            responses
        }))
    }
}
