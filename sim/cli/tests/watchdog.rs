//! Tests that a run which makes no progress in simulated time ends with an error, for any system
//! under test.

use crate::support::{misbehaving, quick, text};
use std::{fs, path::Path};

/// Runs a command on a scenario of a misbehaving system. Returns the exit code and the output.
fn squall(dir: &Path, system: &str, watchdog: &str, args: &[&str]) -> (Option<i32>, String) {
    fs::write(
        dir.join("s.yaml"),
        quick("s", "").replace("primary-backup", system),
    )
    .unwrap();
    let mut command = crate::support::command(misbehaving());
    command
        .args(args)
        .current_dir(dir)
        .env("SQUALL_WATCHDOG", watchdog)
        .env_remove("GITHUB_ACTIONS")
        .env_remove("GITHUB_STEP_SUMMARY");
    let output = command.output().unwrap();
    (
        output.status.code(),
        text(&output.stdout) + &text(&output.stderr),
    )
}

#[test]
fn tasks_that_never_wait_end_the_run_and_its_replay() {
    let dir = tempfile::tempdir().unwrap();
    for args in [
        &["run", "s.yaml"][..],
        &["replay", "reports/latest/s/0"],
        &["sweep", "s.yaml", "--count", "1"],
    ] {
        let (code, output) = squall(dir.path(), "yields", "0.2", args);
        assert!(
            code == Some(7)
                && output.contains("no progress: n1, n2, n3 at ")
                && output.contains("without sleeping"),
            "{output}"
        );
    }
}

#[test]
fn an_endless_loop_ends_the_run() {
    let (code, output) = squall(
        tempfile::tempdir().unwrap().path(),
        "loops",
        "0.1",
        &["run", "s.yaml"],
    );
    assert!(
        code == Some(7) && output.contains("no progress: n") && output.contains("endless loop"),
        "{output}"
    );
}

#[test]
fn an_invalid_watchdog_limit_is_reported() {
    let (code, output) = squall(
        tempfile::tempdir().unwrap().path(),
        "loops",
        "soon",
        &["run", "s.yaml"],
    );
    assert!(
        code == Some(70) && output.contains("SQUALL_WATCHDOG is \"soon\""),
        "{output}"
    );
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_a_killed_run_reports_its_cpu_time() {
    let dir = tempfile::tempdir().unwrap();
    let (code, output) = squall(
        dir.path(),
        "loops",
        "0",
        &["sweep", "s.yaml", "--count", "1", "--run-timeout", "2s"],
    );
    let records = fs::read_to_string(dir.path().join("reports/latest/records.jsonl")).unwrap();
    let record: serde_json::Value = serde_json::from_str(&records).unwrap();
    assert!(
        code == Some(70)
            && record["verdict"] == "timed-out"
            && record["cpu_s"].as_f64() > Some(0.0),
        "{output}\n{record}"
    );
}
