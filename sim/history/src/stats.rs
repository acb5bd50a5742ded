//! Computes a run's statistics in one pass over its history: outcomes, latencies, events, faults
//! and recovery times.

use crate::{
    ClientId, Entry, EntryKind, Event, FaultRef, NodeId, Observation, OpId, Role, SimTime,
};
use serde::{Deserialize, Serialize};
use squall_collections::Lookup;
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The number of operations with each outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpCounts {
    /// Operations that succeeded.
    pub ok: u64,
    /// Operations that failed and certainly had no effect.
    pub fail: u64,
    /// Operations with an unknown outcome.
    pub info: u64,
}

/// Latency percentiles of successful operations, in virtual milliseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Latency {
    /// The median.
    pub p50: f64,
    /// The 99th percentile.
    pub p99: f64,
}

/// The recovery times of one run, in virtual seconds.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Recovery {
    /// The length of each leaderless period after the first election, in order. This includes a
    /// period that lasts to the end of the run.
    pub leaderless: Vec<f64>,
    /// The time from the heal (the end of all faults) until the first success of a write invoked
    /// after the heal. `None` if no such write succeeded.
    pub first_write: Option<f64>,
    /// For each client, the longest time between two consecutive successes, or between its first
    /// invocation and its first success.
    pub longest_gaps: Vec<f64>,
}

/// Statistics about a run, derived from its history.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RunStats {
    /// The outcomes of all operations.
    pub ops: OpCounts,
    /// The outcome counts for each kind of operation, such as `put`.
    pub kinds: BTreeMap<String, OpCounts>,
    /// The number of successful operations that each node served. Operations are counted only if
    /// their client reports its target node.
    pub answered_by: BTreeMap<NodeId, u64>,
    /// The latency of successful operations.
    pub latency: Latency,
    /// The number of occurrences of each event.
    pub events: BTreeMap<Event, u64>,
    /// The faults that took effect, each with the number of changes that it made.
    pub faults: BTreeMap<FaultRef, u64>,
    /// The faults that fired but changed nothing, for example because they had no target, their
    /// failpoint was never hit, or they were skipped.
    pub missed: BTreeSet<FaultRef>,
    /// The total time without a running leader between the first election and the end of all
    /// faults, in virtual seconds.
    pub leaderless_s: f64,
    /// The times that the system took to recover from faults.
    pub recovery: Recovery,
    /// The time of the last entry, in virtual seconds.
    pub sim_s: f64,
}

impl RunStats {
    /// Computes the statistics of `history`. Of its closing exam, only the time counts.
    pub fn of(history: &[Entry]) -> RunStats {
        let mut builder = StatsBuilder::default();
        let history = crate::without_exam(history);
        history.iter().for_each(|entry| builder.observe(entry));
        builder.finish()
    }
}

/// An operation that has not succeeded or failed yet.
struct PendingOp {
    client: ClientId,
    at: SimTime,
    writes: bool,
    verb: &'static str,
}

#[derive(Default)]
struct StatsBuilder {
    stats: RunStats,
    now: SimTime,
    pending: Lookup<OpId, PendingOp>,
    latencies: Vec<Duration>,
    /// Each client's current target node.
    targets: BTreeMap<ClientId, NodeId>,
    leader: Option<NodeId>,
    /// The start of the current leaderless period.
    leaderless_since: Option<SimTime>,
    leaderless: Duration,
    healed: Option<SimTime>,
    abandoned: BTreeSet<FaultRef>,
    /// For each client, the time of its last success and its longest gap between successes.
    client_gaps: BTreeMap<ClientId, (SimTime, Duration)>,
}

/// Converts a duration to seconds, rounded to the millisecond.
fn seconds(time: Duration) -> f64 {
    (time.as_secs_f64() * 1000.0).round() / 1000.0
}

