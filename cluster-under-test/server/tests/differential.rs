//! The same random requests to a real etcd and to ours, answers compared field by field.
//!
//! `SQUALL_DIFFERENTIAL=SEEDSxREQUESTS` sets how many (default 2x2000), from seed
//! `SQUALL_DIFFERENTIAL_FIRST` on; `SQUALL_ETCD_35` says where etcd
//! 3.5's programs are. Not compared: member and cluster ids, terms, hashes, how events are batched.
//!
//! Once more with the data in shards, which etcd does not have: where every key begins with one {tag}, there is no difference but in what is
//! said of all keys (compactions, hashes) and in the revision beside answers about no key (leases).

use crate::support::{
    Cluster, channel, program, ready,
    requests::{Ask, Generator, TAG},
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

/// A server, and what was opened on it.
struct Server {
    name: &'static str,
    /// Asked in turn: all of them are to answer alike.
    clients: Vec<SocketAddr>,
    turn: usize,
    channels: Vec<Channel<TokioEnv>>,
    watch: Option<Watching>,
}

struct Watching {
    /// The node that it is on.
    node: Channel<TokioEnv>,
    requests: mpsc::Sender<pb::WatchRequest>,
    answers: Streaming<pb::WatchResponse>,
    /// What was told, by watch.
    events: BTreeMap<i64, Vec<Event>>,
    /// What was said beside events.
    said: BTreeMap<i64, Vec<String>>,
    progress: usize,
}

/// What must be equal: the revision of the header, and everything else that is not a server's own.
fn told<T: Debug>(
    answer: Result<tonic::Response<T>, Status>,
    header: impl Fn(&mut T) -> &mut Option<pb::ResponseHeader>,
) -> String {
    match answer {
        Ok(answer) => {
            let mut answer = answer.into_inner();
            let ours = header(&mut answer);
            if let Some(ours) = ours {
                *ours = pb::ResponseHeader {
                    revision: ours.revision,
                    ..Default::default()
                };
            }
            format!("{answer:?}")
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

    async fn ask(&mut self, ask: Ask) -> String {
        let to = self.next();
        if self.clients.len() > 1 && ask.is_answered_alone() {
            up_to_date(&to).await;
        }
        let mut kv = KvClient::new(to.clone());
        let mut lease = LeaseClient::new(to.clone());
        let mut elections = ElectionClient::new(to.clone());
        match ask {
            Ask::Range(r) => {
                let (target, limited) = (r.sort_target(), r.limit > 0);
                let answer = kv.range(r).await.map(|mut answer| {
                    let kvs = &mut answer.get_mut().kvs;
                    // etcd's sort is not stable: which of two equals comes first is anybody's guess.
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
                    answer
                });
                told(answer, |a| &mut a.header)
            }
            Ask::Put(r) => told(kv.put(r).await, |a| &mut a.header),
            Ask::Delete(r) => told(kv.delete_range(r).await, |a| &mut a.header),
            Ask::Txn(r) => told(kv.txn(r).await, |a| &mut a.header),
            Ask::Compact(r) => told(kv.compact(r).await, |a| &mut a.header),
            Ask::Grant(r) => told(lease.lease_grant(r).await, |a| &mut a.header),
            Ask::Revoke(r) => told(lease.lease_revoke(r).await, |a| &mut a.header),
            Ask::KeepAlive(id) => {
                let (send, receive) = mpsc::channel(1);
                send.try_send(pb::LeaseKeepAliveRequest { id }).unwrap();
                let answers = lease.lease_keep_alive(stream(receive)).await;
                match answers {
                    Ok(answers) => {
                        let answer = answers.into_inner().message().await;
                        told(
                            answer.map(|a| tonic::Response::new(a.unwrap_or_default())),
                            |a| &mut a.header,
                        )
                    }
                    Err(status) => format!("{status:?}"),
                }
            }
            Ask::TimeToLive(r) => {
                let answer = lease.lease_time_to_live(r).await.map(|mut answer| {
                    let body = answer.get_mut();
                    // The last seconds depend on the moment.
                    body.ttl = if body.ttl > 0 { 1 } else { body.ttl };
                    body.keys.sort();
                    answer
                });
                told(answer, |a| &mut a.header)
            }
            Ask::Leases => {
                let answer =
                    lease
                        .lease_leases(pb::LeaseLeasesRequest {})
                        .await
                        .map(|mut answer| {
                            answer.get_mut().leases.sort_by_key(|l| l.id);
                            answer
                        });
                told(answer, |a| &mut a.header)
            }
            Ask::HashKv(revision) => {
                let answer = MaintenanceClient::new(to)
                    .hash_kv(pb::HashKvRequest { revision })
                    .await
                    .map(|mut answer| {
                        // Over other bytes: bbolt's there.
                        answer.get_mut().hash = 0;
                        answer
                    });
                told(answer, |a| &mut a.header)
            }
            Ask::Alarms => told(
                MaintenanceClient::new(to)
                    .alarm(pb::AlarmRequest::default())
                    .await,
                |a| &mut a.header,
            ),
            Ask::Campaign(r) => told(elections.campaign(r).await, |a| &mut a.header),
            Ask::Proclaim(r) => told(elections.proclaim(r).await, |a| &mut a.header),
            Ask::Leader(r) => told(elections.leader(r).await, |a| &mut a.header),
            Ask::Resign(r) => told(elections.resign(r).await, |a| &mut a.header),
            Ask::Lock(r) => told(LockClient::new(to).lock(r).await, |a| &mut a.header),
            Ask::Unlock(r) => told(LockClient::new(to).unlock(r).await, |a| &mut a.header),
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
            // etcd sends no headers before its first answer.
            None if !creates => return,
            None => {
                let (requests, receive) = mpsc::channel(64);
                let mut first = tonic::Request::new(stream(receive));
                first.set_timeout(Duration::from_secs(3600));
                requests.try_send(request).unwrap();
                let node = self.next();
                up_to_date(&node).await;
                let opened = WatchClient::new(node.clone()).watch(first).await;
                let answers = opened
                    .unwrap_or_else(|e| panic!("{}: no watch: {e:?}", self.name))
                    .into_inner();
                self.watch = Some(Watching {
                    node,
                    requests,
                    answers,
                    events: BTreeMap::new(),
                    said: BTreeMap::new(),
                    progress: 0,
                });
            }
        }
        let watch = self.watch.as_mut().unwrap();
        if creates {
            // What comes next must come after the watch.
            let before: usize = watch
                .said
                .values()
                .flatten()
                .filter(|s| s.starts_with("created"))
                .count();
            while watch
                .said
                .values()
                .flatten()
                .filter(|s| s.starts_with("created"))
                .count()
                == before
            {
                watch.hear(self.name, "a watch's creation").await;
            }
        }
        if let Some(id) = cancels.filter(|id| watch.said.contains_key(id)) {
            // What comes next must come after its end.
            while !watch.said[&id].last().unwrap().starts_with("canceled") {
                watch.hear(self.name, "a watch's end").await;
            }
        }
    }
}

impl Watching {
    async fn hear(&mut self, name: &str, what: &str) {
        assert!(
            self.heard().await,
            "{name}: nothing heard, waiting for {what}"
        );
    }

    /// Takes in an answer; false when none comes for long.
    async fn heard(&mut self) -> bool {
        let Ok(heard) =
            squall_env::timeout::<TokioEnv, _>(Duration::from_secs(20), self.answers.message())
                .await
        else {
            return false;
        };
        let answer = heard.unwrap().unwrap();
        if answer.watch_id == -1 && !answer.created {
            self.progress += 1;
            return true;
        }
        let said = self.said.entry(answer.watch_id).or_default();
        let revision = answer.header.map_or(0, |h| h.revision);
        match (answer.created, answer.canceled) {
            (true, canceled) => said.push(format!(
                "created at {revision}, canceled: {canceled}, {:?}",
                answer.cancel_reason
            )),
            (false, true) => said.push(format!(
                "canceled, compacted {}, {:?}",
                answer.compact_revision, answer.cancel_reason
            )),
            (false, false) => {}
        }
        self.events
            .entry(answer.watch_id)
            .or_default()
            .extend(answer.events);
        true
    }
}

fn stream<T: Send + 'static>(
    mut receive: mpsc::Receiver<T>,
) -> impl futures_util::Stream<Item = T> + Send + 'static {
    futures_util::stream::poll_fn(move |cx| receive.poll_recv(cx))
}

/// The first number of this name in an answer.
fn number(answer: &str, name: &str) -> Option<i64> {
    answer
        .split(name)
        .nth(1)?
        .split([',', ' ', '}'])
        .next()?
        .parse()
        .ok()
}

/// An answer without the revision of its header: where the data is in shards, leases have one of their own.
fn without_revision(answer: &str) -> String {
    let Some((before, after)) = answer.split_once("revision: ") else {
        return answer.to_string();
    };
    before.to_string() + after.trim_start_matches(|c: char| c.is_ascii_digit())
}

/// Both have told the same.
async fn same_watches(etcd: &mut Server, ours: &mut Server, context: &str) {
    use pb::watch_request::RequestUnion;
    let (Some(theirs), Some(mine)) = (&mut etcd.watch, &mut ours.watch) else {
        return;
    };
    // Ours says when everything is told; theirs may say so too early (etcd issue 15220).
    up_to_date(&mine.node).await;
    let before = mine.progress;
    let progress = pb::WatchRequest {
        request_union: Some(RequestUnion::ProgressRequest(pb::WatchProgressRequest {})),
    };
    mine.requests.send(progress).await.unwrap();
    while mine.progress == before {
        mine.hear("ours", "progress").await;
    }
    let counts = |w: &Watching| -> (usize, usize) {
        (
            w.events.values().map(Vec::len).sum(),
            w.said.values().map(Vec::len).sum(),
        )
    };
    while counts(theirs).0 < counts(mine).0 || counts(theirs).1 < counts(mine).1 {
        if theirs.heard().await {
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
        let said: Vec<_> = mine
            .said
            .iter()
            .filter(|(id, said)| theirs.said.get(*id) != Some(*said))
            .collect();
        panic!("etcd told less: {events:?} {said:?}; {context}");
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
        mine.said, theirs.said,
        "what was said of the watches; {context}"
    );
}

/// A lease runs out on both, with nothing else going on.
async fn expire(g: &mut Generator, etcd: &mut Server, ours: &mut Server) {
    let id = g.rng.random_range(100..1_000_000);
    let keys = g.rng.random_range(0..3);
    let mut asks = vec![Ask::Grant(pb::LeaseGrantRequest { ttl: 1, id })];
    asks.extend((0..keys).map(|i| {
        Ask::Put(pb::PutRequest {
            key: format!("{}k{i}", g.tag).into(),
            lease: id,
            ..Default::default()
        })
    }));
    for ask in asks {
        assert_eq!(
            without_revision(&ours.ask(ask.clone()).await),
            without_revision(&etcd.ask(ask).await)
        );
    }
    for server in [&mut *etcd, &mut *ours] {
        let gone = Ask::TimeToLive(pb::LeaseTimeToLiveRequest { id, keys: false });
        for turn in 0.. {
            let answer = server.ask(gone.clone()).await;
            if answer.contains("ttl: -1") {
                break;
            }
            assert!(
                turn < 600,
                "{}: the lease does not end: {answer}",
                server.name
            );
            TokioEnv::sleep(Duration::from_millis(100)).await;
        }
    }
}

async fn unserved(mut node: Channel<TokioEnv>, path: &str) -> Status {
    let request = http::Request::post(path)
        .header("content-type", "application/grpc")
        .header("te", "trailers");
    std::future::poll_fn(|cx| node.poll_ready(cx))
        .await
        .unwrap();
    let answer = node
        .call(request.body(tonic::body::Body::empty()).unwrap())
        .await
        .unwrap();
    Status::from_header_map(answer.headers()).unwrap()
}

async fn compare(program: &std::path::Path, seed: u64, requests: usize, tag: &'static str) {
    let dir = tempfile::tempdir().unwrap();
    let (_process, addr) = start_etcd(program, &dir.path().join("data"));
    // Every third time by three nodes, asked in turn.
    let in_shards = !tag.is_empty();
    let extra: &[&str] = if in_shards { &["--shards", "3"] } else { &[] };
    let cluster = Cluster::start_with(if seed.is_multiple_of(3) { 3 } else { 1 }, extra);
    let (mut etcd, mut ours) = (
        Server::new("etcd", vec![addr]),
        Server::new("ours", cluster.clients.clone()),
    );
    ready(&etcd.clients).await;
    ready(&ours.clients).await;
    // What nobody serves.
    for path in [
        "/etcdserverpb.KV/Frobnicate",
        "/etcdserverpb.Nothing/Range",
        "/Nothing",
        "/v3lockpb.Lock/Steal",
    ] {
        let (mine, theirs) = (
            unserved(ours.next(), path).await,
            unserved(etcd.next(), path).await,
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
        if g.one_of(1) {
            let request = g.watch();
            if std::env::var_os("SQUALL_TRACE").is_some() {
                eprintln!("{seed} {i} {request:?}");
            }
            etcd.watch(request.clone()).await;
            ours.watch(request).await;
            // etcd reads history every 100 ms: nothing is to be compacted away under it.
            TokioEnv::sleep(Duration::from_millis(200)).await;
        }
        let mut ask = g.ask();
        if ours.clients.len() > 1 {
            ask = ask.of_several();
        }
        if in_shards && matches!(ask, Ask::HashKv(_) | Ask::Alarms | Ask::Compact(_)) {
            ask = Ask::Leases;
        }
        if std::env::var_os("SQUALL_TRACE").is_some() {
            eprintln!("{seed} {i} {ask:?}");
        }
        let (mut mine, mut theirs) = (ours.ask(ask.clone()).await, etcd.ask(ask.clone()).await);
        let about_no_key = match &ask {
            Ask::Txn(txn) => *txn == pb::TxnRequest::default(),
            ask => matches!(
                ask,
                Ask::Grant(_)
                    | Ask::Revoke(_)
                    | Ask::KeepAlive(_)
                    | Ask::TimeToLive(_)
                    | Ask::Leases
            ),
        };
        if in_shards && about_no_key {
            (mine, theirs) = (without_revision(&mine), without_revision(&theirs));
        }
        if mine != theirs {
            differences.push(format!(
                "seed {seed}, request {i}: {ask:?}\nours {mine}\netcd {theirs}"
            ));
            assert!(differences.len() < 5, "{}", differences.join("\n\n"));
        }
        g.learn(&ask, number(&mine, "revision: "), number(&mine, "rev: "));
        if i % 500 == 499 {
            same_watches(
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
        ours.ask(Ask::Range(everything.clone())).await,
        etcd.ask(Ask::Range(everything)).await
    );
}

#[tokio::test]
#[ignore = "needs etcd 3.5; set SQUALL_ETCD_35"]
async fn the_same_requests_get_the_same_answers_as_from_etcd() {
    let program = program("etcd", "SQUALL_ETCD_35");
    let asked = std::env::var("SQUALL_DIFFERENTIAL").unwrap_or_else(|_| "2x2000".to_string());
    let (seeds, requests) = asked.split_once('x').expect("SEEDSxREQUESTS");
    let (seeds, requests): (u64, usize) = (seeds.parse().unwrap(), requests.parse().unwrap());
    let first: u64 = std::env::var("SQUALL_DIFFERENTIAL_FIRST")
        .map_or(0, |first| first.parse().expect("a seed"));
    for seed in first..first + seeds {
        compare(&program, seed, requests, "").await;
        eprintln!("seed {seed}: {requests} requests, no difference");
    }
}

#[tokio::test]
#[ignore = "needs etcd 3.5; set SQUALL_ETCD_35"]
async fn so_do_those_of_one_tag_where_the_data_is_in_shards() {
    let program = program("etcd", "SQUALL_ETCD_35");
    for seed in 0..2 {
        compare(&program, seed, 1000, TAG).await;
    }
}
