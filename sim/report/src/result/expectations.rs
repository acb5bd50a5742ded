//! Gives each assertion of a scenario its own finding and claim.

use super::{RunResult, claims::ClaimResult};
use crate::RunStatus;
use squall_history::Entry;
use squall_judge::{NEVER, broken_expectations, held_expectations};

impl RunResult {
    /// Adds the assertions that the checker `never` has found to be held or broken. Its verdict has
    /// only the first violation.
    pub(super) fn note_expectations(&mut self, history: &[Entry]) {
        let verdict = self.checkers.get(NEVER).copied();
        if !matches!(verdict, Some(RunStatus::Valid | RunStatus::Invalid)) {
            return;
        }
        for expectation in held_expectations(history) {
            self.hold_claim(&expectation.to_string());
        }
        if verdict == Some(RunStatus::Valid) {
            return;
        }
        for (expectation, finding) in broken_expectations(history) {
            self.add_later_finding(&finding);
            let name = expectation.to_string();
            self.hold_claim(&name);
            self.claims.entry(name).and_modify(|claim| {
                claim.result = ClaimResult::Violated;
                claim.reason.clear();
                claim.remedy = None;
            });
        }
    }
}
