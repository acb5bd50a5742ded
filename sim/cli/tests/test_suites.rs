//! `squall test` on commands that have several tests.

use crate::support::{expect_exit, squall};
use serde_json::Value;
use std::{fs, process::Command};
use tempfile::{NamedTempFile, TempDir, tempdir};

const RUST_TESTS: &str = r#"
use std::{sync::{Mutex, atomic::{AtomicBool, Ordering::SeqCst}}, thread};
static IS_SET: AtomicBool = AtomicBool::new(false);
fn twice(work: impl Fn() + Sync) { thread::scope(|it| { it.spawn(&work); it.spawn(&work); }) }
#[test] fn a_endless() { loop { _ = std::fs::metadata("."); thread::sleep(std::time::Duration::from_micros(1)) } }
#[test] fn a_sets() { IS_SET.store(true, SeqCst) }
#[test] fn broken() { panic!("always") }
#[test] fn needs_file() { std::fs::read(env!("OUTSIDE")).unwrap(); }
#[test] fn needs_order() { assert!(IS_SET.load(SeqCst)) }
#[test] #[ignore] fn ok_ignored() {}
#[test] fn ok_single() {}
#[test] fn ok_threads() { let n = Mutex::new(0); twice(|| *n.lock().unwrap() += 1) }
#[test] fn racy() {
    let n = Mutex::new(0);
    twice(|| { let old = *n.lock().unwrap(); *n.lock().unwrap() = old + 1 });
    assert_eq!(*n.lock().unwrap(), 2);
}
"#;

const SUSPECT_TESTS: &str = r#"
use std::{sync::{Arc, Mutex, mpsc}, thread, time::Duration};
fn pause(us: u64) { thread::sleep(Duration::from_micros(us)) }
#[test] fn lost() {
    let slot = Arc::new(Mutex::new(None::<u8>));
    let shared = slot.clone();
    thread::spawn(move || { pause(200); let value = *shared.lock().unwrap(); value.unwrap() });
    *slot.lock().unwrap() = Some(1);
    pause(100_000)
}
#[test] fn needs_file() { std::fs::read(env!("OUTSIDE")).unwrap(); }
#[test] fn ok_channel() {
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || sender.send(1).unwrap());
    pause(200);
    drop(receiver);
    pause(100_000)
}
#[test] fn ok_deliberate() { thread::spawn(|| panic!("on purpose")); pause(100_000) }
#[test] fn ok_dropped() { let it = thread::spawn(|| panic!("on purpose")); pause(200); drop(it); pause(100_000) }
"#;

const CTEST_FILE: &str = r#"
add_test(colour /bin/sh -c [[printf '\033[0;32m[  PASSED  ] \033[m0 tests.\n']])
add_test(fixture /bin/true)
add_test(skips /bin/echo "[  SKIPPED ]")
set_tests_properties(fixture PROPERTIES FIXTURES_SETUP db)
set_tests_properties(skips PROPERTIES FIXTURES_REQUIRED db SKIP_REGULAR_EXPRESSION SKIPPED)
"#;

const GO_TESTS: &str = r#"package a
import "testing"
var shared int
func TestSub(t *testing.T) {
    t.Run("good", func(t *testing.T) { c := make(chan int); go func() { c <- 1 }(); <-c })
    t.Run("bad", func(t *testing.T) { t.Fatal("not selected") })
}
func TestSkip(t *testing.T) { t.Skip() }
func TestDataRace(t *testing.T) { c := make(chan int); go func() { shared = 1; c <- 1 }(); shared = 1; <-c }
"#;

fn project(files: &[(&str, &str)], build: &str) -> TempDir {
    let dir = tempdir().unwrap();
    for (name, text) in files {
        fs::write(dir.path().join(name), text).unwrap();
    }
    let output = Command::new("sh")
        .args(["-c", build])
        .current_dir(&dir)
        .output();
    expect_exit(&output.unwrap(), 0);
    dir
}

