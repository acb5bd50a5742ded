//! Replication to one peer: a pipelined stream of appends.

use super::{
    announced_commit::AnnouncedCommit,
    bids::ReceivedBids,
    convert::{Entry, append_reply_from_pb},
    loss::{Finding, LossDetector},
    stall::StallDetector,
    transport::{AppendStream, Duplicator, open_append_stream, rpc_error},
    types::Types,
};
use crate::{
    batch_size::BatchSize,
    bug::Bug,
    pb::raft::{self as pb, raft_client::RaftClient},
};
use futures_util::{FutureExt, Stream, StreamExt, future::BoxFuture};
use openraft::{
    EntryPayload,
    errors::RPCError,
    raft::{AppendEntriesRequest, AppendResult},
};
use squall_env::{Env, LocalInstant};
use squall_rpc::Channel;
use std::{collections::VecDeque, future::poll_fn, sync::Arc, task::Poll, time::Duration};
use tokio::sync::{Notify, mpsc};
use tonic::Status;

/// The client and the settings with which one Raft group sends to one peer.
pub(super) struct PeerLink<E: Env> {
    pub(super) client: RaftClient<Channel<E>>,
    pub(super) duplicator: Duplicator<E>,
    pub(super) stall: StallDetector<E>,
    pub(super) loss: LossDetector<E>,
    /// The time for which an append to a silent peer may make no progress.
    pub(super) append_timeout: Duration,
    /// The maximum number of append requests in flight.
    pub(super) pipeline_depth: usize,
    /// The maximum time for which a request that only updates the commit index is delayed.
    pub(super) commit_delay: Duration,
    pub(super) announced_commit: AnnouncedCommit,
    pub(super) group: u64,
    pub(super) bids: ReceivedBids,
    /// Notified of each successful append. `None` unless the planted bug `stale-contact` is enabled.
    pub(super) acknowledgements: Option<Arc<Notify>>,
}

/// An append request that has no response yet.
struct InFlight {
    sent: LocalInstant,
    /// The size of its commands.
    bytes: usize,
}

/// One replication stream.
///
/// The pipeline polls openraft's `input` itself, so dropping the pipeline drops the input at once.
/// A transport task that still held the input would take requests meant for the next stream. The
/// pipeline waits for the first request before dialling, because openraft sleeps for its backoff
/// inside `input`.
pub(super) struct Pipeline<'p, E: Env, S> {
    link: &'p mut PeerLink<E>,
    /// The requests from openraft, or `None` once they have ended.
    input: Option<S>,
    /// The requests to send before the next one from `input`. They remain from splitting a batch.
    backlog: VecDeque<AppendEntriesRequest<Types<E>>>,
    batch_size: BatchSize,
    stream: Option<AppendStream>,
    /// The requests in flight, oldest first.
    in_flight: VecDeque<InFlight>,
    /// A deferred request that only updates the commit index, and the time at which to send it. It
    /// is dropped if a request with entries is sent before then.
    deferred: Option<(AppendEntriesRequest<Types<E>>, LocalInstant)>,
    /// True if the peer's last response asked the leader to send each new commit index without
    /// delay.
    peer_awaits_commit: bool,
    /// True if the last request contained a membership entry.
    sent_membership: bool,
    /// The time of the last response on this stream.
    last_response: LocalInstant,
    /// The search for the reason why the requests in flight have no response.
    investigation: Option<BoxFuture<'static, Finding>>,
    timer: Option<(LocalInstant, E::Sleep)>,
    finished: bool,
}

enum Step<E: Env> {
    Request(Option<AppendEntriesRequest<Types<E>>>),
    Reply(Result<Option<pb::AppendReply>, Status>),
    /// The delay of a request that only updates the commit index has elapsed, so the request must
    /// be sent now.
    DeferredDue,
    /// The oldest request in flight may have stalled.
    CheckDue,
    /// The peer has been silent since this time, and must be probed.
    ProbeDue(LocalInstant),
    /// A request or its response was lost.
    Lost,
}

