//! Replication to one peer: a pipelined stream of appends.

use super::{
    convert::append_reply_from,
    runtime::as_of,
    told::Told,
    types::Types,
    wire::{Again, Wire, failed, open_wire},
};
use crate::{
    Bug,
    pb::raft::{self as pb, raft_client::RaftClient},
};
use futures_util::{Stream, StreamExt};
use openraft::{
    EntryPayload,
    errors::RPCError,
    raft::{AppendEntriesRequest, StreamAppendResult},
};
use squall_env::{Env, LocalInstant};
use squall_rpc::Channel;
use std::{
    collections::VecDeque,
    future::{Future, poll_fn},
    pin::Pin,
    task::{Context, Poll, ready},
    time::Duration,
};
use tokio::sync::mpsc;
use tonic::Status;

/// One replication stream.
///
/// It owns openraft's `input` and polls it in its own `next`, so that dropping the stream drops the
/// input at once: a transport task that still held it would take requests meant for the next stream.
/// It awaits the first request before it dials, since openraft's backoff is slept inside `input`.
pub(super) struct Pipeline<E: Env, S> {
    pub(super) client: RaftClient<Channel<E>>,
    pub(super) again: Again<E>,
    pub(super) patience: Duration,
    pub(super) depth: usize,
    /// `None` once it ended.
    pub(super) input: Option<S>,
    pub(super) wire: Option<Wire>,
    /// When each unanswered request was sent.
    pub(super) sent_at: VecDeque<LocalInstant>,
    /// A request that tells how far the log is committed, and nothing else: until when it waits for entries that tell it, too.
    pub(super) held: Option<(AppendEntriesRequest<Types<E>>, LocalInstant)>,
    /// Whether the peer wants to know that at once, by its last answer.
    pub(super) awaited: bool,
    /// Whether the last request had new members.
    pub(super) of_members: bool,
    /// What is held goes after this time.
    pub(super) told_within: Duration,
    pub(super) told: Told,
    pub(super) timer: Option<(LocalInstant, E::Sleep)>,
    pub(super) over: bool,
}

enum Step<E: Env> {
    Request(Option<AppendEntriesRequest<Types<E>>>),
    Reply(Result<Option<pb::AppendReply>, Status>),
    /// What was held has waited long enough.
    Held,
    TooLong,
}

