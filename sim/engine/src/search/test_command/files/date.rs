//! Chooses the date on which the runs of a test start.
//!
//! A certificate or a token in the project is valid only after it was created, so the date follows
//! the last change to a file. It moves no further, because saved runs repeat exactly only on their date.

use crate::{clock, search::test_command::toolchain::files_below};
use chrono::{DateTime, Days, NaiveDate, Utc};
use squall_scenario::top_level_text;
use std::{fs, path::Path, time::SystemTime};

fn day_of(time: SystemTime) -> NaiveDate {
    DateTime::<Utc>::from(time).date_naive()
}

/// Returns the date in the existing `system_file` if the files in `visible` are older, and otherwise
/// tomorrow's.
pub(super) fn choose<'p>(system_file: &Path, visible: impl Iterator<Item = &'p Path>) -> String {
    let today = day_of(clock::now());
    let text = fs::read_to_string(system_file).unwrap_or_default();
    let kept = top_level_text(&text, "date").and_then(|date| date.parse::<NaiveDate>().ok());
    let mut changes = visible
        .flat_map(files_below)
        .filter_map(|file| file.metadata().ok()?.modified().ok());
    let current = kept.filter(|date| *date > today || changes.all(|time| day_of(time) < *date));
    current.unwrap_or(today + Days::new(1)).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_date_moves_only_if_a_file_is_newer() {
        let (project, reports) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let system_file = reports.path().join("system.yaml");
        fs::write(&system_file, "date: \"2020-02-02\"\n").unwrap();
        let date = || choose(&system_file, [project.path()].into_iter());
        let file = fs::File::create(project.path().join("key.pem")).unwrap();
        let created = day_of(file.metadata().unwrap().modified().unwrap());
        assert!(date() > created.to_string());
        file.set_modified(SystemTime::UNIX_EPOCH).unwrap();
        assert_eq!(date(), "2020-02-02");
    }
}
