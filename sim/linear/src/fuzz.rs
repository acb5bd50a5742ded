//! Differential fuzzing of the checker.
//!
//! Each random history is decided by brute force and by every search, and the verdicts must agree.
//! Linearizations are replayed and counterexamples are rechecked. For a valid history, the
//! reductions that minimize counterexamples must also keep it valid.

use crate::{
    AppendKv, Bank, Call, CallId, CallOf, Counter, Decision, IncrementalChecker, Model,
    MultiRegister, Mutex, NEVER, NotLinearizable, Progress, Queue, Register, RegisterOp,
    RegisterResponse, Set, Stack, UnorderedQueue, Value, decide, decide_from,
    erased::{Erased, OpaqueCall, erased},
    explain::{stays_linearizable, suffix},
    frontier::{Strategy, decide_with, visit_returns},
    has_no_order, minimal_counterexample,
    models::{append_kv, bank, counter, multi_register, mutex, queue, set, stack},
    refute::{refute_by_pairs, refute_by_parts},
    replay,
    simplify::with_pairs,
    some_order_exists, unlimited,
};
use squall_collections::DynSort;
use std::sync::Arc;

/// The maximum number of configurations that an approximate search may visit. A limit is needed
/// because the relaxed search may not terminate, for example if it can repeat an indeterminate
/// enqueue forever.
const APPROXIMATE_VISITS_MAX: u64 = 1 << 10;

/// A source of randomness: given `n`, it returns a number below `n`.
pub type RandomBelow<'d> = &'d mut dyn FnMut(u64) -> u64;

/// A summary of one fuzzed history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Round {
    /// Whether the history is linearizable.
    pub legal: bool,
    /// The number of calls.
    pub calls: usize,
    /// The number of calls in a minimal counterexample, or 0 if the history is linearizable.
    pub minimal: usize,
}

/// Generates a random history for a random built-in model, and passes it to [`compare`].
///
/// # Errors
/// If [`compare`] fails.
pub fn round(draw: RandomBelow<'_>) -> Result<Round, String> {
    use {queue::QueueOp, stack::StackOp};
    match draw(10) {
        0 => {
            let input = |draw: RandomBelow<'_>| match draw(3) {
                0 => RegisterOp::Read,
                1 => RegisterOp::Write(draw(3) + 1),
                _ => RegisterOp::Cas {
                    from: draw(4),
                    to: draw(3) + 1,
                },
            };
            let output = |draw: RandomBelow<'_>, input: &RegisterOp<u64>| match input {
                RegisterOp::Read => RegisterResponse::Holds(draw(4)),
                RegisterOp::Write(_) => RegisterResponse::Written,
                RegisterOp::Cas { .. } => RegisterResponse::Swapped(draw(2) == 0),
            };
            compare(&Register(0), &history(&Register(0), draw, &input, &output))
        }
        1 => {
            use append_kv::AppendKvOp;
            let model = AppendKv {
                grows: draw(2) == 0,
            };
            let text =
                |draw: RandomBelow<'_>| -> Arc<str> { ["a", "b", "ab"][draw(3) as usize].into() };
            let input = |draw: RandomBelow<'_>| match draw(5) {
                0 | 1 => AppendKvOp::Get,
                2 if !model.grows => AppendKvOp::Put(text(draw)),
                _ => AppendKvOp::Append(text(draw)),
            };
            let output = |draw: RandomBelow<'_>, input: &AppendKvOp| {
                let shown = || {
                    (0..draw(4))
                        .map(|_| text(draw).to_string())
                        .collect::<String>()
                        .into()
                };
                (*input == AppendKvOp::Get).then(shown)
            };
            compare(&model, &history(&model, draw, &input, &output))
        }
        2 => {
            use set::{SetOp, SetResponse};
            let member = |draw: RandomBelow<'_>| Value::Int(draw(3) as i64);
            let input = |draw: RandomBelow<'_>| match draw(5) {
                0 | 1 => SetOp::Add(member(draw)),
                2 => SetOp::Remove(member(draw)),
                3 => SetOp::Contains(member(draw)),
                _ => SetOp::Read,
            };
            let output = |draw: RandomBelow<'_>, input: &SetOp| match input {
                SetOp::Add(_) | SetOp::Remove(_) => SetResponse::Done,
                SetOp::Contains(_) => SetResponse::Has(draw(2) == 0),
                SetOp::Read => {
                    let mask = draw(8);
                    SetResponse::Members(
                        (0..3)
                            .filter(|i| mask >> i & 1 == 1)
                            .map(Value::Int)
                            .collect(),
                    )
                }
            };
            compare(&Set, &history(&Set, draw, &input, &output))
        }
        3 => collection_round(&Queue, draw, QueueOp::Enqueue, QueueOp::Dequeue),
        4 => {
            use mutex::MutexOp;
            let input = |draw: RandomBelow<'_>| {
                let process = Value::Int(draw(3) as i64);
                if draw(2) == 0 {
                    MutexOp::Acquire(process)
                } else {
                    MutexOp::Release(process)
                }
            };
            compare(&Mutex, &history(&Mutex, draw, &input, &|_, _| ()))
        }
        5 => collection_round(&Stack, draw, StackOp::Push, StackOp::Pop),
        6 => collection_round(&UnorderedQueue, draw, QueueOp::Enqueue, QueueOp::Dequeue),
        7 => {
            use counter::CounterOp;
            let input = |draw: RandomBelow<'_>| {
                if draw(2) == 0 {
                    CounterOp::Read
                } else {
                    CounterOp::Add(draw(4) as i64 - 1)
                }
            };
            let output = |draw: RandomBelow<'_>, input: &CounterOp| {
                (*input == CounterOp::Read).then(|| draw(8) as i64 - 2)
            };
            compare(&Counter(0), &history(&Counter(0), draw, &input, &output))
        }
        8 => {
            use bank::BankOp;
            let account = |n: u64| Value::Int(n as i64);
            let model = Bank([(account(0), 2), (account(1), 2)].into());
            let input = |draw: RandomBelow<'_>| match draw(2) {
                0 => BankOp::Read,
                _ => {
                    let from = draw(2);
                    BankOp::Transfer {
                        from: account(from),
                        to: account(1 - from),
                        amount: draw(3) as i64,
                    }
                }
            };
            let output = |draw: RandomBelow<'_>, input: &BankOp| {
                let on = draw(6) as i64 - 1;
                let other = if draw(6) == 0 { draw(6) as i64 } else { 4 - on };
                (*input == BankOp::Read).then(|| [(account(0), on), (account(1), other)].into())
            };
            compare(&model, &history(&model, draw, &input, &output))
        }
        _ => {
            use multi_register::Step;
            let step = |draw: RandomBelow<'_>| {
                let (key, value) = (
                    Value::Int(draw(2) as i64),
                    if draw(3) == 0 {
                        Value::Nil
                    } else {
                        Value::Int(draw(2) as i64)
                    },
                );
                if draw(2) == 0 {
                    Step::Read(key, Some(value))
                } else {
                    Step::Write(key, value)
                }
            };
            let input =
                |draw: RandomBelow<'_>| (0..draw(2) + 1).map(|_| step(draw)).collect::<Vec<_>>();
            let model = MultiRegister::default();
            compare(&model, &history(&model, draw, &input, &|_, _| ()))
        }
    }
}

