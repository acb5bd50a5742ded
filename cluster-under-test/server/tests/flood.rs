//! Floods a node with idle connections and slow, malformed or oversized requests. Normal clients
//! must still be served, and memory must stay bounded.

use crate::support::{Cluster, channel, ready, resident_mb};
use rustix::process::{Pid, Resource, Rlimit, getrlimit, prlimit, setrlimit};
use squall_cluster::pb::etcdserverpb::{PutRequest, kv_client::KvClient};
use squall_env::{Env, real::TokioEnv, timeout};
use squall_rpc::Channel;
use std::{
    future::Future,
    io,
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
    sync::Mutex,
};

/// The size in bytes of the pieces in which oversized requests are sent.
const KEY_BYTES: usize = 16 << 10;

/// The timeout of a normal request. It is shorter than the 30 s after which the server drops slow
/// clients, so a request that is stuck behind them fails the test.
const HANG_TIMEOUT: Duration = Duration::from_secs(25);

/// Returns the node's memory limit in MB with `idle` idle connections. The limit is the sum of 50
/// MB for the node itself, 22 KB per connection, 64 MB for buffering large requests, another 64 MB
/// while those buffers grow, and 100 MB that the allocator retains.
fn megabytes_max(idle: usize) -> u64 {
    50 + 22 * idle as u64 / 1000 + 2 * 64 + 100
}

/// Raises this process's limit on open files. The server inherits the limit, and uses at most half
/// of it for connections.
fn allow_connections(count: usize) {
    let files = getrlimit(Resource::Nofile);
    let needed = 2 * count as u64;
    assert!(
        files.maximum.is_none_or(|maximum| maximum >= needed),
        "this test needs `ulimit -Hn` of at least {needed}; it is {files:?}"
    );
    setrlimit(
        Resource::Nofile,
        Rlimit {
            current: files.maximum,
            ..files
        },
    )
    .unwrap();
}

fn post(body: &str, length: usize) -> Vec<u8> {
    format!("POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nContent-Length: {length}\r\n\r\n{body}")
        .into_bytes()
}

/// Sends a request and returns the HTTP status code. Reads only the start of the response.
async fn send_request(stream: &mut TcpStream, request: &[u8]) -> io::Result<String> {
    stream.write_all(request).await?;
    let mut read = [0; 2048];
    let length = stream.read(&mut read).await?;
    let text = String::from_utf8_lossy(&read[..length]);
    Ok(text.split(' ').nth(1).unwrap_or_default().to_string())
}

/// Counts of the responses that the misbehaving clients received.
#[derive(Default)]
struct Rejections {
    too_large: AtomicU64,
    malformed: AtomicU64,
    /// The number of malformed requests that got an HTTP status other than 400.
    unexpected: AtomicU64,
}

impl Rejections {
    fn has_both_rejections(&self) -> bool {
        self.too_large.load(Relaxed) > 0 && self.malformed.load(Relaxed) > 0
    }
}

/// Runs a misbehaving client, which reconnects whenever the server drops it. `number` selects the
/// behaviour.
async fn bad_client(addr: SocketAddr, number: usize, rejections: Arc<Rejections>) {
    const CHUNKED_HEAD: &str = "POST /v3/kv/put HTTP/1.1\r\nHost: x\r\n\
                                Transfer-Encoding: chunked\r\n\r\n8\r\n{\"key\":\"\r\n";
    const MALFORMED_BODIES: [&str; 6] = [
        "{]",
        "{\"key\":7}",
        "[[[[[[[[",
        "{\"key\":\"%\"}",
        "\"",
        "{\"lease\":1e999}",
    ];
    let key = "A".repeat(KEY_BYTES);
    loop {
        let Ok(mut stream) = TcpStream::connect(addr).await else {
            continue;
        };
        let _: io::Result<()> = async {
            match number % 10 {
                // Sends nothing.
                0 | 1 => drop(stream.read(&mut [0]).await),
                // Sends headers one byte at a time.
                2..=4 => {
                    stream.write_all(b"GET /health HTTP/1.1\r\nX: ").await?;
                    loop {
                        stream.write_all(b"x").await?;
                        TokioEnv::sleep(Duration::from_millis(100)).await;
                    }
                }
                // Sends an endless header.
                5 => {
                    stream.write_all(b"GET /health HTTP/1.1\r\nX: ").await?;
                    while stream.write_all(key.as_bytes()).await.is_ok() {}
                    rejections.too_large.fetch_add(1, Relaxed);
                }
                // Sends 3 MiB of a JSON body and never finishes it.
                6 => {
                    stream.write_all(&post("{\"key\":\"", 4 << 20)).await?;
                    for _ in 0..(3 << 20) / KEY_BYTES {
                        stream.write_all(key.as_bytes()).await?;
                    }
                    drop(stream.read(&mut [0]).await);
                }
                // Sends an oversized body, with or without declaring its length.
                7 => {
                    let (head, chunk) = match number % 20 {
                        7 => (post("{\"key\":\"", 64 << 20), key.clone()),
                        _ => (CHUNKED_HEAD.into(), format!("{:x}\r\n{key}\r\n", key.len())),
                    };
                    stream.write_all(&head).await?;
                    while stream.write_all(chunk.as_bytes()).await.is_ok() {}
                    rejections.too_large.fetch_add(1, Relaxed);
                }
                // Repeatedly sends malformed JSON.
                _ => {
                    for body in MALFORMED_BODIES.iter().cycle() {
                        let request = post(body, body.len());
                        match send_request(&mut stream, &request).await?.as_str() {
                            "400" => rejections.malformed.fetch_add(1, Relaxed),
                            // The server evicted this connection.
                            "" => break,
                            _ => rejections.unexpected.fetch_add(1, Relaxed),
                        };
                        TokioEnv::sleep(Duration::from_millis(20)).await;
                    }
                }
            }
            Ok(())
        }
        .await;
        // Pause before reconnecting, so that the test does not starve the server of CPU time.
        TokioEnv::sleep(Duration::from_secs(1)).await;
    }
}

