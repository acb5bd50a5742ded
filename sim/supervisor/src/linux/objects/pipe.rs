//! Pipes, with and without a name.

use super::{
    events::{
        Edges,
        flags::{ERR, HUP, IN, OUT, when},
    },
    file::DataFile,
};
use nix::errno::Errno;
use std::{
    collections::{BTreeMap, VecDeque},
    sync::{Arc, Mutex, MutexGuard, Weak},
};

/// The readers or the writers of a pipe.
struct Side {
    /// The number of ends that are open now, and that have ever been opened.
    open: usize,
    opened: u64,
    edges: Edges,
}

struct Channel {
    bytes: VecDeque<u8>,
    capacity: usize,
    /// The file of a named pipe.
    file: Option<DataFile>,
    readers: Side,
    writers: Side,
}

impl Channel {
    fn new(edges: &Edges, file: Option<DataFile>) -> Arc<Mutex<Channel>> {
        let [readers, writers] = [(); 2].map(|()| Side {
            open: 0,
            opened: 0,
            edges: edges.sibling(),
        });
        Arc::new(Mutex::new(Channel {
            bytes: VecDeque::new(),
            capacity: Pipe::CAPACITY,
            file,
            readers,
            writers,
        }))
    }

    fn space(&self) -> usize {
        self.capacity - self.bytes.len()
    }

    /// Returns the sides that an end with this access mode belongs to.
    fn sides(&mut self, mode: i32) -> impl Iterator<Item = &mut Side> {
        let readers = (mode != libc::O_WRONLY).then_some(&mut self.readers);
        (readers.into_iter()).chain((mode != libc::O_RDONLY).then_some(&mut self.writers))
    }

    /// Returns the side opposite to an end with this access mode.
    fn opposite(&self, mode: i32) -> &Side {
        if mode == libc::O_RDONLY {
            &self.writers
        } else {
            &self.readers
        }
    }
}

fn lock(channel: &Mutex<Channel>) -> MutexGuard<'_, Channel> {
    channel.lock().expect("this mutex is never poisoned")
}

/// One end of a pipe.
pub(crate) struct Pipe {
    channel: Arc<Mutex<Channel>>,
    /// `O_RDONLY`, `O_WRONLY` or `O_RDWR`.
    mode: i32,
    /// The number of opposite ends that had come and gone when this end was opened without one.
    alone_since: Option<u64>,
}

impl Pipe {
    /// The capacity of a new pipe in bytes.
    const CAPACITY: usize = 64 << 10;

    /// The greatest capacity that a user without privileges can set.
    const CAPACITY_MAX: usize = 1 << 20;

    fn attach(shared: Arc<Mutex<Channel>>, mode: i32) -> Pipe {
        let mut channel = lock(&shared);
        for side in channel.sides(mode) {
            (side.open, side.opened) = (side.open + 1, side.opened + 1);
        }
        let opposite = channel.opposite(mode);
        let alone_since = (opposite.open == 0).then_some(opposite.opened);
        drop(channel);
        Pipe {
            channel: shared,
            mode,
            alone_since,
        }
    }

    /// Returns the reading and the writing end of a new pipe, whose events go to the same task as
    /// those of `edges`.
    pub(crate) fn pair(edges: &Edges) -> [Pipe; 2] {
        let channel = Channel::new(edges, None);
        [libc::O_RDONLY, libc::O_WRONLY].map(|mode| Pipe::attach(channel.clone(), mode))
    }

    /// Opens another end of the same pipe.
    pub(crate) fn reopen(&self, mode: i32) -> Pipe {
        Pipe::attach(self.channel.clone(), mode)
    }

    /// Returns the file of a named pipe.
    pub(super) fn file(&self) -> Option<DataFile> {
        lock(&self.channel).file.clone()
    }

    pub(crate) fn capacity(&self) -> usize {
        lock(&self.channel).capacity
    }

