//! The entry point for `squall check --model kv`, which checks a history as one key-value store.

use super::{
    Store, has_revisions,
    minimal::{Effort, MinimalCore, minimize},
    revision::{self, CheckFailure, Contradiction},
    store_calls,
};
use crate::checks::out_of_model::OutOfModel;
use crate::ops::{CompletedOp, OpId};
use squall_linear::{
    CallId, CheckResult, Counterexample, Decision, ErasedHistory, HistoryVerdict, Options,
};

/// Checks key-value operations for linearizability as one store, using revisions if every response
/// has one.
pub fn check_kv(ops: &[CompletedOp], options: &mut Options<'_>) -> CheckResult {
    let out_of_model = OutOfModel::of(ops);
    let modelled = out_of_model.modelled_ops(ops);
    let result = |verdict| CheckResult {
        calls: modelled.len(),
        keys: 1,
        verdict,
        remarks: vec![],
    };
    if has_revisions(&modelled) {
        let found = match revision::check_history(&modelled, &out_of_model, &mut *options.watchdog)
        {
            Ok(fills) if options.order => {
                (options.found)(&result(HistoryVerdict::Linearizable(vec![])));
                let order = revision::order(&modelled, &fills)
                    .iter()
                    .map(|id| CallId(id.0))
                    .collect();
                HistoryVerdict::Linearizable(vec![(None, order)])
            }
            Ok(_) => HistoryVerdict::Linearizable(vec![]),
            Err(CheckFailure::Unknown(why)) => HistoryVerdict::Unknown(why),
            Err(CheckFailure::Invalid(conflict)) => HistoryVerdict::Not(explain(
                &modelled,
                &out_of_model,
                *conflict,
                options,
                &result,
            )),
        };
        return result(found);
    }
    let case = ErasedHistory::new(&Store, store_calls(&modelled));
    result(match case.decide(options.order, &mut *options.watchdog) {
        Decision::Linearizable(order) => HistoryVerdict::Linearizable(vec![(None, order)]),
        Decision::Stuck(stuck) => {
            (options.found)(&result(HistoryVerdict::Not(Box::new(
                case.counterexample(&stuck),
            ))));
            HistoryVerdict::Not(Box::new(case.explain(
                &stuck,
                options.explain,
                &mut *options.may_explain,
            )))
        }
        Decision::Unknown { at, events } => HistoryVerdict::Unknown(format!(
            "the search was stopped before it could check the whole history; the first {events} \
             events (invocations and responses) are linearizable, up to just before the response \
             of call {at}"
        )),
    })
}

