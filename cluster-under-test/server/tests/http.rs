//! Tests of the HTTP/1.1 server: the JSON gateway compared with etcd's, health probes and metrics.

use crate::support::{Cluster, Process, free_ports, program};
use hyper::client::conn::http2;
use hyper_util::rt::{TokioExecutor, TokioIo};
use serde_json::Value;
use std::{
    io::{Read, Write},
    net::{SocketAddr, TcpStream},
    process::{Command, Stdio},
    time::Duration,
};

/// Sends an HTTP request, and returns the response's status and body. A watch response never ends,
/// so it is read until no data has arrived for a second.
fn send_raw(addr: SocketAddr, request: &str) -> (u16, String) {
    let mut stream = TcpStream::connect(addr).unwrap();
    stream
        .set_read_timeout(Some(Duration::from_secs(60)))
        .unwrap();
    stream.write_all(request.as_bytes()).unwrap();
    let mut read = vec![0];
    stream
        .read_exact(&mut read)
        .unwrap_or_else(|e| panic!("no response to {request}: {e}"));
    if request.starts_with("POST /v3/watch ") {
        stream
            .set_read_timeout(Some(Duration::from_secs(1)))
            .unwrap();
    }
    let _ = stream.read_to_end(&mut read);
    let text = String::from_utf8_lossy(&read).into_owned();
    // Status 0 means that the response had no complete headers.
    let Some((head, body)) = text.split_once("\r\n\r\n") else {
        return (0, text);
    };
    (
        head.split(' ').nth(1).unwrap().parse().unwrap(),
        body.to_string(),
    )
}

fn send(addr: SocketAddr, method: &str, path: &str, body: &str) -> (u16, String) {
    send_raw(
        addr,
        &format!(
            "{method} {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\
             Content-Length: {}\r\n\r\n{body}",
            body.len()
        ),
    )
}

/// Parses the JSON values in a body, and removes the fields that depend on the server or on timing.
fn values(body: &str) -> Vec<Value> {
    fn strip(value: &mut Value) {
        match value {
            Value::Object(fields) => {
                for own in [
                    "cluster_id",
                    "member_id",
                    "raft_term",
                    "ID",
                    "leader",
                    "lease",
                ] {
                    fields.remove(own);
                }
                // Drop lock keys, which are long because they end with a lease id.
                fields.retain(|name, value| {
                    name != "key" || value.as_str().is_none_or(|key| key.len() < 20)
                });
                fields.values_mut().for_each(strip);
            }
            Value::Array(all) => all.iter_mut().for_each(strip),
            _ => {}
        }
    }
    // Skip the size lines of chunked encoding.
    let lines = body.lines().filter(|line| line.starts_with('{'));
    let read = lines.flat_map(|line| {
        serde_json::Deserializer::from_str(line)
            .into_iter::<Value>()
            .map_while(Result::ok)
    });
    let mut values: Vec<Value> = read.map(|mut value| (strip(&mut value), value).1).collect();
    // Responses are ordered only within each watch, so group them by watch id.
    values.sort_by_key(|value| value["result"]["watch_id"].as_str().map(str::to_string));
    values
}

#[test]
fn normalizing_keeps_order_within_a_watch() {
    let [opened, event, other] = [
        r#"{"result":{"created":true}}"#,
        r#"{"result":{"events":[]}}"#,
        r#"{"result":{"created":true,"watch_id":"1"}}"#,
    ];
    let normalized = |all: [&str; 3]| values(&all.join("\n"));
    assert_eq!(
        normalized([opened, event, other]),
        normalized([opened, other, event])
    );
    assert_ne!(
        normalized([opened, event, other]),
        normalized([event, opened, other])
    );
}

#[allow(
    clippy::disallowed_methods,
    reason = "waits for a real process to start"
)]
fn ready(addr: SocketAddr) {
    for _ in 0..1200 {
        if TcpStream::connect(addr).is_ok() && send(addr, "GET", "/health", "").0 == 200 {
            return;
        }
        std::thread::sleep(Duration::from_millis(50));
    }
    panic!("{addr} is not healthy");
}

