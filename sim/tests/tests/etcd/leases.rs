//! Tests that a lease never expires early, even if the leader changes. It may expire late.

use crate::support::{as_client, on_cluster};
use squall_cluster::pb::{
    etcdserverpb::{
        LeaseGrantRequest, LeaseKeepAliveRequest, LeaseLeasesRequest, LeaseTimeToLiveRequest,
        PutRequest, RangeRequest, kv_client::KvClient, lease_client::LeaseClient,
    },
    v3electionpb::{CampaignRequest, election_client::ElectionClient},
};
use squall_env::Env;
use squall_history::NodeId;
use squall_machine::{SimEnv, SimNet};
use squall_rpc::{Channel, ChannelOptions};
use std::{net::SocketAddr, time::Duration};
use tokio::sync::mpsc;
use tonic::{Request, Status};

/// The key-value and lease gRPC clients for a single node.
#[derive(Clone)]
struct NodeClient {
    kv: KvClient<Channel<SimEnv>>,
    lease: LeaseClient<Channel<SimEnv>>,
}

impl NodeClient {
    fn new(addr: SocketAddr) -> NodeClient {
        let options = ChannelOptions {
            default_deadline: None,
            ..Default::default()
        };
        let channel = Channel::<SimEnv>::new(SimNet::current(), addr, options);
        NodeClient {
            kv: KvClient::new(channel.clone()),
            lease: LeaseClient::new(channel),
        }
    }

    async fn grant(&mut self, ttl: i64) -> i64 {
        let granted = self
            .lease
            .lease_grant(with_timeout(LeaseGrantRequest { ttl, id: 0 }))
            .await
            .unwrap()
            .into_inner();
        assert_eq!(granted.ttl, ttl);
        granted.id
    }

    async fn put(&mut self, key: &'static str, lease: i64) {
        let put = PutRequest {
            key: key.into(),
            value: "v".into(),
            lease,
            ..Default::default()
        };
        self.kv.put(with_timeout(put)).await.unwrap();
    }

    async fn has(&mut self, key: &'static str) -> Result<bool, Status> {
        Ok(self
            .kv
            .range(with_timeout(RangeRequest {
                key: key.into(),
                ..Default::default()
            }))
            .await?
            .into_inner()
            .count
            == 1)
    }

    async fn renew(&mut self, id: i64) -> Result<i64, Status> {
        let one = futures_util::stream::iter([LeaseKeepAliveRequest { id }]);
        let mut responses = self
            .lease
            .lease_keep_alive(with_timeout(one))
            .await?
            .into_inner();
        Ok(responses
            .message()
            .await?
            .expect("the stream has a response")
            .ttl)
    }

    async fn time_to_live(&mut self, id: i64) -> i64 {
        self.lease
            .lease_time_to_live(with_timeout(LeaseTimeToLiveRequest { id, keys: false }))
            .await
            .unwrap()
            .into_inner()
            .ttl
    }
}

fn with_timeout<T>(message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.set_timeout(Duration::from_secs(1));
    request
}

fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

#[test]
fn lease_and_its_key_expire_after_renewals_stop() {
    for seed in 0..5 {
        on_cluster(seed, true, move |cluster| async move {
            let leader = cluster.log.leader().unwrap();
            as_client(&cluster, move |addrs| async move {
                let mut client = NodeClient::new(addrs[leader as usize - 1]);
                let id = client.grant(1).await;
                client.put("k", id).await;
                // Send many renewals on one stream.
                let (sender, requests) = mpsc::channel(1);
                let requests = futures_util::stream::unfold(requests, |mut requests| async {
                    Some((requests.recv().await?, requests))
                });
                let mut responses = client
                    .lease
                    .lease_keep_alive(Request::new(requests))
                    .await
                    .unwrap()
                    .into_inner();
                let mut renewed = SimEnv::now();
                for _ in 0..10 {
                    SimEnv::sleep(ms(300)).await;
                    renewed = SimEnv::now();
                    sender.send(LeaseKeepAliveRequest { id }).await.unwrap();
                    assert_eq!(responses.message().await.unwrap().unwrap().ttl, 1);
                    assert!(client.has("k").await.unwrap());
                }
                assert_eq!(
                    client.time_to_live(id).await,
                    0,
                    "less than a second is left"
                );
                while client.has("k").await.unwrap() {
                    SimEnv::sleep(ms(20)).await;
                }
                let lifetime = SimEnv::now().since(renewed);
                assert!(
                    lifetime >= ms(1000) && lifetime < ms(1700),
                    "seed {seed}: {lifetime:?} between the last renewal and expiry"
                );
                assert_eq!(
                    (
                        client.renew(id).await.unwrap(),
                        client.time_to_live(id).await
                    ),
                    (0, -1)
                );
            })
            .await;
        });
    }
}