/// Runs a [`round`] on a queue or a stack, whose operations are `insert` and `remove`.
fn collection_round<M: Model<State: 'static, Input: 'static, Output = Value>>(
    model: &M,
    draw: RandomBelow<'_>,
    insert: fn(Value) -> M::Input,
    remove: M::Input,
) -> Result<Round, String> {
    let input = |draw: RandomBelow<'_>| match draw(2) {
        0 => remove.clone(),
        _ => insert(Value::Int(draw(4) as i64)),
    };
    let output = |draw: RandomBelow<'_>, _: &M::Input| match draw(5) {
        0 => Value::Nil,
        n => Value::Int(n as i64 - 1),
    };
    compare(model, &history(model, draw, &input, &output))
}

/// Generates a history by running a few processes against the model. Some responses are lost, and
/// some may be wrong.
fn history<M: Model>(
    model: &M,
    draw: RandomBelow<'_>,
    input: &dyn Fn(RandomBelow<'_>) -> M::Input,
    output: &dyn Fn(RandomBelow<'_>, &M::Input) -> M::Output,
) -> Vec<CallOf<M>> {
    let processes = draw(6) + 1;
    let (is_correct, mut state) = (draw(2) > 0, model.init());
    let drops_responses = draw(3) > 0;
    let mut calls: Vec<CallOf<M>> = Vec::new();
    let mut busy: Vec<Option<usize>> = vec![None; processes as usize];
    // Calls whose response was lost. They may still take effect later.
    let mut indeterminate: Vec<usize> = Vec::new();
    for position in 0..draw(18) as usize + 2 {
        let process = draw(processes) as usize;
        if !indeterminate.is_empty() && draw(4) == 0 {
            let call = indeterminate.swap_remove(draw(indeterminate.len() as u64) as usize);
            if let Some(next) = model.step(&state, &calls[call].input, None) {
                state = next;
            }
        }
        match busy[process].take() {
            None => {
                busy[process] = Some(calls.len());
                let id = CallId(calls.len() as u64 + 1);
                calls.push(Call {
                    id,
                    input: input(draw),
                    output: None,
                    invoked: position,
                    returned: NEVER,
                });
            }
            Some(call) if drops_responses && draw(6) == 0 => indeterminate.push(call),
            Some(i) => {
                let call = &calls[i];
                // Try a few random responses to find one that is legal now.
                let mut response = output(draw, &call.input);
                if is_correct || draw(3) > 0 {
                    for _ in 0..24 {
                        if model.step(&state, &call.input, Some(&response)).is_some() {
                            break;
                        }
                        response = output(draw, &call.input);
                    }
                }
                match model.step(&state, &call.input, Some(&response)) {
                    Some(next) => state = next,
                    None if is_correct => {
                        busy[process] = Some(i);
                        continue;
                    }
                    None => {}
                }
                (calls[i].output, calls[i].returned) = (Some(response), position);
            }
        }
    }
    calls.retain(|call| drops_responses || call.returned != NEVER);
    calls
}

/// Decides a history with every algorithm and compares the results with brute force.
///
/// # Errors
/// If an algorithm disagrees, or returns a wrong linearization or counterexample. The message
/// includes the history.
pub fn compare<M>(model: &M, calls: &[CallOf<M>]) -> Result<Round, String>
where
    M: Model<State: 'static, Input: 'static, Output: 'static>,
{
    let calls: Vec<OpaqueCall> = calls.iter().cloned().map(erased).collect();
    compare_erased(&Erased::borrowed(model), &calls)
}

fn compare_erased(model: &Erased<'_>, calls: &[OpaqueCall]) -> Result<Round, String> {
    let legal = some_order_exists(model, calls);
    let compare_all = || {
        compare_searches(model, calls, legal)?;
        compare_shortcuts(model, calls, legal)?;
        compare_incremental(model, calls, legal)?;
        if legal {
            check_reductions(model, calls).map(|()| 0)
        } else {
            check_counterexample(model, calls)
        }
    };
    let minimal = compare_all().map_err(|what| {
        let not = if legal { "" } else { "not " };
        let lines: String = calls.iter().map(|call| show_call(model, call)).collect();
        format!("{what}; according to brute force, the history is {not}linearizable:\n{lines}")
    })?;
    Ok(Round {
        legal,
        calls: calls.len(),
        minimal,
    })
}

fn show_call(model: &Erased<'_>, call: &OpaqueCall) -> String {
    let returned = match call.returned {
        NEVER => "never".to_string(),
        position => position.to_string(),
    };
    let shown = model.show_call(&call.input, call.output.as_ref());
    format!("{}: {shown} [{}..{returned}]\n", call.id, call.invoked)
}

/// Compares the exact search, the approximate ones and the search of the simplified history.
fn compare_searches(model: &Erased<'_>, calls: &[OpaqueCall], legal: bool) -> Result<(), String> {
    let verify = |search: &str, decision| match decision {
        Decision::Stuck(NotLinearizable { call, .. }) if legal => Err(format!(
            "the {search} search reported a violation at call {call}"
        )),
        Decision::Linearizable(_) if !legal => {
            Err(format!("the {search} search found a linearization"))
        }
        Decision::Linearizable(order) => replay(model, calls, &order).map_err(|why| {
            format!("the {search} search returned the invalid order {order:?} ({why})")
        }),
        Decision::Stuck(_) | Decision::Unknown { .. } => Ok(()),
    };
    match decide(model, calls, true, &mut unlimited) {
        Decision::Unknown { .. } => return Err("the exact search returned no verdict".into()),
        decision => verify("exact", decision)?,
    }
    for strategy in [Strategy::Relaxed, Strategy::Beam(1), Strategy::Beam(3)] {
        let watchdog = &mut |progress: Progress| progress.visits < APPROXIMATE_VISITS_MAX;
        let decision = decide_with(model, calls, true, strategy, watchdog);
        verify(&format!("{strategy:?}"), decision)?;
    }
    if let Some(simplified) = model.simplify(calls) {
        let mut decision = decide(model, &simplified.calls, true, &mut unlimited);
        if let Decision::Linearizable(order) = &mut decision {
            *order = with_pairs(order.clone(), &simplified.calls, &simplified.pairs);
        }
        verify("simplified", decision)?;
    }
    Ok(())
}

/// Rechecks the minimal counterexample of an invalid history, and returns its size.
fn check_counterexample(model: &Erased<'_>, calls: &[OpaqueCall]) -> Result<usize, String> {
    let (kept, relaxed, whole) = minimal_counterexample(model, calls);
    let mut part = calls.to_vec();
    part.retain(|call| kept.contains(&call.id));
    let has_order = || !has_no_order(model, &part) || some_order_exists(model, &part);
    // The counterexample is invalid on its own only if no call was relaxed and it covers the whole
    // state from the start of the history.
    if kept.is_empty() || (whole && relaxed == 0 && has_order()) {
        return Err(format!("the counterexample {kept:?} is linearizable"));
    }
    Ok(kept.len())
}

/// Compares the orders and refutations that the model finds without a search.
fn compare_shortcuts(model: &Erased<'_>, calls: &[OpaqueCall], legal: bool) -> Result<(), String> {
    if let Some(order) = model.construct_order(calls) {
        // The checker would discard a wrong order after replaying it, but a model should not
        // construct one for a valid history.
        match replay(model, calls, &order) {
            Err(why) if legal => {
                return Err(format!(
                    "`construct_order` returned the invalid order {order:?} ({why})"
                ));
            }
            Ok(()) if !legal => {
                return Err(format!(
                    "`construct_order` returned the valid order {order:?}"
                ));
            }
            _ => {}
        }
    }
    let at_returns = calls
        .iter()
        .filter(|call| call.returned != NEVER)
        .map(|call| call.id);
    let prefix_refutations =
        at_returns.filter_map(|last| model.refute_prefix(calls, last, &mut unlimited));
    for found in model.refute(calls).into_iter().chain(prefix_refutations) {
        // The refuted calls must be invalid even if all other calls become indeterminate.
        let mut alone = calls.to_vec();
        for call in alone.iter_mut().filter(|c| !found.calls.contains(&c.id)) {
            (call.output, call.returned) = (None, NEVER);
        }
        if legal || some_order_exists(model, &alone) {
            return Err(format!(
                "the model wrongly reported a violation among the calls {:?} ({})",
                found.calls, found.why
            ));
        }
    }
    Ok(())
}

/// Checks that the reductions which minimize counterexamples keep a valid history valid.
fn check_reductions(model: &Erased<'_>, calls: &[OpaqueCall]) -> Result<(), String> {
    if let Some(refuted) = refute_by_parts(model, calls, &mut unlimited)
        .or_else(|| refute_by_pairs(model, calls, u64::MAX, &mut unlimited))
    {
        return Err(format!(
            "the history restricted to the parts {:?} is not linearizable",
            refuted.parts
        ));
    }
    for every in [1, 2, 3] {
        // Vary the dropped call from one history to the next.
        let dropped =
            calls.iter().map(|call| call.invoked * every).sum::<usize>() % calls.len().max(1);
        if !calls.is_empty()
            && !stays_linearizable(model, calls, |i| every > 1 && i % every == 0, dropped)
        {
            return Err(format!(
                "the history is not linearizable after removing call {dropped} and making one call \
                 in {every} indeterminate"
            ));
        }
    }
    let mut all = vec![];
    let visit = &mut |position, states| all.push((position, states));
    for lookahead in [false, true] {
        visit_returns(
            model,
            &[model.init()],
            calls,
            lookahead,
            visit,
            &mut unlimited,
        );
    }
    for (position, states) in all {
        let rest = suffix::<Erased<'_>>(calls, position);
        if let Decision::Stuck(_) = decide_from(model, &states, &rest, &mut unlimited) {
            let states: Vec<String> = states.iter().map(|state| model.show_state(state)).collect();
            return Err(format!(
                "the suffix after position {position} is not linearizable from the state {}",
                states.join(" or ")
            ));
        }
    }
    Ok(())
}

fn compare_incremental(
    model: &Erased<'_>,
    calls: &[OpaqueCall],
    legal: bool,
) -> Result<(), String> {
    let mut stream = IncrementalChecker::new(model.clone());
    let mut events: Vec<(usize, bool, &OpaqueCall)> =
        calls.iter().map(|c| (c.invoked, false, c)).collect();
    events.extend(
        calls
            .iter()
            .filter(|c| c.returned != NEVER)
            .map(|c| (c.returned, true, c)),
    );
    events.dyn_sort_by_key(|(at, ..)| *at);
    let mut stuck = false;
    for (_, returns, call) in events {
        if returns {
            stuck |= stream.returned(call.id, call.output.clone()).is_err()
        } else {
            stream.invoke(call.id, call.input.clone())
        }
    }
    stuck |= stream.finish().is_err();
    if stuck == legal {
        return Err(format!(
            "the incremental checker found {}",
            if stuck { "a violation" } else { "no violation" }
        ));
    }
    Ok(())
}
