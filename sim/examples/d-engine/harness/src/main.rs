//! The harness for d-engine, a third-party Raft key-value server.
//!
//! It runs the server with its file storage, and checks that writes and `LinearizableRead` reads
//! are linearizable.

#[path = "../../../registers.rs"]
mod registers;

use d_engine_proto::client::{
    ClientReadRequest, ClientResponse, ClientWriteRequest, ReadConsistencyPolicy, WriteCommand,
    client_response::SuccessResult,
    raft_client_service_client::RaftClientServiceClient,
    write_command::{Insert, Operation as Write},
};
use d_engine_proto::error::ErrorCode;
use d_engine_server::{FileStateMachine, FileStorageEngine, NodeBuilder, StateMachine};
use registers::{KEYS, Op, mixed, register};
use squall::{
    CallError, Client, Harness, Node,
    host::{fs, rpc_0_13 as rpc},
};
use std::{collections::BTreeMap, net::SocketAddr, path::PathBuf, process::ExitCode, sync::Arc};
use tonic::{
    Code, Status,
    transport::{Channel, Endpoint},
};

/// A gRPC client of one node.
struct NodeClient(RaftClientServiceClient<Channel>);

impl NodeClient {
    fn new(addr: SocketAddr) -> NodeClient {
        NodeClient(RaftClientServiceClient::new(rpc::connect_lazy(
            Endpoint::from_shared(format!("http://{addr}"))
                .expect("a socket address is a valid URI"),
        )))
    }
}

/// Classifies a gRPC error. A request had no effect if the node was not the leader, was not ready,
/// or refused the connection. After any other error its outcome is unknown.
fn to_call_error(status: Status) -> CallError {
    let reason = format!("{:?}: {}", status.code(), status.message());
    match (status.code(), status.message()) {
        (Code::FailedPrecondition, "Not leader") | (Code::Unavailable, "Service is not ready") => {
            CallError::refused(reason)
        }
        _ if never_connected(&status) => CallError::refused(reason),
        _ => CallError::unknown(reason),
    }
}

fn never_connected(status: &Status) -> bool {
    let mut next: Option<&(dyn std::error::Error + 'static)> = Some(status);
    while let Some(error) = next {
        if error
            .downcast_ref::<std::io::Error>()
            .is_some_and(|e| e.kind() == std::io::ErrorKind::ConnectionRefused)
        {
            return true;
        }
        next = error.source();
    }
    false
}

fn into_result(response: ClientResponse) -> Result<Option<SuccessResult>, CallError> {
    match ErrorCode::try_from(response.error) {
        Ok(ErrorCode::Success) => Ok(response.success_result),
        Ok(ErrorCode::NotLeader) => Err(CallError::refused("not the leader")),
        code => Err(CallError::unknown(format!("{code:?}"))),
    }
}

impl Client for NodeClient {
    type Op = Op;
    type Answer = Option<u64>;

    async fn call(&mut self, op: &Op) -> Result<Option<u64>, CallError> {
        match op.clone() {
            Op::Get { key } => {
                let consistency_policy = Some(ReadConsistencyPolicy::LinearizableRead as i32);
                let request = ClientReadRequest {
                    client_id: 1,
                    keys: vec![key.into()],
                    consistency_policy,
                };
                match into_result(
                    self.0
                        .handle_client_read(request)
                        .await
                        .map_err(to_call_error)?
                        .into_inner(),
                )? {
                    Some(SuccessResult::ReadData(read)) => Ok(read
                        .results
                        .first()
                        .and_then(|r| std::str::from_utf8(&r.value).ok()?.parse().ok())),
                    other => Err(CallError::unknown(format!("{other:?}"))),
                }
            }
            Op::Put { key, value } => {
                let insert = Insert {
                    key: key.into(),
                    value: value.to_string().into(),
                    ttl_secs: 0,
                };
                let request = ClientWriteRequest {
                    client_id: 1,
                    command: Some(WriteCommand {
                        operation: Some(Write::Insert(insert)),
                    }),
                };
                match into_result(
                    self.0
                        .handle_client_write(request)
                        .await
                        .map_err(to_call_error)?
                        .into_inner(),
                )? {
                    Some(SuccessResult::WriteResult(write)) if write.succeeded => Ok(None),
                    other => Err(CallError::unknown(format!("{other:?}"))),
                }
            }
        }
    }
}

type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// Returns a node's configuration file, based on d-engine's examples. Snapshots are disabled.
fn config(node: &Node) -> String {
    let members: Vec<_> = node
        .members()
        .iter()
        .map(|(id, addr)| {
            format!("{{ id = {id}, name = 'n{id}', address = '{addr}', role = 1, status = 3 }}")
        })
        .collect();
    format!(
        "[cluster]\nnode_id = {}\nlisten_address = '{}'\ninitial_cluster = [{}]\n\
         db_root_dir = 'db'\nlog_dir = 'logs'\n\
         [raft.snapshot]\nenable = false\nsnapshots_dir = 'db/snapshots'\n",
        node.id(),
        node.addr(),
        members.join(", ")
    )
}

/// Runs one node. This repeats the steps of `StandaloneEngine::run_custom`, so that it can report
/// the node's state and leadership to the harness.
async fn run_node(node: Node) -> Result<(), BoxError> {
    let storage = Arc::new(FileStorageEngine::new(PathBuf::from("db/storage"))?);
    let state_machine = Arc::new(FileStateMachine::new(PathBuf::from("db/state_machine")).await?);
    // The probe outlives the node, so it holds a weak reference: the state machine writes its files
    // when it is dropped.
    let weak = Arc::downgrade(&state_machine);
    node.state_probe(move || {
        let Some(state) = weak.upgrade() else {
            return (0, BTreeMap::new());
        };
        let value = |n: u64| {
            state
                .get(format!("k{n}").as_bytes())
                .ok()
                .flatten()
                .map(|v| String::from_utf8_lossy(&v).into_owned())
        };
        let values: BTreeMap<u64, Option<String>> = (1..=KEYS).map(|n| (n, value(n))).collect();
        (state.last_applied().index, values)
    });
    fs::write("d-engine.toml", config(&node))?;
    let (_stop, stopped) = tokio::sync::watch::channel(());
    let server = NodeBuilder::new(Some("d-engine.toml"), stopped)
        .storage_engine(storage)
        .state_machine(state_machine)
        .start()
        .await?;
    let mut leader = server.leader_change_notifier();
    tokio::spawn(async move {
        loop {
            let current = leader
                .borrow_and_update()
                .as_ref()
                .map(|info| (info.leader_id, info.term));
            if let Some((id, term)) = current {
                if u64::from(id) == node.id() {
                    node.report_leader(term)
                } else {
                    node.report_follower(term)
                }
            }
            if leader.changed().await.is_err() {
                return;
            }
        }
    });
    server.run().await?;
    Ok(())
}

fn main() -> ExitCode {
    // Set RUST_LOG to print d-engine's log to standard error.
    let filter = tracing_subscriber::EnvFilter::from_default_env();
    tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(std::io::stderr)
        .without_time()
        .with_ansi(false)
        .init();
    Harness::new("d-engine")
        .about("d-engine 0.2.4, a published Raft key-value server, with its own file storage")
        .has_leaders()
        .service(run_node)
        .client(NodeClient::new)
        .workload("mixed", "linearizable gets and puts of four keys", mixed)
        .specification(None, register)
        .main()
}
