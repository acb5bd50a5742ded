//! What a node's Raft groups ask of one peer again and again: heartbeats, and whether it still follows. One stream has all of it, and what is
//! asked at one moment is one message.
//!
//! ```text
//!   group 1 ──┐                                           ┌── group 1
//!   group 2 ──┼── [beat 7 of 1, beat 8 of 2, ...] ──────→ ┼── group 2
//!   group 3 ──┘ ←────── [answer 8, answer 7, ...] ─────── └── group 3
//! ```

use crate::{
    exchange::{Exchange, Questions},
    member::{ByGroup, request},
    pb::raft::{self as pb, append_reply::Outcome, raft_client::RaftClient, raft_server},
};
use futures_util::{FutureExt, Stream, StreamExt, stream};
use squall_env::Env;
use squall_rpc::Channel;
use std::{
    future::{poll_fn, ready},
    pin::Pin,
    task::Poll,
    time::Duration,
};
use tonic::{Request, Status, Streaming};

/// How many times whatever else is to run may run before a message is sent without more.
const TURNS: usize = 4;

/// One group has nothing to wait for.
fn turns(groups: u64) -> usize {
    if groups > 1 { TURNS } else { 0 }
}

/// What a member reports about itself in response to a beat without an append.
pub(super) trait Promises {
    /// The highest term in which it has voted.
    fn promised(&self) -> u64;
    /// Whether it cannot reserve more space for its log.
    fn is_disk_full(&self) -> bool;
}

/// How many heartbeats of one peer are answered at a time.
const AT_ONCE: usize = 64;

/// The way of heartbeats to one peer. The groups of a node share it.
pub(super) struct Beats<E: Env> {
    client: RaftClient<Channel<E>>,
    asking: Exchange<pb::Beat, pb::AppendReply>,
    turns: usize,
    /// How long the peer may take to accept the stream.
    open_timeout: Duration,
}

impl<E: Env> Beats<E> {
    pub(super) fn new(channel: Channel<E>, groups: u64, open_timeout: Duration) -> Self {
        Beats {
            client: RaftClient::new(channel),
            asking: Exchange::default(),
            turns: turns(groups),
            open_timeout,
        }
    }

    /// Sends a heartbeat of this group and waits for the response. The caller must apply a deadline.
    pub(super) async fn beat(
        &self,
        group: u64,
        append: pb::AppendRequest,
    ) -> Result<pb::AppendReply, Status> {
        self.ask(pb::Beat {
            group,
            append: Some(append),
            ..Default::default()
        })
        .await
    }

    /// Returns whether the peer has space for this group's log. The caller must apply a deadline.
    pub(super) async fn has_space(&self, group: u64) -> Result<bool, Status> {
        Ok(!self
            .ask(pb::Beat {
                group,
                ..Default::default()
            })
            .await?
            .disk_full)
    }

    /// Whether the peer has promised its vote for no higher term than this one. Whoever asks has a deadline.
    pub(super) async fn follows(&self, group: u64, term: u64) -> Result<bool, Status> {
        let reply = self
            .ask(pb::Beat {
                group,
                term,
                ..Default::default()
            })
            .await?;
        Ok(reply.outcome() == Outcome::Success)
    }

    async fn ask(&self, beat: pb::Beat) -> Result<pb::AppendReply, Status> {
        self.asking
            .ask(beat, |beats| {
                drop(E::spawn(converse(
                    self.client.clone(),
                    self.asking.clone(),
                    beats,
                    self.turns,
                    self.open_timeout,
                )))
            })
            .await
    }
}

/// Beats over one stream, until it ends.
async fn converse<E: Env>(
    mut client: RaftClient<Channel<E>>,
    asking: Exchange<pb::Beat, pb::AppendReply>,
    beats: Questions<pb::Beat, pb::AppendReply>,
    turns: usize,
    open_timeout: Duration,
) {
    let beats = beats.map(|(number, beat)| pb::Beat { number, ..beat });
    let why = match client
        .beat(request(
            together(beats, turns, |beats| pb::Beats { beats }),
            open_timeout,
        ))
        .await
    {
        Err(refused) => refused,
        Ok(replies) => {
            let mut replies = replies.into_inner();
            while let Ok(Some(pb::BeatReplies { replies })) = replies.message().await {
                for pb::BeatReply { number, reply } in replies {
                    asking.answered(
                        number,
                        reply.ok_or_else(|| Status::internal("an answer without one")),
                    );
                }
            }
            Status::unavailable("the heartbeats' stream ended")
        }
    };
    asking.ended(&why);
}

/// Answers the heartbeats of a peer, whichever group they are of. A heartbeat that cannot be answered is not.
pub(super) fn answer<S: raft_server::Raft + Promises>(
    groups: ByGroup<S>,
    beats: Streaming<pb::Beats>,
) -> impl Stream<Item = Result<pb::BeatReplies, Status>> + Send {
    let turns = turns(groups.count());
    let beats = beats
        .take_while(|beats| ready(beats.is_ok()))
        .flat_map(|beats| stream::iter(beats.map_or(vec![], |beats| beats.beats)));
    let answers = beats.map(move |beat| {
        let groups = groups.clone();
        async move {
            let group = groups.number(beat.group)?;
            let reply = match beat.append {
                Some(append) => group
                    .append_once(Request::new(append))
                    .await
                    .ok()?
                    .into_inner(),
                None => {
                    let outcome = if group.promised() <= beat.term {
                        Outcome::Success
                    } else {
                        Outcome::HigherVote
                    };
                    pb::AppendReply {
                        outcome: outcome.into(),
                        disk_full: group.is_disk_full(),
                        ..Default::default()
                    }
                }
            };
            Some(pb::BeatReply {
                number: beat.number,
                reply: Some(reply),
            })
        }
    });
    together(
        Box::pin(answers.buffer_unordered(AT_ONCE).filter_map(ready)),
        turns,
        |replies| Ok(pb::BeatReplies { replies }),
    )
}

/// What comes at one moment, as one message.
fn together<S, M>(
    from: S,
    turns: usize,
    message: fn(Vec<S::Item>) -> M,
) -> impl Stream<Item = M> + Send
where
    S: Stream<Item: Send> + Unpin + Send,
    M: Send,
{
    stream::unfold(from, move |mut from| async move {
        let mut all = vec![from.next().await?];
        for _ in 0..turns {
            give_way().await;
            while let Some(Some(more)) = from.next().now_or_never() {
                all.push(more);
            }
        }
        Some((message(all), from))
    })
}

/// Lets whatever else can run do so.
async fn give_way() {
    let mut gave = false;
    let turn = poll_fn(|cx| {
        if std::mem::replace(&mut gave, true) {
            return Poll::Ready(());
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    });
    turn.await;
}

/// As the service has it.
pub(super) type Answers = Pin<Box<dyn Stream<Item = Result<pb::BeatReplies, Status>> + Send>>;
