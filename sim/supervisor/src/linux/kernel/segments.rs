//! The System V shared memory segments of a program. They last until the program ends.

use crate::linux::{
    credentials::{Credentials, Sender},
    tracee::Region,
};
use nix::sys::memfd::{MFdFlags, memfd_create};
use std::{collections::BTreeMap, fs::File, io, os::unix::fs::MetadataExt};

const MEMFD_NAME: &str = "squall-segment";

pub(crate) struct Segment {
    /// The key by which processes find the segment, or `IPC_PRIVATE`.
    pub(crate) key: i32,
    pub(crate) mode: u32,
    /// The size in bytes.
    pub(crate) len: u64,
    pub(crate) creator: Sender,
    /// True if the segment ends when it is no longer attached.
    pub(crate) is_removed: bool,
    pub(crate) memory: File,
    inode: u64,
}

impl Segment {
    pub(crate) fn new(key: i32, mode: u32, len: u64, creator: Sender) -> io::Result<Segment> {
        let memory = File::from(memfd_create(MEMFD_NAME, MFdFlags::MFD_CLOEXEC)?);
        memory.set_len(len)?;
        let inode = memory.metadata()?.ino();
        Ok(Segment {
            key,
            mode,
            len,
            creator,
            is_removed: false,
            memory,
            inode,
        })
    }

    /// Returns whether `caller` has the permissions that any digit of the mode `wanted` names.
    pub(crate) fn allows(&self, caller: &Credentials, wanted: u32) -> bool {
        let granted = if caller.user.effective == self.creator.user {
            self.mode >> 6
        } else if caller.is_in_group(self.creator.group) {
            self.mode >> 3
        } else {
            self.mode
        };
        (wanted >> 6 | wanted >> 3 | wanted) & !granted & 0o7 == 0
    }

    /// Returns whether `region` is the start of an attachment of this segment.
    pub(crate) fn is_attached_at(&self, region: &Region) -> bool {
        (region.inode, region.offset) == (self.inode, 0) && region.name.ends_with(MEMFD_NAME)
    }
}

#[derive(Default)]
pub(crate) struct Segments {
    pub(crate) by_id: BTreeMap<i32, Segment>,
    pub(crate) last_id: i32,
}
