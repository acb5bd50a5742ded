//! Advisory file locks.

use crate::linux::objects::FileId;
use squall_collections::DynSort;
use std::ops::Range;

/// The holder of a lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LockOwner {
    /// The process with this id, for `F_SETLK`.
    Process(u32),
    /// An open file, for `F_OFD_SETLK`.
    OpenFile(FileId),
    /// An open file, for `flock`. These locks are independent of the other two kinds.
    Flock(FileId),
}

#[derive(Clone, Debug)]
pub(crate) struct Lock {
    /// The file: whether it is on the node's disk, and its inode number.
    pub(crate) file: (bool, u64),
    pub(crate) owner: LockOwner,
    pub(crate) range: Range<u64>,
    pub(crate) is_exclusive: bool,
}

impl Lock {
    fn overlaps(&self, other: &Lock) -> bool {
        self.file == other.file
            && self.range.start < other.range.end
            && other.range.start < self.range.end
    }
}

#[derive(Default)]
pub(crate) struct Locks(Vec<Lock>);

impl Locks {
    /// Returns a lock that prevents taking `wanted`.
    pub(crate) fn conflict(&self, wanted: &Lock) -> Option<&Lock> {
        let is_flock = |lock: &Lock| matches!(lock.owner, LockOwner::Flock(_));
        self.0.iter().find(|held| {
            held.overlaps(wanted)
                && held.owner != wanted.owner
                && is_flock(held) == is_flock(wanted)
                && (held.is_exclusive || wanted.is_exclusive)
        })
    }

    /// Releases the range of `lock` from the locks of its owner.
    pub(crate) fn release(&mut self, lock: &Lock) {
        self.change(lock, |_| {});
    }

    /// Takes a lock that has no conflict. It replaces its owner's locks on the same range, and merges
    /// with adjacent ones of the same type.
    pub(crate) fn take(&mut self, lock: Lock) {
        self.change(&lock, |own| own.push(lock.clone()));
    }

    /// Releases the range of `lock`, and lets `add` extend its owner's locks on the file. As on
    /// Linux, these stay together and in order, which determines the conflict that is reported.
    fn change(&mut self, lock: &Lock, add: impl FnOnce(&mut Vec<Lock>)) {
        let is_own = |held: &Lock| held.owner == lock.owner && held.file == lock.file;
        let first = self.0.iter().position(is_own).unwrap_or(self.0.len());
        let mut own = Vec::new();
        for held in self.0.extract_if(first.., |held| is_own(held)) {
            let Range { start, end } = held.range;
            let rest = [
                start..end.min(lock.range.start),
                start.max(lock.range.end)..end,
            ];
            let rest = rest.into_iter().filter(|range| !range.is_empty());
            own.extend(rest.map(|range| Lock { range, ..held }));
        }
        add(&mut own);
        own.dyn_sort_by_key(|held| held.range.start);
        own.dedup_by(|next, last| {
            let merges =
                last.range.end == next.range.start && last.is_exclusive == next.is_exclusive;
            if merges {
                last.range.end = next.range.end;
            }
            merges
        });
        self.0.splice(first..first, own);
    }

    /// Releases the locks of an open file that no descriptor or message refers to any more.
    pub(crate) fn release_open_file(&mut self, id: FileId) {
        let owners = [LockOwner::OpenFile(id), LockOwner::Flock(id)];
        self.0.retain(|held| !owners.contains(&held.owner));
    }

    /// Releases the locks that end when the process `pid` closes a descriptor of `file`. `closed`
    /// is its open file, if that was its last descriptor.
    pub(crate) fn on_close(&mut self, pid: u32, file: (bool, u64), closed: Option<FileId>) {
        self.0.retain(|held| match held.owner {
            LockOwner::Process(holder) => holder != pid || held.file != file,
            LockOwner::OpenFile(id) | LockOwner::Flock(id) => Some(id) != closed,
        });
    }
}
