//! Object-safe traits for a workload of any kind, before and after its random choices are resolved.

use super::source::OpSource;
use crate::language::{Part, PlanRng, Visit};
use serde_yaml::Value as Yaml;
use squall_history::{Event, Op};
use std::{any::Any, fmt::Debug, time::Duration};

/// A workload as written in a scenario: a group of clients and the operations that they invoke.
pub trait Workload: Debug + Send + Sync {
    /// Returns the name of the workload's kind.
    fn kind(&self) -> &'static str;

    /// Returns the arguments as YAML.
    fn to_yaml(&self) -> Yaml;

    /// Returns the number of clients.
    fn clients(&self) -> u32;

    /// Returns a sample of each kind of operation that the workload may invoke. Validation uses it
    /// to determine which events can occur.
    fn asks(&self) -> Vec<Op>;

    /// Like [`Self::asks`], but only for `client`, counted from 1.
    fn asks_of(&self, _client: u32) -> Vec<Op> {
        self.asks()
    }

    /// Returns the checker that the workload exists for, if its operations can succeed without
    /// testing that.
    fn checker(&self) -> Option<&'static str> {
        None
    }

    /// Returns the time at which the last operation is due, or `None` if that is not known before
    /// the run.
    fn last_at(&self) -> Option<Duration>;

    /// Resolves the workload's random choices, such as its seed.
    fn plan(&self, rng: &PlanRng) -> Box<dyn PlannedWorkload>;

    /// Converts the workload into a [`PlannedWorkload`] without drawing random numbers. Returns
    /// `None` if an argument, such as the seed, is still left to be chosen at random.
    fn planned(&self) -> Option<Box<dyn PlannedWorkload>>;

    /// Calls `visit` for each adjustable value in the workload's arguments, passing its YAML key
    /// and a mutable reference. The shrinker uses this to simplify the workload, for example.
    fn parts(&mut self, visit: &mut Visit<'_>);

    /// Returns whether the arguments are consistent with each other.
    fn is_sound(&self) -> bool;

    /// Returns `self` for downcasting.
    fn as_any(&self) -> &dyn Any;

    /// Returns a boxed clone.
    fn boxed(&self) -> Box<dyn Workload>;
}

impl Clone for Box<dyn Workload> {
    fn clone(&self) -> Self {
        (**self).boxed()
    }
}

impl PartialEq for dyn Workload {
    fn eq(&self, other: &Self) -> bool {
        self.kind() == other.kind() && self.to_yaml() == other.to_yaml()
    }
}

impl Eq for dyn Workload {}

/// A workload in a plan, with its random choices resolved.
pub trait PlannedWorkload: Debug + Send + Sync {
    /// Returns the number of clients.
    fn clients(&self) -> u32;

    /// Returns the operation generator for `client`, counted from 1. The generator includes `name`
    /// in the values that it writes, to make them unique.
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

    /// Converts this workload back into a [`Workload`], the type that scenarios use.
    fn written(&self) -> Box<dyn Workload>;

    /// Returns a boxed clone.
    fn boxed(&self) -> Box<dyn PlannedWorkload>;
}

impl Clone for Box<dyn PlannedWorkload> {
    fn clone(&self) -> Self {
        (**self).boxed()
    }
}

/// Returns a copy of the workload with `change` applied to its numeric argument `key`. The copy is
/// unchanged if there is no such argument or if the result would be invalid, for example with too
/// few clients.
pub(crate) fn with_number(
    workload: &dyn Workload,
    key: &str,
    change: impl FnOnce(u64) -> u64,
) -> Box<dyn Workload> {
    let mut changed = workload.boxed();
    let mut change = Some(change);
    (*changed).parts(&mut |name, part| {
        if let Part::Number(number, min, max) = part
            && name == key
            && let Some(change) = change.take()
        {
            *number = change(*number).clamp(min, max);
        }
    });
    if changed.is_sound() {
        changed
    } else {
        workload.boxed()
    }
}
