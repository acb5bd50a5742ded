//! The backbones and the layers that apply to a system, and the order in which seeds take them.

use super::{actions::requests, allowed::allows, assertions, deploy, stack, stalls::ways_to_stall};
use crate::{
    Decoder,
    faults::build::{
        Delay, HoldMessages, IoError, Jump, Kill, Kind, Partition, Pause, Preempt,
        ResetConnections, Slow, Spike,
    },
    language::default_arguments,
    model::{Chain, Chains, Layer, Scenario, Swarm, SwarmShape},
    workloads::has_locks,
    yaml::{Diagnostic, SourceLocation},
};
use squall_collections::DynSort;
use squall_history::stream;

/// The seeds in each round for a named chain that has no fixed number of them.
const NAMED_TURNS: u32 = 3;

impl Layer {
    pub(super) fn applies(self, scenario: &Scenario) -> bool {
        let allows_any = |kinds: &[&str]| kinds.iter().any(|kind| allows(scenario, kind));
        match self {
            Layer::DiskErrors => allows_any(&[IoError::NAME]),
            Layer::SlowDisks => allows_any(&[Slow::NAME]),
            Layer::Stalls => !ways_to_stall(scenario).is_empty(),
            Layer::Clocks => allows_any(&[Jump::NAME]),
            Layer::Messages => {
                allows_any(&[Delay::NAME, ResetConnections::NAME, HoldMessages::NAME])
            }
            Layer::Actions => !requests(scenario).is_empty(),
            Layer::Clients => {
                // A test need not survive its own interruption, and a paused client seems to get no service.
                let is_timed = scenario.available.is_some() || scenario.quorum_writes.is_some();
                scenario.command_clients().is_empty()
                    && (!is_timed || has_locks(&scenario.workloads, &scenario.service))
                    && allows_any(&[Pause::NAME, Kill::NAME])
            }
            Layer::Bursts => allows_any(&[Spike::NAME]),
        }
    }
}

/// Returns the layers that the scenario's runs may have: all that apply, or those of its named chains.
pub(crate) fn layers_of(scenario: &Scenario) -> Vec<Layer> {
    let chains = scenario.swarm_shape.chains.as_ref();
    let chains = chains.filter(|_| scenario.swarm.is_some() && !scenario.workloads.is_empty());
    let all = chains.into_iter().flat_map(Chains::list);
    let mut layers = Vec::from_iter(all.flat_map(|chain| chain.meaning().layers).copied());
    layers.dyn_sort();
    layers.dedup();
    layers.retain(|layer| layer.applies(scenario));
    layers
}

impl Chain {
    /// Returns the reason why the chain does not apply to a cluster of `nodes` nodes, if any.
    fn why_unfit(self, scenario: &Scenario, nodes: u32) -> Option<String> {
        if self == Chain::AtAssertion {
            return assertions::why_unfit(scenario, nodes).map(str::to_string);
        }
        if matches!(self, Chain::Dependency | Chain::BetweenCalls) {
            return stack::why_unfit(scenario, self).map(str::to_string);
        }
        if scenario.workloads.is_empty() && self != Chain::Random {
            return Some("it needs a workload".to_string());
        }
        if self.has_rounds() && !scenario.steps.is_empty() {
            return Some("it consists of steps, and the scenario has its own".to_string());
        }
        if self == Chain::Deploy && deploy::guaranteed_nodes(scenario, nodes).is_empty() {
            return Some("it needs `guarantees.graceful_restarts` in the system file".to_string());
        }
        if self == Chain::Action && requests(scenario).is_empty() {
            let reason = "it needs the fault `action` and `actions` in the system file, or a \
                fault of the family `admin` or `membership`";
            return Some(reason.to_string());
        }
        if self == Chain::AbsentClient && !has_locks(&scenario.workloads, &scenario.service) {
            return Some("it needs a workload whose clients hold locks".to_string());
        }
        if self == Chain::Stall
            && !(Layer::Stalls.applies(scenario) || allows(scenario, Slow::NAME))
        {
            return Some("it needs the fault `preempt`, `failpoint` or `disk-slow`".to_string());
        }
        if self == Chain::TornWrite && allows(scenario, Kill::NAME) && scenario.swarm_cuts_power() {
            // Any power loss can tear a write.
            return None;
        }
        let is_named = scenario.swarm_shape.chains != Some(Chains::All);
        let lacks_peers = nodes == 1 || (scenario.is_stack_without_peers() && !is_named);
        // With `chains: all`, any layer makes steady load worth a run.
        let is_waived = self == Chain::Soak && !is_named && !layers_of(scenario).is_empty();
        let needs = self.needs().filter(|_| !is_waived);
        let stalls_peers = self == Chain::Stall && (nodes > 1 || !allows(scenario, Preempt::NAME));
        let needs_peers = matches!(needs, Some(Partition::NAME | HoldMessages::NAME));
        if lacks_peers && (needs_peers || stalls_peers) {
            return Some("it needs several nodes".to_string());
        }
        let kind = needs?;
        (!allows(scenario, kind)).then(|| format!("it needs the fault `{kind}`"))
    }
}