impl<'p, E: Env, S> Pipeline<'p, E, S>
where
    S: Stream<Item = AppendEntriesRequest<Types<E>>> + Unpin,
{
    pub(super) fn new(link: &'p mut PeerLink<E>, input: S) -> Self {
        Pipeline {
            batch_size: BatchSize::new(link.append_timeout / 4),
            link,
            input: Some(input),
            backlog: VecDeque::new(),
            stream: None,
            in_flight: VecDeque::new(),
            deferred: None,
            peer_awaits_commit: false,
            sent_membership: false,
            last_response: LocalInstant(0),
            investigation: None,
            timer: None,
            finished: false,
        }
    }

    /// Sends append requests until the peer's next response arrives, and returns that response.
    /// Returns `None` at the end of the stream.
    pub(super) async fn next(
        &mut self,
    ) -> Option<Result<AppendResult<Types<E>>, RPCError<Types<E>>>> {
        if self.finished {
            return None;
        }
        if self.stream.is_none() {
            let first = self.input.as_mut()?.next().await?;
            if let Err(error) = self.open(first).await {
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
                        .map_or_else(|| E::now() + self.link.commit_delay, |(_, until)| until);
                    self.deferred = Some((request, until));
                }
                Step::Request(Some(request)) => {
                    // This request carries the commit index too, so it supersedes the deferred one.
                    self.deferred = None;
                    if let Err(error) = self.send(request).await {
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
                    self.close_input();
                }
                Step::Reply(Ok(Some(reply))) => {
                    let now = E::now();
                    let previous = self.link.stall.record_response(now);
                    (self.last_response, self.investigation) = (now, None);
                    if let Some(InFlight { sent, bytes }) = self.in_flight.pop_front() {
                        self.link.loss.record_response(now.since(sent));
                        self.batch_size.record(bytes, now.since(sent.max(previous)));
                    }
                    if reply.wants_leadership {
                        let link = &self.link;
                        link.bids.record(link.group, link.duplicator.addr);
                    }
                    self.peer_awaits_commit = reply.awaited;
                    if let Some((_, until)) = self.deferred.as_mut().filter(|_| reply.awaited) {
                        *until = now;
                    }
                    let result = append_reply_from_pb::<E>(&reply).map_err(rpc_error::<E>);
                    self.finished = !matches!(result, Ok(Ok(_)));
                    if let Some(reads) = self
                        .link
                        .acknowledgements
                        .as_ref()
                        .filter(|_| !self.finished)
                    {
                        reads.notify_waiters();
                    }
                    return Some(result);
                }
                Step::Reply(Ok(None)) => {
                    self.finished = true;
                    let outstanding = !self.in_flight.is_empty();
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
                Step::ProbeDue(since) => {
                    self.investigation = Some(self.link.loss.investigate(since, None).boxed());
                }
                Step::Lost => {
                    self.finished = true;
                    self.link.loss.record_loss();
                    return Some(Err(rpc_error::<E>(Status::deadline_exceeded(
                        "the append request or its response was lost",
                    ))));
                }
                Step::CheckDue if !self.has_stalled() => {}
                Step::CheckDue => {
                    self.finished = true;
                    return Some(Err(rpc_error::<E>(Status::deadline_exceeded(
                        "the append request stalled",
                    ))));
                }
            }
        }
    }

    /// Closes the request stream. The server responds to the remaining requests and then closes its
    /// side.
    fn close_input(&mut self) {
        self.input = None;
        if let Some(stream) = &mut self.stream {
            stream.requests = mpsc::channel(1).0;
        }
    }

    fn has_stalled(&mut self) -> bool {
        let oldest = self.in_flight.front();
        E::bug(Bug::FixedAppendDeadline)
            || oldest.is_some_and(|oldest| self.link.stall.has_stalled(oldest.sent))
    }

    /// Moves the entries of `request` that exceed the batch size to the backlog, and records the
    /// rest as in flight.
    fn start(&mut self, request: &mut AppendEntriesRequest<Types<E>>) {
        let (mut bytes, mut count) = (0, 0);
        for length in request.entries.iter().map(command_bytes::<E>) {
            if count > 0
                && bytes + length > self.batch_size.get()
                && !E::bug(Bug::FixedAppendDeadline)
            {
                break;
            }
            (bytes, count) = (bytes + length, count + 1);
        }
        if count < request.entries.len() {
            self.backlog.push_front(AppendEntriesRequest {
                vote: request.vote,
                prev_log_id: Some(request.entries[count - 1].log_id),
                entries: request.entries.split_off(count),
                leader_commit: request.leader_commit,
            });
        }
        let sent = E::now();
        self.in_flight.push_back(InFlight { sent, bytes });
    }

    /// Returns whether sending `request` may be delayed. The request that commits a membership
    /// change is never delayed, so that a removed member learns of its removal.
    fn can_defer(&self, request: &AppendEntriesRequest<Types<E>>) -> bool {
        request.entries.is_empty() && !self.peer_awaits_commit && !self.sent_membership
    }

    async fn send_deferred(&mut self) -> Result<(), RPCError<Types<E>>> {
        match self.deferred.take() {
            Some((request, _)) => self.send(request).await,
            None => Ok(()),
        }
    }

    async fn send(
        &mut self,
        mut request: AppendEntriesRequest<Types<E>>,
    ) -> Result<(), RPCError<Types<E>>> {
        self.start(&mut request);
        self.sent_membership = request
            .entries
            .iter()
            .any(|entry| matches!(entry.payload, EntryPayload::Membership(_)));
        let stream = self
            .stream
            .as_ref()
            .expect("the stream is opened before `send`");
        self.link.duplicator.maybe_append(
            || self.link.announced_commit.encode_append::<E>(&request),
            self.link.append_timeout,
        );
        // The channel has capacity for a full pipeline, so this never blocks.
        let sent = stream
            .requests
            .send(self.link.announced_commit.encode_append::<E>(&request))
            .await;
        self.finished = sent.is_err();
        sent.map_err(|_| rpc_error::<E>(Status::unavailable("the stream ended")))
    }

    async fn open(
        &mut self,
        mut first: AppendEntriesRequest<Types<E>>,
    ) -> Result<(), RPCError<Types<E>>> {
        self.start(&mut first);
        // A stream with a single request searches for the end of the peer's log. openraft uses only
        // the first response, so the rest of that batch would be sent in vain.
        let following = match &mut self.input {
            Some(input) if !self.backlog.is_empty() => input.next().now_or_never(),
            _ => None,
        };
        let first = self.link.announced_commit.encode_append::<E>(&first);
        let limit = self.link.stall.limit();
        self.stream = Some(open_append_stream::<E>(&mut self.link.client, first, limit).await?);
        match following {
            Some(Some(request)) => self.backlog.push_back(request),
            Some(None) => {
                self.backlog.clear();
                self.close_input();
            }
            None => {}
        }
        Ok(())
    }

    /// Waits for the next event: the peer responds, a deadline passes, or openraft provides a new
    /// request. New requests are accepted only while the pipeline is not full.
    async fn step(&mut self) -> Step<E> {
        let has_room = self.in_flight.len() < self.link.pipeline_depth;
        if has_room && let Some(request) = self.backlog.pop_front() {
            return Step::Request(Some(request));
        }
        let oldest_sent = self.in_flight.front().map(|request| request.sent);
        let check_at = oldest_sent.map(|sent| self.link.stall.next_check(sent));
        let stream = self
            .stream
            .as_mut()
            .expect("the stream is opened before `step`");

        let next_request = poll_fn(|cx| match &mut self.input {
            Some(input) => input.poll_next_unpin(cx),
            None => Poll::Pending,
        });

        let deferred_until = self.deferred.as_ref().map(|(_, until)| *until);
        let silent_since = oldest_sent
            .filter(|_| self.investigation.is_none())
            .map(|sent| sent.max(self.last_response));
        let probe_at = silent_since.map(|since| self.link.loss.first_probe(since));
        let deadline = check_at
            .into_iter()
            .chain(deferred_until)
            .chain(probe_at)
            .min();
        let lost = poll_fn(|cx| match &mut self.investigation {
            Some(investigation) => investigation.poll_unpin(cx),
            None => Poll::Pending,
        });

        tokio::select! {
            biased;
            reply = stream.replies.next() => Step::Reply(reply.transpose()),
            request = next_request, if has_room => Step::Request(request),
            _ = lost => Step::Lost,
            () = sleep_until::<E>(&mut self.timer, deadline) => match silent_since {
                _ if deadline == deferred_until => Step::DeferredDue,
                Some(since) if deadline == probe_at => Step::ProbeDue(since),
                _ => Step::CheckDue,
            }
        }
    }
}

fn command_bytes<E: Env>(entry: &Entry<E>) -> usize {
    match &entry.payload {
        EntryPayload::Normal(command) => command.0.len(),
        EntryPayload::Blank | EntryPayload::Membership(_) => 0,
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
