//! Tests of what is saved, compared and shown for runs of unmodified binaries. They use a system of
//! the `misbehaving` example that logs output and system calls as a binary does.

use crate::support::{expect_exit, misbehaving, quick, squall, text};
use serde_json::Value;
use std::{fs, process::Output};
use tempfile::TempDir;

const SAVED: &str = "reports/latest/mock/0";

/// A directory with the scenario `mock.yaml`.
struct Project(TempDir);

impl Project {
    fn new() -> Project {
        let dir = tempfile::tempdir().unwrap();
        let scenario = quick("mock", "checkers: [no-panic]\n");
        let scenario = scenario.replace("primary-backup", "mock-binary");
        fs::write(dir.path().join("mock.yaml"), scenario).unwrap();
        Project(dir)
    }

    fn with_saved_run() -> Project {
        let project = Project::new();
        expect_exit(&project.run("run mock.yaml --save"), 0);
        project
    }

    /// Runs a command line, which may start with `NAME=value` words.
    fn run(&self, line: &str) -> Output {
        let mut command = crate::support::command(misbehaving());
        for word in line.split(' ') {
            match word.split_once('=') {
                Some((name, value)) => command.env(name, value),
                None => command.arg(word),
            };
        }
        command.current_dir(self.0.path()).output().unwrap()
    }

