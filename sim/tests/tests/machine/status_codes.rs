//! Verifies each row of the status code table in `docs/library/outcomes.md`, by injecting a fault
//! into a write that is sent with the real tonic library.

use crate::support::{n, sleep};
use bytes::{Buf, BufMut};
use squall_effect::Http2Change;
use squall_env::{Env, Net};
use squall_machine::{Machine, MachineConfig, SimEnv, SimNet};
use squall_rpc::{
    Channel, ChannelOptions, RejectionRules, Routes, ServerOptions,
    outcome::{Certainty, classify},
    serve,
};
use std::{
    convert::Infallible,
    future::Future,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    task::{Context, Poll},
    time::Duration,
};
use tonic::{
    Code, Request, Response, Status,
    body::Body,
    codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder},
    server::{NamedService, UnaryService},
};

/// Reads `docs/library/outcomes.md` at run time, because it is not part of the packaged crate.
fn manual_page() -> String {
    let path = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../docs/library/outcomes.md"
    );
    std::fs::read_to_string(path).unwrap_or_else(|e| panic!("cannot read {path}: {e}"))
}

/// A codec that passes messages through as raw bytes.
#[derive(Clone, Copy, Default)]
struct BytesCodec;

impl Codec for BytesCodec {
    type Encode = Vec<u8>;
    type Decode = Vec<u8>;
    type Encoder = BytesCodec;
    type Decoder = BytesCodec;

    fn encoder(&mut self) -> BytesCodec {
        BytesCodec
    }

    fn decoder(&mut self) -> BytesCodec {
        BytesCodec
    }
}

impl Encoder for BytesCodec {
    type Item = Vec<u8>;
    type Error = Status;

    fn encode(&mut self, item: Vec<u8>, into: &mut EncodeBuf<'_>) -> Result<(), Status> {
        into.put_slice(&item);
        Ok(())
    }
}

impl Decoder for BytesCodec {
    type Item = Vec<u8>;
    type Error = Status;

    fn decode(&mut self, from: &mut DecodeBuf<'_>) -> Result<Option<Vec<u8>>, Status> {
        let mut message = vec![0; from.remaining()];
        from.copy_to_slice(&mut message);
        Ok(Some(message))
    }
}

/// A service that applies a write after 100 ms, and echoes it 100 ms later. It rejects an empty
/// write. The flag records whether the write under test was applied.
#[derive(Clone, Default)]
struct Store(Arc<AtomicBool>);

impl NamedService for Store {
    const NAME: &'static str = "test.Store";
}

impl UnaryService<Vec<u8>> for Store {
    type Response = Vec<u8>;
    type Future = Pin<Box<dyn Future<Output = Result<Response<Vec<u8>>, Status>> + Send>>;

    fn call(&mut self, request: Request<Vec<u8>>) -> Self::Future {
        let (applied, message) = (self.0.clone(), request.into_inner());
        Box::pin(async move {
            if message.is_empty() {
                return Err(Status::invalid_argument("nothing to write"));
            }
            SimEnv::sleep(Duration::from_millis(100)).await;
            // Only the call under test sets the flag.
            if message != OTHER_MESSAGE {
                applied.store(true, Ordering::Relaxed);
            }
            SimEnv::sleep(Duration::from_millis(100)).await;
            Ok(Response::new(message))
        })
    }
}

impl tower::Service<http::Request<Body>> for Store {
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, Infallible>> + Send>>;

    fn poll_ready(&mut self, _cx: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        let store = self.clone();
        Box::pin(async move {
            if request.uri().path() != "/test.Store/Put" {
                return Ok(Status::unimplemented("").into_http());
            }
            Ok(tonic::server::Grpc::new(BytesCodec)
                .max_decoding_message_size(MESSAGE_MAX)
                .unary(store, request)
                .await)
        })
    }
}

/// The server's message size limit, in bytes.
const MESSAGE_MAX: usize = 1_000;

/// The request payload of the second gRPC call, which some test cases make in addition to the call
/// under test.
const OTHER_MESSAGE: &[u8] = b"other";

/// The setup of one test case: the request, and the configuration of the client and server.
struct Case {
    method: &'static str,
    message: Vec<u8>,
    /// The client's message size limit, in bytes.
    response_max: usize,
    serving: bool,
    server_deadline: Option<Duration>,
    /// An extra call on the same channel, if any.
    other: Option<OtherCall>,
}

