//! Searches for the part of the version order that reads do not reveal.
//!
//! The versions of a key form chains, and two chains of one key must not overlap: one of them, with
//! all its readers, precedes the other. Choosing these orders without creating a cycle is
//! NP-complete (Papadimitriou 1979). The solver starts from a topological order that follows
//! completion times, and decides only the pairs that overlap in it. A choice whose alternative
//! would close a cycle is an inference; the others are guesses. A conflict retracts the latest
//! guess that caused it and keeps all unrelated choices (dynamic backtracking, Ginsberg 1993). A
//! conflict that depends on no guess proves that no order exists.

use super::{dag::Dag, parse::NONE};
use crate::{
    decision::{Progress, Watchdog},
    work::SearchMeter,
};

/// The maximum number of graph nodes that a proof records as evidence for the explanation of an
/// anomaly.
const EVIDENCE_MAX: usize = 24;

/// The number of elementary graph steps (`Dag::work`) between two calls to the watchdog, the
/// callback that can stop the search.
const POLL_INTERVAL: u64 = 1 << 16;

/// A chain of consecutive versions of one key, described by the graph nodes of its writers and
/// readers.
#[derive(Clone, Copy)]
pub(super) struct Chain {
    pub(super) key: u32,
    /// The first version in the chain.
    pub(super) head: u32,
    /// The start node of the chain's first writer. `commit` is that writer's commit node, which is
    /// the same node at the serializable levels.
    pub(super) start: u32,
    pub(super) commit: u32,
    /// The commit node of the chain's last writer.
    pub(super) last: u32,
    /// An auxiliary graph node that comes after every reader of the chain's last version. Equal to
    /// `last` if that version has no reader.
    pub(super) readers: u32,
}

/// The limits on the solver's search. They do not depend on elapsed time, so verdicts are
/// reproducible.
#[derive(Clone, Copy)]
pub(super) struct Budget {
    pub(super) work: u64,
    pub(super) choices: usize,
}

/// The inferred order of two version chains, for which the opposite order is impossible.
pub(super) struct Inference {
    /// The first version of the earlier chain. `after` is the first version of the later chain.
    pub(super) before: u32,
    pub(super) after: u32,
    /// The graph nodes that prove that the two chains cannot be in the opposite order.
    pub(super) evidence: Vec<u32>,
}

/// The reason why the solver found no valid order of the versions.
pub(super) enum Failure {
    /// The `nodes` form a dependency cycle, which relies on the version orders in `inferences`.
    Cycle {
        nodes: Vec<u32>,
        inferences: Vec<Inference>,
    },
    /// The search reached a limit of its [`Budget`].
    Exhausted,
    /// The watchdog stopped the search.
    Stopped,
}

/// A proof that two version chains cannot be in a particular order.
#[derive(Clone, Default)]
struct Proof {
    /// The indexes of the solver's guesses (chain orders chosen without proof) that this proof
    /// depends on, in ascending order.
    guesses: Vec<u32>,
    evidence: Vec<u32>,
}

impl Proof {
    fn merge(&mut self, other: &Proof) {
        self.guesses.extend(&other.guesses);
        self.guesses.sort();
        self.guesses.dedup();
        other.evidence.iter().for_each(|node| self.mention(*node));
    }

    fn mention(&mut self, node: u32) {
        if self.evidence.len() < EVIDENCE_MAX && !self.evidence.contains(&node) {
            self.evidence.push(node);
        }
    }
}

/// The dependency cycle that would result from putting two version chains in a particular order.
struct Conflict {
    proof: Proof,
    path: Vec<(u32, u32)>,
    /// Whether the cycle arises from the order of the two chains' writers alone, without the edge
    /// from the readers of the earlier chain.
    between_writers: bool,
}

/// An order that the solver has chosen for two version chains. The edges that enforce it are
/// labelled with the index of this choice.
struct Choice {
    pair: (u32, u32),
    /// The proof that the opposite order is impossible, or `None` if this choice is a guess.
    proof: Option<Box<Proof>>,
    /// If this choice is a guess, the indexes of the later choices whose proofs depend on it.
    dependents: Vec<u32>,
}

