//! The file systems of a host: its disk, one in memory, and one that all hosts share.

use super::{DiskProfile, DiskState, names::Names};
use crate::machine::State;
use squall_history::stream;
use std::time::Duration;

/// A file system that a host can use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Volume {
    /// The disk, which faults apply to.
    Disk,
    /// A file system like `tmpfs`. It survives the death of a process, and is empty after a power
    /// loss. Faults do not affect it, and its syncs do nothing. It has no blocking syncs.
    Memory,
    /// A file system that all hosts share. Its changes are durable at once, and no fault affects it.
    Shared,
}

/// The number from which files and directories in memory are numbered, so that their ids differ from
/// those on the disk.
const FIRST_MEMORY_ID: u64 = 1 << 28;
const FIRST_SHARED_ID: u64 = 1 << 29;

impl DiskState {
    /// Creates the state of [`Volume::Memory`], which never draws a random number.
    pub(crate) fn in_memory() -> DiskState {
        let profile = DiskProfile {
            sync_min: Duration::ZERO,
            sync_max: Duration::ZERO,
        };
        let unused = stream(0, "memory");
        let mut state = DiskState::new(profile, [unused.clone(), unused]);
        state.next_inode = FIRST_MEMORY_ID;
        state.clear_memory();
        state
    }

    #[cold]
    fn shared() -> Box<DiskState> {
        Box::new(DiskState {
            next_inode: FIRST_SHARED_ID,
            names: Names::numbered_after(FIRST_SHARED_ID),
            ..DiskState::in_memory()
        })
    }

    /// Removes all files from [`Volume::Memory`].
    pub(crate) fn clear_memory(&mut self) {
        self.wipe();
        self.names = Names::numbered_after(FIRST_MEMORY_ID);
    }

    /// Frees the removed files of `volume`, if it is in memory. On a disk, they remain until their
    /// removal is durable.
    pub(super) fn after_removal(&mut self, volume: Volume) {
        if volume != Volume::Disk {
            self.names.commit_journal(self.names.changes);
            self.drop_unreachable_inodes();
        }
    }
}

impl State {
    #[inline]
    pub(super) fn volume(&mut self, host: usize, volume: Volume) -> &mut DiskState {
        match volume {
            Volume::Disk => &mut self.hosts[host].disk,
            Volume::Memory => &mut self.hosts[host].memory,
            Volume::Shared => self.shared.get_or_insert_with(DiskState::shared),
        }
    }
}