/// Runs `squall test`, and returns the rows of the named tests.
#[track_caller]
fn rows(dir: &TempDir, line: &str, code: i32) -> Vec<Value> {
    let line = format!("test --json --junit junit.xml --jobs 1 {line}");
    let report = expect_exit(&squall(dir.path(), &Vec::from_iter(line.split(' '))), code);
    let xml = fs::read_to_string(dir.path().join("junit.xml")).unwrap();
    assert_eq!(
        [xml.contains("<failure"), xml.contains("<error")],
        [code == 1, code == 4],
        "{xml}"
    );
    let report: Value = serde_json::from_str(&report).unwrap();
    let mut rows = report["tests"].as_array().unwrap().clone();
    assert!(
        rows.iter()
            .all(|it| xml.contains(&format!("<testcase name={}", it["name"])))
    );
    rows.retain(|it| it["name"] != "(all tests together)");
    rows
}

fn results(rows: &[Value]) -> String {
    let all = rows
        .iter()
        .map(|it| format!("{}={}", it["name"], it["result"]));
    Vec::from_iter(all).join(" ").replace('"', "")
}

#[track_caller]
fn with_failure(dir: &TempDir, row: &Value, command: &str, code: i32) -> String {
    let words = row["replay"].as_str().unwrap().split(' ').skip(2);
    expect_exit(
        &squall(
            dir.path(),
            &Vec::from_iter([command].into_iter().chain(words)),
        ),
        code,
    )
}

/// Builds [`RUST_TESTS`]. Also returns the file outside the project that `needs_file` reads.
fn rust_suite() -> (TempDir, NamedTempFile) {
    let outside = NamedTempFile::new().unwrap();
    let build = format!(
        "OUTSIDE={} rustc --edition 2021 --test suite.rs",
        outside.path().display()
    );
    (project(&[("suite.rs", RUST_TESTS)], &build), outside)
}

