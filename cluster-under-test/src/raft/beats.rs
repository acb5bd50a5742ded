//! The shared stream for *beats*: the heartbeats and status probes of all Raft groups to one peer.
//! Beats that are sent at the same time are batched into one message.
//!
//! ```text
//!   group 1 ──┐                                           ┌── group 1
//!   group 2 ──┼── [beat 7 of 1, beat 8 of 2, ...] ──────→ ┼── group 2
//!   group 3 ──┘ ←──────── [reply 8, reply 7, ...] ─────── └── group 3
//! ```

use super::{activity::Activity, bids::ReceivedBids};
use crate::{
    member::{ByGroup, with_deadline},
    multiplexer::{Multiplexer, RequestStream, Silence},
    pb::raft::{self as pb, append_reply::Outcome, raft_client::RaftClient, raft_server},
};
use futures_util::{FutureExt, Stream, StreamExt, stream};
use squall_env::Env;
use squall_rpc::Channel;
use std::{
    future::{poll_fn, ready},
    net::SocketAddr,
    pin::Pin,
    task::Poll,
    time::Duration,
};
use tonic::{Request, Status, Streaming};

/// The number of times to yield to other tasks before sending a batch of heartbeats, so that those
/// tasks can add to the batch.
const BATCH_YIELDS: usize = 4;

/// Returns how many times to yield to other tasks before sending a batch of heartbeats. This is 0
/// on a node with one Raft group, where no other group could add to the batch.
fn batch_yields(groups: u64) -> usize {
    if groups > 1 { BATCH_YIELDS } else { 0 }
}

/// The state that a member reports in response to a status probe, which is a beat that carries no
/// append request.
pub(super) trait PeerStatus {
    /// Returns the highest term in which the member has voted.
    fn vote_term(&self) -> u64;
    /// Returns whether the member cannot reserve more space for its log.
    fn is_disk_full(&self) -> bool;
    /// Returns the member's work on entries and snapshots.
    fn activity(&self) -> &Activity;
    /// Returns whether the member requests the leadership.
    fn wants_leadership(&self) -> bool;
}

/// The maximum number of heartbeats and status probes from one peer that are handled concurrently.
const CONCURRENCY_MAX: usize = 64;

/// The client that sends heartbeats and status probes to one peer. All Raft groups of a node share
/// it.
pub(super) struct BeatClient<E: Env> {
    client: RaftClient<Channel<E>>,
    multiplexer: Multiplexer<pb::Beat, pb::AppendReply>,
    yields: usize,
    /// The time that the peer may take to accept the stream.
    open_timeout: Duration,
    addr: SocketAddr,
    bids: ReceivedBids,
}

impl<E: Env> BeatClient<E> {
    pub(super) fn new(
        channel: Channel<E>,
        groups: u64,
        open_timeout: Duration,
        bids: ReceivedBids,
    ) -> Self {
        BeatClient {
            addr: channel.addr(),
            bids,
            client: RaftClient::new(channel),
            multiplexer: Multiplexer::default(),
            yields: batch_yields(groups),
            open_timeout,
        }
    }

    /// Sends a heartbeat for the Raft group `group` and waits for the response. The caller must
    /// apply a deadline.
    pub(super) async fn beat(
        &self,
        group: u64,
        append: pb::AppendRequest,
    ) -> Result<pb::AppendReply, Status> {
        let beat = pb::Beat {
            group,
            append: Some(append),
            ..Default::default()
        };
        let reply = self.call(beat).await?;
        if reply.wants_leadership {
            self.bids.record(group, self.addr);
        }
        Ok(reply)
    }

    /// Returns whether the peer has disk space for the log of `group`. The caller must apply a
    /// deadline.
    pub(super) async fn has_space(&self, group: u64) -> Result<bool, Status> {
        Ok(!self.status(group).await?.disk_full)
    }

    /// Returns the peer's report on its disk and its work in `group`. The caller must apply a
    /// deadline.
    pub(super) async fn status(&self, group: u64) -> Result<pb::AppendReply, Status> {
        self.call(pb::Beat {
            group,
            ..Default::default()
        })
        .await
    }

    /// Returns whether the peer has not voted in any term after `term`. The caller must apply a
    /// deadline.
    pub(super) async fn confirms_term(&self, group: u64, term: u64) -> Result<bool, Status> {
        let reply = self
            .call(pb::Beat {
                group,
                term,
                ..Default::default()
            })
            .await?;
        Ok(reply.outcome() == Outcome::Success)
    }

