//! Combines the findings of one bug, from all scenarios, into one row with one status.
//!
//! Untested failures join the row of a bug that they may have, unless that would change its status
//! or its mark, and get no issue draft while that bug is open. A merged bug gets its own row again
//! once a night has it on its own.

use super::{Finding, FindingStatus, NightlyFailure, NightlyHistory, NightlyRun};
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
fn merged_bugs(nights: &[NightlyRun]) -> BTreeMap<&BugKey, &BugKey> {
    let mut merged = BTreeMap::<&BugKey, &BugKey>::new();
    for night in nights {
        let all = &night.found;
        let occurs = |bug: &BugKey| all.iter().any(|found| found.bug.as_ref() == Some(bug));
        // A sweep does not merge known failures, so those stay together while both occur.
        merged.retain(|part, whole| {
            let mut own = all.iter().filter(|found| found.bug.as_ref() == Some(*part));
            own.all(|found| found.was_known && occurs(whole))
        });
        merged.extend(
            all.iter()
                .filter_map(|found| found.bug.as_ref().zip(found.merged_into.as_ref())),
        );
    }
    merged
}

/// Returns the subject of each of `findings`.
fn subjects<'n>(nights: &'n [NightlyRun], findings: &[Finding<'n>]) -> Vec<Subject<'n>> {
    let merged = merged_bugs(nights);
    let bug_of = |found: &'n NightlyFailure| {
        let bug = [&found.bug, &found.merged_into, &found.follows]
            .into_iter()
            .flatten()
            .next()?;
        Some(merged.get(bug).copied().unwrap_or(bug))
    };
    let subject = |finding: &Finding<'n>| {
        let last = finding.last;
        // Untested runs count for a bug only if that changes neither its status nor its mark.
        let may_include = |other: &&Finding<'n>| {
            !last.is_distinct
                && other.last.fingerprint == last.fingerprint
                && other.known.is_some() == finding.known.is_some()
                && (other.status.is_seen() || !finding.status.is_seen())
        };
        let alike = findings.iter().filter(may_include);
        let alike = alike.filter_map(|other| Some((other.count, bug_of(other.last)?)));
        let bug = bug_of(last).or_else(|| Some(alike.max()?.1));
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
fn status(own: &[&Finding<'_>], earlier: &[Finding<'_>]) -> FindingStatus {
    use FindingStatus::{New, Ongoing, Quiet, Regressed, Resolved};
    let has = |status| own.iter().any(|finding| finding.status == status);
    let was_open = |finding: &&Finding<'_>| {
        let is_same = |other: &&Finding<'_>| {
            other.last == finding.last && other.nights.1.at == finding.nights.1.at
        };
        finding.status == Resolved
            && earlier
                .iter()
                .find(is_same)
                .is_some_and(|before| before.status != Resolved)
    };
    let has_jumped =
        |finding: &&Finding<'_>| finding.status == Regressed && finding.last.jump.is_some();
    if !own.iter().any(|finding| finding.status.is_seen()) {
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
    history: &NightlyHistory,
    nights: &'n [NightlyRun],
    findings: &[Finding<'n>],
) -> Vec<BugRow<'n>> {
    let earlier = history.findings(&nights[..nights.len().saturating_sub(1)], &[], 0);
    let mut by_subject = BTreeMap::<_, Vec<usize>>::new();
    for (index, subject) in subjects(nights, findings).into_iter().enumerate() {
        by_subject.entry(subject).or_default().push(index);
    }
    let row = |((bug, _), mut members): (Subject<'n>, Vec<usize>)| {
        members.dyn_sort_by_key(|index| {
            let finding = &findings[*index];
            (
                (
                    !finding.status.is_seen(),
                    finding.status == FindingStatus::Resolved,
                    finding.known.is_some(),
                ),
                (
                    finding.last.jump.is_none(),
                    finding.last.bug.as_ref() != bug.ok(),
                    Reverse(finding.nights.1.at),
                ),
                (
                    !finding.last.is_example,
                    finding.last.kept.is_none(),
                    finding.last.reduced_run.is_none(),
                ),
                // Earlier releases did not store those, and a longer explanation had more tests.
                Reverse(finding.last.explanation.len()),
            )
        });
        let own = Vec::from_iter(members.iter().map(|index| &findings[*index]));
        let mut finding = own[0].clone();
        // The runs of a consequence are those of its bug.
        let counted = own
            .iter()
            .enumerate()
            .filter(|(index, member)| *index == 0 || member.last.follows.is_none());
        finding.count = counted.fold(0, |sum, (_, member)| member.count.saturating_add(sum));
        finding.nights.0 = own
            .iter()
            .map(|member| member.nights.0)
            .min_by_key(|night| night.at)
            .unwrap_or(finding.nights.0);
        // A bug that is known in one scenario can still be new in another.
        let peers = own
            .iter()
            .filter(|member| finding.known.is_some() || member.known.is_none());
        finding.status = status(&Vec::from_iter(peers.copied()), &earlier);
        let mut scenarios = Vec::new();
        for name in own.iter().map(|member| member.last.scenario.as_str()) {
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
        let finding = &row.finding;
        (
            finding.known.is_some(),
            finding.status,
            Reverse(finding.count),
            row.members[0],
        )
    });
    rows
}
