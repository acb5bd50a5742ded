//! Chooses a candidate for each gap, depth first.
//!
//! When no candidate fits a gap, the search records the keys and classes that were responsible. It
//! then avoids every path that agrees on those, so it does not retry unrelated choices.

use super::{
    evidence::Evidence,
    gaps::{Gaps, unfilled},
    graph::{Graph, Layer},
    joint::Quota,
    keys::Key,
    stop::{Meter, Stop},
};
use squall_collections::DynSort;
use std::{cmp::Reverse, collections::BTreeMap};

/// A situation before a gap from which the remaining gaps cannot be filled.
#[derive(Default)]
struct DeadEnd {
    /// For each key that matters, whether each of its nodes belongs to the situation.
    nodes: BTreeMap<Key, Vec<bool>>,
    /// The least number of used members of each class that matters.
    used: BTreeMap<usize, usize>,
}

impl DeadEnd {
    /// Returns `used` as it was before a member of the class `own` filled the previous gap.
    fn used_before(&self, own: usize) -> impl Iterator<Item = (usize, usize)> {
        self.used
            .iter()
            .map(move |(&class, used)| (class, used - usize::from(class == own)))
    }

    fn intersect(&mut self, other: DeadEnd) {
        for (key, set) in other.nodes {
            let known = self.nodes.entry(key).or_insert_with(|| set.clone());
            known
                .iter_mut()
                .zip(set)
                .for_each(|(known, other)| *known &= other);
        }
        for (class, used) in other.used {
            let known = self.used.entry(class).or_default();
            *known = used.max(*known);
        }
    }
}

/// A reason why a candidate cannot fill a gap.
enum Obstacle<'a> {
    /// Its class has no unused call.
    Exhausted,
    /// The key would fail a test.
    Key(Key),
    Quota(&'a Quota),
    DeadEnd(&'a DeadEnd),
}

/// The number of a candidate's obstacles among which the simplest is chosen.
const OBSTACLES_MAX: usize = 4;

struct Search<'a> {
    gaps: &'a Gaps<'a>,
    graphs: &'a [Graph],
    /// For each gap, the keys with a layer for it.
    involved: Vec<Vec<Key>>,
    /// For each gap, the requirements that it decides.
    quotas: Vec<Vec<Quota>>,
    /// For each gap, the dead ends just after it.
    dead_ends: Vec<Vec<DeadEnd>>,
    /// For each gap, a class that leaves a call for every other gap.
    suggested: Vec<usize>,
    /// The candidate of each gap so far.
    choices: Vec<usize>,
    /// For each key, its node in each layer so far.
    paths: Vec<Vec<usize>>,
    /// For each class, the number of gaps that it has filled.
    used: Vec<usize>,
}

/// Returns the candidate for each gap.
pub(super) fn fill(
    evidence: &Evidence<'_>,
    gaps: &Gaps<'_>,
    graphs: &[Graph],
    meter: &mut Meter<'_>,
) -> Result<Vec<usize>, Stop> {
    let mut search = Search::new(gaps, graphs, gaps.assign(evidence, meter)?);
    for fact in &evidence.joints {
        meter.tick()?;
        if let Some(quota) = Quota::new(fact, evidence, graphs)? {
            search.quotas[quota.gap].push(quota);
        }
    }
    let mut furthest = 0;
    while let Some(gap) = gaps.all.get(search.gap()) {
        furthest = gap.revision.max(furthest);
        let mut candidates = gap.candidates.clone();
        candidates.sort_by_cached_key(|candidate| search.rank(*candidate));
        meter.tick()?;
        if let Some(candidate) = candidates
            .iter()
            .find(|it| search.obstacles(**it).next().is_none())
        {
            search.advance(*candidate);
            continue;
        }
        let dead_end = search.explain(&candidates);
        if search.gap() == 0 || (dead_end.nodes.is_empty() && dead_end.used.is_empty()) {
            return Err(unfilled(evidence, furthest));
        }
        search.retreat(dead_end);
    }
    Ok(search.choices)
}

impl<'a> Search<'a> {
    fn new(gaps: &'a Gaps<'a>, graphs: &'a [Graph], suggested: Vec<usize>) -> Self {
        let mut involved = vec![vec![]; gaps.all.len()];
        for (key, graph) in graphs.iter().enumerate() {
            graph[1..]
                .iter()
                .for_each(|layer| involved[layer.gap].push(key));
        }
        Search {
            gaps,
            graphs,
            involved,
            quotas: gaps.all.iter().map(|_| vec![]).collect(),
            dead_ends: gaps.all.iter().map(|_| vec![]).collect(),
            suggested,
            choices: vec![],
            paths: vec![vec![0]; graphs.len()],
            used: vec![0; gaps.classes.len()],
        }
    }

    /// Returns the gap to fill next.
    fn gap(&self) -> usize {
        self.choices.len()
    }

    fn node(&self, key: Key) -> usize {
        *self.paths[key]
            .last()
            .expect("a path starts in the first layer")
    }

