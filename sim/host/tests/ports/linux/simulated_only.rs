//! Linux behaviour that a test cannot provoke on a real kernel: power loss, partitions and other
//! hosts.

use crate::support::{boot, node_host, on_machine, on_node, result_of, sleep};
use squall_effect::{DiskChange, PowerLoss, Span};
use squall_host::{fs, net, rpc, tcp};
use squall_machine::Machine;
use std::{
    collections::BTreeSet,
    io::{self, ErrorKind, Write},
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

fn sync(path: &str) -> io::Result<()> {
    fs::File::open(path)?.sync_all()
}

/// Returns the distinct results of `read` after `write` and a power loss, over several seeds.
fn after_power_loss(write: fn() -> io::Result<()>, read: fn() -> String) -> Vec<String> {
    let outcome = |seed| {
        on_machine(seed, move |machine| async move {
            boot(&machine, 1, move || async move { write().unwrap() });
            sleep(&machine, 100).await;
            machine.end(node_host(&machine, 1), Some(PowerLoss::Chance));
            result_of(&machine, 1, move || async move { read() }).await
        })
    };
    (0..16)
        .map(outcome)
        .collect::<BTreeSet<_>>()
        .into_iter()
        .collect()
}

fn write_log() -> io::Result<()> {
    fs::create_dir_all("data/wal")?;
    fs::write("data/wal/log", "kept")?;
    sync("data/wal/log")?;
    sync("data/wal")
}

fn find_log() -> String {
    let found = ["data/wal/log", "data/old/log"]
        .into_iter()
        .filter(|path| fs::read(path).is_ok_and(|data| data == b"kept"));
    found.collect::<Vec<_>>().join(" and ")
}

#[test]
fn a_new_directory_is_durable_once_its_parent_is_synced() {
    assert_eq!(after_power_loss(write_log, find_log), ["", "data/wal/log"]);
    assert_eq!(
        after_power_loss(|| write_log().and(sync("data")), find_log),
        ["", "data/wal/log"]
    );
    assert_eq!(
        after_power_loss(|| write_log().and(sync("data")).and(sync(".")), find_log),
        ["data/wal/log"]
    );
}

#[test]
fn renaming_a_directory_is_atomic_and_durable_once_its_parent_is_synced() {
    fn rename() -> io::Result<()> {
        write_log()
            .and(sync("data"))
            .and(sync("."))
            .and(fs::rename("data/wal", "data/old"))
    }
    assert_eq!(
        after_power_loss(rename, find_log),
        ["data/old/log", "data/wal/log"]
    );
    assert_eq!(
        after_power_loss(|| rename().and(sync("data")), find_log),
        ["data/old/log"]
    );
}

/// Kills node 1 `micros` microseconds after it receives a request. To handle the request, the node
/// replaces a file using blocking calls, sends one byte as an acknowledgement, appends to a log,
/// and closes the connection. Each of its three syncs takes 2 ms. Returns the contents of the file
/// and of the log, and what the client received.
async fn dies_while_replacing(
    machine: Arc<Machine>,
    micros: u64,
    power_loss: Option<PowerLoss>,
) -> (String, String, String) {
    let (started, start) = tokio::sync::oneshot::channel();
    boot(&machine, 1, || async {
        let listener = net::TcpListener::bind("n1:1").await.unwrap();
        let mut log = fs::File::create("log").unwrap();
        fs::write("state", "old")
            .and(sync("state"))
            .and(sync("."))
            .unwrap();
        let (mut stream, _) = listener.accept().await.unwrap();
        tokio::time::sleep(Duration::from_millis(50)).await;
        started.send(()).unwrap();
        fs::write("next", "new")
            .and(sync("next"))
            .and(fs::rename("next", "state"))
            .and(sync("."))
            .unwrap();
        stream.write_all(b"ack").await.unwrap();
        log.write_all(b"done").and(log.sync_data()).unwrap();
    });
    let client = result_of(&machine, 2, || async {
        let (mut stream, mut received) = (net::TcpStream::connect("n1:1").await.unwrap(), [0; 3]);
        let read =
            tokio::time::timeout(Duration::from_millis(200), stream.read_exact(&mut received))
                .await;
        if matches!(read, Ok(Ok(_))) { "ack" } else { "" }.to_string()
    });
    let fault = async {
        start.await.unwrap();
        machine
            .sleep_until(machine.now() + Duration::from_micros(micros))
            .await;
        machine.end(node_host(&machine, 1), power_loss);
    };
    let (received, ()) = tokio::join!(client, fault);
    let [state, log] = result_of(&machine, 1, || async {
        ["state", "log"].map(|path| fs::read_to_string(path).unwrap())
    })
    .await;
    (state, log, received)
}

#[test]
fn a_node_can_die_inside_a_blocking_sync() {
    let (loss, kill) = (Some(PowerLoss::Everything), None);
    for (micros, power_loss, expected) in [
        (1_000, loss, ["old", "", ""]),
        (3_000, loss, ["old", "", ""]),
        (5_000, loss, ["new", "", "ack"]),
        (7_000, loss, ["new", "done", "ack"]),
        (1_000, kill, ["old", "", ""]),
        (3_000, kill, ["new", "", ""]),
        (5_000, kill, ["new", "done", "ack"]),
    ] {
        let (state, log, received) = on_machine(1, move |machine| {
            dies_while_replacing(machine, micros, power_loss)
        });
        assert_eq!(
            [state, log, received],
            expected,
            "{power_loss:?} after {micros} µs"
        );
    }
    // Whichever writes survive a power loss, a rename never persists without the sync before it.
    let states = |micros| {
        let state = |seed| {
            on_machine(seed, move |machine| {
                dies_while_replacing(machine, micros, Some(PowerLoss::Chance))
            })
            .0
        };
        (0..16)
            .map(state)
            .collect::<BTreeSet<_>>()
            .into_iter()
            .collect::<Vec<_>>()
    };
    assert_eq!(states(1_000), ["old"]);
    assert_eq!(states(3_000), ["new", "old"]);
}

#[test]
fn an_exit_after_a_blocking_sync_does_not_undo_it() {
    let found = on_machine(1, |machine| async move {
        let main = || async {
            fs::write("a", "x")
                .and(sync("a"))
                .and(fs::rename("a", "b"))
                .and(sync("."))
                .unwrap()
        };
        machine.boot(node_host(&machine, 1), |_| {
            squall_host::run(async move { main().await })
        });
        sleep(&machine, 1).await;
        if machine.is_running(node_host(&machine, 1)) {
            sleep(&machine, 10).await;
        }
        machine.end(node_host(&machine, 1), Some(PowerLoss::Everything));
        result_of(&machine, 1, || async { fs::read_to_string("b").ok() }).await
    });
    assert_eq!(found.as_deref(), Some("x"));
}

#[test]
fn a_loopback_listener_is_private_and_a_wildcard_listener_is_not() {
    on_machine(1, |machine| async move {
        boot(&machine, 1, || async {
            let mut listeners = Vec::new();
            for addr in [
                "127.0.0.1:1",
                "localhost:2",
                "[::1]:3",
                "0.0.0.0:4",
                "[::]:5",
                "n1:6",
                "127.0.0.1:6",
            ] {
                listeners.push(net::TcpListener::bind(addr).await.unwrap());
            }
            for (addr, kind) in [
                ("0.0.0.0:1", ErrorKind::AddrInUse),
                ("n1:4", ErrorKind::AddrInUse),
                ("n2:7", ErrorKind::AddrNotAvailable),
            ] {
                assert_eq!(
                    net::TcpListener::bind(addr).await.unwrap_err().kind(),
                    kind,
                    "{addr}"
                );
            }
            std::future::pending::<()>().await;
        });
        let open_ports = |host: &'static str| async move {
            let mut open = Vec::new();
            for port in 1..=6 {
                match net::TcpStream::connect((host, port)).await {
                    Ok(_) => open.push(port),
                    Err(error) => assert_eq!(error.kind(), ErrorKind::ConnectionRefused),
                }
            }
            open
        };
        let found = result_of(&machine, 2, move || async move {
            let _own = net::TcpListener::bind("0.0.0.0:1").await.unwrap();
            (open_ports("n1").await, open_ports("localhost").await)
        });
        assert_eq!(found.await, (vec![4, 5, 6], vec![1]));
    });
}

