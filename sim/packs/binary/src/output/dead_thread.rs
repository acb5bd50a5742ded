//! Reads the error and the place from the report with which a Rust, Python or Java thread has died.

use crate::{
    nodes::crash::pattern,
    output::{generalize, shorten},
};
use regex_lite::Regex;
use squall_history::{Identity, Incident, IncidentKind, error_incident};
use std::sync::LazyLock;

/// The number of lines of a report that are shown.
const LINES_MAX: usize = 16;

/// A panic's file and line, and its message. Before Rust 1.73, the message came first.
static RUST: LazyLock<[Regex; 2]> = LazyLock::new(|| {
    let start = r"^thread '.*' (?:\(\d+\) )?panicked at ";
    let place = r"(?<file>.+):(?<line>\d+):\d+";
    [
        pattern(&format!(r"{start}{place}:\n(?<error>.*)")),
        pattern(&format!(r"{start}'(?<error>.*)(?s:.*?)', {place}\n")),
    ]
});

static PYTHON_FRAME: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r#"^ +(?:\| )?File "(?<file>.*)", line (?<line>\d+), in (?<function>.+)"#)
});

/// The line after a traceback, which has a margin if it is that of an exception group.
static PYTHON_ERROR: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"^(?:  \| )?(?<error>(?<kind>[A-Za-z_][\w.<>]*)(?:: .*)?)$"));

/// A file of Python's standard library.
static PYTHON_LIBRARY: LazyLock<Regex> = LazyLock::new(|| pattern(r"^<frozen |/lib(64)?/python3"));

static JAVA: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r#"^Exception in thread ".*?" (?<error>(?<kind>[\w$]+(?:\.[\w$]+)*)(?:: .*)?)\n"#)
});

static JAVA_FRAME: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"^\tat (?<module>\S*/)?(?<function>[^\s(]+)\((?<place>.*)\)"));

/// The death of a thread.
#[derive(Debug)]
pub(crate) struct DeadThread {
    /// The error, with its values.
    pub(crate) error: String,
    /// The file and the line.
    pub(crate) place: Option<String>,
    /// The type of the error and the place, which are the same for every seed.
    identity: Identity,
    output: Vec<String>,
}

impl DeadThread {
    /// Returns `None` unless `report` has the form that one of the runtimes gives it.
    pub(crate) fn of(report: &str) -> Option<DeadThread> {
        rust(report)
            .or_else(|| java(report))
            .or_else(|| python(report))
    }

    /// Returns whether this is the panic of a Rust program's main thread.
    pub(crate) fn is_of_main_thread(&self) -> bool {
        let heading = self.output.first();
        heading.is_some_and(|line| line.starts_with("thread 'main'"))
    }

    /// Describes a Rust thread that has died of a panic without the runtime's report.
    pub(crate) fn unreported(name: &str, function: Option<&str>) -> DeadThread {
        let function = function.map(str::to_string);
        let line = format!(
            "thread '{name}' ended by unwinding, after a custom panic hook or `resume_unwind`"
        );
        DeadThread::new(("a panic", "panic"), (function.clone(), function), &[&line])
    }

    /// Describes a goroutine's panic at `place`, which is a path and a line.
    pub(crate) fn of_go(error: &str, place: &str, report: &[String]) -> DeadThread {
        let site = Some(file_name(place).to_string());
        let lines = Vec::from_iter(report.iter().map(String::as_str));
        DeadThread::new((error, "panic"), (site.clone(), site), &lines)
    }

    /// Adds the source line of a panic whose report a test runner has captured.
    pub(crate) fn at_line(mut self, path: &str, line: u32, source: Option<&str>) -> DeadThread {
        self.place = Some(format!("{}:{line}", file_name(path)));
        self.output = Vec::from_iter(source.map(shorten));
        self
    }

    fn new(
        (error, kind): (&str, &str),
        (place, function): (Option<String>, Option<String>),
        lines: &[&str],
    ) -> DeadThread {
        let shown = lines.iter().filter(|it| !it.trim().is_empty());
        DeadThread {
            error: generalize(error),
            place,
            identity: Identity::error(kind.to_string(), None, function),
            output: shown.take(LINES_MAX).map(|it| generalize(it)).collect(),
        }
    }

