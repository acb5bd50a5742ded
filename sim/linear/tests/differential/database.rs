//! A simulated multi-version database that records transactional histories.

use super::random::{Corruption, Rng};

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// A read of a key, with its result: the elements of a list, or at most one value for a
    /// register.
    Read(usize, Vec<usize>),
    Write(usize, usize),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    Ok,
    Fail,
    Info,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Txn {
    pub process: usize,
    pub steps: Vec<Step>,
    pub outcome: Outcome,
    pub invoked: usize,
    pub completed: usize,
}

impl Txn {
    pub fn writes(&self, key: usize) -> impl Iterator<Item = usize> {
        self.steps.iter().filter_map(move |step| {
            if let Step::Write(of, value) = step {
                (*of == key).then_some(*value)
            } else {
                None
            }
        })
    }
}

/// The guarantee that the database provides.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Engine {
    /// Each transaction runs at one instant.
    Strict,
    /// Transactions read from a snapshot that may be stale but includes the earlier transactions of
    /// the same client. A transaction that writes validates its reads when it commits.
    Serializable,
    /// Transactions read from a snapshot that may be stale. A transaction aborts only if a key that
    /// it writes has changed since its snapshot.
    Snapshot,
}

#[derive(Clone, Copy, Debug)]
pub struct Config {
    pub lists: bool,
    pub engine: Engine,
    pub txns: usize,
    pub clients: usize,
    /// The number of keys in use at a time. A key is retired after `writes_per_key` writes.
    pub keys: usize,
    pub writes_per_key: usize,
    /// On average, one in this many transactions times out. Such a transaction may still commit
    /// later, and its process is reused.
    pub unknown_one_in: usize,
}

#[derive(Clone)]
pub struct History {
    pub lists: bool,
    pub txns: Vec<Txn>,
    /// The committed writes of each key: commit number and value.
    log: Vec<Vec<(usize, usize)>>,
}

impl History {
    pub fn generate(config: Config, rng: &mut Rng) -> History {
        let mut history = History {
            lists: config.lists,
            txns: vec![],
            log: vec![vec![]; config.keys],
        };
        let (mut active, mut written): (Vec<usize>, _) =
            ((0..config.keys).collect(), vec![0; config.keys]);
        // For each client: its open transaction, that transaction's snapshot and whether it has
        // run; and the latest commit it has seen.
        let (mut open, mut sessions) = (vec![None; config.clients], vec![0; config.clients]);
        let (mut late, mut commits, mut now): (Vec<(usize, usize)>, _, _) = (vec![], 0, 0);
        while history.txns.len() < config.txns || open.iter().any(Option::is_some) {
            now += 1;
            if !late.is_empty() && rng.one_in(4 * config.clients) {
                let (txn, snapshot) = late.swap_remove(rng.below(late.len()));
                history.execute(txn, snapshot, config.engine, &mut commits);
            }
            let process = rng.below(config.clients);
            match open[process].take() {
                None if history.txns.len() < config.txns => {
                    let mut steps = vec![];
                    for _ in 0..=rng.below(4) {
                        let slot = rng.below(config.keys);
                        let key = active[slot];
                        if rng.one_in(2) {
                            steps.push(Step::Read(key, vec![]));
                            continue;
                        }
                        written[key] += 1;
                        steps.push(Step::Write(key, written[key]));
                        if written[key] == config.writes_per_key {
                            active[slot] = written.len();
                            written.push(0);
                            history.log.push(vec![]);
                        }
                    }
                    let snapshot = sessions[process]
                        .max(commits.saturating_sub(rng.below(config.clients + 1)));
                    open[process] = Some((history.txns.len(), snapshot, false));
                    history.txns.push(Txn {
                        process,
                        steps,
                        outcome: Outcome::Info,
                        invoked: now,
                        completed: 0,
                    });
                }
                None => {}
                Some((txn, snapshot, false)) if rng.one_in(config.unknown_one_in) => {
                    history.txns[txn].completed = now;
                    late.extend(rng.one_in(2).then_some((txn, snapshot)));
                }
                Some((txn, snapshot, false)) => {
                    let seen = if rng.one_in(16) {
                        None
                    } else {
                        history.execute(txn, snapshot, config.engine, &mut commits)
                    };
                    history.txns[txn].outcome = if seen.is_some() {
                        Outcome::Ok
                    } else {
                        Outcome::Fail
                    };
                    sessions[process] = seen.unwrap_or(sessions[process]);
                    open[process] = Some((txn, snapshot, true));
                }
                Some((txn, _, true)) => history.txns[txn].completed = now,
            }
        }
        history
    }

