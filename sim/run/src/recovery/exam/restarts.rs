//! The parts `restart` and `power-loss`, in which each node reads its disk.
//!
//! ```text
//! writes │ all nodes stop and start │ they become ready │ all data is read │ a write
//! ```
//!
//! The reads precede the write, which could replace what was lost. Commands are not repeated, because
//! their failure would not show whether the service or the test is at fault.

use super::{Exam, Outcome, checks_liveness, client::ExamClient, trials::NO_WRITES};
use crate::{
    clients::read_back::ReadBack,
    recovery::timeouts,
    thresholds::{
        CONTROL_OVERTIME_MIN, EXAM_DOWNTIME, PAUSE_BEFORE_READING_BACK, READS_PER_RESTART,
    },
};
use squall_effect::{Effect, PowerLoss};
use squall_history::{ExamMark, ExamPart, NodeId, Op, Setback, SimTime};

impl<'r> Exam<'r> {
    pub(super) async fn restart_all(&mut self, part: ExamPart) -> Outcome {
        let (context, plan) = (self.context, &self.context.plan);
        let (membership, machine) = (&self.interpreter.membership, &context.machine);
        let mut nodes = membership.members();
        nodes.retain(|id| {
            machine.is_running(machine.node(*id)) && !membership.state(*id).has_completed
        });
        let has_written = |id: &NodeId| machine.was_disk_written(machine.node(*id));
        // Statics outlast such a restart, so it could show nothing about a node without files.
        if membership.hosting().shares_memory {
            nodes.retain(has_written);
        }
        if !nodes.iter().any(has_written) {
            return Outcome::Needless("no node has written to its disk");
        } else if plan.allow_data_loss
            && nodes
                .iter()
                .any(|id| self.interpreter.damage.was_damaged(*id))
        {
            return Outcome::Needless("the scenario may have destroyed the data");
        }
        let mut client = self.client.take().unwrap_or_else(|| self.new_client(&[]));
        let can_write = !client.runs_commands() && client.prepare(true).await;
        self.restart(part, &nodes).await;
        // A deadline for the end of one fault does not apply to a start of the whole system.
        let usual = plan.liveness.within + timeouts::slack(plan);
        let wait = usual + plan.overtime().max(CONTROL_OVERTIME_MIN);
        let deadline = context.now() + wait;
        self.await_readiness(context.now() + usual).await;
        if context.trial().reads_late {
            context.sleep(PAUSE_BEFORE_READING_BACK).await;
        }
        let mut client = self.new_client(&[]);
        let Some(setback) = self
            .await_return(part, &mut client, can_write, deadline)
            .await
        else {
            self.client = Some(client);
            return if can_write || self.writes.is_empty() {
                Outcome::Taken
            } else {
                Outcome::Skipped(NO_WRITES)
            };
        };
        context.note_stuck();
        self.note(ExamMark::Stuck(part, setback, wait.as_nanos() as u64).into());
        if checks_liveness(context) {
            Outcome::Failed
        } else {
            Outcome::Skipped("the service did not return")
        }
    }

    async fn restart(&self, part: ExamPart, nodes: &[NodeId]) {
        let (interpreter, fault) = (self.interpreter, self.fault(part));
        let power_loss = (part == ExamPart::PowerLoss).then_some(PowerLoss::Everything);
        for &node in nodes {
            interpreter.perform(&fault, Effect::Kill { node, power_loss });
        }
        self.context.sleep(EXAM_DOWNTIME).await;
        for &node in nodes {
            interpreter.perform(&fault, Effect::Boot { node });
            let mut state = interpreter.membership.state(node);
            state.joint_boot = Some(state.boots);
        }
    }

    /// Reads, writes and waits for every node. Returns the first of these that misses the `deadline`.
    async fn await_return(
        &self,
        part: ExamPart,
        client: &mut ExamClient<'_>,
        can_write: bool,
        deadline: SimTime,
    ) -> Option<Setback> {
        if self.has_client() {
            let mut reads = self.reads(deadline);
            let all = &reads.plan.reads;
            // The last part reads the rest, which must survive both.
            if self.parts.last() != Some(&part)
                && all.len() > READS_PER_RESTART
                && !all.iter().any(Op::may_write)
            {
                (reads.plan.reads, reads.polls) = (self.latest_reads(READS_PER_RESTART), false);
            } else {
                self.mark_stage(ExamMark::Reading);
            }
            if let Some(setback) = client.read_back(reads).await {
                return Some(setback);
            }
            self.mark_stage(ExamMark::Read);
        }
        if can_write && !client.write_by(deadline).await {
            return Some(Setback::NoWrites);
        }
        let unready = self.await_readiness(deadline).await;
        (unready.iter()).for_each(|id| self.interpreter.membership.note_printed_error(*id));
        (!unready.is_empty()).then_some(Setback::NotRejoined(unready))
    }

    pub(super) fn reads(&self, deadline: SimTime) -> ReadBack {
        let plan = &self.context.plan;
        self.driver.begin_round();
        let mut reads = self.driver.final_read_plan(timeouts::slack(plan));
        reads.overtime = plan.overtime();
        // The other clients still need their data, and keep changing it.
        if self.step.is_some() {
            reads.reads.retain(|read| !read.may_write());
        }
        ReadBack {
            plan: reads,
            deadline,
            nodes_total: self.interpreter.membership.hosts().len() as u32,
            polls: self.step.is_none(),
            is_repeat: true,
        }
    }
}
