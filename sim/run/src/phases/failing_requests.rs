//! Decides the steps with `fails`, from the effects of their requests. A checker cannot see those.

use crate::context::RunContext;
use squall_history::{
    CheckStage, EffectChange, EffectResult, Entry, EntryKind, Expectation, Notice, Omission,
    REQUEST_SUCCEEDED, SimTime, StepCheck,
};
use std::collections::{BTreeMap, BTreeSet};

/// The results of the requests of one fault, which may send several.
#[derive(Default)]
struct Results {
    first_success: Option<SimTime>,
    has_failure: bool,
    is_abandoned: bool,
}

impl Results {
    /// Returns the last stage of the assertion, or `None` if no request has had a result.
    fn stage(&self) -> Option<CheckStage> {
        // A change that takes several commands has failed if the run gave up on it.
        match self.first_success.filter(|_| !self.is_abandoned) {
            Some(at) => Some(CheckStage::RequestSucceeded { at }),
            None => self.has_failure.then_some(CheckStage::RequestFailed),
        }
    }
}

/// Returns the results of each step that has sent a request which must fail.
fn results(history: &[Entry]) -> BTreeMap<String, Results> {
    let steps = history
        .iter()
        .filter_map(|entry| match entry.what.notice()? {
            Notice::Step(check) if check.stage == CheckStage::Requested => Some(check.step.clone()),
            _ => None,
        });
    let mut all = BTreeMap::from_iter(steps.map(|step| (step, Results::default())));
    for entry in history {
        if let EntryKind::Effect(effect) = &entry.what
            && matches!(effect.change, EffectChange::Admin { .. })
            && let Some(results) = all.get_mut(&effect.fault.id)
        {
            if effect.result == EffectResult::Applied {
                results.first_success.get_or_insert(entry.t);
            }
            results.has_failure |= matches!(
                effect.result,
                EffectResult::Refused | EffectResult::TimedOut
            );
            results.is_abandoned |= effect.result == EffectResult::Abandoned;
        }
    }
    all
}

/// Records the outcome of each request that must fail, and the steps of which no round has one.
pub(super) fn conclude(context: &RunContext) {
    let (mut decided, mut undecided) = (BTreeSet::new(), BTreeSet::new());
    for (step, results) in context.recorder.inspect(results) {
        let expectation = Expectation::failing_request(&step);
        let Some(stage) = results.stage() else {
            undecided.insert(expectation);
            continue;
        };
        decided.insert(expectation);
        let event = REQUEST_SUCCEEDED;
        context.record(Notice::Step(StepCheck { step, event, stage }).into());
    }
    for expectation in undecided.difference(&decided) {
        let reason =
            "its request was not sent, or got no response. Check that its target is running";
        let omission = Omission::in_run(expectation.to_string(), reason);
        context.record(Notice::Unchecked(omission).into());
    }
}