impl StatsBuilder {
    fn observe(&mut self, entry: &Entry) {
        let now = entry.t;
        self.now = now;
        match &entry.what {
            EntryKind::Event { event, .. } => *self.stats.events.entry(*event).or_default() += 1,
            EntryKind::Effect(effect)
                if effect.result == crate::EffectResult::Abandoned
                    || self.abandoned.contains(&effect.fault) =>
            {
                self.abandoned.insert(effect.fault.clone());
                self.stats.faults.remove(&effect.fault);
                self.stats.missed.insert(effect.fault.clone());
            }
            // A new node changes nothing unless the cluster adds it, which is an effect of its own.
            EntryKind::Effect(effect)
                if effect.change == crate::EffectChange::Join && effect.took_effect() => {}
            EntryKind::Effect(effect) if effect.took_effect() && !effect.fault.is_heal() => {
                *self.stats.faults.entry(effect.fault.clone()).or_default() += 1;
            }
            // A restart of a node that is already down only starts it.
            EntryKind::Effect(effect)
                if effect.change == crate::EffectChange::Boot
                    && effect.result == crate::EffectResult::Stopped
                    && self.stats.missed.contains(&effect.fault) =>
            {
                self.stats.faults.entry(effect.fault.clone()).or_insert(1);
            }
            EntryKind::Effect(effect)
                if effect.had_no_effect() || effect.result == crate::EffectResult::Asked =>
            {
                _ = self.stats.missed.insert(effect.fault.clone())
            }
            EntryKind::Node {
                node,
                saw: observation,
            } => self.on_observation(now, *node, observation),
            EntryKind::Healed { .. } => self.on_heal(now),
            EntryKind::Invoke { client, op, ask } => {
                self.client_gaps
                    .entry(*client)
                    .or_insert((now, Duration::ZERO));
                self.pending.insert(
                    *op,
                    PendingOp {
                        client: *client,
                        at: now,
                        writes: ask.may_write(),
                        verb: ask.verb(),
                    },
                );
                self.count(ask.verb(), |ops| ops.info += 1);
            }
            EntryKind::Asks { client, node } => _ = self.targets.insert(*client, *node),
            EntryKind::Ok { op, .. } => self.on_success(now, *op),
            EntryKind::Fail { op, .. } => {
                if let Some(PendingOp { verb, .. }) = self.pending.remove(op) {
                    self.count(verb, |ops| {
                        (ops.info, ops.fail) = (ops.info - 1, ops.fail + 1)
                    });
                }
            }
            _ => {}
        }
    }

    /// Applies `change` to the overall outcome counts and to the counts for the operation kind
    /// `verb`.
    fn count(&mut self, verb: &str, change: impl Fn(&mut OpCounts)) {
        change(&mut self.stats.ops);
        match self.stats.kinds.get_mut(verb) {
            Some(ops) => change(ops),
            None => change(self.stats.kinds.entry(verb.to_string()).or_default()),
        }
    }

    fn on_observation(&mut self, now: SimTime, node: NodeId, observation: &Observation) {
        match observation {
            Observation::Role {
                role: Role::Leader, ..
            } => {
                self.leader = Some(node);
                if let Some(since) = self.leaderless_since.take() {
                    self.stats
                        .recovery
                        .leaderless
                        .push(seconds(now.since(since)));
                    if self.healed.is_none() {
                        self.leaderless += now.since(since);
                    }
                }
            }
            Observation::Stopped | Observation::Role { .. } if self.leader == Some(node) => {
                self.leader = None;
                self.leaderless_since = Some(now);
            }
            _ => {}
        }
    }

    fn on_heal(&mut self, now: SimTime) {
        if self.healed.is_none() {
            self.leaderless += self
                .leaderless_since
                .map_or(Duration::ZERO, |since| now.since(since));
        }
        self.healed = Some(now);
    }

    fn on_success(&mut self, now: SimTime, op: OpId) {
        let Some(PendingOp {
            client,
            at,
            writes,
            verb,
        }) = self.pending.remove(&op)
        else {
            return;
        };
        self.count(verb, |ops| (ops.info, ops.ok) = (ops.info - 1, ops.ok + 1));
        self.latencies.push(now.since(at));
        if let Some(node) = self.targets.get(&client).filter(|it| **it != NodeId::NONE) {
            *self.stats.answered_by.entry(*node).or_default() += 1;
        }
        if let Some((before, longest)) = self.client_gaps.get_mut(&client) {
            *longest = (*longest).max(now.since(*before));
            *before = now;
        }
        let recovery = &mut self.stats.recovery;
        if let Some(healed) = self
            .healed
            .filter(|healed| writes && at >= *healed && recovery.first_write.is_none())
        {
            recovery.first_write = Some(seconds(now.since(healed)));
        }
    }

