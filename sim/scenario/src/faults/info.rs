//! The description that all faults of a kind share.

use super::{
    aim::Aim,
    family::{Family, Requirement},
};

/// What holds for every fault of a kind.
#[derive(Clone, Copy)]
pub struct KindInfo {
    /// The kind's family.
    pub family: Family,
    /// An example of the fault, in YAML.
    pub example: &'static str,
    /// The fault's weights in aimed swarms, and the events that it causes.
    pub(crate) aim: Aim,
    /// The fault's requirements, in addition to that of its family.
    pub(crate) requires: &'static [Requirement],
    /// The other kinds whose effects a random fault of this kind may have. A swarm leaves it out if
    /// the system does not support one of them.
    pub(crate) includes: &'static [&'static str],
    /// Whether the fault restarts nodes one after another.
    pub is_rolling: bool,
    /// Whether the fault can target clients as well as nodes.
    pub(crate) takes_clients: bool,
    /// Whether the fault destroys durable data on its targets.
    pub(crate) destroys: bool,
    /// Whether the fault can cause a process to exit. The default depends on the family.
    pub(crate) ends_processes: bool,
    /// Whether a swarm draws the kind only if its `kinds` names it.
    pub(crate) is_opt_in: bool,
}

impl KindInfo {
    /// Describes a kind with the defaults of its family.
    pub(crate) const fn new(family: Family, aim: Aim, example: &'static str) -> KindInfo {
        KindInfo {
            family,
            example,
            aim,
            requires: &[],
            includes: &[],
            is_rolling: false,
            takes_clients: false,
            destroys: false,
            ends_processes: matches!(
                family,
                Family::Process
                    | Family::Disk
                    | Family::Failpoint
                    | Family::Membership
                    | Family::Admin
            ),
            is_opt_in: false,
        }
    }
}