    /// Asserts that a command exits with `code` and prints each of `parts`. Returns all its output.
    fn expect(&self, line: &str, code: i32, parts: &[&str]) -> String {
        let output = self.run(line);
        let all = expect_exit(&output, code) + &text(&output.stderr);
        for part in parts {
            assert!(all.contains(part), "`{line}` lacks `{part}`:\n{all}");
        }
        all
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.path().join(SAVED).join(file)).unwrap()
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_saved_run_has_the_output_as_text_and_identifies_the_binary() {
    let project = Project::with_saved_run();
    let log = project.read("nodes/n2.log");
    assert!(log.contains("first boot"), "{log}");
    assert!(
        log.contains("0.000000s  stderr| <b>n2</b>  \u{fffd}[31m starts\n"),
        "{log}"
    );
    assert!(log.contains("s  stdout| tick 400\n") && !log.contains("<b>n1"));

    let page = project.read("report.html");
    assert!(page.contains("tick 400") && page.contains("Only lines"));
    assert!(page.contains("sha256:v1"));
    assert!(
        project
            .read("report.txt")
            .contains("\nexecutable  sha256:v1\n")
    );
    let provenance: Value = serde_json::from_str(&project.read("run.json")).unwrap();
    assert_eq!(provenance["environment"]["executable"], "sha256:v1");

    let page = project.expect("MOCK_PANIC=1 run mock.yaml --format html", 1, &[]);
    assert!(page.contains("Logs around the violation") && page.contains("&lt;b&gt;n2"));
    assert!(!page.contains("<b>n2") && !page.contains('\x1b'));
}

#[test]
#[ignore = "slow; CI runs it"]
fn an_identical_replay_prints_no_warning() {
    let project = Project::with_saved_run();
    let all = project.expect(
        &format!("replay {SAVED} --recheck"),
        0,
        &["VALID", "a second run was identical"],
    );
    assert!(!all.contains("warning") && !all.contains("differ"), "{all}");
}

#[test]
#[ignore = "slow; CI runs it"]
fn replaying_an_export_with_another_binary_shows_the_first_differing_call() {
    let project = Project::with_saved_run();
    project.expect(&format!("export {SAVED} --out run.zip"), 0, &[]);
    let all = project.expect(
        "MOCK_VERSION=v2 replay run.zip",
        0,
        &[
            "\n  executable: sha256:v1 -> sha256:v2\n",
            "DIFFERENT RUN",
            "on n2 at 0.200",
            "s n2 write(1) = 199\n",
            "\n  - 0.200",
            "s n2 read(3) = v1\n  + 0.200",
            "s n2 read(3) = v2\n",
        ],
    );
    assert!(!all.contains("kernel:"), "{all}");
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_replay_that_diverges_in_the_same_environment_is_nondeterministic() {
    let project = Project::with_saved_run();
    let parts = ["s n2 read(3) = v1\n  + ", "squall doctor"];
    project.expect(&format!("MOCK_LEAK=history replay {SAVED}"), 5, &parts);
    let parts = ["warning: the histories are equal", parts[0]];
    project.expect(&format!("MOCK_LEAK=calls replay {SAVED}"), 0, &parts);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_missing_or_damaged_call_log_does_not_prevent_a_replay() {
    let project = Project::with_saved_run();
    let log = project.0.path().join(SAVED).join("calls.log.gz");
    fs::write(&log, "not compressed at all").unwrap();
    let replay = format!("replay {SAVED}");
    project.expect(
        &replay,
        0,
        &["calls.log.gz: cannot read the saved system calls"],
    );
    fs::remove_file(&log).unwrap();
    assert!(!project.expect(&replay, 0, &[]).contains("warning"));
}

#[test]
#[ignore = "slow; CI runs it"]
fn rechecks_compare_calls_even_if_the_histories_are_equal() {
    let project = Project::new();
    for command in [
        "run mock.yaml --recheck",
        "run mock.yaml --recheck --seeds 0..1",
        "sweep mock.yaml --count 1",
    ] {
        project.expect(command, 0, &[]);
        let parts = ["despite equal histories", "on n2 at 0.200"];
        project.expect(&format!("MOCK_LEAK=calls {command}"), 5, &parts);
    }
    let twice = project.0.path().join("reports/latest/mock/0-twice");
    assert!(twice.join("a.calls.log.gz").exists() && twice.join("b.calls.log.gz").exists());
    let parts = ["on n2 at 0.200", "they first differ at entry"];
    project.expect("MOCK_LEAK=history run mock.yaml --recheck", 5, &parts);
}

#[test]
#[ignore = "slow; CI runs it"]
fn replay_shows_the_calls_in_an_interval() {
    let project = Project::with_saved_run();
    let calls = project.expect(
        &format!("replay {SAVED} --system-calls 4500us..6500us"),
        0,
        &[],
    );
    let mut lines: Vec<&str> = calls.lines().collect();
    lines.sort_unstable();
    assert_eq!(lines.len(), 6, "{calls}");
    assert!(lines[0].starts_with("0.005") && lines[0].ends_with(" write(1) = 5"));
    assert!(lines[5].starts_with("0.006") && lines[5].ends_with(" write(1) = 6"));
    project.expect(
        &format!("replay {SAVED} --system-calls 1h..2h"),
        2,
        &["the run ends at"],
    );

    fs::write(project.0.path().join("other.yaml"), quick("other", "")).unwrap();
    let plan = expect_exit(&project.run("plan other.yaml --seed 0"), 0);
    fs::write(project.0.path().join("plan.yaml"), plan).unwrap();
    project.expect(
        "replay plan.yaml --system-calls 0s..1s",
        2,
        &["not unmodified binaries"],
    );
}

#[test]
fn an_aborted_run_is_saved_with_its_output_and_calls() {
    let project = Project::new();
    project.expect("MOCK_ABORT=1 run mock.yaml", 6, &[]);
    assert!(project.read("nodes/n2.log").contains("stdout| tick 199\n"));
    let replay = format!("MOCK_ABORT=1 replay {SAVED} --system-calls 0s..1s");
    project.expect(&replay, 6, &["n2 write(1) = 199\n"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn commands_that_rerun_a_failure_warn_about_the_environment() {
    let project = Project::new();
    project.expect(
        "MOCK_PANIC=1 sweep mock.yaml --count 1 --verbose",
        1,
        &["executable  sha256:v1"],
    );
    assert!(project.read("nodes/n1.log").contains("stdout| tick 1\n"));
    for command in ["shrink", "explain", "keep"] {
        let parts = ["\n  kernel: 6.1 -> 6.8\n", "does not fail"];
        project.expect(&format!("MOCK_KERNEL=6.8 {command} {SAVED}"), 2, &parts);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn sweeps_may_span_kernels_but_not_binaries() {
    let project = Project::new();
    let sweep = "sweep mock.yaml --count 2 --shard";
    project.expect(&format!("{sweep} 1/2 --reports a"), 0, &[]);
    project.expect(&format!("MOCK_KERNEL=6.8 {sweep} 2/2 --reports b"), 0, &[]);
    project.expect(&format!("MOCK_VERSION=v2 {sweep} 2/2 --reports c"), 0, &[]);
    let parts = ["different binaries", "executable: sha256:v1 -> sha256:v2"];
    project.expect("merge a c", 2, &parts);
    project.expect("MOCK_VERSION=v2 sweep --resume a/latest", 2, &parts);
    project.expect("MOCK_KERNEL=6.8 sweep --resume a/latest", 0, &[]);
    project.expect("merge a b --verbose", 0, &["executable  sha256:v1"]);
}

#[test]
fn doctor_fails_only_if_an_essential_requirement_is_missing() {
    let dir = tempfile::tempdir().unwrap();
    let output = squall(dir.path(), &["doctor", "--format", "json"]);
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let requirements = report["requirements"].as_array().unwrap();
    let is_missing = |entry: &Value| entry["essential"] == true && !entry["problem"].is_null();
    let code = i32::from(requirements.iter().any(is_missing));
    expect_exit(&output, code);

    let shown = expect_exit(&squall(dir.path(), &["doctor"]), code);
    let released = [
        "ptrace and seccomp",
        "fixed addresses",
        "cpuid interception",
    ];
    for (index, name) in released.into_iter().enumerate() {
        assert_eq!(requirements[index]["name"], name);
    }
    for entry in requirements {
        let [status, name] = ["status", "name"].map(|key| entry[key].as_str().unwrap());
        assert!(shown.contains(&format!("{status:<12}{name}\n")), "{shown}");
    }
    assert!(shown.contains(report["cpu_profile"].as_str().unwrap()));
}
