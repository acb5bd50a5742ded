//! Replication to one peer: a pipelined stream of appends.

use super::{
    announced_commit::AnnouncedCommit,
    convert::append_reply_from_pb,
    runtime::with_now,
    transport::{AppendStream, Duplicator, open_append_stream, rpc_error},
    types::Types,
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
use std::{collections::VecDeque, future::poll_fn, task::Poll, time::Duration};
use tokio::sync::mpsc;
use tonic::Status;

/// One replication stream.
///
/// The pipeline polls openraft's `input` itself, so dropping the pipeline drops the input at once.
/// A transport task that still held the input would take requests meant for the next stream. The
/// pipeline waits for the first request before dialling, because openraft sleeps for its backoff
/// inside `input`.
pub(super) struct Pipeline<E: Env, S> {
    pub(super) client: RaftClient<Channel<E>>,
    pub(super) duplicator: Duplicator<E>,
    pub(super) append_timeout: Duration,
    pub(super) depth: usize,
    /// The requests from openraft, or `None` once they have ended.
    pub(super) input: Option<S>,
    pub(super) stream: Option<AppendStream>,
    /// The send time of each request in flight, oldest first.
    pub(super) sent_at: VecDeque<LocalInstant>,
    /// A deferred request that only updates the commit index, and the time at which to send it. It
    /// is dropped if a request with entries is sent before then.
    pub(super) deferred: Option<(AppendEntriesRequest<Types<E>>, LocalInstant)>,
    /// True if the peer's last response asked the leader to send each new commit index without
    /// delay.
    pub(super) peer_awaits_commit: bool,
    /// True if the last request contained a membership entry.
    pub(super) sent_membership: bool,
    /// The maximum time for which a request that only updates the commit index is delayed.
    pub(super) commit_delay: Duration,
    pub(super) announced_commit: AnnouncedCommit,
    pub(super) timer: Option<(LocalInstant, E::Sleep)>,
    pub(super) finished: bool,
}

enum Step<E: Env> {
    Request(Option<AppendEntriesRequest<Types<E>>>),
    Reply(Result<Option<pb::AppendReply>, Status>),
    /// The delay of a request that only updates the commit index has elapsed, so the request must
    /// be sent now.
    DeferredDue,
    TimedOut,
}

impl<E: Env, S> Pipeline<E, S>
where
    S: Stream<Item = AppendEntriesRequest<Types<E>>> + Unpin,
{
    /// Sends append requests until the peer's next response arrives, and returns that response.
    /// Returns `None` at the end of the stream.
    pub(super) async fn next(
        &mut self,
    ) -> Option<Result<StreamAppendResult<Types<E>>, RPCError<Types<E>>>> {
        if self.finished {
            return None;
        }
        if self.stream.is_none() {
            let first = self.input.as_mut()?.next().await?;
            if let Err(error) = self
                .open(self.announced_commit.encode_append::<E>(&first))
                .await
            {
                self.finished = true;
                return Some(Err(error));
            }
        }
        loop {
            match self.step().await {
                Step::Request(Some(request)) if self.can_defer(&request) => {
                    let until = self
                        .deferred
                        .take()
                        .map_or_else(|| E::now() + self.commit_delay, |(_, until)| until);
                    self.deferred = Some((request, until));
                }
                Step::Request(Some(request)) => {
                    // This request carries the commit index too, so it supersedes the deferred one.
                    self.deferred = None;
                    if let Err(error) = self.send(&request).await {
                        return Some(Err(error));
                    }
                }
                Step::DeferredDue => {
                    if let Err(error) = self.send_deferred().await {
                        return Some(Err(error));
                    }
                }
                Step::Request(None) => {
                    if let Err(error) = self.send_deferred().await {
                        return Some(Err(error));
                    }
                    self.input = None;
                    // Close the request stream. The server responds to the remaining requests and
                    // then closes its side.
                    if let Some(stream) = &mut self.stream {
                        stream.requests = mpsc::channel(1).0;
                    }
                }
                Step::Reply(Ok(Some(reply))) => {
                    self.sent_at.pop_front();
                    self.peer_awaits_commit = reply.awaited;
                    if let Some((_, until)) = self.deferred.as_mut().filter(|_| reply.awaited) {
                        *until = E::now();
                    }
                    let result = append_reply_from_pb::<E>(&reply).map_err(rpc_error::<E>);
                    self.finished = !matches!(result, Ok(Ok(_)));
                    return Some(result);
                }
                Step::Reply(Ok(None)) => {
                    self.finished = true;
                    let outstanding = !self.sent_at.is_empty();
                    return outstanding.then(|| {
                        Err(rpc_error::<E>(Status::unavailable(
                            "the stream ended without a response",
                        )))
                    });
                }
                Step::Reply(Err(status)) => {
                    self.finished = true;
                    return Some(Err(rpc_error::<E>(status)));
                }
                Step::TimedOut => {
                    self.finished = true;
                    return Some(Err(rpc_error::<E>(Status::deadline_exceeded(
                        "the append request timed out",
                    ))));
                }
            }
        }
    }

    /// Returns whether sending `request` may be delayed. The request that commits a membership
    /// change is never delayed, so that a removed member learns of its removal.
    fn can_defer(&self, request: &AppendEntriesRequest<Types<E>>) -> bool {
        request.entries.is_empty() && !self.peer_awaits_commit && !self.sent_membership
    }

    async fn send_deferred(&mut self) -> Result<(), RPCError<Types<E>>> {
        match self.deferred.take() {
            Some((request, _)) => self.send(&request).await,
            None => Ok(()),
        }
    }

    async fn send(
        &mut self,
        request: &AppendEntriesRequest<Types<E>>,
    ) -> Result<(), RPCError<Types<E>>> {
        self.sent_at.push_back(E::now());
        self.sent_membership = request
            .entries
            .iter()
            .any(|entry| matches!(entry.payload, EntryPayload::Membership(_)));
        let stream = self
            .stream
            .as_ref()
            .expect("the stream is opened before `send`");
        self.duplicator.maybe_append(
            || self.announced_commit.encode_append::<E>(request),
            self.append_timeout,
        );
        // The channel has capacity for a full pipeline, so this never blocks.
        let sent = stream
            .requests
            .send(self.announced_commit.encode_append::<E>(request))
            .await;
        self.finished = sent.is_err();
        sent.map_err(|_| rpc_error::<E>(Status::unavailable("the stream ended")))
    }

    async fn open(&mut self, first: pb::AppendRequest) -> Result<(), RPCError<Types<E>>> {
        self.sent_at.push_back(E::now());
        self.stream =
            Some(open_append_stream::<E>(&mut self.client, first, self.append_timeout).await?);
        Ok(())
    }

    /// Waits for the next event: the peer responds, a deadline passes, or openraft provides a new
    /// request. New requests are accepted only while the pipeline is not full.
    async fn step(&mut self) -> Step<E> {
        let stream = self
            .stream
            .as_mut()
            .expect("the stream is opened before `step`");
        let oldest_sent = self.sent_at.front().copied();

        // openraft records when it created each request, and treats the response to an earlier
        // request with the same last entry as contact since that time. A deposed leader could then
        // serve reads (see docs/findings; fixed in openraft 0.10.2). So make openraft record the
        // send time of the oldest request in flight instead.
        let backdated = oldest_sent.filter(|_| !E::bug(Bug::StaleContact));
        let next_request = poll_fn(|cx| match &mut self.input {
            Some(input) => with_now(backdated, || input.poll_next_unpin(cx)),
            None => Poll::Pending,
        });

        let timeout_at = oldest_sent.map(|sent| sent + self.append_timeout);
        let deferred_until = self.deferred.as_ref().map(|(_, until)| *until);
        let deadline = timeout_at.into_iter().chain(deferred_until).min();

        tokio::select! {
            biased;
            reply = stream.replies.next() => Step::Reply(reply.transpose()),
            request = next_request, if self.sent_at.len() < self.depth => Step::Request(request),
            () = sleep_until::<E>(&mut self.timer, deadline) => {
                if deadline == deferred_until { Step::DeferredDue } else { Step::TimedOut }
            }
        }
    }
}

/// Sleeps until `deadline`, or forever if it is `None`.
///
/// Most deadlines are never reached. So if `timer` is already set to an earlier time, it is reused,
/// and is reset only if it fires before `deadline`.
async fn sleep_until<E: Env>(
    timer: &mut Option<(LocalInstant, E::Sleep)>,
    deadline: Option<LocalInstant>,
) {
    let Some(deadline) = deadline else {
        return std::future::pending().await;
    };
    loop {
        let (fires_at, sleep) = match timer {
            Some(running) if running.0 <= deadline => running,
            _ => timer.insert((deadline, E::sleep_until(deadline))),
        };
        sleep.await;
        let was_early = *fires_at < deadline;
        *timer = None;
        if !was_early {
            return;
        }
    }
}
