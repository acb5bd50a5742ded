//! The exam, which makes each node show what the faults have left in its memory and on its disk.
//!
//! ```text
//! each follower is needed │ each node leads │ all nodes restart │ all nodes lose power
//! ```
//!
//! It applies ordinary effects, and its one client records ordinary operations, so the checkers see
//! the responses. It ends as soon as the run has failed. An exam with only the first part reads
//! nothing, and so records only its trials.

mod choice;
mod client;
mod leaders;
mod restarts;
mod trials;

use crate::{
    clients::driver::Driver,
    context::RunContext,
    faults::{inferred_leader::InferredLeader, interpreter::Interpreter},
    record::invariants::Invariants,
    recovery::failure::{failure, until_failed},
    trial::Trial,
};
use client::ExamClient;
use squall_effect::Party;
use squall_history::{
    EffectChange, EffectResult, EntryKind, ExamMark, ExamPart, FaultRef, NodeId, Notice, Omission,
    Op, Remedy,
};
use squall_judge::FINAL_READ_FAILED;
use squall_machine::SimEnv;
use std::time::Duration;

/// The interval at which a wait for a node tests its condition.
const POLL: Duration = Duration::from_millis(10);

/// The time between two parts, by which a violation belongs to only one.
const GAP: Duration = Duration::from_millis(1);

/// The way in which a part has ended.
enum Outcome {
    Taken,
    /// The history has its violation.
    Failed,
    /// The system or the scenario leaves nothing to examine, for this reason.
    Needless(&'static str),
    /// It should have run, but could not for this reason.
    Skipped(&'static str),
}

pub(crate) struct Exam<'r> {
    interpreter: &'r Interpreter,
    context: &'r RunContext,
    driver: &'r Driver<SimEnv>,
    parts: Vec<ExamPart>,
    /// The fault of the step that takes the exam, unless it closes the run.
    step: Option<FaultRef>,
    /// The writes that the client may repeat.
    writes: Vec<Op>,
    /// The links that are cut now, with the fault that has cut them.
    cut: Option<(FaultRef, Vec<(Party, Party)>)>,
    /// The client that reaches all nodes, if a part has left it for the next one.
    client: Option<ExamClient<'r>>,
    /// True once a trial has stalled, so that the cluster may not bear a change of its leader.
    has_stalled: bool,
}

/// Starts to infer the leader that the exam will need, unless the run knows it anyway.
pub(crate) fn track_leader(context: &RunContext) {
    let plan = &context.plan;
    if plan.can_infer_leader() && !plan.infers_leader() {
        context.recorder.infer_leader(InferredLeader::silent(plan));
    }
}

/// Returns whether a service that does not work makes the run invalid.
fn checks_liveness(context: &RunContext) -> bool {
    let checkers = &context.plan.checkers;
    checkers.is_empty() || checkers.iter().any(|name| name == "liveness")
}

/// Returns the entry that opens the obligation of `part`.
fn skipped(part: ExamPart, why: &str) -> EntryKind {
    let name = part.name();
    let reason = format!("the exam's part `{name}` was not completed, because {why}");
    Notice::Unchecked(Omission::new(part.claim(), reason, Remedy::Tested)).into()
}

impl<'r> Exam<'r> {
    fn new(
        interpreter: &'r Interpreter,
        driver: &'r Driver<SimEnv>,
        parts: Vec<ExamPart>,
        step: Option<FaultRef>,
    ) -> Exam<'r> {
        let context = &*interpreter.context;
        Exam {
            interpreter,
            context,
            driver,
            parts,
            step,
            writes: client::writes(context, driver),
            cut: None,
            client: None,
            has_stalled: false,
        }
    }

    /// Prepares the exam that closes a run, after its final reads. Returns `None` if the run has none,
    /// if it cannot be valid any more, or if its service does not work.
    pub(crate) fn open(
        interpreter: &'r Interpreter,
        driver: &'r Driver<SimEnv>,
        has_recovered: bool,
    ) -> Option<Self> {
        let context = &*interpreter.context;
        let is_failed_read = |it: &EntryKind| matches!(it, EntryKind::Event { event, .. } if *event == FINAL_READ_FAILED);
        let parts = context.plan.exam();
        // A rerun that explains the failure of a command has no verdict of its own.
        let is_rerun = *context.trial() != Trial::default() && !context.trial().reads_late;
        if parts.is_empty() || is_rerun || failure(context).is_some() {
            return None;
        }
        if !has_recovered || context.recorder.has_recorded(is_failed_read) {
            if !checks_liveness(context) {
                let omission = |part| skipped(part, "the service had not recovered");
                parts
                    .into_iter()
                    .for_each(|it| context.record(omission(it)));
            }
            return None;
        }
        let exam = Exam::new(interpreter, driver, parts, None);
        if exam.is_recorded() {
            context.record(ExamMark::Opened.into());
            driver.record_late_writes();
        }
        Some(exam)
    }

