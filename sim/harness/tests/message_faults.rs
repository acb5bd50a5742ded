//! Tests faults on the messages of a tokio service.

use crate::verdicts::simulate;
use squall_harness::{
    CallError, Harness, Node,
    generic::{Request, Response},
    host::net::{TcpListener, TcpStream},
};
use squall_history::EntryKind;
use std::{io, net::SocketAddr, time::Duration};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// The size of a request, which exceeds the window of TCP.
const BODY: usize = 2 << 20;

/// Acknowledges each whole request, and closes a connection that stays silent for 200 ms.
#[allow(
    clippy::disallowed_methods,
    reason = "a hosted service uses tokio's timers"
)]
async fn serve(node: Node) -> io::Result<()> {
    let listener = TcpListener::bind(node.addr()).await?;
    loop {
        let (mut stream, mut request) = (listener.accept().await?.0, Vec::new());
        let read = stream.read_to_end(&mut request);
        if let Ok(Ok(BODY..)) = tokio::time::timeout(Duration::from_millis(200), read).await {
            _ = stream
                .write_all(b"HTTP/1.0 200 OK\r\nContent-Length: 0\r\n\r\n")
                .await;
        }
    }
}

async fn call(node: SocketAddr, request: Request) -> Result<Response, CallError> {
    let (mut stream, mut text) = (TcpStream::connect(node).await?, String::new());
    let size = if request.op == "enqueue" { BODY } else { 0 };
    let head = format!(
        "POST /{} HTTP/1.0\r\nContent-Length: {size}\r\n\r\n",
        request.op
    );
    stream
        .write_all(&[head.as_bytes(), &vec![0; size]].concat())
        .await?;
    stream.shutdown().await?;
    stream.read_to_string(&mut text).await?;
    if text.is_empty() {
        Err(CallError::unknown("no response"))
    } else {
        Response::from_json(&request, None).map_err(CallError::unknown)
    }
}

/// Returns whether the first operation succeeds under a fault, and its end in milliseconds.
fn first_outcome(fault: &str) -> (bool, u64) {
    let pack = Harness::generic("x").service(serve).client_fn(call).pack();
    let body = format!(
        "cluster: {{ nodes: 1, network: {{ latency: 1ms }} }}\nclients: {{ timeout: 1s }}\n\
         workloads: [queue: {{ clients: 1, think: 100ms, mix: {{ enqueue: 1 }} }}]\n\
         faults: [{{ at: 0s, message: {{ {fault} }} }}]"
    );
    let history = simulate(&pack, &body).unwrap();
    let outcome = history.iter().find_map(|entry| match entry.what {
        EntryKind::Ok { .. } => Some((true, entry.t)),
        EntryKind::Fail { .. } | EntryKind::Info { .. } => Some((false, entry.t)),
        _ => None,
    });
    outcome
        .map(|(is_ok, at)| (is_ok, at.0 / 1_000_000))
        .unwrap()
}

#[test]
fn a_held_response_arrives_when_the_fault_ends_and_a_dropped_one_is_reset() {
    assert!(matches!(
        first_outcome("hold: { response: /other, for: 800ms }"),
        (true, ..400)
    ));
    assert_eq!(
        first_outcome("hold: { response: POST /enqueue, for: 800ms }"),
        (true, 800)
    );
    assert_eq!(
        first_outcome("drop: { response: POST /enqueue, for: 800ms }"),
        (false, 800)
    );
}

#[test]
fn a_sender_with_a_full_window_learns_that_the_receiver_has_closed() {
    assert_eq!(
        first_outcome("hold: { request: POST, for: 800ms }"),
        (false, 800)
    );
}
