//! Groups the known failures of a sweep for reports, and finds those whose rate has jumped.

use crate::{
    CommandLine, KnownFailure, Sweep, bugs::Bug, known::FailureRate, plain::count,
    tally::KnownRuns, thresholds::UNGUIDED_EVERY,
};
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
        let name = name_of(self.entry, &fingerprints.join(", "));
        let title = format!("{name}: {}", count(self.count, "run"));
        match self.unexamined {
            0 => title,
            runs => format!("{title} (the checker could not look past it in {runs})"),
        }
    }

    /// Returns the entry's description or else its cause, its link and expiry date.
    pub(crate) fn issue(&self) -> String {
        let cause = || {
            Some(format!(
                "{}:",
                self.entry.bug()?.signature.as_ref()?.headline()
            ))
        };
        let about = self.entry.about.clone().or_else(cause);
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
            .commands(&self.sample.example.result)
            .into_iter()
            .next()
    }
}

/// Returns whether a report lists the bug of `entry` as `bug`, or as a part of it.
fn has_id_of(entry: &KnownFailure, bug: &Bug<'_>) -> bool {
    let mut parts = bug.merged.iter().chain([bug]);
    (entry.bug()).is_some_and(|own| parts.any(|part| part.key.id() == own.id()))
}

/// Returns `fingerprints`, followed by the id of the entry's bug if it has one.
fn name_of(entry: &KnownFailure, fingerprints: &str) -> String {
    let id = entry.bug().map(|bug| format!(" (bug {})", bug.id()));
    format!("{fingerprints}{}", id.unwrap_or_default())
}

/// A known failure that is much more frequent in one scenario than it used to be.
pub(crate) struct RateJump<'s> {
    /// The index of the entry.
    pub(crate) entry: usize,
    pub(crate) scenario: &'s str,
    pub(crate) message: String,
    /// The command that repeats one of the runs.
    pub(crate) command: Option<CommandLine>,
}

impl Sweep {
    /// Returns the known failures whose rate has jumped. Each run counts for the entry that covers
    /// its main finding, as it did when the rate was recorded.
    pub(crate) fn rate_jumps(&self) -> Vec<RateJump<'_>> {
        let mut jumps = vec![];
        for tally in self.tallies() {
            let known = Vec::from_iter(tally.known.iter().filter(|(_, it)| !it.filed.is_empty()));
            for group in known.chunk_by(|(a, _), (b, _)| a.0 == b.0) {
                let ((index, fingerprint), sample) = group[0];
                let (entry, example) = (&self.known.entries[*index], &sample.example.result);
                // Reruns with a bug masked are recorded only if they fail.
                let filed = group
                    .iter()
                    .flat_map(|(_, it)| it.filed.difference(&tally.masked))
                    .count();
                let seen = FailureRate {
                    failed: filed.min(tally.seeds()) as u64,
                    runs: tally.seeds() as u64,
                };
                // The usual rate may come from sweeps that steered away from the failure.
                let failed = if self.context.without_feedback.contains(&example.scenario) {
                    seen.failed / UNGUIDED_EVERY
                } else {
                    seen.failed
                };
                let compared = FailureRate { failed, ..seen };
                let usual = self
                    .known
                    .exceeded_rate(*index, &example.scenario, compared);
                jumps.extend(usual.map(|(usual, source)| RateJump {
                    entry: *index,
                    scenario: &example.scenario,
                    message: format!(
                        "the known failure {} jumped to {seen} runs, from {usual} in {source}. A \
                         new bug may hide behind it: sweep with --no-known-failures. To accept the \
                         rate, mark it again, or edit `rates` in the entry for {}",
                        name_of(entry, fingerprint),
                        entry.link
                    ),
                    command: self.rerun_command(example),
                }));
            }
        }
        jumps
    }

    /// Returns a group for each entry that covers a run, in the order of the entries. A run with
    /// several known failures is in several groups.
    ///
    /// A bug is either known or fails the sweep. If any of its runs is beyond the limits of its entry,
    /// the others are only [counted](Sweep::known_runs_like).
    pub(crate) fn known_groups(&self) -> Vec<KnownGroup<'_>> {
        let mut groups = self.covered_groups();
        if !groups.is_empty() {
            let bugs = self.bugs();
            groups.retain(|group| !bugs.iter().any(|bug| has_id_of(group.entry, bug)));
        }
        groups
    }

    /// Describes the runs that have the id of the failing `bug`, but that an entry covers.
    pub(crate) fn known_runs_like(&self, bug: &Bug<'_>) -> Option<String> {
        let mut groups = self.covered_groups();
        groups.retain(|group| has_id_of(group.entry, bug));
        let runs = count(groups.iter().map(|group| group.count).sum(), "more run");
        let link = &groups.first()?.entry.link;
        Some(format!("{runs} with this id, within the limits of {link}"))
    }

    fn covered_groups(&self) -> Vec<KnownGroup<'_>> {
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