    /// Takes the closing exam. Nothing else may follow it. With `has_stragglers`, other checks report a
    /// node that is unready or behind.
    pub(crate) async fn close(mut self, has_stragglers: bool) {
        let recorder = &self.context.recorder;
        recorder.with_invariants(Invariants::note_exam);
        recorder.set_muted(!self.is_recorded());
        if failure(self.context).is_some() {
            // The checks since the final reads have decided the run.
        } else if has_stragglers && self.context.plan.loss_run().is_none() {
            for part in self.parts.clone() {
                self.conclude(part, Outcome::Skipped("a node was unready or behind"));
            }
        } else {
            self.take_parts().await;
        }
        recorder.set_muted(false);
        if self.is_recorded() {
            self.context.sleep(GAP).await;
            self.context.record(ExamMark::Closed.into());
        }
    }

    /// Takes the exam of a step, once its service works. The first client pauses meanwhile.
    pub(crate) async fn take_step(
        interpreter: &'r Interpreter,
        fault: FaultRef,
        mut parts: Vec<ExamPart>,
    ) {
        let (context, clients) = (&*interpreter.context, &interpreter.clients);
        context.past().exam.get_or_insert(context.now());
        if parts.is_empty() {
            parts = context.plan.exam_of_step();
        }
        parts.sort();
        let driver = clients.driver();
        let mut exam = Exam::new(interpreter, driver, parts, Some(fault.clone()));
        if exam.await_service().await {
            exam.take_parts().await;
        }
        let is_own = |it: &EntryKind| matches!(it, EntryKind::Effect(it) if it.fault == fault);
        if !context.recorder.has_recorded(is_own) {
            let text = "the service did not work, or no part had anything to examine".to_string();
            let change = EffectChange::Said { text };
            context.record_effect(&fault, vec![], change, EffectResult::NoTarget);
        }
        if exam.has_client() {
            clients.end(driver.first_client(), false);
            clients.start(driver.first_client());
        }
    }

    /// Waits until the nodes are ready and a write succeeds, and returns whether they have.
    async fn await_service(&mut self) -> bool {
        let deadline = self.context.now() + self.context.plan.liveness.within;
        self.await_readiness(deadline).await.is_empty()
            && (self.writes.is_empty() || self.new_client(&[]).write_by(deadline).await)
    }

    async fn take_parts(&mut self) {
        let context = self.context;
        let is_recorded = self.is_recorded();
        let all = async {
            for part in self.parts.clone() {
                if self.has_served_rerun() {
                    return;
                }
                if is_recorded {
                    context.sleep(GAP).await;
                }
                self.note(ExamMark::Began(part).into());
                let outcome = match part {
                    ExamPart::Quorum => Box::pin(self.need_each_follower()).await,
                    ExamPart::Leaders => Box::pin(self.let_each_lead()).await,
                    ExamPart::Restart | ExamPart::PowerLoss => {
                        Box::pin(self.restart_all(part)).await
                    }
                };
                self.reconnect();
                let has_failed = matches!(outcome, Outcome::Failed);
                self.conclude(part, outcome);
                if has_failed {
                    return;
                }
            }
        };
        tokio::select! {
            biased;
            () = all => {}
            () = until_failed(context), if is_recorded => {}
        }
        self.reconnect();
        if is_recorded && self.has_client() {
            (self.interpreter.clients).end(self.driver.first_client(), false);
        }
    }

    fn conclude(&self, part: ExamPart, outcome: Outcome) {
        self.note(match outcome {
            Outcome::Taken => ExamMark::Passed(part).into(),
            Outcome::Failed => return,
            Outcome::Needless(why) => ExamMark::Needless(part, why.to_string()).into(),
            Outcome::Skipped(why) => skipped(part, why),
        });
    }

    /// Returns whether the history gets all entries, and not only the course of the trials.
    fn is_recorded(&self) -> bool {
        self.step.is_some() || self.parts != [ExamPart::Quorum]
    }

    /// Records an entry even if others are left out.
    fn note(&self, what: EntryKind) {
        self.context.recorder.set_muted(false);
        self.context.record(what);
        self.context.recorder.set_muted(!self.is_recorded());
    }

    /// Records a mark that only a closing exam has.
    fn mark_stage(&self, mark: ExamMark) {
        if self.step.is_none() {
            self.note(mark.into());
        }
    }

    fn fault(&self, part: ExamPart) -> FaultRef {
        self.step.clone().unwrap_or_else(|| part.fault())
    }

    /// Returns whether the run has a client that runs no commands.
    fn has_client(&self) -> bool {
        let plan = &self.context.plan;
        plan.clients() as usize > plan.command_clients().len()
    }

    /// Returns a client that avoids the `lost` nodes. It replaces any earlier one when it first sends.
    fn new_client(&mut self, lost: &[NodeId]) -> ExamClient<'r> {
        self.client = None;
        ExamClient::new(self.interpreter, self.driver, lost, self.writes.clone())
    }

    /// Waits until `deadline` for the members that must be ready, and returns those that are not.
    async fn await_readiness(&self, deadline: squall_history::SimTime) -> Vec<NodeId> {
        let (context, membership) = (self.context, &self.interpreter.membership);
        loop {
            // A node that has just been booted has yet to declare that it is starting.
            context.sleep(POLL).await;
            let mut unready = membership.members();
            unready.retain(|&id| {
                let awaits_restart = membership.state(id).awaits_restart;
                let is_leaving = membership.state(id).is_leaving;
                (membership.is_starting(id) || awaits_restart)
                    && !is_leaving
                    && !context.recorder.is_damaged(id)
            });
            if unready.is_empty() || context.now() >= deadline {
                return unready;
            }
        }
    }
}