/// The method, path and body of each request that is sent to both servers, in order.
const REQUESTS: &[(&str, &str, &str)] = &[
    ("GET", "/health", ""),
    ("GET", "/health?serializable=true", ""),
    ("POST", "/v3/kv/put", r#"{"key":"Zm9v","value":"YmFy"}"#),
    (
        "POST",
        "/v3/kv/put",
        r#"{"key":"Zm9v","value":"YmF6","prev_kv":true}"#,
    ),
    (
        "POST",
        "/v3/kv/put",
        r#"{"key":"Zm9v","value":"YmF6","prevKv":true}"#,
    ),
    ("POST", "/v3/kv/range", r#"{"key":"Zm9v"}"#),
    ("POST", "/v3beta/kv/range", r#"{"key":"Zm9v"}"#),
    ("POST", "/v3/kv/range", r#"{"key":"Zm9v","revision":"2"}"#),
    (
        "POST",
        "/v3/kv/range",
        r#"{"key":"Zm9v","revision":2,"count_only":true}"#,
    ),
    (
        "POST",
        "/v3/kv/range",
        r#"{"key":"AA==","range_end":"AA==","sort_order":"DESCEND",
            "sortTarget":"MOD","limit":"1"}"#,
    ),
    (
        "POST",
        "/v3/kv/range",
        r#"{"key":"AA==","range_end":"AA==","sort_order":2,"sort_target":3}"#,
    ),
    (
        "POST",
        "/v3/kv/range",
        r#"{"key":"Zm9v","unknown field":[1]}"#,
    ),
    ("POST", "/v3/kv/range", "{}"),
    ("POST", "/v3/kv/range", ""),
    ("GET", "/v3/kv/range", ""),
    ("POST", "/v3/kv/nothing", "{}"),
    ("GET", "/nothing", ""),
    ("PUT", "/health", ""),
    (
        "POST",
        "/v3/kv/txn",
        r#"{"compare":[{"key":"Zm9v","result":"EQUAL","target":"VALUE","value":"YmF6"}],
            "success":[{"requestRange":{"key":"Zm9v"}},
                       {"request_put":{"key":"YQ==","value":"YQ=="}}],
            "failure":[{"request_delete_range":{"key":"Zm9v"}}]}"#,
    ),
    (
        "POST",
        "/v3/kv/deleterange",
        r#"{"key":"YQ==","prev_kv":true}"#,
    ),
    ("POST", "/v3/kv/compaction", r#"{"revision":"99"}"#),
    ("POST", "/v3/kv/compaction", r#"{"revision":"3"}"#),
    ("POST", "/v3/kv/range", r#"{"key":"Zm9v","revision":"2"}"#),
    ("POST", "/v3/lease/grant", r#"{"TTL":20}"#),
    ("POST", "/v3/lease/grant", r#"{"TTL":"20","ID":"7"}"#),
    ("POST", "/v3/lease/timetolive", r#"{"ID":"7","keys":true}"#),
    ("POST", "/v3/kv/lease/timetolive", r#"{"ID":"8"}"#),
    ("POST", "/v3/lease/keepalive", r#"{"ID":"7"}"#),
    ("POST", "/v3/lease/keepalive", r#"{"ID":"8"}"#),
    ("POST", "/v3/lease/revoke", r#"{"ID":"7"}"#),
    ("POST", "/v3/lease/revoke", r#"{"ID":"7"}"#),
    (
        "POST",
        "/v3/watch",
        r#"{"create_request":{"key":"Zm9v","start_revision":"4"}}"#,
    ),
    (
        "POST",
        "/v3/watch",
        concat!(
            r#"{"create_request":{"key":"Zm9v","start_revision":"4"}} "#,
            r#"{"create_request":{"key":"YQ=="}}"#
        ),
    ),
    (
        "POST",
        "/v3/watch",
        r#"{"create_request":{"key":"Zm9v","start_revision":"1"}}"#,
    ),
    ("POST", "/v3/election/leader", r#"{"name":"eA=="}"#),
    ("POST", "/v3/election/proclaim", "{}"),
    ("POST", "/v3/lock/lock", r#"{"name":"bG9jaw=="}"#),
];

#[test]
#[ignore = "needs etcd 3.4; set SQUALL_ETCD_34"]
fn fixed_requests_match_etcd() {
    let etcd = program("etcd", "SQUALL_ETCD_34");
    let (dir, ports) = (tempfile::tempdir().unwrap(), free_ports(2));
    let [client, peer] = [ports[0], ports[1]].map(|addr| format!("http://{addr}"));
    let theirs = Command::new(etcd)
        .args([
            "--name",
            "e",
            "--listen-client-urls",
            &client,
            "--advertise-client-urls",
            &client,
            "--listen-peer-urls",
            &peer,
        ])
        .args([
            "--initial-advertise-peer-urls",
            &peer,
            "--initial-cluster",
            &format!("e={peer}"),
            "--data-dir",
        ])
        .arg(dir.path().join("e"))
        .stderr(Stdio::null())
        .spawn();
    let (_theirs, ours) = (Process(theirs.unwrap()), Cluster::start(1));
    ready(ports[0]);
    ready(ours.clients[0]);
    let mut differ = vec![];
    for (method, path, body) in REQUESTS {
        let [(ours, actual), (theirs, expected)] =
            [ours.clients[0], ports[0]].map(|addr| send(addr, method, path, body));
        if (ours, values(&actual)) != (theirs, values(&expected)) {
            differ.push(format!(
                "{method} {path} {body}\n  ours {ours} {actual}\n  etcd {theirs} {expected}"
            ));
        }
    }
    assert!(differ.is_empty(), "{}", differ.join("\n"));
    for broken in [
        r#"{"key":"Zm9"#,
        r#"{"key":"%"}"#,
        r#"{"limit":"x"}"#,
        "[]",
        "{]",
    ] {
        let [ours, theirs] =
            [ours.clients[0], ports[0]].map(|addr| send(addr, "POST", "/v3/kv/range", broken).0);
        assert_eq!((ours, theirs), (400, 400), "{broken}");
    }
}

#[test]
fn serves_health_probes_and_metrics() {
    let mut cluster = Cluster::start(3);
    cluster.clients.iter().for_each(|addr| ready(*addr));
    let metrics = |addr| {
        let (status, text) = send(addr, "GET", "/metrics", "");
        assert_eq!(status, 200);
        text
    };
    let value = |text: &str, name: &str| -> f64 {
        let line = text
            .lines()
            .find(|line| line.starts_with(&format!("{name} ")))
            .unwrap_or_else(|| panic!("no {name} in {text}"));
        line.rsplit_once(' ').unwrap().1.parse().unwrap()
    };
    let all: Vec<String> = cluster.clients.iter().map(|addr| metrics(*addr)).collect();
    assert_eq!(
        all.iter()
            .map(|text| value(text, "etcd_server_is_leader"))
            .sum::<f64>(),
        1.0,
        "expected exactly one leader"
    );
    assert!(
        all.iter()
            .all(|text| value(text, "etcd_server_has_leader") == 1.0)
    );
    let before = value(&all[0], "etcd_server_proposals_applied_total");
    assert_eq!(
        send(
            cluster.clients[0],
            "POST",
            "/v3/kv/put",
            r#"{"key":"YQ==","value":"YQ=="}"#
        )
        .0,
        200
    );
    let after = metrics(cluster.clients[0]);
    assert!(
        value(&after, "etcd_server_proposals_applied_total") > before
            && value(&after, "process_resident_memory_bytes") > 1e6
    );
    assert!(value(&after, "etcd_disk_wal_fsync_duration_seconds_count") > 0.0);
    let puts = r#"{grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"}"#;
    assert_eq!(
        value(&after, &format!("grpc_server_started_total{puts}")),
        1.0
    );
    assert_eq!(
        value(
            &after,
            &format!(
                "grpc_server_handled_total{}",
                puts.replace('{', "{grpc_code=\"OK\",")
            )
        ),
        1.0
    );
    assert_eq!(
        send(
            cluster.clients[0],
            "POST",
            "/v3/kv/put",
            r#"{"value":"YQ=="}"#
        )
        .0,
        400
    );
    let rejected = format!(
        "grpc_server_handled_total{}",
        puts.replace('{', "{grpc_code=\"InvalidArgument\",")
    );
    assert_eq!(value(&metrics(cluster.clients[0]), &rejected), 1.0);
    // The internal calls of probes are not counted.
    assert!(after.contains(concat!(
        r#"started_total{grpc_method="Status",grpc_service="etcdserverpb.Maintenance","#,
        r#"grpc_type="unary"} 0"#
    )));
    assert_eq!(
        send(cluster.clients[0], "GET", "/readyz", ""),
        (200, "ok\n".to_string())
    );
    // Without a quorum, the node is live but not ready.
    cluster.kill(1);
    cluster.kill(2);
    let status_of = |path: &str| {
        let mut stream = TcpStream::connect(cluster.clients[0]).unwrap();
        stream
            .write_all(
                format!("GET {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n").as_bytes(),
            )
            .unwrap();
        let mut text = String::new();
        stream.read_to_string(&mut text).unwrap();
        text.split(' ').nth(1).unwrap().to_string()
    };
    assert_eq!(
        ["/livez", "/health?serializable=true", "/readyz", "/health"].map(status_of),
        ["200", "200", "503", "503"]
    );
}

#[tokio::test]
async fn http2_health_probe_gets_415() {
    let cluster = Cluster::start(1);
    ready(cluster.clients[0]);
    // Without TLS, HTTP/2 serves only gRPC, as in etcd.
    let stream = tokio::net::TcpStream::connect(cluster.clients[0])
        .await
        .unwrap();
    let (mut sender, connection) = http2::handshake(TokioExecutor::new(), TokioIo::new(stream))
        .await
        .unwrap();
    let request = http::Request::get(format!("http://{}/health", cluster.clients[0]))
        .body(String::new())
        .unwrap();
    let response = tokio::select! {
        response = sender.send_request(request) => response.unwrap(),
        ended = connection => panic!("{ended:?}"),
    };
    assert_eq!(response.status(), 415);
}
