//! Errors in a file, shown with their source lines.

use squall_collections::DynSort;
use squall_input::{
    escape, needs_escape,
    secrets::{Secrets, find_in_file, is_token},
};
use std::{collections::BTreeSet, fmt};

/// The location of a value in a source file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SourceLocation {
    /// The line, from 1.
    pub line: usize,
    /// The column, in characters, from 1.
    pub column: usize,
    /// The length in characters, within that line.
    pub length: usize,
}

impl SourceLocation {
    /// The start of a file.
    pub(crate) const START: SourceLocation = SourceLocation {
        line: 1,
        column: 1,
        length: 1,
    };
}

/// An error in a file, with its location and an optional hint.
#[derive(Clone, Debug, PartialEq)]
pub struct Diagnostic {
    pub(crate) place: SourceLocation,
    /// The error message.
    pub message: String,
    /// A hint on how to fix the error.
    pub help: Option<String>,
}

impl Diagnostic {
    /// Creates an error at this location.
    pub fn new(place: SourceLocation, message: impl Into<String>) -> Diagnostic {
        Diagnostic {
            place,
            message: message.into(),
            help: None,
        }
    }

    /// Sets the help text, which says how to fix the error.
    #[must_use]
    pub fn help(mut self, help: impl Into<String>) -> Diagnostic {
        self.help = Some(help.into());
        self
    }

    /// Sets the help text, if there is one.
    pub(crate) fn maybe_help(self, help: Option<String>) -> Diagnostic {
        Diagnostic {
            help: help.or(self.help),
            ..self
        }
    }

    /// Returns the number of characters to underline.
    pub fn length(&self) -> usize {
        self.place.length
    }

    /// Returns the line and column, both counted from 1.
    pub fn position(&self) -> (usize, usize) {
        (self.place.line, self.place.column)
    }
}

/// All errors of one file, in order of position.
#[derive(Clone, Debug, PartialEq)]
pub struct Diagnostics {
    name: String,
    source: String,
    /// The errors.
    pub all: Vec<Diagnostic>,
}

impl Diagnostics {
    /// Collects the errors of the file `name`, whose text is `source`.
    pub fn new(name: &str, source: &str, mut all: Vec<Diagnostic>) -> Diagnostics {
        all.dyn_sort_by_key(Diagnostic::position);
        // An error inside an anchored value is found once for each alias.
        let mut seen = BTreeSet::new();
        all.retain(|error| seen.insert((error.position(), error.message.clone())));
        let diagnostics = Diagnostics {
            name: name.to_string(),
            source: source.to_string(),
            all,
        };
        // The file may not even be YAML, so only its text can show what is secret.
        let is_in_word = |it: char| it.is_ascii_alphanumeric() || "+/_-".contains(it);
        let variables = source.lines().filter_map(|line| {
            let (name, value) = line.split_once([':', '='])?;
            (!name.contains(char::is_lowercase)).then_some(value)
        });
        let words = variables.flat_map(|value| value.split(|it| !is_in_word(it)));
        let tokens = words.filter(|it| is_token(it));
        let mut found = find_in_file(name, source);
        found.extend(tokens.map(|it| ("token".to_string(), it.to_string())));
        diagnostics.hiding(&Secrets::of_values(&found))
    }

    /// Hides `secrets` in the messages and the quoted lines.
    #[must_use]
    pub fn hiding(mut self, secrets: &Secrets) -> Diagnostics {
        self.source = String::from_utf8_lossy(&secrets.masked(self.source.as_bytes())).into();
        // A message has only an excerpt of a long value, which may end within a secret.
        let hide = |text: &str| {
            let parts = text.split('…').map(|part| secrets.hide(part));
            Vec::from_iter(parts).join("…")
        };
        for error in &mut self.all {
            error.message = hide(&error.message);
            error.help = error.help.as_deref().map(hide);
        }
        self
    }
}

/// The maximum number of characters of a source line that a diagnostic shows.
const LINE_MAX: usize = 240;

/// The part of a source line that a diagnostic shows.
struct Window {
    text: String,
    /// The error's column within `text`, from 1.
    column: usize,
}

/// Returns the part of a source line around `column`. Each unprintable character is replaced with
/// exactly one character, so that the error marker stays aligned.
fn window(line: &str, column: usize) -> Window {
    let skipped = if column > LINE_MAX * 3 / 4 {
        column - LINE_MAX / 2
    } else {
        0
    };
    let mut rest = line.chars().skip(skipped);
    // Control characters would let a file write on the reader's terminal.
    let printable = |c: char| match c {
        '\t' => ' ',
        c if needs_escape(c) => '\u{fffd}',
        c => c,
    };
    let shown: String = rest.by_ref().take(LINE_MAX).map(printable).collect();
    let before = if skipped > 0 { "…" } else { "" };
    let after = if rest.next().is_some() { "…" } else { "" };
    Window {
        text: format!("{before}{shown}{after}"),
        column: column - skipped + usize::from(skipped > 0),
    }
}

impl fmt::Display for Diagnostics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lines: Vec<&str> = self.source.lines().collect();
        for (index, error) in self.all.iter().enumerate() {
            if index > 0 {
                writeln!(f)?;
            }
            let SourceLocation {
                line,
                column,
                length,
            } = error.place;
            writeln!(f, "error: {}", escape(&error.message))?;
            writeln!(f, "  --> {}:{line}:{column}", escape(&self.name))?;
            if let Some(text) = lines.get(line.saturating_sub(1)) {
                let Window { text, column } = window(text, column);
                let gutter = line.to_string();
                let pad = " ".repeat(gutter.len());
                writeln!(f, " {pad} |")?;
                writeln!(f, " {gutter} | {text}")?;
                let left = (text.chars().count() + 1).saturating_sub(column - 1).max(1);
                writeln!(
                    f,
                    " {pad} | {}{}",
                    " ".repeat(column - 1),
                    "^".repeat(length.clamp(1, left))
                )?;
            }
            if let Some(help) = &error.help {
                writeln!(f, "   help: {}", escape(help))?;
            }
        }
        Ok(())
    }
}

impl std::error::Error for Diagnostics {}
