//! Records what steps require and forbid, for the `never` checker.
//!
//! An assertion is written for the situation that the steps before it create. Once a `when` has timed
//! out or a fault has had no effect, the run is in another, so all assertions from there on are
//! *void*: they are not checked.
//!
//! One checked round tests an assertion. For each of the others, the run records an [`Omission`].

use super::attempts::{Absence, Attempts};
use crate::{
    context::RunContext,
    phases::forbidden_events::{NO_LEADER, is_invisible, why_no_node},
};
use squall_history::{
    CheckStage, Event, Expectation, Miss, Notice, Omission, REQUEST_SUCCEEDED, SimTime, StepCheck,
};
use squall_scenario::{Step, StepWait};
use std::{collections::BTreeMap, time::Duration};

/// The time for which the faults outlast the last step, so that what is due then can still start.
pub(super) const LAST_STEP_MARGIN: Duration = Duration::from_millis(1);

/// An event that is now forbidden.
struct Prohibition {
    expectation: Expectation,
    step: String,
    event: Event,
    since: SimTime,
}

pub(super) struct Assertions<'r> {
    context: &'r RunContext,
    attempts: Attempts,
    prohibitions: Vec<Prohibition>,
    /// The reason why assertions are void, if they are.
    void: Option<String>,
    /// For each assertion so far, the reason why its first round was not checked, or `None` once any was.
    gaps: BTreeMap<Expectation, Option<String>>,
}

impl<'r> Assertions<'r> {
    pub(super) fn new(context: &'r RunContext) -> Assertions<'r> {
        Assertions {
            context,
            attempts: Attempts::default(),
            prohibitions: Vec::new(),
            void: None,
            gaps: BTreeMap::new(),
        }
    }

    /// Makes the current and all later assertions void, for this `reason`.
    pub(super) fn void(&mut self, reason: String) {
        for prohibition in std::mem::take(&mut self.prohibitions) {
            self.record(&prohibition.step, prohibition.event, CheckStage::Allowed);
            self.note_gap(prohibition.expectation, &prohibition.step, &reason);
        }
        self.void.get_or_insert(reason);
    }

    /// Returns whether no further assertion can be checked.
    pub(super) fn is_void(&self) -> bool {
        self.void.is_some()
    }

    /// Notes that the event which `step` waits for has occurred in time.
    pub(super) fn meet(&mut self, step: &Step, event: Event) {
        if step.is_required && self.admit(step) {
            self.record(&step.id, event, CheckStage::Met);
            (self.gaps).insert(Expectation::required(&step.id, event), None);
        }
    }

    /// Notes that the wait of `step`, which began at `since`, has timed out after `seen` occurrences.
    /// `meanwhile` describes what has happened instead. Returns true if that is a violation.
    pub(super) fn time_out(
        &mut self,
        step: &Step,
        since: SimTime,
        seen: u32,
        meanwhile: String,
    ) -> bool {
        let Some(StepWait { event, count }) = step.wait.filter(|_| step.is_required) else {
            return false;
        };
        if !self.admit(step) {
            return false;
        }
        let expectation = Expectation::required(&step.id, event);
        match self.explain_absence(event, since) {
            Absence::Unserved(attempts) => {
                let miss = Miss {
                    since,
                    count,
                    seen,
                    attempts,
                    meanwhile,
                };
                self.record(&step.id, event, CheckStage::Missed(miss));
                self.gaps.insert(expectation, None);
                return true;
            }
            Absence::Untried(reason) => self.note_gap(expectation, &step.id, &reason),
            // No other round or seed can show that the service was up in this one.
            Absence::Unexplained(reason) => {
                let reason = format!("the wait of `{}` timed out, but {reason}", step.id);
                self.omit(Omission::lasting(expectation.to_string(), reason));
                self.gaps.insert(expectation, None);
            }
        }
        false
    }

    /// Notes that `step` will not fire. Assertions must be void by then.
    pub(super) fn skip(&mut self, step: &Step) {
        self.admit(step);
    }

    /// Begins the assertions that apply once `step` has fired: its `never`, and its `fails`.
    pub(super) fn forbid(&mut self, step: &Step) {
        if !self.admit(step) {
            return;
        }
        for (never, expectation) in step.never.iter().zip(step.prohibitions()) {
            let limit = never.limit();
            let at_most = limit.at_most;
            self.record(&step.id, limit.event, CheckStage::Forbidden { at_most });
            self.prohibitions.push(Prohibition {
                expectation,
                step: step.id.clone(),
                event: limit.event,
                since: self.context.now(),
            });
        }
        if step.fails {
            // The response may come after the faults, so the end of the run decides this.
            self.record(&step.id, REQUEST_SUCCEEDED, CheckStage::Requested);
            (self.gaps).insert(Expectation::failing_request(&step.id), None);
        }
    }

    /// Ends the prohibitions of the steps whose ids satisfy `is_over`.
    pub(super) fn allow(&mut self, is_over: impl Fn(&String) -> bool) {
        let over = self.prohibitions.extract_if(.., |it| is_over(&it.step));
        for prohibition in Vec::from_iter(over) {
            self.record(&prohibition.step, prohibition.event, CheckStage::Allowed);
            if self.gaps.get(&prohibition.expectation) == Some(&None) {
                continue;
            }
            match self.why_untested(&prohibition) {
                Some(reason) => self.note_gap(prohibition.expectation, &prohibition.step, &reason),
                None => _ = self.gaps.insert(prohibition.expectation, None),
            }
        }
    }

    /// Records the assertions of which no round was checked. The steps must be over.
    pub(super) fn finish(&mut self) {
        for (expectation, gap) in std::mem::take(&mut self.gaps) {
            if let Some(reason) = gap {
                self.omit(Omission::in_run(expectation.to_string(), reason));
            }
        }
    }

    /// Returns whether the assertions of `step` count, and otherwise notes that they were not checked.
    fn admit(&mut self, step: &Step) -> bool {
        let Some(reason) = self.void.clone() else {
            return true;
        };
        for expectation in step.expectations() {
            self.note_gap(expectation, &step.id, &reason);
        }
        false
    }

    fn explain_absence(&mut self, event: Event, since: SimTime) -> Absence {
        if is_invisible(self.context, event) {
            Absence::Unexplained(NO_LEADER.to_string())
        } else if event.is_acknowledgement() {
            self.attempts.explain_absence(self.context, event, since)
        } else {
            Absence::Unserved(vec![])
        }
    }

    /// Returns the reason why a prohibition that ends now could not have been violated.
    fn why_untested(&mut self, prohibition: &Prohibition) -> Option<String> {
        let &Prohibition { event, since, .. } = prohibition;
        if self.context.now().since(since) < 2 * LAST_STEP_MARGIN {
            Some("its `never` ended at once. Add a wait or a delay after it".to_string())
        } else if event.is_acknowledgement() {
            self.attempts.why_untried(self.context, event, since)
        } else {
            why_no_node(self.context, event)
        }
    }

    fn record(&self, step: &str, event: Event, stage: CheckStage) {
        let step = step.to_string();
        self.context
            .record(Notice::Step(StepCheck { step, event, stage }).into());
    }

    fn omit(&self, omission: Omission) {
        self.context.record(Notice::Unchecked(omission).into());
    }

    /// Notes that the round `step` of an assertion was not checked.
    fn note_gap(&mut self, expectation: Expectation, step: &str, reason: &str) {
        let describe = || {
            Some(format!(
                "the step `{step}` was not checked, because {reason}"
            ))
        };
        self.gaps.entry(expectation).or_insert_with(describe);
    }
}
