//! The system `primary-backup-kv`: a key-value store with the same broken replication as
//! `primary-backup`. It shows how a pack can reuse the etcd model's workloads and checkers.
//!
//! In release 1657bdb this store was the system `primary-backup`. The scenario parser redirects
//! that release's scenarios and plans here.

use crate::{
    client::REFUSALS,
    server::{PEER_TIMEOUT, PING_INTERVAL},
};
use squall_client::{Nodes, Retrying, Stub, request_with_timeout};
use squall_env::{Env, LocalInstant, Net};
use squall_etcd_model::{
    self as model,
    ops::{Op, Output},
    workloads::SCRIPT_SYNTAX,
};
use squall_history::{Codec, NodeId, Observation, OpResponse, View};
use squall_linear::RawHistory;
use squall_rpc::{
    Channel, ChannelOptions, RejectionRules, Routes, ServerOptions, serve,
    stubs::{self, Methods},
};
use squall_run::{
    BoxFuture, Capabilities, Checker, Client, ClientContext, FinalReads, NodeContext, Pack, SimEnv,
};
use squall_scenario::{
    workloads::{ScriptSyntax, WorkloadKind},
    yaml::Diagnostic,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, LazyLock, Mutex, MutexGuard},
    time::Duration,
};
use tonic::{Request, Response, Status, client::Grpc};

const SERVICE: &str = "squall.primary_backup.Store";
const EXECUTE: &str = "/squall.primary_backup.Store/Execute";
const REPLICATE: &str = "/squall.primary_backup.Store/Replicate";

const OPERATIONS: [&str; 3] = ["get", "put", "cas"];

/// The part of etcd's script syntax that this store supports.
static SCRIPT: ScriptSyntax = ScriptSyntax {
    about: "get: KEY; put: { key, value }; \
            cas: { key, expect, value } (omit expect to require an absent key)",
    read: |decoder, key, node| {
        if OPERATIONS.contains(&key) || decoder.is_plan() {
            return (SCRIPT_SYNTAX.read)(decoder, key, node);
        }
        let text = format!("this system does not support `{key}`: use `get`, `put` or `cas`");
        decoder.error(Diagnostic::new(node.place, text))
    },
    schemas: |vocabulary| {
        let mut all = (SCRIPT_SYNTAX.schemas)(vocabulary);
        all.retain(|key, _| OPERATIONS.contains(&key.as_str()));
        all
    },
    ..SCRIPT_SYNTAX
};

/// A client request: a get if `value` is `None`, a compare-and-swap if `compare` is true, and
/// otherwise a put.
#[derive(Clone, PartialEq, prost::Message)]
struct Command {
    #[prost(string, tag = "1")]
    key: String,
    #[prost(string, optional, tag = "2")]
    value: Option<String>,
    #[prost(bool, tag = "3")]
    compare: bool,
    #[prost(string, optional, tag = "4")]
    expect: Option<String>,
}

/// The response to a `Command`: the key's previous value, and whether a new value was written.
#[derive(Clone, PartialEq, prost::Message)]
struct Reply {
    #[prost(string, optional, tag = "1")]
    previous: Option<String>,
    #[prost(bool, tag = "2")]
    written: bool,
}

/// A write sent to a backup, or a ping if it has no `key`.
#[derive(Clone, PartialEq, prost::Message)]
struct Update {
    #[prost(uint32, tag = "1")]
    from: u32,
    #[prost(string, optional, tag = "2")]
    key: Option<String>,
    #[prost(string, tag = "3")]
    value: String,
}

/// A key-value store that loses writes under partitions and crashes. It supports get, put and
/// compare-and-swap.
pub struct PrimaryBackupKv;

struct State {
    data: BTreeMap<String, String>,
    /// The time of the last message from each node.
    last_seen: BTreeMap<NodeId, LocalInstant>,
}

struct Replica {
    id: NodeId,
    state: Mutex<State>,
    peers: Vec<Channel<SimEnv>>,
}

