//! Classifies the line with which a command reports its failure.

use crate::{crash::pattern, test_output::GO_MESSAGE};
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
        r"incomplete ?read|unreachable|no route|\btimeout|\bis_ok\b|`Err`|\bErr\(|returncode|CalledProcessError|",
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

pub(crate) fn reports_failed_test(line: &str) -> bool {
    FAILED_TEST.is_match(line)
}

/// Returns whether a Go test reports a failed request, after which `t.Error` lets it continue.
pub(crate) fn reports_failed_request(line: &str) -> bool {
    GO_MESSAGE.is_match(line.trim_start()) && Complaint::of(line).is_about_request()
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
            ("TestReconnect: a.go:503: got 1, want 2", Data),
            ("AssertionError: the counter was reset", Data),
            ("assert 500 == 499", Data),
            ("assert None == 'a'", Unclear),
            ("seat 4 is booked twice", Unclear),
        ] {
            assert_eq!(Complaint::of(line), expected, "{line}");
        }
    }
}
