//! From ours to etcd: what `etcdctl snapshot save` gets from `squall-node`, etcd's own tools restore, and the etcds that start from it answer
//! as `squall-node` does, about the past, too.

use crate::support::{Cluster, Process, channel, free_ports, persist, program};
use bytes::Bytes;
use pb::{RequestOp, request_op::Request, watch_request::RequestUnion};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use squall_cluster::pb::{
    KeyValue,
    etcdserverpb::{
        self as pb, kv_client::KvClient, lease_client::LeaseClient,
        maintenance_client::MaintenanceClient, watch_client::WatchClient,
    },
    mvccpb::Event,
};
use squall_env::real::TokioEnv;
use squall_rpc::Channel;
use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    time::Duration,
};
use tonic::Status;

/// Every key.
const ALL: (&str, &str) = ("\0", "\0");

/// One of them has no keys.
const LEASES: [i64; 3] = [7, 8, 1 << 40];

/// The programs of one version.
struct Etcd {
    etcd: PathBuf,
    etcdctl: PathBuf,
}

impl Etcd {
    fn of(dir_variable: &str) -> Etcd {
        Etcd {
            etcd: program("etcd", dir_variable),
            etcdctl: program("etcdctl", dir_variable),
        }
    }

    /// What etcdctl prints; it must succeed.
    fn ctl(&self, args: &[&str]) -> String {
        let out = Command::new(&self.etcdctl)
            .env("ETCDCTL_API", "3")
            .args(args)
            .output()
            .unwrap();
        assert!(
            out.status.success(),
            "{args:?}: {}",
            String::from_utf8_lossy(&out.stderr)
        );
        String::from_utf8(out.stdout).unwrap()
    }

    /// As many new members, each restored from this file.
    fn restored(&self, file: &Path, dir: &Path, count: usize) -> Vec<(Process, SocketAddr)> {
        let ports = free_ports(2 * count);
        let url = |i: usize| format!("http://{}", ports[i]);
        let cluster: Vec<String> = (0..count)
            .map(|i| format!("e{i}={}", url(count + i)))
            .collect();
        let cluster = cluster.join(",");
        let member = |i: usize| {
            let (name, data, client, peer) = (
                format!("e{i}"),
                dir.join(format!("{count}-{i}")),
                url(i),
                url(count + i),
            );
            let data = data.to_str().unwrap();
            let who = [
                "--name",
                &name,
                "--data-dir",
                data,
                "--initial-cluster",
                &cluster,
                "--initial-advertise-peer-urls",
                &peer,
            ];
            self.ctl(&[&["snapshot", "restore", file.to_str().unwrap()], &who[..]].concat());
            let child = Command::new(&self.etcd)
                .args(who)
                .args([
                    "--listen-client-urls",
                    &client,
                    "--advertise-client-urls",
                    &client,
                    "--listen-peer-urls",
                    &peer,
                ])
                .stdout(Stdio::null())
                .stderr(std::fs::File::create(format!("{data}.log")).unwrap())
                .spawn();
            (Process(child.unwrap()), ports[i])
        };
        (0..count).map(member).collect()
    }
}

/// All that a server says of its data.
#[derive(Debug, PartialEq)]
struct Told {
    revision: i64,
    /// What it has, and had at each revision.
    kvs: Vec<Result<Vec<KeyValue>, String>>,
    /// What happened since the compaction.
    events: Vec<Event>,
    /// Whoever asks for what was before that.
    too_early: (i64, String),
    leases: Vec<(i64, i64, Vec<Bytes>)>,
}

fn all(revision: i64) -> pb::RangeRequest {
    pb::RangeRequest {
        key: ALL.0.into(),
        range_end: ALL.1.into(),
        revision,
        ..Default::default()
    }
}

