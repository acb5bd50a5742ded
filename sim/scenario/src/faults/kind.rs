//! The traits that define a kind of fault: its arguments, its random generation and its effects.

use super::need;
use super::{
    aim::{Aim, AimContext, Strike},
    family::{Family, Requirement},
    fault::{Fault, PlannedAction, Unseen, targets},
    message_rule::MessageRule,
};
use crate::{
    Profile, Service,
    effect::{ClusterView, Effect, Party},
    language::{Alias, Arguments, Part, PlanRng, Value, Visit, canonical, is_consistent},
    target::{NODE_COUNT, PlannedTarget, ProcessScope, ProcessTarget, Target},
};
use serde_yaml::{Mapping, Value as Yaml};
use squall_effect::Preemption;
use squall_history::{Event, NodeId, SeededStream};
use std::{fmt::Debug, time::Duration};

/// A kind of fault. It is implemented by the struct of the fault's arguments.
pub(crate) trait Kind: Arguments<Planned: PlannedEffects> {
    /// The kind's name. If the kind is nested under one of the [`GROUPS`](super::GROUPS) keys in
    /// YAML, its name starts with that key, as in `clock-jump`.
    const NAME: &'static str;
    /// The kind's family.
    const FAMILY: Family;
    /// An example of the fault, in YAML.
    const EXAMPLE: &'static str;
    /// The fault's weights in aimed swarms, and the events that it causes.
    const AIM: Aim;
    /// The fault's requirements, in addition to that of its family.
    const REQUIRES: &'static [Requirement] = &[];
    /// The other kinds whose effects a random fault of this kind may have. A swarm leaves it out if
    /// the system does not support one of them.
    const INCLUDES: &'static [&'static str] = &[];
    /// Whether the fault restarts nodes one after another.
    const IS_ROLLING: bool = false;
    /// Whether the fault can target clients as well as nodes.
    const TAKES_CLIENTS: bool = false;
    /// Whether the fault destroys durable data on its targets.
    const DESTROYS: bool = false;
    /// Whether the fault can cause a process to exit. The default depends on the family.
    const ENDS_PROCESSES: bool = matches!(
        Self::FAMILY,
        Family::Process | Family::Disk | Family::Failpoint | Family::Membership | Family::Admin
    );

    /// Draws a fault of this kind with random arguments, for a swarm (a random mix of faults). The
    /// result is then planned like any other fault.
    fn draw(rng: &mut SeededStream, service: &Service) -> Self;

    /// Like [`draw`](Self::draw), for a kind whose arguments come from the system file.
    fn draw_for(rng: &mut SeededStream, service: &Service, _profile: &Profile) -> Self {
        Self::draw(rng, service)
    }

    /// Fills in the omitted arguments whose defaults come from the system file.
    fn completed(self, _profile: &Profile) -> Self {
        self
    }

    /// Returns false if [`completed`](Self::completed) has something to fill in.
    fn is_complete(&self) -> bool {
        true
    }

    /// Draws a fault on `target` for a sequence of an aimed swarm. Returns `None` if the drawn
    /// arguments do not fit.
    fn aim(rng: &mut SeededStream, context: &AimContext<'_>, target: &Target) -> Option<Strike> {
        context.retarget(Self::draw(rng, context.service), rng, target)
    }

    /// Returns the smallest cluster size that the fault needs, regardless of its target.
    fn least_nodes(&self) -> u32 {
        1
    }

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

    /// See [`Fault::need`].
    fn need(&self) -> &'static str {
        match Self::FAMILY {
            Family::Network => need::OUTAGE,
            Family::Load => need::LOAD,
            Family::Clock => "clock",
            Family::Membership => "membership",
            Family::Process
            | Family::Admin
            | Family::Disk
            | Family::Failpoint
            | Family::Shards
            | Family::Http2 => Self::NAME,
        }
    }

    /// See [`Fault::until`].
    fn until(&self) -> Option<Event> {
        None
    }

    /// See [`Fault::sends`].
    fn sends(&self) -> Option<super::fault::Sends> {
        None
    }

    /// See [`Fault::weaker`].
    fn weaker(&self) -> Option<Box<dyn Fault>> {
        None
    }

    /// See [`Fault::in_function`].
    fn in_function(&self, _name: &str) -> Option<Box<dyn Fault>> {
        None
    }

    /// See [`Fault::with_moved_places`].
    fn with_moved_places(&self, _distance: i64) -> Option<Box<dyn Fault>> {
        None
    }

    /// See [`Fault::with_wait`].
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

    /// Returns copies of the fault, each with one argument simplified.
    fn simplified(&self) -> Vec<Self> {
        Arguments::leaner(self)
    }

    /// Returns simpler variants of the fault for the shrinker to try.
    fn alternatives(&self) -> Vec<Self> {
        vec![]
    }
}

