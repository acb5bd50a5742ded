//! Sends the random requests of `differential.rs` as JSON over HTTP/1.1 to etcd and to
//! `squall-node`, and compares the status, content type and body of the responses.
//!
//! `SQUALL_DIFFERENTIAL_JSON=SEEDSxREQUESTS` sets the size of the test (default 1x5000), and
//! `SQUALL_DIFFERENTIAL_FIRST` the first seed (default 1). Every third seed uses three nodes.
//! Member and cluster ids, terms, hashes, the batching of events and the error messages for invalid
//! JSON are not compared.

use crate::support::{
    Cluster, channel,
    json::JsonWriter,
    program, ready,
    requests::{EtcdRequest, Generator},
    start_etcd, up_to_date,
};
use base64::{Engine as _, prelude::BASE64_STANDARD};
use bytes::{Bytes, BytesMut};
use http::{Request, header};
use http_body_util::{BodyExt, Full};
use hyper::{
    body::Incoming,
    client::conn::http1::{self, SendRequest},
};
use hyper_util::rt::TokioIo;
use prost_reflect::{DescriptorPool, DynamicMessage, prost::Message as _};
use rand::RngExt;
use serde_json::Value;
use squall_cluster::pb::etcdserverpb as pb;
use squall_env::{Env, real::TokioEnv, timeout};
use std::{collections::BTreeMap, net::SocketAddr, path::Path, time::Duration};

/// An HTTP response without its server-specific fields.
#[derive(Debug, PartialEq)]
struct JsonResponse {
    status: u16,
    content_type: String,
    /// The JSON values in the body. A streaming response can have several.
    values: Vec<Value>,
}

/// One of the two clusters being compared (etcd or `squall-node`), with its open connections.
struct Server {
    name: &'static str,
    /// The nodes' client addresses. Requests go to each in turn.
    clients: Vec<SocketAddr>,
    turn: usize,
    open: BTreeMap<SocketAddr, SendRequest<Full<Bytes>>>,
}

async fn connect(addr: SocketAddr) -> SendRequest<Full<Bytes>> {
    let stream = tokio::net::TcpStream::connect(addr).await.unwrap();
    stream.set_nodelay(true).unwrap();
    let (sender, connection) = http1::handshake(TokioIo::new(stream)).await.unwrap();
    drop(TokioEnv::spawn(connection));
    sender
}

fn post(path: &str, body: &str) -> Request<Full<Bytes>> {
    Request::post(path)
        .header(header::HOST, "x")
        .body(Full::from(body.to_string()))
        .unwrap()
}

impl Server {
    fn new(name: &'static str, clients: Vec<SocketAddr>) -> Server {
        Server {
            name,
            clients,
            turn: 0,
            open: BTreeMap::new(),
        }
    }

    fn next(&mut self) -> SocketAddr {
        self.turn += 1;
        self.clients[self.turn % self.clients.len()]
    }

    async fn send(&mut self, request: &EtcdRequest, path: &str, body: &str) -> JsonResponse {
        let addr = self.next();
        if self.clients.len() > 1 && request.is_served_locally() {
            up_to_date(&channel(addr)).await;
        }
        let mut sender = match self.open.remove(&addr) {
            Some(open) => open,
            None => connect(addr).await,
        };
        if sender.ready().await.is_err() {
            sender = connect(addr).await;
        }
        let exchange = async {
            let response = sender.send_request(post(path, body)).await.unwrap();
            let (head, body) = response.into_parts();
            (head, body.collect().await.unwrap().to_bytes())
        };
        let exchange = timeout::<TokioEnv, _>(Duration::from_secs(20), exchange).await;
        let (head, response_body) =
            exchange.unwrap_or_else(|_| panic!("{}: no response to {path} {body}", self.name));
        self.open.insert(addr, sender);
        let values = serde_json::Deserializer::from_slice(&response_body)
            .into_iter()
            .collect::<Result<Vec<Value>, _>>();
        let mut values = values.unwrap_or_else(|e| panic!("{}: {e}: {response_body:?}", self.name));
        values
            .iter_mut()
            .for_each(|value| normalize(request, value));
        // Some etcd versions send no content type with an empty body.
        let content_type = head
            .headers
            .get(header::CONTENT_TYPE)
            .filter(|_| !values.is_empty())
            .map_or("", |content_type| content_type.to_str().unwrap());
        JsonResponse {
            status: head.status.as_u16(),
            content_type: content_type.to_string(),
            values,
        }
    }

