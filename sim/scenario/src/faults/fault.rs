//! Trait objects that hold a fault of any kind: `Fault` in a scenario, and `PlannedAction` in a
//! plan.

use super::{family::Family, message_rule::MessageRule};
use crate::{
    effect::{ClusterView, Effect, Party},
    language::{Part, PlanRng, Visit, canonical},
    target::{PlannedTarget, ProcessScope, ProcessTarget, Target},
};
use serde_yaml::Value as Yaml;
use squall_effect::Preemption;
use squall_history::Event;
use std::{fmt::Debug, time::Duration};

/// The operations that a fault sends through each of its nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sends {
    /// False for reads.
    pub is_write: bool,
    /// The number of operations.
    pub count: u32,
    pub(crate) is_for_all: bool,
}

/// A fault as written in a scenario: its kind and arguments, without its schedule.
pub trait Fault: Debug + Send + Sync {
    /// Returns the name of the fault's kind.
    fn kind(&self) -> &'static str;

    /// Returns the arguments as YAML.
    fn to_yaml(&self) -> Yaml;

    /// Encodes the arguments for the label of the fault's random streams. Renamed keys have their
    /// original spelling, so that seeds keep their runs.
    fn label(&self) -> String {
        canonical(&self.to_yaml())
    }

    /// Resolves the fault's random choices. Targets that are roles, such as `leader`, are resolved
    /// later, when the fault fires.
    fn plan(&self, rng: &PlanRng) -> Box<dyn PlannedAction>;

    /// Converts the fault to its planned form without drawing random values. Returns `None` if the
    /// fault still contains a random choice, such as a range of durations.
    fn planned(&self) -> Option<Box<dyn PlannedAction>>;

    /// Calls `visit` with each part of the fault's arguments that the shrinker may change.
    fn parts(&mut self, visit: &mut Visit<'_>);

    /// Returns copies of the fault, each with one argument reset to its default.
    fn leaner(&self) -> Vec<Box<dyn Fault>>;

    /// Returns simpler variants of the fault for the shrinker to try.
    fn alternatives(&self) -> Vec<Box<dyn Fault>>;

    /// Returns whether the arguments are consistent with each other.
    fn is_sound(&self) -> bool;

    /// Returns the minimum number of nodes that the cluster needs for this fault and its targets.
    fn least_nodes(&self) -> u32;

    /// Returns whether the fault can target clients as well as nodes.
    fn takes_clients(&self) -> bool;
    /// Returns whether the nodes that the fault stops restart with a system file's second binary.
    fn upgrades(&self) -> bool {
        false
    }

    /// Returns the process to which the fault is limited on each of its nodes, if any.
    fn process(&self) -> Option<ProcessScope> {
        None
    }

    /// Limits a random fault to one process of each node, if its kind and target allow that.
    fn limit_to(&mut self, _process: ProcessTarget) {}

    /// Names what a failure needs if it needs this fault. Kinds that expose the same bugs share a name.
    fn need(&self) -> &'static str {
        self.kind()
    }

    /// Returns the event that ends the fault early, if any.
    fn until(&self) -> Option<Event> {
        None
    }

    /// Returns the operations that the fault sends through its target, if it does.
    fn sends(&self) -> Option<Sends> {
        None
    }

    /// Returns the next weaker fault with the same targets: a kill for a power loss or a disk error,
    /// a pause for a kill, and a hold for a dropped message.
    fn weaker(&self) -> Option<Box<dyn Fault>> {
        None
    }

    /// Returns the fault limited to the function with this name, if it acts on functions.
    fn in_function(&self, _name: &str) -> Option<Box<dyn Fault>> {
        None
    }

    /// Returns the fault with each place that it lists moved by `distance` places or lines.
    fn with_moved_places(&self, _distance: i64) -> Option<Box<dyn Fault>> {
        None
    }

    /// Returns the fault with another `wait`, if it lists exactly one hold.
    fn with_wait(&self, _wait: Duration) -> Option<Box<dyn Fault>> {
        None
    }

    /// Returns whether the fault's targets stay down until all faults end.
    fn stays_down(&self) -> bool {
        false
    }

    /// Returns whether the fault adds a member that stays a learner.
    fn adds_learner(&self) -> bool {
        false
    }

    /// Returns a boxed clone.
    fn boxed(&self) -> Box<dyn Fault>;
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

/// The way in which a fault is hidden from a system file's commands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Unseen {
    /// The number of responses that the commands receive before they are frozen.
    pub after_responses: u64,
    /// The time from the nodes' readiness until the commands continue, if it is not the default.
    pub warm_up: Option<Duration>,
}

/// A fault in a plan, with its random choices resolved.
pub trait PlannedAction: Debug + Send + Sync {
    /// Returns the name of the fault's kind.
    fn kind(&self) -> &'static str;

    /// Returns the family of the fault's kind.
    fn family(&self) -> Family;

    /// Returns the fault's effects, each with its delay from the fault's start. The list is empty
    /// if the fault's target matches no node or client in `view`.
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)>;

    /// Returns the longest time that the fault can last.
    fn max_duration(&self) -> Duration;

    /// Returns the number of nodes that the fault adds to the cluster.
    fn newcomers(&self) -> u32;

    /// Returns whether the fault destroys durable data on its targets.
    fn destroys(&self) -> bool;

    /// Returns the target that the fault's kind implies, or else the first target in its arguments.
    /// Returns `None` if there is neither.
    fn target(&self) -> Option<PlannedTarget>;

    /// Returns the hosts that the fault's `as` key names if the fault fires in `view`: those of its
    /// [`target`](Self::target), or the first side of a partition.
    fn resolve_target(&self, view: &ClusterView) -> Vec<Party> {
        self.target().map_or(vec![], |target| target.resolve(view))
    }

    /// Returns whether the names on the target's disk become durable just before the effects.
    fn keeps_names(&self) -> bool {
        false
    }

    /// Returns the policy by which the fault stalls the threads of its target, if it does.
    fn preemption(&self) -> Option<Preemption> {
        None
    }

    /// Returns the messages that the fault selects and what it does to them, if it acts on messages.
    fn message_rule(&self, _view: &ClusterView) -> Option<MessageRule> {
        None
    }

    /// Returns the name of the system file's action that the fault runs on its target, if any.
    fn action(&self) -> Option<&str> {
        None
    }

    /// If the fault is a promotion, returns the nodes whose learners it promotes.
    fn promotes(&self, _view: &ClusterView) -> Option<Vec<squall_history::NodeId>> {
        None
    }

    /// Returns how the fault's effects are hidden from the commands, if they are.
    fn unseen(&self) -> Option<Unseen> {
        None
    }

    /// Returns the timeout of the operations that start during the fault, if it sets one.
    fn client_timeout(&self) -> Option<Duration> {
        None
    }

    /// If clients leave this spike of load, returns the number of failed writes after which they do, and
    /// its factor.
    fn leavable_spike(&self) -> Option<(u32, u32)> {
        None
    }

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
    /// Returns the nodes and clients that the fault names explicitly.
    pub fn named(&self) -> Vec<Party> {
        named(&*self.written())
    }
}
