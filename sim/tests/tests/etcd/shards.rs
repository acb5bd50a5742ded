//! Data over several Raft groups on the same nodes.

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

/// Asks each node for each of these keys, and looks into the log of each group.
async fn all_are_there(addrs: Vec<SocketAddr>, keys: u32) {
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
            let mut told = admin
                .describe_raft(DescribeRaftRequest {
                    group,
                    ..Default::default()
                })
                .await
                .unwrap()
                .into_inner();
            // The members share the groups out, so a leader may be new.
            for _ in 0..40 {
                if told.leader != 0 && told.commit_index.is_some() {
                    break;
                }
                SimEnv::sleep(Duration::from_millis(50)).await;
                told = admin
                    .describe_raft(DescribeRaftRequest {
                        group,
                        ..Default::default()
                    })
                    .await
                    .unwrap()
                    .into_inner();
            }
            assert!(
                told.leader != 0 && told.commit_index.is_some(),
                "group {group}: {told:?}"
            );
            logs.insert(told.last_log_index);
        }
        assert!(logs.len() > 1, "each group has a log of its own");
        let refused = admin
            .describe_raft(DescribeRaftRequest {
                group: SHARDS + 1,
                ..Default::default()
            })
            .await
            .unwrap_err();
        assert!(
            refused.message().ends_with("this member has groups 0 to 3"),
            "{refused}"
        );
    }
}

#[test]
fn each_group_has_its_keys_on_every_node_and_after_a_power_loss() {
    const KEYS: u32 = 40;
    for seed in 0..3 {
        on_shards(seed, true, SHARDS, |mut cluster| async move {
            as_client(&cluster, |addrs| async move {
                for i in 0..KEYS {
                    let mut kv = KvClient::new(channel(addrs[i as usize % 3]));
                    // Two keys of one slot, at one revision.
                    kv.txn(txn(vec![
                        put(&format!("{i}/a"), "one"),
                        put(&format!("{i}/b"), "two"),
                    ]))
                    .await
                    .unwrap();
                }
                all_are_there(addrs, KEYS).await;
            })
            .await;
            for id in 1..=3 {
                cluster
                    .machine
                    .end_process(cluster.machine.node(NodeId(id)), true);
            }
            (1..=3).for_each(|id| cluster.boot(id));
            cluster.sleep(3000).await;
            as_client(&cluster, |addrs| all_are_there(addrs, KEYS)).await;
        });
    }
}

