//! Adds up the claims of a scenario's runs.

use crate::{
    RunStatus,
    result::{RunResult, claims::ClaimResult},
    seed::Seed,
};
use squall_history::{Remedy, claims::accepts};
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
    /// What makes up for it, if a run has omitted it. Of several remedies, this is the strictest.
    pub(crate) remedy: Option<Remedy>,
    /// The valid runs that have tested it.
    tested_if_valid: u64,
    /// The valid runs that would be that remedy, if they had not omitted the same.
    failed_remedies: u64,
}

impl ClaimRuns {
    pub(crate) fn tested(&self) -> u64 {
        self.held + self.violated
    }

    pub(crate) fn is_lasting(&self) -> bool {
        self.remedy == Some(Remedy::None)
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
    accepted: BTreeSet<String>,
    /// True if a system file defines the operations.
    pub(crate) has_system_file: bool,
    /// The number of valid runs. Another one may have ended before the checks that it would have omitted.
    pub(crate) valid: u64,
    /// The number of valid runs that had each event.
    events: BTreeMap<String, u64>,
}

/// Returns whether the run with this `result` is of the kind that `remedy` asks for.
fn is_candidate(remedy: &Remedy, result: &RunResult) -> bool {
    match remedy {
        Remedy::Tested | Remedy::None => false,
        Remedy::AnyRun => true,
        Remedy::RunThatTests(claim) => result.has_tested(claim),
        Remedy::RunWithEvent(event) => result.events.contains_key(event),
    }
}

impl Account {
    /// Returns whether the scenario accepts the gap `name`.
    pub(crate) fn accepts(&self, name: &str) -> bool {
        self.accepted.iter().any(|entry| accepts(entry, name))
    }

    /// Returns the number of runs that have tested a claim, or have made up for its omission.
    pub(crate) fn tested_runs(&self, runs: &ClaimRuns) -> u64 {
        let candidates = match &runs.remedy {
            None | Some(Remedy::Tested) => return runs.tested(),
            Some(Remedy::None) => return runs.violated,
            Some(Remedy::AnyRun) => self.valid,
            Some(Remedy::RunThatTests(name)) => self
                .claims
                .get(name)
                .map_or(0, |other| other.tested_if_valid),
            Some(Remedy::RunWithEvent(name)) => self.events.get(name).copied().unwrap_or(0),
        };
        candidates
            .saturating_sub(runs.failed_remedies)
            .max(runs.tested())
    }

    /// Returns whether some run has held or violated the claim `name`.
    pub(crate) fn has_tested(&self, name: &str) -> bool {
        self.claims.get(name).is_some_and(|runs| runs.tested() > 0)
    }

    pub(crate) fn add(&mut self, seed: &Seed, result: &RunResult) {
        self.accepted.extend(result.accepted_gaps.iter().cloned());
        self.has_system_file |= result.system.is_some() && !result.builtin;
        let is_valid = result.verdict == RunStatus::Valid;
        if is_valid {
            self.valid += 1;
            for event in result.events.keys() {
                *self.events.entry(event.clone()).or_default() += 1;
            }
        }
        for (name, claim) in &result.claims {
            let runs = self.claims.entry(name.clone()).or_default();
            runs.is_required |= claim.is_required;
            runs.tested_if_valid += u64::from(is_valid && claim.result != ClaimResult::NotTested);
            if let Some(remedy) = &claim.remedy {
                runs.failed_remedies += u64::from(is_valid && is_candidate(remedy, result));
                runs.remedy = runs.remedy.take().max(Some(remedy.clone()));
            }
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
