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
    /// The lowest seed that has not tested it, and the reason.
    pub(crate) example: Option<(Seed, String)>,
}

impl ClaimRuns {
    pub(crate) fn tested(&self) -> u64 {
        self.held + self.violated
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
                    if runs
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
