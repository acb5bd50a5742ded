//! Tests a cluster whose data is sharded over several Raft groups on the same nodes.

use crate::support::{as_client, on_shards};
use squall_cluster::{
    pb::{
        admin::{DescribeRaftRequest, admin_client::AdminClient},
        etcdserverpb::{
            HashKvRequest, LeaseGrantRequest, LeaseRevokeRequest, LeaseTimeToLiveRequest,
            PutRequest, RangeRequest, RequestOp, TxnRequest, WatchCancelRequest,
            WatchCreateRequest, WatchProgressRequest, WatchRequest, WatchResponse,
            kv_client::KvClient, lease_client::LeaseClient, maintenance_client::MaintenanceClient,
            request_op::Request as OpRequest, watch_client::WatchClient,
            watch_request::RequestUnion,
        },
        session::{OpenRequest, session_client::SessionClient},
        v3lockpb::{LockRequest, UnlockRequest, lock_client::LockClient},
    },
    session_header,
};
use squall_env::Env;
use squall_history::NodeId;
use squall_machine::{SimEnv, SimNet};
use squall_rpc::Channel;
use std::{collections::BTreeSet, net::SocketAddr, time::Duration};
use tonic::Code;

const SHARDS: u64 = 3;

fn channel(addr: SocketAddr) -> Channel<SimEnv> {
    Channel::new(SimNet::current(), addr, Default::default())
}

fn put(key: &str, value: &str) -> PutRequest {
    PutRequest {
        key: key.to_string().into(),
        value: value.to_string().into(),
        ..Default::default()
    }
}

fn txn(puts: Vec<PutRequest>) -> TxnRequest {
    let success = puts
        .into_iter()
        .map(|put| RequestOp {
            request: Some(OpRequest::RequestPut(put)),
        })
        .collect();
    TxnRequest {
        success,
        ..Default::default()
    }
}

