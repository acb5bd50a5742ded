//! The harness of d-engine, which nobody of us wrote: its server with its own file storage, three or five nodes of it, and its promise that
//! writes and reads of the policy LinearizableRead are linearizable.

use d_engine_proto::client::{
    ClientReadRequest, ClientResponse, ClientWriteRequest, ReadConsistencyPolicy, WriteCommand,
    client_response::SuccessResult,
    raft_client_service_client::RaftClientServiceClient,
    write_command::{Insert, Operation as Write},
};
use d_engine_proto::error::ErrorCode;
use d_engine_server::{FileStateMachine, FileStorageEngine, NodeBuilder, StateMachine};
use serde::{Deserialize, Serialize};
use squall::{
    Client, Draws, Harness, Node, Operation, Unanswered,
    host::{fs, rpc_0_13 as rpc},
};
use std::{collections::BTreeMap, net::SocketAddr, path::PathBuf, process::ExitCode, sync::Arc};
use tonic::{
    Code, Status,
    transport::{Channel, Endpoint},
};

const KEYS: u64 = 4;

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Op {
    Get { key: String },
    Put { key: String, value: u64 },
}

impl Operation for Op {
    fn is_read(&self) -> bool {
        matches!(self, Op::Get { .. })
    }

    fn object(&self) -> Option<String> {
        let (Op::Get { key } | Op::Put { key, .. }) = self;
        Some(key.clone())
    }

    fn looked_at_by(&self) -> Option<Op> {
        let (Op::Get { key } | Op::Put { key, .. }) = self;
        Some(Op::Get { key: key.clone() })
    }
}

struct User(RaftClientServiceClient<Channel>);

impl User {
    fn of(addr: SocketAddr) -> User {
        User(RaftClientServiceClient::new(rpc::connect_lazy(
            Endpoint::from_shared(format!("http://{addr}")).expect("an address"),
        )))
    }
}

/// What d-engine says before it begins anything: it is not the leader, or not ready. All else is unknown.
fn ended(status: Status) -> Unanswered {
    let why = format!("{:?}: {}", status.code(), status.message());
    match (status.code(), status.message()) {
        (Code::FailedPrecondition, "Not leader") | (Code::Unavailable, "Service is not ready") => {
            Unanswered::refused(why)
        }
        _ if never_connected(&status) => Unanswered::refused(why),
        _ => Unanswered::unknown(why),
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

fn succeeded(response: ClientResponse) -> Result<Option<SuccessResult>, Unanswered> {
    match ErrorCode::try_from(response.error) {
        Ok(ErrorCode::Success) => Ok(response.success_result),
        Ok(ErrorCode::NotLeader) => Err(Unanswered::refused("not the leader")),
        code => Err(Unanswered::unknown(format!("{code:?}"))),
    }
}

impl Client for User {
    type Op = Op;
    type Answer = Option<u64>;

    async fn call(&mut self, op: &Op) -> Result<Option<u64>, Unanswered> {
        match op.clone() {
            Op::Get { key } => {
                let consistency_policy = Some(ReadConsistencyPolicy::LinearizableRead as i32);
                let request = ClientReadRequest {
                    client_id: 1,
                    keys: vec![key.into()],
                    consistency_policy,
                };
                match succeeded(
                    self.0
                        .handle_client_read(request)
                        .await
                        .map_err(ended)?
                        .into_inner(),
                )? {
                    Some(SuccessResult::ReadData(read)) => Ok(read
                        .results
                        .first()
                        .and_then(|r| std::str::from_utf8(&r.value).ok()?.parse().ok())),
                    other => Err(Unanswered::unknown(format!("{other:?}"))),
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
                match succeeded(
                    self.0
                        .handle_client_write(request)
                        .await
                        .map_err(ended)?
                        .into_inner(),
                )? {
                    Some(SuccessResult::WriteResult(write)) if write.succeeded => Ok(None),
                    other => Err(Unanswered::unknown(format!("{other:?}"))),
                }
            }
        }
    }
}

type Failed = Box<dyn std::error::Error + Send + Sync>;

/// The configuration of a node, as d-engine's own examples write it. Snapshots are off.
fn config(node: &Node) -> String {
    let members: Vec<_> = node
        .members()
        .iter()
        .map(|(id, addr)| {
            format!("{{ id = {id}, name = 'n{id}', address = '{addr}', role = 1, status = 3 }}")
        })
        .collect();
    format!(
        "[cluster]\nnode_id = {}\nlisten_address = '{}'\ninitial_cluster = [{}]\ndb_root_dir = 'db'\nlog_dir = 'logs'\n\
         [raft.snapshot]\nenable = false\nsnapshots_dir = 'db/snapshots'\n",
        node.id(),
        node.addr(),
        members.join(", ")
    )
}

/// The life of a node: what `StandaloneEngine::run_custom` does, step by step, so that the harness is told who leads and what each holds.
async fn life(node: Node) -> Result<(), Failed> {
    let storage = Arc::new(FileStorageEngine::new(PathBuf::from("db/storage"))?);
    let machine = Arc::new(FileStateMachine::new(PathBuf::from("db/state_machine")).await?);
    // Not the machine itself: it writes its files when it is dropped, and the harness drops this when the node is long gone.
    let held = Arc::downgrade(&machine);
    node.holds(move || {
        let Some(held) = held.upgrade() else {
            return (0, BTreeMap::new());
        };
        let value = |n: u64| {
            held.get(format!("k{n}").as_bytes())
                .ok()
                .flatten()
                .map(|v| String::from_utf8_lossy(&v).into_owned())
        };
        let values: BTreeMap<u64, Option<String>> = (1..=KEYS).map(|n| (n, value(n))).collect();
        (held.last_applied().index, values)
    });
    fs::write("d-engine.toml", config(&node))?;
    let (_stop, stopped) = tokio::sync::watch::channel(());
    let it = NodeBuilder::new(Some("d-engine.toml"), stopped)
        .storage_engine(storage)
        .state_machine(machine)
        .start()
        .await?;
    let mut leader = it.leader_change_notifier();
    tokio::spawn(async move {
        loop {
            let seen = leader
                .borrow_and_update()
                .as_ref()
                .map(|it| (it.leader_id, it.term));
            if let Some((id, term)) = seen {
                if u64::from(id) == node.id() {
                    node.leads(term)
                } else {
                    node.follows(term)
                }
            }
            if leader.changed().await.is_err() {
                return;
            }
        }
    });
    it.run().await?;
    Ok(())
}

fn mixed(draws: &mut Draws) -> Op {
    let key = format!("k{}", draws.in_range(1..=KEYS));
    if draws.below(2) == 0 {
        Op::Get { key }
    } else {
        Op::Put {
            key,
            value: draws.below(1_000_000_000),
        }
    }
}

fn main() -> ExitCode {
    // With RUST_LOG, what d-engine itself says goes to standard error.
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
        .service(life)
        .client(User::of)
        .workload("mixed", "linearizable gets and puts of four keys", mixed)
        .specification(None, |held: &Option<u64>, op, answer| match op {
            Op::Put { value, .. } => Some(Some(*value)),
            Op::Get { .. } => answer.is_none_or(|answer| answer == held).then_some(*held),
        })
        .main()
}
