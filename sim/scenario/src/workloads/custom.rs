//! Custom workloads. Each is defined by a function that generates operations and is registered at
//! run time, so it needs no [`Kind`](super::Kind) implementation.

use super::{
    common::{Clients, Pacing},
    source::OpSource,
    workload::{PlannedWorkload, Workload},
};
use crate::{
    language::{Arguments, PlanRng, Value, Visit, arguments, arguments_of, is_consistent},
    values::{Number, Seed},
    vocabulary::WorkloadKind,
};
use serde_yaml::Value as Yaml;
use squall_history::Op;
use std::{any::Any, fmt::Debug, time::Duration};

arguments! {
    /// The arguments that a scenario can set on a custom (user-registered) workload.
    pub struct CustomArguments => PlannedCustomArguments, "a workload" {
        /// the number of clients
        clients: Clients = Number(4),
        /// the clients' pacing
        @flat pace: Pacing,
        /// the seed that generates the operations. If omitted, planning draws one
        seed: Seed,
    }
}

impl PlannedCustomArguments {
    /// Returns the number of clients.
    pub fn clients(&self) -> u64 {
        self.clients.0
    }

    /// Returns the pacing, which determines how often the clients send requests.
    pub fn pace(&self) -> Pacing {
        self.pace
    }

    /// Returns the seed that generates the operations.
    pub fn seed(&self) -> u64 {
        self.seed
    }
}

/// A function that returns the operations of one client of a custom workload. Clients are counted
/// from 1.
pub type CustomSourceFn = dyn Fn(&PlannedCustomArguments, u32) -> Box<dyn OpSource> + Send + Sync;

/// The definition of a custom workload.
pub struct CustomWorkload {
    /// The key that selects this workload in a scenario.
    pub name: &'static str,
    /// A one-sentence description of the workload, split into lines.
    pub about: &'static [&'static str],
    /// An example of the workload, in YAML.
    pub example: &'static str,
    /// A sample of each kind of operation that the workload may invoke.
    pub asks: Vec<Op>,
    /// The function that generates each client's operations.
    pub source: Box<CustomSourceFn>,
}

impl Debug for CustomWorkload {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}

impl WorkloadKind {
    /// Creates the `WorkloadKind` that lets scenarios use the custom workload `load`. Each call
    /// leaks a small allocation.
    pub fn custom(load: &'static CustomWorkload) -> WorkloadKind {
        WorkloadKind {
            script_syntax: None,
            name: load.name,
            example: load.example,
            about: load.about,
            arguments: arguments_of::<CustomArguments>,
            schema: CustomArguments::schema,
            read: Box::leak(Box::new(
                move |decoder: &mut crate::Decoder, node: &crate::yaml::Node| {
                    CustomArguments::read(decoder, node).map(|arguments| {
                        Box::new(UnplannedCustom { load, arguments }) as Box<dyn Workload>
                    })
                },
            )),
        }
    }
}

#[derive(Clone, Debug)]
struct UnplannedCustom {
    load: &'static CustomWorkload,
    arguments: CustomArguments,
}

impl Workload for UnplannedCustom {
    fn kind(&self) -> &'static str {
        self.load.name
    }

    fn to_yaml(&self) -> Yaml {
        self.arguments.write()
    }

    fn clients(&self) -> u32 {
        self.arguments.clients.to_u32()
    }

    fn asks(&self) -> Vec<Op> {
        self.load.asks.clone()
    }

    fn last_at(&self) -> Option<Duration> {
        None
    }

    fn plan(&self, rng: &PlanRng) -> Box<dyn PlannedWorkload> {
        Box::new(Planned {
            load: self.load,
            arguments: self.arguments.resolve(rng),
        })
    }

    fn planned(&self) -> Option<Box<dyn PlannedWorkload>> {
        Some(Box::new(Planned {
            load: self.load,
            arguments: self.arguments.fixed()?,
        }))
    }

    fn parts(&mut self, visit: &mut Visit<'_>) {
        self.arguments.each(visit);
    }

    fn is_sound(&self) -> bool {
        is_consistent(&self.arguments)
    }

    fn as_any(&self) -> &dyn Any {
        self
    }

    fn boxed(&self) -> Box<dyn Workload> {
        Box::new(self.clone())
    }
}

#[derive(Clone, Debug)]
struct Planned {
    load: &'static CustomWorkload,
    arguments: PlannedCustomArguments,
}

impl PlannedWorkload for Planned {
    fn clients(&self) -> u32 {
        CustomArguments::unfix(&self.arguments).clients.to_u32()
    }

    fn source(&self, client: u32, _name: &str) -> Box<dyn OpSource> {
        (self.load.source)(&self.arguments, client)
    }

    fn written(&self) -> Box<dyn Workload> {
        Box::new(UnplannedCustom {
            load: self.load,
            arguments: CustomArguments::unfix(&self.arguments),
        })
    }

    fn boxed(&self) -> Box<dyn PlannedWorkload> {
        Box::new(self.clone())
    }
}