/// Asserts that, for each `i` below `keys`, every node returns the values `one` and `two` for the
/// key prefix `i/`. Also asserts that every Raft group has a leader and a separate log.
async fn assert_keys_and_groups(addrs: Vec<SocketAddr>, keys: u32) {
    for addr in addrs {
        let mut kv = KvClient::new(channel(addr));
        for i in 0..keys {
            let prefix = RangeRequest {
                key: format!("{i}/").into(),
                range_end: format!("{i}0").into(),
                ..Default::default()
            };
            let found = kv.range(prefix).await.unwrap().into_inner();
            assert_eq!(
                found.kvs.iter().map(|kv| &kv.value[..]).collect::<Vec<_>>(),
                [b"one", b"two"],
                "{i} at {addr}"
            );
        }
        let (mut admin, mut logs) = (AdminClient::new(channel(addr)), BTreeSet::new());
        for group in 0..=SHARDS {
            let mut status = admin
                .describe_raft(DescribeRaftRequest {
                    group,
                    ..Default::default()
                })
                .await
                .unwrap()
                .into_inner();
            // The members balance leadership between them, so a group may be changing its leader.
            for _ in 0..40 {
                if status.leader != 0 && status.commit_index.is_some() {
                    break;
                }
                SimEnv::sleep(Duration::from_millis(50)).await;
                status = admin
                    .describe_raft(DescribeRaftRequest {
                        group,
                        ..Default::default()
                    })
                    .await
                    .unwrap()
                    .into_inner();
            }
            assert!(
                status.leader != 0 && status.commit_index.is_some(),
                "group {group}: {status:?}"
            );
            logs.insert(status.last_log_index);
        }
        assert!(logs.len() > 1, "each group must have a separate log");
        let rejection = admin
            .describe_raft(DescribeRaftRequest {
                group: SHARDS + 1,
                ..Default::default()
            })
            .await
            .unwrap_err();
        assert!(
            rejection
                .message()
                .ends_with("this member has groups 0 to 3"),
            "{rejection}"
        );
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn every_node_serves_all_shards_before_and_after_a_power_loss() {
    const KEYS: u32 = 40;
    for seed in 0..3 {
        on_shards(seed, true, SHARDS, |mut cluster| async move {
            as_client(&cluster, |addrs| async move {
                for i in 0..KEYS {
                    let mut kv = KvClient::new(channel(addrs[i as usize % 3]));
                    // Write two keys of the same slot in one revision.
                    kv.txn(txn(vec![
                        put(&format!("{i}/a"), "one"),
                        put(&format!("{i}/b"), "two"),
                    ]))
                    .await
                    .unwrap();
                }
                assert_keys_and_groups(addrs, KEYS).await;
            })
            .await;
            for id in 1..=3 {
                cluster
                    .machine
                    .end_process(cluster.machine.node(NodeId(id)), true);
            }
            (1..=3).for_each(|id| cluster.boot(id));
            cluster.sleep(3000).await;
            as_client(&cluster, |addrs| assert_keys_and_groups(addrs, KEYS)).await;
        });
    }
}

#[test]
fn rejects_multi_slot_requests_and_names_the_keys() {
    on_shards(1, true, SHARDS, |cluster| async move {
        as_client(&cluster, |addrs| async move {
            let mut kv = KvClient::new(channel(addrs[0]));
            let rejection = kv
                .txn(txn(vec![put("a/1", ""), put("b/1", "")]))
                .await
                .unwrap_err();
            assert!(
                rejection.code() == Code::FailedPrecondition
                    && rejection.message().contains(r#""a/1" and "b/1""#),
                "{rejection}"
            );
            let all = RangeRequest {
                key: "a".into(),
                range_end: "\0".into(),
                ..Default::default()
            };
            let rejection = kv.range(all).await.unwrap_err();
            assert!(
                rejection.code() == Code::FailedPrecondition
                    && rejection.message().contains(r#"the range from "a""#),
                "{rejection}"
            );
        })
        .await;
    });
}

#[test]
fn hash_kv_requires_a_group_only_in_a_sharded_cluster() {
    let revision_of = async |addr: SocketAddr, group: Option<u64>| {
        let mut request = tonic::Request::new(HashKvRequest::default());
        group.map(|group| request.metadata_mut().insert("squall-group", group.into()));
        let response = MaintenanceClient::new(channel(addr)).hash_kv(request).await;
        response
            .map(|response| response.into_inner().header.unwrap().revision)
            .map_err(|rejection| rejection.message().to_string())
    };
    on_shards(4, true, SHARDS, move |cluster| async move {
        as_client(&cluster, move |addrs| async move {
            KvClient::new(channel(addrs[0]))
                .put(put("a/1", ""))
                .await
                .unwrap();
            let mut revisions = Vec::new();
            for group in 1..=SHARDS {
                revisions.push(revision_of(addrs[0], Some(group)).await.unwrap());
            }
            revisions.sort_unstable();
            assert_eq!(revisions, [1, 1, 2], "exactly one group must have the key");
            for group in [None, Some(SHARDS + 1)] {
                assert!(
                    revision_of(addrs[0], group)
                        .await
                        .unwrap_err()
                        .contains("a group from 1 to 3")
                );
            }
        })
        .await;
    });
    on_shards(4, true, 1, move |cluster| async move {
        as_client(&cluster, move |addrs| async move {
            assert_eq!(revision_of(addrs[0], None).await, Ok(1));
            assert!(
                revision_of(addrs[0], Some(2))
                    .await
                    .unwrap_err()
                    .contains("only Raft group 0")
            );
        })
        .await;
    });
}

async fn key_exists(addr: SocketAddr, key: &str) -> bool {
    let request = RangeRequest {
        key: key.to_string().into(),
        ..Default::default()
    };
    KvClient::new(channel(addr))
        .range(request)
        .await
        .unwrap()
        .into_inner()
        .count
        == 1
}

#[test]
fn ending_a_lease_deletes_its_keys_in_every_group() {
    const KEYS: [&str; 5] = ["a/1", "b/1", "c/1", "d/1", "e/1"];
    for seed in 0..3 {
        on_shards(seed, true, SHARDS, move |cluster| async move {
            as_client(&cluster, move |addrs| async move {
                let mut lease = LeaseClient::new(channel(addrs[0]));
                for revoked in [true, false] {
                    let id = lease
                        .lease_grant(LeaseGrantRequest { ttl: 1, id: 0 })
                        .await
                        .unwrap()
                        .into_inner()
                        .id;
                    for (i, key) in KEYS.into_iter().enumerate() {
                        let put = PutRequest {
                            lease: id,
                            ..put(key, "v")
                        };
                        KvClient::new(channel(addrs[i % 3])).put(put).await.unwrap();
                    }
                    let time_to_live = lease
                        .lease_time_to_live(LeaseTimeToLiveRequest { id, keys: true })
                        .await
                        .unwrap()
                        .into_inner();
                    assert_eq!(time_to_live.keys, KEYS);
                    if revoked {
                        LeaseClient::new(channel(addrs[1]))
                            .lease_revoke(LeaseRevokeRequest { id })
                            .await
                            .unwrap();
                    } else {
                        SimEnv::sleep(Duration::from_millis(2_500)).await;
                    }
                    for key in KEYS {
                        assert!(
                            !key_exists(addrs[2], key).await,
                            "seed {seed}: {key} outlives its lease, revoked: {revoked}"
                        );
                    }
                    for key in ["a/2", "z/2"] {
                        let late = KvClient::new(channel(addrs[2]))
                            .put(PutRequest {
                                lease: id,
                                ..put(key, "v")
                            })
                            .await
                            .unwrap_err();
                        assert_eq!(late.message(), "etcdserver: requested lease not found");
                    }
                }
            })
            .await;
        });
    }
}

#[test]
fn one_stream_watches_keys_of_several_groups() {
    on_shards(2, true, SHARDS, |cluster| async move {
        as_client(&cluster, |addrs| async move {
            let (send, mut requests) = tokio::sync::mpsc::unbounded_channel();
            let requests = futures_util::stream::poll_fn(move |cx| requests.poll_recv(cx));
            let mut responses = WatchClient::new(channel(addrs[0]))
                .watch(requests)
                .await
                .unwrap()
                .into_inner();
            let send = |union| {
                send.send(WatchRequest {
                    request_union: Some(union),
                })
                .unwrap()
            };
            let create = |key: &str, end: &str| {
                let create = WatchCreateRequest {
                    key: key.to_string().into(),
                    range_end: end.to_string().into(),
                    ..Default::default()
                };
                send(RequestUnion::CreateRequest(create));
            };
            let mut next =
                async || -> WatchResponse { responses.message().await.unwrap().unwrap() };
            let mut ids = BTreeSet::new();
            for i in 0..6 {
                create(&format!("{i}/"), &format!("{i}0"));
                let created = next().await;
                assert!(
                    created.created && !created.canceled && ids.insert(created.watch_id),
                    "{created:?}"
                );
            }
            create("0", "9");
            let rejection = next().await;
            assert!(
                rejection.canceled && rejection.cancel_reason.contains("several shards"),
                "{rejection:?}"
            );
            let mut kv = KvClient::new(channel(addrs[1]));
            for (i, id) in ids.iter().enumerate() {
                let header = kv
                    .put(put(&format!("{i}/k"), "v"))
                    .await
                    .unwrap()
                    .into_inner()
                    .header
                    .unwrap();
                let response = next().await;
                assert_eq!(
                    (
                        response.watch_id,
                        response.events.len(),
                        response.header.unwrap().revision
                    ),
                    (*id, 1, header.revision)
                );
            }
            let first = *ids.first().unwrap();
            send(RequestUnion::CancelRequest(WatchCancelRequest {
                watch_id: first,
            }));
            let cancelled = next().await;
            assert!(
                cancelled.canceled && cancelled.watch_id == first && ids.remove(&first),
                "{cancelled:?}"
            );
            send(RequestUnion::ProgressRequest(WatchProgressRequest {}));
            let mut notified = BTreeSet::new();
            for _ in &ids {
                let progress = next().await;
                assert!(progress.events.is_empty(), "{progress:?}");
                notified.insert(progress.watch_id);
            }
            assert_eq!(notified, ids);
            // Responses follow the order of the requests, whichever groups serve them.
            for (i, watch_id) in ids.into_iter().enumerate() {
                send(RequestUnion::CancelRequest(WatchCancelRequest { watch_id }));
                create(&format!("{i}/"), &format!("{i}0"));
                create("0", "9");
                let responses = [next().await, next().await, next().await];
                assert_eq!(
                    responses.map(|it| (it.created, it.canceled)),
                    [(false, true), (true, false), (true, true)]
                );
            }
        })
        .await;
    });
}

#[test]
fn sessions_and_locks_work_across_groups() {
    on_shards(3, true, SHARDS, |cluster| async move {
        as_client(&cluster, |addrs| async move {
            let session = SessionClient::new(channel(addrs[0]))
                .open(OpenRequest {})
                .await
                .unwrap()
                .into_inner()
                .session;
            for (sequence, key) in (1..).zip(["a/1", "b/1", "c/1", "d/1"]) {
                let mut responses = BTreeSet::new();
                for addr in &addrs {
                    let mut request = tonic::Request::new(put(key, "v"));
                    let (name, value) = session_header(session, sequence, 1);
                    request.metadata_mut().insert(name, value);
                    responses.insert(
                        KvClient::new(channel(*addr))
                            .put(request)
                            .await
                            .unwrap()
                            .into_inner()
                            .header
                            .unwrap()
                            .revision,
                    );
                }
                assert_eq!(
                    responses.len(),
                    1,
                    "{key} must get the same response from every node: {responses:?}"
                );
            }
            for name in ["one", "two", "three"] {
                let lock = || LockRequest {
                    name: name.into(),
                    lease: 0,
                };
                let held = LockClient::new(channel(addrs[0]))
                    .lock(lock())
                    .await
                    .unwrap()
                    .into_inner();
                let mut other = LockClient::new(channel(addrs[1]));
                let waiter =
                    SimEnv::spawn(
                        async move { other.lock(lock()).await.unwrap().into_inner().key },
                    );
                SimEnv::sleep(Duration::from_millis(300)).await;
                let (mut kv, range) = (
                    KvClient::new(channel(addrs[2])),
                    (format!("{name}/"), format!("{name}0")),
                );
                let queue = RangeRequest {
                    key: range.0.into(),
                    range_end: range.1.into(),
                    ..Default::default()
                };
                assert_eq!(
                    kv.range(queue).await.unwrap().into_inner().count,
                    2,
                    "both clients must be in the wait queue"
                );
                LockClient::new(channel(addrs[2]))
                    .unlock(UnlockRequest {
                        key: held.key.clone(),
                    })
                    .await
                    .unwrap();
                assert_ne!(waiter.await.unwrap(), held.key);
            }
        })
        .await;
    });
}
