//! etcd's `hasleader: true` metadata (`WithRequireLeader` in its Go client).
//!
//! While there is no leader, calls with this metadata are rejected and their open streams are
//! ended.

use super::replica::{Replica, no_leader};
use futures_util::{Stream, StreamExt, stream};
use squall_env::{Env, timeout};
use std::pin::Pin;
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
    move |headers| match has_header(headers) && replica.reported_leader().is_none() {
        true => Err(no_leader()),
        false => Ok(()),
    }
}

type ResponseStream<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

/// Wraps a response stream so that it fails after [`LEADERLESS_TIMEOUTS_MAX`] election timeouts
/// without a leader.
pub(crate) fn end_when_leaderless<E: Env, T: Send + 'static>(
    responses: ResponseStream<T>,
    replica: Replica<E>,
) -> ResponseStream<T> {
    let loads = stream::unfold(Some((responses, 0)), move |state| {
        let replica = replica.clone();
        async move {
            let (mut responses, mut leaderless) = state?;
            loop {
                match timeout::<E, _>(replica.election_timeout, responses.next()).await {
                    Ok(response) => {
                        return response.map(|response| (response, Some((responses, leaderless))));
                    }
                    Err(_) if replica.reported_leader().is_some() => leaderless = 0,
                    Err(_) if leaderless + 1 == LEADERLESS_TIMEOUTS_MAX => {
                        return Some((Err(no_leader()), None));
                    }
                    Err(_) => leaderless += 1,
                }
            }
        }
    });
    Box::pin(loads)
}
