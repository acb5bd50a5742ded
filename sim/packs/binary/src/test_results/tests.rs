//! Tests of the readers of the test runners' reports.

use super::*;

/// The lines of each format, and the words of outages, from which the tests build messages.
const PHRASES: [&str; 35] = [
    "timeout",
    "connection refused",
    "expected 1, got 2",
    "--- PASS: B (0s)",
    "--- FAIL: B/c (0s)",
    "    --- FAIL: B/c/d (0s)",
    "=== RUN   C",
    "ok 2 - b",
    "not ok 1 - a",
    "1..3",
    "...",
    "running 1 test",
    "test a ... FAILED",
    "test c ... ok",
    "test result: ok. 1 passed; 0 failed;",
    "t.py::a FAILED",
    "FAILED t.py::a - no",
    "FAIL: a (T.a)",
    "a (T.a) ... FAIL",
    "1 failed in 0.1s",
    "1 failed, 1 passed in 0.1s",
    "== FAILURES ==",
    "= short test summary info =",
    "======================================================================",
    "FAILED (failures=1)",
    "test result: FAILED. 1 passed; 1 failed;",
    "failures:",
    "ok",
    "FAILED",
    "FAIL",
    "t.py::b PASSED",
    r#"{"Action":"fail","Test":"A"}"#,
    "</failure></testcase><testcase name='c'/>",
    "\u{1b}[31m",
    "",
];

/// A report with the placeholder `@`, the text between two lines of its message, and its results.
/// With the separator `|`, a message's lines look like those of the runner.
const REPORTS: [(&str, &str, &str); 13] = [
    (
        "=== RUN   A|--- PASS: A (0s)|=== RUN   B|=== RUN   B/b|    a.go:1: @|--- FAIL: B (0s)|    --- FAIL: B/b (0s)|=== RUN   D|panic: d",
        "|        ",
        "A Passed, B Failed, B/b Failed, D Failed",
    ),
    (
        "--- FAIL: B (0s)|    a.go:1: @|    --- FAIL: B/b (0s)|FAIL",
        "|        ",
        "B Failed, B/b Failed",
    ),
    (
        "TAP version 13|ok 1 - a # SKIP|    not ok 1 - b|      ---|      error: >|        @|      ...|not ok 2 - all|ok 3|1..3",
        "|        ",
        "test 1 Skipped, test 2.1 Failed, test 2 Failed, test 3 Passed",
    ),
    (
        "ok 1|not ok 2|# @|1..2",
        "|# ",
        "test 1 Passed, test 2 Failed",
    ),
    (
        "running 2 tests|test a ... ok|test b ... FAILED|failures:|@|test result: FAILED. 1 passed; 1 failed;|running 1 test|test d ... ignored|test result: ok. 0 passed; 0 failed;",
        "|",
        "a Passed, b Failed, d Skipped",
    ),
    (
        "t.py::a PASSED [ 50%]|t.py::b[x - y] FAILED [100%]|== FAILURES ==|E   @|= short test summary info =|FAILED t.py::b[x - y] - no|= 1 failed, 1 passed in 0.1s =",
        "|E   ",
        "t.py::a Passed, t.py::b[x - y] Failed",
    ),
    (
        ".F|== FAILURES ==|@|= short test summary info =|FAILED t.py::b - no|1 failed, 1 passed in 0.1s",
        "|",
        "t.py::b Failed",
    ),
    (
        "a (T.a) ... ok|b (T.b) ... FAIL|======================================================================|FAIL: b (T.b)|AssertionError: @|FAILED (failures=1)",
        "|",
        "a (T.a) Passed, b (T.b) Failed",
    ),
    (
        "running 2 tests|test a ... ok|test b ... |@|FAILED|failures:|test result: FAILED. 1 passed; 1 failed;",
        "|",
        "a Passed, b Failed",
    ),
    (
        ".|@|F|== FAILURES ==|= short test summary info =|FAILED t.py::b - no|1 failed, 1 passed in 0.1s",
        "|",
        "t.py::b Failed",
    ),
    (
        "t.py::a PASSED|t.py::b FAILED|== FAILURES ==|= short test summary info =|FAILED t.py::b - no|@|1 failed, 1 passed in 0.1s",
        "|",
        "t.py::a Passed, t.py::b Failed",
    ),
    (
        "@|======================================================================|FAIL: b (T.b)|FAILED (failures=1)",
        "|",
        "b (T.b) Failed",
    ),
    ("1..2|ok 1|@|not ok 2", "|", "test 1 Passed, test 2 Failed"),
];

