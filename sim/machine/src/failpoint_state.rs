//! The state of armed failpoints, and records of the failpoints that triggered.

use crate::ids::HostId;
use squall_effect::ArmedFailpoint;
use squall_history::FaultRef;
use std::sync::Arc;
use tokio::sync::Notify;

/// An armed failpoint, with counts of how often it was reached and how often it triggered.
pub(crate) struct FailpointState {
    pub(crate) fault: FaultRef,
    pub(crate) armed: ArmedFailpoint,
    pub(crate) passes: u32,
    pub(crate) hits: u32,
    /// A notification that is sent when the failpoint is disarmed, to wake the tasks that it
    /// delays.
    pub(crate) disarmed: Arc<Notify>,
}

/// A record of a failpoint that triggered.
pub struct FailpointHit {
    /// The host on which the failpoint triggered.
    pub host: HostId,
    /// The fault that armed the failpoint.
    pub fault: FaultRef,
    /// The settings with which the failpoint was armed, including whether the process is restarted
    /// afterwards.
    pub armed: ArmedFailpoint,
}
