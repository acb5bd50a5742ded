//! The account of what a run has tested.
//!
//! A claim is *not tested* until evidence makes it *held* or *violated*. Most claims follow from the
//! run's verdicts and faults. The engine adds those that the scenario requires, so that a claim about
//! which the run is silent still has an entry.

use crate::{
    RunStatus,
    result::{FindingClass, RunFinding, RunResult},
};
use serde::{Deserialize, Serialize};
use squall_history::{
    Agreement, Entry, InvariantState, Remedy, Subject,
    claims::{CUTS, FAULTS, INVARIANT, RACES, REFUSED, REGRESSIONS, SKIPPED, UNDECIDED, accepts},
    resent,
};
use squall_judge::FAULTS_UNNOTICED;
use std::collections::BTreeMap;

/// The claim that a test of `squall test` passes however late one of its threads is.
pub const LATENESS: &str = "late";

/// The reason for a fault of links or disks that has obstructed nothing.
pub const UNNOTICED: &str = "nothing used the links, disks or DNS responses that were affected. Check the target and the time";

/// The most names that the description of a gap lists.
const NAMES_MAX: usize = 5;

/// The end of a claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum ClaimResult {
    Held,
    Violated,
    NotTested,
}

/// One thing that a user has requested, or that a scenario exists to test.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Claim {
    pub(crate) result: ClaimResult,
    /// The reason why it was not tested, and the next step.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) reason: String,
    /// True if a sweep cannot pass unless some run tests it.
    #[serde(
        default,
        rename = "required",
        skip_serializing_if = "std::ops::Not::not"
    )]
    pub(crate) is_required: bool,
    /// If the run has reported an [omission](squall_history::Omission), what makes up for that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) remedy: Option<Remedy>,
}

/// The claims of a run, by name.
pub(crate) type Claims = BTreeMap<String, Claim>;

impl Claim {
    pub(super) fn untested(reason: impl Into<String>) -> Claim {
        Claim {
            result: ClaimResult::NotTested,
            reason: reason.into(),
            is_required: false,
            remedy: None,
        }
    }

    /// Returns whether it is an omission that no other run can make up for.
    pub(crate) fn is_lasting(&self) -> bool {
        self.remedy == Some(Remedy::None)
    }

    /// Returns whether it is an omission that is open only if it is typical of its scenario.
    fn is_excused(&self) -> bool {
        !matches!(self.remedy, None | Some(Remedy::Tested | Remedy::None))
    }

    /// Returns a claim for which a check has reached `verdict`.
    fn checked(verdict: RunStatus) -> Option<Claim> {
        let result = match verdict {
            RunStatus::Valid => ClaimResult::Held,
            RunStatus::Invalid => ClaimResult::Violated,
            _ => return None,
        };
        Some(Claim {
            result,
            ..Claim::untested("")
        })
    }
}

/// Returns the claims that the pair or the cut in `history` concerns.
pub(crate) fn of_requests(history: &[Entry]) -> Claims {
    let Some((_, Some(comparison))) = resent(history) else {
        return Claims::new();
    };
    let verdict = match comparison.agreement {
        Agreement::Same | Agreement::SameButError => RunStatus::Valid,
        Agreement::Race | Agreement::HalfDone => RunStatus::Invalid,
        Agreement::Untested | Agreement::Doubtful => RunStatus::Unknown,
    };
    let claim = Claim::checked(verdict).unwrap_or_else(|| Claim::untested(&comparison.summary));
    let names = comparison.endpoints.iter().map(String::as_str);
    let mut claims = Claims::new();
    let cuts = (comparison.endpoints.len() == 1).then_some(CUTS);
    for name in names.chain([RACES]).chain(cuts) {
        claims.insert(name.to_string(), claim.clone());
    }
    // No other run of the endpoint can rule out what this one has shown.
    if let (Agreement::Doubtful, Some(endpoint)) =
        (comparison.agreement, comparison.endpoints.first())
    {
        let doubt = Claim {
            is_required: true,
            ..claim
        };
        claims.insert(format!("{UNDECIDED}{endpoint}"), doubt);
    }
    claims
}

/// Returns the claims of a system file's invariants. A run that was stopped early has no `states`,
/// but may have `findings`.
pub(crate) fn of_invariants(
    mut states: BTreeMap<String, InvariantState>,
    findings: &[RunFinding],
) -> impl Iterator<Item = (String, Claim)> + use<> {
    for finding in findings {
        if let Some(Subject::Invariant(name)) = &finding.subject {
            states.insert(name.clone(), InvariantState::Violated);
        }
    }
    states.into_iter().filter_map(|(name, state)| {
        let claim = match state {
            InvariantState::Held => Claim::checked(RunStatus::Valid)?,
            InvariantState::Violated => Claim::checked(RunStatus::Invalid)?,
            InvariantState::Untested(reason) => Claim::untested(reason),
        };
        Some((format!("{INVARIANT}{name}"), claim))
    })
}

impl RunResult {
    /// Brings the claims that follow from the verdicts, the faults and the events up to date.
    pub(crate) fn settle_claims(&mut self) {
        let mut found = Vec::new();
        for (checker, verdict) in self.checkers.iter().filter(|_| !self.is_empty_run()) {
            found.extend(Claim::checked(*verdict).map(|claim| (checker.clone(), claim)));
        }
        found.extend(self.claim_on_faults().map(|it| (FAULTS.to_string(), it)));
        for (name, claim) in found {
            self.set_claim(&name, claim);
        }
        self.derive_omissions();
    }

