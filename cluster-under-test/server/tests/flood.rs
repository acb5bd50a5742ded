//! Many idle connections and slow, malformed or oversized requests, all at once: normal clients are still served, and memory stays bounded.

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

/// Oversized requests are sent in pieces of this many bytes.
const KEY_BYTES: usize = 16 << 10;

/// Only guards against a hang. It is shorter than the 30 s after which the server drops slow clients, so a request that is stuck behind
/// them still fails the test.
const HANG: Duration = Duration::from_secs(25);

/// The memory limit in MB: 50 for the node, 22 KB for each connection, 64 for large requests, as much again while their buffers grow,
/// and 100 that the allocator retains.
fn megabytes_max(idle: usize) -> u64 {
    50 + 22 * idle as u64 / 1000 + 2 * 64 + 100
}

/// Raises this process's limit of open files. The server inherits it, and uses at most half for connections.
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

/// Sends a request, and answers its status. What is unread is lost.
async fn ask(stream: &mut TcpStream, request: &[u8]) -> io::Result<String> {
    stream.write_all(request).await?;
    let mut read = [0; 2048];
    let length = stream.read(&mut read).await?;
    let text = String::from_utf8_lossy(&read[..length]);
    Ok(text.split(' ').nth(1).unwrap_or_default().to_string())
}

/// What those who make trouble were told.
#[derive(Default)]
struct Told {
    too_much: AtomicU64,
    broken: AtomicU64,
    /// Something else than they deserve.
    wrong: AtomicU64,
}

impl Told {
    fn has_both_rejections(&self) -> bool {
        self.too_much.load(Relaxed) > 0 && self.broken.load(Relaxed) > 0
    }
}

/// One of those who make trouble, for as long as the server lets them. They begin again when it does not.
async fn makes_trouble(addr: SocketAddr, number: usize, told: Arc<Told>) {
    let key = "A".repeat(KEY_BYTES);
    loop {
        let Ok(mut stream) = TcpStream::connect(addr).await else {
            continue;
        };
        let _: io::Result<()> = async {
            match number % 10 {
                // Says nothing.
                0 | 1 => drop(stream.read(&mut [0]).await),
                // A head, a byte at a time.
                2..=4 => {
                    stream.write_all(b"GET /health HTTP/1.1\r\nX: ").await?;
                    loop {
                        stream.write_all(b"x").await?;
                        TokioEnv::sleep(Duration::from_millis(100)).await;
                    }
                }
                // A head that never ends.
                5 => {
                    stream.write_all(b"GET /health HTTP/1.1\r\nX: ").await?;
                    while stream.write_all(key.as_bytes()).await.is_ok() {}
                    told.too_much.fetch_add(1, Relaxed);
                }
                // JSON that never ends.
                6 => {
                    stream.write_all(&post("{\"key\":\"", 4 << 20)).await?;
                    for _ in 0..(3 << 20) / KEY_BYTES {
                        stream.write_all(key.as_bytes()).await?;
                    }
                    drop(stream.read(&mut [0]).await);
                }
                // More than anybody may ask, said beforehand or not.
                7 => {
                    let (head, chunk) = match number % 20 {
                        7 => (post("{\"key\":\"", 64 << 20), key.clone()),
                        _ => {
                            let head = "POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n8\r\n{\"key\":\"\r\n";
                            (head.into(), format!("{:x}\r\n{key}\r\n", key.len()))
                        }
                    };
                    stream.write_all(&head).await?;
                    while stream.write_all(chunk.as_bytes()).await.is_ok() {}
                    told.too_much.fetch_add(1, Relaxed);
                }
                // No JSON, again and again.
                _ => {
                    for broken in ["{]", "{\"key\":7}", "[[[[[[[[", "{\"key\":\"%\"}", "\"", "{\"lease\":1e999}"].iter().cycle() {
                        match ask(&mut stream, &post(broken, broken.len())).await?.as_str() {
                            "400" => told.broken.fetch_add(1, Relaxed),
                            // Somebody else needed the place.
                            "" => break,
                            _ => told.wrong.fetch_add(1, Relaxed),
                        };
                        TokioEnv::sleep(Duration::from_millis(20)).await;
                    }
                }
            }
            Ok(())
        }
        .await;
        // This process has no more of the machine than the server.
        TokioEnv::sleep(Duration::from_secs(1)).await;
    }
}

