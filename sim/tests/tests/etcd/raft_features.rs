//! Tests the Raft features that openraft leaves to the application: pre-vote, leader transfer and
//! sending snapshots to lagging nodes.

use crate::support::on_cluster;
use squall_history::NodeId;
use squall_machine::{SimEnv, SimNet};
use std::time::Duration;

#[test]
fn leader_transfer_is_immediate_and_rejects_invalid_requests() {
    for seed in 0..5 {
        on_cluster(seed, true, move |cluster| async move {
            let leader = cluster.log.leader().unwrap();
            let to = leader % 3 + 1;
            let transfer = async |from: u64, to: u64| {
                let (tx, rx) = tokio::sync::oneshot::channel();
                cluster.transfers[&from].send((to, tx)).unwrap();
                rx.await.unwrap()
            };
            assert!(
                transfer(leader, leader).await.is_err()
                    && transfer(leader, 9).await.is_err()
                    && transfer(to, leader).await.is_err()
            );
            let start = cluster.machine.now();
            assert_eq!(transfer(leader, to).await, Ok(true), "seed {seed}");
            let took = cluster.machine.now().since(start);
            assert_eq!(cluster.log.leader(), Some(to));
            assert!(
                took < Duration::from_millis(250),
                "the transfer must not wait for an election timeout, but took {took:?}"
            );
        });
    }
}

#[test]
fn pre_vote_stops_an_isolated_node_from_campaigning() {
    for (pre_vote, expect) in [(true, 0..1), (false, 3..100)] {
        on_cluster(7, pre_vote, move |cluster| async move {
            let victim = cluster.log.leader().unwrap() % 3 + 1;
            let campaigns = || {
                cluster
                    .log
                    .count(|node, event| node == victim && event.starts_with("campaign"))
            };
            let before = campaigns();
            cluster.isolate(victim, true);
            cluster.sleep(8000).await;
            let times = campaigns() - before;
            assert!(
                expect.contains(&times),
                "pre_vote {pre_vote}: the isolated node campaigned {times} times"
            );
            let (elections, leader) = (
                cluster.log.count(|_, event| event.starts_with("lead")),
                cluster.log.leader(),
            );
            cluster.isolate(victim, false);
            cluster.sleep(5000).await;
            if pre_vote {
                let after = (
                    cluster.log.count(|_, event| event.starts_with("lead")),
                    cluster.log.leader(),
                );
                assert_eq!(
                    after,
                    (elections, leader),
                    "the rejoining node must not cause an election"
                );
            }
        });
    }
}

#[test]
fn node_behind_the_compacted_log_installs_a_snapshot() {
    use squall_cluster::pb::etcdserverpb::{PutRequest, kv_client::KvClient};
    on_cluster(9, true, |mut cluster| async move {
        let leader = cluster.log.leader().unwrap();
        let victim = leader % 3 + 1;
        cluster
            .machine
            .end_process(cluster.machine.node(NodeId(victim as u32)), true);
        let addr = cluster
            .machine
            .addr(cluster.machine.node(NodeId(leader as u32)), 80);
        let (tx, rx) = tokio::sync::oneshot::channel();
        cluster
            .machine
            .boot(cluster.machine.client_host(1), |_| async move {
                let channel =
                    squall_rpc::Channel::<SimEnv>::new(SimNet::current(), addr, Default::default());
                let mut kv = KvClient::new(channel);
                for i in 0..100 {
                    kv.put(PutRequest {
                        key: format!("k{i}").into(),
                        value: vec![7; 100].into(),
                        ..Default::default()
                    })
                    .await
                    .unwrap();
                }
                let _ = tx.send(());
                std::future::pending().await
            });
        rx.await.unwrap();
        cluster.boot(victim);
        cluster.sleep(5000).await;
        assert_eq!(
            cluster
                .log
                .count(|node, event| node == victim && event.starts_with("install")),
            1
        );
    });
}
