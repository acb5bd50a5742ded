//! Decides the history of a register in which many comparisons involve unknown outcomes.
//!
//! A write or swap with an unknown outcome, whose value nothing observed, matters only as the reason
//! for a failed comparison. The search is exponential in the number of such calls unless they are
//! interchangeable. So it runs on two approximations, each of which can prove one verdict:
//!
//! | Call | Strict | Lenient |
//! | --- | --- | --- |
//! | Write | Anonymous, and begins after the comparisons that expect its value | Anonymous |
//! | Swap | Has no effect | Has no effect, but excuses the comparisons that it could make fail |
//!
//! While they disagree, the calls nearest to the strict one's contradiction are restored.

use super::{
    raw::{from_calls, model},
    unknown_writes::UNOBSERVED,
};
use squall_collections::DynSort;
use squall_linear::{
    CallId, CheckResult, Effort, HistoryVerdict, Options, RawCall, RawHistory, RawOutcome,
    UnsupportedCall, Value,
};
use std::collections::{BTreeMap, BTreeSet};

/// Gives the same verdict as the model `register`.
pub(crate) fn decide(
    history: &RawHistory,
    options: &mut Options<'_>,
) -> Result<CheckResult, UnsupportedCall> {
    let search = model("register").judge;
    let Some(mut bounds) = Approximation::new(&history.calls) else {
        return search(history, options);
    };
    let (mut last_culprit, mut batch) = (None, 1);
    while !bounds.inexact.is_empty() {
        let effort = std::mem::replace(&mut options.explain, Effort::Nothing);
        let strict = search(&bounds.history(true), options)?;
        options.explain = effort;
        let HistoryVerdict::Not(counterexample) = &strict.verdict else {
            return Ok(strict);
        };
        let culprit = counterexample.call;
        let is_stuck = last_culprit
            .replace(culprit)
            .is_none_or(|last| last == culprit);
        if is_stuck {
            let lenient = search(&bounds.history(false), options)?;
            if matches!(lenient.verdict, HistoryVerdict::Not(_)) {
                return Ok(lenient);
            }
        }
        batch = if is_stuck { batch * 2 } else { 1 };
        bounds.restore_near(culprit, batch);
    }
    search(&bounds.history(false), options)
}

fn expected(call: &RawCall) -> Option<&Value> {
    match &call.input {
        Value::List(pair) => pair.first(),
        _ => None,
    }
}

fn is_mismatch(call: &RawCall) -> bool {
    call.end == RawOutcome::Ok(Some(Value::Bool(false)))
}

/// Returns the value that `call` may have stored.
fn stored(call: &RawCall) -> Option<&Value> {
    match &call.input {
        _ if is_mismatch(call) || matches!(call.end, RawOutcome::Failed(_)) => None,
        Value::Nil => None,
        Value::List(pair) => pair.last(),
        value => Some(value),
    }
}

/// Returns the values that the register has certainly held, because a call found them.
fn observed<'c>(
    calls: &'c [RawCall],
    writers: &BTreeMap<&Value, &'c RawCall>,
) -> BTreeSet<&'c Value> {
    let mut all = BTreeSet::new();
    for call in calls.iter().filter(|call| !is_mismatch(call)) {
        let RawOutcome::Ok(result) = &call.end else {
            continue;
        };
        let mut found = expected(call).or(result.as_ref());
        while let Some(value) = found.filter(|value| all.insert(*value)) {
            found = writers.get(value).and_then(|writer| expected(writer));
        }
    }
    all
}

struct Approximation<'c> {
    calls: &'c [RawCall],
    /// The failed comparisons, by the value that they expect.
    mismatches: BTreeMap<&'c Value, Vec<&'c RawCall>>,
    /// The calls whose approximation cannot change the verdict.
    exact: Vec<&'c RawCall>,
    /// The other calls that are approximated.
    inexact: Vec<&'c RawCall>,
}

impl<'c> Approximation<'c> {
    /// Returns `None` if there are no comparisons, or a value is written twice.
    fn new(calls: &'c [RawCall]) -> Option<Self> {
        calls.iter().find_map(expected)?;
        let anonymous = Value::text(UNOBSERVED);
        let (mut writers, mut mismatches) = (BTreeMap::new(), BTreeMap::<_, Vec<_>>::new());
        for call in calls {
            if is_mismatch(call) {
                mismatches.entry(expected(call)?).or_default().push(call);
            } else if let Some(value) = stored(call).filter(|value| **value != anonymous)
                && writers.insert(value, call).is_some()
            {
                return None;
            }
        }
        let observed = observed(calls, &writers);
        mismatches.retain(|value, _| writers.contains_key(value));
        let mut bounds = Approximation {
            calls,
            mismatches,
            exact: vec![],
            inexact: vec![],
        };
        let unknown = calls.iter().filter(|call| call.end == RawOutcome::Unknown);
        (bounds.exact, bounds.inexact) = unknown
            .filter(|call| stored(call).is_some_and(|value| !observed.contains(value)))
            .partition(|call| bounds.affected(call).next().is_none());
        Some(bounds)
    }

    /// Returns the failed comparisons that a swap may explain, or that a write may contradict.
    fn affected(&self, call: &RawCall) -> impl Iterator<Item = &'c RawCall> {
        let all = self.mismatches.get(expected(call).unwrap_or(&call.input));
        all.into_iter()
            .flatten()
            .copied()
            .filter(move |mismatch| match expected(call) {
                Some(_) => mismatch.returned > call.invoked,
                None => mismatch.invoked > call.invoked,
            })
    }

    fn history(&self, is_strict: bool) -> RawHistory {
        let (mut removed, mut renamed, mut calls) = (BTreeSet::new(), BTreeSet::new(), Vec::new());
        for &call in self.exact.iter().chain(&self.inexact) {
            removed.insert(call.id);
            if expected(call).is_none() {
                renamed.insert(&call.input);
                let last = self.affected(call).last().filter(|_| is_strict);
                calls.push(RawCall {
                    input: Value::text(UNOBSERVED),
                    // `unknown_writes::resolve` leaves this position free.
                    invoked: last.map_or(call.invoked, |mismatch| mismatch.invoked + 1),
                    ..call.clone()
                });
            } else if !is_strict {
                removed.extend(self.affected(call).map(|mismatch| mismatch.id));
            }
        }
        let kept = self.calls.iter().filter(|call| {
            !removed.contains(&call.id) && expected(call).is_none_or(|it| !renamed.contains(it))
        });
        calls.extend(kept.cloned());
        calls.dyn_sort_by_key(|call| call.invoked);
        from_calls(calls)
    }

    /// Stops approximating the `count` calls that are most likely to explain `culprit`.
    fn restore_near(&mut self, culprit: CallId, count: usize) {
        let culprit = self.calls.iter().find(|call| call.id == culprit);
        let culprit = culprit.expect("an approximation has no new calls");
        let mut inexact = std::mem::take(&mut self.inexact);
        inexact.sort_by_cached_key(|call| {
            let affects = self.affected(call).any(|it| it.id == culprit.id);
            (call.invoked < culprit.returned, affects, call.invoked)
        });
        inexact.truncate(inexact.len().saturating_sub(count));
        self.inexact = inexact;
    }
}
