//! Creates the gRPC clients of simulated and real clusters.

use crate::{
    client::{EtcdClient, channel_options, revision},
    params::{REQUIRE_LEADER, SHORT_DEADLINES, is_on},
};
use squall_client::{Nodes, Retrying};
use squall_cluster::pb::admin::{ShardsRequest, admin_client::AdminClient};
use squall_env::{
    real::{RealNet, TokioEnv},
    timeout,
};
use squall_run::{BoxFuture, Client, ClientContext, RealContext, Schema, Transport};
use std::{net::SocketAddr, time::Duration};
use tonic::codegen::http::{HeaderName, HeaderValue};

/// The time without data from a node after which a simulated client sends an HTTP/2 ping.
const PING_AFTER: Duration = Duration::from_secs(1);

/// The time without data from a real node after which a client sends an HTTP/2 ping. It is longer
/// than [`PING_AFTER`] because etcd closes connections that ping more often than every 5 s.
const REAL_PING_AFTER: Duration = Duration::from_secs(30);

/// The timeout for each request that checks, before a recording starts, that a real cluster is
/// suitable.
const PREFLIGHT_TIMEOUT: Duration = Duration::from_secs(2);

/// The transport for etcd's gRPC API.
pub struct EtcdTransport;

impl Transport for EtcdTransport {
    fn schema(&self) -> Option<Schema> {
        /// Fields of type `bytes` that hold an encoded message, each with that message's type.
        const EMBEDDED_MESSAGES: &[(&str, &str)] = &[
            ("squall.raft.Entry.command", "squall.internal.Command"),
            (
                "squall.peer.ProposeRequest.command",
                "squall.internal.Command",
            ),
        ];
        Some(
            Schema::new(squall_cluster::DESCRIPTORS, EMBEDDED_MESSAGES)
                .expect("the generated protobuf descriptors must be valid"),
        )
    }

    fn client(&self, client: ClientContext) -> Box<dyn Client> {
        let params = &client.params;
        let mut stub = EtcdClient::new(client.op_timeout, client.sink.clone());
        stub.short_deadlines = is_on(params, SHORT_DEADLINES).then_some(client.ordinal);
        let mut options = channel_options(client.op_timeout, PING_AFTER);
        if is_on(params, REQUIRE_LEADER) {
            let name = HeaderName::from_static("hasleader");
            options.header = Some((name, HeaderValue::from_static("true")));
        }
        Retrying::simulated(&client, &options, stub)
    }

    // `connect` and `is_new` mostly wait for a real network, so they need no optimization.
    // `#[inline]` moves their code generation to the unoptimized CLI crate, which shortens the
    // build.
    #[inline]
    fn connect(&self, client: RealContext) -> Option<Box<dyn Client>> {
        let stub = EtcdClient::new(client.op_timeout, client.sink.clone());
        Some(Retrying::<TokioEnv, _>::real(
            &RealNet,
            &client,
            &channel_options(client.op_timeout, REAL_PING_AFTER),
            stub,
        ))
    }

    #[inline]
    fn is_new<'a>(&'a self, endpoints: &'a [SocketAddr]) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(async move {
            let nodes = Nodes::<TokioEnv>::new(
                &RealNet,
                endpoints.iter().copied(),
                1,
                &channel_options(PREFLIGHT_TIMEOUT, REAL_PING_AFTER),
            );
            // Each shard has its own revisions, and a client-only history does not record which
            // shard a revision belongs to.
            let mut admin = AdminClient::new(nodes.current());
            let shards = admin.shards(ShardsRequest {});
            if timeout::<TokioEnv, _>(PREFLIGHT_TIMEOUT, shards)
                .await
                .is_ok_and(|response| {
                    response.is_ok_and(|response| !response.get_ref().shards.is_empty())
                })
            {
                return Err(
                    "a sharded cluster cannot be recorded yet: start the members without \
                                            --shards"
                        .to_string(),
                );
            }
            match revision(nodes.current(), PREFLIGHT_TIMEOUT).await {
                Ok(1) => Ok(()),
                Ok(revision) => Err(format!(
                    "the store is at revision {revision}, but recording needs an empty store \
                                         (revision 1): start the cluster with new data directories"
                )),
                Err(status) => Err(format!(
                    "the cluster is not responding: {}",
                    status.message()
                )),
            }
        })
    }
}

/// Creates a client of a simulated cluster.
///
/// The member lists that it returns omit any member whose peer URL is in `hidden_peers`. Pass the
/// URLs of the run's nodes if their member ids differ from their node ids. Otherwise the
/// `membership` checker cannot recognize the members that faults add and remove.
pub fn simulated_client(client: &ClientContext, hidden_peers: Vec<String>) -> Box<dyn Client> {
    let mut stub = EtcdClient::new(client.op_timeout, client.sink.clone());
    stub.hidden_peers = hidden_peers;
    Retrying::simulated(
        client,
        &channel_options(client.op_timeout, PING_AFTER),
        stub,
    )
}
