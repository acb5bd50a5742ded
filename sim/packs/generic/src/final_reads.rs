//! Chooses the operations at the end of a run: a write that shows recovery, a read of every key,
//! and further reads of the keys that may still catch up. Under eventual consistency, those reads
//! go to every node, in rounds, until the nodes agree.

use crate::{
    definition::Writes,
    generator::unique_value,
    keys::write_once_key,
    options::Settle,
    request::Request,
    response::Response,
    spec::{Action, Guarantee, OpSpec, Returns},
};
use squall_history::{NodeId, Op, OpRequest, OpResponse};
use squall_run::{FinalReads, Repetition};
use std::{collections::BTreeMap, time::Duration};

/// The number of deliveries per enqueued value after which draining stops, because the queue may
/// never become empty.
const DELIVERIES_MAX: u64 = 4;

/// The number of rounds after which the replicas are compared without a node that has served no read.
const ROUNDS_FOR_SILENT_NODES: usize = 3;

/// The serial number of the first value that a repetition writes. Write probes use lower ones.
const REPETITIONS_FROM: u64 = 100_000;

#[derive(Default)]
pub(crate) struct Tracker {
    /// The nodes that clients may contact.
    nodes: Vec<NodeId>,
    /// The state of each key, by the index of its workload and its name.
    keys: BTreeMap<(usize, String), KeyState>,
    last_write: Option<Request>,
    /// The number of invocations and responses so far.
    clock: u64,
}

/// The writes that the final read of one key must reflect.
struct KeyState {
    read: Request,
    writes: Writes,
    deliveries: u64,
    /// True if a read since the last write has reflected all acknowledged writes.
    is_settled: bool,
    /// The result of the last successful read on each node.
    replicas: BTreeMap<NodeId, Response>,
    /// The number of reads that were sent to a specific node.
    replica_reads: usize,
}

impl KeyState {
    /// Returns whether a response with `values` reflects every acknowledged write.
    fn is_complete(&self, response: &Response, values: &[String]) -> bool {
        (self.read.spec().definition().is_complete)(&self.writes, response, values)
    }

    /// Returns whether the nodes that serve reads agree on a result that reflects every write.
    fn has_converged(&self, nodes: usize) -> bool {
        let results: Vec<&Response> = self.replicas.values().collect();
        let is_final = |first: &&Response| {
            self.is_complete(first, first.values(0)) && results.iter().all(|other| other == first)
        };
        (results.len() == nodes || self.replica_reads >= nodes * ROUNDS_FOR_SILENT_NODES)
            && results.first().is_some_and(is_final)
    }

    /// Returns the reads that must still be repeated.
    fn pending_reads(&self, nodes: &[NodeId]) -> Vec<Request> {
        let may_wait = self.read.settle_ms > 0;
        let is_replicated = self.read.guarantee == Guarantee::Eventual && nodes.len() > 1;
        let on = |node: &NodeId| Request {
            replica: Some(*node),
            ..self.read.clone()
        };
        if !is_replicated {
            return Vec::from_iter((may_wait && !self.is_settled).then(|| self.read.clone()));
        }
        // A script that omits `settle_ms` has no time at which its nodes must agree.
        let has_deadline = may_wait || self.read.settle_stated;
        if has_deadline && !self.has_converged(nodes.len()) {
            nodes.iter().map(on).collect()
        } else {
            vec![]
        }
    }
}

impl FinalReads for Tracker {
    fn set_nodes(&mut self, nodes: &[NodeId]) {
        self.nodes = nodes.to_vec();
    }

    fn begin_round(&mut self) {
        for state in self.keys.values_mut() {
            (state.is_settled, state.replica_reads) = (false, 0);
            state.replicas.clear();
        }
    }

    fn asked(&mut self, op: &Op) {
        let Some(request) = op.get::<Request>() else {
            return;
        };
        self.clock += 1;
        if request.changes_stored_state() {
            self.last_write = Some(request.clone());
        }
        let workload = request.spec();
        if workload.definition().durable.is_none() {
            return;
        }
        for (op, key, value) in request.accesses() {
            let entry = self.keys.entry((workload.index(), key.to_string()));
            let state = entry.or_insert_with(|| KeyState {
                read: request.inspection(key),
                writes: Writes::default(),
                deliveries: 0,
                is_settled: false,
                replicas: BTreeMap::new(),
                replica_reads: 0,
            });
            state.replica_reads += usize::from(request.replica.is_some());
            state.read.guarantee = state.read.guarantee.min(request.guarantee);
            state.read.settle_ms = state.read.settle_ms.max(request.settle_ms);
            state.read.settle_stated |= request.settle_stated;
            state.writes.unknown_takes += usize::from(op.action == Action::Take);
            if !op.observes() {
                state.writes.attempts += 1;
                state.writes.balances.add(request);
                if state.read.settle_ms > 0 {
                    state
                        .writes
                        .times
                        .insert(value.to_string(), (self.clock, None));
                }
            }
        }
    }

