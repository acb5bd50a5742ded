//! The workloads that generate operations for an etcd-style service.

mod hello;
mod kv;
mod lease;
mod line;
mod membership;
mod register;
mod script;
mod session;
mod shard;
mod steps;
mod watch;

use squall_scenario::workloads::WorkloadKind;

/// All workloads, in the order in which the documentation lists them.
pub static ALL: &[WorkloadKind] = &[
    WorkloadKind::of::<register::Register>(),
    WorkloadKind::of::<kv::Kv>(),
    WorkloadKind::of::<kv::Txn>(),
    WorkloadKind::of::<session::Session>(),
    WorkloadKind::of::<watch::Watch>(),
    WorkloadKind::of::<shard::Shard>(),
    WorkloadKind::of::<lease::Lease>(),
    WorkloadKind::of::<line::Lock>(),
    WorkloadKind::of::<line::Election>(),
    WorkloadKind::of::<membership::Membership>(),
    WorkloadKind::of::<hello::Hello>(),
    WorkloadKind::script(&script::SYNTAX),
];
