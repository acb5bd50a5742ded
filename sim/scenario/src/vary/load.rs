//! Varies the clients' load: the workloads that run, and their pace, operations and values.

use crate::{
    language::Part,
    workloads::{Commands, Workload},
};
use squall_history::{Op, SeededStream};

/// Returns whether the workload has a write that a healthy service completes promptly.
fn writes(workload: &dyn Workload) -> bool {
    workload.asks().iter().any(Op::is_plain_write)
}

/// Keeps a random subset of the workloads, so that each gets more of the run's time and faults. The
/// subset includes a workload that writes, if there is one, and any commands.
pub(super) fn keep_subset(workloads: &mut Vec<Box<dyn Workload>>, rng: &mut SeededStream) {
    let mut order: Vec<usize> = (0..workloads.len()).collect();
    rng.shuffle(&mut order);
    let count = rng.in_range(order.len().div_ceil(3) as u64..=order.len() as u64);
    let mut kept = order[..count as usize].to_vec();
    kept.extend(order.iter().find(|i| writes(&*workloads[**i])));
    *workloads = (0..workloads.len())
        .filter(|i| kept.contains(i) || Commands::of(&*workloads[*i]).is_some())
        .map(|i| workloads[i].clone())
        .collect();
}

/// Multiplies all pauses between operations by one random factor. Long runs get a lighter load, or
/// they would use most of a sweep's time.
pub(super) fn vary_pace(
    workloads: &mut [Box<dyn Workload>],
    is_long: bool,
    rng: &mut SeededStream,
) {
    let quarters: &[u32] = if is_long {
        &[4, 8, 12, 16, 16, 80]
    } else {
        &[1, 2, 4, 4, 4, 4, 8, 8, 12, 80]
    };
    let (times, divisor) = (*rng.pick(quarters), 4);
    for workload in workloads {
        (**workload).parts(&mut |key, part| {
            if let ("think", Part::Span(think)) = (key, part) {
                think.min = think.min * times / divisor;
                think.max = think.max * times / divisor;
            }
        });
    }
}

/// Keeps the largest value size of each workload for a few seeds, and lowers it for the others and
/// for long runs.
pub(super) fn vary_value_size(
    workloads: &mut [Box<dyn Workload>],
    is_long: bool,
    rng: &mut SeededStream,
) {
    let largest = if is_long { 32 << 10 } else { u64::MAX };
    let limit = *rng.pick(&[
        2 << 10,
        2 << 10,
        4 << 10,
        4 << 10,
        8 << 10,
        32 << 10,
        largest,
    ]);
    for workload in workloads {
        (**workload).parts(&mut |key, part| {
            if let ("value_size", Part::Number(size, min, _)) = (key, part) {
                *size = (*size).min(limit).max(min);
            }
        });
    }
}

/// Returns the weights in the workload's `mix`, which are empty if it has none.
pub(crate) fn weights(workload: &dyn Workload) -> Vec<u64> {
    let mut all = Vec::new();
    (*workload.boxed()).parts(&mut |key, part| {
        if let ("mix", Part::Number(weight, ..)) = (key, part) {
            all.push(*weight);
        }
    });
    all
}

/// Returns a copy of the workload whose operation at index `i` has the weight `weight(i)`.
pub(crate) fn with_weights(
    workload: &dyn Workload,
    weight: impl Fn(usize) -> u64,
) -> Box<dyn Workload> {
    let (mut changed, mut index) = (workload.boxed(), 0);
    (*changed).parts(&mut |key, part| {
        if let ("mix", Part::Number(old, min, max)) = (key, part) {
            *old = weight(index).clamp(min, max);
            index += 1;
        }
    });
    changed
}

/// Returns whether the operation at this index of the workload's `mix` may write.
pub(crate) fn may_write(workload: &dyn Workload, op: usize) -> bool {
    let alone = with_weights(workload, |i| u64::from(i == op));
    alone.asks().iter().any(Op::may_write)
}

/// Reweights the operations of each workload that has a `mix`. Every operation of the scenario
/// remains possible, and no other becomes so.
pub(super) fn vary_mix(workloads: &mut [Box<dyn Workload>], rng: &mut SeededStream) {
    #[derive(Clone, Copy)]
    enum Emphasis {
        None,
        Reads,
        Writes,
        Random,
    }
    let emphasis = *rng.pick(&[
        Emphasis::None,
        Emphasis::Reads,
        Emphasis::Writes,
        Emphasis::Random,
        Emphasis::Random,
    ]);
    for workload in workloads {
        let old = weights(&**workload);
        let may_write = |op: usize| may_write(&**workload, op);
        let factors: Vec<u64> = (0..old.len())
            .map(|op| match emphasis {
                Emphasis::Reads if !may_write(op) => 20,
                Emphasis::Writes if may_write(op) => 5,
                Emphasis::Random => *rng.pick(&[1, 1, 20]),
                _ => 1,
            })
            .collect();
        *workload = with_weights(&**workload, |op| old[op] * factors[op]);
    }
}
