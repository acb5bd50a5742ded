//! Tests gRPC calls over the simulated network, in particular whether each kind of error is
//! classified as a definite failure or an unknown outcome.

use crate::support::{n, on_machine, run_on, sleep};
use hyper_util::rt::TokioIo;
use squall_env::{Env, Listener, Net};
use squall_history::{Observation, SimTime};
use squall_machine::{
    DeviceEvent, HostId, Machine, MachineConfig, SimEnv, SimNet, Tap, Watcher, Wire, WireEvent,
};
use squall_rpc::{
    Channel, ChannelOptions, Routes, ServerOptions,
    outcome::{Certainty, RejectionRules, classify},
    serve,
};
use std::{
    convert::Infallible,
    future::Future,
    net::SocketAddr,
    pin::Pin,
    sync::{Arc, Mutex},
    task::{Context, Poll},
    time::Duration,
};
use tonic::{Status, body::Body, server::NamedService};
use tower::Service;

/// A service that responds to every call after 100 ms.
#[derive(Clone)]
struct Slow;

impl NamedService for Slow {
    const NAME: &'static str = "test.Slow";
}

impl Service<http::Request<Body>> for Slow {
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, Infallible>> + Send>>;

    fn poll_ready(&mut self, _cx: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _request: http::Request<Body>) -> Self::Future {
        Box::pin(async {
            SimEnv::sleep(Duration::from_millis(100)).await;
            Ok(Status::ok("").into_http())
        })
    }
}

/// An executor for tests that use hyper directly.
#[derive(Clone)]
struct Spawn;

impl<F: Future<Output: Send> + Send + 'static> hyper::rt::Executor<F> for Spawn {
    fn execute(&self, future: F) {
        drop(SimEnv::spawn(future));
    }
}

fn boot_server(machine: &Arc<Machine>) {
    let addr = machine.addr(n(machine, 2), 80);
    machine.boot(n(machine, 2), |_| async move {
        let listener = SimNet::current().listen(addr).await.unwrap();
        serve::<SimEnv>(listener, Routes::new(Slow), ServerOptions::default())
            .await
            .map_err(|e| e.to_string())
    });
}

/// Makes one call with a deadline of 1 s, and returns the `grpc-status` of the response.
fn call(
    channel: &Channel<SimEnv>,
) -> impl Future<Output = Result<Option<i32>, Status>> + Send + use<> {
    let mut channel = channel.clone();
    async move {
        let request = http::Request::post("/test.Slow/Call")
            .header("grpc-timeout", "1S")
            .header("te", "trailers")
            .header("content-type", "application/grpc");
        let response = channel.call(request.body(Body::empty()).unwrap()).await?;
        Ok(response
            .headers()
            .get("grpc-status")
            .and_then(|v| v.to_str().ok()?.parse().ok()))
    }
}

/// Makes a call from n1 to n2 while `inject_fault` runs, and returns its result. n2 listens only if
/// `serving` is true.
fn call_with_fault<F: Future<Output = ()>>(
    serving: bool,
    inject_fault: impl FnOnce(Arc<Machine>) -> F + Send + 'static,
) -> Result<Option<i32>, Status> {
    on_machine(1, move |machine| async move {
        if serving {
            boot_server(&machine);
        } else {
            machine.boot(n(&machine, 2), |_| std::future::pending());
        }
        sleep(&machine, 10).await;
        let addr = machine.addr(n(&machine, 2), 80);
        let calling = run_on(&machine, 1, move || async move {
            let channel =
                Channel::<SimEnv>::new(SimNet::current(), addr, ChannelOptions::default());
            call(&channel).await
        });
        let (result, ()) = futures_util::join!(calling, inject_fault(machine.clone()));
        result
    })
}

fn cut_both(machine: &Machine) {
    for (from, to) in [(1, 2), (2, 1)] {
        machine.cut(n(machine, from), n(machine, to));
    }
}

#[test]
fn undisturbed_call_succeeds() {
    assert_eq!(call_with_fault(true, |_| async {}).unwrap(), Some(0));
}

#[test]
fn refused_connection_is_a_definite_failure() {
    let status = call_with_fault(false, |_| async {}).unwrap_err();
    assert_eq!(
        (classify(&status, &RejectionRules::NONE), status.code()),
        (Certainty::Definite, tonic::Code::Unavailable),
        "{status:?}"
    );
}

#[test]
fn deadline_while_connecting_is_a_definite_failure() {
    let status = call_with_fault(true, |machine| async move { cut_both(&machine) }).unwrap_err();
    assert_eq!(
        classify(&status, &RejectionRules::NONE),
        Certainty::Definite,
        "{status:?}"
    );
}

