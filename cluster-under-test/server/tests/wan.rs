//! Tests three nodes with default flags, whose peer traffic passes through relays that delay it.

use crate::support::{Cluster, channel, free_ports, retry};
use squall_cluster::pb::etcdserverpb::{
    LeaseGrantRequest, PutRequest, RangeRequest, kv_client::KvClient, lease_client::LeaseClient,
};
use squall_env::{Env, real::TokioEnv};
use std::{net::SocketAddr, time::Duration};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{
        TcpListener, TcpStream,
        tcp::{OwnedReadHalf, OwnedWriteHalf},
    },
    sync::mpsc,
};

/// Copies bytes from `from` to `to`, writing each chunk `delay` after it was read.
async fn copy_delayed(mut from: OwnedReadHalf, mut to: OwnedWriteHalf, delay: Duration) {
    let (sender, mut chunks) = mpsc::unbounded_channel();
    let read = async move {
        let mut buffer = [0; 16 << 10];
        while let Ok(length @ 1..) = from.read(&mut buffer).await {
            _ = sender.send((TokioEnv::now() + delay, buffer[..length].to_vec()));
        }
    };
    let write = async move {
        while let Some((due, chunk)) = chunks.recv().await {
            TokioEnv::sleep_until(due).await;
            if to.write_all(&chunk).await.is_err() {
                break;
            }
        }
    };
    tokio::join!(read, write);
}

async fn relay(listener: TcpListener, target: SocketAddr, delay: Duration) {
    while let Ok((client, _)) = listener.accept().await {
        let Ok(server) = TcpStream::connect(target).await else {
            continue;
        };
        [&client, &server]
            .iter()
            .for_each(|stream| stream.set_nodelay(true).unwrap());
        let ((from_client, to_client), (from_server, to_server)) =
            (client.into_split(), server.into_split());
        TokioEnv::spawn(copy_delayed(from_client, to_server, delay));
        TokioEnv::spawn(copy_delayed(from_server, to_client, delay));
    }
}

async fn an_idle_cluster_writes_and_expires_leases(one_way: Duration) {
    let relays = free_ports(3);
    let cluster = Cluster::start_behind(relays.clone());
    for (addr, target) in relays.into_iter().zip(cluster.peers.clone()) {
        TokioEnv::spawn(relay(
            TcpListener::bind(addr).await.unwrap(),
            target,
            one_way,
        ));
    }
    let put = |key: &'static str, lease| {
        retry(&cluster.clients, move |channel| async move {
            KvClient::new(channel)
                .put(PutRequest {
                    key: key.into(),
                    lease,
                    ..Default::default()
                })
                .await
        })
    };
    put("before", 0).await;
    TokioEnv::sleep(Duration::from_secs(4)).await;
    put("after", 0).await;

    // The expiry is a write too, and it follows another idle period.
    let grant = |channel| async {
        LeaseClient::new(channel)
            .lease_grant(LeaseGrantRequest { ttl: 5, id: 0 })
            .await
    };
    put(
        "leased",
        retry(&cluster.clients, grant).await.into_inner().id,
    )
    .await;
    let mut kv = KvClient::new(channel(cluster.clients[0]));
    for _ in 0..120 {
        TokioEnv::sleep(Duration::from_millis(500)).await;
        let response = kv
            .range(RangeRequest {
                key: "leased".into(),
                ..Default::default()
            })
            .await;
        if response.is_ok_and(|response| response.get_ref().kvs.is_empty()) {
            return;
        }
    }
    panic!("a lease of 5 s did not expire within a minute");
}

#[tokio::test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
async fn full_an_idle_cluster_takes_writes_at_50_ms_one_way() {
    an_idle_cluster_writes_and_expires_leases(Duration::from_millis(50)).await;
}

#[tokio::test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
async fn full_an_idle_cluster_takes_writes_at_150_ms_one_way() {
    an_idle_cluster_writes_and_expires_leases(Duration::from_millis(150)).await;
}
