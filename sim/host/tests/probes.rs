//! Tests which features work inside a node, as `docs/library/host.md` lists them.

#![cfg(madsim)]
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "the tests call the same APIs as ordinary services"
)]

mod ports;
mod support;

use squall_effect::{ClockChange, PowerLoss};
use squall_host::{await_on_machine, fs, net, rpc, rpc_0_13, task, tokio_fs};
use std::{
    io::{Read, Seek, SeekFrom, Write},
    sync::{
        Arc, Mutex,
        atomic::{AtomicU32, Ordering},
    },
    time::{Duration, Instant, SystemTime},
};
use support::{abort_message_of, boot, node_host, on_machine, on_node, panic_message_of, sleep};
use tokio::io::{AsyncReadExt, AsyncSeekExt, AsyncWriteExt};

const fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

// ---- Time.

#[test]
fn tokio_timers_tasks_and_channels_work() {
    let (took, sum) = on_node(|| async {
        let began = tokio::time::Instant::now();
        let (tx, mut rx) = tokio::sync::mpsc::channel(1);
        let mut set = tokio::task::JoinSet::new();
        for i in 0..10_u64 {
            let tx = tx.clone();
            set.spawn(async move {
                tokio::time::sleep(ms(10 * i)).await;
                tx.send(i).await.unwrap();
            });
        }
        drop(tx);
        let mut sum = 0;
        while let Some(i) = rx.recv().await {
            sum += i;
        }
        set.join_all().await;
        assert!(
            tokio::time::timeout(ms(5), std::future::pending::<()>())
                .await
                .is_err()
        );
        let mut every = tokio::time::interval(ms(20));
        for _ in 0..3 {
            every.tick().await;
        }
        (began.elapsed(), sum)
    });
    assert_eq!(sum, 45);
    // 90 ms for the tasks, 5 ms for the timeout and 40 ms for the interval, whose first tick is
    // immediate. Each wait may add a millisecond.
    assert!((ms(135)..ms(145)).contains(&took), "{took:?}");
}

#[test]
fn an_unbiased_select_takes_each_branch() {
    let taken = on_node(|| async {
        let mut taken = [0; 2];
        for _ in 0..64 {
            tokio::select! {
                () = async {} => taken[0] += 1,
                () = async {} => taken[1] += 1,
            }
        }
        taken
    });
    assert!(taken[0] > 10 && taken[1] > 10, "{taken:?}");
}

#[test]
fn all_clocks_follow_the_nodes_clock() {
    let readings = Arc::new(Mutex::new(None));
    let node_readings = readings.clone();
    let (std_, tokio_, wall, machine_time) = on_machine(7, move |machine| async move {
        let run = move || async move {
            let (std_, tokio_, wall) = (
                Instant::now(),
                tokio::time::Instant::now(),
                SystemTime::now(),
            );
            tokio::time::sleep(ms(5_500)).await;
            *node_readings.lock().unwrap() =
                Some((std_.elapsed(), tokio_.elapsed(), wall.elapsed().unwrap()));
        };
        support::boot(&machine, 1, run);
        // The node's clock runs 10% fast.
        machine.change_clock(node_host(&machine, 1), ClockChange::Rate(100_000));
        let began = machine.now();
        while readings.lock().unwrap().is_none() {
            sleep(&machine, 1).await;
        }
        let (std_, tokio_, wall) = readings.lock().unwrap().unwrap();
        (std_, tokio_, wall, machine.now().since(began))
    });
    assert!(
        (ms(4_995)..ms(5_010)).contains(&machine_time),
        "5.5 s on the node should take 5 s, but took {machine_time:?}"
    );
    for clock in [std_, tokio_, wall] {
        assert!((ms(5_499)..ms(5_503)).contains(&clock), "{clock:?}");
    }
}

#[test]
fn a_clock_leap_fires_timers() {
    let machine_time = on_machine(7, |machine| async move {
        let done = Arc::new(AtomicU32::new(0));
        let node_done = done.clone();
        support::boot(&machine, 1, move || async move {
            tokio::time::sleep(Duration::from_secs(60)).await;
            node_done.store(1, Ordering::Relaxed);
        });
        sleep(&machine, 100).await;
        machine.change_clock(
            node_host(&machine, 1),
            ClockChange::Leap(Duration::from_secs(59)),
        );
        while done.load(Ordering::Relaxed) == 0 {
            sleep(&machine, 1).await;
        }
        machine.now()
    });
    assert!(
        (995..1_010).contains(&(machine_time.0 / 1_000_000)),
        "{machine_time}"
    );
}

#[test]
fn pause_suspends_the_runtime_and_kill_drops_it() {
    let (before, paused, after, dead) = on_machine(7, |machine| async move {
        let ticks = Arc::new(AtomicU32::new(0));
        let node_ticks = ticks.clone();
        support::boot(&machine, 1, move || async move {
            loop {
                tokio::time::sleep(ms(10)).await;
                node_ticks.fetch_add(1, Ordering::Relaxed);
            }
        });
        let n1 = node_host(&machine, 1);
        let after = async |ms| {
            sleep(&machine, ms).await;
            ticks.load(Ordering::Relaxed)
        };
        let before = after(1_000).await;
        machine.pause(n1);
        let paused = after(1_000).await;
        machine.resume(n1);
        let resumed = after(1_000).await;
        machine.end(n1, None);
        let dead = after(1_000).await;
        (before, paused, resumed, dead)
    });
    assert!((85..=100).contains(&before), "{before}");
    assert!(paused <= before + 1, "{before}, then {paused}");
    assert!(after > paused + 80, "{paused}, then {after}");
    assert_eq!(dead, after);
}

