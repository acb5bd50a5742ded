//! Shards that move between Raft groups, under everything that is asked of them.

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
    // A leader may be missing for a while.
    for _ in 0..50 {
        if let Ok(all) = AdminClient::new(channel(addr))
            .shards(ShardsRequest {})
            .await
        {
            return all.into_inner().shards[shard_of(key) as usize];
        }
    }
    panic!("{addr} does not say where {key} is");
}

/// Begins to move the shard of a key to the next group; answers which that is.
async fn begin(addr: SocketAddr, key: &str) -> u64 {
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

/// Waits until it is there.
async fn there(addr: SocketAddr, key: &str, group: u64) {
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
    let asked = RangeRequest {
        key: key.to_string().into(),
        revision,
        ..Default::default()
    };
    // A leader may be missing for a while.
    for _ in 0..50 {
        if let Ok(found) = KvClient::new(channel(addr)).range(asked.clone()).await {
            return found
                .into_inner()
                .kvs
                .first()
                .map(|kv| String::from_utf8(kv.value.to_vec()).unwrap());
        }
    }
    panic!("{addr} does not say what {key} holds");
}

#[test]
fn a_shard_moves_while_it_is_written_to_and_loses_nothing() {
    move_under_writes(1);
}

#[test]
#[ignore = "exhaustive; CI runs it"]
fn full_a_shard_moves_while_it_is_written_to_and_loses_nothing() {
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
                                "revisions grow, wherever the shard is"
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
                    let to = begin(addrs[1], "a/").await;
                    there(addrs[2], "a/", to).await;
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
fn a_move_goes_on_when_its_driver_dies() {
    for (seed, pause) in [(1, 1), (2, 20), (3, 60), (4, 120)] {
        on_shards(seed, true, SHARDS, move |mut cluster| async move {
            let to = as_client(&cluster, |addrs| async move {
                KvClient::new(channel(addrs[0]))
                    .put(put("a/1", "there"))
                    .await
                    .unwrap();
                begin(addrs[0], "a/").await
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
                there(addrs[0], "a/", to).await;
                for addr in addrs {
                    assert_eq!(value(addr, "a/1", 0).await.as_deref(), Some("there"));
                }
            })
            .await;
        });
    }
}

/// How many slots each group has, and which node leads it, once no slot moves.
async fn work(addr: SocketAddr) -> (Vec<usize>, Vec<u64>) {
    for _ in 0..100 {
        let all = AdminClient::new(channel(addr))
            .shards(ShardsRequest {})
            .await
            .map_or(vec![], |all| all.into_inner().shards);
        if !all.is_empty() && all.iter().all(|shard| shard.moves_to == 0) {
            let mut leaders = vec![];
            for group in 0..=SHARDS {
                let asked = DescribeRaftRequest {
                    group,
                    first: 1,
                    last: 0,
                };
                leaders.push(
                    AdminClient::new(channel(addr))
                        .describe_raft(asked)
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
    panic!("{addr} has slots that never arrive");
}

#[test]
fn the_members_share_the_work_after_one_left() {
    for seed in 0..4 {
        on_shards(seed, true, SHARDS, move |cluster| async move {
            as_client(&cluster, move |addrs| async move {
                for key in ["a/", "b/", "c/", "d/"] {
                    KvClient::new(channel(addrs[0]))
                        .put(put(key, "there"))
                        .await
                        .unwrap();
                    // All of them to the first group.
                    while shard(addrs[0], key).await.group != 1 {
                        let to = begin(addrs[0], key).await;
                        there(addrs[0], key, to).await;
                    }
                }
                SimEnv::sleep(Duration::from_secs(8)).await;
                let (slots, leaders) = work(addrs[0]).await;
                assert!(
                    slots[0] > slots[1] + 1,
                    "what was moved by hand stays: {slots:?}"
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
                let (slots, leaders) = work(addrs[0]).await;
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
            let once = || {
                let mut again = tonic::Request::new(PutRequest {
                    lease: id,
                    ..put("{a}1", "v")
                });
                let (name, value) = session_header(session, 1, 1);
                again.metadata_mut().insert(name, value);
                again
            };
            let first = KvClient::new(channel(addrs[0]))
                .put(once())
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
            let waits =
                SimEnv::spawn(async move { other.lock(lock()).await.unwrap().into_inner().key });
            let to = begin(addrs[0], "{a}").await;
            there(addrs[0], "{a}", to).await;
            let again = KvClient::new(channel(addrs[2]))
                .put(once())
                .await
                .unwrap()
                .into_inner()
                .header
                .unwrap()
                .revision;
            assert_eq!(again, first, "it was done once, and is answered alike");
            LockClient::new(channel(addrs[2]))
                .unlock(UnlockRequest {
                    key: held.key.clone(),
                })
                .await
                .unwrap();
            assert_ne!(
                waits.await.unwrap(),
                held.key,
                "who waits is told where the line is now"
            );
            LeaseClient::new(channel(addrs[1]))
                .lease_revoke(LeaseRevokeRequest { id })
                .await
                .unwrap();
            assert_eq!(
                value(addrs[0], "{a}1", 0).await,
                None,
                "it went with its lease"
            );
        })
        .await;
    });
}

#[test]
fn who_goes_by_an_old_epoch_is_told_the_present_one() {
    on_shards(7, true, SHARDS, |cluster| async move {
        as_client(&cluster, |addrs| async move {
            // How a put is answered whose client knows the shard in this epoch: and in which one it is.
            let known = async |addr: SocketAddr, epoch: u64| {
                let mut request = tonic::Request::new(put("a/1", "v"));
                let (name, value) = epoch_header(epoch);
                request.metadata_mut().insert(name, value);
                match KvClient::new(channel(addr)).put(request).await {
                    Ok(answer) => (tonic::Code::Ok, epoch_of(answer.metadata())),
                    Err(status) => (status.code(), epoch_of(status.metadata())),
                }
            };
            let answer = KvClient::new(channel(addrs[0]))
                .put(put("a/1", "v"))
                .await
                .unwrap();
            let first =
                epoch_of(answer.metadata()).expect("an answer about a shard says its epoch");
            assert_eq!(known(addrs[1], first).await, (tonic::Code::Ok, Some(first)));
            let to = begin(addrs[0], "a/").await;
            there(addrs[0], "a/", to).await;
            let now = shard(addrs[0], "a/").await.epoch;
            assert!(now > first);
            for addr in addrs.clone() {
                assert_eq!(
                    known(addr, now).await,
                    (tonic::Code::Ok, Some(now)),
                    "also where the node has not heard of it yet"
                );
                assert_eq!(
                    known(addr, first).await,
                    (tonic::Code::Unavailable, Some(now))
                );
            }
            assert_eq!(
                known(addrs[0], now + 1).await,
                (tonic::Code::Unavailable, Some(now)),
                "there is no such epoch yet"
            );
        })
        .await;
    });
}

#[test]
fn a_watch_of_a_shard_that_leaves_is_cancelled_and_taken_up_again() {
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
                let asked = futures_util::stream::iter([request]);
                let asked = futures_util::StreamExt::chain(asked, futures_util::stream::pending());
                WatchClient::new(channel(addrs[0]))
                    .watch(asked)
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
                        let to = begin(addr, "a/").await;
                        there(addr, "a/", to).await;
                    }
                }
            });
            let (mut told, mut next, mut cancelled) = (0, 1, 0);
            while told < 200 {
                let mut stream = watch(next).await;
                while let Some(answer) = stream.message().await.unwrap() {
                    for event in &answer.events {
                        let kv = event.kv.as_ref().unwrap();
                        assert_eq!(kv.value, told.to_string(), "each once, in order");
                        (told, next) = (told + 1, kv.mod_revision + 1);
                    }
                    if answer.canceled {
                        assert_eq!(answer.cancel_reason, WATCH_MOVED);
                        cancelled += 1;
                        SimEnv::sleep(Duration::from_millis(10)).await;
                        break;
                    }
                    if told == 200 {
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
