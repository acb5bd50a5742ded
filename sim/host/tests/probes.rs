//! What works inside a node, and what does not: each row of `docs/reference/host.md` is a test here.

#![cfg(madsim)]
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "what services use is what is tried here"
)]

mod ports;
mod support;

use squall_effect::{ClockChange, PowerLoss};
use squall_host::{fs, net, outside, rpc, rpc_0_13, task, tokio_fs};
use std::{
    io::{Read, Seek, SeekFrom, Write},
    sync::{
        Arc, Mutex,
        atomic::{AtomicU32, Ordering},
    },
    time::{Duration, Instant, SystemTime},
};
use support::{aborts_with, boot, ends_with, n, on_machine, on_node, sleep};
use tokio::io::{AsyncReadExt, AsyncSeekExt, AsyncWriteExt};

const fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

// ---- Time.

#[test]
fn timers_tasks_and_channels_are_tokios_own() {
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
    // 90 ms for the tasks, 5 for the timeout, 40 for the interval, whose first tick is at once; a millisecond more for each wait.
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
fn every_clock_is_the_nodes_own() {
    let shown = Arc::new(Mutex::new(None));
    let told = shown.clone();
    let (std_, tokio_, wall, really) = on_machine(7, move |machine| async move {
        let run = move || async move {
            let (std_, tokio_, wall) = (
                Instant::now(),
                tokio::time::Instant::now(),
                SystemTime::now(),
            );
            tokio::time::sleep(ms(5_500)).await;
            *told.lock().unwrap() =
                Some((std_.elapsed(), tokio_.elapsed(), wall.elapsed().unwrap()));
        };
        support::boot(&machine, 1, run);
        // A tenth too fast.
        machine.change_clock(n(&machine, 1), ClockChange::Rate(100_000));
        let began = machine.now();
        while shown.lock().unwrap().is_none() {
            sleep(&machine, 1).await;
        }
        let (std_, tokio_, wall) = shown.lock().unwrap().unwrap();
        (std_, tokio_, wall, machine.now().since(began))
    });
    assert!(
        (ms(4_995)..ms(5_010)).contains(&really),
        "5.5 s of its clock are 5 s: {really:?}"
    );
    for clock in [std_, tokio_, wall] {
        assert!((ms(5_499)..ms(5_503)).contains(&clock), "{clock:?}");
    }
}

#[test]
fn a_leap_of_the_clock_makes_timers_due() {
    let really = on_machine(7, |machine| async move {
        let done = Arc::new(AtomicU32::new(0));
        let told = done.clone();
        support::boot(&machine, 1, move || async move {
            tokio::time::sleep(Duration::from_secs(60)).await;
            told.store(1, Ordering::Relaxed);
        });
        sleep(&machine, 100).await;
        machine.change_clock(n(&machine, 1), ClockChange::Leap(Duration::from_secs(59)));
        while done.load(Ordering::Relaxed) == 0 {
            sleep(&machine, 1).await;
        }
        machine.now()
    });
    assert!((995..1_010).contains(&(really.0 / 1_000_000)), "{really}");
}

#[test]
fn a_pause_stops_it_and_a_kill_ends_it() {
    let (before, still, after, dead) = on_machine(7, |machine| async move {
        let ticks = Arc::new(AtomicU32::new(0));
        let told = ticks.clone();
        support::boot(&machine, 1, move || async move {
            loop {
                tokio::time::sleep(ms(10)).await;
                told.fetch_add(1, Ordering::Relaxed);
            }
        });
        let n1 = n(&machine, 1);
        let after = async |ms| {
            sleep(&machine, ms).await;
            ticks.load(Ordering::Relaxed)
        };
        let before = after(1_000).await;
        machine.pause(n1);
        let still = after(1_000).await;
        machine.resume(n1);
        let after_it = after(1_000).await;
        machine.end(n1, None);
        let dead = after(1_000).await;
        (before, still, after_it, dead)
    });
    assert!((85..=100).contains(&before), "{before}");
    assert!(still <= before + 1, "{before}, then {still}");
    assert!(after > still + 80, "{still}, then {after}");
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
fn a_blocking_job_runs_beside_the_tasks() {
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
        machine.end(n(&machine, 1), None);
        sleep(&machine, 100).await;
        support::result_of(&machine, 1, || async { fs::exists("late").unwrap() }).await
    });
    assert!(!exists);
    let why = ends_with(|| async { task::spawn_blocking(|| panic!("in a job")).await });
    assert!(why.starts_with("in a job"), "{why}");
}

