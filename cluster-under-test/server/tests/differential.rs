//! Sends the same random gRPC requests to etcd and to `squall-node`, and compares the responses
//! field by field.
//!
//! `SQUALL_DIFFERENTIAL=SEEDSxREQUESTS` sets the size of the test (default 2x2000), and
//! `SQUALL_DIFFERENTIAL_FIRST` the first seed. `SQUALL_ETCD_35` is the directory of etcd 3.5's
//! binaries. Member and cluster ids, terms, hashes and the batching of events are not compared.
//!
//! A second test uses a sharded cluster, and gives every key the same `{tag}` prefix so that all
//! keys are in one shard. etcd has no shards, so that test skips requests that cover all keys
//! (compactions and hashes) and ignores the revision in responses that involve no key (leases).

use crate::support::{
    Cluster, channel, program, ready,
    requests::{EtcdRequest, Generator, TAG},
    start_etcd, up_to_date,
};
use pb::range_request::SortTarget;
use rand::RngExt;
use squall_cluster::pb::{
    KeyValue,
    etcdserverpb::{
        self as pb, kv_client::KvClient, lease_client::LeaseClient,
        maintenance_client::MaintenanceClient, watch_client::WatchClient,
    },
    mvccpb::Event,
    v3electionpb::election_client::ElectionClient,
    v3lockpb::lock_client::LockClient,
};
use squall_env::{Env, real::TokioEnv};
use squall_rpc::Channel;
use std::{collections::BTreeMap, fmt::Debug, net::SocketAddr, time::Duration};
use tokio::sync::mpsc;
use tonic::{Status, Streaming};
use tower::Service as _;

/// One of the two clusters being compared (etcd or `squall-node`), with its channels and watch
/// stream.
struct Server {
    name: &'static str,
    /// The nodes' client addresses. Requests go to each in turn.
    clients: Vec<SocketAddr>,
    turn: usize,
    channels: Vec<Channel<TokioEnv>>,
    watch: Option<WatchStream>,
}

struct WatchStream {
    /// The channel to the node that serves this watch stream.
    node: Channel<TokioEnv>,
    requests: mpsc::Sender<pb::WatchRequest>,
    responses: Streaming<pb::WatchResponse>,
    /// The received events, by watch id.
    events: BTreeMap<i64, Vec<Event>>,
    /// The received creation and cancellation notices, by watch id.
    notices: BTreeMap<i64, Vec<String>>,
    progress: usize,
}

/// Formats a response or error for comparison. Clears every field of the response header except the
/// revision.
fn normalize<T: Debug>(
    response: Result<tonic::Response<T>, Status>,
    header: impl Fn(&mut T) -> &mut Option<pb::ResponseHeader>,
) -> String {
    match response {
        Ok(response) => {
            let mut response = response.into_inner();
            let kept = header(&mut response);
            if let Some(kept) = kept {
                *kept = pb::ResponseHeader {
                    revision: kept.revision,
                    ..Default::default()
                };
            }
            format!("{response:?}")
        }
        Err(status) => format!("{:?}: {}", status.code(), status.message()),
    }
}

impl Server {
    fn new(name: &'static str, clients: Vec<SocketAddr>) -> Server {
        let channels = clients.iter().map(|addr| channel(*addr)).collect();
        Server {
            name,
            clients,
            turn: 0,
            channels,
            watch: None,
        }
    }

    fn next(&mut self) -> Channel<TokioEnv> {
        self.turn += 1;
        self.channels[self.turn % self.channels.len()].clone()
    }