/// The behaviour of a planned fault. Implement it for the struct of the fault's planned arguments.
pub(crate) trait PlannedEffects {
    /// Returns the fault's effects, each with its delay from the fault's start. The list is empty
    /// if the fault's target matches no node or client in `view`.
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)>;

    /// Returns the longest time that the fault can last, unless that is the sum of its arguments
    /// `for`, `restart_after` and `return_after`.
    fn custom_duration(&self) -> Option<Duration> {
        None
    }

    /// Returns the number of nodes that the fault adds to the cluster.
    fn newcomers(&self) -> u32 {
        0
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

    /// Returns the name of the system file's action that the fault runs, if any.
    fn action(&self) -> Option<&str> {
        None
    }

    /// See [`PlannedAction::promotes`].
    fn promotes(&self, _view: &ClusterView) -> Option<Vec<NodeId>> {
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

    /// Returns the implicit target of a fault that has no target argument.
    fn target(&self) -> Option<PlannedTarget> {
        None
    }

    /// Returns the hosts that the fault's `as` key names, if they are not simply its target.
    fn bound_parties(&self, _view: &ClusterView) -> Option<Vec<Party>> {
        None
    }
}

/// Concatenates the timed effects that `effects` returns for each item.
pub(crate) fn effects_for_each<T>(
    all: Vec<T>,
    effects: impl Fn(T) -> Vec<(Duration, Effect)>,
) -> Vec<(Duration, Effect)> {
    all.into_iter().flat_map(effects).collect()
}

/// Returns the effect `start` without delay, and `end` after `duration`.
pub(super) fn temporary(duration: Duration, start: Effect, end: Effect) -> Vec<(Duration, Effect)> {
    vec![(Duration::ZERO, start), (duration, end)]
}

/// Draws the usual target of a random fault, which favours the leader.
pub(super) fn common_target(rng: &mut SeededStream) -> Target {
    use Target::{All, Minority, One};
    let targets = [One, Target::LEADER, Target::LEADER, Minority, All];
    rng.pick(&targets).clone()
}

impl<K: Kind> Fault for K {
    fn kind(&self) -> &'static str {
        K::NAME
    }

    fn to_yaml(&self) -> Yaml {
        self.write()
    }

    fn label(&self) -> String {
        canonical(&with_original_keys(self.write(), &K::aliases()))
    }

    fn plan(&self, rng: &PlanRng) -> Box<dyn PlannedAction> {
        Box::new(Planned::<K>(self.resolve(rng)))
    }

    fn planned(&self) -> Option<Box<dyn PlannedAction>> {
        Some(Box::new(Planned::<K>(self.fixed()?)))
    }

    fn parts(&mut self, visit: &mut Visit<'_>) {
        self.each(visit);
    }

    fn leaner(&self) -> Vec<Box<dyn Fault>> {
        let mut all = self.simplified();
        all.retain(K::is_complete);
        boxes(all)
    }

    fn alternatives(&self) -> Vec<Box<dyn Fault>> {
        boxes(Kind::alternatives(self))
    }

    fn is_sound(&self) -> bool {
        is_consistent(self)
    }

    fn least_nodes(&self) -> u32 {
        let targets = targets(self);
        targets
            .iter()
            .map(Target::min_nodes)
            .max()
            .unwrap_or(1)
            .max(Kind::least_nodes(self))
    }

    fn takes_clients(&self) -> bool {
        K::TAKES_CLIENTS && Kind::process(self).is_none()
    }

    fn process(&self) -> Option<ProcessScope> {
        Kind::process(self)
    }

    fn limit_to(&mut self, process: ProcessTarget) {
        Kind::limit_to(self, process);
    }

    fn need(&self) -> &'static str {
        Kind::need(self)
    }

    fn sends(&self) -> Option<super::fault::Sends> {
        Kind::sends(self)
    }

    fn until(&self) -> Option<Event> {
        Kind::until(self)
    }

    fn weaker(&self) -> Option<Box<dyn Fault>> {
        Kind::weaker(self)
    }

    fn in_function(&self, name: &str) -> Option<Box<dyn Fault>> {
        Kind::in_function(self, name)
    }

    fn with_moved_places(&self, distance: i64) -> Option<Box<dyn Fault>> {
        Kind::with_moved_places(self, distance)
    }

    fn with_wait(&self, wait: Duration) -> Option<Box<dyn Fault>> {
        Kind::with_wait(self, wait)
    }

    fn upgrades(&self) -> bool {
        Kind::upgrades(self)
    }

    fn stays_down(&self) -> bool {
        Kind::stays_down(self)
    }

    fn adds_learner(&self) -> bool {
        Kind::adds_learner(self)
    }

    fn boxed(&self) -> Box<dyn Fault> {
        Box::new(self.clone())
    }
}