    /// Posts the watch requests in `body` to `/v3/watch`, and returns the stream of responses.
    async fn watch(&mut self, body: &str) -> WatchStream {
        let addr = self.next();
        up_to_date(&channel(addr)).await;
        let mut sender = connect(addr).await;
        let response = timeout::<TokioEnv, _>(
            Duration::from_secs(20),
            sender.send_request(post("/v3/watch", body)),
        )
        .await;
        let response = response
            .unwrap_or_else(|_| panic!("{}: no response to {body}", self.name))
            .unwrap();
        assert_eq!(
            (
                response.status().as_u16(),
                response.headers()[header::CONTENT_TYPE].as_bytes()
            ),
            (200, &b"application/json"[..])
        );
        WatchStream {
            name: self.name,
            _sender: sender,
            request_body: body.to_string(),
            body: response.into_body(),
            buffer: BytesMut::new(),
            received: BTreeMap::new(),
        }
    }
}

/// Parses an integer that is encoded as a JSON string.
fn number(value: &Value) -> Option<i64> {
    value.as_str()?.parse().ok()
}

fn strip_header(value: &mut Value) {
    if let Some(Value::Object(header)) = value.get_mut("header") {
        header.retain(|name, _| name == "revision");
    }
}

/// Removes or normalizes the parts of a response that may differ between servers.
fn normalize(request: &EtcdRequest, value: &mut Value) {
    let value = if value.get("result").is_some() {
        &mut value["result"]
    } else {
        value
    };
    // Debian's etcd 3.5 omits the `error` field, which duplicates `message`. Upstream builds and
    // `squall-node` send both.
    if let Some(response) = value.as_object_mut()
        && response.get("error") == response.get("message")
    {
        response.remove("error");
    }
    strip_header(value);
    let list = |value: &mut Value, name: &str| {
        value
            .get_mut(name)
            .and_then(Value::as_array_mut)
            .map(std::mem::take)
    };
    match request {
        EtcdRequest::Range(range) => {
            // etcd's sort is unstable, so compare the order of the sort keys separately from the
            // entries.
            let by = ["key", "version", "create_revision", "mod_revision", "value"]
                [range.sort_target as usize % 5];
            if let Some(mut kvs) = list(value, "kvs").filter(|_| by != "key") {
                let order: Value = kvs.iter().map(|kv| kv[by].clone()).collect();
                kvs.sort_by_key(|kv| kv["key"].to_string());
                value["kvs"] = if range.limit > 0 {
                    order
                } else {
                    Value::from(vec![order, kvs.into()])
                };
            }
        }
        EtcdRequest::TimeToLive(_) => {
            if number(&value["TTL"]).is_some_and(|left| left > 0) {
                value["TTL"] = "some".into();
            }
            if let Some(mut keys) = list(value, "keys") {
                keys.sort_by_key(Value::to_string);
                value["keys"] = keys.into();
            }
        }
        EtcdRequest::Leases => {
            if let Some(mut leases) = list(value, "leases") {
                leases.sort_by_key(Value::to_string);
                value["leases"] = leases.into();
            }
        }
        EtcdRequest::HashKv(_) => {
            value.as_object_mut().unwrap().remove("hash");
        }
        _ => {}
    }
}

