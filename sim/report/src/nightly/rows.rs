//! Combines the findings of one bug, from all scenarios, into one row with one status.

use super::{FailureDetails, Finding, FindingStatus, NightlyHistory, NightlyRun, details_of};
use crate::{
    bugs::BugKey,
    cause::{FAILED_CHECK, NOT_CAUGHT},
};
use squall_collections::DynSort;
use std::{cmp::Reverse, collections::BTreeMap};

/// The history of one bug, or of the untested failures with one fingerprint.
#[derive(Clone, Debug)]
pub struct BugRow<'n> {
    /// The best example, with the status, the count, the first nightly run and the mark of the whole bug.
    pub finding: Finding<'n>,
    /// The bug, if its cause was tested.
    pub bug: Option<&'n BugKey>,
    /// The indexes of the bug's findings, starting with that of the example.
    pub members: Vec<usize>,
    /// The scenarios of those findings, starting with that of the example.
    pub scenarios: Vec<&'n str>,
}

impl BugRow<'_> {
    /// Returns the example's scenario, and the number of others.
    pub fn describe_scenarios(&self) -> String {
        match self.scenarios.len() - 1 {
            0 => self.scenarios[0].to_string(),
            more => format!("{} and {more} more", self.scenarios[0]),
        }
    }
}

/// The bug of a row or else its fingerprint, and the scenario to which it is limited.
type Subject<'n> = (Result<&'n BugKey, &'n str>, Option<&'n str>);

/// Returns the bugs that were merged when they last occurred, each with the one that it is a part of.
fn merged_bugs<'n>(
    history: &'n NightlyHistory,
    nights: &[NightlyRun],
) -> BTreeMap<&'n BugKey, &'n BugKey> {
    let mut merged = BTreeMap::<&BugKey, &BugKey>::new();
    for night in nights {
        let all = Vec::from_iter(night.found.iter().map(|it| history.details(night, it)));
        let occurs = |bug: &BugKey| all.iter().any(|it| it.bug.as_ref() == Some(bug));
        // A sweep does not merge known failures, so those stay together while both occur.
        merged.retain(|part, whole| {
            let mut own = all.iter().filter(|it| it.bug.as_ref() == Some(*part));
            own.all(|it| it.was_known && occurs(whole))
        });
        merged.extend(
            all.into_iter()
                .filter_map(|it| it.bug.as_ref().zip(it.merged_into.as_ref())),
        );
    }
    merged
}

/// Returns the subject of each of `findings`.
fn subjects<'n>(
    history: &'n NightlyHistory,
    nights: &[NightlyRun],
    findings: &[Finding<'n>],
) -> Vec<Subject<'n>> {
    let merged = merged_bugs(history, nights);
    let bug_of = |details: &'n FailureDetails| {
        let bug = [&details.bug, &details.merged_into, &details.follows]
            .into_iter()
            .flatten()
            .next()?;
        Some(merged.get(bug).copied().unwrap_or(bug))
    };
    let subject = |finding: &Finding<'n>| {
        let (details, last) = (details_of(history, finding), finding.last);
        // Untested runs count for a bug only if that changes neither its status nor its mark.
        let may_include = |other: &&Finding<'n>| {
            !details.is_distinct
                && other.last.fingerprint == last.fingerprint
                && other.known.is_some() == finding.known.is_some()
                && (other.status.is_seen() || !finding.status.is_seen())
        };
        let alike = findings.iter().filter(may_include);
        let alike = alike.filter_map(|it| Some((it.count, bug_of(details_of(history, it))?)));
        let bug = bug_of(details).or_else(|| Some(alike.max()?.1));
        // Each canary has its own bug, and each program of `squall test` a check with the same name.
        let is_local = last.fingerprint == NOT_CAUGHT || last.fingerprint.starts_with(FAILED_CHECK);
        (
            bug.ok_or(last.fingerprint.as_str()),
            is_local.then_some(last.scenario.as_str()),
        )
    };
    findings.iter().map(subject).collect()
}

