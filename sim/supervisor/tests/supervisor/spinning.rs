//! Threads that run for long without a system call.

use crate::{
    programs::program,
    reexecute::{assert_passes, child_argument, command},
    simulation::{abort_of, run_twice},
};
use squall_machine::AbortKind;

#[test]
fn spinning_thread_is_parked_at_a_repeatable_point() {
    for seed in 0..2 {
        let output = run_twice(seed, &program("isolation", "spin_on_flag"));
        assert!(output.lines[0].starts_with("released"), "{output:?}");
    }
}

#[test]
fn check_for_spinning_does_not_affect_a_computation() {
    let output = run_twice(1, &program("isolation", "compute"));
    assert_eq!(output.lines[1], "SIGTRAP is blocked = 1");
}

#[test]
fn empty_loop_is_diagnosed() {
    let abort = abort_of(program("isolation", "loop_forever"));
    assert_eq!(abort.kind, AbortKind::NoProgress);
    assert!(
        abort.message.contains("thread 100 spins at address 0x"),
        "{abort}"
    );
}

#[test]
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
