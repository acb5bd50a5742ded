//! Tests a node under excessive or malformed requests: it must return a clear status, use bounded
//! memory and keep serving other clients.

use crate::support::{Cluster, channel, resident_mb, retry};
use futures_util::{StreamExt, stream};
use http::{Request as HttpRequest, header};
use squall_cluster::pb::{
    etcdserverpb::{
        PutRequest, RangeRequest, RequestOp, TxnRequest, WatchCreateRequest, WatchRequest,
        kv_client::KvClient, request_op::Request as Op, watch_client::WatchClient,
        watch_request::RequestUnion,
    },
    peer::{MembersRequest, peer_client::PeerClient},
};
use squall_env::{Env, real::TokioEnv};
use squall_rpc::ChannelOptions;
use std::time::Duration;
use tonic::{Code, Request, body::Body};
use tower::Service as _;

async fn assert_serving(cluster: &Cluster) {
    let put = PutRequest {
        key: "k".into(),
        value: "v".into(),
        ..Default::default()
    };
    retry(&cluster.clients, |channel| {
        let put = put.clone();
        async move { KvClient::new(channel).put(with_timeout(put)).await }
    })
    .await;
}

fn with_timeout<T>(message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.set_timeout(Duration::from_secs(30));
    request
}

fn create(i: usize) -> WatchRequest {
    let create = WatchCreateRequest {
        key: format!("w/{}", i % 100).into(),
        ..Default::default()
    };
    WatchRequest {
        request_union: Some(RequestUnion::CreateRequest(create)),
    }
}

/// With 10,000 watches on ten streams, every watch gets its event and other clients are still
/// served.
#[tokio::test]
async fn ten_thousand_watches_get_events_in_bounded_memory() {
    const STREAMS: usize = 10;
    const EACH: usize = 1000;
    let cluster = Cluster::start(1);
    assert_serving(&cluster).await;
    let before = resident_mb(cluster.pid(0));
    let mut streams = Vec::new();
    for _ in 0..STREAMS {
        let requests = stream::iter((0..EACH).map(create)).chain(stream::pending());
        let mut responses = WatchClient::new(channel(cluster.clients[0]))
            .watch(Request::new(requests))
            .await
            .unwrap()
            .into_inner();
        for _ in 0..EACH {
            assert!(responses.message().await.unwrap().unwrap().created);
        }
        streams.push(responses);
    }
    let with_watches = resident_mb(cluster.pid(0));
    let mut kv = KvClient::new(channel(cluster.clients[0]));
    for i in 0..100 {
        let put = PutRequest {
            key: format!("w/{i}").into(),
            value: "new".into(),
            ..Default::default()
        };
        kv.put(with_timeout(put)).await.unwrap();
    }
    let mut events = 0;
    for responses in &mut streams {
        for _ in 0..EACH {
            events += responses.message().await.unwrap().unwrap().events.len();
        }
    }
    assert_eq!(events, STREAMS * EACH);
    let after = resident_mb(cluster.pid(0));
    println!(
        "resident: {before} MB, with {} watches {with_watches} MB, \
         after {events} events {after} MB",
        STREAMS * EACH
    );
    assert!(after < before + 100, "{before} MB before, {after} MB after");
    assert_serving(&cluster).await;
}

