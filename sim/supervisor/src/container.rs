//! The settings that give a program its own root, user and volumes.

use squall_history::NodeId;
use squall_image::Image;
use std::{path::PathBuf, sync::Arc};

/// The surroundings of a program. By default, it is one of the host's programs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Container {
    /// The files of the root. With an image, the program's executable is a path in the node, or a name
    /// to search for in its `PATH`. It gets no default variables, and its first process has the id 1.
    pub image: Option<Arc<Image>>,
    /// The user of the first process.
    pub user: User,
    /// The absolute working directory, which is created if necessary. The default is `/` with an
    /// image, and otherwise the data directory.
    pub workdir: Option<String>,
    /// The further writable file systems.
    pub volumes: Vec<VolumeMount>,
    /// The files with which a new root starts, by absolute path. A path that ends with a slash is a
    /// directory.
    pub files: Vec<(String, Vec<u8>)>,
    /// True if only volumes can be changed.
    pub has_read_only_root: bool,
    /// True if an init process has the id 1, reaps orphans and forwards signals to the program.
    pub has_init: bool,
    /// The name that the node reports as its own, instead of one such as `n1`.
    pub host_name: Option<String>,
    /// The signal that the program gets instead of a fault's SIGTERM.
    pub stop_signal: Option<i32>,
    /// True if the end of the first process, like that of a child, reports the outage that it met.
    pub follows_main_traffic: bool,
}

/// A user with its groups.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct User {
    /// The user's id.
    pub id: u32,
    /// The primary group's id.
    pub group: u32,
    /// The ids of the supplementary groups.
    pub groups: Vec<u32>,
}

impl User {
    /// The id of the user and of the group that run the host's programs.
    pub const DEFAULT_ID: u32 = 1000;
}

impl Default for User {
    fn default() -> User {
        User {
            id: User::DEFAULT_ID,
            group: User::DEFAULT_ID,
            groups: Vec::new(),
        }
    }
}

/// A file system that is mounted in a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VolumeMount {
    /// The absolute mount point.
    pub at: String,
    /// The place that holds the changes.
    pub kind: VolumeKind,
    /// The canonical path of the host's file or directory with which the volume starts. Without one, it
    /// starts with the image's files at the mount point, or empty if it is in memory.
    pub from: Option<PathBuf>,
    /// True if this node cannot change the volume.
    pub is_read_only: bool,
}

/// The place that holds a volume's files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum VolumeKind {
    /// The node's disk.
    Disk,
    /// The node's memory, which a restart empties.
    Memory,
    /// A store without faults, which all nodes that give this name share.
    Shared(String),
    /// The disk of one node, which shares the volume with others.
    Hosted(HostedVolume),
}

/// One node's mount of a shared volume that is on a disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostedVolume {
    /// The volume's name.
    pub name: String,
    /// The node that has the disk, unless that is this one.
    pub home: Option<NodeId>,
    /// The directory on that disk.
    pub dir: String,
    /// True if no other node runs at the same time, so that this one's locks are complete.
    pub is_alone: bool,
}
