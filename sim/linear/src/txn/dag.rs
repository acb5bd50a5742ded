//! A directed acyclic graph that keeps a topological order while edges are added and removed.
//!
//! An insertion that contradicts the order moves the descendants of its target behind its source
//! and leaves all other nodes in their relative order (Marchetti-Spaccamela, Nanni and Rohnert
//! 1996).

use super::parse::NONE;
use std::{
    cmp::Reverse,
    collections::{BinaryHeap, VecDeque},
};

/// A node on a path, and the label of the edge that led to it. The label is `NONE` for an edge that
/// the graph was constructed with.
pub(super) type Hop = (u32, u32);

/// An edge that was added after construction, stored in a linked list of the edges that leave the
/// same node.
struct Added {
    to: u32,
    label: u32,
    next: u32,
}

pub(super) struct Dag {
    /// For each node, the index in `targets` of its first outgoing edge (compressed sparse row
    /// form). This covers only the edges that the graph was constructed with.
    starts: Vec<u32>,
    targets: Vec<u32>,
    first_added: Vec<u32>,
    added: Vec<Added>,
    pub(super) order: Vec<u32>,
    pub(super) position: Vec<u32>,
    /// For each node, the sequence number of the last search that reached it. `parents` holds the
    /// hop by which that search reached it.
    reached: Vec<u32>,
    parents: Vec<Hop>,
    search: u32,
    /// The two queues of the path search, which prefers paths with few edges added after
    /// construction. The first holds the nodes to visit now. The second holds the nodes that are
    /// reached through one more such edge.
    queues: [VecDeque<(u32, Hop)>; 2],
    moved: Vec<u32>,
    /// The number of elementary steps performed so far, which the solver compares with its budget.
    pub(super) work: u64,
}

impl Dag {
    /// Builds the graph. If `edges` contain a cycle, returns the nodes of that cycle as the error.
    ///
    /// The initial topological order places `eager` nodes as early as possible. Each other node is
    /// prioritized by the earliest of its own deadline and its descendants' deadlines.
    pub(super) fn new(
        edges: Vec<(u32, u32)>,
        mut deadlines: Vec<u32>,
        eager: &[bool],
    ) -> Result<Dag, Vec<u32>> {
        let nodes = deadlines.len();
        let (mut starts, mut targets, mut degrees) = (
            vec![0_u32; nodes + 1],
            vec![0; edges.len()],
            vec![0_u32; nodes],
        );
        edges
            .iter()
            .for_each(|(from, _)| starts[*from as usize] += 1);
        (1..=nodes).for_each(|node| starts[node] += starts[node - 1]);
        for (from, to) in edges.into_iter().rev() {
            starts[from as usize] -= 1;
            targets[starts[from as usize] as usize] = to;
            degrees[to as usize] += 1;
        }
        let successors = |node: u32| {
            &targets[starts[node as usize] as usize..starts[node as usize + 1] as usize]
        };
        let sort = |priority: &dyn Fn(u32) -> u32, degrees: &mut [u32]| {
            let entry = |node: u32| Reverse(u64::from(priority(node)) << 32 | u64::from(node));
            let mut ready: BinaryHeap<_> = (0..nodes as u32)
                .filter(|node| degrees[*node as usize] == 0)
                .map(entry)
                .collect();
            let mut order = Vec::with_capacity(nodes);
            while let Some(Reverse(next)) = ready.pop() {
                order.push(next as u32);
                for &to in successors(next as u32) {
                    degrees[to as usize] -= 1;
                    if degrees[to as usize] == 0 {
                        ready.push(entry(to));
                    }
                }
            }
            order
        };
        let mut remaining = degrees.clone();
        let order = sort(&|_| 0, &mut remaining);
        if order.len() < nodes {
            return Err(find_cycle(&remaining, &successors));
        }
        for node in order.into_iter().rev() {
            deadlines[node as usize] = successors(node)
                .iter()
                .fold(deadlines[node as usize], |min, to| {
                    min.min(deadlines[*to as usize])
                });
        }
        let order = sort(
            &|node| {
                if eager[node as usize] {
                    0
                } else {
                    deadlines[node as usize]
                }
            },
            &mut degrees,
        );
        let mut position = deadlines;
        (0..)
            .zip(&order)
            .for_each(|(at, node)| position[*node as usize] = at);
        // Both counters are zero for every node by now.
        let (reached, mut first_added) = (degrees, remaining);
        first_added.fill(NONE);
        let (parents, queues) = (vec![(0, 0); nodes], Default::default());
        Ok(Dag {
            starts,
            targets,
            first_added,
            added: vec![],
            order,
            position,
            reached,
            parents,
            search: 0,
            queues,
            moved: vec![],
            work: 0,
        })
    }

