//! etcd's watches: what changes in a range of keys, from any revision that is not compacted away.
//!
//! ```text
//!   applied ──► "more was applied" ──► each stream pulls what is new since its own revision
//! ```
//!
//! Nothing is queued for a watch: it remembers up to which revision it was told, and reads on from
//! there when its client takes more. So a slow client costs a position, not a buffer; when the position
//! is compacted away, its watches are cancelled with the compaction's revision. One whose keys move to another Raft group is cancelled with
//! that reason: its client watches again from there on, and what it was not told yet comes then.
//!
//! Watches that were told as much as the others of their stream go together, at its `told`; one that
//! reads history catches up on its own first. Answers are whole revisions, unless a client asks for
//! fragments. A header's revision says how far the stream has come: everything up to there was told.

mod batch;
mod merged;
mod one;
mod requests;
mod tell;
mod turns;
mod watching;

use super::{Shards, replica::Replica, require_leader};
use crate::pb::{
    etcdserverpb::{WatchRequest, WatchResponse, watch_request::RequestUnion, watch_server},
    internal::SlotMark,
};
use futures_util::{Stream, TryStreamExt as _, stream};
use merged::Merged;
use one::Index;
use squall_env::{Env, timeout};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    pin::Pin,
    sync::{Arc, atomic::AtomicUsize},
    time::Duration,
};
use tonic::{Request, Response, Status, Streaming};
use watching::Watching;

/// How often a silent watch that asked for it is told how far it is (as etcd).
pub(crate) const PROGRESS_EVERY: Duration = Duration::from_secs(600);

/// How many requests of one stream are looked at side by side.
const BEGINNING: usize = 64;

/// The Watch service of one node. Clones are the same one.
pub(crate) struct WatchService<E: Env> {
    pub(crate) shards: Shards<E>,
    /// How many watches there are.
    pub(crate) open: Arc<AtomicUsize>,
    /// How often a watch that was told nothing is told how far it is, if its client wishes.
    pub(crate) progress_every: Duration,
}

impl<E: Env> Clone for WatchService<E> {
    fn clone(&self) -> Self {
        WatchService {
            shards: self.shards.clone(),
            open: self.open.clone(),
            progress_every: self.progress_every,
        }
    }
}

/// What a client asks of its stream.
struct Asked {
    request: WatchRequest,
    /// The slot of a new watch, in the epoch in which this group is to have it.
    mark: Option<SlotMark>,
}

impl Asked {
    /// Whether it is a watch of what comes from now on.
    fn begins_now(&self) -> bool {
        matches!(&self.request.request_union, Some(RequestUnion::CreateRequest(create)) if create.start_revision == 0)
    }
}

/// What a client asks of its stream, and what it is told.
type Requests = Pin<Box<dyn Stream<Item = Result<Asked, Status>> + Send>>;
type Answers = Pin<Box<dyn Stream<Item = Result<WatchResponse, Status>> + Send>>;

impl<E: Env> WatchService<E> {
    /// The answers to requests that are all about keys of one group.
    fn answers(&self, replica: Replica<E>, requests: Requests) -> Answers {
        let there = replica.clone();
        let requests = requests.map_ok(move |asked| {
            let replica = there.clone();
            async move {
                // What was acknowledged before does not come from now on: a follower may not have heard of it yet, nor a new leader applied it.
                // A member that hears nobody takes watches, too, and need not find out first.
                if asked.begins_now()
                    && (replica.is_new_leader() || replica.served_leader().is_some())
                {
                    let _ = timeout::<E, _>(replica.leaderless / 4, replica.read_barrier()).await;
                }
                Ok(asked)
            }
        });
        let requests = requests.try_buffered(BEGINNING);
        let progress = replica.machine.progress();
        let (told, slots) = {
            let applying = replica.machine.applying();
            (applying.store.revision(), applying.store.slot_changes())
        };
        let watching = Watching::<E> {
            replica,
            slots,
            open: self.open.clone(),
            requests: Some(Box::pin(requests)),
            progress,
            watches: BTreeMap::new(),
            index: Index::default(),
            behind: BTreeSet::new(),
            told,
            next_id: 0,
            how_far: None,
            progressive: 0,
            tell_at: E::now() + self.progress_every,
            progress_every: self.progress_every,
            answers: VecDeque::new(),
        };
        Box::pin(stream::unfold(watching, |mut watching| async move {
            watching.next().await.map(|answer| (answer, watching))
        }))
    }
}

#[tonic::async_trait]
impl<E: Env> watch_server::Watch for WatchService<E> {
    type WatchStream = Answers;

    async fn watch(
        &self,
        request: Request<Streaming<WatchRequest>>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        let requires_leader = require_leader::asks(request.metadata());
        let requests = request.into_inner();
        let answers: Answers = match self.shards.only() {
            Some(replica) => self.answers(
                replica.clone(),
                Box::pin(requests.map_ok(|request| Asked {
                    request,
                    mark: None,
                })),
            ),
            None => {
                let merged = Merged::new(self.clone(), requests);
                Box::pin(stream::unfold(merged, |mut merged| async move {
                    merged.next().await.map(|answer| (answer, merged))
                }))
            }
        };
        Ok(Response::new(match requires_leader {
            true => require_leader::while_led(answers, self.shards.first().clone()),
            false => answers,
        }))
    }
}