/// Returns each phrase, and random sequences of them.
fn messages() -> impl Iterator<Item = Vec<&'static str>> {
    let mut rng = squall_history::stream(1, "words");
    let random = (0..300).map(move |n| Vec::from_iter((0..2 + n % 4).map(|_| *rng.pick(&PHRASES))));
    PHRASES.into_iter().map(|it| vec![it]).chain(random)
}

/// Returns the failed tests among `statuses`.
fn failures(statuses: &str) -> Vec<&str> {
    Vec::from_iter(statuses.split(", ").filter(|it| it.ends_with("Failed")))
}

fn statuses(output: &str, documents: &[Vec<u8>]) -> String {
    let mut report = Report::default();
    for line in output.split('|') {
        match go_event(line) {
            Some(event) => report.push_go_event(&event, None),
            None => report.push(line, None),
        }
    }
    let all = report.results(documents, Some(Exit::Code(1))).into_iter();
    Vec::from_iter(all.map(|it| format!("{} {:?}", it.id, it.status))).join(", ")
}

#[test]
fn a_message_cannot_change_a_status() {
    for message in messages() {
        for (report, separator, expected) in REPORTS {
            let output = report.replace('@', &message.join(separator));
            let found = statuses(&output, &[]);
            if separator != "|" {
                assert_eq!(found, expected, "{output}");
            } else if !found.is_empty() {
                assert_eq!(failures(&found), failures(expected), "{output}");
            }
        }
        let text = Json::from(message.join("\n"));
        let output = format!(
            r#"{{"Action":"output","Test":"B","Output":{text}}}|{{"Action":"fail","Test":"B"}}"#
        );
        assert_eq!(statuses(&output, &[]), "B Failed");
    }
}

#[test]
fn an_ordinary_message_leaves_the_tests_apart() {
    for (report, _, expected) in REPORTS {
        assert_eq!(statuses(&report.replace('@', "timeout"), &[]), expected);
    }
}

#[test]
fn a_report_that_contradicts_itself_has_no_tests() {
    for output in [
        // A message closes the run with the right totals, and starts another.
        "running 1 test|test b ... FAILED|failures:|test result: FAILED. 0 passed; 1 failed;|\
         running 1 test|test a ... FAILED|failures:|test result: FAILED. 0 passed; 1 failed;",
        "= short test summary info =|FAILED t.py::a|= short test summary info =|FAILED t.py::b|1 failed in 1s",
        "=== RUN   A|--- PASS: A (0s)|=== RUN   B|--- FAIL: A (0s)|--- FAIL: B (0s)|FAIL",
        "=== RUN   B|=== RUN   C|--- FAIL: B (0s)|FAIL",
        // The runner dies in a test that it does not name.
        "running 2 tests|test a ... FAILED",
        "--- FAIL: A (0s)|exit status 1|FAIL\tp 1s|FAIL",
        "1..3|not ok 1",
    ] {
        assert_eq!(statuses(output, &[]), "", "{output}");
    }
}

#[test]
fn junit_xml_replaces_the_output() {
    for message in PHRASES {
        let xml = format!(
            "<?xml version='1.0'?><testsuites><testsuite name='s'><testcase classname='t' name='a'/>\
             <testcase name='b'><failure message='&#27;'>{}</failure></testcase>\
             <testcase name='c'><skipped/></testcase></testsuite></testsuites>\nDone",
            message.replace('<', "&lt;")
        );
        let documents = [b"<html/>".to_vec(), xml.into_bytes()];
        assert_eq!(
            statuses(message, &documents),
            "s.t.a Passed, s.b Failed, s.c Skipped"
        );
    }
}

#[test]
fn a_script_that_prints_ok_has_no_tests() {
    assert_eq!(statuses("ok|not ok 2|test a ... ok", &[]), "");
}
