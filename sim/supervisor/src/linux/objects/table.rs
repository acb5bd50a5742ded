//! The open files of a program, and the descriptors of its current process.

use super::{
    epoll::Epoll,
    events::flags::{IN, when},
    open_file::{Object, OpenFile},
};
use crate::program::OutputStream;
use nix::errno::Errno;
use std::collections::BTreeMap;

/// The id of an open file. Ids are never reused.
pub(crate) type FileId = u64;

#[derive(Clone, Copy)]
struct Descriptor {
    file: FileId,
    closes_on_exec: bool,
}

/// The descriptors of a process that is not the current one.
pub(crate) struct Descriptors {
    slots: Vec<Option<Descriptor>>,
    limit: u64,
}

/// The recipient of an open file's `SIGIO`.
struct Owner {
    /// A process, or a process group if negative.
    id: i32,
    edges_seen: u64,
}

pub(crate) struct FileTable {
    descriptors: Vec<Option<Descriptor>>,
    files: BTreeMap<FileId, OpenFile>,
    /// The number of references to each open file, from all processes.
    references: BTreeMap<FileId, u32>,
    owners: BTreeMap<FileId, Owner>,
    last_id: FileId,
    /// The soft limit `RLIMIT_NOFILE`.
    pub(crate) limit: u64,
}

impl FileTable {
    /// The initial and highest value of [`FileTable::limit`].
    pub(crate) const LIMIT_MAX: u64 = 65_536;

    /// Creates a table with `stdin` and the two output streams.
    pub(crate) fn new(stdin: Object) -> FileTable {
        let mut table = FileTable {
            descriptors: Vec::new(),
            files: BTreeMap::new(),
            references: BTreeMap::new(),
            owners: BTreeMap::new(),
            last_id: 0,
            limit: FileTable::LIMIT_MAX,
        };
        let output = |stream| (Object::Output(stream), libc::O_WRONLY);
        for (object, flags) in [
            (stdin, libc::O_RDONLY),
            output(OutputStream::Stdout),
            output(OutputStream::Stderr),
        ] {
            table
                .open(object, flags)
                .expect("a new table has free descriptors");
        }
        table
    }

    /// Returns a copy of the current descriptors for a new process.
    pub(crate) fn inherit(&mut self) -> Descriptors {
        let slots = self.descriptors.clone();
        for descriptor in slots.iter().flatten() {
            self.retain(descriptor.file);
        }
        Descriptors {
            slots,
            limit: self.limit,
        }
    }

    /// Exchanges the current descriptors with those of another process.
    pub(crate) fn swap(&mut self, other: &mut Descriptors) {
        std::mem::swap(&mut self.descriptors, &mut other.slots);
        std::mem::swap(&mut self.limit, &mut other.limit);
    }

    /// Returns the lowest free descriptor that is at least `first`.
    pub(crate) fn lowest_free(&self, first: usize) -> Result<i32, Errno> {
        let is_free = |fd: &usize| self.descriptors.get(*fd).is_none_or(Option::is_none);
        let free = (first..self.limit as usize).find(is_free);
        free.map(|fd| fd as i32).ok_or(Errno::EMFILE)
    }

    /// Adds an open file and returns its descriptor. `flags` may include `O_CLOEXEC`.
    pub(crate) fn open(&mut self, object: Object, flags: i32) -> Result<i32, Errno> {
        let fd = self.lowest_free(0)?;
        self.last_id += 1;
        let file = OpenFile {
            object,
            flags: flags & !libc::O_CLOEXEC,
            offset: 0,
            path: None,
        };
        self.files.insert(self.last_id, file);
        self.assign(fd, self.last_id, flags & libc::O_CLOEXEC != 0);
        Ok(fd)
    }

    /// Makes the free descriptor `fd` refer to an open file.
    pub(crate) fn assign(&mut self, fd: i32, file: FileId, closes_on_exec: bool) {
        self.retain(file);
        let fd = fd as usize;
        self.descriptors
            .resize(self.descriptors.len().max(fd + 1), None);
        self.descriptors[fd] = Some(Descriptor {
            file,
            closes_on_exec,
        });
    }

    fn descriptor(&mut self, fd: i32) -> Result<&mut Descriptor, Errno> {
        let slot = self.descriptors.get_mut(fd as usize);
        slot.and_then(Option::as_mut).ok_or(Errno::EBADF)
    }

    pub(crate) fn id(&mut self, fd: i32) -> Result<FileId, Errno> {
        Ok(self.descriptor(fd)?.file)
    }

    pub(crate) fn closes_on_exec(&mut self, fd: i32) -> Result<&mut bool, Errno> {
        Ok(&mut self.descriptor(fd)?.closes_on_exec)
    }

    pub(crate) fn get(&mut self, fd: i32) -> Result<&mut OpenFile, Errno> {
        let id = self.id(fd)?;
        self.files.get_mut(&id).ok_or(Errno::EBADF)
    }

    /// Returns the size to which Linux would have grown the table.
    pub(crate) fn capacity(&self) -> usize {
        self.descriptors.len().next_power_of_two().max(64)
    }