struct WatchStream {
    name: &'static str,
    _sender: SendRequest<Full<Bytes>>,
    request_body: String,
    body: Incoming,
    buffer: BytesMut,
    /// The received events and other responses, by watch id.
    received: BTreeMap<String, (Vec<Value>, Vec<Value>)>,
}

impl WatchStream {
    /// Receives and records the next chunk of the body. Returns false if none arrives within
    /// `duration`.
    async fn receive(&mut self, duration: Duration) -> bool {
        let Ok(frame) = timeout::<TokioEnv, _>(duration, self.body.frame()).await else {
            return false;
        };
        self.buffer.extend(
            frame
                .expect("the watch stream should stay open")
                .unwrap()
                .into_data()
                .unwrap(),
        );
        while let Some(end) = self.buffer.iter().position(|byte| *byte == b'\n') {
            let line = self.buffer.split_to(end + 1);
            let mut line: Value = serde_json::from_slice(&line).unwrap();
            assert!(
                line.get("result").is_some(),
                "{}: {line} to {:?}, after {:?}",
                self.name,
                self.request_body,
                self.received
            );
            let response = &mut line["result"];
            strip_header(response);
            let is_progress = response["watch_id"] == "-1" && response.get("created").is_none();
            // Track progress responses separately, because etcd may send them too early (etcd issue
            // 15220).
            let id = if is_progress {
                "progress".to_string()
            } else {
                response["watch_id"].to_string()
            };
            let (events, notices) = self.received.entry(id).or_default();
            let new = response.as_object_mut().unwrap().remove("events");
            match new {
                Some(Value::Array(new)) => events.extend(new),
                // The header of a cancellation depends on timing.
                _ if response.get("created").is_none() => {
                    response.as_object_mut().unwrap().remove("header");
                    notices.push(response.take());
                }
                _ => notices.push(response.take()),
            }
        }
        true
    }
}

/// Returns the gateway path and the protobuf message for `request`.
fn path_and_message(
    pool: &DescriptorPool,
    request: &EtcdRequest,
) -> (&'static str, DynamicMessage) {
    let (path, name, bytes) = match request {
        EtcdRequest::Range(r) => ("kv/range", "etcdserverpb.RangeRequest", r.encode_to_vec()),
        EtcdRequest::Put(r) => ("kv/put", "etcdserverpb.PutRequest", r.encode_to_vec()),
        EtcdRequest::Delete(r) => (
            "kv/deleterange",
            "etcdserverpb.DeleteRangeRequest",
            r.encode_to_vec(),
        ),
        EtcdRequest::Txn(r) => ("kv/txn", "etcdserverpb.TxnRequest", r.encode_to_vec()),
        EtcdRequest::Compact(r) => (
            "kv/compaction",
            "etcdserverpb.CompactionRequest",
            r.encode_to_vec(),
        ),
        EtcdRequest::Grant(r) => (
            "lease/grant",
            "etcdserverpb.LeaseGrantRequest",
            r.encode_to_vec(),
        ),
        EtcdRequest::Revoke(r) => (
            "lease/revoke",
            "etcdserverpb.LeaseRevokeRequest",
            r.encode_to_vec(),
        ),
        EtcdRequest::KeepAlive(id) => (
            "lease/keepalive",
            "etcdserverpb.LeaseKeepAliveRequest",
            pb::LeaseKeepAliveRequest { id: *id }.encode_to_vec(),
        ),
        EtcdRequest::TimeToLive(r) => (
            "lease/timetolive",
            "etcdserverpb.LeaseTimeToLiveRequest",
            r.encode_to_vec(),
        ),
        EtcdRequest::Leases => ("lease/leases", "etcdserverpb.LeaseLeasesRequest", vec![]),
        // The gateway has no route for HashKV.
        EtcdRequest::HashKv(_) => ("maintenance/hash", "etcdserverpb.HashRequest", vec![]),
        EtcdRequest::Alarms => ("maintenance/alarm", "etcdserverpb.AlarmRequest", vec![]),
        EtcdRequest::Campaign(r) => (
            "election/campaign",
            "v3electionpb.CampaignRequest",
            r.encode_to_vec(),
        ),
        EtcdRequest::Proclaim(r) => (
            "election/proclaim",
            "v3electionpb.ProclaimRequest",
            r.encode_to_vec(),
        ),
        EtcdRequest::Leader(r) => (
            "election/leader",
            "v3electionpb.LeaderRequest",
            r.encode_to_vec(),
        ),
        EtcdRequest::Resign(r) => (
            "election/resign",
            "v3electionpb.ResignRequest",
            r.encode_to_vec(),
        ),
        EtcdRequest::Lock(r) => ("lock/lock", "v3lockpb.LockRequest", r.encode_to_vec()),
        EtcdRequest::Unlock(r) => ("lock/unlock", "v3lockpb.UnlockRequest", r.encode_to_vec()),
    };
    (path, message(pool, name, &bytes))
}

