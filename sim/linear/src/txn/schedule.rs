//! Finds an execution of the committed transactions that respects their dependencies.
//!
//! Under snapshot isolation a transaction is two nodes, its start and its commit. An rw edge leads
//! from a start to a commit, and every other edge from a commit to a start. That graph is acyclic
//! exactly if every dependency cycle has two adjacent rw edges (Cerone and Gotsman 2016). At the
//! other levels a transaction is one node.

use super::{
    dag::Dag,
    dependencies,
    graph::{EdgeCause, Kind, Sink},
    level::{Precedence, Rules, Strength},
    parse::{NONE, Txns, Workload},
    solver::{Budget, Chain, Failure, solve},
    versions::Versions,
};
use crate::decision::Watchdog;

/// An event in an execution: the start or the commit of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Event {
    /// The transaction takes its snapshot and performs all its reads.
    Start(u32),
    /// The transaction commits, and its writes become visible.
    Commit(u32),
}

/// An ordering of transactions that the isolation level does not require, but that most databases
/// provide. Assuming this ordering greatly reduces the number of version orders to search.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Assumption {
    /// Writers commit in real-time order, although snapshots may be stale.
    CommitOrder,
    ProcessOrder,
}

/// A sink that converts dependencies between transactions to edges between their start and commit
/// nodes.
struct Edges {
    txns: u32,
    /// The number of nodes per transaction.
    stride: u32,
    hubs: Vec<Kind>,
    edges: Vec<(u32, u32)>,
}

impl Edges {
    /// Returns the graph node for `id`. For a transaction, this is its commit node if `commit` is
    /// true and its start node otherwise. A hub (an auxiliary node) has only one node.
    fn node(&self, id: u32, commit: bool) -> u32 {
        if id >= self.txns {
            id + self.txns * (self.stride - 1)
        } else {
            id * self.stride + u32::from(commit) * (self.stride - 1)
        }
    }
}

impl Sink for Edges {
    fn hub(&mut self, kind: Kind) -> u32 {
        self.hubs.push(kind);
        self.txns + self.hubs.len() as u32 - 1
    }

    fn edge(&mut self, from: u32, to: u32, kind: Kind, _: EdgeCause) {
        let kind = if kind == Kind::Pass {
            self.hubs[(from - self.txns) as usize]
        } else {
            kind
        };
        if from != to {
            // No snapshot level requires real-time order, so there it only stands for the assumed
            // order of commits.
            self.edges.push((
                self.node(from, kind != Kind::Rw),
                self.node(to, matches!(kind, Kind::Rw | Kind::Realtime)),
            ));
        }
    }
}

/// Returns the solver's default budget: a fixed amount for hard histories, plus an amount
/// proportional to the number of transaction steps.
pub(super) fn budget(txns: &Txns<'_>) -> Budget {
    Budget {
        work: 200_000_000 + 1_000 * txns.steps.len() as u64,
        choices: 1_000_000 + 4 * txns.steps.len(),
    }
}

/// Searches for an execution that satisfies the dependencies, and returns its events. A
/// [`Failure::Cycle`] from this function lists transactions, not graph nodes.
pub(super) fn find(
    txns: &Txns<'_>,
    versions: &Versions,
    rules: Rules,
    budget: Budget,
    watchdog: Watchdog<'_>,
) -> Result<Vec<Event>, Failure> {
    // Lists and the weaker levels leave little to search for, and real-time order needs no help.
    let is_hard = txns.workload == Workload::RwRegister && rules.strength >= Strength::Snapshot;
    let assumptions: &[&[Assumption]] = match rules.precedence {
        Precedence::None if is_hard => &[
            &[Assumption::CommitOrder, Assumption::ProcessOrder],
            &[Assumption::CommitOrder],
            &[Assumption::ProcessOrder],
        ],
        Precedence::Process if is_hard => &[&[Assumption::CommitOrder]],
        Precedence::None | Precedence::Process | Precedence::Realtime => &[],
    };
    for assumptions in assumptions {
        match attempt(
            txns,
            versions,
            rules,
            assumptions,
            Budget {
                work: budget.work / 4,
                ..budget
            },
            &mut *watchdog,
        ) {
            // A failure under assumptions proves nothing.
            Err(Failure::Cycle { .. } | Failure::Exhausted) => {}
            result @ (Ok(_) | Err(Failure::Stopped)) => return result,
        }
    }
    attempt(txns, versions, rules, &[], budget, watchdog)
}

