//! The same random requests as in `differential.rs`, as JSON over HTTP/1.1: to a real etcd and to ours, status, content type and body compared.
//!
//! `SQUALL_DIFFERENTIAL_JSON=SEEDSxREQUESTS` sets how many (default 1x5000), from seed `SQUALL_DIFFERENTIAL_FIRST` on (default 1; every third
//! is asked of three nodes). Not compared: member and cluster ids, terms, hashes, how events are batched, and the words for JSON with a
//! mistake in it.

use crate::support::{
    Cluster, channel,
    json::Writer,
    program, ready,
    requests::{Ask, Generator},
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

/// What is answered, without what is a server's own.
#[derive(Debug, PartialEq)]
struct Answer {
    status: u16,
    kind: String,
    /// One after another, where it is a stream.
    values: Vec<Value>,
}

/// A server, and the connections to it.
struct Server {
    name: &'static str,
    /// Asked in turn: all of them are to answer alike.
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

    async fn ask(&mut self, ask: &Ask, path: &str, body: &str) -> Answer {
        let addr = self.next();
        if self.clients.len() > 1 && ask.is_answered_alone() {
            up_to_date(&channel(addr)).await;
        }
        let mut sender = match self.open.remove(&addr) {
            Some(open) => open,
            None => connect(addr).await,
        };
        if sender.ready().await.is_err() {
            sender = connect(addr).await;
        }
        let answered = async {
            let answer = sender.send_request(post(path, body)).await.unwrap();
            let (head, body) = answer.into_parts();
            (head, body.collect().await.unwrap().to_bytes())
        };
        let answered = timeout::<TokioEnv, _>(Duration::from_secs(20), answered).await;
        let (head, said) =
            answered.unwrap_or_else(|_| panic!("{}: no answer to {path} {body}", self.name));
        self.open.insert(addr, sender);
        let values = serde_json::Deserializer::from_slice(&said)
            .into_iter()
            .collect::<Result<Vec<Value>, _>>();
        let mut values = values.unwrap_or_else(|e| panic!("{}: {e}: {said:?}", self.name));
        values.iter_mut().for_each(|value| comparable(ask, value));
        // Of nothing, some versions name no type.
        let kind = head
            .headers
            .get(header::CONTENT_TYPE)
            .filter(|_| !values.is_empty())
            .map_or("", |kind| kind.to_str().unwrap());
        Answer {
            status: head.status.as_u16(),
            kind: kind.to_string(),
            values,
        }
    }

    /// Opens a stream of watches.
    async fn watch(&mut self, body: &str) -> Watching {
        let addr = self.next();
        up_to_date(&channel(addr)).await;
        let mut sender = connect(addr).await;
        let answer = timeout::<TokioEnv, _>(
            Duration::from_secs(20),
            sender.send_request(post("/v3/watch", body)),
        )
        .await;
        let answer = answer
            .unwrap_or_else(|_| panic!("{}: no answer to {body}", self.name))
            .unwrap();
        assert_eq!(
            (
                answer.status().as_u16(),
                answer.headers()[header::CONTENT_TYPE].as_bytes()
            ),
            (200, &b"application/json"[..])
        );
        Watching {
            name: self.name,
            _sender: sender,
            asked: body.to_string(),
            body: answer.into_body(),
            read: BytesMut::new(),
            told: BTreeMap::new(),
        }
    }
}

/// The number that is written as a string.
fn number(value: &Value) -> Option<i64> {
    value.as_str()?.parse().ok()
}

fn own_header(value: &mut Value) {
    if let Some(Value::Object(header)) = value.get_mut("header") {
        header.retain(|name, _| name == "revision");
    }
}

/// Takes out what may differ.
fn comparable(ask: &Ask, value: &mut Value) {
    let value = if value.get("result").is_some() {
        &mut value["result"]
    } else {
        value
    };
    // Debian's etcd 3.5 says why once; as its makers build it, and here, twice.
    if let Some(answer) = value.as_object_mut()
        && answer.get("error") == answer.get("message")
    {
        answer.remove("error");
    }
    own_header(value);
    let list = |value: &mut Value, name: &str| {
        value
            .get_mut(name)
            .and_then(Value::as_array_mut)
            .map(std::mem::take)
    };
    match ask {
        Ask::Range(range) => {
            // etcd's sort is not stable: which of two equals comes first is anybody's guess.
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
        Ask::TimeToLive(_) => {
            if number(&value["TTL"]).is_some_and(|left| left > 0) {
                value["TTL"] = "some".into();
            }
            if let Some(mut keys) = list(value, "keys") {
                keys.sort_by_key(Value::to_string);
                value["keys"] = keys.into();
            }
        }
        Ask::Leases => {
            if let Some(mut leases) = list(value, "leases") {
                leases.sort_by_key(Value::to_string);
                value["leases"] = leases.into();
            }
        }
        Ask::HashKv(_) => {
            value.as_object_mut().unwrap().remove("hash");
        }
        _ => {}
    }
}

struct Watching {
    name: &'static str,
    _sender: SendRequest<Full<Bytes>>,
    asked: String,
    body: Incoming,
    read: BytesMut,
    /// By watch: its events, and what was said beside them.
    told: BTreeMap<String, (Vec<Value>, Vec<Value>)>,
}

impl Watching {
    /// Takes in what comes next; false when nothing does for this long.
    async fn heard(&mut self, within: Duration) -> bool {
        let Ok(frame) = timeout::<TokioEnv, _>(within, self.body.frame()).await else {
            return false;
        };
        self.read
            .extend(frame.expect("a watch lasts").unwrap().into_data().unwrap());
        while let Some(end) = self.read.iter().position(|byte| *byte == b'\n') {
            let line = self.read.split_to(end + 1);
            let mut line: Value = serde_json::from_slice(&line).unwrap();
            assert!(
                line.get("result").is_some(),
                "{}: {line} to {:?}, after {:?}",
                self.name,
                self.asked,
                self.told
            );
            let answer = &mut line["result"];
            own_header(answer);
            let is_progress = answer["watch_id"] == "-1" && answer.get("created").is_none();
            // etcd may tell progress too early (issue 15220).
            let id = if is_progress {
                "progress".to_string()
            } else {
                answer["watch_id"].to_string()
            };
            let (events, said) = self.told.entry(id).or_default();
            let new = answer.as_object_mut().unwrap().remove("events");
            match new {
                Some(Value::Array(new)) => events.extend(new),
                // What is compacted away by then is a matter of the moment.
                _ if answer.get("created").is_none() => {
                    answer.as_object_mut().unwrap().remove("header");
                    said.push(answer.take());
                }
                _ => said.push(answer.take()),
            }
        }
        true
    }
}

/// Where the gateway has a request, and what is sent there.
fn call(pool: &DescriptorPool, ask: &Ask) -> (&'static str, DynamicMessage) {
    let (path, name, bytes) = match ask {
        Ask::Range(r) => ("kv/range", "etcdserverpb.RangeRequest", r.encode_to_vec()),
        Ask::Put(r) => ("kv/put", "etcdserverpb.PutRequest", r.encode_to_vec()),
        Ask::Delete(r) => (
            "kv/deleterange",
            "etcdserverpb.DeleteRangeRequest",
            r.encode_to_vec(),
        ),
        Ask::Txn(r) => ("kv/txn", "etcdserverpb.TxnRequest", r.encode_to_vec()),
        Ask::Compact(r) => (
            "kv/compaction",
            "etcdserverpb.CompactionRequest",
            r.encode_to_vec(),
        ),
        Ask::Grant(r) => (
            "lease/grant",
            "etcdserverpb.LeaseGrantRequest",
            r.encode_to_vec(),
        ),
        Ask::Revoke(r) => (
            "lease/revoke",
            "etcdserverpb.LeaseRevokeRequest",
            r.encode_to_vec(),
        ),
        Ask::KeepAlive(id) => (
            "lease/keepalive",
            "etcdserverpb.LeaseKeepAliveRequest",
            pb::LeaseKeepAliveRequest { id: *id }.encode_to_vec(),
        ),
        Ask::TimeToLive(r) => (
            "lease/timetolive",
            "etcdserverpb.LeaseTimeToLiveRequest",
            r.encode_to_vec(),
        ),
        Ask::Leases => ("lease/leases", "etcdserverpb.LeaseLeasesRequest", vec![]),
        // It has no HashKV.
        Ask::HashKv(_) => ("maintenance/hash", "etcdserverpb.HashRequest", vec![]),
        Ask::Alarms => ("maintenance/alarm", "etcdserverpb.AlarmRequest", vec![]),
        Ask::Campaign(r) => (
            "election/campaign",
            "v3electionpb.CampaignRequest",
            r.encode_to_vec(),
        ),
        Ask::Proclaim(r) => (
            "election/proclaim",
            "v3electionpb.ProclaimRequest",
            r.encode_to_vec(),
        ),
        Ask::Leader(r) => (
            "election/leader",
            "v3electionpb.LeaderRequest",
            r.encode_to_vec(),
        ),
        Ask::Resign(r) => (
            "election/resign",
            "v3electionpb.ResignRequest",
            r.encode_to_vec(),
        ),
        Ask::Lock(r) => ("lock/lock", "v3lockpb.LockRequest", r.encode_to_vec()),
        Ask::Unlock(r) => ("lock/unlock", "v3lockpb.UnlockRequest", r.encode_to_vec()),
    };
    (path, message(pool, name, &bytes))
}

fn message(pool: &DescriptorPool, name: &str, bytes: &[u8]) -> DynamicMessage {
    DynamicMessage::decode(pool.get_message_by_name(name).unwrap(), bytes).unwrap()
}

/// Over HTTP/1.1, etcd reads no more of a stream once it answers.
const READ_AT_ONCE: usize = 512;

/// Two servers, and what is asked of both.
struct Both {
    etcd: Server,
    ours: Server,
    pool: DescriptorPool,
    generator: Generator,
    writer: Writer,
    /// What was compacted last.
    floor: i64,
    differences: Vec<String>,
}

impl Both {
    /// Asks both the same, without a mistake.
    async fn ask_rightly(&mut self, ask: Ask) {
        let (path, message) = call(&self.pool, &ask);
        let body = self.writer.write(&message);
        self.compare(&ask, &format!("/v3/{path}"), &body, &body, false)
            .await;
    }

    /// Asks both the same, in the same words or, now and then, in others that mean the same.
    async fn ask(&mut self, ask: Ask) {
        let (path, message) = call(&self.pool, &ask);
        let path = match path {
            "lease/revoke" | "lease/timetolive" | "lease/leases" if self.writer.one_of(30) => {
                format!("/v3/kv/{path}")
            }
            path => format!("/v3/{path}"),
        };
        if matches!(ask, Ask::KeepAlive(_)) && self.writer.one_of(50) {
            // The line's end tells etcd that `null` is over: once it answers, it does not read on.
            let body: String = (0..self.writer.rng.random_range(0..4))
                .map(|_| self.writer.write(&message) + "\n")
                .collect();
            return self.compare(&ask, &path, &body, &body, false).await;
        }
        // A stream whose body is cut off has ended, for some.
        let is_wrong = self.writer.one_of(3) && !matches!(ask, Ask::KeepAlive(_));
        let body = if is_wrong {
            self.writer.write_wrongly(&message)
        } else {
            self.writer.write(&message)
        };
        let said_to_us = if !is_wrong && self.writer.one_of(5) {
            self.writer.write_leniently(&message)
        } else {
            body.clone()
        };
        self.compare(&ask, &path, &said_to_us, &body, is_wrong)
            .await;
    }

    async fn compare(
        &mut self,
        ask: &Ask,
        path: &str,
        said_to_us: &str,
        said_to_etcd: &str,
        is_wrong: bool,
    ) {
        let (mut mine, mut theirs) = (
            self.ours.ask(ask, path, said_to_us).await,
            self.etcd.ask(ask, path, said_to_etcd).await,
        );
        if is_wrong && mine.status == theirs.status && mine.status >= 400 {
            for value in mine.values.iter_mut().chain(&mut theirs.values) {
                let words = value["message"].take();
                assert!(
                    words.as_str().is_some_and(|words| !words.is_empty()),
                    "{words}"
                );
            }
        }
        if mine != theirs {
            self.differences.push(format!(
                "{path} {said_to_us}\nours {mine:?}\netcd {theirs:?}"
            ));
            assert!(
                self.differences.len() < 10,
                "{}",
                self.differences.join("\n\n")
            );
        }
        if let (Ask::Compact(compact), 200) = (ask, mine.status) {
            self.floor = compact.revision;
        }
        let answer = mine
            .values
            .first()
            .map_or(&Value::Null, |value| value.get("result").unwrap_or(value));
        self.generator.learn(
            ask,
            number(&answer["header"]["revision"]),
            number(&answer["leader"]["rev"]),
        );
    }

    /// Opens a stream with some watches on each; the last one's key ends it.
    async fn watch(&mut self, last: &str) -> (Watching, Watching) {
        use pb::watch_request::RequestUnion::{CreateRequest, ProgressRequest};
        self.generator.forget_watches();
        let end = pb::WatchCreateRequest {
            key: last.to_string().into(),
            ..Default::default()
        };
        let end = self.written(&pb::WatchRequest {
            request_union: Some(CreateRequest(end)),
        });
        let mut body = String::new();
        loop {
            let mut ask = match self.generator.one_of(10) {
                true => pb::WatchRequest {
                    request_union: Some(ProgressRequest(pb::WatchProgressRequest {})),
                },
                false => self.generator.watch(),
            };
            if let Some(CreateRequest(create)) = &mut ask.request_union {
                // A deletion there is gone from etcd's history, and not from ours.
                let is_at_floor = create.start_revision == self.floor;
                // See docs/reference/etcd-differences.md about a compaction at 0.
                let is_below_all = self.floor == 0 && create.start_revision < 0;
                // etcd looks at history 100 ms later; this one may be cancelled by then.
                let is_known = create.watch_id != 0;
                if is_at_floor || is_below_all || is_known {
                    create.start_revision = 0;
                }
            }
            let ask = self.written(&ask);
            if body.len() + ask.len() + end.len() > READ_AT_ONCE {
                break;
            }
            body += &ask;
        }
        body += &end;
        (self.etcd.watch(&body).await, self.ours.watch(&body).await)
    }

    fn written(&mut self, ask: &pb::WatchRequest) -> String {
        self.writer.write(&message(
            &self.pool,
            "etcdserverpb.WatchRequest",
            &ask.encode_to_vec(),
        ))
    }
}

/// Hears both out, until they have told the same.
async fn same_watches(mut theirs: Watching, mut mine: Watching, last: &str) {
    let has_ended = |watching: &Watching| {
        let last = Value::from(BASE64_STANDARD.encode(last));
        watching
            .told
            .values()
            .flat_map(|(events, _)| events)
            .any(|event| event["kv"]["key"] == last)
    };
    // etcd answers that only where every watch of the stream has caught up.
    let progress = |watching: &mut Watching| {
        watching
            .told
            .remove("progress")
            .map_or(0, |(_, answers)| answers.len())
    };
    let (mut by_theirs, mut by_mine) = (0, 0);
    for _ in 0..1000 {
        while theirs.heard(Duration::from_millis(20)).await {}
        while mine.heard(Duration::from_millis(20)).await {}
        by_theirs += progress(&mut theirs);
        by_mine += progress(&mut mine);
        if has_ended(&theirs)
            && has_ended(&mine)
            && theirs.told == mine.told
            && by_theirs <= by_mine
        {
            return;
        }
    }
    for (id, told) in &mine.told {
        assert_eq!(
            Some(told),
            theirs.told.get(id),
            "watch {id}: ours, and etcd's; asked: {:?}",
            mine.asked
        );
    }
    panic!(
        "ours told {:?}, progress {by_mine} times; etcd {:?}, {by_theirs} times; asked: {:?}",
        mine.told, theirs.told, mine.asked
    );
}

/// After so many requests the watches are compared, and others opened.
const BLOCK: usize = 250;

/// So many streams are open at a time.
const STREAMS: usize = 4;

async fn compare(program: &Path, seed: u64, requests: usize) {
    let dir = tempfile::tempdir().unwrap();
    let (_process, addr) = start_etcd(program, &dir.path().join("data"));
    let cluster = Cluster::start_with(if seed.is_multiple_of(3) { 3 } else { 1 }, &[]);
    ready(&[addr]).await;
    ready(&cluster.clients).await;
    let mut both = Both {
        etcd: Server::new("etcd", vec![addr]),
        ours: Server::new("ours", cluster.clients.clone()),
        pool: DescriptorPool::decode(squall_cluster::DESCRIPTORS).unwrap(),
        generator: Generator::new(seed, ""),
        writer: Writer::new(seed),
        floor: 0,
        differences: vec![],
    };
    for block in 0..requests.div_ceil(BLOCK) {
        let last = format!("end of {block}");
        let mut watches = vec![];
        for _ in 0..STREAMS {
            watches.push(both.watch(&last).await);
        }
        // etcd reads history every 100 ms: nothing is to be compacted away under it.
        TokioEnv::sleep(Duration::from_millis(200)).await;
        for _ in 0..BLOCK {
            let ask = both.generator.ask();
            both.ask(if cluster.clients.len() > 1 {
                ask.of_several()
            } else {
                ask
            })
            .await;
        }
        both.ask_rightly(Ask::Put(pb::PutRequest {
            key: last.clone().into(),
            ..Default::default()
        }))
        .await;
        for (theirs, mine) in watches {
            same_watches(theirs, mine, &last).await;
        }
    }
    let everything = pb::RangeRequest {
        key: "\0".into(),
        range_end: "\0".into(),
        ..Default::default()
    };
    both.ask_rightly(Ask::Range(everything)).await;
    assert!(
        both.differences.is_empty(),
        "{}",
        both.differences.join("\n\n")
    );
}

#[tokio::test]
#[ignore = "needs etcd 3.5; set SQUALL_ETCD_35"]
async fn json_gets_the_same_answers_as_from_etcd() {
    let program = program("etcd", "SQUALL_ETCD_35");
    let asked = std::env::var("SQUALL_DIFFERENTIAL_JSON").unwrap_or_else(|_| "1x5000".to_string());
    let (seeds, requests) = asked.split_once('x').expect("SEEDSxREQUESTS");
    let (seeds, requests): (u64, usize) = (seeds.parse().unwrap(), requests.parse().unwrap());
    let first: u64 = std::env::var("SQUALL_DIFFERENTIAL_FIRST")
        .map_or(1, |first| first.parse().expect("a seed"));
    for seed in first..first + seeds {
        compare(&program, seed, requests).await;
        eprintln!("seed {seed}: {requests} requests, no difference");
    }
}

#[tokio::test]
#[ignore = "needs etcd 3.5; set SQUALL_ETCD_35"]
async fn so_it_does_from_three_nodes_in_turn() {
    let program = program("etcd", "SQUALL_ETCD_35");
    compare(&program, 0, 1000).await;
}