    async fn call(&self, beat: pb::Beat) -> Result<pb::AppendReply, Status> {
        // This is about half an election timeout, so a new stream can still prevent an election.
        let silence = Silence::limit::<E>(self.open_timeout / 4);
        self.multiplexer
            .call(beat, silence, |beats, end| {
                let stream = drive_stream(
                    self.client.clone(),
                    self.multiplexer.clone(),
                    beats,
                    self.yields,
                    self.open_timeout,
                );
                drop(E::spawn(end.run::<E>(stream, 4 * self.open_timeout)))
            })
            .await
    }
}

/// Opens a `Beat` stream to the peer. Until the stream ends, sends heartbeats and status probes
/// over it and delivers the replies to their callers. Returns the reason for its end.
async fn drive_stream<E: Env>(
    mut client: RaftClient<Channel<E>>,
    multiplexer: Multiplexer<pb::Beat, pb::AppendReply>,
    beats: RequestStream<pb::Beat, pb::AppendReply>,
    yields: usize,
    open_timeout: Duration,
) -> Status {
    let beats = beats.map(|(number, beat)| pb::Beat { number, ..beat });
    match client
        .beat(with_deadline(
            batched(beats, yields, |beats| pb::Beats { beats }),
            open_timeout,
        ))
        .await
    {
        Err(status) => status,
        Ok(replies) => {
            let mut replies = replies.into_inner();
            while let Ok(Some(pb::BeatReplies { replies })) = replies.message().await {
                for pb::BeatReply { number, reply } in replies {
                    multiplexer.complete(
                        number,
                        reply.ok_or_else(|| Status::internal("empty heartbeat response")),
                    );
                }
            }
            Status::unavailable("the heartbeat stream ended")
        }
    }
}

/// Handles a peer's heartbeats and status probes for all Raft groups. If handling one of them
/// fails, no reply is sent for it.
pub(super) fn serve_beats<S: raft_server::Raft + PeerStatus>(
    groups: ByGroup<S>,
    beats: Streaming<pb::Beats>,
) -> impl Stream<Item = Result<pb::BeatReplies, Status>> + Send {
    let yields = batch_yields(groups.count());
    let beats = beats
        .take_while(|beats| ready(beats.is_ok()))
        .flat_map(|beats| stream::iter(beats.map_or(vec![], |beats| beats.beats)));
    let pending = beats.map(move |beat| {
        let groups = groups.clone();
        async move {
            let group = groups.get(beat.group)?;
            let reply = match beat.append {
                Some(append) => {
                    let reply = group.append_once(Request::new(append)).await.ok()?;
                    pb::AppendReply {
                        wants_leadership: group.wants_leadership(),
                        ..reply.into_inner()
                    }
                }
                None => {
                    let outcome = if group.vote_term() <= beat.term {
                        Outcome::Success
                    } else {
                        Outcome::HigherVote
                    };
                    // Reads confirm a term, and have no use for the report.
                    let report = match beat.term {
                        0 => group.activity().report(group.vote_term()),
                        _ => pb::AppendReply::default(),
                    };
                    pb::AppendReply {
                        outcome: outcome.into(),
                        disk_full: group.is_disk_full(),
                        ..report
                    }
                }
            };
            Some(pb::BeatReply {
                number: beat.number,
                reply: Some(reply),
            })
        }
    });
    batched(
        Box::pin(pending.buffer_unordered(CONCURRENCY_MAX).filter_map(ready)),
        yields,
        |replies| Ok(pb::BeatReplies { replies }),
    )
}

/// Batches the items of the stream `from` into messages. After receiving the first item of a batch,
/// yields to other tasks so that more items can arrive. `yields` is the number of times to yield.
fn batched<S, M>(
    from: S,
    yields: usize,
    message: fn(Vec<S::Item>) -> M,
) -> impl Stream<Item = M> + Send
where
    S: Stream<Item: Send> + Unpin + Send,
    M: Send,
{
    stream::unfold(from, move |mut from| async move {
        let mut all = vec![from.next().await?];
        for _ in 0..yields {
            yield_now().await;
            while let Some(Some(more)) = from.next().now_or_never() {
                all.push(more);
            }
        }
        Some((message(all), from))
    })
}

/// Yields once, so that other ready tasks can run.
async fn yield_now() {
    let mut yielded = false;
    let turn = poll_fn(|cx| {
        if std::mem::replace(&mut yielded, true) {
            return Poll::Ready(());
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    });
    turn.await;
}

/// The response stream of the `Beat` RPC.
pub(super) type BeatReplyStream =
    Pin<Box<dyn Stream<Item = Result<pb::BeatReplies, Status>> + Send>>;