impl<E: Env, S> Pipeline<E, S>
where
    S: Stream<Item = AppendEntriesRequest<Types<E>>> + Unpin,
{
    /// The next answer; `None` once nothing more comes.
    pub(super) async fn next(
        &mut self,
    ) -> Option<Result<StreamAppendResult<Types<E>>, RPCError<Types<E>>>> {
        if self.over {
            return None;
        }
        if self.wire.is_none() {
            let first = self.input.as_mut()?.next().await?;
            if let Err(error) = self.open(self.told.append::<E>(&first)).await {
                self.over = true;
                return Some(Err(error));
            }
        }
        loop {
            match self.step().await {
                Step::Request(Some(request)) if self.may_wait(&request) => {
                    let until = self
                        .held
                        .take()
                        .map_or_else(|| E::now() + self.told_within, |(_, until)| until);
                    self.held = Some((request, until));
                }
                Step::Request(Some(request)) => {
                    // It tells what the held one does.
                    self.held = None;
                    if let Err(error) = self.send(&request).await {
                        return Some(Err(error));
                    }
                }
                Step::Held => {
                    if let Err(error) = self.send_held().await {
                        return Some(Err(error));
                    }
                }
                Step::Request(None) => {
                    if let Err(error) = self.send_held().await {
                        return Some(Err(error));
                    }
                    self.input = None;
                    // The server sees the end of the stream, answers what is left, and ends its own.
                    if let Some(wire) = &mut self.wire {
                        wire.requests = mpsc::channel(1).0;
                    }
                }
                Step::Reply(Ok(Some(reply))) => {
                    self.sent_at.pop_front();
                    self.awaited = reply.awaited;
                    if let Some((_, until)) = self.held.as_mut().filter(|_| reply.awaited) {
                        *until = E::now();
                    }
                    let result = append_reply_from::<E>(&reply).map_err(failed::<E>);
                    self.over = !matches!(result, Ok(Ok(_)));
                    return Some(result);
                }
                Step::Reply(Ok(None)) => {
                    self.over = true;
                    let unanswered = !self.sent_at.is_empty();
                    return unanswered.then(|| {
                        Err(failed::<E>(Status::unavailable(
                            "the stream ended without an answer",
                        )))
                    });
                }
                Step::Reply(Err(status)) => {
                    self.over = true;
                    return Some(Err(failed::<E>(status)));
                }
                Step::TooLong => {
                    self.over = true;
                    return Some(Err(failed::<E>(Status::deadline_exceeded(
                        "an append was not answered in time",
                    ))));
                }
            }
        }
    }

    /// Whether nobody misses this request for a while. Whoever is no member any more is to hear of it.
    fn may_wait(&self, request: &AppendEntriesRequest<Types<E>>) -> bool {
        request.entries.is_empty() && !self.awaited && !self.of_members
    }

    async fn send_held(&mut self) -> Result<(), RPCError<Types<E>>> {
        match self.held.take() {
            Some((request, _)) => self.send(&request).await,
            None => Ok(()),
        }
    }

    async fn send(
        &mut self,
        request: &AppendEntriesRequest<Types<E>>,
    ) -> Result<(), RPCError<Types<E>>> {
        self.sent_at.push_back(E::now());
        self.of_members = request
            .entries
            .iter()
            .any(|entry| matches!(entry.payload, EntryPayload::Membership(_)));
        let wire = self
            .wire
            .as_ref()
            .expect("a pipeline that sends has its wire");
        self.again
            .append(|| self.told.append::<E>(request), self.patience);
        // The channel holds a whole pipeline, so this waits for nobody.
        let sent = wire.requests.send(self.told.append::<E>(request)).await;
        self.over = sent.is_err();
        sent.map_err(|_| failed::<E>(Status::unavailable("the stream ended")))
    }

    async fn open(&mut self, first: pb::AppendRequest) -> Result<(), RPCError<Types<E>>> {
        self.sent_at.push_back(E::now());
        self.wire = Some(open_wire::<E>(&mut self.client, first, self.patience).await?);
        Ok(())
    }

    /// Whatever comes first: an answer, another request while the pipeline has room, or that somebody has waited long enough.
    async fn step(&mut self) -> Step<E> {
        poll_fn(|cx| {
            let wire = self
                .wire
                .as_mut()
                .expect("a pipeline that steps has its wire");
            if let Poll::Ready(reply) = wire.replies.poll_next_unpin(cx) {
                return Poll::Ready(Step::Reply(reply.transpose()));
            }
            // openraft notes when it made a request, and takes the answer to an earlier one that ends at the same entry for a sign of life
            // since then: with that, a leader that is none any more answers reads (docs/findings; mended in its 0.10.2). So it is told
            // the time of the oldest request that is not answered.
            let unanswered = self
                .sent_at
                .front()
                .copied()
                .filter(|_| !E::bug(Bug::StaleContact));
            if self.sent_at.len() < self.depth
                && let Some(input) = &mut self.input
                && let Poll::Ready(request) = as_of(unanswered, || input.poll_next_unpin(cx))
            {
                return Poll::Ready(Step::Request(request));
            }
            let too_long = self.sent_at.front().map(|sent| *sent + self.patience);
            let held = self.held.as_ref().map(|(_, until)| *until);
            let Some(first) = too_long.into_iter().chain(held).min() else {
                return Poll::Pending;
            };
            self.reached(first, cx).map(|()| {
                if held == Some(first) {
                    Step::Held
                } else {
                    Step::TooLong
                }
            })
        })
        .await
    }

    /// Whether this moment has come. Most that are waited for never do: one timer is for many of them, and set again where it was early.
    fn reached(&mut self, moment: LocalInstant, cx: &mut Context<'_>) -> Poll<()> {
        loop {
            let (at, timer) = match &mut self.timer {
                Some(timer) if timer.0 <= moment => timer,
                timer => timer.insert((moment, E::sleep_until(moment))),
            };
            ready!(Pin::new(timer).poll(cx));
            let was_early = *at < moment;
            self.timer = None;
            if !was_early {
                return Poll::Ready(());
            }
        }
    }
}
