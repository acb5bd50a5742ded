//! Compares the rules for chains with the searches.

use super::*;
use crate::{
    Call, CallId, Decision, Effort, Model, decide, explain, fuzz, take_search_work, unlimited,
};
use squall_history::stream;

const MODEL: AppendKv = AppendKv { grows: false };

/// Returns a history with unique values, in which the first get from call `wrong_from` on that can be
/// damaged returns a wrong result. One response in `lost_one_in` is lost.
fn history(
    seed: u64,
    clients: u64,
    count: usize,
    wrong_from: usize,
    lost_one_in: u64,
) -> Vec<CallOf<AppendKv>> {
    let mut rng = stream(seed, "appends");
    let mut calls: Vec<CallOf<AppendKv>> = Vec::new();
    let mut versions: Vec<Vec<String>> = vec![vec![]];
    let mut busy: Vec<Option<usize>> = vec![None; clients as usize];
    let mut is_damaged = false;
    for position in 0.. {
        if calls.len() == count && busy.iter().all(Option::is_none) {
            break;
        }
        let client = &mut busy[rng.below(clients) as usize];
        let Some(index) = *client else {
            if calls.len() < count {
                let value = format!("<{}>", calls.len()).into();
                *client = Some(calls.len());
                calls.push(Call {
                    id: CallId(calls.len() as u64),
                    input: match rng.below(10) {
                        0 => AppendKvOp::Put(value),
                        1..5 => AppendKvOp::Append(value),
                        _ => AppendKvOp::Get,
                    },
                    output: None,
                    invoked: position,
                    returned: NEVER,
                });
            }
            continue;
        };
        let call = &mut calls[index];
        if call.output.is_some() {
            *client = None;
            if rng.ratio(1, lost_one_in) {
                call.output = None;
            } else {
                call.returned = position;
            }
            continue;
        }
        let mut parts = versions[versions.len() - 1].clone();
        match &call.input {
            AppendKvOp::Put(value) => versions.push(vec![value.to_string()]),
            AppendKvOp::Append(value) => {
                versions.push([&parts[..], &[value.to_string()]].concat());
            }
            AppendKvOp::Get if index >= wrong_from && !is_damaged && !parts.is_empty() => {
                is_damaged = true;
                let [one, other] = [(); 2].map(|()| rng.below(parts.len() as u64) as usize);
                match rng.below(5) {
                    0 => _ = parts.remove(one),
                    1 => parts.swap(one, other),
                    2 => parts.push(format!("<{}>", rng.below(count as u64))),
                    _ => parts.clone_from(rng.pick(&versions)),
                }
            }
            AppendKvOp::Get => {}
        }
        call.output = Some((call.input == AppendKvOp::Get).then(|| parts.concat().into()));
    }
    calls
}

#[test]
fn unique_values_are_decided_as_by_brute_force() {
    let mut invalid = 0;
    for seed in 0..600 {
        let calls = history(seed, 1 + seed % 3, 8, seed as usize % 7, 8);
        let round = fuzz::compare(&MODEL, &calls).unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(refute(&calls).is_none(), round.legal, "{calls:#?}");
        invalid += usize::from(!round.legal);
    }
    assert!((100..500).contains(&invalid), "{invalid}");
}

#[test]
fn unique_values_are_decided_as_by_the_search() {
    for seed in 0..200 {
        let calls = history(seed, 4, 40, seed as usize % 35, 30);
        let is_valid = decide(&MODEL, &calls, false, &mut unlimited).is_linearizable();
        assert_eq!(refute(&calls).is_none(), is_valid, "{calls:#?}");
    }
}

#[test]
fn a_wrong_result_in_a_long_history_needs_a_few_calls_and_no_search() {
    let mut invalid = 0;
    take_search_work();
    for seed in 0..20 {
        let calls = history(seed, 50, 1_000, 800, 50);
        if let Some(found) = MODEL.refute(&calls) {
            assert!(found.calls.len() <= 5 && found.minimal, "{found:?}");
            invalid += 1;
        }
    }
    assert!(invalid >= 10, "{invalid}");
    assert_eq!(take_search_work(), 0);
}

/// A model without such rules depends on the minimizer, as this one does if values repeat.
#[test]
#[ignore = "takes about a CPU-second optimised; CI runs it"]
fn the_minimizer_costs_a_few_times_the_search() {
    let calls = history(5, 8, 2_000, 1_600, 100_000);
    take_search_work();
    let Decision::Stuck(stuck) = decide(&MODEL, &calls, false, &mut unlimited) else {
        panic!("one result is wrong");
    };
    let deciding = take_search_work();
    let found = explain(
        &MODEL,
        None,
        &calls,
        &stuck,
        Effort::Bounded,
        &mut unlimited,
    );
    let explaining = take_search_work();
    assert!(found.minimal.len() <= 5 && found.one_minimal, "{found:?}");
    assert!(explaining <= 4 * deciding, "{deciding} and {explaining}");
}
