//! Recognises the lines of output that may be leads. They never decide a verdict.

/// The number of bytes at the start of a line that are searched.
const SEARCHED_MAX: usize = 400;

/// The parts of words that mark an error, in lower case. The last two are levels of Go's capnslog.
const ERRORS: [&str; 13] = [
    "assert",
    "corrupt",
    "critical",
    "error",
    "exception",
    "fatal",
    "inconsisten",
    "mismatch",
    "panic",
    "severe",
    "unexpected",
    " c | ",
    " e | ",
];

/// The errors that faults cause directly. A line with one only repeats what was injected.
const INJECTED: [&str; 17] = [
    "broken pipe",
    "connection refused",
    "connection reset",
    "connection closed",
    "context canceled",
    "deadline exceeded",
    "eof",
    "input/output error",
    "no route to host",
    "no space left",
    "read-only file system",
    "socket closed",
    "timed out",
    "timeout",
    "took too long",
    "unreachable",
    "use of closed network connection",
];

/// The marks of a line whose level is below that of a warning.
const ROUTINE: [&str; 7] = [
    " INFO ",
    "[INFO]",
    " DEBUG ",
    "[DEBUG]",
    " I | ",
    "\"level\":\"info\"",
    "level=info",
];

/// Returns whether `line` reports an error other than the direct result of a fault.
pub(crate) fn reads_like_error(line: &str) -> bool {
    // An indented line is usually a frame of a backtrace.
    if line.starts_with([' ', '\t']) {
        return false;
    }
    let start = &line[..line.floor_char_boundary(SEARCHED_MAX)];
    let text = start.to_ascii_lowercase();
    ERRORS.iter().any(|it| text.contains(it))
        && !ROUTINE.iter().any(|it| start.contains(it))
        && !INJECTED.iter().any(|it| text.contains(it))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_counts_unless_it_is_routine_or_injected() {
        for (line, expected) in [
            ("[main] ERROR Log - zxid 7 is out of order", true),
            ("2026-01-01 00:00:01 E | wal: bad record", true),
            (r#"{"level":"warn","msg":"hash mismatch"}"#, true),
            ("leader in term 3", false),
            ("[main] INFO Config - assertions are off", false),
            ("\tat org.example.ErrorHandler.run(Unknown)", false),
            ("ERROR cannot reach n2: Connection refused", false),
            ("fatal: sync: No space left on device", false),
        ] {
            assert_eq!(reads_like_error(line), expected, "{line}");
        }
    }
}
