//! Tests of the values that the flags of `squall-node` and `squall-ctl` accept.

use crate::support::{Process, channel, free_ports, ready};
use squall_cluster::pb::etcdserverpb::{self as pb, cluster_client::ClusterClient};
use std::{fs, process::Command};

const NODE: &str = env!("CARGO_BIN_EXE_squall-node");
const CTL: &str = env!("CARGO_BIN_EXE_squall-ctl");

/// Returns the exit code of `program` after it has parsed `line`. `--help` stops the parser only
/// after it has accepted every earlier flag and value.
fn parse(program: &str, line: &str) -> Option<i32> {
    let output = Command::new(program)
        .args(line.split(' '))
        .arg("--help")
        .output();
    output.unwrap().status.code()
}

#[test]
fn the_node_accepts_the_flags_of_etcd() {
    let line = "--listen-client-urls x --advertise-client-urls x --listen-peer-urls x \
        --heartbeat-interval 1 --election-timeout 1 --snapshot-count 1";
    assert_eq!(parse(NODE, line), Some(0));
    assert_eq!(parse(NODE, "--no-such-flag"), Some(2));
}

#[test]
fn load_selects_its_requests_only_with_op() {
    assert_eq!(parse(CTL, "load --op puts"), Some(0));
    assert_eq!(parse(CTL, "load --what puts"), Some(2));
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