fn message(pool: &DescriptorPool, name: &str, bytes: &[u8]) -> DynamicMessage {
    DynamicMessage::decode(pool.get_message_by_name(name).unwrap(), bytes).unwrap()
}

/// The size limit of a streaming request's body. Over HTTP/1.1, etcd stops reading the body once it
/// starts to respond, so the whole body must arrive in etcd's first read.
const STREAM_BODY_BYTES_MAX: usize = 512;

/// The two servers, the request generator and the differences found so far.
struct Comparison {
    etcd: Server,
    ours: Server,
    pool: DescriptorPool,
    generator: Generator,
    writer: JsonWriter,
    /// The revision of the last successful compaction.
    compacted: i64,
    differences: Vec<String>,
}

impl Comparison {
    /// Sends the same valid JSON to both servers and compares the responses.
    async fn send_valid(&mut self, request: EtcdRequest) {
        let (path, message) = path_and_message(&self.pool, &request);
        let body = self.writer.write(&message);
        self.compare(&request, &format!("/v3/{path}"), &body, &body, false)
            .await;
    }

    /// Sends `request` to both servers and compares the responses. Sometimes uses an alternative
    /// path, an equivalent encoding or invalid JSON.
    async fn send_varied(&mut self, request: EtcdRequest) {
        let (path, message) = path_and_message(&self.pool, &request);
        let path = match path {
            "lease/revoke" | "lease/timetolive" | "lease/leases" if self.writer.chance(30) => {
                format!("/v3/kv/{path}")
            }
            path => format!("/v3/{path}"),
        };
        if matches!(request, EtcdRequest::KeepAlive(_)) && self.writer.chance(50) {
            // The newline lets etcd see the end of a `null`, since it stops reading once it
            // responds.
            let body: String = (0..self.writer.rng.random_range(0..4))
                .map(|_| self.writer.write(&message) + "\n")
                .collect();
            return self.compare(&request, &path, &body, &body, false).await;
        }
        // Keep-alives are never made invalid, because some versions treat a truncated stream as
        // complete.
        let is_invalid = self.writer.chance(3) && !matches!(request, EtcdRequest::KeepAlive(_));
        let body = if is_invalid {
            self.writer.write_invalid(&message)
        } else {
            self.writer.write(&message)
        };
        let our_body = if !is_invalid && self.writer.chance(5) {
            self.writer.write_leniently(&message)
        } else {
            body.clone()
        };
        self.compare(&request, &path, &our_body, &body, is_invalid)
            .await;
    }

