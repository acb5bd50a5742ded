//! Tests of real node processes on loopback: durability after `kill -9`, elections, membership
//! changes, shard moves and leases.

use crate::support::{self, Cluster, retry};
use futures_util::{StreamExt, stream};
use squall_cluster::{
    pb::{
        admin::{DescribeRaftRequest, MoveShardRequest, ShardsRequest, admin_client::AdminClient},
        etcdserverpb::{
            LeaseGrantRequest, LeaseLeasesRequest, MemberListRequest, MemberRemoveRequest,
            PutRequest, RangeRequest, StatusRequest, StatusResponse, WatchCreateRequest,
            WatchRequest, cluster_client::ClusterClient, kv_client::KvClient,
            lease_client::LeaseClient, maintenance_client::MaintenanceClient,
            watch_client::WatchClient, watch_request::RequestUnion,
        },
    },
    slot_of,
};
use squall_env::{
    Env,
    real::{RealNet, TokioEnv},
};
use squall_rpc::{Channel, ChannelOptions};
use std::{
    net::SocketAddr,
    process::Command,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};
use tokio::time::timeout;
use tonic::{Code, Request};

/// Wraps `message` in a request with a short deadline, after which [`retry`] tries the next node.
fn request<T>(message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.set_timeout(Duration::from_secs(5));
    request
}

async fn put(cluster: &Cluster, key: &str, value: &str) {
    let put = PutRequest {
        key: key.to_string().into(),
        value: value.to_string().into(),
        ..Default::default()
    };
    retry(&cluster.clients, |channel| {
        let put = put.clone();
        async move { KvClient::new(channel).put(request(put)).await }
    })
    .await;
}

async fn get(cluster: &Cluster, key: &str) -> Option<String> {
    let range = RangeRequest {
        key: key.to_string().into(),
        ..Default::default()
    };
    let response = retry(&cluster.clients, |channel| {
        let range = range.clone();
        async move { KvClient::new(channel).range(request(range)).await }
    })
    .await;
    response
        .into_inner()
        .kvs
        .first()
        .map(|kv| String::from_utf8(kv.value.to_vec()).unwrap())
}

#[tokio::test]
async fn acknowledged_writes_survive_killing_one_node_and_all_nodes() {
    let mut cluster = Cluster::start(3);
    for i in 0..100 {
        put(&cluster, &format!("before/{i}"), &format!("v{i}")).await;
    }
    cluster.kill(0);
    for i in 0..100 {
        put(&cluster, &format!("without-one/{i}"), &format!("w{i}")).await;
    }
    cluster.boot(0);
    put(&cluster, "before/7", "overwritten").await;
    (0..3).for_each(|i| cluster.kill(i));
    (0..3).for_each(|i| cluster.boot(i));

    for i in 0..100 {
        let expect = if i == 7 {
            "overwritten".to_string()
        } else {
            format!("v{i}")
        };
        assert_eq!(get(&cluster, &format!("before/{i}")).await, Some(expect));
        assert_eq!(
            get(&cluster, &format!("without-one/{i}")).await,
            Some(format!("w{i}"))
        );
    }
    assert_eq!(get(&cluster, "never").await, None);
    assert!(
        std::fs::read_dir(cluster.data_dir(1).join("snap"))
            .unwrap()
            .count()
            > 0,
        "expected at least one snapshot"
    );
}

