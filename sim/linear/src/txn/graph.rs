//! A dependency graph with labelled edges, and the search for short cycles in it.
//!
//! Besides transactions, the graph has auxiliary nodes called *hubs*. When each of many
//! transactions precedes each of many others, their edges pass through a hub, which keeps the graph
//! small. A dependency that passes through a hub has the kind of the edge that enters the hub.

use super::parse::NONE;
use std::collections::VecDeque;

/// The kind of a dependency.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(super) enum Kind {
    Ww = 1,
    Wr = 2,
    Rw = 4,
    Process = 8,
    Realtime = 16,
    /// An edge that leaves a hub (an auxiliary node). It continues the dependency that entered the
    /// hub.
    Pass = 32,
}

/// A set of dependency kinds, as a bit mask of [`Kind`] values.
pub(super) type Mask = u8;

/// The two versions whose order causes a dependency edge. A field is `NONE` if no version applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct EdgeCause {
    pub(super) before: u32,
    pub(super) after: u32,
}

impl EdgeCause {
    pub(super) const NONE: EdgeCause = EdgeCause {
        before: NONE,
        after: NONE,
    };
}

/// Receives the edges of a graph. Hubs are numbered after the transactions.
pub(super) trait Sink {
    /// Creates a hub (an auxiliary node) for edges of the given kind, and returns its node number.
    fn hub(&mut self, kind: Kind) -> u32;

    /// Adds an edge, unless it leads from a transaction to itself.
    fn edge(&mut self, from: u32, to: u32, kind: Kind, why: EdgeCause);
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Edge {
    to: u32,
    kind: Kind,
    why: EdgeCause,
}

/// Collects the edges of a [`Graph`].
pub(super) struct Builder {
    transactions: u32,
    nodes: u32,
    edges: Vec<(u32, Edge)>,
}

impl Sink for Builder {
    fn hub(&mut self, _: Kind) -> u32 {
        self.nodes += 1;
        self.nodes - 1
    }

    fn edge(&mut self, from: u32, to: u32, kind: Kind, why: EdgeCause) {
        if from != to {
            self.edges.push((from, Edge { to, kind, why }));
        }
    }
}

impl Builder {
    pub(super) fn new(transactions: u32) -> Builder {
        Builder {
            transactions,
            nodes: transactions,
            edges: vec![],
        }
    }

    pub(super) fn finish(self) -> Graph {
        let mut starts = vec![0_u32; self.nodes as usize + 1];
        self.edges
            .iter()
            .for_each(|(from, _)| starts[*from as usize + 1] += 1);
        for at in 1..starts.len() {
            starts[at] += starts[at - 1];
        }
        let mut next = starts.clone();
        let mut edges = vec![
            Edge {
                to: 0,
                kind: Kind::Pass,
                why: EdgeCause::NONE
            };
            self.edges.len()
        ];
        for (from, edge) in self.edges {
            edges[next[from as usize] as usize] = edge;
            next[from as usize] += 1;
        }
        Graph {
            transactions: self.transactions,
            starts,
            edges,
        }
    }
}

/// A dependency graph, stored in compressed sparse row form.
pub(super) struct Graph {
    transactions: u32,
    starts: Vec<u32>,
    edges: Vec<Edge>,
}

/// The transactions of a cycle, each with its edge to the next.
pub(super) type Cycle = Vec<(u32, Kind, EdgeCause)>;

/// The shape of a cycle to search for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct CycleShape {
    /// The kind of the cycle's first edge.
    pub(super) first: Kind,
    /// The dependency kinds allowed for the cycle's edges after the first.
    pub(super) rest: Mask,
    /// Whether the cycle must not contain two consecutive `Rw` edges.
    pub(super) apart: bool,
}

impl Graph {
    fn edges_from(&self, node: u32) -> &[Edge] {
        &self.edges[self.starts[node as usize] as usize..self.starts[node as usize + 1] as usize]
    }

    fn len(&self) -> usize {
        self.starts.len() - 1
    }

    /// Returns the number of each node's strongly connected component, considering only the edges
    /// whose kind is in `mask`. Uses Tarjan's algorithm (1972), without recursion.
    fn components(&self, mask: Mask) -> Vec<u32> {
        const UNSEEN: u32 = u32::MAX;
        let n = self.len();
        let (mut index, mut low, mut component) =
            (vec![UNSEEN; n], vec![0_u32; n], vec![UNSEEN; n]);
        let (mut stack, mut path, mut next, mut found) = (Vec::new(), Vec::new(), 0, 0);
        for root in 0..n as u32 {
            if index[root as usize] != UNSEEN {
                continue;
            }
            path.push((root, self.starts[root as usize]));
            while let Some((node, at)) = path.last_mut() {
                let node = *node;
                if index[node as usize] == UNSEEN {
                    (index[node as usize], low[node as usize]) = (next, next);
                    next += 1;
                    stack.push(node);
                }
                if *at < self.starts[node as usize + 1] {
                    let edge = self.edges[*at as usize];
                    *at += 1;
                    if edge.kind as Mask & mask == 0 {
                        continue;
                    }
                    if index[edge.to as usize] == UNSEEN {
                        path.push((edge.to, self.starts[edge.to as usize]));
                    } else if component[edge.to as usize] == UNSEEN {
                        low[node as usize] = low[node as usize].min(index[edge.to as usize]);
                    }
                    continue;
                }
                path.pop();
                if let Some((above, _)) = path.last() {
                    low[*above as usize] = low[*above as usize].min(low[node as usize]);
                }
                if low[node as usize] == index[node as usize] {
                    while let Some(member) = stack.pop() {
                        component[member as usize] = found;
                        if member == node {
                            break;
                        }
                    }
                    found += 1;
                }
            }
        }
        component
    }

