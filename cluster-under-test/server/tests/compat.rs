//! Tests that the data directories, flags and JSON keys of released commits keep working. The
//! fixtures are in `.ci/fixtures`.

use crate::support::{Process, channel, free_ports, ready};
use base64::{Engine as _, prelude::BASE64_STANDARD};
use serde_json::{Value, json};
use squall_cluster::pb::{
    admin::{DescribeRaftRequest, ShardsRequest, admin_client::AdminClient},
    etcdserverpb::{
        self as pb, cluster_client::ClusterClient, kv_client::KvClient, lease_client::LeaseClient,
    },
};
use std::{
    collections::BTreeSet,
    fs,
    io::{Read as _, Write as _},
    net::{SocketAddr, TcpStream},
    path::{Path, PathBuf},
    process::Command,
};
use tempfile::TempDir;

const NODE: &str = env!("CARGO_BIN_EXE_squall-node");
const CTL: &str = env!("CARGO_BIN_EXE_squall-ctl");
const RELEASES: [&str; 6] = [
    "1657bdb", "6ceb66f", "eedefd9c", "3c40734a", "75e0ba9b", "d832eaf0",
];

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
    dir: TempDir,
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
            dir,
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

    /// Sends a request such as `POST /v3/kv/range {}` and returns the JSON response.
    fn http(&self, request: &str) -> Value {
        let (target, body) = request
            .find(" {")
            .map_or((request, ""), |at| request.split_at(at));
        let (mut stream, mut response) = (TcpStream::connect(self.addr).unwrap(), String::new());
        write!(
            stream,
            "{target} HTTP/1.0\r\nhost: {}\r\ncontent-length: {}\r\n\r\n{body}",
            self.addr,
            body.len()
        )
        .unwrap();
        stream.read_to_string(&mut response).unwrap();
        serde_json::from_str(response.split_once("\r\n\r\n").unwrap().1)
            .unwrap_or_else(|e| panic!("{request}: {e}: {response}"))
    }

    fn assert_json_keys(&self, release: &str) {
        let log = fs::read_to_string(self.dir.path().join("log")).unwrap();
        let mut log = log
            .lines()
            .map(|line| serde_json::from_str::<Value>(line).unwrap());
        let (mut step, mut value, mut checked) = ("", Value::Null, 0);
        let steps = fs::read_to_string(fixture(release, "node-json-keys.txt")).unwrap();
        for line in steps.lines().filter(|line| !line.starts_with('#')) {
            match line
                .strip_prefix("  ")
                .and_then(|line| line.split_once(' '))
            {
                None if line == "log" => {
                    (step, value) = (
                        line,
                        log.find(|entry| entry["fields"]["peers"].is_string())
                            .unwrap(),
                    )
                }
                None => (step, value) = (line, self.http(line)),
                Some((path, kind)) => {
                    assert_eq!(kind, "string");
                    let is_at = |index: usize| {
                        value
                            .pointer(&path.replace('.', "/").replace("[]", &format!("/{index}")))
                            .is_some_and(Value::is_string)
                    };
                    assert!(
                        (0..20).any(is_at),
                        "{release}: {step}: no string at {path} in {value}"
                    );
                    checked += 1;
                }
            }
        }
        assert!(checked >= 10, "{release}");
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
    node.assert_json_keys("1657bdb");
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
    node.assert_json_keys(release);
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

#[tokio::test]
async fn addresses_without_a_scheme_form_a_cluster() {
    let (dir, ports) = (tempfile::tempdir().unwrap(), free_ports(4));
    let (clients, peers) = ports.split_at(2);
    let start = |i: usize| {
        let node = Command::new(NODE)
            .args([
                "--name",
                &format!("n{i}"),
                "--initial-cluster",
                &format!("n0={},n1={}", peers[0], peers[1]),
            ])
            .args([
                "--listen-client",
                &clients[i].to_string(),
                "--listen-peer",
                &peers[i].to_string(),
            ])
            .args(["--heartbeat-ms", "50", "--election-ms", "500"])
            .current_dir(&dir)
            .stderr(fs::File::create(dir.path().join(format!("{i}.log"))).unwrap())
            .spawn();
        Process(node.unwrap())
    };
    let _nodes = [start(0), start(1)];
    ready(clients).await;
    let members = ClusterClient::new(channel(clients[0]))
        .member_list(pb::MemberListRequest::default())
        .await
        .unwrap()
        .into_inner()
        .members;
    assert_eq!(members.len(), 2);
    for peer in peers {
        assert!(
            members
                .iter()
                .any(|member| member.peer_ur_ls == [format!("http://{peer}")]),
            "{members:?}"
        );
    }
    assert!(
        members
            .iter()
            .flat_map(|member| &member.client_ur_ls)
            .all(|url| url.starts_with("http://")),
        "{members:?}"
    );
    let log = fs::read_to_string(dir.path().join("0.log")).unwrap();
    for flag in ["listen-client", "listen-peer", "initial-cluster"] {
        assert!(
            log.contains(&format!(
                "--{flag}: an address without a scheme is deprecated"
            )),
            "{log}"
        );
    }
    let hello = Command::new(CTL)
        .args(["--endpoints", &clients[1].to_string(), "hello", "Ada"])
        .output()
        .unwrap();
    assert!(
        hello.status.success() && String::from_utf8_lossy(&hello.stdout).contains("Ada"),
        "{hello:?}"
    );
}

#[test]
fn released_flags_are_accepted() {
    // `--help` stops the parser only after it has accepted every earlier flag and value.
    let parse = |line: &str| {
        let program = if line.starts_with("squall-node") {
            NODE
        } else {
            CTL
        };
        Command::new(program)
            .args(line.split(' ').skip(1))
            .arg("--help")
            .output()
            .unwrap()
    };
    let mut seen = BTreeSet::new();
    for release in RELEASES {
        let flags = fs::read_to_string(fixture(release, "flags.txt")).unwrap();
        let lines: Vec<&str> = flags
            .lines()
            .filter(|line| line.starts_with("squall-"))
            .collect();
        assert!(lines.len() >= 7, "{release}");
        for line in lines
            .into_iter()
            .filter(|line| seen.insert(line.to_string()))
        {
            let out = parse(line);
            assert!(
                out.status.success(),
                "{release}: {line}: {}",
                String::from_utf8_lossy(&out.stderr)
            );
        }
    }
    for wrong in ["squall-node --no-such-flag", "squall-ctl describe --log x"] {
        assert_eq!(parse(wrong).status.code(), Some(2), "{wrong}");
    }
}

#[test]
fn load_takes_bare_numbers_durations_and_sizes() {
    // Values are parsed before `--help` takes effect.
    let code = |flag: &str, value: &str| {
        Command::new(CTL)
            .args(["load", flag, value, "--help"])
            .output()
            .unwrap()
            .status
            .code()
    };
    for (flag, values, wrong) in [
        ("--seconds", ["5", "1.5s", "2 min"], "5MB"),
        ("--size", ["256", "4KiB", "1.5 MB"], "5s"),
    ] {
        assert_eq!(
            values.map(|value| code(flag, value)),
            [Some(0); 3],
            "{flag}"
        );
        assert_eq!(code(flag, wrong), Some(2), "{flag}");
    }
}