    fn answered(&mut self, op: &Op, answer: &OpResponse) {
        let (Some(request), Some(response)) = (op.get::<Request>(), answer.output.get()) else {
            return;
        };
        self.clock += 1;
        for (step, (op, key, value)) in request.accesses().enumerate() {
            let Some(state) = self
                .keys
                .get_mut(&(request.spec().index(), key.to_string()))
            else {
                continue;
            };
            if let Some(node) = request.replica {
                state.replicas.insert(node, Response::clone(response));
            }
            state.writes.unknown_takes -= usize::from(op.action == Action::Take);
            let values = Response::values(response, step);
            state.deliveries += u64::from(op.action == Action::Take && !values.is_empty());
            if state.read.settle_ms == 0 {
                continue;
            }
            let was_applied = !matches!(response, Response::Applied(false) | Response::Absent);
            state.writes.balances.resolve(request, was_applied);
            if op.observes() {
                if let Response::Counts(found) = response {
                    let unexplained = state.writes.balances.unexplained(found);
                    state.writes.has_unexplained_balance = unexplained.is_some();
                }
                if op.action == Action::Take {
                    state.writes.taken.extend(values.iter().cloned());
                }
                state.is_settled = state.is_complete(response, values);
            } else if was_applied {
                state.writes.acknowledgements += 1;
                state.is_settled = false;
                if let Some((_, done)) = state.writes.times.get_mut(value) {
                    *done = Some(self.clock);
                }
            }
        }
    }

    fn failed(&mut self, op: &Op) {
        if let Some(request) = op.get::<Request>()
            && let Some(state) = self
                .keys
                .get_mut(&(request.spec().index(), request.key.clone()))
        {
            state.writes.unknown_takes -= usize::from(request.operation().action == Action::Take);
            state.writes.balances.resolve(request, false);
        }
    }

    fn deserves_overtime(&self, read: &Op) -> bool {
        read.get::<Request>().is_some_and(|read| {
            let (workload, mut keys) = (read.spec(), read.accesses());
            let is_overdue = |state: &KeyState| (workload.definition().is_overdue)(&state.writes);
            !Settle::is_stated(read)
                && keys.any(|(_, key, _)| {
                    let state = self.keys.get(&(workload.index(), key.to_string()));
                    state.is_some_and(is_overdue)
                })
        })
    }

    fn reads(&self) -> Vec<Op> {
        let states = self.keys.values();
        states.map(|state| Op::new(state.read.clone())).collect()
    }

    fn repeats(&self, read: &Op, response: &OpResponse) -> bool {
        let is_delivery = matches!(response.output.get(), Some(Response::Value(Some(_))));
        let dequeue = read
            .get::<Request>()
            .filter(|read| read.operation().action == Action::Take);
        let state =
            dequeue.and_then(|read| self.keys.get(&(read.spec().index(), read.key.clone())));
        is_delivery
            && state.is_some_and(|state| state.deliveries <= state.writes.attempts * DELIVERIES_MAX)
    }

    fn looks(&self) -> Vec<Op> {
        let states = self.keys.values();
        states
            .flat_map(|state| state.pending_reads(&self.nodes))
            .map(Op::new)
            .collect()
    }

    fn polls_follow_reads(&self) -> bool {
        true
    }

    fn lives(&self) -> Duration {
        let longest = self.keys.values().map(|state| state.read.settle_ms).max();
        Duration::from_millis(longest.unwrap_or(0).into())
    }

    fn repetitions(&self, op: &Op, serial: u64) -> Vec<Repetition> {
        let Some(request) = op.get::<Request>() else {
            return vec![];
        };
        let unique = unique_value(0, REPETITIONS_FROM + serial);
        let repeat = |(op, key, value): (&'static OpSpec, &str, &str)| {
            let is_step = request.operation().returns == Returns::Steps;
            let mut new = if is_step {
                request.sibling(op, key)
            } else {
                request.clone()
            };
            let mut name = key.to_string();
            new.replica = None;
            if !value.is_empty() {
                new.value.clone_from(&unique);
                if key == write_once_key(value) {
                    (new.key, name) = (write_once_key(&unique), String::new());
                }
            }
            if !new.owner.is_empty() {
                new.owner.clone_from(&unique);
            }
            if is_step {
                new = request.with_steps([new]);
            }
            Repetition::new(op.name, name, Op::new(new))
        };
        request.accesses().map(repeat).collect()
    }

    /// Repeats the last write with a new value.
    fn write_probe(&self, attempt: u64) -> Option<Op> {
        let mut probe = self.last_write.clone()?;
        if probe.key == write_once_key(&probe.value) {
            probe.key = write_once_key(&unique_value(0, attempt));
        }
        // Of a transaction, only the first write remains.
        probe.steps.retain(|step| !step.value.is_empty());
        probe.steps.truncate(1);
        let steps = probe.steps.iter_mut().map(|step| &mut step.value);
        let values = steps.chain([&mut probe.value, &mut probe.owner]);
        for value in values.filter(|value| !value.is_empty()) {
            *value = unique_value(0, attempt);
        }
        Some(Op::new(probe))
    }
}
