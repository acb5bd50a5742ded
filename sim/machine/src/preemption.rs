//! The request that a host's external programs have their threads stalled.

use squall_effect::Preemption;
use squall_history::{PlaceProfile, SimTime, Stall};

/// A `preempt` fault on one host. It outlasts restarts.
#[non_exhaustive]
pub struct ActivePreemption {
    /// The places and lengths of the stalls.
    pub policy: Preemption,
    /// The time at which the fault and all its stalls end.
    pub until: SimTime,
    /// The receiver of each stall. It is called while the machine is unlocked.
    pub on_stall: Box<dyn Fn(Stall) + Send + Sync>,
    pub(crate) on_profile: Box<dyn Fn(PlaceProfile) + Send + Sync>,
}

impl ActivePreemption {
    /// Passes on the profile of a program that ends. The machine must be unlocked.
    pub fn report_profile(&self, profile: PlaceProfile) {
        (self.on_profile)(profile)
    }
}