/// Returns the status of a bug with these findings. `earlier` are all findings before the last nightly run.
fn status(
    history: &NightlyHistory,
    own: &[&Finding<'_>],
    earlier: &[Finding<'_>],
) -> FindingStatus {
    use FindingStatus::{New, Ongoing, Quiet, Regressed, Resolved};
    let has = |status| own.iter().any(|it| it.status == status);
    let was_open = |it: &&Finding<'_>| {
        let is_same =
            |other: &&Finding<'_>| other.last == it.last && other.nights.1.at == it.nights.1.at;
        it.status == Resolved
            && earlier
                .iter()
                .find(is_same)
                .is_some_and(|it| it.status != Resolved)
    };
    let has_jumped =
        |it: &&Finding<'_>| it.status == Regressed && details_of(history, it).jump.is_some();
    if !own.iter().any(|it| it.status.is_seen()) {
        if has(Quiet) { Quiet } else { Resolved }
    } else if own.iter().any(has_jumped) {
        Regressed
    } else if has(Ongoing) || has(Quiet) || own.iter().any(was_open) {
        Ongoing
    } else if has(Regressed) || has(Resolved) {
        Regressed
    } else {
        New
    }
}

/// Returns a row for each bug among `findings`, the open and new ones first. `findings` must be derived
/// from `nights`.
pub fn bug_rows<'n>(
    history: &'n NightlyHistory,
    nights: &[NightlyRun],
    findings: &[Finding<'n>],
) -> Vec<BugRow<'n>> {
    let earlier = history.findings(&nights[..nights.len().saturating_sub(1)], &[], 0);
    let mut by_subject = BTreeMap::<_, Vec<usize>>::new();
    for (index, subject) in subjects(history, nights, findings).into_iter().enumerate() {
        by_subject.entry(subject).or_default().push(index);
    }
    let row = |((bug, _), mut members): (Subject<'n>, Vec<usize>)| {
        members.dyn_sort_by_key(|index| {
            let (it, details) = (&findings[*index], details_of(history, &findings[*index]));
            (
                (
                    !it.status.is_seen(),
                    it.status == FindingStatus::Resolved,
                    it.known.is_some(),
                ),
                (
                    details.jump.is_none(),
                    details.bug.as_ref() != bug.ok(),
                    Reverse(it.nights.1.at),
                ),
                (
                    !details.is_example,
                    it.last.kept.is_none(),
                    details.reduced_run.is_none(),
                ),
                // Earlier releases did not store those, and a longer explanation had more tests.
                Reverse(details.explanation.len()),
            )
        });
        let own = Vec::from_iter(members.iter().map(|it| &findings[*it]));
        let mut finding = own[0].clone();
        // The runs of a consequence are those of its bug.
        let counted = own
            .iter()
            .enumerate()
            .filter(|it| it.0 == 0 || details_of(history, it.1).follows.is_none());
        finding.count = counted
            .map(|it| it.1)
            .fold(0, |sum, it| it.count.saturating_add(sum));
        finding.nights.0 = own
            .iter()
            .map(|it| it.nights.0)
            .min_by_key(|it| it.at)
            .unwrap_or(finding.nights.0);
        // A bug that is known in one scenario can still be new in another.
        let peers = own
            .iter()
            .filter(|it| finding.known.is_some() || it.known.is_none());
        finding.status = status(history, &Vec::from_iter(peers.copied()), &earlier);
        let mut scenarios = Vec::new();
        for name in own.iter().map(|it| it.last.scenario.as_str()) {
            if !scenarios.contains(&name) {
                scenarios.push(name);
            }
        }
        BugRow {
            finding,
            bug: bug.ok(),
            members,
            scenarios,
        }
    };
    let mut rows = Vec::from_iter(by_subject.into_iter().map(row));
    rows.dyn_sort_by_key(|row| {
        let it = &row.finding;
        (
            it.known.is_some(),
            it.status,
            Reverse(it.count),
            row.members[0],
        )
    });
    rows
}