    fn finish(mut self) -> RunStats {
        let (now, facts) = (self.now, &mut self.stats);
        facts
            .recovery
            .leaderless
            .extend(self.leaderless_since.map(|since| seconds(now.since(since))));
        facts.recovery.longest_gaps = self
            .client_gaps
            .into_values()
            .map(|(_, longest)| seconds(longest))
            .collect();
        facts.leaderless_s = self.leaderless.as_secs_f64();
        facts.latency = latency(self.latencies);
        facts
            .missed
            .retain(|fault| !facts.faults.contains_key(fault));
        facts.sim_s = now.as_secs_f64();
        self.stats
    }
}

fn latency(mut latencies: Vec<Duration>) -> Latency {
    latencies.sort_unstable();
    let at = |percent: usize| {
        latencies
            .get((latencies.len() * percent / 100).min(latencies.len().saturating_sub(1)))
            .map_or(0.0, Duration::as_secs_f64)
    };
    Latency {
        p50: at(50) * 1e3,
        p99: at(99) * 1e3,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Untyped;
    use serde_json::json;

    #[test]
    fn gaps_and_elections_are_measured_and_operations_counted() {
        let leads = |node| EntryKind::Node {
            node: NodeId(node),
            saw: Observation::Role {
                term: 1,
                role: Role::Leader,
                leader: None,
            },
        };
        let invoke = |op, client| EntryKind::Invoke {
            client: ClientId(client),
            op: OpId(op),
            ask: Untyped(json!("put")).into(),
        };
        let ok = |op| EntryKind::Ok {
            op: OpId(op),
            output: Untyped(json!("done")).into(),
            position: None,
        };
        let lines = [
            (0, leads(1)),
            (1, invoke(1, 1)),
            (2, ok(1)),
            (
                3,
                EntryKind::Node {
                    node: NodeId(1),
                    saw: Observation::Stopped,
                },
            ),
            (4, invoke(2, 1)),
            (
                7,
                EntryKind::Asks {
                    client: ClientId(1),
                    node: NodeId(2),
                },
            ),
            (7, leads(2)),
            (8, ok(2)),
            (
                9,
                EntryKind::Healed {
                    within: 0,
                    nodes: vec![],
                },
            ),
            (10, invoke(3, 2)),
            (10, invoke(4, 3)),
            (
                11,
                EntryKind::Fail {
                    op: OpId(4),
                    code: "refused".into(),
                    why: String::new(),
                },
            ),
            (12, ok(3)),
            (
                13,
                EntryKind::Node {
                    node: NodeId(2),
                    saw: Observation::Stopped,
                },
            ),
            (14, invoke(5, 1)),
            (15, EntryKind::End),
        ];
        let history: Vec<Entry> = lines
            .into_iter()
            .map(|(t, what)| Entry {
                t: SimTime(t * 1_000_000_000),
                what,
            })
            .collect();
        let facts = RunStats::of(&history);
        assert_eq!(
            facts.recovery,
            Recovery {
                leaderless: vec![4.0, 2.0],
                first_write: Some(3.0),
                longest_gaps: vec![6.0, 2.0, 0.0]
            }
        );
        let counts = OpCounts {
            ok: 3,
            fail: 1,
            info: 1,
        };
        assert_eq!(facts.answered_by, [(NodeId(2), 1)].into());
        assert_eq!(
            (facts.ops, facts.kinds.into_values().collect::<Vec<_>>()),
            (counts, vec![counts])
        );
        assert_eq!(
            (facts.leaderless_s, facts.sim_s, facts.latency),
            (
                4.0,
                15.0,
                Latency {
                    p50: 2000.0,
                    p99: 4000.0
                }
            )
        );
    }
}
