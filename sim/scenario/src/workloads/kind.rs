//! The traits that define a kind of workload.

use super::{
    source::OpSource,
    workload::{PlannedWorkload, Workload},
};
use crate::{
    language::{Arguments, PlanRng, Value, Visit, arguments_of, is_consistent},
    vocabulary::WorkloadKind,
};
use serde_yaml::Value as Yaml;
use squall_history::{Event, Op};
use std::{any::Any, fmt::Debug, time::Duration};

/// A kind of workload. Implement it for the struct of the workload's arguments.
pub trait Kind: Arguments<Planned: PlannedKind> {
    /// The key that selects this kind in a scenario.
    const NAME: &'static str;
    /// An example of the workload, in YAML.
    const EXAMPLE: &'static str;

    /// Returns the number of clients.
    fn clients(&self) -> u32;

    /// Returns a sample of each kind of operation that the workload may invoke. Validation uses it
    /// to determine which events can occur.
    fn asks(&self) -> Vec<Op>;

    /// Like [`Self::asks`], but only for `client`, counted from 1.
    fn asks_of(&self, _client: u32) -> Vec<Op> {
        Kind::asks(self)
    }

    /// Returns the checker that the workload exists for, if its operations can succeed without
    /// testing that.
    fn checker(&self) -> Option<&'static str> {
        None
    }

    /// Returns the time at which the last operation is due, or `None` if that is not known before
    /// the run.
    fn last_at(&self) -> Option<Duration> {
        None
    }
}

/// A workload's arguments after their random choices, such as the seed, have been resolved. They
/// are used to generate each client's operations.
pub trait PlannedKind {
    /// Returns the operation generator for `client`, counted from 1. The generator should include
    /// `name` in the values that it writes, to make them unique.
    fn source(&self, client: u32, name: &str) -> Box<dyn OpSource>;

    /// Returns the generators of all clients of one run, given their names. They may share state.
    fn sources(&self, names: &[String]) -> Vec<Box<dyn OpSource>> {
        let clients = (1..).zip(names);
        clients.map(|(n, name)| self.source(n, name)).collect()
    }

    /// Returns a time limit that the workload sets for a checker, and the event that conveys it.
    /// Checkers cannot see the plan, so the event is recorded when that much of the run has passed.
    fn time_limit(&self) -> Option<(Duration, Event)> {
        None
    }
}

impl WorkloadKind {
    /// Creates the `WorkloadKind` that lets scenarios use the workload type `K`.
    pub const fn of<K: Kind>() -> WorkloadKind {
        WorkloadKind {
            script_syntax: None,
            name: K::NAME,
            example: K::EXAMPLE,
            about: K::ABOUT,
            arguments: arguments_of::<K>,
            schema: K::schema,
            read: &|decoder, node| Some(Box::new(K::read(decoder, node)?)),
        }
    }
}

impl<K: Kind> Workload for K {
    fn kind(&self) -> &'static str {
        K::NAME
    }

    fn to_yaml(&self) -> Yaml {
        self.write()
    }

    fn clients(&self) -> u32 {
        Kind::clients(self)
    }

    fn asks(&self) -> Vec<Op> {
        Kind::asks(self)
    }

    fn asks_of(&self, client: u32) -> Vec<Op> {
        Kind::asks_of(self, client)
    }

    fn last_at(&self) -> Option<Duration> {
        Kind::last_at(self)
    }

    fn checker(&self) -> Option<&'static str> {
        Kind::checker(self)
    }

    fn plan(&self, rng: &PlanRng) -> Box<dyn PlannedWorkload> {
        Box::new(Planned::<K>(self.resolve(rng)))
    }

    fn planned(&self) -> Option<Box<dyn PlannedWorkload>> {
        Some(Box::new(Planned::<K>(self.fixed()?)))
    }

    fn parts(&mut self, visit: &mut Visit<'_>) {
        self.each(visit);
    }

    fn is_sound(&self) -> bool {
        is_consistent(self)
    }

    fn as_any(&self) -> &dyn Any {
        self
    }

    fn boxed(&self) -> Box<dyn Workload> {
        Box::new(self.clone())
    }
}

/// The arguments of a workload of kind `K`, with their random choices resolved.
struct Planned<K: Kind>(K::Planned);

impl<K: Kind> Debug for Planned<K> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fmt(f)
    }
}

impl<K: Kind> PlannedWorkload for Planned<K> {
    fn clients(&self) -> u32 {
        Kind::clients(&K::unfix(&self.0))
    }

    fn source(&self, client: u32, name: &str) -> Box<dyn OpSource> {
        self.0.source(client, name)
    }

    fn sources(&self, names: &[String]) -> Vec<Box<dyn OpSource>> {
        self.0.sources(names)
    }

    fn time_limit(&self) -> Option<(Duration, Event)> {
        self.0.time_limit()
    }

    fn written(&self) -> Box<dyn Workload> {
        Box::new(K::unfix(&self.0))
    }

    fn boxed(&self) -> Box<dyn PlannedWorkload> {
        Box::new(Planned::<K>(self.0.clone()))
    }
}
