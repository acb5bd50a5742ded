//! Tests that an in-process cluster must tolerate a loss again, in a test without ordinary workers.

use crate::test_support::call;
use squall_harness::{
    Harness, Node, Scenario,
    host::net::{TcpListener, TcpStream},
    kv::{Op, Reply},
};
use std::{collections::BTreeMap, io, net::SocketAddr, time::Duration};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    time::timeout,
};

const PEER_PORT: u16 = 9;
const TIMEOUT: Duration = Duration::from_millis(50);

const SCENARIO: &str = "
    format: 1
    name: partition
    cluster: { nodes: 3 }
    workloads: [get-put: { clients: 1, think: 20ms }]
    duration: 2s
    liveness: { within: 3s }
    faults: [{ at: 500ms, partition: { isolate: n3, for: 1s } }]
";

/// A store on n1, which responds if `needed` of its peers accept a connection.
async fn serve(node: Node, needed: usize, forgets_peers: bool) -> io::Result<()> {
    let peer_address = |address: SocketAddr| SocketAddr::new(address.ip(), PEER_PORT);
    if node.id() != 1 {
        let listener = TcpListener::bind(peer_address(node.addr())).await?;
        loop {
            drop(listener.accept().await?);
        }
    }
    let listener = TcpListener::bind(node.addr()).await?;
    let (mut peers, mut data) = (node.peers(), BTreeMap::new());
    loop {
        let (mut stream, _) = listener.accept().await?;
        let mut request = Vec::new();
        drop(timeout(TIMEOUT, stream.read_to_end(&mut request)).await);
        let mut reached = BTreeMap::new();
        for (id, address) in peers.clone() {
            if let Ok(Ok(_)) = timeout(TIMEOUT, TcpStream::connect(peer_address(address))).await {
                reached.insert(id, address);
            }
        }
        let has_quorum = reached.len() >= needed;
        if forgets_peers && !data.is_empty() {
            peers = reached;
        }
        let reply = match serde_json::from_slice(&request) {
            Ok(Op::Get { key }) if has_quorum => Reply::Value(data.get(&key).cloned()),
            Ok(Op::Put { key, value }) if has_quorum => {
                data.insert(key, value);
                Reply::Done
            }
            _ => continue,
        };
        drop(stream.write_all(&serde_json::to_vec(&reply)?).await);
    }
}

fn test_store(needed: usize, forgets_peers: bool) {
    Harness::kv("store")
        .service(move |node| serve(node, needed, forgets_peers))
        .client_fn(call)
        .test(Scenario::yaml(SCENARIO).seeds(1));
}

#[test]
#[should_panic(expected = "n3 seems not to have rejoined")]
fn a_peer_that_is_left_out_is_a_violation() {
    test_store(1, true);
}

#[test]
#[should_panic(expected = "`tolerance` was not tested")]
fn a_cluster_that_needs_all_its_nodes_must_say_so() {
    test_store(2, false);
}