// ---- Randomness.

#[test]
fn randomness_is_the_nodes_own_and_the_same_in_each_run() {
    let drawn = |seed| {
        on_machine(seed, |machine| async move {
            support::result_of(&machine, 1, || async {
                let mut by_number = [0_u8; 16];
                #[allow(unsafe_code, reason = "as getrandom 0.2 asks")]
                // SAFETY: a buffer of this length.
                let got = unsafe {
                    libc::syscall(
                        libc::SYS_getrandom,
                        by_number.as_mut_ptr(),
                        by_number.len(),
                        0,
                    )
                };
                assert_eq!(got, 16);
                let map: std::collections::HashMap<u32, u32> = (0..50).map(|i| (i, i)).collect();
                (
                    by_number,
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
fn connections_by_name_and_on_every_address() {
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
            let known: Vec<String> = net::lookup_host("n1:7000")
                .await
                .unwrap()
                .map(|addr| addr.to_string())
                .collect();
            assert_eq!(known, ["10.0.0.1:7000"]);
            assert_eq!(
                net::lookup_host("nobody:1").await.err().unwrap().kind(),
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
            let mut answer = vec![0; 300_000];
            let asked: Vec<u8> = (0..answer.len()).map(|i| i as u8).collect();
            let (mut from, mut to) = stream.into_split();
            let sends = tokio::spawn(async move { to.write_all(&asked).await.map(|()| asked) });
            from.read_exact(&mut answer).await.unwrap();
            sends.await.unwrap().unwrap() == answer
        })
        .await
    });
    assert!(echoed);
}

#[test]
fn tonics_own_client_and_server_talk_over_the_machines_network() {
    let (before, cut, healed) = on_machine(7, |machine| async move {
        support::boot(&machine, 1, || async {
            let router =
                tonic::transport::Server::builder().add_routes(tonic::service::Routes::default());
            rpc::serve(router, "10.0.0.1:7000".parse().unwrap())
                .await
                .unwrap();
        });
        let (n1, n2) = (n(&machine, 1), n(&machine, 2));
        let told = Arc::new(Mutex::new(vec![]));
        let tells = told.clone();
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
                        let path = http::uri::PathAndQuery::from_static("/nobody.Serves/This");
                        client
                            .unary(tonic::Request::new(()), path, codec)
                            .await
                            .unwrap_err()
                            .code()
                    }
                };
                tells.lock().unwrap().push(code);
                tokio::time::sleep(ms(100)).await;
            }
        });
        let last = || *told.lock().unwrap().last().unwrap();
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
    // Nobody serves it: the server said so.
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
fn tonic_0_13_talks_too_and_a_server_ends_by_its_signal() {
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
fn a_client_of_a_cluster_that_really_runs_has_the_originals() {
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
        let names: Vec<_> = fs::read_dir("data/wal")
            .unwrap()
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .collect();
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
fn what_was_not_synced_is_lost_with_the_power() {
    let (synced, not, named) = on_machine(7, |machine| async move {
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
        machine.end(n(&machine, 1), Some(PowerLoss::Everything));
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
    assert_eq!((not, named), (None, false));
}

#[test]
fn a_sync_takes_its_time_of_the_node_or_of_the_task() {
    let (blocking, meanwhile, waiting, others) = on_node(|| async {
        let ticks = Arc::new(AtomicU32::new(0));
        let counts = ticks.clone();
        tokio::spawn(async move {
            loop {
                tokio::time::sleep(ms(1)).await;
                counts.fetch_add(1, Ordering::Relaxed);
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
        let (blocking, meanwhile) = (began.elapsed(), ticks.load(Ordering::Relaxed) - before);
        tokio::time::sleep(ms(10)).await;
        let file = tokio_fs::File::from(file);
        let (began, before) = (Instant::now(), ticks.load(Ordering::Relaxed));
        for _ in 0..10 {
            file.sync_data().await.unwrap();
        }
        (
            blocking,
            meanwhile,
            began.elapsed(),
            ticks.load(Ordering::Relaxed) - before,
        )
    });
    // A sync of this disk takes 2 ms.
    assert!(
        (ms(20)..ms(22)).contains(&blocking) && meanwhile == 0,
        "{blocking:?}, meanwhile {meanwhile}"
    );
    assert!(
        (ms(20)..ms(24)).contains(&waiting) && others > 5,
        "{waiting:?}, meanwhile {others}"
    );
}

#[test]
fn the_ports_of_the_machine_can_be_awaited() {
    let slept = on_node(|| async {
        use squall_env::Env;
        let began = Instant::now();
        outside(squall_machine::SimEnv::sleep(ms(50))).await;
        began.elapsed()
    });
    assert!((ms(50)..ms(53)).contains(&slept), "{slept:?}");
}

// ---- What cannot be simulated ends the node, with what to use.

#[test]
fn a_panic_anywhere_ends_the_node() {
    let why = ends_with(|| async {
        tokio::spawn(async { panic!("in a task that nobody waits for") });
        tokio::time::sleep(ms(10)).await;
    });
    assert!(
        why.starts_with("in a task that nobody waits for at probes.rs:"),
        "{why}"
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
        let why = aborts_with(move || async move { call(&file) });
        assert!(
            why.contains(&format!("({path:?}) would use the real disk"))
                && why.contains("squall_host::fs"),
            "{why}"
        );
    }
    assert!(path.symlink_metadata().is_err());
}

/// Makes a system call without libc, as rustix does.
#[allow(unsafe_code, reason = "the tests pass valid arguments")]
fn raw_syscall(number: i64, [a, b, c]: [i64; 3]) -> i64 {
    let result;
    unsafe {
        std::arch::asm!("syscall", inlateout("rax") number => result, in("rdi") a, in("rsi") b, in("rdx") c, out("rcx") _, out("r11") _);
    }
    result
}

#[test]
fn any_other_system_call_aborts_the_run() {
    let why = aborts_with(|| async { raw_syscall(libc::SYS_getpriority, [0; 3]) });
    assert!(why.contains("system call 140 is not simulated"), "{why}");
    let why = aborts_with(|| async { drop(std::io::pipe()) });
    assert!(why.contains("pipe2"), "{why}");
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
    let seen = Arc::new(squall_machine::Seen::default());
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
            assert!(!machine.is_running(n(&machine, 1)) && machine.is_running(n(&machine, 2)));
        }
        // A clean exit on request is no error.
        boot(&machine, 1, || async {
            squall_host::signal::ctrl_c().await.unwrap();
            std::process::exit(0)
        });
        sleep(&machine, 10).await;
        machine.signal(n(&machine, 1), squall_effect::Signal::Interrupt);
        sleep(&machine, 10).await;
        support::result_of(&machine, 1, || async { fs::exists("destructor").unwrap() }).await
    };
    let (destructor_wrote, _) = squall_machine::Machine::run_watched(
        squall_machine::MachineConfig::bare(7),
        seen.clone(),
        body,
    )
    .unwrap();
    let errors: Vec<_> = seen
        .all()
        .into_iter()
        .map(|(.., saw)| saw)
        .filter(|saw| matches!(saw, Refused { .. } | Panicked { .. }))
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

/// Touches a real file when it is dropped.
struct Untidy(std::path::PathBuf);

impl Drop for Untidy {
    fn drop(&mut self) {
        let _ = std::fs::write(&self.0, "x");
    }
}

#[test]
fn what_is_dropped_with_a_node_touches_nothing_either() {
    let path = std::env::temp_dir().join("squall-no-dropped-task-writes-this");
    let file = path.clone();
    let killed = on_machine(7, move |machine| async move {
        support::boot(&machine, 1, move || async move {
            let _untidy = Untidy(file);
            std::future::pending::<()>().await;
        });
        sleep(&machine, 100).await;
        machine.end(n(&machine, 1), None);
        // The next node knows nothing of it.
        support::result_of(&machine, 2, || async { 7 }).await
    });
    assert_eq!(killed, 7);
    assert!(!path.exists());
    let file = path.clone();
    let why = aborts_with(move || async move {
        let untidy = Untidy(file);
        drop(tokio::spawn(async move {
            std::future::pending::<()>().await;
            drop(untidy);
        }));
    });
    assert!(why.contains("would use the real disk"), "{why}");
    assert!(!path.exists());
}

/// Writes a file of the node's when it is dropped, as a store does that saves its state then.
#[derive(Debug)]
struct Saves(fs::File);

impl Drop for Saves {
    fn drop(&mut self) {
        assert!(fs::write("saved", "x").is_err() && self.0.write_all(b"x").is_err());
    }
}

#[test]
fn what_outlives_its_node_writes_nothing_and_does_not_panic() {
    let (held, exists) = on_machine(7, |machine| async move {
        let kept = Arc::new(Mutex::new(None));
        let keeps = kept.clone();
        support::boot(&machine, 1, move || async move {
            *keeps.lock().unwrap() = Some(Saves(fs::File::create("log").unwrap()));
            std::future::pending::<()>().await;
        });
        sleep(&machine, 100).await;
        machine.end(n(&machine, 1), None);
        sleep(&machine, 100).await;
        let held = kept.lock().unwrap().take();
        let text = format!("{held:?}");
        drop(held);
        (
            text,
            support::result_of(&machine, 1, || async { fs::exists("saved").unwrap() }).await,
        )
    });
    assert!(held.contains("File") && !exists, "{held}");
}

// ---- There is one thread.

#[test]
fn a_lock_that_another_run_of_this_process_holds_is_waited_for() {
    static LOCK: Mutex<u32> = Mutex::new(0);
    let held = LOCK.lock().unwrap();
    let waits = std::thread::spawn(|| {
        on_node(|| async {
            let began = Instant::now();
            *LOCK.lock().unwrap() += 1;
            began.elapsed()
        })
    });
    std::thread::sleep(ms(200));
    drop(held);
    assert_eq!(waits.join().unwrap(), Duration::ZERO);
    assert_eq!(*LOCK.lock().unwrap(), 1);
}

#[test]
fn to_wait_for_another_thread_for_a_while_blocks_the_node() {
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
    let why = aborts_with(|| async { drop(std::net::TcpListener::bind("127.0.0.1:0")) });
    assert!(why.contains("Use squall_host::net"), "{why}");
    let why = aborts_with(|| async { drop(std::net::UdpSocket::bind("127.0.0.1:0")) });
    assert!(why.contains("UDP"), "{why}");
    let why = aborts_with(|| async { drop(std::thread::Builder::new().spawn(|| {})) });
    assert!(why.contains("Use tokio::spawn"), "{why}");
    let why = aborts_with(|| async { drop(tokio::task::spawn_blocking(|| {}).await) });
    assert!(why.contains("squall_host::task::spawn_blocking"), "{why}");
    let why = aborts_with(|| async { drop(std::process::Command::new("true").status()) });
    assert!(why.contains("another process"), "{why}");
    let why = aborts_with(|| async { drop(tokio::fs::read("x").await) });
    assert!(why.contains("squall_host::tokio_fs"), "{why}");
    let why = aborts_with(|| async { task::spawn_blocking(|| drop(std::fs::read("x"))).await });
    assert!(why.contains("real disk"), "{why}");
}

#[test]
fn tokios_own_sockets_say_what_to_use() {
    let why = aborts_with(|| async { drop(tokio::net::TcpListener::bind("127.0.0.1:0").await) });
    assert!(why.contains("squall_host::net"), "{why}");
}

#[test]
fn tokios_own_signals_say_what_to_use() {
    let why = ends_with(|| async { drop(tokio::signal::ctrl_c().await) });
    assert!(
        why.contains("squall_host::signal") || why.contains("IO is disabled"),
        "{why}"
    );
}

// ---- Signals.

#[test]
fn who_listens_for_a_signal_ends_in_its_own_way_and_who_does_not_at_once() {
    use squall_effect::Signal;
    use squall_host::signal::{self, unix::SignalKind};
    let (told, running) = on_machine(7, |machine| async move {
        let told = Arc::new(Mutex::new(Vec::new()));
        let tell = told.clone();
        machine.boot(n(&machine, 1), move |_| async move {
            squall_host::run(async move {
                let mut terminate = signal::unix::signal(SignalKind::terminate()).unwrap();
                tokio::select! {
                    _ = signal::ctrl_c() => tell.lock().unwrap().push("Ctrl-C"),
                    _ = terminate.recv() => tell.lock().unwrap().push("terminate"),
                }
                // What it has to do yet.
                tokio::time::sleep(ms(100)).await;
                signal::ctrl_c().await.unwrap();
                tell.lock().unwrap().push("Ctrl-C");
            })
            .await
        });
        boot(&machine, 2, || tokio::time::sleep(ms(60_000)));
        sleep(&machine, 100).await;
        let (one, two) = (n(&machine, 1), n(&machine, 2));
        let running = || [machine.is_running(one), machine.is_running(two)];
        assert!(machine.signal(one, Signal::Terminate) && machine.signal(two, Signal::Terminate));
        sleep(&machine, 50).await;
        let mut seen = vec![running()];
        // While it is stopped it hears nothing.
        sleep(&machine, 100).await;
        machine.pause(one);
        machine.signal(one, Signal::Interrupt);
        sleep(&machine, 100).await;
        seen.push(running());
        machine.resume(one);
        sleep(&machine, 10).await;
        seen.push(running());
        assert!(!machine.signal(one, Signal::Terminate), "nobody is there");
        (told.lock().unwrap().clone(), seen)
    });
    assert_eq!(told, ["terminate", "Ctrl-C"]);
    assert_eq!(running, [[true, false], [true, false], [false, false]]);
}

// ---- All of it.

#[test]
fn two_runs_of_one_seed_are_the_same_to_the_nanosecond() {
    /// Two nodes ask a third one, which keeps what it is told in a file, loses power now and then, and counts.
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
                    let mut asked = [0; 8];
                    if stream.read_exact(&mut asked).await.is_err() {
                        continue;
                    }
                    file.write_all(&asked).unwrap();
                    file.sync_data().unwrap();
                    let kept = fs::metadata("data/log").unwrap().len();
                    let _ = stream.write_all(&kept.to_be_bytes()).await;
                }
            };
            support::boot(&machine, 1, serve);
            for i in [2, 3] {
                let log = log.clone();
                support::boot(&machine, i, move || async move {
                    let began = Instant::now();
                    loop {
                        let ask = async {
                            let mut stream = net::TcpStream::connect("n1:7000").await?;
                            let number =
                                rand::TryRng::try_next_u64(&mut rand::rngs::SysRng).unwrap();
                            stream.write_all(&number.to_be_bytes()).await?;
                            let kept = stream.read_u64().await?;
                            std::io::Result::Ok(format!("{number}: {kept}"))
                        };
                        let said = match tokio::time::timeout(ms(80), ask).await {
                            Ok(Ok(said)) => said,
                            Ok(Err(e)) => e.kind().to_string(),
                            Err(late) => late.to_string(),
                        };
                        log.lock()
                            .unwrap()
                            .push((i, began.elapsed().as_nanos() as u64, said));
                        tokio::time::sleep(ms(7)).await;
                    }
                });
            }
            for _ in 0..5 {
                sleep(&machine, 500).await;
                machine.end(n(&machine, 1), Some(PowerLoss::Chance));
                machine.change_clock(n(&machine, 2), ClockChange::Rate(50_000));
                sleep(&machine, 100).await;
                support::boot(&machine, 1, serve);
            }
            std::mem::take(&mut *log.lock().unwrap())
        })
    }
    let (one, again, other) = (run(11), run(11), run(12));
    assert!(one.len() > 100, "{}", one.len());
    assert!(
        one.iter().any(|(_, _, said)| said.contains("deadline"))
            && one.iter().any(|(_, _, said)| said.contains(": "))
    );
    assert_eq!(one, again);
    assert_ne!(one, other);
}

#[test]
fn each_row_of_the_page_names_a_test_and_each_test_has_a_row() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/host.md");
    let page = std::fs::read_to_string(path).unwrap_or_else(|e| panic!("cannot read {path}: {e}"));
    // The section on stuck runs has its tests in squall-harness, because they need a process each.
    let page = page.split("## Hangs and crashes").next().unwrap();
    let tests = include_str!("probes.rs");
    // Each table starts with a header and a separator.
    let rows = page
        .split("\n\n")
        .flat_map(|block| block.lines().filter(|line| line.starts_with("| ")).skip(2));
    let mut named: Vec<&str> = Vec::new();
    for row in rows {
        let last_cell = row.rsplit(" | ").next().unwrap();
        assert!(last_cell.contains('`'), "this row names no test: {row}");
        named.extend(last_cell.split('`').skip(1).step_by(2));
    }
    let mut there: Vec<&str> = tests
        .split("#[test]\nfn ")
        .skip(1)
        .filter_map(|rest| rest.split('(').next())
        .collect();
    there.retain(|test| !test.starts_with("each_row_of_the_page"));
    assert_eq!(named.len(), there.len(), "{named:?}");
    there
        .iter()
        .for_each(|test| assert!(named.contains(test), "no row of the page names {test}"));
}

// ---- The rest of the world, and places with names.

#[test]
fn a_node_has_its_own_process_and_an_empty_environment() {
    let path = std::env::var("PATH");
    assert!(path.is_ok() && std::process::id() > 1);
    let (id, path) = on_node(|| async { (std::process::id(), std::env::var("PATH")) });
    assert_eq!((id, path), (1, Err(std::env::VarError::NotPresent)));
}

#[test]
fn a_node_lists_no_variables_and_its_process_keeps_them() {
    const CHILD: &str = "SQUALL_PROBE_VARIABLES";
    // In a process of its own: others of this one list theirs.
    if std::env::var(CHILD).is_ok() {
        squall_host::hide_environment();
        assert!(std::env::vars().count() > 0);
        assert_eq!(on_node(|| async { std::env::vars().count() }), 0);
        assert_eq!(std::env::var(CHILD).as_deref(), Ok("1"));
        assert!(
            std::env::var("SQUALL_PROBE").is_err(),
            "a name that another one begins with"
        );
        let child = std::process::Command::new("env").output().unwrap();
        assert!(String::from_utf8_lossy(&child.stdout).contains(CHILD));
        return;
    }
    let this = std::env::current_exe().unwrap();
    let test = "a_node_lists_no_variables_and_its_process_keeps_them";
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
fn places_with_names_are_found_planted_struck_and_told() {
    use squall_host::named::{PlaceKind, places};
    async fn served(told: Arc<AtomicU32>) {
        loop {
            if squall_host::bug!("probe-bug", "it counts twice") {
                told.fetch_add(1, Ordering::Relaxed);
            }
            told.fetch_add(1, Ordering::Relaxed);
            squall_host::sometimes!("probe-place");
            squall_host::failpoint!("probe-seam")
                .await
                .expect("nothing is armed");
            tokio::time::sleep(ms(100)).await;
        }
    }
    let found: Vec<_> = places()
        .into_iter()
        .map(|place| (place.kind, place.name, place.about))
        .collect();
    let all = [
        (PlaceKind::Bug, "probe-bug", "it counts twice"),
        (PlaceKind::Failpoint, "probe-seam", ""),
        (PlaceKind::Sometimes, "probe-place", ""),
    ];
    assert_eq!(found, all);
    for planted in [false, true] {
        let seen = Arc::new(squall_machine::Seen::default());
        let told = Arc::new(AtomicU32::new(0));
        let count = told.clone();
        let mut config = squall_machine::MachineConfig::bare(7);
        config.bugs.extend(planted.then(|| "probe-bug".to_string()));
        let body = |machine: Arc<squall_machine::Machine>| async move {
            support::boot(&machine, 1, move || served(count));
            sleep(&machine, 450).await;
            let strike = squall_effect::Strike::Kill;
            let armed = squall_effect::Armed {
                point: "probe-seam".to_string(),
                skip: 0,
                times: 1,
                strike,
                restart_after: None,
            };
            machine.arm(
                n(&machine, 1),
                &squall_history::FaultRef {
                    id: "f".to_string(),
                    kind: "failpoint".to_string(),
                },
                armed,
            );
            sleep(&machine, 550).await;
            machine.is_running(n(&machine, 1))
        };
        let (runs, _) =
            squall_machine::Machine::run_watched(config, seen.clone(), body).expect("no panic");
        assert!(!runs, "it is killed at the failpoint");
        // Of five rounds and the one in which it dies.
        assert_eq!(told.load(Ordering::Relaxed), if planted { 12 } else { 6 });
        let reached = seen.all().into_iter().filter(|(_, _, saw)| {
            *saw == squall_history::Observation::Reached {
                place: "probe-place".to_string(),
            }
        });
        assert_eq!(reached.count(), 6);
    }
}
