//! Follows each bug through the nightly runs, and derives its status.
//!
//! A failure whose cause was not tested, like each one of an earlier release, is followed by its
//! fingerprint. The first bug that is found with that fingerprint continues its history. A bug of
//! release 75e0ba9b, which has no place, is continued in the same way.
//!
//! A night with untested failures does not resolve a bug with their fingerprint, nor the reverse. A
//! run that ends in a bug which needs lost files does not count towards resolving another. For a
//! bug that was hidden, no failed run does.

use super::{Finding, FindingStatus, KnownIssue, NightlyFailure, NightlyHistory, NightlyRun, key};
use crate::{
    bugs::{BugKey, Place, Signature},
    cause::{NOT_CAUGHT, covers},
    thresholds::RESOLVED_SIGNIFICANCE,
};
use squall_collections::{Collect, DynSort};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

/// One failure of one nightly run.
#[derive(Clone, Copy)]
pub(super) struct Occurrence<'n> {
    /// The index of the nightly run.
    pub(super) night: usize,
    pub(super) found: &'n NightlyFailure,
}

impl Occurrence<'_> {
    /// Returns the number of failed runs, without the reruns in which a bug was masked.
    pub(super) fn failed_seeds(&self) -> u64 {
        self.found.count.saturating_sub(self.found.masked)
    }

    pub(super) fn is_tested(&self) -> bool {
        self.found.bug.is_some()
    }

    /// Returns whether this bug has a place, and succeeds the bug of `earlier`, which has none or is its
    /// former name. `all` are the tested occurrences in their scenario.
    fn continues(&self, earlier: &Occurrence<'_>, all: &[Occurrence<'_>]) -> bool {
        let (Some(own), Some(former)) = (&self.found.bug, &earlier.found.bug) else {
            return false;
        };
        let sites = |bug: &BugKey| bug.signature.as_ref().map(Signature::lost_sites);
        let is_alike = own.manifestation == former.manifestation && sites(own) == sites(former);
        // Release 75e0ba9b gave other places a need of their own, which the former id has.
        let mut places = own.signature.iter().flat_map(|it| &it.place);
        let is_alike = is_alike
            && places.all(|it| !it.is_testable() || matches!(it, Place::Lost(_) | Place::Test(_)));
        let has_gained_place = former.is_former()
            && !own.is_former()
            && (is_alike || self.found.ids.contains(&former.id()));
        let was_renamed = own.manifestation != former.manifestation
            && self.found.merged_into.as_ref() != Some(former)
            && self.found.ids.contains(&former.id());
        (has_gained_place || was_renamed || own.earlier_identities().contains(former))
            // While a known failure has the former bug, sweeps still report it.
            && all.iter().all(|it| it.night < self.night || it.found.bug != earlier.found.bug)
    }
}

/// The history of one bug, or of the untested failures with one fingerprint, in one scenario.
pub(crate) struct Track<'n> {
    /// The latest fingerprint.
    fingerprint: &'n str,
    /// The occurrences, in order. There is at least one.
    own: Vec<Occurrence<'n>>,
    /// The nightly runs with a failure that may be this one, because only one of the two was tested.
    ambiguous: BTreeSet<usize>,
    /// The number of runs, by nightly run, that ended in a failure which may have hidden this one.
    hidden: BTreeMap<usize, u64>,
}

