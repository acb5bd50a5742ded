//! The file systems that a program sees, and the one in which each path lies.

use super::{
    outside::{MEMORY_DIRS, Outside},
    sdk_paths::SDK_FILE,
};
use crate::{
    layout::below,
    linux::objects::{NamedPipes, Notifier, Status, absolute_path, errno_of},
    program::{DATA_DIR, Project},
};
use futures_util::FutureExt;
use nix::errno::Errno;
use squall_env::{Disk, WallTime};
use squall_machine::{FileAttributes, SimDisk, Volume};
use std::io;

/// The thing that a resolved path refers to. It need not exist.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Location {
    /// A path on one of the node's file systems, relative to its root.
    Writable(Volume, String),
    /// Any other path. It is absolute.
    Outside(String),
    /// The absolute path and the target of a read-only symbolic link.
    Link(String, String),
    /// The open file of a descriptor, which was named through `/proc/self/fd`.
    Descriptor(i32),
}

impl Location {
    /// Returns the location of the file whose writes are messages of the SDKs' protocol.
    pub(crate) fn sdk_file() -> Location {
        Location::Writable(Volume::Memory, SDK_FILE[1..].to_string())
    }

    /// Returns the absolute path.
    pub(crate) fn path(&self) -> String {
        match self {
            Location::Writable(volume, path) => absolute_path(*volume, path),
            Location::Outside(path) | Location::Link(path, _) => path.clone(),
            Location::Descriptor(fd) => format!("/proc/self/fd/{fd}"),
        }
    }
}

pub(crate) struct FileSystem {
    disk: SimDisk,
    memory: SimDisk,
    pub(crate) outside: Outside,
    /// The mount points below the directories in memory.
    pub(super) nested_mounts: Vec<String>,
    pub(super) project: Option<Project>,
    /// The further places of directories on the disk, each with its path there.
    pub(super) aliases: Vec<(String, String)>,
    pub(crate) named_pipes: NamedPipes,
    pub(crate) notifier: Notifier,
}

impl FileSystem {
    pub(crate) fn new(disk: SimDisk, outside: Outside) -> io::Result<FileSystem> {
        let is_nested = |at: &&String| MEMORY_DIRS.iter().any(|dir| below(at, dir).is_some());
        let mounts = outside.layout.mounts.keys().filter(is_nested);
        let fs = FileSystem {
            memory: disk.volume(Volume::Memory),
            disk,
            nested_mounts: mounts.cloned().collect(),
            project: None,
            aliases: Vec::new(),
            outside,
            named_pipes: NamedPipes::default(),
            notifier: Notifier::default(),
        };
        for dir in MEMORY_DIRS {
            fs.memory.create_dir(dir).now_or_never().transpose()?;
            let status = Status::from(fs.memory.status(dir)?);
            fs.store(Status {
                mode: 0o1777,
                ..status
            })?;
        }
        // As on Linux, a mount covers an entry of its parent directory. An earlier boot may have
        // replaced that parent, in which case only the mount itself can be reached.
        for at in &fs.nested_mounts {
            _ = fs.memory.create_dir(at).now_or_never();
        }
        Ok(fs)
    }

    pub(crate) fn volume(&self, volume: Volume) -> &SimDisk {
        match volume {
            Volume::Disk => &self.disk,
            Volume::Memory => &self.memory,
        }
    }

    /// Returns the location of a normalized, absolute path. No link is followed.
    pub(crate) fn locate(&self, path: &str) -> Location {
        let contains = |dir: &str| below(path, dir).is_some();
        for (at, dir) in &self.aliases {
            let covers = |mount: &String| mount.len() > at.len() && contains(mount);
            if let Some(rest) = below(path, at)
                && !self.nested_mounts.iter().any(covers)
            {
                let path = format!("{dir}/{rest}");
                return Location::Writable(Volume::Disk, path.trim_matches('/').to_string());
            }
        }
        let is_in_memory = MEMORY_DIRS.into_iter().any(contains)
            && !self.nested_mounts.iter().any(|at| contains(at));
        match below(path, DATA_DIR) {
            Some(rest) => Location::Writable(Volume::Disk, rest.to_string()),
            None if is_in_memory => Location::Writable(Volume::Memory, path[1..].to_string()),
            None => Location::Outside(path.to_string()),
        }
    }

    /// Returns whether `location` is the top of a writable file system, which cannot be removed.
    pub(crate) fn is_mount_point(location: &Location) -> bool {
        let path = location.path();
        path == DATA_DIR || MEMORY_DIRS.contains(&path.as_str())
    }

    /// Stores the type, the permissions and the times in `status`.
    pub(crate) fn store(&self, status: Status) -> Result<(), Errno> {
        let attributes = FileAttributes {
            mode: status.mode,
            modified: WallTime(status.modified),
        };
        let disk = self.volume(status.volume.ok_or(Errno::EROFS)?);
        disk.set_attributes(status.inode, attributes)
            .map_err(errno_of)?;
        disk.set_access_time(status.inode, WallTime(status.accessed))
            .map_err(errno_of)?;
        disk.set_change_time(status.inode, WallTime(status.changed))
            .map_err(errno_of)
    }
}
