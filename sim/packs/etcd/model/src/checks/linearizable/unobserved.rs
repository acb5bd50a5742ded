//! Simplifies the writes to a register that have unknown outcomes, and whose values no operation
//! observed or expected.
//!
//! Such a write can only explain why a compare-and-swap failed. Any of them does that equally well,
//! so a search that distinguishes them is exponential in the number of those failures.

use squall_collections::LookupSet;
use squall_linear::{Call, NEVER, RegisterOp, RegisterResponse, Value};

pub(super) type RegisterCall = Call<RegisterOp<Value>, RegisterResponse<Value>>;

/// Returns the value that replaces the unobserved ones. It is not text, so no client can write it.
fn placeholder() -> Value {
    Value::list([Value::text("unobserved")])
}

/// Returns a history that is linearizable if and only if `calls` is. All its unobserved writes have
/// the same value, and each of them may precede a failed compare-and-swap.
pub(super) fn merged(calls: &[RegisterCall]) -> Vec<RegisterCall> {
    let (mut mentioned, mut last_mismatch) = (LookupSet::default(), None);
    for call in calls {
        if let RegisterOp::Cas { from, .. } = &call.input {
            mentioned.insert(from);
        }
        match &call.output {
            Some(RegisterResponse::Holds(value)) => _ = mentioned.insert(value),
            Some(RegisterResponse::Swapped(false)) => {
                last_mismatch = last_mismatch.max(Some(call.returned));
            }
            Some(RegisterResponse::Written | RegisterResponse::Swapped(true)) | None => {}
        }
    }
    let (mut simplified, placeholder) = (Vec::new(), placeholder());
    for mut call in calls.iter().cloned() {
        if let RegisterOp::Write(value) | RegisterOp::Cas { to: value, .. } = &mut call.input
            && call.returned == NEVER
            && !mentioned.contains(&*value)
        {
            if last_mismatch < Some(call.invoked) {
                continue;
            }
            value.clone_from(&placeholder);
        }
        simplified.push(call);
    }
    simplified
}

/// Returns the result of [`merged`] without its unobserved compare-and-swaps, which still differ in
/// the values that they expect. If this history is linearizable, so is the whole one.
pub(super) fn without_swaps(merged: &[RegisterCall]) -> Vec<RegisterCall> {
    let placeholder = placeholder();
    let is_unobserved_swap = |call: &RegisterCall| matches!(&call.input, RegisterOp::Cas { to, .. } if *to == placeholder);
    Vec::from_iter(merged.iter().filter(|it| !is_unobserved_swap(it)).cloned())
}

#[cfg(test)]
mod tests {
    use super::{super::decide_register, *};
    use crate::ops::SeededStream;
    use squall_linear::{CallId, Decision, Progress, Register, decide, some_order_exists};

    fn call(
        id: usize,
        (input, output): (RegisterOp<Value>, RegisterResponse<Value>),
        (invoked, returned): (usize, usize),
    ) -> RegisterCall {
        let output = (returned != NEVER).then_some(output);
        Call {
            id: CallId(id as u64),
            input,
            output,
            invoked,
            returned,
        }
    }

    fn random_history(rng: &mut SeededStream) -> Vec<RegisterCall> {
        let values = [0, 1, 2, 3, 4].map(|n| if n == 0 { Value::Nil } else { Value::Int(n) });
        let draw = |id: usize| {
            let (old, new) = (
                rng.pick(&values[..3]).clone(),
                rng.pick(&values[1..]).clone(),
            );
            let operation = match *rng.pick(&["get", "put", "cas", "cas"]) {
                "get" => (RegisterOp::Read, RegisterResponse::Holds(old)),
                "put" => (RegisterOp::Write(new), RegisterResponse::Written),
                _ => (
                    RegisterOp::Cas { from: old, to: new },
                    RegisterResponse::Swapped(rng.ratio(1, 4)),
                ),
            };
            let returned = if rng.ratio(1, 2) {
                NEVER
            } else {
                10 * (id + rng.pick(&[0, 0, 1, 2])) + id + 1
            };
            call(id, operation, (10 * id, returned))
        };
        (0..7).map(draw).collect()
    }

    #[test]
    fn verdicts_agree_with_brute_force() {
        let (register, mut rng) = (
            Register(Value::Nil),
            squall_history::stream(0, "unobserved"),
        );
        let (mut valid, mut only_with_swaps) = (0, 0);
        for _ in 0..3000 {
            let calls = random_history(&mut rng);
            let (expected, merged) = (some_order_exists(&register, &calls), merged(&calls));
            assert_eq!(some_order_exists(&register, &merged), expected, "{calls:?}");
            let decision = decide(&register, &merged, false, &mut |_| true);
            assert_eq!(decision.is_linearizable(), expected, "{calls:?}");
            let needs_no_swap = some_order_exists(&register, &without_swaps(&merged));
            assert!(expected || !needs_no_swap, "{calls:?}");
            valid += u32::from(expected);
            only_with_swaps += u32::from(expected && !needs_no_swap);
        }
        assert!(
            (300..2700).contains(&valid) && only_with_swaps > 0,
            "{valid}, {only_with_swaps}"
        );
    }

    #[test]
    fn five_hundred_unknown_outcomes_need_few_states() {
        let mut calls = Vec::new();
        let mut add = |operation, is_known: bool| {
            let id = calls.len();
            calls.push(call(
                id,
                operation,
                (2 * id, if is_known { 2 * id + 1 } else { NEVER }),
            ));
        };
        let write = |value| {
            (
                RegisterOp::Write(Value::Int(value)),
                RegisterResponse::Written,
            )
        };
        let failed_swap = |from, to| {
            let (from, to) = (Value::Int(from), Value::Int(to));
            (
                RegisterOp::Cas { from, to },
                RegisterResponse::Swapped(false),
            )
        };
        // In each round, only one of the unknown writes can explain the failure of the last call.
        for round in (0..25).map(|round| 100 * round) {
            add(write(round), true);
            for offset in 1..=10 {
                add(write(round + offset), false);
                add(failed_swap(round, round + 10 + offset), false);
            }
            add(failed_swap(round, round + 99), true);
        }
        let register = Register(Value::Nil);
        let mut is_cheap = |progress: Progress| progress.visits < 100_000;
        assert!(
            decide_register(&register, calls.clone(), &mut is_cheap)
                .1
                .is_linearizable()
        );
        // A stale read in the second round.
        calls[43].input = RegisterOp::Read;
        calls[43].output = Some(RegisterResponse::Holds(Value::Int(0)));
        let (_, decision) = decide_register(&register, calls, &mut is_cheap);
        assert!(matches!(decision, Decision::Stuck(_)));
    }
}