impl Replica {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state
            .lock()
            .expect("the state mutex must not be poisoned")
    }

    /// Sends an update to every peer without waiting for the responses.
    fn broadcast(&self, key: Option<String>, value: String) {
        for peer in &self.peers {
            let (mut peer, update) = (
                Grpc::new(peer.clone()),
                Update {
                    from: self.id.0,
                    key: key.clone(),
                    value: value.clone(),
                },
            );
            drop(SimEnv::spawn(async move {
                stubs::unary::<_, _, ()>(&mut peer, REPLICATE, Request::new(update)).await
            }));
        }
    }

    fn execute(
        &self,
        Command {
            key,
            value,
            compare,
            expect,
        }: Command,
    ) -> Result<Response<Reply>, Status> {
        let (mut state, now) = (self.state(), SimEnv::now());
        if state
            .last_seen
            .range(..self.id)
            .any(|(_, seen_at)| now.since(*seen_at) < PEER_TIMEOUT)
        {
            return Err(Status::failed_precondition("not the primary"));
        }
        let previous = state.data.get(&key).cloned();
        let write = value.filter(|_| !compare || previous == expect);
        let written = write.is_some();
        if let Some(value) = write {
            state.data.insert(key.clone(), value.clone());
            self.broadcast(Some(key), value);
        }
        Ok(Response::new(Reply { previous, written }))
    }

    fn replicate(&self, Update { from, key, value }: Update) -> Response<()> {
        let mut state = self.state();
        state.last_seen.insert(NodeId(from), SimEnv::now());
        state.data.extend(key.map(|key| (key, value)));
        Response::new(())
    }

    /// Returns the FNV-1a hash of the contents, which the `replicas-equal` checker compares.
    fn hash(&self) -> u64 {
        let state = self.state();
        let bytes = state
            .data
            .iter()
            .flat_map(|(key, value)| key.bytes().chain([0]).chain(value.bytes()).chain([0]));
        bytes.fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
            (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3)
        })
    }
}

impl Pack for PrimaryBackupKv {
    fn name(&self) -> &'static str {
        "primary-backup-kv"
    }

    fn about(&self) -> &'static str {
        "a deliberately broken key-value store (get, put, cas), replicated like primary-backup"
    }

    fn gives(&self) -> Capabilities {
        Capabilities {
            retries: true,
            http2: true,
            ..Capabilities::NOTHING
        }
    }

    fn may_share_process(&self) -> bool {
        true
    }

    fn workloads(&self) -> &'static [WorkloadKind] {
        static SUPPORTED: LazyLock<Vec<WorkloadKind>> = LazyLock::new(|| {
            let mut kinds = model::workloads::ALL.to_vec();
            kinds.retain(|kind| kind.name == "register");
            kinds.push(WorkloadKind::script(&SCRIPT));
            kinds
        });
        &SUPPORTED
    }

    fn checkers(&self) -> &'static [Checker] {
        model::checks::ALL
    }

    fn dialect(&self) -> Codec {
        model::DIALECT
    }

    fn rule(&self, checker: &str, kind: &str) -> Option<&'static str> {
        model::rule(checker, kind)
    }

    fn calls(&self) -> fn(&View<'_>) -> Option<RawHistory> {
        |view| {
            model::ops::View::with_typed(view, |view| {
                model::checks::linearizable::raw_history(view.ops())
            })
        }
    }

    fn leftovers(&self) -> Box<dyn FinalReads> {
        Box::new(UsedKeys::default())
    }

    fn boot(&self, node: NodeContext) -> BoxFuture<'static, Result<(), String>> {
        Box::pin(async move {
            let options = ChannelOptions {
                default_deadline: Some(Duration::from_millis(500)),
                ..Default::default()
            };
            let peers = node.members.iter().filter(|(id, _)| **id != node.id);
            let peers = peers
                .map(|(_, addr)| Channel::new(node.net.clone(), *addr, options.clone()))
                .collect();
            let now = SimEnv::now();
            let state = State {
                data: BTreeMap::new(),
                last_seen: node.members.keys().map(|id| (*id, now)).collect(),
            };
            let replica = Arc::new(Replica {
                id: node.id,
                state: Mutex::new(state),
                peers,
            });
            let listener = node
                .net
                .listen(node.members[&node.id])
                .await
                .map_err(|e| e.to_string())?;
            let (for_probe, for_display, for_pings) =
                (replica.clone(), replica.clone(), replica.clone());
            node.on_probe(move || {
                vec![Observation::Final {
                    applied: 0,
                    hash: for_probe.hash(),
                }]
            });
            node.on_inspect(move || serde_json::json!({ "keys": for_display.state().data }));
            drop(SimEnv::spawn(async move {
                loop {
                    for_pings.broadcast(None, String::new());
                    SimEnv::sleep(PING_INTERVAL).await;
                }
            }));
            let mut methods = Methods::of(SERVICE);
            methods.unary(EXECUTE, &replica, |replica, request| {
                Box::pin(async move { replica.execute(request.into_inner()) })
            });
            methods.unary(REPLICATE, &replica, |replica, request| {
                Box::pin(async move { Ok(replica.replicate(request.into_inner())) })
            });
            serve::<SimEnv>(
                listener,
                Routes::default().add_methods(methods),
                ServerOptions::default(),
            )
            .await
            .map_err(|e| e.to_string())
        })
    }

    fn client(&self, client: ClientContext) -> Box<dyn Client> {
        Retrying::simulated(&client, &ChannelOptions::default(), StoreClient)
    }
}

