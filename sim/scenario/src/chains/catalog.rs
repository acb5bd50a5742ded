//! The kinds of chain, and the systems that each applies to.

use super::{allowed::allows, assertions, timeline::Timeline};
use crate::{
    Decoder,
    language::default_arguments,
    model::{Chain, Chains, Scenario, Swarm, SwarmShape},
    yaml::{Diagnostic, SourceLocation},
};

impl Chain {
    pub(super) fn draw(self, timeline: &mut Timeline<'_>) {
        timeline.begin(self.name());
        match self {
            Chain::CrashAtCall => timeline.crash_at_call(),
            Chain::CrashInRecovery => timeline.crash_in_recovery(),
            Chain::CrashAfterReply => timeline.crash_after_reply(),
            Chain::TornWrite => timeline.torn_write(),
            Chain::DiskError => timeline.disk_error(),
            Chain::Soak => timeline.soak(),
            Chain::Failover => timeline.failover(),
            Chain::StaleLeader => timeline.stale_leader(),
            Chain::NextLeader => timeline.next_leader(),
            Chain::Election => timeline.election(),
            Chain::LaggingNode => timeline.lagging_node(),
            Chain::LateMessages => timeline.late_messages(),
            Chain::LostReply => timeline.lost_reply(),
            Chain::Clock => timeline.clock(),
            Chain::Race => timeline.race(),
            Chain::AtAssertion => timeline.at_assertion(),
            // The swarm's picked kinds fill this time.
            Chain::Random => timeline.wait(timeline.pace.failover * 8),
        }
    }

    /// Returns whether the chain needs many writes more than it needs reads.
    pub(super) fn tests_storage(self) -> bool {
        use Chain::*;
        matches!(
            self,
            CrashAtCall | CrashInRecovery | TornWrite | DiskError | Soak | LaggingNode
        )
    }

    /// Returns the number of seeds that the chain gets in each round.
    fn turns(self) -> u32 {
        match self {
            Chain::CrashAtCall | Chain::Race | Chain::AtAssertion => 5,
            Chain::StaleLeader => 4,
            Chain::Failover | Chain::NextLeader | Chain::LostReply | Chain::DiskError => 3,
            Chain::CrashInRecovery | Chain::Soak | Chain::Random => 1,
            _ => 2,
        }
    }

    /// Returns the kind of fault without which the chain would test nothing.
    fn needs(self) -> Option<&'static str> {
        use Chain::*;
        match self {
            CrashAtCall | CrashInRecovery | CrashAfterReply | TornWrite | Soak => Some("kill"),
            Failover | StaleLeader | NextLeader | Election | LaggingNode => Some("partition"),
            DiskError => Some("disk-io-error"),
            LateMessages => Some("delay"),
            LostReply => Some("reset-connections"),
            Clock => Some("clock-jump"),
            Race | Random | AtAssertion => None,
        }
    }

    /// Returns the reason why the chain does not apply to a cluster of `nodes` nodes, if any.
    fn why_unfit(self, scenario: &Scenario, nodes: u32) -> Option<String> {
        if self == Chain::AtAssertion {
            return assertions::why_unfit(scenario, nodes).map(str::to_string);
        }
        if scenario.workloads.is_empty() && self != Chain::Random {
            return Some("it needs a workload".to_string());
        }
        let kind = self.needs()?;
        if nodes == 1 && kind == "partition" {
            return Some("it needs several nodes".to_string());
        }
        (!allows(scenario, kind)).then(|| format!("it needs the fault `{kind}`"))
    }
}

/// Returns each applicable chain once for each of its turns, with the turn's number.
pub(super) fn turns(scenario: &Scenario, nodes: u32) -> Vec<(Chain, u32)> {
    let chains = scenario.swarm_shape.chains.iter().flat_map(Chains::list);
    chains
        .filter(|chain| chain.why_unfit(scenario, nodes).is_none())
        .flat_map(|chain| (0..chain.turns()).map(move |turn| (chain, turn)))
        .collect()
}

/// Reports the named chains, and the other keys of the swarm at `place`, that would have no effect.
pub(crate) fn check(d: &mut Decoder, scenario: &Scenario, place: Option<SourceLocation>) {
    let shape = &scenario.swarm_shape;
    let (Some(Chains::Named(named)), Some(swarm), Some(place)) =
        (&shape.chains, &scenario.swarm, place)
    else {
        return;
    };
    for chain in &named.0 {
        if *chain == Chain::AtAssertion
            && assertions::may_fit_later(scenario, scenario.cluster.smallest())
        {
            continue;
        }
        if let Some(reason) = chain.why_unfit(scenario, scenario.cluster.smallest()) {
            let text = format!("the chain `{}` has no effect here: {reason}", chain.name());
            let help = "remove it, or write `chains: all` for those that apply";
            d.mistakes.push(Diagnostic::new(place, text).help(help));
        }
    }
    let shapes_random_faults = swarm.pick != default_arguments::<Swarm>().pick
        || !swarm.also.0.is_empty()
        || shape.aimed.is_some()
        || shape.fault_free != SwarmShape::default().fault_free
        || !shape.processes.0.is_empty();
    if shapes_random_faults && !named.0.contains(&Chain::Random) {
        let text = "`pick`, `extra_families`, `aimed`, `fault_free` and `processes` apply only to the chain `random`";
        d.mistakes
            .push(Diagnostic::new(place, text).help("add `random` to `chains`"));
    }
}