fn attempt(
    txns: &Txns<'_>,
    versions: &Versions,
    rules: Rules,
    assumptions: &[Assumption],
    budget: Budget,
    watchdog: Watchdog<'_>,
) -> Result<Vec<Event>, Failure> {
    let stride = if rules.strength == Strength::Snapshot {
        2
    } else {
        1
    };
    let first_hub = txns.len() * stride;
    let mut edges = Edges {
        txns: txns.len(),
        stride,
        hubs: vec![],
        edges: vec![],
    };
    if stride == 2 {
        edges
            .edges
            .extend((0..txns.len()).map(|txn| (2 * txn, 2 * txn + 1)));
    }
    dependencies::emit(txns, versions, rules, &mut edges);
    for assumption in assumptions {
        let is_writer = |txn: u32| versions.committed[txn as usize] && !txns.is_read_only(txn);
        match assumption {
            Assumption::CommitOrder => dependencies::realtime_order(txns, &is_writer, &mut edges),
            Assumption::ProcessOrder => {
                dependencies::process_order(txns, &versions.committed, &mut edges)
            }
        }
    }
    // At the weaker levels, any topological order is also a version order.
    let chains = if rules.strength >= Strength::Snapshot {
        chains(versions, &mut edges)
    } else {
        vec![]
    };
    let nodes = first_hub as usize + edges.hubs.len();
    let (mut deadlines, mut eager) = (vec![u32::MAX; nodes], vec![true; nodes]);
    for node in 0..first_hub {
        deadlines[node as usize] =
            u32::try_from(txns.call(node / stride).returned).unwrap_or(u32::MAX);
        // Running a read-only transaction early never makes chains overlap.
        eager[node as usize] =
            rules.strength >= Strength::Snapshot && txns.is_read_only(node / stride);
    }
    let to_txns = |nodes: &mut Vec<u32>| {
        *nodes = nodes
            .iter()
            .filter(|node| **node < first_hub)
            .map(|node| node / stride)
            .collect();
        nodes.sort();
        nodes.dedup();
    };
    let dag = Dag::new(edges.edges, deadlines, &eager).map_err(|nodes| Failure::Cycle {
        nodes,
        inferences: vec![],
    });
    let solved = dag.and_then(|mut dag| {
        solve(&mut dag, &chains, first_hub, budget, &mut *watchdog).map(|()| dag.order)
    });
    let order = solved.map_err(|mut failure| {
        if let Failure::Cycle { nodes, inferences } = &mut failure {
            to_txns(nodes);
            inferences
                .iter_mut()
                .for_each(|inference| to_txns(&mut inference.evidence));
        }
        failure
    })?;
    let mut events = Vec::with_capacity(2 * txns.len() as usize);
    for node in order
        .into_iter()
        .filter(|node| *node < first_hub && versions.committed[(node / stride) as usize])
    {
        events.extend((node % stride == 0).then_some(Event::Start(node / stride)));
        events.extend((node % stride == stride - 1).then_some(Event::Commit(node / stride)));
    }
    Ok(events)
}

/// Returns the version chains whose relative order is not yet known, sorted by key. For each chain,
/// adds a hub (an auxiliary node) that follows all readers of its last version.
fn chains(versions: &Versions, edges: &mut Edges) -> Vec<Chain> {
    let mut chains = vec![];
    let mut ending_in = vec![NONE; versions.next.len()];
    for head in versions.heads() {
        let (first, tail) = (&versions.writes[head as usize], versions.tail(head));
        ending_in[tail as usize] = chains.len() as u32;
        let (start, commit) = (edges.node(first.txn, false), edges.node(first.txn, true));
        let last = edges.node(versions.writes[tail as usize].txn, true);
        chains.push(Chain {
            key: first.key,
            head,
            start,
            commit,
            last,
            readers: last,
        });
    }
    for read in &versions.reads {
        let Some(chain) = chains.get_mut(ending_in[read.version as usize] as usize) else {
            continue;
        };
        if chain.readers == chain.last {
            let hub = edges.hub(Kind::Rw);
            chain.readers = edges.node(hub, false);
        }
        edges
            .edges
            .push((edges.node(read.txn, false), chain.readers));
    }
    chains.sort_by_key(|chain| chain.key);
    chains
}