#[tokio::test]
async fn lagging_node_catches_up_from_snapshot_too_large_for_memory() {
    let mut cluster = Cluster::start_with(3, &["--snapshot-count", "50"]);
    let long = |i: usize| format!("{i:02}").repeat(150 << 10);
    for i in 0..20 {
        put(&cluster, &format!("long/{i}"), &long(i)).await;
    }
    cluster.kill(2);
    // Write more entries than the other nodes retain in their logs.
    for i in 0..150 {
        put(&cluster, &format!("short/{i}"), "y").await;
    }
    cluster.boot(2);
    // A serializable read shows the state of that node alone.
    let value = |node: SocketAddr, key: String| async move {
        let range = RangeRequest {
            key: key.into(),
            serializable: true,
            ..Default::default()
        };
        KvClient::new(support::channel(node))
            .range(request(range))
            .await
            .ok()?
            .into_inner()
            .kvs
            .first()
            .map(|kv| kv.value.clone())
    };
    let caught_up = async |node| {
        while value(node, "short/149".into()).await.is_none() {
            TokioEnv::sleep(Duration::from_millis(50)).await;
        }
    };
    let nodes = cluster.clients.clone();
    timeout(Duration::from_secs(120), caught_up(nodes[2]))
        .await
        .expect("the lagging node should catch up");
    // Nodes read values from the file of a large snapshot, whether they built it, received it or
    // loaded it at startup. This restart covers the last case.
    cluster.kill(1);
    cluster.boot(1);
    timeout(Duration::from_secs(120), caught_up(nodes[1]))
        .await
        .expect("the restarted node should catch up");
    for node in nodes {
        for i in 0..20 {
            assert!(
                value(node, format!("long/{i}"))
                    .await
                    .expect("the key should exist")
                    == long(i),
                "long/{i} of {node}"
            );
        }
    }
}

/// Wraps `message` in a request that fails if the node has no leader. This sets the `hasleader`
/// header, as `WithRequireLeader` does in etcd's Go client.
fn requiring_a_leader<T>(message: T) -> Request<T> {
    let mut request = Request::new(message);
    request
        .metadata_mut()
        .insert("hasleader", "true".parse().unwrap());
    request
}

#[tokio::test]
async fn require_leader_calls_fail_without_a_leader() {
    let mut cluster = Cluster::start(3);
    put(&cluster, "k", "v").await;
    let options = ChannelOptions {
        ping_after: Duration::from_secs(30),
        default_deadline: None,
        ..Default::default()
    };
    let channel = Channel::<TokioEnv>::new(RealNet, cluster.clients[0], options);
    let local = || RangeRequest {
        key: "k".into(),
        serializable: true,
        ..Default::default()
    };
    let (mut kv, mut watch) = (
        KvClient::new(channel.clone()),
        WatchClient::new(channel.clone()),
    );
    // Local reads may be stale until this node has served a linearizable read.
    let here = [cluster.clients[0]];
    let linearizable = || async {
        KvClient::new(channel.clone())
            .range(request(RangeRequest {
                key: "k".into(),
                ..Default::default()
            }))
            .await
    };
    retry(&here, |_| linearizable()).await;
    let leader_read = retry(&here, |_| async {
        KvClient::new(channel.clone())
            .range(requiring_a_leader(local()))
            .await
    })
    .await;
    assert_eq!(leader_read.into_inner().kvs.len(), 1);
    let create = |prefix: &'static str| {
        let create = WatchCreateRequest {
            key: prefix.into(),
            ..Default::default()
        };
        let message = WatchRequest {
            request_union: Some(RequestUnion::CreateRequest(create)),
        };
        stream::iter([message]).chain(stream::pending())
    };
    let mut leader_watch = watch
        .watch(requiring_a_leader(create("k")))
        .await
        .unwrap()
        .into_inner();
    let mut plain_watch = watch
        .watch(Request::new(create("k")))
        .await
        .unwrap()
        .into_inner();
    assert!(
        leader_watch.message().await.unwrap().unwrap().created
            && plain_watch.message().await.unwrap().unwrap().created
    );

    cluster.kill(1);
    cluster.kill(2);
    let error = timeout(Duration::from_secs(120), leader_watch.message())
        .await
        .expect("the watch should be cancelled")
        .unwrap_err();
    assert_eq!(
        (error.code(), error.message()),
        (Code::Unavailable, "etcdserver: no leader")
    );
    let error = kv.range(requiring_a_leader(local())).await.unwrap_err();
    assert_eq!(
        (error.code(), error.message()),
        (Code::Unavailable, "etcdserver: no leader")
    );
    let error = watch
        .watch(requiring_a_leader(create("k")))
        .await
        .unwrap_err();
    assert_eq!(
        (error.code(), error.message()),
        (Code::Unavailable, "etcdserver: no leader")
    );
    // The status reports no leader, whether the last leader was this node or a killed one.
    let status = MaintenanceClient::new(channel)
        .status(Request::new(StatusRequest {}))
        .await
        .unwrap()
        .into_inner();
    assert_eq!(
        (status.leader, &status.errors[..]),
        (0, &["etcdserver: no leader".to_string()][..])
    );
    // Calls that do not require a leader are unaffected.
    assert_eq!(
        kv.range(Request::new(local()))
            .await
            .unwrap()
            .into_inner()
            .kvs
            .len(),
        1
    );
    assert!(
        timeout(Duration::from_millis(300), plain_watch.message())
            .await
            .is_err(),
        "the plain watch should stay open"
    );
}