/// The keys that clients used. Each is read once more after faults stop.
#[derive(Default)]
struct UsedKeys(BTreeSet<String>);

impl FinalReads for UsedKeys {
    fn asked(&mut self, op: &squall_history::Op) {
        self.0.extend(
            op.get::<Op>()
                .into_iter()
                .flat_map(Op::keys)
                .map(str::to_string),
        );
    }

    fn write_probe(&self, attempt: u64) -> Option<squall_history::Op> {
        Some(
            Op::Put {
                key: "liveness".to_string(),
                value: format!("probe-{attempt}"),
            }
            .into(),
        )
    }

    fn reads(&self) -> Vec<squall_history::Op> {
        self.0
            .iter()
            .map(|key| Op::Get { key: key.clone() }.into())
            .collect()
    }
}

struct StoreClient;

impl Stub<SimEnv> for StoreClient {
    type Ask = Op;
    type Answer = Output;

    fn refusals(&self) -> &RejectionRules {
        &REFUSALS
    }

    async fn attempt(
        &mut self,
        nodes: &Nodes<SimEnv>,
        op: &Op,
        timeout: Duration,
    ) -> Result<OpResponse<Output>, Status> {
        let (command, output): (Command, fn(Reply) -> Output) = match op.clone() {
            Op::Get { key } => (
                Command {
                    key,
                    ..Command::default()
                },
                |reply| Output::Got {
                    value: reply.previous,
                },
            ),
            Op::Put { key, value } => (
                Command {
                    key,
                    value: Some(value),
                    ..Command::default()
                },
                |_| Output::Done,
            ),
            Op::Cas { key, expect, value } => (
                Command {
                    key,
                    value: Some(value),
                    compare: true,
                    expect,
                },
                |reply| Output::Swapped { yes: reply.written },
            ),
            _ => {
                return Err(Status::unimplemented(
                    "not supported: this store has only get, put and cas",
                ));
            }
        };
        let mut node = Grpc::new(nodes.current());
        let reply =
            stubs::unary(&mut node, EXECUTE, request_with_timeout(timeout, command)).await?;
        Ok(OpResponse {
            output: output(reply.into_inner()),
            position: None,
        })
    }
}
