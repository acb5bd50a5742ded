//! Groups the known failures of a sweep for reports.

use crate::{CommandLine, KnownFailure, Sweep, plain::count, tally::KnownRuns};
use std::collections::{BTreeMap, BTreeSet};

/// The runs that one entry of the known failures covers.
pub(crate) struct KnownGroup<'s> {
    pub(crate) entry: &'s KnownFailure,
    pub(crate) fingerprints: BTreeSet<&'s str>,
    pub(crate) count: u64,
    /// The number of runs in which the failure may hide others of its checker.
    pub(crate) unexamined: usize,
    /// Some of the runs, with an example.
    pub(crate) sample: &'s KnownRuns,
}

impl KnownGroup<'_> {
    /// Returns the fingerprints and the number of runs.
    pub(crate) fn title(&self) -> String {
        let fingerprints = Vec::from_iter(self.fingerprints.iter().copied());
        let title = format!("{}: {}", fingerprints.join(", "), count(self.count, "run"));
        match self.unexamined {
            0 => title,
            runs => format!("{title} (the checker could not look past it in {runs})"),
        }
    }

    /// Returns the entry's description, link and expiry date.
    pub(crate) fn issue(&self) -> String {
        let about = self.entry.about.as_ref();
        let about = about.map_or(String::new(), |about| format!("{} ", about.trim()));
        format!(
            "{about}{} (until {})",
            self.entry.link,
            self.entry.last_day()
        )
    }

    /// Returns the command that reproduces the example.
    pub(crate) fn command(&self, sweep: &Sweep) -> Option<CommandLine> {
        sweep
            .commands(&self.sample.example.record)
            .into_iter()
            .next()
    }
}

impl Sweep {
    /// Returns a group for each entry that covers a run, in the order of the entries. A run with
    /// several known failures is in several groups.
    pub(crate) fn known_groups(&self) -> Vec<KnownGroup<'_>> {
        let mut groups = BTreeMap::new();
        for ((entry, fingerprint), runs) in self.tallies().flat_map(|tally| &tally.known) {
            let group = groups.entry(*entry).or_insert_with(|| KnownGroup {
                entry: &self.known.entries[*entry],
                fingerprints: BTreeSet::new(),
                count: 0,
                unexamined: 0,
                sample: runs,
            });
            group.fingerprints.insert(fingerprint);
            group.count += runs.count();
            group.unexamined += runs.unexamined.len();
        }
        groups.into_values().collect()
    }
}
