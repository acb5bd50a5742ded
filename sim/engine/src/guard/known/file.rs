//! The file format of a list of known failures.

use super::values::{
    Date, Fingerprint, List, PlaceText, SeverityName, Site, Text, Values, parse_end_of_day,
};
use crate::{Error, input};
use squall_input::atomic;
use squall_report::{
    BugKey, FailureRate, FileSite, KnownFailure, Place, Severity, Signature, escape_line,
};
use squall_scenario::{Number, language::arguments, yaml::flow};
use std::{collections::BTreeSet, fs, path::Path};

/// The most runs in a rate.
const RUNS_MAX: u64 = 1_000_000_000;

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
    /// The bug that experiments must find behind a violation.
    struct CauseSection, "a cause" {
        /// the family of the bug's symptoms, or else its fingerprint
        manifestation: Fingerprint,
        /// the place in the program that identifies the bug
        place: Values<PlaceText>,
        /// without `place`, the kinds of fault that the bug needs, if any
        needs: Values<Text>,
        /// without `place`, the changes to files whose loss the bug needs
        files: Values<Site>,
    }
    check |cause, check| {
        if !cause.place.0.is_empty() && (!cause.needs.0.is_empty() || !cause.files.0.is_empty()) {
            check.error("place", "`place` cannot be combined with `needs` or `files`").help =
                Some("remove them: the place alone identifies the bug".to_string());
        }
    }
}

arguments! {
    /// The accepted rate of a failure in one scenario.
    struct Rate, "a rate" {
        /// the scenario's name
        scenario: Text,
        /// the number of runs that had the failure
        failed: Number<0, RUNS_MAX>,
        /// the number of runs
        runs: Number<1, RUNS_MAX>,
    }
    check |rate, check| {
        if rate.failed.0 > rate.runs.0 {
            check.error("failed", format!("`failed` must be at most `runs`, which is {}", rate.runs.0));
        }
    }
}

arguments! {
    /// One known failure.
    struct Entry, "a known failure" {
        /// the violation's fingerprint, or its leading parts
        fingerprint: Values<Fingerprint>,
        /// the bug that experiments must find behind the violation
        cause: Option<CauseSection>,
        /// the worst that a missed write may be
        severity: Option<SeverityName>,
        /// the accepted rate in each scenario
        rates: Values<Rate>,
        /// the issue that tracks the failure
        link: Text,
        /// the last day on which the entry applies
        until: Date,
        /// a short description
        about: Option<Text>,
        /// the name of the run's scenario
        scenario: Values<Text>,
        /// text that the summary of the violation contains
        witness: Values<Text>,
        /// the kind or id of a fault that took effect in the run
        fault: Values<Text>,
        /// an event that occurred in the run
        event: Values<Text>,
        /// the fingerprint of a violation that the run also has
        with: Values<Fingerprint>,
        /// true if the coarser name that an earlier release gave a crash or an exit does not count
        exact: Option<bool>,
    }
    check |entry, check| {
        if entry.fingerprint.0.is_empty() && entry.cause.is_none() && !check.has_unknown_keys() {
            check.error("", "a known failure needs a `fingerprint` or a `cause`").help =
                Some("`night mark-known` writes such an entry".to_string());
        }
        let mut seen = BTreeSet::new();
        if let Some(rate) = entry.rates.0.iter().find(|rate| !seen.insert(&rate.scenario.0)) {
            check.error("rates", format!("the scenario {:?} has two rates", rate.scenario.0));
        }
    }
}

impl From<CauseSection> for BugKey {
    fn from(cause: CauseSection) -> BugKey {
        let site = |text| FileSite::try_from(text).expect("the site has been validated");
        let place = |text| Place::try_from(text).expect("the place has been validated");
        let signature = Signature {
            needs: cause.needs.into_strings().into_iter().collect(),
            files: cause.files.into_strings().into_iter().map(site).collect(),
            place: cause.place.into_strings().into_iter().map(place).collect(),
        };
        BugKey {
            manifestation: cause.manifestation.0,
            signature: Some(signature),
        }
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
        // Releases up to 9fb6c684 had another event for a wait that a crash has ended.
        let (events, current) = (
            &mut known.events,
            squall_judge::WAIT_ENDED.name().to_string(),
        );
        if events.iter().any(|name| name == "overtime-ended") && !events.contains(&current) {
            events.push(current);
        }
        known.is_exact = entry.exact == Some(true);
        known.with = entry.with.into_strings();
        known.severity = entry.severity.and_then(|name| Severity::named(&name.0));
        if let Some(cause) = entry.cause {
            known.set_bug(cause.into());
        }
        for Rate {
            scenario,
            failed,
            runs,
        } in entry.rates.0
        {
            let failed = failed.0;
            let runs = runs.0;
            known.set_rate(&scenario.0, FailureRate { failed, runs });
        }
        known
    }
}

