//! Computes the states that one key can pass through, as a graph with a layer for each gap that may
//! involve the key. It ignores the other keys, and lets a request take effect more than once.

use super::{
    evidence::{Evidence, Fact},
    gaps::{Gaps, Step, unfilled},
    keys::{Change, Field, Key, KeyState, Test},
    stop::{Meter, Stop},
};
use squall_collections::Lookup;

/// The maximum number of times that the graphs are built. Further rounds rarely remove anything.
const ROUNDS: usize = 8;

/// The cost of a node from which the key cannot pass its tests.
const DEAD: u32 = u32::MAX;

pub(super) struct Node {
    /// The key's state just after the gap.
    pub(super) state: KeyState,
    /// The least number of later gaps that must involve the key.
    pub(super) cost: u32,
}

#[derive(Default)]
pub(super) struct Layer {
    pub(super) gap: usize,
    pub(super) revision: i64,
    pub(super) nodes: Vec<Node>,
    /// The sorted candidates that involve the key, each with its index in `edges`.
    candidates: Vec<(usize, usize)>,
    /// For each distinct step, the node that follows each node of the previous layer. The first step
    /// does nothing.
    edges: Vec<Vec<Option<u32>>>,
}

impl Layer {
    fn step_of(&self, candidate: usize) -> usize {
        let found = self.candidates.binary_search_by_key(&candidate, |it| it.0);
        found.map_or(0, |index| self.candidates[index].1)
    }

    fn target(&self, from: usize, step: usize) -> Option<usize> {
        Some(self.edges[step][from]? as usize).filter(|node| self.is_alive(*node))
    }

    pub(super) fn is_alive(&self, node: usize) -> bool {
        self.nodes[node].cost != DEAD
    }

    /// Returns the live node that follows `from` if `candidate` fills the gap.
    pub(super) fn follow(&self, from: usize, candidate: usize) -> Option<usize> {
        self.target(from, self.step_of(candidate))
    }

    /// Returns the live node that follows `from` if the gap does not involve the key.
    pub(super) fn skip(&self, from: usize) -> Option<usize> {
        self.target(from, 0)
    }
}

/// The layers of one key. The first is the empty store, and belongs to no gap.
pub(super) type Graph = Vec<Layer>;

/// Removes the candidates that some key rules out, and returns the graph of each key.
pub(super) fn narrow(
    evidence: &Evidence<'_>,
    gaps: &mut Gaps<'_>,
    meter: &mut Meter<'_>,
) -> Result<Vec<Graph>, Stop> {
    let size = |gaps: &Gaps<'_>| {
        gaps.all
            .iter()
            .map(|gap| gap.candidates.len())
            .sum::<usize>()
    };
    let mut graphs = vec![];
    for _ in 0..ROUNDS {
        let before = size(gaps);
        gaps.reserve();
        graphs.clear();
        for (key, mut graph) in empty_graphs(evidence, gaps).into_iter().enumerate() {
            let tests = evidence.tests(key);
            let walk = Walk {
                evidence,
                key,
                tests: &tests,
                changes: 0,
                live: vec![(0, KeyState::default())],
            };
            walk.fill(&mut graph, gaps, meter)?;
            add_costs(&mut graph);
            graphs.push(graph);
        }
        for layer in graphs.iter().flat_map(|graph| &graph[1..]) {
            let leads_on = |edges: &Vec<Option<u32>>| {
                edges
                    .iter()
                    .flatten()
                    .any(|node| layer.is_alive(*node as usize))
            };
            let usable: Vec<bool> = layer.edges.iter().map(leads_on).collect();
            if usable.contains(&false) {
                gaps.all[layer.gap]
                    .candidates
                    .retain(|it| usable[layer.step_of(*it)]);
            }
        }
        if size(gaps) == before {
            break;
        }
    }
    Ok(graphs)
}

/// Returns graphs whose layers have only their candidates.
fn empty_graphs(evidence: &Evidence<'_>, gaps: &Gaps<'_>) -> Vec<Graph> {
    let start = |_| {
        let nodes = vec![Node {
            state: KeyState::default(),
            cost: DEAD,
        }];
        vec![Layer {
            nodes,
            ..Layer::default()
        }]
    };
    let mut graphs: Vec<Graph> = (0..evidence.keys.count()).map(start).collect();
    for (index, gap) in gaps.all.iter().enumerate() {
        for &candidate in &gap.candidates {
            for &key in gaps.candidates[candidate].steps.keys() {
                match graphs[key]
                    .last_mut()
                    .filter(|it| it.revision == gap.revision)
                {
                    Some(layer) => layer.candidates.push((candidate, 0)),
                    None => graphs[key].push(Layer {
                        gap: index,
                        revision: gap.revision,
                        candidates: vec![(candidate, 0)],
                        ..Layer::default()
                    }),
                }
            }
        }
    }
    graphs
}

