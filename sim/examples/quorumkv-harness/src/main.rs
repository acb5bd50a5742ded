//! The harness for quorumkv.
//!
//! It registers the same service and client as two systems: `quorumkv` runs directly on the
//! simulated machine, and `quorumkv-on-tokio` runs on a tokio runtime in each node.

#[path = "../../registers.rs"]
mod registers;

use quorumkv::pb::{GetRequest, PutRequest, kv_client::KvClient};
use registers::{Op, mixed, register};
use squall::{
    CallError, Client, Harness, SimDisk, SimEnv, SimNet,
    host::ports::{HostDisk, HostEnv, HostNet},
};
use squall_env::Env;
use squall_rpc::{
    Channel, ChannelOptions, RejectionRules,
    outcome::{Certainty, classify},
};
use std::process::ExitCode;
use tonic::{Code, Status};

/// A gRPC client of one node.
struct NodeClient<E: Env>(KvClient<Channel<E>>);

/// Classifies a gRPC error. A request had no effect if it was never sent, or if quorumkv returned
/// `FailedPrecondition`, which it does only before writing.
fn to_call_error(status: Status) -> CallError {
    let is_certain = status.code() == Code::FailedPrecondition
        || classify(&status, &RejectionRules::NONE) == Certainty::Definite;
    if is_certain {
        CallError::refused(status.message())
    } else {
        status.into()
    }
}

impl<E: Env> Client for NodeClient<E> {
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

/// Builds a harness that runs the service and its clients on the environment `E`.
fn harness<E: Env>(
    name: &str,
    about: &str,
    net: fn() -> E::Net,
    disk: fn() -> E::Disk,
) -> Harness<Op, Option<u64>> {
    Harness::new(name)
        .about(about)
        .service(move |node| async move {
            quorumkv::run::<E>(node.id(), &node.members(), net(), disk()).await
        })
        .client(move |addr| {
            NodeClient::<E>(KvClient::new(Channel::new(
                net(),
                addr,
                ChannelOptions::default(),
            )))
        })
        .workload("mixed", "gets and puts of four keys", mixed)
        .specification(None, register)
        .bug(
            "local-read",
            "a node serves reads without contacting a quorum",
        )
        .bug(
            "no-write-back",
            "a read does not write its result back to a quorum",
        )
        .bug(
            "ack-early",
            "a write is acknowledged after only one replica has it",
        )
        .bug(
            "no-sync",
            "a replica acknowledges a version before it is durable",
        )
}

fn main() -> ExitCode {
    let on_env = harness::<SimEnv>(
        "quorumkv",
        "quorum registers, running directly on the simulated `Env`",
        SimNet::current,
        SimDisk::current,
    )
    .use_env();
    let on_tokio = harness::<HostEnv>(
        "quorumkv-on-tokio",
        "quorum registers, running on a tokio runtime in each node",
        HostNet::default,
        HostDisk::current,
    );
    squall::main(vec![on_env.pack(), on_tokio.pack()])
}
