//! Three real processes on loopback: what was acknowledged is there after `kill -9` of one, and of all.

use crate::support::{self, Cluster, persist};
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

/// A request with a short deadline, after which [`persist`] tries the next node.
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
    persist(&cluster.clients, |channel| {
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
    let answer = persist(&cluster.clients, |channel| {
        let range = range.clone();
        async move { KvClient::new(channel).range(request(range)).await }
    })
    .await;
    answer
        .into_inner()
        .kvs
        .first()
        .map(|kv| String::from_utf8(kv.value.to_vec()).unwrap())
}

#[tokio::test]
async fn what_was_acknowledged_survives_kill_9_of_one_and_of_all() {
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
        "snapshots were taken on the way"
    );
}

#[tokio::test]
async fn who_was_away_for_long_is_sent_a_snapshot_that_is_too_long_to_be_kept_in_memory() {
    let mut cluster = Cluster::start_with(3, &["--snapshot-count", "50"]);
    let long = |i: usize| format!("{i:02}").repeat(150 << 10);
    for i in 0..20 {
        put(&cluster, &format!("long/{i}"), &long(i)).await;
    }
    cluster.kill(2);
    // More than the others keep of their logs.
    for i in 0..150 {
        put(&cluster, &format!("short/{i}"), "y").await;
    }
    cluster.boot(2);
    // Of this one alone.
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
        .expect("it catches up");
    // Where a long snapshot was made, came in and was loaded, values are read from its file.
    cluster.kill(1);
    cluster.boot(1);
    timeout(Duration::from_secs(120), caught_up(nodes[1]))
        .await
        .expect("it starts again");
    for node in nodes {
        for i in 0..20 {
            assert!(
                value(node, format!("long/{i}")).await.expect("it is there") == long(i),
                "long/{i} of {node}"
            );
        }
    }
}

/// etcd's Go library sends this where somebody asks for `WithRequireLeader`.
fn requiring_a_leader<T>(message: T) -> Request<T> {
    let mut request = Request::new(message);
    request
        .metadata_mut()
        .insert("hasleader", "true".parse().unwrap());
    request
}

#[tokio::test]
async fn who_requires_a_leader_is_refused_and_let_go_without_one() {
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
    // A read of its own state may be older than what the others acknowledged, until one that is not has been answered here.
    let here = [cluster.clients[0]];
    let linearizable = || async {
        KvClient::new(channel.clone())
            .range(request(RangeRequest {
                key: "k".into(),
                ..Default::default()
            }))
            .await
    };
    persist(&here, |_| linearizable()).await;
    let led_read = persist(&here, |_| async {
        KvClient::new(channel.clone())
            .range(requiring_a_leader(local()))
            .await
    })
    .await;
    assert_eq!(led_read.into_inner().kvs.len(), 1);
    let create = |prefix: &'static str| {
        let create = WatchCreateRequest {
            key: prefix.into(),
            ..Default::default()
        };
        let ask = WatchRequest {
            request_union: Some(RequestUnion::CreateRequest(create)),
        };
        stream::iter([ask]).chain(stream::pending())
    };
    let mut led = watch
        .watch(requiring_a_leader(create("k")))
        .await
        .unwrap()
        .into_inner();
    let mut unled = watch
        .watch(Request::new(create("k")))
        .await
        .unwrap()
        .into_inner();
    assert!(
        led.message().await.unwrap().unwrap().created
            && unled.message().await.unwrap().unwrap().created
    );

    cluster.kill(1);
    cluster.kill(2);
    let told = timeout(Duration::from_secs(120), led.message())
        .await
        .expect("it is let go")
        .unwrap_err();
    assert_eq!(
        (told.code(), told.message()),
        (Code::Unavailable, "etcdserver: no leader")
    );
    let refused = kv.range(requiring_a_leader(local())).await.unwrap_err();
    assert_eq!(
        (refused.code(), refused.message()),
        (Code::Unavailable, "etcdserver: no leader")
    );
    let refused = watch
        .watch(requiring_a_leader(create("k")))
        .await
        .unwrap_err();
    assert_eq!(
        (refused.code(), refused.message()),
        (Code::Unavailable, "etcdserver: no leader")
    );
    // Nor does it name one, whoever led: not itself, and not one that is silent.
    let status = MaintenanceClient::new(channel)
        .status(Request::new(StatusRequest {}))
        .await
        .unwrap()
        .into_inner();
    assert_eq!(
        (status.leader, &status.errors[..]),
        (0, &["etcdserver: no leader".to_string()][..])
    );
    // Nobody else minds.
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
        timeout(Duration::from_millis(300), unled.message())
            .await
            .is_err(),
        "this stream stands"
    );
}

