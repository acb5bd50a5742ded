//! The traits that define a kind of fault, one for each stage that uses it: [`Kind`] describes it,
//! [`Draw`] makes random ones, [`Reduce`] makes simpler ones, and `PlannedEffects` acts in a run.

use super::{
    aiming::{AimContext, Strike},
    facts::{FaultFacts, PlannedFacts},
    fault::{Fault, Plannable, PlannedAction, PlannedEffects, Reducible},
    info::KindInfo,
};
use crate::{
    Profile, Service,
    effect::{ClusterView, Effect, NewAddress, Party},
    language::{Alias, Arguments, PlanRng, Value, Visit, canonical, is_consistent},
    target::{NODE_COUNT, ProcessTarget, Target},
};
use serde_yaml::{Mapping, Value as Yaml};
use squall_history::SeededStream;
use std::{fmt::Debug, time::Duration};

/// A kind of fault. It is implemented by the struct of the fault's arguments.
pub(crate) trait Kind: Arguments<Planned: PlannedEffects> + Draw + Reduce {
    /// The kind's name. If the kind is nested under one of the [`GROUPS`](super::GROUPS) keys in
    /// YAML, its name starts with that key, as in `clock-jump`.
    const NAME: &'static str;
    /// What holds for every fault of the kind.
    const INFO: KindInfo;

    /// Returns what follows from this fault's arguments.
    fn facts(&self) -> FaultFacts {
        FaultFacts::default()
    }

    /// Fills in the omitted arguments whose defaults come from the system file.
    fn completed(self, _profile: &Profile) -> Self {
        self
    }
}

/// The ways in which swarms make random faults of a kind.
pub(crate) trait Draw: Sized {
    /// Draws a fault with random arguments. The result is then planned like any other fault.
    fn draw(rng: &mut SeededStream, service: &Service, profile: &Profile) -> Self;

    /// Draws a fault on `target` for a sequence of an aimed swarm. Returns `None` if the drawn
    /// arguments do not fit.
    fn aim(rng: &mut SeededStream, context: &AimContext<'_>, target: &Target) -> Option<Strike>
    where
        Self: Fault,
    {
        let fault = Self::draw(rng, context.service, context.profile);
        context.retarget(fault, rng, target)
    }

    /// Limits a random fault to one process of each node, if its kind and target allow that.
    fn limit_to(&mut self, _process: ProcessTarget) {}

    /// Sets the argument `address`, if the kind has it.
    fn set_address(&mut self, _address: NewAddress) {}
}

/// The ways in which the shrinker and the search for causes simplify a fault.
pub(crate) trait Reduce: Arguments {
    /// Returns copies of the fault, each with one argument simplified.
    fn simplified(&self) -> Vec<Self> {
        Arguments::leaner(self)
    }

    /// Returns other faults of the kind that are easier to understand.
    fn alternatives(&self) -> Vec<Self> {
        vec![]
    }

    /// See [`Reducible::weaker`].
    fn weaker(&self) -> Option<Box<dyn Fault>> {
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

    fn info(&self) -> &'static KindInfo {
        const { &K::INFO }
    }

    fn facts(&self) -> FaultFacts {
        Kind::facts(self)
    }

    fn to_yaml(&self) -> Yaml {
        self.write()
    }

    fn boxed(&self) -> Box<dyn Fault> {
        Box::new(self.clone())
    }
}

impl<K: Kind> Plannable for K {
    fn label(&self) -> String {
        canonical(&with_original_keys(self.write(), &K::aliases()))
    }

    fn plan(&self, rng: &PlanRng) -> Box<dyn PlannedAction> {
        Box::new(Planned::<K>(self.resolve(rng)))
    }

    fn planned(&self) -> Option<Box<dyn PlannedAction>> {
        Some(Box::new(Planned::<K>(self.fixed()?)))
    }

    fn is_sound(&self) -> bool {
        is_consistent(self)
    }

    fn limit_to(&mut self, process: ProcessTarget) {
        Draw::limit_to(self, process);
    }

    fn set_address(&mut self, address: NewAddress) {
        let mut moving = self.clone();
        Draw::set_address(&mut moving, address);
        if is_consistent(&moving) {
            *self = moving;
        }
    }
}

impl<K: Kind> Reducible for K {
    fn parts(&mut self, visit: &mut Visit<'_>) {
        self.each(visit);
    }

    fn leaner(&self) -> Vec<Box<dyn Fault>> {
        let mut all = self.simplified();
        all.retain(|fault| !Kind::facts(fault).is_incomplete);
        boxes(all)
    }

    fn alternatives(&self) -> Vec<Box<dyn Fault>> {
        boxes(Reduce::alternatives(self))
    }

    fn weaker(&self) -> Option<Box<dyn Fault>> {
        Reduce::weaker(self)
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

impl<K: Kind> PlannedEffects for Planned<K> {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        self.0.effects(view)
    }

    fn facts(&self) -> PlannedFacts {
        self.0.facts()
    }

    fn bound_parties(&self, view: &ClusterView) -> Option<Vec<Party>> {
        self.0.bound_parties(view)
    }
}

impl<K: Kind> PlannedAction for Planned<K> {
    fn kind(&self) -> &'static str {
        K::NAME
    }

    fn info(&self) -> &'static KindInfo {
        const { &K::INFO }
    }

    fn written(&self) -> Box<dyn Fault> {
        Box::new(K::unfix(&self.0))
    }

    fn boxed(&self) -> Box<dyn PlannedAction> {
        Box::new(Planned::<K>(self.0.clone()))
    }
}