#[test]
fn a_thread_that_sleeps_blocks_the_node() {
    let (slept, other) = on_node(|| async {
        let began = Instant::now();
        let other = tokio::spawn(async move {
            tokio::time::sleep(ms(10)).await;
            began.elapsed()
        });
        tokio::task::yield_now().await;
        std::thread::sleep(ms(300));
        let slept = began.elapsed();
        (slept, other.await.unwrap())
    });
    assert!((ms(300)..ms(302)).contains(&slept), "{slept:?}");
    assert!(other >= ms(300), "{other:?}");
}

#[test]
fn a_blocking_job_runs_concurrently_with_tasks() {
    let took = on_node(|| async {
        let began = Instant::now();
        let mut sleeper = task::spawn_blocking(|| std::thread::sleep(ms(200)));
        assert!(tokio::time::timeout(ms(30), &mut sleeper).await.is_err());
        let (requests, mut inbox) = tokio::sync::mpsc::channel::<u8>(1);
        let writer = task::spawn_blocking(move || {
            let mut file = fs::File::create("log").unwrap();
            while let Some(byte) = inbox.blocking_recv() {
                file.write_all(&[byte])
                    .and_then(|()| file.sync_all())
                    .unwrap();
            }
        });
        for byte in 1..=3 {
            requests.send(byte).await.unwrap();
            tokio::time::sleep(ms(5)).await;
        }
        drop(requests);
        writer.await.unwrap();
        assert_eq!(
            (fs::read("log").unwrap(), task::block_in_place(|| 7)),
            (vec![1, 2, 3], 7)
        );
        assert!(began.elapsed() < ms(100));
        sleeper.await.unwrap();
        began.elapsed()
    });
    assert!((ms(200)..ms(202)).contains(&took), "{took:?}");
}

#[test]
fn a_task_can_block_on_a_job() {
    let probe = || async {
        let (began, lock) = (Instant::now(), Arc::new(Mutex::new(0)));
        let (shared, (locked, is_locked)) = (lock.clone(), std::sync::mpsc::channel());
        drop(task::spawn_blocking(move || {
            let mut value = shared.lock().unwrap();
            locked.send(()).unwrap();
            std::thread::sleep(ms(40));
            *value = rand::TryRng::try_next_u64(&mut rand::rngs::SysRng).unwrap();
        }));
        is_locked.recv().unwrap();
        let value = *lock.lock().unwrap();
        (value, began.elapsed())
    };
    let (value, waited) = on_node(probe);
    assert!(value != 0 && waited == ms(40), "{value}, {waited:?}");
    assert_eq!(on_node(probe).0, value);
}

#[test]
fn a_blocking_job_ends_with_its_node() {
    let exists = on_machine(7, |machine| async move {
        boot(&machine, 1, || async {
            let job = task::spawn_blocking(|| {
                std::thread::sleep(ms(100));
                fs::write("late", "x").unwrap();
            });
            job.await
        });
        sleep(&machine, 50).await;
        machine.end(node_host(&machine, 1), None);
        sleep(&machine, 100).await;
        support::result_of(&machine, 1, || async { fs::exists("late").unwrap() }).await
    });
    assert!(!exists);
    let message = panic_message_of(|| async { task::spawn_blocking(|| panic!("in a job")).await });
    assert!(message.starts_with("in a job"), "{message}");
}

// ---- Randomness.

#[test]
fn randomness_depends_only_on_the_seed() {
    let drawn = |seed| {
        on_machine(seed, |machine| async move {
            support::result_of(&machine, 1, || async {
                let mut from_syscall = [0_u8; 16];
                #[allow(unsafe_code, reason = "getrandom 0.2 makes this call")]
                // SAFETY: the pointer and the length describe a writable buffer.
                let got = unsafe {
                    libc::syscall(
                        libc::SYS_getrandom,
                        from_syscall.as_mut_ptr(),
                        from_syscall.len(),
                        0,
                    )
                };
                assert_eq!(got, 16);
                let map: std::collections::HashMap<u32, u32> = (0..50).map(|i| (i, i)).collect();
                (
                    from_syscall,
                    rand::TryRng::try_next_u64(&mut rand::rngs::SysRng).unwrap(),
                    map.into_keys().collect::<Vec<_>>(),
                )
            })
            .await
        })
    };
    assert_eq!(drawn(1), drawn(1));
    assert_ne!(drawn(1).0, drawn(2).0);
    assert_ne!(drawn(1).1, drawn(2).1);
}

// ---- The network.

#[test]
fn connects_by_host_name_to_a_wildcard_listener() {
    let echoed = on_machine(7, |machine| async move {
        support::boot(&machine, 1, || async {
            let listener = net::TcpListener::bind("0.0.0.0:7000").await.unwrap();
            assert_eq!(listener.local_addr().unwrap().to_string(), "0.0.0.0:7000");
            loop {
                let (stream, from) = listener.accept().await.unwrap();
                assert!(from.ip().to_string().starts_with("10.0.0.2"));
                tokio::spawn(async move {
                    let (mut from, mut to) = stream.into_split();
                    tokio::io::copy(&mut from, &mut to).await.unwrap();
                });
            }
        });
        support::result_of(&machine, 2, || async {
            let addresses: Vec<String> = net::lookup_host("n1:7000")
                .await
                .unwrap()
                .map(|addr| addr.to_string())
                .collect();
            assert_eq!(addresses, ["10.0.0.1:7000"]);
            assert_eq!(
                net::lookup_host("unknown-host:1")
                    .await
                    .err()
                    .unwrap()
                    .kind(),
                std::io::ErrorKind::NotFound
            );
            assert_eq!(
                net::TcpStream::connect(("n1", 7001))
                    .await
                    .err()
                    .unwrap()
                    .kind(),
                std::io::ErrorKind::ConnectionRefused
            );
            let stream = net::TcpStream::connect("n1:7000").await.unwrap();
            stream.set_nodelay(true).unwrap();
            assert_eq!(stream.peer_addr().unwrap().to_string(), "10.0.0.1:7000");
            let mut response = vec![0; 300_000];
            let request: Vec<u8> = (0..response.len()).map(|i| i as u8).collect();
            let (mut from, mut to) = stream.into_split();
            let sender =
                tokio::spawn(async move { to.write_all(&request).await.map(|()| request) });
            from.read_exact(&mut response).await.unwrap();
            sender.await.unwrap().unwrap() == response
        })
        .await
    });
    assert!(echoed);
}

