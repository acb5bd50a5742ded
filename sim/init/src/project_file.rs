//! Parses `squall.toml`, which names a project's system and scenarios.

use std::{ops::Range, path::PathBuf};
use toml_edit::{Document, Item, Value};

/// The name of the file that marks a project's top directory.
pub const PROJECT_FILE: &str = "squall.toml";

const FORMAT: i64 = 1;

/// Each key, with a line that uses it correctly.
const KEYS: [(&str, &str); 6] = [
    ("format", "format = 1"),
    ("system", "system = \"system.yaml\""),
    ("harness", "harness = \"harness\""),
    ("scenarios", "scenarios = [\"scenarios\"]"),
    ("reports", "reports = \"reports\""),
    ("cheap_repeats", "cheap_repeats = true"),
];

/// The contents of `squall.toml`. Paths are relative to its directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProjectFile {
    /// The system file.
    pub system: Option<PathBuf>,
    /// The directory of the Cargo package that is the project's harness.
    pub harness: Option<PathBuf>,
    /// The scenario files, and directories of them.
    pub scenarios: Vec<PathBuf>,
    /// The directory for saved runs and reports.
    pub reports: PathBuf,
    /// If true, sweeps save only the first runs of a bug, and count it once for `--max-fail`.
    pub cheap_repeats: bool,
}

/// An error in `squall.toml`.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {message}")]
pub struct ProjectFileError {
    line: usize,
    message: String,
}

impl ProjectFile {
    /// Parses the text of the file.
    ///
    /// # Errors
    /// Returns the first error, with its line and its fix.
    pub fn parse(text: &str) -> Result<ProjectFile, ProjectFileError> {
        let error = |span: Option<Range<usize>>, message: String| ProjectFileError {
            line: squall_input::position(text, span.map_or(0, |span| span.start)).0,
            message,
        };
        let document = Document::parse(text).map_err(|syntax| {
            let message = format!(
                "{}. Write each line as `KEY = VALUE`, with paths in double quotes",
                syntax.message().trim()
            );
            error(syntax.span(), message)
        })?;
        let at_key =
            |key: &str, message| error(document.key(key).and_then(|it| it.span()), message);
        match document.get("format").map(Item::as_integer) {
            None => {
                let message = format!("`format` is missing: add the line `format = {FORMAT}`");
                return Err(error(None, message));
            }
            Some(Some(format)) if format > FORMAT => {
                let message = format!(
                    "this program reads format {FORMAT}, found {format}: use a newer version of \
                     Squall"
                );
                return Err(at_key("format", message));
            }
            Some(_) => {}
        }
        let mut file = ProjectFile {
            system: None,
            harness: None,
            scenarios: vec!["scenarios".into()],
            reports: "reports".into(),
            cheap_repeats: false,
        };
        for (key, item) in document.iter() {
            let Some((_, example)) = KEYS.iter().find(|(known, _)| *known == key) else {
                let known = KEYS.map(|(known, _)| known).join("`, `");
                let shown = squall_input::excerpt(key);
                let message = format!("unknown key `{shown}`: use one of `{known}`");
                return Err(at_key(key, message));
            };
            let invalid = |expected: &str| {
                let found = item.as_value().and_then(|value| text.get(value.span()?));
                let found = found.map_or("a table".to_string(), |found| {
                    format!("`{}`", squall_input::excerpt(found))
                });
                let message =
                    format!("`{key}` must be {expected}, found {found}: write `{example}`");
                at_key(key, message)
            };
            let one = || {
                item.as_value()
                    .and_then(path)
                    .ok_or_else(|| invalid("a path"))
            };
            match key {
                "format" if item.as_integer() == Some(FORMAT) => {}
                "format" => return Err(invalid("the number 1")),
                "system" => file.system = Some(one()?),
                "harness" => file.harness = Some(one()?),
                "reports" => file.reports = one()?,
                "cheap_repeats" => {
                    file.cheap_repeats = item.as_bool().ok_or_else(|| invalid("true or false"))?
                }
                _ => {
                    let paths = match item.as_array() {
                        Some(list) => list.iter().map(path).collect(),
                        None => one().ok().map(|path| vec![path]),
                    };
                    file.scenarios = paths
                        .filter(|paths| !paths.is_empty())
                        .ok_or_else(|| invalid("a path or a list of paths"))?;
                }
            }
        }
        if file.system.is_some() && file.harness.is_some() {
            let message = "a project has either a `system` or a `harness`: remove one of them";
            return Err(at_key("harness", message.to_string()));
        }
        Ok(file)
    }
}

fn path(value: &Value) -> Option<PathBuf> {
    let is_path = |text: &&str| !text.is_empty() && !text.contains(char::is_control);
    value.as_str().filter(is_path).map(PathBuf::from)
}

#[cfg(test)]
mod tests {
    use super::ProjectFile;

    #[test]
    fn the_generated_files_parse() {
        let binary = ProjectFile::parse(include_str!("../template/binary/project.toml")).unwrap();
        assert_eq!(binary.system, Some("system.yaml".into()));
        let harness = ProjectFile::parse(include_str!("../template/project.toml")).unwrap();
        assert_eq!(harness.harness, Some("harness".into()));
        assert_eq!(harness.scenarios, binary.scenarios);
    }

    #[test]
    fn errors_have_a_line_and_a_fix() {
        for (text, expected) in [
            ("", "line 1: `format` is missing: add the line `format = 1`"),
            (
                "\nnew = 1\nformat = 2",
                "line 3: this program reads format 1, found 2: use a newer version of Squall",
            ),
            (
                "format = '1'",
                "line 1: `format` must be the number 1, found `'1'`: write `format = 1`",
            ),
            (
                "format = 1\nsytem = 'a'",
                "line 2: unknown key `sytem`: use one of `format`, `system`, `harness`, \
                 `scenarios`, `reports`, `cheap_repeats`",
            ),
            (
                "format = 1\n\n[system]\nfile = 'a'",
                "line 3: `system` must be a path, found a table: write `system = \"system.yaml\"`",
            ),
            (
                "format = 1\nscenarios = [1]",
                "line 2: `scenarios` must be a path or a list of paths, found `[1]`: write \
                 `scenarios = [\"scenarios\"]`",
            ),
            (
                "format = 1\nsystem = 'a'\nharness = 'b'",
                "line 3: a project has either a `system` or a `harness`: remove one of them",
            ),
        ] {
            assert_eq!(ProjectFile::parse(text).unwrap_err().to_string(), expected);
        }
        let syntax = ProjectFile::parse("format = 1\nsystem: a").unwrap_err();
        assert_eq!(syntax.line, 2, "{syntax}");
    }
}