/// Sends `requests` requests, and continues until the server has rejected both kinds of bad request. Every request must succeed.
async fn normal_client<F>(name: &str, requests: usize, told: &Told, mut send: impl FnMut() -> F)
where
    F: Future<Output = Result<(), String>>,
{
    let mut served = 0;
    while served < requests || !told.has_both_rejections() {
        assert!(
            served < requests + 5000,
            "{name}: the bad requests are not rejected"
        );
        let response = timeout::<TokioEnv, _>(HANG, send()).await;
        let response = response.unwrap_or_else(|_| panic!("{name}: request {served} hangs"));
        response.unwrap_or_else(|why| panic!("{name}: request {served} failed: {why}"));
        served += 1;
        TokioEnv::sleep(Duration::from_millis(20)).await;
    }
}

async fn put_as_json(stream: &mut TcpStream) -> Result<(), String> {
    let body = r#"{"key":"Zm9v","value":"YmFy"}"#;
    let status = ask(stream, &post(body, body.len()))
        .await
        .map_err(|e| e.to_string())?;
    if status == "200" {
        Ok(())
    } else {
        Err(format!("status {status:?}"))
    }
}

async fn put(addr: &Channel<TokioEnv>) -> Result<(), String> {
    let put = PutRequest {
        key: "foo".into(),
        value: "bar".into(),
        ..Default::default()
    };
    KvClient::new(addr.clone())
        .put(put)
        .await
        .map(drop)
        .map_err(|status| status.to_string())
}

/// The peak resident memory of a process, in MB.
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
#[ignore = "exhaustive; CI runs it"]
async fn full_normal_clients_are_served_during_flood() {
    flood(10_000, 50).await;
}

/// Opens `idle` connections and starts a tenth as many bad clients, while four normal clients send at least `requests` requests each.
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
            ask(&mut stream, b"GET /nothing HTTP/1.1\r\nHost: x\r\n\r\n")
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
    let told = Arc::new(Told::default());
    // On a thread of their own: who behaves is not to wait for them on this side.
    let trouble = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()
        .unwrap();
    (0..idle / 10).for_each(|i| drop(trouble.spawn(makes_trouble(addr, i, told.clone()))));
    let (kept, standing) = (
        Mutex::new(TcpStream::connect(addr).await.unwrap()),
        channel(addr),
    );
    // The server closes connections that are idle for 30 s, so they are counted once the flood is under way, not at its end.
    let open_files = async {
        while !told.has_both_rejections() {
            TokioEnv::sleep(Duration::from_millis(20)).await;
        }
        std::fs::read_dir(format!("/proc/{pid}/fd"))
            .unwrap()
            .count()
    };
    let (open, ..) = tokio::join!(
        open_files,
        normal_client("JSON, one connection", requests, &told, || async {
            put_as_json(&mut *kept.lock().await).await
        }),
        normal_client("JSON, a connection each", requests, &told, || async {
            put_as_json(&mut TcpStream::connect(addr).await.unwrap()).await
        }),
        normal_client("gRPC, one connection", requests, &told, || put(&standing)),
        normal_client("gRPC, a connection each", requests, &told, || async {
            put(&channel(addr)).await
        }),
    );
    let most = peak_mb(pid);
    let [too_much, broken, wrong] =
        [&told.too_much, &told.broken, &told.wrong].map(|count| count.load(Relaxed));
    // Dropping a runtime inside another one panics, which would hide a failed assertion.
    trouble.shutdown_background();
    println!(
        "{open} files open; {too_much} rejected as too large, {broken} as malformed; {most} MB at most"
    );
    assert!(
        too_much > 0 && broken > 0 && wrong == 0,
        "{too_much} {broken} {wrong}"
    );
    assert!(
        open > idle * 9 / 10,
        "only {open} files were open during the flood"
    );
    assert!(most < megabytes_max(idle), "{most} MB");
    drop(connections);
}

#[tokio::test]
async fn a_node_survives_running_out_of_files() {
    out_of_files(Duration::ZERO).await;
}

/// `squall_rpc::serve` gives up on a listener that fails for 5 s. Running out of files must not count as such a failure.
#[tokio::test]
#[ignore = "exhaustive; CI runs it"]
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
    // They speak HTTP/2, and say no more: nobody takes their places.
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
    let refused = timeout::<TokioEnv, _>(
        Duration::from_millis(500),
        put(&channel(cluster.clients[0])),
    )
    .await;
    assert!(
        !matches!(refused, Ok(Ok(()))),
        "there are files left: this test shows nothing"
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
            ask(
                &mut TcpStream::connect(addr).await.unwrap(),
                request.as_bytes()
            )
            .await
            .unwrap(),
            "200"
        );
        // What the first ones cost stays for those who come later.
        if i == WATCHES / 10 {
            before = resident_mb(pid);
        }
    }
    let after = resident_mb(pid);
    println!("resident: {before} MB, {after} MB after {WATCHES} watches that were left");
    assert!(after < before + 20, "{before} MB before, {after} MB after");
}
