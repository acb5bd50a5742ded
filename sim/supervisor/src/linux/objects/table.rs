//! The open files of a program, which its processes share.

use super::{
    epoll::Epoll,
    events::flags::{IN, RDHUP, when},
    open_file::{Object, OpenFile},
    socket::{Address, Socket},
};

use std::collections::{BTreeMap, BTreeSet};

/// The id of an open file. Ids are never reused.
pub(crate) type FileId = u64;

/// The recipient of an open file's `SIGIO`.
struct Owner {
    /// A process, or a process group if negative.
    id: i32,
    edges_seen: u64,
}

#[derive(Default)]
pub(crate) struct FileTable {
    files: BTreeMap<FileId, OpenFile>,
    /// The number of references to each open file, from all processes.
    references: BTreeMap<FileId, usize>,
    owners: BTreeMap<FileId, Owner>,
    last_id: FileId,
    /// The number of references that messages hold, rather than descriptors.
    pub(crate) passed: usize,
    /// The sockets whose data polls do not report yet.
    pub(crate) hidden: BTreeSet<FileId>,
}

impl FileTable {
    /// Adds an open file, to which the caller must add a reference.
    pub(crate) fn add(&mut self, object: Object, flags: i32) -> FileId {
        self.last_id += 1;
        let file = OpenFile {
            object,
            flags,
            offset: 0,
            path: None,
            given_path: String::new(),
        };
        self.files.insert(self.last_id, file);
        self.last_id
    }

    /// Returns an open file, unless it has been closed.
    pub(crate) fn find(&mut self, id: FileId) -> Option<&mut OpenFile> {
        self.files.get_mut(&id)
    }

    pub(crate) fn get(&mut self, id: FileId) -> &mut OpenFile {
        self.files.get_mut(&id).expect("the file must be open")
    }

    /// Returns the objects through which the file with this id is read from its source.
    pub(crate) fn readers_of(&mut self, file: u64) -> impl Iterator<Item = &mut Object> {
        let objects = self.files.values_mut().map(|it| &mut it.object);
        objects
            .filter(move |it| matches!(it, Object::ReadOnlyFile(open) if open.status.id() == file))
    }

    /// Returns the sockets on which a reply has arrived since the last call, each with its peer.
    pub(crate) fn take_replied(&mut self) -> Vec<(FileId, Option<Address>)> {
        let replied = self
            .files
            .iter_mut()
            .filter_map(|(id, file)| match &mut file.object {
                Object::Socket(socket) => (socket.transport.take_reply())
                    .then(|| (*id, socket.transport.peer_address().ok())),
                _ => None,
            });
        replied.collect()
    }

    /// Returns the open sockets, each with its inode number.
    pub(crate) fn sockets(&mut self) -> impl Iterator<Item = (u64, &mut Socket)> {
        self.files.iter_mut().filter_map(|(id, file)| {
            let inode = file.status(*id).ok()?.inode;
            match &mut file.object {
                Object::Socket(socket) => Some((inode, socket)),
                _ => None,
            }
        })
    }

    /// Asserts that the counts of references match `held`, the files of all descriptors.
    pub(crate) fn audit(&self, held: impl Iterator<Item = FileId>) {
        let mut left = self.references.clone();
        assert!(left.keys().eq(self.files.keys()), "references {left:?}");
        for id in held {
            let count = left.entry(id).or_default();
            assert!(*count > 0, "file {id} has an uncounted descriptor");
            *count -= 1;
        }
        let total: usize = left.values().sum();
        assert_eq!(total, self.passed, "leaked references in {left:?}");
    }

    /// Adds a reference that keeps an open file alive.
    pub(crate) fn retain(&mut self, id: FileId) {
        assert!(self.files.contains_key(&id), "file {id} is closed");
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
            Some(file) if self.hidden.contains(&id) => file.readiness() & !(IN | RDHUP),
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
                let edges =
                    interest
                        .has_mode(libc::EPOLLET)
                        .then(|| match &self.files[&file].object {
                            Object::Socket(socket)
                                if !interest.has_mode(libc::EPOLLOUT | libc::EPOLLWRNORM) =>
                            {
                                socket.transport.edges().count_for_readers()
                            }
                            Object::Socket(socket) => socket.transport.edges().count(),
                            _ => self.edges(file),
                        });
                if edges.is_some() && (edges == interest.edges_seen || self.hidden.contains(&file))
                {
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