    /// Adds an edge. If that would close a cycle, returns the path from `to` to `from` that has the
    /// fewest added edges, last hop first.
    pub(super) fn insert(&mut self, from: u32, to: u32, label: u32) -> Result<(), Vec<Hop>> {
        let (low, high) = (self.position[to as usize], self.position[from as usize]);
        if low <= high {
            self.mark_descendants(to, from)?;
            self.move_marked(low, high);
        }
        let next = std::mem::replace(
            &mut self.first_added[from as usize],
            self.added.len() as u32,
        );
        self.added.push(Added { to, label, next });
        Ok(())
    }

    /// Removes the edges with this label that leave `from`. The topological order stays valid.
    pub(super) fn remove(&mut self, from: u32, label: u32) {
        let (mut previous, mut at) = (NONE, self.first_added[from as usize]);
        while at != NONE {
            self.work += 1;
            let next = self.added[at as usize].next;
            if self.added[at as usize].label != label {
                previous = at;
            } else if previous == NONE {
                self.first_added[from as usize] = next;
            } else {
                self.added[previous as usize].next = next;
            }
            at = next;
        }
    }

    /// Marks the descendants of `root` that precede `goal` in the topological order. If `goal` is
    /// itself a descendant, returns the path from `root` to `goal` as the error, last node first.
    fn mark_descendants(&mut self, root: u32, goal: u32) -> Result<(), Vec<Hop>> {
        self.search += 1;
        let limit = self.position[goal as usize];
        let [near, far] = &mut self.queues;
        near.clear();
        far.clear();
        near.push_back((root, (NONE, NONE)));
        loop {
            if near.is_empty() {
                std::mem::swap(near, far);
            }
            let Some((node, parent)) = near.pop_front() else {
                return Ok(());
            };
            if std::mem::replace(&mut self.reached[node as usize], self.search) == self.search {
                continue;
            }
            self.parents[node as usize] = parent;
            if node == goal {
                break;
            }
            let is_open = |to: u32| {
                self.position[to as usize] <= limit && self.reached[to as usize] != self.search
            };
            let fixed = &self.targets
                [self.starts[node as usize] as usize..self.starts[node as usize + 1] as usize];
            self.work += 1 + fixed.len() as u64;
            near.extend(
                fixed
                    .iter()
                    .filter(|to| is_open(**to))
                    .map(|to| (*to, (node, NONE))),
            );
            let mut at = self.first_added[node as usize];
            while let Some(edge) = self.added.get(at as usize) {
                self.work += 1;
                if is_open(edge.to) {
                    far.push_back((edge.to, (node, edge.label)));
                }
                at = edge.next;
            }
        }
        let (mut path, mut node) = (vec![], goal);
        while node != NONE {
            let (parent, label) = self.parents[node as usize];
            path.push((node, label));
            node = parent;
        }
        Err(path)
    }

    /// Moves the marked nodes among the positions `low..=high` to the end of that range.
    fn move_marked(&mut self, low: u32, high: u32) {
        self.work += u64::from(high - low) / 2;
        self.moved.clear();
        let mut free = low;
        for at in low..=high {
            let node = self.order[at as usize];
            if self.reached[node as usize] == self.search {
                self.moved.push(node);
            } else {
                (self.order[free as usize], self.position[node as usize]) = (node, free);
                free += 1;
            }
        }
        for (at, &node) in (free..).zip(&self.moved) {
            (self.order[at as usize], self.position[node as usize]) = (node, at);
        }
    }
}

/// Finds a cycle among the nodes that a topological sort left with a nonzero in-degree.
fn find_cycle<'g>(degrees: &[u32], successors: &dyn Fn(u32) -> &'g [u32]) -> Vec<u32> {
    let mut predecessors = vec![NONE; degrees.len()];
    let mut node = NONE;
    for from in (0..degrees.len() as u32)
        .rev()
        .filter(|node| degrees[*node as usize] > 0)
    {
        successors(from)
            .iter()
            .for_each(|to| predecessors[*to as usize] = from);
        node = from;
    }
    // Every such node has a predecessor among them, so a walk backwards must repeat a node.
    let mut walk = vec![];
    while predecessors[node as usize] != NONE {
        walk.push(node);
        node = std::mem::replace(&mut predecessors[node as usize], NONE);
    }
    walk.into_iter()
        .skip_while(|other| *other != node)
        .collect()
}
