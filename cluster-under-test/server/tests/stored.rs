//! Tests that the data directories of released commits are served. The fixtures are in
//! `.ci/fixtures`.

use crate::support::{Process, channel, free_ports, ready};
use base64::{Engine as _, prelude::BASE64_STANDARD};
use serde_json::{Value, json};
use squall_cluster::pb::{
    admin::{DescribeRaftRequest, ShardsRequest, admin_client::AdminClient},
    etcdserverpb::{self as pb, kv_client::KvClient, lease_client::LeaseClient},
};
use std::{
    fs,
    net::SocketAddr,
    path::{Path, PathBuf},
    process::Command,
};
use tempfile::TempDir;

const NODE: &str = env!("CARGO_BIN_EXE_squall-node");

fn fixture(release: &str, name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../../.ci/fixtures")
        .join(release)
        .join(name)
}

/// A single-member cluster on a copy of a released data directory.
struct Restored {
    _process: Process,
    addr: SocketAddr,
    _dir: TempDir,
    /// The keys that the release served from this directory.
    recorded: Value,
}

impl Restored {
    /// Starts a node on the fixture `name`. The member's ids derive from `founding_port`, its
    /// original peer port. The node listens on free ports, and has no peer to dial.
    async fn start(release: &str, name: &str, founding_port: u16, flags: &[&str]) -> Restored {
        let (dir, ports, keys) = (
            tempfile::tempdir().unwrap(),
            free_ports(2),
            format!("{name}.keys.json"),
        );
        let tar = Command::new("tar")
            .arg("xzf")
            .arg(fixture(release, "node-data.tar.gz"))
            .args([name, &keys])
            .current_dir(&dir)
            .status();
        assert!(tar.unwrap().success());
        let process = Command::new(NODE)
            .args([
                "--data-dir",
                name,
                "--initial-cluster",
                &format!("default=http://127.0.0.1:{founding_port}"),
            ])
            .args([
                "--listen-client",
                &format!("http://{}", ports[0]),
                "--listen-peer",
                &format!("http://{}", ports[1]),
            ])
            .args([
                "--heartbeat-ms",
                "20",
                "--election-ms",
                "100",
                "--log-format",
                "json",
            ])
            .args(flags)
            .current_dir(&dir)
            .stderr(fs::File::create(dir.path().join("log")).unwrap())
            .spawn();
        let process = Process(process.unwrap());
        ready(&ports[..1]).await;
        let recorded = serde_json::from_slice(&fs::read(dir.path().join(keys)).unwrap()).unwrap();
        Restored {
            _process: process,
            addr: ports[0],
            _dir: dir,
            recorded,
        }
    }

    async fn range(
        &self,
        from: &str,
        to: &str,
        revision: i64,
    ) -> Result<pb::RangeResponse, tonic::Status> {
        let request = pb::RangeRequest {
            key: from.to_string().into(),
            range_end: to.to_string().into(),
            revision,
            ..Default::default()
        };
        KvClient::new(channel(self.addr))
            .range(request)
            .await
            .map(tonic::Response::into_inner)
    }

    /// Asserts that these ranges together hold exactly the recorded keys, with their values,
    /// revisions and leases.
    async fn assert_keys(&self, ranges: &[(&str, &str)], count: usize) {
        let mut served = vec![];
        for (from, to) in ranges {
            for kv in self.range(from, to, 0).await.unwrap().kvs {
                let (key, value) = (
                    BASE64_STANDARD.encode(&kv.key),
                    BASE64_STANDARD.encode(&kv.value),
                );
                served.push(json!([
                    key,
                    value,
                    [kv.create_revision, kv.mod_revision, kv.version, kv.lease]
                ]));
            }
        }
        // etcdctl writes numbers and the JSON gateway strings; both omit zero.
        let number = |value: &Value| {
            value
                .as_str()
                .map_or(value.as_i64().unwrap_or(0), |text| text.parse().unwrap())
        };
        let row = |kv: &Value| {
            json!([
                kv["key"],
                kv["value"],
                (["create_revision", "mod_revision", "version", "lease"]
                    .map(|key| number(&kv[key])))
            ])
        };
        assert_eq!(
            served,
            self.recorded["kvs"]
                .as_array()
                .unwrap()
                .iter()
                .map(row)
                .collect::<Vec<_>>()
        );
        assert_eq!(served.len(), count);
    }

    async fn assert_lease(&self, id: i64, ttl: i64, key: &str) {
        let lease = LeaseClient::new(channel(self.addr))
            .lease_time_to_live(pb::LeaseTimeToLiveRequest { id, keys: true })
            .await
            .unwrap();
        assert_eq!(
            (lease.get_ref().granted_ttl, &lease.get_ref().keys[..]),
            (ttl, &[bytes::Bytes::from(key.to_string())][..])
        );
    }

