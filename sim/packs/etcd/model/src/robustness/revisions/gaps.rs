//! Lists the revisions that no response claims, and the ways in which requests can create them.

use super::{
    evidence::Evidence,
    keys::{Change, Field, Key, Keys, Test},
    real_time::{reached, reported},
    stop::{Meter, Stop},
};
use crate::robustness::store::{Operation, Record, Request};
use squall_collections::{Collect, Lookup};
use squall_linear::NEVER;
use std::collections::{BTreeMap, VecDeque};

/// The tests and changes that a candidate applies to one key.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub(super) struct Step {
    pub(super) tests: Vec<Test>,
    pub(super) changes: Vec<Change>,
}

type Steps = BTreeMap<Key, Step>;

/// One way in which a request creates a revision, such as one branch of a transaction.
pub(super) struct Candidate<'r> {
    pub(super) class: usize,
    pub(super) steps: Steps,
    operations: &'r [Operation],
}

/// Calls with equal requests. They are used in order of invocation, which loses nothing: an earlier
/// one can fill any gap that a later one can.
pub(super) struct Class {
    /// Each call, after the revision that the store had reached when it began.
    pub(super) members: Vec<(i64, usize)>,
    /// The revision in the response to a revocation, which may or may not have created it.
    only: Option<i64>,
}

impl Class {
    /// Returns the number of members that began early enough to create `revision`.
    pub(super) fn available(&self, revision: i64) -> usize {
        if self.only.is_some_and(|only| only != revision) {
            return 0;
        }
        self.members.partition_point(|(floor, _)| *floor < revision)
    }
}

pub(super) struct Gap {
    pub(super) revision: i64,
    /// The indexes of the candidates that have not been ruled out.
    pub(super) candidates: Vec<usize>,
}

#[derive(Default)]
pub(super) struct Gaps<'r> {
    pub(super) all: Vec<Gap>,
    pub(super) candidates: Vec<Candidate<'r>>,
    pub(super) classes: Vec<Class>,
}

/// Returns a copy of `steps` for each of `tests`, with that test added.
fn with_any(steps: &Steps, tests: impl Iterator<Item = (Key, Test)>) -> Vec<Steps> {
    let with = |(key, test)| {
        let mut steps = steps.clone();
        steps.entry(key).or_default().tests.push(test);
        steps
    };
    tests.map(with).collect()
}

/// Returns the ways in which one branch of a transaction creates a revision.
fn branch_steps(keys: &Keys<'_>, request: &Request, failed: bool) -> Vec<Steps> {
    let changes = || {
        request
            .branch(failed)
            .iter()
            .filter_map(|it| keys.change(it))
    };
    let conditions = || request.conditions().iter().map(|it| keys.test(it, !failed));
    let mut steps = Steps::new();
    for (key, change) in changes() {
        if matches!(change, Change::Put { lease } if !keys.may_be_granted(lease, NEVER)) {
            return vec![];
        }
        steps.entry(key).or_default().changes.push(change);
        if let Change::Put { lease } = change
            && let Some(revoked) = keys.of_lease(lease)
        {
            steps
                .entry(revoked)
                .or_default()
                .tests
                .push(Test::exists(false));
        }
    }
    let ways = if failed {
        with_any(&steps, conditions())
    } else {
        conditions().for_each(|(key, test)| steps.entry(key).or_default().tests.push(test));
        vec![steps]
    };
    if changes().any(|(_, change)| change != Change::Delete) {
        return ways;
    }
    let existing = || changes().map(|(key, _)| (key, Test::exists(true)));
    ways.iter()
        .flat_map(|steps| with_any(steps, existing()))
        .collect()
}

/// Returns the ways in which revoking `lease` creates a revision.
fn revocation_steps(keys: &Keys<'_>, lease: i64) -> Vec<Steps> {
    let deletions = keys
        .attached_to(lease)
        .map(|key| (key, Change::DeleteIfAttached { lease }));
    let mut steps = Steps::new();
    for (key, change) in deletions.chain(keys.of_lease(lease).zip(Some(Change::Put { lease: 0 }))) {
        steps.entry(key).or_default().changes.push(change);
    }
    let is_attached = Test(Field::Lease, lease, true);
    with_any(
        &steps,
        keys.attached_to(lease).map(|key| (key, is_attached)),
    )
}

/// Reports that the gaps up to `revision` cannot all be filled.
pub(super) fn unfilled(evidence: &Evidence<'_>, revision: i64) -> Stop {
    let reveals = |(_, record): &(usize, &Record)| reached(record) >= Some(revision);
    let revealing = evidence.records.iter().enumerate().filter(reveals);
    let first = revealing.min_by_key(|(_, record)| record.returned);
    let why = format!(
        "no response claims revision {revision}, and no choice among the requests with an unknown \
         outcome creates it and agrees with the other responses"
    );
    Stop::impossible(first.expect("some call reached every gap").0, why)
}

impl<'r> Gaps<'r> {
    pub(super) fn find(
        evidence: &Evidence<'r>,
        floors: &[i64],
        meter: &mut Meter<'_>,
    ) -> Result<Self, Stop> {
        let mut gaps = Gaps::default();
        gaps.add_classes(evidence, floors);
        let writes: usize = gaps.classes.iter().map(|class| class.members.len()).sum();
        let last = evidence
            .records
            .iter()
            .filter_map(reached)
            .max()
            .unwrap_or(1);
        let unclaimed = (2..=last).filter(|revision| !evidence.writers.contains_key(revision));
        // One gap too many is enough for `assign` to fail.
        for revision in unclaimed.take(writes + 1) {
            meter.tick()?;
            gaps.all.push(gaps.gap(evidence, revision)?);
        }
        Ok(gaps)
    }