#[test]
fn server_death_during_a_call_is_an_unknown_outcome() {
    for power_loss in [false, true] {
        let status = call_with_fault(true, move |machine| async move {
            sleep(&machine, 60).await;
            machine.end_process(n(&machine, 2), power_loss);
        })
        .unwrap_err();
        assert_eq!(
            classify(&status, &RejectionRules::NONE),
            Certainty::Unknown,
            "power loss {power_loss}: {status:?}"
        );
    }
}

#[test]
fn partition_during_a_call_is_an_unknown_outcome() {
    let status = call_with_fault(true, |machine| async move {
        sleep(&machine, 60).await;
        cut_both(&machine);
    })
    .unwrap_err();
    assert_eq!(
        (classify(&status, &RejectionRules::NONE), status.code()),
        (Certainty::Unknown, tonic::Code::DeadlineExceeded),
        "{status:?}"
    );
}

#[test]
fn goaway_lets_the_call_finish_and_the_next_call_reconnects() {
    on_machine(2, |machine| async move {
        let addr = machine.addr(n(&machine, 2), 80);
        machine.boot(n(&machine, 2), |_| async move {
            let mut listener = SimNet::current().listen(addr).await.unwrap();
            loop {
                let (stream, _) = listener.accept().await.unwrap();
                // Use hyper directly, to send GOAWAY on each connection after 50 ms.
                let service =
                    hyper::service::service_fn(|request: http::Request<hyper::body::Incoming>| {
                        Slow.call(request.map(Body::new))
                    });
                let connection = hyper::server::conn::http2::Builder::new(Spawn)
                    .auto_date_header(false)
                    .serve_connection(TokioIo::new(stream), service);
                drop(SimEnv::spawn(async move {
                    let mut connection = Box::pin(connection);
                    tokio::select! {
                        biased;
                        () = SimEnv::sleep(Duration::from_millis(50)) => {}
                        _ = &mut connection => return,
                    }
                    connection.as_mut().graceful_shutdown();
                    let _ = connection.await;
                }));
            }
        });
        sleep(&machine, 10).await;
        let result = run_on(&machine, 1, move || async move {
            let channel =
                Channel::<SimEnv>::new(SimNet::current(), addr, ChannelOptions::default());
            let first = call(&channel).await;
            SimEnv::sleep(Duration::from_millis(200)).await;
            (first, call(&channel).await)
        })
        .await;
        assert_eq!((result.0.unwrap(), result.1.unwrap()), (Some(0), Some(0)));
    });
}

#[test]
fn the_server_enforces_the_deadline_that_the_client_sent() {
    on_machine(3, |machine| async move {
        boot_server(&machine);
        sleep(&machine, 10).await;
        let addr = machine.addr(n(&machine, 2), 80);
        // This raw client sends a timeout of 30 ms to the server, but does not enforce it itself.
        let (status, took) = run_on(&machine, 1, move || async move {
            let stream = SimNet::current().connect(addr).await.unwrap();
            let (mut sender, connection) =
                hyper::client::conn::http2::handshake::<_, _, Body>(Spawn, TokioIo::new(stream))
                    .await
                    .unwrap();
            drop(SimEnv::spawn(async move { connection.await.is_ok() }));
            let started = SimEnv::now();
            let uri = format!("http://{addr}/test.Slow/Call");
            let request = http::Request::post(uri)
                .header("grpc-timeout", "30m")
                .header("content-type", "application/grpc");
            let response = sender
                .send_request(request.body(Body::empty()).unwrap())
                .await
                .unwrap();
            (
                response.headers()["grpc-status"].clone(),
                SimEnv::now().since(started),
            )
        })
        .await;
        assert_eq!(status, "4", "DEADLINE_EXCEEDED");
        assert!(
            took >= Duration::from_millis(30) && took < Duration::from_millis(60),
            "{took:?}"
        );
    });
}

/// The packets that n1 has sent since the last `take`. `None` marks the closing of a connection.
#[derive(Default)]
struct SentPackets(Mutex<Vec<Option<Vec<u8>>>>);

impl SentPackets {
    fn take(&self) -> Vec<Option<Vec<u8>>> {
        std::mem::take(&mut self.0.lock().unwrap())
    }
}

