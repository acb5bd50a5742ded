//! What people read on a terminal: as wide as that is, with colours that say something, and how far long work is.

use console::{Style, Term, colors_enabled};
use std::{
    io::IsTerminal as _,
    sync::atomic::{AtomicU64, Ordering},
};

/// How wide the terminal is that standard output goes to; `None`: it goes elsewhere.
pub(crate) fn columns() -> Option<usize> {
    Term::stdout()
        .size_checked()
        .map(|(_, columns)| usize::from(columns))
}

/// Prints a report for people. (`NO_COLOR` and `CLICOLOR_FORCE` say whether there are colours where it is not clear.)
pub(crate) fn show(text: &str) {
    let text = columns().map_or_else(
        || text.to_string(),
        |columns| squall_report::fit(text, columns),
    );
    print!(
        "{}",
        if colors_enabled() {
            painted(&text)
        } else {
            text
        }
    );
}

/// Verdicts are red, yellow or green, and faults magenta.
fn painted(text: &str) -> String {
    let style = |word: &str| {
        let style = Style::new().force_styling(true).bold();
        match word {
            "INVALID" | "invalid" | "FAIL" => Some(style.red()),
            "UNKNOWN" | "unknown" => Some(style.yellow()),
            "VALID" | "PASS" => Some(style.green()),
            _ => None,
        }
    };
    let paint = |line: &str| {
        // The verdict on a run stands first, that of a checker in the second column of a table.
        let word = if line.starts_with(' ') {
            line.split_whitespace().nth(1)
        } else {
            line.split_whitespace().next()
        };
        let faults: String = line.chars().filter(|c| *c == '█').collect();
        match word.and_then(|word| Some((word, style(word)?))) {
            Some((word, style)) => line.replacen(word, &style.apply_to(word).to_string(), 1),
            None if !faults.is_empty() && line.contains(&faults) => line.replacen(
                &faults,
                &Style::new()
                    .force_styling(true)
                    .magenta()
                    .apply_to(&faults)
                    .to_string(),
                1,
            ),
            None => line.to_string(),
        }
    };
    text.split_inclusive('\n')
        .map(|line| {
            paint(line.trim_end_matches('\n')) + if line.ends_with('\n') { "\n" } else { "" }
        })
        .collect()
}

/// Seconds on a clock that only measures how long work may go on, and when to tell of it.
pub(crate) fn wall_s() -> u64 {
    wall_ms() / 1000
}

/// The same in milliseconds.
pub(crate) fn wall_ms() -> u64 {
    #[allow(
        clippy::disallowed_methods,
        reason = "it is told to people, and decides nothing in a run"
    )]
    let now = std::time::SystemTime::now();
    now.duration_since(std::time::UNIX_EPOCH)
        .map_or(0, |since| since.as_millis() as u64)
}

/// Tells how far long work is, on standard error: on a terminal in one line that is written over, elsewhere in a line now and then.
pub(crate) struct Progress {
    term: Term,
    is_terminal: bool,
    told: AtomicU64,
}

impl Progress {
    /// A log gets no more than a line in so many seconds.
    const EVERY: u64 = 15;

    pub(crate) fn new() -> Progress {
        Progress {
            term: Term::stderr(),
            is_terminal: std::io::stderr().is_terminal(),
            told: AtomicU64::new(wall_s()),
        }
    }

    /// It is so far.
    pub(crate) fn say(&self, text: impl FnOnce() -> String) {
        let now = wall_s();
        if self.is_terminal {
            let columns = usize::from(self.term.size().1).saturating_sub(1);
            self.clear();
            let _ = self
                .term
                .write_str(&text().chars().take(columns).collect::<String>());
        } else if now >= self.told.load(Ordering::Relaxed) + Progress::EVERY {
            self.told.store(now, Ordering::Relaxed);
            eprintln!("{}", text());
        }
    }

    /// Something else is told now.
    pub(crate) fn clear(&self) {
        if self.is_terminal {
            let _ = self.term.clear_line();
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
    use super::painted;

    #[test]
    fn colours_say_what_is_wrong() {
        let text = "INVALID  s (seed 1)\n\n checker  verdict\n raft     valid\n watch    invalid  gap\n  split   ███  invalid\nan invalid word";
        let colours = painted(text);
        assert_eq!(console::strip_ansi_codes(&colours), text);
        let painted: Vec<&str> = colours
            .split("\u{1b}[")
            .filter_map(|part| part.split_once('m'))
            .map(|(_, text)| text)
            .collect();
        assert!(
            painted.contains(&"INVALID")
                && painted.contains(&"invalid")
                && painted.contains(&"███"),
            "{colours:?}"
        );
        assert_eq!(colours.matches("\u{1b}[0m").count(), 3, "{colours:?}");
    }
}
