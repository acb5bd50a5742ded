//! Looks for the bug of a pair or a cut at other calls, under harsher conditions and with other partners.

use super::{Outcome, Search, is_decided};
use crate::{
    Error,
    guard::regression::nearby::{self, Variation},
    line::single_line,
    scenario,
};
use squall_scenario::requests::Resend;

/// The most variations at the end of a round that interrupt its last call.
const LAST_CALL: u64 = 4;

/// For each of the nearest calls, which get harsher conditions, the number of timings with a crowd.
/// Those decide whether the crowd takes the connection of a request.
const CROWD_TIMINGS: [u64; 2] = [4, 1];

impl Outcome {
    fn is_open(&self) -> bool {
        self.found.is_none() && self.undecided.is_none()
    }
}

impl Search<'_, '_> {
    pub(super) fn vary_requests(
        &mut self,
        own: &Resend,
        outcome: &mut Outcome,
    ) -> Result<(), Error> {
        let tested = self.vary_calls(own.least_rounds(), outcome)?;
        let may_kill = self.plan.may_kill_in_request();
        let mut alike = Vec::from_iter(tested.iter().map(|index| own.variation(*index, may_kill)));
        // A fix may have added or removed calls, so the plan's own need not be the one that matters.
        alike.retain(|variation| {
            (variation.interrupt, &variation.request) == (own.interrupt, &own.request)
        });
        alike.sort_by_key(|variation| (variation.call.0.abs_diff(own.call.0), !variation.call.0));
        alike.dedup();
        let mut plans = Vec::new();
        for (resend, crowds) in alike.iter().zip(CROWD_TIMINGS) {
            for harsher in resend.harsher() {
                let timings = 0..if harsher.crowd.0 > 0 { crowds } else { 1 };
                let with_timing = |index| nearby::with_requests(self.plan, harsher.clone(), index);
                plans.extend(timings.map(with_timing));
            }
        }
        self.run_each(plans, outcome)?;
        self.vary_partners(own, outcome)
    }

    /// Interrupts the plan's requests at all their calls, however many they now make. Returns the
    /// variations that have tested something.
    fn vary_calls(&mut self, least_rounds: u64, outcome: &mut Outcome) -> Result<Vec<u64>, Error> {
        let mut tested = Vec::new();
        for end in (1..).map(|round| round * nearby::ROUND) {
            tested.extend(self.vary(1, end - nearby::ROUND..end, outcome)?);
            if outcome.found.is_none() && outcome.variations < end {
                let reason =
                    "the requests were not interrupted at all of their calls. Raise --budget";
                outcome.undecided.get_or_insert(reason.to_string());
            }
            let has_more =
                end < least_rounds * nearby::ROUND || tested.last() >= Some(&(end - LAST_CALL));
            if !has_more || !outcome.is_open() {
                break;
            }
        }
        Ok(tested)
    }

    /// Pairs the plan's writes with the tests' other requests, because a fix may guard only one path.
    /// Then stalls the threads of its own pair, because a race may remain between two calls.
    fn vary_partners(&mut self, own: &Resend, outcome: &mut Outcome) -> Result<(), Error> {
        let Some(scenario) = self.plan.with_all_pairs().filter(|_| outcome.is_open()) else {
            return Ok(());
        };
        if self.budget.is_spent() {
            let reason = "the writes were not paired with the other requests. Raise --budget";
            outcome.undecided = Some(reason.to_string());
            return Ok(());
        }
        let systems = self.lab.executor.systems();
        let all = scenario::parse(&scenario.name, &scenario.to_yaml_text(), systems)?.scenario;
        let mut plans = Vec::new();
        for (change, seeds) in [
            ("another partner", all.seeds_of_other_pairs(own)),
            ("stalled threads", all.seeds_of_stalled_pair(own)),
        ] {
            plans.extend(seeds.into_iter().map(|seed| {
                let plan = squall_scenario::plan(&all, seed);
                let about = format!("{change}: {}", plan.about);
                Variation { plan, about }
            }));
        }
        self.run_each(plans, outcome)
    }

    /// Runs `plans`, unless the search has ended. FIXED needs each to be empty or to have a verdict.
    fn run_each(&mut self, plans: Vec<Variation>, outcome: &mut Outcome) -> Result<(), Error> {
        if !outcome.is_open() {
            return Ok(());
        }
        let mut rest = plans.iter();
        let checker = self.checker;
        outcome.found = self.find(plans.iter().cloned(), 1.0, |result| {
            let about = &rest.next().expect("each result has a plan").about;
            if is_decided(&result, checker) {
                outcome.variations += u64::from(!result.is_empty_run());
            } else {
                let reason = single_line(result.main_reason());
                let reason =
                    format!("the bug may remain with {about}, which has no verdict: {reason}");
                outcome.undecided.get_or_insert(reason);
            }
            false
        })?;
        if let Some(next) = rest.next().filter(|_| outcome.is_open()) {
            let reason = format!("the plan did not run with {}. Raise --budget", next.about);
            outcome.undecided = Some(reason);
        }
        Ok(())
    }
}
