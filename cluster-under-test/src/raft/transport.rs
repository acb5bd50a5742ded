//! Transport helpers for Raft RPCs: append streams, error mapping and request duplication.

use super::{convert::append_from_pb, types::Types};
use crate::{
    member::with_deadline,
    pb::raft::{self as pb, raft_client::RaftClient},
};
use futures_util::{Stream, StreamExt, stream};
use openraft::{
    errors::{NetworkError, RPCError, Unreachable},
    raft::AppendEntriesRequest,
};
use squall_env::Env;
use squall_rpc::Channel;
use std::{future::Future, net::SocketAddr, time::Duration};
use tokio::sync::mpsc;
use tonic::{Code, Status};

/// The maximum number of append requests in flight on one stream.
pub(super) const PIPELINE_DEPTH: usize = 16;

/// A second connection to a peer, over which a simulation can duplicate requests. Raft must
/// tolerate duplicates of all its messages.
pub(super) struct Duplicator<E: Env> {
    pub(super) addr: SocketAddr,
    pub(super) client: RaftClient<Channel<E>>,
}

impl<E: Env> Clone for Duplicator<E> {
    fn clone(&self) -> Self {
        Duplicator {
            addr: self.addr,
            client: self.client.clone(),
        }
    }
}

impl<E: Env> Duplicator<E> {
    /// Sends a duplicate of a request in the background if the `Env` injects that fault. The
    /// response to the duplicate is ignored.
    pub(super) fn maybe_send<F>(&self, send: impl FnOnce(RaftClient<Channel<E>>) -> F)
    where
        F: Future + Send + 'static,
    {
        if E::sends_twice(self.addr) {
            let sending = send(self.client.clone());
            drop(E::spawn(async move { drop(sending.await) }));
        }
    }

    /// Sends a duplicate of an append request if the `Env` injects that fault.
    pub(super) fn maybe_append(&self, rpc: impl FnOnce() -> pb::AppendRequest, limit: Duration) {
        self.maybe_send(|mut client| {
            let rpc = rpc();
            async move {
                client
                    .append_once(with_deadline(rpc, limit))
                    .await
                    .map(drop)
            }
        });
    }
}

/// The two directions of an open `Append` stream.
pub(super) struct AppendStream {
    pub(super) requests: mpsc::Sender<pb::AppendRequest>,
    pub(super) replies: tonic::Streaming<pb::AppendReply>,
}

/// Opens an `Append` stream and sends its first request.
pub(super) async fn open_append_stream<E: Env>(
    client: &mut RaftClient<Channel<E>>,
    first: pb::AppendRequest,
    limit: Duration,
) -> Result<AppendStream, RPCError<Types<E>>> {
    let (requests, mut outgoing) = mpsc::channel(PIPELINE_DEPTH + 1);
    requests
        .try_send(first)
        .map_err(|_| rpc_error::<E>(Status::internal("cannot queue the first append request")))?;
    let outgoing = stream::poll_fn(move |cx| outgoing.poll_recv(cx));
    let replies = client
        .append(with_deadline(outgoing, limit))
        .await
        .map_err(rpc_error::<E>)?
        .into_inner();
    Ok(AppendStream { requests, replies })
}

/// Converts a gRPC status to an openraft error.
pub(super) fn rpc_error<E: Env>(status: Status) -> RPCError<Types<E>> {
    let text = format!("{:?}: {}", status.code(), status.message());
    match status.code() {
        // The peer is unreachable or its disk is full, so make openraft back off. After other
        // errors, it immediately resends everything that the peer lacks.
        Code::Unavailable | Code::ResourceExhausted => {
            RPCError::Unreachable(Unreachable::from_string(text))
        }
        _ => RPCError::Network(NetworkError::from_string(text)),
    }
}

/// Decodes a leader's append requests. The stream ends at the first error.
pub(super) fn decode_appends<E: Env>(
    requests: tonic::Streaming<pb::AppendRequest>,
) -> impl Stream<Item = AppendEntriesRequest<Types<E>>> + Send + 'static {
    requests
        .map(|r| r.and_then(append_from_pb::<E>))
        .take_while(|r| std::future::ready(r.is_ok()))
        .filter_map(|r| std::future::ready(r.ok()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_env::real::TokioEnv;

    #[test]
    fn backs_off_from_a_peer_with_a_full_disk() {
        assert!(matches!(
            rpc_error::<TokioEnv>(Status::resource_exhausted("")),
            RPCError::Unreachable(_)
        ));
        assert!(matches!(
            rpc_error::<TokioEnv>(Status::deadline_exceeded("")),
            RPCError::Network(_)
        ));
    }
}