#[test]
fn what_reaches_over_several_slots_is_refused_and_says_which_keys() {
    on_shards(1, true, SHARDS, |cluster| async move {
        as_client(&cluster, |addrs| async move {
            let mut kv = KvClient::new(channel(addrs[0]));
            let refused = kv
                .txn(txn(vec![put("a/1", ""), put("b/1", "")]))
                .await
                .unwrap_err();
            assert!(
                refused.code() == Code::FailedPrecondition
                    && refused.message().contains(r#""a/1" and "b/1""#),
                "{refused}"
            );
            let all = RangeRequest {
                key: "a".into(),
                range_end: "\0".into(),
                ..Default::default()
            };
            let refused = kv.range(all).await.unwrap_err();
            assert!(
                refused.code() == Code::FailedPrecondition
                    && refused.message().contains(r#"all from "a" on"#),
                "{refused}"
            );
        })
        .await;
    });
}

#[test]
fn what_is_about_revisions_says_of_which_group() {
    let ask = async |addr: SocketAddr, group: Option<u64>| {
        let mut request = tonic::Request::new(HashKvRequest::default());
        group.map(|group| request.metadata_mut().insert("squall-group", group.into()));
        let told = MaintenanceClient::new(channel(addr)).hash_kv(request).await;
        told.map(|told| told.into_inner().header.unwrap().revision)
            .map_err(|refused| refused.message().to_string())
    };
    on_shards(4, true, SHARDS, move |cluster| async move {
        as_client(&cluster, move |addrs| async move {
            KvClient::new(channel(addrs[0]))
                .put(put("a/1", ""))
                .await
                .unwrap();
            let mut revisions = Vec::new();
            for group in 1..=SHARDS {
                revisions.push(ask(addrs[0], Some(group)).await.unwrap());
            }
            revisions.sort_unstable();
            assert_eq!(revisions, [1, 1, 2], "one has the key");
            for group in [None, Some(SHARDS + 1)] {
                assert!(
                    ask(addrs[0], group)
                        .await
                        .unwrap_err()
                        .contains("say which, from 1 to 3")
                );
            }
        })
        .await;
    });
    on_shards(4, true, 1, move |cluster| async move {
        as_client(&cluster, move |addrs| async move {
            assert_eq!(ask(addrs[0], None).await, Ok(1));
            assert!(
                ask(addrs[0], Some(2))
                    .await
                    .unwrap_err()
                    .contains("there is one Raft group")
            );
        })
        .await;
    });
}

async fn is_there(addr: SocketAddr, key: &str) -> bool {
    let asked = RangeRequest {
        key: key.to_string().into(),
        ..Default::default()
    };
    KvClient::new(channel(addr))
        .range(asked)
        .await
        .unwrap()
        .into_inner()
        .count
        == 1
}

#[test]
fn a_lease_takes_its_keys_with_it_from_every_group() {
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
                    let told = lease
                        .lease_time_to_live(LeaseTimeToLiveRequest { id, keys: true })
                        .await
                        .unwrap()
                        .into_inner();
                    assert_eq!(told.keys, KEYS);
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
                            !is_there(addrs[2], key).await,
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
            let (ask, mut asked) = tokio::sync::mpsc::unbounded_channel();
            let asked = futures_util::stream::poll_fn(move |cx| asked.poll_recv(cx));
            let mut told = WatchClient::new(channel(addrs[0]))
                .watch(asked)
                .await
                .unwrap()
                .into_inner();
            let ask = |union| {
                ask.send(WatchRequest {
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
                ask(RequestUnion::CreateRequest(create));
            };
            let mut next = async || -> WatchResponse { told.message().await.unwrap().unwrap() };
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
            let refused = next().await;
            assert!(
                refused.canceled && refused.cancel_reason.contains("keys of several"),
                "{refused:?}"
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
                let news = next().await;
                assert_eq!(
                    (
                        news.watch_id,
                        news.events.len(),
                        news.header.unwrap().revision
                    ),
                    (*id, 1, header.revision)
                );
            }
            let first = *ids.first().unwrap();
            ask(RequestUnion::CancelRequest(WatchCancelRequest {
                watch_id: first,
            }));
            let gone = next().await;
            assert!(
                gone.canceled && gone.watch_id == first && ids.remove(&first),
                "{gone:?}"
            );
            ask(RequestUnion::ProgressRequest(WatchProgressRequest {}));
            let mut told = BTreeSet::new();
            for _ in &ids {
                let how_far = next().await;
                assert!(how_far.events.is_empty(), "{how_far:?}");
                told.insert(how_far.watch_id);
            }
            assert_eq!(told, ids);
        })
        .await;
    });
}

#[test]
fn sessions_and_locks_reach_over_groups() {
    on_shards(3, true, SHARDS, |cluster| async move {
        as_client(&cluster, |addrs| async move {
            let session = SessionClient::new(channel(addrs[0]))
                .open(OpenRequest {})
                .await
                .unwrap()
                .into_inner()
                .session;
            for (sequence, key) in (1..).zip(["a/1", "b/1", "c/1", "d/1"]) {
                let mut answers = BTreeSet::new();
                for addr in &addrs {
                    let mut again = tonic::Request::new(put(key, "v"));
                    let (name, value) = session_header(session, sequence, 1);
                    again.metadata_mut().insert(name, value);
                    answers.insert(
                        KvClient::new(channel(*addr))
                            .put(again)
                            .await
                            .unwrap()
                            .into_inner()
                            .header
                            .unwrap()
                            .revision,
                    );
                }
                assert_eq!(
                    answers.len(),
                    1,
                    "{key} was put once, and answered alike: {answers:?}"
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
                let waits =
                    SimEnv::spawn(
                        async move { other.lock(lock()).await.unwrap().into_inner().key },
                    );
                SimEnv::sleep(Duration::from_millis(300)).await;
                let (mut kv, range) = (
                    KvClient::new(channel(addrs[2])),
                    (format!("{name}/"), format!("{name}0")),
                );
                let line = RangeRequest {
                    key: range.0.into(),
                    range_end: range.1.into(),
                    ..Default::default()
                };
                assert_eq!(
                    kv.range(line).await.unwrap().into_inner().count,
                    2,
                    "both are in line"
                );
                LockClient::new(channel(addrs[2]))
                    .unlock(UnlockRequest {
                        key: held.key.clone(),
                    })
                    .await
                    .unwrap();
                assert_ne!(waits.await.unwrap(), held.key);
            }
        })
        .await;
    });
}
