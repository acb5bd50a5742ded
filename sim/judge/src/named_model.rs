//! Checks operations in their generic form against a built-in model of `squall-linear`.

use crate::{
    Verdict, Witness,
    model::{effort, no_order},
    thresholds::SEARCH_VISITS_MAX,
};
use squall_history::{OpEnd, OpId, SimTime, View};
use squall_linear::{
    Anomaly, CheckResult, HistoryVerdict, Options, Progress, RawHistory, RawOutcome,
    UnsupportedCall,
};

/// Checks `history` with `model`, such as the function of a [`squall_linear::NamedModel`]. The ids
/// of its calls must be those of the corresponding operations in `view`.
///
/// A history in which no call succeeded is valid. The verdict is `unknown` if the model does not
/// support a call, or if the search exceeds its budget.
pub fn check_with_model(
    view: &View<'_>,
    history: &RawHistory,
    model: impl FnOnce(&RawHistory, &mut Options<'_>) -> Result<CheckResult, UnsupportedCall>,
) -> Verdict {
    let mut calls = history.calls.iter();
    if !calls.any(|call| matches!(call.end, RawOutcome::Ok(_))) {
        return Verdict::Valid;
    }
    let within_budget = |progress: Progress| progress.visits < SEARCH_VISITS_MAX;
    let mut options = Options::with_callbacks(within_budget, within_budget, |_| {});
    options.explain = effort();
    // A run checks each object by itself, and some objects are never read.
    options.needs_observation = false;
    match model(history, &mut options).map(|result| result.verdict) {
        Ok(HistoryVerdict::Linearizable(_)) => Verdict::Valid,
        Ok(HistoryVerdict::Not(counterexample)) => no_order(view.ops().iter(), *counterexample),
        Ok(HistoryVerdict::Anomalies(anomalies)) => first_anomaly(view, anomalies),
        Ok(HistoryVerdict::Unknown(reason)) => Verdict::Unknown(reason),
        Err(unsupported) => Verdict::Unknown(unsupported.to_string()),
    }
}

fn first_anomaly(view: &View<'_>, anomalies: Vec<Anomaly>) -> Verdict {
    let Some(Anomaly { kind, steps, calls }) = anomalies.into_iter().next() else {
        return Verdict::Unknown("the model reported an anomaly without details".to_string());
    };
    let ops: Vec<OpId> = calls.iter().map(|id| OpId(id.0)).collect();
    let involved = view.ops().iter().filter(|op| ops.contains(&op.id));
    let ends = involved.map(|op| match op.end {
        OpEnd::Ok(at, _) | OpEnd::Fail(at) => at,
        OpEnd::Open => op.invoked,
    });
    let names: Vec<String> = ops.iter().map(ToString::to_string).collect();
    Verdict::Invalid(Box::new(Witness {
        kind,
        summary: format!("the anomaly {kind} occurs in {}", names.join(", ")),
        details: steps,
        at: ends.max().unwrap_or(SimTime(0)),
        ops,
        hosts: Default::default(),
        surviving: vec![],
        blame: None,
    }))
}