/// Runs `client` on node 2. Node 1 listens on port 1, and loses power after a second.
fn against_a_dying_host<T: Send + 'static, F: Future<Output = T> + Send + 'static>(
    client: fn() -> F,
) -> T {
    on_machine(1, move |machine| async move {
        boot(&machine, 1, || async {
            let _listener = net::TcpListener::bind("n1:1").await.unwrap();
            std::future::pending::<()>().await;
        });
        let fault = async {
            sleep(&machine, 1_000).await;
            machine.end_process(node_host(&machine, 1), true);
        };
        tokio::join!(result_of(&machine, 2, client), fault).0
    })
}

#[test]
fn sockets_time_out_as_on_linux_unless_configured() {
    let seconds = against_a_dying_host(|| async {
        let mut streams = Vec::new();
        for _ in 0..3 {
            streams.push(net::TcpStream::connect("n1:1").await.unwrap());
        }
        let keepalive = tcp::Keepalive {
            idle: Duration::from_secs(5),
            interval: Duration::from_secs(1),
            retries: 2,
        };
        assert_eq!(
            tcp::set_keepalive(
                &streams[0],
                Some(tcp::Keepalive {
                    retries: 0,
                    ..keepalive
                })
            )
            .unwrap_err()
            .kind(),
            ErrorKind::InvalidInput
        );
        tcp::set_keepalive(&streams[0], Some(keepalive)).unwrap();
        tcp::set_user_timeout(&streams[1], Some(Duration::from_secs(10))).unwrap();
        let began = Instant::now();
        tokio::time::sleep(Duration::from_secs(2)).await;
        streams[1].write_u8(1).await.unwrap();
        streams[2].write_u8(1).await.unwrap();
        let mut seconds = Vec::new();
        for stream in &mut streams {
            assert_eq!(
                stream.read_u8().await.unwrap_err().kind(),
                ErrorKind::TimedOut
            );
            seconds.push(began.elapsed().as_secs_f64().round() as u64);
        }
        seconds
    });
    assert_eq!(seconds, [7, 12, 927]);
}

