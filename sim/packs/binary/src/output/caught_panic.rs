//! Finds the reports of panics that a program may survive, because a framework catches them: those of
//! Go's `net/http` and of recovery middleware, and those of a Rust task.
//!
//! Only an error of the language or a failed assertion counts, because a handler may panic on purpose
//! in order to end a request.

use crate::{
    nodes::crash::{is_bug, pattern},
    output::dead_thread::DeadThread,
};
use regex_lite::Regex;
use std::sync::LazyLock;

/// The number of lines within which a Go report must reach the failing frame. Gin lists the request's
/// headers first.
const GO_LINES_MAX: usize = 64;

/// The words with which a Go program announces a panic that it has recovered from.
static GO_HEADING: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"(?i)panic serving|panic recover|recovered (from )?(a )?panic"));

/// The errors with which Go's runtime panics.
static GO_ERROR: LazyLock<Regex> = LazyLock::new(|| {
    pattern(concat!(
        r#"(runtime error: |interface conversion: )[^"]*|assignment to entry in nil map|"#,
        r"(send on|close of) (closed|nil) channel",
    ))
});

/// The path and the line of a frame.
static GO_FRAME: LazyLock<Regex> = LazyLock::new(|| pattern(r#"^\s*([^\s"]+\.go:\d+)"#));

/// A file of the runtime, through which every such panic passes.
static GO_RUNTIME: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"(^|/)(runtime/\w+|internal/runtime/.*)\.go:"));

/// A report that is not complete yet.
enum Partial {
    /// The heading of a Rust panic, whose message is on the next line.
    Rust(String),
    Go(GoReport),
}

#[derive(Default)]
struct GoReport {
    lines: Vec<String>,
    error: Option<String>,
    /// True after a frame of the runtime. Earlier frames are those of the handler that has recovered.
    has_passed_runtime: bool,
}

impl GoReport {
    /// Adds a line, and returns the panic once its failing frame is known.
    fn push(&mut self, line: &str) -> Option<DeadThread> {
        self.lines.push(line.to_string());
        if self.error.is_none() {
            let error = GO_ERROR.find(line);
            self.error = error.map(|found| found.as_str().to_string());
        }
        let place = GO_FRAME.captures(line)?.get(1)?.as_str();
        if GO_RUNTIME.is_match(place) {
            self.has_passed_runtime = true;
            return None;
        }
        let error = self.error.as_ref().filter(|_| self.has_passed_runtime)?;
        Some(DeadThread::of_go(error, place, &self.lines))
    }
}

/// The reader of one stream of one process.
#[derive(Default)]
pub(crate) struct CaughtPanics(Option<Partial>);

impl CaughtPanics {
    /// Adds a line, and returns the panic whose report it completes.
    pub(crate) fn push(&mut self, line: &str) -> Option<DeadThread> {
        if line.starts_with("thread '") {
            // Before Rust 1.73, the message was on the same line.
            self.0 = Some(Partial::Rust(format!("{line}\n")));
            return rust_bug(&format!("{line}\n"));
        }
        self.push_logged(line)
    }

    /// Like [`Self::push`], but starts no Rust report. Outside the standard error, that is only a copy,
    /// and its process may have ended.
    pub(crate) fn push_logged(&mut self, line: &str) -> Option<DeadThread> {
        let mentions_panic = line.contains("anic") || line.contains("PANIC");
        if mentions_panic && GO_HEADING.is_match(line) {
            self.0 = Some(Partial::Go(GoReport::default()));
        }
        match self.0.take()? {
            Partial::Rust(heading) => rust_bug(&format!("{heading}{line}\n")),
            Partial::Go(mut report) => {
                // A structured log has the whole report in one line.
                let text = line.replace("\\n", "\n").replace("\\t", "\t");
                let panic = text.lines().find_map(|line| report.push(line));
                if panic.is_none() && report.lines.len() < GO_LINES_MAX {
                    self.0 = Some(Partial::Go(report));
                }
                panic
            }
        }
    }
}

/// Returns whether a Go program's `error` is that of a segmentation or an arithmetic fault.
pub(crate) fn is_go_trap(error: &str) -> bool {
    error.ends_with("nil pointer dereference") || error.ends_with("integer divide by zero")
}

fn rust_bug(report: &str) -> Option<DeadThread> {
    DeadThread::of(report).filter(|panic| is_bug(&panic.error))
}

#[cfg(test)]
mod tests {
    use super::*;

    const GO_STACK: &str = "goroutine 7 [running]:\nnet/http.(*conn).serve.func1()\n\
        \t/go/src/net/http/server.go:1850 +0xbf\npanic({0x6, 0x7})\n\
        \t/go/src/runtime/panic.go:890 +0x262\nmain.put({0x1})\n\t/app/main.go:6 +0x2a\n";

    #[test]
    fn only_a_reported_bug_is_found() {
        let served = |error: &str| format!("http: panic serving 10.0.1.1:9: {error}\n{GO_STACK}");
        let index = "runtime error: index out of range [3] with length 3";
        let task = "thread 'tokio-runtime-worker' (9) panicked at src/s.rs:4:9:";
        for (output, expected) in [
            (served(index), format!("{index} at main.go:6")),
            (
                serde_json::json!({ "msg": served("send on closed channel") }).to_string(),
                "send on closed channel at main.go:6".to_string(),
            ),
            (
                format!("[Recovery] panic recovered:\nGET / HTTP/1.1\n\n{index}\n{GO_STACK}"),
                format!("{index} at main.go:6"),
            ),
            (
                format!("{task}\nattempt to divide by zero"),
                "attempt to divide by zero at src/s.rs:4".to_string(),
            ),
            (
                format!("{task}\nattempt to add with overflow"),
                "attempt to add with overflow at src/s.rs:4".to_string(),
            ),
            (served("the database is down"), String::new()),
            (
                format!("panic: {index} [recovered]\n{GO_STACK}"),
                String::new(),
            ),
            (
                format!("the peer said: panic serving: {index}"),
                String::new(),
            ),
            (format!("{task}\nconnection reset"), String::new()),
        ] {
            let mut reader = CaughtPanics::default();
            let found = output.lines().filter_map(|line| reader.push(line));
            let messages = String::from_iter(found.map(|panic| panic.into_incident().message));
            assert_eq!(messages, expected, "{output}");
        }
    }
}
