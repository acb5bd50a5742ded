//! Ten thousand idle connections, and hundreds of clients that are slow, broken or greedy, all at once: who behaves is served in time,
//! and memory stays bounded.

use crate::support::{Cluster, channel, ready, resident_mb};
use rustix::process::{Pid, Resource, Rlimit, getrlimit, prlimit, setrlimit};
use squall_cluster::pb::etcdserverpb::{PutRequest, kv_client::KvClient};
use squall_env::{Env, real::TokioEnv, timeout};
use squall_rpc::Channel;
use std::{
    future::Future,
    io::{self, Write as _},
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

/// So many connections are to be idle.
const IDLE: usize = 10_000;

/// What it may cost, in MB: 50 for the node, 20 KB for each connection, 64 for large requests, once more as much while these grow, and 100
/// that the allocator keeps.
const MEGABYTES_MAX: u64 = 50 + 220 + 2 * 64 + 100;

/// So much is sent at a time by those who send too much.
const KEY_BYTES: usize = 16 << 10;

/// How long the flood lasts once everybody is there.
const LASTS: Duration = Duration::from_secs(8);

/// As long as a client with etcd's defaults waits.
const IN_TIME: Duration = Duration::from_secs(5);

/// How many may be idle: each takes a file of this process, and the server leaves half of its own for other things.
fn allowed() -> usize {
    let files = getrlimit(Resource::Nofile);
    let _ = setrlimit(Resource::Nofile, Rlimit { current: files.maximum, ..files });
    let files = getrlimit(Resource::Nofile).current.map_or(usize::MAX, |files| files as usize);
    let allowed = IDLE.min(files / 2);
    if allowed < IDLE {
        // Not by a macro: what those say of a test that passes is not shown.
        let _ = writeln!(io::stderr(), "FEWER: a process may open {files} files here, so {allowed} connections are idle, not {IDLE}");
    }
    allowed
}

fn post(body: &str, length: usize) -> Vec<u8> {
    format!("POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nContent-Length: {length}\r\n\r\n{body}").into_bytes()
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

/// One of those who make trouble, for as long as the server lets them. They begin again when it does not.
async fn makes_trouble(addr: SocketAddr, number: usize, told: Arc<Told>) {
    let key = "A".repeat(KEY_BYTES);
    loop {
        let Ok(mut stream) = TcpStream::connect(addr).await else { continue };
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

/// Asks until the flood is over, and says how long that took; each answer must come in time.
async fn behaves<F: Future<Output = Result<(), String>>>(name: &str, mut ask: impl FnMut() -> F) {
    let (begun, mut took) = (TokioEnv::now(), vec![]);
    while TokioEnv::now().since(begun) < LASTS {
        let asked = TokioEnv::now();
        let answered = timeout::<TokioEnv, _>(IN_TIME, ask()).await;
        let answered = answered.unwrap_or_else(|_| panic!("{name}: no answer in time, after {} that came", took.len()));
        answered.unwrap_or_else(|why| panic!("{name}: {why}, after {} good answers", took.len()));
        took.push(TokioEnv::now().since(asked).as_millis());
        TokioEnv::sleep(Duration::from_millis(5)).await;
    }
    took.sort_unstable();
    let at = |part: usize| took[took.len() * part / 100];
    println!("{name}: {} requests, p50 {} ms, p99 {} ms, the slowest {} ms", took.len(), at(50), at(99), took[took.len() - 1]);
    assert!(at(50) < 500, "{name}: half of all wait for over {} ms", at(50));
}

async fn put_as_json(stream: &mut TcpStream) -> Result<(), String> {
    let body = r#"{"key":"Zm9v","value":"YmFy"}"#;
    let status = ask(stream, &post(body, body.len())).await.map_err(|e| e.to_string())?;
    if status == "200" { Ok(()) } else { Err(format!("status {status:?}")) }
}

async fn put(addr: &Channel<TokioEnv>) -> Result<(), String> {
    let put = PutRequest { key: "foo".into(), value: "bar".into(), ..Default::default() };
    KvClient::new(addr.clone()).put(put).await.map(drop).map_err(|status| status.to_string())
}

/// The most memory that the server takes while the flood lasts, in MB.
async fn most_memory(pid: u32) -> u64 {
    let (begun, mut most) = (TokioEnv::now(), 0);
    while TokioEnv::now().since(begun) < LASTS {
        most = most.max(resident_mb(pid));
        TokioEnv::sleep(Duration::from_millis(50)).await;
    }
    most
}

#[tokio::test(flavor = "multi_thread")]
async fn who_behaves_is_served_in_a_flood() {
    let idle = allowed();
    let cluster = Cluster::start(1);
    let (addr, pid) = (cluster.clients[0], cluster.pid(0));
    ready(&[addr]).await;
    let (begun, at_rest) = (TokioEnv::now(), resident_mb(pid));
    let mut connections = Vec::with_capacity(idle);
    for _ in 0..idle {
        let mut stream = TcpStream::connect(addr).await.unwrap();
        assert_eq!(ask(&mut stream, b"GET /nothing HTTP/1.1\r\nHost: x\r\n\r\n").await.unwrap(), "404");
        connections.push(stream);
    }
    let open = || std::fs::read_dir(format!("/proc/{pid}/fd")).unwrap().count();
    let took = TokioEnv::now().since(begun).as_secs_f64();
    println!("{idle} connections idle after {took:.1} s: {} MB, {at_rest} MB without them", resident_mb(pid));
    let told = Arc::new(Told::default());
    // On a thread of their own: who behaves is not to wait for them on this side.
    let trouble = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
    (0..idle / 10).for_each(|i| drop(trouble.spawn(makes_trouble(addr, i, told.clone()))));
    let (kept, standing) = (Mutex::new(TcpStream::connect(addr).await.unwrap()), channel(addr));
    let (most, ..) = tokio::join!(
        most_memory(pid),
        behaves("JSON, one connection", || async { put_as_json(&mut *kept.lock().await).await }),
        behaves("JSON, a connection each", || async { put_as_json(&mut TcpStream::connect(addr).await.unwrap()).await }),
        behaves("gRPC, one connection", || put(&standing)),
        behaves("gRPC, a connection each", || async { put(&channel(addr)).await }),
    );
    let [too_much, broken, wrong] = [&told.too_much, &told.broken, &told.wrong].map(|count| count.load(Relaxed));
    println!("{} files open; {too_much} were told that it is too much, {broken} that it is no JSON; {most} MB at most", open());
    assert!(too_much > 0 && broken > 0 && wrong == 0, "{too_much} {broken} {wrong}");
    assert!(open() > idle * 9 / 10, "it was a flood to the end");
    assert!(most < MEGABYTES_MAX, "{most} MB");
    trouble.shutdown_background();
    drop(connections);
}

#[tokio::test]
async fn no_lack_of_files_ends_a_node() {
    let cluster = Cluster::start(1);
    ready(&cluster.clients).await;
    let pid = Pid::from_raw(cluster.pid(0) as i32);
    let before = prlimit(pid, Resource::Nofile, Rlimit { current: Some(64), ..getrlimit(Resource::Nofile) }).unwrap();
    // They speak HTTP/2, and say no more: nobody takes their places.
    let mut silent = vec![];
    for _ in 0..200 {
        let mut stream = TcpStream::connect(cluster.clients[0]).await.unwrap();
        stream.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await.unwrap();
        silent.push(stream);
    }
    // For longer than a listener may fail elsewhere.
    TokioEnv::sleep(Duration::from_secs(8)).await;
    let refused = timeout::<TokioEnv, _>(Duration::from_millis(500), put(&channel(cluster.clients[0]))).await;
    assert!(!matches!(refused, Ok(Ok(()))), "there are files left: this test shows nothing");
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
    let request = format!("POST /v3/watch HTTP/1.1\r\nHost: x\r\nContent-Length: {}\r\n\r\n{body}", body.len());
    let mut before = 0;
    for i in 0..WATCHES {
        assert_eq!(ask(&mut TcpStream::connect(addr).await.unwrap(), request.as_bytes()).await.unwrap(), "200");
        // What the first ones cost stays for those who come later.
        if i == WATCHES / 10 {
            before = resident_mb(pid);
        }
    }
    let after = resident_mb(pid);
    println!("resident: {before} MB, {after} MB after {WATCHES} watches that were left");
    assert!(after < before + 20, "{before} MB before, {after} MB after");
}
