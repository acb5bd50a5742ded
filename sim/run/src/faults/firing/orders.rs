//! Hands each [`Order`] to the part of the run that carries it out.

use super::{Faults, endings::Ending};
use crate::{
    faults::{agenda::Action, preemptions::PreemptedNode},
    phases::commands,
    requests::Pause,
};
use squall_effect::{Exemption, Order, Party, Preemption};
use squall_history::{EffectChange as Change, EffectResult, FaultRef};
use std::time::Duration;

impl Faults<'_> {
    pub(super) fn give_order(&mut self, fault: &FaultRef, order: Order) {
        match order {
            Order::Promote(nodes) => self.interpreter.membership.promote(fault, &nodes),
            Order::Send {
                is_write,
                count,
                through,
            } => {
                self.interpreter
                    .clients
                    .send(fault, is_write, count, &through);
            }
            Order::Exam(parts) => self.exams.push_back((fault.clone(), parts)),
            Order::Action { name, on } => self.run_action(fault, &name, on),
            Order::Preempt {
                on,
                policy,
                duration,
            } => self.preempt(fault, on, &policy, duration),
            Order::Messages {
                rule,
                until,
                duration,
            } => {
                let end = self.interpreter.context.now() + duration;
                let number = self.messages.start(fault.clone(), rule, until);
                self.note_running(fault, until, duration, || Ending::Messages(number));
                self.agenda.schedule(end, Action::EndMessageFault(number));
            }
        }
    }

    /// Starts the system file's action `name` on the nodes among `targets`.
    fn run_action(&self, fault: &FaultRef, name: &str, targets: Vec<Party>) {
        let context = &self.interpreter.context;
        if targets.is_empty() {
            context.record_effect(fault, vec![], Change::Nothing, EffectResult::NoTarget);
        }
        for party in targets {
            if let Party::Node(node) = party
                && context.spared.get().copied() != Some(Exemption::Party(party))
            {
                commands::start_action(context, &self.interpreter.membership, fault, name, node);
            }
        }
    }

    /// Starts a `preempt` fault, which ends after `duration` or at the heal.
    fn preempt(
        &mut self,
        fault: &FaultRef,
        targets: Vec<Party>,
        policy: &Preemption,
        duration: Duration,
    ) {
        let context = &self.interpreter.context;
        let duration = context.trial().control.fit(Pause::Hold, duration);
        let planned_end = context.now() + duration;
        context.past().note_end_compared(context.now(), planned_end);
        let until = planned_end.min(context.faults_end());
        self.interpreter
            .quorum
            .disturb(fault, None, context.now()..until);
        for target in targets {
            if let Some(preempted) = PreemptedNode::start(context, fault, target, policy, until) {
                self.agenda
                    .schedule(until, Action::EndPreemption(preempted));
            }
        }
    }
}
