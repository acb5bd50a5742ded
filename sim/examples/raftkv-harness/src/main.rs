//! The harness for raftkv.
//!
//! Run `cargo test -p raftkv-harness` for a few seeds, or `cargo run --release -p raftkv-harness --
//! sweep scenarios/raftkv` for a full sweep.

#[path = "../../registers.rs"]
mod registers;

use raftkv::{
    BoxError,
    pb::{GetRequest, PutRequest, kv_client::KvClient},
};
use registers::{Op, mixed, register};
use squall::{CallError, Client, Harness, Node, host::rpc};
use std::{net::SocketAddr, path::Path, process::ExitCode};
use tonic::{
    Code, Status,
    transport::{Channel, Endpoint},
};

/// A gRPC client of one node.
struct NodeClient(KvClient<Channel>);

impl NodeClient {
    fn new(addr: SocketAddr) -> NodeClient {
        NodeClient(KvClient::new(rpc::connect_lazy(
            Endpoint::from_shared(format!("http://{addr}"))
                .expect("a socket address is a valid URI"),
        )))
    }
}

/// Classifies a gRPC error. raftkv returns `FailedPrecondition` only if the request had no effect.
fn to_call_error(status: Status) -> CallError {
    if status.code() == Code::FailedPrecondition {
        CallError::refused(status.message())
    } else {
        status.into()
    }
}

impl Client for NodeClient {
    type Op = Op;
    type Answer = Option<u64>;

    async fn call(&mut self, op: &Op) -> Result<Option<u64>, CallError> {
        match op.clone() {
            Op::Get { key } => Ok(self
                .0
                .get(GetRequest { key })
                .await
                .map_err(to_call_error)?
                .into_inner()
                .value),
            Op::Put { key, value } => self
                .0
                .put(PutRequest { key, value })
                .await
                .map(|_| None)
                .map_err(to_call_error),
        }
    }
}

/// Runs one node, and reports its state and leadership to the harness.
async fn run_node(node: Node) -> Result<(), BoxError> {
    let server = raftkv::Node::start(node.id(), &node.members(), Path::new("data")).await?;
    let state_machine = server.state_machine.clone();
    node.state_probe(move || {
        let state = state_machine.state();
        (state.applied(), state.values.clone())
    });
    let mut metrics = server.raft.metrics();
    tokio::spawn(async move {
        let mut previous = None;
        loop {
            let (term, is_leader) = {
                let metrics = metrics.borrow_and_update();
                (metrics.current_term, metrics.state.is_leader())
            };
            if previous.replace((term, is_leader)) != Some((term, is_leader)) {
                if is_leader {
                    node.report_leader(term)
                } else {
                    node.report_follower(term)
                }
            }
            if metrics.changed().await.is_err() {
                return;
            }
        }
    });
    server.serve().await
}

fn harness() -> Harness<Op, Option<u64>> {
    Harness::new("raftkv")
        .about("a key-value service on openraft 0.9, tokio and tonic")
        .has_leaders()
        .service(run_node)
        .client(NodeClient::new)
        .workload("mixed", "gets and puts of four keys", mixed)
        .specification(None, register)
}

fn main() -> ExitCode {
    harness().main()
}

#[test]
fn survives_faults() {
    harness().test(squall::Scenario::file("../scenarios/raftkv/faults.yaml").seeds(3));
}
