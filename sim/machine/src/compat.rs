//! Deprecated names from earlier releases.

use crate::{HostId, Machine, MachineConfig, Process, SimDisk};
use squall_effect::DiskChange;
use std::{collections::BTreeMap, io};

#[deprecated(note = "renamed to `FailpointHit`")]
#[doc(hidden)]
pub use crate::FailpointHit as Hit;
#[deprecated(note = "renamed to `ObservationLog`")]
#[doc(hidden)]
pub use crate::ObservationLog as Seen;

impl SimDisk {
    #[deprecated(note = "renamed to `lookup`")]
    #[doc(hidden)]
    pub fn look_up(&self, path: &str) -> io::Result<Option<u64>> {
        self.lookup(path)
    }
}

impl Machine {
    #[deprecated(note = "renamed to `add_disk_fault`")]
    #[doc(hidden)]
    pub fn worsen_disk(&self, host: HostId, change: DiskChange) {
        self.add_disk_fault(host, change)
    }

    #[deprecated(note = "renamed to `remove_disk_fault`")]
    #[doc(hidden)]
    pub fn mend_disk(&self, host: HostId, change: &DiskChange) {
        self.remove_disk_fault(host, change)
    }

    #[deprecated(note = "renamed to `clear_disk_faults`")]
    #[doc(hidden)]
    pub fn mend_disk_entirely(&self, host: HostId) {
        self.clear_disk_faults(host)
    }

    #[deprecated(note = "renamed to `unsynced_files`")]
    #[doc(hidden)]
    pub fn not_durable(&self, host: HostId) -> BTreeMap<String, usize> {
        self.unsynced_files(host)
    }

    #[deprecated(note = "renamed to `force_resume`")]
    #[doc(hidden)]
    pub fn resume_entirely(&self, host: HostId) {
        self.force_resume(host)
    }
}

impl MachineConfig {
    #[deprecated(note = "renamed to `minimal`")]
    #[doc(hidden)]
    pub fn bare(world_seed: u64) -> MachineConfig {
        Self::minimal(world_seed)
    }
}

impl Process {
    #[deprecated(note = "renamed to `mark_reached`")]
    #[doc(hidden)]
    pub fn reaches(location: &str) {
        Self::mark_reached(location)
    }
}