struct Solver<'s> {
    dag: &'s mut Dag,
    chains: &'s [Chain],
    /// The number of the first hub (auxiliary node). All lower node numbers belong to transactions.
    first_hub: u32,
    choices: Vec<Choice>,
    budget: Budget,
    watchdog: Watchdog<'s>,
    next_poll: u64,
}

/// Adds edges to `dag` until the version chains of each key are totally ordered, so that each chain
/// and its readers precede the next chain. `chains` must be sorted by key.
pub(super) fn solve<'s>(
    dag: &'s mut Dag,
    chains: &'s [Chain],
    first_hub: u32,
    budget: Budget,
    watchdog: Watchdog<'s>,
) -> Result<(), Failure> {
    let mut solver = Solver {
        dag,
        chains,
        first_hub,
        choices: vec![],
        budget,
        watchdog,
        next_poll: 0,
    };
    let mut sorted: Vec<u32> = (0..chains.len() as u32).collect();
    // Separating two chains moves transactions, which can make chains of other keys overlap.
    loop {
        let before = solver.choices.len();
        for of_key in sorted.chunk_by_mut(|a, b| chains[*a as usize].key == chains[*b as usize].key)
        {
            solver.separate_all(of_key)?;
        }
        if solver.choices.len() == before {
            return Ok(());
        }
    }
}

