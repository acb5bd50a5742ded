//! Collects what the search of `squall test` needs from a run besides its record.

use crate::run::Recording;
use serde::{Deserialize, Serialize};
use squall_history::Entry;
use squall_run::{PanicFate, missing_files, thread_panics, traps, unavailable_calls};
use squall_scenario::{Places, held_places};
use std::collections::BTreeSet;

/// The facts about one run of a test program.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct TestFacts {
    /// The profile of an undisturbed run.
    pub(crate) places: Places,
    /// The places at which a thread was held.
    pub(crate) held: BTreeSet<String>,
    /// The calls that failed because the simulation does not provide them.
    pub(crate) unavailable: BTreeSet<String>,
    /// The files that a failed test has not found, although this computer has them.
    pub(crate) hidden: Vec<String>,
    /// The places at which threads of a passing test died of a panic that it may have received.
    pub(crate) received_panics: BTreeSet<String>,
    /// The places of the panics that nothing can have received.
    pub(crate) lost_panics: BTreeSet<String>,
    /// The places at which processes of the test had a segmentation or an arithmetic fault.
    pub(crate) traps: BTreeSet<String>,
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
        TestFacts {
            places,
            held: held_places(history),
            unavailable: unavailable_calls(history),
            hidden: missing_files(history)
                .into_iter()
                .filter(|path| std::path::Path::new(path).is_file())
                .collect(),
            received_panics: thread_panics(history, PanicFate::Received),
            lost_panics: thread_panics(history, PanicFate::Lost),
            traps: traps(history),
            output: lines.into_iter().map(|line| line.text).collect(),
        }
    }
}
