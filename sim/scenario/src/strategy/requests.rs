//! The strategy of `requests`: each seed sends one pair of the tests' requests, or cuts one.

use super::{Share, Strategy};
use crate::{
    Target,
    faults::build::{self, Kind, Preempt},
    model::{Scenario, ScheduledFault, When},
    requests::Resend,
    values::Span,
};
use squall_effect::StallPoint::{Atomics, Calls, Locks, Stores};
use std::time::Duration;

/// The limits on one stall of a thread. A request that makes no calls takes far less.
const STALL: Span = Span::millis(1, 5);

pub(super) struct Requests;

impl Strategy for Requests {
    fn applies(&self, scenario: &Scenario) -> bool {
        scenario.requests.is_some()
    }

    fn branch(&self, scenario: &Scenario, seed: u64, share: &Share<'_>) -> Option<Scenario> {
        let mut run = share(&recording_run(scenario));
        let cases = scenario.cases.as_ref();
        let Some((cases, resend)) = cases.and_then(|it| Some((it, it.resend(seed)?))) else {
            return Some(run);
        };
        // The seeds of one round share their timing, and therefore their undisturbed runs.
        run.world_seed = run.world_seed.map(|it| it.wrapping_add(seed / cases.total));
        let [request, with] = resend.pair()?.map(|it| it.name());
        run.about = match resend.with {
            Some(_) => format!("{request} is sent together with {with}"),
            None => format!("{request} is cut at one of its calls"),
        };
        if resend.interrupt.is_none() && run.can_inject(Preempt::NAME) {
            let places = [Locks, Atomics, Stores, Calls];
            let fault = build::preempt(&Target::All, &places, STALL, resend.hold);
            let start = When::At(Duration::ZERO);
            run.faults
                .push(ScheduledFault::new(Some("stalls"), start, fault));
        }
        run.resend = Some(resend.into());
        Some(run)
    }
}

/// Returns the scenario of the run in which the tests send their own requests.
pub(crate) fn recording_run(scenario: &Scenario) -> Scenario {
    let mut run = scenario.clone();
    (run.requests, run.cases) = (None, None);
    run.resend = Some(Resend::empty().into());
    // No workload runs, so the other checkers would have nothing to check.
    (run.checkers, run.allow_early_faults) = (vec!["no-panic".to_string()], true);
    run
}