fn explain(
    ops: &[CompletedOp],
    out_of_model: &OutOfModel,
    conflict: Contradiction,
    options: &mut Options<'_>,
    result: &dyn Fn(HistoryVerdict) -> CheckResult,
) -> Box<Counterexample> {
    let call_id = |id: &OpId| CallId(id.0);
    let mut why = Box::new(Counterexample {
        key: None,
        call: call_id(&ops[conflict.culprit].id),
        states: vec![],
        states_in_all: 0,
        open: vec![],
        why: [conflict.witness.summary.clone()]
            .into_iter()
            .chain(conflict.witness.details.iter().cloned())
            .collect(),
        minimal: vec![],
        one_minimal: false,
        relaxed: 0,
        looked_at: vec![],
        about: vec![],
        from: vec![],
        surviving: vec![],
    });
    if options.explain != squall_linear::Effort::Nothing {
        (options.found)(&result(HistoryVerdict::Not(why.clone())));
        let explanation = revision::explanation(ops, out_of_model, &conflict);
        (why.states, why.states_in_all) = (explanation.states, explanation.states_in_all);
        why.open = explanation.open.iter().map(call_id).collect();
        why.why.extend(explanation.why);
        (options.found)(&result(HistoryVerdict::Not(why.clone())));
        let MinimalCore {
            calls,
            relaxed,
            one_minimal,
            surviving,
        } = minimize(
            ops,
            out_of_model,
            &conflict.witness.ops,
            Effort::HIGH,
            &mut *options.may_explain,
        );
        (why.minimal, why.relaxed, why.one_minimal) =
            (calls.iter().map(call_id).collect(), relaxed, one_minimal);
        why.surviving = surviving.into_iter().collect();
    }
    why
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checks::generate::{HistorySpec, generate};
    use crate::ops::{Entry, OpEnd, Output, View};

    #[test]
    fn reports_partial_results_when_stopped() {
        stop_at_each_poll(12_000, 8);
    }

    #[test]
    #[ignore = "tries many cases; the slow stage `exhaustive` runs it"]
    fn full_reports_partial_results_when_stopped() {
        stop_at_each_poll(40_000, 40);
    }

    fn stop_at_each_poll(ops: u64, polls: u32) {
        let spec = HistorySpec {
            ops,
            clients: 10,
            keys: 10,
            unknown_per_mille: 50,
            ranges_per_mille: 10,
            seed: 0,
        };
        let history: Vec<Entry> = generate(spec).collect();
        let good = View::new(&history).ops().to_vec();
        let mut bad = good.clone();
        let corrupted = bad.iter_mut().rev().find_map(|op| match &mut op.end {
            OpEnd::Ok(_, Output::Got { value: Some(value) }) => Some(value),
            _ => None,
        });
        corrupted.unwrap().push_str("-unwritten");
        // Runs the check with a watchdog that stops it at the `n`th poll.
        let check = |ops: &[CompletedOp], n: u32| {
            let (polled, mut reported) = (std::cell::Cell::new(0), None);
            let request = |_| {
                polled.set(polled.get() + 1);
                polled.get() < n
            };
            let found = |result: &CheckResult| {
                reported = Some(matches!(result.verdict, HistoryVerdict::Not(_)))
            };
            let verdict = check_kv(
                ops,
                &mut Options {
                    order: true,
                    ..Options::with_callbacks(request, request, found)
                },
            )
            .verdict;
            (verdict, reported, polled.get())
        };
        let (unstopped, ..) = check(&good, u32::MAX);
        assert!(
            matches!(unstopped, HistoryVerdict::Linearizable(orders) if !orders[0].1.is_empty())
        );
        let (mut unknown, mut early) = (0, 0);
        for n in 1..polls {
            let (verdict, reported, polled) = check(&good, n);
            match verdict {
                HistoryVerdict::Unknown(why) => {
                    assert!(
                        reported.is_none()
                            && why.contains("every earlier response is linearizable"),
                        "{n}: {why}"
                    );
                    unknown += 1;
                }
                other => assert!(
                    matches!(other, HistoryVerdict::Linearizable(_)) && reported == Some(false),
                    "{n}, {polled}: {other:?}"
                ),
            }
            match check(&bad, n) {
                (HistoryVerdict::Unknown(_), reported, _) => assert_eq!(reported, None, "{n}"),
                (HistoryVerdict::Not(why), reported, _) => {
                    assert!(
                        reported == Some(true) && !why.why.is_empty() && !why.states.is_empty(),
                        "{n}: {why:?}"
                    );
                    early += u32::from(!why.one_minimal);
                }
                (other, ..) => panic!("{n}: {other:?}"),
            }
        }
        assert!(
            unknown > 1 && early > 0,
            "{unknown} checks were stopped before the verdict, and {early} during minimization"
        );
    }

    #[test]
    fn minimizes_long_history_by_affected_keys() {
        minimize_an_unwritten_value(&valid_history(1_000));
    }

    #[test]
    #[ignore = "tries many cases; the slow stage `exhaustive` runs it"]
    fn full_minimizes_long_history_by_affected_keys() {
        let good = valid_history(30_000);
        minimize_an_unwritten_value(&good);
        minimize_an_unwritten_key(&good);
    }

    fn valid_history(ops: u64) -> Vec<CompletedOp> {
        let spec = HistorySpec {
            ops,
            clients: 10,
            keys: 20,
            unknown_per_mille: 10,
            ranges_per_mille: 10,
            seed: 1,
        };
        let history: Vec<Entry> = generate(spec).collect();
        View::new(&history).ops().to_vec()
    }

    fn minimize_an_unwritten_value(good: &[CompletedOp]) {
        let mut bad = good.to_vec();
        let at = bad
            .iter()
            .rposition(|op| matches!(op.output(), Some(Output::Got { value: Some(_) })))
            .unwrap();
        let OpEnd::Ok(_, Output::Got { value }) = &mut bad[at].end else {
            panic!()
        };
        *value = Some("unwritten".into());
        let HistoryVerdict::Not(why) = check_kv(&bad, &mut Options::default()).verdict else {
            panic!("the violation was not found")
        };
        assert_eq!(
            (why.call, &why.minimal, why.one_minimal),
            (CallId(bad[at].id.0), &vec![CallId(bad[at].id.0)], true),
            "{why:#?}"
        );
    }

    fn minimize_an_unwritten_key(good: &[CompletedOp]) {
        let mut bad = good.to_vec();
        let at = bad
            .iter()
            .rposition(|op| matches!(op.output(), Some(Output::Ranged { .. })))
            .unwrap();
        let OpEnd::Ok(_, Output::Ranged { kvs }) = &mut bad[at].end else {
            panic!()
        };
        let mut never = kvs[0].clone();
        never.key = "kz".into();
        kvs.push(never);
        let HistoryVerdict::Not(why) = check_kv(&bad, &mut Options::default()).verdict else {
            panic!("the violation was not found")
        };
        assert_eq!(
            (why.call, &why.minimal),
            (CallId(bad[at].id.0), &vec![CallId(bad[at].id.0)]),
            "{why:#?}"
        );
    }
}
