//! The registry of the workloads.

pub(crate) mod bank;
pub(crate) mod counter;
pub(crate) mod list_append;
pub(crate) mod lock;
pub(crate) mod queue;
pub(crate) mod register;
pub(crate) mod set;

use crate::{definition::Definition, spec::WorkloadSpec};

/// All workloads, in the order of the manual and of the final reads.
pub(crate) static WORKLOADS: &[Definition] = &[
    register::WORKLOAD,
    set::WORKLOAD,
    counter::WORKLOAD,
    queue::WORKLOAD,
    lock::WORKLOAD,
    list_append::WORKLOAD,
    bank::WORKLOAD,
];

impl WorkloadSpec {
    /// Returns every workload.
    pub fn all() -> impl Iterator<Item = &'static WorkloadSpec> + Clone {
        WORKLOADS.iter().map(|workload| workload.spec)
    }

    /// Returns the workload with this name.
    pub fn named(name: &str) -> Option<&'static WorkloadSpec> {
        WorkloadSpec::all().find(|workload| workload.name == name)
    }

    pub(crate) fn definition(&self) -> &'static Definition {
        &WORKLOADS[self.index()]
    }
}