    /// Sets the capacity to at least `bytes`, like `F_SETPIPE_SZ`.
    pub(crate) fn set_capacity(&self, bytes: u32) -> Result<(), Errno> {
        let mut channel = lock(&self.channel);
        channel.capacity = match (bytes as usize).max(libc::PIPE_BUF).next_power_of_two() {
            capacity if capacity > 1 << 31 => return Err(Errno::EINVAL),
            capacity if capacity > Pipe::CAPACITY_MAX => return Err(Errno::EPERM),
            capacity if capacity < channel.bytes.len() => return Err(Errno::EBUSY),
            capacity => capacity,
        };
        channel.writers.edges.add();
        Ok(())
    }

    /// Returns whether an opposite end has been open at any time since this one was opened.
    pub(crate) fn has_had_partner(&self) -> bool {
        self.alone_since != Some(lock(&self.channel).opposite(self.mode).opened)
    }

    /// Returns the number of bytes that can be read. Both ends of a pipe report them.
    pub(crate) fn available(&self) -> usize {
        lock(&self.channel).bytes.len()
    }

    /// Returns the number of bytes that can be written.
    pub(super) fn space(&self) -> usize {
        lock(&self.channel).space()
    }

    pub(super) fn edges(&self) -> u64 {
        let mut channel = lock(&self.channel);
        channel
            .sides(self.mode)
            .map(|side| side.edges.count())
            .sum()
    }

    pub(super) fn readiness(&self) -> u32 {
        let has_had_partner = self.has_had_partner();
        let channel = lock(&self.channel);
        let reading = when(!channel.bytes.is_empty(), IN)
            | when(channel.writers.open == 0 && has_had_partner, HUP);
        let writing =
            when(channel.space() >= libc::PIPE_BUF, OUT) | when(channel.readers.open == 0, ERR);
        when(self.mode != libc::O_WRONLY, reading) | when(self.mode != libc::O_RDONLY, writing)
    }

    pub(crate) fn read(&self, len: usize) -> Result<Vec<u8>, Errno> {
        let mut channel = lock(&self.channel);
        if channel.bytes.is_empty() && len > 0 && channel.writers.open > 0 {
            return Err(Errno::EAGAIN);
        }
        if channel.space() < libc::PIPE_BUF {
            channel.writers.edges.add();
        }
        let len = len.min(channel.bytes.len());
        Ok(channel.bytes.drain(..len).collect())
    }

    pub(crate) fn write(&self, bytes: &[u8]) -> Result<usize, Errno> {
        let mut channel = lock(&self.channel);
        if bytes.is_empty() {
            return Ok(0);
        }
        if channel.readers.open == 0 {
            return Err(Errno::EPIPE);
        }
        let len = bytes.len().min(channel.space());
        // As on Linux, a small write is atomic: it is never split.
        if len < bytes.len() && (len == 0 || bytes.len() <= libc::PIPE_BUF) {
            return Err(Errno::EAGAIN);
        }
        channel.bytes.extend(&bytes[..len]);
        channel.readers.edges.add();
        Ok(len)
    }
}

impl Drop for Pipe {
    fn drop(&mut self) {
        let mut channel = lock(&self.channel);
        channel.sides(self.mode).for_each(|side| side.open -= 1);
        if channel.readers.open == 0 || channel.writers.open == 0 {
            channel.readers.edges.add();
            channel.writers.edges.add();
        }
    }
}

/// The named pipes that are open, by the id of their file.
#[derive(Default)]
pub(crate) struct NamedPipes(BTreeMap<u64, Weak<Mutex<Channel>>>);

impl NamedPipes {
    /// Opens an end with the access mode `mode`, without waiting for an opposite end.
    pub(crate) fn open(&mut self, file: DataFile, mode: i32, edges: &Edges) -> Pipe {
        let inode = file.inode;
        self.0.retain(|_, channel| channel.strong_count() > 0);
        let channel = self.0.get(&inode).and_then(Weak::upgrade);
        let channel = channel.unwrap_or_else(|| Channel::new(edges, Some(file)));
        self.0.insert(inode, Arc::downgrade(&channel));
        Pipe::attach(channel, mode)
    }
}
