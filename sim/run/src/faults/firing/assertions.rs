//! Records what steps require and forbid, for the `never` checker.
//!
//! An assertion is written for the situation that the steps before it create. Once a wait has timed
//! out or a fault has had no effect, the run is in another, so all assertions from there on are
//! *void*: they are not checked, and the run says that it has not tested them.

use super::attempts::Attempts;
use crate::{context::RunContext, phases::forbidden_events::is_invisible};
use squall_history::{CheckStage, Event, Miss, NodeEvent, Notice, OpId, SimTime, StepCheck};
use squall_judge::NEVER;
use squall_scenario::{Step, StepWait};
use std::time::Duration;

/// The time for which the faults outlast the last step, so that what is due then can still start.
pub(super) const LAST_STEP_MARGIN: Duration = Duration::from_millis(1);

/// The most operations that the witness of a miss has.
const WITNESS_MAX: usize = 3;

const UNATTRIBUTED: &str = "an operation succeeded at an unknown node. Remove `on`";

/// An event that is now forbidden.
struct Prohibition {
    step: String,
    event: Event,
    since: SimTime,
}

pub(super) struct Assertions<'r> {
    context: &'r RunContext,
    prohibitions: Vec<Prohibition>,
    /// The reason why assertions are void, if they are.
    void: Option<String>,
    /// True once the history says that one was not tested.
    has_gap: bool,
}

impl<'r> Assertions<'r> {
    pub(super) fn new(context: &'r RunContext) -> Assertions<'r> {
        Assertions {
            context,
            prohibitions: Vec::new(),
            void: None,
            has_gap: false,
        }
    }

    /// Returns whether the assertions of the next steps count.
    fn are_in_force(&self) -> bool {
        self.void.is_none()
    }

    /// Makes the current and all later assertions void, for this `reason`.
    pub(super) fn void(&mut self, reason: String) {
        for Prohibition { step, event, .. } in std::mem::take(&mut self.prohibitions) {
            self.record(&step, event, CheckStage::Allowed);
            self.note_gap(&step, &reason);
        }
        self.void.get_or_insert(reason);
    }

    /// Notes that the event which `step` waits for has occurred in time.
    pub(super) fn meet(&mut self, step: &Step, event: Event) {
        if step.is_required && self.admit(step) {
            self.record(&step.id, event, CheckStage::Met);
        }
    }

    /// Notes that the wait of `step`, which began at `since`, has timed out after `seen` occurrences.
    /// `meanwhile` describes what has happened instead.
    pub(super) fn time_out(&mut self, step: &Step, since: SimTime, seen: u32, meanwhile: String) {
        if let Some(StepWait { event, count }) = step.wait.filter(|_| step.is_required)
            && self.admit(step)
        {
            match self.evidence_of_miss(event, since) {
                Ok(attempts) => {
                    let miss = Miss {
                        since,
                        count,
                        seen,
                        attempts,
                        meanwhile,
                    };
                    self.record(&step.id, event, CheckStage::Missed(miss));
                }
                Err(reason) => self.note_gap(&step.id, &reason),
            }
        }
        let id = &step.id;
        self.void(format!(
            "the wait of `{id}` timed out. Check its event and its `timeout`"
        ));
        self.skip(step);
    }

    /// Notes that `step` will not fire. Assertions must be void by then.
    pub(super) fn skip(&mut self, step: &Step) {
        if step.asserts() {
            self.admit(step);
        }
    }

    /// Forbids the events in the `never` of `step`.
    pub(super) fn forbid(&mut self, step: &Step) {
        if step.never.is_empty() || !self.admit(step) {
            return;
        }
        for limit in step.never.iter().map(|never| never.limit()) {
            let at_most = limit.at_most;
            self.record(&step.id, limit.event, CheckStage::Forbidden { at_most });
            self.prohibitions.push(Prohibition {
                step: step.id.clone(),
                event: limit.event,
                since: self.context.now(),
            });
        }
    }

    /// Ends the prohibitions of the steps whose ids satisfy `is_over`.
    pub(super) fn allow(&mut self, is_over: impl Fn(&String) -> bool) {
        let over = self.prohibitions.extract_if(.., |it| is_over(&it.step));
        for prohibition in Vec::from_iter(over) {
            self.record(&prohibition.step, prohibition.event, CheckStage::Allowed);
            if let Some(reason) = self.why_untested(&prohibition) {
                self.note_gap(&prohibition.step, &reason);
            }
        }
    }

    /// Returns whether the assertions of `step` count, and otherwise records that they were not tested.
    fn admit(&mut self, step: &Step) -> bool {
        if let Some(reason) = self.void.clone() {
            self.note_gap(&step.id, &reason);
        }
        self.are_in_force()
    }

    /// Returns the operations that show the service's failure to produce `event`, or else the reason why
    /// its absence shows nothing.
    fn evidence_of_miss(&self, event: Event, since: SimTime) -> Result<Vec<OpId>, String> {
        if is_invisible(self.context, event) {
            return Err("no node has reported that it leads. Check `leadership`".to_string());
        } else if !event.is_acknowledgement() {
            return Ok(vec![]);
        }
        let attempts = Attempts::of(self.context, event, since);
        if attempts.is_unattributed {
            return Err(UNATTRIBUTED.to_string());
        }
        // The service has had too little time for an operation that began shortly before the deadline.
        let middle = since + self.context.now().since(since) / 2;
        let overdue = attempts
            .pending
            .iter()
            .filter(|(_, invoked)| *invoked <= middle);
        let failed = attempts.failed.iter().copied();
        let witness = Vec::from_iter(failed.chain(overdue.map(|(op, _)| *op)).take(WITNESS_MAX));
        if witness.is_empty() {
            return Err(too_few_attempts(event));
        }
        Ok(witness)
    }

    /// Returns the reason why a prohibition that ends now could not have been violated.
    fn why_untested(&self, prohibition: &Prohibition) -> Option<String> {
        let &Prohibition { event, since, .. } = prohibition;
        if self.context.now().since(since) < 2 * LAST_STEP_MARGIN {
            return Some("its `never` ended at once. Add a wait or a delay after it".to_string());
        } else if !event.is_acknowledgement() {
            return None;
        }
        let attempts = Attempts::of(self.context, event, since);
        if attempts.is_unattributed {
            return Some(UNATTRIBUTED.to_string());
        }
        let was_tried =
            attempts.has_success || !attempts.failed.is_empty() || !attempts.pending.is_empty();
        (!was_tried).then(|| too_few_attempts(event))
    }

    fn record(&self, step: &str, event: Event, stage: CheckStage) {
        let step = step.to_string();
        self.context
            .record(Notice::Step(StepCheck { step, event, stage }).into());
    }

    /// Records that the assertion of `step` was not tested, unless that is known of an earlier one.
    fn note_gap(&mut self, step: &str, reason: &str) {
        if !std::mem::replace(&mut self.has_gap, true) {
            let checker = NEVER.to_string();
            let reason = format!("the step `{step}` was not checked, because {reason}");
            self.context
                .record(Notice::Unchecked { checker, reason }.into());
        }
    }
}

fn too_few_attempts(event: Event) -> String {
    let advice = match NodeEvent::base(event) {
        Event::SendAcknowledged => "Put a `send` directly before it",
        _ => "Shorten `think`, or put a `send` before it",
    };
    format!(
        "too few operations could have caused `{}`. {advice}",
        event.name()
    )
}