pub(crate) fn parse(name: &str, source: &str) -> Result<Vec<KnownFailure>, Error> {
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

/// Appends those of the `new` entries that the list at `path` lacks. A failed write adds none. The
/// file is created if necessary, and its comments are preserved.
pub(crate) fn append_all(path: &Path, new: &[KnownFailure]) -> Result<(), Error> {
    let items = |all: &[KnownFailure], indent: &str| {
        String::from_iter(all.iter().map(|item| render(item, indent)))
    };
    let mut added = parse(
        "the new entry",
        &(EMPTY_LIST.to_string() + &items(new, "  ")),
    )?;
    let _lock = atomic::lock_for_update(path).map_err(Error::io(path))?;
    let name = path.display().to_string();
    let mut source = EMPTY_LIST.to_string();
    if path.exists() {
        source = input::read(path)?;
    }
    let entries = parse(&name, &source)?;
    added.retain(|entry| !entries.contains(entry));
    if added.is_empty() {
        return Ok(());
    }
    if squall_input::is_gzip(path) {
        let reason = "cannot append to a compressed file: decompress it with `gunzip` first";
        return Err(Error::invalid_file(path, reason));
    }
    let expected = [&entries[..], &added].concat();
    let head = source.trim_end().trim_end_matches(" []");
    // The entry must be indented like the existing ones.
    let indents = std::iter::once(2)
        .chain(0..=8)
        .map(|width| " ".repeat(width));
    let mut candidates = indents.map(|indent| format!("{head}\n{}", items(&added, &indent)));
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
    let severity = entry.severity.map(|severity| severity.name().to_string());
    let keys: [(&str, &[String]); 10] = [
        ("fingerprint", &entry.fingerprints),
        ("severity", severity.as_slice()),
        ("scenario", &entry.scenarios),
        ("witness", &entry.witnesses),
        ("fault", &entry.faults),
        ("event", &entry.events),
        ("with", &entry.with),
        ("about", entry.about.as_slice()),
        ("link", std::slice::from_ref(&entry.link)),
        ("until", &until),
    ];
    let cause = entry.bug().map(render_cause);
    let mut lines = Vec::from_iter(
        cause
            .into_iter()
            .chain(keys.into_iter().filter_map(render_key)),
    );
    lines.extend(entry.is_exact.then(|| "exact: true".to_string()));
    lines.extend((!entry.rates().is_empty()).then(|| "rates:".to_string()));
    lines.extend(
        entry
            .rates()
            .iter()
            .map(|(scenario, FailureRate { failed, runs })| {
                let scenario = flow(&scenario.as_str().into());
                format!("  - {{ scenario: {scenario}, failed: {failed}, runs: {runs} }}")
            }),
    );
    format!("{indent}- {}\n", lines.join(&format!("\n{indent}  ")))
}

fn render_key((key, values): (&str, &[String])) -> Option<String> {
    match values {
        [] => None,
        [one] => Some(format!("{key}: {}", flow(&one.as_str().into()))),
        _ => Some(format!("{key}: {}", flow(&values.into()))),
    }
}

fn render_cause(bug: &BugKey) -> String {
    let Signature {
        needs,
        files,
        place,
    } = bug.signature.clone().unwrap_or_default();
    let keys: [(&str, &[String]); 4] = [
        ("manifestation", std::slice::from_ref(&bug.manifestation)),
        (
            "place",
            &Vec::from_iter(place.into_iter().map(String::from)),
        ),
        ("needs", &Vec::from_iter(needs)),
        (
            "files",
            &Vec::from_iter(files.into_iter().map(String::from)),
        ),
    ];
    let keys = Vec::from_iter(keys.into_iter().filter_map(render_key)).join(", ");
    format!("cause: {{ {keys} }} # bug {}", escape_line(&bug.id()))
}