#[test]
fn the_keepalive_of_a_tonic_endpoint_is_applied() {
    let fails = against_a_dying_host(|| async {
        let call = |keepalive| async move {
            let endpoint = tonic::transport::Endpoint::from_static("http://n1:1")
                .tcp_keepalive(keepalive)
                .tcp_keepalive_retries(keepalive.map(|_| 1));
            let mut client = tonic::client::Grpc::new(rpc::connect_lazy(endpoint));
            client.ready().await.unwrap();
            let (codec, path) = (
                tonic_prost::ProstCodec::<(), ()>::default(),
                http::uri::PathAndQuery::from_static("/any/Call"),
            );
            tokio::time::timeout(
                Duration::from_secs(100),
                client.unary(tonic::Request::new(()), path, codec),
            )
            .await
            .is_ok()
        };
        tokio::join!(call(Some(Duration::from_secs(5))), call(None))
    });
    assert_eq!(fails, (true, false));
}

#[test]
fn axum_serves_on_a_simulated_listener() {
    let response = on_node(|| async {
        let listener = net::TcpListener::bind("0.0.0.0:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let app = axum::Router::new().route("/hello", axum::routing::get(|| async { "world" }));
        tokio::spawn(async move { axum::serve(listener, app).await });
        let (mut stream, mut response) = (
            net::TcpStream::connect(("n1", port)).await.unwrap(),
            String::new(),
        );
        stream
            .write_all(b"GET /hello HTTP/1.1\r\nhost: n1\r\nconnection: close\r\n\r\n")
            .await
            .unwrap();
        stream.read_to_string(&mut response).await.unwrap();
        response
    });
    assert!(
        response.starts_with("HTTP/1.1 200 OK") && response.ends_with("\r\n\r\nworld"),
        "{response}"
    );
}

/// Simulates a service that acknowledges a write before a blocking job has synced it. The sync must
/// not delay the acknowledgement, or the simulator would hide the service's bug.
#[test]
fn an_acknowledgement_can_overtake_a_sync_in_a_blocking_job() {
    for awaits_the_job in [false, true] {
        let found = on_machine(1, move |machine| async move {
            machine.add_disk_fault(
                node_host(&machine, 1),
                DiskChange::Slow(Span::millis(100, 100)),
            );
            boot(&machine, 1, move || async move {
                let listener = net::TcpListener::bind("n1:1").await.unwrap();
                let mut log = fs::File::create("log").unwrap();
                sync(".").unwrap();
                let (mut stream, _) = listener.accept().await.unwrap();
                let job = squall_host::task::spawn_blocking(move || {
                    log.write_all(b"entry").and_then(|()| log.sync_data())
                });
                tokio::time::sleep(Duration::from_millis(5)).await;
                if awaits_the_job {
                    job.await.unwrap().unwrap();
                }
                stream.write_u8(1).await.unwrap();
                std::future::pending::<()>().await;
            });
            result_of(&machine, 2, || async {
                net::TcpStream::connect("n1:1")
                    .await
                    .unwrap()
                    .read_u8()
                    .await
                    .unwrap()
            })
            .await;
            machine.end(node_host(&machine, 1), Some(PowerLoss::Everything));
            result_of(&machine, 1, || async { fs::read_to_string("log").unwrap() }).await
        });
        assert_eq!(found, if awaits_the_job { "entry" } else { "" });
    }
}

#[test]
fn full_disk_shortens_a_write() {
    let results = on_machine(1, |machine| async move {
        machine.add_disk_fault(
            node_host(&machine, 1),
            DiskChange::Full { free_space: 5000 },
        );
        result_of(&machine, 1, || async {
            let mut log = fs::File::create("log").unwrap();
            [(); 2].map(|()| log.write(&[1; 6000]).map_err(|error| error.kind()))
        })
        .await
    });
    assert_eq!(results, [Ok(4096), Err(std::io::ErrorKind::StorageFull)]);
}
