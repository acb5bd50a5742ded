//! Member addresses, and the headers that identify the cluster and Raft group of a peer request.
//!
//! A peer URL is `http://ADDRESS:PORT` (or `https://`). The membership in the log stores a member's
//! URLs joined by commas, and peers dial the first.

use squall_env::Env;
use squall_rpc::{Channel, ChannelOptions};
use std::{net::SocketAddr, sync::Arc, time::Duration};
use tonic::{Request, Status};

/// The header that carries the sender's cluster id.
const CLUSTER_HEADER: &str = "squall-cluster";

/// The header that names the Raft group of a request. Peer requests without it are for group 0.
const GROUP_HEADER: &str = "squall-group";

/// Returns a channel whose requests are addressed to this Raft group.
pub(crate) fn with_group_header<E: Env>(channel: Channel<E>, group: u64) -> Channel<E> {
    match group {
        0 => channel,
        group => channel.with_header(
            http::HeaderName::from_static(GROUP_HEADER),
            http::HeaderValue::from(group),
        ),
    }
}

/// Returns the Raft group that a request's metadata names, if any.
pub(crate) fn requested_group<T>(request: &Request<T>) -> Result<Option<usize>, Status> {
    let Some(value) = request.metadata().get(GROUP_HEADER) else {
        return Ok(None);
    };
    let number = value.to_str().ok().and_then(|value| value.parse().ok());
    number.map(Some).ok_or_else(|| {
        Status::invalid_argument(format!(
            "squall: {GROUP_HEADER} must be the number of a Raft group"
        ))
    })
}

/// One service instance for each Raft group, selected by the request's group header.
pub(crate) struct ByGroup<S>(Arc<[S]>);

impl<S> Clone for ByGroup<S> {
    fn clone(&self) -> Self {
        ByGroup(self.0.clone())
    }
}

impl<S> ByGroup<S> {
    pub(crate) fn new(groups: impl Iterator<Item = S>) -> Self {
        ByGroup(groups.collect())
    }

    pub(crate) fn count(&self) -> u64 {
        self.0.len() as u64
    }

    /// Returns the service of this group, if the group exists.
    pub(crate) fn get(&self, group: u64) -> Option<&S> {
        self.0.get(group as usize)
    }

    pub(crate) fn for_request<T>(&self, request: &Request<T>) -> Result<&S, Status> {
        let group = self.0.get(requested_group(request)?.unwrap_or(0));
        group.ok_or_else(|| {
            Status::failed_precondition(
                "squall: this member has no such Raft group: start all members with the same \
                 number of shards",
            )
        })
    }
}

/// Implements service methods that dispatch each request to its group's service.
///
/// The methods are written in expanded form, because `async_trait` does not see inside macros.
macro_rules! by_group {
    ($($method:ident($request:ty) -> $reply:ty;)*) => {$(
        fn $method<'s, 'f>(
            &'s self,
            request: tonic::Request<$request>,
        ) -> futures_util::future::BoxFuture<'f, Result<tonic::Response<$reply>, tonic::Status>>
        where
            's: 'f,
            Self: 'f,
        {
            match self.for_request(&request) {
                Ok(service) => service.$method(request),
                Err(status) => Box::pin(std::future::ready(Err(status))),
            }
        }
    )*};
}

pub(crate) use by_group;

/// Returns the timeout for one round trip to a peer. A pre-vote and a vote can succeed over a round
/// trip of up to two election timeouts, so connections must survive it.
pub(crate) fn round_trip_timeout(election_timeout: Duration) -> Duration {
    (2 * election_timeout).max(Duration::from_secs(1))
}

/// Returns the time for which bulk data may delay other traffic on a link. It leaves room for
/// heartbeats and votes to arrive within the election timeout.
pub(crate) fn pacing_delay(election_timeout: Duration) -> Duration {
    election_timeout / 3
}

