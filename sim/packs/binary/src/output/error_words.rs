//! Recognises the lines of output that may be leads. They never decide a verdict.
//!
//! Such a line has a word such as `error`, `exception` or `corrupt`, or a level such as `[ERR]` or
//! glog's `E0101`, and is not logged as information. It does not name the direct result of a fault,
//! such as a refused connection, unless it also has `panic`, `assert` or `corrupt`.

/// The number of bytes at the start of a line that are searched.
const SEARCHED_MAX: usize = 400;

/// The parts of words that mark an error, in lower case.
const ERRORS: [&str; 7] = [
    "critical",
    "exception",
    "fatal",
    "inconsisten",
    "mismatch",
    "severe",
    "unexpected",
];

/// Like [`ERRORS`], for those that count even with an [injected](INJECTED) error.
const BUGS: [&str; 3] = ["assert", "corrupt", "panic"];

/// The errors that faults cause directly. A line with one only repeats what was injected.
const INJECTED: [&str; 17] = [
    "broken pipe",
    "connection refused",
    "connection reset",
    "connection closed",
    "context canceled",
    "deadline exceeded",
    "input/output error",
    "no route to host",
    "i/o error",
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
const ROUTINE: [&str; 18] = [
    " INFO ",
    "[INFO]",
    "[info]",
    " INF ",
    "[INF]",
    " DEBUG ",
    "[DEBUG]",
    "[debug]",
    " DBG ",
    "[DBG]",
    " TRACE ",
    "[TRACE]",
    "[TRC]",
    " I | ",
    "\"level\":\"debug\"",
    "level=debug",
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
    let has_any = |parts: &[&str]| parts.iter().any(|it| text.contains(it));
    let (is_bug, level) = (has_any(&BUGS), glog_level(start));
    // Most lines have none of these, so each group of marks costs one search.
    let is_error = is_bug
        || has_any(&ERRORS)
        || matches!(level, Some(b'E' | b'F'))
        || (text.contains("err") && (has_any(&["error", "[err]"]) || has_word(start, "ERR")))
        || (text.contains("ftl") && has_word(&text, "ftl"))
        // These are levels of Go's capnslog.
        || (text.contains(" | ") && has_any(&[" c | ", " e | "]));
    is_error
        && level != Some(b'I')
        && !ROUTINE.iter().any(|it| start.contains(it))
        && (is_bug || !(has_any(&INJECTED) || has_eof(start, &text)))
}

/// Returns the first letter of a line that starts as those of glog do, such as `E0101 `.
fn glog_level(line: &str) -> Option<u8> {
    let [level, date @ .., b' '] = line.as_bytes().first_chunk::<6>()? else {
        return None;
    };
    date.iter().all(u8::is_ascii_digit).then_some(*level)
}

fn has_word(text: &str, word: &str) -> bool {
    let mut words = text.split(|it: char| !it.is_ascii_alphanumeric());
    words.any(|it| it == word)
}

/// Returns whether `line`, which is `lower` in lower case, has a word such as `EOF` or
/// `UnexpectedEof`, as opposed to `sizeof`.
fn has_eof(line: &str, lower: &str) -> bool {
    lower.match_indices("eof").any(|(at, _)| {
        let (before, rest) = line.split_at(at);
        !before.ends_with(char::is_alphabetic)
            || (before.ends_with(char::is_lowercase) && rest.starts_with('E'))
    })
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
            ("[1] [ERR] Filestore lost 5 messages", true),
            ("[1] [FTL] cannot recover stream", true),
            ("12:00AM ERR lost a page", true),
            ("E0101 00:00:01.0 1 raft.go:1] log is behind", true),
            ("ERROR len != sizeof(header)", true),
            ("TypeError: typeof x", true),
            ("panic: lease timeout is negative", true),
            ("corrupt record: unexpected EOF", true),
            ("error: unexpected EOF", false),
            ("error: Kind(UnexpectedEof)", false),
            ("java.io.EOFException", false),
            ("[1] [INF] error budget ok", false),
            ("I0101 00:00:01.0 1 raft.go:1] no error", false),
            ("swiftly transferred to stderr", false),
            ("leader in term 3", false),
            ("[main] INFO Config - assertions are off", false),
            ("\tat org.example.ErrorHandler.run(Unknown)", false),
            ("ERROR cannot reach n2: Connection refused", false),
            ("request failed: I/O error", false),
            ("fatal: sync: No space left on device", false),
        ] {
            assert_eq!(reads_like_error(line), expected, "{line}");
        }
    }
}