#[test]
fn tonic_uses_the_simulated_network() {
    let (before, cut, healed) = on_machine(7, |machine| async move {
        support::boot(&machine, 1, || async {
            let router =
                tonic::transport::Server::builder().add_routes(tonic::service::Routes::default());
            rpc::serve(router, "10.0.0.1:7000".parse().unwrap())
                .await
                .unwrap();
        });
        let (n1, n2) = (node_host(&machine, 1), node_host(&machine, 2));
        let codes = Arc::new(Mutex::new(vec![]));
        let client_codes = codes.clone();
        support::boot(&machine, 2, move || async move {
            let endpoint = tonic::transport::Endpoint::from_static("http://n1:7000")
                .connect_timeout(ms(200))
                .timeout(ms(500));
            let mut client = tonic::client::Grpc::new(rpc::connect_lazy(endpoint));
            loop {
                let code = match client.ready().await {
                    Err(_) => tonic::Code::Unavailable,
                    Ok(()) => {
                        let codec = tonic_prost::ProstCodec::<(), ()>::default();
                        let path = http::uri::PathAndQuery::from_static("/unknown.Service/Method");
                        client
                            .unary(tonic::Request::new(()), path, codec)
                            .await
                            .unwrap_err()
                            .code()
                    }
                };
                client_codes.lock().unwrap().push(code);
                tokio::time::sleep(ms(100)).await;
            }
        });
        let last = || *codes.lock().unwrap().last().unwrap();
        sleep(&machine, 1_000).await;
        let before = last();
        machine.cut(n1, n2);
        machine.cut(n2, n1);
        sleep(&machine, 2_000).await;
        let cut = last();
        machine.heal_all_links();
        sleep(&machine, 5_000).await;
        (before, cut, last())
    });
    // The server has no routes, so `Unimplemented` shows that the request reached it.
    assert_eq!(
        (before, healed),
        (tonic::Code::Unimplemented, tonic::Code::Unimplemented)
    );
    assert!(
        matches!(
            cut,
            tonic::Code::Cancelled | tonic::Code::DeadlineExceeded | tonic::Code::Unavailable
        ),
        "{cut:?}"
    );
}

#[test]
fn tonic_0_13_connects_and_shuts_down() {
    let connected = on_machine(7, |machine| async move {
        support::boot(&machine, 1, || async {
            let router = tonic_0_13::transport::Server::builder()
                .add_routes(tonic_0_13::service::Routes::default());
            rpc_0_13::serve_with_shutdown(
                router,
                "10.0.0.1:7000".parse().unwrap(),
                tokio::time::sleep(ms(500)),
            )
            .await
            .unwrap();
        });
        let connects = || async {
            let endpoint = tonic_0_13::transport::Endpoint::from_static("http://n1:7000")
                .connect_timeout(ms(200));
            rpc_0_13::connect(endpoint).await.is_ok()
        };
        support::result_of(&machine, 2, move || async move {
            tokio::time::sleep(ms(100)).await;
            let before = connects().await;
            tokio::time::sleep(ms(1_000)).await;
            (before, connects().await)
        })
        .await
    });
    assert_eq!(connected, (true, false));
}

#[test]
fn clients_use_real_sockets_outside_a_simulation() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let addr = listener.local_addr().unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    runtime.block_on(async {
        let by_name = format!("localhost:{}", addr.port());
        assert!(
            net::lookup_host(&by_name)
                .await
                .unwrap()
                .any(|found| found == addr)
        );
        net::TcpStream::connect(&by_name).await.unwrap();
        rpc::connect(tonic::transport::Endpoint::from_shared(format!("http://{by_name}")).unwrap())
            .await
            .unwrap();
        let refused = net::TcpListener::bind("127.0.0.1:0").await.unwrap_err();
        assert_eq!(refused.kind(), std::io::ErrorKind::Unsupported);
    });
}

// ---- Files.

