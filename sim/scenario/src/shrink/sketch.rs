//! Sketches: small plans with the last few faults before the violation and a few operations.
//!
//! A small run costs about a hundredth of a large one, so trying all sketches is cheaper than one
//! pass over a large plan.

use super::{
    edits::{script_of, validated, with_script},
    times::{cut, earlier, round_up},
};
use crate::{
    model::{ScheduledFault, When, WrittenPlan},
    values::{SampledSpan, Span},
    workloads::{Script, ScriptOp},
};
use squall_collections::DynSort;
use std::{collections::BTreeMap, time::Duration};

/// The numbers of faults that a sketch (a small trial plan) may have. `OPS` lists the numbers of
/// operations.
const FAULTS: [usize; 4] = [0, 1, 2, 4];
const OPS: [usize; 7] = [0, 1, 2, 4, 8, 16, 32];

/// The maximum size of a sketch (a small trial plan), measured as an index into `FAULTS` plus an
/// index into `OPS`. Above this size, reducing the original plan is faster than trying sketches.
pub(super) const LARGEST: usize = 6;

/// The size up to which a sketch (a small trial plan) is cheap enough to retry with more timing
/// seeds.
pub(super) const SMALL: usize = 3;

/// The look-back period for choosing operations: a sketch (a small trial plan) may include
/// operations from up to this long before its first fault.
const LEAD_TIME: Duration = Duration::from_millis(300);

/// The time to allow for the first election.
const ELECTION: Duration = Duration::from_millis(1_000);

/// The time that a new client needs to find the leader on slow links.
const LEADER_DISCOVERY: Duration = Duration::from_millis(220);
/// The maximum number of operations in a sketch (a small trial plan) that uses slow links.
const SLOW_OPS: usize = 8;
/// The number of clients that share the operations of a sketch (a small trial plan) that uses slow
/// links.
const SLOW_CLIENTS: u32 = 2;
const SLOW_OP_INTERVAL: Duration = Duration::from_millis(15);

/// Returns small trial plans (sketches), each with a few of `plan`'s faults and operations from
/// before the time `violated`. They are sorted by ascending size, up to `size_max`. The list is
/// empty if `plan` has no script.
pub(super) fn sketches(
    plan: &WrittenPlan,
    violated: Duration,
    size_max: usize,
) -> Vec<WrittenPlan> {
    let Some(script) = script_of(plan) else {
        return vec![];
    };
    let happened = |fault: &&ScheduledFault| !matches!(fault.when, When::At(at) if at >= violated);
    let faults: Vec<ScheduledFault> = plan.faults.iter().filter(happened).cloned().collect();
    let mut all: Vec<(usize, WrittenPlan)> = Vec::new();
    for (size, count) in FAULTS
        .into_iter()
        .enumerate()
        .take_while(|(_, count)| *count <= faults.len())
    {
        let last = &faults[faults.len() - count..];
        let first = earliest_start(last);
        let from = first
            .unwrap_or(violated.saturating_sub(ELECTION))
            .saturating_sub(LEAD_TIME);
        let near: Vec<&ScriptOp> = script
            .ops
            .all
            .iter()
            .filter(|line| line.at >= from && line.at <= violated)
            .collect();
        for Sample { size: more, ops } in original_op_samples(&near, first) {
            all.extend(sketch(plan, last, ops, violated).map(|sketch| (size + more, sketch)));
        }
        for Sample { size: more, ops } in simplest_writes(&script, &near, first.unwrap_or(violated))
        {
            let slow = sketch(plan, last, ops, violated).map(slower);
            all.extend(
                slow.iter()
                    .flat_map(by_role)
                    .chain(slow.clone())
                    .map(|sketch| (size + more, sketch)),
            );
        }
    }
    all.dyn_sort_by_key(|(size, _)| *size);
    all.into_iter()
        .take_while(|(size, _)| *size <= size_max)
        .map(|(_, sketch)| sketch)
        .collect()
}

fn earliest_start(faults: &[ScheduledFault]) -> Option<Duration> {
    faults
        .iter()
        .filter_map(|fault| {
            if let When::At(at) = fault.when {
                Some(at)
            } else {
                None
            }
        })
        .min()
}

/// The operations of a sketch.
struct Sample {
    /// The position of their number in `OPS`.
    size: usize,
    ops: Vec<ScriptOp>,
}

