//! The descriptors of one process.

use super::table::FileId;
use nix::errno::Errno;

#[derive(Clone, Copy)]
struct Descriptor {
    file: FileId,
    closes_on_exec: bool,
}

/// Each descriptor holds one reference to an open file, which the caller counts in the `FileTable`.
#[derive(Clone)]
pub(crate) struct Descriptors {
    slots: Vec<Option<Descriptor>>,
    /// The soft limit `RLIMIT_NOFILE`.
    pub(crate) limit: u64,
}

impl Descriptors {
    /// The initial and highest value of [`Descriptors::limit`].
    pub(crate) const LIMIT_MAX: u64 = 65_536;

    pub(crate) const EMPTY: Descriptors = Descriptors {
        slots: Vec::new(),
        limit: Descriptors::LIMIT_MAX,
    };

    /// Returns the lowest free descriptor that is at least `first`.
    pub(crate) fn lowest_free(&self, first: usize) -> Result<i32, Errno> {
        let is_free = |fd: &usize| self.slots.get(*fd).is_none_or(Option::is_none);
        let free = (first..self.limit as usize).find(is_free);
        free.map(|fd| fd as i32).ok_or(Errno::EMFILE)
    }

    pub(crate) fn insert(&mut self, fd: i32, file: FileId, closes_on_exec: bool) {
        let fd = fd as usize;
        self.slots.resize(self.slots.len().max(fd + 1), None);
        assert!(self.slots[fd].is_none(), "descriptor {fd} is in use");
        self.slots[fd] = Some(Descriptor {
            file,
            closes_on_exec,
        });
    }

    pub(crate) fn remove(&mut self, fd: i32) {
        let removed = self.slots[fd as usize].take();
        assert!(removed.is_some(), "descriptor {fd} is not open");
    }

    pub(crate) fn id(&self, fd: i32) -> Result<FileId, Errno> {
        let slot = self.slots.get(fd as usize).copied().flatten();
        Ok(slot.ok_or(Errno::EBADF)?.file)
    }

    pub(crate) fn closes_on_exec(&mut self, fd: i32) -> Result<&mut bool, Errno> {
        let slot = self.slots.get_mut(fd as usize).and_then(Option::as_mut);
        Ok(&mut slot.ok_or(Errno::EBADF)?.closes_on_exec)
    }

    /// Returns the size to which Linux would have grown the table.
    pub(crate) fn capacity(&self) -> usize {
        self.slots.len().next_power_of_two().max(64)
    }

    /// Returns the open descriptors in ascending order.
    pub(crate) fn all(&self) -> Vec<i32> {
        let numbered = (0..).zip(&self.slots);
        numbered.filter_map(|(fd, slot)| slot.map(|_| fd)).collect()
    }

    /// Returns the open file of each descriptor.
    pub(crate) fn files(&self) -> impl Iterator<Item = FileId> {
        self.slots.iter().flatten().map(|slot| slot.file)
    }
}