/// Restores the original spelling of the `aliases` of a mapping, and of the targets within it.
fn with_original_keys(value: Yaml, aliases: &[Alias]) -> Yaml {
    let nested = |value: Yaml| match value.as_mapping().map(Mapping::len) {
        // Next to `role`, the key `nodes` never had another spelling.
        Some(1) => with_original_keys(value, &[NODE_COUNT]),
        _ => with_original_keys(value, &[]),
    };
    let entry = |(key, value): (Yaml, Yaml)| {
        let alias = aliases.iter().find(|alias| key == alias.standard);
        (
            alias.map_or(key, |alias| alias.original.into()),
            nested(value),
        )
    };
    match value {
        Yaml::Mapping(entries) => Yaml::Mapping(entries.into_iter().map(entry).collect()),
        Yaml::Sequence(items) => items.into_iter().map(nested).collect(),
        scalar => scalar,
    }
}

fn boxes<K: Kind>(all: Vec<K>) -> Vec<Box<dyn Fault>> {
    all.into_iter()
        .map(|fault| Box::new(fault) as Box<dyn Fault>)
        .collect()
}

/// A planned fault of kind `K`: its arguments, with their random choices resolved.
struct Planned<K: Kind>(K::Planned);

impl<K: Kind> Debug for Planned<K> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fmt(f)
    }
}

impl<K: Kind> PlannedAction for Planned<K> {
    fn kind(&self) -> &'static str {
        K::NAME
    }

    fn family(&self) -> Family {
        K::FAMILY
    }

    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        self.0.effects(view)
    }

    fn max_duration(&self) -> Duration {
        self.0.custom_duration().unwrap_or_else(|| {
            let mut sum = Duration::ZERO;
            K::unfix(&self.0).each(&mut |key, part| {
                if let ("for" | "restart_after" | "return_after", Part::Span(span)) = (key, part) {
                    sum += span.max;
                }
            });
            sum
        })
    }

    fn newcomers(&self) -> u32 {
        self.0.newcomers()
    }

    fn action(&self) -> Option<&str> {
        self.0.action()
    }

    fn promotes(&self, view: &ClusterView) -> Option<Vec<NodeId>> {
        self.0.promotes(view)
    }

    fn preemption(&self) -> Option<Preemption> {
        self.0.preemption()
    }

    fn message_rule(&self, view: &ClusterView) -> Option<MessageRule> {
        self.0.message_rule(view)
    }

    fn keeps_names(&self) -> bool {
        self.0.keeps_names()
    }

    fn unseen(&self) -> Option<Unseen> {
        self.0.unseen()
    }

    fn client_timeout(&self) -> Option<Duration> {
        self.0.client_timeout()
    }

    fn leavable_spike(&self) -> Option<(u32, u32)> {
        self.0.leavable_spike()
    }

    fn destroys(&self) -> bool {
        K::DESTROYS
    }

    fn target(&self) -> Option<PlannedTarget> {
        let from_arguments = || targets(&K::unfix(&self.0)).into_iter().next()?.planned();
        self.0.target().or_else(from_arguments)
    }

    fn resolve_target(&self, view: &ClusterView) -> Vec<Party> {
        let of_target = || Some(self.target()?.resolve(view));
        self.0
            .bound_parties(view)
            .or_else(of_target)
            .unwrap_or_default()
    }

    fn written(&self) -> Box<dyn Fault> {
        Box::new(K::unfix(&self.0))
    }

    fn boxed(&self) -> Box<dyn PlannedAction> {
        Box::new(Planned::<K>(self.0.clone()))
    }
}
