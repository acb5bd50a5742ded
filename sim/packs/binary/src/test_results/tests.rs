//! Tests of the readers of the test runners' reports.

use super::*;

/// The lines of each format, and the words of outages, from which the tests build messages.
const PHRASES: [&str; 24] = [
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
    r#"{"Action":"fail","Test":"A"}"#,
    "</failure></testcase><testcase name='c'/>",
    "\u{1b}[31m",
    "",
];

/// A report with the placeholder `@`, the text between two lines of its message, and its results.
const REPORTS: [(&str, &str, &str); 8] = [
    (
        "=== RUN   A|--- PASS: A (0s)|=== RUN   B|=== RUN   B/b|    a.go:1: @|--- FAIL: B (0s)|    --- FAIL: B/b (0s)|=== RUN   D",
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
        "running 2 tests|test a ... ok|test b ... FAILED|failures:|@|test result: FAILED. 1 passed; 1 failed;|running 1 test|test d ... ignored",
        "|",
        "a Passed, b Failed, d Skipped",
    ),
    (
        "t.py::a PASSED [ 50%]|t.py::b[x - y] FAILED [100%]|== FAILURES ==|E   @|= short test summary info =|FAILED t.py::b[x - y] - no",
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
];

fn messages() -> impl Iterator<Item = [&'static str; 3]> {
    PHRASES.into_iter().flat_map(|a| PHRASES.map(|b| [a, b, a]))
}

fn statuses(output: &str, documents: &[Vec<u8>]) -> String {
    let mut report = Report::default();
    for line in output.split('|') {
        match go_event(line) {
            Some(event) => report.push_go_event(&event, None),
            None => report.push(line, None),
        }
    }
    let all = report.results(documents, false).into_iter();
    Vec::from_iter(all.map(|it| format!("{} {:?}", it.id, it.status))).join(", ")
}

#[test]
fn a_message_cannot_change_a_status() {
    for message in messages() {
        for (report, separator, expected) in REPORTS {
            let output = report.replace('@', &message.join(separator));
            assert_eq!(statuses(&output, &[]), expected, "{output}");
        }
        let text = Json::from(message.join("\n"));
        let output = format!(
            r#"{{"Action":"output","Test":"B","Output":{text}}}|{{"Action":"fail","Test":"B"}}"#
        );
        assert_eq!(statuses(&output, &[]), "B Failed");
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
