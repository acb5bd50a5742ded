//! The trials of an exam, and the part `quorum`, which consists of them.
//!
//! A trial cuts off as many nodes as the cluster may lose, so that a quorum needs all others, and ends
//! with the first successful write. The engine concludes a stalled trial with further runs.
//!
//! In the part `quorum`, the leader stays and no connection is reset, because an election or a
//! reconnection could cure a node that has been left out. Nodes that claim to tolerate more than a
//! minority are also tried as a tier, which has no leader: all but one of them are cut off in turn.

use super::{
    Exam, Outcome, POLL, choice,
    client::{ExamClient, PAUSE},
};
use crate::{
    recovery::timeouts,
    thresholds::{CATCH_UP_AFTER_TRIAL, CONTROL_OVERTIME_MIN},
};
use squall_effect::{Effect, Party};
use squall_history::{ClientId, EntryKind, ExamPart, Loss, LossRun, LossStep, NodeId, Notice};
use squall_scenario::{Heal, Sticky};
use std::{collections::BTreeSet, time::Duration};

pub(super) const UNSETTLED: &str = "members were changing, missing or behind";
pub(super) const NO_WRITES: &str = "no write or command could be repeated";

impl<'r> Exam<'r> {
    pub(super) async fn need_each_follower(&mut self) -> Outcome {
        let (context, plan) = (self.context, &self.context.plan);
        if plan.workloads.is_empty() {
            return Outcome::Needless("the scenario has no workload");
        }
        let mut choice = choice::choose(self.interpreter, self.writes.is_empty());
        if let Some(Sticky::To(node)) = plan.client_options.sticky {
            choice.losses.retain(|loss| !loss.lost.contains(&node));
        }
        let has_trials = !choice.losses.is_empty();
        let mut lacks_writes = false;
        for loss in choice.losses {
            let mut client = self.new_client(&loss.lost);
            if !client.prepare(self.rerun_of(&loss).is_some()).await {
                lacks_writes = true;
                continue;
            }
            let start = context.now();
            let has_survived = self.trial(ExamPart::Quorum, &loss, &mut client).await;
            self.reconnect();
            if self.has_served_rerun() || (self.is_control() && !has_survived) {
                break;
            }
            // Unless the nodes catch up, the next loss may exceed what the cluster tolerates.
            let was_long = context.now().since(start) > CATCH_UP_AFTER_TRIAL * 4;
            if self.is_recorded() && (was_long || loss.lost.len() >= loss.needed.len()) {
                context.sleep(timeouts::settling(plan)).await;
            } else if self.is_recorded() {
                context.sleep(CATCH_UP_AFTER_TRIAL).await;
            }
        }
        if choice.is_incomplete && plan.liveness.heal != Heal::Quorum {
            Outcome::Skipped(UNSETTLED)
        } else if lacks_writes {
            Outcome::Skipped(NO_WRITES)
        } else if has_trials {
            Outcome::Taken
        } else {
            Outcome::Needless("the cluster tolerates no further loss")
        }
    }

    /// Returns whether this run measures the trials without faults.
    pub(super) fn is_control(&self) -> bool {
        matches!(self.context.plan.loss_run(), Some(LossRun::Control(_)))
    }

    fn trials_so_far(&self) -> usize {
        let is_start = |what: &EntryKind| matches!(what.notice(), Some(Notice::Loss { step, .. }) if *step == LossStep::Began);
        (self.context.recorder)
            .inspect(|history| history.iter().filter(|it| is_start(&it.what)).count())
    }

