//! The [`Watcher`] trait, which receives observations about a machine's hosts.

use crate::{ids::HostId, tap::Tap};
use squall_history::{Notice, Observation, SimTime, assertions::SdkReport};
use std::sync::{Arc, Mutex};

/// A receiver of observations about hosts, such as boots, panics and lost data.
///
/// Its methods are called while the machine is locked, so they must not call into the machine.
pub trait Watcher: Send + Sync {
    /// Receives an observation about `host`. `any_cut` is true if any network link is cut at time
    /// `at`.
    fn saw(&self, at: SimTime, host: HostId, observation: Observation, any_cut: bool);

    /// Like [`saw`](Self::saw), for a fact about a program.
    fn notice(&self, _at: SimTime, _notice: Notice, _any_cut: bool) {}

    /// Reports that the process on `host` exited with a fatal error after an injected fault had
    /// made one of its operations fail.
    fn gave_up(&self, _host: HostId) {}

    /// Reports that a node's `call` has failed only because the simulation lacks it.
    fn refused(&self, _call: &str) {}

    /// Reports something that the simulation of a node has left out.
    fn omitted(&self, _at: SimTime, _omission: squall_history::Omission) {}

    /// Reports that the process on `host` read stored data: a file's contents, a directory listing,
    /// or the size of a file that it looked up.
    fn disk_read(&self, _at: SimTime, _host: HostId) {}

    /// Receives the content of an SDK message. Returns whether it is a failure to record, which a
    /// repeated one is not.
    fn sdk_report(&self, _at: SimTime, _report: SdkReport<'_>) -> bool {
        true
    }

    /// Returns whether a fault has taken effect, or a node has stopped, so far.
    fn was_disturbed(&self) -> bool {
        false
    }

    /// Returns the [`Tap`] (an observer of low-level activity) to attach to the machine, if any.
    /// This method is called once, when the machine is created.
    fn tap(&self) -> Option<Arc<dyn Tap>> {
        None
    }
}

/// A [`Watcher`] that stores all observations.
#[derive(Default)]
pub struct ObservationLog(Mutex<Vec<(SimTime, HostId, Observation)>>);

impl ObservationLog {
    /// Returns all observations so far.
    ///
    /// # Panics
    /// If another thread panicked while recording an observation.
    pub fn all(&self) -> Vec<(SimTime, HostId, Observation)> {
        self.0.lock().expect("this mutex is never poisoned").clone()
    }
}

impl Watcher for ObservationLog {
    fn saw(&self, at: SimTime, host: HostId, observation: Observation, _any_cut: bool) {
        self.0
            .lock()
            .expect("this mutex is never poisoned")
            .push((at, host, observation));
    }
}