/// Runs a well-behaved client, and asserts that each of its requests succeeds. Sends at least
/// `requests` requests, and continues until the server has rejected both a malformed and an
/// oversized request from the misbehaving clients.
async fn normal_client<F>(
    name: &str,
    requests: usize,
    rejections: &Rejections,
    mut send: impl FnMut() -> F,
) where
    F: Future<Output = Result<(), String>>,
{
    let mut served = 0;
    while served < requests || !rejections.has_both_rejections() {
        assert!(
            served < requests + 5000,
            "{name}: the bad requests are not rejected"
        );
        let response = timeout::<TokioEnv, _>(HANG_TIMEOUT, send()).await;
        let response = response.unwrap_or_else(|_| panic!("{name}: request {served} hangs"));
        response.unwrap_or_else(|error| panic!("{name}: request {served} failed: {error}"));
        served += 1;
        TokioEnv::sleep(Duration::from_millis(20)).await;
    }
}

async fn put_as_json(stream: &mut TcpStream) -> Result<(), String> {
    let body = r#"{"key":"Zm9v","value":"YmFy"}"#;
    let status = send_request(stream, &post(body, body.len()))
        .await
        .map_err(|e| e.to_string())?;
    if status == "200" {
        Ok(())
    } else {
        Err(format!("status {status:?}"))
    }
}

async fn put(channel: &Channel<TokioEnv>) -> Result<(), String> {
    let put = PutRequest {
        key: "foo".into(),
        value: "bar".into(),
        ..Default::default()
    };
    KvClient::new(channel.clone())
        .put(put)
        .await
        .map(drop)
        .map_err(|status| status.to_string())
}

/// Returns the peak resident memory of a process, in MB.
fn peak_mb(pid: u32) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    let line = status
        .lines()
        .find(|line| line.starts_with("VmHWM:"))
        .unwrap();
    line.split_whitespace()
        .nth(1)
        .unwrap()
        .parse::<u64>()
        .unwrap()
        >> 10
}