impl Tap for SentPackets {
    fn wire(&self, wire: Wire<'_>) {
        match wire.what {
            WireEvent::Sent(bytes) if wire.end == 0 => {
                self.0.lock().unwrap().push(Some(bytes.to_vec()))
            }
            WireEvent::Closed(_) if wire.end == 0 => self.0.lock().unwrap().push(None),
            _ => {}
        }
    }
    fn device(&self, _at: SimTime, _host: HostId, _event: DeviceEvent<'_>) {}
    fn log(&self, _at: SimTime, _host: HostId, _level: &'static str, _text: String) {}
}

struct TapWatcher(Arc<SentPackets>);

impl Watcher for TapWatcher {
    fn saw(&self, _at: SimTime, _host: HostId, _observation: Observation, _any_cut: bool) {}
    fn tap(&self) -> Option<Arc<dyn Tap>> {
        Some(self.0.clone())
    }
}

/// A request body that never completes.
struct Endless;

impl hyper::body::Body for Endless {
    type Data = hyper::body::Bytes;
    type Error = Infallible;
    fn poll_frame(
        self: Pin<&mut Self>,
        _cx: &mut Context<'_>,
    ) -> Poll<Option<Result<hyper::body::Frame<Self::Data>, Infallible>>> {
        Poll::Pending
    }
}

#[test]
fn request_is_one_packet_and_dropping_a_call_resets_its_stream() {
    let sent = Arc::new(SentPackets::default());
    let tap = sent.clone();
    let ran = Machine::run_watched(
        MachineConfig::minimal(4),
        Arc::new(TapWatcher(sent.clone())),
        |machine| async move {
            boot_server(&machine);
            sleep(&machine, 10).await;
            let addr = machine.addr(n(&machine, 2), 80);
            run_on(&machine, 1, move || async move {
                let mut channel =
                    Channel::<SimEnv>::new(SimNet::current(), addr, ChannelOptions::default());
                let post = || {
                    http::Request::post("/test.Slow/Call")
                        .header("content-type", "application/grpc")
                };
                call(&channel).await.unwrap();
                SimEnv::sleep(Duration::from_millis(50)).await;

                tap.take();
                channel
                    .call(post().body(Body::new("a message".to_string())).unwrap())
                    .await
                    .unwrap();
                let packets = tap.take();
                assert_eq!(packets.len(), 1, "{packets:?}");
                assert!(packets[0].as_ref().unwrap().ends_with(b"a message"));

                let uploading = channel.call(post().body(Body::new(Endless)).unwrap());
                let late =
                    squall_env::timeout::<SimEnv, _>(Duration::from_millis(50), uploading).await;
                assert!(
                    late.is_err(),
                    "expected a timeout, because the response takes 100 ms"
                );
                SimEnv::sleep(Duration::from_millis(10)).await;
                // The fourth byte of an HTTP/2 frame is its type: 1 is HEADERS, and 3 is
                // RST_STREAM.
                let kinds: Vec<_> = tap
                    .take()
                    .into_iter()
                    .map(|packet| packet.unwrap()[3])
                    .collect();
                assert_eq!(kinds, [1, 3], "expected HEADERS, then RST_STREAM");

                drop(channel);
                SimEnv::sleep(Duration::from_millis(50)).await;
                assert_eq!(
                    tap.take().pop(),
                    Some(None),
                    "dropping the channel must close the connection"
                );
            })
            .await;
        },
    );
    ran.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
}

/// A service that starts its response immediately and never ends it. If the field holds a message,
/// the service sends that message repeatedly.
#[derive(Clone)]
struct Streams(Option<&'static [u8]>);

impl NamedService for Streams {
    const NAME: &'static str = "test.Streams";
}

impl hyper::body::Body for Streams {
    type Data = bytes::Bytes;
    type Error = Infallible;
    fn poll_frame(
        self: Pin<&mut Self>,
        _cx: &mut Context<'_>,
    ) -> Poll<Option<Result<hyper::body::Frame<Self::Data>, Infallible>>> {
        self.0.map_or(Poll::Pending, |message| {
            Poll::Ready(Some(Ok(hyper::body::Frame::data(message.into()))))
        })
    }
}

impl Service<http::Request<Body>> for Streams {
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = std::future::Ready<Result<Self::Response, Infallible>>;

    fn poll_ready(&mut self, _cx: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _request: http::Request<Body>) -> Self::Future {
        std::future::ready(Ok(http::Response::new(Body::new(self.clone()))))
    }
}

/// Runs `client` on n1 with the address of a server that has `routes`.
fn with_server<T: Send + 'static, F>(
    routes: Routes,
    client: impl FnOnce(SocketAddr) -> F + Send + 'static,
) -> T
where
    F: Future<Output = T> + Send + 'static,
{
    on_machine(5, |machine| async move {
        let addr = machine.addr(n(&machine, 2), 80);
        machine.boot(n(&machine, 2), |_| async move {
            let listener = SimNet::current().listen(addr).await.unwrap();
            serve::<SimEnv>(listener, routes, ServerOptions::default())
                .await
                .map_err(|e| e.to_string())
        });
        sleep(&machine, 10).await;
        run_on(&machine, 1, move || client(addr)).await
    })
}

fn grpc_request(method: &str, addr: SocketAddr, path: &str) -> http::request::Builder {
    http::Request::builder()
        .method(method)
        .uri(format!("http://{addr}{path}"))
        .header("content-type", "application/grpc")
}

/// Sends a request with a client that enforces no deadline of its own.
async fn send_raw(
    addr: SocketAddr,
    request: http::request::Builder,
) -> http::Response<hyper::body::Incoming> {
    let stream = SimNet::current().connect(addr).await.unwrap();
    let (mut sender, connection) =
        hyper::client::conn::http2::handshake::<_, _, Body>(Spawn, TokioIo::new(stream))
            .await
            .unwrap();
    drop(SimEnv::spawn(async move { connection.await.is_ok() }));
    sender
        .send_request(request.body(Body::empty()).unwrap())
        .await
        .unwrap()
}

/// Reads a response body to its end, and returns the status in its trailers.
async fn final_status<B: hyper::body::Body + Unpin>(
    mut body: B,
) -> Result<Option<tonic::Code>, B::Error> {
    let mut code = None;
    while let Some(frame) = std::future::poll_fn(|cx| Pin::new(&mut body).poll_frame(cx)).await {
        code = frame?
            .trailers_ref()
            .and_then(Status::from_header_map)
            .map(|status| status.code());
    }
    Ok(code)
}

#[test]
fn the_server_rejects_methods_other_than_post() {
    with_server(Routes::new(Slow), |addr| async move {
        for method in ["GET", "PUT", "DELETE", "OPTIONS"] {
            let response = send_raw(addr, grpc_request(method, addr, "/test.Slow/Call")).await;
            assert_eq!(response.status(), 405, "{method}");
            assert_eq!(
                [
                    &response.headers()["allow"],
                    &response.headers()["grpc-status"]
                ],
                ["POST", "13"]
            );
        }
        assert_eq!(
            send_raw(addr, grpc_request("POST", addr, "/test.Slow/Call"))
                .await
                .headers()["grpc-status"],
            "0"
        );
    });
}

#[test]
fn grpc_timeout_ends_a_silent_or_a_busy_stream() {
    for message in [None, Some(&[0; 5 * 1024][..])] {
        let (code, took) = with_server(Routes::new(Streams(message)), |addr| async move {
            let response = send_raw(
                addr,
                grpc_request("POST", addr, "/test.Streams/Call").header("grpc-timeout", "100m"),
            )
            .await;
            let start = SimEnv::now();
            (
                final_status(response.into_body()).await.unwrap(),
                SimEnv::now().since(start),
            )
        });
        assert_eq!(code, Some(tonic::Code::DeadlineExceeded));
        assert!((80..160).contains(&took.as_millis()), "{took:?}");
    }
}

#[test]
fn a_timeout_for_opening_does_not_end_a_stream() {
    for (whole_answers, timeout) in [(true, None), (false, None), (false, Some("1S"))] {
        let is_open = with_server(Routes::new(Streams(None)), move |addr| async move {
            let mut channel = Channel::<SimEnv>::new(
                SimNet::current(),
                addr,
                ChannelOptions {
                    whole_answers,
                    ..Default::default()
                },
            );
            let mut request = grpc_request("POST", addr, "/test.Streams/Call");
            if let Some(timeout) = timeout {
                request = request.header("grpc-timeout", timeout);
            }
            let response = channel
                .call(request.body(Body::empty()).unwrap())
                .await
                .unwrap();
            squall_env::timeout::<SimEnv, _>(
                Duration::from_secs(20),
                final_status(response.into_body()),
            )
            .await
            .is_err()
        });
        assert!(
            is_open,
            "whole_answers {whole_answers}, timeout {timeout:?}"
        );
    }
}

#[test]
fn stream_resets_have_the_status_codes_of_the_grpc_specification() {
    use h2::Reason;
    use tonic::Code;
    let table = [
        (Reason::NO_ERROR, Code::Internal),
        (Reason::PROTOCOL_ERROR, Code::Internal),
        (Reason::INTERNAL_ERROR, Code::Internal),
        (Reason::FLOW_CONTROL_ERROR, Code::Internal),
        (Reason::REFUSED_STREAM, Code::Unavailable),
        (Reason::CANCEL, Code::Cancelled),
        (Reason::ENHANCE_YOUR_CALM, Code::ResourceExhausted),
        (Reason::INADEQUATE_SECURITY, Code::PermissionDenied),
    ];
    // Each reset is tried before and after the response headers.
    let cases = move || {
        table
            .into_iter()
            .flat_map(|(reason, code)| [false, true].map(|responds| (reason, code, responds)))
    };
    on_machine(6, move |machine| async move {
        let addr = machine.addr(n(&machine, 2), 80);
        machine.boot(n(&machine, 2), |_| async move {
            let (stream, _) = SimNet::current()
                .listen(addr)
                .await
                .unwrap()
                .accept()
                .await
                .unwrap();
            let mut connection = h2::server::handshake(stream).await.unwrap();
            for (reason, _, responds) in cases() {
                let (_request, mut respond) = connection.accept().await.unwrap().unwrap();
                drop(SimEnv::spawn(async move {
                    let _body = responds.then(|| {
                        respond
                            .send_response(http::Response::new(()), false)
                            .unwrap()
                    });
                    SimEnv::sleep(Duration::from_millis(30)).await;
                    respond.send_reset(reason);
                }));
            }
            connection.accept().await;
            Ok(())
        });
        sleep(&machine, 10).await;
        run_on(&machine, 1, move || async move {
            let mut channel =
                Channel::<SimEnv>::new(SimNet::current(), addr, ChannelOptions::default());
            for (reason, code, responds) in cases() {
                let status = match channel
                    .call(
                        grpc_request("POST", addr, "/any/Call")
                            .body(Body::empty())
                            .unwrap(),
                    )
                    .await
                {
                    Ok(response) => final_status(response.into_body()).await.unwrap_err(),
                    Err(status) => status,
                };
                assert_eq!(
                    (status.code(), classify(&status, &RejectionRules::NONE)),
                    (code, Certainty::Unknown),
                    "{reason:?}, {responds}"
                );
            }
        })
        .await;
    });
}

#[test]
fn end_of_file_in_the_middle_of_a_response_is_an_unknown_outcome() {
    let status = on_machine(7, |machine| async move {
        let addr = machine.addr(n(&machine, 2), 80);
        machine.boot(n(&machine, 2), |_| async move {
            let listener = SimNet::current().listen(addr).await.unwrap();
            let exits = Duration::from_millis(300);
            let _ = squall_env::timeout::<SimEnv, _>(
                exits,
                serve::<SimEnv>(listener, Routes::new(Streams(None)), Default::default()),
            )
            .await;
            Ok(())
        });
        sleep(&machine, 10).await;
        run_on(&machine, 1, move || async move {
            let mut channel =
                Channel::<SimEnv>::new(SimNet::current(), addr, ChannelOptions::default());
            let response = channel
                .call(
                    grpc_request("POST", addr, "/test.Streams/Call")
                        .body(Body::empty())
                        .unwrap(),
                )
                .await
                .unwrap();
            final_status(response.into_body()).await.unwrap_err()
        })
        .await
    });
    assert_eq!(
        (status.code(), classify(&status, &RejectionRules::NONE)),
        (tonic::Code::Unavailable, Certainty::Unknown),
        "{status:?}"
    );
}

#[test]
fn a_channel_gives_up_on_unacknowledged_data_after_the_user_timeout() {
    let (status, took) = on_machine(8, |machine| async move {
        boot_server(&machine);
        sleep(&machine, 10).await;
        let (addr, network) = (machine.addr(n(&machine, 2), 80), machine.clone());
        run_on(&machine, 1, move || async move {
            // Neither a deadline nor a ping ends the call.
            let options = ChannelOptions {
                default_deadline: None,
                ping_after: Duration::from_secs(3600),
                ..Default::default()
            };
            let mut channel = Channel::<SimEnv>::new(SimNet::current(), addr, options);
            call(&channel).await.unwrap();
            cut_both(&network);
            let start = SimEnv::now();
            let result = channel
                .call(
                    grpc_request("POST", addr, "/test.Slow/Call")
                        .body(Body::empty())
                        .unwrap(),
                )
                .await;
            (result.map(drop).unwrap_err(), SimEnv::now().since(start))
        })
        .await
    });
    assert_eq!(
        (
            classify(&status, &RejectionRules::NONE),
            took.as_secs_f64().round()
        ),
        (Certainty::Unknown, 20.0),
        "{status:?}"
    );
}