impl Solver<'_> {
    /// Returns the two edges that order the chain `before` ahead of the chain `after`: one from the
    /// last writer of `before`, and one from the readers of its last version.
    fn edges(&self, (before, after): (u32, u32)) -> [(u32, u32); 2] {
        let (before, after) = (&self.chains[before as usize], &self.chains[after as usize]);
        [(before.last, after.start), (before.readers, after.commit)]
    }

    fn holds(&self, pair: (u32, u32)) -> bool {
        self.edges(pair)
            .iter()
            .all(|(from, to)| self.dag.position[*from as usize] < self.dag.position[*to as usize])
    }

    /// Returns twice the midpoint of the range that a chain spans in the topological order.
    /// Ordering two chains by their midpoints requires the least movement of nodes.
    fn middle(&self, chain: u32) -> u64 {
        let (chain, position) = (&self.chains[chain as usize], |node: u32| {
            u64::from(self.dag.position[node as usize])
        });
        position(chain.commit) + position(chain.last).max(position(chain.readers))
    }

    fn poll(&mut self) -> Result<(), Failure> {
        self.dag.work += 1;
        if self.dag.work > self.budget.work || self.choices.len() > self.budget.choices {
            return Err(Failure::Exhausted);
        }
        if self.dag.work >= self.next_poll {
            if self.next_poll > 0 {
                let since_poll = self.dag.work + POLL_INTERVAL - self.next_poll;
                SearchMeter::default().add_comparisons(since_poll as usize);
            }
            self.next_poll = self.dag.work + POLL_INTERVAL;
            if !(self.watchdog)(Progress {
                visits: self.dag.work,
                bytes: self.choices.len() * size_of::<Choice>(),
                events: 0,
            }) {
                return Err(Failure::Stopped);
            }
        }
        Ok(())
    }

    /// Sorts the version chains of one key by insertion sort. If two adjacent chains overlap in the
    /// topological order, chooses an order for them.
    fn separate_all(&mut self, chains: &mut [u32]) -> Result<(), Failure> {
        chains.sort_by_key(|chain| self.middle(*chain));
        let mut at = 1;
        while at < chains.len() {
            self.poll()?;
            let (a, b) = (chains[at - 1], chains[at]);
            if self.holds((a, b)) {
                at += 1;
            } else if self.holds((b, a)) {
                chains.swap(at - 1, at);
                at = (at - 1).max(1);
            } else {
                self.separate(if self.middle(a) <= self.middle(b) {
                    (a, b)
                } else {
                    (b, a)
                })?;
            }
        }
        Ok(())
    }

    /// Orders two chains, trying the `preferred` order first. If neither order is possible,
    /// reverses an earlier guess instead.
    fn separate(&mut self, preferred: (u32, u32)) -> Result<(), Failure> {
        let Err(first) = self.choose(preferred, None) else {
            return Ok(());
        };
        let (mut pair, mut proof) = ((preferred.1, preferred.0), first.proof.clone());
        let mut first = Some(first);
        loop {
            self.poll()?;
            let Err(conflict) = self.choose(pair, Some(&proof)) else {
                return Ok(());
            };
            let first = first.take();
            if proof.guesses.is_empty() && conflict.proof.guesses.is_empty() {
                return Err(match first {
                    // A stale read is easier to understand than the write cycle that would avoid
                    // it.
                    Some(first) if conflict.between_writers && !first.between_writers => {
                        self.refutation(preferred, conflict.proof, &first)
                    }
                    _ => self.refutation(pair, proof, &conflict),
                });
            }
            proof.merge(&conflict.proof);
            let guess = proof
                .guesses
                .pop()
                .expect("at least one of the conflicting proofs must depend on a guessed order");
            let (before, after) = self.choices[guess as usize].pair;
            for choice in std::mem::take(&mut self.choices[guess as usize].dependents)
                .into_iter()
                .chain([guess])
            {
                self.retract(choice);
            }
            pair = (after, before);
        }
    }

    /// Adds the edges that put the chains of `pair` in that order. The choice is recorded as an
    /// inference if `proof` rules out the opposite order, and as a guess otherwise.
    fn choose(&mut self, pair: (u32, u32), proof: Option<&Proof>) -> Result<(), Conflict> {
        let label = self.choices.len() as u32;
        let [writers, readers] = self.edges(pair);
        self.dag
            .insert(writers.0, writers.1, label)
            .map_err(|path| self.conflict(path, true))?;
        if readers.0 != writers.0
            && let Err(path) = self.dag.insert(readers.0, readers.1, label)
        {
            self.dag.remove(writers.0, label);
            return Err(self.conflict(path, false));
        }
        for guess in proof.iter().flat_map(|proof| &proof.guesses) {
            self.choices[*guess as usize].dependents.push(label);
            // This also bounds the memory that proofs take.
            self.dag.work += 16;
        }
        self.choices.push(Choice {
            pair,
            proof: proof.cloned().map(Box::new),
            dependents: vec![],
        });
        Ok(())
    }

    fn retract(&mut self, choice: u32) {
        self.choices[choice as usize].proof = None;
        for (from, _) in self.edges(self.choices[choice as usize].pair) {
            self.dag.remove(from, choice);
        }
    }

    fn conflict(&mut self, path: Vec<(u32, u32)>, between_writers: bool) -> Conflict {
        let mut proof = Proof::default();
        path.iter()
            .filter(|(node, _)| *node < self.first_hub)
            .for_each(|(node, _)| proof.mention(*node));
        for &(_, label) in path.iter().filter(|(_, label)| *label != NONE) {
            match &self.choices[label as usize].proof {
                Some(inferred) => proof.merge(inferred),
                None => proof.merge(&Proof {
                    guesses: vec![label],
                    evidence: vec![],
                }),
            }
            self.dag.work += proof.guesses.len() as u64;
        }
        Conflict {
            proof,
            path,
            between_writers,
        }
    }

    /// Builds the failure for two chains that cannot be ordered either way: the order `pair` closes
    /// the cycle in `conflict`, and `proof` rules out the opposite order.
    fn refutation(&self, pair: (u32, u32), proof: Proof, conflict: &Conflict) -> Failure {
        let inference = |(before, after): (u32, u32), evidence| Inference {
            before: self.chains[before as usize].head,
            after: self.chains[after as usize].head,
            evidence,
        };
        let mut inferences = vec![inference(pair, proof.evidence)];
        for choice in conflict
            .path
            .iter()
            .filter_map(|(_, label)| self.choices.get(*label as usize))
        {
            inferences.push(inference(
                choice.pair,
                choice
                    .proof
                    .as_ref()
                    .expect("every ordering choice in the dependency cycle must have a proof")
                    .evidence
                    .clone(),
            ));
        }
        Failure::Cycle {
            nodes: conflict.path.iter().map(|(node, _)| *node).collect(),
            inferences,
        }
    }
}