    async fn compare(
        &mut self,
        request: &EtcdRequest,
        path: &str,
        our_body: &str,
        etcd_body: &str,
        is_invalid: bool,
    ) {
        let (mut mine, mut theirs) = (
            self.ours.send(request, path, our_body).await,
            self.etcd.send(request, path, etcd_body).await,
        );
        if is_invalid && mine.status == theirs.status && mine.status >= 400 {
            for value in mine.values.iter_mut().chain(&mut theirs.values) {
                let message = value["message"].take();
                assert!(
                    message.as_str().is_some_and(|message| !message.is_empty()),
                    "{message}"
                );
            }
        }
        if mine != theirs {
            self.differences
                .push(format!("{path} {our_body}\nours {mine:?}\netcd {theirs:?}"));
            assert!(
                self.differences.len() < 10,
                "{}",
                self.differences.join("\n\n")
            );
        }
        if let (EtcdRequest::Compact(compact), 200) = (request, mine.status) {
            self.compacted = compact.revision;
        }
        let response = mine
            .values
            .first()
            .map_or(&Value::Null, |value| value.get("result").unwrap_or(value));
        self.generator.observe(
            request,
            number(&response["header"]["revision"]),
            number(&response["leader"]["rev"]),
        );
    }

    /// Opens a watch stream on each server, with the same random watches on both. The final watch
    /// is on the key that `last` names. The test later writes that key to mark the end of the
    /// events.
    async fn watch(&mut self, last: &str) -> (WatchStream, WatchStream) {
        use pb::watch_request::RequestUnion::{CreateRequest, ProgressRequest};
        self.generator.forget_watches();
        let end = pb::WatchCreateRequest {
            key: last.to_string().into(),
            ..Default::default()
        };
        let end = self.watch_json(&pb::WatchRequest {
            request_union: Some(CreateRequest(end)),
        });
        let mut body = String::new();
        loop {
            let mut request = if self.generator.chance(10) {
                pb::WatchRequest {
                    request_union: Some(ProgressRequest(pb::WatchProgressRequest {})),
                }
            } else {
                self.generator.watch()
            };
            if let Some(CreateRequest(create)) = &mut request.request_union {
                // etcd drops a deletion at the compacted revision from its history, but
                // `squall-node` keeps it.
                let is_at_compaction = create.start_revision == self.compacted;
                // See docs/cluster/etcd-differences.md about a compaction at 0.
                let is_below_all = self.compacted == 0 && create.start_revision < 0;
                // A watch with an explicit id may be cancelled before etcd serves its history 100
                // ms later.
                let has_explicit_id = create.watch_id != 0;
                if is_at_compaction || is_below_all || has_explicit_id {
                    create.start_revision = 0;
                }
            }
            let request = self.watch_json(&request);
            if body.len() + request.len() + end.len() > STREAM_BODY_BYTES_MAX {
                break;
            }
            body += &request;
        }
        body += &end;
        (self.etcd.watch(&body).await, self.ours.watch(&body).await)
    }

    fn watch_json(&mut self, request: &pb::WatchRequest) -> String {
        self.writer.write(&message(
            &self.pool,
            "etcdserverpb.WatchRequest",
            &request.encode_to_vec(),
        ))
    }
}

/// Reads both streams until they have delivered the same responses. Panics if they never do.
async fn assert_same_watches(mut theirs: WatchStream, mut mine: WatchStream, last: &str) {
    let has_ended = |watching: &WatchStream| {
        let last = Value::from(BASE64_STANDARD.encode(last));
        watching
            .received
            .values()
            .flat_map(|(events, _)| events)
            .any(|event| event["kv"]["key"] == last)
    };
    // etcd responds to a progress request only if all watches on the stream have caught up, so it
    // may send fewer responses.
    let progress = |watching: &mut WatchStream| {
        watching
            .received
            .remove("progress")
            .map_or(0, |(_, responses)| responses.len())
    };
    let (mut their_progress, mut our_progress) = (0, 0);
    for _ in 0..1000 {
        while theirs.receive(Duration::from_millis(20)).await {}
        while mine.receive(Duration::from_millis(20)).await {}
        their_progress += progress(&mut theirs);
        our_progress += progress(&mut mine);
        if has_ended(&theirs)
            && has_ended(&mine)
            && theirs.received == mine.received
            && their_progress <= our_progress
        {
            return;
        }
    }
    for (id, received) in &mine.received {
        assert_eq!(
            Some(received),
            theirs.received.get(id),
            "watch {id} differs (left: ours, right: etcd); request: {:?}",
            mine.request_body
        );
    }
    panic!(
        "ours sent {:?} and {our_progress} progress responses; \
         etcd sent {:?} and {their_progress}; request: {:?}",
        mine.received, theirs.received, mine.request_body
    );
}