#[test]
#[ignore = "slow; CI runs it"]
fn shards_with_a_test_that_has_no_result_do_not_merge_into_a_pass() {
    let (dir, _outside) = rust_suite();
    // A test without a result has no record, but a merge must still report it.
    for (tests, code) in [("ok_t", 0), ("ok_t needs_file", 4)] {
        let reports = tempdir().unwrap();
        let shards = reports.path().to_str().unwrap();
        for n in [1, 2] {
            let line = format!(
                "--count 24 --budget 1h --shard {n}/2 --reports {shards}/{n} -- ./suite {tests}"
            );
            _ = fs::remove_file(dir.path().join("junit.xml"));
            rows(&dir, &line, code);
        }
        let merged = squall(dir.path(), &["merge", shards]);
        assert_eq!(merged.status.success(), code == 0, "{merged:?}");
        let report = String::from_utf8_lossy(&merged.stdout);
        assert_eq!(report.contains("Fix what its row"), code != 0, "{merged:?}");
    }
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_each_rust_test_has_its_own_result() {
    let (dir, _outside) = rust_suite();
    let found = rows(&dir, "--count 12 -- ./suite ok_", 0);
    assert_eq!(
        results(&found),
        "ok_ignored=skip ok_single=single-threaded ok_threads=pass"
    );
    assert_eq!([&found[1]["schedules"], &found[2]["schedules"]], [12, 12]);
    assert_eq!(
        rows(&dir, "--count 24 --shard 2/2 -- ./suite ok_t", 0)[0]["schedules"],
        12
    );
    rows(&dir, "-- ./suite ok_single", 4);
    rows(&dir, "-- ./suite no_such_test", 4);
    rows(&dir, "--budget 1ms -- ./suite ok_", 4);

    let line = "--count 12 -- ./suite --test-threads 1 sets broken order ok_t";
    let expected = "a_sets=single-threaded broken=fail needs_order=unknown ok_threads=pass";
    assert_eq!(results(&rows(&dir, line, 1)), expected);

    let found = rows(&dir, "-- ./suite needs_file", 4);
    assert!(
        found[0]["summary"]
            .to_string()
            .contains("outside the project"),
        "{found:?}"
    );

    let line = "-- ./suite endless racy";
    let found = rows(&dir, line, 1);
    assert_eq!(results(&found), "a_endless=unfinished racy=fail");
    with_failure(&dir, &found[1], "replay", 1);
    with_failure(&dir, &found[1], "keep", 0);
    assert_eq!(
        rows(&dir, line, 1).last().unwrap()["summary"],
        "the regression failed"
    );
}

#[test]
#[ignore = "needs Go; the slow stage `exhaustive` runs it"]
fn full_go_tests_are_found_behind_make_and_run_with_the_race_detector() {
    let makefile = "test:\n\t@echo testing\n\tgo test -race=false -coverprofile=c.out -run 'Sub/good|Skip'\n\
        more: test\n\ttouch made $(shell touch evaluated)\n";
    let dir = project(
        &[
            ("a_test.go", GO_TESTS),
            ("go.mod", "module a\n"),
            ("Makefile", makefile),
        ],
        ":",
    );
    assert_eq!(
        results(&rows(&dir, "--count 8 -- make test", 0)),
        "TestSub=pass TestSkip=skip"
    );
    expect_exit(&squall(dir.path(), &["test", "--", "make", "more"]), 2);
    assert!(
        ["made", "evaluated"]
            .iter()
            .all(|it| !dir.path().join(it).exists())
    );
    let found = rows(&dir, "--count 8 -- go test -run DataRace", 1);
    assert!(with_failure(&dir, &found[0], "replay", 1).contains("data-race"));
}

#[test]
#[ignore = "slow; CI runs it"]
fn an_excused_failure_or_a_new_panic_prevents_a_pass() {
    let outside = NamedTempFile::new().unwrap();
    let build = format!(
        "OUTSIDE={} rustc --edition 2021 -g --test suite.rs",
        outside.path().display()
    );
    let dir = project(&[("suite.rs", SUSPECT_TESTS)], &build);
    assert_eq!(
        results(&rows(&dir, "--count 40 -- ./suite ok_ needs_file", 4)),
        "needs_file=unknown ok_channel=pass ok_deliberate=pass ok_dropped=pass"
    );
    let summary = rows(&dir, "--count 150 -- ./suite lost", 4)[0]["summary"].to_string();
    assert!(summary.contains("panicked at suite.rs:7"), "{summary}");
}

#[test]
#[ignore = "needs Cargo; CI runs it"]
fn a_test_gets_the_variables_and_libraries_of_cargo() {
    let manifest = "[package]\nname = 'a'\nedition = '2021'\n[lib]\npath = 'a.rs'\nproc-macro = true\n[workspace]";
    let dir = project(
        &[
            ("Cargo.toml", manifest),
            (
                "config.toml",
                "[env]\nAPP_MODE = 'test'\nAPI_TOKEN = 'sesame'",
            ),
            (
                "a.rs",
                r#"#[test] fn mode() { std::env::var("APP_MODE").unwrap(); std::env::var("API_TOKEN").unwrap_err(); }"#,
            ),
        ],
        "mkdir .cargo; mv config.toml .cargo",
    );
    let found = rows(&dir, "-- cargo test --offline --target-dir target", 4);
    assert_eq!(results(&found), "mode=single-threaded");
}

#[test]
#[ignore = "needs ctest; CI runs it"]
fn neither_colour_nor_a_fixture_hides_a_skip() {
    let dir = project(&[("CTestTestfile.cmake", CTEST_FILE)], ":");
    let output = squall(dir.path(), &["test", "--count=1", "--", "ctest"]);
    let text = String::from_utf8_lossy(&output.stdout);
    for (test, is_skipped) in [("colour", true), ("fixture", false), ("skips", true)] {
        assert_eq!(
            text.contains(&format!("{test}: skipped")),
            is_skipped,
            "{text}"
        );
    }
}

#[test]
fn a_plan_selects_a_case_of_the_system_file() {
    let system = "format: 1\nname: s\nbinary: sh\nargs: [-c, 'exit 1']\n\
        test: { cases: [{ name: good one, args: [-c, 'exit 0'] }] }\n";
    let dir = project(&[("s.yaml", system)], ":");
    for (key, code) in [("", 1), ("test: good one", 0), ("test: other", 6)] {
        let scenario = format!("format: 1\nname: x\nduration: 5s\n{key}\n");
        fs::write(dir.path().join("x.yaml"), scenario).unwrap();
        expect_exit(
            &squall(dir.path(), &["run", "x.yaml", "--system=s.yaml"]),
            code,
        );
    }
    let scenario = "format: 1\nname: x\nduration: 5s\ntest: a\nworkloads: [{ register: {} }]\n";
    fs::write(dir.path().join("x.yaml"), scenario).unwrap();
    let errors = squall(dir.path(), &["lint", "x.yaml"]).stderr;
    assert!(String::from_utf8_lossy(&errors).contains("`test` needs a system file"));
}

/// Two threads count to two. `RACY` is the counter that can lose an update.
const COUNTERS: &str = r#"
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#define CHECK(x) if (!(x)) fprintf(stderr, "check failed: %s\n", #x), exit(1)
int n, m; pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
void *work(void *unused) {
    pthread_mutex_lock(&lock); int old = RACY; SAFE++; pthread_mutex_unlock(&lock);
    pthread_mutex_lock(&lock); RACY = old + 1; pthread_mutex_unlock(&lock);
    return unused;
}
int main(void) {
    pthread_t a, b;
    pthread_create(&a, 0, work, 0), pthread_create(&b, 0, work, 0);
    pthread_join(a, 0), pthread_join(b, 0);
    CHECK(n == 2);
    CHECK(m == 2);
}
"#;

#[test]
#[ignore = "slow; CI runs it"]
fn another_assertion_of_a_plain_program_fails_differently() {
    let build = |flags| format!("cc -pthread t.c -o t {flags}");
    let dir = project(&[("t.c", COUNTERS)], &build("-DRACY=n -DSAFE=m"));
    let expect = |line: &str, code| {
        let words = Vec::from_iter(line.split(' '));
        expect_exit(&squall(dir.path(), &words), code)
    };
    expect("test --count 60 --jobs 1 --max-fail 1 -- ./t", 1);
    let mut tests = fs::read_dir(dir.path().join("reports/tests")).unwrap();
    let system = tests.next().unwrap().unwrap().path().join("system.yaml");
    let options = format!("--jobs 1 --system {}", system.display());
    expect(&format!("keep --exact --name lost {options}"), 0);
    let verify = format!("verify scenarios/regressions/lost.yaml {options}");
    assert!(expect(&verify, 1).contains("NOT FIXED"));
    let mut rebuild = Command::new("sh");
    rebuild.args(["-c", &build("-DRACY=m -DSAFE=n")]);
    expect_exit(&rebuild.current_dir(&dir).output().unwrap(), 0);
    let out = expect(&verify, 1);
    assert!(out.contains("FAILS DIFFERENTLY"), "{out}");
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_merge_keeps_the_failure_that_a_late_thread_excuses() {
    let source = "#include <pthread.h>\n#include <unistd.h>\nvolatile int done;\n\
        void *work(void *it) { getppid(); done = 1; return it; }\n\
        int main(void) { pthread_t t; pthread_create(&t, 0, work, 0); usleep(3000); return !done; }";
    let dir = project(&[("t.c", source)], "cc -pthread t.c -o t");
    for n in [1, 2] {
        let line = format!("--count 40 --budget 1h --shard {n}/2 --reports parts/{n} -- ./t");
        rows(&dir, &line, 0);
    }
    let merged = expect_exit(&squall(dir.path(), &["merge", "parts"]), 0);
    assert!(merged.contains("the test fails if"), "{merged}");
}
