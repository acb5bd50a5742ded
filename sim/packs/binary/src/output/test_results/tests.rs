//! Tests of the readers of the test runners' reports.

use super::*;
use serde_json::Value as Json;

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

fn read(output: &str) -> Report {
    let mut report = Report::default();
    for line in output.split('|') {
        report.push(&squall_supervisor::as_shown(line), None);
    }
    report
}

fn statuses(output: &str, documents: &[Vec<u8>]) -> String {
    let all = read(output)
        .results(documents, Some(Exit::Code(1)))
        .into_iter();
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

#[test]
fn one_test_that_ran_is_enough() {
    for (output, is_empty) in [
        ("--- SKIP: TestA (0s)|PASS", true),
        ("--- SKIP: TestA (0s)|--- PASS: TestB (0s)|PASS", false),
        ("testing: warning: no tests to run|PASS|PASS", false),
        ("test result: ok. 0 passed; 0 failed", true),
        (
            "test result: ok. 0 passed;|test result: ok. 2 passed;",
            false,
        ),
        ("=== 2 skipped, 1 warning in 0.01s ===", true),
        ("1 passed, 2 skipped in 0.01s", false),
        ("--- PASS: A|    --- SKIP: A/a|PASS", true),
        (
            "--- PASS: A|    --- SKIP: A/a|    --- PASS: A/b|PASS",
            false,
        ),
        ("Ran 2 tests in 0s|OK (skipped=2)", true),
        ("Ran 2 tests in 0s|OK (skipped=1)", false),
        ("# tests 1|# pass 0|# skipped 1", true),
        ("ℹ pass 0|ℹ pass 10", false),
        ("  0 passing (1ms)|  2 pending", true),
        ("Tests:       2 skipped, 2 total", true),
        ("Tests:       1 skipped, 1 passed, 2 total", false),
        ("I|OK (0 tests)", true),
        ("OK (0 tests)|OK (1 test)", false),
        ("[         0 tests successful      ]", true),
        ("[        10 tests successful      ]", false),
        ("[  PASSED  ] 0 tests.", true),
        ("1/1 Test #1: a ...***Skipped   0.00 sec", true),
        (
            "1/2 Test #1: a ...***Skipped|2/2 Test #2: b ...   Passed  0 sec",
            false,
        ),
        (
            "\x1b[33m\x1b[1m2 skipped\x1b[0m\x1b[33m in 0.01s\x1b[0m",
            true,
        ),
        ("== no tests ran in 0.01s ==", true),
        ("1..0 # SKIP", true),
        ("1..3", true),
        ("Bail out!", true),
        ("1..3|# pass 3", false),
        ("100 requests in 2.0s", false),
        ("done", false),
    ] {
        assert_eq!(read(output).ran_no_tests(), is_empty, "{output}");
    }
}

#[test]
fn notices_the_total_of_a_failed_run() {
    for (line, has_failed) in [
        ("--- FAIL: TestA (0s)", true),
        ("        --- FAIL: TestOfALoggedChild (0s)", false),
        ("test result: FAILED. 1 passed; 1 failed", true),
        ("test result: ok. 1 passed; 0 failed", false),
        ("== 1 failed, 2 passed in 0.1s ==", true),
        ("1 passed, 1 xfailed in 0.1s", false),
        ("0 failed in 0.1s", false),
        ("FAILED (errors=1)", true),
        ("--- FAIL: A|1 passed in 0.1s", false),
        ("--- FAIL: A|FAIL|1 passed in 0.1s", true),
        (
            "[  FAILED  ] 1 test, listed below:|[  PASSED  ] 2 tests.",
            true,
        ),
        ("Tests run: 2,  Failures: 1|1 passed in 0.1s", true),
        (
            "=== RUN A|--- PASS: A (0s)|=== RUN B|panic: timed out",
            true,
        ),
        (
            "=== RUN A|fatal error: of a child|--- PASS: A (0s)|PASS",
            false,
        ),
        ("running 2 tests|test a ... ok", true),
        (
            "running 1 test|test a ... |running 0 tests|test result: ok. 0 passed",
            true,
        ),
        (
            "running 1 test|test a ... ok|test result: ok. 1 passed",
            false,
        ),
        (
            "running 2 tests|running 1 test|test a ... ok|test result: ok. 2 passed",
            false,
        ),
        ("running 2 tests|all is well", false),
        ("# fail 2", true),
        ("# fail 0", false),
    ] {
        assert_eq!(read(line).has_failed(), has_failed, "{line}");
    }
}

#[test]
fn programs_and_commands_agree_on_the_result_of_a_runner() {
    for (output, has_failed) in [
        ("TAP version 13|1..1|not ok 1", true),
        ("not ok 1|ok 2|1..2|PASS", true),
        ("1..2|ok 1", true),
        ("1..3|ok 1|ok 3", true),
        ("TAP version 13|ok 1", true),
        ("1..1|ok 1|Bail out! no database", true),
        ("1..1|not ok 1 # TODO", false),
        ("1..1|1..2|ok 1|ok 1|ok 2", false),
        ("ok 9|1..9", false),
        ("not ok", false),
        ("1..5", false),
        ("1..5|ok|test result: ok. 1 passed; 0 failed", false),
        ("1 passed, 1 error in 0.1s", true),
        ("== 1 error in 0.1s ==", true),
        ("3 errors in 2.0s", false),
        ("100 requests, 3 failed in 2.0s", false),
        (
            "[  PASSED  ] 1 test.|[  FAILED  ] 1 test, listed below:",
            true,
        ),
        ("Tests run: 2,  Failures: 1", true),
        ("Tests run: 2,  Failures: 1|ok 1|1..1", false),
        ("ok 1|1..1|Tests run: 2,  Failures: 1", true),
        ("[  1 tests successful  ]|[  1 tests failed  ]", true),
        ("[  1 tests successful  ]|[  0 tests failed  ]", false),
        ("50% tests passed, 1 tests failed out of 2", true),
        ("100% tests passed, 0 tests failed out of 2", false),
    ] {
        let coloured = format!("\x1b[31m{}", output.replace(' ', "\x1b[0m "));
        for report in [read(output), read(&coloured)] {
            assert_eq!(report.has_failed(), has_failed, "{output}");
            assert_eq!(report.ends_with_failure(), has_failed, "{output}");
        }
    }
}

#[test]
fn a_test_may_start_a_runner_that_fails() {
    for inner in ["1..2|not ok 1", "Tests run: 2,  Failures: 1"] {
        for outer in ["--- PASS: A (0s)|PASS", "1 passed in 1s", "OK (1 test)"] {
            let output = format!("{inner}|{outer}");
            assert!(!read(&output).ends_with_failure(), "{output}");
        }
    }
}

#[test]
fn a_limit_of_several_failures_is_noticed() {
    for (ending, expected) in [("!!!! stopping after 2 failures !!!!", true), ("", false)] {
        let mut report = Report::default();
        let summary = "= short test summary info =|FAILED t.py::a - no|FAILED t.py::b - no";
        for line in summary.split('|').chain([ending, "2 failed in 0.1s"]) {
            report.push(line, None);
        }
        assert_eq!(report.has_hit_limit(), expected);
    }
}
