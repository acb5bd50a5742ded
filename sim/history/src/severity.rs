//! Classifies a line of a program's output by its level, or else by its words. The result chooses
//! what reports quote, and never decides a verdict.

/// The number of bytes at the start of a line that are searched.
const SEARCHED_MAX: usize = 400;

/// The words with which a program announces its end.
const FATAL: [&str; 3] = ["fatal", "panic", "unrecoverable"];

/// The parts of words that mark an error, in lower case.
const ERRORS: [&str; 8] = [
    "critical",
    "error",
    "exception",
    "fatal",
    "inconsisten",
    "mismatch",
    "severe",
    "unexpected",
];

/// Like [`ERRORS`], for those that count even with an [injected](INJECTED) error.
const BUGS: [&str; 3] = ["assert", "corrupt", "panic"];

/// The phrases with which a program states that something went wrong, without calling it an error.
const FAILURES: [&str; 14] = [
    " bad ",
    "can not ",
    "can't ",
    "cannot",
    "could not ",
    "couldn't ",
    "denied",
    "failed to ",
    "failure",
    "invalid",
    "no such ",
    "not found",
    "unable to ",
    "wrong ",
];

/// The parts of words that also occur in summaries and advice.
const WARNINGS: [&str; 3] = ["abort", "fail", "warn"];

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

/// The starts of the indented lines of a backtrace.
const FRAMES: [&str; 4] = ["#", "File ", "at ", "from "];

/// The weight of a line, from the least to the greatest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LineSeverity {
    /// Its level is below that of a warning.
    Routine,
    /// It has the level of a warning, or only a vague word.
    Warning,
    /// Its words state a failure, or it is an error that a fault causes directly.
    Failure,
    /// It has the level of an error.
    Error,
    /// It announces the end of the program.
    Fatal,
}

fn level_named(name: &str) -> Option<LineSeverity> {
    use LineSeverity::{Error, Fatal, Routine, Warning};
    let levels: [(LineSeverity, &[&str]); 4] = [
        (
            Routine,
            &["info", "inf", "debug", "dbg", "trace", "trc", "notice"],
        ),
        (Warning, &["warn", "warning", "wrn"]),
        (Error, &["error", "err", "severe", "alert"]),
        (
            Fatal,
            &["fatal", "ftl", "panic", "critical", "crit", "emerg"],
        ),
    ];
    let has_name = |names: &[&str]| names.iter().any(|known| known.eq_ignore_ascii_case(name));
    let found = levels.into_iter().find(|(_, names)| has_name(names));
    found.map(|(level, _)| level)
}

fn level_of_letter(letter: &str) -> Option<LineSeverity> {
    Some(match letter {
        "D" | "I" | "N" => LineSeverity::Routine,
        "W" => LineSeverity::Warning,
        "E" => LineSeverity::Error,
        "C" | "F" => LineSeverity::Fatal,
        _ => return None,
    })
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|part: char| !part.is_ascii_alphanumeric() && !"-_".contains(part));
    words.filter(|word| !word.is_empty())
}

/// Returns the first level that `line` states, as in `ERROR`, `[warn]`, `level=info`, `Error:` or glog's `E0101`.
fn level_of(line: &str) -> Option<LineSeverity> {
    words(line).find_map(|word| {
        let start = word.as_ptr().addr() - line.as_ptr().addr();
        let (before, after) = (&line[..start], &line[start + word.len()..]);
        if word.len() == 1 {
            let is_level = after.starts_with(" | ") || before.ends_with(r#""s":""#);
            return level_of_letter(word).filter(|_| is_level);
        }
        if start == 0 && word.len() == 5 && word[1..].bytes().all(|byte| byte.is_ascii_digit()) {
            return level_of_letter(&word[..1]);
        }
        let is_label = after.starts_with(": ");
        if is_label && (word.ends_with("Error") || word.ends_with("Exception")) {
            return Some(LineSeverity::Error);
        }
        let key = || before.trim_end_matches(['"', ' ', ':', '=']);
        let is_level = is_label
            || word.bytes().all(|byte| byte.is_ascii_uppercase())
            || (before.ends_with(['[', '<', '\t']) && after.starts_with([']', '>', '\t']))
            || (before.ends_with(['"', '=']) && key().ends_with("level"));
        is_level.then(|| level_named(word))?
    })
}

/// The start of a line, with what both of its uses need.
struct Reading<'l> {
    start: &'l str,
    lower: String,
    level: Option<LineSeverity>,
}