/// Returns the options for a channel to another member. `round_trip` is the timeout for connecting
/// and for pings, and `deadline` is the default timeout for calls.
pub(crate) fn channel_options(
    cluster_id: u64,
    round_trip: Duration,
    deadline: Duration,
) -> ChannelOptions {
    let own_id = http::HeaderValue::from_str(&format!("{cluster_id:x}"))
        .expect("hex digits are a valid header value");
    let header = Some((http::HeaderName::from_static(CLUSTER_HEADER), own_id));
    ChannelOptions {
        default_deadline: Some(deadline),
        whole_answers: false,
        header,
        dial_timeout: round_trip,
        ping_timeout: round_trip,
        ..Default::default()
    }
}

/// Returns a function that checks a request's headers and rejects requests from another cluster.
///
/// Requests without a cluster id are accepted, because a joining member does not know the id yet.
pub(crate) fn cluster_guard(
    cluster_id: u64,
) -> impl Fn(&http::HeaderMap) -> Result<(), Status> + Clone + Send + Sync + 'static {
    let own_id = format!("{cluster_id:x}");
    move |headers| match headers.get(CLUSTER_HEADER) {
        Some(peer_id) if peer_id.as_bytes() != own_id.as_bytes() => {
            Err(Status::failed_precondition(
                "squall: this member belongs to a different cluster: check the peers' addresses",
            ))
        }
        Some(_) | None => Ok(()),
    }
}

/// Wraps a message in a request with this deadline.
pub(crate) fn with_deadline<T>(message: T, deadline: Duration) -> Request<T> {
    let mut request = Request::new(message);
    request.set_timeout(deadline);
    request
}

/// Parses a URL of the form `http://ADDRESS:PORT` or `https://ADDRESS:PORT`.
pub fn url_addr(url: &str) -> Result<SocketAddr, String> {
    let bare = url
        .strip_prefix("http://")
        .or_else(|| url.strip_prefix("https://"));
    let bare = bare.map(|bare| bare.trim_end_matches('/'));
    let local = bare
        .and_then(|bare| bare.strip_prefix("localhost:"))
        .map(|port| format!("127.0.0.1:{port}"));
    let addr = local.as_deref().or(bare).and_then(|addr| addr.parse().ok());
    addr.ok_or_else(|| format!("{url:?} is not a valid URL: expected http://ADDRESS:PORT"))
}

/// Returns the address of the first of these comma-separated peer URLs.
pub(crate) fn peer_addr(urls: &str) -> Option<SocketAddr> {
    // A membership stored by release 1657bdb may hold `host:port` without a scheme.
    urls.split(',').next().and_then(|url| {
        url_addr(url)
            .or_else(|_| url_addr(&format!("http://{url}")))
            .ok()
    })
}

/// A member's peer URLs, as stored in the Raft membership.
///
/// This type is designed to be cheap to clone, because on a follower openraft clones the leader's
/// URLs at every step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerUrls(std::sync::Arc<(String, Option<SocketAddr>)>);

impl PeerUrls {
    pub(crate) fn new(urls: impl Into<String>) -> PeerUrls {
        let urls = urls.into();
        let addr = peer_addr(&urls);
        PeerUrls((urls, addr).into())
    }

    /// Returns the URLs, joined by commas.
    pub(crate) fn urls(&self) -> &str {
        &self.0.0
    }

    /// Returns the address to dial.
    pub(crate) fn addr(&self) -> Option<SocketAddr> {
        self.0.1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn url_addr_requires_a_scheme_an_address_and_a_port() {
        for url in [
            "http://127.0.0.1:80",
            "https://[::1]:2380/",
            "http://localhost:2379",
        ] {
            assert!(url_addr(url).is_ok(), "{url}");
        }
        // etcd rejects all of these too.
        for url in [
            "127.0.0.1:80",
            "localhost:80",
            "ftp://127.0.0.1:80",
            "://127.0.0.1:80",
            "http://127.0.0.1",
            "http://127.0.0.1:80/path",
        ] {
            assert!(url_addr(url).is_err(), "{url}");
        }
    }

    #[test]
    fn a_stored_peer_without_a_scheme_can_be_dialled() {
        assert_eq!(peer_addr("127.0.0.1:80"), Some(([127, 0, 0, 1], 80).into()));
        assert_eq!(peer_addr("ftp://127.0.0.1:80"), None);
    }
}
