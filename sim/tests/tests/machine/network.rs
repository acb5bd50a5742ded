//! Tests the guarantees of the simulated network, using raw TCP streams between two nodes.

use crate::support::{n, on_machine, run_on, sleep};
use squall_effect::{LinkChange, Probability, Span};
use squall_env::{Env, Listener, Net};
use squall_machine::{
    CONNECT_TIMEOUT, HostFault, HostId, Keepalive, Machine, RETRANSMIT_TIMEOUT, SimEnv, SimNet,
    SimStream, USER_TIMEOUT,
};
use std::{
    io,
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// The events at both ends of a connection, each with its simulated time in milliseconds.
#[derive(Clone, Default)]
struct Log(Arc<Mutex<Vec<(u64, String)>>>);

impl Log {
    fn add(&self, machine: &Machine, event: impl Into<String>) {
        self.0
            .lock()
            .unwrap()
            .push((machine.now().0 / 1_000_000, event.into()));
    }

    /// Returns the time at which `event` first occurred.
    fn at(&self, event: &str) -> Option<u64> {
        self.0
            .lock()
            .unwrap()
            .iter()
            .find(|(_, w)| w == event)
            .map(|(at, _)| *at)
    }

    fn expect(&self, event: &str) -> u64 {
        self.at(event)
            .unwrap_or_else(|| panic!("{event:?} never happened: {:?}", self.0.lock().unwrap()))
    }
}

/// Boots a process on n2 that accepts connections, and logs each byte and how each stream ends.
fn boot_reader(machine: &Arc<Machine>, log: &Log) {
    let (log, m) = (log.clone(), machine.clone());
    let addr = machine.addr(n(machine, 2), 80);
    machine.boot(n(machine, 2), |_| async move {
        let mut listener = SimNet::current().listen(addr).await.unwrap();
        loop {
            let (mut stream, _) = listener.accept().await.unwrap();
            log.add(&m, "accepted");
            let (log, m) = (log.clone(), m.clone());
            drop(SimEnv::spawn(async move {
                let mut byte = [0; 1];
                loop {
                    match stream.read(&mut byte).await {
                        Ok(0) => return log.add(&m, "end"),
                        Ok(_) => log.add(&m, format!("got {}", byte[0])),
                        Err(e) => return log.add(&m, format!("reader: {:?}", e.kind())),
                    }
                }
            }));
        }
    });
}

/// Boots a process on n1 that connects to n2 and writes the bytes 1 to `count`, one every
/// `interval_ms`. It then waits for the stream to end.
fn boot_writer(machine: &Arc<Machine>, log: &Log, interval_ms: u64, count: u8) {
    boot_writer_with(machine, log, interval_ms, count, |_| {});
}

/// Boots a process on n1 that connects to n2, calls `configure` on its socket and writes the bytes
/// 1 to `count`, one every `interval_ms`.
fn boot_writer_with(
    machine: &Arc<Machine>,
    log: &Log,
    interval_ms: u64,
    count: u8,
    configure: fn(&SimStream),
) {
    let (log, m) = (log.clone(), machine.clone());
    let addr = machine.addr(n(machine, 2), 80);
    machine.boot(n(machine, 1), |_| async move {
        let mut stream: SimStream = match SimNet::current().connect(addr).await {
            Ok(stream) => stream,
            Err(e) => {
                log.add(&m, format!("connect: {:?}", e.kind()));
                return std::future::pending().await;
            }
        };
        configure(&stream);
        log.add(&m, "connected");
        for i in 1..=count {
            if let Err(e) = stream.write_all(&[i]).await {
                log.add(&m, format!("writer: {:?}", e.kind()));
                break;
            }
            log.add(&m, format!("wrote {i}"));
            SimEnv::sleep(Duration::from_millis(interval_ms)).await;
        }
        let mut byte = [0; 1];
        match stream.read(&mut byte).await {
            Ok(n) => log.add(&m, format!("writer read {n}")),
            Err(e) => log.add(&m, format!("writer: {:?}", e.kind())),
        }
        std::future::pending().await
    });
}

fn cut_both(machine: &Machine, cut: bool) {
    let (a, b) = (n(machine, 1), n(machine, 2));
    for (from, to) in [(a, b), (b, a)] {
        if cut {
            machine.cut(from, to)
        } else {
            machine.heal(from, to)
        }
    }
}

/// Runs a writer on n1 and a reader on n2 until `inject_faults` completes, and returns their log.
fn run_pair<F: Future<Output = ()>>(
    seed: u64,
    interval_ms: u64,
    count: u8,
    inject_faults: impl FnOnce(Arc<Machine>) -> F + Send + 'static,
) -> Log {
    run_pair_with(seed, interval_ms, count, |_| {}, inject_faults)
}

fn with_user_timeout(stream: &SimStream) {
    stream.set_user_timeout(Some(USER_TIMEOUT));
}

/// Runs a writer on n1 and a reader on n2 until `inject_faults` completes, and returns their log.
/// `configure` sets the options of the writer's socket.
fn run_pair_with<F: Future<Output = ()>>(
    seed: u64,
    interval_ms: u64,
    count: u8,
    configure: fn(&SimStream),
    inject_faults: impl FnOnce(Arc<Machine>) -> F + Send + 'static,
) -> Log {
    on_machine(seed, move |machine| async move {
        let log = Log::default();
        boot_reader(&machine, &log);
        sleep(&machine, 1).await;
        boot_writer_with(&machine, &log, interval_ms, count, configure);
        inject_faults(machine).await;
        log
    })
}

#[test]
fn data_sent_into_a_partition_arrives_late_after_the_heal() {
    let log = run_pair(1, 100, 20, |machine| async move {
        sleep(&machine, 500).await;
        cut_both(&machine, true);
        sleep(&machine, 3000).await;
        cut_both(&machine, false);
        sleep(&machine, 6000).await;
    });
    let (wrote, got) = (log.expect("wrote 10"), log.expect("got 10"));
    assert!(wrote < 1100, "a partition must not block the writer");
    assert!(
        got >= 3500,
        "nothing gets through while the link is cut: byte 10 at {got} ms"
    );
    assert!(
        log.at("got 20").is_some() && log.at("reader: TimedOut").is_none(),
        "the connection survives"
    );
}

#[test]
fn one_way_cut_delivers_data_but_the_sender_times_out() {
    let log = run_pair_with(2, 100, 250, with_user_timeout, |machine| async move {
        sleep(&machine, 500).await;
        machine.cut(n(&machine, 2), n(&machine, 1));
        sleep(&machine, 30_000).await;
    });
    assert!(log.expect("got 100") < 11_000, "data still flows one way");
    let gave_up = log.expect("writer: TimedOut");
    let earliest = 500 + USER_TIMEOUT.as_millis() as u64;
    assert!(
        (earliest..earliest + 500).contains(&gave_up),
        "gave up at {gave_up} ms"
    );
}

#[test]
fn unacknowledged_data_aborts_the_connection_after_the_user_timeout() {
    let log = run_pair_with(3, 100, 30, with_user_timeout, |machine| async move {
        sleep(&machine, 500).await;
        cut_both(&machine, true);
        sleep(&machine, 30_000).await;
    });
    let gave_up = log.expect("writer: TimedOut");
    assert!(
        (20_400..21_000).contains(&gave_up),
        "gave up at {gave_up} ms"
    );
    assert_eq!(
        log.at("reader: TimedOut"),
        None,
        "the idle end must stay half-open"
    );
    assert_eq!(log.at("reader: ConnectionReset"), None);
}

#[test]
fn without_a_user_timeout_data_is_retransmitted_for_fifteen_minutes() {
    for one_way in [false, true] {
        let log = run_pair(3, 100, 30, move |machine| async move {
            sleep(&machine, 500).await;
            if one_way {
                machine.cut(n(&machine, 2), n(&machine, 1))
            } else {
                cut_both(&machine, true)
            }
            sleep(&machine, 1_000_000).await;
        });
        let waited = log.expect("writer: TimedOut") - RETRANSMIT_TIMEOUT.as_millis() as u64;
        assert!(
            (400..1_000).contains(&waited),
            "one way {one_way}: {waited} ms"
        );
    }
}

#[test]
fn keepalive_detects_a_dead_host_only_if_it_is_set() {
    let keepalive = |stream: &SimStream| {
        stream
            .set_keepalive(Some(Keepalive {
                idle: Duration::from_secs(10),
                interval: Duration::from_secs(2),
                retries: 3,
            }))
            .unwrap();
    };
    let after = |configure, reboots: bool| {
        run_pair_with(15, 1, 1, configure, move |machine| async move {
            sleep(&machine, 35_000).await;
            machine.end_process(n(&machine, 2), true);
            if reboots {
                machine.power_on(n(&machine, 2));
            }
            sleep(&machine, 10_000_000).await;
        })
    };
    // The last probe that gets a response is the one at 30 s.
    assert!((46_000..46_100).contains(&after(keepalive, false).expect("writer: TimedOut")));
    assert!((40_000..40_100).contains(&after(keepalive, true).expect("writer: ConnectionReset")));
    let log = after(|_| {}, false);
    assert!(
        !log.0
            .lock()
            .unwrap()
            .iter()
            .any(|(_, event)| event.starts_with("writer")),
        "an idle socket waits for ever"
    );
}

#[test]
fn a_killed_process_closes_with_end_of_file_unless_it_had_unread_data() {
    for (has_unread, expected) in [(false, "writer read 0"), (true, "writer: ConnectionReset")] {
        let log = run_pair(4, 100, 5, move |machine| async move {
            sleep(&machine, 200).await;
            if has_unread {
                machine.pause(n(&machine, 2));
            }
            sleep(&machine, 1800).await;
            machine.end_process(n(&machine, 2), false);
            sleep(&machine, 100).await;
        });
        let closed = log.expect(expected);
        assert!((2001..2015).contains(&closed), "{expected} at {closed} ms");
    }
}

#[test]
fn the_kernel_delivers_what_a_killed_process_wrote_until_the_orphan_timeout() {
    for (partition, delivered) in [(3_000, true), (110_000, false)] {
        let log = run_pair(16, 100, 8, move |machine| async move {
            sleep(&machine, 250).await;
            cut_both(&machine, true);
            sleep(&machine, 1_000).await;
            machine.end_process(n(&machine, 1), false);
            sleep(&machine, partition).await;
            cut_both(&machine, false);
            sleep(&machine, 200_000).await;
        });
        assert_eq!(
            (log.at("got 8").is_some(), log.at("end").is_some()),
            (delivered, delivered),
            "after {partition} ms"
        );
    }
}

#[test]
fn powered_off_host_sends_no_reset_until_it_reboots() {
    let log = run_pair(5, 1000, 10, |machine| async move {
        sleep(&machine, 2500).await;
        machine.end_process(n(&machine, 2), true);
        sleep(&machine, 4000).await;
        // The rebooted host does not know the connection, so it resets it on the next
        // retransmission.
        machine.boot(n(&machine, 2), |_| std::future::pending());
        sleep(&machine, 8000).await;
    });
    let reset = log.expect("writer: ConnectionReset");
    assert!(
        reset > 6500,
        "reset at {reset} ms, before the host was back"
    );
}

#[test]
fn a_reset_into_a_cut_link_is_lost_and_the_peer_stays_half_open() {
    let log = run_pair(6, 100, 4, |machine| async move {
        sleep(&machine, 100).await;
        // Unread data makes the kill a reset, which is not retransmitted.
        machine.pause(n(&machine, 2));
        sleep(&machine, 500).await;
        cut_both(&machine, true);
        machine.end_process(n(&machine, 2), false);
        sleep(&machine, 500).await;
        cut_both(&machine, false);
        sleep(&machine, 60_000).await;
    });
    assert_eq!(
        log.at("writer: ConnectionReset")
            .or(log.at("writer read 0")),
        None,
        "an idle peer must not notice the lost reset"
    );
}

#[test]
fn data_written_during_a_retransmission_is_delivered() {
    for seed in 0..30 {
        // The link is cut from 50 to 140 ms. The last write occurs while the retransmission, at
        // about 250 ms, is in flight.
        let log = run_pair(seed, 1, 240, |machine| async move {
            sleep(&machine, 50).await;
            cut_both(&machine, true);
            sleep(&machine, 90).await;
            cut_both(&machine, false);
            sleep(&machine, 500).await;
        });
        let last = log.expect("got 240");
        assert!(last < 320, "seed {seed}: the last byte came at {last} ms");
    }
}

#[test]
fn data_for_a_dead_process_is_retransmitted_until_its_reset_gets_through() {
    let log = run_pair(14, 3000, 3, |machine| async move {
        sleep(&machine, 500).await;
        machine.pause(n(&machine, 2));
        sleep(&machine, 3000).await;
        machine.cut(n(&machine, 2), n(&machine, 1));
        machine.end_process(n(&machine, 2), false);
        sleep(&machine, 5000).await;
        machine.heal(n(&machine, 2), n(&machine, 1));
        sleep(&machine, 20_000).await;
    });
    let reset = log.expect("writer: ConnectionReset");
    assert!((8500..15_000).contains(&reset), "reset at {reset} ms");
}

#[test]
fn a_connect_into_a_partition_is_silent_and_completes_after_the_heal() {
    let log = on_machine(7, |machine| async move {
        let log = Log::default();
        boot_reader(&machine, &log);
        cut_both(&machine, true);
        boot_writer(&machine, &log, 1, 1);
        sleep(&machine, 2500).await;
        assert_eq!(log.at("connected"), None);
        cut_both(&machine, false);
        sleep(&machine, 2000).await;
        log
    });
    let connected = log.expect("connected");
    assert!(
        (3000..3050).contains(&connected),
        "expected to connect on the retry at 3 s, but connected at {connected} ms"
    );
}

#[test]
fn a_connect_to_a_dead_process_is_refused_and_to_a_dead_host_times_out() {
    let limit = CONNECT_TIMEOUT.as_millis() as u64;
    for (power_loss, expect, at) in [
        (false, "connect: ConnectionRefused", 2..30),
        (true, "connect: TimedOut", limit..limit + 100),
    ] {
        let log = on_machine(8, move |machine| async move {
            let log = Log::default();
            machine.end_process(n(&machine, 2), power_loss);
            boot_writer(&machine, &log, 1, 1);
            sleep(&machine, 2 * limit).await;
            log
        });
        let failed = log.expect(expect);
        assert!(at.contains(&failed), "{expect} at {failed} ms");
    }
}

#[test]
fn paused_process_reads_buffered_data_when_resumed() {
    let log = run_pair(9, 10, 50, |machine| async move {
        sleep(&machine, 200).await;
        machine.pause(n(&machine, 2));
        sleep(&machine, 1800).await;
        machine.resume(n(&machine, 2));
        sleep(&machine, 100).await;
    });
    assert!(
        log.expect("wrote 50") < 600,
        "the writer must not block, because the reader's kernel buffers the data"
    );
    let last = log.expect("got 50");
    assert!(
        (2000..2010).contains(&last),
        "expected all data to be read on resume at 2000 ms, but it was read at {last} ms"
    );
}

#[test]
fn a_lossy_link_delays_by_the_retransmission_timeout_and_keeps_order() {
    let log = on_machine(10, |machine| async move {
        let log = Log::default();
        let lossy = squall_machine::LinkProfile {
            loss: Probability {
                numerator: 20,
                denominator: 100,
            },
            ..squall_machine::MachineConfig::minimal(0).link
        };
        machine.set_link(n(&machine, 1), n(&machine, 2), lossy);
        boot_reader(&machine, &log);
        sleep(&machine, 1).await;
        boot_writer(&machine, &log, 2000, 40);
        sleep(&machine, 90_000).await;
        log
    });
    let delays: Vec<u64> = (1..=40)
        .map(|i| log.expect(&format!("got {i}")) - log.expect(&format!("wrote {i}")))
        .collect();
    let late = delays.iter().filter(|d| **d >= 200).count();
    assert!(
        (2..=20).contains(&late),
        "about one byte in five must be late: {delays:?}"
    );
    assert!(delays.iter().all(|d| *d <= 10 || *d >= 200), "{delays:?}");
}

#[test]
fn link_bandwidth_limits_throughput() {
    on_machine(11, |machine| async move {
        let slow = squall_machine::LinkProfile {
            bandwidth: Some(1_000_000),
            ..squall_machine::MachineConfig::minimal(0).link
        };
        machine.set_link(n(&machine, 1), n(&machine, 2), slow);
        let addr = machine.addr(n(&machine, 2), 80);
        let (tx, rx) = tokio::sync::oneshot::channel();
        machine.boot(n(&machine, 2), |_| async move {
            let mut listener = SimNet::current().listen(addr).await.unwrap();
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut data = Vec::new();
            stream.read_to_end(&mut data).await.unwrap();
            let _ = tx.send(data.len());
            std::future::pending().await
        });
        machine.boot(n(&machine, 1), |_| async move {
            let mut stream = SimNet::current().connect(addr).await.unwrap();
            // Write in chunks, as HTTP/2 does with its frames. The limit applies to their total.
            for _ in 0..20 {
                stream.write_all(&vec![1; 15_000]).await.unwrap();
            }
            stream.shutdown().await.unwrap();
            std::future::pending().await
        });
        assert_eq!(rx.await.unwrap(), 300_000);
        let took = machine.now().0 / 1_000_000;
        assert!(
            (300..350).contains(&took),
            "300 kB at 1 MB/s took {took} ms"
        );
    });
}

#[test]
fn full_backlog_drops_connection_attempts_and_the_client_retries() {
    on_machine(12, |machine| async move {
        let addr = machine.addr(n(&machine, 2), 80);
        let accepted = Arc::new(Mutex::new(0));
        let counted = accepted.clone();
        machine.boot(n(&machine, 2), |_| async move {
            let mut listener = SimNet::current().listen(addr).await.unwrap();
            SimEnv::sleep(Duration::from_millis(2500)).await;
            loop {
                let connection = listener.accept().await.unwrap();
                *counted.lock().unwrap() += 1;
                std::mem::forget(connection);
            }
        });
        machine.boot(n(&machine, 1), |_| async move {
            for _ in 0..squall_machine::BACKLOG + 20 {
                drop(SimEnv::spawn(async move {
                    let stream = SimNet::current().connect(addr).await.unwrap();
                    std::mem::forget(stream);
                }));
            }
            std::future::pending().await
        });
        sleep(&machine, 2600).await;
        assert_eq!(*accepted.lock().unwrap(), squall_machine::BACKLOG);
        sleep(&machine, 6000).await;
        assert_eq!(*accepted.lock().unwrap(), squall_machine::BACKLOG + 20);
    });
}

#[test]
fn closed_listener_refuses_connections() {
    on_machine(13, |machine| async move {
        let log = Log::default();
        let addr = machine.addr(n(&machine, 2), 80);
        machine.boot(n(&machine, 2), |_| async move {
            drop(SimNet::current().listen(addr).await.unwrap());
            std::future::pending().await
        });
        sleep(&machine, 1).await;
        boot_writer(&machine, &log, 1, 1);
        sleep(&machine, 100).await;
        log.expect(&format!("connect: {:?}", io::ErrorKind::ConnectionRefused));
    });
}

fn both_directions(machine: &Machine) -> [(HostId, HostId); 2] {
    let (a, b) = (n(machine, 1), n(machine, 2));
    [(a, b), (b, a)]
}

fn shape_both(machine: &Machine, change: LinkChange, on: bool) {
    for (from, to) in both_directions(machine) {
        if on {
            machine.shape(from, to, change)
        } else {
            machine.unshape(from, to, change)
        }
    }
}

/// Returns the time from writing byte `i` to reading it, in milliseconds.
fn latency_ms(log: &Log, i: u8) -> u64 {
    log.expect(&format!("got {i}")) - log.expect(&format!("wrote {i}"))
}

#[test]
fn delay_applies_to_each_byte_until_the_fault_ends() {
    let delay = LinkChange::Delay(Span::millis(300, 320));
    let log = run_pair(21, 100, 30, move |machine| async move {
        sleep(&machine, 550).await;
        shape_both(&machine, delay, true);
        sleep(&machine, 1000).await;
        shape_both(&machine, delay, false);
        sleep(&machine, 3000).await;
    });
    assert!(latency_ms(&log, 3) <= 11, "before the fault");
    for i in 8..=14 {
        assert!(
            (300..=332).contains(&latency_ms(&log, i)),
            "byte {i} took {} ms",
            latency_ms(&log, i)
        );
    }
    // Later bytes may queue behind delayed ones, but get no delay themselves.
    assert!(latency_ms(&log, 25) <= 11, "after the fault");
}

#[test]
fn delays_of_two_faults_add_up() {
    let log = run_pair(22, 100, 12, |machine| async move {
        shape_both(&machine, LinkChange::Delay(Span::millis(100, 100)), true);
        shape_both(&machine, LinkChange::Delay(Span::millis(50, 50)), true);
        sleep(&machine, 3000).await;
    });
    assert!(
        (150..=162).contains(&latency_ms(&log, 9)),
        "{} ms",
        latency_ms(&log, 9)
    );
}

#[test]
fn packet_loss_delays_data_but_keeps_it_complete_and_ordered() {
    let rate = Probability {
        numerator: 30,
        denominator: 100,
    };
    let log = run_pair(23, 50, 60, move |machine| async move {
        shape_both(&machine, LinkChange::Loss(rate), true);
        sleep(&machine, 20_000).await;
    });
    let late = (1..=60).filter(|i| latency_ms(&log, *i) >= 190).count();
    assert!((5..=55).contains(&late), "{late} of 60 were late");
    assert!(
        (2..=60).all(|i| log.expect(&format!("got {i}")) >= log.expect(&format!("got {}", i - 1)))
    );
}

#[test]
fn bandwidth_limit_queues_data() {
    let log = run_pair(24, 1, 20, |machine| async move {
        shape_both(&machine, LinkChange::Bandwidth(10), true);
        sleep(&machine, 6_000).await;
    });
    let last = log.expect("got 20");
    assert!(
        (1_900..=2_300).contains(&last),
        "20 bytes at 10 B/s take 2 s: {last} ms"
    );
}

#[test]
fn queued_data_drains_when_the_bandwidth_limit_is_lifted() {
    let narrow = LinkChange::Bandwidth(1);
    let log = run_pair(27, 10, 40, move |machine| async move {
        shape_both(&machine, narrow, true);
        sleep(&machine, 1_000).await;
        shape_both(&machine, narrow, false);
        shape_both(&machine, LinkChange::Bandwidth(1 << 30), true);
        sleep(&machine, 2_000).await;
    });
    let last = log.expect("got 40");
    assert!(
        (1_000..=1_040).contains(&last),
        "40 bytes at 1 B/s would take 40 s: {last} ms"
    );
}

/// Returns when 40 bytes have crossed a link of 10 B/s. `change` applies from the start, and `end`
/// is called after 1 s.
fn drain_time(change: LinkChange, end: fn(&Machine, LinkChange)) -> u64 {
    let log = run_pair(28, 10, 40, move |machine| async move {
        let slow = squall_machine::LinkProfile {
            bandwidth: Some(10),
            ..squall_machine::MachineConfig::minimal(0).link
        };
        machine.set_link(n(&machine, 1), n(&machine, 2), slow);
        shape_both(&machine, change, true);
        sleep(&machine, 1_000).await;
        end(&machine, change);
        sleep(&machine, 6_000).await;
    });
    log.expect("got 40")
}

#[test]
fn a_link_returns_to_its_own_bandwidth_when_faults_end() {
    let ends: [fn(&Machine, LinkChange); 2] = [
        |machine, change| shape_both(machine, change, false),
        |machine, _| machine.heal_all_links(),
    ];
    for end in ends {
        for (limit, expected) in [(1, 4_800..=5_100), (1 << 30, 3_900..=4_100)] {
            let last = drain_time(LinkChange::Bandwidth(limit), end);
            assert!(expected.contains(&last), "{limit} B/s for 1 s: {last} ms");
        }
    }
}

#[test]
fn a_reset_kills_the_connection_at_both_ends_at_once() {
    let log = run_pair(25, 100, 50, |machine| async move {
        sleep(&machine, 1000).await;
        let [(a, b), _] = both_directions(&machine);
        assert_eq!(
            machine.reset_connections(b, a),
            1,
            "the order of the hosts must not matter"
        );
        assert_eq!(
            machine.reset_connections(a, b),
            0,
            "the connection was already reset"
        );
        sleep(&machine, 1000).await;
    });
    for end in ["reader: ConnectionReset", "writer: ConnectionReset"] {
        assert!(
            (1_000..=1_110).contains(&log.expect(end)),
            "{end} at {}",
            log.expect(end)
        );
    }
}

#[test]
fn refusing_host_rejects_new_connections_and_keeps_existing_ones() {
    let log = on_machine(26, |machine| async move {
        let log = Log::default();
        boot_reader(&machine, &log);
        sleep(&machine, 1).await;
        boot_writer(&machine, &log, 100, 20);
        sleep(&machine, 500).await;
        // Two faults make the host refuse connections. It must keep refusing until both have ended.
        machine.start_host_fault(n(&machine, 2), HostFault::Refuse);
        machine.start_host_fault(n(&machine, 2), HostFault::Refuse);
        machine.end_host_fault(n(&machine, 2), HostFault::Refuse);
        let addr = machine.addr(n(&machine, 2), 80);
        let kinds = run_on(&machine, 3, move || async move {
            SimNet::current()
                .connect(addr)
                .await
                .map(drop)
                .map_err(|e| e.kind())
        });
        assert_eq!(kinds.await, Err(std::io::ErrorKind::ConnectionRefused));
        machine.end_host_fault(n(&machine, 2), HostFault::Refuse);
        sleep(&machine, 3000).await;
        log
    });
    assert!(
        log.at("got 20").is_some(),
        "the existing connection must keep working"
    );
}

#[test]
fn a_corrupted_segment_arrives_with_a_bit_of_its_first_byte_flipped() {
    let rate = Probability {
        numerator: 100,
        denominator: 100,
    };
    let flipped = on_machine(31, move |machine| async move {
        let addr = machine.addr(n(&machine, 2), 1000);
        let (tx, rx) = tokio::sync::oneshot::channel();
        machine.boot(n(&machine, 2), move |_| async move {
            let mut listener = SimNet::current().listen(addr).await.unwrap();
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut bytes = [0; 6];
            stream.read_exact(&mut bytes).await.unwrap();
            let _ = tx.send(bytes);
            std::future::pending().await
        });
        let from = n(&machine, 1);
        machine.boot(from, move |_| async move {
            let mut stream = SimNet::current().connect(addr).await.unwrap();
            stream.write_all(b"abc").await.unwrap();
            SimEnv::sleep(Duration::from_millis(100)).await;
            stream.write_all(b"def").await.unwrap();
            std::future::pending().await
        });
        sleep(&machine, 50).await;
        machine.shape(from, n(&machine, 2), LinkChange::Corrupt(rate));
        rx.await.unwrap()
    });
    assert_eq!(&flipped[..3], b"abc", "before the fault");
    assert_eq!((flipped[3] ^ b'd').count_ones(), 1);
    assert_eq!(&flipped[4..], b"ef");
}

#[test]
fn reordering_link_gives_each_connection_a_different_delay() {
    let took: Vec<u64> = on_machine(32, |machine| async move {
        let addr = machine.addr(n(&machine, 2), 1000);
        machine.boot(n(&machine, 2), move |_| async move {
            let mut listener = SimNet::current().listen(addr).await.unwrap();
            loop {
                let (mut stream, _) = listener.accept().await.unwrap();
                drop(SimEnv::spawn(async move {
                    let mut byte = [0];
                    while stream.read_exact(&mut byte).await.is_ok() {
                        stream.write_all(&byte).await.unwrap();
                    }
                }));
            }
        });
        machine.shape(
            n(&machine, 1),
            n(&machine, 2),
            LinkChange::Reorder(Span::millis(0, 1_000)),
        );
        run_on(&machine, 1, move || async move {
            let mut took = Vec::new();
            for _ in 0..6 {
                let mut stream = SimNet::current().connect(addr).await.unwrap();
                for _ in 0..2 {
                    let start = SimEnv::now();
                    stream.write_all(b"x").await.unwrap();
                    stream.read_exact(&mut [0]).await.unwrap();
                    took.push(SimEnv::now().since(start).as_millis() as u64);
                }
            }
            took
        })
        .await
    });
    assert!(
        took.chunks(2).all(|same| same[0].abs_diff(same[1]) <= 20),
        "the delay must be constant within a connection: {took:?}"
    );
    let (low, high) = (took.iter().min().unwrap(), took.iter().max().unwrap());
    assert!(
        high - low > 200,
        "the delay must vary between connections: {took:?}"
    );
}

#[test]
fn requests_are_duplicated_at_the_configured_rate() {
    let twice = on_machine(33, |machine| async move {
        let addr = machine.addr(n(&machine, 2), 1000);
        let m = machine.clone();
        run_on(&machine, 1, move || async move {
            let rate = |percent| {
                LinkChange::Duplicate(Probability {
                    numerator: percent,
                    denominator: 100,
                })
            };
            let mut counts = Vec::new();
            for percent in [0, 100, 30] {
                let change = rate(percent);
                m.shape(n(&m, 1), n(&m, 2), change);
                counts.push((0..200).filter(|_| SimEnv::sends_twice(addr)).count());
                m.unshape(n(&m, 1), n(&m, 2), change);
            }
            counts
        })
        .await
    });
    assert_eq!(&twice[..2], [0, 200]);
    assert!((30..90).contains(&twice[2]), "{twice:?}");
}
