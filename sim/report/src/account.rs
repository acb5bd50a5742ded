//! Adds up the claims of a scenario's runs.

use crate::{
    result::{RunResult, claims::ClaimResult},
    seed::Seed,
};
use std::collections::{BTreeMap, BTreeSet};

/// The runs in which a claim had each result.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClaimRuns {
    pub(crate) held: u64,
    pub(crate) violated: u64,
    pub(crate) untested: u64,
    pub(crate) is_required: bool,
    /// The lowest seed that has a reason for not testing it, and that reason.
    pub(crate) example: Option<(Seed, String)>,
}

impl ClaimRuns {
    pub(crate) fn tested(&self) -> u64 {
        self.held + self.violated
    }

    pub(crate) fn result(&self) -> ClaimResult {
        match (self.violated, self.held) {
            (1.., _) => ClaimResult::Violated,
            (0, 1..) => ClaimResult::Held,
            (0, 0) => ClaimResult::NotTested,
        }
    }
}

/// The claims of one scenario. They do not depend on the order of its runs.
#[derive(Clone, Debug, Default)]
pub(crate) struct Account {
    pub(crate) claims: BTreeMap<String, ClaimRuns>,
    /// The names of the gaps that the scenario accepts.
    pub(crate) accepted: BTreeSet<String>,
}

impl Account {
    /// Returns whether some run has held or violated the claim `name`.
    pub(crate) fn has_tested(&self, name: &str) -> bool {
        self.claims.get(name).is_some_and(|runs| runs.tested() > 0)
    }

    pub(crate) fn add(&mut self, seed: &Seed, result: &RunResult) {
        self.accepted.extend(result.accepted_gaps.iter().cloned());
        for (name, claim) in &result.claims {
            let runs = self.claims.entry(name.clone()).or_default();
            runs.is_required |= claim.is_required;
            match claim.result {
                ClaimResult::Held => runs.held += 1,
                ClaimResult::Violated => runs.violated += 1,
                ClaimResult::NotTested => {
                    runs.untested += 1;
                    if !claim.reason.is_empty()
                        && runs
                            .example
                            .as_ref()
                            .is_none_or(|(lowest, _)| seed < lowest)
                    {
                        runs.example = Some((seed.clone(), claim.reason.clone()));
                    }
                }
            }
        }
    }
}
