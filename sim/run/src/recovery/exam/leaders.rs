//! The part `leaders`, in which each node leads and serves reads from its own memory.
//!
//! A system that can transfer its leadership does so, which takes no election. Otherwise the leader is
//! cut off. A node that has missed a write cannot win, so the cut moves from the rivals of the next
//! leader to the present one, and one election per node suffices.

use super::{
    Exam, Outcome, POLL,
    choice::{self, Ring},
    client::{ExamClient, PAUSE},
    trials::{NO_WRITES, UNSETTLED},
};
use crate::thresholds::{CATCH_UP_AFTER_TRIAL, READS_PER_LEADER};
use squall_collections::DynSort;
use squall_effect::{Admin, Effect};
use squall_history::{EntryKind, ExamMark, ExamPart, Loss, NodeId, Op};
use squall_scenario::Sticky;
use std::{cmp::Reverse, collections::BTreeMap, time::Duration};

const PART: ExamPart = ExamPart::Leaders;

const NO_READS: Outcome = Outcome::Skipped("a new leader served no read");

const STALLED: Outcome = Outcome::Skipped(
    "no write succeeded within `liveness.within` of a cut. If that is usual, state `failover`",
);

/// Returns the nodes to cut off while `target` follows, so that it alone is up to date afterwards.
fn rivals(ring: &Ring, target: NodeId) -> Vec<NodeId> {
    let others = ring.all.iter().rev().copied();
    let others = others.filter(|id| ![ring.leader, target].contains(id));
    others.take(ring.spare).collect()
}

/// Returns the nodes to cut off in place of the `stale` ones, so that `target` must win.
fn deposed(ring: &Ring, target: NodeId, stale: &[NodeId]) -> Vec<NodeId> {
    let others = ring.all.iter().copied();
    let fresh = others.filter(|id| ![ring.leader, target].contains(id) && !stale.contains(id));
    [ring.leader]
        .into_iter()
        .chain(fresh)
        .take(ring.spare)
        .collect()
}

fn loss(ring: &Ring, lost: &[NodeId]) -> Loss {
    let (lost, needed) = ring.all.iter().copied().partition(|id| lost.contains(id));
    Loss {
        lost,
        needed,
        leader: Some(ring.leader),
    }
}

impl<'r> Exam<'r> {
    pub(super) async fn let_each_lead(&mut self) -> Outcome {
        let plan = &self.context.plan;
        if plan.workloads.is_empty() {
            return Outcome::Needless("the scenario has no workload");
        } else if matches!(plan.client_options.sticky, Some(Sticky::To(_))) {
            return Outcome::Needless("all clients use one node");
        } else if (self.context.recorder.io.iter()).any(|io| !io.has_peer_messages()) {
            return Outcome::Needless("the nodes exchange no messages");
        } else if self.has_stalled {
            return Outcome::Skipped("writes had stalled without a follower");
        }
        let Some(sets) = choice::replica_sets(self.interpreter) else {
            return Outcome::Skipped(UNSETTLED);
        };
        let Some(leader) = self.context.recorder.leader() else {
            return Outcome::Skipped("no node had reported that it leads");
        };
        let Some(mut ring) = Ring::of(self.interpreter, sets, leader) else {
            return Outcome::Needless("the leader has no replica");
        };
        let mut waiting = ring.candidates.clone();
        let outcome = match self.transfer_to_each(&mut ring, &mut waiting).await {
            Some(outcome) => outcome,
            None if ring.spare > 0 => self.elect_each(ring, waiting).await,
            None if ring.lacks_nodes => Outcome::Skipped("a member was down or damaged"),
            None if self.can_transfer() && !waiting.is_empty() => {
                Outcome::Skipped("a transfer of the leadership failed")
            }
            None => return Outcome::Needless("the cluster tolerates no further loss"),
        };
        if matches!(outcome, Outcome::Taken) && self.parts.last() == Some(&PART) {
            return self.read_all().await;
        }
        self.mark_stage(ExamMark::Read);
        outcome
    }

    /// Repeats the final reads, which some checkers need to check the responses before them.
    async fn read_all(&mut self) -> Outcome {
        if self.step.is_some() || !self.has_client() || self.context.plan.loss_run().is_some() {
            return Outcome::Taken;
        }
        let reads = self.reads(self.context.now() + self.context.plan.liveness.within);
        self.mark_stage(ExamMark::Reading);
        if self.new_client(&[]).read_back(reads).await.is_some() {
            return NO_READS;
        }
        self.mark_stage(ExamMark::Read);
        Outcome::Taken
    }

    fn can_transfer(&self) -> bool {
        let profile = self.context.plan.profile();
        let mut unsupported = profile.unsupported_faults.iter();
        profile.capabilities.admin && unsupported.all(|it| it.0 != "transfer-leader")
    }