/// For a watcher that never reads, the node stores only a position and buffers no events.
#[tokio::test]
async fn a_watcher_that_never_reads_costs_no_memory() {
    let cluster = Cluster::start(1);
    assert_serving(&cluster).await;
    let create = WatchCreateRequest {
        key: "\0".into(),
        range_end: "\0".into(),
        ..Default::default()
    };
    let requests = stream::iter([WatchRequest {
        request_union: Some(RequestUnion::CreateRequest(create)),
    }])
    .chain(stream::pending());
    let silent = WatchClient::new(channel(cluster.clients[0]))
        .watch(Request::new(requests))
        .await
        .unwrap();
    let before = resident_mb(cluster.pid(0));
    let mut kv = KvClient::new(channel(cluster.clients[0]));
    // Overwrite a single key, so that compaction keeps the store small.
    for _ in 0..300 {
        let put = PutRequest {
            key: "large".into(),
            value: vec![b'x'; 200_000].into(),
            ..Default::default()
        };
        let revision = kv
            .put(with_timeout(put))
            .await
            .unwrap()
            .into_inner()
            .header
            .unwrap()
            .revision;
        let compact = squall_cluster::pb::etcdserverpb::CompactionRequest {
            revision,
            physical: false,
        };
        kv.compact(with_timeout(compact)).await.unwrap();
    }
    let after = resident_mb(cluster.pid(0));
    println!("resident: {before} MB, after 60 MB that a watcher did not read {after} MB");
    // The limit allows for the Raft log, which retains a fixed number of recent entries.
    assert!(after < before + 120, "{before} MB before, {after} MB after");
    drop(silent);
}

#[tokio::test]
async fn requests_over_a_limit_get_etcd_errors() {
    let cluster = Cluster::start(1);
    assert_serving(&cluster).await;
    let mut kv = KvClient::new(channel(cluster.clients[0]));
    let large = PutRequest {
        key: "k".into(),
        value: vec![b'x'; 1600 << 10].into(),
        ..Default::default()
    };
    let status = kv.put(with_timeout(large)).await.unwrap_err();
    assert_eq!(
        (status.code(), status.message()),
        (Code::InvalidArgument, "etcdserver: request is too large")
    );
    let get = |i: usize| RequestOp {
        request: Some(Op::RequestRange(RangeRequest {
            key: format!("{i}").into(),
            ..Default::default()
        })),
    };
    let many = TxnRequest {
        success: (0..129).map(get).collect(),
        ..Default::default()
    };
    let status = kv.txn(with_timeout(many)).await.unwrap_err();
    assert_eq!(
        (status.code(), status.message()),
        (
            Code::InvalidArgument,
            "etcdserver: too many operations in txn request"
        )
    );
    let put = |_| RequestOp {
        request: Some(Op::RequestPut(PutRequest {
            key: "same".into(),
            ..Default::default()
        })),
    };
    let twice = TxnRequest {
        success: (0..2).map(put).collect(),
        ..Default::default()
    };
    let status = kv.txn(with_timeout(twice)).await.unwrap_err();
    assert_eq!(
        (status.code(), status.message()),
        (
            Code::InvalidArgument,
            "etcdserver: duplicate key given in txn request"
        )
    );
    // A request over the gRPC message size limit is rejected before it is decoded.
    let huge = PutRequest {
        key: "k".into(),
        value: vec![b'x'; 5 << 20].into(),
        ..Default::default()
    };
    let status = kv.put(with_timeout(huge)).await.unwrap_err();
    assert!(
        matches!(status.code(), Code::OutOfRange | Code::ResourceExhausted),
        "{status:?}"
    );
    let absent = kv
        .range(with_timeout(RangeRequest {
            key: "same".into(),
            ..Default::default()
        }))
        .await
        .unwrap()
        .into_inner();
    assert_eq!(absent.count, 0, "a rejected request must have no effect");
    assert_serving(&cluster).await;
}

#[tokio::test]
async fn malformed_message_fails_only_its_own_call() {
    let cluster = Cluster::start(1);
    assert_serving(&cluster).await;
    let mut raw = channel(cluster.clients[0]);
    for (path, frame) in [
        // A field that is longer than the message.
        ("/etcdserverpb.KV/Put", &b"\0\0\0\0\x03\x0a\xff\x01"[..]),
        // Bytes that are not protobuf.
        ("/etcdserverpb.KV/Txn", b"\0\0\0\0\x08garbage!"),
        // A frame that is shorter than its declared length.
        ("/etcdserverpb.Lease/LeaseGrant", b"\0\0\0\0\x40\x08\x01"),
        // A compressed frame, although no compression was negotiated.
        ("/etcdserverpb.KV/Range", b"\x01\0\0\0\x02\x0a\0"),
        ("/etcdserverpb.KV/NoSuchMethod", b"\0\0\0\0\0"),
    ] {
        let request = HttpRequest::post(path)
            .header(header::CONTENT_TYPE, "application/grpc")
            .header("te", "trailers")
            .body(Body::new(http_body_util::Full::new(
                bytes::Bytes::copy_from_slice(frame),
            )))
            .unwrap();
        std::future::poll_fn(|cx| raw.poll_ready(cx)).await.unwrap();
        let response = raw.call(request).await.unwrap();
        let status = response
            .headers()
            .get("grpc-status")
            .map(|s| s.to_str().unwrap().to_string());
        assert!(
            status.as_deref().is_some_and(|s| s != "0"),
            "{path}: {status:?}"
        );
    }
    assert_serving(&cluster).await;
}

