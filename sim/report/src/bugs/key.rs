//! Decides which failed runs have the same bug.

use super::{Extent, Place, Signature, rules::MISSED_WRITE};
use crate::result::{FindingClass, RunFinding, RunResult};
use sha2::{Digest, Sha256};
use squall_history::Expectation;
use squall_judge::{Finding, SymptomKind};

/// The identity of a bug. It depends on one run only, so that merged shards have the same bugs as
/// one sweep.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct BugKey {
    /// See [`RunFinding::manifestation`].
    pub manifestation: String,
    /// The place alone, or the needs and the files for a bug of release 75e0ba9b. It is `None` for the
    /// runs whose place has not been looked for.
    pub signature: Option<Signature>,
}

impl BugKey {
    /// Returns whether this is an identity of release 75e0ba9b.
    pub fn is_former(&self) -> bool {
        self.signature
            .as_ref()
            .is_some_and(|it| it.place.is_empty())
    }

    /// Returns whether experiments have found no place in the program, but only the faults that it needs.
    pub fn has_no_place(&self) -> bool {
        let mut places = self.signature.iter().flat_map(|signature| &signature.place);
        places.any(|part| part.is_by_faults() || *part == Place::Unknown)
    }

    /// Returns whether a bug that does more harm can have this identity too. A place that cures the
    /// failure rules that out.
    pub(crate) fn may_include_worse(&self) -> bool {
        let mut places = self.signature.iter().flat_map(|signature| &signature.place);
        self.manifestation == MISSED_WRITE
            && (self.has_no_place() || places.any(|part| *part == Place::LocalRead))
    }

    /// Returns whether this is the bug of a pair or a cut. It has only one fingerprint, so text for
    /// people shows the id alone.
    pub fn is_of_request(&self) -> bool {
        let mut places = self.signature.iter().flat_map(|it| &it.place);
        places.any(|it| matches!(it, Place::Request(_)))
    }

    /// Returns a name that is the same in every sweep, such as `lost-write-3fa9c1`.
    pub fn id(&self) -> String {
        let name = self.manifestation.split('/').take(2).last();
        // Lost files identified a bug in release 75e0ba9b too, so it keeps its id.
        let signature = self.signature.clone().map(|it| {
            if it.place.iter().all(|it| matches!(it, Place::Lost(_))) {
                Signature {
                    place: Default::default(),
                    ..it.with_losses()
                }
            } else if it.place.contains(&Place::General) {
                // So does the one that takes the place of `unknown` unless it needs more.
                Signature::at([Place::Unknown])
            } else {
                it
            }
        });
        let all = serde_json::json!([self.manifestation, signature]);
        let hash = hex::encode(&Sha256::digest(all.to_string())[..3]);
        format!("{}-{hash}", name.unwrap_or_default())
    }
}

/// Like [`RunFinding::family`], for a checker's finding.
pub fn family_of(finding: &Finding) -> Option<&'static str> {
    family(finding.symptom.as_ref()?.kind)
}

fn family(symptom: SymptomKind) -> Option<&'static str> {
    Some(match symptom {
        // The later operations decide which of these a history can prove.
        SymptomKind::LostWrite
        | SymptomKind::UndoneWrite
        | SymptomKind::StaleRead
        | SymptomKind::StaleOrLost => MISSED_WRITE,
        SymptomKind::FailedWrite => "failed-write",
        SymptomKind::AppliedTwice | SymptomKind::DeliveredTwice => "duplicate",
        SymptomKind::UnwrittenValue => "unwritten-value",
        SymptomKind::TwoHolders => "two-holders",
        _ => return None,
    })
}

/// Returns `manifestation` as earlier releases wrote it: without the state of a divergence, and without
/// the step of an assertion.
pub(super) fn without_state(manifestation: &str) -> &str {
    match manifestation.match_indices('/').nth(1) {
        Some((end, _)) if manifestation.starts_with("replicas-equal/") => &manifestation[..end],
        Some(_) | None => Expectation::without_subject(manifestation),
    }
}