async fn watch(node: &Channel<TokioEnv>, from: i64, until: i64) -> (Vec<Event>, (i64, String)) {
    let create = pb::WatchCreateRequest {
        key: ALL.0.into(),
        range_end: ALL.1.into(),
        start_revision: from,
        prev_kv: true,
        ..Default::default()
    };
    let first = pb::WatchRequest {
        request_union: Some(RequestUnion::CreateRequest(create)),
    };
    // It ends when the client says no more.
    let requests = futures_util::StreamExt::chain(
        futures_util::stream::iter([first]),
        futures_util::stream::pending(),
    );
    let mut answers = WatchClient::new(node.clone())
        .watch(requests)
        .await
        .unwrap()
        .into_inner();
    let mut events: Vec<Event> = Vec::new();
    while events
        .last()
        .is_none_or(|event| event.kv.as_ref().unwrap().mod_revision < until)
    {
        let answer =
            squall_env::timeout::<TokioEnv, _>(Duration::from_secs(20), answers.message()).await;
        let answer = answer
            .unwrap_or_else(|_| panic!("no more than {} events", events.len()))
            .unwrap()
            .unwrap();
        if answer.canceled {
            return (events, (answer.compact_revision, answer.cancel_reason));
        }
        events.extend(answer.events);
    }
    (events, (0, String::new()))
}

async fn told_by(addr: SocketAddr, floor: i64) -> Told {
    let now = persist(&[addr], |node| async move {
        KvClient::new(node).range(all(0)).await
    })
    .await
    .into_inner();
    let revision = now.header.unwrap().revision;
    let node = channel(addr);
    let mut kvs = vec![Ok(now.kvs)];
    for revision in floor - 2..=revision + 1 {
        let then = KvClient::new(node.clone()).range(all(revision)).await;
        kvs.push(
            then.map(|then| then.into_inner().kvs)
                .map_err(|status| format!("{:?} {}", status.code(), status.message())),
        );
    }
    let mut lease = LeaseClient::new(node.clone());
    let mut leases = Vec::new();
    for pb::LeaseStatus { id } in lease
        .lease_leases(pb::LeaseLeasesRequest {})
        .await
        .unwrap()
        .into_inner()
        .leases
    {
        let mut there = lease
            .lease_time_to_live(pb::LeaseTimeToLiveRequest { id, keys: true })
            .await
            .unwrap()
            .into_inner();
        there.keys.sort();
        leases.push((id, there.granted_ttl, there.keys));
    }
    leases.sort();
    let (events, _) = watch(&node, floor, revision).await;
    let (_, too_early) = watch(&node, floor - 1, revision).await;
    Told {
        revision,
        kvs,
        events,
        too_early,
        leases,
    }
}

fn put(rng: &mut ChaCha8Rng, key: String) -> pb::PutRequest {
    // With nothing in it, on one page of a file, on many.
    let length = [0, 3, 300, 3000, 20_000][rng.random_range(0..5)];
    let lease = [0, LEASES[0], LEASES[1]][rng.random_range(0..3)];
    pb::PutRequest {
        key: key.into(),
        value: vec![rng.random(); length].into(),
        lease,
        ..Default::default()
    }
}

fn delete(first: &str, end: &str) -> pb::DeleteRangeRequest {
    pb::DeleteRangeRequest {
        key: first.to_string().into(),
        range_end: end.to_string().into(),
        ..Default::default()
    }
}

/// Random changes of few keys, several at a time; answers the revision after them.
async fn change(node: &Channel<TokioEnv>, seed: u64, count: usize) -> Result<i64, Status> {
    let mut kv = KvClient::new(node.clone());
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    for _ in 0..count {
        // A transaction may not put what it deletes.
        let (kept, gone) = if rng.random() { ("a", "b") } else { ("b", "a") };
        let first = rng.random_range(0..10);
        let mut ops = vec![Request::RequestPut(put(&mut rng, format!("{kept}{first}")))];
        if rng.random() {
            ops.push(Request::RequestPut(put(
                &mut rng,
                format!("{kept}{}", (first + 1) % 10),
            )));
        }
        if rng.random_range(0..3) == 0 {
            let from = rng.random_range(0..8);
            ops.push(Request::RequestDeleteRange(delete(
                &format!("{gone}{from}"),
                &format!("{gone}{}", from + 3),
            )));
        }
        let success = ops
            .into_iter()
            .map(|op| RequestOp { request: Some(op) })
            .collect();
        kv.txn(pb::TxnRequest {
            success,
            ..Default::default()
        })
        .await?;
    }
    // Nothing else is at the last revision.
    let last = kv
        .put(pb::PutRequest {
            key: "last".into(),
            ..Default::default()
        })
        .await?;
    Ok(last.into_inner().header.unwrap().revision)
}

