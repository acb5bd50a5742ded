//! Differential testing of the linearizability engines on random valid and corrupted histories.

use super::{
    Store,
    log::Log,
    minimal::{Effort, MinimalCore, minimize},
    quick::{ReplayFailure, find_linearization},
    revision::{CheckFailure, check_history, order, search},
    store::{State, modified},
    store_calls,
};
use crate::checks::out_of_model::OutOfModel;
use crate::ops::{
    ClientId, Compare, CompletedOp, Op, OpEnd, OpId, Output, SeededStream, SimTime, TxnStep,
};
use squall_linear::{CallId, ErasedHistory, replay, unlimited};

/// The result of checking one random history with every engine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DifferentialResult {
    /// Whether the history is linearizable.
    pub legal: bool,
    /// Whether the fast check, which replays the history in a single pass, reached a verdict.
    pub quickly: bool,
    /// The number of revisions that no successful write reports as its own.
    pub gaps: u64,
}

pub(super) fn value(id: usize, part: usize) -> String {
    format!("v{id}.{part}")
}

fn random_op(rng: &mut SeededStream, id: usize, values: &[String]) -> Op {
    let key = |rng: &mut SeededStream| format!("k{}", rng.in_range(1..=3));
    let some_value = |rng: &mut SeededStream| {
        if values.is_empty() || rng.ratio(1, 3) {
            None
        } else {
            Some(rng.pick(values).clone())
        }
    };
    match rng.below(7) {
        0 => Op::Get { key: key(rng) },
        1 => Op::Put {
            key: key(rng),
            value: value(id, 0),
        },
        2 => Op::Delete { key: key(rng) },
        3 => Op::Cas {
            key: key(rng),
            expect: some_value(rng),
            value: value(id, 0),
        },
        4 | 5 => Op::Range {
            prefix: "k".into(),
            at: None,
        },
        _ => {
            let compare = vec![Compare {
                key: key(rng),
                equals: some_value(rng),
            }];
            let then = vec![
                TxnStep::Put {
                    key: "k1".into(),
                    value: value(id, 1),
                },
                TxnStep::Delete { key: "k2".into() },
                TxnStep::Get { key: "k1".into() },
            ];
            let otherwise = if rng.ratio(1, 2) {
                vec![TxnStep::Put {
                    key: "k3".into(),
                    value: value(id, 2),
                }]
            } else {
                vec![]
            };
            Op::Txn {
                compare,
                then,
                otherwise,
            }
        }
    }
}

/// The index of a client's pending operation and, once it is applied, its response and revision.
type PendingOp = (usize, Option<(Output, u64)>);

/// Generates a history of a few clients and a correct store. Some responses are lost, and some of
/// those operations never take effect. A few responses get a corrupted result or revision.
fn random_history(rng: &mut SeededStream) -> Vec<CompletedOp> {
    let clients = rng.in_range(1..=4) as usize;
    let mut state = State::default();
    let (mut ops, mut values): (Vec<CompletedOp>, Vec<String>) = (Vec::new(), Vec::new());
    let mut busy: Vec<Option<PendingOp>> = vec![None; clients];
    for index in 0..rng.in_range(4..=30) as usize {
        let client = rng.below(clients as u64) as usize;
        match busy[client].take() {
            None => {
                let request = random_op(rng, ops.len(), &values);
                values.extend(
                    request
                        .changes(None)
                        .into_iter()
                        .filter_map(|c| c.value.map(str::to_string)),
                );
                let id = OpId(ops.len() as u64 + 1);
                busy[client] = Some((ops.len(), None));
                let (client, t) = (ClientId(client as u32 + 1), SimTime(index as u64));
                ops.push(CompletedOp {
                    id,
                    client,
                    ask: request,
                    invoked: t,
                    invoked_at: index,
                    ended_at: usize::MAX,
                    end: OpEnd::Open,
                    position: None,
                });
            }
            // The response is lost. The operation takes effect now or never.
            Some((i, None)) if rng.ratio(1, 6) => {
                if rng.ratio(1, 2) {
                    state.apply(&ops[i].ask);
                }
            }
            Some((i, None)) => {
                let output = state.apply(&ops[i].ask);
                busy[client] = Some((i, Some((output, state.revision))));
            }
            Some((i, Some((mut output, mut revision)))) => {
                if rng.ratio(1, 25) {
                    revision = (revision + rng.below(3)).saturating_sub(1).max(1);
                }
                if rng.ratio(1, 25) {
                    match &mut output {
                        Output::Got { value } => *value = values.first().cloned(),
                        Output::Ranged { kvs } => _ = kvs.pop(),
                        Output::Swapped { yes } => *yes = !*yes,
                        Output::Deleted { count } => *count = 1 - (*count).min(1),
                        Output::Txn { succeeded, .. } => *succeeded = !*succeeded,
                        Output::Done => {}
                        other => unreachable!("the store never returns `{other}`"),
                    }
                }
                ops[i].end = OpEnd::Ok(SimTime(index as u64), output);
                ops[i].ended_at = index;
                ops[i].position = Some(revision);
            }
        }
    }
    ops
}

