//! Runs the code that macOS runs, which `SQUALL_PLATFORM=portable` selects on Linux.

use crate::support::{binary, expect_exit, misbehaving, quick, scenario, text};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use std::{fs, path::Path, process::Command, time::Duration};
use tempfile::TempDir;

/// Returns a directory with the scenario `s.yaml` for `system`.
fn project(system: &str) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    let source = quick("s", "").replace("primary-backup", system);
    fs::write(dir.path().join("s.yaml"), source).unwrap();
    dir
}

fn command(program: &Path, platform: &str, dir: &TempDir, line: &str) -> Command {
    let mut command = crate::support::command(program);
    command.args(line.split(' ')).current_dir(dir);
    command.env("SQUALL_PLATFORM", platform);
    command.env_remove("GITHUB_ACTIONS");
    command
}

/// Sweeps `s.yaml`, expects the exit code `code`, and returns the records.
fn sweep(program: &Path, platform: &str, dir: &TempDir, options: &str, code: i32) -> Vec<Value> {
    let line = format!("sweep s.yaml --jobs 1 {options}");
    let output = command(program, platform, dir, &line).output();
    expect_exit(&output.unwrap(), code);
    let records = fs::read_to_string(dir.path().join("reports/latest/records.jsonl")).unwrap();
    let parse = |line| serde_json::from_str(line).unwrap();
    records.lines().map(parse).collect()
}

#[test]
fn a_sweep_has_the_same_digests_and_measures_its_runs() {
    let dir = project("primary-backup");
    let [native, portable] = ["", "portable"].map(|it| sweep(binary(), it, &dir, "--count 2", 0));
    assert_eq!((native.len(), portable.len()), (2, 2));
    for (native, portable) in native.iter().zip(&portable) {
        assert_eq!(portable["digest"].as_str().unwrap(), native["digest"]);
        assert!(portable["cpu_s"].as_f64() > Some(0.0), "{portable}");
        let memory = portable["rss_mb"].as_f64().unwrap();
        assert!((1.0..1000.0).contains(&memory), "{portable}");
    }
}

#[test]
fn a_sweep_enforces_its_memory_limit() {
    let (dir, options) = (
        project("exhausts-memory"),
        "--count 1 --memory-limit 100MiB",
    );
    let records = sweep(&misbehaving(), "portable", &dir, options, 70);
    assert_eq!(records[0]["verdict"], "out-of-memory");
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "slow; CI runs it"]
fn each_run_of_a_sweep_has_a_new_process() {
    // Each run logs the number of earlier runs in its process.
    let dir = tempfile::tempdir().unwrap();
    let source = quick("s", "checkers: [no-panic]").replace("primary-backup", "leaks-state");
    let source = source.replace("nodes: 3", "nodes: 1");
    fs::write(dir.path().join("s.yaml"), source).unwrap();
    for (platform, expected) in [("linux", "01"), ("portable", "00")] {
        let line = "sweep s.yaml --jobs 1 --count 2 --recheck 0%";
        let mut sweep = command(&misbehaving(), platform, &dir, line);
        expect_exit(&sweep.env("BOOT_LOG", platform).output().unwrap(), 0);
        let boots = fs::read_to_string(dir.path().join(platform)).unwrap();
        assert_eq!(boots, expected);
    }
}

#[test]
fn the_watchdog_ends_an_endless_loop() {
    let dir = project("loops");
    let mut run = command(&misbehaving(), "portable", &dir, "run s.yaml");
    let output = run.env("SQUALL_WATCHDOG", "0.1").output().unwrap();
    let shown = expect_exit(&output, 7) + &text(&output.stderr);
    assert!(shown.contains("endless loop"), "{shown}");
}

#[cfg(target_os = "linux")]
#[test]
fn a_worker_dies_with_its_parent() {
    // The first boot blocks until the test opens this FIFO. Then the worker hangs.
    let dir = project("hangs");
    let fifo = dir.path().join("boots");
    assert!(
        Command::new("mkfifo")
            .arg(&fifo)
            .status()
            .unwrap()
            .success()
    );
    let mut run = command(
        &misbehaving(),
        "portable",
        &dir,
        "run s.yaml --seeds 0..2 --jobs 1",
    );
    let mut parent = run.env("BOOT_LOG", &fifo).spawn().unwrap();
    assert!(fs::read(&fifo).unwrap().starts_with(b"0"));
    let linux = squall_machine::platform::current();
    let workers = linux.children(parent.id());
    parent.kill().unwrap();
    parent.wait().unwrap();
    assert_eq!(workers.len(), 1);
    // A zombie has no memory. The bound only keeps a failure from hanging.
    let has_died = (0..6000).any(|_| {
        std::thread::park_timeout(Duration::from_millis(10));
        linux.resident_bytes(workers[0]).unwrap_or(0) == 0
    });
    if !has_died {
        kill_process(Pid::from_raw(workers[0] as i32).unwrap(), Signal::KILL).unwrap();
    }
    assert!(has_died);
}

#[test]
fn check_accepts_a_memory_limit() {
    let dir = tempfile::tempdir().unwrap();
    let mut check = command(
        binary(),
        "portable",
        &dir,
        "check --model register --memory-limit 1GB",
    );
    let output = check.arg(scenario("tutorial/a-history.edn")).output();
    assert!(expect_exit(&output.unwrap(), 1).starts_with("INVALID"));
}