    /// Replaces the claim `name`, which stays required. Only a violation replaces a lasting omission.
    pub(super) fn set_claim(&mut self, name: &str, mut claim: Claim) {
        if let Some(earlier) = self.claims.get(name) {
            let outranks = earlier.is_lasting()
                || (claim.is_lasting() && earlier.result == ClaimResult::Violated);
            if outranks && claim.result != ClaimResult::Violated {
                return;
            }
            claim.is_required = earlier.is_required;
        }
        self.claims.insert(name.to_string(), claim);
    }

    fn claim_on_faults(&self) -> Option<Claim> {
        if !self.has_faults() {
            let names = self.missed.join("`, `");
            let reason =
                format!("no fault had an effect. Check the target and the time of `{names}`");
            return (!self.missed.is_empty()).then(|| Claim::untested(reason));
        }
        if self.events.contains_key(FAULTS_UNNOTICED.name()) && self.verdict != RunStatus::Invalid {
            return Some(Claim::untested(UNNOTICED));
        }
        Claim::checked(self.verdict).or_else(|| Some(Claim::untested(self.main_reason())))
    }

    /// Makes a sweep inconclusive unless some run tests the claim `name`. `reason` applies if this run
    /// has no entry for it, and no better reason.
    pub fn require_claim(&mut self, name: &str, reason: &str) {
        let is_cause = |class, checker: &str| class != FindingClass::Undecided || checker == name;
        let mut findings = self
            .findings
            .iter()
            .filter(|_| self.verdict != RunStatus::Invalid);
        let own = findings.find(|it| is_cause(it.class, &it.checker));
        let claim = Claim::untested(own.map_or(reason, |it| it.reason()));
        self.claims
            .entry(name.to_string())
            .or_insert(claim)
            .is_required = true;
    }

    /// Records that the run has not tested the claim `name`, and does not require it.
    pub fn note_gap(&mut self, name: &str, reason: String) {
        // An omission stays one, but now only evidence for the claim makes up for it.
        let remedy = self
            .claims
            .get(name)
            .and_then(|claim| claim.remedy.as_ref());
        let claim = Claim {
            remedy: remedy.map(|_| Remedy::Tested),
            ..Claim::untested(reason)
        };
        self.set_claim(name, claim);
    }

    /// Records that the run has tested the claim `name`, unless it already has an entry for it.
    pub fn hold_claim(&mut self, name: &str) {
        let held = Claim {
            result: ClaimResult::Held,
            ..Claim::untested("")
        };
        self.claims.entry(name.to_string()).or_insert(held);
    }

    /// Returns whether the run has tested the claim `name`, and has not violated it.
    pub fn has_held(&self, name: &str) -> bool {
        let claim = self.claims.get(name);
        claim.is_some_and(|claim| claim.result == ClaimResult::Held)
    }

    /// Records the names of the gaps that the scenario accepts.
    pub fn accept_gaps(&mut self, names: Vec<String>) {
        self.accepted_gaps = names;
    }

    /// Returns whether the run has held or violated the claim `name`.
    pub fn has_tested(&self, name: &str) -> bool {
        let claim = self.claims.get(name);
        claim.is_some_and(|it| it.result != ClaimResult::NotTested)
    }

    /// Returns the names of the claims that the run requires of itself.
    pub fn required_claims(&self) -> impl Iterator<Item = &str> {
        let required = self
            .claims
            .iter()
            .filter(|(_, claim)| claim.is_required && !claim.is_excused());
        required.map(|(name, _)| name.as_str())
    }

    /// Describes the claim `name` if the run has not tested it, unless that is accepted.
    pub fn describe_gap(&self, name: &str) -> Option<String> {
        let is_accepted = || {
            self.accepted_gaps
                .iter()
                .any(|accepted| accepts(accepted, name))
        };
        let claim = self.claims.get(name)?;
        let reason = Some(&*claim.reason).filter(|reason| !reason.is_empty());
        let reason = reason.unwrap_or("this seed did not draw it");
        (!self.has_tested(name) && !is_accepted())
            .then(|| describe_gap(&[name.to_string()], "this run", reason))
    }
}

/// Describes claims that these `runs` have not tested for one `reason`, and how to accept that.
pub fn describe_gap(names: &[String], runs: &str, reason: &str) -> String {
    let listed = &names[..names.len().min(NAMES_MAX)];
    let quoted = listed.join("`, `");
    let gap = match (listed, names.len() - listed.len()) {
        ([name], _) if name.starts_with(UNDECIDED) => reason.to_string(),
        ([_], _) => format!("`{quoted}` was not tested in {runs}: {reason}"),
        (_, 0) => format!("`{quoted}` were not tested in {runs}: {reason}"),
        (_, more) => format!("`{quoted}` and {more} more were not tested in {runs}: {reason}"),
    };
    let mut values = Vec::from_iter(listed.iter().map(|name| yaml_item(name)));
    values.extend((listed.len() < names.len()).then(|| "...".to_string()));
    let values = values.join(", ");
    let is_of_program = |name: &String| {
        [REFUSED, SKIPPED, REGRESSIONS]
            .iter()
            .any(|start| name.starts_with(start))
    };
    let file = if names.iter().all(is_of_program) {
        "system file"
    } else {
        "scenario"
    };
    format!("{gap}. To accept that, add `allow_untested: [{values}]` to the {file}")
}

/// Returns `name` as an item of a YAML list.
fn yaml_item(name: &str) -> String {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_/=".contains(letter);
    if name.chars().all(is_plain) {
        name.to_string()
    } else {
        serde_json::Value::from(name).to_string()
    }
}
