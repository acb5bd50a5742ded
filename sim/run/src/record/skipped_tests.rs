//! Finds the tests that every passing execution of their command skips. Another test may skip itself
//! only during an outage.

use std::collections::BTreeMap;

/// The most tests of one command that a run's summary names.
const NAMES_MAX: usize = 20;

/// The tests that have always been skipped so far, for each command that has passed.
#[derive(Default)]
pub(crate) struct SkippedTests(BTreeMap<String, Vec<String>>);

impl SkippedTests {
    /// Adds a passing execution of `command`.
    pub(crate) fn add(&mut self, command: &str, skipped: &[String]) {
        match self.0.get_mut(command) {
            Some(always) => always.retain(|test| skipped.contains(test)),
            None => _ = self.0.insert(command.to_string(), skipped.to_vec()),
        }
    }

    /// Returns the first of those tests, for each command that has any.
    pub(crate) fn take(&mut self) -> BTreeMap<String, Vec<String>> {
        let mut all = std::mem::take(&mut self.0);
        all.retain(|_, tests| !tests.is_empty());
        for tests in all.values_mut().filter(|tests| tests.len() > NAMES_MAX) {
            // Accepting the named tests must not accept the others.
            tests.truncate(NAMES_MAX);
            tests.push("further tests".to_string());
        }
        all
    }
}