    async fn send(&mut self, request: EtcdRequest) -> String {
        let to = self.next();
        if self.clients.len() > 1 && request.is_served_locally() {
            up_to_date(&to).await;
        }
        let mut kv = KvClient::new(to.clone());
        let mut lease = LeaseClient::new(to.clone());
        let mut elections = ElectionClient::new(to.clone());
        match request {
            EtcdRequest::Range(r) => {
                let (target, limited) = (r.sort_target(), r.limit > 0);
                let response = kv.range(r).await.map(|mut response| {
                    let kvs = &mut response.get_mut().kvs;
                    // etcd's sort is unstable, so compare the order of the sort keys separately
                    // from the entries.
                    if target != SortTarget::Key {
                        let sorted_by = |kv: &KeyValue| match target {
                            SortTarget::Key => format!("{:?}", kv.key),
                            SortTarget::Version => kv.version.to_string(),
                            SortTarget::Create => kv.create_revision.to_string(),
                            SortTarget::Mod => kv.mod_revision.to_string(),
                            SortTarget::Value => format!("{:?}", kv.value),
                        };
                        let order: Vec<String> = kvs.iter().map(sorted_by).collect();
                        kvs.sort_by(|a, b| a.key.cmp(&b.key));
                        if limited {
                            kvs.clear();
                        }
                        kvs.push(KeyValue {
                            value: order.join(",").into(),
                            ..Default::default()
                        });
                    }
                    response
                });
                normalize(response, |a| &mut a.header)
            }
            EtcdRequest::Put(r) => normalize(kv.put(r).await, |a| &mut a.header),
            EtcdRequest::Delete(r) => normalize(kv.delete_range(r).await, |a| &mut a.header),
            EtcdRequest::Txn(r) => normalize(kv.txn(r).await, |a| &mut a.header),
            EtcdRequest::Compact(r) => normalize(kv.compact(r).await, |a| &mut a.header),
            EtcdRequest::Grant(r) => normalize(lease.lease_grant(r).await, |a| &mut a.header),
            EtcdRequest::Revoke(r) => normalize(lease.lease_revoke(r).await, |a| &mut a.header),
            EtcdRequest::KeepAlive(id) => {
                let (send, receive) = mpsc::channel(1);
                send.try_send(pb::LeaseKeepAliveRequest { id }).unwrap();
                let responses = lease.lease_keep_alive(stream(receive)).await;
                match responses {
                    Ok(responses) => {
                        let response = responses.into_inner().message().await;
                        normalize(
                            response.map(|a| tonic::Response::new(a.unwrap_or_default())),
                            |a| &mut a.header,
                        )
                    }
                    Err(status) => format!("{status:?}"),
                }
            }
            EtcdRequest::TimeToLive(r) => {
                let response = lease.lease_time_to_live(r).await.map(|mut response| {
                    let body = response.get_mut();
                    // The exact remaining TTL depends on timing.
                    body.ttl = if body.ttl > 0 { 1 } else { body.ttl };
                    body.keys.sort();
                    response
                });
                normalize(response, |a| &mut a.header)
            }
            EtcdRequest::Leases => {
                let response =
                    lease
                        .lease_leases(pb::LeaseLeasesRequest {})
                        .await
                        .map(|mut response| {
                            response.get_mut().leases.sort_by_key(|l| l.id);
                            response
                        });
                normalize(response, |a| &mut a.header)
            }
            EtcdRequest::HashKv(revision) => {
                let response = MaintenanceClient::new(to)
                    .hash_kv(pb::HashKvRequest { revision })
                    .await
                    .map(|mut response| {
                        // The hashes differ, because etcd hashes its bbolt encoding.
                        response.get_mut().hash = 0;
                        response
                    });
                normalize(response, |a| &mut a.header)
            }
            EtcdRequest::Alarms => normalize(
                MaintenanceClient::new(to)
                    .alarm(pb::AlarmRequest::default())
                    .await,
                |a| &mut a.header,
            ),
            EtcdRequest::Campaign(r) => normalize(elections.campaign(r).await, |a| &mut a.header),
            EtcdRequest::Proclaim(r) => normalize(elections.proclaim(r).await, |a| &mut a.header),
            EtcdRequest::Leader(r) => normalize(elections.leader(r).await, |a| &mut a.header),
            EtcdRequest::Resign(r) => normalize(elections.resign(r).await, |a| &mut a.header),
            EtcdRequest::Lock(r) => normalize(LockClient::new(to).lock(r).await, |a| &mut a.header),
            EtcdRequest::Unlock(r) => {
                normalize(LockClient::new(to).unlock(r).await, |a| &mut a.header)
            }
        }
    }

