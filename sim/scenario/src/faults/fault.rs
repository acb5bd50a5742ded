//! Trait objects that hold a fault of any kind: `Fault` in a scenario, and `PlannedAction` in a
//! plan.

use super::{
    facts::{FaultFacts, PlannedFacts},
    family::Family,
    info::KindInfo,
    need,
};
use crate::{
    effect::{ClusterView, Effect, Party},
    language::{Part, PlanRng, Value, Visit},
    target::{PlannedTarget, ProcessTarget, Target},
};
use serde_yaml::Value as Yaml;
use std::{any::Any, fmt::Debug, time::Duration};

/// A fault as written in a scenario: its kind and arguments, without its schedule.
pub trait Fault: Plannable + Reducible + Any + Debug + Send + Sync {
    /// Returns the name of the fault's kind.
    fn kind(&self) -> &'static str;

    /// Returns what holds for every fault of its kind.
    fn info(&self) -> &'static KindInfo;

    /// Returns what follows from its arguments.
    fn facts(&self) -> FaultFacts;

    /// Returns the arguments as YAML.
    fn to_yaml(&self) -> Yaml;

    /// Returns a boxed clone.
    fn boxed(&self) -> Box<dyn Fault>;
}

/// What planning needs of a fault.
pub trait Plannable {
    /// Encodes the arguments for the label of the fault's random streams. Renamed keys have their
    /// original spelling, so that seeds keep their runs.
    fn label(&self) -> String;

    /// Resolves the fault's random choices. Targets that are roles, such as `leader`, are resolved
    /// later, when the fault fires.
    fn plan(&self, rng: &PlanRng) -> Box<dyn PlannedAction>;

    /// Converts the fault to its planned form without drawing random values. Returns `None` if the
    /// fault still contains a random choice, such as a range of durations.
    fn planned(&self) -> Option<Box<dyn PlannedAction>>;

    /// Returns whether the arguments are consistent with each other.
    fn is_sound(&self) -> bool;

    /// Limits a random fault to one process of each node, if its kind and target allow that.
    fn limit_to(&mut self, process: ProcessTarget);

    /// Makes a random restart give its nodes this `address`, if its kind and arguments allow that.
    fn set_address(&mut self, address: squall_effect::NewAddress);
}

/// What the shrinker and the search for causes need of a fault.
pub trait Reducible {
    /// Calls `visit` with each part of the fault's arguments that the shrinker may change.
    fn parts(&mut self, visit: &mut Visit<'_>);

    /// Returns copies of the fault, each with one argument simplified.
    fn leaner(&self) -> Vec<Box<dyn Fault>>;

    /// Returns other faults of the kind that are easier to understand.
    fn alternatives(&self) -> Vec<Box<dyn Fault>>;

    /// Returns the next weaker fault with the same targets: a kill for a power loss or a disk error,
    /// a pause for a kill, a hold for a dropped message, and a restart that keeps the addresses.
    fn weaker(&self) -> Option<Box<dyn Fault>>;
}

impl dyn Fault {
    /// Returns the minimum number of nodes that the cluster needs for this fault and its targets.
    pub fn least_nodes(&self) -> u32 {
        let for_targets = targets(self).iter().map(Target::min_nodes).max();
        for_targets
            .unwrap_or(1)
            .max(self.facts().least_nodes)
            .max(1)
    }

    /// Returns whether the fault can target clients as well as nodes.
    pub fn takes_clients(&self) -> bool {
        self.info().takes_clients && self.facts().process.is_none()
    }

    /// Names what a failure needs if it needs this fault. Kinds that expose the same bugs share a name.
    pub fn need(&self) -> &'static str {
        let facts = self.facts();
        if facts.changes_address {
            return need::NEW_ADDRESS;
        }
        facts.need.unwrap_or(match self.info().family {
            Family::Network => need::OUTAGE,
            Family::Load => need::LOAD,
            Family::Clock => "clock",
            Family::Membership => "membership",
            Family::Process
            | Family::Admin
            | Family::Disk
            | Family::Failpoint
            | Family::Shards
            | Family::Http2 => self.kind(),
        })
    }
}

