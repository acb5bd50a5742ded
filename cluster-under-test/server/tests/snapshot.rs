//! Tests migration to etcd: saves a snapshot of `squall-node` with `etcdctl snapshot save`,
//! restores it with etcd's tools, and checks that etcd serves the same keys, history and leases.

use crate::support::{Cluster, Process, channel, free_ports, program, retry};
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

/// The key range that covers all keys.
const ALL: (&str, &str) = ("\0", "\0");

/// The ids of the leases to grant. The last one gets no keys.
const LEASES: [i64; 3] = [7, 8, 1 << 40];

/// The binaries of one etcd version.
struct Etcd {
    etcd: PathBuf,
    etcdctl: PathBuf,
}

impl Etcd {
    fn find(dir_variable: &str) -> Etcd {
        Etcd {
            etcd: program("etcd", dir_variable),
            etcdctl: program("etcdctl", dir_variable),
        }
    }

    /// Runs etcdctl, asserts that it succeeds and returns its stdout.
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

    /// Starts an etcd cluster of `count` members, each restored from `file`.
    fn restore_cluster(&self, file: &Path, dir: &Path, count: usize) -> Vec<(Process, SocketAddr)> {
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
            let member_flags = [
                "--name",
                &name,
                "--data-dir",
                data,
                "--initial-cluster",
                &cluster,
                "--initial-advertise-peer-urls",
                &peer,
            ];
            self.ctl(
                &[
                    &["snapshot", "restore", file.to_str().unwrap()],
                    &member_flags[..],
                ]
                .concat(),
            );
            let child = Command::new(&self.etcd)
                .args(member_flags)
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

/// The keys, history and leases that a server reports.
#[derive(Debug, PartialEq)]
struct StoreContents {
    revision: i64,
    /// The result of reading all keys: first at the current revision, then at each revision in
    /// turn.
    kvs: Vec<Result<Vec<KeyValue>, String>>,
    /// The events since the compaction.
    events: Vec<Event>,
    /// The `compact_revision` and `cancel_reason` with which the server cancels a watch that starts
    /// at a compacted revision.
    compacted_watch: (i64, String),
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
    // Keep the request stream open, because the watch ends when it closes.
    let requests = futures_util::StreamExt::chain(
        futures_util::stream::iter([first]),
        futures_util::stream::pending(),
    );
    let mut responses = WatchClient::new(node.clone())
        .watch(requests)
        .await
        .unwrap()
        .into_inner();
    let mut events: Vec<Event> = Vec::new();
    while events
        .last()
        .is_none_or(|event| event.kv.as_ref().unwrap().mod_revision < until)
    {
        let response =
            squall_env::timeout::<TokioEnv, _>(Duration::from_secs(20), responses.message()).await;
        let response = response
            .unwrap_or_else(|_| panic!("timed out after {} events", events.len()))
            .unwrap()
            .unwrap();
        if response.canceled {
            return (events, (response.compact_revision, response.cancel_reason));
        }
        events.extend(response.events);
    }
    (events, (0, String::new()))
}

async fn read_contents(addr: SocketAddr, compacted: i64) -> StoreContents {
    let now = retry(&[addr], |node| async move {
        KvClient::new(node).range(all(0)).await
    })
    .await
    .into_inner();
    let revision = now.header.unwrap().revision;
    let node = channel(addr);
    let mut kvs = vec![Ok(now.kvs)];
    for revision in compacted - 2..=revision + 1 {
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
        let mut info = lease
            .lease_time_to_live(pb::LeaseTimeToLiveRequest { id, keys: true })
            .await
            .unwrap()
            .into_inner();
        info.keys.sort();
        leases.push((id, info.granted_ttl, info.keys));
    }
    leases.sort();
    let (events, _) = watch(&node, compacted, revision).await;
    let (_, compacted_watch) = watch(&node, compacted - 1, revision).await;
    StoreContents {
        revision,
        kvs,
        events,
        compacted_watch,
        leases,
    }
}

fn put(rng: &mut ChaCha8Rng, key: String) -> pb::PutRequest {
    // The lengths cover empty values, values within one database page and values that span several.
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

/// Runs `count` random transactions on a few keys, and returns the final revision.
async fn random_writes(node: &Channel<TokioEnv>, seed: u64, count: usize) -> Result<i64, Status> {
    let mut kv = KvClient::new(node.clone());
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    for _ in 0..count {
        // A transaction must not put and delete the same key.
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
    // End with a single put, so that the final revision has exactly one event.
    let last = kv
        .put(pb::PutRequest {
            key: "last".into(),
            ..Default::default()
        })
        .await?;
    Ok(last.into_inner().header.unwrap().revision)
}

fn assert_same(ours: &StoreContents, etcd: &StoreContents, context: &str) {
    assert_eq!(
        (ours.revision, &ours.leases),
        (etcd.revision, &etcd.leases),
        "{context}"
    );
    // Avoid `assert_eq!`, because the values are too long to print.
    assert!(
        ours.kvs == etcd.kvs,
        "{context}: {:?}",
        ours.kvs.iter().zip(&etcd.kvs).position(|(a, b)| a != b)
    );
    let differs = ours
        .events
        .iter()
        .zip(&etcd.events)
        .position(|(a, b)| a != b);
    assert!(
        ours.events == etcd.events,
        "{context}: event {differs:?} of {} and {}",
        ours.events.len(),
        etcd.events.len()
    );
    assert_eq!(ours.compacted_watch, etcd.compacted_watch, "{context}");
}

async fn migrate_to(etcd: Etcd, seed: u64) {
    let cluster = Cluster::start(1);
    let ours = cluster.clients[0];
    retry(&[ours], |node| async move {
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
    random_writes(&node, seed, 100).await.unwrap();
    let gone = KvClient::new(node.clone())
        .delete_range(delete("a", "b5"))
        .await
        .unwrap()
        .into_inner();
    assert!(gone.deleted > 0);
    // Compact at the revision of a deletion.
    let compacted = gone.header.unwrap().revision;
    KvClient::new(node.clone())
        .compact(pb::CompactionRequest {
            revision: compacted,
            physical: true,
        })
        .await
        .unwrap();
    random_writes(&node, seed + 1, 100).await.unwrap();
    let before = read_contents(ours, compacted).await;
    assert!(
        before.events.len() > 100
            && before.compacted_watch.0 == compacted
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
        let members = etcd.restore_cluster(&file, dir, count);
        for (_, addr) in &members {
            assert_same(
                &before,
                &read_contents(*addr, compacted).await,
                &format!("one of {count}"),
            );
        }
        if count > 1 {
            continue;
        }
        // Further writes must have the same effect on etcd and on `squall-node`.
        let restored = channel(members[0].1);
        for node in [&node, &restored] {
            random_writes(node, seed + 2, 20).await.unwrap();
            LeaseClient::new(node.clone())
                .lease_revoke(pb::LeaseRevokeRequest { id: LEASES[0] })
                .await
                .unwrap();
            random_writes(node, seed + 3, 0).await.unwrap();
        }
        assert_same(
            &read_contents(ours, compacted).await,
            &read_contents(members[0].1, compacted).await,
            "afterwards",
        );
    }
}

#[tokio::test]
async fn sharded_cluster_rejects_snapshot() {
    let cluster = Cluster::start_with(1, &["--shards", "3"]);
    retry(&cluster.clients, |node| async move {
        KvClient::new(node)
            .range(pb::RangeRequest {
                key: "a".into(),
                ..Default::default()
            })
            .await
    })
    .await;
    let error = MaintenanceClient::new(channel(cluster.clients[0]))
        .snapshot(pb::SnapshotRequest {})
        .await
        .unwrap_err();
    assert_eq!(error.code(), tonic::Code::Unimplemented);
    assert!(
        error.message().contains("snapshot a sharded cluster"),
        "{error}"
    );
}

#[tokio::test]
#[ignore = "needs etcd and etcdctl 3.4; set SQUALL_ETCD_34"]
async fn etcd_3_4_restores_our_snapshot() {
    migrate_to(Etcd::find("SQUALL_ETCD_34"), 34).await;
}

#[tokio::test]
#[ignore = "needs etcd and etcdctl 3.5; set SQUALL_ETCD_35"]
async fn etcd_3_5_restores_our_snapshot() {
    migrate_to(Etcd::find("SQUALL_ETCD_35"), 35).await;
}
