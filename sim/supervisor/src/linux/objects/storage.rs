//! The file systems that can hold a node's files, including the disks of other nodes.
//!
//! To the rest of the kernel, a file on another node's disk is in [`Volume::Shared`], and its inode number
//! includes that node.

use squall_history::NodeId;
use squall_machine::Volume;

/// The position of the node in an inode number. The ids of all stores are shorter.
const NODE_SHIFT: u32 = 48;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Storage {
    Own(Volume),
    Remote(NodeId),
}

impl From<Volume> for Storage {
    fn from(store: Volume) -> Storage {
        Storage::Own(store)
    }
}

impl Storage {
    /// Returns the storage of the file of `store` that has this inode number, and its id there.
    pub(crate) fn of(store: Volume, inode: u64) -> (Storage, u64) {
        match inode >> NODE_SHIFT {
            node @ 1.. if store == Volume::Shared => (
                Storage::Remote(NodeId(node as u32)),
                inode & ((1 << NODE_SHIFT) - 1),
            ),
            _ => (Storage::Own(store), inode),
        }
    }

    pub(crate) fn volume(self) -> Volume {
        match self {
            Storage::Own(store) => store,
            Storage::Remote(_) => Volume::Shared,
        }
    }

    /// Returns the id in this storage of the file with this inode number.
    pub(crate) fn id(self, inode: u64) -> u64 {
        Storage::of(self.volume(), inode).1
    }

    pub(super) fn inode(self, id: u64) -> u64 {
        match self {
            Storage::Own(_) => id,
            Storage::Remote(node) => id | u64::from(node.0) << NODE_SHIFT,
        }
    }
}
