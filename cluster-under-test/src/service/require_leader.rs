//! etcd's `hasleader: true` metadata (`WithRequireLeader` in its Go client).
//!
//! While there is no leader, calls with this metadata are rejected and their open streams are
//! ended.

use super::replica::{Replica, no_leader};
use crate::bug::Bug;
use futures_util::{Stream, StreamExt, stream};
use squall_env::Env;
use std::pin::Pin;
use tokio::sync::oneshot;
use tonic::{Status, metadata::MetadataMap};

/// The number of election timeouts without a leader after which a stream is ended, as in etcd.
const LEADERLESS_TIMEOUTS_MAX: u32 = 3;

pub(crate) fn is_requested(metadata: &MetadataMap) -> bool {
    has_header(metadata.as_ref())
}

fn has_header(headers: &http::HeaderMap) -> bool {
    static HEADER: http::HeaderName = http::HeaderName::from_static("hasleader");
    headers.get(&HEADER).is_some_and(|value| value == "true")
}

/// Returns a guard that rejects calls with `hasleader: true` metadata while there is no leader.
pub(crate) fn require_leader_guard<E: Env>(
    replica: &Replica<E>,
) -> impl Fn(&http::HeaderMap) -> Result<(), Status> + use<E> {
    let replica = replica.clone();
    move |headers| {
        if has_header(headers)
            && replica.reported_leader().is_none()
            && !E::bug(Bug::RequireLeaderIgnored)
        {
            Err(no_leader())
        } else {
            Ok(())
        }
    }
}

type ResponseStream<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

/// Wraps a response stream so that it fails after [`LEADERLESS_TIMEOUTS_MAX`] election timeouts
/// without a leader.
pub(crate) fn end_when_leaderless<E: Env, T: Send + 'static>(
    responses: ResponseStream<T>,
    replica: Replica<E>,
) -> ResponseStream<T> {
    if E::bug(Bug::StreamOutlivesLeader) {
        return responses;
    }
    // A separate task keeps the time, so that neither responses nor a slow reader delay the end.
    let (mut sender, lost) = oneshot::channel();
    drop(E::spawn(async move {
        tokio::select! {
            biased;
            () = sender.closed() => {}
            () = leader_lost(&replica) => sender.send(()).unwrap_or(()),
        }
    }));
    Box::pin(stream::unfold(
        Some((responses, lost)),
        |state| async move {
            let (mut responses, mut lost) = state?;
            tokio::select! {
                biased;
                _ = &mut lost => Some((Err(no_leader()), None)),
                response = responses.next() => Some((response?, Some((responses, lost)))),
            }
        },
    ))
}

/// Waits until the node has had no leader for [`LEADERLESS_TIMEOUTS_MAX`] election timeouts.
async fn leader_lost<E: Env>(replica: &Replica<E>) {
    let mut timeouts = 0;
    while timeouts < LEADERLESS_TIMEOUTS_MAX {
        E::sleep(replica.election_timeout).await;
        timeouts = replica.reported_leader().map_or(timeouts + 1, |_| 0);
    }
}
