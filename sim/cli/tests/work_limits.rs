//! Tests that a run which reaches a limit is checked and saved, and that no error of a rerun is lost.

use crate::{
    empty_runs::Project,
    recovery::{REGISTER, project},
    support::{binary, command, expect_exit, squall, text},
};
use squall_engine::Exit;
use std::fs;

const RUN: &str = "run s.yaml --system system.yaml";
const SWEEP: &str = "sweep s.yaml --system system.yaml --count 1 --cause-share 0%";

#[track_caller]
fn assert_has_stacks(project: &Project) {
    let stacks = fs::read_to_string(project.path().join("reports/latest/s/0/stacks.txt"));
    assert!(stacks.unwrap().contains("main"));
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_a_busy_service_that_reaches_the_limit_on_work_is_unknown() {
    let project = project(
        &["busy"],
        "n1",
        &[REGISTER, "liveness: { within: 100ms, overtime: 10m }"],
    );
    let mut run = command(binary());
    // The limit on work then precedes the deadline.
    run.args(["run", "s.yaml", "--system=system.yaml", "--verbose"])
        .env("SQUALL_WATCHDOG", "0.35");
    let output = expect_exit(&run.current_dir(project.path()).output().unwrap(), 4);
    for part in ["state `liveness.within`", "work-limit-reached"] {
        assert!(output.contains(part), "{part}: {output}");
    }
    assert_has_stacks(&project);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_busy_recovery_gets_the_whole_deadline() {
    let project = project(&["rebuilds"], "n1", &[REGISTER]);
    project.expect(RUN, 0, &["the service recovered"]);
}

/// Requires `command` to save a run at its limit, and to report the violation of another.
#[track_caller]
fn assert_is_checked(command: &str, mode: &str, reason: &str) {
    let busy = project(&[&format!("busy, {mode}")], "n1", &[REGISTER]);
    busy.expect(command, Exit::Harness as i32, &["replay "]);
    assert_has_stacks(&busy);
    let wrong = project(&[&format!("wrong-then-busy, {mode}")], "n1", &[REGISTER]);
    wrong.expect(command, 1, &["found 77"]);
    let report = fs::read_to_string(wrong.path().join("reports/latest/s/0/report.txt")).unwrap();
    assert!(report.contains(reason), "{report}");
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_a_run_is_checked_and_saved_at_its_time_limit() {
    for command in [SWEEP, &format!("{RUN} --recheck")] {
        let command = format!("{command} --run-timeout 4s");
        assert_is_checked(&command, "only", "longer than 4s");
    }
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_a_run_is_checked_and_saved_at_its_memory_limit() {
    for command in [SWEEP, RUN] {
        let command = format!("{command} --memory-limit 160MiB");
        assert_is_checked(&command, "grows", "more than 160 MiB");
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn the_final_reads_of_a_dead_service_do_not_try_every_key() {
    let load = "workloads: [register: { clients: 4, write_once: true, think: 5ms }]\n";
    let project = project(&["refuses"], "n1", &[load, "liveness: { within: 2s }"]);
    project.expect(&format!("{RUN} --history h.jsonl"), 1, &["not-served"]);
    let history = fs::read_to_string(project.path().join("h.jsonl")).unwrap();
    assert_eq!(history.matches("final-read-failed").count(), 32);
}

#[test]
fn a_swarm_replaces_its_sets() {
    let project = project(&["plain"], "n1", &[]);
    let system = "format: 1\nname: r\nbinary: ./register\nports: { client: 80 }\n\
        protocol: http\nhttp: { set: { read: 'GET /{key}', add: 'POST /{key}' } }\n";
    project.write("system.yaml", system);
    let swarm = "workloads: all\ncluster: { nodes: 1 }\nswarm: { chains: all }\n";
    project.scenario(600, &[swarm]);
    for seed in 0..12 {
        let line = format!("plan s.yaml --system system.yaml --seed {seed}");
        project.expect(&line, 0, &["rotate_after"]);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_client_leaves_a_spike_only_after_its_limit_on_failed_writes() {
    let operations = |mode: &str, limit: &str| {
        let project = project(&[mode], "n1", &[]);
        let spike = format!(
            "faults: [{{ at: 0s, load: {{ spike: {{ times: 100, {limit} for: 2s }} }} }}]\n"
        );
        project.scenario(2, &[&spike, REGISTER, "liveness: { within: 100ms }"]);
        let line = format!("{RUN} --history h.jsonl");
        squall(project.path(), &Vec::from_iter(line.split(' ')));
        let history = fs::read_to_string(project.path().join("h.jsonl")).unwrap();
        history.matches("\"invoke\"").count()
    };
    let left = operations("follower", "max_failed_writes: 3,");
    for (mode, limit) in [("follower", ""), ("plain", "max_failed_writes: 3,")] {
        let all = operations(mode, limit);
        assert!(left * 2 < all, "{mode}: {left} and {all}");
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn the_error_of_a_rerun_is_reported() {
    let stated = "liveness: { within: 2s }\n";
    let control = project(&["tenth, aborts"], "n1", &[REGISTER, stated]);
    control.expect(RUN, 4, &["the rerun that tests the level of errors failed"]);

    let cause = project(&["wrong, aborts"], "n1", &[REGISTER]);
    let sweep = ["sweep", "s.yaml", "--system=system.yaml", "--count=1"];
    let output = squall(cause.path(), &sweep);
    assert!(expect_exit(&output, 1).contains("found 77"));
    let warnings = text(&output.stderr);
    assert!(warnings.contains("9999"), "{warnings}");
}
