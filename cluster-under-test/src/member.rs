//! A member's addresses, and how members know that they are of one cluster.
//!
//! A peer URL is `http://ADDRESS:PORT` (or `https://`). The membership in the
//! log has them joined by commas; peers dial the first.

use squall_env::Env;
use squall_rpc::{Channel, ChannelOptions};
use std::{net::SocketAddr, sync::Arc, time::Duration};
use tonic::{Request, Status};

/// The header under which a member says of which cluster it is.
const CLUSTER: &str = "squall-cluster";

/// The header under which a member says which Raft group it speaks of; without it, it is group 0.
const GROUP: &str = "squall-group";

/// A channel by which members of a group speak.
pub(crate) fn of_group<E: Env>(channel: Channel<E>, group: u64) -> Channel<E> {
    match group {
        0 => channel,
        group => channel.with_header(
            http::HeaderName::from_static(GROUP),
            http::HeaderValue::from(group),
        ),
    }
}

/// Of which group a request says that it is.
pub(crate) fn group_of<T>(request: &Request<T>) -> Result<Option<usize>, Status> {
    let Some(value) = request.metadata().get(GROUP) else {
        return Ok(None);
    };
    let number = value.to_str().ok().and_then(|value| value.parse().ok());
    number.map(Some).ok_or_else(|| {
        Status::invalid_argument(format!("squall: {GROUP} is the number of a Raft group"))
    })
}

/// What a member serves for each of its Raft groups, and picks by what the request says.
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

    /// That of this group, if there is one.
    pub(crate) fn number(&self, group: u64) -> Option<&S> {
        self.0.get(group as usize)
    }

    pub(crate) fn of<T>(&self, request: &Request<T>) -> Result<&S, Status> {
        let group = self.0.get(group_of(request)?.unwrap_or(0));
        group.ok_or_else(|| {
            Status::failed_precondition("squall: this member has no such Raft group: start all with the same number of shards")
        })
    }
}

/// Gives each request to the service of its group. Written as `async_trait` writes it, which does not look into macros.
macro_rules! by_group {
    ($($method:ident($request:ty) -> $reply:ty;)*) => {$(
        fn $method<'s, 'f>(
            &'s self,
            request: tonic::Request<$request>,
        ) -> std::pin::Pin<Box<dyn Future<Output = Result<tonic::Response<$reply>, tonic::Status>> + Send + 'f>>
        where
            's: 'f,
            Self: 'f,
        {
            match self.of(&request) {
                Ok(service) => service.$method(request),
                Err(refused) => Box::pin(std::future::ready(Err(refused))),
            }
        }
    )*};
}

pub(crate) use by_group;

/// How long one round trip to a peer may take. Operators of slow links raise the election timeout, and this follows it.
pub(crate) fn round_trip_timeout(election_timeout: Duration) -> Duration {
    election_timeout.max(Duration::from_secs(1))
}

/// How a channel to another member behaves. `round_trip` limits dials and pings, and `deadline` calls that have none of their own.
pub(crate) fn channel_options(
    cluster_id: u64,
    round_trip: Duration,
    deadline: Duration,
) -> ChannelOptions {
    let ours =
        http::HeaderValue::from_str(&format!("{cluster_id:x}")).expect("digits are a header value");
    let header = Some((http::HeaderName::from_static(CLUSTER), ours));
    ChannelOptions {
        default_deadline: Some(deadline),
        whole_answers: false,
        header,
        dial_timeout: round_trip,
        ping_timeout: round_trip,
        ..Default::default()
    }
}

/// Refuses requests from another cluster. One that wants to join does not know the cluster's id yet,
/// and says none.
pub(crate) fn of_cluster(
    cluster_id: u64,
) -> impl Fn(&http::HeaderMap) -> Result<(), Status> + Clone + Send + Sync + 'static {
    let ours = format!("{cluster_id:x}");
    move |headers| match headers.get(CLUSTER) {
        Some(theirs) if theirs.as_bytes() != ours.as_bytes() => Err(Status::failed_precondition(
            "squall: this member is of another cluster: check the peers' addresses",
        )),
        Some(_) | None => Ok(()),
    }
}

/// A request with a deadline.
pub(crate) fn request<T>(message: T, deadline: Duration) -> Request<T> {
    let mut request = Request::new(message);
    request.set_timeout(deadline);
    request
}

/// The address of one URL.
pub fn url_addr(url: &str) -> Result<SocketAddr, String> {
    let bare = url
        .strip_prefix("http://")
        .or_else(|| url.strip_prefix("https://"));
    let bare = bare.map(|bare| bare.trim_end_matches('/'));
    let local = bare
        .and_then(|bare| bare.strip_prefix("localhost:"))
        .map(|port| format!("127.0.0.1:{port}"));
    let addr = local.as_deref().or(bare).and_then(|addr| addr.parse().ok());
    addr.ok_or_else(|| format!("{url:?} is no address: give http://ADDRESS:PORT"))
}

/// Where a member with these peer URLs is dialled.
pub(crate) fn peer_addr(urls: &str) -> Option<SocketAddr> {
    // A membership stored by release 1657bdb may hold `host:port` without a scheme.
    urls.split(',').next().and_then(|url| {
        url_addr(url)
            .or_else(|_| url_addr(&format!("http://{url}")))
            .ok()
    })
}

/// A member's peer URLs, as Raft keeps them. Cheap to clone: a follower's core clones its leader's at every step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerUrls(std::sync::Arc<(String, Option<SocketAddr>)>);

impl PeerUrls {
    pub(crate) fn new(urls: impl Into<String>) -> PeerUrls {
        let urls = urls.into();
        let addr = peer_addr(&urls);
        PeerUrls((urls, addr).into())
    }

    /// The URLs, with commas between them.
    pub(crate) fn urls(&self) -> &str {
        &self.0.0
    }

    /// Where the member is dialled.
    pub(crate) fn addr(&self) -> Option<SocketAddr> {
        self.0.1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_says_how_it_is_dialled() {
        for url in [
            "http://127.0.0.1:80",
            "https://[::1]:2380/",
            "http://localhost:2379",
        ] {
            assert!(url_addr(url).is_ok(), "{url}");
        }
        // etcd refuses them all.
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