impl RunFinding {
    /// Returns the family of the symptom, which several checkers can find.
    pub fn family(&self) -> Option<&'static str> {
        family(self.symptom.as_ref()?.kind)
    }

    /// Returns the way in which a bug shows itself: the family of its symptom, or else its fingerprint
    /// without line numbers and unrelated output.
    pub fn manifestation(&self) -> &str {
        self.family()
            .or(self.stable_name.as_deref())
            .unwrap_or(&self.fingerprint)
    }

    /// A wrong local read has missed a write, even if the history does not show which.
    fn manifestation_at(&self, signature: Option<&Signature>) -> &str {
        let is_local = signature.is_some_and(|it| it.place.contains(&Place::LocalRead));
        if is_local && Place::may_be_local(&self.checker, self.family()) {
            MISSED_WRITE
        } else {
            self.manifestation()
        }
    }

    fn former_manifestation(&self) -> &str {
        self.family().unwrap_or(without_state(&self.fingerprint))
    }

    /// Returns whether `bug` shows itself as this finding does.
    pub fn resembles(&self, bug: &BugKey) -> bool {
        self.resembles_now(bug) || self.only_resembled(bug)
    }

    /// Returns whether this finding resembles `bug` only under a former name.
    pub(crate) fn only_resembled(&self, bug: &BugKey) -> bool {
        let mut former = self.former_findings();
        former.any(|former| former.resembles_now(bug)) && !self.resembles_now(bug)
    }

    fn resembles_now(&self, bug: &BugKey) -> bool {
        if bug.is_former() {
            bug.manifestation == self.former_manifestation()
        } else {
            let own = self.manifestation_at(bug.signature.as_ref());
            bug.manifestation == own || bug.manifestation == without_state(own)
        }
    }

    /// Returns whether this finding resembles `bug`, and its run has the faults that `bug` needs.
    pub fn may_have(&self, bug: &BugKey) -> bool {
        let places = bug.signature.iter().flat_map(|it| &it.place);
        let has = |class: &str| self.fault_classes.iter().all(|it| it.contains(class));
        let is_alike = self.resembles(bug) || self.manifestation() == bug.manifestation;
        is_alike && places.filter_map(Place::class).all(has)
    }

    /// Returns whether the violated rule identifies the bug, without any experiment.
    pub fn is_rule(&self) -> bool {
        self.class == FindingClass::Violation && Place::is_rule(&self.checker, self.family())
    }

    /// Returns the identity of the bug behind this finding.
    pub fn bug(&self) -> BugKey {
        let found = self.cause.iter().flat_map(|it| it.signature.place.clone());
        let signature = if self.is_rule() {
            Signature::at([Place::Rule])
        } else {
            Signature::at(found)
        };
        match self.former_bug() {
            Some(former) if signature.place.is_empty() => former,
            _ => BugKey {
                manifestation: self.manifestation_at(Some(&signature)).to_string(),
                signature: Some(signature).filter(|it| !it.place.is_empty()),
            },
        }
    }

    /// Returns the identity that release 75e0ba9b gave the bug, if experiments have shown all its needs.
    pub fn former_bug(&self) -> Option<BugKey> {
        let cause = self.cause.as_ref().filter(|it| match it.extent {
            Extent::Complete => true,
            Extent::Partial => false,
            Extent::Repeat => it.signature.place.is_empty(),
        })?;
        Some(BugKey {
            manifestation: self.former_manifestation().to_string(),
            signature: Some(Signature {
                place: Default::default(),
                ..cause.signature.clone()
            }),
        })
    }

    /// Returns each identity under which a stored file may name the bug.
    pub(crate) fn identities(&self) -> std::vec::IntoIter<BugKey> {
        let current = Some(self.bug()).filter(|it| it.signature.is_some());
        let earlier = Vec::from_iter(current.iter().flat_map(BugKey::earlier_identities));
        let mut all = Vec::from_iter(current.into_iter().chain(earlier).chain(self.former_bug()));
        for former in self.former_findings() {
            all.extend(former.identities());
        }
        all.into_iter()
    }
}

impl RunResult {
    /// Returns the identity of the bug under which a failed run is filed.
    pub fn bug(&self) -> BugKey {
        let unnamed = || BugKey {
            manifestation: self.group().to_string(),
            signature: None,
        };
        self.findings.first().map_or_else(unnamed, RunFinding::bug)
    }
}
