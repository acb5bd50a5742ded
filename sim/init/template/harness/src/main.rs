//! The harness: the operations, the client that sends them, and the specification of correct results.
//! Run it with `cargo harness run scenarios/faults.yaml`, or with `cargo test` in this directory.

use serde::{Deserialize, Serialize};
use squall::{CallError, Harness, Node, Operation, Rng, host::net::TcpStream};
use std::{net::SocketAddr, process::ExitCode};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};

/// An operation that a client can invoke.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Op {
    Get { key: String },
    Put { key: String, value: u32 },
}

impl Operation for Op {
    fn is_read(&self) -> bool {
        matches!(self, Op::Get { .. })
    }

    fn object(&self) -> Option<String> {
        let (Op::Get { key } | Op::Put { key, .. }) = self;
        Some(key.clone())
    }
}

/// Sends one request to the node at this address.
async fn call(node: SocketAddr, op: Op) -> Result<Option<u32>, CallError> {
    let mut stream = TcpStream::connect(node).await?;
    let line = match op {
        Op::Get { key } => format!("get {key}\n"),
        Op::Put { key, value } => format!("put {key} {value}\n"),
    };
    stream.write_all(line.as_bytes()).await?;
    let mut response = String::new();
    BufReader::new(stream).read_line(&mut response).await?;
    match response.trim_end() {
        "" => Err(CallError::unknown("connection closed")),
        "refused" => Err(CallError::refused("not the primary")),
        // "ok", or the value of the key.
        other => Ok(other.trim_start_matches("= ").parse().ok()),
    }
}

/// Generates a client's next operation.
fn mixed(rng: &mut Rng) -> Op {
    let key = format!("k{}", rng.in_range(1..=3));
    if rng.below(2) == 0 {
        Op::Get { key }
    } else {
        Op::Put {
            key,
            value: rng.below(1_000_000) as u32,
        }
    }
}

/// Returns the key's value after `op`, or `None` if `result` is wrong. `result` is `None` if the
/// outcome is unknown.
fn register(state: &Option<u32>, op: &Op, result: Option<&Option<u32>>) -> Option<Option<u32>> {
    match op {
        Op::Put { value, .. } => Some(Some(*value)),
        Op::Get { .. } => result
            .is_none_or(|result| result == state)
            .then_some(*state),
    }
}

fn harness() -> Harness<Op, Option<u32>> {
    Harness::new("ledger")
        .has_leaders()
        .service(|node: Node| async move {
            let is_primary = node.id() == 1;
            if is_primary {
                node.report_leader(1);
                node.report_state(&"the primary");
            }
            ledger::run(node.addr(), is_primary).await
        })
        .client_fn(call)
        .workload("mixed", "gets and puts of three keys", mixed)
        .specification(None, register)
}

/// Runs the harness's command line.
pub fn main() -> ExitCode {
    harness().main()
}

#[test]
fn survives_faults() {
    harness().test(squall::Scenario::file("../scenarios/faults.yaml"));
}
