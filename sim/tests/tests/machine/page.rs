//! Verifies each row of the status code table in `docs/reference/outcomes.md` by disturbing a write over real tonic.

use crate::support::{n, sleep};
use bytes::{Buf, BufMut};
use squall_effect::Http2Change;
use squall_env::{Env, Net};
use squall_machine::{Machine, MachineConfig, SimEnv, SimNet};
use squall_rpc::{
    Channel, ChannelOptions, Refusals, Routes, ServerOptions,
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

/// Reads the manual page at run time, because it is not part of the packaged crate.
fn page() -> String {
    let path = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../docs/reference/outcomes.md"
    );
    std::fs::read_to_string(path).unwrap_or_else(|e| panic!("cannot read {path}: {e}"))
}

/// Messages are bytes.
#[derive(Clone, Copy, Default)]
struct Raw;

impl Codec for Raw {
    type Encode = Vec<u8>;
    type Decode = Vec<u8>;
    type Encoder = Raw;
    type Decoder = Raw;

    fn encoder(&mut self) -> Raw {
        Raw
    }

    fn decoder(&mut self) -> Raw {
        Raw
    }
}

impl Encoder for Raw {
    type Item = Vec<u8>;
    type Error = Status;

    fn encode(&mut self, item: Vec<u8>, into: &mut EncodeBuf<'_>) -> Result<(), Status> {
        into.put_slice(&item);
        Ok(())
    }
}

impl Decoder for Raw {
    type Item = Vec<u8>;
    type Error = Status;

    fn decode(&mut self, from: &mut DecodeBuf<'_>) -> Result<Option<Vec<u8>>, Status> {
        let mut message = vec![0; from.remaining()];
        from.copy_to_slice(&mut message);
        Ok(Some(message))
    }
}

/// Takes effect after 100 ms, and answers 100 ms later with as many bytes as it was sent. It refuses to write nothing.
#[derive(Clone, Default)]
struct Store(Arc<AtomicBool>);

impl NamedService for Store {
    const NAME: &'static str = "test.Store";
}

impl UnaryService<Vec<u8>> for Store {
    type Response = Vec<u8>;
    type Future = Pin<Box<dyn Future<Output = Result<Response<Vec<u8>>, Status>> + Send>>;

    fn call(&mut self, request: Request<Vec<u8>>) -> Self::Future {
        let (ran, what) = (self.0.clone(), request.into_inner());
        Box::pin(async move {
            if what.is_empty() {
                return Err(Status::invalid_argument("nothing to write"));
            }
            SimEnv::sleep(Duration::from_millis(100)).await;
            // Another call than the one that the story is about.
            if what != OTHER {
                ran.store(true, Ordering::Relaxed);
            }
            SimEnv::sleep(Duration::from_millis(100)).await;
            Ok(Response::new(what))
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
            Ok(tonic::server::Grpc::new(Raw)
                .max_decoding_message_size(MESSAGE_MAX)
                .unary(store, request)
                .await)
        })
    }
}

/// What the server's library takes.
const MESSAGE_MAX: usize = 1_000;

/// What the call writes that a story is not about.
const OTHER: &[u8] = b"other";

/// A write of which a story tells: what is asked, by whom, of whom.
struct Story {
    method: &'static str,
    message: Vec<u8>,
    /// The longest answer that the client's library takes.
    answer_max: usize,
    serving: bool,
    server_deadline: Option<Duration>,
    /// Whether another call is made before, and waited for; `None`: none.
    other: Option<Other>,
}

enum Other {
    /// It is answered before.
    Before,
    /// It is made at the same time, on the same new connection.
    Beside,
}