/// Returns subsets of the operations in `near`: evenly spaced operations, the operations around the
/// first fault, and the last operations.
fn original_op_samples(near: &[&ScriptOp], first_fault: Option<Duration>) -> Vec<Sample> {
    let hit = near
        .iter()
        .position(|line| Some(line.at) >= first_fault)
        .unwrap_or(0);
    let mut all = Vec::new();
    for (size, many) in OPS
        .into_iter()
        .enumerate()
        .take_while(|(_, many)| *many <= near.len())
    {
        let mut choose = |indices: &mut dyn Iterator<Item = usize>| {
            all.push(Sample {
                size,
                ops: indices
                    .filter_map(|at| near.get(at))
                    .map(|line| (*line).clone())
                    .collect(),
            });
        };
        choose(&mut (0..many).map(|i| (2 * i + 1) * near.len() / (2 * many)));
        if many > 0 {
            let around = hit.saturating_sub(many.div_ceil(2));
            choose(&mut (around..around + many));
            choose(&mut (near.len() - many..near.len()));
        }
    }
    all
}

/// Returns scripts made of the 1, 2, 4 and 8 simplest writes in `near`. A write is simpler if its
/// YAML is shorter. The writes of a script run in quick succession, and the last one starts at
/// `until`.
///
/// Only simple writes are used, because reads leave no state for a fault to damage, and complex
/// writes may depend on state that does not exist so early in a run.
fn simplest_writes(script: &Script, near: &[&ScriptOp], until: Duration) -> Vec<Sample> {
    let length = |line: &ScriptOp| {
        (script.ops.lines.write)(&line.op)
            .map_or(usize::MAX, |(_, value)| format!("{value:?}").len())
    };
    let mut writes: Vec<&ScriptOp> = near
        .iter()
        .copied()
        .filter(|line| line.op.may_write() && line.at <= until)
        .collect();
    writes.dyn_sort_by_key(|line| (length(line), line.at));
    let sizes = OPS
        .into_iter()
        .enumerate()
        .skip(1)
        .take_while(|(_, many)| *many <= writes.len().min(SLOW_OPS));
    let in_turn = |many: usize| {
        let at = |i: usize| until.saturating_sub(SLOW_OP_INTERVAL * (many - 1 - i) as u32);
        let lines = writes[..many].iter().enumerate();
        lines
            .map(|(i, line)| ScriptOp {
                client: i as u32 % SLOW_CLIENTS + 1,
                at: at(i),
                op: line.op.clone(),
            })
            .collect()
    };
    sizes
        .map(|(size, many)| Sample {
            size,
            ops: in_turn(many),
        })
        .collect()
}

/// Returns the plan reduced to these faults and operations and the clients that they need. Their
/// times are shifted so that they start soon after the first election.
fn sketch(
    plan: &WrittenPlan,
    faults: &[ScheduledFault],
    mut ops: Vec<ScriptOp>,
    violated: Duration,
) -> Option<WrittenPlan> {
    let mut names: BTreeMap<u32, u32> = BTreeMap::new();
    for line in &mut ops {
        let next = names.len() as u32 + 1;
        line.client = *names.entry(line.client).or_insert(next);
    }
    let first = earliest_start(faults)
        .into_iter()
        .chain(ops.iter().map(|line| line.at).min())
        .min();
    let mut some = with_script(plan, names.len().max(1) as u32, ops);
    some.faults = faults.to_vec();
    let some = cut(&some, round_up(violated + Duration::from_millis(100)));
    validated(match first {
        Some(first) if first > ELECTION => earlier(&some, first - ELECTION),
        Some(_) => some,
        None => cut(&some, ELECTION.min(some.duration)),
    })
}

/// Slows down the plan's disks and links, which lengthens the time window in which a fault triggers
/// the bug.
fn slower(mut plan: WrittenPlan) -> WrittenPlan {
    if plan.profile.capabilities.durable {
        plan.cluster.disk.sync = SampledSpan(Span::millis(20, 60));
    }
    plan.cluster.network.latency = SampledSpan(Span::millis(10, 50));
    for fault in &mut plan.faults {
        if let When::At(at) = &mut fault.when {
            *at += LEADER_DISCOVERY;
        }
    }
    plan.duration += round_up(LEADER_DISCOVERY);
    plan
}

/// Returns variations of a single-fault plan in which the fault targets a role, such as the leader.
fn by_role(plan: &WrittenPlan) -> Vec<WrittenPlan> {
    let [only] = &plan.faults[..] else {
        return vec![];
    };
    let others = only
        .fault
        .alternatives()
        .into_iter()
        .filter(|other| **other != *only.fault);
    let with = |fault| {
        let mut candidate = plan.clone();
        candidate.faults[0].fault = fault;
        validated(candidate)
    };
    others.filter_map(with).collect()
}
