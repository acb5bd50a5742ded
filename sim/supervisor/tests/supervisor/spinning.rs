//! Threads that run for long without a system call, and the real timer that interrupts them.

use crate::{
    programs::program,
    reexecute::{assert_passes, child_argument, command},
    simulation::{abort_of, assert_same_calls, run, run_twice, simulate},
};
use squall_effect::Signal;
use squall_machine::AbortKind;
use squall_supervisor::Exit;
use std::{fs, path::Path};

/// Runs a case of `interrupted.c` with and without the timer's test mode, which must make no
/// difference. `test` is the calling test. Enough checks for spinning must have `result`.
fn assert_unaffected(test: &str, result: &str, count: usize) {
    let record = || {
        let (output, calls) = run(1, &program("interrupted", test));
        assert_eq!(output.exit, Exit::Code(0), "{output:?}");
        [output.lines, calls].concat()
    };
    let Some(dir) = child_argument() else {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("expected"), record().join("\n")).unwrap();
        let name = format!("spinning::random_interruptions_do_not_affect::{test}");
        let mut child = command(&name, dir.path().to_str().unwrap());
        return assert_passes(child.env("SQUALL_TIMER_STRESS", dir.path().join("checks")));
    };
    let lines = |name: &str| {
        let text = fs::read_to_string(Path::new(&dir).join(name)).unwrap_or_default();
        Vec::from_iter(text.lines().map(String::from))
    };
    for _ in 0..200 {
        assert_same_calls(&lines("expected"), &record());
        let checks = lines("checks");
        if checks.iter().filter(|it| it.starts_with(result)).count() >= count {
            return;
        }
    }
    panic!("too few checks were `{result}`: {:?}", lines("checks"));
}

mod random_interruptions_do_not_affect {
    macro_rules! cases {
        ($($case:ident: $count:literal $result:literal),*) => {$(
            #[test]
            fn $case() {
                super::assert_unaffected(stringify!($case), $result, $count);
            }
        )*};
    }

    cases!(
        saves_flags: 20 "working",
        restores_flags: 20 "working",
        calls_the_kernel: 20 "working",
        steps_itself: 3 "working",
        blocks_traps: 5 "working",
        ignores_traps: 5 "working",
        reads_frames: 5 "working",
        traps_and_threads: 10 "working",
        spins: 5 "parked"
    );
}

#[test]
fn spinning_thread_is_parked_at_a_repeatable_point() {
    for seed in 0..2 {
        let output = run_twice(seed, &program("isolation", "spin_on_flag"));
        assert!(output.lines[0].starts_with("released"), "{output:?}");
    }
}

#[test]
fn loops_are_checked_in_a_program_with_terabytes_of_memory() {
    let output = run_twice(1, &program("isolation", "spin_with_shadow"));
    assert_eq!(output.lines[0], "released during the count: 0");
    assert!(output.lines[1].starts_with("released at"), "{output:?}");
}

#[test]
fn check_for_spinning_does_not_affect_a_computation() {
    let output = run_twice(1, &program("isolation", "compute"));
    assert_eq!(output.lines[1], "SIGTRAP is blocked = 1");
}

#[test]
fn busy_polling_uses_up_virtual_time_quickly() {
    // At the normal cost of an iteration, the counts would be about 100 million and 250,000.
    for (case, most) in [("poll_clock", 2_000_000), ("poll_system_call", 35_000)] {
        let (output, _) = run(1, &program("isolation", case));
        let iterations: u64 = output.lines[0].parse().unwrap();
        assert!((1_000..most).contains(&iterations), "{case}: {iterations}");
    }
}

#[test]
fn polling_thread_waits_out_the_delays_of_another() {
    // The readings alone would fill that time after more than a million.
    let output = run_twice(1, &program("isolation", "poll_clock_for_thread"));
    let readings: u64 = output.lines[0].parse().unwrap();
    assert!((1_000..200_000).contains(&readings), "{readings}");
}

#[test]
fn busy_polling_during_a_stop_ends_after_few_iterations() {
    let program = program("isolation", "poll_clock_while_stopping");
    let output = simulate(1, async |node| {
        let running = node.start_until_ready(program).await;
        _ = node.machine.signal(node.host, Signal::Terminate);
        running.finish().await
    });
    let iterations: u64 = output.lines[0].parse().unwrap();
    assert!((1_000..20_000).contains(&iterations), "{iterations}");
}

#[test]
fn reading_data_is_not_polling() {
    let (output, _) = run(1, &program("isolation", "read_without_waiting"));
    let millis: u64 = output.lines[0].parse().unwrap();
    assert!(millis < 300, "{millis}");
}

#[test]
fn calibration_after_getcpu_ends_at_once() {
    assert_eq!(
        run_twice(1, &program("isolation", "calibrate")).lines,
        ["16"]
    );
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_empty_loop_is_diagnosed() {
    let abort = abort_of(program("isolation", "loop_forever"));
    assert_eq!(abort.kind, AbortKind::NoProgress);
    assert!(
        abort.message.contains("thread 100 spins at address 0x"),
        "{abort}"
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn counting_loop_is_diagnosed() {
    if child_argument().is_none() {
        let mut child = command("spinning::counting_loop_is_diagnosed", "");
        return assert_passes(child.env("SQUALL_WATCHDOG", "1"));
    }
    let abort = abort_of(program("isolation", "count_forever"));
    assert_eq!(abort.kind, AbortKind::NoProgress);
    let expected = "thread 100 ran for 1s of CPU time without a system call";
    assert!(abort.message.contains(expected), "{abort}");
}
