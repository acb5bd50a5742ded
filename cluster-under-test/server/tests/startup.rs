//! Tests that a node which cannot start reports the cause and the fix.

use crate::support::{self, Cluster, free_ports};
use std::process::Command;

/// Runs a node that must fail to start, and returns its stderr.
fn failed_start(args: &[&str]) -> String {
    let out = Command::new(env!("CARGO_BIN_EXE_squall-node"))
        .args(args)
        .output()
        .unwrap();
    let stderr = String::from_utf8_lossy(&out.stderr).into_owned();
    assert!(!out.status.success(), "{args:?} started: {stderr}");
    assert!(!stderr.contains("panicked"), "{stderr}");
    stderr
}

fn assert_contains(stderr: &str, words: &[&str]) {
    assert!(
        words.iter().all(|word| stderr.contains(word)),
        "expected all of {words:?} in: {stderr}"
    );
}

#[test]
fn invalid_flags_give_clear_errors() {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path().join("data");
    let data = data.to_str().unwrap();
    let ports = free_ports(2);
    let (client, peer) = (
        format!("http://{}", ports[0]),
        format!("http://{}", ports[1]),
    );
    let base = [
        "--listen-client",
        &client,
        "--listen-peer",
        &peer,
        "--data-dir",
        data,
    ];
    let with = |more: &[&str]| failed_start(&[&base[..], more].concat());
    assert_contains(
        &with(&[
            "--name",
            "n9",
            "--initial-cluster",
            "n1=http://127.0.0.1:1,n2=http://127.0.0.1:2",
        ]),
        &["n9", "n1, n2"],
    );
    assert_contains(
        &with(&["--name", "n1", "--initial-cluster", "n1"]),
        &["initial-cluster", "NAME=URL"],
    );
    assert_contains(
        &with(&["--name", "n1", "--initial-cluster", "n1=http://example"]),
        &["not a valid URL", "http://ADDRESS:PORT"],
    );
    // etcd also rejects other schemes, and peers could not dial such a URL.
    assert_contains(
        &with(&[
            "--name",
            "n1",
            "--initial-cluster",
            "n1=ftp://127.0.0.1:2380",
        ]),
        &["initial-cluster", "http://ADDRESS:PORT"],
    );
    assert_contains(&with(&["--election-ms", "10"]), &["election-ms"]);
    assert_contains(
        &with(&["--cert", "/nowhere.pem", "--key", "/nowhere.key"]),
        &["/nowhere.pem"],
    );
    assert_contains(
        &with(&[
            "--name",
            "n1",
            "--initial-cluster",
            &format!("n1={peer}"),
            "--initial-cluster-state",
            "existing",
        ]),
        &["initial-cluster"],
    );
    let secure = format!("https://{}", ports[0]);
    assert_contains(
        &failed_start(&[
            "--listen-client",
            &secure,
            "--listen-peer",
            &peer,
            "--data-dir",
            data,
        ]),
        &["--cert", "TLS"],
    );
}

#[tokio::test]
async fn rejects_used_port_and_locked_foreign_or_corrupt_data_dir() {
    let mut cluster = Cluster::start(1);
    support::retry(&cluster.clients, |channel| async move {
        let put = squall_cluster::pb::etcdserverpb::PutRequest {
            key: "k".into(),
            value: "v".into(),
            ..Default::default()
        };
        squall_cluster::pb::etcdserverpb::kv_client::KvClient::new(channel)
            .put(put)
            .await
    })
    .await;
    let data = cluster.data_dir(0);
    let ports = free_ports(2);
    let free = [
        format!("http://{}", ports[0]),
        format!("http://{}", ports[1]),
    ];
    let other = cluster.dir.path().join("other");
    let one = format!("n1=http://{}", cluster.peers[0]);
    let taken = format!("http://{}", cluster.clients[0]);
    // The data directory is locked by the running node.
    let flags = [
        "--name",
        "n1",
        "--initial-cluster",
        &one,
        "--listen-client",
        &free[0],
        "--listen-peer",
        &free[1],
    ];
    assert_contains(
        &failed_start(&[&flags[..], &["--data-dir", data.to_str().unwrap()]].concat()),
        &["another process"],
    );
    // The client port is in use.
    let flags = [
        "--name",
        "n1",
        "--initial-cluster",
        &one,
        "--listen-client",
        &taken,
        "--listen-peer",
        &free[1],
    ];
    assert_contains(
        &failed_start(&[&flags[..], &["--data-dir", other.to_str().unwrap()]].concat()),
        &["cannot listen on", &cluster.clients[0].to_string()],
    );
    cluster.kill(0);
    // The data directory belongs to another cluster and member.
    let flags = [
        "--name",
        "n1",
        "--listen-client",
        &free[0],
        "--listen-peer",
        &free[1],
        "--data-dir",
        data.to_str().unwrap(),
    ];
    assert_contains(
        &failed_start(
            &[
                &flags[..],
                &["--initial-cluster", &format!("n1={}", free[1])],
            ]
            .concat(),
        ),
        &["cluster", "--data-dir"],
    );
    // The log is corrupt.
    let mut segments: Vec<_> = std::fs::read_dir(data.join("wal"))
        .unwrap()
        .map(|e| e.unwrap().path())
        .collect();
    segments.sort();
    let mut bytes = std::fs::read(&segments[0]).unwrap();
    // Flip a bit near the start, because most of the file is preallocated and empty.
    bytes[100] ^= 0x40;
    std::fs::write(&segments[0], &bytes).unwrap();
    let flags = [
        "--name",
        "n1",
        "--initial-cluster",
        &one,
        "--listen-client",
        &free[0],
        "--listen-peer",
        &free[1],
    ];
    assert_contains(
        &failed_start(&[&flags[..], &["--data-dir", data.to_str().unwrap()]].concat()),
        &["wal"],
    );
}