/// Returns whether the general-purpose search of `squall_linear` finds a linearization of `ops`.
pub(super) fn has_generic_order(ops: &[CompletedOp]) -> bool {
    ErasedHistory::new(&Store, store_calls(ops))
        .decide(false, &mut unlimited)
        .is_linearizable()
}

/// Verifies the evidence for the revision engine's verdict. A linearization must replay correctly.
/// A counterexample must be non-linearizable, and become linearizable if any one call is removed.
fn verify_proof(ops: &[CompletedOp], none: &OutOfModel) -> Result<(), String> {
    match check_history(ops, none, &mut unlimited) {
        Ok(fills) => replay(
            &Store,
            &store_calls(ops),
            &order(ops, &fills)
                .iter()
                .map(|id| CallId(id.0))
                .collect::<Vec<_>>(),
        )
        .map_err(|why| format!("the linearization fails when it is replayed: {why}")),
        Err(CheckFailure::Invalid(conflict)) => {
            let MinimalCore {
                calls: part,
                relaxed,
                one_minimal,
                ..
            } = minimize(
                ops,
                none,
                &conflict.witness.ops,
                Effort::HIGH,
                &mut unlimited,
            );
            let relax = |op: &CompletedOp, kept: &[OpId]| match op.end {
                OpEnd::Ok(..) if kept.contains(&op.id) => Some(op.clone()),
                OpEnd::Ok(..) if !op.ask.may_write() => None,
                _ => Some(CompletedOp {
                    end: OpEnd::Open,
                    ended_at: usize::MAX,
                    position: None,
                    ..op.clone()
                }),
            };
            let has_order = |kept: &[OpId]| {
                let some: Vec<CompletedOp> = ops.iter().filter_map(|op| relax(op, kept)).collect();
                has_generic_order(&some)
            };
            let without = |id: &OpId| {
                part.iter()
                    .copied()
                    .filter(|other| other != id)
                    .collect::<Vec<_>>()
            };
            match part.iter().find(|id| !has_order(&without(id))) {
                _ if part.is_empty() || !one_minimal => {
                    Err("no minimal counterexample was found".to_string())
                }
                _ if has_order(&part) => Err(format!(
                    "the counterexample {part:?} is linearizable (with {relaxed} other writes \
                     treated as having unknown outcomes)"
                )),
                Some(id) => Err(format!(
                    "the counterexample {part:?} is not minimal: {id} is redundant"
                )),
                None => Ok(()),
            }
        }
        Err(_) => Ok(()),
    }
}

/// Generates a random history and checks it with the generic search, the exact revision search and
/// the single-pass replay.
///
/// # Errors
/// If the engines disagree. The message contains their results and the history.
pub fn differential(rng: &mut SeededStream) -> Result<DifferentialResult, String> {
    let ops = random_history(rng);
    let none = OutOfModel::default();
    let found = search(&ops, &none, false, &mut unlimited);
    let quickly = Log::of(&ops).map_or(Err(ReplayFailure::Unsure), |log| {
        find_linearization(&log, &none, 0, &mut unlimited)
    });
    let legal = has_generic_order(&ops);
    let fits = match (&found, &quickly) {
        (Ok(_), Ok(_) | Err(ReplayFailure::Unsure)) => legal,
        (Err(CheckFailure::Invalid(_)), Err(_)) => !legal,
        _ => false,
    };
    let proved = verify_proof(&ops, &none);
    if !fits || proved.is_err() {
        let line = |op: &CompletedOp| format!("{op:?}\n");
        let history: String = ops.iter().map(line).collect();
        return Err(format!(
            "linearizable by the generic search: {legal}; exact search: {found:?}; \
             single pass: {quickly:?}; proof: {proved:?}\n{history}"
        ));
    }
    let claimed = ops
        .iter()
        .filter(|op| op.output().is_some_and(|o| modified(&op.ask, o)))
        .count() as u64;
    let last = ops.iter().filter_map(|op| op.position).max().unwrap_or(1);
    Ok(DifferentialResult {
        legal,
        quickly: quickly != Err(ReplayFailure::Unsure),
        gaps: last.saturating_sub(claimed + 1),
    })
}