async fn status(addr: SocketAddr) -> StatusResponse {
    retry(&[addr], |channel| async move {
        let status = MaintenanceClient::new(channel)
            .status(request(StatusRequest {}))
            .await?
            .into_inner();
        if status.leader == 0 {
            Err(tonic::Status::unavailable("not yet"))
        } else {
            Ok(status)
        }
    })
    .await
}

/// Returns the index and member id of each node in `running`, with the leader first.
async fn leader_first(cluster: &Cluster, running: &[usize]) -> Vec<(usize, u64)> {
    let mut ids = vec![];
    for i in running {
        let status = status(cluster.clients[*i]).await;
        let id = status.header.unwrap().member_id;
        ids.push((status.leader != id, *i, id));
    }
    ids.sort_unstable();
    ids.into_iter().map(|(_, i, id)| (i, id)).collect()
}

/// Removes member `id` through node `via`, and asserts that the response no longer lists that
/// member. This matches etcd 3.4 and 3.5, where the removed member also exits with code 0.
async fn remove_member(cluster: &Cluster, via: usize, id: u64) {
    let endpoints = &[cluster.clients[via]];
    let removed = retry(endpoints, |channel| async move {
        ClusterClient::new(channel)
            .member_remove(request(MemberRemoveRequest { id }))
            .await
    });
    assert!(
        removed
            .await
            .get_ref()
            .members
            .iter()
            .all(|member| member.id != id)
    );
}

#[tokio::test]
async fn removed_member_exits_whether_follower_offline_or_leader() {
    let mut cluster = Cluster::start(4);
    put(&cluster, "k", "v").await;
    // Remove a follower through itself. The leader stops sending to it after the removal.
    let [leader, follower, ..] = leader_first(&cluster, &[0, 1, 2, 3]).await[..] else {
        panic!("expected four members")
    };
    remove_member(&cluster, follower.0, follower.1).await;
    assert_eq!(cluster.wait_for_exit(follower.0).await.code(), Some(0));
    // Remove a member while it is down.
    let left: Vec<usize> = (0..4).filter(|i| *i != follower.0).collect();
    let down = left.iter().copied().find(|i| *i != leader.0).unwrap();
    let id = status(cluster.clients[down])
        .await
        .header
        .unwrap()
        .member_id;
    cluster.kill(down);
    remove_member(&cluster, leader.0, id).await;
    cluster.boot(down);
    assert_eq!(cluster.wait_for_exit(down).await.code(), Some(0));
    // Remove the leader.
    let left: Vec<usize> = left.into_iter().filter(|i| *i != down).collect();
    let [leader, last] = leader_first(&cluster, &left).await[..] else {
        panic!("expected two members")
    };
    remove_member(&cluster, leader.0, leader.1).await;
    assert_eq!(cluster.wait_for_exit(leader.0).await.code(), Some(0));
    cluster.clients = vec![cluster.clients[last.0]];
    put(&cluster, "k", "w").await;
    assert_eq!(get(&cluster, "k").await, Some("w".to_string()));
}

