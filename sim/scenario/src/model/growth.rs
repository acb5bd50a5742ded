//! Determines which nodes a run has: the initial nodes, and those that `grow` and `replace` faults
//! add. Each added node gets the next unused node number.

use super::{
    limits::JOINING_NODES_MAX, scenario_file::ScenarioFile, schedule::ScheduledFault, spec::Spec,
    swarm::Vary, when::When,
};
use crate::{
    effect::{Party, RunSize},
    faults::{self, Family, Requirement},
    language::PlanRng,
    values::format_duration,
};
use squall_collections::DynSort;
use squall_history::calls::Callers;
use std::time::Duration;

/// A node that a fault adds to the cluster with every seed. If the fault has a `when` trigger, the
/// trigger's event is assumed to occur.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Join {
    /// The earliest time at which the node can start.
    earliest: Duration,
    /// Whether the node makes the cluster larger. It is false if the node replaces another one.
    enlarges: bool,
}

/// The nodes that a run has with every seed: the initial nodes and those that faults add.
pub(crate) struct Growth {
    initial: u32,
    /// The joining nodes, in order of time.
    joins: Vec<Join>,
}

fn adds_nodes(kind: &str) -> bool {
    faults::find(kind).is_some_and(|kind| {
        kind.family == Family::Membership && kind.requires(Requirement::Joining)
    })
}

/// A fault's lack of nodes, as an error message and its fix.
pub(crate) struct Shortage {
    pub(crate) text: String,
    pub(crate) help: &'static str,
}

impl Growth {
    /// Determines the nodes that these faults add to a cluster of `initial` nodes. `end` is the
    /// time at which faults end.
    pub(crate) fn new<'f>(
        initial: u32,
        faults: impl IntoIterator<Item = &'f ScheduledFault>,
        end: Duration,
    ) -> Growth {
        let rng = PlanRng::new(
            0,
            String::new(),
            RunSize {
                nodes: initial,
                clients: 0,
                sharded: false,
            },
        );
        let mut joins = Vec::new();
        for scheduled in faults {
            if !adds_nodes(scheduled.fault.kind()) {
                continue;
            }
            // The seed chooses which nodes are replaced, but not how many.
            let action = scheduled.fault.plan(&rng);
            let count = action.facts().newcomers;
            let duration = action.max_duration();
            // A fault with a target replaces those nodes, all at once.
            let enlarges = action.target().is_none();
            let spread = if enlarges { duration } else { Duration::ZERO };
            for start in certain_starts(scheduled.when, duration, end) {
                joins.extend((0..count).map(|i| Join {
                    earliest: start + spread * i / count,
                    enlarges,
                }));
            }
        }
        joins.dyn_sort();
        joins.truncate(JOINING_NODES_MAX as usize);
        Growth { initial, joins }
    }

    /// Determines the nodes that a scenario's faults add, assuming its smallest initial cluster
    /// size.
    pub(crate) fn of(scenario: &Spec) -> Growth {
        Growth::new(
            scenario.cluster.smallest(),
            &scenario.faults,
            scenario.duration,
        )
    }

    /// Returns the number of nodes that `grow` can have added by the time `by`, or in the whole run
    /// if `by` is `None`.
    pub(crate) fn added(&self, by: Option<Duration>) -> u32 {
        self.joins
            .iter()
            .filter(|join| join.enlarges && by.is_none_or(|by| join.earliest <= by))
            .count() as u32
    }

    /// Returns the shortage if a fault needs nodes that the run does not have.
    ///
    /// A plan's times were drawn at random, so a fault in a plan may fire before its target node
    /// joins. The fault then matches nothing, which is not an error.
    pub(crate) fn missing(&self, scheduled: &ScheduledFault, is_plan: bool) -> Option<Shortage> {
        let latest = scheduled.when.latest().filter(|_| !is_plan);
        let mut named = Vec::from_iter(faults::named(&*scheduled.fault));
        if let Some(Callers::Node(node)) = scheduled.when.call_filter().and_then(|filter| filter.on)
        {
            named.push(Party::Node(node));
        }
        let receivers = scheduled
            .when
            .call_filter()
            .into_iter()
            .flat_map(|filter| &filter.to);
        named.extend(receivers.copied().map(Party::Node));
        for party in named {
            let Party::Node(id) = party else { continue };
            let Some(index) = id.0.checked_sub(self.initial + 1) else {
                continue;
            };
            let Some(join) = self.joins.get(index as usize) else {
                let total = self.initial + self.joins.len() as u32;
                let text =
                    format!("this fault names {party}, but the nodes may only go up to n{total}");
                return Some(Shortage {
                    text,
                    help: "raise `cluster.nodes`, or add the node with a `grow` fault",
                });
            };
            if let Some(latest) = latest.filter(|latest| *latest < join.earliest) {
                let start = format_duration(latest);
                let earliest = format_duration(join.earliest);
                let text = format!(
                    "this fault starts at {start} or earlier, but {party} does not join before \
                     {earliest}"
                );
                return Some(Shortage {
                    text,
                    help: "start the fault after the node has joined",
                });
            }
        }
        let needed = scheduled.fault.least_nodes();
        let size = self.initial + self.added(latest);
        let text = || {
            format!(
                "this fault needs {needed} nodes, but the cluster may have only {size} when \
                 it starts"
            )
        };
        (needed > size).then(|| Shortage {
            text: text(),
            help: "raise `cluster.nodes`, or put a `grow` fault before it",
        })
    }
}