fn same(ours: &Told, etcd: &Told, who: &str) {
    assert_eq!(
        (ours.revision, &ours.leases),
        (etcd.revision, &etcd.leases),
        "{who}"
    );
    // Too long to be printed.
    assert!(
        ours.kvs == etcd.kvs,
        "{who}: {:?}",
        ours.kvs.iter().zip(&etcd.kvs).position(|(a, b)| a != b)
    );
    let differs = ours
        .events
        .iter()
        .zip(&etcd.events)
        .position(|(a, b)| a != b);
    assert!(
        ours.events == etcd.events,
        "{who}: event {differs:?} of {} and {}",
        ours.events.len(),
        etcd.events.len()
    );
    assert_eq!(ours.too_early, etcd.too_early, "{who}");
}

async fn moves_to(etcd: Etcd, seed: u64) {
    let cluster = Cluster::start(1);
    let ours = cluster.clients[0];
    persist(&[ours], |node| async move {
        KvClient::new(node).range(all(0)).await
    })
    .await;
    let node = channel(ours);
    let mut lease = LeaseClient::new(node.clone());
    for id in LEASES {
        lease
            .lease_grant(pb::LeaseGrantRequest { ttl: 3000, id })
            .await
            .unwrap();
    }
    change(&node, seed, 100).await.unwrap();
    let gone = KvClient::new(node.clone())
        .delete_range(delete("a", "b5"))
        .await
        .unwrap()
        .into_inner();
    assert!(gone.deleted > 0);
    // The floor is a deletion.
    let floor = gone.header.unwrap().revision;
    KvClient::new(node.clone())
        .compact(pb::CompactionRequest {
            revision: floor,
            physical: true,
        })
        .await
        .unwrap();
    change(&node, seed + 1, 100).await.unwrap();
    let before = told_by(ours, floor).await;
    assert!(
        before.events.len() > 100
            && before.too_early.0 == floor
            && before.leases.iter().any(|(_, _, keys)| !keys.is_empty())
    );

    let dir = cluster.dir.path();
    let file = dir.join("saved.db");
    let path = file.to_str().unwrap();
    etcd.ctl(&["--endpoints", &ours.to_string(), "snapshot", "save", path]);
    let status: serde_json::Value =
        serde_json::from_str(&etcd.ctl(&["snapshot", "status", path, "-w", "json"])).unwrap();
    assert_eq!(status["revision"], before.revision);
    assert!(
        status["totalKey"].as_u64().unwrap() as usize > before.events.len(),
        "{status}"
    );
    for count in [3, 1] {
        let members = etcd.restored(&file, dir, count);
        for (_, addr) in &members {
            same(
                &before,
                &told_by(*addr, floor).await,
                &format!("one of {count}"),
            );
        }
        if count > 1 {
            continue;
        }
        // And goes on as ours does.
        let there = channel(members[0].1);
        for node in [&node, &there] {
            change(node, seed + 2, 20).await.unwrap();
            LeaseClient::new(node.clone())
                .lease_revoke(pb::LeaseRevokeRequest { id: LEASES[0] })
                .await
                .unwrap();
            change(node, seed + 3, 0).await.unwrap();
        }
        same(
            &told_by(ours, floor).await,
            &told_by(members[0].1, floor).await,
            "afterwards",
        );
    }
}

#[tokio::test]
async fn there_is_none_of_data_in_shards() {
    let cluster = Cluster::start_with(1, &["--shards", "3"]);
    persist(&cluster.clients, |node| async move {
        KvClient::new(node)
            .range(pb::RangeRequest {
                key: "a".into(),
                ..Default::default()
            })
            .await
    })
    .await;
    let refused = MaintenanceClient::new(channel(cluster.clients[0]))
        .snapshot(pb::SnapshotRequest {})
        .await
        .unwrap_err();
    assert_eq!(refused.code(), tonic::Code::Unimplemented);
    assert!(
        refused.message().contains("no snapshot of data in shards"),
        "{refused}"
    );
}

#[tokio::test]
#[ignore = "needs etcd and etcdctl 3.4; set SQUALL_ETCD_34"]
async fn an_etcd_3_4_goes_on_with_our_data() {
    moves_to(Etcd::of("SQUALL_ETCD_34"), 34).await;
}

#[tokio::test]
#[ignore = "needs etcd and etcdctl 3.5; set SQUALL_ETCD_35"]
async fn an_etcd_3_5_goes_on_with_our_data() {
    moves_to(Etcd::of("SQUALL_ETCD_35"), 35).await;
}