    /// Returns `None` if some of the `waiting` nodes remain, and must be elected.
    async fn transfer_to_each(
        &mut self,
        ring: &mut Ring,
        waiting: &mut Vec<NodeId>,
    ) -> Option<Outcome> {
        let context = self.context;
        if !self.can_transfer() || self.is_control() || waiting.is_empty() {
            return None;
        }
        let mut client = self.new_client(&[]);
        while let Some(&to) = waiting.first() {
            let (node, ask) = (ring.leader, Admin::TransferLeader { to });
            self.interpreter
                .perform(&self.fault(PART), Effect::Admin { node, ask });
            let deadline = context.now() + context.plan.slowest_failover();
            while context.recorder.leader() == Some(node) && context.now() < deadline {
                context.sleep(POLL).await;
            }
            ring.leader = context.recorder.leader()?;
            if ring.leader != to {
                return None;
            }
            waiting.remove(0);
            if !self.read_through(to, &mut client).await {
                return Some(NO_READS);
            }
        }
        self.client = Some(client);
        Some(Outcome::Taken)
    }

    /// Holds one election for each of the `waiting` nodes. A system that prefers some nodes may elect
    /// those again, so the history names the winners.
    async fn elect_each(&mut self, mut ring: Ring, mut waiting: Vec<NodeId>) -> Outcome {
        // In a smaller cluster, a stale node and a lost leader would be one failure too many.
        let may_be_stale = ring.spare * 2 < ring.all.len();
        let mut stale = Vec::new();
        for round in 0..waiting.len() {
            waiting.dyn_sort_by_key(|id| stale.contains(id));
            let Some(&target) = waiting.first() else {
                break;
            };
            if round == 0 || stale.contains(&target) {
                stale = if may_be_stale {
                    rivals(&ring, target)
                } else {
                    vec![]
                };
                let mut client = self.new_client(&stale);
                if round == 0 && !client.prepare(false).await {
                    return Outcome::Skipped(NO_WRITES);
                }
                if may_be_stale && !self.survives(&loss(&ring, &stale), &mut client).await {
                    return STALLED;
                }
            }
            // A follower may learn of a write only after its client has.
            self.context.sleep(PAUSE).await;
            stale = deposed(&ring, target, &stale);
            let mut client = self.new_client(&stale);
            if !self.survives(&loss(&ring, &stale), &mut client).await {
                return STALLED;
            }
            let Some(winner) = self.leader_besides(&stale) else {
                return Outcome::Skipped("no other node reported that it leads");
            };
            ring.leader = winner;
            waiting.retain(|id| *id != winner);
            if !self.read_through(winner, &mut client).await {
                return NO_READS;
            }
        }
        self.reconnect();
        self.context.sleep(CATCH_UP_AFTER_TRIAL).await;
        Outcome::Taken
    }

    /// Makes a trial, and returns whether the part can continue. The engine concludes a stall.
    async fn survives(&mut self, loss: &Loss, client: &mut ExamClient<'_>) -> bool {
        let has_survived = self.trial(PART, loss, client).await;
        if !has_survived {
            self.reconnect();
            let catch_up = crate::recovery::timeouts::settling(&self.context.plan);
            self.context.sleep(catch_up).await;
        }
        has_survived && !self.has_served_rerun()
    }

    /// Reads the latest writes, from `leader` if clients may choose it. If every read changes something,
    /// it writes instead. Returns false if that kept failing.
    async fn read_through(&self, leader: NodeId, client: &mut ExamClient<'_>) -> bool {
        let (context, plan) = (self.context, &self.context.plan);
        let is_contact = self.interpreter.membership.contacts().contains_key(&leader);
        let node = (is_contact && plan.client_options.sticky.is_none()).then_some(leader);
        let deadline = context.now() + plan.liveness.within;
        let reads = self.latest_reads(READS_PER_LEADER);
        if reads.is_empty() && !client.write_by(deadline).await {
            return false;
        }
        let while_leading = || node.filter(|_| context.recorder.leader() == Some(leader));
        for read in reads {
            while !client.perform(read.clone(), while_leading()).await {
                if context.now() >= deadline {
                    return false;
                }
                context.sleep(PAUSE).await;
            }
        }
        self.note(ExamMark::Led(leader).into());
        true
    }

    /// Returns the final reads that change nothing, of the `count` keys that were written last.
    pub(super) fn latest_reads(&self, count: usize) -> Vec<Op> {
        let mut written = BTreeMap::new();
        self.context.recorder.inspect(|history| {
            for entry in history {
                if let EntryKind::Invoke { op, ask, .. } = &entry.what
                    && ask.may_write()
                {
                    written.insert(ask.independent_part(), *op);
                }
            }
        });
        let mut reads = self.driver.final_read_plan(Duration::ZERO).reads;
        reads.retain(|read| !read.may_write());
        reads.sort_by_cached_key(|read| Reverse(written.get(&read.independent_part()).copied()));
        reads.truncate(count);
        reads
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_target_is_up_to_date_once_the_leader_is_lost() {
        for size in [3, 5, 7] {
            let all = Vec::from_iter((1..=size).map(NodeId));
            for &target in &all[1..] {
                let ring = Ring {
                    all: all.clone(),
                    candidates: all[1..].to_vec(),
                    spare: size as usize / 2,
                    lacks_nodes: false,
                    leader: all[0],
                };
                let stale = rivals(&ring, target);
                let lost = deposed(&ring, target, &stale);
                let is_fresh = |id: &&NodeId| !stale.contains(id) && !lost.contains(id);
                assert_eq!(Vec::from_iter(all.iter().filter(is_fresh)), [&target]);
                assert_eq!([stale.len(), lost.len()], [ring.spare; 2]);
                assert!(loss(&ring, &lost).has_leader() && !loss(&ring, &stale).has_leader());
            }
        }
    }
}
