//! Sends the status requests of a system file's `invariants`.
//!
//! They come from the node's own host, so a partition does not hide its state. Each waits for the
//! previous one, so that responses are read in the order in which the node has made them.

use crate::{
    clients::protocol::http::connection::Connection,
    file::{StatusMessage, StatusRequest},
    nodes::invariants::{InvariantReader, Response},
};
use squall_env::{ByteStream, Env, Net, timeout_at};
use squall_history::assertions::quote;
use squall_machine::TcpState;
use squall_run::{NodeContext, SimEnv, SimNet, protocol::Readiness};
use std::{io, net::SocketAddr, sync::Arc, time::Duration};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// The time after which a request is abandoned.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The silence that ends the response to `send`, if the node leaves the connection open.
const SILENCE: Duration = Duration::from_millis(100);

/// The size of the response to `send` at which the rest is ignored, in bytes.
const RESPONSE_MAX: usize = 1 << 20;

/// The start of the description of a response whose last line is left out.
const UNFINISHED: &str =
    "its last line was ignored, because no newline or orderly close ended it: ";

/// Starts a task for each status request, which repeats it from the time that the node is `ready`.
pub(crate) fn start_polling(reader: &Arc<InvariantReader>, node: &NodeContext, ready: &Readiness) {
    for request in reader.requests() {
        let public = SocketAddr::new(node.hosts[&node.id].ip(), request.port);
        let (reader, net, ready) = (reader.clone(), node.net.clone(), ready.clone());
        let label = match &request.message {
            StatusMessage::Get(path) => format!("GET {}", reader.secrets.hide(path)),
            StatusMessage::Send(text) => quote(&reader.secrets.hide(text)),
        };
        drop(SimEnv::spawn(async move {
            ready.wait().await;
            loop {
                let address = listening_address(&net, public);
                let attempt = exchange(&reader, &net, address, &request);
                let result = timeout_at::<SimEnv, _>(SimEnv::now() + TIMEOUT, attempt).await;
                let result = result.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
                let response = result.unwrap_or_else(|error| Response {
                    body: String::new(),
                    outcome: format!("port {}: {error}", request.port),
                });
                reader.on_response(&request, &label, response);
                SimEnv::sleep(request.every).await;
            }
        }));
    }
}

/// Returns `public`, unless the host listens on that port only at a loopback address.
fn listening_address(net: &SimNet, public: SocketAddr) -> SocketAddr {
    let sockets = net.tcp_sockets(Some(public.port())).into_iter();
    let listeners = sockets.filter(|socket| socket.state == TcpState::Listen);
    let addresses = Vec::from_iter(listeners.map(|listener| listener.local));
    let is_private = addresses.iter().all(|address| address.ip().is_loopback());
    let private = addresses.first().filter(|_| is_private);
    private.copied().unwrap_or(public)
}

async fn exchange(
    reader: &InvariantReader,
    net: &SimNet,
    address: SocketAddr,
    request: &StatusRequest,
) -> io::Result<Response> {
    let stream: Box<dyn ByteStream> = Box::new(Net::connect(net, address).await?);
    // The close after the death of a process looks like the end of its response.
    let ends_before = reader.abrupt_ends();
    let has_died = || reader.abrupt_ends() != ends_before;
    let (mut response, is_whole) = match &request.message {
        StatusMessage::Get(path) => {
            let head =
                format!("GET {path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");
            let mut response = Connection::new(stream)
                .exchange(head.as_bytes(), false)
                .await?;
            // The description cuts the body short, after which a secret could not be recognised.
            let hidden = reader.secrets.hide(&response.body).into_owned();
            let mut body = std::mem::replace(&mut response.body, hidden);
            if !(200..300).contains(&response.status) {
                body.clear();
            }
            let outcome = response.to_string();
            (
                Response { body, outcome },
                !(response.is_unframed && has_died()),
            )
        }
        StatusMessage::Send(text) => {
            let (body, is_closed) = exchange_text(stream, text).await?;
            let outcome = quote(&reader.secrets.hide(&body));
            (Response { body, outcome }, is_closed && !has_died())
        }
    };
    // An unfinished last line may end in the middle of a number.
    if !is_whole && !response.body.is_empty() && !response.body.ends_with('\n') {
        let end = response.body.rfind('\n').map_or(0, |it| it + 1);
        response.body.truncate(end);
        response.outcome.insert_str(0, UNFINISHED);
    }
    Ok(response)
}

/// Sends `text`. Returns the response, and whether the connection was closed after it.
async fn exchange_text(mut stream: Box<dyn ByteStream>, text: &str) -> io::Result<(String, bool)> {
    stream.write_all(text.as_bytes()).await?;
    let mut bytes = Vec::new();
    let mut is_closed = stream.read_buf(&mut bytes).await? == 0;
    while !is_closed && bytes.len() < RESPONSE_MAX {
        let read = stream.read_buf(&mut bytes);
        match timeout_at::<SimEnv, _>(SimEnv::now() + SILENCE, read).await {
            Ok(Ok(count)) => is_closed = count == 0,
            Ok(Err(_)) | Err(_) => break,
        }
    }
    Ok((String::from_utf8_lossy(&bytes).into_owned(), is_closed))
}
