//! Collects what the search of `squall test` needs from a run besides its record.

use crate::run::Recording;
use serde::{Deserialize, Serialize};
use squall_history::{Entry, IncidentKind, incidents};
use squall_run::{
    PanicFate, has_unchecked_leaks, missing_files, thread_panics, traps, unavailable_calls,
};
use squall_scenario::{Places, held_places};
use std::collections::BTreeSet;

/// The calls that runtimes try, but never need.
const PROBES: [&str; 3] = ["pkey_alloc(", "statx(", "openat(O_TMPFILE|O_EXCL)"];

/// The facts about one run of a test program.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct TestFacts {
    /// The profile of an undisturbed run.
    pub(crate) places: Places,
    /// The places at which a thread was held.
    pub(crate) held: BTreeSet<String>,
    /// The calls that failed because the simulation does not provide them.
    pub(crate) unavailable: BTreeSet<String>,
    /// The files that a failed or skipped test has not found, although this computer has them.
    pub(crate) hidden: Vec<String>,
    /// The places at which threads of a passing test died of a panic that it may have received.
    pub(crate) received_panics: BTreeSet<String>,
    /// The places of the panics that nothing can have received.
    pub(crate) lost_panics: BTreeSet<String>,
    /// The places at which processes of the test had a segmentation or an arithmetic fault.
    pub(crate) traps: BTreeSet<String>,
    /// True if the test has stopped halfway, or its output contradicts its exit code.
    pub(crate) is_unfinished: bool,
    /// True if the test has passed without the leak check with which it was built.
    pub(crate) has_unchecked_leaks: bool,
    /// True if the output was requested, and a thread waited for a timer at the time limit.
    pub(crate) was_waiting_for_timer: bool,
    /// The lines of standard output, if they were requested and are complete.
    pub(crate) output: Vec<String>,
}

impl TestFacts {
    pub(super) fn of(history: &[Entry], recording: Option<&Recording>) -> TestFacts {
        let mut lines = recording.map(Recording::output).unwrap_or_default();
        // This stream stands for omitted lines.
        let is_complete = lines.iter().all(|line| line.about != "squall");
        lines.retain(|line| is_complete && line.about == "stdout");
        let mut places = Places::default();
        places.add(history);
        let mut unavailable = unavailable_calls(history);
        unavailable.retain(|call| !PROBES.iter().any(|probe| call.starts_with(probe)));
        TestFacts {
            places,
            held: held_places(history),
            unavailable,
            hidden: missing_files(history)
                .into_iter()
                .filter(|path| std::path::Path::new(path).is_file())
                .collect(),
            received_panics: thread_panics(history, PanicFate::Received),
            lost_panics: thread_panics(history, PanicFate::Lost),
            traps: traps(history),
            is_unfinished: incidents(history)
                .any(|(.., incident)| incident.kind == IncidentKind::Unfinished),
            has_unchecked_leaks: has_unchecked_leaks(history),
            was_waiting_for_timer: recording.is_some_and(Recording::was_waiting_for_timer),
            output: lines.into_iter().map(|line| line.text).collect(),
        }
    }
}
