//! The kinds of fault. Each is defined in a submodule and listed in [`REGISTRY`].

mod action;
mod address;
mod admin;
mod aim;
mod aiming;
pub(crate) mod build;
mod clock;
mod crash_loop;
mod damage;
mod degrade;
mod disk;
mod dns;
pub(crate) mod exam;
pub(crate) mod facts;
mod failpoint;
mod family;
pub(crate) mod fault;
mod flap;
mod http2;
mod info;
mod kill;
mod kind;
mod links;
mod load;
pub(crate) mod long_fault;
mod members;
pub(crate) mod message;
pub mod need;
mod partition;
mod pause;
mod preempt;
mod refuse;
mod registry;
mod reset;
mod restart;
mod rolling;
mod send;
mod shards;
mod stop;

pub use address::ADDRESS_CHANGED;
use aim::Aim;
pub(crate) use aiming::{AimContext, Strike, pick_weighted};
pub use facts::{FaultFacts, LeavableSpike, PlannedFacts};
pub(crate) use failpoint::{Point, draw_armed};
pub use family::{Family, Requirement};
pub use fault::{Fault, Plannable, PlannedAction, PlannedEffects, Reducible, named, targets};
pub use info::KindInfo;
use kind::{Draw, Kind, Reduce, common_target, effects_for_each, temporary};
pub(crate) use load::idle;
pub(crate) use partition::SHAPE_KEYS;
pub(crate) use registry::keys;
pub use registry::{FaultKind, GROUPS, KindKeys};
use std::time::Duration;

/// Every kind of fault, in the order of the reference manual.
pub const REGISTRY: &[FaultKind] = &[
    FaultKind::of::<partition::Partition>(),
    FaultKind::of::<degrade::Delay>(),
    FaultKind::of::<degrade::Loss>(),
    FaultKind::of::<degrade::Bandwidth>(),
    FaultKind::of::<degrade::Reorder>(),
    FaultKind::of::<degrade::Corrupt>(),
    FaultKind::of::<degrade::Duplicate>(),
    FaultKind::of::<flap::Flap>(),
    FaultKind::of::<reset::ResetConnections>(),
    FaultKind::of::<refuse::Refuse>(),
    FaultKind::of::<kill::Kill>(),
    FaultKind::of::<restart::Restart>(),
    FaultKind::of::<stop::Stop>(),
    FaultKind::of::<pause::Pause>(),
    FaultKind::of::<rolling::RollingRestart>(),
    FaultKind::of::<crash_loop::CrashLoop>(),
    FaultKind::of::<damage::Wipe>(),
    FaultKind::of::<preempt::Preempt>(),
    FaultKind::of::<admin::TransferLeader>(),
    FaultKind::of::<admin::Compact>(),
    FaultKind::of::<admin::Snapshot>(),
    FaultKind::of::<admin::Defragment>(),
    FaultKind::of::<action::Action>(),
    FaultKind::of::<members::Grow>(),
    FaultKind::of::<members::Promote>(),
    FaultKind::of::<members::Shrink>(),
    FaultKind::of::<members::Replace>(),
    FaultKind::of::<clock::Skew>(),
    FaultKind::of::<clock::Jump>(),
    FaultKind::of::<clock::Strobe>(),
    FaultKind::of::<clock::Drift>(),
    FaultKind::of::<clock::Leap>(),
    FaultKind::of::<clock::Reset>(),
    FaultKind::of::<disk::Slow>(),
    FaultKind::of::<disk::Full>(),
    FaultKind::of::<disk::IoError>(),
    FaultKind::of::<disk::Misdirect>(),
    FaultKind::of::<damage::LoseUnsynced>(),
    FaultKind::of::<damage::TornWrite>(),
    FaultKind::of::<damage::BitFlip>(),
    FaultKind::of::<damage::Truncate>(),
    FaultKind::of::<load::Spike>(),
    FaultKind::of::<load::Idle>(),
    FaultKind::of::<send::SendOps>(),
    FaultKind::of::<failpoint::FailpointFault>(),
    FaultKind::of::<shards::MoveShard>(),
    FaultKind::of::<http2::DrainConnections>(),
    FaultKind::of::<http2::LimitStreams>(),
    FaultKind::of::<http2::Cancel>(),
    FaultKind::of::<http2::SlowReader>(),
    FaultKind::of::<message::DropMessages>(),
    FaultKind::of::<message::DelayMessages>(),
    FaultKind::of::<message::HoldMessages>(),
    FaultKind::of::<message::DuplicateRequests>(),
    FaultKind::of::<dns::Slow>(),
    FaultKind::of::<dns::Fail>(),
    FaultKind::of::<dns::Stale>(),
    FaultKind::of::<exam::Exam>(),
];

/// The kinds with which an aimed swarm degrades all links or disks. Each entry is equally likely.
pub(crate) const DEGRADATIONS: &[&str] = &[
    degrade::Duplicate::NAME,
    degrade::Duplicate::NAME,
    degrade::Bandwidth::NAME,
    degrade::Reorder::NAME,
    degrade::Delay::NAME,
    degrade::Loss::NAME,
    disk::Slow::NAME,
];

/// The kind that needs an earlier fault to add a learner.
pub(crate) const PROMOTE: &str = members::Promote::NAME;

/// The kinds that can be limited to one process.
pub(crate) const ON_ONE_PROCESS: &[&str] =
    &[kill::Kill::NAME, stop::Stop::NAME, pause::Pause::NAME];

/// The kinds that can give nodes other addresses.
pub(crate) const WITH_ADDRESS: &[&str] = &[
    kill::Kill::NAME,
    restart::Restart::NAME,
    stop::Stop::NAME,
    rolling::RollingRestart::NAME,
];

/// Returns the kind of fault with this name.
pub fn find(name: &str) -> Option<&'static FaultKind> {
    REGISTRY.iter().find(|kind| kind.name == name)
}

impl Requirement {
    /// Returns the name of each kind of fault with this requirement, paired with `reason`.
    pub fn faults(self, reason: &str) -> impl Iterator<Item = (&'static str, &str)> {
        let kinds = REGISTRY.iter().filter(move |kind| kind.requires(self));
        kinds.map(move |kind| (kind.name, reason))
    }
}

/// Returns a fault that multiplies the clients' request rate by `times` for `duration`. If `times`
/// is 0, the fault stops clients from starting operations.
pub(crate) fn load(times: u32, duration: Duration) -> Box<dyn Fault> {
    load::of_phase(times, duration)
}

/// A copy of [`REGISTRY`]. Each crate that names that constant compiles
/// the code of all faults again.
pub static FAULT_KINDS: &[FaultKind] = REGISTRY;