    /// Returns the open descriptors in ascending order.
    pub(crate) fn all(&self) -> Vec<i32> {
        let numbered = (0..).zip(&self.descriptors);
        numbered.filter_map(|(fd, slot)| slot.map(|_| fd)).collect()
    }

    /// Closes a descriptor. Returns true if it was the last one of its open file.
    pub(crate) fn close(&mut self, fd: i32) -> Result<bool, Errno> {
        let id = self.id(fd)?;
        self.descriptors[fd as usize] = None;
        Ok(self.release(id))
    }

    /// Adds a reference that keeps an open file alive.
    pub(crate) fn retain(&mut self, id: FileId) {
        *self.references.entry(id).or_default() += 1;
    }

    /// Returns whether an open file closes when one reference to it is removed.
    pub(crate) fn is_last_reference(&self, id: FileId) -> bool {
        self.references.get(&id) == Some(&1)
    }

    /// Removes a reference to an open file. Returns true if it was the last, so that the file closed.
    pub(crate) fn release(&mut self, id: FileId) -> bool {
        let count = self.references.get_mut(&id).expect("the file must be open");
        *count -= 1;
        if *count > 0 {
            return false;
        }
        self.references.remove(&id);
        self.owners.remove(&id);
        self.files.remove(&id);
        for file in self.files.values_mut() {
            if let Object::Epoll(epoll) = &mut file.object {
                epoll.interests.retain(|(file, _), _| *file != id);
            }
        }
        true
    }

    /// Returns the owner of an open file, or 0 if it has none.
    pub(crate) fn owner(&self, file: FileId) -> i32 {
        self.owners.get(&file).map_or(0, |owner| owner.id)
    }

    pub(crate) fn set_owner(&mut self, file: FileId, id: i32) {
        let edges_seen = self.edges(file);
        self.owners.insert(file, Owner { id, edges_seen });
    }

    /// Returns the owners of the files with `O_ASYNC` that have had an event since the last call.
    pub(crate) fn owners_to_signal(&mut self) -> Vec<i32> {
        let signalled = self.owners.iter_mut().filter_map(|(id, owner)| {
            let file = self.files.get_mut(id).filter(|_| owner.id != 0)?;
            // This also subscribes to the next event of a network socket.
            let is_ready = file.readiness() != 0;
            let has_event = std::mem::replace(&mut owner.edges_seen, file.edges()) != file.edges();
            (is_ready && has_event && file.has_flag(libc::O_ASYNC)).then_some(owner.id)
        });
        signalled.collect()
    }

    pub(crate) fn epoll(&mut self, id: FileId) -> Option<&mut Epoll> {
        match &mut self.files.get_mut(&id)?.object {
            Object::Epoll(epoll) => Some(epoll),
            _ => None,
        }
    }

    /// Returns whether `outer` is `inner`, or is an `epoll` instance that holds it at any depth.
    pub(crate) fn contains(&self, outer: FileId, inner: FileId) -> bool {
        match &self.files[&outer].object {
            _ if outer == inner => true,
            Object::Epoll(epoll) => epoll
                .interests
                .keys()
                .any(|(id, _)| self.contains(*id, inner)),
            _ => false,
        }
    }

    /// Returns the readiness bits of an open file.
    pub(crate) fn readiness(&mut self, id: FileId) -> u32 {
        match self.files.get_mut(&id) {
            Some(OpenFile {
                object: Object::Epoll(_),
                ..
            }) => when(!self.epoll_events(id, 1, false).is_empty(), IN),
            Some(file) => file.readiness(),
            None => 0,
        }
    }

    fn edges(&self, id: FileId) -> u64 {
        let file = &self.files[&id];
        match &file.object {
            Object::Epoll(epoll) => epoll
                .interests
                .keys()
                .map(|(id, _)| 1 + self.edges(*id))
                .sum(),
            _ => file.edges(),
        }
    }

    /// Returns up to `limit` events of an `epoll` instance, each with its registration's data. If
    /// `consume` is true, they count as reported.
    pub(crate) fn epoll_events(
        &mut self,
        id: FileId,
        limit: usize,
        consume: bool,
    ) -> Vec<(u32, u64)> {
        // An instance never contains itself, so it can be taken out of the table temporarily.
        let Some(mut epoll) = self.epoll(id).map(std::mem::take) else {
            return Vec::new();
        };
        let (mut events, first) = (Vec::new(), epoll.next);
        for range in [first..(FileId::MAX, 0), (0, 0)..first] {
            for (&(file, fd), interest) in epoll.interests.range_mut(range) {
                if events.len() == limit {
                    break;
                }
                let edges = interest.has_mode(libc::EPOLLET).then(|| self.edges(file));
                if edges.is_some() && edges == interest.edges_seen {
                    continue;
                }
                let ready = self.readiness(file) & interest.events;
                if ready != 0 {
                    events.push((ready, interest.data));
                }
                if consume {
                    interest.edges_seen = edges;
                }
                if consume && ready != 0 {
                    epoll.next = (file, fd + 1);
                    if interest.has_mode(libc::EPOLLONESHOT) {
                        interest.events = 0;
                    }
                }
            }
        }
        *self.epoll(id).expect("the instance is still open") = epoll;
        events
    }
}