#[test]
fn files_are_read_written_renamed_and_listed() {
    on_node(|| async {
        fs::create_dir_all("/data/wal").unwrap();
        let mut file = fs::OpenOptions::new()
            .create(true)
            .read(true)
            .append(true)
            .open("data/wal/log")
            .unwrap();
        file.write_all(b"one two three").unwrap();
        file.seek(SeekFrom::Start(4)).unwrap();
        let mut text = String::new();
        file.read_to_string(&mut text).unwrap();
        assert_eq!(text, "two three");
        file.set_len(7).unwrap();
        assert_eq!(fs::read("./data/wal/log").unwrap(), b"one two");
        fs::rename("data/wal/log", "data/wal/old").unwrap();
        fs::write("data/wal/new", "x").unwrap();
        let mut names: Vec<_> = fs::read_dir("data/wal")
            .unwrap()
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .collect();
        names.sort();
        assert_eq!(names, ["new", "old"]);
        assert!(
            fs::metadata("data").unwrap().is_dir()
                && fs::metadata("data/wal/old").unwrap().len() == 7
        );
        fs::remove_file("data/wal/new").unwrap();
        assert!(!fs::exists("data/wal/new").unwrap());
        assert_eq!(
            fs::File::open("nothing").err().unwrap().kind(),
            std::io::ErrorKind::NotFound
        );
        assert_eq!(
            fs::File::create_new("data/wal/old").err().unwrap().kind(),
            std::io::ErrorKind::AlreadyExists
        );
        let mut read_only = fs::File::open("data/wal/old").unwrap();
        assert_eq!(read_only.write(b"x").err().unwrap().raw_os_error(), Some(9));

        let mut file = tokio_fs::OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .open("data/async")
            .await
            .unwrap();
        file.write_all(b"hello world").await.unwrap();
        file.seek(SeekFrom::Start(6)).await.unwrap();
        let mut text = String::new();
        file.read_to_string(&mut text).await.unwrap();
        assert_eq!(
            (text.as_str(), file.metadata().await.unwrap().len()),
            ("world", 11)
        );
        assert_eq!(
            tokio_fs::read_to_string("data/async").await.unwrap(),
            "hello world"
        );
    });
}

#[test]
fn power_loss_drops_unsynced_data() {
    let (synced, unsynced, name_survived) = on_machine(7, |machine| async move {
        support::result_of(&machine, 1, || async {
            fs::create_dir_all("d").unwrap();
            fs::File::open(".").unwrap().sync_all().unwrap();
            fs::write("d/synced", "kept").unwrap();
            fs::File::open("d/synced").unwrap().sync_all().unwrap();
            tokio_fs::File::open("d")
                .await
                .unwrap()
                .sync_all()
                .await
                .unwrap();
            fs::write("d/not", "lost").unwrap();
            fs::write("d/unnamed", "synced, but its name is not").unwrap();
            fs::File::open("d/unnamed").unwrap().sync_all().unwrap();
        })
        .await;
        machine.end(node_host(&machine, 1), Some(PowerLoss::Everything));
        support::result_of(&machine, 1, || async {
            (
                fs::read("d/synced").ok(),
                fs::read("d/not").ok(),
                fs::exists("d/unnamed").unwrap(),
            )
        })
        .await
    });
    assert_eq!(synced.as_deref(), Some(&b"kept"[..]));
    assert_eq!((unsynced, name_survived), (None, false));
}

#[test]
fn a_sync_blocks_the_node_in_fs_and_the_task_in_tokio_fs() {
    let (blocking, ticks_while_blocking, waiting, ticks_while_waiting) = on_node(|| async {
        let ticks = Arc::new(AtomicU32::new(0));
        let task_ticks = ticks.clone();
        tokio::spawn(async move {
            loop {
                tokio::time::sleep(ms(1)).await;
                task_ticks.fetch_add(1, Ordering::Relaxed);
            }
        });
        let mut file = fs::OpenOptions::new()
            .create(true)
            .append(true)
            .open("log")
            .unwrap();
        tokio::time::sleep(ms(10)).await;
        let (began, before) = (Instant::now(), ticks.load(Ordering::Relaxed));
        for _ in 0..10 {
            file.write_all(b"x").unwrap();
            file.sync_data().unwrap();
        }
        let (blocking, ticks_while_blocking) =
            (began.elapsed(), ticks.load(Ordering::Relaxed) - before);
        tokio::time::sleep(ms(10)).await;
        let file = tokio_fs::File::from(file);
        let (began, before) = (Instant::now(), ticks.load(Ordering::Relaxed));
        for _ in 0..10 {
            file.sync_data().await.unwrap();
        }
        (
            blocking,
            ticks_while_blocking,
            began.elapsed(),
            ticks.load(Ordering::Relaxed) - before,
        )
    });
    // A sync of this disk takes 2 ms.
    assert!(
        (ms(20)..ms(22)).contains(&blocking) && ticks_while_blocking == 0,
        "{blocking:?}, meanwhile {ticks_while_blocking}"
    );
    assert!(
        (ms(20)..ms(24)).contains(&waiting) && ticks_while_waiting > 5,
        "{waiting:?}, meanwhile {ticks_while_waiting}"
    );
}

#[test]
fn a_task_can_await_a_sim_env_future() {
    let slept = on_node(|| async {
        use squall_env::Env;
        let began = Instant::now();
        await_on_machine(squall_machine::SimEnv::sleep(ms(50))).await;
        began.elapsed()
    });
    assert!((ms(50)..ms(53)).contains(&slept), "{slept:?}");
}

// ---- Panics, and calls that cannot be simulated.

#[test]
fn a_panic_anywhere_ends_the_node() {
    let message = panic_message_of(|| async {
        tokio::spawn(async { panic!("in a detached task") });
        tokio::time::sleep(ms(10)).await;
    });
    assert!(
        message.starts_with("in a detached task at probes.rs:"),
        "{message}"
    );
}

