//! Starts `preempt` faults, and records their stalls and results.

use crate::context::RunContext;
use squall_effect::{Exemption, Party, Preemption};
use squall_history::{
    EffectChange as Change, EffectResult, FaultRef, NodeId, Notice, SimTime, Stall,
};
use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering::Relaxed},
};

/// One occurrence of a fault on one node. It takes effect with its first stall.
pub(crate) struct PreemptedNode {
    fault: FaultRef,
    node: NodeId,
    /// The name of what is stalled.
    name: String,
    policy: Preemption,
    stalls: AtomicU64,
}

impl PreemptedNode {
    /// Starts the fault on `target`, unless that is exempt from faults.
    pub(crate) fn start(
        context: &Arc<RunContext>,
        fault: &FaultRef,
        target: Party,
        policy: &Preemption,
        until: SimTime,
    ) -> Option<Arc<PreemptedNode>> {
        let is_spared = context.spared.get().copied() == Some(Exemption::Party(target));
        let (Party::Node(node), false) = (target, is_spared) else {
            return None;
        };
        // A server that the tests have started takes the place of the first node.
        let has_own_server = context.plan.resend().is_some_and(|it| it.has_own_server());
        let (host, name) = match context.command_host().filter(|_| has_own_server) {
            Some(host) if node == NodeId(1) => (host, "the tests' own server".to_string()),
            Some(_) => return None,
            None => (context.host(target), node.to_string()),
        };
        let started = Arc::new(PreemptedNode {
            fault: fault.clone(),
            node,
            name,
            policy: policy.clone(),
            stalls: AtomicU64::new(0),
        });
        // The context owns the machine, which owns this function.
        let (weak, preempted) = (Arc::downgrade(context), started.clone());
        let on_stall = move |stall| {
            if let Some(context) = weak.upgrade() {
                preempted.record_stall(&context, stall);
            }
        };
        let (weak, profiled) = (Arc::downgrade(context), started.clone());
        let on_profile = move |profile| {
            if let Some(context) = weak.upgrade() {
                let (text, profile) = (format!("profile {node}"), Box::new(profile));
                profiled.record(&context, text, EffectResult::Started);
                context.record(Notice::Profile { node, profile }.into());
            }
        };
        (context.machine).preempt_and_profile(host, policy.clone(), until, on_stall, on_profile);
        Some(started)
    }

    fn record_stall(&self, context: &RunContext, stall: Stall) {
        let node = self.node;
        if self.stalls.fetch_add(1, Relaxed) == 0 {
            let text = format!("stall threads of {} {}", self.name, self.policy);
            self.record(context, text, EffectResult::Started);
        }
        context.record(Notice::Stall { node, stall }.into());
    }

    /// Records the end of the fault.
    pub(crate) fn finish(&self, context: &RunContext) {
        let PreemptedNode { name, policy, .. } = self;
        let (text, result) = match self.stalls.load(Relaxed) {
            0 if policy.holds() == Some(&[]) => return,
            0 => (
                format!(
                    "no thread of {name} was stalled: it has only one, or none arrived {policy}"
                ),
                EffectResult::NoTarget,
            ),
            stalls => (
                format!("preemption of {name} ends (stalls: {stalls})"),
                EffectResult::Stopped,
            ),
        };
        self.record(context, text, result);
    }

    fn record(&self, context: &RunContext, text: String, result: EffectResult) {
        let on = vec![Party::Node(self.node)];
        context.record_effect(&self.fault, on, Change::Said { text }, result);
    }
}
