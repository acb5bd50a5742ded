//! The harness of quorumkv: once on the ports of the simulated machine, and once, as `quorumkv-on-tokio`, on a tokio runtime in each node.
//! It is the same service and the same client both times.

use quorumkv::pb::{GetRequest, PutRequest, kv_client::KvClient};
use serde::{Deserialize, Serialize};
use squall::{
    Client, Draws, Harness, Operation, SimDisk, SimEnv, SimNet, Unanswered,
    host::ports::{HostDisk, HostEnv, HostNet},
};
use squall_env::Env;
use squall_rpc::{
    Channel, ChannelOptions, Refusals,
    outcome::{Certainty, classify},
};
use std::process::ExitCode;
use tonic::{Code, Status};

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

struct User<E: Env>(KvClient<Channel<E>>);

/// The service says FailedPrecondition before it writes anything; a request that was never sent did nothing either.
fn ended(status: Status) -> Unanswered {
    let is_certain = status.code() == Code::FailedPrecondition
        || classify(&status, &Refusals::NONE) == Certainty::Definite;
    if is_certain {
        Unanswered::refused(status.message())
    } else {
        status.into()
    }
}

impl<E: Env> Client for User<E> {
    type Op = Op;
    type Answer = Option<u64>;

    async fn call(&mut self, op: &Op) -> Result<Option<u64>, Unanswered> {
        match op.clone() {
            Op::Get { key } => Ok(self
                .0
                .get(GetRequest { key })
                .await
                .map_err(ended)?
                .into_inner()
                .value),
            Op::Put { key, value } => self
                .0
                .put(PutRequest { key, value })
                .await
                .map(|_| None)
                .map_err(ended),
        }
    }
}

fn mixed(draws: &mut Draws) -> Op {
    let key = format!("k{}", draws.in_range(1..=4));
    if draws.below(2) == 0 {
        Op::Get { key }
    } else {
        Op::Put {
            key,
            value: draws.below(1_000_000_000),
        }
    }
}

/// The harness of the service on these ports.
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
            User::<E>(KvClient::new(Channel::new(
                net(),
                addr,
                ChannelOptions::default(),
            )))
        })
        .workload("mixed", "gets and puts of four keys", mixed)
        .specification(None, |held: &Option<u64>, op, answer| match op {
            Op::Put { value, .. } => Some(Some(*value)),
            Op::Get { .. } => answer.is_none_or(|answer| answer == held).then_some(*held),
        })
        .bug(
            "local-read",
            "a node answers from what it holds, and asks nobody",
        )
        .bug(
            "no-write-back",
            "a reader leaves what it found where it was",
        )
        .bug(
            "ack-early",
            "a write is acknowledged when one replica has it",
        )
        .bug("no-sync", "a version counts before it is durable")
}

fn main() -> ExitCode {
    let on_ports = harness::<SimEnv>(
        "quorumkv",
        "quorum registers, written on the ports",
        SimNet::current,
        SimDisk::current,
    )
    .on_ports();
    let on_tokio = harness::<HostEnv>(
        "quorumkv-on-tokio",
        "the same, on a tokio runtime in each node",
        HostNet::default,
        HostDisk::current,
    );
    squall::squall_cli::main(vec![on_ports.pack(), on_tokio.pack()])
}
