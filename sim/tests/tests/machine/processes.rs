//! Tests simulated processes: kills, pauses, panics, clocks and planted bugs.

use crate::support::{n, on_machine, run_on, sleep};
use squall_effect::ClockChange;
use squall_env::{Bug, Disk, Env, File, OpenMode};
use squall_history::{Observation, SimTime};
use squall_machine::{
    HostId, Machine, MachineConfig, ObservationLog, Process, SimDisk, SimEnv, SimFile, Watcher,
};
use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

/// A value that writes to a file when it is dropped, as a `BufWriter` does, and also spawns a task.
struct ActsOnDrop {
    file: Arc<SimFile>,
    ran: Arc<Mutex<Vec<&'static str>>>,
}

impl Drop for ActsOnDrop {
    fn drop(&mut self) {
        let (file, ran) = (self.file.clone(), self.ran.clone());
        self.ran.lock().unwrap().push("dropped");
        let spawned = SimEnv::spawn(async move {
            ran.lock().unwrap().push("spawned from a drop");
            let _ = file.append(b"written by the dead".to_vec()).await;
        });
        drop(spawned);
        // `drop` cannot await, so poll the write once to imitate a blocking write.
        let mut write = Box::pin(self.file.append(b"flushed by the dead".to_vec()));
        let mut cx = std::task::Context::from_waker(std::task::Waker::noop());
        let _ = write.as_mut().poll(&mut cx);
    }
}

fn assert_drop_has_no_effect(pause: bool, restart_at_once: bool) {
    on_machine(1, move |machine| async move {
        let ran = Arc::new(Mutex::new(Vec::new()));
        let inner = ran.clone();
        machine.boot(n(&machine, 1), |_| async move {
            let file = Arc::new(SimDisk::current().open("log", OpenMode::New).await.unwrap());
            file.append(b"alive".to_vec()).await.unwrap();
            let _guard = ActsOnDrop { file, ran: inner };
            std::future::pending().await
        });
        sleep(&machine, 10).await;
        if pause {
            machine.pause(n(&machine, 1));
            sleep(&machine, 10).await;
        }
        machine.end_process(n(&machine, 1), false);
        if !restart_at_once {
            sleep(&machine, 10).await;
        }
        let read = run_on(&machine, 1, || async {
            SimEnv::sleep(Duration::from_millis(20)).await;
            let file = SimDisk::current()
                .open("log", OpenMode::Existing)
                .await
                .unwrap();
            file.read_at(0, 100).await.unwrap()
        })
        .await;
        assert_eq!(
            read, b"alive",
            "pause {pause}, restart at once {restart_at_once}"
        );
        assert_eq!(
            *ran.lock().unwrap(),
            ["dropped"],
            "pause {pause}, restart at once {restart_at_once}"
        );
    });
}

#[test]
fn a_flush_or_a_spawn_in_a_drop_of_a_dead_process_does_nothing() {
    for pause in [false, true] {
        for restart_at_once in [false, true] {
            assert_drop_has_no_effect(pause, restart_at_once);
        }
    }
}

#[test]
fn paused_process_runs_overdue_timers_when_resumed() {
    on_machine(2, |machine| async move {
        let ticks = Arc::new(Mutex::new(Vec::new()));
        let (inner, m) = (ticks.clone(), machine.clone());
        machine.boot(n(&machine, 1), |_| async move {
            loop {
                SimEnv::sleep(Duration::from_millis(100)).await;
                inner.lock().unwrap().push(m.now().0 / 1_000_000);
            }
        });
        sleep(&machine, 250).await;
        // Two faults pause the process. It resumes only when both have ended.
        assert!(machine.pause(n(&machine, 1)) && machine.pause(n(&machine, 1)));
        assert!(machine.resume(n(&machine, 1)));
        sleep(&machine, 1000).await;
        assert!(machine.resume(n(&machine, 1)) && !machine.resume(n(&machine, 1)));
        sleep(&machine, 160).await;
        assert_eq!(*ticks.lock().unwrap(), [100, 200, 1250, 1350]);
    });
}

#[test]
fn panic_kills_only_the_node_and_is_recorded() {
    let seen = Arc::new(ObservationLog::default());
    let watcher = seen.clone();
    let ran = Machine::run_watched(
        squall_machine::MachineConfig::minimal(3),
        watcher,
        move |machine| async move {
            machine.boot(n(&machine, 1), |_| async {
                SimEnv::sleep(Duration::from_millis(5)).await;
                panic!("the disk is on fire");
            });
            sleep(&machine, 20).await;
            assert!(!machine.is_running(n(&machine, 1)));
            let observations: Vec<Observation> = seen
                .all()
                .into_iter()
                .map(|(_, _, observation)| observation)
                .collect();
            let [
                Observation::Booted { .. },
                Observation::Panicked { message },
                Observation::Stopped,
            ] = &observations[..]
            else {
                panic!("{observations:?}")
            };
            assert!(
                message.starts_with("the disk is on fire at processes.rs:"),
                "{message}"
            );
        },
    );
    ran.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
}