impl<'n> Track<'n> {
    /// Creates a track. `all` are the occurrences in its scenario.
    fn new(fingerprint: &'n str, own: Vec<Occurrence<'n>>, all: &[Occurrence<'n>]) -> Track<'n> {
        let is_tested = own.iter().any(Occurrence::is_tested);
        let alike = (all.iter())
            .filter(|it| it.is_tested() != is_tested && it.found.fingerprint == fingerprint);
        // The history does not show whether the runs of a bug with a cure were repeated.
        let was_hidden = own.iter().any(|it| it.found.masked > 0);
        let may_hide = |it: &&Occurrence<'n>| {
            let mut signatures = it.found.bug.iter().flat_map(|it| &it.signature);
            it.found.follows.is_none()
                && (was_hidden || signatures.any(|it| !it.lost_sites().is_empty()))
        };
        let mut hidden = BTreeMap::<usize, u64>::new();
        for it in all.iter().filter(may_hide) {
            let runs = hidden.entry(it.night).or_default();
            *runs = runs.saturating_add(it.failed_seeds());
        }
        Track {
            fingerprint,
            own,
            hidden,
            ambiguous: alike.map(|it| it.night).collect(),
        }
    }

    /// Returns the tracks of one scenario, given its occurrences in order. `latest` is the index of
    /// the last nightly run.
    fn of_scenario(all: &[Occurrence<'n>], latest: usize) -> Vec<Track<'n>> {
        let (tested, untested): (Vec<Occurrence<'n>>, Vec<_>) =
            all.iter().partition(|it| it.is_tested());
        let (mut bugs, mut tracks) = (BTreeMap::<_, Vec<_>>::new(), vec![]);
        for it in &tested {
            let heir = tested.iter().find(|other| other.continues(it, &tested));
            bugs.entry(&heir.unwrap_or(it).found.bug)
                .or_default()
                .push(*it);
        }
        for fingerprint in untested
            .iter()
            .map(|it| &it.found.fingerprint)
            .collect_set()
        {
            let exact = || (untested.iter()).filter(|it| it.found.fingerprint == *fingerprint);
            let is_refined = |it: &&Occurrence<'_>| covers(fingerprint, &it.found.fingerprint);
            let heir = (tested.iter().filter(is_refined))
                .min_by_key(|it| (it.night, Reverse(it.found.count)));
            if let Some(heir) = heir {
                let inherited = exact().filter(|it| it.night < heir.night);
                bugs.entry(&heir.found.bug).or_default().extend(inherited);
            }
            // A fingerprint is also superseded by a longer one, unless the latest nightly run has it.
            let has_longer =
                (all.iter().filter(is_refined)).any(|it| it.found.fingerprint != *fingerprint);
            if heir.is_some_and(|heir| exact().all(|it| it.night < heir.night))
                || (has_longer && exact().all(|it| it.night != latest))
            {
                continue;
            }
            let own = untested
                .iter()
                .filter(|it| covers(&it.found.fingerprint, fingerprint));
            let mut own = Vec::from_iter(own.copied());
            own.dyn_sort_by_key(|it| (it.night, Reverse(it.found.fingerprint.len())));
            own.dedup_by_key(|it| it.night);
            tracks.push(Track::new(fingerprint, own, all));
        }
        for mut own in bugs.into_values() {
            own.dyn_sort_by_key(|it| (it.night, !it.is_tested()));
            own.dedup_by_key(|it| it.night);
            let fingerprint = &own[own.len() - 1].found.fingerprint;
            tracks.push(Track::new(fingerprint, own, all));
        }
        tracks
    }

    /// Returns the failure in the nightly run with this index.
    pub(crate) fn failure_in(&self, night: usize) -> Option<&'n NightlyFailure> {
        let index = self.own.binary_search_by_key(&night, |it| it.night).ok()?;
        Some(self.own[index].found)
    }

    /// Derives the status from the occurrences alone.
    fn finding(
        &self,
        history: &NightlyHistory,
        nights: &'n [NightlyRun],
        marks: &'n [KnownIssue],
        now: u64,
    ) -> Option<Finding<'n>> {
        let mut so_far: Option<Finding<'n>> = None;
        // The scenario's runs since the finding first occurred, and since it last occurred.
        let (mut runs, mut since) = (0, 0);
        for (index, night) in nights.iter().enumerate() {
            // A nightly run that skipped the scenario is not evidence either way.
            let ran = night.scenarios.get(&self.own[0].found.scenario);
            let Some(ran) = ran.filter(|ran| ran.runs > 0) else {
                continue;
            };
            so_far = match (so_far, self.failure_in(index)) {
                (None, None) => None,
                (None, Some(last)) => {
                    runs += ran.runs;
                    let applies = |it: &&KnownIssue| {
                        covers(&it.fingerprint, self.fingerprint) && it.until >= now
                    };
                    Some(Finding {
                        status: FindingStatus::New,
                        last,
                        nights: (night, night),
                        count: last.count,
                        known: marks.iter().rfind(applies),
                    })
                }
                (Some(before), Some(last)) => {
                    (runs, since) = (runs + ran.runs, 0);
                    Some(Finding {
                        status: if before.status == FindingStatus::Resolved {
                            FindingStatus::Regressed
                        } else {
                            FindingStatus::Ongoing
                        },
                        last,
                        nights: (before.nights.0, night),
                        count: before.count + last.count,
                        known: before.known,
                    })
                }
                (Some(before), None) if self.ambiguous.contains(&index) => Some(Finding {
                    status: before.status.max(FindingStatus::Quiet),
                    ..before
                }),
                // The runs that an interrupted sweep lacks may be those that fail.
                (before, None) if history.missing(night).is_some() => before,
                (Some(before), None) => {
                    let hidden = self.hidden.get(&index).copied().unwrap_or(0);
                    let tested = ran.runs.saturating_sub(hidden);
                    (runs, since) = (runs + tested, since + tested);
                    // Estimate the failure rate from the runs between the first and the last
                    // occurrence.
                    let rate = before.count as f64 / (runs - since).max(1) as f64;
                    let probability = (1.0 - rate.min(1.0)).powf(since as f64);
                    let is_caught = self.fingerprint == NOT_CAUGHT && ran.caught == Some(true);
                    let status = if is_caught || probability < RESOLVED_SIGNIFICANCE {
                        FindingStatus::Resolved
                    } else {
                        before.status.max(FindingStatus::Quiet)
                    };
                    Some(Finding { status, ..before })
                }
            };
        }
        so_far
    }

    /// Corrects `finding` by what the history knows about known failures and other violations.
    fn refine(
        &self,
        finding: &mut Finding<'n>,
        history: &NightlyHistory,
        nights: &[NightlyRun],
        now: u64,
    ) {
        let issue = |it: &Occurrence<'n>| it.found.issue.as_ref().filter(|it| it.until >= now);
        let (last, earlier) = (
            &self.own[self.own.len() - 1],
            &self.own[..self.own.len() - 1],
        );
        finding.known = issue(last).or(finding.known);
        if finding.status.is_seen() && last.found.jump.is_some() {
            finding.known = None;
            if earlier.last().is_some_and(|it| it.found.jump.is_none()) {
                finding.status = FindingStatus::Regressed;
            }
        } else if finding.status.is_seen()
            && finding.known.is_none()
            && earlier.iter().all(|it| issue(it).is_some())
        {
            // A failure is new if all earlier ones with its fingerprint had a known cause.
            (finding.status, finding.count) = (FindingStatus::New, finding.last.count);
        }
        // A violation that still occurs together with another one is not resolved.
        let (scenario, fingerprint) = (&finding.last.scenario, &finding.last.fingerprint);
        let latest = nights
            .iter()
            .rfind(|it| it.scenarios.contains_key(scenario));
        let is_alike =
            |it: &NightlyFailure| it.scenario == *scenario && it.fingerprint == *fingerprint;
        let occurs = |night: &NightlyRun| {
            history
                .violations
                .contains(&key(night, scenario, fingerprint))
                && !night.found.iter().any(is_alike)
        };
        if finding.status == FindingStatus::Resolved && latest.is_some_and(occurs) {
            finding.status = FindingStatus::Quiet;
        }
    }
}

impl NightlyHistory {
    /// Returns the failures of `nights`, in order.
    pub(super) fn occurrences<'n>(&self, nights: &'n [NightlyRun]) -> Vec<Occurrence<'n>> {
        let of_night = |(index, night): (usize, &'n NightlyRun)| {
            night.found.iter().map(move |found| Occurrence {
                night: index,
                found,
            })
        };
        nights.iter().enumerate().flat_map(of_night).collect()
    }