#[allow(unsafe_code, reason = "C libraries make these calls")]
#[test]
fn a_real_file_aborts_the_run() {
    use std::{ffi::CString, os::unix::ffi::OsStrExt, path::Path};
    fn c(path: &Path) -> CString {
        CString::new(path.as_os_str().as_bytes()).unwrap()
    }
    let path = std::env::temp_dir().join("squall-no-node-writes-this");
    let calls: [fn(&Path); 15] = [
        |path| drop(std::fs::write(path, "x")),
        |path| drop(std::fs::create_dir_all(path)),
        |path| drop(std::fs::metadata(path)),
        |path| drop(std::fs::read_dir(path)),
        |path| drop(std::fs::rename(path, "elsewhere")),
        |path| drop(std::fs::remove_file(path)),
        |path| _ = path.exists(),
        |path| drop(std::os::unix::fs::symlink("target", path)),
        |path| drop(std::fs::hard_link(path, "elsewhere")),
        |path| drop(std::fs::read_link(path)),
        |path| drop(std::os::unix::fs::chown(path, None, None)),
        |path| _ = unsafe { libc::fopen(c(path).as_ptr(), c"w".as_ptr()) },
        |path| _ = unsafe { libc::creat(c(path).as_ptr(), 0o600) },
        |path| _ = unsafe { libc::mkfifo(c(path).as_ptr(), 0o600) },
        |path| {
            _ = raw_syscall(
                libc::SYS_open,
                [
                    c(path).as_ptr() as i64,
                    (libc::O_CREAT | libc::O_RDWR).into(),
                    0o600,
                ],
            )
        },
    ];
    for call in calls {
        let file = path.clone();
        let message = abort_message_of(move || async move { call(&file) });
        assert!(
            message.contains(&format!("({path:?}) would use the real disk"))
                && message.contains("squall_host::fs"),
            "{message}"
        );
    }
    assert!(path.symlink_metadata().is_err());
}

/// Makes a system call without libc, as rustix does.
#[allow(unsafe_code, reason = "the tests pass valid arguments")]
fn raw_syscall(number: i64, [a, b, c]: [i64; 3]) -> i64 {
    let result;
    unsafe {
        std::arch::asm!(
            "syscall",
            inlateout("rax") number => result,
            in("rdi") a, in("rsi") b, in("rdx") c,
            out("rcx") _, out("r11") _,
        );
    }
    result
}

#[test]
fn any_other_system_call_aborts_the_run() {
    let message = abort_message_of(|| async { raw_syscall(libc::SYS_getpriority, [0; 3]) });
    assert!(
        message.contains("system call 140 is not simulated"),
        "{message}"
    );
    let message = abort_message_of(|| async { drop(std::io::pipe()) });
    assert!(message.contains("pipe2"), "{message}");
}

#[test]
fn time_zone_files_are_absent() {
    on_node(|| async {
        assert_eq!(
            std::fs::read_link("/etc/localtime").unwrap_err().kind(),
            std::io::ErrorKind::NotFound
        );
        assert_eq!(
            std::fs::read("/usr/share/zoneinfo/Etc/UTC")
                .unwrap_err()
                .kind(),
            std::io::ErrorKind::NotFound
        );
    });
}

#[allow(
    unsafe_code,
    reason = "rustix, quanta and C libraries make these calls"
)]
#[test]
fn clocks_and_randomness_that_bypass_std_are_simulated() {
    type Clock = unsafe extern "C" fn(libc::clockid_t, *mut libc::timespec) -> i32;
    let vdso_clock: Clock = unsafe {
        let vdso = libc::dlopen(
            c"linux-vdso.so.1".as_ptr(),
            libc::RTLD_LAZY | libc::RTLD_NOLOAD,
        );
        std::mem::transmute(libc::dlsym(vdso, c"__vdso_clock_gettime".as_ptr()))
    };
    let probe = move || async move {
        let wall = SystemTime::UNIX_EPOCH.elapsed().unwrap();
        let (mut vdso, mut random) = (
            libc::timespec {
                tv_sec: 0,
                tv_nsec: 0,
            },
            [0_u8; 8],
        );
        unsafe { vdso_clock(libc::CLOCK_REALTIME, &raw mut vdso) };
        assert_eq!(Duration::new(vdso.tv_sec as u64, vdso.tv_nsec as u32), wall);
        assert_eq!(
            [
                unsafe { libc::time(std::ptr::null_mut()) },
                raw_syscall(libc::SYS_time, [0; 3])
            ],
            [vdso.tv_sec; 2]
        );
        let before = unsafe { std::arch::x86_64::_rdtsc() };
        std::thread::sleep(ms(3));
        assert_eq!(unsafe { std::arch::x86_64::_rdtsc() } - before, 3_000_000);
        assert_eq!(
            raw_syscall(libc::SYS_getrandom, [random.as_mut_ptr() as i64, 8, 0]),
            8
        );
        random
    };
    let random = on_node(probe);
    assert!(random != [0; 8] && random == on_node(probe));
}

#[test]
fn std_resolves_the_names_of_simulated_hosts() {
    use std::net::ToSocketAddrs;
    on_node(|| async {
        for name in ["n3:80", "localhost:80"] {
            assert!(
                name.to_socket_addrs()
                    .unwrap()
                    .eq(net::lookup_host(name).await.unwrap()),
                "{name}"
            );
        }
        assert!("n9:80".to_socket_addrs().is_err());
    });
}