    async fn watch(&mut self, request: pb::WatchRequest) {
        use pb::watch_request::RequestUnion;
        let creates = matches!(request.request_union, Some(RequestUnion::CreateRequest(_)));
        let cancels = match &request.request_union {
            Some(RequestUnion::CancelRequest(cancel)) => Some(cancel.watch_id),
            _ => None,
        };
        match &mut self.watch {
            Some(watch) => {
                up_to_date(&watch.node).await;
                watch.requests.send(request).await.unwrap();
            }
            // etcd sends no headers before its first response, so a stream must start with a
            // creation.
            None if !creates => return,
            None => {
                let (requests, receive) = mpsc::channel(64);
                let mut first = tonic::Request::new(stream(receive));
                first.set_timeout(Duration::from_secs(3600));
                requests.try_send(request).unwrap();
                let node = self.next();
                up_to_date(&node).await;
                let opened = WatchClient::new(node.clone()).watch(first).await;
                let responses = opened
                    .unwrap_or_else(|e| panic!("{}: no watch: {e:?}", self.name))
                    .into_inner();
                self.watch = Some(WatchStream {
                    node,
                    requests,
                    responses,
                    events: BTreeMap::new(),
                    notices: BTreeMap::new(),
                    progress: 0,
                });
            }
        }
        let watch = self.watch.as_mut().unwrap();
        if creates {
            // Wait for the creation, so that later requests are ordered after it.
            let before: usize = watch
                .notices
                .values()
                .flatten()
                .filter(|s| s.starts_with("created"))
                .count();
            while watch
                .notices
                .values()
                .flatten()
                .filter(|s| s.starts_with("created"))
                .count()
                == before
            {
                watch.expect_response(self.name, "a watch's creation").await;
            }
        }
        if let Some(id) = cancels.filter(|id| watch.notices.contains_key(id)) {
            // Wait for the cancellation, so that later requests are ordered after it.
            while !watch.notices[&id].last().unwrap().starts_with("canceled") {
                watch
                    .expect_response(self.name, "a watch's cancellation")
                    .await;
            }
        }
    }
}

impl WatchStream {
    async fn expect_response(&mut self, name: &str, expected: &str) {
        assert!(
            self.receive().await,
            "{name}: timed out waiting for {expected}"
        );
    }

    /// Receives and records one response. Returns false if none arrives within 20 s.
    async fn receive(&mut self) -> bool {
        let Ok(received) =
            squall_env::timeout::<TokioEnv, _>(Duration::from_secs(20), self.responses.message())
                .await
        else {
            return false;
        };
        let response = received.unwrap().unwrap();
        if response.watch_id == -1 && !response.created {
            self.progress += 1;
            return true;
        }
        let notices = self.notices.entry(response.watch_id).or_default();
        let revision = response.header.map_or(0, |h| h.revision);
        match (response.created, response.canceled) {
            (true, canceled) => notices.push(format!(
                "created at {revision}, canceled: {canceled}, {:?}",
                response.cancel_reason
            )),
            (false, true) => notices.push(format!(
                "canceled, compacted {}, {:?}",
                response.compact_revision, response.cancel_reason
            )),
            (false, false) => {}
        }
        self.events
            .entry(response.watch_id)
            .or_default()
            .extend(response.events);
        true
    }
}

fn stream<T: Send + 'static>(
    mut receive: mpsc::Receiver<T>,
) -> impl futures_util::Stream<Item = T> + Send + 'static {
    futures_util::stream::poll_fn(move |cx| receive.poll_recv(cx))
}

/// Returns the number that follows the first occurrence of `name` in a formatted response.
fn number(response: &str, name: &str) -> Option<i64> {
    response
        .split(name)
        .nth(1)?
        .split([',', ' ', '}'])
        .next()?
        .parse()
        .ok()
}

/// Removes the header's revision from a formatted response. This is needed because lease responses
/// in a sharded cluster report a different revision counter than key responses.
fn without_revision(response: &str) -> String {
    let Some((before, after)) = response.split_once("revision: ") else {
        return response.to_string();
    };
    before.to_string() + after.trim_start_matches(|c: char| c.is_ascii_digit())
}

