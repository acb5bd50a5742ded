//! Recognises the reports of sanitizers and of Go's race detector.

use crate::{nodes::crash::pattern, output::generalize};
use regex_lite::Regex;
use squall_collections::DynSort;
use squall_history::{Identity, Incident, IncidentKind, error_incident};
use std::sync::LazyLock;

/// The number of lines after which a report counts as complete.
const LINES_MAX: usize = 600;

/// The number of lines that are shown of each paragraph of a report, and the number of paragraphs.
const SHOWN: (usize, usize) = (9, 4);

const RACE: &str = "data race";

/// The first line of a report, with the name of the error.
static HEADER: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"(?:ERROR|WARNING): \w+Sanitizer: (.+?)(?: on | \(|:|$)"));

/// The only line of a report of UndefinedBehaviorSanitizer, with the file, the line and the error.
static UNDEFINED: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"([^/\s:]+):(\d+):\d+: runtime error: (.+)"));

/// A stack frame of a sanitizer or of Go, with its function.
static FRAME: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r"^#\d+ (?:_ in )?([^\s(]{2,})|^(?:\S*/)?(\S+?)(?:\.(?:func|gowrap)[\d.]+)?\(\)$")
});

/// A frame of the sanitizer or of Go's runtime, which does not identify the faulty code.
static RUNTIME: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r"^(internal/)?runtime[./]|libsanitizer|compiler-rt|san\.so|__interceptor|__\w+san_")
});

/// Collects the reports of one process.
#[derive(Default)]
pub(crate) struct Reports {
    /// The error and the lines of the report that is being printed.
    open: Option<(String, Vec<String>)>,
}

impl Reports {
    /// Adds a line, and returns the report that it completes.
    pub(crate) fn push(&mut self, line: &str) -> Option<Incident> {
        if let Some((_, lines)) = &mut self.open {
            if line.starts_with("SUMMARY: ")
                || line.starts_with("=====")
                || lines.len() == LINES_MAX
            {
                return self.finish();
            }
            lines.push(generalize(line));
        } else if line == "WARNING: DATA RACE" {
            self.open = Some((RACE.to_string(), vec![line.to_string()]));
        } else if line.contains("Sanitizer: ") {
            self.open = Some((
                generalize(&HEADER.captures(line)?[1]),
                vec![generalize(line)],
            ));
        } else if line.contains(": runtime error: ") {
            let (_, [file, number, error]) = UNDEFINED.captures(line)?.extract();
            let message = format!("{} in {file} line {number}", generalize(error));
            return Some(error_incident(
                IncidentKind::Sanitizer,
                Identity::error(message, None, None),
                vec![generalize(line)],
            ));
        }
        None
    }

    /// Returns the report that is being printed, even if it is incomplete.
    pub(crate) fn finish(&mut self) -> Option<Incident> {
        let (error, lines) = self.open.take()?;
        let paragraphs = lines.split(String::is_empty);
        let (kind, stacks, error) = if error.starts_with(RACE) {
            (IncidentKind::DataRace, 2, "accesses")
        } else {
            (IncidentKind::Sanitizer, 1, &*error)
        };
        // The order of two racing accesses varies between seeds.
        let mut functions = Vec::from_iter(paragraphs.clone().filter_map(function).take(stacks));
        functions.dyn_sort();
        let message = if functions.is_empty() {
            format!("{error} in unknown code")
        } else {
            format!("{error} in {}", functions.join(" and "))
        };
        let shown = paragraphs
            .take(SHOWN.1)
            .flat_map(|it| it.iter().take(SHOWN.0));
        let identity = Identity::error(message, None, None);
        Some(error_incident(kind, identity, shown.cloned().collect()))
    }
}

/// Returns whether a report only describes a signal that would have ended the process anyway.
pub(crate) fn is_signal(report: &Incident) -> bool {
    matches!(
        report.message.split(' ').next(),
        Some("SEGV" | "BUS" | "FPE" | "ILL" | "ABRT")
    )
}

/// Returns whether that signal is a segmentation or an arithmetic fault.
pub(crate) fn is_trap(report: &Incident) -> bool {
    matches!(report.message.split(' ').next(), Some("SEGV" | "FPE"))
}

/// Returns the innermost function of the program in a stack.
fn function(stack: &[String]) -> Option<&str> {
    let mut own = stack.iter().filter(|line| !RUNTIME.is_match(line));
    let frame = own.find_map(|line| FRAME.captures(line))?;
    Some(frame.get(1).or(frame.get(2))?.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_is_named_after_its_error_and_the_programs_functions() {
        for (output, expected) in [
            (
                "WARNING: DATA RACE\nWrite at 0x00c0 by goroutine 7:\n  runtime.mapassign()\n  \
                 a.org/kv.(*S).put.func1()\n\nPrevious read:\n  main.get()\n\n  main.main()\n======",
                "accesses in kv.(*S).put and main.get",
            ),
            (
                "WARNING: ThreadSanitizer: data race (pid=1)\n #0 put a.c:4\n\n #0 get a.c:3\nSUMMARY: x",
                "accesses in get and put",
            ),
            (
                "==1==ERROR: AddressSanitizer: heap-buffer-overflow on address 0x60\n \
                 #0 0x7f in __interceptor_memcpy\n #1 0x55 in save a.c:4\nSUMMARY: x",
                "heap-buffer-overflow in save",
            ),
            (
                "src/a.c:4:2: runtime error: division by zero",
                "division by zero in a.c line 4",
            ),
            (
                "panic: runtime error: nil map\nThreadSanitizer: reported 2 warnings",
                "",
            ),
        ] {
            let mut reports = Reports::default();
            let found = output.lines().filter_map(|line| reports.push(line));
            assert_eq!(String::from_iter(found.map(|it| it.message)), expected);
        }
    }
}
