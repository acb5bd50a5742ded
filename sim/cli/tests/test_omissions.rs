//! Anything that `squall test` leaves out or cannot decide is `UNKNOWN`, until the user accepts it by name.

use crate::test_environment::Project;
use tempfile::NamedTempFile;

const TEST: &str = "squall test --jobs 1 --count 4 --cause-share 0%";

/// Two threads that take a lock. The first argument adds a problem.
const PROGRAM: &str = r#"
#define _GNU_SOURCE
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#define IS(mode) (argc > 1 && !strcmp(argv[1], mode))
pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; volatile int n; void *volatile block;
void *work(void *unused) {
    for (int i = 0; i < 3; i++) pthread_mutex_lock(&lock), n++, pthread_mutex_unlock(&lock);
    return unused;
}
int main(int argc, char **argv) {
    pthread_t other;
    pthread_create(&other, 0, work, 0), work(0), pthread_join(other, 0);
    puts("ready"), fflush(stdout), sleep(1);
    if (IS("allocates") && fallocate(creat("x", 0644), FALLOC_FL_KEEP_SIZE, 0, 1)) perror("grow"), exit(1);
    if (IS("deadlocks")) pthread_mutex_lock(&lock), pthread_mutex_lock(&lock);
    if (IS("leaks")) block = malloc(9), block = 0;
    if (IS("overflows")) n += INT_MAX;
    if (IS("sleeps")) sleep(150);
    return IS("fails");
}
"#;

const RUST_TESTS: &str = r#"
#[test] fn exits() { std::process::exit(0) }
#[test] #[ignore] fn ignored() {}
#[test] fn threads() {
    let n = std::sync::Mutex::new(0);
    let work = || for _ in 0..3 { *n.lock().unwrap() += 1 };
    std::thread::scope(|scope| { scope.spawn(work); scope.spawn(work); })
}
"#;

fn program(flags: &str) -> Project {
    let project = Project::new(":");
    project.write("t.c", PROGRAM);
    project.expect(&format!("cc -pthread {flags} -o t t.c"), 0, "");
    project
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_regression_with_other_arguments_is_open() {
    let project = program("");
    project.expect(&format!("{TEST} -- ./t fails"), 1, "FAIL");
    let keep = "squall keep --exact --name lost --system reports/tests/*/system.yaml";
    project.expect(keep, 0, "");
    let report = project.expect(&format!("{TEST} -- ./t -v"), 4, "other arguments");
    project.expect(&format!("{TEST} --allow-untested lost -- ./t -v"), 0, "");
    let mut quoted = report.split('`');
    let key = quoted.find(|part| part.starts_with("system_file")).unwrap();
    let edit = format!("sed -i 's/^system_file.*/{key}/' scenarios/regressions/lost.yaml");
    let passed = "lost: the regression passed";
    project.expect(&format!("{edit}; {TEST} -- ./t -v"), 0, passed);

    // Another program may have its own command, but a renamed one must not lose its regressions.
    project.expect(&format!("cp t other; {TEST} -- ./other"), 0, "");
    project.expect(&format!("rm t; {TEST} -- ./other"), 4, "no longer exists");
}

#[test]
fn a_test_starts_after_the_last_change_to_its_project() {
    let project = Project::new("date +%s >created");
    let script = "test $(date +%s) -gt $(cat created)";
    project.expect(&format!("{TEST} -- sh -c '{script}'"), 4, "no thread was");
}

#[test]
fn a_skip_after_looking_for_a_hidden_file_is_unknown() {
    let (project, outside) = (Project::new(":"), NamedTempFile::new().unwrap());
    let path = outside.path().display();
    let script = format!("test -e {path} && exit 1; echo '1..1\nok 1 # SKIP'");
    project.write("test.sh", &script);
    let reason = format!("skipped after looking for {path}");
    project.expect(&format!("{TEST} -- sh test.sh"), 4, &reason);
    project.expect(&format!("{TEST} --mount {path} -- sh test.sh"), 1, "FAIL");
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_limit_of_the_simulation_is_not_a_failure() {
    let project = program("");
    for (arguments, code, text) in [
        ("-- ./t allocates", 4, "does not provide: fallocate"),
        ("-- ./t sleeps", 4, "Set --simulated-timeout"),
        ("--simulated-timeout 3m -- ./t sleeps", 0, "PASS"),
        ("--simulated-timeout 130s -- ./t sleeps", 1, "hang"),
        ("-- ./t deadlocks", 1, "deadlock or hang"),
    ] {
        project.expect(&format!("{TEST} {arguments}"), code, text);
    }
    for (mode, code, text) in [("allocates", 6, "needs a call"), ("fails", 1, "refusal")] {
        project.describe(&["./t", mode], "ready: ready");
        project.expect("once", code, text);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_sanitizer_is_not_silenced() {
    let project = program("-fsanitize=undefined");
    let logging = format!("export UBSAN_OPTIONS=log_path=ub; {TEST} -- ./t overflows");
    project.expect(&logging, 1, "signed integer overflow");
    let project = program("-fsanitize=address");
    for command in ["./t leaks", "env ./t leaks"] {
        project.expect(&format!("{TEST} -- {command}"), 4, "leaks is untested");
    }
    let without = format!("export ASAN_OPTIONS=detect_leaks=0; {TEST} -- ./t");
    project.expect(&without, 0, "PASS");
}

#[test]
#[ignore = "needs Go; CI runs it"]
fn go_tests_do_not_pass_without_the_race_detector() {
    let project = Project::new("echo 'module a' >go.mod");
    let test = "func TestA(t *testing.T) { c := make(chan int); go func() { c <- 1 }(); <-c }";
    project.write(
        "a_test.go",
        &format!("package a\nimport \"testing\"\n{test}\n"),
    );
    let command = format!("export CGO_ENABLED=0; {TEST} -- go test -vet=off");
    project.expect(&command, 4, "race-detector is untested");
    project.expect(&format!("{command} -race=false"), 0, "PASS");
}

#[test]
#[ignore = "needs Cargo; CI runs it"]
fn each_unknown_test_and_the_documentation_tests_are_open() {
    let project = Project::new(":");
    let manifest = "[package]\nname = 'a'\nedition = '2021'\n[lib]\npath = 'a.rs'\n[workspace]";
    project.write("Cargo.toml", manifest);
    let docs = "//! ```\n//! panic!()\n//! ```\n//! ```ignore\n//! ```";
    project.write("a.rs", &format!("{docs}{RUST_TESTS}"));
    let test = |options: &str, code, text| {
        let cargo = "cargo test --offline --target-dir target";
        project.expect(&format!("{TEST} {options} -- {cargo}"), code, text)
    };
    let report = test("--allow-untested exits", 4, "doc-tests is untested");
    assert!(report.contains("1 documentation test cannot"), "{report}");
    test("--allow-untested doc-tests", 4, "exits is untested");
    test(
        "--allow-untested doc-tests --allow-untested exits",
        0,
        "PASS",
    );
}