/// Asserts that both servers have delivered the same events and notices on their watch streams.
async fn assert_same_watches(etcd: &mut Server, ours: &mut Server, context: &str) {
    use pb::watch_request::RequestUnion;
    let (Some(theirs), Some(mine)) = (&mut etcd.watch, &mut ours.watch) else {
        return;
    };
    // Only `squall-node`'s progress response proves that all events were delivered. etcd may send
    // it too early (etcd issue 15220).
    up_to_date(&mine.node).await;
    let before = mine.progress;
    let progress = pb::WatchRequest {
        request_union: Some(RequestUnion::ProgressRequest(pb::WatchProgressRequest {})),
    };
    mine.requests.send(progress).await.unwrap();
    while mine.progress == before {
        mine.expect_response("ours", "progress").await;
    }
    let counts = |w: &WatchStream| -> (usize, usize) {
        (
            w.events.values().map(Vec::len).sum(),
            w.notices.values().map(Vec::len).sum(),
        )
    };
    while counts(theirs).0 < counts(mine).0 || counts(theirs).1 < counts(mine).1 {
        if theirs.receive().await {
            continue;
        }
        let differs = |(id, events): (&i64, &Vec<Event>)| {
            let other = theirs.events.get(id).map(Vec::as_slice).unwrap_or_default();
            let at = (0..events.len()).find(|i| events.get(*i) != other.get(*i))?;
            Some(format!(
                "watch {id}, event {at}: ours {:?}, etcd {:?}",
                &events[at..events.len().min(at + 2)],
                other.get(at)
            ))
        };
        let events: Vec<String> = mine.events.iter().filter_map(differs).collect();
        let notices: Vec<_> = mine
            .notices
            .iter()
            .filter(|(id, notices)| theirs.notices.get(*id) != Some(*notices))
            .collect();
        panic!("etcd delivered fewer events or notices: {events:?} {notices:?}; {context}");
    }
    for (id, events) in &mine.events {
        let other = theirs.events.get(id).cloned().unwrap_or_default();
        let differs = events
            .iter()
            .zip(&other)
            .position(|(a, b)| a != b)
            .or((events.len() != other.len()).then_some(0));
        if let Some(at) = differs {
            panic!(
                "watch {id}, event {at} of {} and {}:\nours {:?}\netcd {:?}\n{context}",
                events.len(),
                other.len(),
                events.get(at),
                other.get(at)
            );
        }
    }
    assert_eq!(
        mine.notices, theirs.notices,
        "the watch notices differ; {context}"
    );
}

/// Grants a one-second lease with up to two keys on both servers, and waits until it has expired on
/// both.
async fn expire(g: &mut Generator, etcd: &mut Server, ours: &mut Server) {
    let id = g.rng.random_range(100..1_000_000);
    let keys = g.rng.random_range(0..3);
    let mut requests = vec![EtcdRequest::Grant(pb::LeaseGrantRequest { ttl: 1, id })];
    requests.extend((0..keys).map(|i| {
        EtcdRequest::Put(pb::PutRequest {
            key: format!("{}k{i}", g.tag).into(),
            lease: id,
            ..Default::default()
        })
    }));
    for request in requests {
        assert_eq!(
            without_revision(&ours.send(request.clone()).await),
            without_revision(&etcd.send(request).await)
        );
    }
    for server in [&mut *etcd, &mut *ours] {
        let gone = EtcdRequest::TimeToLive(pb::LeaseTimeToLiveRequest { id, keys: false });
        for turn in 0.. {
            let response = server.send(gone.clone()).await;
            if response.contains("ttl: -1") {
                break;
            }
            assert!(
                turn < 600,
                "{}: the lease did not expire: {response}",
                server.name
            );
            TokioEnv::sleep(Duration::from_millis(100)).await;
        }
    }
}

async fn call_unknown_method(mut node: Channel<TokioEnv>, path: &str) -> Status {
    let request = http::Request::post(path)
        .header("content-type", "application/grpc")
        .header("te", "trailers");
    std::future::poll_fn(|cx| node.poll_ready(cx))
        .await
        .unwrap();
    let response = node
        .call(request.body(tonic::body::Body::empty()).unwrap())
        .await
        .unwrap();
    Status::from_header_map(response.headers()).unwrap()
}