#[tokio::test]
async fn rejects_peer_of_another_cluster() {
    let cluster = Cluster::start(1);
    assert_serving(&cluster).await;
    let header = (
        http::HeaderName::from_static("squall-cluster"),
        http::HeaderValue::from_static("dead"),
    );
    let options = ChannelOptions {
        header: Some(header),
        ..Default::default()
    };
    let foreign_peer =
        squall_rpc::Channel::<TokioEnv>::new(squall_env::real::RealNet, cluster.peers[0], options);
    let status = PeerClient::new(foreign_peer)
        .members(with_timeout(MembersRequest::default()))
        .await
        .unwrap_err();
    assert_eq!(status.code(), Code::FailedPrecondition);
    assert!(status.message().contains("different cluster"), "{status:?}");
}

/// On SIGTERM, the node responds to the requests in flight and exits successfully.
#[tokio::test]
async fn sigterm_drains_requests_in_flight() {
    let mut cluster = Cluster::start(3);
    assert_serving(&cluster).await;
    let mut clients = Vec::new();
    for i in 0..20 {
        let mut kv = KvClient::new(channel(cluster.clients[0]));
        clients.push(TokioEnv::spawn(async move {
            let mut rejected = 0;
            for j in 0..50 {
                let put = PutRequest {
                    key: format!("stop/{i}/{j}").into(),
                    value: "v".into(),
                    ..Default::default()
                };
                match kv.put(with_timeout(put)).await {
                    Ok(_) => {}
                    // A request may be rejected or lose its connection, but must never time out.
                    Err(status) => {
                        assert_ne!(status.code(), Code::DeadlineExceeded, "{status:?}");
                        rejected += 1;
                    }
                }
            }
            rejected
        }));
    }
    TokioEnv::sleep(Duration::from_millis(30)).await;
    let exit_status = cluster.terminate(0).await;
    assert!(exit_status.success(), "{exit_status:?}");
    for client in clients {
        client.await.unwrap();
    }
    cluster.boot(0);
    assert_serving(&cluster).await;
}

#[tokio::test]
async fn unknown_method_or_service_gets_etcd_error() {
    let cluster = Cluster::start_with(1, &[]);
    assert_serving(&cluster).await;
    for (path, expected) in [
        (
            "/etcdserverpb.KV/Frobnicate",
            "unknown method Frobnicate for service etcdserverpb.KV",
        ),
        (
            "/etcdserverpb.Nothing/Range",
            "unknown service etcdserverpb.Nothing",
        ),
    ] {
        let status = call_with_empty_body(channel(cluster.clients[0]), path).await;
        assert_eq!(
            (status.code(), status.message()),
            (Code::Unimplemented, expected)
        );
    }
}

async fn call_with_empty_body(
    mut channel: squall_rpc::Channel<TokioEnv>,
    path: &str,
) -> tonic::Status {
    let request = HttpRequest::post(path)
        .header("content-type", "application/grpc")
        .header("te", "trailers")
        .body(Body::empty())
        .unwrap();
    std::future::poll_fn(|cx| channel.poll_ready(cx))
        .await
        .unwrap();
    let response = channel.call(request).await.unwrap();
    tonic::Status::from_header_map(response.headers()).unwrap()
}
