//! An open directory, and the directory operations that [`squall_env::Disk`] does not have.

use super::{
    DiskState, SyncTarget,
    handle::{BlockingSync, SimDisk, call_on, on_disk, reported_sync},
    tree::Node,
    volume::Volume,
};
use crate::process::Process;
use squall_history::{
    calls::{FileCall, NodeCall},
    stream,
};
use std::{io, sync::Arc};

/// An open directory. It stays valid when the directory is renamed.
pub struct SimDir {
    pub(super) process: Arc<Process>,
    pub(super) volume: Volume,
    pub(super) id: u64,
}

impl SimDir {
    /// Returns the file system that holds the directory.
    pub fn volume(&self) -> Volume {
        self.volume
    }

    /// Describes a call on this directory, unless it has no name on the disk.
    pub fn call(&self, call: FileCall) -> Option<NodeCall> {
        call_on(&self.process, self.volume, Node::Dir(self.id), call)
    }

    fn target(&self, disk: &DiskState) -> SyncTarget {
        SyncTarget::Dir {
            dir: self.id,
            upto: disk.names.changes,
        }
    }

    /// Makes the directory's entries durable. To make the directory itself durable, sync its
    /// parent.
    ///
    /// # Errors
    /// If a fault makes the sync fail.
    pub async fn sync(&self) -> io::Result<()> {
        if self.volume != Volume::Disk {
            return Ok(());
        }
        reported_sync(&self.process, Node::Dir(self.id), None, |disk| {
            self.target(disk)
        })
        .await
    }

    /// Starts a blocking sync of the directory's entries, for callers that cannot use `.await`.
    /// Call [`BlockingSync::finish`] to get the result.
    ///
    /// # Errors
    /// If the process is dead.
    pub fn start_sync(&self) -> io::Result<BlockingSync> {
        BlockingSync::start(
            &self.process,
            self.volume,
            Node::Dir(self.id),
            None,
            |disk| self.target(disk),
        )
    }
}

impl SimDisk {
    /// Returns the names in a directory in the order of a seeded hash, as ext4 does. Two names keep
    /// their order throughout a run, but it differs between hosts.
    ///
    /// # Errors
    /// `NotFound` if the directory does not exist.
    pub fn read_dir_unsorted(&self, dir: &str) -> io::Result<Vec<String>> {
        Ok(self.in_hash_order(self.read_dir(dir)?.into_iter().map(|(name, _)| name)))
    }

    pub(super) fn in_hash_order(&self, names: impl IntoIterator<Item = String>) -> Vec<String> {
        let (seed, host) = (
            self.process.machine().config().world_seed,
            self.process.host,
        );
        let mut names = Vec::from_iter(names);
        names.sort_by_cached_key(|name| {
            stream(seed, &format!("directory order {host} {name}")).bits()
        });
        names
    }

    /// Opens the directory at `path`.
    ///
    /// # Errors
    /// `NotFound` if the path does not exist, or `NotADirectory` if it is not a directory.
    pub fn open_dir(&self, path: &str) -> io::Result<SimDir> {
        let id = on_disk(&self.process, |_, state, host| {
            state
                .volume(host, self.volume)
                .names
                .current
                .dir(&self.path(path))
        })?;
        Ok(SimDir {
            process: self.process.clone(),
            volume: self.volume,
            id,
        })
    }

    /// Creates one directory, like `mkdir`. Until the parent directory is synced, a power loss can
    /// undo the creation.
    ///
    /// # Errors
    /// `AlreadyExists` if `path` exists, `NotFound` if its parent does not exist, or
    /// `NotADirectory` if its parent is not a directory.
    pub fn mkdir(&self, path: &str) -> io::Result<()> {
        on_disk(&self.process, |_, state, host| {
            let disk = state.volume(host, self.volume);
            // Linux reports an existing name first, which `mkdir -p` relies on.
            if disk.names.current.get(&self.path(path)).is_err() {
                disk.check_writable()?;
            }
            disk.names.create_dir(&self.path(path))
        })
    }

    /// Removes an empty directory, like `rmdir`. Until the parent directory is synced, a power loss
    /// can undo the removal.
    ///
    /// # Errors
    /// `NotFound`, `NotADirectory` or `DirectoryNotEmpty`.
    pub fn rmdir(&self, path: &str) -> io::Result<()> {
        on_disk(&self.process, |_, state, host| {
            let disk = state.volume(host, self.volume);
            disk.check_writable()?;
            disk.names.remove(&self.path(path), true).map(drop)
        })
    }
}
