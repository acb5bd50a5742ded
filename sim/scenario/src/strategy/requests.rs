//! The strategy of `requests`: each seed sends one pair of the tests' requests, or cuts one.

use super::{Share, Strategy};
use crate::{
    Target,
    faults::build::{self, Kind, Preempt},
    model::{Scenario, ScenarioFile, ScheduledFault, When, WrittenPlan},
    requests::{RequestsSection, Resend},
    values::Span,
};
use squall_effect::StallPoint::{Atomics, Calls, Locks, Stores};
use std::time::Duration;

/// The limits on one stall of a thread. A request that makes no calls takes far less.
const STALL: Span = Span::millis(1, 5);

/// The number of timings with which a fix must survive stalls, which are drawn at random.
const STALLED_TIMINGS: u64 = 32;

pub(super) struct Requests;

impl Strategy for Requests {
    fn applies(&self, scenario: &Scenario) -> bool {
        scenario.requests.is_some()
    }

    fn branch(&self, scenario: &Scenario, seed: u64, share: &Share<'_>) -> Option<Scenario> {
        let mut run = share(&recording_run(scenario));
        let cases = scenario.cases.as_ref();
        let Some((cases, mut resend)) = cases.and_then(|cases| Some((cases, cases.resend(seed)?)))
        else {
            return Some(run);
        };
        // The seeds of one round share their timing, and therefore their undisturbed runs.
        run.world_seed = run
            .world_seed
            .map(|world_seed| world_seed.wrapping_add(seed / cases.total));
        if resend.takeover().is_some() && run.has_setup_phase() {
            // The tests run in the setup phase, so another one would have to repeat them.
            run.setup_seed = scenario.setup_seed.or(Some(seed / cases.total));
        }
        let [request, with] = resend.pair()?.map(|step| step.name());
        run.about = match resend.with {
            Some(_) => format!("{request} is sent together with {with}"),
            None => format!("{request} is cut at one of its calls"),
        };
        if resend.interrupt.is_none() && run.can_inject(Preempt::NAME) {
            // A lock that two threads want changes hands in a system call, in any language.
            let places: &[_] = match seed / cases.total % 4 {
                0 => &[Locks, Atomics, Stores, Calls],
                _ => &[Calls],
            };
            let fault = build::preempt(&Target::All, places, STALL, resend.hold);
            let start = When::At(Duration::ZERO);
            run.faults
                .push(ScheduledFault::new(Some("stalls"), start, fault));
        }
        let section = scenario.requests.as_ref().filter(|_| resend.with.is_some());
        resend.except = section.map(|section| section.except.clone());
        run.resend = Some(resend.into());
        Some(run)
    }
}

impl Scenario {
    /// Returns the seeds whose pair has a write of `own` and another partner.
    pub fn seeds_of_other_pairs(&self, own: &Resend) -> Vec<u64> {
        let Some(cases) = &self.cases else {
            return vec![];
        };
        let Some(steps) = own.pair() else {
            return vec![];
        };
        let names = steps.map(|step| step.name());
        let is_other = |seed: &u64| {
            let resend = cases.resend(*seed).filter(|resend| resend.with.is_some());
            let Some(pair) = resend.as_ref().and_then(Resend::pair) else {
                return false;
            };
            let [first, second] = pair.map(|step| step.name());
            let has_write = |index| !own.is_read(index) && [first, second].contains(&names[index]);
            // The same endpoint may be sent by another user.
            let is_copy = pair[0].send == pair[1].send
                && (&pair[0].headers, &pair[0].body) == (&pair[1].headers, &pair[1].body);
            let is_own = names == [first, second] || names == [second, first];
            (!is_own || (first == second && !is_copy)) && (0..2).any(has_write)
        };
        (0..cases.total).filter(is_other).collect()
    }

    /// Returns seeds that send the pair `own` while threads are stalled, if a sweep has such a case.
    pub fn seeds_of_stalled_pair(&self, own: &Resend) -> Vec<u64> {
        let names = |resend: &Resend| {
            resend
                .pair()
                .map(|pair| pair.map(|step| step.name().to_string()))
        };
        let Some(cases) = self
            .cases
            .as_ref()
            .filter(|_| self.can_inject(Preempt::NAME))
        else {
            return vec![];
        };
        let is_stalled = |other: Resend| other.interrupt.is_none() && names(&other) == names(own);
        let first = (0..cases.total).find(|seed| cases.resend(*seed).is_some_and(is_stalled));
        let rounds = |seed| (0..STALLED_TIMINGS).map(move |round| seed + round * cases.total);
        first.into_iter().flat_map(rounds).collect()
    }
}

impl WrittenPlan {
    /// Returns a scenario with all pairs of the tests, if this plan is one of them and knows what is exempt.
    pub fn with_all_pairs(&self) -> Option<ScenarioFile> {
        let resend = self.resend.as_ref()?;
        let mut all = ScenarioFile::from(self.clone());
        all.requests = Some(RequestsSection {
            except: resend.except.clone()?,
            within: resend.within,
        });
        all.resend = None;
        all.regression = None;
        all.faults = vec![];
        all.seed = None;
        all.world_seed = None;
        Some(all)
    }
}

/// Returns the scenario of the run in which the tests send their own requests.
pub(crate) fn recording_run(scenario: &Scenario) -> Scenario {
    let mut run = scenario.clone();
    run.requests = None;
    run.cases = None;
    run.resend = Some(Resend::empty().into());
    // No workload runs, so the other checkers would have nothing to check.
    run.checkers = vec!["no-panic".to_string()];
    run.allow_early_faults = true;
    run
}
