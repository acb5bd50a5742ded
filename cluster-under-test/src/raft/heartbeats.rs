//! Sends one Raft group's heartbeats to one peer, and tolerates responses that take longer than the
//! heartbeat interval.
//!
//! openraft keeps one heartbeat in flight, so its last contact can be two round trips old. On a slow
//! link its quorum lease would lapse, and an idle leader would reject writes. So each call returns
//! within one interval, while its heartbeat stays in flight. A later call returns the response.
//!
//! openraft then overestimates how recent the contact was, by up to one round trip. As a result,
//! the leader may take longer to notice that it has lost its quorum. Reads do not rely on the
//! lease: they confirm leadership themselves (`service/read_index.rs`).

use super::beats::BeatClient;
use crate::{
    bug::Bug,
    pb::raft::{self as pb, append_reply::Outcome},
};
use futures_util::{FutureExt, future::BoxFuture};
use squall_env::{Env, LocalInstant, timeout};
use std::{
    collections::VecDeque,
    future::poll_fn,
    sync::{Arc, Mutex},
    task::{Context, Poll},
    time::Duration,
};
use tonic::Status;

/// A heartbeat that has no response yet.
struct InFlight {
    sent: LocalInstant,
    /// The id of the last log entry that the leader believed the peer to have when it sent this
    /// heartbeat.
    prev_log_id: Option<pb::LogId>,
    response: BoxFuture<'static, Result<pb::AppendReply, Status>>,
}

/// The heartbeats of one leader, in one term, to one peer.
pub(super) struct Heartbeats<E: Env> {
    stream: Arc<BeatClient<E>>,
    group: u64,
    /// The maximum age of a heartbeat whose response is still accepted.
    max_age: Duration,
    /// The heartbeats that have no response yet, oldest first. The mutex is never locked. It exists
    /// only to make the futures `Sync`, which openraft requires of a client.
    in_flight: Mutex<VecDeque<InFlight>>,
}

impl<E: Env> Heartbeats<E> {
    pub(super) fn new(stream: Arc<BeatClient<E>>, group: u64, max_age: Duration) -> Self {
        Heartbeats {
            stream,
            group,
            max_age,
            in_flight: Mutex::default(),
        }
    }

    /// Sends a heartbeat and waits up to `limit` for its response. If the response does not arrive
    /// in time, returns the newest response to an earlier heartbeat instead.
    pub(super) async fn send(
        &mut self,
        request: pb::AppendRequest,
        limit: Duration,
    ) -> Result<pb::AppendReply, Status> {
        let in_flight = self
            .in_flight
            .get_mut()
            .expect("this mutex is never locked");
        let (now, prev_log_id) = (E::now(), request.prev);
        let max_age = if E::bug(Bug::HeartbeatAbandoned) {
            Duration::ZERO
        } else {
            self.max_age
        };
        in_flight.retain(|heartbeat| now.since(heartbeat.sent) < max_age);
        let (stream, group) = (self.stream.clone(), self.group);
        in_flight.push_back(InFlight {
            sent: now,
            prev_log_id,
            response: async move { stream.beat(group, request).await }.boxed(),
        });

        let mut newest = None;
        _ = timeout::<E, _>(
            limit,
            poll_fn(|cx| poll_responses(in_flight, prev_log_id, &mut newest, cx)),
        )
        .await;
        newest.unwrap_or_else(|| Err(Status::deadline_exceeded("no response to a heartbeat")))
    }
}

/// Polls the heartbeats in flight, and stores the newest usable response in `newest`. Returns
/// `Ready` once the most recent heartbeat has received its response.
fn poll_responses(
    in_flight: &mut VecDeque<InFlight>,
    prev_log_id: Option<pb::LogId>,
    newest: &mut Option<Result<pb::AppendReply, Status>>,
    cx: &mut Context<'_>,
) -> Poll<()> {
    let mut index = 0;
    while let Some(heartbeat) = in_flight.get_mut(index) {
        let Poll::Ready(response) = heartbeat.response.poll_unpin(cx) else {
            index += 1;
            continue;
        };
        // openraft applies a conflict to the log entry of the current heartbeat.
        let is_conflict = response
            .as_ref()
            .is_ok_and(|reply| reply.outcome() == Outcome::Conflict);
        if !is_conflict || heartbeat.prev_log_id == prev_log_id {
            *newest = Some(response);
        }
        // The responses to older heartbeats would add nothing.
        in_flight.drain(..=index);
        index = 0;
    }
    if in_flight.is_empty() {
        Poll::Ready(())
    } else {
        Poll::Pending
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{future, task::Waker};

    /// Runs `poll_responses` on test heartbeats. Each heartbeat is a pair: the index of the
    /// previous log entry, and the response if one has arrived. Returns the newest usable response,
    /// and the number of heartbeats still in flight.
    fn poll(heartbeats: &[(u64, Option<Outcome>)]) -> (Option<Outcome>, usize) {
        let log_id = |index| {
            Some(pb::LogId {
                index,
                ..Default::default()
            })
        };
        let in_flight = heartbeats.iter().map(|&(index, outcome)| InFlight {
            sent: LocalInstant(0),
            prev_log_id: log_id(index),
            response: match outcome {
                Some(outcome) => future::ready(Ok(pb::AppendReply {
                    outcome: outcome.into(),
                    ..Default::default()
                }))
                .boxed(),
                None => future::pending().boxed(),
            },
        });
        let (mut in_flight, mut newest) = (in_flight.collect(), None);
        let current = log_id(heartbeats[heartbeats.len() - 1].0);
        let done = poll_responses(
            &mut in_flight,
            current,
            &mut newest,
            &mut Context::from_waker(Waker::noop()),
        );
        assert_eq!(done.is_ready(), in_flight.is_empty());
        (
            newest.map(|response| response.unwrap().outcome()),
            in_flight.len(),
        )
    }

    #[test]
    fn late_response_completes_the_current_heartbeat() {
        use Outcome::{Conflict, HigherVote, Success};
        assert_eq!(poll(&[(1, None), (1, None)]), (None, 2));
        assert_eq!(
            poll(&[(1, Some(Success)), (1, None), (1, None)]),
            (Some(Success), 2)
        );
        assert_eq!(
            poll(&[(1, Some(Success)), (1, Some(HigherVote)), (1, None)]),
            (Some(HigherVote), 1)
        );
        assert_eq!(poll(&[(1, None), (2, Some(Success))]), (Some(Success), 0));
        assert_eq!(poll(&[(2, Some(Conflict)), (2, None)]), (Some(Conflict), 1));
        assert_eq!(
            poll(&[(1, Some(Conflict)), (2, None)]),
            (None, 1),
            "the conflict is about another entry"
        );
    }
}