/// Derives the cost of every node from those of the last layer.
fn add_costs(graph: &mut Graph) {
    for index in (1..graph.len()).rev() {
        let (earlier, later) = graph.split_at_mut(index);
        let layer = &later[0];
        for (from, node) in earlier[index - 1].nodes.iter_mut().enumerate() {
            let cost =
                |step| Some(layer.nodes[layer.target(from, step)?].cost + u32::from(step > 0));
            node.cost = (0..layer.edges.len())
                .filter_map(cost)
                .min()
                .unwrap_or(DEAD);
        }
    }
}

/// A pass over the changes, tests and gaps of one key, in revision order.
struct Walk<'a> {
    evidence: &'a Evidence<'a>,
    key: Key,
    /// The tests that remain.
    tests: &'a [Fact<Test>],
    /// The number of acknowledged changes that have been applied.
    changes: usize,
    /// The nodes of the latest layer that have passed all tests so far, with their present states.
    live: Vec<(usize, KeyState)>,
}

impl Walk<'_> {
    fn fill(
        mut self,
        graph: &mut Graph,
        gaps: &Gaps<'_>,
        meter: &mut Meter<'_>,
    ) -> Result<(), Stop> {
        meter.tick()?;
        let last = graph.len() - 1;
        for index in 1..=last {
            meter.tick()?;
            self.advance(graph[index].revision - 1)?;
            let width = graph[index - 1].nodes.len();
            self.branch(&mut graph[index], width, gaps);
            if self.live.is_empty() {
                return Err(unfilled(self.evidence, graph[index].revision));
            }
        }
        self.advance(i64::MAX)?;
        for (node, _) in self.live {
            graph[last].nodes[node].cost = 0;
        }
        Ok(())
    }

    /// Adds the nodes and edges of a layer that follows one with `width` nodes.
    fn branch(&mut self, layer: &mut Layer, width: usize, gaps: &Gaps<'_>) {
        let nothing = Step::default();
        let mut steps = vec![&nothing];
        for (candidate, index) in &mut layer.candidates {
            let step = &gaps.candidates[*candidate].steps[&self.key];
            *index = steps
                .iter()
                .position(|it| *it == step)
                .unwrap_or(steps.len());
            steps.extend((*index == steps.len()).then_some(step));
        }
        let must_involve = layer.candidates.len() == gaps.all[layer.gap].candidates.len();
        let apply = |state, change: &Change| {
            self.evidence
                .keys
                .apply(self.key, state, *change, layer.revision)
        };
        let mut known = Lookup::default();
        layer.edges = vec![vec![None; width]; steps.len()];
        for (step, edges) in steps
            .iter()
            .zip(&mut layer.edges)
            .skip(usize::from(must_involve))
        {
            for &(from, state) in &self.live {
                if step.tests.iter().all(|test| test.passes(state)) {
                    let state = step.changes.iter().fold(state, apply);
                    edges[from] = Some(*known.entry(state).or_insert_with(|| {
                        layer.nodes.push(Node { state, cost: DEAD });
                        layer.nodes.len() as u32 - 1
                    }));
                }
            }
        }
        layer.nodes.shrink_to_fit();
        self.live = layer
            .nodes
            .iter()
            .map(|node| node.state)
            .enumerate()
            .collect();
    }

    /// Applies the changes and tests up to and including `revision`.
    fn advance(&mut self, revision: i64) -> Result<(), Stop> {
        while let [test, rest @ ..] = self.tests
            && test.revision <= revision
        {
            self.apply_changes(test.revision);
            self.live.retain(|(_, state)| test.what.passes(*state));
            if self.live.is_empty() {
                return Err(self.violation(test));
            }
            self.tests = rest;
        }
        self.apply_changes(revision);
        Ok(())
    }

    fn apply_changes(&mut self, revision: i64) {
        let Evidence { changes, keys, .. } = self.evidence;
        for change in changes[self.key][self.changes..]
            .iter()
            .take_while(|it| it.revision <= revision)
        {
            self.changes += 1;
            for (_, state) in &mut self.live {
                *state = keys.apply(self.key, *state, change.what, change.revision);
            }
        }
    }

    fn violation(&self, test: &Fact<Test>) -> Stop {
        let Evidence {
            changes,
            keys,
            records,
            ..
        } = self.evidence;
        let clause = keys.describe(self.key, test.what);
        let claim = format!(
            "the response implies that {clause} at revision {}",
            test.revision
        );
        let unexplained = "no request with an unknown outcome explains the difference";
        let Some(last) = changes[self.key][..self.changes].last() else {
            let why =
                format!("{claim}, but no acknowledged write had changed it, and {unexplained}");
            return Stop::impossible(test.call, why);
        };
        let (id, revision) = (records[last.call].id, last.revision);
        let why = format!("{claim}, but call {id} changed it at revision {revision}");
        if matches!(test.what, Test(Field::Revision, read @ 1.., true) if read < revision) {
            return Stop::contradiction(test.call, last.call, why);
        }
        Stop::impossible(test.call, format!("{why}, and {unexplained}"))
    }
}