/// Returns the earliest start time of each repetition of a fault. Repetitions that happen only with
/// some seeds are left out. `duration` is the length of one repetition.
fn certain_starts(when: When, duration: Duration, end: Duration) -> Vec<Duration> {
    let first = when.earliest();
    match when {
        When::At(_) | When::Between(_) => vec![first],
        When::On(trigger) => vec![first; trigger.repeat.min(JOINING_NODES_MAX) as usize],
        When::Every {
            gap,
            repeat,
            within,
        } => {
            let (from, until) = within.map_or((Duration::ZERO, end), |within| {
                (within.min, within.max.min(end))
            });
            // The planner delays an occurrence that would overlap the previous one.
            let start = |gap: Duration, i: u32| {
                from + gap + gap.max(duration + Duration::from_millis(1)) * i
            };
            let occurrences = 0..repeat.unwrap_or(u32::MAX).min(JOINING_NODES_MAX);
            occurrences
                .take_while(|i| start(gap.max, *i) < until)
                .map(|i| start(gap.min, i))
                .collect()
        }
    }
}

/// Returns the highest node number that any seed can produce in a run of the scenario.
pub(crate) fn last_possible_node(scenario: &ScenarioFile) -> u32 {
    let swarm = scenario.swarm.as_ref();
    let varied = if swarm.is_some_and(|swarm| swarm.vary.0.contains(&Vary::Size)) {
        7
    } else {
        1
    };
    let in_swarm = scenario.swarm_kinds().any(|kind| adds_nodes(kind.name));
    let largest = largest_size(scenario).max(varied);
    if in_swarm {
        return largest + JOINING_NODES_MAX;
    }
    last_node_after_faults(scenario, largest)
}

fn largest_size(scenario: &Spec) -> u32 {
    scenario.cluster.nodes.0.iter().copied().fold(1, u32::max)
}

/// Returns the highest node number that the scheduled faults can give a cluster of `largest` nodes.
fn last_node_after_faults(scenario: &Spec, largest: u32) -> u32 {
    let repeats = scenario.faults.iter().any(|scheduled| {
        adds_nodes(scheduled.fault.kind())
            && matches!(scheduled.when, When::Every { repeat: None, .. })
    });
    if repeats {
        return largest + JOINING_NODES_MAX;
    }
    largest
        + Growth::new(largest, &scenario.faults, Duration::MAX)
            .joins
            .len() as u32
}

/// Removes from the plan's network zones any node that the plan does not have.
pub(crate) fn prune_zones(plan: &mut Spec) {
    let last = last_node_after_faults(plan, largest_size(plan));
    let Some(zones) = &mut plan.cluster.network.zones else {
        return;
    };
    for group in &mut zones.groups {
        group.retain(|party| !matches!(party, Party::Node(id) if id.0 > last));
    }
    zones.groups.retain(|group| !group.is_empty());
}