impl Reading<'_> {
    fn of(line: &str) -> Reading<'_> {
        let start = &line[..line.floor_char_boundary(SEARCHED_MAX)];
        Reading {
            start,
            lower: format!(" {}", start.to_ascii_lowercase()),
            level: level_of(start),
        }
    }

    fn has_any(&self, parts: &[&str]) -> bool {
        parts.iter().any(|part| self.lower.contains(part))
    }

    fn is_injected(&self) -> bool {
        (self.has_any(&INJECTED) || has_eof(self.start, &self.lower[1..])) && !self.has_any(&BUGS)
    }
}

/// Returns the severity of `line`, or `None` if it has neither a level nor a word of failure.
pub fn severity_of(line: &str) -> Option<LineSeverity> {
    use LineSeverity::{Error, Failure, Fatal, Routine, Warning};
    let text = line.trim();
    let is_indented = line.starts_with([' ', '\t']);
    let is_frame = is_indented && FRAMES.iter().any(|start| text.starts_with(start));
    if is_frame || !text.contains([' ', '\t', '{']) {
        return None;
    }
    let line = Reading::of(text);
    let has_error = || line.has_any(&ERRORS) || line.has_any(&BUGS);
    match line.level {
        Some(level @ (Routine | Warning | Fatal)) => Some(level),
        _ if !is_indented && words(&line.lower).any(|word| FATAL.contains(&word)) => Some(Fatal),
        Some(_) if line.is_injected() => Some(Failure),
        Some(_) => Some(Error),
        None if has_error() || line.has_any(&FAILURES) => Some(Failure),
        None => line.has_any(&WARNINGS).then_some(Warning),
    }
}

/// Returns whether `line` reports an error other than the direct result of a fault. A sweep lists such a
/// line even if no checker objects.
pub fn is_lead(line: &str) -> bool {
    // An indented line is usually a frame of a backtrace.
    if line.starts_with([' ', '\t']) {
        return false;
    }
    let line = Reading::of(line);
    line.level != Some(LineSeverity::Routine)
        && (line.level >= Some(LineSeverity::Error) || line.has_any(&ERRORS) || line.has_any(&BUGS))
        && !line.is_injected()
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
    fn an_error_is_a_lead_unless_it_is_routine_or_injected() {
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
            assert_eq!(is_lead(line), expected, "{line}");
        }
    }

    #[test]
    fn the_level_of_a_line_outweighs_its_words() {
        use LineSeverity::{Error, Failure, Fatal, Routine, Warning};
        for (line, expected) in [
            ("listening on port 80", None),
            ("total_error_replies:0", None),
            ("    at a.ErrorHandler.run(Unknown)", None),
            ("12:00 INFO no fatal error so far", Some(Routine)),
            ("time=1 level=info msg=\"cannot happen\"", Some(Routine)),
            ("# WARNING a fatal error may follow", Some(Warning)),
            ("Tests: 1 failed", Some(Warning)),
            ("memcached: cannot open the file", Some(Failure)),
            ("ERROR cannot reach n2: Connection refused", Some(Failure)),
            ("12:00 [error] 7#0: the log has a gap", Some(Error)),
            ("12:00\terror\tthe log has a gap", Some(Error)),
            ("    Error: cannot find module", Some(Error)),
            ("KeyError: 'k'", Some(Error)),
            ("ERROR a non-fatal problem", Some(Error)),
            ("# Unrecoverable error: the log has a gap", Some(Fatal)),
            (r#"{"t":1,"s":"F","msg":"no space left"}"#, Some(Fatal)),
            ("F0101 00:00:01.0 1 raft.go:1] gap", Some(Fatal)),
        ] {
            assert_eq!(severity_of(line), expected, "{line}");
        }
    }
}
