//! A simulated host: its clocks, its disk and its process.

use crate::{
    boot::Boot, clock::Clock, contacts::Declined, disk::DiskState, failpoint_state::FailpointState,
    preemption::ActivePreemption,
};
use squall_env::Http2;
use std::{
    any::Any,
    sync::{Arc, Weak},
};

/// A computer that runs at most one process. Its address and power state are in
/// [`crate::net::Nic`].
pub(crate) struct Host {
    pub(crate) label: String,
    /// The number of faults that currently pause the process.
    pub(crate) pauses: u32,
    /// The number of freezes that currently stop the process and the clocks.
    pub(crate) freezes: u32,
    pub(crate) clock: Clock,
    pub(crate) disk: DiskState,
    /// The file system in memory.
    pub(crate) memory: DiskState,
    /// The processes of other hosts that use the disk, each with the value that its handles share.
    pub(crate) guests: Vec<(Weak<dyn Any + Send + Sync>, Weak<Boot>)>,
    /// The running process, if any.
    pub(crate) boot: Option<Arc<Boot>>,
    /// The armed failpoints.
    pub(crate) failpoints: Vec<FailpointState>,
    /// The `preempt` faults that may still be active, oldest first.
    pub(crate) preemptions: Vec<Arc<ActivePreemption>>,
    /// True if a fault has returned an error to the current process. A later fatal exit is then
    /// attributed to that fault.
    pub(crate) saw_injected_error: bool,
    /// The host's best response to a request that it did not serve.
    pub(crate) declined: Option<Declined>,
    pub(crate) incarnations: u32,
    /// The number of times that the operating system has booted.
    pub(crate) boots: u32,
    /// True from a node's power loss until it is powered on again.
    pub(crate) must_reboot: bool,
    /// The registry of HTTP/2 connections and calls, if HTTP/2 faults are enabled.
    pub(crate) http2: Option<Arc<Http2>>,
}

impl Host {
    /// Evicts the guests that have a file open, and not only the disk itself.
    pub(crate) fn evict_guests(&self) {
        let holders = self.guests.iter().filter(|it| it.0.strong_count() > 1);
        holders
            .filter_map(|it| it.1.upgrade())
            .for_each(|it| it.evict());
    }
}
