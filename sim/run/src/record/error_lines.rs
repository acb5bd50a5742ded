//! Collects the kinds of lines that read like errors: the first of each, and those that did no harm.

use squall_history::{ErrorLine, NodeId, SimTime, line_template};
use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, MutexGuard},
};

/// The number of kinds that are stored from before the first fault, and again from after it.
const KINDS_MAX: usize = 32;

/// The number of harmless kinds that are stored.
const HEALTHY_MAX: usize = 1_024;

/// The [templates](line_template) of the errors that a node of one run has printed and remained healthy.
/// Clones share them.
#[derive(Clone, Default)]
pub struct HealthyLines(Arc<Mutex<BTreeSet<String>>>);

impl HealthyLines {
    fn lock(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.0.lock().expect("this mutex is never poisoned")
    }

    /// Adds a template, unless there are too many.
    pub fn insert(&self, template: String) {
        let mut all = self.lock();
        if all.len() < HEALTHY_MAX {
            all.insert(template);
        }
    }

    /// Returns whether `template` was added.
    pub fn contains(&self, template: &str) -> bool {
        self.lock().contains(template)
    }
}

#[derive(Default)]
pub(crate) struct ErrorLines {
    templates: BTreeSet<String>,
    lines: Vec<ErrorLine>,
}

impl ErrorLines {
    pub(crate) fn add(&mut self, at: SimTime, node: NodeId, text: String, follows_faults: bool) {
        let of_period = |it: &&ErrorLine| it.follows_faults == follows_faults;
        if self.lines.iter().filter(of_period).count() < KINDS_MAX
            && self.templates.insert(line_template(&text))
        {
            self.lines.push(ErrorLine {
                node,
                at,
                text,
                follows_faults,
            });
        }
    }

    pub(crate) fn take(&mut self) -> Vec<ErrorLine> {
        std::mem::take(&mut self.lines)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_noisy_start_leaves_room_for_the_errors_after_faults() {
        let mut all = ErrorLines::default();
        let mut add = |text: String, follows| all.add(SimTime(0), NodeId(1), text, follows);
        (1..100).for_each(|length| add(format!("error {}", "x".repeat(length)), false));
        for text in ["error x", "error in page 7", "error in page 8"] {
            add(text.to_string(), true);
        }
        let lines = all.take();
        let later = Vec::from_iter(lines[KINDS_MAX..].iter().map(|it| &it.text));
        assert_eq!(later, ["error in page 7"]);
    }
}
