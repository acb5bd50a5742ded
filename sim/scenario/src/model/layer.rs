//! The families of disturbance that a search adds to its runs, independently of each other.

use crate::faults::{
    self, Family,
    build::{
        Delay, DropMessages, FailpointFault, Full, HoldMessages, IoError, Kind, Loss, Preempt,
        Reorder, ResetConnections, Slow, Spike,
    },
};
use squall_history::{Effect, Party};

/// A family of faults that can land on any step of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Layer {
    DiskErrors,
    SlowDisks,
    Stalls,
    Clocks,
    Messages,
    Actions,
    Clients,
    Bursts,
}

impl Layer {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Layer::DiskErrors => "disk errors",
            Layer::SlowDisks => "slow disks",
            Layer::Stalls => "stalls",
            Layer::Clocks => "clocks",
            Layer::Messages => "faults on messages",
            Layer::Actions => "actions",
            Layer::Clients => "absent clients",
            Layer::Bursts => "bursts",
        }
    }

    /// Returns the layer to which a kind of fault belongs, whichever part of a run has drawn it.
    pub(crate) fn of(kind: &str, hits_clients: bool) -> Option<Layer> {
        Some(match (kind, faults::find(kind)?.family) {
            (IoError::NAME | Full::NAME, _) => Layer::DiskErrors,
            (Slow::NAME, _) => Layer::SlowDisks,
            (Preempt::NAME | FailpointFault::NAME, _) => Layer::Stalls,
            (Spike::NAME, _) => Layer::Bursts,
            (Delay::NAME | Loss::NAME | Reorder::NAME | ResetConnections::NAME, _)
            | (HoldMessages::NAME | DropMessages::NAME, _) => Layer::Messages,
            (_, Family::Clock) => Layer::Clocks,
            (_, Family::Admin | Family::Membership) => Layer::Actions,
            (_, Family::Process) if hits_clients => Layer::Clients,
            _ => return None,
        })
    }

    pub(crate) fn of_effect(effect: &Effect) -> Option<Layer> {
        let is_client = |party: &Party| matches!(party, Party::Client(_));
        Layer::of(&effect.fault.kind, effect.on.iter().any(is_client))
    }
}
