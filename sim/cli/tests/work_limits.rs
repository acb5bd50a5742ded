//! Tests that a run which reaches a limit is checked and saved.

use crate::{
    empty_runs::Project,
    recovery::{REGISTER, project},
    support::{binary, command, expect_exit},
};
use std::fs;

const SWEEP: &str = "sweep s.yaml --system system.yaml --count 1 --cause-share 0%";

#[track_caller]
fn assert_has_stacks(project: &Project) {
    let stacks = fs::read_to_string(project.path().join("reports/latest/s/0/stacks.txt"));
    assert!(stacks.unwrap().contains("main"));
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_busy_service_loses_its_overtime_and_its_run_ends() {
    let project = project(
        &["busy"],
        "n1",
        &[REGISTER, "liveness: { within: 100ms, overtime: 10m }"],
    );
    let mut run = command(binary());
    // The limit on work then follows soon after the overtime.
    run.args(["run", "s.yaml", "--system=system.yaml"])
        .env("SQUALL_WATCHDOG", "0.35");
    let output = expect_exit(&run.current_dir(project.path()).output().unwrap(), 1);
    for part in ["not-served", "busy-without-progress", "work-limit-reached"] {
        assert!(output.contains(part), "{part}: {output}");
    }
    assert_has_stacks(&project);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_run_is_checked_and_saved_at_its_time_limit() {
    let sweep = format!("{SWEEP} --run-timeout 4s");
    let busy = project(&["busy"], "n1", &[REGISTER]);
    busy.expect(
        &sweep,
        squall_engine::Exit::Harness as i32,
        &["harness/timed-out"],
    );
    assert_has_stacks(&busy);
    let wrong = project(&["wrong-then-busy"], "n1", &[REGISTER]);
    wrong.expect(&sweep, 1, &["found 77"]);
    let records = fs::read_to_string(wrong.path().join("reports/latest/records.jsonl")).unwrap();
    assert!(records.contains("longer than 4s"), "{records}");
}