#[tokio::test(flavor = "multi_thread")]
async fn normal_clients_are_served_during_flood() {
    flood(400, 30).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
async fn full_normal_clients_are_served_during_flood() {
    flood(10_000, 50).await;
}

/// Opens `idle` idle connections and starts `idle / 10` misbehaving clients. Meanwhile, four
/// well-behaved clients send at least `requests` requests each.
async fn flood(idle: usize, requests: usize) {
    allow_connections(idle);
    let cluster = Cluster::start(1);
    let (addr, pid) = (cluster.clients[0], cluster.pid(0));
    ready(&[addr]).await;
    let at_rest = resident_mb(pid);
    let mut connections = Vec::with_capacity(idle);
    for _ in 0..idle {
        let mut stream = TcpStream::connect(addr).await.unwrap();
        assert_eq!(
            send_request(&mut stream, b"GET /nothing HTTP/1.1\r\nHost: x\r\n\r\n")
                .await
                .unwrap(),
            "404"
        );
        connections.push(stream);
    }
    println!(
        "{idle} connections idle: {} MB, {at_rest} MB without them",
        resident_mb(pid)
    );
    let rejections = Arc::new(Rejections::default());
    // The bad clients get their own runtime, so that they do not delay the normal clients in this
    // process.
    let bad_clients = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()
        .unwrap();
    (0..idle / 10).for_each(|i| drop(bad_clients.spawn(bad_client(addr, i, rejections.clone()))));
    let (json_connection, grpc_channel) = (
        Mutex::new(TcpStream::connect(addr).await.unwrap()),
        channel(addr),
    );
    // The server closes connections that are idle for 30 s, so count them once the flood is under
    // way, not at its end.
    let open_files = async {
        while !rejections.has_both_rejections() {
            TokioEnv::sleep(Duration::from_millis(20)).await;
        }
        std::fs::read_dir(format!("/proc/{pid}/fd"))
            .unwrap()
            .count()
    };
    let (open, ..) = tokio::join!(
        open_files,
        normal_client("JSON, one connection", requests, &rejections, || async {
            put_as_json(&mut *json_connection.lock().await).await
        }),
        normal_client("JSON, a connection each", requests, &rejections, || async {
            put_as_json(&mut TcpStream::connect(addr).await.unwrap()).await
        }),
        normal_client("gRPC, one connection", requests, &rejections, || put(
            &grpc_channel
        )),
        normal_client("gRPC, a connection each", requests, &rejections, || async {
            put(&channel(addr)).await
        }),
    );
    let peak = peak_mb(pid);
    let [too_large, malformed, unexpected] = [
        &rejections.too_large,
        &rejections.malformed,
        &rejections.unexpected,
    ]
    .map(|count| count.load(Relaxed));
    // Dropping a runtime inside another one panics, which would hide a failed assertion.
    bad_clients.shutdown_background();
    println!(
        "{open} files open; {too_large} rejected as too large, {malformed} as malformed; \
         peak memory {peak} MB"
    );
    assert!(
        too_large > 0 && malformed > 0 && unexpected == 0,
        "{too_large} too large, {malformed} malformed, {unexpected} unexpected"
    );
    assert!(
        open > idle * 9 / 10,
        "only {open} files were open during the flood"
    );
    assert!(peak < megabytes_max(idle), "{peak} MB");
    drop(connections);
}

#[tokio::test]
async fn a_node_survives_running_out_of_files() {
    out_of_files(Duration::ZERO).await;
}

/// Checks that a node keeps running when it runs out of file descriptors. `squall_rpc::serve` stops
/// if its listener keeps failing for 5 s, so a lack of descriptors must not count as a listener
/// failure.
#[tokio::test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
async fn full_a_node_survives_running_out_of_files() {
    out_of_files(Duration::from_secs(8)).await;
}

async fn out_of_files(duration: Duration) {
    let cluster = Cluster::start(1);
    ready(&cluster.clients).await;
    let pid = Pid::from_raw(cluster.pid(0) as i32);
    let before = prlimit(
        pid,
        Resource::Nofile,
        Rlimit {
            current: Some(64),
            ..getrlimit(Resource::Nofile)
        },
    )
    .unwrap();
    // Idle HTTP/2 connections are never evicted, so these use up all file descriptors.
    let mut silent = vec![];
    for _ in 0..200 {
        let mut stream = TcpStream::connect(cluster.clients[0]).await.unwrap();
        stream
            .write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
            .await
            .unwrap();
        silent.push(stream);
    }
    TokioEnv::sleep(duration).await;
    let result = timeout::<TokioEnv, _>(
        Duration::from_millis(500),
        put(&channel(cluster.clients[0])),
    )
    .await;
    assert!(
        !matches!(result, Ok(Ok(()))),
        "the put succeeded, so the node did not run out of files"
    );
    drop(silent);
    prlimit(pid, Resource::Nofile, before).unwrap();
    ready(&cluster.clients).await;
}

#[tokio::test]
async fn a_watch_ends_with_its_client() {
    const WATCHES: usize = 2000;
    let cluster = Cluster::start(1);
    let (addr, pid) = (cluster.clients[0], cluster.pid(0));
    ready(&[addr]).await;
    let body = r#"{"create_request":{"key":"Zm9v"}}"#;
    let request = format!(
        "POST /v3/watch HTTP/1.1\r\nHost: x\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    );
    let mut before = 0;
    for i in 0..WATCHES {
        assert_eq!(
            send_request(
                &mut TcpStream::connect(addr).await.unwrap(),
                request.as_bytes()
            )
            .await
            .unwrap(),
            "200"
        );
        // Take the baseline after a warm-up, because later watches reuse the memory of the first
        // ones.
        if i == WATCHES / 10 {
            before = resident_mb(pid);
        }
    }
    let after = resident_mb(pid);
    println!("resident: {before} MB, {after} MB after {WATCHES} abandoned watches");
    assert!(after < before + 20, "{before} MB before, {after} MB after");
}