#[test]
fn exit_and_abort_end_only_the_node() {
    use squall_history::Observation::{Panicked, Refused};
    struct WritesOnDrop;
    impl Drop for WritesOnDrop {
        fn drop(&mut self) {
            _ = fs::write("destructor", "ran");
        }
    }
    let seen = Arc::new(squall_machine::ObservationLog::default());
    let body = |machine: Arc<squall_machine::Machine>| async move {
        boot(&machine, 2, std::future::pending::<()>);
        let endings: [fn(); 4] = [
            || std::process::exit(0),
            || std::process::exit(3),
            || std::process::abort(),
            || drop(task::spawn_blocking(|| std::process::exit(4))),
        ];
        for end in endings {
            boot(&machine, 1, move || async move {
                let _writes = WritesOnDrop;
                end();
                std::future::pending::<()>().await;
            });
            sleep(&machine, 10).await;
            assert!(
                !machine.is_running(node_host(&machine, 1))
                    && machine.is_running(node_host(&machine, 2))
            );
        }
        // Exiting with code 0 after a signal is not an error.
        boot(&machine, 1, || async {
            squall_host::signal::ctrl_c().await.unwrap();
            std::process::exit(0)
        });
        sleep(&machine, 10).await;
        machine.signal(node_host(&machine, 1), squall_effect::Signal::Interrupt);
        sleep(&machine, 10).await;
        support::result_of(&machine, 1, || async { fs::exists("destructor").unwrap() }).await
    };
    let (destructor_wrote, _) = squall_machine::Machine::run_watched(
        squall_machine::MachineConfig::minimal(7),
        seen.clone(),
        body,
    )
    .unwrap();
    let errors: Vec<_> = seen
        .all()
        .into_iter()
        .map(|(.., observation)| observation)
        .filter(|observation| matches!(observation, Refused { .. } | Panicked { .. }))
        .collect();
    let exit = |code: u8| Refused {
        why: format!("called process::exit({code})"),
    };
    assert_eq!(
        errors,
        [
            exit(0),
            exit(3),
            Panicked {
                message: "called process::abort".to_string()
            },
            exit(4)
        ]
    );
    assert!(!destructor_wrote);
}

#[test]
fn time_passes_for_a_node_that_spins() {
    let (spun, yielded, received) = on_machine(7, |machine| async move {
        boot(&machine, 2, || async {
            tokio::time::sleep(ms(50)).await;
            net::TcpStream::connect("n1:7000").await.unwrap()
        });
        support::result_of(&machine, 1, || async {
            let listener = net::TcpListener::bind("0.0.0.0:7000").await.unwrap();
            let began = Instant::now();
            (0..1_000)
                .for_each(|_| assert_eq!(Instant::now(), began, "ordinary reads take no time"));
            while began.elapsed() < ms(2) {}
            let spun = began.elapsed();
            let timer = tokio::spawn(tokio::time::sleep(ms(20)));
            let accept = tokio::spawn(async move { listener.accept().await.unwrap() });
            while !timer.is_finished() {
                tokio::task::yield_now().await;
            }
            let yielded = began.elapsed();
            while !accept.is_finished() {
                tokio::task::yield_now().await;
            }
            (spun, yielded, began.elapsed())
        })
        .await
    });
    assert!(
        (ms(2)..ms(3)).contains(&spun) && (ms(22)..ms(28)).contains(&yielded),
        "{spun:?}, {yielded:?}"
    );
    assert!((ms(50)..ms(100)).contains(&received), "{received:?}");
}

/// Writes a real file when dropped.
struct WritesRealFileOnDrop(std::path::PathBuf);

impl Drop for WritesRealFileOnDrop {
    fn drop(&mut self) {
        let _ = std::fs::write(&self.0, "x");
    }
}

#[test]
fn destructors_cannot_write_real_files() {
    let path = std::env::temp_dir().join("squall-no-dropped-task-writes-this");
    let file = path.clone();
    let killed = on_machine(7, move |machine| async move {
        support::boot(&machine, 1, move || async move {
            let _guard = WritesRealFileOnDrop(file);
            std::future::pending::<()>().await;
        });
        sleep(&machine, 100).await;
        machine.end(node_host(&machine, 1), None);
        // The rejected write does not affect the next node.
        support::result_of(&machine, 2, || async { 7 }).await
    });
    assert_eq!(killed, 7);
    assert!(!path.exists());
    let file = path.clone();
    let message = abort_message_of(move || async move {
        let guard = WritesRealFileOnDrop(file);
        drop(tokio::spawn(async move {
            std::future::pending::<()>().await;
            drop(guard);
        }));
    });
    assert!(message.contains("would use the real disk"), "{message}");
    assert!(!path.exists());
}

/// Writes to the simulated disk when dropped, like a store that saves its state on shutdown.
#[derive(Debug)]
struct SavesOnDrop(fs::File);

impl Drop for SavesOnDrop {
    fn drop(&mut self) {
        assert!(fs::write("saved", "x").is_err() && self.0.write_all(b"x").is_err());
    }
}

#[test]
fn writes_after_a_kill_fail_without_panicking() {
    let (held, exists) = on_machine(7, |machine| async move {
        let slot = Arc::new(Mutex::new(None));
        let node_slot = slot.clone();
        support::boot(&machine, 1, move || async move {
            *node_slot.lock().unwrap() = Some(SavesOnDrop(fs::File::create("log").unwrap()));
            std::future::pending::<()>().await;
        });
        sleep(&machine, 100).await;
        machine.end(node_host(&machine, 1), None);
        sleep(&machine, 100).await;
        let held = slot.lock().unwrap().take();
        let text = format!("{held:?}");
        drop(held);
        (
            text,
            support::result_of(&machine, 1, || async { fs::exists("saved").unwrap() }).await,
        )
    });
    assert!(held.contains("File") && !exists, "{held}");
}

// ---- Blocking waits, threads and other real resources.

#[test]
fn waits_for_a_lock_held_by_another_run() {
    static LOCK: Mutex<u32> = Mutex::new(0);
    let held = LOCK.lock().unwrap();
    let waiter = std::thread::spawn(|| {
        on_node(|| async {
            let began = Instant::now();
            *LOCK.lock().unwrap() += 1;
            began.elapsed()
        })
    });
    std::thread::sleep(ms(200));
    drop(held);
    assert_eq!(waiter.join().unwrap(), Duration::ZERO);
    assert_eq!(*LOCK.lock().unwrap(), 1);
}

