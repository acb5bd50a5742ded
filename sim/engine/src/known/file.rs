//! The file format of a list of known failures.

use super::values::{Date, Fingerprint, List, Text, Values, parse_end_of_day};
use crate::{Error, input};
use squall_input::internal::atomic;
use squall_report::KnownFailure;
use squall_scenario::{Number, language::arguments, yaml::flow};
use std::{fs, path::Path};

const EMPTY_LIST: &str = "# Sweeps report these failures, but pass despite them until the given dates.\n\
    format: 1\nknown_failures:\n";

arguments! {
    /// The top-level mapping.
    struct Document, "a list of known failures" {
        /// the version of the format
        format: Number<1, 1>,
        /// the entries
        known_failures: List<Entry>,
    }
}

arguments! {
    /// One known failure.
    struct Entry, "a known failure" {
        /// the violation's fingerprint, or its leading parts
        fingerprint: Values<Fingerprint, true>,
        /// the issue that tracks the failure
        link: Text,
        /// the last day on which the entry applies
        until: Date,
        /// a short description
        about: Option<Text>,
        /// the name of the run's scenario
        scenario: Values<Text, false>,
        /// text that the summary of the violation contains
        witness: Values<Text, false>,
        /// the kind or id of a fault that took effect in the run
        fault: Values<Text, false>,
        /// an event that occurred in the run
        event: Values<Text, false>,
        /// the fingerprint of a violation that the run also has
        with: Values<Fingerprint, false>,
    }
}

impl From<Entry> for KnownFailure {
    fn from(entry: Entry) -> KnownFailure {
        let mut known = KnownFailure::default();
        known.fingerprints = entry.fingerprint.into_strings();
        known.link = entry.link.0;
        known.until = parse_end_of_day(&entry.until.0).expect("the date has been validated");
        known.about = entry.about.map(Into::into);
        known.scenarios = entry.scenario.into_strings();
        known.witnesses = entry.witness.into_strings();
        known.faults = entry.fault.into_strings();
        known.events = entry.event.into_strings();
        known.with = entry.with.into_strings();
        known
    }
}

fn parse(name: &str, source: &str) -> Result<Vec<KnownFailure>, Error> {
    let document: Document = squall_scenario::parse_value(name, source)?;
    Ok(document
        .known_failures
        .0
        .into_iter()
        .map(Into::into)
        .collect())
}

/// Reads a list of known failures. Fails with [`Error::Scenario`] if the file has errors.
pub fn read(path: &Path) -> Result<Vec<KnownFailure>, Error> {
    parse(&path.display().to_string(), &input::read(path)?)
}

/// Appends `entry` to the list at `path`, unless the list has it. The file is created if necessary,
/// and its comments are preserved.
pub fn append(path: &Path, entry: &KnownFailure) -> Result<(), Error> {
    let added = parse(
        "the new entry",
        &(EMPTY_LIST.to_string() + &render(entry, "  ")),
    )?;
    let (name, mut source) = (path.display().to_string(), EMPTY_LIST.to_string());
    if path.exists() {
        source = input::read(path)?;
    }
    let entries = parse(&name, &source)?;
    if entries.contains(&added[0]) {
        return Ok(());
    }
    let expected = [entries, added].concat();
    let head = source.trim_end().trim_end_matches(" []");
    // The entry must be indented like the existing ones.
    let indents = std::iter::once(2)
        .chain(0..=8)
        .map(|width| " ".repeat(width));
    let mut candidates = indents.map(|indent| format!("{head}\n{}", render(entry, &indent)));
    let is_right = |text: &String| parse(&name, text).is_ok_and(|all| all == expected);
    let Some(mut text) = candidates.find(is_right) else {
        return Err(Error::invalid_file(
            path,
            "cannot append an entry: make `known_failures` the last key, with a `-` before each entry",
        ));
    };
    if fs::read(path).is_ok_and(|bytes| bytes.ends_with(b"\r\n")) {
        text = text.lines().flat_map(|line| [line, "\r\n"]).collect();
    }
    atomic::write(path, text).map_err(Error::io(path))
}

/// Formats an entry as an item of a YAML list.
fn render(entry: &KnownFailure, indent: &str) -> String {
    let until = [entry.last_day()];
    let keys: [(&str, &[String]); 9] = [
        ("fingerprint", &entry.fingerprints),
        ("scenario", &entry.scenarios),
        ("witness", &entry.witnesses),
        ("fault", &entry.faults),
        ("event", &entry.events),
        ("with", &entry.with),
        ("about", entry.about.as_slice()),
        ("link", std::slice::from_ref(&entry.link)),
        ("until", &until),
    ];
    let lines = keys.into_iter().filter_map(|(key, values)| match values {
        [] => None,
        [one] => Some(format!("{key}: {}", flow(&one.as_str().into()))),
        _ => Some(format!("{key}: {}", flow(&values.into()))),
    });
    let lines: Vec<String> = lines.collect();
    format!("{indent}- {}\n", lines.join(&format!("\n{indent}  ")))
}
