//! Terminal output: line width, colours, errors and progress.

use console::{Style, Term, colors_enabled};
use squall_engine::{
    BINARY_NONDETERMINISM_CAUSES, Error, Exit, NONDETERMINISM_CAUSES, Systems, artifacts,
    clock::unix_ms, process::write_unlocked, run::Heartbeat,
};
use std::{
    io::IsTerminal as _,
    path::Path,
    sync::atomic::{AtomicU64, Ordering},
    time::Duration,
};

/// Returns the terminal's width, or `None` if standard output is not a terminal.
pub(crate) fn columns() -> Option<usize> {
    Term::stdout()
        .size_checked()
        .map(|(_, columns)| usize::from(columns))
}

/// Prints a text report, fitted to the terminal's width. Colours honour `NO_COLOR` and
/// `CLICOLOR_FORCE`.
pub(crate) fn show(text: &str) {
    let text = match columns() {
        Some(columns) => squall_report::wrap_text(text, columns),
        None => text.to_string(),
    };
    let text = squall_report::escape_for_log(&text);
    if colors_enabled() {
        print!("{}", colorize(&text))
    } else {
        print!("{text}")
    }
}

/// Prints an error, and any advice for it, on standard error.
pub(crate) fn print_error(error: &Error) {
    if let Error::JobNotWritten(cause) = error {
        print_error(cause);
    }
    let text = match error {
        // Diagnostics have their own `error:` labels.
        Error::Scenario(_) => error.to_string(),
        Error::Worker { exit, message } if *exit == Exit::Scenario => message.clone(),
        Error::Aborted(aborted) => {
            let stacks =
                squall_report::format_stacks(&aborted.stacks, squall_report::StackLimits::BRIEF);
            let replay = aborted
                .replay
                .as_ref()
                .map(|it| format!("replay      {it}\n"));
            format!("error: {error}\n{stacks}{}", replay.unwrap_or_default())
        }
        _ => format!("error: {error}\n"),
    };
    _ = write_unlocked(std::io::stderr(), &squall_report::escape_for_log(&text));
}

/// Prints advice for two runs of one plan that differ, on standard error.
pub(crate) fn print_nondeterminism_causes(runs_binaries: bool) {
    let causes = if runs_binaries {
        BINARY_NONDETERMINISM_CAUSES
    } else {
        NONDETERMINISM_CAUSES
    };
    _ = write_unlocked(std::io::stderr(), &format!("{causes}\n"));
}

/// Warns on standard error if the plan `file` belongs to a run that was saved with other binaries,
/// or on another kind of computer.
pub(crate) fn warn_about_environment(file: &Path, systems: &Systems) {
    if let Some(mismatch) = artifacts::environment_mismatch(file, systems) {
        eprintln!("warning: {mismatch}");
    }
}

/// Adds terminal colours to a report: red, yellow or green for verdicts, and magenta for the
/// timeline bars that show faults.
fn colorize(text: &str) -> String {
    text.split('\n')
        .map(colorize_line)
        .collect::<Vec<_>>()
        .join("\n")
}

fn colorize_line(line: &str) -> String {
    // A run's verdict starts its line. A checker's verdict is the second column of an indented
    // table.
    let column = usize::from(line.starts_with(' '));
    let word = line.split_whitespace().nth(column).unwrap_or_default();
    let bar: String = line.chars().filter(|c| *c == '█').collect();
    let style = Style::new().force_styling(true);
    let (part, style) = match word {
        "INVALID" | "invalid" | "FAIL" => (word, style.bold().red()),
        "UNKNOWN" | "unknown" | "KNOWN" | "EMPTY" => (word, style.bold().yellow()),
        "VALID" | "PASS" => (word, style.bold().green()),
        _ if !bar.is_empty() => (bar.as_str(), style.magenta()),
        _ => return line.to_string(),
    };
    line.replacen(part, &style.apply_to(part).to_string(), 1)
}

/// Shows the simulated time of any run that this thread starts, once a second has passed. The line
/// starts with `activity`, and is erased when the result is dropped.
pub(crate) fn show_run_progress(activity: &'static str) -> Heartbeat {
    const DELAY_MS: u64 = 1_000;
    let (started, mut progress) = (unix_ms(), None);
    Heartbeat::start(move |now| {
        if unix_ms() >= started + DELAY_MS {
            let seconds = Duration::from_nanos(now.0).as_secs_f64();
            let line = || format!("{activity}: {seconds:.1} simulated seconds");
            progress.get_or_insert_with(Progress::new).update(line);
        }
    })
}

/// The terminal codes that erase the current line and move the cursor to its start.
const ERASE_LINE: &str = "\r\x1b[2K";

/// A progress line on standard error. On a terminal it is redrawn in place. In a log, a new line
/// is added at intervals. The stream is never locked, because a stuck node may hold that lock.
pub(crate) struct Progress {
    term: Term,
    is_terminal: bool,
    /// The time of the last log line, in milliseconds since the Unix epoch.
    last_logged_ms: AtomicU64,
}

impl Progress {
    const LOG_INTERVAL_MS: u64 = 15_000;

    pub(crate) fn new() -> Progress {
        Progress {
            term: Term::stderr(),
            is_terminal: std::io::stderr().is_terminal(),
            last_logged_ms: AtomicU64::new(unix_ms()),
        }
    }

    /// Shows the current progress. `text` is called only if it is time to print or redraw the line.
    pub(crate) fn update(&self, text: impl FnOnce() -> String) {
        let now = unix_ms();
        if self.is_terminal {
            let columns = usize::from(self.term.size().1).saturating_sub(1);
            let line: String = text().chars().take(columns).collect();
            _ = write_unlocked(std::io::stderr(), &format!("{ERASE_LINE}{line}"));
        } else if now >= self.last_logged_ms.load(Ordering::Relaxed) + Self::LOG_INTERVAL_MS {
            self.last_logged_ms.store(now, Ordering::Relaxed);
            _ = write_unlocked(std::io::stderr(), &format!("{}\n", text()));
        }
    }

    /// Erases the progress line, so that other output can be printed.
    pub(crate) fn clear(&self) {
        if self.is_terminal {
            _ = write_unlocked(std::io::stderr(), ERASE_LINE);
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::colorize;

    #[test]
    fn colours_only_verdicts_and_fault_bars() {
        let text = "INVALID  s (seed 1)\n\n checker  verdict\n raft     valid\n \
                    watch    invalid  gap\n  split   ███  invalid\nan invalid word";
        let colored = colorize(text);
        assert_eq!(console::strip_ansi_codes(&colored), text);
        let spans: Vec<&str> = colored
            .split("\u{1b}[")
            .filter_map(|part| part.split_once('m'))
            .map(|(_, text)| text)
            .collect();
        assert!(
            spans.contains(&"INVALID") && spans.contains(&"invalid") && spans.contains(&"███"),
            "{colored:?}"
        );
        assert_eq!(colored.matches("\u{1b}[0m").count(), 3, "{colored:?}");
    }
}