    fn tracks<'n>(&self, nights: &'n [NightlyRun]) -> Vec<Track<'n>> {
        let mut all = self.occurrences(nights);
        all.dyn_sort_by_key(|it| &it.found.scenario);
        let scenarios = all.chunk_by(|a, b| a.found.scenario == b.found.scenario);
        let tracks = scenarios.flat_map(|all| Track::of_scenario(all, nights.len() - 1));
        tracks.collect()
    }

    /// Like [`NightlyHistory::findings`], with the track of each.
    pub(crate) fn tracked_findings<'n>(
        &self,
        nights: &'n [NightlyRun],
        marks: &'n [KnownIssue],
        now: u64,
    ) -> Vec<(Finding<'n>, Track<'n>)> {
        let with_finding = |track: Track<'n>| {
            let mut finding = track.finding(self, nights, marks, now)?;
            track.refine(&mut finding, self, nights, now);
            Some((finding, track))
        };
        let mut all = Vec::from_iter(self.tracks(nights).into_iter().filter_map(with_finding));
        all.dyn_sort_by_key(|(it, _)| (it.known.is_some(), it.status, Reverse(it.count)));
        all
    }

    /// Returns every finding with its current status, new and regressed ones first, and known ones
    /// last. A finding is also known if a list of known failures covered its latest runs at their usual
    /// rate. `nights` and `marks` are the result of [`NightlyHistory::sorted`]. `now` is in
    /// milliseconds since the Unix epoch.
    pub fn findings<'n>(
        &self,
        nights: &'n [NightlyRun],
        marks: &'n [KnownIssue],
        now: u64,
    ) -> Vec<Finding<'n>> {
        let all = self.tracked_findings(nights, marks, now).into_iter();
        all.map(|(finding, _)| finding).collect()
    }
}