    /// Returns the purpose of this run, if that is to give the next trial more time.
    fn rerun_of(&self, loss: &Loss) -> Option<&'r LossRun> {
        let context = self.context;
        context.plan.loss_run().filter(|run| {
            let long = run.long_trial();
            long.is_some_and(|long| long.loss == *loss && long.number == self.trials_so_far())
        })
    }

    /// Returns whether this is a rerun that has made the one trial for which it exists.
    pub(super) fn has_served_rerun(&self) -> bool {
        let long = self.context.plan.loss_run().and_then(LossRun::long_trial);
        long.is_some_and(|long| long.number < self.trials_so_far())
    }

    /// Cuts off the lost nodes in place of any others, until a write succeeds or the time is over. Returns
    /// whether one has succeeded, and leaves the links cut.
    pub(super) async fn trial(
        &mut self,
        part: ExamPart,
        loss: &Loss,
        client: &mut ExamClient<'_>,
    ) -> bool {
        let (context, plan, rerun) = (self.context, &self.context.plan, self.rerun_of(loss));
        let long_trial = rerun.and_then(LossRun::long_trial);
        let failover_limit = long_trial.map_or(Duration::ZERO, |long| long.failover_limit);
        let mut wait = plan.liveness.within + timeouts::slack(plan);
        if self.is_control() {
            wait += plan.overtime().max(CONTROL_OVERTIME_MIN);
        } else if rerun.is_some() {
            wait = failover_limit.max(wait + plan.overtime());
        }
        // The assertions of a command do not expect the outage.
        let take_assertions = || context.recorder.with_assertions(std::mem::take);
        let assertions = client.runs_commands().then(take_assertions);
        let start = context.now();
        let elapsed = || context.now().since(start);
        if let Some(LossRun::Postponed(_)) = rerun {
            while elapsed() < wait {
                client.write().await;
                let pause = PAUSE.max(elapsed()).min(wait.saturating_sub(elapsed()));
                context.sleep(pause).await;
            }
            wait += timeouts::settling(plan).max(failover_limit);
        }
        self.note_step(loss, LossStep::Began);
        self.cut_off(part, &loss.lost);
        let election_end = context.now() + plan.slowest_failover();
        while loss.has_leader()
            && self.leader_besides(&loss.lost).is_none()
            && context.now() < election_end
        {
            context.sleep(POLL).await;
        }
        // Commands are expensive, and only an extended trial reports the time of its success.
        let (shortest, share) = match (client.runs_commands(), rerun) {
            (true, None) => (PAUSE * 10, 1),
            (false, Some(LossRun::Extended(_))) => (PAUSE, 16),
            _ => (PAUSE, 4),
        };
        let has_survived = loop {
            let is_last = elapsed() >= wait;
            if client.write().await {
                self.note_step(loss, LossStep::Survived(elapsed().as_nanos() as u64));
                break true;
            }
            if is_last {
                context.note_stuck();
                self.note_step(loss, LossStep::Stalled(wait.as_nanos() as u64));
                break false;
            }
            let pause = shortest.max(elapsed() / share);
            context
                .sleep(pause.min(wait.saturating_sub(elapsed())))
                .await;
        };
        if let Some(assertions) = assertions {
            context.recorder.with_assertions(|it| *it = assertions);
        }
        self.has_stalled |= !has_survived;
        has_survived
    }

    /// Returns the latest leader, unless it is among the `lost` nodes.
    pub(super) fn leader_besides(&self, lost: &[NodeId]) -> Option<NodeId> {
        self.context
            .recorder
            .leader()
            .filter(|id| !lost.contains(id))
    }

    fn note_step(&self, loss: &Loss, step: LossStep) {
        let loss = loss.clone();
        self.note(Notice::Loss { loss, step }.into());
    }

    /// Makes all links from and to the `lost` nodes, and no others, drop their traffic.
    fn cut_off(&mut self, part: ExamPart, lost: &[NodeId]) {
        self.reconnect();
        let nodes = self.interpreter.membership.started().into_iter();
        let clients = (1..=self.context.plan.clients()).map(|id| Party::Client(ClientId(id)));
        let mut links = BTreeSet::new();
        for other in nodes.map(Party::Node).chain(clients) {
            for own in lost
                .iter()
                .map(|id| Party::Node(*id))
                .filter(|own| *own != other)
            {
                links.extend([(own, other), (other, own)]);
            }
        }
        let (fault, links) = (self.fault(part), Vec::from_iter(links));
        self.interpreter.perform(&fault, Effect::Cut(links.clone()));
        self.cut = Some((fault, links));
    }

    pub(super) fn reconnect(&mut self) {
        if let Some((fault, links)) = self.cut.take() {
            self.interpreter.perform(&fault, Effect::Heal(links));
        }
    }
}