/// The number of requests after which the watch streams are compared and replaced.
const BLOCK: usize = 250;

/// The number of watch streams that are open at once.
const STREAMS: usize = 4;

async fn compare(program: &Path, seed: u64, requests: usize) {
    let dir = tempfile::tempdir().unwrap();
    let (_process, addr) = start_etcd(program, &dir.path().join("data"));
    let cluster = Cluster::start_with(if seed.is_multiple_of(3) { 3 } else { 1 }, &[]);
    ready(&[addr]).await;
    ready(&cluster.clients).await;
    let mut comparison = Comparison {
        etcd: Server::new("etcd", vec![addr]),
        ours: Server::new("ours", cluster.clients.clone()),
        pool: DescriptorPool::decode(squall_cluster::DESCRIPTORS).unwrap(),
        generator: Generator::new(seed, ""),
        writer: JsonWriter::new(seed),
        compacted: 0,
        differences: vec![],
    };
    for block in 0..requests.div_ceil(BLOCK) {
        let last = format!("end of {block}");
        let mut watches = vec![];
        for _ in 0..STREAMS {
            watches.push(comparison.watch(&last).await);
        }
        // etcd serves watch history every 100 ms. Wait for that, so that no compaction gets there
        // first.
        TokioEnv::sleep(Duration::from_millis(200)).await;
        for _ in 0..BLOCK {
            let request = comparison.generator.next_request();
            comparison
                .send_varied(if cluster.clients.len() > 1 {
                    request.for_multiple_nodes()
                } else {
                    request
                })
                .await;
        }
        comparison
            .send_valid(EtcdRequest::Put(pb::PutRequest {
                key: last.clone().into(),
                ..Default::default()
            }))
            .await;
        for (theirs, mine) in watches {
            assert_same_watches(theirs, mine, &last).await;
        }
    }
    let everything = pb::RangeRequest {
        key: "\0".into(),
        range_end: "\0".into(),
        ..Default::default()
    };
    comparison.send_valid(EtcdRequest::Range(everything)).await;
    assert!(
        comparison.differences.is_empty(),
        "{}",
        comparison.differences.join("\n\n")
    );
}

#[tokio::test]
#[ignore = "needs etcd 3.5; set SQUALL_ETCD_35; the slow stage `exhaustive` runs it"]
async fn full_json_responses_match_etcd() {
    let program = program("etcd", "SQUALL_ETCD_35");
    let setting =
        std::env::var("SQUALL_DIFFERENTIAL_JSON").unwrap_or_else(|_| "1x5000".to_string());
    let (seeds, requests) = setting.split_once('x').expect("expected SEEDSxREQUESTS");
    let (seeds, requests): (u64, usize) = (seeds.parse().unwrap(), requests.parse().unwrap());
    let first: u64 = std::env::var("SQUALL_DIFFERENTIAL_FIRST").map_or(1, |first| {
        first.parse().expect("the first seed must be a number")
    });
    for seed in first..first + seeds {
        compare(&program, seed, requests).await;
        eprintln!("seed {seed}: {requests} requests, no difference");
    }
}

#[tokio::test]
#[ignore = "needs etcd 3.5; set SQUALL_ETCD_35; the slow stage `exhaustive` runs it"]
async fn full_json_responses_of_three_nodes_match_etcd() {
    let program = program("etcd", "SQUALL_ETCD_35");
    compare(&program, 0, 1000).await;
}