    fn add_classes(&mut self, evidence: &Evidence<'r>, floors: &[i64]) {
        let mut known = Lookup::default();
        for (call, record) in evidence.records.iter().enumerate() {
            let (request, only) = (&record.input, reported(record));
            if only.is_some() && !matches!(request, Request::LeaseRevoke(_)) {
                continue;
            }
            let class = *known.entry((request, only)).or_insert(self.classes.len());
            if class == self.classes.len() {
                self.classes.push(Class {
                    members: vec![],
                    only,
                });
                let mut add = |ways: Vec<Steps>, operations| {
                    let candidate = |steps| Candidate {
                        class,
                        steps,
                        operations,
                    };
                    self.candidates.extend(ways.into_iter().map(candidate));
                };
                for failed in [false, true] {
                    add(
                        branch_steps(&evidence.keys, request, failed),
                        request.branch(failed),
                    );
                }
                if let Request::LeaseRevoke(lease) = request {
                    add(revocation_steps(&evidence.keys, *lease), &[]);
                }
            }
            self.classes[class].members.push((floors[call], call));
        }
    }

    fn gap(&self, evidence: &Evidence<'_>, revision: i64) -> Result<Gap, Stop> {
        let is_in_time = |it: &usize| self.class_of(*it).available(revision) > 0;
        let mut candidates: Vec<usize> = (0..self.candidates.len()).filter(is_in_time).collect();
        for sighting in evidence.sightings.get(&revision).into_iter().flatten() {
            candidates.retain(|it| sighting.is_result_of(self.candidates[*it].operations));
            if candidates.is_empty() {
                let read = sighting.describe();
                let why = format!("no request can have put {read} at revision {revision}");
                return Err(Stop::impossible(sighting.call, why));
            }
        }
        candidates.shrink_to_fit();
        Ok(Gap {
            revision,
            candidates,
        })
    }

    pub(super) fn class_of(&self, candidate: usize) -> &Class {
        &self.classes[self.candidates[candidate].class]
    }

    /// Removes a class from the gaps at which all its members are needed by gaps that have no other.
    pub(super) fn reserve(&mut self) {
        let sole_class = |gap: &Gap| {
            let mut classes = gap.candidates.iter().map(|it| self.candidates[*it].class);
            classes
                .next()
                .filter(|first| classes.all(|class| class == *first))
        };
        // For each class, the members that are needed, and the last revision up to which all are.
        let mut reserved = vec![(0, 0); self.classes.len()];
        for gap in &self.all {
            if let Some(class) = sole_class(gap) {
                reserved[class].0 += 1;
                let spare = self.classes[class].members.get(reserved[class].0);
                let until = spare.map_or(i64::MAX, |(floor, _)| *floor);
                if until >= gap.revision {
                    reserved[class].1 = until;
                }
            }
        }
        for gap in self.all.iter_mut().filter(|gap| sole_class(gap).is_none()) {
            gap.candidates
                .retain(|it| reserved[self.candidates[*it].class].1 < gap.revision);
        }
    }

    /// Gives each gap its own call, whatever the states of the keys, and returns the calls' classes.
    /// This is a bipartite matching by augmenting paths.
    pub(super) fn assign(
        &self,
        evidence: &Evidence<'_>,
        meter: &mut Meter<'_>,
    ) -> Result<Vec<usize>, Stop> {
        let mut gap_of_call: Vec<Option<usize>> = vec![None; evidence.records.len()];
        let mut assigned: Vec<Option<(usize, usize)>> = vec![None; self.all.len()];
        for (start, Gap { revision, .. }) in self.all.iter().enumerate() {
            let (mut queue, mut wanted_by) = (VecDeque::from([start]), Lookup::default());
            let mut moving = None;
            while moving.is_none() {
                meter.tick()?;
                let gap = queue
                    .pop_front()
                    .ok_or_else(|| unfilled(evidence, *revision))?;
                moving = self
                    .calls(gap)
                    .filter(|(call, _)| gap_of_call[*call].is_none())
                    .max();
                for (call, _) in self.calls(gap) {
                    wanted_by.entry(call).or_insert_with(|| {
                        queue.extend(gap_of_call[call]);
                        gap
                    });
                }
            }
            while let Some((call, class)) = moving {
                let gap = *wanted_by.get(&call).expect("the path reached this call");
                gap_of_call[call] = Some(gap);
                moving = assigned[gap].replace((call, class));
            }
        }
        Ok(assigned
            .into_iter()
            .flatten()
            .map(|(_, class)| class)
            .collect())
    }

    /// Returns the calls that may fill a gap, with their classes.
    fn calls(&self, gap: usize) -> impl Iterator<Item = (usize, usize)> {
        let gap = &self.all[gap];
        gap.candidates.iter().flat_map(move |&candidate| {
            let class = self.class_of(candidate);
            let members = class.members[..class.available(gap.revision)].iter();
            members.map(move |(_, call)| (*call, self.candidates[candidate].class))
        })
    }

    /// Returns the revision that each call creates, given the candidate for each gap.
    pub(super) fn writers(&self, choices: &[usize]) -> BTreeMap<usize, i64> {
        let mut used = vec![0; self.classes.len()];
        let writer = |(gap, choice): (&Gap, &usize)| {
            let class = self.candidates[*choice].class;
            used[class] += 1;
            (self.classes[class].members[used[class] - 1].1, gap.revision)
        };
        self.all.iter().zip(choices).map(writer).collect_map()
    }
}