/// One of the seeds that a chain gets in each round.
#[derive(Clone, Copy)]
pub(in crate::strategy) struct Turn {
    pub(in crate::strategy) chain: Chain,
    /// The place of this turn among those of the chain, in thousandths.
    place: u32,
}

/// Returns the turns of all applicable chains.
pub(in crate::strategy) fn turns(scenario: &Scenario, nodes: u32) -> Vec<Turn> {
    let chains = scenario.swarm_shape.chains.iter().flat_map(Chains::list);
    let chains = Vec::from_iter(chains.filter(|chain| chain.why_unfit(scenario, nodes).is_none()));
    let is_named = scenario.swarm_shape.chains != Some(Chains::All);
    let has_rounds = !is_named && chains.contains(&Chain::Failover);
    let turns = |chain: Chain| {
        let count = match chain.meaning().turns[usize::from(!has_rounds)] {
            0 if is_named => NAMED_TURNS,
            _ if is_named && chain == Chain::Soak => 1,
            count => count,
        };
        (0..count).map(move |turn| Turn {
            chain,
            place: turn * 1000 / count,
        })
    };
    chains.iter().copied().flat_map(turns).collect()
}

/// Returns the chains of one round of seeds.
pub(in crate::strategy) fn order(mut turns: Vec<Turn>, round: u64) -> Vec<Chain> {
    stream(round, "swarm order of chains").shuffle(&mut turns);
    // Each chain has a turn before any has its second, and the others are spread evenly.
    turns.dyn_sort_by_key(|turn| turn.place);
    turns.into_iter().map(|turn| turn.chain).collect()
}

/// Reports the named chains, and the other keys of the swarm at `place`, that would have no effect.
pub(super) fn check(d: &mut Decoder, scenario: &Scenario, place: SourceLocation) {
    let shape = &scenario.swarm_shape;
    let Some(Chains::Named(named)) = &shape.chains else {
        return;
    };
    let Some(swarm) = &scenario.swarm else {
        return;
    };
    for chain in &named.0 {
        if *chain == Chain::AtAssertion
            && assertions::may_fit_later(scenario, scenario.cluster.smallest())
        {
            continue;
        }
        if matches!(chain, Chain::Dependency | Chain::BetweenCalls)
            && stack::may_fit_later(scenario)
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
        || !swarm.extra_families.0.is_empty()
        || shape.aimed.is_some()
        || shape.fault_free != SwarmShape::default().fault_free
        || !shape.processes.0.is_empty();
    if shapes_random_faults && !named.0.contains(&Chain::Random) {
        let text = "`pick`, `extra_families`, `aimed`, `fault_free` and `processes` apply only to the chain `random`";
        d.mistakes
            .push(Diagnostic::new(place, text).help("add `random` to `chains`"));
    }
}