    pub(crate) fn into_incident(self) -> Incident {
        let mut incident = error_incident(IncidentKind::ThreadCrash, self.identity, self.output);
        incident.message = match self.place {
            Some(place) => format!("{} at {}", self.error, shorten(&place)),
            None => self.error,
        };
        incident
    }
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

fn rust(report: &str) -> Option<DeadThread> {
    let found = RUST.iter().find_map(|it| it.captures(report))?;
    let place = format!("{}:{}", &found["file"], &found["line"]);
    let site = file_name(&place).to_string();
    let lines = report.lines();
    let lines = lines.take_while(|it| !it.starts_with("note: run with `RUST_BACKTRACE"));
    Some(DeadThread::new(
        (&found["error"], "panic"),
        (Some(place), Some(site)),
        &Vec::from_iter(lines),
    ))
}

fn java(report: &str) -> Option<DeadThread> {
    let found = JAVA.captures(report)?;
    let lines = Vec::from_iter(report.lines());
    let own = lines.iter().take_while(|it| !it.starts_with("Caused by: "));
    let frames = Vec::from_iter(own.filter_map(|it| JAVA_FRAME.captures(it)));
    let is_library = |function: &str| {
        let mut roots = ["java.", "javax.", "jdk.", "sun."].iter();
        roots.any(|it| function.starts_with(it))
    };
    let frame = frames.iter().find(|it| !is_library(&it["function"]));
    // The JVM omits the stack of an exception that it throws often.
    let frame = frame.or(frames.first());
    let site = frame.map(|it| (it["place"].to_string(), it["function"].to_string()));
    // A fingerprint shows only short words.
    let letters = found["kind"].rsplit('.').next()?.chars();
    let spaced = letters.flat_map(|it| it.is_uppercase().then_some(' ').into_iter().chain([it]));
    let kind = String::from_iter(spaced);
    let kind = kind.trim_start();
    Some(DeadThread::new(
        (&found["error"], kind),
        site.unzip(),
        &lines,
    ))
}

/// Python buffers the output of all threads together, so a report can contain lines of others.
fn python(report: &str) -> Option<DeadThread> {
    // The members of an exception group have tracebacks of their own.
    let lines = report.lines().take_while(|it| !it.starts_with("  +-+-"));
    let lines = Vec::from_iter(lines);
    let is_start = |line: &&str| line.ends_with("Traceback (most recent call last):");
    let start = lines.iter().rposition(is_start).unwrap_or(0);
    let last_frame = lines.iter().rposition(|it| PYTHON_FRAME.is_match(it))?;
    let rest = lines.iter().enumerate().skip(last_frame);
    let errors = rest.filter_map(|(at, it)| Some((at, PYTHON_ERROR.captures(it)?)));
    let is_class = |name: &str| {
        name.contains('.')
            || (name.starts_with(char::is_uppercase) && name.contains(char::is_lowercase))
    };
    let is_usual = |name: &str| name.ends_with("Error") || name.ends_with("Exception");
    let (end, found) =
        errors.min_by_key(|(_, it)| (!is_usual(&it["kind"]), !is_class(&it["kind"])))?;
    let frames = lines.get(start..end)?.iter().rev();
    let frames = Vec::from_iter(frames.filter_map(|it| PYTHON_FRAME.captures(it)));
    let is_own = |file: &str| file.contains("-packages/") || !PYTHON_LIBRARY.is_match(file);
    let frame = frames.iter().find(|it| is_own(&it["file"]));
    let frame = frame.or(frames.first())?;
    let (file, function) = (file_name(&frame["file"]), &frame["function"]);
    let place = format!("{file}:{} in {function}", &frame["line"]);
    let site = format!("{}.{function}", file.trim_end_matches(".py"));
    // The end of a traceback matters most, and the heading names the thread.
    let tail = lines[1..=end].iter().copied();
    let tail = Vec::from_iter(tail.filter(|it| !it.trim_matches([' ', '^', '~']).is_empty()));
    let shown = [
        &lines[..1],
        &tail[tail.len().saturating_sub(LINES_MAX - 1)..],
    ]
    .concat();
    Some(DeadThread::new(
        (&found["error"], &found["kind"]),
        (Some(place), Some(site)),
        &shown,
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_error_and_the_innermost_place_outside_the_runtime() {
        let python = "Exception in thread a:\nTraceback (most recent call last):\n  \
            File \"/s.py\", line 2, in old\nKeyError: 1\n\nDuring handling:\n\n\
            Traceback (most recent call last):\n  File \"/s.py\", line 4, in flush\n    f()\n  \
            File \"/usr/lib/python3.11/os.py\", line 9, in f\nbusy\nOSError: [Errno 5] x\n";
        let java = "Exception in thread \"a\" java.lang.IllegalStateException: 7\n\
            \tat java.base/java.util.A.b(A.java:1)\n\tat s.S.flush(S.java:4)\n";
        for (report, expected) in [
            (
                "thread 'a' (7) panicked at src/s.rs:4:9:\nno key k1\n",
                "no key k1 at src/s.rs:4 | panic; failing function: s.rs:4",
            ),
            (
                "thread 'a' panicked at 'no key\nk2', src/s.rs:4:9\n",
                "no key at src/s.rs:4 | panic; failing function: s.rs:4",
            ),
            (
                python,
                "OSError: [Errno 5] x at s.py:4 in flush | OSError; failing function: s.flush",
            ),
            (
                java,
                "java.lang.IllegalStateException: 7 at S.java:4 | Illegal State Exception; failing \
                 function: s.S.flush",
            ),
            ("thread 'a' has started\n", ""),
            ("Exception in thread a:\nretrying\n", ""),
        ] {
            let found = DeadThread::of(report).map(|it| {
                let identity = it.identity.to_string();
                format!("{} | {identity}", it.into_incident().message)
            });
            assert_eq!(found.unwrap_or_default(), expected);
        }
    }
}