#[test]
fn each_clock_runs_at_its_own_rate_and_timers_follow() {
    on_machine(4, |machine| async move {
        machine.change_clock(n(&machine, 1), ClockChange::Rate(100_000));
        let m = machine.clone();
        let fast = run_on(&machine, 1, move || async move {
            let start = m.now();
            SimEnv::sleep(Duration::from_millis(1100)).await;
            m.now().since(start)
        })
        .await;
        assert!(
            fast >= Duration::from_millis(1000) && fast < Duration::from_millis(1001),
            "{fast:?}"
        );

        let m = machine.clone();
        let sleeper = async {
            run_on(&machine, 2, move || async move {
                let (start, wall) = (m.now(), SimEnv::wall_now());
                SimEnv::sleep(Duration::from_secs(10)).await;
                (m.now().since(start), SimEnv::wall_now().0 - wall.0)
            })
            .await
        };
        let changes = async {
            sleep(&machine, 1000).await;
            machine.change_clock(n(&machine, 2), ClockChange::Leap(Duration::from_secs(4)));
            machine.change_clock(n(&machine, 2), ClockChange::Wall(-60_000_000_000));
        };
        let ((slept, wall), ()) = futures_util::join!(sleeper, changes);
        assert!(
            slept >= Duration::from_secs(6) && slept < Duration::from_millis(6001),
            "a leap shortens the wait: {slept:?}"
        );
        assert!(
            (-50_001_000_000..-49_999_000_000).contains(&wall),
            "expected -50 s (10 s of sleep and a jump of -60 s), in ns: {wall}"
        );
    });
}

#[test]
fn clock_reset_restores_the_true_time_and_rate() {
    on_machine(5, |machine| async move {
        let m = machine.clone();
        let (skew, after_reset) = run_on(&machine, 1, move || async move {
            let offset = |m: &squall_machine::Machine| SimEnv::wall_now().0 - m.now().0 as i64;
            let host = n(&m, 1);
            let true_time = offset(&m);
            m.change_clock(host, ClockChange::Rate(-100_000));
            m.change_clock(host, ClockChange::Wall(5_000_000_000));
            m.change_clock(host, ClockChange::Leap(Duration::from_secs(2)));
            SimEnv::sleep(Duration::from_millis(900)).await;
            let skew = offset(&m) - true_time;
            m.change_clock(host, ClockChange::Reset);
            let before = m.now();
            SimEnv::sleep(Duration::from_secs(1)).await;
            (skew, (offset(&m) - true_time, m.now().since(before)))
        })
        .await;
        // The clock jumped by 5 s and 2 s, and lost 0.1 s by running slowly.
        assert!((6_890_000_000..6_910_000_000).contains(&skew), "{skew}");
        assert!(
            after_reset.0.abs() < 1_000_000 && after_reset.1 < Duration::from_millis(1001),
            "{after_reset:?}"
        );
    });
}

#[test]
fn a_panic_of_the_machine_is_not_blamed_on_the_process_that_called_it() {
    struct Broken;
    impl Watcher for Broken {
        fn saw(&self, _: SimTime, _: HostId, observation: Observation, _: bool) {
            assert!(
                !matches!(observation, Observation::Reached { .. }),
                "a simulator bug"
            );
        }
    }
    let result = Machine::run_watched(
        MachineConfig::minimal(1),
        Arc::new(Broken),
        |machine| async move {
            machine.boot(n(&machine, 1), |_| async {
                Process::mark_reached("here");
                Ok(())
            });
            machine.sleep_until(SimTime(1_000_000)).await;
        },
    );
    let panic = result.expect_err("the panic must abort the run");
    assert!(
        panic
            .downcast_ref::<String>()
            .unwrap()
            .contains("under the machine's lock: a simulator bug")
    );
}

#[test]
fn a_planted_bug_is_on_only_in_the_processes_of_its_machine() {
    let is_on = || SimEnv::bug(Bug("planted"));
    let check_inside_and_outside = move |machine: Arc<Machine>| async move {
        (
            run_on(&machine, 1, || async move { is_on() }).await,
            is_on(),
        )
    };
    let planted = MachineConfig {
        bugs: ["planted".to_string()].into(),
        ..MachineConfig::minimal(1)
    };
    assert_eq!(
        Machine::run(planted, check_inside_and_outside).unwrap(),
        (true, false)
    );
    assert_eq!(on_machine(1, check_inside_and_outside), (false, false));
}
