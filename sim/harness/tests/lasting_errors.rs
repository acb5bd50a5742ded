//! Tests the rerun that measures errors without faults, in a test without ordinary workers.

use crate::test_support::call;
use squall_harness::{
    Harness, Node, Scenario,
    host::net::TcpListener,
    kv::{Op, Reply},
};
use std::{
    io,
    sync::atomic::{AtomicBool, Ordering},
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const SCENARIO: &str = "
    format: 1
    name: restart
    cluster: { nodes: 1 }
    workloads: [get-put: { clients: 1, think: 50ms }]
    duration: 2s
    checkers: [liveness]
    allow_untested: [restart-without-disk-read]
    liveness: { within: 2s }
    faults: [{ at: 500ms, kill: { target: n1, restart_after: 10ms } }]
";

/// A store without data, which drops every second request after the first `healthy`.
async fn serve(node: Node, healthy: u32) -> io::Result<()> {
    let listener = TcpListener::bind(node.addr()).await?;
    for served in 0u32.. {
        let (mut stream, _) = listener.accept().await?;
        let mut request = Vec::new();
        drop(stream.read_to_end(&mut request).await);
        let reply = match serde_json::from_slice(&request) {
            _ if served >= healthy && served % 2 == 1 => continue,
            Ok(Op::Get { .. }) => Reply::Value(None),
            _ => Reply::Done,
        };
        drop(stream.write_all(&serde_json::to_vec(&reply)?).await);
    }
    Ok(())
}

/// Tests a store whose first process serves this many requests without errors.
fn test_store(healthy: u32) {
    let has_started = AtomicBool::new(false);
    Harness::kv("store")
        .service(move |node| {
            let healthy = if has_started.swap(true, Ordering::Relaxed) {
                0
            } else {
                healthy
            };
            serve(node, healthy)
        })
        .client_fn(call)
        .test(Scenario::yaml(SCENARIO).seeds(1));
}

#[test]
#[should_panic(expected = "in a rerun without faults")]
fn errors_that_a_restart_leaves_behind_are_a_violation() {
    test_store(u32::MAX);
}

#[test]
fn errors_that_also_begin_without_a_fault_are_not() {
    // The start of the run has no errors, so only the rerun can excuse them.
    test_store(20);
}