    async fn snapshot_index(&self, group: u64) -> Option<u64> {
        let request = DescribeRaftRequest {
            group,
            first: 0,
            last: 0,
        };
        AdminClient::new(channel(self.addr))
            .describe_raft(request)
            .await
            .unwrap()
            .into_inner()
            .snapshot_index
    }

    /// Writes a key, optionally in a session, and returns the revision in the response.
    async fn put(&self, key: &'static str, session: Option<&str>) -> i64 {
        let mut request = tonic::Request::new(pb::PutRequest {
            key: key.into(),
            value: "new".into(),
            ..Default::default()
        });
        if let Some(session) = session {
            request
                .metadata_mut()
                .insert("squall-session", session.parse().unwrap());
        }
        KvClient::new(channel(self.addr))
            .put(request)
            .await
            .unwrap()
            .into_inner()
            .header
            .unwrap()
            .revision
    }
}

#[tokio::test]
async fn a_data_directory_of_1657bdb_is_served() {
    let node = Restored::start("1657bdb", "node-data", 43380, &[]).await;
    node.assert_keys(&[("\0", "\0")], 17).await;
    node.assert_lease(1_911_955_569_763_944_646, 100_000, "leased")
        .await;
    assert_eq!(node.snapshot_index(0).await, Some(0x27));
    assert_eq!(
        node.range("k1", "", 9).await.unwrap_err().code(),
        tonic::Code::OutOfRange,
        "revision 10 is the oldest"
    );
    let past = node.range("k1", "", 10).await.unwrap();
    assert_eq!(
        (past.kvs[0].version, json!(past.header.unwrap().member_id)),
        (1, node.recorded["header"]["member_id"].clone())
    );
    assert_eq!(node.put("later", None).await, 49);
}

#[tokio::test]
async fn a_data_directory_of_6ceb66f_is_served() {
    assert_sessions_and_leases_are_served("6ceb66f", 51851).await;
}

#[tokio::test]
async fn a_data_directory_of_eedefd9c_is_served() {
    assert_sessions_and_leases_are_served("eedefd9c", 51852).await;
}

#[tokio::test]
async fn a_data_directory_of_3c40734a_is_served() {
    assert_sessions_and_leases_are_served("3c40734a", 51853).await;
}

#[tokio::test]
async fn a_data_directory_of_75e0ba9b_is_served() {
    assert_sessions_and_leases_are_served("75e0ba9b", 51854).await;
}

#[tokio::test]
async fn a_data_directory_of_d832eaf0_is_served() {
    assert_sessions_and_leases_are_served("d832eaf0", 51855).await;
}

#[tokio::test]
async fn a_data_directory_of_0c36d01e_is_served() {
    assert_sessions_and_leases_are_served("0c36d01e", 51856).await;
}

async fn assert_sessions_and_leases_are_served(release: &str, founding_port: u16) {
    let node = Restored::start(release, "node-data", founding_port, &[]).await;
    // The first lease and the first request of session 1 are in the snapshot. The second of each is
    // in the log after it.
    assert_eq!(node.snapshot_index(0).await, Some(0x27));
    assert_eq!(
        (
            node.put("once", Some("1 1 1")).await,
            node.put("once", Some("1 2 1")).await
        ),
        (2, 35),
        "retries get the first response"
    );
    node.assert_keys(&[("\0", "\0")], 10).await;
    node.assert_lease(7, 3600, "leased").await;
    node.assert_lease(8, 7200, "leased-later").await;
    assert_eq!(node.range("k0", "", 12).await.unwrap().kvs[0].value, "v8");
    assert_eq!(
        node.range("k0", "", 9).await.unwrap_err().code(),
        tonic::Code::OutOfRange,
        "revision 10 is the oldest"
    );
    assert_eq!(node.put("once", Some("1 3 1")).await, 37);
}

#[tokio::test]
async fn a_sharded_data_directory_of_6ceb66f_is_served() {
    let node = Restored::start("6ceb66f", "node-data-shards", 48335, &["--shards", "2"]).await;
    node.assert_keys(
        &[("a/", "a0"), ("b/", "b0"), ("c/", "c0"), ("d/", "d0")],
        14,
    )
    .await;
    node.assert_lease(7, 3600, "a/leased").await;
    assert_eq!(
        (node.snapshot_index(1).await, node.snapshot_index(2).await),
        (Some(0x13), Some(0x13))
    );
    let shards = AdminClient::new(channel(node.addr))
        .shards(ShardsRequest {})
        .await
        .unwrap()
        .into_inner()
        .shards;
    let moved: Vec<(u64, u64)> = shards
        .iter()
        .filter(|shard| shard.epoch > 1)
        .map(|shard| (shard.slot, shard.group))
        .collect();
    assert_eq!(moved, [(25, 2)]);
    assert_eq!(node.put("a/later", None).await, 35);
}
