//! Uses the `hazards` example to test what the command line reports when a service bypasses the
//! simulator, crashes, hangs or keeps state in statics.

use crate::ledger::{example, output_text};
use std::{fs, process::Command};

const SCENARIO: &str = "format: 1\nname: s\ncluster: { nodes: 2 }\nduration: 300ms\nliveness: { within: 2s }\ncheckers: [no-panic]\n\
                        workloads: [ pings: { clients: 1, think: 100ms } ]\n";

struct Project(tempfile::TempDir, &'static str);

impl Project {
    fn new(hazard: &'static str) -> Project {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("s.yaml"), SCENARIO).unwrap();
        Project(dir, hazard)
    }

    /// Runs the example and returns its output. Asserts that the exit code is `code` and that the
    /// output contains every string in `parts`.
    fn expect(&self, args: &str, code: i32, parts: &[&str]) -> String {
        let mut command = Command::new(example("hazards"));
        command
            .args(args.split(' '))
            .current_dir(self.0.path())
            .env("HAZARD", self.1)
            .env("SQUALL_WATCHDOG", "1");
        let output = command
            .env_remove("GITHUB_ACTIONS")
            .env_remove("GITHUB_STEP_SUMMARY")
            .output()
            .unwrap();
        let text = output_text(&output);
        assert!(
            output.status.code() == Some(code) && parts.iter().all(|part| text.contains(part)),
            "{args}: {}\n{text}",
            output.status
        );
        text
    }
}

#[test]
fn an_unsupported_call_has_its_own_exit_code_in_every_command() {
    let project = Project::new("thread");
    for args in [
        "run s.yaml",
        "replay reports/latest/s/0",
        "run s.yaml --seeds 0..3",
        "sweep s.yaml --count 1",
        "replay reports/latest/s/0",
    ] {
        let output = project.expect(
            args,
            6,
            &[
                "unsupported: n2 at ",
                "pthread_create",
                "squall_host::task::spawn_blocking",
            ],
        );
        assert!(!output.contains("panicked"), "{output}");
    }
}

#[test]
fn an_exit_is_a_verdict_on_that_node() {
    Project::new("exit").expect("run s.yaml", 1, &["INVALID", "n2", "process::exit(0)"]);
    Project::new("return").expect("run s.yaml", 1, &["n2 stopped for no reason"]);
}

#[test]
fn a_stack_overflow_names_the_node() {
    Project::new("overflow").expect("run s.yaml", 6, &["n2: stack overflow"]);
}

#[test]
fn a_deadlock_names_the_node() {
    Project::new("deadlock").expect("run s.yaml", 7, &["no progress: n2", "deadlock"]);
}

#[test]
fn statics_do_not_carry_over_between_runs() {
    let project = Project::new("static");
    project.expect("run s.yaml --seeds 0..3 --jobs 2 --recheck", 0, &["3 "]);
    let plan = project.expect("plan s.yaml", 0, &[]);
    fs::write(project.0.path().join("plan.yaml"), plan).unwrap();
    project.expect("replay plan.yaml --diff plan.yaml", 0, &[]);
}

#[test]
fn shrink_and_explain_start_every_run_afresh() {
    let project = Project::new("first-run-fails");
    project.expect("run s.yaml", 1, &["first boot"]);
    project.expect("explain reports/latest/s/0", 0, &["8 of 8"]);
    project.expect(
        "shrink reports/latest/s/0 --budget 30k-units",
        0,
        &["20 of 20"],
    );
    let small = fs::read_to_string(
        project
            .0
            .path()
            .join("reports/latest/s/0/small/verdict.json"),
    )
    .unwrap();
    assert!(small.contains("first boot"), "{small}");
}

#[test]
fn addresses_are_the_same_in_every_process() {
    // Some containers do not let a process turn randomization off. The rerun must then report the difference.
    let can_fix = Command::new("setarch")
        .args(["-R", "true"])
        .output()
        .is_ok_and(|output| output.status.success());
    let (project, code) = (Project::new("addresses"), if can_fix { 0 } else { 5 });
    project.expect("sweep s.yaml --count 1 --recheck 100%", code, &[]);
    project.expect("run s.yaml --recheck --fail-fast", code, &[]);
}

#[test]
fn nondeterminism_names_causes_and_can_be_replayed() {
    let project = Project::new("pid");
    project.expect("sweep s.yaml --count 1", 5, &["likely causes"]);
    project.expect(
        "replay reports/latest/s/0-twice",
        5,
        &["likely causes", "the same plan gave two runs"],
    );
}
