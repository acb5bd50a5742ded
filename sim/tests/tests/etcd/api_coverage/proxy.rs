//! The etcd pack with a gRPC proxy between each node and its clients.

use bytes::{Bytes, BytesMut};
use h2::{RecvStream, SendStream, client::SendRequest, server::SendResponse};
use squall_env::{Env, Listener, Net};
use squall_etcd::Etcd;
use squall_history::Codec;
use squall_run::{
    BoxFuture, Checker, Client, ClientContext, EventInfo, FinalReads, NodeContext, Pack,
    ServiceEvents, SimEnv, SimNet,
};
use squall_scenario::workloads::WorkloadKind;
use std::{
    future::{pending, poll_fn},
    net::SocketAddr,
    sync::Arc,
};

/// The direction of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Direction {
    Request,
    Response,
}

/// A function that receives each message with the path of its call, and returns the message to
/// forward.
pub type Intercept = Arc<dyn Fn(&str, Direction, Bytes) -> Bytes + Send + Sync>;

type Outcome = Result<(), Box<dyn std::error::Error + Send + Sync>>;

pub struct Proxied(pub Intercept);

fn proxy_of(node: SocketAddr) -> SocketAddr {
    SocketAddr::new(node.ip(), node.port() + 1_000)
}

impl Pack for Proxied {
    fn name(&self) -> &'static str {
        Etcd.name()
    }

    fn about(&self) -> &'static str {
        Etcd.about()
    }

    fn workloads(&self) -> &'static [WorkloadKind] {
        Etcd.workloads()
    }

    fn checkers(&self) -> &'static [Checker] {
        Etcd.checkers()
    }

    fn dialect(&self) -> Codec {
        Etcd.dialect()
    }

    fn events(&self) -> &'static [EventInfo] {
        Etcd.events()
    }

    fn catalog(&self) -> &squall_run::Catalog {
        Etcd.catalog()
    }

    fn service_events(&self) -> Box<dyn ServiceEvents> {
        Etcd.service_events()
    }

    fn leftovers(&self) -> Box<dyn FinalReads> {
        Etcd.leftovers()
    }

    fn prepare(&self) {
        Etcd.prepare();
    }

    fn boot(&self, node: NodeContext) -> BoxFuture<'static, Result<(), String>> {
        let proxy = listen(node.net.clone(), node.hosts[&node.id], self.0.clone());
        let node = Etcd.boot(node);
        Box::pin(async move {
            drop(SimEnv::spawn(proxy));
            node.await
        })
    }

    fn client(&self, mut client: ClientContext) -> Box<dyn Client> {
        client
            .members
            .values_mut()
            .for_each(|addr| *addr = proxy_of(*addr));
        Etcd.client(client)
    }
}

async fn listen(net: SimNet, node: SocketAddr, intercept: Intercept) {
    let mut listener = net.listen(proxy_of(node)).await.unwrap();
    while let Ok((client, _)) = listener.accept().await {
        drop(SimEnv::spawn(connect(
            client,
            net.clone(),
            node,
            intercept.clone(),
        )));
    }
}

/// Forwards the calls of one connection until either side closes it.
async fn connect(
    client: <SimNet as Net>::Stream,
    net: SimNet,
    node: SocketAddr,
    intercept: Intercept,
) -> Outcome {
    let (sender, connection) = h2::client::handshake(net.connect(node).await?).await?;
    let mut calls = h2::server::handshake(client).await?;
    let accept = async {
        while let Some(Ok((request, respond))) = calls.accept().await {
            drop(SimEnv::spawn(forward(
                request,
                respond,
                sender.clone(),
                intercept.clone(),
            )));
        }
    };
    tokio::select! {
        biased;
        closed = connection => Ok(closed?),
        () = accept => Ok(()),
    }
}

/// Forwards one call. If the client cancels it, dropping the streams cancels it on the node.
async fn forward(
    request: http::Request<RecvStream>,
    mut respond: SendResponse<Bytes>,
    sender: SendRequest<Bytes>,
    intercept: Intercept,
) -> Outcome {
    let (head, body) = request.into_parts();
    let path = head.uri.path().to_string();
    let (response, mut to_node) = sender
        .ready()
        .await?
        .send_request(http::Request::from_parts(head, ()), false)?;
    let upload = async {
        // The node may end the call before it has read the request, and its response still counts.
        _ = copy(body, &mut to_node, |message| {
            intercept(&path, Direction::Request, message)
        })
        .await;
        pending().await
    };
    let download = async {
        let response = tokio::select! {
            biased;
            response = response => response?,
            _ = poll_fn(|cx| respond.poll_reset(cx)) => return Ok(()),
        };
        let (head, body) = response.into_parts();
        let is_complete = head.headers.contains_key("grpc-status");
        let mut to_client =
            respond.send_response(http::Response::from_parts(head, ()), is_complete)?;
        if is_complete {
            return Ok(());
        }
        copy(body, &mut to_client, |message| {
            intercept(&path, Direction::Response, message)
        })
        .await
    };
    tokio::select! {
        biased;
        outcome = upload => outcome,
        outcome = download => outcome,
    }
}

/// Copies a body and its trailers, and passes each gRPC message through `change`.
async fn copy(
    mut from: RecvStream,
    to: &mut SendStream<Bytes>,
    change: impl Fn(Bytes) -> Bytes,
) -> Outcome {
    let mut buffer = BytesMut::new();
    loop {
        let data = tokio::select! {
            biased;
            data = from.data() => data,
            _ = poll_fn(|cx| to.poll_reset(cx)) => return Ok(()),
        };
        let Some(data) = data.transpose()? else { break };
        from.flow_control().release_capacity(data.len())?;
        buffer.extend_from_slice(&data);
        while let Some(&[_, a, b, c, d]) = buffer.first_chunk()
            && let end = 5 + u32::from_be_bytes([a, b, c, d]) as usize
            && buffer.len() >= end
        {
            let message = change(buffer.split_to(end).freeze().slice(5..));
            let length = (message.len() as u32).to_be_bytes();
            to.send_data([&[0][..], &length, &message].concat().into(), false)?;
        }
    }
    match from.trailers().await? {
        Some(trailers) => to.send_trailers(trailers)?,
        None => to.send_data(Bytes::new(), true)?,
    }
    Ok(())
}
