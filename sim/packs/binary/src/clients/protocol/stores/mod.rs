//! The built-in clients for Redis, SQL and S3.
//!
//! Each performs every generic workload that its protocol can express. An error counts as a failure
//! only if the protocol's documentation rules out an effect, and is otherwise unknown. A success whose
//! result the operation cannot have is [malformed](Response::Malformed), which a checker reports.

mod items;
pub(crate) mod redis;
pub(crate) mod s3;
pub(crate) mod sql;
mod stream;
pub(crate) mod survey;

use super::{
    http::Network,
    sender::{Attempted, RequestClient},
};
use crate::{
    file::{Document, NodeInfo, Store},
    template::Values,
};
use redis::RedisClient;
use s3::S3Client;
use serde_json::Value as Json;
use sql::SqlClient;
use squall_generic::{Action, Guarantee, Request, Response};
use std::{net::SocketAddr, time::Duration};

pub(super) struct StoreClient {
    net: Network,
    kind: Kind,
}

enum Kind {
    Redis(RedisClient),
    Sql(SqlClient),
    S3(S3Client),
}

impl StoreClient {
    /// Creates client number `ordinal`. `values` has the placeholders of the store's options.
    pub(super) fn new(
        (document, store): (&Document, &Store),
        values: &Values,
        net: Network,
        ordinal: u32,
    ) -> StoreClient {
        let kind = match store {
            Store::Redis(options) => Kind::Redis(RedisClient::new(options, values)),
            Store::Sql(dialect, options) => Kind::Sql(SqlClient::new(*dialect, options, values)),
            Store::S3(options) => {
                let date = document.date.as_ref().map(|it| it.time);
                let date = date.filter(|_| matches!(net, Network::Simulated(..)));
                Kind::S3(S3Client::new(options, values, date, ordinal))
            }
        };
        StoreClient { net, kind }
    }
}

impl RequestClient for StoreClient {
    const ENDS_AT_SERVER: bool = true;

    async fn attempt(&mut self, request: &Request, node: &NodeInfo, limit: Duration) -> Attempted {
        let (net, address) = (&self.net, SocketAddr::new(node.ip, node.ports.client()));
        let deadline = net.now() + limit;
        match &mut self.kind {
            Kind::Redis(client) => client.attempt(net, request, address, deadline).await,
            Kind::Sql(client) => client.attempt(net, request, address, deadline).await,
            Kind::S3(client) => client.attempt(net, request, address, deadline).await,
        }
    }

    fn close(&mut self) {
        match &mut self.kind {
            Kind::Redis(client) => client.close(),
            Kind::Sql(client) => client.close(),
            Kind::S3(client) => client.close(),
        }
    }
}

/// Returns whether a replica that only follows a primary may serve `request`.
pub(crate) fn suits_a_replica(request: &Request) -> bool {
    request.guarantee == Guarantee::Eventual && request.operation().action == Action::Read
}

/// Converts a result that has the form of a client program's.
fn response(request: &Request, value: &Json) -> Response {
    Response::from_json(request, Some(value)).unwrap_or_else(|expected| {
        Response::malformed(format!("the result must be {expected}, found {value}"))
    })
}
