//! The named checks that one attempt of a regression has made.

use crate::cause::of_assertion;
use serde::{Deserialize, Serialize};
use squall_history::{
    Entry, ValueSource, assertion_summary,
    assertions::{Facts, Property},
    executions, log_summary,
};
use std::collections::{BTreeMap, BTreeSet};

/// The invariants, assertions and tests that a run has examined. Each is named as in a fingerprint.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Examined {
    /// For each invariant, the origins of the two values that violated it, or else of those that could have.
    pub invariants: BTreeMap<String, Vec<ValueSource>>,
    /// The assertions that were evaluated, or that were declared and need not be reached.
    pub assertions: BTreeSet<String>,
    /// The assertions that failed, each with whether a correct program reaches it too.
    pub failed_assertions: BTreeMap<String, bool>,
    /// The tests that passed, by command. Some runners name none.
    pub passed_tests: BTreeMap<String, BTreeSet<String>>,
    /// The tests that failed, by command.
    pub failed_tests: BTreeMap<String, BTreeSet<String>>,
}

impl Examined {
    /// Returns what the run with this history has examined.
    pub fn of(history: &[Entry]) -> Examined {
        let logs = log_summary(history).unwrap_or_default();
        let mut examined = Examined {
            invariants: logs.sources,
            passed_tests: logs.passed_tests,
            ..Examined::default()
        };
        let properties = assertion_summary(history).unwrap_or_default().properties;
        for (message, Property(facts, _)) in properties {
            let name = of_assertion(&message);
            if facts.has(Facts::FAILED) {
                let is_reachable = !facts.has(Facts::FAILED_OPTIONAL);
                examined
                    .failed_assertions
                    .insert(name.clone(), is_reachable);
            }
            let is_required = facts.has(Facts::REQUIRED);
            if facts.has(Facts::EVALUATED) || (facts.has(Facts::ASSERTION) && !is_required) {
                examined.assertions.insert(name);
            }
        }
        for execution in executions(history) {
            for test in execution.failed.into_iter().filter_map(|test| test.name) {
                let tests = examined.failed_tests.entry(execution.command.name.clone());
                tests.or_default().insert(test);
            }
        }
        examined
    }

    /// Removes the assertions and the tests that passed, of which there may be thousands.
    pub fn forget_passes(&mut self) {
        self.assertions.clear();
        self.passed_tests.clear();
    }

    pub(crate) fn is_empty(&self) -> bool {
        *self == Examined::default()
    }
}