enum OtherCall {
    /// The extra call completes before the call under test starts.
    Before,
    /// The extra call runs at the same time, on the same new connection.
    Concurrent,
}

impl Default for Case {
    fn default() -> Case {
        let (method, message) = ("/test.Store/Put", b"it".to_vec());
        Case {
            method,
            message,
            response_max: 1_000,
            serving: true,
            server_deadline: None,
            other: None,
        }
    }
}

async fn put(
    channel: Channel<SimEnv>,
    method: &'static str,
    message: Vec<u8>,
    response_max: usize,
) -> Result<(), Status> {
    let mut request = Request::new(message);
    request.set_timeout(Duration::from_millis(800));
    let mut grpc = tonic::client::Grpc::new(channel).max_decoding_message_size(response_max);
    grpc.unary(
        request,
        http::uri::PathAndQuery::from_static(method),
        BytesCodec,
    )
    .await
    .map(drop)
}

impl Case {
    /// Makes the call while `inject_fault` runs. Asserts that the observed result matches the row
    /// for the cause `row` in the status code table of `docs/library/outcomes.md`.
    fn assert_matches_row<F: Future<Output = ()> + Send>(
        self,
        row: &str,
        inject_fault: impl FnOnce(Arc<Machine>) -> F + Send + 'static,
    ) {
        let config = MachineConfig {
            http2: true,
            ..MachineConfig::minimal(1)
        };
        let (result, applied) = Machine::run(config, move |machine| async move {
            let (store, addr) = (Store::default(), machine.addr(n(&machine, 2), 80));
            let (applied, serving, deadline_max) =
                (store.0.clone(), self.serving, self.server_deadline);
            machine.boot(n(&machine, 2), |_| async move {
                if !serving {
                    return std::future::pending().await;
                }
                let listener = SimNet::current()
                    .listen(addr)
                    .await
                    .expect("the port is free");
                serve::<SimEnv>(
                    listener,
                    Routes::new(store),
                    ServerOptions {
                        deadline_max,
                        ..Default::default()
                    },
                )
                .await
                .map_err(|e| e.to_string())
            });
            sleep(&machine, 10).await;
            let (started_tx, started_rx) = tokio::sync::oneshot::channel();
            let (result_tx, result) = tokio::sync::oneshot::channel();
            machine.boot(n(&machine, 1), |_| async move {
                let channel =
                    Channel::<SimEnv>::new(SimNet::current(), addr, ChannelOptions::default());
                let other = put(
                    channel.clone(),
                    "/test.Store/Put",
                    OTHER_MESSAGE.to_vec(),
                    1_000,
                );
                let call = put(channel, self.method, self.message, self.response_max);
                let call_result = match self.other {
                    None => {
                        let _ = started_tx.send(());
                        call.await
                    }
                    Some(OtherCall::Before) => {
                        other.await.expect("the extra call is undisturbed");
                        let _ = started_tx.send(());
                        // Give both ends of the connection time to notice the fault.
                        SimEnv::sleep(Duration::from_millis(50)).await;
                        call.await
                    }
                    Some(OtherCall::Concurrent) => {
                        let _ = started_tx.send(());
                        let (first, call_result) = futures_util::join!(other, call);
                        first.expect("the first call is accepted");
                        call_result
                    }
                };
                let _ = result_tx.send(call_result);
                std::future::pending().await
            });
            started_rx.await.expect("the client is running");
            let (result, ()) = futures_util::join!(result, inject_fault(machine.clone()));
            // Let the server finish any work that continues without the client.
            sleep(&machine, 500).await;
            (
                result.expect("the client is running"),
                applied.load(Ordering::Relaxed),
            )
        })
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        let (code, outcome) = match &result {
            Ok(()) => (Code::Ok, "ok"),
            Err(status) => (
                status.code(),
                if classify(status, &RejectionRules::NONE) == Certainty::Definite {
                    "failed"
                } else {
                    "unknown"
                },
            ),
        };
        let line = format!(
            "| {code:?} | {row} | {} | {outcome} |",
            if applied { "yes" } else { "no" }
        );
        assert!(
            manual_page().lines().any(|documented| documented == line),
            "outcomes.md lacks this row: {line}\n{result:?}"
        );
    }
}

fn cut(machine: &Machine, from: u32, to: u32) {
    machine.cut(n(machine, from), n(machine, to));
}

