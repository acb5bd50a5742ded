//! Compares the specialised decisions with the search, on random histories.

use super::{
    comparisons, counter_order, queue_order,
    raw::{from_calls, model},
};
use squall_collections::DynSort;
use squall_history::{SeededStream, stream};
use squall_linear::{
    CallId, Effort, HistoryVerdict, NEVER, Options, RawCall, RawHistory, RawOutcome, Value,
};

/// Performs a random operation on a state, with a unique value if it needs one. Returns its kind,
/// input and result.
type Perform = fn(&mut Vec<Value>, i64, &mut SeededStream) -> (&'static str, Value, Option<Value>);

/// Returns overlapping calls. If `is_faulty`, some of them see an old state.
fn history(perform: Perform, count: usize, is_faulty: bool, rng: &mut SeededStream) -> RawHistory {
    let (mut states, mut calls) = (vec![Vec::new()], Vec::new());
    let reach = if is_faulty { rng.in_range(1..=4) } else { 16 };
    for id in 0..count {
        let mut state = if is_faulty && rng.ratio(1, 3) {
            rng.pick(&states).clone()
        } else {
            states[states.len() - 1].clone()
        };
        let (kind, input, result) = perform(&mut state, id as i64, rng);
        let position = |step: usize| (step * count + id) * 4;
        let invoked = position(id + 16 - rng.below(reach) as usize);
        let returned = position(id + 16 + rng.below(reach) as usize) + 2;
        let (end, returned, applies) = match rng.below(16) {
            0 => (RawOutcome::Failed(None), returned, false),
            1..=4 => (RawOutcome::Unknown, NEVER, rng.ratio(1, 2)),
            _ => (RawOutcome::Ok(result), returned, true),
        };
        states.extend(applies.then_some(state));
        calls.push(RawCall {
            id: CallId(id as u64),
            process: Value::Int(id as i64),
            kind: kind.into(),
            key: None,
            input,
            end,
            invoked,
            returned,
            times: (0, 0),
        });
    }
    calls.dyn_sort_by_key(|call| call.invoked);
    from_calls(calls)
}

fn options() -> Options<'static> {
    Options {
        explain: Effort::Nothing,
        needs_observation: false,
        ..Options::default()
    }
}

fn compare_short(name: &str, perform: Perform, is_linearizable: fn(&RawHistory) -> bool) {
    let rounds = std::env::var("SQUALL_HISTORIES").map_or(1_000, |it| it.parse().unwrap());
    let (mut rng, mut valid) = (stream(1, name), 0);
    for _ in 0..rounds {
        let history = history(perform, 12, true, &mut rng);
        let verdict = (model(name).judge)(&history, &mut options())
            .unwrap()
            .verdict;
        let expected = !matches!(verdict, HistoryVerdict::Not(_));
        assert_eq!(is_linearizable(&history), expected, "{:?}", history.calls);
        valid += usize::from(expected);
    }
    assert!((rounds / 20..rounds * 19 / 20).contains(&valid), "{valid}");
}

/// Also checks a correct history that is too long for the search.
fn compare(name: &str, perform: Perform, is_linearizable: fn(&RawHistory) -> bool) {
    compare_short(name, perform, is_linearizable);
    let long = history(perform, 1_000, false, &mut stream(2, name));
    assert!(is_linearizable(&long));
}

#[test]
fn queues_agree_with_the_search() {
    let perform: Perform = |state, id, rng| {
        if rng.ratio(1, 2) {
            state.push(Value::Int(id));
            ("enqueue", Value::Int(id), None)
        } else if state.is_empty() {
            ("dequeue", Value::Nil, Some(Value::Nil))
        } else {
            ("dequeue", Value::Nil, Some(state.remove(0)))
        }
    };
    compare("queue", perform, |it| {
        queue_order::contradiction(&it.calls, true).is_none()
    });
    compare("unordered-queue", perform, |it| {
        queue_order::contradiction(&it.calls, false).is_none()
    });
}

#[test]
fn counters_agree_with_the_search() {
    let perform: Perform = |state, _, rng| {
        if rng.ratio(1, 2) {
            state.push(Value::Nil);
            ("add", Value::Int(1), None)
        } else {
            ("read", Value::Nil, Some(Value::Int(state.len() as i64)))
        }
    };
    // These reads can also be too high.
    let jumping: Perform = |_, id, rng| {
        if rng.ratio(2, 3) {
            ("add", Value::Int(1), None)
        } else {
            ("read", Value::Nil, Some(Value::Int(id * 2 / 3)))
        }
    };
    let is_linearizable = |history: &RawHistory| {
        let found = counter_order::contradiction(&history.calls);
        found
            .inspect(|it| assert_eq!(it.reasons.len(), 1, "{history:?}"))
            .is_none()
    };
    compare("counter", perform, is_linearizable);
    compare_short("counter", jumping, is_linearizable);
}

#[test]
fn registers_agree_with_the_search() {
    let perform: Perform = |state, id, rng| {
        let (held, new) = (state.last().cloned().unwrap_or(Value::Nil), Value::Int(id));
        match rng.below(12) {
            0 => ("read", Value::Nil, Some(held)),
            choice @ 1..=4 => {
                *state = vec![if choice == 1 { Value::Nil } else { new }];
                ("write", state[0].clone(), None)
            }
            _ => {
                let expected = Value::Int(id - 1 - rng.below(3) as i64);
                let matches = held == expected;
                state.extend(matches.then(|| new.clone()));
                (
                    "cas",
                    Value::list([expected, new]),
                    Some(Value::Bool(matches)),
                )
            }
        }
    };
    compare("register", perform, |history| {
        let verdict = comparisons::decide(history, &mut options())
            .unwrap()
            .verdict;
        matches!(verdict, HistoryVerdict::Linearizable(_))
    });
}
