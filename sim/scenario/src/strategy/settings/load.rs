//! Draws the words of `swarm.vary` that concern the load: the workloads that run, and their clients,
//! keys, pace, operations and values.

use crate::{
    language::Part,
    strategy::Draft,
    workloads::{Commands, may_write, weights, with_number, with_weights},
};
use squall_history::{Op, SeededStream};

/// Returns whether this is one of the few long runs among short ones. They get a lighter load, or
/// they would use most of a sweep's time.
fn is_long(draft: &Draft<'_>) -> bool {
    !draft.is_short && draft.plan.swarm_shape.short_runs.is_some()
}

/// Keeps a random subset of the workloads, so that each gets more of the run's time and faults. The
/// subset includes a workload that writes, if there is one, and any commands.
pub(super) fn subset(draft: &mut Draft<'_>, rng: &mut SeededStream) {
    let workloads = &mut draft.plan.workloads;
    let mut order: Vec<usize> = (0..workloads.len()).collect();
    rng.shuffle(&mut order);
    let count = rng.in_range(order.len().div_ceil(3) as u64..=order.len() as u64);
    let mut kept = order[..count as usize].to_vec();
    let writes = |i: &&usize| workloads[**i].asks().iter().any(Op::is_plain_write);
    kept.extend(order.iter().find(writes));
    *workloads = (0..workloads.len())
        .filter(|i| kept.contains(i) || Commands::of(&*workloads[*i]).is_some())
        .map(|i| workloads[i].clone())
        .collect();
}

pub(super) fn clients(draft: &mut Draft<'_>, rng: &mut SeededStream) {
    scale(draft, "clients", 12, rng);
}

pub(super) fn keys(draft: &mut Draft<'_>, rng: &mut SeededStream) {
    scale(draft, "keys", 40, rng);
}

fn scale(draft: &mut Draft<'_>, key: &str, most: u64, rng: &mut SeededStream) {
    for workload in &mut draft.plan.workloads {
        let draw = |n: u64| (*rng.pick(&[1, n.div_ceil(2), n, 2 * n])).clamp(1, most);
        *workload = with_number(&**workload, key, draw);
    }
}

/// Multiplies all pauses between operations by one random factor.
pub(super) fn pace(draft: &mut Draft<'_>, rng: &mut SeededStream) {
    let quarters: u32 = if is_long(draft) {
        *rng.pick(&[4, 8, 12, 16, 16, 80])
    } else {
        *rng.pick(&[1, 2, 4, 4, 4, 4, 8, 8, 12, 80])
    };
    for workload in &mut draft.plan.workloads {
        (**workload).parts(&mut |key, part| {
            if let ("think", Part::Span(think)) = (key, part) {
                think.min = think.min * quarters / 4;
                think.max = think.max * quarters / 4;
            }
        });
    }
}

/// Keeps the largest value size of each workload for a few seeds, and lowers it for the others.
pub(super) fn value_size(draft: &mut Draft<'_>, rng: &mut SeededStream) {
    let largest = if is_long(draft) { 32 } else { u64::MAX };
    let limit = rng
        .pick(&[2, 2, 4, 4, 8, 32, largest])
        .saturating_mul(1 << 10);
    for workload in &mut draft.plan.workloads {
        (**workload).parts(&mut |key, part| {
            if let ("value_size", Part::Number(size, min, _)) = (key, part) {
                *size = (*size).min(limit).max(min);
            }
        });
    }
}

/// Reweights the operations of each workload that has a `mix`. Every operation of the scenario
/// remains possible, and no other becomes so.
pub(super) fn mix(draft: &mut Draft<'_>, rng: &mut SeededStream) {
    // The factors for reads and for writes, or `None` for a random one for each operation.
    let emphasis = *rng.pick(&[Some((1, 1)), Some((20, 1)), Some((1, 5)), None, None]);
    for workload in &mut draft.plan.workloads {
        let old = weights(&**workload);
        let factors = Vec::from_iter((0..old.len()).map(|op| match emphasis {
            Some((_, writes)) if may_write(&**workload, op) => writes,
            Some((reads, _)) => reads,
            None => *rng.pick(&[1, 1, 20]),
        }));
        *workload = with_weights(&**workload, |op| old[op] * factors[op]);
    }
}
