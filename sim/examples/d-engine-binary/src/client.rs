//! A client of the `register` workload, which reads operations as JSON lines and sends them to
//! d-engine's gRPC API.

use d_engine_proto::{
    client::{
        ClientReadRequest, ClientResponse, ClientWriteRequest, ReadConsistencyPolicy, WriteCommand,
        client_response::SuccessResult,
        raft_client_service_client::RaftClientServiceClient,
        write_command::{CompareAndSwap, Delete, Insert, Operation as Write},
    },
    error::ErrorCode,
};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::{error::Error, io, time::Duration};
use tokio::time::timeout;
use tonic::{Code, Status, transport::Channel};

#[derive(Deserialize)]
struct Request {
    #[serde(flatten)]
    op: Op,
    key: String,
    node: Node,
    timeout_ms: u64,
}

#[derive(Deserialize)]
#[serde(tag = "op", rename_all = "lowercase")]
enum Op {
    Read,
    Write {
        value: String,
    },
    Cas {
        expected: Option<String>,
        value: String,
    },
    Delete,
}

#[derive(Deserialize)]
struct Node {
    host: String,
    port: u16,
}

#[derive(Serialize)]
#[serde(tag = "outcome", rename_all = "lowercase")]
enum Outcome {
    Ok { value: Value },
    Fail { error: String },
    Unknown { error: String },
}

/// An operation that did not succeed.
enum Failure {
    NoEffect(String),
    Unknown(String),
}

impl From<Status> for Failure {
    fn from(status: Status) -> Failure {
        let error = format!("{:?}: {}", status.code(), status.message());
        match (status.code(), status.message()) {
            (Code::FailedPrecondition, "Not leader")
            | (Code::Unavailable, "Service is not ready") => Failure::NoEffect(error),
            _ => Failure::Unknown(error),
        }
    }
}

type Stub = RaftClientServiceClient<Channel>;

/// Holds a connection to the node that served the last operation.
#[derive(Default)]
struct Client(Option<(String, Stub)>);

impl Client {
    async fn perform(&mut self, request: Request) -> Result<Value, Failure> {
        let url = format!("http://{}:{}", request.node.host, request.node.port);
        let mut stub = match self.0.take() {
            Some((connected, stub)) if connected == url => stub,
            _ => Stub::connect(url.clone())
                .await
                .map_err(|error| Failure::NoEffect(format!("cannot connect: {error}")))?,
        };
        let value = send(&mut stub, request.key, request.op).await?;
        self.0 = Some((url, stub));
        Ok(value)
    }
}

async fn send(stub: &mut Stub, key: String, op: Op) -> Result<Value, Failure> {
    let key = key.into();
    let is_cas = matches!(op, Op::Cas { .. });
    let write = match op {
        Op::Read => {
            let request = ClientReadRequest {
                client_id: 1,
                keys: vec![key],
                consistency_policy: Some(ReadConsistencyPolicy::LinearizableRead.into()),
            };
            return match result(stub.handle_client_read(request).await?.into_inner())? {
                SuccessResult::ReadData(data) => {
                    let entry = data.results.first();
                    Ok(entry.map(|e| String::from_utf8_lossy(&e.value)).into())
                }
                other => Err(Failure::Unknown(format!("{other:?}"))),
            };
        }
        Op::Write { value } => Write::Insert(Insert {
            key,
            value: value.into(),
            ttl_secs: 0,
        }),
        Op::Cas { expected, value } => Write::CompareAndSwap(CompareAndSwap {
            key,
            expected_value: expected.map(Into::into),
            new_value: value.into(),
        }),
        Op::Delete => Write::Delete(Delete { key }),
    };
    let request = ClientWriteRequest {
        client_id: 1,
        command: Some(WriteCommand {
            operation: Some(write),
        }),
    };
    match result(stub.handle_client_write(request).await?.into_inner())? {
        SuccessResult::WriteResult(write) if write.succeeded || is_cas => {
            Ok(write.succeeded.into())
        }
        other => Err(Failure::Unknown(format!("{other:?}"))),
    }
}

fn result(response: ClientResponse) -> Result<SuccessResult, Failure> {
    match (ErrorCode::try_from(response.error), response.success_result) {
        (Ok(ErrorCode::Success), Some(result)) => Ok(result),
        (Ok(ErrorCode::NotLeader), _) => Err(Failure::NoEffect("not the leader".into())),
        (code, _) => Err(Failure::Unknown(format!("{code:?}"))),
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let mut client = Client::default();
    for line in io::stdin().lines() {
        let request: Request = serde_json::from_str(&line?)?;
        let limit = Duration::from_millis(request.timeout_ms);
        let result = timeout(limit, client.perform(request)).await;
        let outcome = match result.unwrap_or(Err(Failure::Unknown("timeout".into()))) {
            Ok(value) => Outcome::Ok { value },
            Err(Failure::NoEffect(error)) => Outcome::Fail { error },
            Err(Failure::Unknown(error)) => Outcome::Unknown { error },
        };
        println!("{}", serde_json::to_string(&outcome)?);
    }
    Ok(())
}
