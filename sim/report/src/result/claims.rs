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
    Agreement, Entry, InvariantState, Subject,
    claims::{CUTS, FAULTS, HEALTH_SKIPPED, INVARIANT, RACES, UNDECIDED, UNSEEN_RESTARTS_UNTESTED},
    resent,
};
use squall_judge::FAULTS_UNNOTICED;
use std::collections::BTreeMap;

/// The claim that a test of `squall test` passes however late one of its threads is.
pub const LATENESS: &str = "late";

/// A check that a run can omit.
pub(crate) struct Skip {
    /// The event that marks the omission, which is also the name of the claim.
    pub(crate) event: &'static str,
    pub(crate) check: &'static str,
    pub(crate) reason: &'static str,
}

const fn skip(event: &'static str, check: &'static str, reason: &'static str) -> Skip {
    Skip {
        event,
        check,
        reason,
    }
}

pub(crate) const SKIPS: [Skip; 9] = [
    skip(
        "faults-not-held",
        "progress between faults",
        "a script, pinned clients or an admin step",
    ),
    skip(
        "error-level-skipped",
        "the level of errors",
        "a member was down or damaged",
    ),
    skip(
        "disk-recovery-untested",
        "recovery from a disk error",
        "a read-only file system needed a restart; `disk: { journaled_names: false }` keeps it writable",
    ),
    skip(
        "loss-skipped-for-members",
        "the loss of a node",
        "members were changing, missing or behind",
    ),
    skip(
        "loss-skipped-for-writes",
        "the loss of a node",
        "no write or command could be repeated",
    ),
    skip(
        UNSEEN_RESTARTS_UNTESTED,
        "durability",
        "no test passed across an unseen restart; vary `after_responses`",
    ),
    skip(
        "volume-without-faults",
        "disk faults on a shared volume",
        "they reach at most one writer; mount it read-only where a node only reads",
    ),
    skip(
        HEALTH_SKIPPED,
        "health after the faults",
        "a check failed while a member was down or damaged",
    ),
    skip(
        "isolation-untested",
        "isolation",
        "no committed transaction had two steps; give `list-append` a client program and `max_steps: 4`",
    ),
];

/// The events that cast doubt on a custom service, each with the claim's reason.
pub(crate) const WARNINGS: [(&str, &str); 2] = [
    (
        "restart-without-disk-read",
        "a restarted node never read its disk. Statics and thread-locals survive a simulated \
         restart, so the durability of state stored in such variables was not tested.",
    ),
    (
        "no-peer-messages",
        "the nodes exchanged no messages. All nodes share statics and thread-locals, so the \
         replication of state stored in such variables was not tested.",
    ),
];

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
}

/// The claims of a run, by name.
pub(crate) type Claims = BTreeMap<String, Claim>;

impl Claim {
    fn untested(reason: impl Into<String>) -> Claim {
        Claim {
            result: ClaimResult::NotTested,
            reason: reason.into(),
            is_required: false,
        }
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
        let skips = SKIPS.iter().map(|skip| (skip.event, skip.reason));
        for (event, reason) in skips.chain(WARNINGS) {
            if self.events.contains_key(event) {
                found.push((event.to_string(), Claim::untested(reason)));
            }
        }
        for (name, mut claim) in found {
            claim.is_required = self.claims.get(&name).is_some_and(|it| it.is_required);
            self.claims.insert(name, claim);
        }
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
        self.claims
            .insert(name.to_string(), Claim::untested(reason));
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

    /// Returns the names of the claims that the run requires.
    pub fn required_claims(&self) -> impl Iterator<Item = &str> {
        let required = self.claims.iter().filter(|(_, claim)| claim.is_required);
        required.map(|(name, _)| name.as_str())
    }

    /// Describes the claim `name` if the run has not tested it, unless that is accepted.
    pub fn describe_gap(&self, name: &str) -> Option<String> {
        let is_accepted = || self.accepted_gaps.iter().any(|accepted| accepted == name);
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
    format!("{gap}. To accept that, add `allow_untested: [{values}]` to the scenario")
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