    fn layer(&self, key: Key) -> Option<&'a Layer> {
        self.graphs[key]
            .get(self.paths[key].len())
            .filter(|layer| layer.gap == self.gap())
    }

    fn node_after(&self, key: Key, candidate: usize) -> Option<usize> {
        self.follow(key, self.node(key), candidate)
    }

    fn follow(&self, key: Key, node: usize, candidate: usize) -> Option<usize> {
        self.layer(key)
            .map_or(Some(node), |layer| layer.follow(node, candidate))
    }

    fn available(&self, candidate: usize) -> usize {
        self.gaps
            .class_of(candidate)
            .available(self.gaps.all[self.gap()].revision)
    }

    /// Ranks first the candidates that some key needs, and among those the recently invoked ones.
    fn rank(&self, index: usize) -> impl Ord + use<> {
        let candidate = &self.gaps.candidates[index];
        let added_cost = |&key: &Key| {
            let (layer, node) = (self.layer(key)?, self.node(key));
            let cost = |node: usize| i64::from(layer.nodes[node].cost);
            let with = cost(layer.follow(node, index)?);
            Some(layer.skip(node).map_or(-1, |without| with - cost(without)))
        };
        let added: i64 = candidate.steps.keys().filter_map(added_cost).sum();
        let latest = self.gaps.class_of(index).members[self.available(index) - 1];
        (
            added,
            self.suggested[self.gap()] != candidate.class,
            Reverse(latest),
        )
    }

    /// Returns each reason why `candidate` cannot fill the gap now.
    fn obstacles(&self, candidate: usize) -> impl Iterator<Item = Obstacle<'_>> {
        let (gap, own) = (self.gap(), self.gaps.candidates[candidate].class);
        let after = move |key| self.node_after(key, candidate);
        let stuck = self.involved[gap]
            .iter()
            .filter(move |key| after(**key).is_none());
        let unmet = self.quotas[gap]
            .iter()
            .filter(move |it| it.is_met(after) == Some(false));
        let known = self.dead_ends[gap].iter().rev().filter(move |next| {
            next.used_before(own)
                .all(|(class, used)| self.used[class] >= used)
                && next
                    .nodes
                    .iter()
                    .all(|(key, set)| after(*key).is_some_and(|node| set[node]))
        });
        (self
            .is_exhausted(candidate)
            .then_some(Obstacle::Exhausted)
            .into_iter())
        .chain(stuck.map(|key| Obstacle::Key(*key)))
        .chain(unmet.map(Obstacle::Quota))
        .chain(known.map(Obstacle::DeadEnd))
    }

    fn is_exhausted(&self, candidate: usize) -> bool {
        self.used[self.gaps.candidates[candidate].class] >= self.available(candidate)
    }

    /// Returns the situations before the gap in which `obstacle` rules out `candidate`.
    fn generalize(&self, candidate: usize, obstacle: Obstacle<'_>) -> DeadEnd {
        let (mut found, own) = (DeadEnd::default(), self.gaps.candidates[candidate].class);
        let mut add = |key: Key, is_bad: &dyn Fn(usize) -> bool| {
            let layer = &self.graphs[key][self.paths[key].len() - 1];
            let fails = |node| {
                !layer.is_alive(node) || self.follow(key, node, candidate).is_none_or(is_bad)
            };
            let set: Vec<bool> = (0..layer.nodes.len()).map(fails).collect();
            if set.contains(&false) {
                found.nodes.insert(key, set);
            }
        };
        match obstacle {
            Obstacle::Exhausted => _ = found.used.insert(own, self.available(candidate)),
            Obstacle::Key(key) => add(key, &|_| false),
            Obstacle::Quota(quota) => {
                for (key, results) in &quota.open {
                    let present = self.node_after(*key, candidate).map(|node| results[node]);
                    add(*key, &|node| Some(results[node]) == present);
                }
            }
            Obstacle::DeadEnd(next) => {
                next.nodes
                    .iter()
                    .for_each(|(key, set)| add(*key, &|node| set[node]));
                found
                    .used
                    .extend(next.used_before(own).filter(|(_, used)| *used > 0));
            }
        }
        found
    }

    /// Combines one obstacle for each candidate into a dead end that names few keys and classes.
    fn explain(&self, candidates: &[usize]) -> DeadEnd {
        let obstacles = |&it: &usize| {
            self.obstacles(it)
                .take(OBSTACLES_MAX)
                .map(|obstacle| self.generalize(it, obstacle))
                .collect()
        };
        let mut all: Vec<Vec<DeadEnd>> = candidates.iter().map(obstacles).collect();
        all.dyn_sort_by_key(Vec::len);
        let mut union = DeadEnd::default();
        for obstacles in all {
            let additions = |it: &DeadEnd| {
                let classes = it
                    .used
                    .iter()
                    .filter(|(class, used)| union.used.get(class) < Some(used));
                let keys = it.nodes.keys().filter(|key| !union.nodes.contains_key(key));
                (classes.count(), keys.count())
            };
            let least = obstacles.into_iter().min_by_key(additions);
            union.intersect(least.expect("every candidate has an obstacle"));
        }
        union
    }

    fn advance(&mut self, candidate: usize) {
        for &key in &self.involved[self.gap()] {
            let node = self.node_after(key, candidate);
            self.paths[key].push(node.expect("the candidate has no obstacle"));
        }
        self.used[self.gaps.candidates[candidate].class] += 1;
        self.choices.push(candidate);
    }

    fn retreat(&mut self, dead_end: DeadEnd) {
        let candidate = self.choices.pop().expect("a gap has been filled");
        self.used[self.gaps.candidates[candidate].class] -= 1;
        let gap = self.gap();
        for &key in &self.involved[gap] {
            self.paths[key].pop();
        }
        self.dead_ends[gap].push(dead_end);
    }
}
