//! The HTTP connections of one client.

use super::{
    connection::{Connection, HttpResponse},
    network::Network,
    render::HttpRequest,
};
use squall_env::LocalInstant;
use squall_run::retry::AttemptError::{self, Retryable, Unknown};
use std::{collections::BTreeMap, net::SocketAddr};

#[derive(Default)]
pub(in crate::clients::protocol) struct Pool {
    /// The connections that can be reused.
    idle: BTreeMap<SocketAddr, Connection>,
}

impl Pool {
    /// Sends a request once. An error is retryable only if nothing was sent.
    pub(in crate::clients::protocol) async fn exchange(
        &mut self,
        net: &Network,
        request: &HttpRequest,
        address: SocketAddr,
        deadline: LocalInstant,
    ) -> Result<HttpResponse, AttemptError<String>> {
        let mut reusable = self.idle.remove(&address);
        if let Some(connection) = &mut reusable
            && !connection.is_open().await
        {
            reusable = None;
        }
        let mut connection = match reusable {
            Some(connection) => connection,
            None => Connection::new(net.connect(address, deadline).await.map_err(Retryable)?),
        };
        let (bytes, server) = (request.encode(address), net.process_at(address.ip()));
        let exchange = connection.exchange(&bytes, request.method == "HEAD");
        let response = match net.until(deadline, exchange).await {
            // Without framing, the close after a server's death looks like the end of the body.
            Some(Ok(response)) if response.is_unframed && net.has_died(address.ip(), server) => {
                Err("the node stopped, so its response may be incomplete".to_string())
            }
            Some(result) => result.map_err(|error| error.to_string()),
            None => Err("no response in time".to_string()),
        };
        let response = response.map_err(|why| Unknown(format!("{request} to {address}: {why}")))?;
        if response.keeps_alive && !request.closes() {
            self.idle.insert(address, connection);
        }
        Ok(response)
    }
}
