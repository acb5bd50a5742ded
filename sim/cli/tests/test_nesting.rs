//! Commands that print the failure of one runner before the results of another.

use crate::support::{expect_exit, squall};
use std::fs;
use tempfile::tempdir;

const FAILURES: [&str; 3] = [
    "Tests run: 2,  Failures: 1",
    "== 1 failed in 0.1s ==",
    "1..2\\nnot ok 1",
];
const PYTEST_PASS: &str = "== 1 passed in 0.1s ==";

/// Runs `script`, in which `inner` and `outer` are scripts that print these texts.
#[track_caller]
fn check(script: &str, failure: &str, pass: &str, code: i32) {
    let dir = tempdir().unwrap();
    for (name, text) in [
        ("inner", format!("printf '{failure}\\n'; exit 1")),
        ("outer", format!("printf '{pass}\\n'")),
        ("script", format!("echo >file; {script}")),
    ] {
        fs::write(dir.path().join(name), text).unwrap();
    }
    // A command with one thread passes only if it has crash points to explore.
    let args = "test --count=1 --states=lost --check=true -- sh script";
    let output = squall(dir.path(), &Vec::from_iter(args.split(' ')));
    let report = expect_exit(&output, code);
    assert_eq!(report.contains("`set -e`"), code != 0, "{script}: {report}");
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_script_cannot_hide_a_failure_behind_later_results() {
    for failure in FAILURES {
        check("sh inner; sh outer; echo done", failure, PYTEST_PASS, 4);
    }
    check("sh inner; sh outer; true", FAILURES[0], "ok 1\\n1..1", 4);
    let relay = r#"echo "$(sh inner)"; echo "$(sh outer)""#;
    check(relay, FAILURES[1], PYTEST_PASS, 4);
    for death in [
        "=== RUN A\\n--- PASS: A (0s)\\n=== RUN B\\npanic: test timed out",
        "running 2 tests\\ntest a ... ok",
    ] {
        check("sh inner | cat", death, "", 4);
    }
    check("sh inner; exec sh outer", FAILURES[1], PYTEST_PASS, 4);
    check("(sh inner; sh outer) | cat", FAILURES[1], PYTEST_PASS, 4);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_runner_passes_although_its_test_starts_one_that_fails() {
    for failure in FAILURES {
        check("sh inner; . ./outer", failure, PYTEST_PASS, 0);
    }
    check("sh inner; . ./outer", FAILURES[0], "ok 1\\n1..1", 0);
}
