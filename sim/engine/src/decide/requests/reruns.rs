//! Makes the reruns of a `resend` section.

use super::account;
use crate::{
    Error, Systems,
    lab::{change::Change, executor::Job, further_runs, simulate, work},
};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use squall_history::{Agreement, Comparison, Entry, Notice, ResendRecord, View, resent};
use squall_judge::{Verdict, check_all};
use squall_run::{Control, Trial};
use squall_scenario::Plan;
use std::{sync::Arc, time::Duration};

/// Returns the results of the requests in `history`, with the time of their end.
pub(super) fn record_of(history: &[Entry]) -> Option<Box<ResendRecord>> {
    let (mut record, _) = resent(history)?;
    let is_record = |entry: &&Entry| matches!(entry.what.notice(), Some(Notice::Resent(_)));
    record.ended = history.iter().rfind(is_record).map(|entry| entry.t);
    Some(record)
}

/// A rerun with a control.
#[derive(Serialize, Deserialize)]
pub(crate) struct ResendJob {
    change: Change,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct ResendResult {
    record: Box<ResendRecord>,
    cpu: Duration,
}

impl Job for ResendJob {
    const NAME: &'static str = "resend";
    type Output = ResendResult;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Self::Output, Error> {
        let mut run = simulate::unchecked(plan, &self.change, systems)?;
        let mut record =
            record_of(&run.history).ok_or_else(|| Error::harness("it sent no requests"))?;
        // This run takes the place of the plan's own, which has ended before its checks.
        if self.change.trial.control.is_as_planned() && record.unreached.is_none() {
            // Its requests are compared later, so they must not keep the checkers from a verdict.
            let resend = plan.resend().expect("the plan has requests");
            let comparison = Comparison {
                agreement: Agreement::Same,
                ..account::untested(resend, "")
            };
            further_runs::append(&mut run, vec![Notice::Compared(comparison.into())]);
            let view = View::new(&run.history);
            let pack = systems.get(&plan.system)?;
            let verdicts = check_all(&view, &plan.checkers, pack.checkers());
            record.other_failure = verdicts.into_iter().find_map(|(_, verdict)| match verdict {
                Verdict::Invalid(witness) => Some(witness.summary),
                Verdict::Unknown(reason) => Some(reason),
                Verdict::Valid => None,
            });
        }
        Ok(ResendResult {
            record,
            cpu: run.cpu,
        })
    }
}

pub(super) struct ReferenceReruns<'r> {
    plan: &'r Plan,
    change: &'r Change,
    systems: &'r Systems,
    /// The plan without its faults, its interruption and its labels.
    undisturbed: Plan,
    pub(super) cpu: Duration,
}

impl<'r> ReferenceReruns<'r> {
    pub(super) fn new(
        plan: &'r Plan,
        change: &'r Change,
        systems: &'r Systems,
    ) -> ReferenceReruns<'r> {
        let resend = plan.resend().expect("the plan has requests").undisturbed();
        let mut calm = plan.clone().into_written().with_resend(resend);
        (calm.faults, calm.about, calm.seed, calm.regression) = Default::default();
        ReferenceReruns {
            plan,
            change,
            systems,
            undisturbed: Plan::try_from(calm).expect("a plan without its faults is a plan"),
            cpu: Duration::ZERO,
        }
    }

    /// Runs the plan with `control`.
    pub(super) fn run(&mut self, control: Control) -> Result<Arc<ResendRecord>, Error> {
        let trial = Trial {
            control,
            ..Trial::default()
        };
        let (plan, change) = if control.is_disturbed() {
            (self.plan, self.change.with_trial(trial))
        } else {
            (&self.undisturbed, Change::default().with_trial(trial))
        };
        let reseeded = control
            .is_shifted
            .then(|| plan.with_world_seed(!plan.world_seed()));
        let plan = reseeded.as_ref().unwrap_or(plan);
        let key = Sha256::digest(format!("{change:?} {}", plan.to_yaml_text())).to_vec();
        if let Some(known) = self.systems.memo().find(&key) {
            return Ok(known);
        }
        let launch = || further_runs::launch(ResendJob { change }, plan, self.systems);
        let ResendResult { record, cpu } = work::shared(launch)?;
        let record = Arc::<ResendRecord>::from(record);
        self.cpu += cpu;
        self.systems.memo().store(key, record.clone());
        Ok(record)
    }
}