#[tokio::test]
async fn request_during_election_succeeds_without_retry() {
    // Every election takes longer than the minimum election timeout, so the request must wait
    // longer too.
    let mut cluster = Cluster::start_with(3, &["--election-ms", "1000", "--heartbeat-ms", "100"]);
    put(&cluster, "before", "v").await;
    let leader = leader_of(&cluster, 0).await;
    let others: Vec<SocketAddr> = (0..3)
        .filter(|i| *i != leader)
        .map(|i| cluster.clients[i])
        .collect();
    cluster.kill(leader);
    // A request in flight when the leader dies has an unknown outcome, so wait until the leader's
    // connections have closed.
    TokioEnv::sleep(Duration::from_millis(100)).await;
    for node in others {
        let put = PutRequest {
            key: format!("by/{node}").into(),
            value: "v".into(),
            ..Default::default()
        };
        let response = KvClient::new(support::channel(node))
            .put(Request::new(put))
            .await;
        assert!(response.is_ok(), "{response:?}");
    }
}

/// Returns the index of the node that leads `group`.
async fn leader_of(cluster: &Cluster, group: u64) -> usize {
    let mut id = 0;
    while id == 0 {
        let describe = |channel| async move {
            AdminClient::new(channel)
                .describe_raft(request(DescribeRaftRequest {
                    group,
                    ..Default::default()
                }))
                .await
        };
        id = retry(&cluster.clients, describe).await.into_inner().leader;
    }
    for (i, addr) in cluster.clients.iter().enumerate() {
        if status(*addr).await.header.unwrap().member_id == id {
            return i;
        }
    }
    panic!("{id:x} is not a member");
}

#[tokio::test]
async fn shard_move_under_load_survives_death_of_source_leader() {
    const WRITERS: usize = 4;
    let mut cluster = Cluster::start_with(
        3,
        &[
            "--election-ms",
            "500",
            "--heartbeat-ms",
            "50",
            "--snapshot-count",
            "200",
            "--shards",
            "3",
        ],
    );
    put(&cluster, "{a}first", "v").await;
    let (stop, acknowledged) = (
        Arc::new(AtomicBool::new(false)),
        Arc::new(AtomicU64::new(1)),
    );
    let writer = |writer: usize| {
        let (clients, stop, acknowledged) =
            (cluster.clients.clone(), stop.clone(), acknowledged.clone());
        TokioEnv::spawn(async move {
            let mut written = 0;
            while !stop.load(Ordering::Relaxed) {
                let put = PutRequest {
                    key: format!("{{a}}{writer}/{written}").into(),
                    value: "v".into(),
                    ..Default::default()
                };
                retry(&clients, |channel| {
                    let put = put.clone();
                    async move { KvClient::new(channel).put(request(put)).await }
                })
                .await;
                written += 1;
                acknowledged.fetch_add(1, Ordering::Relaxed);
            }
        })
    };
    let writers: Vec<_> = (0..WRITERS).map(writer).collect();
    // Waits for 25 more writes, so that there is traffic around every move on a machine of any
    // speed.
    let traffic = || async {
        let enough = acknowledged.load(Ordering::Relaxed) + 25;
        while acknowledged.load(Ordering::Relaxed) < enough {
            TokioEnv::sleep(Duration::from_millis(5)).await;
        }
    };
    let clients = cluster.clients.clone();
    let shards = || async {
        retry(&clients, |channel| async move {
            AdminClient::new(channel)
                .shards(request(ShardsRequest {}))
                .await
        })
        .await
    };
    let slot = slot_of(b"{a}").0 as usize;
    for _ in 0..3 {
        traffic().await;
        let from = shards().await.into_inner().shards[slot].group;
        let leader = leader_of(&cluster, from).await;
        let (slot, group) = (slot as u64, from % 3 + 1);
        let begin = |channel| async move {
            AdminClient::new(channel)
                .move_shard(request(MoveShardRequest { slot, group }))
                .await
        };
        retry(&clients, begin).await;
        cluster.kill(leader);
        TokioEnv::sleep(Duration::from_millis(500)).await;
        cluster.boot(leader);
        while shards().await.into_inner().shards[slot as usize].moves_to != 0 {
            TokioEnv::sleep(Duration::from_millis(20)).await;
        }
    }
    let to = (shards().await.into_inner().shards[slot].group % 3 + 1).to_string();
    let ctl = Command::new(env!("CARGO_BIN_EXE_squall-ctl"))
        .args([
            "--endpoints",
            &cluster.endpoints(),
            "move-shard",
            "{a}",
            &to,
        ])
        .output();
    let output = ctl.unwrap();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    traffic().await;
    stop.store(true, Ordering::Relaxed);
    for writer in writers {
        writer.await.unwrap();
    }
    let range = || RangeRequest {
        key: "{a}".into(),
        range_end: "{a~".into(),
        count_only: true,
        ..Default::default()
    };
    let found = retry(&clients, |channel| async move {
        KvClient::new(channel).range(request(range())).await
    })
    .await;
    assert_eq!(
        found.into_inner().count,
        acknowledged.load(Ordering::Relaxed) as i64,
        "every acknowledged write should be present"
    );
    assert_eq!(
        shards().await.into_inner().shards[slot].epoch,
        5,
        "the shard should have moved four times"
    );
}

