//! Where a watch begins: what was acknowledged before does not come from now on, whichever member is asked.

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

/// A watch from now on, and the revision that it was told to begin at.
async fn watch(addr: SocketAddr) -> (Streaming<WatchResponse>, i64) {
    let create = WatchCreateRequest {
        key: "k".into(),
        ..Default::default()
    };
    let asked = stream::iter([WatchRequest {
        request_union: Some(RequestUnion::CreateRequest(create)),
    }])
    .chain(stream::pending());
    let mut told = WatchClient::new(channel(addr))
        .watch(asked)
        .await
        .unwrap()
        .into_inner();
    let created = told.message().await.unwrap().unwrap();
    assert!(created.created && !created.canceled);
    (told, created.header.unwrap().revision)
}

#[test]
fn a_new_watch_is_not_told_of_what_was_acknowledged_before() {
    for seed in 0..5 {
        on_cluster(seed, true, move |cluster| async move {
            let leader = cluster.log.leader().unwrap() as usize - 1;
            as_client(&cluster, move |addrs| async move {
                for _ in 0..5 {
                    for member in 0..3 {
                        let written = put(addrs[leader]).await;
                        let (mut told, began) = watch(addrs[member]).await;
                        assert!(
                            began >= written,
                            "seed {seed}: it begins at {began}, and {written} was acknowledged"
                        );
                        let next = put(addrs[leader]).await;
                        let first = told.message().await.unwrap().unwrap().events.remove(0);
                        assert_eq!(first.kv.unwrap().mod_revision, next);
                    }
                }
            })
            .await;
        });
    }
}

#[test]
fn a_member_that_is_cut_off_takes_watches_too() {
    on_cluster(3, true, |cluster| async move {
        let leader = cluster.log.leader().unwrap();
        let lonely = leader % 3 + 1;
        cluster.isolate(lonely, true);
        as_client(&cluster, move |addrs| async move {
            let began = SimEnv::now();
            let (mut told, _) = watch(addrs[lonely as usize - 1]).await;
            let took = SimEnv::now().since(began);
            assert!(took < Duration::from_millis(150), "{took:?}");
            assert!(
                timeout::<SimEnv, _>(Duration::from_secs(1), told.message())
                    .await
                    .is_err(),
                "nobody wrote"
            );
        })
        .await;
    });
}

#[test]
fn a_leader_that_has_lost_its_quorum_takes_watches_without_asking() {
    on_cluster(3, true, |cluster| async move {
        let leader = cluster.log.leader().unwrap();
        as_client(&cluster, move |addrs| put(addrs[leader as usize - 1])).await;
        cluster.isolate(leader, true);
        as_client(&cluster, move |addrs| async move {
            SimEnv::sleep(Duration::from_secs(3)).await;
            let began = SimEnv::now();
            watch(addrs[leader as usize - 1]).await;
            let took = SimEnv::now().since(began);
            assert!(
                took < Duration::from_millis(75),
                "{took:?}: as long as a question that nobody answers"
            );
        })
        .await;
    });
}
