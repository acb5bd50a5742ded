//! Tests how a watch starts. On any member, a watch without a start revision must not report writes
//! that were acknowledged before it was created.

use crate::support::{as_client, on_cluster};
use futures_util::{StreamExt as _, stream};
use squall_cluster::pb::etcdserverpb::{
    PutRequest, WatchCreateRequest, WatchRequest, WatchResponse, kv_client::KvClient,
    watch_client::WatchClient, watch_request::RequestUnion,
};
use squall_env::{Env as _, timeout};
use squall_machine::{SimEnv, SimNet};
use squall_rpc::Channel;
use std::{net::SocketAddr, time::Duration};
use tonic::Streaming;

fn channel(addr: SocketAddr) -> Channel<SimEnv> {
    Channel::new(SimNet::current(), addr, Default::default())
}

async fn put(addr: SocketAddr) -> i64 {
    let put = PutRequest {
        key: "k".into(),
        value: "v".into(),
        ..Default::default()
    };
    KvClient::new(channel(addr))
        .put(put)
        .await
        .unwrap()
        .into_inner()
        .header
        .unwrap()
        .revision
}

/// Starts a watch without a start revision. Returns its stream and the revision in the `created`
/// response.
async fn watch(addr: SocketAddr) -> (Streaming<WatchResponse>, i64) {
    let create = WatchCreateRequest {
        key: "k".into(),
        ..Default::default()
    };
    let requests = stream::iter([WatchRequest {
        request_union: Some(RequestUnion::CreateRequest(create)),
    }])
    .chain(stream::pending());
    let mut responses = WatchClient::new(channel(addr))
        .watch(requests)
        .await
        .unwrap()
        .into_inner();
    let created = responses.message().await.unwrap().unwrap();
    assert!(created.created && !created.canceled);
    (responses, created.header.unwrap().revision)
}

#[test]
fn new_watch_skips_writes_that_were_already_acknowledged() {
    for seed in 0..5 {
        on_cluster(seed, true, move |cluster| async move {
            let leader = cluster.log.leader().unwrap() as usize - 1;
            as_client(&cluster, move |addrs| async move {
                for _ in 0..5 {
                    for member in 0..3 {
                        let written = put(addrs[leader]).await;
                        let (mut responses, start) = watch(addrs[member]).await;
                        assert!(
                            start >= written,
                            "seed {seed}: the watch starts at revision {start}, but {written} was \
                             already acknowledged"
                        );
                        let next = put(addrs[leader]).await;
                        let first = responses.message().await.unwrap().unwrap().events.remove(0);
                        assert_eq!(first.kv.unwrap().mod_revision, next);
                    }
                }
            })
            .await;
        });
    }
}

#[test]
fn isolated_follower_accepts_watches() {
    on_cluster(3, true, |cluster| async move {
        let leader = cluster.log.leader().unwrap();
        let isolated = leader % 3 + 1;
        cluster.isolate(isolated, true);
        as_client(&cluster, move |addrs| async move {
            let start = SimEnv::now();
            let (mut responses, _) = watch(addrs[isolated as usize - 1]).await;
            let took = SimEnv::now().since(start);
            assert!(took < Duration::from_millis(150), "{took:?}");
            assert!(
                timeout::<SimEnv, _>(Duration::from_secs(1), responses.message())
                    .await
                    .is_err(),
                "expected no event, because nothing was written"
            );
        })
        .await;
    });
}

#[test]
fn leader_without_quorum_accepts_watches_immediately() {
    on_cluster(3, true, |cluster| async move {
        let leader = cluster.log.leader().unwrap();
        as_client(&cluster, move |addrs| put(addrs[leader as usize - 1])).await;
        cluster.isolate(leader, true);
        as_client(&cluster, move |addrs| async move {
            SimEnv::sleep(Duration::from_secs(3)).await;
            let start = SimEnv::now();
            watch(addrs[leader as usize - 1]).await;
            let took = SimEnv::now().since(start);
            assert!(
                took < Duration::from_millis(75),
                "took {took:?}: the node must not wait for unreachable peers"
            );
        })
        .await;
    });
}
