//! Tests moving shards between Raft groups while writes, leases, sessions, locks and watches use
//! them.

use crate::support::{as_client, on_shards};
use squall_cluster::{
    WATCH_MOVED, epoch_header, epoch_of,
    pb::{
        admin::{
            DescribeRaftRequest, MoveShardRequest, ShardsRequest, admin_client::AdminClient,
            shards_response::Shard,
        },
        etcdserverpb::{
            LeaseGrantRequest, LeaseRevokeRequest, MemberRemoveRequest, PutRequest, RangeRequest,
            WatchCreateRequest, WatchRequest, cluster_client::ClusterClient, kv_client::KvClient,
            lease_client::LeaseClient, watch_client::WatchClient, watch_request::RequestUnion,
        },
        session::{OpenRequest, session_client::SessionClient},
        v3lockpb::{LockRequest, UnlockRequest, lock_client::LockClient},
    },
    session_header,
};
use squall_env::Env;
use squall_etcd_model::ops::shard_of;
use squall_history::NodeId;
use squall_machine::{SimEnv, SimNet};
use squall_rpc::Channel;
use std::{net::SocketAddr, time::Duration};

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

async fn shard(addr: SocketAddr, key: &str) -> Shard {
    // Retry, because there may briefly be no leader.
    for _ in 0..50 {
        if let Ok(all) = AdminClient::new(channel(addr))
            .shards(ShardsRequest {})
            .await
        {
            return all.into_inner().shards[shard_of(key) as usize];
        }
    }
    panic!("{addr} did not return the shard of {key}");
}

/// Starts moving the shard of `key` to the next group, and returns that group.
async fn start_move(addr: SocketAddr, key: &str) -> u64 {
    let to = shard(addr, key).await.group % SHARDS + 1;
    let request = MoveShardRequest {
        slot: shard_of(key),
        group: to,
    };
    AdminClient::new(channel(addr))
        .move_shard(request)
        .await
        .unwrap();
    to
}

/// Waits until the shard of `key` has finished moving to `group`.
async fn wait_for_move(addr: SocketAddr, key: &str, group: u64) {
    for _ in 0..200 {
        let now = shard(addr, key).await;
        if now.group == group && now.moves_to == 0 {
            return;
        }
        SimEnv::sleep(Duration::from_millis(50)).await;
    }
    panic!("{key} is not in group {group} after 10 s");
}

async fn value(addr: SocketAddr, key: &str, revision: i64) -> Option<String> {
    let request = RangeRequest {
        key: key.to_string().into(),
        revision,
        ..Default::default()
    };
    // Retry, because there may briefly be no leader.
    for _ in 0..50 {
        if let Ok(found) = KvClient::new(channel(addr)).range(request.clone()).await {
            return found
                .into_inner()
                .kvs
                .first()
                .map(|kv| String::from_utf8(kv.value.to_vec()).unwrap());
        }
    }
    panic!("{addr} did not return the value of {key}");
}

