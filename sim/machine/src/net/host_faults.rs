//! The network faults that concern a whole host, rather than one of its links.

use crate::{HostId, Machine};

/// The number of active faults of each kind on one host. The heal resets them all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct HostFaults {
    /// Those that make it answer new connections with a reset.
    pub(super) refusals: u32,
}

/// Counts a fault that starts, or else one that ends.
fn count(active: &mut u32, starts: bool) {
    *active = if starts {
        *active + 1
    } else {
        active
            .checked_sub(1)
            .expect("cannot revert a fault that is not active")
    };
}

impl Machine {
    /// If `enable` is true, makes `host` refuse new connections with a reset. If it is false,
    /// reverts one earlier call that enabled refusal.
    ///
    /// # Panics
    /// If `enable` is false and the host is not refusing connections.
    pub fn refuse(&self, host: HostId, enable: bool) {
        let (_, mut state) = self.lock();
        count(&mut state.net.host_faults[host.0].refusals, enable);
    }
}