async fn status(addr: SocketAddr) -> StatusResponse {
    persist(&[addr], |channel| async move {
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

/// The nodes that are members, this leader first.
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

/// Both etcds answer it OK, without the member among the others, and end with exit code 0.
async fn removed_by(cluster: &Cluster, asked: usize, id: u64) {
    let asks = &[cluster.clients[asked]];
    let removed = persist(asks, |channel| async move {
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
async fn a_member_that_is_removed_ends_whoever_was_asked_and_wherever_it_was() {
    let mut cluster = Cluster::start(4);
    put(&cluster, "k", "v").await;
    // A follower that was asked itself: its leader does not talk to it any more.
    let [leader, follower, ..] = leader_first(&cluster, &[0, 1, 2, 3]).await[..] else {
        panic!("there are four")
    };
    removed_by(&cluster, follower.0, follower.1).await;
    assert_eq!(cluster.ended(follower.0).await.code(), Some(0));
    // One that was down meanwhile.
    let left: Vec<usize> = (0..4).filter(|i| *i != follower.0).collect();
    let down = left.iter().copied().find(|i| *i != leader.0).unwrap();
    let id = status(cluster.clients[down])
        .await
        .header
        .unwrap()
        .member_id;
    cluster.kill(down);
    removed_by(&cluster, leader.0, id).await;
    cluster.boot(down);
    assert_eq!(cluster.ended(down).await.code(), Some(0));
    // The leader.
    let left: Vec<usize> = left.into_iter().filter(|i| *i != down).collect();
    let [leader, last] = leader_first(&cluster, &left).await[..] else {
        panic!("two are left")
    };
    removed_by(&cluster, leader.0, leader.1).await;
    assert_eq!(cluster.ended(leader.0).await.code(), Some(0));
    cluster.clients = vec![cluster.clients[last.0]];
    put(&cluster, "k", "w").await;
    assert_eq!(get(&cluster, "k").await, Some("w".to_string()));
}

#[tokio::test]
async fn whoever_asks_once_while_nobody_leads_is_answered_when_somebody_does() {
    // An election that takes longer than the shortest timeout, as each does.
    let mut cluster = Cluster::start_with(3, &["--election-ms", "1000", "--heartbeat-ms", "100"]);
    put(&cluster, "before", "v").await;
    let leader = leads(&cluster, 0).await;
    let others: Vec<SocketAddr> = (0..3)
        .filter(|i| *i != leader)
        .map(|i| cluster.clients[i])
        .collect();
    cluster.kill(leader);
    // What is on the wire when a leader dies may be done or not: ask when its connections are closed.
    TokioEnv::sleep(Duration::from_millis(100)).await;
    for node in others {
        let put = PutRequest {
            key: format!("by/{node}").into(),
            value: "v".into(),
            ..Default::default()
        };
        let answer = KvClient::new(support::channel(node))
            .put(Request::new(put))
            .await;
        assert!(answer.is_ok(), "{answer:?}");
    }
}

/// The node that leads a Raft group.
async fn leads(cluster: &Cluster, group: u64) -> usize {
    let mut id = 0;
    while id == 0 {
        let ask = |channel| async move {
            AdminClient::new(channel)
                .describe_raft(request(DescribeRaftRequest {
                    group,
                    ..Default::default()
                }))
                .await
        };
        id = persist(&cluster.clients, ask).await.into_inner().leader;
    }
    for (i, addr) in cluster.clients.iter().enumerate() {
        if status(*addr).await.header.unwrap().member_id == id {
            return i;
        }
    }
    panic!("{id:x} is no member");
}

#[tokio::test]
async fn a_shard_moves_under_load_while_the_leader_that_has_it_dies_and_loses_nothing() {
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
                persist(&clients, |channel| {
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
    // However fast this machine is, there is traffic before, between and after the moves.
    let traffic = || async {
        let enough = acknowledged.load(Ordering::Relaxed) + 25;
        while acknowledged.load(Ordering::Relaxed) < enough {
            TokioEnv::sleep(Duration::from_millis(5)).await;
        }
    };
    let clients = cluster.clients.clone();
    let shards = || async {
        persist(&clients, |channel| async move {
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
        let leader = leads(&cluster, from).await;
        let (slot, group) = (slot as u64, from % 3 + 1);
        let begin = |channel| async move {
            AdminClient::new(channel)
                .move_shard(request(MoveShardRequest { slot, group }))
                .await
        };
        persist(&clients, begin).await;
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
    let said = ctl.unwrap();
    assert!(
        said.status.success(),
        "{}",
        String::from_utf8_lossy(&said.stderr)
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
    let found = persist(&clients, |channel| async move {
        KvClient::new(channel).range(request(range())).await
    })
    .await;
    assert_eq!(
        found.into_inner().count,
        acknowledged.load(Ordering::Relaxed) as i64,
        "what was acknowledged is there"
    );
    assert_eq!(
        shards().await.into_inner().shards[slot].epoch,
        5,
        "it moved four times"
    );
}

/// How soon a lease expires is tested in virtual time, in the etcd pack's `leases.rs`. No load can break the lower bound checked here.
#[tokio::test]
async fn a_lease_expires_by_itself_and_never_early() {
    let cluster = Cluster::start(1);
    support::ready(&cluster.clients).await;
    let channel = support::channel(cluster.clients[0]);
    // The grants are staggered, so that they fall at different points of the server's expiry interval.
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
async fn whoever_lists_the_members_is_told_where_the_one_that_answers_is() {
    let cluster = Cluster::start_with(3, &[]);
    let first = async |addr: &SocketAddr| {
        // At once, and without a leader.
        let list = persist(&[*addr], |channel| async {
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
async fn leases_are_listed_in_the_order_of_their_ends() {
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