    /// Returns the edges of one kind that lie on a cycle. Those that point furthest back in the
    /// history come first, because they are the likely culprits.
    fn candidates(&self, kind: Kind, component: &[u32]) -> Vec<(u32, &Edge)> {
        let on_cycle =
            |from: u32, edge: &Edge| component[edge.to as usize] == component[from as usize];
        let mut candidates = vec![];
        for from in 0..self.transactions {
            candidates.extend(
                self.edges_from(from)
                    .iter()
                    .filter(|edge| edge.kind == kind && on_cycle(from, edge))
                    .map(|edge| (from, edge)),
            );
        }
        candidates.sort_by_key(|(from, edge)| {
            let to = if edge.to < self.transactions {
                edge.to
            } else {
                self.edges_from(edge.to)[0].to
            };
            i64::from(to) - i64::from(*from)
        });
        candidates
    }

    /// Returns the shortest cycle of the given shape that `accept` allows, among those found before
    /// the search has visited `budget` nodes.
    pub(super) fn cycle(
        &self,
        wanted: CycleShape,
        accept: impl Fn(&Cycle) -> bool,
        mut budget: u64,
    ) -> Option<Cycle> {
        let component = self.components(wanted.rest | wanted.first as Mask | Kind::Pass as Mask);
        let candidates = self.candidates(wanted.first, &component);
        if candidates.is_empty() {
            return None;
        }
        // A state is a node and whether an `Rw` edge led to it.
        let state = |node: u32, kind: Kind| {
            2 * node as usize + usize::from(wanted.apart && kind == Kind::Rw)
        };
        let mut seen = vec![0_u32; 2 * self.len()];
        let mut from: Vec<(u32, &Edge)> = vec![(0, candidates[0].1); 2 * self.len()];
        let mut queue = VecDeque::new();
        let mut best: Option<Cycle> = None;
        for (walk, (origin, first)) in (1..).zip(candidates) {
            queue.clear();
            let start = state(first.to, first.kind);
            seen[start] = walk;
            queue.push_back((start, usize::from(first.to < self.transactions)));
            let mut end = None;
            // `others` counts the transactions on the path, without the origin.
            'walk: while let Some((at, others)) = queue.pop_front() {
                if budget == 0 {
                    return best;
                }
                budget -= 1;
                if best.as_ref().is_some_and(|best| others + 1 >= best.len()) {
                    continue;
                }
                let by_rw = at % 2 == 1;
                for edge in self.edges_from((at / 2) as u32) {
                    let allowed = edge.kind as Mask & (wanted.rest | Kind::Pass as Mask) != 0
                        && !(by_rw && edge.kind == Kind::Rw);
                    if !allowed || component[edge.to as usize] != component[origin as usize] {
                        continue;
                    }
                    let to = if edge.kind == Kind::Pass {
                        2 * edge.to as usize + usize::from(by_rw)
                    } else {
                        state(edge.to, edge.kind)
                    };
                    // A hub does not order a transaction before itself, and the last edge is
                    // adjacent to the first.
                    if seen[to] == walk
                        || (edge.to == origin
                            && (others == 0 || (first.kind == Kind::Rw && to % 2 == 1)))
                    {
                        continue;
                    }
                    seen[to] = walk;
                    from[to] = (at as u32, edge);
                    if edge.to == origin {
                        end = Some(to);
                        break 'walk;
                    }
                    // Paths through hubs go first, because hubs do not lengthen a cycle.
                    if edge.to < self.transactions {
                        queue.push_back((to, others + 1))
                    } else {
                        queue.push_front((to, others))
                    }
                }
            }
            let Some(mut at) = end else { continue };
            let mut steps: Vec<(u32, Edge)> = vec![];
            while at != start {
                let (before, edge) = from[at];
                steps.push((before / 2, *edge));
                at = before as usize;
            }
            steps.push((origin, *first));
            steps.reverse();
            let cycle = self.joined(&steps);
            if accept(&cycle) && best.as_ref().is_none_or(|best| cycle.len() < best.len()) {
                if cycle.len() == 2 {
                    return Some(cycle);
                }
                best = Some(cycle);
            }
        }
        best
    }

    /// Converts a path to a cycle of transactions. Each hub (auxiliary node) is removed by merging
    /// its incoming and outgoing edges into one edge.
    fn joined(&self, steps: &[(u32, Edge)]) -> Cycle {
        let mut cycle: Cycle = vec![];
        for (node, edge) in steps {
            match cycle.last_mut() {
                Some((_, _, why)) if *node >= self.transactions => {
                    why.after = if edge.why.after == NONE {
                        why.after
                    } else {
                        edge.why.after
                    };
                }
                _ => cycle.push((*node, edge.kind, edge.why)),
            }
        }
        cycle
    }
}