/// Checks that a lease expires, and not before its TTL has passed. This test sets no tight limit on
/// how late the lease expires, because that depends on machine load.
/// `sim/tests/tests/etcd/leases.rs` checks for late expiry in simulated time.
#[tokio::test]
async fn a_lease_expires_by_itself_and_never_early() {
    let cluster = Cluster::start(1);
    support::ready(&cluster.clients).await;
    let channel = support::channel(cluster.clients[0]);
    // Stagger the grants, so that they fall at different points of the server's expiry interval.
    let leases = (0..8).map(async |i: u64| {
        TokioEnv::sleep(Duration::from_millis(30 * i)).await;
        let requested = TokioEnv::now();
        let lease = LeaseClient::new(channel.clone())
            .lease_grant(LeaseGrantRequest { ttl: 2, id: 0 })
            .await
            .unwrap();
        // Poll the key, not the lease: a request about leases makes the server check them.
        let (key, lease) = (format!("of/{i}"), lease.into_inner().id);
        let attached = KvClient::new(channel.clone())
            .put(PutRequest {
                key: key.clone().into(),
                lease,
                ..Default::default()
            })
            .await;
        // On a stalled machine the lease may have expired already.
        assert!(
            attached
                .as_ref()
                .err()
                .is_none_or(|status| status.code() == Code::NotFound),
            "{attached:?}"
        );
        while get(&cluster, &key).await.is_some() {
            TokioEnv::sleep(Duration::from_millis(100)).await;
        }
        let lived = TokioEnv::now().since(requested);
        assert!(
            lived >= Duration::from_secs(2),
            "a lease of 2 s expired after {lived:?}"
        );
    });
    timeout(
        Duration::from_secs(120),
        futures_util::future::join_all(leases),
    )
    .await
    .expect("the leases expire");
}

#[tokio::test]
async fn member_list_includes_client_url_of_responding_node() {
    let cluster = Cluster::start_with(3, &[]);
    let first = async |addr: &SocketAddr| {
        // Query immediately, without waiting for a leader.
        let list = retry(&[*addr], |channel| async {
            ClusterClient::new(channel)
                .member_list(MemberListRequest {
                    linearizable: false,
                })
                .await
        })
        .await;
        let url = format!("http://{addr}");
        assert!(
            list.get_ref()
                .members
                .iter()
                .any(|member| member.client_ur_ls == [url.clone()]),
            "{list:?}"
        );
    };
    futures_util::future::join_all(cluster.clients.iter().map(first)).await;
}

#[tokio::test]
async fn leases_are_listed_in_expiry_order() {
    let cluster = Cluster::start(1);
    support::ready(&cluster.clients).await;
    let mut leases = LeaseClient::new(support::channel(cluster.clients[0]));
    let mut granted = Vec::new();
    for ttl in [600, 600, 600, 600, 600, 600, 600, 1200, 1200, 1200] {
        granted.push(
            leases
                .lease_grant(LeaseGrantRequest { ttl, id: 0 })
                .await
                .unwrap()
                .into_inner()
                .id,
        );
    }
    let listed = leases
        .lease_leases(LeaseLeasesRequest {})
        .await
        .unwrap()
        .into_inner()
        .leases;
    assert_eq!(
        listed.into_iter().map(|lease| lease.id).collect::<Vec<_>>(),
        granted
    );
}