#[test]
fn leader_lists_leases_in_expiry_order() {
    on_cluster(1, true, move |cluster| async move {
        let leader = cluster.log.leader().unwrap();
        as_client(&cluster, move |addrs| async move {
            let mut client = NodeClient::new(addrs[leader as usize - 1]);
            let (late, soon, between) = (
                client.grant(30).await,
                client.grant(10).await,
                client.grant(20).await,
            );
            let list = |mut client: NodeClient| async move {
                let leases = client
                    .lease
                    .lease_leases(with_timeout(LeaseLeasesRequest {}))
                    .await
                    .unwrap()
                    .into_inner()
                    .leases;
                leases
                    .into_iter()
                    .map(|lease| lease.id)
                    .collect::<Vec<i64>>()
            };
            assert_eq!(list(client.clone()).await, [soon, between, late]);
            SimEnv::sleep(ms(9000)).await;
            assert_eq!(client.renew(soon).await.unwrap(), 10);
            SimEnv::sleep(ms(4000)).await;
            assert_eq!(
                list(client.clone()).await,
                [soon, between, late],
                "6 s, 7 s and 17 s are left"
            );
            assert_eq!(client.renew(soon).await.unwrap(), 10);
            assert_eq!(list(client.clone()).await, [between, soon, late]);
        })
        .await;
    });
}

#[test]
fn waiting_in_an_election_does_not_renew_the_lease() {
    for seed in 0..3 {
        on_cluster(seed, true, move |cluster| async move {
            let leader = cluster.log.leader().unwrap();
            as_client(&cluster, move |addrs| async move {
                let addr = addrs[leader as usize - 1];
                let mut client = NodeClient::new(addr);
                let options = ChannelOptions {
                    default_deadline: None,
                    ..Default::default()
                };
                let elections =
                    ElectionClient::new(Channel::<SimEnv>::new(SimNet::current(), addr, options));
                let campaign = |lease| {
                    let mut elections = elections.clone();
                    let mut request = Request::new(CampaignRequest {
                        name: "e".into(),
                        lease,
                        value: "v".into(),
                    });
                    request.set_timeout(Duration::from_secs(20));
                    async move { elections.campaign(request).await }
                };
                let first = client.grant(60).await;
                campaign(first).await.unwrap();
                let (idle, renewed) = (client.grant(1).await, client.grant(1).await);
                let start = SimEnv::now();
                let waiting = campaign(idle);
                let renewing = async {
                    for _ in 0..10 {
                        SimEnv::sleep(ms(300)).await;
                        assert_eq!(client.renew(renewed).await.unwrap(), 1);
                    }
                };
                let (result, ()) = futures_util::future::join(waiting, renewing).await;
                assert_eq!(result.unwrap_err().message(), "mutex: session is expired");
                assert!(SimEnv::now().since(start) < ms(3500), "seed {seed}");
                assert_eq!(
                    (
                        client.time_to_live(idle).await,
                        client.time_to_live(renewed).await >= 0
                    ),
                    (-1, true)
                );
            })
            .await;
        });
    }
}

#[test]
fn new_leader_restarts_the_lease_ttl() {
    for seed in 0..5 {
        on_cluster(seed, true, move |cluster| async move {
            let leader = cluster.log.leader().unwrap();
            let id = as_client(&cluster, move |addrs| async move {
                let mut client = NodeClient::new(addrs[leader as usize - 1]);
                let id = client.grant(2).await;
                client.put("k", id).await;
                SimEnv::sleep(ms(1500)).await;
                id
            })
            .await;
            cluster
                .machine
                .end_process(cluster.machine.node(NodeId(leader as u32)), true);
            as_client(&cluster, move |addrs| async move {
                let killed = SimEnv::now();
                let mut clients: Vec<NodeClient> = addrs.into_iter().map(NodeClient::new).collect();
                let mut at = 0;
                // Wait until a new leader is elected.
                while clients[at].has("k").await.is_err() {
                    at = (at + 1) % clients.len();
                    SimEnv::sleep(ms(20)).await;
                }
                let client = &mut clients[at];
                while client.has("k").await.unwrap() {
                    SimEnv::sleep(ms(20)).await;
                }
                // The new leader restarted the TTL after the old leader died.
                let lifetime = SimEnv::now().since(killed);
                assert!(
                    lifetime >= ms(2000) && lifetime < ms(6000),
                    "seed {seed}: {lifetime:?} between the old leader's death and expiry"
                );
                assert_eq!(client.time_to_live(id).await, -1);
            })
            .await;
        });
    }
}

#[test]
fn isolated_leader_does_not_renew_leases() {
    for seed in 0..5 {
        on_cluster(seed, true, move |cluster| async move {
            let leader = cluster.log.leader().unwrap();
            let id = as_client(&cluster, move |addrs| async move {
                NodeClient::new(addrs[leader as usize - 1]).grant(1).await
            })
            .await;
            cluster.isolate(leader, true);
            as_client(&cluster, move |addrs| async move {
                let mut client = NodeClient::new(addrs[leader as usize - 1]);
                for _ in 0..5 {
                    let response = client.renew(id).await;
                    assert!(
                        response.is_err(),
                        "seed {seed}: a leader without a quorum renewed the lease: {response:?}"
                    );
                }
            })
            .await;
        });
    }
}