#[test]
fn a_timed_wait_blocks_the_node() {
    let waited = on_node(|| async {
        let began = Instant::now();
        let (_tx, rx) = std::sync::mpsc::channel::<()>();
        assert!(rx.recv_timeout(ms(200)).is_err());
        let pair = (std::sync::Mutex::new(()), std::sync::Condvar::new());
        assert!(
            pair.1
                .wait_timeout(pair.0.lock().unwrap(), ms(100))
                .unwrap()
                .1
                .timed_out()
        );
        began.elapsed()
    });
    assert!((ms(300)..ms(302)).contains(&waited), "{waited:?}");
}

#[test]
fn real_sockets_threads_and_processes_abort_the_run() {
    let message = abort_message_of(|| async { drop(std::net::TcpListener::bind("127.0.0.1:0")) });
    assert!(message.contains("Use squall_host::net"), "{message}");
    let message = abort_message_of(|| async { drop(std::net::UdpSocket::bind("127.0.0.1:0")) });
    assert!(message.contains("UDP"), "{message}");
    let message = abort_message_of(|| async { drop(std::thread::Builder::new().spawn(|| {})) });
    assert!(message.contains("Use tokio::spawn"), "{message}");
    let message = abort_message_of(|| async { drop(tokio::task::spawn_blocking(|| {}).await) });
    assert!(
        message.contains("squall_host::task::spawn_blocking"),
        "{message}"
    );
    let message = abort_message_of(|| async { drop(std::process::Command::new("true").status()) });
    assert!(message.contains("another process"), "{message}");
    let message = abort_message_of(|| async { drop(tokio::fs::read("x").await) });
    assert!(message.contains("squall_host::tokio_fs"), "{message}");
    let message =
        abort_message_of(|| async { task::spawn_blocking(|| drop(std::fs::read("x"))).await });
    assert!(message.contains("real disk"), "{message}");
}

#[test]
fn tokio_sockets_abort_the_run_with_a_hint() {
    let message =
        abort_message_of(|| async { drop(tokio::net::TcpListener::bind("127.0.0.1:0").await) });
    assert!(message.contains("squall_host::net"), "{message}");
}

#[test]
fn tokio_signals_panic() {
    let message = panic_message_of(|| async { drop(tokio::signal::ctrl_c().await) });
    assert!(
        message.contains("squall_host::signal") || message.contains("IO is disabled"),
        "{message}"
    );
}

// ---- Signals.

#[test]
fn a_signal_runs_its_handler_or_ends_the_node() {
    use squall_effect::Signal;
    use squall_host::signal::{self, unix::SignalKind};
    let (received, running) = on_machine(7, |machine| async move {
        let received = Arc::new(Mutex::new(Vec::new()));
        let node_received = received.clone();
        machine.boot(node_host(&machine, 1), move |_| async move {
            squall_host::run(async move {
                let mut terminate = signal::unix::signal(SignalKind::terminate()).unwrap();
                tokio::select! {
                    _ = signal::ctrl_c() => node_received.lock().unwrap().push("Ctrl-C"),
                    _ = terminate.recv() => node_received.lock().unwrap().push("terminate"),
                }
                // Simulates the work of a graceful shutdown.
                tokio::time::sleep(ms(100)).await;
                signal::ctrl_c().await.unwrap();
                node_received.lock().unwrap().push("Ctrl-C");
            })
            .await
        });
        boot(&machine, 2, || tokio::time::sleep(ms(60_000)));
        sleep(&machine, 100).await;
        let (one, two) = (node_host(&machine, 1), node_host(&machine, 2));
        let running = || [machine.is_running(one), machine.is_running(two)];
        assert!(machine.signal(one, Signal::Terminate) && machine.signal(two, Signal::Terminate));
        sleep(&machine, 50).await;
        let mut seen = vec![running()];
        // A paused node handles a signal only after it resumes.
        sleep(&machine, 100).await;
        machine.pause(one);
        machine.signal(one, Signal::Interrupt);
        sleep(&machine, 100).await;
        seen.push(running());
        machine.resume(one);
        sleep(&machine, 10).await;
        seen.push(running());
        assert!(
            !machine.signal(one, Signal::Terminate),
            "the node should have exited"
        );
        (received.lock().unwrap().clone(), seen)
    });
    assert_eq!(received, ["terminate", "Ctrl-C"]);
    assert_eq!(running, [[true, false], [true, false], [false, false]]);
}

// ---- Determinism.