    /// Runs a transaction. Returns its commit number if it writes, the commit number of its
    /// snapshot if it only reads, or `None` if it aborts.
    fn execute(
        &mut self,
        txn: usize,
        snapshot: usize,
        engine: Engine,
        commits: &mut usize,
    ) -> Option<usize> {
        let snapshot = if engine == Engine::Strict {
            *commits
        } else {
            snapshot
        };
        let steps = &mut self.txns[txn].steps;
        let is_writer = steps.iter().any(|step| matches!(step, Step::Write(..)));
        let changed = |key: &usize| {
            self.log[*key]
                .last()
                .is_some_and(|(commit, _)| *commit > snapshot)
        };
        let conflicts = |step: &Step| match step {
            Step::Read(key, _) => engine == Engine::Serializable && is_writer && changed(key),
            Step::Write(key, _) => engine == Engine::Snapshot && changed(key),
        };
        if steps.iter().any(conflicts) {
            return None;
        }
        let mut own: Vec<(usize, usize)> = vec![];
        for step in steps {
            match step {
                Step::Write(key, value) => own.push((*key, *value)),
                Step::Read(key, result) => {
                    let visible = &self.log[*key]
                        [..self.log[*key].partition_point(|(commit, _)| *commit <= snapshot)];
                    let mut values = visible
                        .iter()
                        .chain(own.iter().filter(|(of, _)| of == key))
                        .map(|(_, value)| *value);
                    *result = if self.lists {
                        values.collect()
                    } else {
                        values.next_back().into_iter().collect()
                    };
                }
            }
        }
        *commits += usize::from(is_writer);
        own.into_iter()
            .for_each(|(key, value)| self.log[key].push((*commits, value)));
        Some(if is_writer { *commits } else { snapshot })
    }

    /// Tries to change the result of one read. Returns whether the history changed.
    pub fn corrupt(&mut self, corruption: Corruption, rng: &mut Rng) -> bool {
        let mut reads = vec![];
        for (at, txn) in self
            .txns
            .iter()
            .enumerate()
            .filter(|(_, txn)| txn.outcome == Outcome::Ok)
        {
            for (index, step) in txn.steps.iter().enumerate() {
                if let Step::Read(key, result) = step {
                    reads.push((at, index, *key, result.clone()));
                }
            }
        }
        let Some((txn, index, key, original)) = rng.pick(&reads) else {
            return false;
        };
        reads.retain(|read| read.2 == key);
        let (other_txn, other_index, _, other) =
            rng.pick(&reads).expect("the chosen read has this key");
        let log: Vec<usize> = self.log[key].iter().map(|(_, value)| *value).collect();
        let seen = log
            .iter()
            .position(|value| Some(value) == original.last())
            .map_or(0, |at| at + 1);
        let mut result = original.clone();
        match corruption {
            _ if self.lists && !rng.one_in(4) && corruption.garble(&mut result, rng) => {}
            Corruption::Reorder => {
                self.txns[other_txn].steps[other_index] =
                    Step::Read(key, std::mem::replace(&mut result, other));
            }
            Corruption::Duplicate => result = other,
            Corruption::Stale => result = log[..seen.saturating_sub(1 + rng.below(3))].to_vec(),
            Corruption::Future if rng.one_in(2) => {
                result = log[..log.len().min(seen + 1 + rng.below(3))].to_vec()
            }
            // Any write of the key, including the reader's own and those that never commit.
            Corruption::Future => result.extend(
                rng.pick(
                    &self
                        .txns
                        .iter()
                        .flat_map(|txn| txn.writes(key))
                        .collect::<Vec<_>>(),
                ),
            ),
        }
        if !self.lists {
            result = result.last().copied().into_iter().collect();
        }
        let changed = result != original;
        self.txns[txn].steps[index] = Step::Read(key, result);
        changed
    }

    pub fn to_edn(&self) -> String {
        let mut events: Vec<(usize, &Txn)> = self
            .txns
            .iter()
            .flat_map(|txn| [(txn.invoked, txn), (txn.completed, txn)])
            .collect();
        events.sort_by_key(|(time, _)| *time);
        let line = |(time, txn): (usize, &Txn)| {
            let kind = if time == txn.invoked {
                "invoke".to_string()
            } else {
                format!("{:?}", txn.outcome).to_lowercase()
            };
            let step = |step: &Step| match step {
                Step::Write(key, value) => format!(
                    "[:{} {key} {value}]",
                    if self.lists { "append" } else { "w" }
                ),
                Step::Read(key, result) if kind != "ok" || result.is_empty() => {
                    format!("[:r {key} nil]")
                }
                Step::Read(key, result) if self.lists => format!("[:r {key} {result:?}]"),
                Step::Read(key, result) => format!("[:r {key} {}]", result[0]),
            };
            let steps: Vec<String> = txn.steps.iter().map(step).collect();
            format!(
                "{{:process {}, :type :{kind}, :f :txn, :value [{}]}}\n",
                txn.process,
                steps.join(" ")
            )
        };
        events.into_iter().map(line).collect()
    }
}
