//! The JUnit report of `squall test`, with a suite for each program and a case for each test.

use super::{MESSAGE_MAX, assertion_suite, case, cut, failed, reason, text};
use crate::{
    Sweep,
    plain::one_line,
    test_rows::{TestRow, TestVerdict},
};
use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};
use std::time::Duration;

/// Formats the tests of each named program. `problem` is the reason why the command does not pass.
/// The XML has a failure or an error if and only if there is one.
pub fn tests_junit(programs: &[(&str, &[TestRow], &Sweep)], problem: Option<&str>) -> String {
    let mut report = Report::new("squall");
    for (program, rows, sweep) in programs {
        let mut suite = TestSuite::new(program.to_string());
        suite.add_properties(
            sweep
                .systems()
                .into_iter()
                .map(|it| ("system", it.1.as_str())),
        );
        suite.add_test_cases(rows.iter().map(|it| test_case(program, it)));
        report.add_test_suite(suite);
        report.add_test_suites(assertion_suite(sweep));
    }
    if let Some(problem) = problem.filter(|_| report.failures == 0) {
        let status = failed(NonSuccessKind::Error, "incomplete", problem);
        let mut suite = TestSuite::new("sweep");
        suite.add_test_case(case("sweep", "incomplete", status));
        report.add_test_suite(suite);
    }
    text(&report)
}

fn test_case(program: &str, row: &TestRow) -> TestCase {
    let summary = one_line(&row.summary, MESSAGE_MAX);
    let mut status = match row.result {
        TestVerdict::Pass | TestVerdict::Late | TestVerdict::SingleThreaded => {
            TestCaseStatus::success()
        }
        TestVerdict::Skip | TestVerdict::Unfinished | TestVerdict::Unknown => {
            TestCaseStatus::skipped()
        }
        TestVerdict::Fail => {
            let kind = row.fingerprint.as_deref().unwrap_or_default();
            failed(NonSuccessKind::Failure, kind, &summary)
        }
    };
    status.set_message(summary.clone());
    if let Some(failure) = &row.failure {
        status.set_description(cut(&reason("failure", failure)));
    }
    let mut case = case(program, one_line(&row.name, MESSAGE_MAX), status);
    let lines = Vec::from_iter([summary].into_iter().chain(row.replay.clone()));
    case.set_time(Duration::from_secs_f64(row.seconds))
        .set_system_out(lines.join("\n"));
    case
}