async fn compare(program: &std::path::Path, seed: u64, requests: usize, tag: &'static str) {
    let dir = tempfile::tempdir().unwrap();
    let (_process, addr) = start_etcd(program, &dir.path().join("data"));
    // Every third seed uses three nodes, which receive requests in turn.
    let in_shards = !tag.is_empty();
    let extra: &[&str] = if in_shards { &["--shards", "3"] } else { &[] };
    let cluster = Cluster::start_with(if seed.is_multiple_of(3) { 3 } else { 1 }, extra);
    let (mut etcd, mut ours) = (
        Server::new("etcd", vec![addr]),
        Server::new("ours", cluster.clients.clone()),
    );
    ready(&etcd.clients).await;
    ready(&ours.clients).await;
    // Unknown methods and services must give the same errors.
    for path in [
        "/etcdserverpb.KV/Frobnicate",
        "/etcdserverpb.Nothing/Range",
        "/Nothing",
        "/v3lockpb.Lock/Steal",
    ] {
        let (mine, theirs) = (
            call_unknown_method(ours.next(), path).await,
            call_unknown_method(etcd.next(), path).await,
        );
        assert_eq!(
            (mine.code(), mine.message()),
            (theirs.code(), theirs.message()),
            "{path}"
        );
    }
    let mut g = Generator::new(seed, tag);
    let mut differences = Vec::new();
    let expiries = (requests / 4000).max(1);
    for i in 0..requests {
        if i % (requests / expiries) == requests / expiries / 2 {
            expire(&mut g, &mut etcd, &mut ours).await;
        }
        if g.chance(1) {
            let request = g.watch();
            if std::env::var_os("SQUALL_TRACE").is_some() {
                eprintln!("{seed} {i} {request:?}");
            }
            etcd.watch(request.clone()).await;
            ours.watch(request).await;
            // etcd serves watch history every 100 ms. Wait for that, so that no compaction gets
            // there first.
            TokioEnv::sleep(Duration::from_millis(200)).await;
        }
        let mut request = g.next_request();
        if ours.clients.len() > 1 {
            request = request.for_multiple_nodes();
        }
        if in_shards
            && matches!(
                request,
                EtcdRequest::HashKv(_) | EtcdRequest::Alarms | EtcdRequest::Compact(_)
            )
        {
            request = EtcdRequest::Leases;
        }
        if std::env::var_os("SQUALL_TRACE").is_some() {
            eprintln!("{seed} {i} {request:?}");
        }
        let (mut mine, mut theirs) = (
            ours.send(request.clone()).await,
            etcd.send(request.clone()).await,
        );
        let about_no_key = match &request {
            EtcdRequest::Txn(txn) => *txn == pb::TxnRequest::default(),
            request => matches!(
                request,
                EtcdRequest::Grant(_)
                    | EtcdRequest::Revoke(_)
                    | EtcdRequest::KeepAlive(_)
                    | EtcdRequest::TimeToLive(_)
                    | EtcdRequest::Leases
            ),
        };
        if in_shards && about_no_key {
            (mine, theirs) = (without_revision(&mine), without_revision(&theirs));
        }
        if mine != theirs {
            differences.push(format!(
                "seed {seed}, request {i}: {request:?}\nours {mine}\netcd {theirs}"
            ));
            assert!(differences.len() < 5, "{}", differences.join("\n\n"));
        }
        g.observe(
            &request,
            number(&mine, "revision: "),
            number(&mine, "rev: "),
        );
        if i % 500 == 499 {
            assert_same_watches(
                &mut etcd,
                &mut ours,
                &format!("seed {seed}, after request {i}"),
            )
            .await;
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n\n"));
    let (first, end) = if in_shards {
        (TAG, "{t~")
    } else {
        ("\0", "\0")
    };
    let everything = pb::RangeRequest {
        key: first.into(),
        range_end: end.into(),
        ..Default::default()
    };
    assert_eq!(
        ours.send(EtcdRequest::Range(everything.clone())).await,
        etcd.send(EtcdRequest::Range(everything)).await
    );
}

#[tokio::test]
#[ignore = "needs etcd 3.5; set SQUALL_ETCD_35"]
async fn grpc_responses_match_etcd() {
    let program = program("etcd", "SQUALL_ETCD_35");
    let setting = std::env::var("SQUALL_DIFFERENTIAL").unwrap_or_else(|_| "2x2000".to_string());
    let (seeds, requests) = setting.split_once('x').expect("expected SEEDSxREQUESTS");
    let (seeds, requests): (u64, usize) = (seeds.parse().unwrap(), requests.parse().unwrap());
    let first: u64 = std::env::var("SQUALL_DIFFERENTIAL_FIRST").map_or(0, |first| {
        first.parse().expect("the first seed must be a number")
    });
    for seed in first..first + seeds {
        compare(&program, seed, requests, "").await;
        eprintln!("seed {seed}: {requests} requests, no difference");
    }
}

#[tokio::test]
#[ignore = "needs etcd 3.5; set SQUALL_ETCD_35; the slow stage `exhaustive` runs it"]
async fn full_sharded_grpc_responses_match_etcd_within_one_tag() {
    let program = program("etcd", "SQUALL_ETCD_35");
    for seed in 0..2 {
        compare(&program, seed, 1000, TAG).await;
    }
}
