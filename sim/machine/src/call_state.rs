//! The observer of the nodes' calls, and the state of a process that is held at one.

use squall_history::{
    NodeId, Party,
    calls::{NodeCall, Side},
};
use std::{sync::atomic::AtomicBool, task::Waker, time::Duration};

/// A receiver of the calls with which nodes change their disks and send to other hosts. Its methods
/// run while the machine is unlocked.
pub trait CallObserver: Send + Sync {
    /// Receives one side of a call. If this returns true, the node is held until
    /// [`Machine::release`](crate::Machine::release).
    fn observe(&self, node: NodeId, side: Side, call: &NodeCall) -> bool;

    /// Like [`CallObserver::observe`], for a node or a client that has reached an assertion.
    fn reach(&self, _host: Party, _message: &str) -> bool {
        false
    }

    /// Returns the time for which the calling thread must wait before `call`, while others run.
    fn delay(&self, _node: NodeId, _call: &NodeCall) -> Option<Duration> {
        None
    }

    /// Counts a system call of any program.
    fn count_system_call(&self);

    /// Returns true if a supervisor reports the nodes' calls. Otherwise the machine reports the
    /// syncs and sends of their handles.
    fn is_supervised(&self) -> bool;
}

/// The state of a process that waits for the faults of a call.
#[derive(Default)]
pub(crate) struct CallWait {
    pub(crate) is_active: AtomicBool,
    pub(crate) waiters: spin::Mutex<Vec<Waker>>,
}