#[test]
fn two_runs_of_one_seed_are_the_same_to_the_nanosecond() {
    /// Runs two clients against a server that appends each request to a file, responds with the
    /// file's length, and repeatedly loses power. Returns each call's node, time and result.
    fn run(seed: u64) -> Vec<(u32, u64, String)> {
        on_machine(seed, |machine| async move {
            let log = Arc::new(Mutex::new(vec![]));
            let serve = || async {
                fs::create_dir_all("data").unwrap();
                let mut file = fs::OpenOptions::new()
                    .create(true)
                    .append(true)
                    .open("data/log")
                    .unwrap();
                fs::File::open("data").unwrap().sync_all().unwrap();
                let listener = net::TcpListener::bind("0.0.0.0:7000").await.unwrap();
                loop {
                    let (mut stream, _) = listener.accept().await.unwrap();
                    let mut request = [0; 8];
                    if stream.read_exact(&mut request).await.is_err() {
                        continue;
                    }
                    file.write_all(&request).unwrap();
                    file.sync_data().unwrap();
                    let length = fs::metadata("data/log").unwrap().len();
                    let _ = stream.write_all(&length.to_be_bytes()).await;
                }
            };
            support::boot(&machine, 1, serve);
            for i in [2, 3] {
                let log = log.clone();
                support::boot(&machine, i, move || async move {
                    let began = Instant::now();
                    loop {
                        let call = async {
                            let mut stream = net::TcpStream::connect("n1:7000").await?;
                            let number =
                                rand::TryRng::try_next_u64(&mut rand::rngs::SysRng).unwrap();
                            stream.write_all(&number.to_be_bytes()).await?;
                            let length = stream.read_u64().await?;
                            std::io::Result::Ok(format!("{number}: {length}"))
                        };
                        let result = match tokio::time::timeout(ms(80), call).await {
                            Ok(Ok(result)) => result,
                            Ok(Err(e)) => e.kind().to_string(),
                            Err(late) => late.to_string(),
                        };
                        log.lock()
                            .unwrap()
                            .push((i, began.elapsed().as_nanos() as u64, result));
                        tokio::time::sleep(ms(7)).await;
                    }
                });
            }
            for _ in 0..5 {
                sleep(&machine, 500).await;
                machine.end(node_host(&machine, 1), Some(PowerLoss::Chance));
                machine.change_clock(node_host(&machine, 2), ClockChange::Rate(50_000));
                sleep(&machine, 100).await;
                support::boot(&machine, 1, serve);
            }
            std::mem::take(&mut *log.lock().unwrap())
        })
    }
    let (one, again, other) = (run(11), run(11), run(12));
    assert!(one.len() > 100, "{}", one.len());
    assert!(
        one.iter().any(|(_, _, result)| result.contains("deadline"))
            && one.iter().any(|(_, _, result)| result.contains(": "))
    );
    assert_eq!(one, again);
    assert_ne!(one, other);
}

// ---- The process environment and the macros.

#[test]
fn a_node_has_its_own_process_and_an_empty_environment() {
    let path = std::env::var("PATH");
    assert!(path.is_ok() && std::process::id() > 1);
    let (id, path) = on_node(|| async { (std::process::id(), std::env::var("PATH")) });
    assert_eq!((id, path), (1, Err(std::env::VarError::NotPresent)));
}

#[test]
fn environment_variables_are_hidden_only_from_nodes() {
    const CHILD: &str = "SQUALL_PROBE_VARIABLES";
    // The checks run in a child process, because hiding the environment would affect other tests.
    if std::env::var(CHILD).is_ok() {
        squall_host::hide_environment();
        assert!(std::env::vars().count() > 0);
        assert_eq!(on_node(|| async { std::env::vars().count() }), 0);
        assert_eq!(std::env::var(CHILD).as_deref(), Ok("1"));
        assert!(
            std::env::var("SQUALL_PROBE").is_err(),
            "a prefix of a variable's name must not match"
        );
        let child = std::process::Command::new("env").output().unwrap();
        assert!(String::from_utf8_lossy(&child.stdout).contains(CHILD));
        return;
    }
    let this = std::env::current_exe().unwrap();
    let test = "environment_variables_are_hidden_only_from_nodes";
    let child = std::process::Command::new(this)
        .args(["--exact", test, "--nocapture"])
        .env(CHILD, "1")
        .output()
        .unwrap();
    assert!(
        child.status.success(),
        "{}",
        String::from_utf8_lossy(&child.stderr)
    );
}

#[test]
fn bug_failpoint_and_sometimes_macros_work() {
    use squall_host::named::{CodeSiteKind, code_sites};
    async fn count_rounds(counter: Arc<AtomicU32>) {
        loop {
            if squall_host::bug!("probe-bug", "it counts twice") {
                counter.fetch_add(1, Ordering::Relaxed);
            }
            counter.fetch_add(1, Ordering::Relaxed);
            squall_host::sometimes!("probe-place");
            squall_host::failpoint!("probe-failpoint")
                .await
                .expect("no fault injects an error");
            tokio::time::sleep(ms(100)).await;
        }
    }
    let found: Vec<_> = code_sites()
        .into_iter()
        .map(|place| (place.kind, place.name, place.about))
        .collect();
    let all = [
        (CodeSiteKind::Bug, "probe-bug", "it counts twice"),
        (CodeSiteKind::Failpoint, "probe-failpoint", ""),
        (CodeSiteKind::Sometimes, "probe-place", ""),
    ];
    assert_eq!(found, all);
    for planted in [false, true] {
        let seen = Arc::new(squall_machine::ObservationLog::default());
        let counter = Arc::new(AtomicU32::new(0));
        let count = counter.clone();
        let mut config = squall_machine::MachineConfig::minimal(7);
        config.bugs.extend(planted.then(|| "probe-bug".to_string()));
        let body = |machine: Arc<squall_machine::Machine>| async move {
            support::boot(&machine, 1, move || count_rounds(count));
            sleep(&machine, 450).await;
            let strike = squall_effect::FailpointAction::Kill;
            let armed = squall_effect::ArmedFailpoint {
                point: "probe-failpoint".to_string(),
                skip: 0,
                times: 1,
                strike,
                restart_after: None,
            };
            machine.arm(
                node_host(&machine, 1),
                &squall_history::FaultRef {
                    id: "f".to_string(),
                    kind: "failpoint".to_string(),
                },
                armed,
            );
            sleep(&machine, 550).await;
            machine.is_running(node_host(&machine, 1))
        };
        let (is_running, _) =
            squall_machine::Machine::run_watched(config, seen.clone(), body).expect("no panic");
        assert!(!is_running, "the node should die at the failpoint");
        // The node completes five rounds and dies in the sixth.
        assert_eq!(
            counter.load(Ordering::Relaxed),
            if planted { 12 } else { 6 }
        );
        let reached = seen.all().into_iter().filter(|(_, _, observation)| {
            *observation
                == squall_history::Observation::Reached {
                    place: "probe-place".to_string(),
                }
        });
        assert_eq!(reached.count(), 6);
    }
}