/// Returns a fault that applies `change` to the HTTP/2 connections of `host` after `ms`
/// milliseconds. Host 1 is the client, and host 2 the server.
fn change_after(
    ms: u64,
    host: u32,
    change: Http2Change,
) -> impl FnOnce(Arc<Machine>) -> Pin<Box<dyn Future<Output = ()> + Send>> + Send {
    move |machine| {
        Box::pin(async move {
            sleep(&machine, ms).await;
            assert_ne!(
                machine.change_http2(n(&machine, host), change),
                Some(0),
                "the fault found no connection or call to affect"
            );
        })
    }
}

async fn no_fault(_machine: Arc<Machine>) {}

const DRAIN_ALL: Http2Change = Http2Change::Drain {
    age: Duration::ZERO,
};

/// Defines a test for each row of the documented status code table, and one more test that checks
/// that the table has no other rows.
macro_rules! rows {
    ($($name:ident: $row:literal, $case:expr, $inject_fault:expr;)*) => {
        $(#[test]
        fn $name() {
            $case.assert_matches_row($row, $inject_fault);
        })*

        #[test]
        fn table_has_no_other_rows() {
            let rows = manual_page()
                .lines()
                .filter(|line| line.contains(" | yes | ") || line.contains(" | no | "))
                .count();
            assert_eq!(rows, [$($row),*].len());
        }
    };
}

rows! {
    drained_during_call: "The connection is drained (GOAWAY) during the call",
        Case::default(),
        change_after(60, 2, DRAIN_ALL);
    drained_before_call: "The connection was drained earlier, so the call uses a new one",
        Case { other: Some(OtherCall::Before), ..Default::default() },
        |machine: Arc<Machine>| async move {
            assert_eq!(machine.change_http2(n(&machine, 2), DRAIN_ALL), Some(1));
            sleep(&machine, 150).await;
            let drained = machine.change_http2(n(&machine, 2), DRAIN_ALL);
            assert_eq!(drained, Some(1), "expected a new connection");
        };
    no_server: "No server is listening",
        Case { serving: false, ..Default::default() },
        no_fault;
    server_dies_before_applying: "The server dies before applying the request",
        Case::default(),
        |machine: Arc<Machine>| async move {
            sleep(&machine, 60).await;
            machine.end_process(n(&machine, 2), false);
        };
    server_dies_before_responding: "The server dies before responding",
        Case::default(),
        |machine: Arc<Machine>| async move {
            sleep(&machine, 160).await;
            machine.end_process(n(&machine, 2), false);
        };
    too_many_streams:
        "The call exceeds a stream limit that the client has not yet received (REFUSED_STREAM)",
        Case { other: Some(OtherCall::Concurrent), ..Default::default() },
        change_after(0, 2, Http2Change::Limit { streams: 1 });
    no_connection: "No connection is established",
        Case::default(),
        |machine: Arc<Machine>| async move { cut(&machine, 1, 2) };
    request_lost: "The request is lost",
        Case { other: Some(OtherCall::Before), ..Default::default() },
        |machine: Arc<Machine>| async move { cut(&machine, 1, 2) };
    response_lost: "The response is lost",
        Case::default(),
        |machine: Arc<Machine>| async move {
            sleep(&machine, 60).await;
            cut(&machine, 2, 1);
        };
    response_not_read: "The response starts but is not read to its end",
        Case::default(),
        change_after(0, 1, Http2Change::StopReading);
    server_deadline_expires: "The server's own deadline expires",
        Case { server_deadline: Some(Duration::from_millis(50)), ..Default::default() },
        no_fault;
    cancelled_before_applying: "The client cancels (RST_STREAM) before the request is applied",
        Case::default(),
        change_after(60, 1, Http2Change::Cancel);
    cancelled_before_response: "The client cancels (RST_STREAM) before the response",
        Case::default(),
        change_after(160, 1, Http2Change::Cancel);
    request_too_long: "The request exceeds the server's message size limit",
        Case { message: vec![7; MESSAGE_MAX + 1], ..Default::default() },
        no_fault;
    response_too_long: "The response exceeds the client's message size limit",
        Case { response_max: 1, ..Default::default() },
        no_fault;
    request_rejected: "The service rejects the request",
        Case { message: vec![], ..Default::default() },
        no_fault;
    no_such_method: "The service has no such method",
        Case { method: "/test.Store/Get", ..Default::default() },
        no_fault;
}