impl Clone for Box<dyn Fault> {
    fn clone(&self) -> Self {
        (**self).boxed()
    }
}

impl PartialEq for dyn Fault {
    fn eq(&self, other: &Self) -> bool {
        self.kind() == other.kind() && self.to_yaml() == other.to_yaml()
    }
}

/// Returns a fault's targets, in the order of its arguments.
pub fn targets(fault: &dyn Fault) -> Vec<Target> {
    let mut all = Vec::new();
    fault.boxed().parts(&mut |_, part| match part {
        Part::Target(target) => all.push(target.clone()),
        Part::Nodes(nodes) => all.push(Target::from_parties(
            nodes.iter().map(|id| Party::Node(*id)).collect(),
        )),
        Part::Groups(_) | Part::Time(_) | Part::Span(_) | Part::Number(..) | Part::Flag(_) => {}
    });
    all
}

/// Returns the nodes and clients that a fault names explicitly.
pub fn named(fault: &dyn Fault) -> Vec<Party> {
    let mut all: Vec<Party> = targets(fault)
        .iter()
        .flat_map(|target| target.named().to_vec())
        .collect();
    fault.boxed().parts(&mut |_, part| {
        if let Part::Groups(groups) = part {
            all.extend(groups.iter().flatten().map(|id| Party::Node(*id)));
        }
    });
    all
}

/// What a run needs of a fault. Implement it for the struct of the fault's planned arguments.
pub trait PlannedEffects {
    /// Returns the fault's effects, each with its delay from the fault's start. The list is empty
    /// if the fault's target matches no node or client in `view`.
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)>;

    /// Returns what else follows from the arguments.
    fn facts(&self) -> PlannedFacts {
        PlannedFacts::default()
    }

    /// Returns the hosts that the fault's `as` key names, if they are not simply its target.
    fn bound_parties(&self, _view: &ClusterView) -> Option<Vec<Party>> {
        None
    }
}

/// A fault in a plan, with its random choices resolved.
pub trait PlannedAction: PlannedEffects + Debug + Send + Sync {
    /// Returns the name of the fault's kind.
    fn kind(&self) -> &'static str;

    /// Returns what holds for every fault of its kind.
    fn info(&self) -> &'static KindInfo;

    /// Converts the planned fault back into a scenario fault that has no random choices.
    fn written(&self) -> Box<dyn Fault>;

    /// Returns a boxed clone.
    fn boxed(&self) -> Box<dyn PlannedAction>;
}

impl Clone for Box<dyn PlannedAction> {
    fn clone(&self) -> Self {
        (**self).boxed()
    }
}

impl dyn PlannedAction {
    /// Returns the longest time that the fault can last.
    pub fn max_duration(&self) -> Duration {
        self.facts().duration.unwrap_or_else(|| {
            let mut sum = Duration::ZERO;
            self.written().parts(&mut |key, part| {
                if let ("for" | "restart_after" | "return_after", Part::Span(span)) = (key, part) {
                    sum += span.max;
                }
            });
            sum
        })
    }

    /// Returns the target that the fault's kind implies, or else the first target in its arguments.
    /// Returns `None` if there is neither.
    pub fn target(&self) -> Option<PlannedTarget> {
        let from_arguments = || targets(&*self.written()).into_iter().next()?.planned();
        self.facts().implicit_target.or_else(from_arguments)
    }

    /// Returns the hosts that the fault's `as` key names if the fault fires in `view`: those of its
    /// target, or the first side of a partition.
    pub fn resolve_target(&self, view: &ClusterView) -> Vec<Party> {
        let of_target = || Some(self.target()?.resolve(view));
        self.bound_parties(view)
            .or_else(of_target)
            .unwrap_or_default()
    }

    /// Returns the nodes and clients that the fault names explicitly.
    pub fn named(&self) -> Vec<Party> {
        named(&*self.written())
    }
}