impl Default for Story {
    fn default() -> Story {
        let (method, message) = ("/test.Store/Put", b"it".to_vec());
        Story {
            method,
            message,
            answer_max: 1_000,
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
    answer_max: usize,
) -> Result<(), Status> {
    let mut request = Request::new(message);
    request.set_timeout(Duration::from_millis(800));
    let mut grpc = tonic::client::Grpc::new(channel).max_decoding_message_size(answer_max);
    grpc.unary(request, http::uri::PathAndQuery::from_static(method), Raw)
        .await
        .map(drop)
}

impl Story {
    /// Tells it, with what is done to the machine from the moment at which the call is made; compares the end with a row of the page.
    fn is<F: Future<Output = ()> + Send>(
        self,
        row: &str,
        meanwhile: impl FnOnce(Arc<Machine>) -> F + Send + 'static,
    ) {
        let config = MachineConfig {
            http2: true,
            ..MachineConfig::bare(1)
        };
        let (ended, ran) = Machine::run(config, move |machine| async move {
            let (store, addr) = (Store::default(), machine.addr(n(&machine, 2), 80));
            let (ran, serving, deadline_max) =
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
            let (begins, begun) = tokio::sync::oneshot::channel();
            let (ends, ended) = tokio::sync::oneshot::channel();
            machine.boot(n(&machine, 1), |_| async move {
                let channel =
                    Channel::<SimEnv>::new(SimNet::current(), addr, ChannelOptions::default());
                let other = put(channel.clone(), "/test.Store/Put", OTHER.to_vec(), 1_000);
                let it = put(channel, self.method, self.message, self.answer_max);
                let told = match self.other {
                    None => {
                        let _ = begins.send(());
                        it.await
                    }
                    Some(Other::Before) => {
                        other.await.expect("nothing is done to the other call");
                        let _ = begins.send(());
                        // What is done to the connection is known to both its ends when the call is made.
                        SimEnv::sleep(Duration::from_millis(50)).await;
                        it.await
                    }
                    Some(Other::Beside) => {
                        let _ = begins.send(());
                        let (first, told) = futures_util::join!(other, it);
                        first.expect("the first call is taken");
                        told
                    }
                };
                let _ = ends.send(told);
                std::future::pending().await
            });
            begun.await.expect("the client lives");
            let (ended, ()) = futures_util::join!(ended, meanwhile(machine.clone()));
            // What goes on without its client has time to.
            sleep(&machine, 500).await;
            (
                ended.expect("the client lives"),
                ran.load(Ordering::Relaxed),
            )
        })
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        let (code, outcome) = match &ended {
            Ok(()) => (Code::Ok, "ok"),
            Err(status) => (
                status.code(),
                if classify(status, &Refusals::NONE) == Certainty::Definite {
                    "failed"
                } else {
                    "unknown"
                },
            ),
        };
        let line = format!(
            "| {code:?} | {row} | {} | {outcome} |",
            if ran { "yes" } else { "no" }
        );
        assert!(
            page().lines().any(|of_page| of_page == line),
            "outcomes.md lacks this row: {line}\n{ended:?}"
        );
    }
}

fn cut(machine: &Machine, from: u32, to: u32) {
    machine.cut(n(machine, from), n(machine, to));
}

/// What the client (1) or the server (2) does to its connections after so many milliseconds.
fn after(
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
                "there is a connection, or a call"
            );
        })
    }
}

async fn nothing(_machine: Arc<Machine>) {}

const ALL: Http2Change = Http2Change::Drain {
    age: Duration::ZERO,
};

/// The stories of the page. Each is a test below.
macro_rules! rows {
    ($($name:ident: $row:literal, $story:expr, $meanwhile:expr;)*) => {
        $(#[test]
        fn $name() {
            $story.is($row, $meanwhile);
        })*

        #[test]
        fn the_page_has_no_other_rows() {
            let rows = page().lines().filter(|line| line.contains(" | yes | ") || line.contains(" | no | ")).count();
            assert_eq!(rows, [$($row),*].len());
        }
    };
}

rows! {
    drained_in_the_call: "The connection is drained (GOAWAY) during the call", Story::default(), after(60, 2, ALL);
    drained_before: "The connection was drained earlier, so the call uses a new one",
        Story { other: Some(Other::Before), ..Default::default() }, |machine: Arc<Machine>| async move {
            assert_eq!(machine.change_http2(n(&machine, 2), ALL), Some(1));
            sleep(&machine, 150).await;
            assert_eq!(machine.change_http2(n(&machine, 2), ALL), Some(1), "there is another connection");
        };
    nobody_listens: "No server is listening", Story { serving: false, ..Default::default() }, nothing;
    dies_before_it_is_done: "The server dies before applying the request", Story::default(), |machine: Arc<Machine>| async move {
        sleep(&machine, 60).await;
        machine.end_process(n(&machine, 2), false);
    };
    dies_before_it_answers: "The server dies before responding", Story::default(), |machine: Arc<Machine>| async move {
        sleep(&machine, 160).await;
        machine.end_process(n(&machine, 2), false);
    };
    too_many_streams: "The call exceeds a stream limit that the client has not yet received (REFUSED_STREAM)",
        Story { other: Some(Other::Beside), ..Default::default() }, after(0, 2, Http2Change::Limit { streams: 1 });
    no_connection: "No connection is established", Story::default(), |machine: Arc<Machine>| async move { cut(&machine, 1, 2) };
    request_lost: "The request is lost",
        Story { other: Some(Other::Before), ..Default::default() }, |machine: Arc<Machine>| async move { cut(&machine, 1, 2) };
    answer_lost: "The response is lost", Story::default(), |machine: Arc<Machine>| async move {
        sleep(&machine, 60).await;
        cut(&machine, 2, 1);
    };
    answer_unread: "The response starts but is not read to its end", Story::default(), after(0, 1, Http2Change::StopReading);
    deadline_of_the_server: "The server's own deadline expires",
        Story { server_deadline: Some(Duration::from_millis(50)), ..Default::default() }, nothing;
    dropped_before_it_is_done: "The client cancels (RST_STREAM) before the request is applied", Story::default(), after(60, 1, Http2Change::Cancel);
    dropped_before_it_is_answered: "The client cancels (RST_STREAM) before the response",
        Story::default(), after(160, 1, Http2Change::Cancel);
    request_too_long: "The request exceeds the server's message size limit",
        Story { message: vec![7; MESSAGE_MAX + 1], ..Default::default() }, nothing;
    answer_too_long: "The response exceeds the client's message size limit", Story { answer_max: 1, ..Default::default() }, nothing;
    refused: "The service rejects the request", Story { message: vec![], ..Default::default() }, nothing;
    no_such_method: "The service has no such method", Story { method: "/test.Store/Get", ..Default::default() }, nothing;
}
