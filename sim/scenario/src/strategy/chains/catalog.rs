//! The kinds of chain, and the systems that each applies to.
//!
//! With `chains: all`, rounds get three fifths of a cluster's seeds. `crash-after-reply`,
//! `late-messages`, `lost-reply`, `clock` and `long-tail` then get few, because rounds have most of
//! their faults.

use super::{actions, allowed::allows, assertions, concurrency, deploy, stack, timeline::Timeline};
use crate::{
    Decoder,
    faults::build::{
        Delay, HoldMessages, IoError, Jump, Kill, Kind, Partition, Pause, Preempt,
        ResetConnections, Stop, TornWrite,
    },
    language::default_arguments,
    model::{Chain, Chains, Scenario, Swarm, SwarmShape},
    workloads::may_hold,
    yaml::{Diagnostic, SourceLocation},
};
use squall_collections::DynSort;
use squall_history::stream;

/// The way in which a chain takes part in a search.
struct Entry<'p> {
    /// The number of seeds that it gets in each round.
    turns: u32,
    /// The kind of fault without which it would test nothing.
    needs: Option<&'static str>,
    draw: fn(&mut Timeline<'p>),
}

impl Chain {
    fn entry<'p>(self) -> Entry<'p> {
        let kill = Some(Kill::NAME);
        let partition = Some(Partition::NAME);
        let entry = |turns, needs, draw: fn(&mut Timeline<'p>)| Entry { turns, needs, draw };
        match self {
            Chain::CrashAtCall => entry(5, kill, Timeline::crash_at_call),
            Chain::CrashInRecovery => entry(3, kill, Timeline::crash_in_recovery),
            Chain::CrashAfterReply => entry(3, kill, Timeline::crash_after_reply),
            Chain::TornWrite => entry(2, Some(TornWrite::NAME), Timeline::torn_write),
            Chain::DiskError => entry(4, Some(IoError::NAME), Timeline::disk_error),
            Chain::Soak => entry(1, kill, Timeline::soak),
            // These have rounds, which fill a whole run.
            Chain::Failover | Chain::StaleLeader | Chain::Election => entry(9, partition, |_| {}),
            Chain::NextLeader => entry(12, partition, |_| {}),
            Chain::OneMessage => entry(6, Some(HoldMessages::NAME), |_| {}),
            Chain::LaggingNode => entry(3, partition, Timeline::lagging_node),
            Chain::LateMessages => entry(2, Some(Delay::NAME), Timeline::late_messages),
            Chain::LostReply => entry(3, Some(ResetConnections::NAME), Timeline::lost_reply),
            Chain::Clock => entry(2, Some(Jump::NAME), Timeline::clock),
            Chain::Race => entry(5, None, Timeline::race),
            Chain::AtAssertion => entry(5, None, Timeline::at_assertion),
            Chain::Deploy => entry(3, Some(Stop::NAME), Timeline::deploy),
            // These also have seeds of their own, in `StackCases`.
            Chain::Dependency => entry(1, None, |timeline| {
                timeline.any_stack_case(Chain::Dependency)
            }),
            Chain::BetweenCalls => entry(1, None, |timeline| {
                timeline.any_stack_case(Chain::BetweenCalls)
            }),
            Chain::LongTail => entry(3, partition, Timeline::long_tail),
            Chain::Stall => entry(2, None, Timeline::stall),
            Chain::AbsentClient => entry(3, Some(Pause::NAME), Timeline::absent_client),
            Chain::Action => entry(5, None, Timeline::action),
            // The swarm's picked kinds fill this time.
            Chain::Random => entry(1, None, |timeline| {
                timeline.wait(timeline.pace.failover * 8)
            }),
        }
    }

    pub(super) fn draw(self, timeline: &mut Timeline<'_>) {
        timeline.chain = self.name();
        (self.entry().draw)(timeline);
    }

    /// Returns whether the chain replaces leader after leader.
    pub(crate) fn has_rounds(self) -> bool {
        use Chain::*;
        matches!(
            self,
            Failover | StaleLeader | NextLeader | Election | OneMessage
        )
    }

    /// Returns whether the chain needs many writes more than it needs reads.
    pub(crate) fn tests_storage(self) -> bool {
        use Chain::*;
        matches!(
            self,
            CrashAtCall | CrashInRecovery | TornWrite | DiskError | Soak | LaggingNode | LongTail
        )
    }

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
        if self == Chain::Action && actions::requests(scenario).is_empty() {
            let reason = "it needs the fault `action` and `actions` in the system file, or a \
                fault of the family `admin` or `membership`";
            return Some(reason.to_string());
        }
        if self == Chain::AbsentClient
            && !scenario
                .workloads
                .iter()
                .any(|workload| may_hold(&**workload, &scenario.service))
        {
            return Some("it needs a workload whose clients hold locks".to_string());
        }
        if self == Chain::Stall && concurrency::ways_to_stall(scenario).is_empty() {
            return Some("it needs the fault `preempt`, `failpoint` or `disk-slow`".to_string());
        }
        if self == Chain::TornWrite && allows(scenario, Kill::NAME) && scenario.swarm_cuts_power() {
            // Any power loss can tear a write.
            return None;
        }
        let is_named = scenario.swarm_shape.chains != Some(Chains::All);
        let lacks_peers = nodes == 1 || (scenario.is_stack_without_peers() && !is_named);
        let needs = self.entry().needs;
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
    use Chain::*;
    let chains = scenario.swarm_shape.chains.iter().flat_map(Chains::list);
    let chains = Vec::from_iter(chains.filter(|chain| chain.why_unfit(scenario, nodes).is_none()));
    let is_named = scenario.swarm_shape.chains != Some(Chains::All);
    let has_rounds = !is_named && chains.iter().any(|chain| chain.has_rounds());
    let turns = |chain: Chain| {
        let count = match chain {
            // Each chain that a scenario names matters to it.
            _ if is_named && chain.has_rounds() => 3,
            // Rounds have most of their faults.
            CrashAfterReply | LateMessages | LostReply | Clock | LongTail if has_rounds => 1,
            _ => chain.entry().turns,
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