#[test]
#[ignore = "slow; CI runs it"]
fn moving_a_shard_under_writes_loses_nothing() {
    move_under_writes(1);
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_moving_a_shard_under_writes_loses_nothing() {
    move_under_writes(5);
}

fn move_under_writes(seeds: u64) {
    for seed in 0..seeds {
        on_shards(seed, true, SHARDS, move |cluster| async move {
            as_client(&cluster, move |addrs| async move {
                let writer = |client: usize, addr: SocketAddr| {
                    SimEnv::spawn(async move {
                        let mut kv = KvClient::new(channel(addr));
                        let mut last = 0;
                        for i in 0..150 {
                            let header = kv
                                .put(put(&format!("a/{client}"), &i.to_string()))
                                .await
                                .unwrap()
                                .into_inner()
                                .header
                                .unwrap();
                            assert!(
                                header.revision > last,
                                "revisions must increase across moves"
                            );
                            last = header.revision;
                            assert_eq!(
                                value(addr, &format!("a/{client}"), 0).await,
                                Some(i.to_string())
                            );
                        }
                        last
                    })
                };
                let writers: Vec<_> = addrs
                    .iter()
                    .enumerate()
                    .map(|(i, addr)| writer(i, *addr))
                    .collect();
                for _ in 0..4 {
                    let to = start_move(addrs[1], "a/").await;
                    wait_for_move(addrs[2], "a/", to).await;
                }
                for (client, writer) in writers.into_iter().enumerate() {
                    let last = writer.await.unwrap();
                    assert_eq!(
                        value(addrs[0], &format!("a/{client}"), last)
                            .await
                            .as_deref(),
                        Some("149"),
                        "seed {seed}"
                    );
                }
                assert!(shard(addrs[0], "a/").await.epoch >= 5);
            })
            .await;
        });
    }
}

#[test]
fn move_completes_after_the_coordinating_leader_dies() {
    for (seed, pause) in [(1, 1), (2, 20), (3, 60), (4, 120)] {
        on_shards(seed, true, SHARDS, move |mut cluster| async move {
            let to = as_client(&cluster, |addrs| async move {
                KvClient::new(channel(addrs[0]))
                    .put(put("a/1", "there"))
                    .await
                    .unwrap();
                start_move(addrs[0], "a/").await
            })
            .await;
            cluster.sleep(pause).await;
            let leader = cluster.log.leader().unwrap();
            cluster
                .machine
                .end_process(cluster.machine.node(NodeId(leader as u32)), true);
            cluster.sleep(3000).await;
            cluster.boot(leader);
            as_client(&cluster, move |addrs| async move {
                wait_for_move(addrs[0], "a/", to).await;
                for addr in addrs {
                    assert_eq!(value(addr, "a/1", 0).await.as_deref(), Some("there"));
                }
            })
            .await;
        });
    }
}

/// Waits until no shard is moving. Returns the number of shards (slots) in each data group, and the
/// leader of each Raft group, including group 0.
async fn slots_and_leaders(addr: SocketAddr) -> (Vec<usize>, Vec<u64>) {
    for _ in 0..100 {
        let all = AdminClient::new(channel(addr))
            .shards(ShardsRequest {})
            .await
            .map_or(vec![], |all| all.into_inner().shards);
        if !all.is_empty() && all.iter().all(|shard| shard.moves_to == 0) {
            let mut leaders = vec![];
            for group in 0..=SHARDS {
                let request = DescribeRaftRequest {
                    group,
                    first: 1,
                    last: 0,
                };
                leaders.push(
                    AdminClient::new(channel(addr))
                        .describe_raft(request)
                        .await
                        .unwrap()
                        .into_inner()
                        .leader,
                );
            }
            return (
                (1..=SHARDS)
                    .map(|group| all.iter().filter(|shard| shard.group == group).count())
                    .collect(),
                leaders,
            );
        }
        SimEnv::sleep(Duration::from_millis(100)).await;
    }
    panic!("{addr} still reports moving slots after 10 s");
}

#[test]
#[ignore = "slow; CI runs it"]
fn rebalances_slots_and_leaders_after_a_member_is_removed() {
    for seed in 0..4 {
        on_shards(seed, true, SHARDS, move |cluster| async move {
            as_client(&cluster, move |addrs| async move {
                for key in ["a/", "b/", "c/", "d/"] {
                    KvClient::new(channel(addrs[0]))
                        .put(put(key, "there"))
                        .await
                        .unwrap();
                    // Move each of these slots to group 1.
                    while shard(addrs[0], key).await.group != 1 {
                        let to = start_move(addrs[0], key).await;
                        wait_for_move(addrs[0], key, to).await;
                    }
                }
                SimEnv::sleep(Duration::from_secs(8)).await;
                let (slots, leaders) = slots_and_leaders(addrs[0]).await;
                assert!(
                    slots[0] > slots[1] + 1,
                    "manually moved slots must stay in place: {slots:?}"
                );
                assert!(
                    (1..=3).all(|node| leaders.contains(&node)),
                    "seed {seed}: each node leads a group: {leaders:?}"
                );
                ClusterClient::new(channel(addrs[0]))
                    .member_remove(MemberRemoveRequest { id: 3 })
                    .await
                    .unwrap();
                SimEnv::sleep(Duration::from_secs(15)).await;
                let (slots, leaders) = slots_and_leaders(addrs[0]).await;
                assert!(
                    slots.iter().max().unwrap() - slots.iter().min().unwrap() < 2,
                    "seed {seed}: {slots:?}"
                );
                assert_eq!(
                    leaders.iter().filter(|node| **node == 1).count(),
                    2,
                    "seed {seed}: {leaders:?}"
                );
                for key in ["a/", "b/", "c/", "d/"] {
                    assert_eq!(value(addrs[1], key, 0).await.as_deref(), Some("there"));
                }
            })
            .await;
        });
    }
}

#[test]
fn leases_sessions_and_locks_follow_their_keys() {
    on_shards(5, true, SHARDS, |cluster| async move {
        as_client(&cluster, |addrs| async move {
            let id = LeaseClient::new(channel(addrs[0]))
                .lease_grant(LeaseGrantRequest { ttl: 60, id: 0 })
                .await
                .unwrap()
                .into_inner()
                .id;
            let session = SessionClient::new(channel(addrs[0]))
                .open(OpenRequest {})
                .await
                .unwrap()
                .into_inner()
                .session;
            let session_put = || {
                let mut again = tonic::Request::new(PutRequest {
                    lease: id,
                    ..put("{a}1", "v")
                });
                let (name, value) = session_header(session, 1, 1);
                again.metadata_mut().insert(name, value);
                again
            };
            let first = KvClient::new(channel(addrs[0]))
                .put(session_put())
                .await
                .unwrap()
                .into_inner()
                .header
                .unwrap()
                .revision;
            let lock = || LockRequest {
                name: "{a}lock".into(),
                lease: 0,
            };
            let held = LockClient::new(channel(addrs[0]))
                .lock(lock())
                .await
                .unwrap()
                .into_inner();
            let mut other = LockClient::new(channel(addrs[1]));
            let waiter =
                SimEnv::spawn(async move { other.lock(lock()).await.unwrap().into_inner().key });
            let to = start_move(addrs[0], "{a}").await;
            wait_for_move(addrs[0], "{a}", to).await;
            let again = KvClient::new(channel(addrs[2]))
                .put(session_put())
                .await
                .unwrap()
                .into_inner()
                .header
                .unwrap()
                .revision;
            assert_eq!(
                again, first,
                "a resent request must get the original response"
            );
            LockClient::new(channel(addrs[2]))
                .unlock(UnlockRequest {
                    key: held.key.clone(),
                })
                .await
                .unwrap();
            assert_ne!(
                waiter.await.unwrap(),
                held.key,
                "the waiter must acquire the lock in the new group"
            );
            LeaseClient::new(channel(addrs[1]))
                .lease_revoke(LeaseRevokeRequest { id })
                .await
                .unwrap();
            assert_eq!(
                value(addrs[0], "{a}1", 0).await,
                None,
                "the key must be deleted with its lease"
            );
        })
        .await;
    });
}

#[test]
fn wrong_epoch_is_rejected_with_the_current_one() {
    on_shards(7, true, SHARDS, |cluster| async move {
        as_client(&cluster, |addrs| async move {
            // Sends a put with the given shard epoch. Returns the status code and the epoch in the
            // response.
            let put_in_epoch = async |addr: SocketAddr, epoch: u64| {
                let mut request = tonic::Request::new(put("a/1", "v"));
                let (name, value) = epoch_header(epoch);
                request.metadata_mut().insert(name, value);
                match KvClient::new(channel(addr)).put(request).await {
                    Ok(response) => (tonic::Code::Ok, epoch_of(response.metadata())),
                    Err(status) => (status.code(), epoch_of(status.metadata())),
                }
            };
            let response = KvClient::new(channel(addrs[0]))
                .put(put("a/1", "v"))
                .await
                .unwrap();
            let first = epoch_of(response.metadata()).expect("the response has the shard's epoch");
            assert_eq!(
                put_in_epoch(addrs[1], first).await,
                (tonic::Code::Ok, Some(first))
            );
            let to = start_move(addrs[0], "a/").await;
            wait_for_move(addrs[0], "a/", to).await;
            let now = shard(addrs[0], "a/").await.epoch;
            assert!(now > first);
            for addr in addrs.clone() {
                assert_eq!(
                    put_in_epoch(addr, now).await,
                    (tonic::Code::Ok, Some(now)),
                    "the new epoch must work even on a node that has not seen the move yet"
                );
                assert_eq!(
                    put_in_epoch(addr, first).await,
                    (tonic::Code::Unavailable, Some(now))
                );
            }
            assert_eq!(
                put_in_epoch(addrs[0], now + 1).await,
                (tonic::Code::Unavailable, Some(now)),
                "a future epoch must be rejected"
            );
        })
        .await;
    });
}

#[test]
fn watch_is_cancelled_by_a_move_and_resumes_without_gaps() {
    on_shards(6, true, SHARDS, |cluster| async move {
        as_client(&cluster, |addrs| async move {
            let watch = async |from: i64| {
                let create = WatchCreateRequest {
                    key: "a/".into(),
                    range_end: "a0".into(),
                    start_revision: from,
                    ..Default::default()
                };
                let request = WatchRequest {
                    request_union: Some(RequestUnion::CreateRequest(create)),
                };
                let requests = futures_util::stream::iter([request]);
                let requests =
                    futures_util::StreamExt::chain(requests, futures_util::stream::pending());
                WatchClient::new(channel(addrs[0]))
                    .watch(requests)
                    .await
                    .unwrap()
                    .into_inner()
            };
            let writer = SimEnv::spawn({
                let addr = addrs[1];
                async move {
                    for i in 0..200 {
                        KvClient::new(channel(addr))
                            .put(put("a/1", &i.to_string()))
                            .await
                            .unwrap();
                    }
                }
            });
            let mover = SimEnv::spawn({
                let addr = addrs[2];
                async move {
                    for _ in 0..3 {
                        let to = start_move(addr, "a/").await;
                        wait_for_move(addr, "a/", to).await;
                    }
                }
            });
            let (mut received, mut next, mut cancelled) = (0, 1, 0);
            while received < 200 {
                let mut stream = watch(next).await;
                while let Some(response) = stream.message().await.unwrap() {
                    for event in &response.events {
                        let kv = event.kv.as_ref().unwrap();
                        assert_eq!(
                            kv.value,
                            received.to_string(),
                            "events must arrive once, in order"
                        );
                        (received, next) = (received + 1, kv.mod_revision + 1);
                    }
                    if response.canceled {
                        assert_eq!(response.cancel_reason, WATCH_MOVED);
                        cancelled += 1;
                        SimEnv::sleep(Duration::from_millis(10)).await;
                        break;
                    }
                    if received == 200 {
                        break;
                    }
                }
            }
            assert!(cancelled > 0);
            writer.await.unwrap();
            mover.await.unwrap();
        })
        .await;
    });
}
