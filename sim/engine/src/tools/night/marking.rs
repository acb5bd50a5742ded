//! Makes a failure known, as narrowly as its recorded runs allow.

use super::{
    history::{append, check_finding, read_into},
    warning::{NightWarning, OnWarning},
};
use crate::{
    Error,
    clock::unix_ms,
    guard::known::{self, KnownSources},
    project,
    search::sweep::{outcome::load_summaries, records::read_sweep_with},
};
use squall_report::{KnownFailure, Marking, NightlyHistory, NightlyRun, escape_line, mark_line};
use std::path::Path;

/// The failure to mark, and the file that receives its entries.
pub struct MarkRequest<'a> {
    /// The id of a bug, or a fingerprint.
    pub name: &'a str,
    /// The link, the date and any further conditions of the entries.
    pub template: KnownFailure,
    /// If true, the entry has no cause.
    pub is_wide: bool,
    /// If true, the other findings of its runs that the report did not list get an entry too.
    pub with_consequences: bool,
    /// The list of known failures.
    pub list: &'a Path,
    /// The history that receives marks in place of the list.
    pub nights: Option<&'a Path>,
    /// The directory whose latest sweep counts like a nightly run.
    pub reports: &'a Path,
}

/// Writes the entries for a failure, and returns them. A fingerprint that has not occurred here gets an
/// entry in the list anyway, because it may come from a job whose history is elsewhere.
pub fn mark_failure(
    request: &MarkRequest<'_>,
    on_warning: OnWarning<'_>,
) -> Result<Marking, Error> {
    let default = project::path(known::DEFAULT_HISTORY);
    let path = request.nights.unwrap_or(&default);
    let mut history = NightlyHistory::default();
    let has_history = request.nights.is_some() || path.exists();
    if has_history {
        read_into(&mut history, path, on_warning)?;
    }
    // The list may be damaged, which appending to it reports.
    let histories = Vec::from_iter(request.nights.map(Path::to_path_buf));
    let known = KnownSources::default().load(histories).unwrap_or_default();
    let with_latest_sweep = |sources: &KnownSources| {
        let mut all = history.clone();
        add_in_memory(&mut all, &request.reports.join("latest"), sources, path);
        all.apply(&known);
        all
    };
    let name = request.name;
    let find =
        |all: &NightlyHistory| all.marking(name, &request.template, request.is_wide, unix_ms());
    let has_cause = |marking: &Marking| marking.entries.iter().any(|entry| entry.bug().is_some());
    let current = with_latest_sweep(&KnownSources::default());
    let mut found = find(&current);
    // The entries for another bug of that sweep may have refiled the runs of this one.
    if !known.is_empty() && !found.as_ref().is_some_and(has_cause) {
        let none = KnownSources {
            disabled: true,
            ..KnownSources::default()
        };
        let reported = find(&with_latest_sweep(&none));
        if found.is_none() || reported.as_ref().is_some_and(has_cause) {
            found = reported;
        }
    }
    let mut marking = match found {
        Some(marking) => marking,
        None if is_bug_id(name) => {
            return Err(Error::Usage(format!(
                "neither {} nor the latest sweep has the bug `{}`. Sweep until it occurs, or pass \
                 its fingerprint",
                path.display(),
                escape_line(name)
            )));
        }
        None => {
            match check_finding(&current, path, name) {
                Err(error) if request.nights.is_some() => return Err(error.into()),
                Err(error) if has_history => on_warning(NightWarning::NotInHistory(error)),
                Ok(()) | Err(_) => {}
            }
            let mut entry = request.template.clone();
            entry.fingerprints = vec![name.to_string()];
            Marking {
                fingerprint: name.to_string(),
                entries: vec![entry],
                ..Marking::default()
            }
        }
    };
    marking.consequences.retain(|_| request.with_consequences);
    let entries = [&marking.entries[..], &marking.consequences].concat();
    let lines = entries
        .iter()
        .map(|entry| mark_line(entry, &marking.fingerprint));
    match request.nights {
        Some(path) => append(path, &Vec::from_iter(lines).join("\n"))?,
        None => known::append_all(request.list, &entries)?,
    }
    Ok(marking)
}

/// Adds the sweep in `dir` to `history`, which is from `path`, if it is readable and not yet there.
fn add_in_memory(history: &mut NightlyHistory, dir: &Path, sources: &KnownSources, path: &Path) {
    let stored = read_sweep_with(dir, sources, vec![path.to_path_buf()]);
    let Ok(mut sweep) = stored.map(|stored| stored.sweep) else {
        return;
    };
    load_summaries(&mut sweep, &|_| {});
    let night = NightlyRun::of(&sweep, |_| String::new());
    let is_same = |other: &NightlyRun| (other.at, &other.digest) == (night.at, &night.digest);
    if !history.sorted().0.iter().any(is_same) {
        _ = history.read(NightlyHistory::line(&night, &sweep).as_bytes());
    }
}

/// Returns whether `name` has the form of a bug's id, such as `missed-write-3fa9c1`.
fn is_bug_id(name: &str) -> bool {
    let is_hash = |text: &str| text.len() == 6 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    !name.contains('/') && name.rsplit_once('-').is_some_and(|(_, end)| is_hash(end))
}
