//! Classifies the line with which a command reports its failure.

use crate::crash::pattern;
use regex_lite::Regex;
use std::sync::LazyLock;

/// The errors of client libraries for outages that gRPC, TLS or a partial response hides.
static OUTAGE: LazyLock<Regex> = LazyLock::new(|| {
    pattern(concat!(
        r"(?i)\btimed out\b|\bi/o timeout|Timeout(Error|Exception)\b|deadline[ _]?exceeded|",
        r"(code|status)\W{1,3}unavailable\b|\b5\d\d\W{1,2}(server error|internal|bad gateway|service un|gateway)",
    ))
});

static REQUEST: LazyLock<Regex> = LazyLock::new(|| {
    pattern(concat!(
        r"(?i)\be?conn(ect|reset|refused)|disconnected|socket hang up|fetch failed|reset by peer|broken ?pipe|(\b|unexpected)EOF\b|empty reply|",
        r"incomplete ?read|unreachable|no route|WouldBlock|temporarily unavailable|\btimeout|\bis_ok\b|`Err`|\bErr\(|returncode|CalledProcessError|non-zero exit|",
        r"(status|code|http|error)\W{1,4}5\d\d\b|\b50\d\b.{1,16}\b[24]0\d\b|\b[24]0\d\b.{1,16}\b50\d\b",
    ))
});

static COMPARISON: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"(?i)\bassert(ion)?(\b|error|failed)|\b(want|expected)\b"));

/// An assertion about a value that a client may return in place of an error.
static PLACEHOLDER: LazyLock<Regex> = LazyLock::new(|| pattern(r#"assert (False|None|b?'')"#));

/// The line with which a test runner reports a failure, before it runs the other tests.
static FAILED_TEST: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r"^\s*(--- FAIL: |not ok \d+ )|^test \S+ \.\.\. FAILED$|^\S+::\S+ FAILED\b")
});

/// The separator of several errors in one line.
static SEPARATOR: LazyLock<Regex> = LazyLock::new(|| pattern(r#"; | \| |['"], ?['"]"#));

static FOUND_VALUE: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"(?i)\b(got|actual|found)\b|[=!]="));

/// Three words, unless they are part of an object's field.
static SENTENCE: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r#"^([^'"]|['"][^:])*\b[a-z]{2,} (\S*\d\S* )?[a-z]{2,} (\S*\d\S* )?[a-z]{2,}"#)
});

/// The subject of a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Complaint {
    /// An outage, whether or not the command's traffic shows one.
    Outage,
    /// A request that did not succeed.
    Request,
    /// A value that differs from the expected one.
    Data,
    Unclear,
}

impl Complaint {
    pub(crate) fn of(line: &str) -> Complaint {
        if OUTAGE.is_match(line) {
            Complaint::Outage
        } else if REQUEST.is_match(line) {
            Complaint::Request
        } else if COMPARISON.is_match(line) && !PLACEHOLDER.is_match(line) {
            Complaint::Data
        } else {
            Complaint::Unclear
        }
    }

    pub(crate) fn is_about_request(self) -> bool {
        matches!(self, Complaint::Outage | Complaint::Request)
    }
}

pub(crate) fn is_comparison(line: &str) -> bool {
    COMPARISON.is_match(line)
}

/// Returns the errors that name no failed request, in a line that lists several.
pub(crate) fn other_errors(line: &str) -> Vec<String> {
    let parts = Vec::from_iter(SEPARATOR.split(line));
    if parts.len() > 2 && line.ends_with("...") {
        // The rest of the list has been cut off.
        return vec![line.to_string()];
    }
    let is_other = |part: &&str| {
        !Complaint::of(part).is_about_request()
            && (SENTENCE.is_match(part) || (is_comparison(part) && FOUND_VALUE.is_match(part)))
    };
    parts
        .into_iter()
        .filter(is_other)
        .map(String::from)
        .collect()
}

pub(crate) fn reports_failed_test(line: &str) -> bool {
    FAILED_TEST.is_match(line)
}

#[cfg(test)]
mod tests {
    use super::Complaint::{self, *};

    #[test]
    fn distinguishes_wrong_data_from_failed_requests() {
        for (line, expected) in [
            ("HTTPError: HTTP Error 503: Service Unavailable", Outage),
            ("URLError: [Errno 111] Connection refused", Request),
            ("TestA: a.go:9: got 503, want 200", Request),
            ("assert 500 == 201", Request),
            ("put: Os { code: 11, kind: WouldBlock }", Request),
            ("TestReconnect: a.go:503: got 1, want 2", Data),
            ("AssertionError: the counter was reset", Data),
            ("assert 500 == 499", Data),
            ("assert None == 'a'", Unclear),
            ("seat 4 is booked twice", Unclear),
        ] {
            assert_eq!(Complaint::of(line), expected, "{line}");
        }
    }

    #[test]
    fn finds_other_errors_next_to_a_failed_request() {
        for (line, expected) in [
            ("seat 4 is taken; connection refused", "seat 4 is taken"),
            (
                r#"['timed out', "expected 1, got 2"]"#,
                r#"expected 1, got 2"]"#,
            ),
            ("a: EOF; b: EOF; c: E...", "a: EOF; b: EOF; c: E..."),
            (r#"get = "", connection refused; want a"#, ""),
            (
                "CalledProcessError: Command '['curl', '-fsS']' returned non-zero exit status 7.",
                "",
            ),
            (
                r#"{"level":"error","msg":"could not get it","error":"EOF"}"#,
                "",
            ),
        ] {
            assert_eq!(super::other_errors(line).concat(), expected, "{line}");
        }
    }
}
